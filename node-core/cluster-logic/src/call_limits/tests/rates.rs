//! Syntax of rates, and the local rate limit of a node.

use std::time::Duration;

use covey_types::ids::Name;

use super::{SimRng, at, quota};
use crate::call_limits::{
    Bucket, Limiter, NoMajorityPolicy, Quota, RateLimited, RateRule, RateRules, RateScope,
    RateSharing, Shortage, TokenDecision, TokenGrant,
};

#[test]
fn rules_round_trip() {
    let texts = [
        "agent.call:* 100/s",
        "agent.call:shop:* 100/s burst 200 cluster together",
        "variable.set 10/m cluster open; counter.add 5/h burst 1",
        "",
    ];

    for text in texts {
        assert_eq!(text.parse::<RateRules>().unwrap().to_string(), text);
    }
    let loosely_written: RateRules = " variable.set   1_000/s open ;".parse().unwrap();
    assert_eq!(loosely_written.to_string(), "variable.set 1000/s cluster open");
}

#[test]
fn invalid_rule_is_refused() {
    let invalid_texts = [
        "a",
        "a 5",
        "a 0/s",
        "a 5/y",
        "a -1/s",
        "a 5/s burst",
        "a 5/s burst 0",
        "a 5/s soon",
        "a 5/s; a 6/s",
        "a 1000001/s",
        "a 5/s cluster cluster",
    ];

    for text in invalid_texts {
        assert!(text.parse::<RateRules>().is_err(), "{text}");
    }
}

#[test]
fn rule_matches_a_name_or_a_prefix() {
    let rules: RateRules = "agent.call:shop:* 5/s; agent.call:* 6/s; variable.set 7/s"
        .parse()
        .unwrap();
    let matching_counts = |operation: &str| -> Vec<u32> {
        rules.matching(operation).map(|rule| rule.quota.count).collect()
    };

    assert_eq!(matching_counts("agent.call:shop:buy"), [5, 6]);
    assert_eq!(matching_counts("agent.call:shopping:buy"), [6]);
    assert_eq!(matching_counts("variable.set"), [7]);
    assert_eq!(matching_counts("variable.setting"), [0_u32; 0]);
}

#[test]
fn burst_passes_at_once_and_then_one_each_interval() {
    let mut limiter = Limiter::default();
    let rule = node_rule(quota(10, 3));
    let mut is_admitted = |ms| limiter.take(at(ms), &rule, None, 1) == TokenDecision::Passed;

    assert_eq!(
        [0, 0, 0, 0, 99, 100, 150, 200].map(&mut is_admitted),
        [true, true, true, false, false, true, false, true]
    );
}

#[test]
fn refused_caller_gets_a_retry_time() {
    let mut limiter = Limiter::default();
    let rule = node_rule(quota(10, 1));
    limiter.take(at(0), &rule, None, 1);

    let decision = limiter.take(at(40), &rule, None, 1);

    let refusal = RateLimited { retry: Duration::from_millis(60), shortage: Shortage::Rate };
    assert_eq!(decision, TokenDecision::Limited(refusal));
}

#[test]
fn each_caller_has_its_own_rate() {
    let mut limiter = Limiter::default();
    let rule = node_rule(quota(1, 1));
    let [a, b] = ["a", "b"].map(|name| Name::new(name).unwrap());

    let decisions = [&a, &a, &b].map(|actor| limiter.take(at(0), &rule, Some(actor), 1));

    assert_eq!((decisions[0], decisions[2]), (TokenDecision::Passed, TokenDecision::Passed));
    assert!(matches!(decisions[1], TokenDecision::Limited(_)));
    assert_eq!(limiter.counters(at(0), &rule).count(), 2);
}

#[test]
fn unused_tokens_are_returned() {
    let mut limiter = Limiter::default();
    let rule = node_rule(quota(1, 1));
    limiter.take(at(0), &rule, None, 1);

    limiter.return_tokens(at(1), &rule, None);

    assert_eq!(limiter.take(at(1), &rule, None, 1), TokenDecision::Passed);
}

#[test]
fn idle_callers_are_evicted_above_the_limit() {
    let mut limiter = Limiter::default();
    let rule = node_rule(quota(1, 1));
    let name = |number: usize| Name::new(&format!("a{number}")).unwrap();
    for number in 0..Limiter::CAPACITY {
        limiter.take(at(0), &rule, Some(&name(number)), 1);
    }
    let one_more = name(Limiter::CAPACITY);

    let while_full = limiter.take(at(500), &rule, Some(&one_more), 1);
    let after_idling = limiter.take(at(1_000), &rule, Some(&one_more), 1);

    assert!(matches!(
        while_full,
        TokenDecision::Limited(RateLimited { shortage: Shortage::Room, .. })
    ));
    assert_eq!(after_idling, TokenDecision::Passed);
}

