//! Converts the errors of operations to `ApiError`s.
//!
//! Operations are the procedures of several steps in `crate::operations`: restoring data, and
//! retiring a member.

use covey_runner::StartOccasion;

use super::{ApiError, ErrorCode};
use crate::{
    operations::{
        contents::ContentsError,
        data::{DataOperationError, SnapshotError},
        retire::RetireError,
    },
    preflight::StartRefusal,
};

impl From<SnapshotError> for ApiError {
    fn from(reason: SnapshotError) -> Self {
        ErrorCode::DataRejected { reason: Box::new(reason) }.into()
    }
}

impl From<StartRefusal> for ApiError {
    fn from(refusal: StartRefusal) -> Self {
        let why = format!("{refusal}.").into();
        let StartRefusal { name, node, computer, occasion, reasons } = refusal;
        let next = if occasion == StartOccasion::Move {
            format!("Fix that on {computer} and try again, or choose another computer.")
        } else {
            format!("{name} keeps running. Fix that and try again, or stop it to skip this check.")
        };

        Self { why, next: next.into(), ..ErrorCode::CannotPlace { name, node, reasons }.into() }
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
