//! Callers that add numbered orders to one agent, and keep their own record of the answers.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use covey_cluster::{
    Caller, agent_call,
    api::{CallAgent, ErrorCode},
    await_ok, from_json, hold,
};
use serde_json::json;

/// Callers that choose their own keys, and repeat a failed call through the next computer. Three
/// give each computer one.
const KEYED_CALLERS: usize = 3;
/// Pause of a caller between two calls, which leaves the unoptimised nodes some CPU time.
const PAUSE: Duration = Duration::from_millis(100);
/// Timeout after which a keyed caller tries the next computer; its own may be cut off.
const KEYED_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout of the caller that leaves the retries to its node: longer than a failover.
const PATIENT_TIMEOUT: Duration = Duration::from_secs(30);
/// Time for a node to report a timeout, after which it counts as frozen.
const REPORT_MARGIN: Duration = Duration::from_secs(2);

/// Control endpoint of each computer; `None` while it is off.
pub(super) type Endpoints = Arc<Mutex<Vec<Option<Caller>>>>;

/// Threads that call the method `add` of an agent; they end on drop.
pub(super) struct Callers {
    shared: Arc<Shared>,
    threads: Vec<JoinHandle<()>>,
}

struct Shared {
    agent: &'static str,
    endpoints: Endpoints,
    record: Mutex<Record>,
    is_stopped: AtomicBool,
}

/// What the callers have been told.
#[derive(Clone, Debug, Default)]
pub(super) struct Record {
    /// Number of the next order.
    next_order: u64,
    /// Answered orders, with the position in the agent's list that the answer named.
    answered: BTreeMap<u64, usize>,
    /// Orders of which the node said that they are saved, but have no answer.
    unfinished: BTreeSet<u64>,
    /// Errors that no fault explains.
    refusals: Vec<String>,
    last_error: Option<String>,
}

/// Differences between the record of the callers and the orders of the agent.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Audit {
    /// Orders that were reported as saved, and that the agent lacks.
    pub(super) missing: Vec<u64>,
    /// Orders that the agent has more than once.
    doubled: Vec<u64>,
    /// Orders whose answer named another position.
    misplaced: Vec<u64>,
    refusals: Vec<String>,
}

impl Callers {
    pub(super) fn start(agent: &'static str, endpoints: &Endpoints) -> Self {
        let shared = Arc::new(Shared {
            agent,
            endpoints: Arc::clone(endpoints),
            record: Mutex::default(),
            is_stopped: AtomicBool::new(false),
        });

        let mut threads = Vec::new();
        for index in 0..=KEYED_CALLERS {
            let shared = Arc::clone(&shared);
            threads.push(thread::spawn(move || shared.run(index)));
        }
        Self { shared, threads }
    }

    pub(super) fn agent(&self) -> &'static str {
        self.shared.agent
    }

    pub(super) fn record(&self) -> Record {
        self.shared.record.lock().unwrap().clone()
    }

    /// Waits for answers to orders that begin after this call.
    pub(super) fn await_answers(&self) {
        let first = self.shared.record.lock().unwrap().next_order;
        await_ok(&format!("{} answers new orders", self.agent()), || {
            let record = self.shared.record.lock().unwrap();
            if record.answered.range(first..).count() > KEYED_CALLERS {
                Ok(())
            } else {
                Err(record.last_error.clone())
            }
        });
    }
}

impl Drop for Callers {
    fn drop(&mut self) {
        self.shared.is_stopped.store(true, Ordering::Relaxed);
        for caller in self.threads.drain(..) {
            let has_panicked = caller.join().is_err();
            assert!(!has_panicked || thread::panicking(), "a caller has panicked");
        }
    }
}

impl Shared {
    fn run(&self, index: usize) {
        while !self.is_stopped.load(Ordering::Relaxed) {
            let mut record = self.record.lock().unwrap();
            let order = record.next_order;
            record.next_order += 1;
            drop(record);

            if index < KEYED_CALLERS {
                let mut computer = index;
                let key = format!("order-{order}");
                while !self.is_stopped.load(Ordering::Relaxed)
                    && !self.attempt(computer, order, Some(&key), KEYED_TIMEOUT)
                {
                    computer += 1;
                    hold(PAUSE);
                }
            } else {
                // Without a key of its own, a caller must not repeat a call that has failed.
                self.attempt(usize::try_from(order).unwrap(), order, None, PATIENT_TIMEOUT);
            }
            hold(PAUSE);
        }
    }

    /// Sends an order through one computer, and returns `true` if the outcome is known.
    fn attempt(&self, computer: usize, order: u64, key: Option<&str>, timeout: Duration) -> bool {
        let endpoints = self.endpoints.lock().unwrap();
        let Some(endpoint) = endpoints[computer % endpoints.len()].clone() else {
            return false;
        };
        drop(endpoints);

        let call = CallAgent {
            timeout_ms: Some(timeout.as_secs() * 1_000),
            key: key.map(str::to_owned),
            retry: true,
            ..agent_call(self.agent, "add", json!({ "order": order }))
        };
        let result = endpoint.request(&call, timeout + REPORT_MARGIN);

        let mut record = self.record.lock().unwrap();
        let error = match result {
            Ok(answer) => {
                record.answered.insert(order, from_json(&answer.value));
                return true;
            }
            Err(error) => error,
        };
        match error.code {
            Some(ErrorCode::Interrupted { unfinished: true, .. }) => {
                record.unfinished.insert(order);
            }
            Some(ErrorCode::AgentError { .. } | ErrorCode::KeyReused { .. }) => {
                record.refusals.push(format!("order {order}: {error}"));
            }
            _ => {
                record.last_error = Some(error.text);
                return false;
            }
        }
        true
    }
}

impl Record {
    /// Compares the record with `orders`, which the agent has listed after the record was taken.
    pub(super) fn audit(self, orders: &[u64]) -> Audit {
        let mut audit = Audit { refusals: self.refusals, ..Audit::default() };

        let mut positions = BTreeMap::new();
        for (position, order) in orders.iter().enumerate() {
            if positions.insert(*order, position).is_some() {
                audit.doubled.push(*order);
            }
        }

        for order in self.answered.keys().chain(&self.unfinished) {
            if !positions.contains_key(order) {
                audit.missing.push(*order);
            }
        }
        for (order, answer) in &self.answered {
            if positions.get(order).is_some_and(|position| position != answer) {
                audit.misplaced.push(*order);
            }
        }
        audit
    }

    pub(super) fn summary(&self) -> String {
        format!("{} answered, {} unfinished", self.answered.len(), self.unfinished.len())
    }
}
