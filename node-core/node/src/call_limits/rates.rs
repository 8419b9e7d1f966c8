//! Enforcement of rate limits.

use covey_cluster_logic::call_limits::{
    CallerCounters, GuardError, Limiter, QuotaRequest, RateLimited, RateReset, RateRule, RateRules,
    RateScope, RateSharing, RateView, Shortage, TokenDecision, TokenDraw, rate_key,
};
use covey_types::{Instant, Name};
use tokio::time::timeout_at;

use super::{Guard, machine::millis};

/// Tokens taken from rate limits: each rule, with the actor if counted per actor.
#[derive(Debug, Default)]
pub(super) struct TakenTokens(Vec<(RateRule, Option<Name>)>);

/// Actor of requests without one.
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
        if self.0.rules.load().rates.is_empty() {
            return Ok(());
        }
        // A quota request ends within the lifetime of a grant.
        let deadline = tokio::time::Instant::now() + 2 * Limiter::TOKEN_GRANT_TTL;
        self.take_tokens(actor, operation, deadline).await.map(drop)
    }

    pub(super) async fn take_tokens(
        &self,
        actor: Option<&Name>,
        operation: &str,
        deadline: tokio::time::Instant,
    ) -> Result<TakenTokens, GuardError> {
        let rules = self.0.rules.load_full();
        let actor = actor.cloned().or_else(|| Name::new(ANONYMOUS_ACTOR).ok());
        let mut taken_tokens = TakenTokens::default();
        for rule in rules.rates.matching(operation) {
            let bucket_actor = actor.clone().filter(|_| rule.share == RateSharing::Each);
            match self.take_one(rule, bucket_actor.as_ref(), deadline).await {
                Ok(()) => taken_tokens.0.push((rule.clone(), bucket_actor)),
                Err(RateLimited { retry, shortage }) => {
                    self.return_tokens(&taken_tokens);
                    let operation = rule.operation.clone();
                    let actor =
                        actor.map_or_else(|| ANONYMOUS_ACTOR.to_owned(), |actor| actor.to_string());
                    let retry_ms = millis(retry);
                    let error = GuardError::Rate { actor, operation, retry_ms, shortage };
                    tracing::debug!(refused = %error, "call refused by a rate limit");
                    return Err(error);
                }
            }
        }
        Ok(taken_tokens)
    }

    async fn take_one(
        &self,
        rule: &RateRule,
        actor: Option<&Name>,
        deadline: tokio::time::Instant,
    ) -> Result<(), RateLimited> {
        loop {
            let mut quota_response = std::pin::pin!(self.0.quota_answered.notified());
            // Registers before the check, so that no completed request is missed.
            quota_response.as_mut().enable();
            let now = self.now();
            let decision = self.limiter().take(now, rule, actor, self.parties());
            match decision {
                TokenDecision::Passed => return Ok(()),
                TokenDecision::Limited(limited) => return Err(limited),
                TokenDecision::Draw(draw) => self.request_tokens(now, rule, actor, draw),
                TokenDecision::Wait => {}
            }
            if timeout_at(deadline, quota_response).await.is_err() {
                let shortage = Shortage::Majority;
                return Err(RateLimited { retry: Limiter::TOKEN_GRANT_TTL, shortage });
            }
        }
    }

    /// Requests a token grant in a separate task, since the requester may give up while others
    /// wait.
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
        self.0.tasks.spawn(async move {
            let key = rate_key(&rule.operation, actor.as_ref());
            let quota = rule.quota;
            let request = QuotaRequest { key, quota, want: draw.want, clock: 0 };
            let grant = guard.0.tokens.request_tokens(request, Limiter::TOKEN_GRANT_TTL).await;
            guard.limiter().on_grant(guard.now(), requested_at, &rule, actor.as_ref(), grant);
            guard.0.quota_answered.notify_waiters();
        });
    }

    /// Returns `true` if a rule names exactly this operation.
    pub(crate) fn has_rate(&self, operation: &str) -> bool {
        self.0.rules.load().rates.iter().any(|rule| rule.operation == operation)
    }

    /// Applies resets of rate limits from the log, up to reset `number`.
    pub(crate) fn reset_rates(&self, resets: &[RateReset], number: u64) {
        {
            let mut limiter = self.limiter();
            resets.iter().for_each(|reset| limiter.reset(reset));
        }
        self.0.resets.send_replace(number);
    }

    /// Waits until this node has applied reset `number`.
    pub(crate) async fn wait_for_reset(&self, number: u64) {
        let mut resets = self.0.resets.subscribe();
        // Cannot fail: the guard outlives the wait.
        drop(resets.wait_for(|applied_number| *applied_number >= number).await);
    }

    pub(super) fn return_tokens(&self, taken_tokens: &TakenTokens) {
        if taken_tokens.0.is_empty() {
            return;
        }
        let now = self.now();
        let mut limiter = self.limiter();
        for (rule, actor) in &taken_tokens.0 {
            limiter.return_tokens(now, rule, actor.as_ref());
        }
    }

    pub(super) fn rates(&self, now: Instant, rules: &RateRules) -> Vec<RateView> {
        let limiter = self.limiter();
        let mut views = Vec::new();
        for rule in rules.iter() {
            let count_before = views.len();
            for (actor, counters) in limiter.counters(now, rule) {
                views.push(self.rate_view(rule, actor, Some(counters)));
            }
            if views.len() == count_before {
                views.push(self.rate_view(rule, None, None));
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
        let key = || rate_key(&rule.operation, actor);
        let cluster_quota = match rule.scope {
            RateScope::Node => None,
            RateScope::Cluster(_) => self.0.tokens.quota_state(&key(), &rule.quota),
        };
        let has_counters = counters.is_some();
        let counters = counters.unwrap_or_default();
        RateView {
            rule: rule.to_string(),
            operation: rule.operation.clone(),
            scope: rule.scope,
            share: rule.share,
            actor: actor.cloned(),
            burst: rule.quota.burst,
            remaining: if has_counters || rule.scope != RateScope::Node {
                counters.remaining
            } else {
                rule.quota.burst
            },
            cluster_remaining: cluster_quota.map(|cluster_quota| cluster_quota.remaining),
            next_ms: millis(counters.next),
            full_ms: millis(
                cluster_quota.map_or(counters.full_in, |cluster_quota| cluster_quota.full_in),
            ),
            admitted: counters.passed,
            rejected: counters.refused,
            no_majority: counters.no_majority,
        }
    }
}
