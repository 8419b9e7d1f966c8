//! The [`Guard`] of a node: rules, circuit breakers, bulkheads, and rate limits.
//!
//! Every call to an agent goes through [`Guard::enter`]. The call takes a token from each rate
//! limit that matches, and then passes the agent's *gate*: its circuit breaker, and its bulkhead,
//! which limits concurrent calls. The decisions are made by `covey_cluster_logic`; this module adds
//! the clock, the locks and the waiting.

use std::{
    fmt,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};

use arc_swap::ArcSwap;
use covey_cluster_logic::{
    call_limits::{
        BreakerChange, BreakerPhase, BreakerRule, BreakerState, BulkheadEntry, BulkheadFull,
        BulkheadRule, CallPass, CallResult, GateView, GuardError, GuardView, Limiter, OpenPeriod,
        Quota, QuotaRequest, QuotaState, RateRules, RemoteBreakerChange, TokenGrant,
    },
    settings::Values,
};
use covey_os::{clock::Clock, task::TaskSet};
use covey_types::{Instant, Name, NodeId};
use futures::future::BoxFuture;
use parking_lot::{Mutex, MutexGuard};
use tokio::{
    sync::{Notify, oneshot, watch},
    time::timeout_at,
};

use super::{
    Permit,
    gates::{Gate, Gates},
    permit::BulkheadPosition,
    rates::TakenTokens,
    unpublished::UnpublishedChanges,
};

/// Enforces all of a node's limits on calls; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Guard {
    pub(super) inner: Arc<GuardInner>,
}

/// State that the clones of a guard share.
pub(super) struct GuardInner {
    pub(super) clock: Clock,
    pub(super) rules: ArcSwap<Rules>,
    pub(super) gates: Gates,
    /// Token buckets of the rate limits.
    limiter: Mutex<Limiter>,
    /// Notified whenever a request to the Raft group for tokens has ended.
    pub(super) quota_answered: Notify,
    /// Sequence number of the last rate limit reset that this node has applied.
    pub(super) resets: watch::Sender<u64>,
    /// State changes of circuit breakers that are not yet published as events.
    pub(super) unpublished: UnpublishedChanges,
    pub(super) tokens: Arc<dyn TokenSource>,
    /// Without a Raft majority, tokens can't be granted centrally. A cluster-wide rate limit is
    /// then divided among this many nodes.
    parties: AtomicU32,
    /// Requests for tokens that are in progress.
    pub(super) tasks: TaskSet,
}

/// The configured limits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Rules {
    pub(crate) breaker: BreakerRule,
    pub(crate) bulkhead: BulkheadRule,
    pub(crate) rates: RateRules,
}

/// A call that has passed the circuit breaker, and that runs or is queued in the bulkhead.
struct GateEntry {
    /// The circuit breaker's receipt for the call, to be handed back with the result.
    pass: CallPass,
    /// New state of the circuit breaker, if the call changed it.
    breaker_change: Option<BreakerChange>,
    position: BulkheadPosition,
    /// Signals that a queued call has got a slot; `None` if the call need not wait.
    admission: Option<oneshot::Receiver<()>>,
}

/// Source of tokens for cluster-wide rate limits.
pub(crate) trait TokenSource: Send + Sync {
    /// Requests a token grant; `None` without a majority.
    fn request_tokens(
        &self,
        request: QuotaRequest,
        timeout: Duration,
    ) -> BoxFuture<'_, Option<TokenGrant>>;

    /// Returns the remaining tokens of a rate limit as known to this node; `None` without a Raft
    /// group.
    fn quota_state(&self, key: &str, quota: &Quota) -> Option<QuotaState>;
}

