//! Rate limiter of one node.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{ids::Name, time::Instant};

use crate::guard::{
    Bucket, NoMajorityPolicy, Quota, RateLimited, RateReset, RateRule, RateScope, Shortage,
    TokenGrant,
};

/// Rate limiter of one node, with a count per rule and caller.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Limiter {
    counts: BTreeMap<(String, Option<Name>), RateCount>,
}

/// Count of one rule, for a single caller or for all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct RateCount {
    /// Bucket of a node rate, or of this node's share of a cluster rate without a majority.
    bucket: Bucket,
    grant: GrantedTokens,
    passed: u64,
    refused: u64,
}

/// Tokens of a cluster rate granted to this node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct GrantedTokens {
    count: u32,
    expires: Instant,
    /// Earliest time of the next request, after the cluster rate was used up.
    dry_until: Instant,
    /// End of the period in which this node's own share applies, for lack of a majority.
    alone_until: Instant,
    /// Start and size of the pending request.
    drawing: Option<(Instant, u32)>,
    /// Number of calls that wait for the pending request.
    waiting: u32,
    /// Calls admitted since the last request.
    used: u32,
}

/// Decision on a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenDecision {
    /// Admitted.
    Passed,
    /// Refused.
    Limited(RateLimited),
    /// The caller must request a portion, report the result to [`Limiter::on_grant`], and retry.
    Draw(TokenDraw),
    /// Another caller's request is pending: retry after its completion.
    Wait,
}

/// Request for a portion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TokenDraw {
    pub want: u32,
}

/// Counters of one rule and caller.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CallerCounters {
    /// Calls that this node can admit at once.
    pub left: u32,
    /// Time until the next token.
    pub next: Duration,
    /// Time until the full burst is available, for a node rate.
    pub full_in: Duration,
    /// Calls admitted since the node started.
    pub passed: u64,
    /// Calls refused since the node started.
    pub refused: u64,
    /// `true` while no majority is reachable.
    pub alone: bool,
}

impl Limiter {
    /// Lifetime of a portion of a cluster rate.
    pub const TOKEN_GRANT_TTL: Duration = Duration::from_secs(1);
    /// Minimum interval between requests for an exhausted rate; tokens refilled in between are
    /// granted together.
    const QUOTA_REQUEST_INTERVAL: Duration = Duration::from_millis(50);
    /// Pause before the next request after a failure to reach a majority.
    const NO_MAJORITY_RETRY: Duration = Duration::from_millis(500);
    /// Timeout of a request without a reported result.
    const QUOTA_REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
    /// Maximum number of tracked pairs of rule and caller.
    pub const CAPACITY: usize = 10_000;

    /// Takes a token. Without a majority, a cluster rate is divided among `parties` nodes.
    pub fn take(
        &mut self,
        now: Instant,
        rule: &RateRule,
        actor: Option<&Name>,
        parties: u32,
    ) -> TokenDecision {
        if !self.has_room(now, rule, actor) {
            let retry = Self::TOKEN_GRANT_TTL;
            return TokenDecision::Limited(RateLimited { retry, shortage: Shortage::Room });
        }
        let count = self.counts.entry(key(rule, actor)).or_default();
        let take = match rule.scope {
            RateScope::Node => count.take_local(now, &rule.quota),
            RateScope::Cluster(without) => count.take_granted(now, &rule.quota, without, parties),
        };
        match take {
            TokenDecision::Passed => count.passed += 1,
            TokenDecision::Limited(_) => count.refused += 1,
            TokenDecision::Draw(_) | TokenDecision::Wait => {}
        }
        take
    }

    /// Records the result of a request that began at `since`; `None` reports a missing majority.
    pub fn on_grant(
        &mut self,
        now: Instant,
        since: Instant,
        rule: &RateRule,
        actor: Option<&Name>,
        grant: Option<TokenGrant>,
    ) {
        let Some(count) = self.counts.get_mut(&key(rule, actor)) else { return };
        let held = &mut count.grant;
        let asked = held.drawing.map_or(1, |(_, want)| want);
        // Waiting calls retry now, and set the minimum size of the next request.
        (held.drawing, held.waiting, held.used) = (None, 0, held.waiting / QUOTA_REQUEST_FACTOR);
        match grant {
            Some(TokenGrant { count, next }) => {
                // The grant was issued after `since`, so the expiry is conservative.
                (held.count, held.expires) = (count, since + Self::TOKEN_GRANT_TTL);
                held.alone_until = Instant::default();
                if count < asked {
                    held.dry_until = now + next.max(Self::QUOTA_REQUEST_INTERVAL);
                }
            }
            None => held.alone_until = now + Self::NO_MAJORITY_RETRY,
        }
    }

    /// Returns an unused token.
    pub fn return_tokens(&mut self, now: Instant, rule: &RateRule, actor: Option<&Name>) {
        let Some(count) = self.counts.get_mut(&key(rule, actor)) else { return };
        count.passed = count.passed.saturating_sub(1);
        let grant = &mut count.grant;
        if rule.scope == RateScope::Node {
            count.bucket.return_tokens(&rule.quota, 1);
        } else if now < grant.expires {
            grant.count += 1;
            grant.used = grant.used.saturating_sub(1);
        }
    }

