//! Views for display: table rows, keyed by `id`.
//!
//! The node computes these views on request, mostly in `queries`. The panel and the command line
//! receive them as JSON, and the panel's TypeScript types are generated from them.

use std::collections::BTreeMap;

use covey_cluster_logic::questions::OpenQuestionView;
use covey_types::{
    ContentId,
    agent::{
        AgentExit, AgentKind, AgentPhase, Port, ProgramPolicy, RestartRule, Runtime,
        SupervisionGroup, SyncCoverage, UnprotectedLocation,
    },
    backup::AgentBackupView,
    certificate::Role,
    credits::Ask,
    ids::{ClusterId, Name, NodeId},
    node_summary::{DiskState, GpuReading},
    time::Wall,
    uplink::Witness,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{migration::SchedulingView, node::SyncReplicationView, problems::ProblemView};

/// Status of this node and its cluster, in one row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct StatusView {
    pub node: NodeId,
    pub name: String,
    pub cluster: ClusterId,
    pub cluster_name: String,
    pub role: Role,
    pub version: String,
    /// Number of live members, including this node.
    pub nodes_alive: u32,
    pub nodes_known: u32,
    pub agents_running: u32,
    pub agents_known: u32,
    /// Number of live members, including this node, whose replicated state matched this node's at
    /// the last comparison.
    pub converged: u32,
    /// Agent messages per second, over all live members.
    pub messages_per_s: u32,
    /// `true` if the store accepts writes.
    pub writable: bool,
    /// Means by which this node distinguishes the loss of a member from the loss of its own
    /// network.
    pub witness: Witness,
    /// State of the cluster in one line, which every client shows unchanged.
    pub headline: String,
    /// State of the computers and of the data, in whole sentences.
    pub summary: String,
    /// What would continue if the computer with the most agents failed; `None` without a second
    /// computer or without agents. `covey-node` fills this in from [`Node::forecast`](super::Node::forecast).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub verdict: Option<VerdictView>,
    /// Open problems and notices, most severe first. Consequences are inside their causes.
    pub problems: Vec<ProblemView>,
    /// Freeze of placement: agents stay on their nodes; `None` if placement is not frozen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub frozen: Option<FreezeView>,
    /// Open questions that the user of this node may answer. Clients fetch their forms separately.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[ts(optional, as = "Option<Vec<OpenQuestionView>>")]
    pub questions: Vec<OpenQuestionView>,
    /// Local network of this computer; `None` without one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub network: Option<NetworkView>,
    /// `true` if this computer is portable and has left its home networks.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(optional, as = "Option<bool>")]
    pub away: bool,
    /// Ids and last names of the nodes that left or were removed, which events still mention.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[ts(optional, as = "Option<Vec<(NodeId, String)>>")]
    pub former_members: Vec<(NodeId, String)>,
}

impl StatusView {
    /// Iterates over the problems and notices, including those that follow from another.
    pub fn all_problems(&self) -> impl Iterator<Item = &ProblemView> {
        self.problems.iter().flat_map(ProblemView::with_consequences)
    }
}

/// Answer to "what happens if this computer fails now?", in one line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct VerdictView {
    pub node: NodeId,
    /// Sentence such as "If kitchen fails, 22 of 27 agents continue."
    pub text: String,
    /// `true` if all agents of the computer continue.
    pub is_complete: bool,
    /// Last sentence of `text`, if the agents that continue would lack their locks and variables.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub caveat: Option<String>,
    /// Other things that stop with the computer, as sentences.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[ts(optional, as = "Option<Vec<String>>")]
    pub also_stops: Vec<String>,
    /// What a drill would do and stop, in whole sentences; `None` if no stack could take part.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub drill_warning: Option<String>,
}

/// Local network of a computer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NetworkView {
    /// Subnet, and the hardware address of the router.
    pub name: String,
    /// `true` for a home network, the only kind that agents are served to.
    pub home: bool,
}

/// Author and time of a freeze of placement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct FreezeView {
    /// Node of the user.
    pub by: NodeId,
    pub since: Wall,
}

