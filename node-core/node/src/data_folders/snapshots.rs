//! Snapshots of agents' data folders that are taken on request, or while the agent is stopped.
//!
//! Another member can ask for a snapshot with a `SnapshotQuery`. Apart from that, a person may edit
//! an agent's folder while the agent is stopped, so a periodic scan snapshots such changes.

use std::time::Duration;

use covey_types::{Name, agent::Version, certificate::Role};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout};

use crate::{
    base::Base,
    rpc::{NodeRpc, PeerQuery},
};

/// Shortest pause between two scans of the folders of stopped agents.
const MIN_SCAN_PAUSE: Duration = Duration::from_mins(1);
/// Longest pause between two scans.
const MAX_SCAN_PAUSE: Duration = Duration::from_hours(1);
/// A pause lasts this many times as long as the scan before it, within the bounds above.
const PAUSE_FACTOR: u32 = 100;

/// Request to snapshot the folder of an agent. The response is the version of the folder, if the
/// member has one.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct SnapshotQuery(pub(crate) Name);

impl PeerQuery for SnapshotQuery {
    const NAME: &'static str = "snapshot";
    const ROLE: Role = Role::Admin;
    // The snapshot may read hundreds of gigabytes from a slow disk.
    const TIMEOUT: Duration = Duration::from_hours(1);
    type Response = Result<Option<Version>, String>;
}

/// Answers the queries of this module, and starts the scans.
pub(crate) fn start(base: &Base, rpc: &NodeRpc) {
    let host = base.host.clone();
    rpc.register(move |_, SnapshotQuery(name)| {
        let host = host.clone();
        async move {
            let result = host.snapshot_now(&name).await.map_err(|error| error.to_string());
            let version = host
                .catalog(&name)
                .folder
                .as_ref()
                .map(|folder| folder.version.clone());
            Some(result.map(|()| version))
        }
    });

    base.supervise("folders of stopped agents", scan_stopped_agents);
    base.supervise("disks", watch_disks);
}

/// Tests the disks in use, until the node stops.
async fn watch_disks(base: Base) {
    tokio::select! {
        () = base.host.watch_disks() => {}
        () = base.inputs.closed() => {}
    }
}

/// Snapshots the changed folders of stopped agents at intervals, until the node stops.
async fn scan_stopped_agents(base: Base) {
    let mut pause = MIN_SCAN_PAUSE;
    // This sleeps for `pause`, but ends the loop at once if the node stops.
    while timeout(pause, base.inputs.closed()).await.is_err() {
        let start = Instant::now();
        base.host.snapshot_changed_folders().await;

        // A slow scan is followed by a long pause, so that scanning does not keep the disk busy.
        pause = (start.elapsed() * PAUSE_FACTOR).clamp(MIN_SCAN_PAUSE, MAX_SCAN_PAUSE);
    }
}

#[cfg(test)]
mod tests {
    use crate::rpc::check_corpus;

    #[test]
    fn query_keeps_its_encoding() {
        check_corpus::<super::SnapshotQuery>();
    }
}
