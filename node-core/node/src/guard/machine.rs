//! The [`Guard`] of a node: rules, circuit breakers, bulkheads, and rate limits.

use std::{
    fmt,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};

use arc_swap::ArcSwap;
use covey_os::{clock::Clock, task::TaskSet};
use covey_state::{
    guard::{
        self, BreakerChange, BreakerPhase, BreakerRule, BreakerState, BulkheadEntry, BulkheadFull,
        BulkheadRule, GateView, GuardError, GuardView, Limiter, OpenPeriod, Quota, QuotaRequest,
        QuotaState, RateRules, RemoteBreakerChange, TokenGrant,
    },
    settings::Values,
};
use covey_types::{Instant, Name, NodeId};
use futures::future::BoxFuture;
use parking_lot::{Mutex, MutexGuard};
use tokio::{
    sync::{Notify, oneshot, watch},
    time::timeout_at,
};

use super::{
    Permit,
    gates::{Gate, Gates, SharedGate},
    permit::BulkheadPlace,
    rates::TakenTokens,
    unpublished::UnpublishedChanges,
};

/// Guards of one node; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Guard(pub(super) Arc<GuardInner>);

pub(super) struct GuardInner {
    pub(super) clock: Clock,
    pub(super) rules: ArcSwap<Rules>,
    pub(super) gates: Gates,
    limiter: Mutex<Limiter>,
    /// Notified at the end of each quota request.
    pub(super) quota_answered: Notify,
    /// Number of the last rate limit reset that this node has applied.
    pub(super) resets: watch::Sender<u64>,
    /// State changes of circuit breakers that are not yet published as events.
    pub(super) unpublished: UnpublishedChanges,
    pub(super) tokens: Arc<dyn TokenSource>,
    /// Number of nodes that share a cluster-wide rate limit without a majority.
    parties: AtomicU32,
    /// Quota requests in progress.
    pub(super) tasks: TaskSet,
}

