//! Errors of the command line and their exit codes.

use std::{error::Error, io, process::ExitCode};

use covey_node::{
    base::options::OptionsError,
    control::{ApiError, ErrorCode},
    driver::{FolderCheckError, Holder, StartError, StoreQuarantineError},
    endpoints::http::HttpEndpointError,
    maps::JobSetupError,
};

/// Outcome of a command line.
pub(super) type CliResult<T> = Result<T, CliError>;

#[derive(Debug, thiserror::Error)]
pub(super) enum CliError {
    /// The command exits with this code and prints no error message. Examples are the exit code of
    /// a job, a rejected question and an open problem.
    #[error("exit code {0}")]
    Exit(u8),
    /// The node refused the request.
    #[error("{0}")]
    Refused(Box<ApiError>),
    /// The operation failed, or its subject does not exist.
    #[error("{0}")]
    Failed(String),
    /// The arguments parse but contradict each other.
    #[error("{0}")]
    Usage(String),
    /// No node runs with the data folder.
    #[error(
        "Covey isn't running on this computer (data folder {folder}); start it with \
         `{start_command}`"
    )]
    NoNode { folder: String, start_command: &'static str },
    /// No demo runs for this user.
    #[error("no demo is running; start one with `covey demo`")]
    NoDemo,
    /// The data folder is shared with another machine, and the node runs there.
    #[error(
        "the data folder {folder} is in use by {holder}: run this command there, or choose another \
         folder with --data"
    )]
    Elsewhere {
        folder: String,
        /// Machine and process that have locked the folder.
        holder: Holder,
    },
    /// The operation timed out.
    #[error("{0}")]
    TimedOut(String),
    /// The connection was lost after the request was sent: the outcome is unknown.
    #[error(
        "the connection to Covey was lost; the command may have been executed, so check before \
         you repeat it"
    )]
    Lost,
    /// The response does not match this version of the control interface.
    #[error(
        "can't understand the answer; if you just updated Covey, restart it so that the versions \
         match"
    )]
    MalformedResponse(#[source] Option<Box<dyn Error + Send + Sync>>),
    /// An operation of the operating system failed.
    #[error("cannot {what}: {source}")]
    Io {
        /// Operation that failed.
        what: &'static str,
        source: io::Error,
    },
    /// The settings file is invalid.
    #[error("invalid settings")]
    Options(#[from] OptionsError),
    /// The node did not start.
    #[error("Covey did not start")]
    Start(#[from] StartError),
    /// The check of a data folder has failed.
    #[error("{}", check_summary(.0))]
    Check(#[from] FolderCheckError),
    /// A damaged database could not be moved aside.
    #[error(transparent)]
    Quarantine(#[from] StoreQuarantineError),
    /// The control endpoint did not open.
    #[error("can't open the port for the panel and the command line")]
    Endpoint(#[from] HttpEndpointError),
    /// The node stopped on an error.
    #[error("Covey stopped")]
    Stopped(#[source] std::sync::Arc<covey_node::driver::StopCause>),
}

/// Blames the version only for a failed check that another version could pass.
fn check_summary(error: &FolderCheckError) -> &'static str {
    if error.is_damage() {
        "the data folder is damaged; check the disk, and see the guide \"Recover from disk errors\""
    } else {
        "this version of Covey can't use the data folder, and changed nothing in it"
    }
}

impl CliError {
    /// Result of a check, such as `covey doctor`, that has found a problem and already printed it.
    pub(super) const UNHEALTHY: Self = Self::Exit(5);

    /// Returns the error for a response that failed to parse with `cause`.
    pub(super) fn malformed(cause: impl Into<Box<dyn Error + Send + Sync>>) -> Self {
        Self::MalformedResponse(Some(cause.into()))
    }

    /// Returns the error code for the JSON output. For `Refused`, the `ApiError` of the node has a
    /// more specific code.
    pub(super) fn code(&self) -> &'static str {
        match self {
            Self::Usage(_) | Self::Options(_) => "usage",
            Self::NoNode { .. } | Self::NoDemo | Self::Elsewhere { .. } => "not_connected",
            Self::TimedOut(_) => "timeout",
            Self::Lost => "connection_lost",
            Self::Exit(_)
            | Self::Refused(_)
            | Self::Failed(_)
            | Self::MalformedResponse(_)
            | Self::Io { .. }
            | Self::Start(_)
            | Self::Check(_)
            | Self::Quarantine(_)
            | Self::Endpoint(_)
            | Self::Stopped(_) => "failed",
        }
    }

    /// Returns the exit code of the process, by which scripts tell the kinds of failure apart.
    pub(super) fn exit_code(&self) -> ExitCode {
        ExitCode::from(match self {
            Self::Exit(code) => *code,
            Self::Usage(_) | Self::Options(_) => 2,
            Self::NoNode { .. } | Self::NoDemo | Self::Elsewhere { .. } => 3,
            Self::TimedOut(_) => 4,
            Self::Refused(error)
                if matches!(error.cause, ErrorCode::NoAnswer | ErrorCode::TimedOut { .. }) =>
            {
                4
            }
            Self::Refused(_)
            | Self::Failed(_)
            | Self::Lost
            | Self::MalformedResponse(_)
            | Self::Io { .. }
            | Self::Start(_)
            | Self::Check(_)
            | Self::Quarantine(_)
            | Self::Endpoint(_)
            | Self::Stopped(_) => 1,
        })
    }
}

impl From<ApiError> for CliError {
    fn from(error: ApiError) -> Self {
        Self::Refused(Box::new(error))
    }
}

impl From<JobSetupError> for CliError {
    fn from(error: JobSetupError) -> Self {
        Self::Usage(error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::out::failure;

    #[test]
    fn cause_of_an_io_error_is_printed_once() {
        let error = CliError::Io { what: "read", source: io::Error::other("disk is gone") };

        assert_eq!(failure(&error), "covey: cannot read: disk is gone");
    }

    #[test]
    fn malformed_response_names_its_cause() {
        let cause = serde_json::from_str::<u8>("true").unwrap_err();
        let ending = format!(": {cause}");

        let text = failure(&CliError::malformed(cause));

        assert!(text.ends_with(&ending), "{text}");
    }
}
