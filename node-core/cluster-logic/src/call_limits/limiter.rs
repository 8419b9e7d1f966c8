//! Rate limiter of one node.
//!
//! A *node rate* is simply a local token bucket. The bucket of a *cluster rate* is replicated by
//! Raft, and a round of consensus for every call would be too slow. The limiter therefore draws
//! tokens in batches that grow with the demand, and spends them locally until they expire. It sends
//! no requests itself: [`TokenDecision::Draw`] asks its caller to do so.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{ids::Name, time::Instant};

use crate::call_limits::{
    Bucket, NoMajorityPolicy, Quota, RateLimited, RateReset, RateRule, RateScope, Shortage,
    TokenGrant,
};

/// Rate limiter of one node, with a count per rule and caller.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Limiter {
    counts: BTreeMap<CountKey, RateCount>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct CountKey {
    /// Operation as written in the rule, which identifies the rule.
    operation: String,
    /// Caller; `None` if all callers share the count.
    actor: Option<Name>,
}

/// Tokens and statistics for one rule, either for a single caller or for all callers together.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct RateCount {
    /// Local bucket. A node rate always uses it. A cluster rate may fall back on it while no
    /// majority is reachable, and then admits only this node's equal *share* of the rate.
    bucket: Bucket,
    grant: GrantedTokens,
    /// This node's share, if the latest token came from that fallback. It tells `return_tokens`
    /// where to put a token back.
    last_share: Option<Quota>,
    passed: u64,
    refused: u64,
}

/// Tokens of a cluster rate granted to this node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct GrantedTokens {
    count: u32,
    expires: Instant,
    /// Earliest time of the next request, after the cluster rate was used up.
    exhausted_until: Instant,
    /// Until this time we assume that there is still no majority, and send no requests.
    no_majority_until: Instant,
    pending_request: Option<PendingDraw>,
    /// Number of calls that wait for the pending request.
    waiting: u32,
    /// Calls admitted since the last request.
    used: u32,
}

/// Request for tokens that the Raft group has not answered yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct PendingDraw {
    since: Instant,
    /// Number of tokens requested.
    want: u32,
}

/// Decision on a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenDecision {
    /// Admitted.
    Passed,
    /// Refused.
    Limited(RateLimited),
    /// The caller must request a batch of tokens from the Raft group, report the result to
    /// [`Limiter::on_grant`], and retry.
    Draw(TokenDraw),
    /// Another caller's request is pending: retry after its completion.
    Wait,
}

/// Request for a batch of tokens of a cluster rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TokenDraw {
    /// Number of tokens requested.
    pub want: u32,
}

/// Counters of one rule and caller.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CallerCounters {
    /// Calls that this node can admit at once.
    pub remaining: u32,
    /// Time until the next token.
    pub next: Duration,
    /// Time until the full burst is available, for a node rate.
    pub full_in: Duration,
    /// Calls admitted since the node started.
    pub passed: u64,
    /// Calls refused since the node started.
    pub refused: u64,
    /// `true` while no majority is reachable.
    pub no_majority: bool,
}

impl Limiter {
    /// Time for which granted tokens of a cluster rate stay valid.
    pub const TOKEN_GRANT_TTL: Duration = Duration::from_secs(1);
    /// Minimum interval between requests for an exhausted rate; tokens refilled in between are
    /// granted together.
    const QUOTA_REQUEST_INTERVAL: Duration = Duration::from_millis(50);
    /// Pause before the next request after a failure to reach a majority.
    const NO_MAJORITY_RETRY: Duration = Duration::from_millis(500);
    /// Time after which a request without a reported result is given up.
    const QUOTA_REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
    /// Maximum number of tracked pairs of rule and caller.
    pub const CAPACITY: usize = 10_000;

    /// Takes a token for a call by `actor`, which is `None` if all callers share the limit.
    /// `parties` is the number of nodes that split a cluster rate while no majority is reachable.
    pub fn take(
        &mut self,
        now: Instant,
        rule: &RateRule,
        actor: Option<&Name>,
        parties: u32,
    ) -> TokenDecision {
        if !self.make_room(now, rule, actor) {
            let retry = Self::TOKEN_GRANT_TTL;
            return TokenDecision::Limited(RateLimited { retry, shortage: Shortage::Room });
        }

        let count = self.counts.entry(key(rule, actor)).or_default();
        let decision = match rule.scope {
            RateScope::Node => count.take_local(now, &rule.quota),
            RateScope::Cluster(policy) => count.take_granted(now, &rule.quota, policy, parties),
        };

        match decision {
            TokenDecision::Passed => count.passed += 1,
            TokenDecision::Limited(_) => count.refused += 1,
            TokenDecision::Draw(_) | TokenDecision::Wait => {}
        }
        decision
    }

