//! The error type of this crate, and its forms on the wire.

use std::{fmt, io, panic::Location};

use serde_json::{Value, json};

/// Result of a handler, or of a request to Covey.
pub type Result<T> = std::result::Result<T, Error>;

/// Error codes of JSON-RPC 2.0 for the mistakes of a caller.
pub(crate) const UNKNOWN_METHOD: i64 = -32_601;
pub(crate) const INVALID_PARAMS: i64 = -32_602;
/// Error code of the agent protocol for a handler that failed.
const HANDLER_FAILED: i64 = 1;

/// Failure of a handler, of a request to Covey, or of the agent that was called.
#[expect(clippy::error_impl_error, reason = "the only error type of a library has this name")]
#[derive(Clone)]
pub struct Error {
    code: String,
    message: String,
    traceback: Option<String>,
    details: Box<Value>,
    /// Code with which a handler answers when it returns this error.
    rpc_code: i64,
}

impl Error {
    /// Creates an error for a handler to return. Its traceback is the place of this call.
    #[track_caller]
    pub fn new(message: impl fmt::Display) -> Self {
        Self::with_code("failed", message).with_traceback(format!("at {}", Location::caller()))
    }

    /// Returns the cause, such as `unknown_agent`, `no_quorum` or `lock_lost`. It is `agent_error`
    /// if the called agent returned an error or panicked.
    pub fn code(&self) -> &str {
        &self.code
    }

    /// Returns the place of the failure; for `agent_error`, the traceback of the called agent.
    pub fn traceback(&self) -> Option<&str> {
        self.traceback.as_deref()
    }

    /// Returns the error as Covey sent it; `null` for an error that arose in this program.
    pub fn details(&self) -> &Value {
        &self.details
    }

    pub(crate) fn with_code(code: &str, message: impl fmt::Display) -> Self {
        Self {
            code: code.to_owned(),
            message: message.to_string(),
            traceback: None,
            details: Box::default(),
            rpc_code: HANDLER_FAILED,
        }
    }

    pub(crate) fn with_traceback(self, traceback: String) -> Self {
        Self { traceback: Some(traceback), ..self }
    }

    /// Creates the answer to a wrong call, which Covey does not count as a failure of the agent.
    pub(crate) fn callers_mistake(rpc_code: i64, message: impl fmt::Display) -> Self {
        Self { rpc_code, ..Self::with_code("bad_arguments", message) }
    }

    pub(crate) fn lock_lost(lock: &str) -> Self {
        let message = format!("the lock {lock} was lost, and someone else may hold it now");
        Self::with_code("lock_lost", message)
    }

    /// Adds the call that failed to the message.
    pub(crate) fn in_call(self, agent: &str, method: &str) -> Self {
        Self { message: format!("{agent}.{method}: {}", self.message), ..self }
    }

    /// Returns `true` if Covey refused a request about a lock or a variable for this reason.
    pub(crate) fn is_rejection(&self, reason: &str) -> bool {
        self.details
            .get("reason")
            .is_some_and(|given| given.get(reason).is_some())
    }

    /// Reads an error in the format of the HTTP API.
    pub(crate) fn from_api(error: &Value) -> Self {
        let code = text(error, "/code");
        let message = if code == "agent_error" {
            text(error, "/remote/message").to_owned()
        } else {
            ["/what", "/why", "/next"].map(|part| text(error, part)).join(" ")
        };

        let traceback = error.pointer("/remote/data/traceback").and_then(Value::as_str);
        Self {
            traceback: traceback.map(str::to_owned),
            details: Box::new(error.clone()),
            ..Self::with_code(code, message.trim())
        }
    }

    /// Reads the member `error` of an answer from Covey.
    pub(crate) fn from_rpc(error: &Value) -> Self {
        match error.get("data") {
            Some(data) if data.get("code").is_some() => Self::from_api(data),
            _ if error["code"] == UNKNOWN_METHOD => {
                Self::with_code("unknown_command", text(error, "/message"))
            }
            _ => Self::with_code("refused", text(error, "/message")),
        }
    }

    /// Returns the member `error` of the answer to a call.
    pub(crate) fn to_rpc(&self) -> Value {
        let data = json!({ "type": self.code, "traceback": self.traceback });
        json!({ "code": self.rpc_code, "message": self.message, "data": data })
    }
}

/// Returns the text at a JSON pointer; empty if there is none.
pub(crate) fn text<'a>(value: &'a Value, pointer: &str) -> &'a str {
    value.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

/// Written for people, because a `main` that returns an error prints this form.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.message, self.code)?;
        if let Some(traceback) = &self.traceback {
            write!(f, "\n{traceback}")?;
        }
        Ok(())
    }
}

impl std::error::Error for Error {}

impl From<io::Error> for Error {
    #[track_caller]
    fn from(error: io::Error) -> Self {
        Self::new(error)
    }
}

impl From<serde_json::Error> for Error {
    #[track_caller]
    fn from(error: serde_json::Error) -> Self {
        Self::new(error)
    }
}
