//! Events: records of what happened, which services subscribe to and users read as the history.
//!
//! Each node numbers its own events in a log, and all members store all logs. The *reporting node*
//! of an event is its [`EventRecord::origin`]. Payloads are sent as JSON text, so that a node can
//! store and forward the events of later versions without understanding them.

mod agreed;
mod body;
mod extended;
mod id;
mod minute;
mod report;
mod subject;
pub mod text;

use std::{borrow::Cow, net::Ipv4Addr};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

pub use agreed::{BarrierBreak, BarrierOutcome, ReleaseReason, SessionOutcome};
pub use body::EventBody;
pub use extended::{ExtendedPayload, Repeats};
pub use id::{EventId, EventNameError, EventType};
pub use minute::{BudgetVerdict, EventBudget};
pub use report::{AppEvent, BatchPosition, EventClass, ReportError};

pub use crate::excerpt::Excerpt;
use crate::{
    account::Account,
    agent::{AgentPhase, DataLoss, ExitReason, SnapshotId},
    alert::{AlertRule, Severity, Subject},
    backup::BackupOutcome,
    certificate::Role,
    credits::Credits,
    domain::DomainName,
    hlc::Stamp,
    ids::{Name, NodeId},
    lease::{LeaseHolder, LockKey},
    metadata::Metadata,
    name_claim::{NameBackend, Precedence},
    scope::ReplicationScope,
    secret::SecretName,
    time::Wall,
};

/// Event in the store: origin, order and content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct EventRecord {
    /// Node that recorded the event.
    pub origin: NodeId,
    /// Number among the events of that node, from 1, without gaps.
    pub seq: u64,
    /// Time of the event, in an order that follows causality across nodes.
    #[ts(type = "{ wall: number; counter: number; node: string }")]
    pub stamp: Stamp,
    /// Node of the user who caused the event, if a user did.
    pub actor: Option<NodeId>,
    #[serde(with = "text")]
    #[ts(type = "EventKind & Partial<Repeats>")]
    pub payload: EventKind,
}

