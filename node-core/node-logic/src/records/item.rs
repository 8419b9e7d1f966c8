//! Keys and values of replicated data.
//!
//! Gossip replicates two kinds of data. A node record is published by one node about itself. A
//! shared value is stored on every disk, and the write with the latest stamp (hybrid-clock time and
//! writer) wins. Each enum of keys or values ends with a `Later` variant, which holds entries that
//! only a newer version of Covey understands.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use covey_types::{
    address::{AddressUse, VirtualAddress},
    agent::{AgentSpec, AgentStatus, DataSetId, Intent, UnmetRequirements, probe::LearnedAnswer},
    alert::{AlertRule, Subject},
    audience::Audience,
    certificate::{Certificate, Departure, Revocation},
    disk_fault::DiskFault,
    hlc::Stamp,
    ids::{Epoch, Incarnation, Name, NodeId},
    model_key::{ModelKeyId, TokenBudget},
    name_claim::{NameBackend, NameClaimRecord},
    node_summary::{LanAddress, NodeSummary},
    secret::SecretName,
    time::Wall,
    wire::{LaterValue, OpenEnum as _, open::open},
};
use serde::{Deserialize, Serialize};

use crate::records::{
    AddressRecord, AgentBackup, Alert, Amendment, BackupConfig, BackupHistory, BackupPlan,
    CounterEntry, DataRecord, DecisionRecord, DeviceId, DeviceRecord, Discarded, Dismissal,
    DomainAttempts, DomainCertificate, DomainConfig, Envelope, Freeze, ImageReport, InviteId,
    InviteRecord, KeyUsageRecord, MemberViews, MigrationStatus, ModelKeyRecord, PathReport,
    ProblemReceipt, QuestionReceipt, RebalancePlan, ReceiverId, ReplacementRecord, SealedSecret,
    ServiceAccessRecord, SnapshotVersion, SpecVersion, TlsAuthority, UpdateFailure, UpdateRecord,
    VariableEntry, WrappedKey, WriterId,
};

/// Key of a node record.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub enum NodeRecordKey {
    /// Summary of the node.
    Summary,
    /// Status of an agent on the node.
    Agent(Name),
    /// Claim on a name.
    Claim(Name),
    /// Version of the node's checkpoint of an agent, which has yet to be converted.
    Snapshot(Name),
    /// Migration status of the node.
    Migration,
    /// Membership in a group, of the node or one of its agents. This key is much rarer than claims,
    /// so it is allocated separately to keep the enum small.
    Joined(Arc<GroupMembership>),
    /// Members that the node does not consider alive.
    Views,
    /// New node of an agent that was handed off recently.
    Forwarding(Name),
    /// Failure to run the program of an agent.
    StartFailure(Name),
    /// Data of an agent on the node.
    Data(Name),
    /// Requirements of agents that the node does not meet.
    Unmet,
    /// Spare of a service on the node: a second instance that answers while the node of the first
    /// is suspect.
    Spare(Name),
    /// Images of a project on the node, by the name of its specification.
    Images(Name),
    /// Virtual addresses on the node.
    Addresses,
    /// Results of the checks of the paths through the node.
    Paths,
    /// Failing disks of the node.
    DiskFaults,
    /// Key of a later protocol version; new variants go before this one.
    #[serde(skip)]
    Later(Arc<LaterValue<Self>>),
}

// Implements serde for these enums in such a way that unknown variants are decoded as `Later`.
open!(NodeRecordKey, NodeRecord, SharedKey, SharedValue);

/// Membership of a node or agent in a group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GroupMembership {
    pub group: Name,
    /// Agent that is the member; `None` is the node itself.
    pub agent: Option<Name>,
}

/// Kind of node records. Each kind is replicated in a separate shard, so that a new node learns the
/// members and agents before a peer's names, of which there may be a hundred thousand.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum RecordKind {
    /// Records of the node itself.
    Node,
    /// Agents on the node.
    Agents,
    /// Names that the node claims.
    Names,
}

