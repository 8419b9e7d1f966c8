//! Locks and variables of the test cluster. Requests and results are those of the HTTP API.

use std::{collections::BTreeMap, sync::Mutex, time::Duration};

use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::{
    error::{Error, Result, text},
    locked,
};

/// A waiter looks at its lock this often, which is too short to slow down a test.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// Limit of a real cluster for one variable.
const MAX_VALUE_BYTES: usize = 64 << 10;

#[derive(Debug, Default)]
pub(super) struct Coordination(Mutex<Tables>);

#[derive(Debug, Default)]
struct Tables {
    /// Source of fencing tokens and versions.
    revision: u64,
    leases: BTreeMap<String, Lease>,
    variables: BTreeMap<String, Stored>,
}

#[derive(Debug)]
struct Lease {
    token: u64,
    duration: Duration,
    renewed: Instant,
}

#[derive(Debug, serde::Serialize)]
struct Stored {
    value: String,
    version: u64,
}

impl Coordination {
    pub(super) async fn acquire(&self, request: &Value) -> Result<Value> {
        let duration = |name| Duration::from_millis(request[name].as_u64().unwrap_or(0));
        let start = Instant::now();

        loop {
            let grant = locked(&self.0).grant(text(request, "/lock/name"), duration("lease_ms"));
            match grant {
                Some(token) => return Ok(json!({ "token": token })),
                None if start.elapsed() >= duration("wait_ms") => return Err(rejection("held")),
                None => sleep(POLL_INTERVAL).await,
            }
        }
    }

    pub(super) fn renew(&self, fence: &Value) -> Result<Value> {
        locked(&self.0).check(fence)?.renewed = Instant::now();
        Ok(Value::Null)
    }

    pub(super) fn release(&self, fence: &Value) -> Result<Value> {
        let mut tables = locked(&self.0);
        tables.check(fence)?;
        tables.leases.remove(text(fence, "/lock/name"));
        Ok(Value::Null)
    }

    pub(super) fn expire(&self, lock: &str) {
        locked(&self.0).leases.remove(lock);
    }

    pub(super) fn get(&self, request: &Value) -> Value {
        json!({ "found": locked(&self.0).variables.get(text(request, "/variable")) })
    }

    pub(super) fn set(&self, request: &Value) -> Result<Value> {
        let (name, value) = (text(request, "/variable"), text(request, "/value"));
        if value.len() > MAX_VALUE_BYTES {
            return Err(rejection("too_large"));
        }

        let mut tables = locked(&self.0);
        if !request["fence"].is_null() {
            tables.check(&request["fence"])?;
        }
        let current = tables.variables.get(name).map_or(0, |stored| stored.version);
        if request["expected"]
            .as_u64()
            .is_some_and(|expected| expected != current)
        {
            return Err(rejection("version_conflict"));
        }

        tables.revision += 1;
        let version = tables.revision;
        tables
            .variables
            .insert(name.to_owned(), Stored { value: value.to_owned(), version });
        Ok(json!({ "version": version }))
    }
}

impl Tables {
    /// Returns the token of a new lease; `None` if the lock is held.
    fn grant(&mut self, lock: &str, duration: Duration) -> Option<u64> {
        if self.valid_lease(lock).is_some() {
            return None;
        }

        self.revision += 1;
        let lease = Lease { token: self.revision, duration, renewed: Instant::now() };
        self.leases.insert(lock.to_owned(), lease);
        Some(self.revision)
    }

    fn check(&mut self, fence: &Value) -> Result<&mut Lease> {
        let lease = self.valid_lease(text(fence, "/lock/name"));
        lease
            .filter(|lease| fence["token"] == lease.token)
            .ok_or_else(|| rejection("fenced"))
    }

    fn valid_lease(&mut self, lock: &str) -> Option<&mut Lease> {
        self.leases
            .get_mut(lock)
            .filter(|lease| lease.renewed.elapsed() < lease.duration)
    }
}

fn rejection(reason: &str) -> Error {
    Error::from_api(
        &json!({ "code": "coordination_rejected", "reason": { reason: {} }, "what": reason }),
    )
}