    /// Records the result of a token request that was sent at `since`. `grant` is `None` if the
    /// request found no majority.
    pub fn on_grant(
        &mut self,
        now: Instant,
        since: Instant,
        rule: &RateRule,
        actor: Option<&Name>,
        grant: Option<TokenGrant>,
    ) {
        let Some(count) = self.counts.get_mut(&key(rule, actor)) else {
            return;
        };
        let tokens = &mut count.grant;
        let requested = tokens.pending_request.take().map_or(1, |request| request.want);

        // The waiting calls retry now. `used` is seeded so that the next request asks for about as
        // many tokens as there were waiting calls.
        tokens.used = tokens.waiting / QUOTA_REQUEST_FACTOR;
        tokens.waiting = 0;

        let Some(grant) = grant else {
            tokens.no_majority_until = now + Self::NO_MAJORITY_RETRY;
            return;
        };

        tokens.count = grant.count;
        // We don't know exactly when the leader issued the grant. Counting from our request ensures
        // that we never use the tokens for longer than allowed.
        tokens.expires = since + Self::TOKEN_GRANT_TTL;
        // A grant proves that there is a majority again.
        tokens.no_majority_until = Instant::default();

        // If we got fewer tokens than we asked for, the cluster's bucket is empty. Let it refill
        // first.
        if grant.count < requested {
            tokens.exhausted_until = now + grant.next.max(Self::QUOTA_REQUEST_INTERVAL);
        }
    }

    /// Gives back the token of a call that was admitted but not made. For a cluster rate, it goes
    /// back to where the latest token came from: the granted batch, or the local bucket.
    pub fn return_tokens(&mut self, now: Instant, rule: &RateRule, actor: Option<&Name>) {
        let Some(count) = self.counts.get_mut(&key(rule, actor)) else {
            return;
        };
        count.passed = count.passed.saturating_sub(1);

        let grant = &mut count.grant;
        if rule.scope == RateScope::Node {
            count.bucket.return_tokens(&rule.quota, 1);
        } else if let Some(share) = &count.last_share {
            count.bucket.return_tokens(share, 1);
        } else if now < grant.expires {
            grant.count += 1;
            grant.used = grant.used.saturating_sub(1);
        }
    }

    /// Resets a rate: clears the bucket of this node, and its tokens of a cluster rate.
    pub fn reset(&mut self, reset: &RateReset) {
        for (key, count) in &mut self.counts {
            let covers_actor = reset.actor.is_none() || key.actor == reset.actor;
            if key.operation != reset.operation || !covers_actor {
                continue;
            }

            // A reset neither answers a pending request nor brings back the majority.
            let GrantedTokens { pending_request, waiting, no_majority_until, .. } = count.grant;
            count.bucket = Bucket::default();
            count.grant = GrantedTokens {
                pending_request,
                waiting,
                no_majority_until,
                ..GrantedTokens::default()
            };
        }
    }

    /// Returns the counters of a rule for each recent caller.
    pub fn counters<'a>(
        &'a self,
        now: Instant,
        rule: &'a RateRule,
    ) -> impl Iterator<Item = (Option<&'a Name>, CallerCounters)> {
        self.counts
            .iter()
            .filter(|(key, _)| key.operation == rule.operation)
            .map(move |(key, count)| (key.actor.as_ref(), count.counters(now, rule)))
    }

    /// Makes sure that the table has room for this caller, and evicts idle callers if necessary.
    /// Returns `false` if the table is still full.
    fn make_room(&mut self, now: Instant, rule: &RateRule, actor: Option<&Name>) -> bool {
        if self.counts.len() < Self::CAPACITY || self.counts.contains_key(&key(rule, actor)) {
            return true;
        }

        self.counts.retain(|_, count| !count.is_idle(now));
        self.counts.len() < Self::CAPACITY
    }
}

/// A request asks for this many times the tokens that were used since the previous request. A quiet
/// node thus leaves the tokens to other nodes, while a busy node quickly reaches large batches.
const QUOTA_REQUEST_FACTOR: u32 = 2;