/// Node record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub enum NodeRecord {
    /// Summary of the node.
    Summary(Arc<NodeSummary>),
    /// Status of an agent on the node.
    Agent(Arc<AgentStatus>),
    /// Claim on a name, or membership in a group.
    Claim(Arc<NameClaimRecord>),
    /// Version of the node's checkpoint of an agent, which has yet to be converted.
    Snapshot(SnapshotVersion),
    /// Migration status of the node.
    Migration(Arc<MigrationStatus>),
    /// Members that the node does not consider alive.
    Views(Arc<MemberViews>),
    /// New node of an agent that was handed off recently.
    Forwarding(ForwardingRecord),
    /// Failure to run the program of an agent.
    StartFailure(Arc<StartFailure>),
    /// Data of an agent on the node.
    Data(Arc<DataRecord>),
    /// Requirements of agents that the node does not meet; at least one.
    Unmet(Arc<UnmetRequirements>),
    /// Epoch of a spare that accepts requests.
    Spare(Epoch),
    /// Images of a project on the node.
    Images(Arc<ImageReport>),
    /// Virtual addresses on the node.
    Addresses(Arc<AddressRecord>),
    /// Results of the checks of the paths through the node.
    Paths(Arc<PathReport>),
    /// Failing disks of the node; at least one.
    DiskFaults(Arc<Vec<DiskFault>>),
    /// Record of a later protocol version; new variants go before this one.
    #[serde(skip)]
    Later(Arc<LaterValue<Self>>),
}

/// Failure of a node to run the program of an agent; the agent is placed elsewhere meanwhile.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StartFailure {
    /// [`Intent::serial`] of the failed start; the next serial number is tried again.
    pub serial: u64,
    /// Time of the attempt.
    pub at: Wall,
    /// Missing requirement and remedy.
    pub error: String,
    /// `true` if the node is ready to try again. It only does so if no other node can run the
    /// agent.
    #[serde(default)]
    pub is_due: bool,
}

impl StartFailure {
    /// Time for which other nodes are preferred.
    pub const LIFETIME: Duration = Duration::from_mins(10);
    /// Phrase by which the runner marks the error of an image pull that reached its registry.
    /// Registries limit such requests, so they are repeated at growing intervals.
    pub const REFUSED_PULL: &str = "cannot be pulled";
}

/// Pointer that a node publishes after handing an agent off to another node. Without it, members
/// that have not yet heard from the new node would take the agent for lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForwardingRecord {
    pub to: NodeId,
    /// First version of the new node's records that lists the agent. A member that has this version
    /// no longer needs the pointer.
    pub version: RecordVersion,
}

impl ForwardingRecord {
    /// Time for which the record stays published. A member that has had no sync session within this
    /// time is down.
    pub const LIFETIME: Duration = Duration::from_secs(30);
}

/// Version of the agent records of a node; the greater is the later.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RecordVersion {
    pub incarnation: Incarnation,
    /// Version of the [`RecordKind::Agents`] shard.
    pub version: u64,
}