/// Q1 for one node, with any calls and rates: no interval exceeds the burst plus the rate.
#[test]
fn no_interval_exceeds_burst_plus_rate_for_every_seed() {
    for seed in 1..=100 {
        let mut rng = SimRng(seed);
        let count = u32::try_from(1 + rng.below(2_000)).unwrap();
        let quota = quota(count, u32::try_from(1 + rng.below(50)).unwrap());
        let mut bucket = Bucket::default();
        let mut now = 0;
        let mut admission_times = Vec::new();
        for _ in 0..2_000 {
            now += rng.below(3_000_000);
            if bucket.take(now, &quota, 1) == 1 {
                admission_times.push(now);
            }
        }
        for (first, from) in admission_times.iter().enumerate() {
            for (last, to) in admission_times.iter().enumerate().skip(first) {
                let limit = u64::from(quota.burst) + (to - from) * u64::from(count) / 1_000_000_000;
                assert!(((last - first) as u64) < limit, "seed {seed}");
            }
        }
    }
}

#[test]
fn shares_sum_to_at_most_the_rate() {
    let quota = Quota { count: 100, per: Duration::from_secs(1), burst: 10 };

    let share = quota.share(3);

    assert!(share.interval() >= 3 * quota.interval());
    assert_eq!((share.burst, quota.share(100).burst), (3, 1));
}

fn node_rule(quota: Quota) -> RateRule {
    RateRule {
        operation: "agent.call:*".into(),
        quota,
        scope: RateScope::Node,
        share: RateSharing::Each,
    }
}

#[test]
fn without_a_majority_a_rule_fails_open_or_closed() {
    let rule = |policy| RateRule { scope: RateScope::Cluster(policy), ..node_rule(quota(10, 4)) };
    let open = rule(NoMajorityPolicy::Open);
    let closed = rule(NoMajorityPolicy::Closed);
    let take_three = |rule: &RateRule| {
        let mut limiter = Limiter::default();
        assert!(matches!(limiter.take(at(0), rule, None, 2), TokenDecision::Draw(_)));
        limiter.on_grant(at(1), at(0), rule, None, None);
        [2, 2, 2].map(|ms| limiter.take(at(ms), rule, None, 2))
    };

    let [first, second, third] = take_three(&open);
    assert_eq!((first, second), (TokenDecision::Passed, TokenDecision::Passed));
    assert!(
        matches!(third, TokenDecision::Limited(RateLimited { shortage: Shortage::Rate, .. })),
        "a half"
    );
    let decisions = take_three(&closed);
    assert!(decisions.iter().all(|decision| {
        matches!(decision, TokenDecision::Limited(RateLimited { shortage: Shortage::Majority, .. }))
    }));
}

#[test]
fn unused_token_returns_to_the_share_without_a_majority() {
    let scope = RateScope::Cluster(NoMajorityPolicy::Open);
    let rule = RateRule { scope, ..node_rule(quota(10, 2)) };
    let mut limiter = Limiter::default();
    assert!(matches!(limiter.take(at(0), &rule, None, 2), TokenDecision::Draw(_)));
    limiter.on_grant(at(1), at(0), &rule, None, None);
    assert_eq!(limiter.take(at(2), &rule, None, 2), TokenDecision::Passed);

    limiter.return_tokens(at(2), &rule, None);

    assert_eq!(limiter.take(at(2), &rule, None, 2), TokenDecision::Passed);
    assert!(matches!(limiter.take(at(2), &rule, None, 2), TokenDecision::Limited(_)));
}

/// Tokens that a node kept for longer would add to those granted to other nodes later, and exceed
/// the rate.
#[test]
fn token_grant_expires_a_second_after_its_request() {
    let scope = RateScope::Cluster(NoMajorityPolicy::Closed);
    let rule = RateRule { scope, ..node_rule(quota(10, 5)) };
    let mut limiter = Limiter::default();
    assert!(matches!(limiter.take(at(0), &rule, None, 1), TokenDecision::Draw(_)));
    let grant = TokenGrant { count: 5, next: Duration::ZERO };

    limiter.on_grant(at(400), at(0), &rule, None, Some(grant));

    assert_eq!(limiter.take(at(999), &rule, None, 1), TokenDecision::Passed);
    limiter.return_tokens(at(1_000), &rule, None);
    assert!(matches!(limiter.take(at(1_000), &rule, None, 1), TokenDecision::Draw(_)));
}