/// Member as seen by this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NodeView {
    pub id: NodeId,
    pub name: String,
    /// `true` for the reporting node.
    pub this: bool,
    pub role: Role,
    /// Liveness, as judged by this node.
    pub state: NodeState,
    /// Time since which the node has been in this state.
    pub since: Wall,
    pub version: String,
    /// Operating system.
    pub os: String,
    /// CPU architecture.
    pub arch: String,
    /// Logical CPUs.
    pub cpus: u16,
    /// Memory in MiB.
    pub memory_mib: u32,
    /// CPU usage, in percent of one CPU.
    pub cpu_percent: u32,
    /// Memory in use, in MiB.
    pub used_mib: u32,
    /// Agent messages handled in the last second.
    pub messages_per_s: u32,
    pub agents: u32,
    /// Price for a second of an agent's work, in thousandths of a credit; `None` if the node takes
    /// no auctioned work.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub ask: Option<Ask>,
    pub disk: DiskState,
    pub labels: BTreeMap<String, String>,
    /// Whether the node runs programs that the users of other nodes have started.
    pub programs: ProgramPolicy,
    /// Cordon or drain with its reason; `None` for a node that accepts agents.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub scheduling: Option<SchedulingView>,
    /// Addresses at which the node listens for other members.
    pub addresses: Vec<String>,
    /// Start of the process.
    pub started: Option<Wall>,
    /// Link from this node; `None` to itself and while disconnected.
    pub link: Option<LinkView>,
    /// Members that disagree with this node about `state`.
    pub seen_by: Vec<PeerOpinionView>,
    /// Admin that admitted the node, or changed its role last; `None` for the founder.
    pub certified_by: Option<NodeId>,
    /// Time of the admission, or of the latest change of the role.
    pub certified: Option<Wall>,
    /// `true` for a computer that is carried around.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(optional, as = "Option<bool>")]
    pub portable: bool,
    /// `true` if the computer is portable and reported that it has left its home networks.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(optional, as = "Option<bool>")]
    pub away: bool,
    /// `true` if the computer lets admins manage it from their own computers.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(optional, as = "Option<bool>")]
    pub managed: bool,
    /// `true` if its agents continue without asking, even if the last changes may be missing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(optional, as = "Option<bool>")]
    pub unattended: bool,
    /// CPU temperature in degrees Celsius; `None` if not measured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub temperature_c: Option<u32>,
    /// Size of the volume that holds Covey's data folder, in MiB; `None` if not measured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub disk_mib: Option<u32>,
    /// Space in use on that volume in MiB; `None` if not measured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub disk_used_mib: Option<u32>,
    /// Free space of the disk that was chosen for snapshots, in MiB; `None` without such a disk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub snapshot_free_mib: Option<u32>,
    /// Received plus sent bytes per second; `None` if not measured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub network_bytes_per_s: Option<u64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[ts(optional, as = "Option<Vec<GpuView>>")]
    pub gpus: Vec<GpuView>,
    /// Name of the person who uses the computer. It grants no rights.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub person: Option<String>,
    /// Names of the people who open the computer's panel on a paired device, by device.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[ts(optional, as = "Option<BTreeMap<String, String>>")]
    pub device_people: BTreeMap<Name, String>,
    /// What would continue if this computer failed; `None` unless it is online and has agents.
    /// `covey-node` fills this in from [`Node::forecast`](super::Node::forecast).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub verdict: Option<VerdictView>,
    /// Progress or report of the latest drill of this computer's stacks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub drill: Option<super::DrillView>,
}

/// GPU of a member. Values that are not measured are absent, as while the GPU is suspended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct GpuView {
    /// Product name.
    pub name: String,
    /// Load in percent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub percent: Option<u32>,
    /// Video memory in MiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub memory_mib: Option<u32>,
    /// Video memory in use in MiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub used_mib: Option<u32>,
    /// Temperature in degrees Celsius.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub temperature_c: Option<u32>,
}

impl From<GpuReading> for GpuView {
    fn from(reading: GpuReading) -> Self {
        let GpuReading { name, percent, memory_mib, used_mib, temperature_c } = reading;
        Self { name, percent, memory_mib, used_mib, temperature_c }
    }
}

/// Another member's opinion on whether a node is alive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct PeerOpinionView {
    /// Observing member.
    pub node: NodeId,
    /// Observed liveness.
    pub state: NodeState,
}

/// Liveness of a member, as judged by this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum NodeState {
    /// Heartbeats arrive as expected.
    Alive,
    /// Silent for longer than expected.
    Suspect,
    /// Silent for too long, or its process is gone.
    Down,
    /// Left gracefully.
    Left,
    /// Announced that its machine goes to sleep.
    Sleeping,
    /// Resumed from sleep; accepts no agents until it has synchronized.
    Resuming,
    /// No heartbeat since the recent start of this node.
    Unseen,
}

