//! Errors of the benchmark.

use std::{io, time::Duration};

use covey_node::{
    base::{options::OptionsError, requests::AskError},
    driver::StartError,
    rpc::AgentCallError,
};

/// Error that ends the measurement of an area.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BenchError {
    /// A system call failed.
    #[error("cannot {what}: {source}")]
    Io { what: &'static str, source: io::Error },
    /// A condition was not met in time.
    #[error("not within {within:?}: {what}; the last state: {state}")]
    TimedOut { what: String, within: Duration, state: String },
    /// A node rejected a command.
    #[error("{command} was refused: {answer}")]
    Refused { command: String, answer: String },
    /// A node's process ended.
    #[error("{node} has ended")]
    Ended { node: String },
    /// The settings of a node are invalid.
    #[error(transparent)]
    Options(#[from] OptionsError),
    /// An embedded node did not start.
    #[error("a node did not start: {0}")]
    Start(#[from] StartError),
    /// An embedded node rejected a command.
    #[error(transparent)]
    Ask(#[from] AskError),
    /// A call of an agent failed.
    #[error(transparent)]
    Call(#[from] AgentCallError),
    /// The area exceeded its time limit.
    #[error("an area exceeded its time limit")]
    AreaTimedOut,
}

impl BenchError {
    /// Adds the failed action to an I/O error.
    pub(crate) fn io(what: &'static str) -> impl FnOnce(io::Error) -> Self {
        move |source| Self::Io { what, source }
    }
}
