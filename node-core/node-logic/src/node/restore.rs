//! Initial state of a node: identity and persisted data.
//!
//! The node can neither read a disk nor inspect its machine. `covey-node` does both at every start,
//! and passes the result to `Node::new` as a [`Restore`].

use std::{collections::BTreeMap, sync::Arc};

use covey_cluster_logic::settings::Values;
use covey_types::{
    agent::Catalog,
    event::EventRecord,
    hlc::Clock,
    ids::{Incarnation, Name, NodeId},
    node_summary::NodeSummary,
    time::Wall,
};
use ed25519_dalek::SigningKey;

use crate::{
    event_store::Retention,
    message::{LogVersion, SeqRange},
    pairing::PairingSettings,
    records::{LocalVariable, Profile, SharedWrite, Snapshot},
};

/// Initial state of a node.
#[derive(Clone)]
pub struct Restore {
    /// Private key of the node.
    pub key: SigningKey,
    /// Seed of the node's random generator, for nonces, serial numbers and jitter; from the
    /// operating system.
    pub seed: [u8; 32],
    /// Name of the node at its first start.
    pub default_name: String,
    /// Data on disk. Its incarnation, which counts the node's starts, has already been raised.
    pub stored: StoredState,
    /// Limits on the age and the size of the stored events.
    pub retention: Retention,
    pub machine: Machine,
    pub pairing: PairingSettings,
    /// `true` for a node that runs only to release stacks. It keeps the stacks that it finds
    /// running, and starts no agent except a stack that returns to its home.
    pub is_temporary: bool,
}

/// Data on the disk of a node, as read at its start.
#[derive(Clone, Debug, Default)]
pub struct StoredState {
    /// Last persisted incarnation.
    pub incarnation: Incarnation,
    /// Profile of the node; `None` at the first start.
    pub profile: Option<Profile>,
    /// Writes of shared values, one for each key and writer.
    pub shared: Vec<SharedWrite>,
    /// Checkpoints of agents that have yet to be converted.
    pub snapshots: Vec<(Name, Snapshot)>,
    /// For each agent, the list of its data snapshots on this node.
    pub catalogs: Vec<(Name, Arc<Catalog>)>,
    /// Stacks whose containers the previous process has left running.
    pub running_stacks: Vec<Name>,
    /// Time and counter at which this node began to write CRDT counters and variables in its
    /// cluster; `None` before the first write.
    pub writes_since: Option<(Wall, u32)>,
    /// Variables that only this node stores.
    pub locals: Vec<(Name, LocalVariable)>,
    /// Sequence numbers of the stored events, by the node that created them.
    pub event_extents: BTreeMap<NodeId, SeqRange>,
    /// Lowest sequence number that this node may give to a new event; normally 1. If the node has
    /// lost its disk, this is above all numbers that it used before, so that none is reused.
    pub events_from: u64,
    /// Latest events, oldest first; at most [`crate::event_store::EventStore::RECENT_CAPACITY`].
    pub events: Vec<Arc<EventRecord>>,
    /// Last known addresses of other nodes, as node, lobby addresses and fabric addresses. Only the
    /// network layer uses them.
    pub addresses: Vec<(NodeId, Vec<String>, Vec<String>)>,
}

/// Machine of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Machine {
    /// Version of Covey.
    pub version: String,
    /// Versions of the Raft log that this build writes and applies.
    pub log: LogVersion,
    /// `linux`, `macos`, `windows`.
    pub os: String,
    /// `x86_64`, `aarch64`.
    pub arch: String,
    /// Logical CPUs.
    pub cpus: u16,
    /// Memory in MiB.
    pub memory_mib: u32,
    /// Weight in the distribution of agents, from 1 to 255; set by the owner.
    pub weight: u8,
    /// Maximum number of agents; set by the owner.
    pub max_agents: u32,
    /// Price that the idle node asks for a second of an agent's work, in thousandths of a credit;
    /// zero to take no auctioned work.
    pub ask: u32,
    /// `true` if a battery powers the machine.
    pub battery: bool,
    /// `true` if the machine had a GPU at the start of the node.
    pub gpu: bool,
    /// `true` if the operating system can restrict programs to certain folders.
    pub can_confine: bool,
    /// Node name derived from the host name; `None` if the name was given explicitly.
    pub host_name: Option<String>,
}

impl Default for Machine {
    fn default() -> Self {
        Self {
            version: String::new(),
            log: LogVersion::CURRENT,
            os: String::new(),
            arch: String::new(),
            cpus: 0,
            memory_mib: 0,
            weight: NodeSummary::DEFAULT_WEIGHT,
            max_agents: NodeSummary::MAX_AGENTS,
            ask: Values::default().market_ask,
            battery: false,
            gpu: false,
            can_confine: false,
            host_name: None,
        }
    }
}

impl StoredState {
    /// Returns the time of the latest stamp on disk, from which the hybrid clock continues.
    ///
    /// Events of the Raft log are left out, because they carry the time of their proposer and do
    /// not take part in the order of the hybrid clock. Stamps that are too far ahead for the clock
    /// to follow are left out too.
    pub(super) fn latest_time(&self, now: Wall) -> Wall {
        let write_times = self.shared.iter().map(|write| write.stamp.wall);
        let event_times = self
            .events
            .iter()
            .filter(|event| !event.payload.is_cluster_change())
            .map(|event| event.stamp.wall);

        write_times
            .chain(event_times)
            .filter(|time| time.since(now) <= Clock::MAX_FOLLOWED_LEAD)
            .max()
            .unwrap_or_default()
    }
}

impl std::fmt::Debug for Restore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Restore")
            .field("incarnation", &self.stored.incarnation)
            .field("profile", &self.stored.profile)
            .finish_non_exhaustive()
    }
}
