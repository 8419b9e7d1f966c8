//! Work on the store in the background: deletion of unused objects, verification, and repair.
//!
//! Each of the three is a supervised task. `verify` slowly reads all *kept* objects, those that are
//! pinned rather than just cached, so that the store notices corrupt ones before they are needed.
//! `repair` then fetches the lost objects from other members.

use std::time::Duration;

use covey_blobs::{ContentError, ContentStore};
use covey_os::entropy;
use covey_types::NodeId;
use tokio::time::{Instant, sleep};

use super::{Content, ContentFetchError};
use crate::base::{Base, ticks::Ticks};

/// Interval between two scans of the in-memory index for unused and lost objects. It is half the
/// interval between two snapshots.
const INTERVAL: Duration = Duration::from_secs(5);
/// Unused files stay cached at least this long, unless their space is needed. A person may well
/// fetch the result of a job only the next morning.
const CACHE_TIME: Duration = Duration::from_hours(24);
/// Delay of the first verification after the node's start, so that the agents start first.
const FIRST_VERIFICATION_DELAY: Duration = Duration::from_secs(15);
/// Time between two verifications of all kept objects, as is usual for scrubs of consumer disks.
const VERIFICATION_INTERVAL: Duration = Duration::from_hours(7 * 24);
/// Number of objects verified in one step.
const VERIFICATION_STEP: usize = 64;
/// Pause after each step. Verification thus reads 4 MiB per second on average, or a terabyte in
/// three days.
const VERIFICATION_PAUSE: Duration = Duration::from_secs(1);
/// Delay before a failed repair is retried, unless the set of live members changes.
const REPAIR_INTERVAL: Duration = Duration::from_mins(1);

/// Deletes unused objects, until the node stops.
pub(super) async fn trim(base: Base, content: Content) {
    let mut ticks = Ticks::new(INTERVAL, &base.inputs);
    let mut next_cache_trim = Instant::now();

    while ticks.next().await {
        let mut result = content.run(ContentStore::trim).await;
        if next_cache_trim <= Instant::now() {
            next_cache_trim = Instant::now() + CACHE_TIME;
            let cache_result = content.run(ContentStore::trim_cache).await;
            result = result.and(cache_result);
        }

        if let Err(error) = result {
            tracing::warn!(%error, "unused content is not deleted");
        }
    }
}

/// Periodically reads all kept objects to detect corruption.
pub(super) async fn verify(content: Content) {
    sleep(FIRST_VERIFICATION_DELAY).await;

    loop {
        let mut objects = match content.run(ContentStore::kept_objects).await {
            Ok(objects) => objects,
            Err(error) => {
                tracing::warn!(%error, "stored content cannot be listed for verification");
                Vec::new()
            }
        };

        // Start at a random object, so that a computer that runs for only an hour a day still
        // verifies all objects eventually.
        let random = entropy::bytes().map_or(0, usize::from_le_bytes);
        let start = random % objects.len().max(1);
        objects.rotate_left(start);

        for step in objects.chunks(VERIFICATION_STEP) {
            let step = step.to_vec();
            if let Err(error) = content.run(move |store| store.verify_objects(&step)).await {
                tracing::warn!(%error, "stored content cannot be verified");
            }
            sleep(VERIFICATION_PAUSE).await;
        }

        // Free the list before the long sleep.
        drop(objects);
        sleep(VERIFICATION_INTERVAL).await;
    }
}

/// Fetches the objects that kept trees lack, and records the trees that stay damaged.
pub(super) async fn repair(base: Base, content: Content) {
    let membership = base.consensus.membership();
    let mut ticks = Ticks::new(INTERVAL, &base.inputs);
    let mut next_repair = Instant::now();
    let mut asked_members = Vec::new();

    while ticks.next().await {
        let members: Vec<NodeId> = match membership.borrow().as_ref() {
            Some((_, members)) => members.eligible_members(base.id).collect(),
            None => Vec::new(),
        };

        // A member that has just come up may have the lost objects, so ask again at once.
        let is_due = next_repair <= Instant::now() || members != asked_members;
        let providers = if is_due { Some(members.as_slice()) } else { None };

        match content.repair(providers).await {
            // Nothing is damaged. Clear the retry delay, so that new damage is repaired at once.
            Ok(true) => next_repair = Instant::now(),
            // We tried, but damage remains.
            Ok(false) if is_due => {
                next_repair = Instant::now() + REPAIR_INTERVAL;
                asked_members = members;
            }
            // Damage remains, and the next attempt is not due yet.
            Ok(false) => {}
            Err(error) => tracing::warn!(%error, "the content store fails"),
        }
    }
}

impl Content {
    /// Fetches lost objects from `providers`; with `None`, only updates the list of damaged trees.
    /// Returns `true` if all kept trees are complete.
    async fn repair(&self, providers: Option<&[NodeId]>) -> Result<bool, ContentError> {
        let mut damaged_trees = self.run(ContentStore::damaged).await?;

        if let (Some(first_tree), Some(providers)) = (damaged_trees.first(), providers) {
            // This fetches the lost objects of all trees. The id only serves to find more
            // providers.
            let result = self
                .fetch_objects(first_tree.content, providers, ContentStore::lost_objects)
                .await;
            match result {
                Ok(()) => {
                    tracing::info!(trees = damaged_trees.len(), "damaged content was repaired");
                }
                // Logged below, but only when the list of damaged trees changes.
                Err(ContentFetchError::NoProvider(_)) => {}
                Err(error) => tracing::warn!(%error, "damaged content is not repaired"),
            }

            damaged_trees = self.run(ContentStore::damaged).await?;
        }

        let is_complete = damaged_trees.is_empty();
        if !is_complete && damaged_trees != self.damaged() {
            tracing::warn!(
                trees = damaged_trees.len(),
                "no member has the objects that kept content lacks"
            );
        }

        *self.damaged.lock() = damaged_trees;
        Ok(is_complete)
    }
}