/// Content of an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind")]
#[serde(remote = "Self")]
pub enum EventKind {
    /// The reporting node started.
    NodeStarted { version: String },
    /// A user renamed the reporting node.
    NodeRenamed { old: String, new: String },
    /// A user allowed or forbade programs of other nodes on the reporting node.
    ProgramsAllowed {
        cluster: bool,
        /// `true` if programs of other nodes must be confined, or containers.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        #[ts(as = "Option<bool>", optional)]
        confined: bool,
    },
    /// A user set the labels of the reporting node.
    LabelsSet { labels: Vec<String> },
    /// A node was admitted to the cluster.
    MemberAdmitted { node: NodeId, name: String, role: Role },
    /// A node was removed from the cluster.
    MemberRevoked { node: NodeId },
    /// An admin changed the role of a member.
    RoleChanged { node: NodeId, role: Role },
    /// The reporting node considers `node` up again.
    MemberUp { node: NodeId },
    /// The reporting node suspects `node`, after a missed heartbeat.
    MemberSuspected { node: NodeId },
    /// The reporting node considers `node` down.
    MemberDown { node: NodeId, cause: DownCause },
    /// `node` left gracefully.
    MemberLeft { node: NodeId },
    /// The machine of `node` goes to sleep.
    MemberSleeping { node: NodeId },
    /// A node requests to join the cluster.
    JoinRequested { node: NodeId, name: String, code: String },
    /// A user rejected a join request.
    JoinRefused { node: NodeId },
    /// A user created an invite.
    InviteCreated { role: Role },
    /// A user started an agent.
    AgentStartRequested { name: Name },
    /// A user stopped an agent.
    AgentStopRequested { name: Name },
    /// A user restarted an agent.
    AgentRestartRequested { name: Name },
    /// A user requested the migration of an agent to `to`.
    AgentMoveRequested { name: Name, to: NodeId },
    /// An agent and its specification were removed.
    AgentRemoved { name: Name },
    /// The reporting node starts an agent, for this reason.
    AgentPlaced { name: Name, reason: PlacementReason },
    /// An agent runs on the reporting node.
    AgentStarted { name: Name },
    /// An agent on the reporting node exited.
    AgentExited { name: Name, reason: ExitReason, next: AgentPhase },
    /// The reporting node migrated an agent with its state to `to`.
    AgentHandedOver { name: Name, to: NodeId },
    /// The migration of an agent to `to` failed, and the agent continues on the reporting node.
    HandOverFailed { name: Name, to: NodeId, reason: String },
    /// The reporting node restored an agent from the snapshot on `snapshot_node`.
    StateRestored { name: Name, snapshot_node: NodeId },
    /// An agent started without its state on the reporting node, because no snapshot was reachable.
    /// The newest snapshot is on `snapshot_node`.
    StateLost { name: Name, snapshot_node: NodeId },
    /// A user cordoned or uncordoned `node`.
    NodeCordoned { node: NodeId, cordoned: bool },
    /// A user requested a drain of `node`.
    DrainRequested { node: NodeId, until: Wall },
    /// The requested drain of the reporting node has ended.
    Drained { moved: u32 },
    /// A user started, paused, resumed or cancelled a rebalancing.
    RebalanceSet { phase: PlanPhase, moves: u32 },
    /// The reporting node stopped its instance of an agent, because another node had claimed the
    /// same name and won. `lost` and `won` are the metadata of the two claims.
    ClaimLost { name: Name, winner: NodeId, reason: Precedence, lost: Metadata, won: Metadata },
    /// A user set the backend of a namespace.
    NamespaceSet { namespace: String, backend: NameBackend },
    /// A user removed all names and agents of a namespace.
    NamespaceCleaned { namespace: String },
    /// `node` sent a timestamp that is too far in the future, so its clock is wrong.
    ClockAhead { node: NodeId },
    /// A user or a program published an event.
    Reported(AppEvent),
    /// A user changed a setting: for all nodes, for `node`, or for the reporting node until its
    /// restart.
    SettingChanged {
        key: Name,
        layer: SettingLayer,
        node: Option<NodeId>,
        old: Option<String>,
        new: Option<String>,
        version: Option<u64>,
    },
    /// A change of settings waits on the reporting node for a majority.
    SettingsQueued { change: String },
    /// A waiting change of settings was dropped.
    SettingsDropped { change: String, reason: String },
    /// A damaged store was quarantined; an empty store receives the data of other members.
    StoreQuarantined { path: String },
    /// The Raft group was recovered by force, from a node with this revision.
    GroupRecovered { revision: u64 },
    /// A lock, an election or a permit was granted.
    LeaseGranted { lock: LockKey, holder: LeaseHolder, token: u64 },
    /// The lease of a lock, an election or a permit ended.
    LeaseEnded { lock: LockKey, holder: LeaseHolder, token: u64, reason: ReleaseReason },
    /// A round of a barrier ended.
    BarrierEnded { barrier: Name, round: u64, parties: u32, outcome: BarrierOutcome },
    /// A counter was created by its first change.
    CounterCreated { counter: Name },
    /// A counter was removed.
    CounterRemoved { counter: Name, value: String },
    /// A variable was created, written or removed; `old_version` is 0 if there was none.
    VariableChanged {
        variable: Name,
        old: Option<Excerpt>,
        new: Option<Excerpt>,
        old_version: u64,
        version: u64,
    },
    /// A question was settled.
    QuestionSettled { question: Name, answer: Excerpt },
    /// A settled question was reopened, and its answer deleted.
    QuestionReopened { question: Name, answer: Excerpt },
    /// The rate limit of changes was reached, for one name or in total: further changes of this
    /// minute are omitted. `count` is their number, once the minute has ended.
    ChangesOmitted { name: Option<Name>, count: Option<u64> },
    /// The reporting node lost its disk. Its events with numbers from `from` to `to` may have
    /// existed, but no reachable node had them.
    EventsLost { from: u64, to: u64 },
    /// The reporting node moved from another cluster, with this number of agents; its archive holds
    /// the data left behind.
    ClusterEntered { from: String, agents: u32 },
    /// The circuit breaker of the reporting node for an agent changed its state, and the other
    /// nodes were notified.
    BreakerChanged { name: Name, to: BreakerTransition },
    /// A rate limit was reset on every node, for all callers or for one.
    RateReset { operation: String, actor: Option<Name> },
    /// A CRDT counter was changed on the reporting node; `value` is the local value.
    CounterChanged { counter: Name, by: i64, value: String },
    /// A CRDT or local variable was created, written or removed on the reporting node. The values
    /// of scope `local` are not published.
    VariableWritten {
        variable: Name,
        scope: ReplicationScope,
        old: Option<Excerpt>,
        new: Option<Excerpt>,
        removed: bool,
    },
    /// The rate limit of events on the reporting node was reached, for one name or in total:
    /// further events of this minute are omitted. `count` is their number, once the minute has
    /// ended.
    EventsOmitted { name: Option<Name>, count: Option<u64> },
    /// The reporting node did not import an agent from its former cluster: the name is taken.
    AgentConflicted { name: Name },
    /// An admin issued credits to an account.
    CreditsIssued { to: Account, amount: Credits },
    /// An auction was opened.
    AuctionOpened { auction: u64, auction_kind: String, lot: Excerpt, seller: Account },
    /// An auction closed: the lot was sold, or found no buyer.
    AuctionClosed {
        auction: u64,
        auction_kind: String,
        lot: Excerpt,
        seller: Account,
        winner: Option<Account>,
        price: Option<Credits>,
    },
    /// The seller cancelled an auction; the held credits are released.
    AuctionCancelled { auction: u64, auction_kind: String, lot: Excerpt, reason: Excerpt },
    /// A session started.
    SessionStarted { session: u64, protocol: String, participants: u32, subject: Excerpt },
    /// A session ended.
    SessionEnded { session: u64, protocol: String, outcome: SessionOutcome, summary: Excerpt },
    /// A problem has lasted long enough to be recorded. `episode` identifies this occurrence,
    /// because two nodes that both consider themselves responsible may each record it.
    ProblemOpened {
        rule: AlertRule,
        subject: Subject,
        severity: Severity,
        text: Excerpt,
        episode: u64,
    },
    /// A lasting problem has ended in the way that `text` states.
    ProblemEnded { rule: AlertRule, subject: Subject, text: Excerpt, episode: u64 },
    /// A user dismissed a problem.
    ProblemDismissed { subject: Subject, text: Excerpt },
    /// A user took back the dismissal of a problem.
    ProblemRestored { subject: Subject, text: Excerpt },
    /// A user set or changed a secret.
    SecretSet { name: SecretName },
    /// A user removed a secret.
    SecretRemoved { name: SecretName },
    /// A user changed the readers of a secret.
    SecretShared { name: SecretName },
    /// An admin set up or changed the backup to the address `repository`.
    BackupConfigured {
        #[ts(type = "string")]
        repository: Excerpt,
    },
    /// An admin turned backups off.
    BackupTurnedOff,
    /// A backup ended.
    BackupEnded { outcome: BackupOutcome },
    /// A check of the backup ended.
    BackupChecked { outcome: BackupOutcome },
    /// An admin deleted the backups of a removed agent.
    BackupsForgotten { name: Name },
    /// A run of a schedule failed; `task` is `None` if no task was accepted.
    ScheduleFailed { schedule: Name, planned: Wall, task: Option<u64>, reason: Excerpt },
    /// Runs of a schedule were missed, since no node could start them: `count` runs, the latest of
    /// them planned for `planned`.
    ScheduleMissed { schedule: Name, planned: Wall, count: u32 },
    /// The reporting node restored an agent's data folder from a copy, because `node` was lost.
    /// The copy has all changes from before `current_at`.
    DataRestored { name: Name, node: NodeId, current_at: Wall, loss: DataLoss },
    /// An agent continues without the changes that it had made on the reporting node. They are kept
    /// in `snapshot` until a person decides what to do with them.
    DataConflicted { name: Name, snapshot: SnapshotId },
    /// A user froze the placement of agents, or resumed it.
    PlacementFrozen { frozen: bool },
    /// An agent or a program asked people a question.
    PersonAsked { question: u64, text: Excerpt, agent: Option<Name> },
    /// A question to people ended, either by the answer of a person or, with `in_time` set to
    /// `false`, at its deadline or by its withdrawal. `answer` is the effective answer; the answer
    /// to a form is omitted.
    PersonAnswered {
        question: u64,
        answer: Option<Excerpt>,
        in_time: bool,
        /// Node of the person who answered.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[ts(optional)]
        by: Option<NodeId>,
        /// Paired device on which that person answered.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[ts(optional)]
        device: Option<Name>,
    },
    /// All steps of a workflow have ended.
    WorkflowDone { workflow: Name },
    /// A workflow failed or was cancelled, and has undone its effects; `reason` lists the steps
    /// whose effects remain.
    WorkflowFailed { workflow: Name, reason: Excerpt },
    /// The reporting node deleted `count` old snapshots of an agent, to make room for a new one.
    DataHistoryShed { name: Name, count: u64 },
    /// A user discarded one side of a conflict, or the data of a removed agent.
    DataDiscarded { name: Name, snapshot: SnapshotId },
    /// A user let an agent continue without the later data that the absent `node` may have.
    DataLossAccepted { name: Name, node: NodeId },
    /// An agent that ran on `from` runs on the reporting node, `to`. `downtime_ms` is the time in
    /// which it ran on neither; `None` if the reporting node could not measure that time.
    AgentMoved { name: Name, from: NodeId, to: NodeId, cause: MoveCause, downtime_ms: Option<u64> },
    /// A call by the AI assistant `client` ended on the reporting node. `agent` is `None` for
    /// Covey's own tools and for refused calls. For a prompt or a resource, `tool` holds the MCP
    /// method.
    AssistantCalled { client: Name, agent: Option<Name>, tool: Excerpt, outcome: AssistantOutcome },
    /// A user wrote a new version of the specification of an agent, which takes effect by an
    /// update.
    AgentUpdateRequested { name: Name },
    /// The new version of an agent or a replica has passed its trial on the reporting node.
    AgentUpdated { name: Name },
    /// The new version of an agent or a replica has failed its trial, which ends the update.
    AgentUpdateFailed { name: Name, reason: Excerpt },
    /// The user of `by` replaced files of an agent: by those of a snapshot if `restored`, and else
    /// by a copy of a folder.
    DataReplaced { name: Name, by: NodeId, restored: bool },
    /// A restore, a put, an import or an export has failed.
    DataOperationFailed { name: Name, reason: Excerpt },
    /// The reporting node deleted the leftover files of `count` runs early, because its disk was
    /// full.
    LeftoversEvicted { count: u64 },
    /// A browser was paired with the reporting node; `role` is that of the device.
    DevicePaired { device: Name, role: String },
    /// A user revoked a device of the reporting node, or its unused link.
    DeviceRevoked { device: Name },
    /// A paired device sent the reporting node a command that changes something. `action` is the
    /// title of the command, and `target` the name or number of its object.
    DeviceRequested { device: Name, action: String, target: Option<Excerpt> },
    /// An admin set the domain, or changed its settings.
    DomainSet { domain: DomainName },
    /// An admin removed the domain.
    DomainRemoved { domain: DomainName },
    /// The reporting node obtained a wildcard certificate.
    DomainCertified { domain: DomainName },
    /// An admin set the virtual address of a stack or, without `stack`, of the cluster.
    AddressSet { ip: Ipv4Addr, stack: Option<Name> },
    /// An admin removed a virtual address, or its only computer joined another cluster without it.
    AddressRemoved { ip: Ipv4Addr, stack: Option<Name> },
    /// The reporting node began to hold a virtual address.
    AddressRaised { ip: Ipv4Addr, stack: Option<Name> },
    /// An admin opened a service, or another port of it, to the internet.
    InternetOpened { name: Name },
    /// An admin closed a service to the internet.
    InternetClosed { name: Name },
    /// The reporting node is back after a failover, and has compared its data with the agent's.
    DataCompared { name: Name, loss: DataLoss },
    /// The user of the reporting node let admins manage it, or withdrew that consent.
    ManagementAllowed { on: bool },
    /// The admin `node` sent the reporting node a command that changes something. `action` is the
    /// title of the command, and `target` the name of its object.
    AdminRequested { node: NodeId, action: String, target: Option<Excerpt> },
    /// Event with a kind or fields that this version does not know, or with repeats. New variants
    /// go before this one.
    #[serde(skip)]
    Extended(ExtendedPayload),
}

