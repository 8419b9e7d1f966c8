//! Enforcement of rate limits.
//!
//! Each rule has either one token bucket for all callers, or one for each named caller (*actor*).
//! An operation needs a token from every rule that matches it. If one rule refuses, the other
//! tokens are put back. For a cluster-wide rule, the node gets its tokens from the Raft group in
//! short-lived batches (*grants*), so that most calls need no round trip.

use covey_cluster_logic::call_limits::{
    CallerCounters, GuardError, Limiter, QuotaRequest, RateLimited, RateReset, RateRule, RateRules,
    RateScope, RateSharing, RateView, Shortage, TokenDecision, TokenDraw, rate_key,
};
use covey_types::{Instant, Name};
use tokio::time::timeout_at;

use super::{Guard, machine::millis};

/// Tokens that a call has taken, so that they can be returned if the call does not run.
#[derive(Debug, Default)]
pub(super) struct TakenTokens {
    tokens: Vec<TakenToken>,
}

/// Identifies the bucket from which a token was taken.
#[derive(Debug)]
struct TakenToken {
    rule: RateRule,
    /// `None` if all actors share the bucket.
    actor: Option<Name>,
}

/// Name under which requests without an actor are counted.
const ANONYMOUS_ACTOR: &str = "operator";

impl Guard {
    /// Applies all rate limits for `operation` by `actor`.
    ///
    /// # Errors
    ///
    /// [`GuardError::Rate`]; no tokens are taken in that case.
    pub(crate) async fn admit(
        &self,
        actor: Option<&Name>,
        operation: &str,
    ) -> Result<(), GuardError> {
        if self.inner.rules.load().rates.is_empty() {
            return Ok(());
        }

        // A request for a grant times out after `TOKEN_GRANT_TTL`, so this leaves it enough time.
        let deadline = tokio::time::Instant::now() + 2 * Limiter::TOKEN_GRANT_TTL;
        self.take_tokens(actor, operation, deadline).await?;
        Ok(())
    }

    /// Takes a token from each rule that matches `operation`. If a rule refuses, the tokens of the
    /// earlier rules are returned.
    pub(super) async fn take_tokens(
        &self,
        actor: Option<&Name>,
        operation: &str,
        deadline: tokio::time::Instant,
    ) -> Result<TakenTokens, GuardError> {
        let rules = self.inner.rules.load_full();
        let actor = actor.cloned().or_else(|| Name::new(ANONYMOUS_ACTOR).ok());

        let mut taken_tokens = TakenTokens::default();
        for rule in rules.rates.matching(operation) {
            let bucket_actor = if rule.share == RateSharing::Each {
                actor.as_ref()
            } else {
                None
            };

            if let Err(limited) = self.take_token(rule, bucket_actor, deadline).await {
                self.return_tokens(&taken_tokens);

                let error = GuardError::Rate {
                    actor: actor.as_ref().map_or(ANONYMOUS_ACTOR, Name::as_str).to_owned(),
                    operation: rule.operation.clone(),
                    retry_ms: millis(limited.retry),
                    shortage: limited.shortage,
                };
                tracing::debug!(refused = %error, "call refused by a rate limit");
                return Err(error);
            }

            let token = TakenToken { rule: rule.clone(), actor: bucket_actor.cloned() };
            taken_tokens.tokens.push(token);
        }

        Ok(taken_tokens)
    }

    /// Takes one token from `rule`, and waits for a grant until `deadline` if necessary.
    async fn take_token(
        &self,
        rule: &RateRule,
        actor: Option<&Name>,
        deadline: tokio::time::Instant,
    ) -> Result<(), RateLimited> {
        loop {
            let mut quota_response = std::pin::pin!(self.inner.quota_answered.notified());
            // Subscribe before checking the bucket, or we could miss a grant arriving in between.
            quota_response.as_mut().enable();

            let now = self.now();
            let decision = self.limiter().take(now, rule, actor, self.parties());
            match decision {
                TokenDecision::Passed => return Ok(()),
                TokenDecision::Limited(limited) => return Err(limited),
                TokenDecision::Draw(draw) => self.request_tokens(now, rule, actor, draw),
                // Another call has already requested a grant.
                TokenDecision::Wait => {}
            }

            if timeout_at(deadline, quota_response).await.is_err() {
                let shortage = Shortage::Majority;
                return Err(RateLimited { retry: Limiter::TOKEN_GRANT_TTL, shortage });
            }
        }
    }

