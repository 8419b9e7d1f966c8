//! Records that nodes replicate and store: node records, shared values, and their parts.
//!
//! A node record describes one node, which is its only writer. A shared value belongs to the whole
//! cluster: it is stored on every disk, and the latest write wins. These types make no decisions:
//! `gossip` replicates them, and each service interprets its own.

mod address;
mod alert;
mod amendment;
mod backup;
mod clock;
mod data;
mod device;
mod domain;
mod drill;
mod images;
mod invite;
mod item;
mod migration;
mod model_key;
mod paths;
mod profile;
mod secret;
mod service_access;
mod tally;
mod tls;
mod update;
mod variable;
mod views;
mod write;
mod writer;

pub use address::AddressRecord;
pub use alert::{
    Alert, AlertState, Breach, Dismissal, ProblemReceipt, QuestionReceipt, ReceiverId,
};
pub use amendment::{Amendment, MoveOutcome};
pub use backup::{
    AgentBackup, BackupConfig, BackupFailure, BackupHistory, BackupPlan, BackupReport, BackupWork,
    RunningBackup, SpareFiles, VerifiedBackup,
};
pub use clock::{Causality, VectorClock};
pub use data::{
    CopyLag, DataRecord, Discarded, FailoverRecord, ReplacementOrder, ReplacementRecord,
    ReplicationRecord, ReplicationStatus, StepDown,
};
pub use device::{DeviceId, DeviceRecord, DeviceRole};
pub use domain::{DomainAttempts, DomainCertificate, DomainConfig, DomainRound};
pub use drill::{DrillPhase, DrillRecord, DrilledStack};
pub use images::{ImageCheck, ImageFinding, ImagePresence, ImageReport};
pub use invite::{InviteId, InviteKey, InviteRecord};
pub use item::{
    AgentAssignment, ForwardingRecord, GroupMembership, NodeRecord, NodeRecordKey, RecordKind,
    RecordVersion, Scheduling, SharedKey, SharedValue, StartFailure, StoppedServices,
};
pub use migration::{
    Conversion, ConversionStage, DrainProgress, Freeze, MigrationFailure, MigrationStatus,
    PlannedMove, RebalancePlan, Snapshot, SnapshotVersion,
};
pub use model_key::{KeyUsage, KeyUsageRecord, ModelKeyRecord, UsageDate};
pub use paths::{ClientPath, PathFault, PathReport, ProxyRoute, ReverseProxy};
pub use profile::{Profile, Whereabouts};
pub use secret::{Envelope, SealedKey, SealedSecret, WrappedKey};
pub use service_access::{ServiceAccess, ServiceAccessRecord};
pub use tally::{CounterEntry, CounterTotal};
pub use tls::TlsAuthority;
pub use update::{DecisionRecord, SpecVersion, UpdateFailure, UpdateRecord};
pub use variable::{CrdtWrite, LocalVariable, MergeTerms, VariableEntry};
pub use views::{MemberViews, PeerState};
pub use write::{SharedWrite, WriteSignature};
pub(crate) use write::{original_id, write_hash, write_id};
pub use writer::WriterId;
