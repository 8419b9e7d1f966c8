//! Process: a node, its agent host, and the state of the shell.

use std::collections::{BTreeMap, BTreeSet};

use covey_node_logic::{
    Input, Node,
    outbox::{Detours, Route},
};
use covey_types::{Name, NodeId};

use crate::host::Host;

/// Process of a machine.
pub struct Process {
    /// Node logic.
    pub node: Node,
    /// Agent host.
    pub host: Host,
    /// Published routes by name.
    pub routes: BTreeMap<Name, Route>,
    /// Published overdue members and spares.
    pub detours: Detours,
    /// TCP ports at which the node listens for agents.
    pub listeners: BTreeMap<u16, Name>,
    /// World time at which the node's monotonic clock was zero, in microseconds.
    pub(crate) started: u64,
    /// Key of the node's next timeout in the event queue of the world.
    pub(crate) wake: Option<(u64, u64)>,
    /// Peers with which the node permits connections.
    pub(crate) allowed: BTreeSet<NodeId>,
    /// Inputs that have arrived since the process was frozen; `None` unless it is frozen.
    pub(crate) parked: Option<Vec<Input>>,
    /// Number of consecutive timeouts after which the next timeout was already due.
    pub(crate) spins: u32,
}

impl Process {
    pub(crate) fn new(node: Node, started: u64) -> Self {
        Self {
            node,
            host: Host::default(),
            routes: BTreeMap::new(),
            detours: Detours::default(),
            listeners: BTreeMap::new(),
            started,
            wake: None,
            allowed: BTreeSet::new(),
            parked: None,
            spins: 0,
        }
    }

    /// Returns `true` if the process is frozen.
    #[must_use]
    pub fn frozen(&self) -> bool {
        self.parked.is_some()
    }
}

impl std::fmt::Debug for Process {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Process")
            .field("started", &self.started)
            .finish_non_exhaustive()
    }
}
