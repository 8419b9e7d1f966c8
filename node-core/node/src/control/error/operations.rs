//! Causes, effects and remedies for the errors of operations.
//!
//! Operations are the procedures of several steps in `crate::operations`: restoring data, and
//! retiring a member.

use super::{ApiError, ErrorCode};
use crate::operations::{
    contents::ContentsError,
    data::{DataOperationError, SnapshotError},
    retire::RetireError,
};

impl SnapshotError {
    /// Returns the sentence that tells the user what state the failure has left behind.
    pub(super) fn effect(&self) -> &'static str {
        match self {
            Self::Unconfirmed { .. } => "The outcome is unknown.",
            // We can't promise that nothing changed: if another program interferes, the stack's
            // folders may be left partly written.
            Self::NotReplaced { .. } => "No file was lost.",
            _ => "Nothing was changed.",
        }
    }

    /// Returns the sentence that tells the user what to do next.
    pub(super) fn remedy(&self) -> &'static str {
        match self {
            Self::Selector { .. } => "Use a form such as 3f2a91c0, 2h or 2026-01-31T12:00.",
            Self::NoSnapshot { .. } | Self::AmbiguousId { .. } => {
                "Choose a snapshot on the agent's Data tab, or from `covey data ls NAME`."
            }
            Self::NoWayBack { .. } => {
                "Roll back without data, and restore a snapshot or a conflict of your choice."
            }
            Self::NoLeftover { .. } => "Choose an id from `covey data leftovers ls`.",
            Self::Leftover { .. } => "Try again, or open that folder on its computer.",
            Self::NoFile { .. } => {
                "Choose another snapshot, or a path within the data folder. For a bind mount of a \
                 stack, give the absolute path."
            }
            Self::PartOfDatabase { .. } => {
                "Restore that whole folder, or download the file instead."
            }
            Self::NoDataFolder { .. } => {
                "Choose an agent that keeps its data. If it has replicas, choose one, such as \
                 notes.1."
            }
            Self::NotDiscardable { .. } => {
                "No action is needed: Covey deletes old snapshots automatically."
            }
            Self::EditsClash { .. } => {
                "Restore the conflict, or restore single files of it and discard the rest."
            }
            Self::NotWaiting { .. } | Self::NoEdits { .. } => {
                "Check the agent's page, or run `covey status`."
            }
            Self::InProgress { .. } => "Wait until that command has finished, and try again.",
            Self::NotReplaced { .. } => "Fix that, and try again.",
            Self::Unconfirmed { .. } => {
                "Check the status and the snapshots of the agent before you try again."
            }
            Self::Folder { .. } => "Check the folder, or choose another.",
        }
    }
}

impl From<SnapshotError> for ApiError {
    fn from(reason: SnapshotError) -> Self {
        ErrorCode::DataRejected { reason: Box::new(reason) }.into()
    }
}

impl From<DataOperationError> for ApiError {
    fn from(error: DataOperationError) -> Self {
        match error {
            DataOperationError::AgentExists { name } => ErrorCode::AgentExists { name }.into(),
            DataOperationError::Record(error) => {
                ErrorCode::Unavailable { reason: error.to_string() }.into()
            }
            DataOperationError::Refused(error) => error.into(),
            DataOperationError::Spec(error) => error.into(),
            DataOperationError::Content(error) => error.into(),
            DataOperationError::Fetch(error) => error.into(),
            DataOperationError::Ask(error) => error.into(),
        }
    }
}

impl From<ContentsError> for ApiError {
    fn from(error: ContentsError) -> Self {
        match error {
            ContentsError::Ask(error) => error.into(),
            ContentsError::Propose(error) => error.into(),
        }
    }
}

impl From<RetireError> for ApiError {
    fn from(error: RetireError) -> Self {
        match error {
            RetireError::UnknownNode { node } => ErrorCode::UnknownNode { node }.into(),
            RetireError::DataAtRisk { risks } => ErrorCode::DataAtRisk { risks }.into(),
            RetireError::HandOverIncomplete { agents } => {
                ErrorCode::HandOverIncomplete { agents }.into()
            }
            RetireError::Silent { .. } => {
                ErrorCode::Unavailable { reason: error.to_string() }.into()
            }
            RetireError::NoOtherAdmin => {
                ErrorCode::Unreachable { target: "another admin".to_owned() }.into()
            }
            RetireError::Ask(error) => error.into(),
            RetireError::Propose(error) => error.into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusal_after_a_hand_over_admits_its_effects() {
        let error = RetireError::DataAtRisk { risks: vec!["The disk is full".to_owned()] };

        let text = ApiError::from(error.after_hand_over()).to_string();

        assert!(text.contains("moved or restarted") && !text.contains("Nothing"), "{text}");
    }
}
