//! Permits for admitted calls.
//!
//! A permit owns what a call has taken: its slot or queue position in the agent's bulkhead, its
//! tokens from the rate limits, and its *pass*. The pass is the circuit breaker's receipt for the
//! call, and is handed back with the result. The caller holds the permit for the duration of the
//! call, and then calls `finish`.

use covey_cluster_logic::call_limits::{
    BreakerChange, BulkheadFull, CallPass, CallResult, OpenPeriod, QueueTicket,
};
use covey_types::Instant;

use super::{Guard, gates::SharedGate, rates::TakenTokens};

/// Permit for an admitted call. Dropping it without a result frees the slot, and does not affect
/// the circuit breaker.
#[derive(Debug)]
pub(crate) struct Permit {
    guard: Guard,
    gate: SharedGate,
    /// `None` once the result is reported.
    pass: Option<CallPass>,
    position: BulkheadPosition,
    /// Tokens taken from rate limits for the call.
    pub(super) tokens: TakenTokens,
}

/// Position of a call in its bulkhead.
#[derive(Clone, Copy, Debug)]
pub(super) enum BulkheadPosition {
    Running,
    Queued(QueueTicket),
    /// The call has left the bulkhead.
    None,
}

/// Outcome of an admitted call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Outcome {
    /// Result for the circuit breaker.
    pub(crate) result: CallResult,
    /// Set if the agent may have executed the call; otherwise its tokens are returned.
    pub(crate) ran: bool,
}

impl Permit {
    pub(super) fn new(
        guard: Guard,
        gate: SharedGate,
        pass: CallPass,
        position: BulkheadPosition,
    ) -> Self {
        Self { guard, gate, pass: Some(pass), position, tokens: TakenTokens::default() }
    }

    /// Ends the wait in the queue. `was_admitted` is `false` after a timeout; the call is then
    /// rejected, unless it got a slot in the meantime.
    pub(super) fn end_wait(&mut self, was_admitted: bool) -> Result<(), BulkheadFull> {
        let BulkheadPosition::Queued(ticket) = self.position else {
            return Ok(());
        };

        let mut gate = self.gate.lock();
        if !was_admitted && gate.bulkhead.cancel(ticket) {
            self.position = BulkheadPosition::None;
            gate.rejected_by_bulkhead += 1;
            let (running, queued) = gate.bulkhead.counts();
            return Err(BulkheadFull { running, queued });
        }

        self.position = BulkheadPosition::Running;
        Ok(())
    }

    /// Checks the circuit breaker again after the wait.
    pub(super) fn recheck(&self) -> Result<(), OpenPeriod> {
        let mut gate = self.gate.lock();
        let Some(pass) = self.pass else { return Ok(()) };

        let result = gate.breaker.recheck(pass);
        if result.is_err() {
            gate.rejected_by_breaker += 1;
        }
        result
    }

    /// Reports the outcome of a call that ended at `now`. Returns the new state of the circuit
    /// breaker if the call changed it.
    pub(crate) fn finish(
        mut self,
        outcome: Outcome,
        now: tokio::time::Instant,
    ) -> Option<BreakerChange> {
        if !outcome.ran {
            self.guard.return_tokens(&self.tokens);
        }

        let now = self.guard.inner.clock.at(now);
        self.end(outcome.result, now)
    }

    /// Leaves the bulkhead, and reports `result` to the circuit breaker.
    fn end(&mut self, result: CallResult, now: Instant) -> Option<BreakerChange> {
        let rules = self.guard.inner.rules.load();
        let mut gate = self.gate.lock();

        let holds_slot = match std::mem::replace(&mut self.position, BulkheadPosition::None) {
            BulkheadPosition::Running => true,
            // If the ticket is no longer queued, the call got a slot just as it gave up.
            BulkheadPosition::Queued(ticket) => !gate.bulkhead.cancel(ticket),
            BulkheadPosition::None => false,
        };
        if holds_slot {
            gate.bulkhead.leave();
            gate.advance(&rules.bulkhead);
        }

        let pass = self.pass.take()?;
        gate.breaker.record_result(now, &rules.breaker, pass, result)
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        if self.pass.is_some() {
            // An abandoned call does not affect the circuit breaker.
            self.end(CallResult::Inconclusive, self.guard.now());
        }
    }
}
