//! Effects that a node requests from the shell.
//!
//! The node does no I/O: the shell (`covey-node`) polls these effects after every step and executes
//! them. An effect "ends in" the input by which the shell reports its result. The *fabric* is the
//! network of the members, and the *lobby* is the open network through which nodes join. An *epoch*
//! identifies one instance of an agent.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_cluster_logic::name_leases;
use covey_types::{
    address::AddressPlan,
    agent::{AgentSpec, AgentState, DataOperation},
    event::EventRecord,
    ids::{Epoch, Name, NodeId, Ticket},
    lease::LockKey,
    network::NetworkId,
    time::Wall,
};
use serde::{Deserialize, Serialize};

use crate::{
    message::{Hello, LobbyAnswer, LobbyRequest, Message, Publication},
    outbox::{
        CommandError, CommandOutcome, Detours, Entrance, ExportedState, LogEntry, Route,
        StartReason, StopReason,
    },
    records::{LocalVariable, SharedKey, SharedWrite, Snapshot},
};

/// Effect requested by a node; the shell executes effects in order.
#[derive(Clone, Debug)]
pub enum Effect {
    /// Sends a message to a connected member; lost silently if the connection is gone.
    Send { to: NodeId, message: Message },
    /// Publishes to every member by gossip; may be lost.
    Publish(Publication),
    /// Restricts the fabric to exactly these peers, and closes all other connections.
    Allow(BTreeSet<NodeId>),
    /// Dials a member on the fabric, in addition to an existing connection.
    Dial {
        peer: NodeId,
        /// Addresses to try first; the address book and the routing table contain more.
        addresses: Vec<String>,
    },
    /// Closes all fabric connections to a peer.
    Disconnect { peer: NodeId },
    /// Sets how this node introduces itself, both in the lobby and in discovery announcements.
    SetHello(Hello),
    /// Sends a request in the lobby.
    LobbyRequest { ticket: Ticket, to: NodeId, request: LobbyRequest },
    /// Reports the lobby addresses of a node.
    LobbyLocated {
        node: NodeId,
        /// Multiaddresses.
        addresses: Vec<String>,
    },
    /// Answers a request in the lobby.
    LobbyAnswer { ticket: Ticket, answer: LobbyAnswer },
    /// Writes records durably and atomically, in the order of the effects.
    Append { ticket: Ticket, records: Vec<StoreRecord> },
    /// Saves a readable archive of the state that this node leaves behind when it joins another
    /// cluster, including the state of the Raft group. Completes before the following effects.
    Archive(Box<ExportedState>),
    /// Reads stored events that the node `origin` created.
    LoadEvents {
        ticket: Ticket,
        origin: NodeId,
        /// First sequence number.
        from: u64,
        /// Maximum number of events.
        limit: u32,
    },
    /// Drops expired events, oldest first, from the start of every origin; ends in `EventsDropped`.
    DropEvents(Expiry),
    /// Reports that the disk lost the latest events of this node. Remote members hold its events up
    /// to `last`, and the node fetches them.
    OwnEventsLost {
        /// Latest sequence number held by remote members.
        last: u64,
    },
    /// Starts an agent; ends in `AgentStarted` or `AgentExited`. An agent with a state or data
    /// accepts no calls before [`Self::RestoreAgent`]; `AgentWarm` reports that it is ready for the
    /// state.
    StartAgent {
        spec: Arc<AgentSpec>,
        epoch: Epoch,
        /// Fencing token, if granted by the Raft group.
        token: Option<u64>,
        reason: StartReason,
    },
    /// Requests the lease of an exclusive agent or of this node's names from the Raft group, and
    /// renews it until [`Self::Release`]; every response is an
    /// [`Input::Lease`](crate::Input::Lease).
    Claim {
        lock: LockKey,
        /// Unique id of this request, which the responses and the release refer to.
        claim: Epoch,
        lease: Duration,
    },
    /// Releases a lease that this node no longer uses.
    Release { lock: LockKey, claim: Epoch },
    /// Proposes a change of name ownership to the Raft group; ends in
    /// [`Input::NameLeaseResponse`](crate::Input).
    ProposeNameLease { ticket: Ticket, command: name_leases::NameLeaseCommand },
    /// Passes the state to a started agent that waits for it, or lets the agent begin without a
    /// state; ends in `AgentStarted` or `AgentExited`. May precede `AgentWarm`.
    RestoreAgent { name: Name, epoch: Epoch, state: Option<AgentState> },
    /// Suspends an agent: holds new calls back, completes pending calls and closes its data; ends
    /// in `AgentSuspended` or `AgentExited`.
    SuspendAgent { name: Name, epoch: Epoch },
    /// Performs an operation on the data of an agent; ends in [`Input::Data`](crate::Input::Data).
    Data { name: Name, operation: DataOperation },
    /// Stops supervising a stack, but leaves its containers running on their data folder, so that
    /// the next instance can attach to them. An agent that is not a stack is stopped within
    /// `grace`. Ends in `AgentExited`.
    DetachAgent { name: Name, epoch: Epoch, grace: Duration },
    /// Stops an agent, and kills it after `grace`; ends in `AgentExited`.
    StopAgent {
        name: Name,
        epoch: Epoch,
        /// Timeout before the kill.
        grace: Duration,
        reason: StopReason,
    },
    /// Sets the route of messages for `name`, or removes the route with `None`.
    Route { name: Name, route: Option<Route> },
    /// Sets the silent members that requests should avoid, and the spare instances to use instead.
    Detours(Detours),
    /// Sets the loopback TCP ports at which this node accepts connections, each for an agent on a
    /// different node.
    ///
    /// Ports that are no longer listed are closed before the next effect, which may start a program
    /// that listens there.
    Listen(BTreeMap<u16, Name>),
    /// Sets the TCP ports at which this node accepts connections from its containers.
    ///
    /// Containers cannot use this computer's loopback address, so unlike [`Self::Listen`], the map
    /// also includes this node's own agents. Ports that are no longer listed are closed before the
    /// next effect, which may start a program that listens at all addresses.
    ListenForContainers(BTreeMap<u16, Name>),
    /// Sets the further addresses of agents on this node, such as those for the local network.
    ///
    /// Ports that are no longer listed are closed before the next effect.
    Serve(Box<Entrance>),
    /// Probes the link and the default gateway; always answered by
    /// [`Input::Uplink`](crate::Input::Uplink).
    ProbeUplink,
    /// Sets the networks to which the agents of `Serve` are served: the current networks that
    /// are home networks.
    AdmitNetworks(Vec<NetworkId>),
    /// Sets the virtual addresses that this computer should hold; ends in
    /// [`Input::Addresses`](crate::Input::Addresses).
    HoldAddresses(Box<AddressPlan>),
    /// Writes an entry to the node's log.
    Log(LogEntry),
    /// Answers a command.
    Reply { ticket: Ticket, result: Result<CommandOutcome, CommandError> },
}

