//! Lifetime of offered grants.
//!
//! A grant is the permission for a stack to use a folder or a volume of this computer. A request
//! such as `covey apply` only *offers* the grant; it becomes active when the stack next starts. A
//! request that fails must not leave permissions behind. So once the request is over, we withdraw
//! every offer that the stack's current specification does not use.

use std::{io, sync::Arc};

use covey_types::Name;
use tokio::sync::{OwnedRwLockReadGuard, RwLock};

use super::Stacks;

impl Stacks {
    /// Protects a stack's offers from being withdrawn until the returned guard is dropped. Unused
    /// offers from earlier requests are withdrawn first.
    pub async fn hold_offers(&self, name: &Name) -> OwnedRwLockReadGuard<()> {
        self.withdraw_unused_offers(name).await;
        self.offer_lock(name).read_owned().await
    }

    /// Withdraws the offered grants that a stack does not use, unless a request holds them.
    pub(crate) async fn withdraw_unused_offers(&self, name: &Name) {
        let Ok(_no_request) = self.offer_lock(name).try_write_owned() else {
            return;
        };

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
        let mut locks = self.offer_locks.lock();
        // Forget the locks that are not in use, so that the map does not grow.
        locks.retain(|_, lock| Arc::strong_count(lock) > 1);
        Arc::clone(locks.entry(name.clone()).or_default())
    }
}
