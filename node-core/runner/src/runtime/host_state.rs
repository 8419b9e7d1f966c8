//! State of a host that all its instances share.
//!
//! The *host* is the part of a node that runs agents, and an *instance* is one run of an agent.
//! Each instance's task uses `HostInner` to reach the logs, the node's event channel, and shared
//! resources such as data folders.

use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicBool, Ordering},
    time::{Duration, Instant},
};

use covey_os::task::TaskSet;
use covey_types::{Name, NodeId, agent::ExitReason};
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc, watch};

use crate::{container_network::ContainerNetworks, event::HostEvent, log::AgentLogStore};

/// State of a host that all its instances share.
#[derive(Debug)]
pub(crate) struct HostInner {
    pub(crate) logs: AgentLogStore,
    pub(crate) events: mpsc::Sender<HostEvent>,
    pub(crate) node: NodeId,
    /// Tasks of the instances, of their hand-offs and of their clients.
    pub(crate) tasks: TaskSet,
    /// Set by [`Host::stop_all`](crate::Host::stop_all).
    pub(crate) closed: AtomicBool,
    /// Unexpected exits per agent.
    pub(crate) exits: ExitCounts,
    pub(crate) disks: super::disks::DiskMonitor,
    /// Notified at the end of each instance.
    pub(crate) ended: Notify,
    /// Networks through which this node's containers reach the node.
    pub(crate) container_networks: watch::Sender<ContainerNetworks>,
    /// Resources that programs and containers share, such as ports and data folders.
    pub(crate) programs: super::resources::RuntimeResources,
}

impl HostInner {
    /// Returns `true` once all agents have to stop.
    pub(crate) fn is_closed(&self) -> bool {
        self.closed.load(Ordering::Acquire)
    }

    /// Reports an event to the node's driver, waiting for room in the channel.
    pub(crate) async fn emit(&self, event: HostEvent) {
        // Sending fails only once the driver has ended, and then nobody needs the event.
        let _ = self.events.send(event).await;
    }
}

/// Number of unexpected exits of each agent.
#[derive(Debug, Default)]
pub(crate) struct ExitCounts(Mutex<BTreeMap<Name, AgentExits>>);

#[derive(Debug)]
struct AgentExits {
    count: u64,
    last_exit: Instant,
}

impl ExitCounts {
    /// Time for which a count is kept after the last exit, because the agent may run elsewhere for
    /// a while and then return.
    const RETENTION: Duration = Duration::from_mins(10);

    /// Counts an exit, unless it followed a request to stop.
    pub(crate) fn record(&self, name: &Name, reason: &ExitReason) {
        if matches!(reason, ExitReason::Stopped | ExitReason::StopTimeout { .. }) {
            return;
        }

        let mut agents = self.0.lock();
        agents.retain(|_, exits| exits.last_exit.elapsed() < Self::RETENTION);

        let now = Instant::now();
        let exits = agents
            .entry(name.clone())
            .or_insert(AgentExits { count: 0, last_exit: now });
        exits.count += 1;
        exits.last_exit = now;
    }

    pub(crate) fn count(&self, name: &Name) -> u64 {
        self.0.lock().get(name).map_or(0, |exits| exits.count)
    }
}