    /// Resets a rate: clears the bucket of this node, and its tokens of a cluster rate.
    pub fn reset(&mut self, reset: &RateReset) {
        let concerns = |(operation, actor): &(String, Option<Name>)| {
            *operation == reset.operation && (reset.actor.is_none() || *actor == reset.actor)
        };
        for (_, count) in self.counts.iter_mut().filter(|(key, _)| concerns(key)) {
            let GrantedTokens { drawing, waiting, alone_until, .. } = count.grant;
            count.bucket = Bucket::default();
            count.grant =
                GrantedTokens { drawing, waiting, alone_until, ..GrantedTokens::default() };
        }
    }

    /// Returns the counters of a rule for each recent caller.
    pub fn counted<'a>(
        &'a self,
        now: Instant,
        rule: &'a RateRule,
    ) -> impl Iterator<Item = (Option<&'a Name>, CallerCounters)> {
        let of_rule = self.counts.iter().filter(|((operation, _), _)| *operation == rule.operation);
        of_rule.map(move |((_, actor), count)| (actor.as_ref(), count.counted(now, rule)))
    }

    /// Returns `true` if the caller can be tracked; evicts idle callers at the limit.
    fn has_room(&mut self, now: Instant, rule: &RateRule, actor: Option<&Name>) -> bool {
        if self.counts.len() < Self::CAPACITY || self.counts.contains_key(&key(rule, actor)) {
            return true;
        }
        self.counts.retain(|_, count| !count.is_idle(now));
        self.counts.len() < Self::CAPACITY
    }
}

/// Size of a request relative to the use of the last grant. Occasional callers hold few tokens that
/// other nodes need, and frequent callers soon need few requests.
const QUOTA_REQUEST_FACTOR: u32 = 2;

fn key(rule: &RateRule, actor: Option<&Name>) -> (String, Option<Name>) {
    (rule.operation.clone(), actor.cloned())
}

fn nanos(now: Instant) -> u64 {
    now.0.saturating_mul(1_000)
}

impl RateCount {
    fn take_local(&mut self, now: Instant, quota: &Quota) -> TokenDecision {
        if self.bucket.take(nanos(now), quota, 1) == 1 {
            return TokenDecision::Passed;
        }
        let retry = self.bucket.next(nanos(now), quota);
        TokenDecision::Limited(RateLimited { retry, shortage: Shortage::Rate })
    }

    fn take_granted(
        &mut self,
        now: Instant,
        quota: &Quota,
        without: NoMajorityPolicy,
        parties: u32,
    ) -> TokenDecision {
        let held = &mut self.grant;
        if held.count > 0 && now < held.expires {
            held.count -= 1;
            held.used = held.used.saturating_add(1);
            return TokenDecision::Passed;
        }
        if now < held.alone_until {
            return match without {
                NoMajorityPolicy::Open => self.take_local(now, &quota.share(parties)),
                NoMajorityPolicy::Closed => {
                    let retry = held.alone_until.since(now);
                    TokenDecision::Limited(RateLimited { retry, shortage: Shortage::Majority })
                }
            };
        }
        if now < held.dry_until {
            let retry = held.dry_until.since(now);
            return TokenDecision::Limited(RateLimited { retry, shortage: Shortage::Rate });
        }
        if held.drawing.is_some_and(|(since, _)| now.since(since) < Limiter::QUOTA_REQUEST_TIMEOUT)
        {
            held.waiting = held.waiting.saturating_add(1);
            return TokenDecision::Wait;
        }
        if now.since(held.expires) > Limiter::TOKEN_GRANT_TTL {
            held.used = 0;
        }
        let want = held.used.saturating_mul(QUOTA_REQUEST_FACTOR).saturating_add(1);
        let want =
            want.min(quota.refilled_within(Limiter::TOKEN_GRANT_TTL).max(1)).min(quota.burst);
        (held.drawing, held.used) = (Some((now, want)), 0);
        TokenDecision::Draw(TokenDraw { want })
    }

    fn counted(&self, now: Instant, rule: &RateRule) -> CallerCounters {
        let Self { bucket, grant: request, passed, refused } = *self;
        let alone = now < request.alone_until;
        let (left, next) = match rule.scope {
            RateScope::Node => {
                (bucket.available(nanos(now), &rule.quota), bucket.next(nanos(now), &rule.quota))
            }
            RateScope::Cluster(_) if now < request.expires => {
                (request.count, request.dry_until.since(now))
            }
            RateScope::Cluster(_) => (0, request.dry_until.since(now)),
        };
        let full_in = bucket.full_in(nanos(now));
        CallerCounters { left, next, full_in, passed, refused, alone }
    }

    fn is_idle(&self, now: Instant) -> bool {
        let GrantedTokens { expires, dry_until, alone_until, drawing, .. } = self.grant;
        let rests = expires <= now && dry_until <= now && alone_until <= now && drawing.is_none();
        self.bucket.is_full(nanos(now)) && rests
    }
}