impl EventRecord {
    /// Returns the id of the event.
    #[must_use]
    pub fn id(&self) -> EventId {
        EventId { origin: self.origin, seq: self.seq }
    }

    /// Returns `true` if this event can follow `next - 1`: it is event `next`, or it records that
    /// the events in between were lost.
    #[must_use]
    pub fn follows(&self, next: u64) -> bool {
        if self.seq == next {
            return true;
        }

        match self.payload.base_kind() {
            EventKind::EventsLost { from, .. } => (*from..self.seq).contains(&next),
            _ => false,
        }
    }

    /// Returns the application event, if it is one.
    #[must_use]
    pub fn report(&self) -> Option<&AppEvent> {
        if let EventKind::Reported(report) = self.payload.base_kind() {
            Some(report)
        } else {
            None
        }
    }

    /// Returns the id that ties related events together. For an application event, the publisher
    /// chooses it. For a change of the cluster state, it is the changed object's name.
    #[must_use]
    pub fn correlation(&self) -> Option<Cow<'_, str>> {
        if let Some(report) = self.report()
            && let Some(id) = &report.correlation
        {
            return Some(Cow::Borrowed(id.as_str()));
        }

        let object = self.payload.changed_object()?;
        Some(Cow::Owned(object.as_str().to_owned()))
    }

    /// Returns the approximate size in a message, in bytes.
    #[must_use]
    pub fn weight(&self) -> usize {
        let payload_weight = match &self.payload {
            EventKind::Extended(extended) => extended.text().len(),
            EventKind::Reported(report) => report.weight(),
            _ => 0,
        };
        Self::BASE_WEIGHT + payload_weight
    }

    /// Size in bytes that most of Covey's own events stay below.
    const BASE_WEIGHT: usize = 240;

    /// Returns `true` if the event is the last of its batch, or belongs to no batch.
    #[must_use]
    pub fn ends_batch(&self) -> bool {
        self.report()
            .and_then(|report| report.batch)
            .is_none_or(BatchPosition::is_last)
    }
}

