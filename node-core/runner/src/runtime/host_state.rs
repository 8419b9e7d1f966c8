//! State of a host that all its instances share.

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
    /// Notified at the end of each instance.
    pub(crate) ended: Notify,
    /// Network in which the containers of this node reach it; `None` before the first one starts.
    pub(crate) container_networks: watch::Sender<ContainerNetworks>,
    pub(crate) programs: super::resources::RuntimeResources,
}

impl HostInner {
    /// Returns `true` once all agents have to stop.
    pub(crate) fn is_closed(&self) -> bool {
        self.closed.load(Ordering::Acquire)
    }

    pub(crate) async fn emit(&self, event: HostEvent) {
        let _driver_gone = self.events.send(event).await;
    }
}

/// Number of unexpected exits of each agent, with the time of the last one.
#[derive(Debug, Default)]
pub(crate) struct ExitCounts(Mutex<BTreeMap<Name, (u64, Instant)>>);

impl ExitCounts {
    /// Time for which a count is kept after the last exit, because the agent may run elsewhere for
    /// a while and then return.
    const RETENTION: Duration = Duration::from_mins(10);

    pub(crate) fn record(&self, name: &Name, reason: &ExitReason) {
        if matches!(reason, ExitReason::Stopped | ExitReason::StopTimeout { .. }) {
            return;
        }
        let mut exits = self.0.lock();
        exits.retain(|_, (_, last_exit)| last_exit.elapsed() < Self::RETENTION);
        let (count, last_exit) = exits.entry(name.clone()).or_insert((0, Instant::now()));
        (*count, *last_exit) = (*count + 1, Instant::now());
    }

    pub(crate) fn count(&self, name: &Name) -> u64 {
        let exits = self.0.lock();
        exits.get(name).map_or(0, |(count, _)| *count)
    }
}
