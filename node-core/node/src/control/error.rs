//! The error that handlers return, and its conversions from the errors of other layers.
//!
//! [`ApiError`] has the fields and the JSON of [`ErrorReply`]. It is a type of this crate because
//! of Rust's orphan rule: handlers use `?` on errors of crates that `covey_api` must not know.

mod causes;
mod operations;

use covey_api::{ErrorCode, ErrorReply};
use covey_types::NodeId;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Outcome of a command.
pub type ApiResult<T> = Result<T, ApiError>;

/// Error of a command, the same at every endpoint. It has a cause for programs, and three sentences
/// for people.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[error("{what} {why} {next}")]
pub struct ApiError {
    /// Cause, tagged with its code.
    #[serde(flatten)]
    pub cause: ErrorCode,
    /// What happened, as a sentence.
    pub what: Box<str>,
    /// Why it happened, as a sentence.
    pub why: Box<str>,
    /// What to do next, as a sentence.
    pub next: Box<str>,
}

impl ApiError {
    /// Adapts the sentences to a command that only reads. After a timeout they normally warn that
    /// the outcome is unknown, which would be misleading.
    pub(super) fn for_read(mut self) -> Self {
        if matches!(self.cause, ErrorCode::NoAnswer | ErrorCode::Stopping) {
            self.what = "Nothing was read.".into();
            self.next = "Try again.".into();
        }

        self
    }

    /// Replaces the short ids of known computers with their names. The code that creates an error
    /// knows only ids, and writes "computer ID" or just the id.
    pub(super) fn with_names(
        mut self,
        names: impl Iterator<Item = (NodeId, impl AsRef<str>)>,
    ) -> Self {
        for (node, name) in names {
            let name = name.as_ref();
            let id = node.short();
            let why = self.why.replace(&format!("computer {id}"), name);
            let why = why.replace(&format!("Computer {id}"), name);

            // Only a whole word counts, because a full id begins with the short one.
            let is_separator = |c: char| !c.is_alphanumeric();
            let words = why.split_inclusive(is_separator).map(|word| {
                let is_id = word.trim_end_matches(is_separator) == id;
                if is_id {
                    word.replace(&id, name)
                } else {
                    word.to_owned()
                }
            });
            self.why = words.collect::<String>().into();
        }

        self
    }
}

impl From<ErrorCode> for ApiError {
    fn from(cause: ErrorCode) -> Self {
        ErrorReply::from(cause).into()
    }
}

impl From<ErrorReply> for ApiError {
    fn from(ErrorReply { cause, what, why, next }: ErrorReply) -> Self {
        Self { cause, what, why, next }
    }
}

impl From<ApiError> for ErrorReply {
    fn from(ApiError { cause, what, why, next }: ApiError) -> Self {
        Self { cause, what, why, next }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::control::to_json;

    #[test]
    fn error_of_a_handler_has_the_json_that_clients_read() {
        let cause = ErrorCode::NoQuorum { have: 1, need: 2 };

        assert_eq!(to_json(&ApiError::from(cause.clone())), to_json(&ErrorReply::from(cause)));
    }

    #[test]
    fn only_a_change_has_an_unknown_outcome_after_a_timeout() {
        let error = ApiError::from(ErrorCode::NoAnswer);

        assert_eq!(&*error.clone().for_read().what, "Nothing was read.");
        assert_eq!(&*error.what, "The outcome is unknown.");
    }

    #[test]
    fn known_computer_is_named_and_an_unknown_one_keeps_its_id() {
        let [studio, stranger] = [1, 2].map(|byte| NodeId([byte; 32]));
        let why = |node| {
            let error =
                ApiError::from(ErrorCode::Interrupted { name: None, node, unfinished: false });
            error.with_names([(studio, "studio")].into_iter()).why
        };

        assert_eq!(&*why(studio), "The connection to studio was lost.");
        assert_eq!(&*why(stranger), "The connection to computer 02020202 was lost.");
    }

    #[test]
    fn short_id_alone_is_replaced_and_a_full_id_is_not() {
        let studio = NodeId([1; 32]);
        let mut error = ApiError::from(ErrorCode::NoAnswer);
        error.why = format!("db does not run on {studio:?}, see {studio}.").into();

        let why = error.with_names([(studio, "studio")].into_iter()).why;

        assert_eq!(*why, format!("db does not run on studio, see {studio}."));
    }
}