impl From<&Values> for Rules {
    fn from(values: &Values) -> Self {
        Self {
            breaker: BreakerRule {
                failures: values.breaker_failures,
                percent: values.breaker_percent,
                window: values.breaker_window,
                recovery: values.breaker_recovery,
                probes: values.breaker_probes,
                successes: values.breaker_successes,
            },
            bulkhead: BulkheadRule {
                concurrency: values.calls_concurrency,
                queue: values.calls_queue,
                wait: values.calls_queue_wait,
            },
            rates: values.rates.clone(),
        }
    }
}

impl Guard {
    /// Maximum number of gates, and of rate limits, in a view.
    pub(super) const MAX_LISTED: usize = 1_000;

    pub(crate) fn new(me: NodeId, rules: Rules, tokens: Arc<dyn TokenSource>) -> Self {
        let inner = GuardInner {
            clock: Clock::start(),
            rules: ArcSwap::from_pointee(rules),
            gates: Gates::new(me),
            limiter: Mutex::default(),
            quota_answered: Notify::new(),
            resets: watch::Sender::new(0),
            unpublished: UnpublishedChanges::default(),
            tokens,
            parties: AtomicU32::new(1),
            tasks: TaskSet::default(),
        };
        Self { inner: Arc::new(inner) }
    }

    /// Replaces the rules.
    pub(crate) fn set_rules(&self, rules: Rules) {
        let old_rules = self.inner.rules.swap(Arc::new(rules));
        let bulkhead = self.inner.rules.load().bulkhead;

        // A higher limit may have made room for calls that are queued.
        if old_rules.bulkhead != bulkhead {
            for (_, gate) in &self.inner.gates.all() {
                gate.lock().advance(&bulkhead);
            }
        }
    }

    /// Sets the number of nodes that divide a cluster-wide rate limit among themselves while there
    /// is no majority.
    pub(crate) fn set_parties(&self, parties: usize) {
        let parties = u32::try_from(parties).unwrap_or(u32::MAX).max(1);
        self.inner.parties.store(parties, Ordering::Relaxed);
    }

    /// Admits a call by `actor` to `method` of the agent `name`, and waits for a free slot. Returns
    /// the new state of the circuit breaker if the call changed it.
    ///
    /// # Errors
    ///
    /// Names the limit that rejected the call, and the reason.
    pub(crate) async fn enter(
        &self,
        actor: Option<&Name>,
        name: &Name,
        method: &str,
        now: tokio::time::Instant,
        deadline: tokio::time::Instant,
    ) -> Result<(Permit, Option<BreakerChange>), GuardError> {
        let (taken_tokens, now) = if self.inner.rules.load().rates.is_empty() {
            (TakenTokens::default(), self.inner.clock.at(now))
        } else {
            let operation = format!("agent.call:{name}:{method}");
            let taken_tokens = self.take_tokens(actor, &operation, deadline).await?;
            // The call may have waited for a token grant, so read the clock again.
            (taken_tokens, self.now())
        };

        match self.acquire_permit(name, now, deadline).await {
            Ok((mut permit, breaker_change)) => {
                permit.tokens = taken_tokens;
                Ok((permit, breaker_change))
            }
            Err(error) => {
                self.return_tokens(&taken_tokens);
                tracing::debug!(agent = %name, %error, "call refused by a guard");
                Err(error)
            }
        }
    }

    /// Passes the circuit breaker and the bulkhead of `name`, and waits in the bulkhead's queue if
    /// necessary.
    async fn acquire_permit(
        &self,
        name: &Name,
        now: Instant,
        deadline: tokio::time::Instant,
    ) -> Result<(Permit, Option<BreakerChange>), GuardError> {
        let (breaker_rule, bulkhead_rule) = {
            let rules = self.inner.rules.load();
            (rules.breaker, rules.bulkhead)
        };

        let gate = self.inner.gates.open(name, now);
        let GateEntry { pass, breaker_change, position, mut admission } =
            gate.lock().enter(name, now, &breaker_rule, &bulkhead_rule)?;

        // Create the permit before waiting. If the call is cancelled during the wait, dropping the
        // permit removes it from the queue.
        let mut permit = Permit::new(self.clone(), gate, pass, position);

        if let Some(admission) = &mut admission {
            let wait_deadline = deadline.min(tokio::time::Instant::now() + bulkhead_rule.wait);
            let was_admitted = timeout_at(wait_deadline, admission).await.is_ok();
            if let Err(full) = permit.end_wait(was_admitted) {
                let waited = self.now().since(now);
                return Err(bulkhead_error(name, full, &bulkhead_rule, waited));
            }

            // The circuit breaker may have opened during the wait.
            if let Err(open_period) = permit.recheck() {
                return Err(breaker_error(name, open_period, self.now()));
            }
        }

        Ok((permit, breaker_change))
    }