    /// Requests a token grant in a separate task. The call that triggered the request may be
    /// cancelled, but other calls may still be waiting for the same grant.
    fn request_tokens(
        &self,
        requested_at: Instant,
        rule: &RateRule,
        actor: Option<&Name>,
        draw: TokenDraw,
    ) {
        let guard = self.clone();
        let rule = rule.clone();
        let actor = actor.cloned();

        self.inner.tasks.spawn(async move {
            let key = rate_key(&rule.operation, actor.as_ref());
            // The Raft leader fills in `clock`.
            let request = QuotaRequest { key, quota: rule.quota, want: draw.want, clock: 0 };
            let grant = guard
                .inner
                .tokens
                .request_tokens(request, Limiter::TOKEN_GRANT_TTL)
                .await;

            guard
                .limiter()
                .on_grant(guard.now(), requested_at, &rule, actor.as_ref(), grant);
            guard.inner.quota_answered.notify_waiters();
        });
    }

    /// Returns `true` if a rule names exactly this operation.
    pub(crate) fn has_rate(&self, operation: &str) -> bool {
        self.inner
            .rules
            .load()
            .rates
            .iter()
            .any(|rule| rule.operation == operation)
    }

    /// Applies rate limit resets from the Raft log. `number` is the sequence number of the last.
    pub(crate) fn reset_rates(&self, resets: &[RateReset], number: u64) {
        let mut limiter = self.limiter();
        for reset in resets {
            limiter.reset(reset);
        }
        drop(limiter);

        self.inner.resets.send_replace(number);
    }

    /// Waits until this node has applied reset `number`.
    pub(crate) async fn wait_for_reset(&self, number: u64) {
        let mut resets = self.inner.resets.subscribe();
        // Cannot fail: the guard outlives the wait.
        let _ = resets.wait_for(|applied_number| *applied_number >= number).await;
    }

    /// Puts back the tokens of a call that did not run.
    pub(super) fn return_tokens(&self, taken_tokens: &TakenTokens) {
        if taken_tokens.tokens.is_empty() {
            return;
        }

        let now = self.now();
        let mut limiter = self.limiter();
        for TakenToken { rule, actor } in &taken_tokens.tokens {
            limiter.return_tokens(now, rule, actor.as_ref());
        }
    }

    /// Returns a view of each bucket of each rule.
    pub(super) fn rates(&self, now: Instant, rules: &RateRules) -> Vec<RateView> {
        let limiter = self.limiter();
        let mut views = Vec::new();

        for rule in rules.iter() {
            let count_before = views.len();
            for (actor, counters) in limiter.counters(now, rule) {
                views.push(self.rate_view(rule, actor, Some(counters)));
            }

            // A rule that has no bucket yet is listed all the same.
            if views.len() == count_before {
                let (no_actor, no_counters) = (None, None);
                views.push(self.rate_view(rule, no_actor, no_counters));
            }
        }

        views.truncate(Self::MAX_LISTED);
        views
    }

    fn rate_view(
        &self,
        rule: &RateRule,
        actor: Option<&Name>,
        counters: Option<CallerCounters>,
    ) -> RateView {
        let cluster_quota = match rule.scope {
            RateScope::Node => None,
            RateScope::Cluster(_) => {
                let key = rate_key(&rule.operation, actor);
                self.inner.tokens.quota_state(&key, &rule.quota)
            }
        };

        // A local bucket that nobody has used is full.
        let is_full = counters.is_none() && rule.scope == RateScope::Node;
        let counters = counters.unwrap_or_default();
        let remaining = if is_full { rule.quota.burst } else { counters.remaining };
        let full_in = cluster_quota.map_or(counters.full_in, |quota| quota.full_in);

        RateView {
            rule: rule.to_string(),
            operation: rule.operation.clone(),
            scope: rule.scope,
            share: rule.share,
            actor: actor.cloned(),
            burst: rule.quota.burst,
            remaining,
            cluster_remaining: cluster_quota.map(|quota| quota.remaining),
            next_ms: millis(counters.next),
            full_ms: millis(full_in),
            admitted: counters.passed,
            rejected: counters.refused,
            no_majority: counters.no_majority,
        }
    }
}
