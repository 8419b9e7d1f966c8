//! Commands of users and programs to a node.
//!
//! Each command comes with a ticket, to which the node replies at once or when the work is done.
//! `authority` defines the role that a command requires, and passes it to the responsible service.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    time::Duration,
};

use covey_types::{
    address::AddressUse,
    agent::{
        AgentSpec, DataSetId, ProgramPolicy, Replacement, SnapshotId, image::ServiceImages,
        wait::UpdateDecision,
    },
    audience::Audience,
    certificate::Role,
    event::{AppEvent, EventClass, EventKind},
    ids::{Name, NodeId},
    metadata::Metadata,
    secret::{SecretName, SecretValue},
};

use crate::{
    crdt::CrdtCommand,
    data_folders::UnattendedTarget,
    migration::{HandOverReason, Rebalance},
    name_registry::NameCommand,
    node::{BackupCommand, DeviceCommand, DomainCommand, ModelKeyCommand},
    problems::{ProblemCommand, ProblemKey},
    records::{InviteKey, ServiceAccess, TlsAuthority},
    secrets::AutomaticSecret,
    supervision::DetachReason,
};

/// Command to a node; may be refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Starts an agent.
    StartAgent {
        spec: Box<AgentSpec>,
        /// Preferred node, chosen by the user; used while that node is up.
        pin: Option<NodeId>,
        /// `true` to permit replacing an agent of the same name.
        replace: bool,
    },
    /// Starts a new agent with the data set `set`, whose first snapshots this node has recorded.
    StartAgentWithData { spec: Box<AgentSpec>, pin: Option<NodeId>, set: DataSetId },
    /// Creates a stopped agent from a backup.
    RestoreAgent {
        spec: Box<AgentSpec>,
        pin: Option<NodeId>,
        set: DataSetId,
        /// `true` if this node has recorded the first snapshots of `set`.
        has_data: bool,
        /// Services of a stack that stay stopped when the stack starts.
        stopped_services: BTreeSet<String>,
    },
    /// Creates an agent that is stopped.
    CreateAgent {
        spec: Box<AgentSpec>,
        /// Preferred node, chosen by the user; used while that node is up.
        pin: Option<NodeId>,
    },
    /// Stops an agent and keeps its specification.
    StopAgent { name: Name },
    /// Restarts an agent, or starts a stopped or failed agent.
    RestartAgent { name: Name },
    /// Starts a stopped agent again, with its state.
    ResumeAgent { name: Name },
    /// Replaces the specification of an agent, and keeps its preferred node. A stopped agent stays
    /// stopped.
    UpdateAgent { spec: Box<AgentSpec> },
    /// Sets secrets of an agent, and updates it to `spec` if there is one. A running agent is
    /// always restarted, so that no instance keeps using the old values.
    UpdateAgentWithSecrets {
        name: Name,
        spec: Option<Box<AgentSpec>>,
        secrets: Vec<(SecretName, SecretValue)>,
    },
    /// Records exactly which images an agent runs, without restarting it. The agent must belong to
    /// the member that issues the command. Does nothing during an update.
    FixImages { name: Name, images: ServiceImages },
    /// Decides about the update of an agent that is still on trial.
    DecideUpdate { name: Name, decision: UpdateDecision },
    /// Moves an agent to a node; `None` leaves the choice to the placement strategy.
    MoveAgent { name: Name, to: Option<NodeId> },
    /// Moves all stacks that have the same home computer as `name`, except those that must stay;
    /// `None` moves them home.
    MoveGroup { name: Name, to: Option<NodeId> },
    /// Moves the stacks of the home computer `node` to their standby and back, and reports on that.
    StartDrill { node: NodeId },
    /// Stops an agent and deletes its specification.
    RemoveAgent { name: Name },
    /// Lets an agent that waits for its absent node continue from the newest reachable snapshot.
    AcceptDataLoss { name: Name },
    /// Lets agents continue without asking, even if the last changes may be missing, or ends that.
    SetUnattended { target: UnattendedTarget, on: bool },
    /// Deletes one side of a conflict, or the data of a removed agent, on all members.
    DiscardSnapshot { name: Name, id: SnapshotId },
    /// Orders the replacement of an agent's files; see
    /// [`Node::replacement_progress`](crate::Node::replacement_progress).
    ReplaceData { name: Name, replacement: Box<Replacement> },
    /// Updates an agent to an earlier specification, and replaces the files of each instance first.
    RollBackWithData {
        spec: Box<AgentSpec>,
        replacements: Vec<(Name, Replacement)>,
        secrets: Vec<(SecretName, SecretValue)>,
    },
    /// Opens a problem because an operation on data failed after its client had left.
    ReportDataFailure { name: Name, reason: String },
    /// Closes the problem about a failed operation on data, because its client has seen the error.
    DismissDataFailure { name: Name },
    /// Claims names for this node.
    Register { names: Vec<(Name, Metadata)> },
    /// Releases names of this node.
    Deregister { names: Vec<Name> },
    /// Command of the name registry other than `Register` and `Deregister`.
    Name(NameCommand),
    /// Changes a CRDT counter or variable, without consensus.
    Crdt(CrdtCommand),
    /// Stores events reported by a user or a program, atomically.
    Report { reports: Vec<AppEvent>, class: EventClass },
    /// Requests to join the cluster of a nearby node, or offers a lone node the membership.
    Ask { peer: NodeId },
    /// Withdraws the join request.
    Withdraw,
    /// Confirms that the node being joined shows the same pairing code as this node.
    Confirm,
    /// Admits a node that requested to join, once its user has confirmed the code.
    Accept { node: NodeId, role: Role },
    /// Refuses a join request.
    Refuse { node: NodeId },
    /// Creates an invite; a `reusable` invite is a join key.
    Invite { role: Role, ttl: Duration, reusable: bool },
    /// Revokes an invite.
    Uninvite {
        /// Identifier from [`InviteView::id`](crate::pairing::InviteView::id).
        id: String,
    },
    /// Revokes all invites and join keys of the cluster.
    UninviteAll,
    /// Joins a different cluster with an invite.
    UseInvite { host: NodeId, key: InviteKey },
    /// Removes a node from the cluster permanently.
    Revoke { node: NodeId },
    /// Changes the role of a member.
    SetRole { node: NodeId, role: Role },
    /// Accepts a member as the new admin after all admins were lost. If `node` is this node, it
    /// makes itself an admin. The command must then be given on each other member as well.
    AcceptSuccessor { node: NodeId },
    /// Leaves the cluster permanently and founds a new cluster of this node alone.
    LeaveCluster,
    /// Like [`Self::LeaveCluster`], but all agents and secrets stay in the former cluster.
    Retire,
    /// Leaves gracefully before a stop: hands the agents over and keeps the membership.
    Leave,
    /// Like [`Self::Leave`], but leaves stacks running, because the computer stays on.
    Detach(DetachReason),
    /// Hands over the agents that another node can run, and replies once the members know, or after
    /// `limit`; the remaining agents keep running.
    HandOver { before: HandOverReason, limit: Duration },
    /// Accepts agents again, because the stop that a hand-over prepared for was cancelled.
    EndHandOver,
    /// Cordons a node, so that it gets no new agents, or lifts the cordon, which also ends a drain.
    Cordon {
        node: NodeId,
        /// `true` to cordon.
        on: bool,
    },
    /// Drains a node: hands its agents over, and stops those left at the deadline.
    Drain { node: NodeId, deadline: Duration },
    /// Runs, pauses, resumes or ends planned moves.
    Rebalance(Rebalance),
    /// Renames this node.
    Rename {
        /// New name, 1 to 40 characters.
        name: String,
    },
    /// Names the person who uses a member, or one of its devices; `None` removes the name.
    NamePerson { node: NodeId, device: Option<Name>, name: Option<String> },
    /// Labels this node.
    SetLabels {
        /// Complete set of labels.
        labels: BTreeMap<String, String>,
    },
    /// Sets whose programs may run on this node.
    SetPrograms { programs: ProgramPolicy },
    /// Lets the admins of the cluster manage this node, or withdraws that consent.
    SetManaged { on: bool },
    /// Declares this computer portable or fixed; with `None`, it is portable if it has a battery.
    SetPortable { portable: Option<bool> },
    /// Marks the current network as a home network of this node, or removes that mark.
    SetHome { home: bool },
    /// Switches the cluster to a new generation of the Raft group, after forced recovery from a
    /// lost majority.
    BeginGeneration {
        /// Random number of the generation.
        generation: u64,
        /// Number of proposals that the generation starts with.
        revision: u64,
    },
    /// Acts on the problems that `key` identifies, for example by dismissing them.
    Problem { key: ProblemKey, command: ProblemCommand },
    /// Records actions of this node's user as events, such as changes of the settings.
    NoteSettings { events: Vec<EventKind> },
    /// Records events of circuit breakers and other call guards on this node, within a limit per
    /// minute.
    NoteGuard {
        /// Events with the names that they concern. The reset of a breaker is attributed to the
        /// user of this node.
        events: Vec<(Name, EventKind)>,
    },
    /// Sets or changes a secret of agents; without `audience`, its readers stay as they are.
    SetSecret { name: SecretName, value: SecretValue, audience: Option<Audience> },
    /// Sets secrets that Covey removes after their last user, and executes the `command` that uses
    /// them. A refusal changes nothing.
    WithSecrets { secrets: Vec<AutomaticSecret>, command: Option<Box<Self>> },
    /// Chooses the readers of a secret.
    ShareSecret { name: SecretName, audience: Audience },
    /// Removes a secret.
    RemoveSecret { name: SecretName },
    /// Freezes the placement of agents, or resumes it.
    Freeze {
        /// `true` to freeze.
        on: bool,
    },
    /// Replaces the certificate authority for HTTPS by one whose key this node has, or removes it.
    SetTlsAuthority { authority: Option<Box<TlsAuthority>> },
    /// Records that `node` gets the key of the certificate authority with the id `authority`.
    AddTlsKeyCustodian { authority: u64, node: NodeId },
    /// Sets or changes the virtual address of the cluster or of a stack.
    SetAddress { usage: AddressUse, ip: Ipv4Addr },
    /// Removes a virtual address.
    RemoveAddress { usage: AddressUse },
    /// Stores the clients and the port of a service under the domain.
    SetServiceAccess { name: Name, access: ServiceAccess },
    /// Changes the API keys for the language models, or counts their usage.
    ModelKey(ModelKeyCommand),
    /// Changes the configuration of the backup, or records its results.
    Backup(Box<BackupCommand>),
    /// Changes the domain or its certificate.
    Domain(Box<DomainCommand>),
    /// Pairs a device for the cluster's domain, or revokes it.
    Device(DeviceCommand),
}

impl Command {
    /// Returns this command together with the secrets that it needs, if there are any.
    #[must_use]
    pub fn with_secrets(self, secrets: impl IntoIterator<Item: Into<AutomaticSecret>>) -> Self {
        let secrets: Vec<_> = secrets.into_iter().map(Into::into).collect();
        if secrets.is_empty() {
            return self;
        }
        Self::WithSecrets { secrets, command: Some(Box::new(self)) }
    }
}
