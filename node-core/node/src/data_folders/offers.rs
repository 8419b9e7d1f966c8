//! Lifetime of offered grants.
//!
//! A grant is the permission for a stack to use a folder or a volume of this computer. A request
//! such as `covey apply` only *offers* the grant; it becomes active when the stack next starts. A
//! request that fails must not leave permissions behind. So once the request is over, we withdraw
//! every offer that the stack's current specification does not use.

use std::{collections::BTreeMap, io, sync::Arc, time::Duration};

use covey_runner::Host;
use covey_types::{
    Name,
    agent::{Mount, Project},
};
use parking_lot::Mutex;
use tokio::sync::{OwnedRwLockReadGuard, RwLock};

use crate::base::{Base, requests::RequestQueue, ticks::Ticks};

/// Interval of the search for unused offers, and thus the time for which one can stay behind.
const SWEEP_INTERVAL: Duration = Duration::from_secs(10);

/// Keeps and withdraws the offered grants of this computer; cheap to clone.
#[derive(Clone, Debug)]
pub struct Offers {
    host: Host,
    requests: RequestQueue,
    /// Per-stack locks that keep offers from being withdrawn while their request is still running.
    locks: Arc<Mutex<BTreeMap<Name, Arc<RwLock<()>>>>>,
}

pub(crate) fn start(base: &Base) -> Offers {
    let offers =
        Offers { host: base.host.clone(), requests: base.requests.clone(), locks: Arc::default() };
    base.supervise_with("offered grants", offers.clone(), sweep);
    offers
}

/// Withdraws the unused folder permissions that a crash, a failed update or the removal of a stack
/// has left behind, until the node stops.
async fn sweep(base: Base, offers: Offers) {
    let mut ticks = Ticks::new(SWEEP_INTERVAL, &base.inputs);
    while ticks.next().await {
        for name in base.host.agents_with_offers().await {
            offers.withdraw_unused(&name).await;
        }
    }
}

impl Offers {
    /// Protects a stack's offers from being withdrawn until the returned guard is dropped. Unused
    /// offers from earlier requests are withdrawn first.
    pub async fn hold(&self, name: &Name) -> OwnedRwLockReadGuard<()> {
        self.withdraw_unused(name).await;
        self.offer_lock(name).read_owned().await
    }

    /// Withdraws the offered grants that a stack does not use, unless a request holds them.
    pub async fn withdraw_unused(&self, name: &Name) {
        let Ok(_no_request) = self.offer_lock(name).try_write_owned() else {
            return;
        };

        if let Err(error) = self.narrow_offers(name).await {
            tracing::debug!(stack = %name, %error, "unused grants are kept for now");
        }
    }

    /// Reduces the offers to what the stack uses, or withdraws them all if it does not exist.
    async fn narrow_offers(&self, name: &Name) -> io::Result<()> {
        let host = &self.host;
        if !host.agents_with_offers().await.contains(name) {
            return Ok(());
        }

        let agent = name.clone();
        let stack = self
            .requests
            .read(move |node| {
                let data_set = node.data_set(&agent)?;
                let project = node.spec(&agent)?.compose_project()?.clone();
                Some((data_set, project))
            })
            .await
            .map_err(io::Error::other)?;

        match stack {
            Some((data_set, project)) => host.narrow_offers(name, data_set, project).await,
            None => host.revoke(name).await,
        }
    }

    /// Returns the lock on a stack's offers. Requests take it for reading, withdrawals for writing.
    fn offer_lock(&self, name: &Name) -> Arc<RwLock<()>> {
        let mut locks = self.locks.lock();
        // Forget the locks that are not in use, so that the map does not grow.
        locks.retain(|_, lock| Arc::strong_count(lock) > 1);
        Arc::clone(locks.entry(name.clone()).or_default())
    }
}

/// Returns a copy of `project` with only the mounts for which `is_kept(source)` is `true`.
pub fn with_sources(project: &Project, is_kept: impl Fn(&str) -> bool) -> Project {
    let mut project = project.clone();
    project.mounts.retain(|source, _| is_kept(source));
    for service in project.services.values_mut() {
        service.volumes.retain(|text| is_kept(Mount::parse(text).source));
    }
    project
}