/// Reason to consider a node down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum DownCause {
    /// The connection closed, and the machine rejects a new one: the process has ended.
    Refused,
    /// No heartbeat arrived during the whole grace period, neither directly nor through other
    /// nodes.
    Silent,
    /// The node left gracefully.
    Left,
}

/// Outcome of a call of an assistant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum AssistantOutcome {
    /// The tool returned a result.
    Succeeded,
    /// The tool reported an error, or its server was not reached or was lost.
    Failed,
    /// The scope of the assistant has no such tool; no server got the call.
    Refused,
    /// The assistant cancelled the call, left or lost its key; the call may have been executed.
    Cancelled,
}

/// New state of a circuit breaker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum BreakerTransition {
    /// Calls failed: further calls are rejected.
    Opened,
    /// Probe calls are admitted.
    HalfOpen,
    /// Probe calls succeeded: all calls are admitted.
    Closed,
    /// An admin reset the breaker.
    Reset,
}

/// Reason to start an agent on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum PlacementReason {
    /// The agent ran nowhere, and this node has the highest rank.
    Unplaced,
    /// The previous node is down.
    NodeDown,
    /// The agent exited, and its restart policy requires a new instance.
    Restart,
    /// Requested by a user.
    Requested,
    /// An agent of the same supervision group, or a dependency, exited.
    Relation,
    /// Another version of the specification took effect.
    Update,
    /// The agent's node has gone silent, and this extra instance answers requests in the meantime.
    Spare,
    /// The containers of the stack have kept running while this node restarted.
    Attached,
}

