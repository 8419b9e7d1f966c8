//! Error of an operation on the compose text of a stack.

use std::{io, path::PathBuf};

use covey_node::{base::requests::AskError, operations::stack_text::WriteTextError};
use covey_os::entropy::EntropyError;
use covey_types::{Name, secret::SecretError};

use crate::apply::PlanError;

/// Reason why a text was not read, stored or saved. The stack runs as before.
///
/// The comment on each variant says what the user can do about it.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StackTextError {
    /// Apply a compose file under this name.
    #[error("{0} is not a stack with compose text")]
    NoText(Name),
    /// Use a computer that may read the secrets of the stack, or apply its file again.
    #[error(
        "this computer does not have the compose text of {0}. Only computers that may read all its \
         secrets get the text"
    )]
    Unreadable(Name),
    /// Reload the text, and repeat the change.
    #[error("the text or the file of {0} has changed since you opened it")]
    Outdated(Name),
    /// Use the computer that has the file.
    #[error("{0} does not come from a file on this computer")]
    NoFile(Name),
    /// Remove that computer first.
    #[error("the home of {name} is {computer}, which is still in this cluster")]
    HomeIsMember { name: Name, computer: String },
    /// Set `HOME` for the node.
    #[error("the user that runs Covey has no home folder for the files of the stack")]
    NoHome,
    /// Check the file and its disk.
    #[error("cannot use {}: {error}", path.display())]
    File { path: PathBuf, error: io::Error },
    #[error(transparent)]
    Secret(#[from] SecretError),
    #[error(transparent)]
    Entropy(#[from] EntropyError),
    #[error(transparent)]
    Task(#[from] tokio::task::JoinError),
    #[error(transparent)]
    Plan(#[from] PlanError),
}

impl From<AskError> for StackTextError {
    fn from(error: AskError) -> Self {
        Self::Plan(error.into())
    }
}

impl From<WriteTextError> for StackTextError {
    fn from(error: WriteTextError) -> Self {
        match error {
            WriteTextError::Secret(error) => error.into(),
            WriteTextError::Entropy(error) => error.into(),
            WriteTextError::Ask(error) => error.into(),
        }
    }
}
