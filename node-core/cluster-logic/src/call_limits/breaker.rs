//! Circuit breaker for the calls of one agent.
//!
//! A *closed* breaker admits calls and counts their results. After too many failures it *opens*,
//! and refuses all calls for a recovery time. It is then *half-open*: it admits a few calls as
//! *probes*, and closes or reopens depending on their results. Every calling node has its own
//! breaker for an agent, and the nodes tell each other about state changes.

use std::time::Duration;

use covey_types::{ids::NodeId, time::Instant};
use serde::{Deserialize, Serialize};

use crate::call_limits::window::CallWindow;

/// Thresholds and recovery of a circuit breaker (Nygard, *Release It!*, 2007).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BreakerRule {
    /// Minimum number of failures in the window that opens the breaker; zero disables it.
    pub failures: u32,
    /// Minimum failure rate that opens the breaker, in percent.
    pub percent: u32,
    /// Length of the sliding window.
    pub window: Duration,
    /// Time in the open state before the first probe.
    pub recovery: Duration,
    /// Maximum number of concurrent probes.
    pub probes: u32,
    /// Number of successful probes that closes the breaker.
    pub successes: u32,
}

/// Circuit breaker of one agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Breaker {
    /// Node that owns this breaker.
    me: NodeId,
    state: State,
    /// Recent results of calls, counted while the breaker is closed.
    window: CallWindow,
    /// Number of the latest half-open phase. Probes carry it, so that a late result from an earlier
    /// phase is ignored.
    trial: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Closed,
    Open(OpenPeriod),
    /// Half-open: probes decide the next state.
    HalfOpen {
        opened: OpenPeriod,
        /// Number of probes in flight.
        probing: u32,
        /// Number of successful probes.
        passed: u32,
    },
}

/// Origin and duration of an open state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenPeriod {
    /// Node whose failed calls opened the breaker.
    pub by: NodeId,
    pub since: Instant,
    /// Time of the first probe.
    pub until: Instant,
}

/// State of a breaker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BreakerState {
    /// Admits calls.
    Closed,
    /// Refuses calls.
    Open(OpenPeriod),
    /// Admits probes.
    HalfOpen(OpenPeriod),
}

/// Admitted call; the caller must report its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallPass {
    /// Regular call.
    Regular,
    /// Probe of a half-open breaker.
    Probe { trial: u64 },
}

/// Result of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallResult {
    /// The agent succeeded, or reported a mistake of the caller.
    Succeeded,
    /// The agent failed.
    Failed,
    /// No evidence about the agent: the call did not arrive, or was abandoned.
    Inconclusive,
}

/// State change of a breaker. Nodes publish state changes, so a failure need not be detected by
/// every node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BreakerChange {
    /// The breaker opened.
    Opened {
        /// Recovery time in milliseconds.
        lasts_ms: u32,
    },
    /// This node sends probes on behalf of all nodes.
    Probing {
        /// Maximum duration in milliseconds.
        lasts_ms: u32,
    },
    /// The agent has recovered.
    Closed,
}

/// State change of another node's breaker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RemoteBreakerChange {
    pub from: NodeId,
    pub change: BreakerChange,
}

impl Breaker {
    /// Creates a closed breaker for the node `me`.
    #[must_use]
    pub fn new(me: NodeId) -> Self {
        Self { me, state: State::Closed, window: CallWindow::default(), trial: 0 }
    }

    /// Admits or refuses a call, and returns the state change, if any.
    ///
    /// # Errors
    ///
    /// [`OpenPeriod`] if the breaker is open.
    pub fn admit(
        &mut self,
        now: Instant,
        rule: &BreakerRule,
    ) -> Result<(CallPass, Option<BreakerChange>), OpenPeriod> {
        // A threshold of zero disables the breaker. It may have been set while the breaker was
        // open.
        if rule.failures == 0 {
            self.state = State::Closed;
        }

        match &mut self.state {
            State::Closed => Ok((CallPass::Regular, None)),
            State::Open(opened) if now < opened.until => Err(*opened),
            State::Open(opened) => {
                // The recovery time is over, and this call becomes the first probe.
                let opened = *opened;
                self.trial += 1;
                self.state = State::HalfOpen { opened, probing: 1, passed: 0 };

                let change = BreakerChange::Probing { lasts_ms: millis(rule.recovery) };
                Ok((CallPass::Probe { trial: self.trial }, Some(change)))
            }
            State::HalfOpen { opened, probing, .. } => {
                if *probing >= rule.probes {
                    return Err(*opened);
                }

                *probing += 1;
                Ok((CallPass::Probe { trial: self.trial }, None))
            }
        }
    }

    /// Checks an admitted call again after a wait, during which the breaker may have opened.
    ///
    /// # Errors
    ///
    /// [`OpenPeriod`] if the breaker is open.
    pub fn recheck(&self, pass: CallPass) -> Result<(), OpenPeriod> {
        match self.state {
            State::Open(opened) | State::HalfOpen { opened, .. } if pass == CallPass::Regular => {
                Err(opened)
            }
            _ => Ok(()),
        }
    }

