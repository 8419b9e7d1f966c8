//! Probes of the machine's uplink, on request of the node.
//!
//! The uplink is the machine's own connection to the LAN. The node uses the result to tell the loss
//! of a member from the loss of its own network.

use std::{net::IpAddr, sync::Arc};

use covey_node_logic::Input;
use tokio::{sync::mpsc, task::JoinSet};

/// Probes in progress; they end with the event loop.
#[derive(Debug, Default)]
pub(super) struct UplinkProbes {
    tasks: JoinSet<()>,
}

impl UplinkProbes {
    /// Starts a probe for a node that listens at `listen`; the result goes to `results`.
    pub(super) fn start(&mut self, listen: &Arc<[IpAddr]>, results: &mpsc::Sender<Input>) {
        // The set keeps finished tasks until they are joined.
        while self.tasks.try_join_next().is_some() {}

        let listen = Arc::clone(listen);
        let results = results.clone();
        self.tasks.spawn(async move {
            let uplink = covey_net::probe_uplink(&listen).await;
            // A closed queue means that the node has stopped.
            let _ = results.send(Input::Uplink(uplink)).await;
        });
    }
}