/// Record of the store; small except for specifications, which carry files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StoreRecord {
    /// Write of a shared value; replaces the previous write of the same key and writer.
    Shared(SharedWrite),
    /// Checkpoint of an agent, as format 13 stored it; `None` deletes it after its conversion.
    Snapshot(Name, Option<Snapshot>),
    /// Deletion of all shared values and snapshots: this node joins a different cluster.
    ClearShared,
    /// Profile of the node; replaces the previous profile.
    Profile(crate::records::Profile),
    /// Start of this node's writes to CRDT counters and variables; deleted with the shared values.
    WritesSince((Wall, u32)),
    /// Variable local to this node; replaces the previous value, or deletes it with `None`.
    Local(Name, Option<LocalVariable>),
    /// Event of this or a remote node.
    Event(Arc<EventRecord>),
    /// New start of the stored events of `origin`: earlier events are deleted, and the gap up to
    /// `first` is lost on all nodes.
    EventsFrom {
        origin: NodeId,
        /// Sequence number of the first retained event.
        first: u64,
    },
    /// Deletion of the write of one writer under a shared key.
    ForgetShared(SharedKey, NodeId),
}

/// Conditions for dropping stored events, oldest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Expiry {
    /// Events before this time are dropped.
    pub before: Wall,
    /// Maximum size of the remaining events, in bytes.
    pub bytes: u64,
    /// The id of this node, and the highest sequence number of its own events that may be dropped.
    /// Later events must stay, because no other node has a copy yet.
    pub own: (NodeId, u64),
}

/// Cause of a failed dial attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DialFailure {
    /// Every address refused the connection: the machine is up, and no process listens.
    Refused,
    /// No response, no address, or no route.
    Unreachable,
    /// A different node answered, or the member rejected this node.
    Denied,
}
