//! Inputs of a node.
//!
//! The node does no I/O. The shell around it (`covey-node`) turns everything that happens into an
//! [`Input`]. Many inputs answer an earlier effect, and carry its ticket. The *fabric* is the
//! network of the members, the *lobby* is the open network through which nodes join, and the *host*
//! is the part of the shell that runs agents.

use std::{collections::BTreeSet, net::IpAddr, sync::Arc};

use covey_cluster_logic::{
    cluster_state::{LeaseUpdate, NameCommandError, Voters},
    name_leases::{self, NameLease},
    settings::Values,
};
use covey_types::{
    ContentId,
    address::AddressReport,
    agent::{
        AgentExit, AgentState, DataReport, ProjectHealth, UnmetRequirements, probe::ProbeStatus,
        wait::StartProgress,
    },
    disk_fault::DiskFault,
    domain::RecordFinding,
    event::EventRecord,
    ids::{Epoch, Name, NodeId, Ticket},
    lease::LockKey,
    network::NetworkId,
    node_summary::{DiskState, LanAddress, MachineLoad, SensorReadings},
    uplink::Uplink,
};

use crate::{
    message::{DiscoveredNode, LobbyAnswer, LobbyFailure, LobbyRequest, Message, Publication},
    node::Command,
    outbox::DialFailure,
    problems::{DeliveryOutcome, ProblemView},
    records::{Breach, ClientPath, ImageFinding, PathReport},
};