/// Quality of the connection to a member, as measured by this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct LinkView {
    /// Median round trip of a heartbeat over a minute, in microseconds.
    pub rtt_us: u32,
    /// Time since the latest heartbeat, in milliseconds.
    pub silence_ms: u32,
    /// `true` if the member's replicated state matched this node's at the last comparison.
    pub converged: bool,
    /// 95th percentile of the round trips of a minute, in microseconds.
    pub rtt_p95_us: u32,
    /// Heartbeats of a minute without a timely reply, in percent.
    pub late_percent: u32,
}

/// Specification and current state of an agent, or of one of its replicas.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AgentView {
    pub id: Name,
    #[serde(default)]
    pub kind: AgentKind,
    /// Recent traffic over all gateways; `None` for an agent that is not a service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub traffic: Option<AgentTraffic>,
    /// Runtime, without the contents of its files.
    pub runtime: Runtime,
    /// `true` if the command, the variables and the other private parts are left out.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(optional, as = "Option<bool>")]
    pub redacted: bool,
    /// Ports of the agent. The first HTTP port is reached at `http://NAME.localhost`, with the port
    /// number of the panel. A TCP port is reached at `localhost:NUMBER`.
    pub ports: Vec<Port>,
    /// Ports of a stack on another node that this node does not forward from `localhost`, such as
    /// those below 1024, which need root rights.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[ts(optional, as = "Option<Vec<u16>>")]
    pub remote_ports: Vec<u16>,
    /// Best address under the domain or at a virtual IP address: a URL, or `HOST:PORT` for other
    /// protocols. If present, it is the one address to show.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub address: Option<String>,
    pub capabilities: Vec<String>,
    pub restart: RestartRule,
    /// Stop timeout in effect, in milliseconds.
    #[ts(optional, as = "Option<u32>")]
    pub stop_ms: u64,
    /// `true` if the agent should run.
    pub should_run: bool,
    /// Health, which also takes recent exits into account, unlike the phase.
    pub health: AgentHealth,
    /// Reason for the health in a few words, such as `crashed 14 times`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub health_note: Option<String>,
    /// Verdict and latest answer of each probed port, as sentences.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[ts(optional, as = "Option<Vec<String>>")]
    pub probes: Vec<String>,
    /// Node that would take over after the loss of the hosting node; `None` without a definite
    /// one. `covey-node` fills this in from [`Node::forecast`](super::Node::forecast).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub takeover: Option<TakeoverView>,
    /// Running stacks with which this one shares a network, a container or a folder. It then moves
    /// only with its whole group.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[ts(optional, as = "Option<Vec<String>>")]
    pub tied_to: Vec<Name>,
    /// Phase on the hosting node; `None` if no live node hosts the agent.
    pub phase: Option<AgentPhase>,
    /// Start of the phase.
    pub since: Option<Wall>,
    pub node: Option<NodeId>,
    /// Target node that prepares to take over a moving agent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional, as = "Option<String>")]
    pub moving_to: Option<NodeId>,
    /// Preferred node, chosen by a user; used while that node is up.
    pub pin: Option<NodeId>,
    /// Node whose user started the agent.
    pub owner: NodeId,
    /// Restarts since the last start by a user.
    pub restarts: u32,
    pub last_exit: Option<AgentExit>,
    /// Time of the last exit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional, as = "Option<u32>")]
    pub last_exit_at: Option<Wall>,
    pub replica_of: Option<Name>,
    /// Reasons why the agent does not run although it should, as sentences.
    pub waiting: Vec<String>,
    /// Newest snapshot of the data folder; `None` without such a folder, and before the first
    /// snapshot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub data: Option<DataView>,
    /// State of synchronous replication; `None` if it is switched off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub replication: Option<SyncReplicationView>,
    /// `true` if it continues without asking, whatever was chosen for its computer.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(optional, as = "Option<bool>")]
    pub unattended: bool,
    /// Folders and volumes that the agent may write to, but that no snapshot includes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[ts(optional, as = "Option<Vec<UnprotectedLocation>>")]
    pub unprotected: Vec<UnprotectedLocation>,
    /// State of the agent's backup; `None` while backups are off, and for an agent without files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub backup: Option<AgentBackupView>,
    /// Supervision group of the agent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub group: Option<SupervisionGroup>,
    /// Agents that must run first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[ts(optional, as = "Option<Vec<String>>")]
    pub depends_on: Vec<Name>,
    /// Time at which the version in effect was written; `None` if it came without an update.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub updated: Option<Wall>,
    /// Wait for a start or an update that does not answer yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub wait: Option<super::AgentWaitView>,
}