/// Key of a shared value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub enum SharedKey {
    /// Membership certificate of a node.
    Member(NodeId),
    /// Revocation that removes or demotes a node.
    Revoked(NodeId),
    /// Specification of an agent.
    Spec(Name),
    /// Desired state of an agent.
    Intent(Name),
    /// Node that a steward assigned to an agent.
    Assignment(Name),
    /// Scheduling setting of a node.
    Scheduling(NodeId),
    /// Choice of how the names in a namespace are registered.
    Namespace(String),
    /// Rebalance plan, of which there is one at a time.
    Rebalance,
    /// Time of the last cleanup of a namespace.
    Cleanup(String),
    /// Generation of the Raft group; forced recovery starts a new one.
    Generation,
    /// Additions and subtractions of one writer to a counter.
    Tally(Name, WriterId),
    /// Last write of one writer to a variable.
    Variable(Name, WriterId),
    /// Last alert of a rule and a subject.
    Alert(AlertRule, Subject),
    /// Dismissal of the problems of a rule and a subject.
    Dismissal(AlertRule, Subject),
    /// Name of a node. Members that start while that node is down learn its name from this value.
    NodeName(NodeId),
    /// Secret of agents.
    Secret(SecretName),
    /// Key of a secret for one member.
    WrappedKey(SecretName, NodeId),
    /// Snapshots of an agent's data that people discarded.
    Discarded(Name),
    /// Freeze of placement.
    Freeze,
    /// LAN addresses of a node, by which it is woken.
    LanAddresses(NodeId),
    /// Departure of a node, with the [`Revocation::admission`] that it ends. Written only once.
    Left(NodeId, u32),
    /// Invite or join key.
    Invite(InviteId),
    /// Readers of a secret. The list applies only while the given node owns the secret.
    SecretReaders(SecretName, NodeId),
    /// Members that made themselves admins after all admins were lost, as far as the given node's
    /// user has confirmed them.
    Successors(NodeId),
    /// Changes that the host of an agent or a replica has made to its desired state.
    Amendment(Name),
    /// Slot in the history of an agent's specification.
    SpecVersion(Name, u8),
    /// Update to the latest specification of an agent.
    Update(Name),
    /// Latest update whose trial an agent or a replica has passed.
    UpdatePass(Name),
    /// Latest failure of an update of an agent.
    UpdateFailure(Name),
    /// Certificate authority for HTTPS.
    TlsAuthority,
    /// Node that was given the private key of the authority with this [`TlsAuthority::id`].
    TlsKeyCustodian(u64, NodeId),
    /// API key for language models.
    ModelKey(ModelKeyId),
    /// Token budget of an API key.
    ModelBudget(ModelKeyId),
    /// Usage of the API keys, as a node has counted it.
    ModelKeyUsage(NodeId),
    /// Data set whose agent a person has removed.
    RemovedData(DataSetId),
    /// Node on which an agent last ran well.
    ProvenHost(Name),
    /// Mark of a portable computer, for members that start while it is absent.
    Portable(NodeId),
    /// Latest replacement of the files of an agent or a replica.
    Replacement(Name),
    /// Latest edit of an agent's specification by a node.
    Edit(Name, NodeId),
    /// Services of a stack that a person has stopped.
    StoppedServices(Name),
    /// Latest message about a rule and a subject that a receiver has accepted.
    ProblemReceipt(ReceiverId, AlertRule, Subject),
    /// Open questions that a receiver has accepted.
    QuestionReceipts(ReceiverId),
    /// Repository of the backup.
    BackupConfig,
    /// Switch and options of the backup.
    BackupPlan,
    /// Password and credentials of this [`BackupConfig::version`], for one admin. Once they are
    /// replaced, the value is a [`SharedValue::FormerBackup`].
    BackupAccess(u64, NodeId),
    /// Results of backups and checks.
    BackupHistory,
    /// Result of the backups of an agent or a replica.
    AgentBackup(Name),
    /// Mark of a node that had a backup in its former cluster.
    FormerBackup(NodeId),
    /// Pairing of a device for the cluster's domain.
    Device(DeviceId),
    /// Revocation of a pairing, as the given admin has made or repeated it. Never deleted.
    DeviceRevoked(DeviceId, NodeId),
    /// Settings of the domain.
    DomainConfig,
    /// Credentials of this [`DomainConfig::version`], for one admin.
    DomainAccess(u64, NodeId),
    /// Validity of the domain's certificate.
    DomainCertificate,
    /// Chain and private key of this [`DomainCertificate::id`], for one admin.
    DomainKey(u64, NodeId),
    /// Attempts to obtain the domain's next certificate.
    DomainAttempts,
    /// Virtual address of the cluster or of a stack.
    Address(AddressUse),
    /// Clients and port of a service under the domain.
    ServiceAccess(Name),
    /// Name of the person who uses a node, or a device that was paired through that node.
    PersonName(NodeId, Option<Name>),
    /// Latest decision of a person about an update of an agent.
    UpdateDecision(Name),
    /// Trials of an agent or a replica that ended before a client could reach it.
    UnusedTrials(Name),
    /// Answers of an agent or a replica to its probes, when it last worked.
    LearnedAnswers(Name),
    /// Latest drill of the stacks of this home computer.
    Drill(NodeId),
    /// Agent or replica that stays off a node until a person has confirmed the node's disks.
    StepDown(NodeId, Name),
    /// Data set whose agent continues without asking, even if the last changes may be missing.
    UnattendedData(DataSetId),
    /// Computer whose agents do so.
    UnattendedNode(NodeId),
    /// Mark of a node that has no checkpoints of agents in its database, and takes none.
    Converted(NodeId),
    /// Conversion of the checkpoints of an agent or a replica into its data set.
    Conversion(Name),
    /// Key that only a later protocol version understands. New variants go before this one.
    #[serde(skip)]
    Later(Arc<LaterValue<Self>>),
}

/// Placement of an agent by a steward, the member that decides for the agent's namespace. It is
/// valid while the node may run the agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentAssignment {
    pub node: NodeId,
    /// [`Intent::serial`](covey_types::agent::Intent::serial) of the placement.
    pub serial: u64,
}

/// Services that stay off at the next start of their stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoppedServices {
    /// Serial number of the latest restart by a person. The next such restart starts all services.
    pub restart: u64,
    pub services: BTreeSet<String>,
}