/// Input of a node; handled one at a time, with its time.
#[derive(Clone, Debug)]
pub enum Input {
    /// Command of a member's user; answered by [`Effect::Reply`](crate::Effect::Reply).
    Command {
        ticket: Ticket,
        /// Node whose user gave the command.
        actor: NodeId,
        command: Command,
    },
    /// Current settings of this node.
    Settings(Box<Values>),
    /// Changes applied from the Raft log, as events in order.
    Committed(Vec<Arc<EventRecord>>),
    /// Message of a member to this node.
    Message { from: NodeId, message: Message },
    /// Gossip publication of a member.
    Published {
        /// Publisher; the transport verified the signature.
        from: NodeId,
        publication: Publication,
    },
    /// First fabric connection to a member; further connections are not reported.
    Connected { peer: NodeId },
    /// Messages to a member now use a newer connection. The old connection may have been broken
    /// until a moment ago.
    Renewed { peer: NodeId },
    /// Loss of the last fabric connection to a member.
    Disconnected { peer: NodeId },
    /// Failure of a dial attempt requested by [`Effect::Dial`](crate::Effect::Dial).
    DialFailed { peer: NodeId, failure: DialFailure },
    /// Node discovered in the lobby; repeated at every discovery.
    Found(DiscoveredNode),
    /// Request in the lobby; answered by [`Effect::LobbyAnswer`](crate::Effect::LobbyAnswer),
    /// within the same step.
    LobbyAsked {
        /// Sender; the transport verified the key.
        from: NodeId,
        /// Address of the sender. A stranger can create any number of keys, but few addresses.
        source: IpAddr,
        ticket: Ticket,
        request: LobbyRequest,
    },
    /// Result of a request made by [`Effect::LobbyRequest`](crate::Effect::LobbyRequest).
    LobbyAnswered { ticket: Ticket, result: Result<LobbyAnswer, LobbyFailure> },
    /// Records are durable.
    Appended {
        /// Ticket of the [`Effect::Append`](crate::Effect::Append).
        ticket: Ticket,
    },
    /// Records could not be written; the node refuses changes until
    /// [`StoreRecovered`](Self::StoreRecovered). If the records are written after all,
    /// [`Appended`](Self::Appended) follows.
    AppendFailed {
        /// Ticket of the [`Effect::Append`](crate::Effect::Append).
        ticket: Ticket,
        reason: String,
    },
    /// The store accepts records again, and has written all that had failed.
    StoreRecovered,
    /// Stored events requested by [`Effect::LoadEvents`](crate::Effect::LoadEvents).
    EventsLoaded {
        ticket: Ticket,
        /// Events in order, without gaps.
        events: Vec<Arc<EventRecord>>,
    },
    /// Events dropped as requested by [`Effect::DropEvents`](crate::Effect::DropEvents), or a first
    /// batch of them.
    EventsDropped {
        /// For each node whose events were dropped, the sequence number of its oldest remaining
        /// event.
        firsts: Vec<(NodeId, u64)>,
        /// `true` if further events remain to be dropped.
        more: bool,
    },
    /// The stored events grew by a considerable part of their limit since the last check.
    EventsGrown,
    /// The host started an agent, which accepts messages.
    AgentStarted { name: Name, epoch: Epoch },
    /// An agent with state hand-off started and waits for
    /// [`Effect::RestoreAgent`](crate::Effect::RestoreAgent).
    AgentWarm { name: Name, epoch: Epoch },
    /// A suspension requested by [`Effect::SuspendAgent`](crate::Effect::SuspendAgent) is complete:
    /// no call is pending, and the last snapshot was taken or has failed. The agent stays
    /// suspended in both cases.
    AgentSuspended { name: Name, epoch: Epoch, result: Result<AgentState, String> },
    /// The data of an agent on this node changed, or was checked.
    Data { name: Name, report: DataReport },
    /// An agent instance ended, on request or not; reported once per start.
    AgentExited { name: Name, epoch: Epoch, exit: AgentExit },
    /// A lease was granted, renewed or lost. The lease is either for an exclusive agent or for this
    /// node's names.
    Lease {
        lock: LockKey,
        /// Id with which the lease was requested.
        claim: Epoch,
        lease_update: LeaseUpdate,
    },
    /// Changes of name ownership, applied from the Raft log.
    NamesHeld {
        /// Log index of the latest applied entry.
        index: u64,
        /// `true` if `names` contains all owned names, `false` if only changed names.
        whole: bool,
        /// Names with their holders; `None` for a released name.
        names: Vec<(Name, Option<NameLease>)>,
    },
    /// Response to [`Effect::ProposeNameLease`](crate::Effect::ProposeNameLease).
    NameLeaseResponse {
        ticket: Ticket,
        result: Result<name_leases::NameLeaseResponse, NameCommandError>,
    },
    /// Number of reachable voters of the Raft group.
    Voters(Voters),
    /// The operating system announced the imminent sleep of the machine.
    Suspending,
    /// Result of [`Effect::ProbeUplink`](crate::Effect::ProbeUplink).
    Uplink(Uplink),
    /// The operating system reported the end of a sleep, or that it was cancelled.
    Resumed,
    /// Current local networks of this machine, except networks whose router is not known yet;
    /// repeated at every sample.
    Networks(Vec<NetworkId>),
    /// Load sample of this machine.
    Sampled(MachineLoad),
    /// Sensor readings of this machine, which are published with the next load sample.
    Sensors(SensorReadings),
    /// Exceeded thresholds of this machine and its agents; reported after every sample, even if
    /// empty.
    Measured(Vec<Breach>),
    /// An attempt to deliver a notification has ended.
    Notified(Box<DeliveryOutcome>),
    /// All problems that the shell detects and the state machine cannot see; reported on change.
    Problems(Vec<ProblemView>),
    /// All directory trees in the blob store that are damaged on disk; reported once a second.
    DamagedContent(Vec<ContentId>),
    /// State of the disk; reported on change.
    Disk(DiskState),
    /// Failing disks; reported on change, and once a second while there are any.
    DiskFaults(Vec<DiskFault>),
    /// Listening addresses of the fabric; repeated on change.
    Listening {
        /// Multiaddresses.
        addresses: Vec<String>,
    },
    /// Listening addresses of the lobby; repeated on change.
    LobbyListening {
        /// Multiaddresses.
        addresses: Vec<String>,
    },
    /// LAN addresses of this machine, at least one; repeated on change.
    LanAddresses(Vec<LanAddress>),
    /// State of the virtual addresses on this machine; reported on change.
    Addresses(Box<AddressReport>),
    /// Results of the checks in [`Node::path_plan`](crate::Node::path_plan); reported on change.
    Paths(Box<PathReport>),
    /// The route of this path has passed its first check.
    RouteWorked(Box<ClientPath>),
    /// Result of a lookup of the domain's DNS record on this machine.
    DomainRecord(Box<RecordFinding>),
    /// The [`Node::requirements`](crate::Node::requirements) that this machine does not meet;
    /// reported on change.
    Unmet(UnmetRequirements),
    /// Finding about the [`Node::watched_images`](crate::Node::watched_images) that belong to the
    /// specification `name`.
    Images { name: Name, finding: ImageFinding },
    /// Health of the services of a project on this node; reported with every sample.
    ProjectHealth { name: Name, epoch: Epoch, health: ProjectHealth },
    /// Working sets of the instances on this node, in MiB.
    AgentMemory(Vec<(Name, Epoch, u32)>),
    /// `true` if it is night in this computer's time zone; reported on change.
    Night(bool),
    /// Servers outside of Covey on this computer, as phrases; reported on change.
    OutsideServers(Vec<String>),
    /// Members that vote in the Raft group; reported on change.
    VotingMembers(BTreeSet<NodeId>),
    /// Probes of an instance on this node, reported about once a second.
    Probes { name: Name, epoch: Epoch, probes: Vec<ProbeStatus> },
    /// Progress of an instance on this node that is not ready yet; reported with every sample.
    StartProgress { name: Name, epoch: Epoch, progress: StartProgress },
    /// Services of a project on this node that a person has stopped; reported with every sample.
    StoppedServices { name: Name, epoch: Epoch, services: BTreeSet<String> },
}