    /// Records the result of an admitted call, and returns the state change, if any.
    pub fn record_result(
        &mut self,
        now: Instant,
        rule: &BreakerRule,
        pass: CallPass,
        result: CallResult,
    ) -> Option<BreakerChange> {
        match (self.state, pass) {
            (State::Closed, CallPass::Regular) => self.record_regular_call(now, rule, result),
            (State::HalfOpen { opened, probing, passed }, CallPass::Probe { trial })
                if trial == self.trial =>
            {
                let passed = match result {
                    CallResult::Failed => return Some(self.open(now, rule)),
                    CallResult::Succeeded => passed + 1,
                    CallResult::Inconclusive => passed,
                };
                if result == CallResult::Succeeded && passed >= rule.successes {
                    self.close();
                    return Some(BreakerChange::Closed);
                }

                self.state = State::HalfOpen { opened, probing: probing.saturating_sub(1), passed };
                None
            }
            // A call that was admitted before the last state change says nothing new.
            _ => None,
        }
    }

    /// Counts the result of a regular call, and opens the breaker if both thresholds are reached.
    fn record_regular_call(
        &mut self,
        now: Instant,
        rule: &BreakerRule,
        result: CallResult,
    ) -> Option<BreakerChange> {
        if rule.failures == 0 || result == CallResult::Inconclusive {
            return None;
        }

        let failed = result == CallResult::Failed;
        self.window.add(now, rule.window, failed);
        if !failed {
            return None;
        }

        let (successes, failures) = self.window.count(now);
        let total = u64::from(successes) + u64::from(failures);
        let is_rate_reached =
            u64::from(failures) * 100 >= total.saturating_mul(u64::from(rule.percent));
        if failures < rule.failures || !is_rate_reached {
            return None;
        }

        Some(self.open(now, rule))
    }

    /// Applies a state change from another node.
    pub fn apply_remote_change(
        &mut self,
        now: Instant,
        rule: &BreakerRule,
        remote_change: RemoteBreakerChange,
    ) {
        if rule.failures == 0 {
            return;
        }

        let RemoteBreakerChange { from: by, change } = remote_change;
        match (change, self.state) {
            (BreakerChange::Closed, _) => self.close(),
            (BreakerChange::Opened { lasts_ms }, State::Closed | State::HalfOpen { .. }) => {
                let until = now + remote_recovery_time(lasts_ms);
                self.state = State::Open(OpenPeriod { by, since: now, until });
            }
            (
                BreakerChange::Opened { lasts_ms } | BreakerChange::Probing { lasts_ms },
                State::Open(OpenPeriod { since, until, .. }),
            ) => {
                // Another node can extend the open period, but never shorten it.
                let until = until.max(now + remote_recovery_time(lasts_ms));
                self.state = State::Open(OpenPeriod { by, since, until });
            }
            // We keep our state. If we are half-open, both nodes began to probe before either heard
            // from the other, which is harmless.
            (BreakerChange::Probing { .. }, State::Closed | State::HalfOpen { .. }) => {}
        }
    }

    /// Closes the breaker, and forgets the results of earlier calls.
    pub fn close(&mut self) {
        self.state = State::Closed;
        self.window = CallWindow::default();
    }

    /// Returns the state at `now`.
    #[must_use]
    pub fn phase(&self, now: Instant) -> BreakerState {
        match self.state {
            State::Closed => BreakerState::Closed,
            State::Open(opened) if now < opened.until => BreakerState::Open(opened),
            State::Open(opened) | State::HalfOpen { opened, .. } => BreakerState::HalfOpen(opened),
        }
    }

    /// Returns `true` if the breaker holds no recent information.
    #[must_use]
    pub fn is_idle(&self, now: Instant) -> bool {
        match self.state {
            State::Closed => self.window.count(now) == (0, 0),
            State::Open(opened) | State::HalfOpen { opened, .. } => {
                now > opened.until + MAX_RECOVERY
            }
        }
    }

    /// Returns the successful and failed calls in the window that ends at `now`.
    #[must_use]
    pub fn counts(&self, now: Instant) -> (u32, u32) {
        self.window.count(now)
    }

    fn open(&mut self, now: Instant, rule: &BreakerRule) -> BreakerChange {
        let opened = OpenPeriod { by: self.me, since: now, until: now + rule.recovery };
        self.state = State::Open(opened);
        self.window = CallWindow::default();

        BreakerChange::Opened { lasts_ms: millis(rule.recovery) }
    }
}

/// Factor by which other nodes extend the recovery time, so that the node that opened the breaker
/// probes first.
const REMOTE_RECOVERY_FACTOR: f64 = 1.5;

/// Upper bound on the recovery time that we accept from another node. A breaker that has not
/// closed this long after its recovery time also counts as idle.
const MAX_RECOVERY: Duration = Duration::from_hours(1);

/// Returns the time for which this breaker stays open if another node reports `lasts_ms`.
fn remote_recovery_time(lasts_ms: u32) -> Duration {
    let reported = Duration::from_millis(lasts_ms.into());
    reported.min(MAX_RECOVERY).mul_f64(REMOTE_RECOVERY_FACTOR)
}

fn millis(span: Duration) -> u32 {
    u32::try_from(span.as_millis()).unwrap_or(u32::MAX)
}