/// Rules for all guards of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Rules {
    pub(crate) breaker: BreakerRule,
    pub(crate) bulkhead: BulkheadRule,
    pub(crate) rates: RateRules,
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
    /// Maximum number of listed entries of each kind.
    pub(super) const MAX_LISTED: usize = 1_000;

    pub(crate) fn new(me: NodeId, rules: Rules, draws: Arc<dyn TokenSource>) -> Self {
        Self(Arc::new(GuardInner {
            clock: Clock::start(),
            rules: ArcSwap::from_pointee(rules),
            gates: Gates::new(me),
            limiter: Mutex::default(),
            quota_answered: Notify::new(),
            resets: watch::Sender::new(0),
            unpublished: UnpublishedChanges::default(),
            tokens: draws,
            parties: AtomicU32::new(1),
            tasks: TaskSet::default(),
        }))
    }

    /// Replaces the rules.
    pub(crate) fn set_rules(&self, rules: Rules) {
        let before = self.0.rules.swap(Arc::new(rules));
        let bulkhead = self.0.rules.load().bulkhead;
        if before.bulkhead != bulkhead {
            self.0.gates.all().iter().for_each(|(_, gate)| gate.lock().advance(&bulkhead));
        }
    }

    /// Sets the number of nodes that share a cluster-wide rate limit without a majority.
    pub(crate) fn set_parties(&self, parties: usize) {
        let parties = u32::try_from(parties).unwrap_or(u32::MAX).max(1);
        self.0.parties.store(parties, Ordering::Relaxed);
    }

    /// Admits a call by `actor` to `method` of the agent `name`, and waits for a free slot. Returns
    /// the new state of the circuit breaker if the call changed it.
    ///
    /// # Errors
    ///
    /// Names the guard that rejected the call, and the reason.
    pub(crate) async fn enter(
        &self,
        actor: Option<&Name>,
        name: &Name,
        method: &str,
        now: tokio::time::Instant,
        deadline: tokio::time::Instant,
    ) -> Result<(Permit, Option<BreakerChange>), GuardError> {
        let (taken, now) = if self.0.rules.load().rates.is_empty() {
            (TakenTokens::default(), self.0.clock.at(now))
        } else {
            let taken =
                self.take_tokens(actor, &format!("agent.call:{name}:{method}"), deadline).await?;
            (taken, self.now())
        };
        let result = self.acquire_permit(name, now, deadline).await;
        match result {
            Ok((mut permit, turn)) => {
                permit.tokens = taken;
                Ok((permit, turn))
            }
            Err(error) => {
                self.return_tokens(&taken);
                tracing::debug!(agent = %name, %error, "call refused by a guard");
                Err(error)
            }
        }
    }

    async fn acquire_permit(
        &self,
        name: &Name,
        now: Instant,
        deadline: tokio::time::Instant,
    ) -> Result<(Permit, Option<BreakerChange>), GuardError> {
        let (breaker, rule) = {
            let rules = self.0.rules.load();
            (rules.breaker, rules.bulkhead)
        };
        let shared = self.0.gates.open(name, now);
        let mut waits = None;
        let (place, turn, pass) = {
            let mut gate = shared.lock();
            let (pass, turn) = gate.breaker.admit(now, &breaker).map_err(|opened| {
                gate.rejected_by_breaker += 1;
                broken(name, opened, now)
            })?;
            let wait = || {
                let (sender, reply) = oneshot::channel();
                waits = Some(reply);
                sender
            };
            match gate.bulkhead.enter(&rule, wait) {
                Ok(BulkheadEntry::Runs) => (BulkheadPlace::Runs, turn, pass),
                Ok(BulkheadEntry::Waits(ticket)) => (BulkheadPlace::Waits(ticket), turn, pass),
                Err(full) => {
                    gate.rejected_by_bulkhead += 1;
                    // The call was not made, so the next probe starts the trial.
                    gate.breaker.record_result(now, &breaker, (pass, guard::CallResult::Nothing));
                    return Err(bulkhead_error(name, full, &rule, Duration::ZERO));
                }
            }
        };
        let mut permit = Permit::new(self.clone(), shared, pass, place);
        if let Some(waits) = &mut waits {
            let until = deadline.min(tokio::time::Instant::now() + rule.wait);
            let came = timeout_at(until, waits).await.is_ok();
            permit
                .end_wait(came)
                .map_err(|full| bulkhead_error(name, full, &rule, self.now().since(now)))?;
            permit.recheck().map_err(|opened| broken(name, opened, self.now()))?;
        }
        Ok((permit, turn))
    }

    /// Applies a state change of another node's circuit breaker for `name`.
    pub(crate) fn apply_remote_change(&self, name: &Name, heard: RemoteBreakerChange) {
        let rule = self.0.rules.load().breaker;
        let now = self.now();
        let gate = match heard.turn {
            BreakerChange::Opened { .. } if self.0.gates.has_room(name) => {
                self.0.gates.open(name, now)
            }
            BreakerChange::Opened { .. } => return,
            BreakerChange::Closed | BreakerChange::Probing { .. } => {
                let Some(gate) = self.0.gates.get(name) else { return };
                gate
            }
        };
        gate.lock().breaker.apply_remote_change(now, &rule, heard);
    }

    /// Handles a change of the node that runs `name`: the failures on one node prove nothing about the
    /// agent on another. Returns the state change if this node had opened the circuit breaker.
    pub(crate) fn on_route(
        &self,
        name: &Name,
        before: Option<NodeId>,
        after: Option<NodeId>,
    ) -> Option<BreakerChange> {
        let gate = self.0.gates.get(name)?;
        let mut gate = gate.lock();
        gate.node = before.or(gate.node);
        if after.is_none() || after == gate.node {
            return None;
        }
        let state = gate.breaker.phase(self.now());
        gate.breaker.close();
        let (BreakerState::Open(opened) | BreakerState::HalfOpen(opened)) = state else {
            return None;
        };
        (opened.by == self.0.gates.me).then_some(BreakerChange::Closed)
    }

    /// Closes the circuit breaker of `name`, or all of them. Returns the names whose breaker was
    /// not closed.
    pub(crate) fn reset(&self, name: Option<&Name>) -> Vec<Name> {
        let now = self.now();
        let gates = match name {
            Some(name) => {
                self.0.gates.get(name).map(|gate| (name.clone(), gate)).into_iter().collect()
            }
            None => self.0.gates.all(),
        };
        let close = |(name, gate): (Name, SharedGate)| {
            let breaker = &mut gate.lock().breaker;
            let was_open = breaker.phase(now) != BreakerState::Closed;
            breaker.close();
            was_open.then_some(name)
        };
        gates.into_iter().filter_map(close).collect()
    }

    /// Returns the current state of all guards.
    pub(crate) fn view(&self) -> GuardView {
        let now = self.now();
        let rules = self.0.rules.load_full();
        let gates = self.0.gates.all().into_iter().filter_map(|(name, gate)| {
            let gate = gate.lock();
            let idle = gate.breaker.is_idle(now) && gate.bulkhead.counts() == (0, 0);
            (!idle || gate.rejected_by_breaker > 0 || gate.rejected_by_bulkhead > 0)
                .then(|| gate.view(name, now))
        });
        GuardView {
            concurrency: rules.bulkhead.concurrency,
            queue: rules.bulkhead.queue,
            gates: gates.take(Self::MAX_LISTED).collect(),
            rates: self.rates(now, &rules.rates),
        }
    }

    pub(super) fn now(&self) -> Instant {
        self.0.clock.at(tokio::time::Instant::now())
    }

    pub(super) fn parties(&self) -> u32 {
        self.0.parties.load(Ordering::Relaxed)
    }

    pub(super) fn limiter(&self) -> MutexGuard<'_, Limiter> {
        self.0.limiter.lock()
    }
}

impl Gate {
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

fn broken(name: &Name, opened: OpenPeriod, now: Instant) -> GuardError {
    GuardError::Breaker {
        name: name.clone(),
        by: opened.by,
        elapsed_ms: millis(now.since(opened.since)),
        retry_ms: millis(opened.until.since(now)),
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

pub(super) fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_micros().div_ceil(1_000)).unwrap_or(u64::MAX)
}

impl fmt::Debug for GuardInner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Guard").field("rules", &self.rules.load()).finish_non_exhaustive()
    }
}