/// Scheduling setting of a node, set by an admin.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scheduling {
    /// `true` if no new agents are placed on the node.
    pub cordoned: bool,
    /// Deadline of a drain: agents are handed off with their state until then, and the remaining
    /// ones are stopped and started elsewhere. Set only if `cordoned` is `true`.
    pub drain_until: Option<Wall>,
}

/// Value of a [`SharedKey`]; [`Self::Deleted`] is a tombstone, so that an older write cannot
/// restore the value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub enum SharedValue {
    /// Membership certificate of a node.
    Member(Arc<Certificate>),
    /// Revocation that removes or demotes a node.
    Revoked(Arc<Revocation>),
    /// Specification of an agent.
    Spec(Arc<AgentSpec>),
    /// Desired state of an agent.
    Intent(Arc<Intent>),
    /// Node that a steward assigned to an agent.
    Assignment(Arc<AgentAssignment>),
    /// Scheduling setting of a node.
    Scheduling(Arc<Scheduling>),
    /// Rebalance plan.
    Rebalance(Arc<RebalancePlan>),
    /// Tombstone.
    Deleted,
    /// Choice of how the names in a namespace are registered.
    Namespace(NameBackend),
    /// Hybrid-clock time of the cleanup of a namespace; earlier claims are removed.
    Cleanup((Wall, u32)),
    /// Random number that identifies the generation of the Raft group.
    Generation(u64),
    /// Additions and subtractions of one writer to a counter.
    Tally(CounterEntry),
    /// Last write of one writer to a variable.
    Variable(Arc<VariableEntry>),
    /// Last alert of a rule and a subject.
    Alert(Arc<Alert>),
    /// Dismissal of the problems of a rule and a subject.
    Dismissal(Arc<Dismissal>),
    /// Name of a node.
    NodeName(String),
    /// Secret of agents.
    Secret(Arc<SealedSecret>),
    /// Key of a secret for one member.
    WrappedKey(Arc<WrappedKey>),
    /// Snapshots of an agent's data that people discarded, oldest first.
    Discarded(Arc<Vec<Discarded>>),
    /// Freeze of placement.
    Freeze(Arc<Freeze>),
    /// LAN addresses of a node.
    LanAddresses(Vec<LanAddress>),
    /// Statement by which a node ended its own membership.
    Left(Arc<Departure>),
    /// Invite or join key.
    Invite(Arc<InviteRecord>),
    /// Readers of a secret.
    SecretReaders(Arc<Audience>),
    /// Certificates of members that made themselves admins, oldest first. Only the node that wrote
    /// this list trusts them because of it.
    Successors(Arc<Vec<Certificate>>),
    /// Changes that the host of an agent or a replica has made to its desired state.
    Amendment(Arc<Amendment>),
    /// Version of an agent's specification.
    SpecVersion(Arc<SpecVersion>),
    /// Update to the latest specification of an agent.
    Update(Arc<UpdateRecord>),
    /// Stamp of an update whose trial an agent or a replica has passed.
    UpdatePass(Arc<Stamp>),
    /// Failure of an update.
    UpdateFailure(Arc<UpdateFailure>),
    /// Certificate authority for HTTPS.
    TlsAuthority(Arc<TlsAuthority>),
    /// Mark of a node that was given the private key of a certificate authority.
    TlsKeyCustodian,
    /// API key for language models.
    ModelKey(Arc<ModelKeyRecord>),
    /// Token budget of an API key.
    ModelBudget(Arc<TokenBudget>),
    /// Usage of the API keys, as a node has counted it.
    ModelKeyUsage(Arc<KeyUsageRecord>),
    /// Mark of a data set whose agent a person has removed.
    RemovedData,
    /// Node on which an agent last ran well.
    ProvenHost(Arc<NodeId>),
    /// Mark of a portable computer.
    Portable,
    /// Latest replacement of the files of an agent or a replica.
    Replacement(Arc<ReplacementRecord>),
    /// Stamps of the earlier edits that a node had seen when it edited a specification. They reveal
    /// whether it overwrote a concurrent edit.
    Edit(Arc<Vec<Stamp>>),
    /// Services of a stack that a person has stopped.
    StoppedServices(Arc<StoppedServices>),
    /// Latest message about a rule and a subject that a receiver has accepted.
    ProblemReceipt(ProblemReceipt),
    /// Open questions that a receiver has accepted.
    QuestionReceipts(Arc<Vec<QuestionReceipt>>),
    /// Repository of the backup.
    BackupConfig(Arc<BackupConfig>),
    /// Switch and options of the backup.
    BackupPlan(Arc<BackupPlan>),
    /// Secret of the admins, for one of them.
    AdminEnvelope(Arc<Envelope>),
    /// Results of backups and checks.
    BackupHistory(Arc<BackupHistory>),
    /// Result of the backups of an agent or a replica.
    AgentBackup(Arc<AgentBackup>),
    /// Id of the repository that a node's former cluster used, or that its former access opened.
    FormerBackup(String),
    /// Pairing of a device for the cluster's domain.
    Device(Arc<DeviceRecord>),
    /// Mark of a revoked pairing.
    DeviceRevoked,
    /// Settings of the domain.
    DomainConfig(Arc<DomainConfig>),
    /// Validity of the domain's certificate.
    DomainCertificate(Arc<DomainCertificate>),
    /// Attempts to obtain the domain's next certificate.
    DomainAttempts(Arc<DomainAttempts>),
    /// Virtual address of the cluster or of a stack.
    Address(Arc<VirtualAddress>),
    /// Clients and port of a service under the domain.
    ServiceAccess(Arc<ServiceAccessRecord>),
    /// Name of a person.
    PersonName(String),
    /// Decision of a person about an update.
    UpdateDecision(Arc<DecisionRecord>),
    /// Update and host of each trial that no client could reach, oldest first.
    UnusedTrials(Arc<Vec<(Stamp, NodeId)>>),
    /// Answers of an agent or a replica to its probes, when it last worked.
    LearnedAnswers(Arc<Vec<LearnedAnswer>>),
    /// Progress or report of a drill.
    Drill(Arc<super::DrillRecord>),
    /// Agent or replica that stays off a node.
    StepDown(Arc<super::StepDown>),
    /// Mark of a data set or a computer whose agents continue without asking.
    Unattended,
    /// Mark of a node without checkpoints.
    Converted,
    /// Conversion of the checkpoints of an agent or a replica.
    Conversion(Arc<super::Conversion>),
    /// Value that only a later protocol version understands. New variants go before this one.
    #[serde(skip)]
    Later(Arc<LaterValue<Self>>),
}

