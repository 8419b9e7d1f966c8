//! Cancellation of a whole map (a batch of jobs, one for each input).
//!
//! The cluster state knows only single jobs. If these were merely cancelled, the map would go on to
//! submit further jobs. The cancellation of a map is therefore sent to the node that submits them.

use std::time::Duration;

use covey_types::certificate::Role;
use serde::{Deserialize, Serialize};
use tokio::{sync::watch, time::timeout};

use super::{MapError, Maps};
use crate::base::{
    Base,
    tunnel::{self, TunnelRequest},
};

/// Timeout for a [`MapCancellation`], which takes one write to a disk.
const CANCELLATION_TIMEOUT: Duration = Duration::from_secs(5);

/// Request to submit no further job of a map. The response is `true`; a refusal closes the
/// tunnel.
#[derive(Debug, Serialize, Deserialize)]
struct MapCancellation {
    id: u64,
}

impl TunnelRequest for MapCancellation {
    const NAME: &'static str = "map_cancellation";
    const ROLE: Role = Role::Admin;
}

/// Serves the cancellations of other members.
pub(super) fn serve(base: &Base, maps: Maps) {
    base.tunnels.register(move |_, request: MapCancellation, mut tunnel| {
        let maps = maps.clone();
        async move {
            maps.halt_local(request.id).await;
            // If the response is lost, the requester reports the cancellation as unconfirmed.
            let _ = tunnel::write(&mut tunnel, &true).await;
        }
    });
}

impl Maps {
    /// Stops the submission of further jobs of a map. The caller cancels the open jobs.
    pub(crate) async fn halt(&self, id: u64) -> Result<(), MapError> {
        // Another node has to be told only if it runs the map and still has jobs to submit.
        let pending_submitter = self
            .read(|maps| Some(maps.get(&id)?.pending_submitter()))?
            .ok_or(MapError::Unknown)?;
        let Some(submitter) = pending_submitter.filter(|node| *node != self.node) else {
            self.halt_local(id).await;
            return Ok(());
        };

        let exchange = async {
            let mut tunnel = tunnel::open(&self.net, submitter, &MapCancellation { id }).await?;
            tunnel::read::<bool>(&mut tunnel).await
        };
        match timeout(CANCELLATION_TIMEOUT, exchange).await {
            Ok(Ok(true)) => Ok(()),
            _ => Err(MapError::Unconfirmed),
        }
    }

    /// Returns the cancellation flag for a new runner of the map `id`.
    pub(super) fn watch_cancellation(&self, id: u64) -> watch::Receiver<bool> {
        let mut cancellations = self.cancellations.lock();
        // The flags of runners that have ended are removed on this occasion.
        cancellations.retain(|_, flag| !flag.is_closed());

        let is_cancelled = self.records.lock().get(&id).is_some_and(|record| record.is_cancelled);
        let (flag, receiver) = watch::channel(is_cancelled);
        cancellations.insert(id, flag);
        receiver
    }

    /// Marks a map of this node as cancelled, in memory. Returns `true` if the map has a record.
    pub(super) fn signal_cancellation(&self, id: u64) -> bool {
        let has_record = self.update(id, |record| record.is_cancelled = true).is_some();
        if let Some(flag) = self.cancellations.lock().get(&id) {
            flag.send_replace(true);
        }

        has_record
    }

    async fn halt_local(&self, id: u64) {
        if self.signal_cancellation(id) {
            self.save_or_warn(id).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::base::tunnel::check_corpus;

    #[test]
    fn requests_keep_their_encoding() {
        check_corpus::<super::MapCancellation>();
    }
}
