//! The client, through which a program sends requests to Covey.
//!
//! `call.rs`, `lock.rs` and `http.rs` add further methods to it.

use std::{
    collections::BTreeMap,
    fmt,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

use crate::{
    BoxFuture,
    error::{Error, Result},
};

/// Way to Covey: the pipes of an agent, the HTTP API, or the cluster of a unit test.
pub(crate) trait Transport: Send + Sync {
    fn request<'a>(
        &'a self,
        command: &'a str,
        params: Value,
        origin: &'a Origin,
    ) -> BoxFuture<'a, Result<Value>>;
}

/// The call or notice on whose behalf a client acts.
#[derive(Debug, Default)]
pub(crate) struct Origin {
    pub(crate) number: Option<u64>,
    pub(crate) key: Option<String>,
    pub(crate) traceparent: Option<String>,
    pub(crate) has_ended: AtomicBool,
}

impl Origin {
    /// Returns Covey's number for the message. A task that outlives the handler has none.
    pub(crate) fn open_number(&self) -> Option<u64> {
        self.number.filter(|_| !self.has_ended.load(Ordering::Relaxed))
    }
}

/// Access to the cluster. Clones are cheap.
///
/// The client that a handler gets continues the trace of its call. The client that
/// [`Lock::hold`](crate::Lock::hold) passes on also fences its writes with that lock.
#[derive(Clone)]
pub struct Client {
    transport: Arc<dyn Transport>,
    /// Number of calls for each capability, whose agents take turns.
    pub(crate) turns: Arc<Mutex<BTreeMap<String, usize>>>,
    /// Locks under which this client acts, the innermost last.
    pub(crate) fences: Vec<Fence>,
    pub(crate) origin: Arc<Origin>,
}

/// A lock, with the fencing token of one of its leases.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Fence {
    pub(crate) lock: LockKey,
    pub(crate) token: u64,
}

#[derive(Clone, Debug, Serialize)]
#[serde(tag = "kind", rename = "lock")]
pub(crate) struct LockKey {
    pub(crate) name: String,
}

impl Client {
    pub(crate) fn new(transport: Arc<dyn Transport>) -> Self {
        Self { transport, turns: Arc::default(), fences: Vec::new(), origin: Arc::default() }
    }

    pub(crate) fn for_call(&self, origin: Arc<Origin>) -> Self {
        Self { origin, ..self.clone() }
    }

    /// Returns the idempotency key of the call or task that is being handled.
    pub fn call_key(&self) -> Option<&str> {
        self.origin.key.as_deref()
    }

    /// Sends any command of the HTTP API, such as `counter.add`.
    ///
    /// # Errors
    ///
    /// The error of the command, or `bad_value` if its result is not an `R`.
    pub async fn request<R: DeserializeOwned>(
        &self,
        command: &str,
        params: impl Serialize,
    ) -> Result<R> {
        let params = match serde_json::to_value(params)? {
            Value::Null => json!({}),
            params => params,
        };

        let result = self.transport.request(command, params, &self.origin).await?;
        decode(&result, &format!("the result of {command}"))
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client")
            .field("fences", &self.fences)
            .finish_non_exhaustive()
    }
}

/// Converts JSON to the type that the program expects. `subject` names the value in the error.
pub(crate) fn decode<T: DeserializeOwned>(value: &Value, subject: &str) -> Result<T> {
    serde_path_to_error::deserialize(value)
        .map_err(|error| Error::with_code("bad_value", format!("cannot read {subject}: {error}")))
}

pub(crate) fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