impl SharedValue {
    /// Returns the specification in the value: the latest one of an agent, or one of its history.
    #[must_use]
    pub fn spec(&self) -> Option<&AgentSpec> {
        match self.known() {
            Self::Spec(spec) => Some(spec),
            Self::SpecVersion(version) => Some(&version.spec),
            _ => None,
        }
    }

    /// Returns `true` for a specification whose private parts are left out.
    pub(crate) fn is_redacted(&self) -> bool {
        self.spec().is_some_and(|spec| spec.redacted)
    }
}

impl SharedKey {
    /// Returns the only node that may write this key; `None` unless the key is an entry of a
    /// counter or a variable.
    #[must_use]
    pub fn writer(&self) -> Option<&WriterId> {
        match self {
            Self::Tally(_, writer) | Self::Variable(_, writer) => Some(writer),
            _ => None,
        }
    }

    /// Returns `true` for a revocation or a departure. Both limit what a node's certificates grant.
    #[must_use]
    pub fn is_limit(&self) -> bool {
        matches!(self, Self::Revoked(_) | Self::Left(..))
    }

    /// Returns `true` for the keys from which the members and their roles are derived.
    #[must_use]
    pub fn is_membership(&self) -> bool {
        self.is_limit() || matches!(self, Self::Member(_))
    }
}

impl RecordKind {
    /// Kinds in the order in which anti-entropy sends them.
    pub const ALL: [Self; 3] = [Self::Node, Self::Agents, Self::Names];
}

impl NodeRecordKey {
    /// Returns the shard of the key; keys of later protocol versions are in [`RecordKind::Node`].
    #[must_use]
    pub fn kind(&self) -> RecordKind {
        match self {
            Self::Summary
            | Self::Views
            | Self::Unmet
            | Self::Addresses
            | Self::Paths
            | Self::DiskFaults
            | Self::Later(_) => RecordKind::Node,
            // These keys share a shard so that they arrive in the order of publication: a node
            // announces that it leaves before it releases its agents.
            Self::Agent(_)
            | Self::Snapshot(_)
            | Self::Migration
            | Self::Forwarding(_)
            | Self::Data(_)
            | Self::Spare(_)
            | Self::Images(_)
            | Self::StartFailure(_) => RecordKind::Agents,
            Self::Claim(_) | Self::Joined { .. } => RecordKind::Names,
        }
    }
}
