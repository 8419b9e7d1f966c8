//! Work on the store in the background: deletion of unused objects, verification, and repair.

use std::time::Duration;

use covey_content::{ContentError, ContentStore};
use covey_os::entropy;
use covey_types::NodeId;
use tokio::time::{Instant, sleep};

use super::{Content, ContentFetchError};
use crate::base::{Base, ticks::Ticks};

/// Interval between two scans of the in-memory index for unused and lost objects. It is half the
/// interval between two snapshots.
const INTERVAL: Duration = Duration::from_secs(5);
/// Time for which new files are kept regardless of their size, unless their space is needed. A
/// person may fetch the result of a job the next morning.
const CACHE_TIME: Duration = Duration::from_hours(24);
/// Time between the start and the first verification: the agents start first.
const FIRST_VERIFICATION: Duration = Duration::from_secs(15);
/// Time between two verifications of all kept objects, as is usual for scrubs of consumer disks.
const VERIFICATION_INTERVAL: Duration = Duration::from_hours(7 * 24);
/// Objects that are verified at once, and the pause after them: 4 MiB a second on average, or a terabyte in
/// three days.
const VERIFICATION_STEP: (usize, Duration) = (64, Duration::from_secs(1));
/// Interval between two repairs while the same members are up.
const REPAIR_INTERVAL: Duration = Duration::from_mins(1);

/// Deletes unused objects, until the node stops.
pub(super) async fn trim(base: Base, content: Content) {
    let mut ticks = Ticks::new(INTERVAL, &base.inputs);
    let mut cache_due = Instant::now();
    while ticks.next().await {
        let mut trimmed = content.run(ContentStore::trim).await;
        if cache_due <= Instant::now() {
            cache_due = Instant::now() + CACHE_TIME;
            trimmed = trimmed.and(content.run(ContentStore::trim_cache).await);
        }
        if let Err(error) = trimmed {
            tracing::warn!(%error, "unused content is not deleted");
        }
    }
}

/// Reads all kept objects, again and again.
pub(super) async fn verify(content: Content) {
    let store = content.store();
    sleep(FIRST_VERIFICATION).await;
    loop {
        let (size, pause) = VERIFICATION_STEP;
        let mut objects = super::run(store, ContentStore::kept_objects).await.unwrap_or_default();
        // A computer that runs for an hour a day reaches all objects in time.
        let start = entropy::bytes().map_or(0, usize::from_le_bytes) % objects.len().max(1);
        objects.rotate_left(start);
        for step in objects.chunks(size) {
            let step = step.to_vec();
            if let Err(error) = super::run(store, move |store| store.verify_objects(&step)).await {
                tracing::warn!(%error, "stored content cannot be verified");
            }
            sleep(pause).await;
        }
        drop(objects);
        sleep(VERIFICATION_INTERVAL).await;
    }
}

/// Fetches the objects that kept trees lack, and records the trees that stay damaged.
pub(super) async fn repair(base: Base, content: Content) {
    let membership = base.consensus.membership();
    let mut ticks = Ticks::new(INTERVAL, &base.inputs);
    let mut due = Instant::now();
    let mut asked = Vec::new();
    while ticks.next().await {
        let members: Vec<NodeId> = membership
            .borrow()
            .iter()
            .flat_map(|(_, members)| members.able_members(base.id))
            .collect();
        let is_due = due <= Instant::now() || members != asked;
        match content.repair(is_due.then_some(&members)).await {
            Ok(true) => due = Instant::now(),
            Ok(false) if is_due => (due, asked) = (Instant::now() + REPAIR_INTERVAL, members),
            Ok(false) => {}
            Err(error) => tracing::warn!(%error, "the content store fails"),
        }
    }
}

impl Content {
    /// Fetches lost objects if there are `holders` to ask. Returns `true` if all kept trees are complete.
    async fn repair(&self, holders: Option<&[NodeId]>) -> Result<bool, ContentError> {
        let mut damaged = self.run(ContentStore::damaged).await?;
        if let (Some(first), Some(holders)) = (damaged.first(), holders) {
            let fetched =
                self.fetch_objects(first.content, holders, ContentStore::lost_objects).await;
            match fetched {
                Ok(()) => tracing::info!(trees = damaged.len(), "damaged content was repaired"),
                Err(ContentFetchError::NoHolder(_)) => {}
                Err(error) => tracing::warn!(%error, "damaged content is not repaired"),
            }
            damaged = self.run(ContentStore::damaged).await?;
        }
        let is_complete = damaged.is_empty();
        if !is_complete && damaged != self.damaged() {
            tracing::warn!(
                trees = damaged.len(),
                "no member has the objects that kept content lacks"
            );
        }
        *self.damaged.lock() = damaged;
        Ok(is_complete)
    }
}
