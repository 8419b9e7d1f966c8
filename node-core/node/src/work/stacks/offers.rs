//! Lifetime of the grants that no start has taken in: they last while a request is under way, and
//! then while the stack in effect uses them.

use std::{io, sync::Arc};

use covey_node_logic::Node;
use covey_types::Name;
use tokio::sync::{OwnedRwLockReadGuard, RwLock};

use super::Stacks;

impl Stacks {
    /// Keeps the offered grants of a stack until the result is dropped.
    pub(crate) async fn hold_offers(&self, name: &Name) -> OwnedRwLockReadGuard<()> {
        self.withdraw_unused_offers(name).await;
        self.offer_lock(name).read_owned().await
    }

    /// Withdraws the offered grants that a stack does not use, unless a request holds them.
    pub(crate) async fn withdraw_unused_offers(&self, name: &Name) {
        let Ok(_no_request) = self.offer_lock(name).try_write_owned() else { return };
        if let Err(error) = self.narrow_offers(name).await {
            tracing::debug!(stack = %name, %error, "unused grants are kept for now");
        }
    }

    async fn narrow_offers(&self, name: &Name) -> io::Result<()> {
        let (agent, host) = (name.clone(), &self.base.host);
        if !host.agents_with_offers().await.contains(name) {
            return Ok(());
        }

        let read = move |node: &Node| {
            Some((node.data_set(&agent)?, node.spec(&agent)?.compose_project()?.clone()))
        };
        match self.base.requests.read(read).await.map_err(io::Error::other)? {
            Some((set, project)) => host.narrow_offers(name, set, project).await,
            None => host.revoke(name).await,
        }
    }

    fn offer_lock(&self, name: &Name) -> Arc<RwLock<()>> {
        let mut locks = self.offer_locks.lock();
        locks.retain(|_, lock| Arc::strong_count(lock) > 1);
        Arc::clone(locks.entry(name.clone()).or_default())
    }
}
