//! Supervision of the event loop, and cleanup after its end.
//!
//! However the loop ends, even by a panic, the agents are stopped and the sockets and stores are
//! closed (invariant D4 in `driver`). Only then is the data folder unlocked and the end reported,
//! so that another node can start in the same folder at once.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_node_logic::{Command, outbox::Entrance};
use covey_os::task::{catch_panic, spawn_blocking};
use tokio::{sync::watch, time::Instant};

use super::{
    NodeParts, adapters,
    event_loop::Driver,
    inputs::{DriverInputs, InputSource},
    lock::Lock,
};

/// Reason why a node stopped.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StopCause {
    /// The node was asked to stop, and left gracefully.
    #[error("stop requested: {reason}")]
    Asked { reason: String },
    /// Another machine uses the same node key, and has been running for longer. Give this node a
    /// separate data folder, or stop the other one.
    #[error(
        "duplicate identity: the computer at {address} runs a copy of this data folder. To make \
        this one a separate computer, delete the file `identity` in its data folder and start it \
        again"
    )]
    DuplicateIdentity {
        /// Address of the other machine.
        address: String,
    },
    /// The node was stopped without a graceful leave.
    #[error("killed")]
    Killed,
    /// The disk rejected writes until the queue of pending writes overflowed: free some space, and
    /// restart the node.
    #[error(
        "the disk rejected writes for too long: free some space or repair the disk, then start \
        Covey again"
    )]
    Disk,
    /// A component ended unexpectedly: restart the node.
    #[error("the {part} ended unexpectedly")]
    Ended { part: InputSource },
    /// The event loop panicked, or a task that cannot be restarted: restart the node, and report
    /// the message.
    #[error("internal error: {message}")]
    Broken {
        /// Panic message.
        message: String,
    },
}

/// Time for the remaining agents to end after a graceful leave.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

impl Driver {
    /// Spawns the root task of the node, which owns all other tasks.
    ///
    /// The task is detached on purpose: after the last `NodeHandle` is dropped, it must keep
    /// running so that the node can leave gracefully. `stopped` receives the cause after the
    /// cleanup.
    pub(crate) fn spawn(
        self,
        inputs: DriverInputs,
        commands: Vec<Command>,
        lock: Lock,
        stopped: watch::Sender<Option<Arc<StopCause>>>,
    ) {
        drop(tokio::spawn(async move {
            let cause = Box::pin(supervise(self, inputs, commands)).await;
            drop(lock);

            tracing::info!(%cause, "node stopped");
            stopped.send_replace(Some(Arc::new(cause)));
        }));
    }
}

/// Runs the event loop until its end, then cleans up.
async fn supervise(mut driver: Driver, inputs: DriverInputs, commands: Vec<Command>) -> StopCause {
    let result = catch_panic("event loop", driver.run(inputs, commands)).await;
    driver.parts.addresses.close().await;

    // Close the ports at which this node serves agents, by giving each listener an empty
    // configuration.
    driver.listeners.set(BTreeMap::new()).await;
    driver.container_listeners.set(BTreeMap::new()).await;
    driver.lan_services.set(Entrance::default()).await;

    let NodeParts { net, store, host, rpc, consensus, supervisor, tasks, monitor, .. } =
        driver.parts.clone();
    drop(driver);

    let cause = result.unwrap_or_else(|panic| StopCause::Broken { message: panic.message });
    match &cause {
        StopCause::Broken { message } => tracing::error!(message, "node is broken"),
        StopCause::Ended { part } => tracing::error!(%part, "component ended unexpectedly"),
        StopCause::Disk => tracing::error!("the disk rejected writes for too long"),
        StopCause::Asked { .. } | StopCause::DuplicateIdentity { .. } | StopCause::Killed => {}
    }

    let address_book = net.address_book();
    if cause == StopCause::Killed {
        // A killed node falls silent at once, as in a crash.
        net.stop().await;
        host.stop_all(Instant::now()).await;
    } else {
        // The networks stay up until the agents have ended.
        host.stop_all(Instant::now() + STOP_TIMEOUT).await;
        net.stop().await;
    }
    supervisor.shutdown().await;

    // The logs are closed only now, because agents write lines until they have stopped. The join
    // fails only if the runtime shuts down or the closing panics.
    let _ = spawn_blocking(move || host.logs().close()).await;

    consensus.close().await;
    rpc.fail_pending();
    rpc.shutdown().await;
    tasks.shutdown().await;

    // A killed node skips the final saving of metrics and peer addresses, as a crash would.
    if cause != StopCause::Killed {
        let _ = spawn_blocking(move || monitor.close()).await;
        store.save_addresses(adapters::to_store(address_book)).await;
    }
    store.close().await;

    cause
}
