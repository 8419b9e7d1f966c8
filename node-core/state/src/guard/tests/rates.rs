//! Syntax of rates, and the local rate limit of a node.

use std::time::Duration;

use covey_types::ids::Name;

use super::{SimRng, at, quota};
use crate::guard::{
    Bucket, Limiter, NoMajorityPolicy, Quota, RateLimited, RateRule, RateRules, RateScope,
    RateSharing, Shortage, TokenDecision, TokenGrant,
};

#[test]
fn rules_round_trip() {
    let written = [
        "agent.call:* 100/s",
        "agent.call:shop:* 100/s burst 200 cluster together",
        "variable.set 10/m cluster open; counter.add 5/h burst 1",
        "",
    ];

    for text in written {
        assert_eq!(text.parse::<RateRules>().unwrap().to_string(), text);
    }
    let lax: RateRules = " variable.set   1_000/s open ;".parse().unwrap();
    assert_eq!(lax.to_string(), "variable.set 1000/s cluster open");
}

#[test]
fn invalid_rule_is_refused() {
    let wrong = [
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

    for text in wrong {
        assert!(text.parse::<RateRules>().is_err(), "{text}");
    }
}

#[test]
fn rule_matches_a_name_or_a_prefix() {
    let rules: RateRules =
        "agent.call:shop:* 5/s; agent.call:* 6/s; variable.set 7/s".parse().unwrap();
    let fits = |operation: &str| -> Vec<u32> {
        rules.of(operation).map(|rule| rule.quota.count).collect()
    };

    assert_eq!(fits("agent.call:shop:buy"), [5, 6]);
    assert_eq!(fits("agent.call:shopping:buy"), [6]);
    assert_eq!(fits("variable.set"), [7]);
    assert_eq!(fits("variable.setting"), [0_u32; 0]);
}

#[test]
fn burst_passes_at_once_and_then_one_each_interval() {
    let mut limiter = Limiter::default();
    let rule = here(quota(10, 3));
    let mut ask = |ms| limiter.take(at(ms), &rule, None, 1) == TokenDecision::Passed;

    assert_eq!(
        [0, 0, 0, 0, 99, 100, 150, 200].map(&mut ask),
        [true, true, true, false, false, true, false, true]
    );
}

#[test]
fn refused_caller_gets_a_retry_time() {
    let mut limiter = Limiter::default();
    let rule = here(quota(10, 1));
    limiter.take(at(0), &rule, None, 1);

    let refused = limiter.take(at(40), &rule, None, 1);

    let limited = RateLimited { retry: Duration::from_millis(60), shortage: Shortage::Rate };
    assert_eq!(refused, TokenDecision::Limited(limited));
}

#[test]
fn each_caller_has_its_own_rate() {
    let mut limiter = Limiter::default();
    let rule = here(quota(1, 1));
    let [a, b] = ["a", "b"].map(|name| Name::new(name).unwrap());

    let taken = [&a, &a, &b].map(|actor| limiter.take(at(0), &rule, Some(actor), 1));

    assert_eq!((taken[0], taken[2]), (TokenDecision::Passed, TokenDecision::Passed));
    assert!(matches!(taken[1], TokenDecision::Limited(_)));
    assert_eq!(limiter.counted(at(0), &rule).count(), 2);
}

#[test]
fn unused_tokens_are_returned() {
    let mut limiter = Limiter::default();
    let rule = here(quota(1, 1));
    limiter.take(at(0), &rule, None, 1);

    limiter.return_tokens(at(1), &rule, None);

    assert_eq!(limiter.take(at(1), &rule, None, 1), TokenDecision::Passed);
}

#[test]
fn idle_callers_are_evicted_above_the_limit() {
    let mut limiter = Limiter::default();
    let rule = here(quota(1, 1));
    let name = |number: usize| Name::new(&format!("a{number}")).unwrap();
    for number in 0..Limiter::CAPACITY {
        limiter.take(at(0), &rule, Some(&name(number)), 1);
    }
    let one_more = name(Limiter::CAPACITY);

    let crowded = limiter.take(at(500), &rule, Some(&one_more), 1);
    let later = limiter.take(at(1_000), &rule, Some(&one_more), 1);

    assert!(matches!(
        crowded,
        TokenDecision::Limited(RateLimited { shortage: Shortage::Room, .. })
    ));
    assert_eq!(later, TokenDecision::Passed);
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
        let mut passed = Vec::new();
        for _ in 0..2_000 {
            now += rng.below(3_000_000);
            if bucket.take(now, &quota, 1) == 1 {
                passed.push(now);
            }
        }
        for (first, from) in passed.iter().enumerate() {
            for (last, to) in passed.iter().enumerate().skip(first) {
                let most = u64::from(quota.burst) + (to - from) * u64::from(count) / 1_000_000_000;
                assert!(((last - first) as u64) < most, "seed {seed}");
            }
        }
    }
}

#[test]
fn shares_sum_to_at_most_the_rate() {
    let quota = Quota { count: 100, per: Duration::from_secs(1), burst: 10 };

    let part = quota.share(3);

    assert!(part.interval() >= 3 * quota.interval());
    assert_eq!((part.burst, quota.share(100).burst), (3, 1));
}

fn here(quota: Quota) -> RateRule {
    RateRule {
        operation: "agent.call:*".into(),
        quota,
        scope: RateScope::Node,
        share: RateSharing::Each,
    }
}

#[test]
fn without_a_majority_a_rule_fails_open_or_closed() {
    let rule = |without| RateRule { scope: RateScope::Cluster(without), ..here(quota(10, 4)) };
    let open = rule(NoMajorityPolicy::Open);
    let closed = rule(NoMajorityPolicy::Closed);
    let ask = |rule: &RateRule| {
        let mut limiter = Limiter::default();
        assert!(matches!(limiter.take(at(0), rule, None, 2), TokenDecision::Draw(_)));
        limiter.on_grant(at(1), at(0), rule, None, None);
        [2, 2, 2].map(|ms| limiter.take(at(ms), rule, None, 2))
    };

    let [first, second, third] = ask(&open);
    assert_eq!((first, second), (TokenDecision::Passed, TokenDecision::Passed));
    assert!(
        matches!(third, TokenDecision::Limited(RateLimited { shortage: Shortage::Rate, .. })),
        "a half"
    );
    let none = ask(&closed);
    assert!(none.iter().all(|take| {
        matches!(take, TokenDecision::Limited(RateLimited { shortage: Shortage::Majority, .. }))
    }));
}

/// Tokens that a node kept would add to those that other nodes draw later.
#[test]
fn token_grant_expires_a_second_after_its_request() {
    let scope = RateScope::Cluster(NoMajorityPolicy::Closed);
    let rule = RateRule { scope, ..here(quota(10, 5)) };
    let mut limiter = Limiter::default();
    assert!(matches!(limiter.take(at(0), &rule, None, 1), TokenDecision::Draw(_)));
    let drawn = TokenGrant { count: 5, next: Duration::ZERO };

    limiter.on_grant(at(400), at(0), &rule, None, Some(drawn));

    assert_eq!(limiter.take(at(999), &rule, None, 1), TokenDecision::Passed);
    limiter.return_tokens(at(1_000), &rule, None);
    assert!(matches!(limiter.take(at(1_000), &rule, None, 1), TokenDecision::Draw(_)));
}