fn key(rule: &RateRule, actor: Option<&Name>) -> CountKey {
    CountKey { operation: rule.operation.clone(), actor: actor.cloned() }
}

/// Converts a time in microseconds to the nanoseconds in which a bucket counts.
fn nanos(now: Instant) -> u64 {
    now.0.saturating_mul(1_000)
}

impl RateCount {
    /// Takes a token from this node's own bucket.
    fn take_local(&mut self, now: Instant, quota: &Quota) -> TokenDecision {
        if self.bucket.take(nanos(now), quota, 1) == 1 {
            return TokenDecision::Passed;
        }

        let retry = self.bucket.next(nanos(now), quota);
        TokenDecision::Limited(RateLimited { retry, shortage: Shortage::Rate })
    }

    /// Takes one of the granted tokens of a cluster rate, or decides how to obtain more.
    fn take_granted(
        &mut self,
        now: Instant,
        quota: &Quota,
        policy: NoMajorityPolicy,
        parties: u32,
    ) -> TokenDecision {
        let tokens = &mut self.grant;
        if tokens.count > 0 && now < tokens.expires {
            tokens.count -= 1;
            tokens.used = tokens.used.saturating_add(1);
            self.last_share = None;
            return TokenDecision::Passed;
        }

        // The last request found no majority, so the rule's policy decides for a while.
        if now < tokens.no_majority_until {
            return match policy {
                NoMajorityPolicy::Open => {
                    let share = quota.share(parties);
                    let decision = self.take_local(now, &share);
                    if decision == TokenDecision::Passed {
                        self.last_share = Some(share);
                    }
                    decision
                }
                NoMajorityPolicy::Closed => {
                    let retry = tokens.no_majority_until.since(now);
                    TokenDecision::Limited(RateLimited { retry, shortage: Shortage::Majority })
                }
            };
        }

        if now < tokens.exhausted_until {
            let retry = tokens.exhausted_until.since(now);
            return TokenDecision::Limited(RateLimited { retry, shortage: Shortage::Rate });
        }

        // One request at a time is enough: its grant serves the waiting calls too.
        if let Some(request) = tokens.pending_request
            && now.since(request.since) < Limiter::QUOTA_REQUEST_TIMEOUT
        {
            tokens.waiting = tokens.waiting.saturating_add(1);
            return TokenDecision::Wait;
        }

        // After a long pause, the earlier use says nothing about the demand.
        if now.since(tokens.expires) > Limiter::TOKEN_GRANT_TTL {
            tokens.used = 0;
        }

        // Tokens that expire here are lost to the other nodes, so the batch is capped.
        let demand = tokens.used.saturating_mul(QUOTA_REQUEST_FACTOR).saturating_add(1);
        let max_batch = quota.refilled_within(Limiter::TOKEN_GRANT_TTL).min(quota.burst);
        let want = demand.min(max_batch);

        tokens.pending_request = Some(PendingDraw { since: now, want });
        tokens.used = 0;
        TokenDecision::Draw(TokenDraw { want })
    }

    fn counters(&self, now: Instant, rule: &RateRule) -> CallerCounters {
        let Self { bucket, grant: tokens, passed, refused, .. } = *self;
        let no_majority = now < tokens.no_majority_until;

        let (remaining, next) = match rule.scope {
            RateScope::Node => {
                (bucket.available(nanos(now), &rule.quota), bucket.next(nanos(now), &rule.quota))
            }
            RateScope::Cluster(_) if now < tokens.expires => {
                (tokens.count, tokens.exhausted_until.since(now))
            }
            RateScope::Cluster(_) => (0, tokens.exhausted_until.since(now)),
        };

        let full_in = bucket.full_in(nanos(now));
        CallerCounters { remaining, next, full_in, passed, refused, no_majority }
    }

    /// Returns `true` if this count can be evicted, because a new one would make the same
    /// decisions.
    fn is_idle(&self, now: Instant) -> bool {
        let GrantedTokens { expires, exhausted_until, no_majority_until, pending_request, .. } =
            self.grant;
        let is_grant_idle = expires <= now
            && exhausted_until <= now
            && no_majority_until <= now
            && pending_request.is_none();

        self.bucket.is_full(nanos(now)) && is_grant_idle
    }
}