    /// Applies a state change of another node's circuit breaker for `name`.
    pub(crate) fn apply_remote_change(&self, name: &Name, remote_change: RemoteBreakerChange) {
        let rule = self.inner.rules.load().breaker;
        let now = self.now();

        // Only an opened breaker is worth a new gate, because a missing gate counts as closed.
        let gate = match remote_change.change {
            BreakerChange::Opened { .. } if self.inner.gates.has_room(name) => {
                self.inner.gates.open(name, now)
            }
            BreakerChange::Opened { .. } => return,
            BreakerChange::Closed | BreakerChange::Probing { .. } => {
                let Some(gate) = self.inner.gates.get(name) else { return };
                gate
            }
        };

        gate.lock().breaker.apply_remote_change(now, &rule, remote_change);
    }

    /// Closes the circuit breaker of `name` if the agent has moved to another node, because
    /// failures on the old node prove nothing about the new one.
    ///
    /// Returns the state change if this node had opened the circuit breaker.
    pub(crate) fn on_route(
        &self,
        name: &Name,
        old_node: Option<NodeId>,
        new_node: Option<NodeId>,
    ) -> Option<BreakerChange> {
        let gate = self.inner.gates.get(name)?;
        let mut gate = gate.lock();

        // During a move the agent may have no route for a while, so remember where it last was.
        gate.node = old_node.or(gate.node);
        if new_node.is_none() || new_node == gate.node {
            return None;
        }

        let state = gate.breaker.phase(self.now());
        gate.breaker.close();

        match state {
            BreakerState::Open(period) | BreakerState::HalfOpen(period)
                if period.by == self.inner.gates.me =>
            {
                Some(BreakerChange::Closed)
            }
            _ => None,
        }
    }

    /// Closes the circuit breaker of `name`, or all of them for `None`. Returns the agents whose
    /// breakers had been open or half-open.
    pub(crate) fn reset(&self, name: Option<&Name>) -> Vec<Name> {
        let now = self.now();
        let gates = match name {
            Some(name) => {
                let Some(gate) = self.inner.gates.get(name) else {
                    return Vec::new();
                };
                vec![(name.clone(), gate)]
            }
            None => self.inner.gates.all(),
        };

        let mut were_open = Vec::new();
        for (name, gate) in gates {
            let mut gate = gate.lock();
            if gate.breaker.phase(now) != BreakerState::Closed {
                were_open.push(name);
            }
            gate.breaker.close();
        }

        were_open
    }

    /// Returns the current state of all limits, for display.
    pub(crate) fn view(&self) -> GuardView {
        let now = self.now();
        let rules = self.inner.rules.load_full();

        let mut gates = Vec::new();
        for (name, gate) in self.inner.gates.all() {
            if gates.len() == Self::MAX_LISTED {
                break;
            }

            let gate = gate.lock();
            let has_rejected = gate.rejected_by_breaker > 0 || gate.rejected_by_bulkhead > 0;
            if has_rejected || !gate.is_idle(now) {
                gates.push(gate.view(name, now));
            }
        }

        GuardView {
            concurrency: rules.bulkhead.concurrency,
            queue: rules.bulkhead.queue,
            gates,
            rates: self.rates(now, &rules.rates),
        }
    }

