//! Lifetime of offered grants.
//!
//! A grant lets a stack use a folder or a volume of this computer. It is only *offered* until a
//! start of the stack accepts it. An offer lasts while the request that made it is under way, and
//! afterwards only as long as the current specification of the stack uses it.

use std::{io, sync::Arc};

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

    /// Reduces the offers to what the stack uses, or withdraws them all if it does not exist.
    async fn narrow_offers(&self, name: &Name) -> io::Result<()> {
        let host = &self.base.host;
        if !host.agents_with_offers().await.contains(name) {
            return Ok(());
        }

        let agent = name.clone();
        let stack = self
            .base
            .requests
            .read(move |node| {
                let set = node.data_set(&agent)?;
                let project = node.spec(&agent)?.compose_project()?.clone();
                Some((set, project))
            })
            .await
            .map_err(io::Error::other)?;

        match stack {
            Some((set, project)) => host.narrow_offers(name, set, project).await,
            None => host.revoke(name).await,
        }
    }

    /// Returns the lock on the offers of a stack. Requests share it; a withdrawal needs it alone.
    fn offer_lock(&self, name: &Name) -> Arc<RwLock<()>> {
        let mut locks = self.offer_locks.lock();
        // Forget the locks that are not in use, so that the map does not grow.
        locks.retain(|_, lock| Arc::strong_count(lock) > 1);
        Arc::clone(locks.entry(name.clone()).or_default())
    }
}