/// Reason why an agent left its node, as far as the next node knows it.
///
/// New causes go to the end, because messages identify a cause by its position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum MoveCause {
    /// The node fell silent or its process ended, and the next node saw that.
    Lost,
    /// The node does not answer, and the next node has no evidence of its failure.
    Unreachable,
    /// The computer went to sleep.
    Sleep,
    /// The node stopped gracefully.
    Shutdown,
    /// The computer is portable, and left its home networks.
    LeftHome,
    /// The node left the cluster, or was removed.
    LeftCluster,
    /// A user drained the node.
    Drain,
    /// A user moved the agent.
    Requested,
    /// A rebalance plan, or the arrival of a node, spread the agents.
    Rebalance,
    /// The node that the agent belongs on is back.
    Return,
    /// Placement chose a different node, for a reason that the next node does not know.
    Placement,
}

/// Phase of a rebalance plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum PlanPhase {
    /// Moves start when they are due.
    Running,
    /// No moves start until the plan is resumed.
    Paused,
    /// No further moves start.
    Aborted,
}

/// Source of the value of a setting; later layers override earlier layers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum SettingLayer {
    /// Default value of the schema.
    Default,
    /// Settings file or command line of the node.
    File,
    /// Replicated value for all nodes.
    Cluster,
    /// Replicated value for this node.
    Node,
    /// Override on the running node, lost when the node stops.
    Runtime,
}
