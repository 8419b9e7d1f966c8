//! Protocol on the standard input and output of a node, for the app that has started it.
//!
//! The app writes [`Request`]s and reads [`Report`]s, each as one line of JSON. It stops the node by
//! closing the input, which the system also does if the app crashes. Both programs come from one
//! package, so the protocol has no version.

use std::io::{self, Write};

use serde::{Deserialize, Serialize};
use serde_json::{
    Value,
    value::{RawValue, to_raw_value},
};

use crate::{Endpoint, ErrorCode, ErrorReply};

/// Hidden command of `covey` that runs a node with this protocol. Its argument is the profile.
pub const COMMAND: &str = "app-node";

/// JSON text, which the app passes to its page without parsing it.
pub type JsonText = Box<RawValue>;

/// Message from the app. The app chooses the ids.
#[derive(Debug, Serialize, Deserialize)]
pub enum Request {
    /// Executes a command.
    Call { id: u64, command: String, arguments: Value },
    /// Subscribes to a topic. An invalid topic yields an error frame.
    Subscribe { id: u64, topic: String, params: Value },
    /// Names the visible rows of a subscription; `None` stands for all rows.
    See { id: u64, rows: Option<Vec<String>> },
    /// Ends a subscription.
    Unsubscribe { id: u64 },
}

/// Message to the app.
#[derive(Debug, Serialize, Deserialize)]
pub enum Report {
    /// First message: the node runs, with this HTTP endpoint.
    Started { endpoint: Endpoint, port: u16 },
    /// Only message of a node that did not start.
    Failed(StartFailure),
    /// Reply to a command, or its [`ErrorReply`].
    Reply { id: u64, result: Result<JsonText, JsonText> },
    /// [`Frame`](crate::Frame) of a subscription.
    Frame { id: u64, frame: JsonText },
    /// Last message: the node has stopped.
    Ended(End),
}

/// Failed start of a node.
#[derive(Debug, Serialize, Deserialize)]
pub struct StartFailure {
    pub kind: FailureKind,
    /// The error and its causes, one per line.
    pub detail: String,
}

/// Cause of a [`StartFailure`].
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum FailureKind {
    /// The settings file or the profile is invalid.
    Settings,
    /// Another node uses the data folder.
    Locked,
    /// The data folder has an older format.
    Outdated,
    /// Any other cause.
    Other,
}

/// Reason for the end of a node.
#[derive(Debug, Serialize, Deserialize)]
pub enum End {
    /// Requested by a person, a command or the system.
    Requested,
    /// Another machine runs a copy of the data folder (duplicate identity). Holds the description.
    Duplicate(String),
    /// The node failed, or stopped without a request. Holds the description.
    Fault(String),
}

impl StartFailure {
    /// Describes `error` with its causes.
    #[must_use]
    pub fn new(kind: FailureKind, error: &dyn std::error::Error) -> Self {
        let mut lines = vec![error.to_string()];
        let mut cause = error.source();
        while let Some(error) = cause {
            lines.push(error.to_string());
            cause = error.source();
        }

        Self { kind, detail: lines.join(":\n") }
    }
}

/// Returns the error of a command that has ended without a reply, and with an unknown outcome.
#[must_use]
pub fn no_reply() -> JsonText {
    // This error consists of strings, so it can always be serialised.
    to_raw_value(&ErrorReply::from(ErrorCode::Stopping)).unwrap_or_default()
}

/// Writes a message as one line.
///
/// # Errors
///
/// The other program has closed the pipe.
pub fn write_line(pipe: &mut impl Write, message: &impl Serialize) -> io::Result<()> {
    let mut line = serde_json::to_vec(message)?;
    line.push(b'\n');
    pipe.write_all(&line)?;
    pipe.flush()
}
