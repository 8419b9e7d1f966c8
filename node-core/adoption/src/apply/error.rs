//! Errors from comparing a plan with the cluster, or from applying it.

use std::{io, path::PathBuf};

use covey_node::{
    base::requests::AskError,
    control::{ApiError, ErrorCode},
    operations::{contents::ContentsError, data::SnapshotError},
};
use covey_raft::ProposeError;
use covey_types::{Name, agent::SpecError, secret::SecretName};

/// Reason why a plan was not compared or applied. No step was taken, unless the node is stopping.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PlanError {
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

impl From<ContentsError> for PlanError {
    fn from(error: ContentsError) -> Self {
        match error {
            ContentsError::Ask(error) => error.into(),
            ContentsError::Propose(error) => error.into(),
        }
    }
}

impl From<PlanError> for ApiError {
    fn from(error: PlanError) -> Self {
        match error {
            PlanError::AgentExists { name } => ErrorCode::AgentExists { name }.into(),
            PlanError::UnknownSecret { name } => ErrorCode::UnknownSecret { name }.into(),
            PlanError::Blocked { .. } => {
                ErrorCode::BadArguments { reason: error.to_string() }.into()
            }
            PlanError::Folder { path, source } => {
                ErrorCode::BadArguments { reason: format!("{}: {source}", path.display()) }.into()
            }
            PlanError::Refused(error) => error.into(),
            PlanError::Spec(error) => error.into(),
            PlanError::Ask(error) => error.into(),
            PlanError::Propose(error) => error.into(),
        }
    }
}