/// Recent traffic of a service. Figures that do not apply to its kind are absent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AgentTraffic {
    /// Requests in the last minute.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub requests_per_min: Option<u32>,
    /// Responses with a status of 500 or above in the last minute.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub errors_per_min: Option<u32>,
    /// Open connections through gateways, including requests in flight.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub connections: Option<u32>,
    /// Speed at which a model server wrote in the last minute; `None` without output.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub tokens_per_s: Option<u32>,
    /// Tools of an MCP server; `None` until the server has listed them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub tools: Option<u32>,
    /// `true` if clients also reach the service without a gateway, and are not counted then.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_partial: bool,
}

/// Health of an agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum AgentHealth {
    /// Runs on a node that answers.
    Healthy,
    /// Starts or restarts, and has not crashed repeatedly.
    Starting,
    /// Keeps crashing, fails its health check, or cannot start; a problem names the cause.
    Unhealthy,
    /// Should run, but no node that answers hosts it.
    Waiting,
    /// Stopped by a user, or finished.
    Stopped,
}

/// Node on which an agent would continue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct TakeoverView {
    pub node: NodeId,
    /// `true` if that node has a copy of the agent's data.
    pub has_copy: bool,
}

/// Newest snapshot of an agent's data folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DataView {
    /// Files in the content store.
    pub content: ContentId,
    /// Nodes with the snapshot, in addition to the folder on the agent's node.
    pub nodes: Vec<NodeId>,
    pub taken: Wall,
    /// Size of the folder, in bytes.
    pub size: u64,
    /// Time for which the program was paused, in microseconds; `None` if it had ended.
    pub pause_us: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub slowdown: Option<SlowdownView>,
}

/// Pace of snapshots that are rarer than the agent asks for, because a large file keeps changing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SlowdownView {
    pub interval_s: u64,
    /// Maximum age of the changes that a takeover may lose, in seconds.
    pub max_loss_s: u64,
}

/// Node as a candidate for an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct CandidateView {
    pub node: NodeId,
    pub name: String,
    /// Score of the node, where the highest wins; `None` for an excluded node. Depending on the
    /// agent's strategy, it is a hash, the idle percent of a CPU, or the agent's share of the node.
    pub score: Option<u32>,
    /// Price of the node if the agent is placed by auction; the lowest wins. It includes a
    /// surcharge for the agents that were placed there since the node published its price.
    pub ask: Option<Ask>,
    /// Number of other replicas of the agent in the same location. A node with fewer of them wins
    /// regardless of the score.
    pub colocated_replicas: u32,
    /// Violated constraints, as sentences.
    pub excluded: Vec<String>,
    /// `true` if the node hosts the agent.
    pub hosts: bool,
    /// Terms of the score, as phrases.
    pub terms: Vec<String>,
}

/// Explanation of an agent's placement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct PlacementView {
    /// Every member as a candidate, best first.
    pub candidates: Vec<CandidateView>,
    /// Reasons why the agent does not run although it should, as sentences.
    pub waiting: Vec<String>,
    /// Limits that synchronous replication would have; only in the preview of an agent with data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub sync_coverage: Option<SyncCoverage>,
    /// What would become of the agent if its computer failed, as a sentence; `None` unless it runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub verdict: Option<String>,
}

/// Fail-over target of an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct FailoverTargetView {
    pub agent: Name,
    /// Target node; `None` if no node qualifies, or if the choice is random.
    pub to: Option<NodeId>,
    /// Reasons why no node qualifies, as sentences.
    pub waiting: Vec<String>,
    /// `true` if the agent continues on a node that is drawn at random.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(optional, as = "Option<bool>")]
    pub is_random: bool,
    /// Floating IP at which clients would reach the agent on the target; `None` without one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional, as = "Option<String>")]
    pub address: Option<std::net::Ipv4Addr>,
    /// Maximum age of the changes that the takeover may lose, in seconds; `None` without data, and 0
    /// with synchronous replication.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional, as = "Option<u32>")]
    pub max_loss_s: Option<u64>,
    /// Services of a stack that would wait for its home computer, while the others continue.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[ts(optional, as = "Option<Vec<String>>")]
    pub without_services: Vec<String>,
}