    pub(super) fn now(&self) -> Instant {
        self.inner.clock.at(tokio::time::Instant::now())
    }

    pub(super) fn parties(&self) -> u32 {
        self.inner.parties.load(Ordering::Relaxed)
    }

    pub(super) fn limiter(&self) -> MutexGuard<'_, Limiter> {
        self.inner.limiter.lock()
    }
}

impl Gate {
    /// Takes a call through the circuit breaker and into the bulkhead, or counts its rejection.
    fn enter(
        &mut self,
        name: &Name,
        now: Instant,
        breaker_rule: &BreakerRule,
        bulkhead_rule: &BulkheadRule,
    ) -> Result<GateEntry, GuardError> {
        let (pass, breaker_change) = match self.breaker.admit(now, breaker_rule) {
            Ok(admitted) => admitted,
            Err(open_period) => {
                self.rejected_by_breaker += 1;
                return Err(breaker_error(name, open_period, now));
            }
        };

        // The channel is created only if the call has to wait.
        let mut admission = None;
        let entry = self.bulkhead.enter(bulkhead_rule, || {
            let (sender, receiver) = oneshot::channel();
            admission = Some(receiver);
            sender
        });

        let position = match entry {
            Ok(BulkheadEntry::Runs) => BulkheadPosition::Running,
            Ok(BulkheadEntry::Waits(ticket)) => BulkheadPosition::Queued(ticket),
            Err(full) => {
                self.rejected_by_bulkhead += 1;
                // The call won't be made, so hand its pass back without a verdict. A half-open
                // breaker admits only a few probe calls, and this one must not use up a probe.
                self.breaker
                    .record_result(now, breaker_rule, pass, CallResult::Inconclusive);
                return Err(bulkhead_error(name, full, bulkhead_rule, Duration::ZERO));
            }
        };

        Ok(GateEntry { pass, breaker_change, position, admission })
    }

    fn view(&self, name: Name, now: Instant) -> GateView {
        let (succeeded, failed) = self.breaker.counts(now);
        let (running, queued) = self.bulkhead.counts();

        let breaker = match self.breaker.phase(now) {
            BreakerState::Closed => BreakerPhase::Closed,
            BreakerState::Open(OpenPeriod { by, since, until }) => BreakerPhase::Open {
                by,
                elapsed_ms: millis(now.since(since)),
                retry_ms: millis(until.since(now)),
            },
            BreakerState::HalfOpen(OpenPeriod { by, since, .. }) => {
                BreakerPhase::HalfOpen { by, elapsed_ms: millis(now.since(since)) }
            }
        };

        let Self { rejected_by_breaker, rejected_by_bulkhead, .. } = *self;
        GateView {
            name,
            breaker,
            succeeded,
            failed,
            running,
            queued,
            rejected_by_breaker,
            rejected_by_bulkhead,
        }
    }
}

fn breaker_error(name: &Name, open_period: OpenPeriod, now: Instant) -> GuardError {
    GuardError::Breaker {
        name: name.clone(),
        by: open_period.by,
        elapsed_ms: millis(now.since(open_period.since)),
        retry_ms: millis(open_period.until.since(now)),
    }
}

fn bulkhead_error(
    name: &Name,
    full: BulkheadFull,
    rule: &BulkheadRule,
    waited: Duration,
) -> GuardError {
    GuardError::Bulkhead {
        name: name.clone(),
        running: full.running,
        queued: full.queued,
        concurrency: rule.concurrency,
        queue: rule.queue,
        waited_ms: millis(waited),
    }
}

/// Returns `span` in milliseconds, rounded up.
pub(super) fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_micros().div_ceil(1_000)).unwrap_or(u64::MAX)
}

impl fmt::Debug for GuardInner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GuardInner")
            .field("rules", &self.rules.load())
            .finish_non_exhaustive()
    }
}
