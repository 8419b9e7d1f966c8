//! Errors from comparing a plan with the cluster, or from applying it.

use std::{io, path::PathBuf};

use covey_raft::ProposeError;
use covey_types::{Name, agent::SpecError, secret::SecretName};

use crate::{base::requests::AskError, operations::data::SnapshotError};

/// Reason why a plan was not compared or applied. No step was taken, unless the node is stopping.
#[derive(Debug, thiserror::Error)]
pub enum PlanError {
    /// An agent of this name exists, but did not come from this file: allow its replacement.
    #[error("an agent named {name} already exists")]
    AgentExists { name: Name },
    /// The plan needs a secret that has no value: set it.
    #[error("there is no secret {name}")]
    UnknownSecret { name: SecretName },
    /// The plan does not fit this cluster: change the file.
    #[error("{}", obstacles.join("; "))]
    Blocked { obstacles: Vec<String> },
    /// A folder of the plan is missing: create it.
    #[error("cannot create {}", path.display())]
    Folder { path: PathBuf, source: io::Error },
    #[error(transparent)]
    Refused(#[from] SnapshotError),
    #[error(transparent)]
    Spec(#[from] SpecError),
    #[error(transparent)]
    Ask(#[from] AskError),
    #[error(transparent)]
    Propose(#[from] ProposeError),
}
