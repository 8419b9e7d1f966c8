//! Manifests: the file `covey.json`, which describes a snapshot of the repository to a restore.
//!
//! A backup outlives the version of Covey that wrote it. A new field therefore needs a default, and
//! any other change needs a new [`FORMAT`]. Manifests contain the values of secrets.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    time::Duration,
};

use covey_cluster_logic::{
    coordination::{CounterView, DecisionView, VariableView},
    settings::SettingChange,
    tasks::StrategyKind,
};
use covey_import::{ImportedSchedule, StackSources};
use covey_node_logic::records::ServiceAccess;
use covey_types::{
    ContentId, Name, NodeId, Wall,
    account::Account,
    agent::{AgentSpec, image::PinnedImage},
    audience::Audience,
    backup::BackupOptions,
    credits::Credits,
    domain::{DomainAccess, DomainSettings},
    model_key::ModelKey,
    name_claim::NameBackend,
    secret::{SecretName, SecretValue},
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

/// Version of the manifests and of the layout.
pub const FORMAT: u32 = 1;

/// Manifest of the snapshot of one agent or replica.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct AgentManifest {
    pub(crate) format: u32,
    /// Name of the agent, or of its replica.
    pub(crate) name: Name,
    pub(crate) agent: SavedAgent,
    /// Time at which the data was current.
    pub(crate) time: Wall,
    /// Path of the data folder in the snapshot; `None` if the agent has none, or has never run.
    pub(crate) data: Option<String>,
    /// Path of a program's files in the snapshot, unless its specification contains them.
    pub(crate) program: Option<String>,
    /// Paths in the snapshot of the mounts that were read while in use, by their source.
    pub(crate) live_mounts: BTreeMap<String, String>,
    /// Images that no registry has, by the path of their archive in the snapshot.
    pub(crate) images: BTreeMap<String, PinnedImage>,
    /// Compose text of a stack. The secrets in which the cluster stores it are not saved.
    pub(crate) sources: Option<StackSources>,
    /// Secrets of the agent, and the logins of its registries.
    pub(crate) secrets: Vec<SavedSecret>,
    /// Names of the cluster's computers.
    pub(crate) computers: BTreeMap<NodeId, String>,
    /// Sentences about what a backup of this agent is not meant to include.
    pub(crate) left_out: Vec<String>,
    /// Sentences about what should be in the snapshot, but is missing or out of date.
    pub(crate) gaps: Vec<String>,
}

/// Manifest of the snapshot that ends a run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ClusterManifest {
    pub(crate) format: u32,
    pub(crate) time: Wall,
    /// Names of the cluster's computers.
    pub(crate) computers: BTreeMap<NodeId, String>,
    /// All agents, including those that have snapshots of their own.
    pub(crate) agents: Vec<SavedAgent>,
    /// `false` in the backups of versions that left out the states of agents.
    #[serde(default)]
    pub(crate) has_states: bool,
    pub(crate) secrets: Vec<SavedSecret>,
    pub(crate) options: Option<BackupOptions>,
    pub(crate) settings: Vec<SettingChange>,
    pub(crate) schedules: Vec<ImportedSchedule>,
    /// Paths in the snapshot of the files that were sent with schedules, by the id in their jobs.
    pub(crate) files: BTreeMap<ContentId, String>,
    pub(crate) model_keys: Vec<ModelKey>,
    pub(crate) counters: Vec<CounterView>,
    pub(crate) variables: Vec<VariableView>,
    pub(crate) decisions: Vec<DecisionView>,
    /// Namespaces for which a person has chosen how names are registered.
    pub(crate) namespaces: BTreeMap<String, NameBackend>,
    /// Default strategy of task queues.
    pub(crate) strategy: StrategyKind,
    /// Strategies of single queues, by the name of the queue.
    pub(crate) queue_strategies: BTreeMap<String, StrategyKind>,
    pub(crate) allowances: Vec<SavedAllowance>,
    /// Virtual address of the cluster.
    pub(crate) address: Option<Ipv4Addr>,
    pub(crate) domain: Option<SavedDomain>,
    /// Sentences about what a backup is not meant to include.
    pub(crate) left_out: Vec<String>,
    /// Sentences about what should be in the snapshot, but is missing.
    pub(crate) gaps: Vec<String>,
}

/// Specification and desired state of an agent.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SavedAgent {
    pub(crate) spec: AgentSpec,
    /// `true` unless a person had stopped all instances.
    pub(crate) should_run: bool,
    /// Computer that a person had chosen.
    pub(crate) pin: Option<NodeId>,
    /// Services of a stack that a person had stopped.
    pub(crate) stopped_services: BTreeSet<String>,
    #[serde(default)]
    pub(crate) reach: SavedReach,
}

/// An admin's choices about how devices reach an agent.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct SavedReach {
    /// Virtual address of a stack.
    pub(crate) address: Option<Ipv4Addr>,
    pub(crate) access: ServiceAccess,
}

/// Domain with the credentials for a new certificate.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SavedDomain {
    pub(crate) settings: DomainSettings,
    pub(crate) access: DomainAccess,
}

/// Secret with its value and its readers.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SavedSecret {
    pub(crate) name: SecretName,
    pub(crate) value: SecretValue,
    pub(crate) audience: Audience,
}

/// Credits that an account gets at an interval.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SavedAllowance {
    pub(crate) account: Account,
    pub(crate) amount: Credits,
    pub(crate) interval: Duration,
}

/// Reason why a manifest cannot be used. It quotes nothing, because any value may be a secret.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ManifestError {
    #[error("a newer version of Covey made this backup: update Covey, and try again")]
    Newer,
    #[error(
        "Covey can't read line {line} of covey.json in this backup: update Covey, or choose \
         another backup"
    )]
    Invalid { line: usize },
}

/// Reads an [`AgentManifest`] or a [`ClusterManifest`].
pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, ManifestError> {
    #[derive(Deserialize)]
    struct Header {
        format: u32,
    }

    if serde_json::from_slice(bytes).is_ok_and(|header: Header| header.format > FORMAT) {
        return Err(ManifestError::Newer);
    }
    serde_json::from_slice(bytes).map_err(|error| ManifestError::Invalid { line: error.line() })
}
