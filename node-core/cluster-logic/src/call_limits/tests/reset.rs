//! Resets of rate limits.

use std::time::Duration;

use covey_types::ids::Name;

use super::{at, quota};
use crate::call_limits::{
    Limiter, NoMajorityPolicy, QuotaRequest, Quotas, RateLimited, RateReset, RateRule, RateScope,
    RateSharing, Shortage, TokenDecision, TokenGrant, rate_key,
};

#[test]
fn reset_refills_the_rate_of_a_node_for_all_or_for_one() {
    let mut limiter = Limiter::default();
    let rule = rule(RateScope::Node);
    let [alice, bob] = ["alice", "bob"].map(name);
    for actor in [&alice, &bob] {
        assert_eq!(limiter.take(at(0), &rule, Some(actor), 1), TokenDecision::Passed);
        let decision = limiter.take(at(0), &rule, Some(actor), 1);
        assert!(matches!(
            decision,
            TokenDecision::Limited(RateLimited { shortage: Shortage::Rate, .. })
        ));
    }
    let refill_times = limiter.counters(at(0), &rule).map(|(_, counters)| counters.full_in);
    assert_eq!(refill_times.collect::<Vec<_>>(), [Duration::from_secs(1); 2]);

    limiter.reset(&reset(Some(&alice)));

    assert_eq!(limiter.take(at(0), &rule, Some(&alice), 1), TokenDecision::Passed);
    assert!(matches!(limiter.take(at(0), &rule, Some(&bob), 1), TokenDecision::Limited(_)));
    limiter.reset(&reset(None));
    for actor in [&alice, &bob] {
        assert_eq!(limiter.take(at(0), &rule, Some(actor), 1), TokenDecision::Passed);
    }
}

/// A node whose last quota request was denied asks again at once.
#[test]
fn reset_refills_the_rate_of_the_cluster_in_the_log_and_on_the_node() {
    let mut log = Quotas::default();
    let mut limiter = Limiter::default();
    let rule = rule(RateScope::Cluster(NoMajorityPolicy::Closed));
    let request_token = |log: &mut Quotas| {
        let key = rate_key(&rule.operation, None);
        log.grant(&QuotaRequest { key, quota: rule.quota, want: 1, clock: 5 })
            .unwrap()
    };
    assert_eq!(request_token(&mut log).count, 1);
    assert!(matches!(limiter.take(at(0), &rule, None, 1), TokenDecision::Draw(_)));
    let grant @ TokenGrant { count: 0, .. } = request_token(&mut log) else {
        panic!("the rate is exhausted")
    };
    limiter.on_grant(at(0), at(0), &rule, None, Some(grant));
    assert!(matches!(limiter.take(at(500), &rule, None, 1), TokenDecision::Limited(_)));
    let state = log.state(&rate_key(&rule.operation, None), &rule.quota, 5);
    assert_eq!((state.remaining, state.full_in), (0, Duration::from_secs(1)));

    assert_eq!(log.reset(reset(None)), Ok(1));
    log.resets_after(0).for_each(|request| limiter.reset(request));

    assert!(matches!(limiter.take(at(500), &rule, None, 1), TokenDecision::Draw(_)));
    assert_eq!(request_token(&mut log).count, 1);
    assert_eq!((log.last_reset(), log.resets_after(1).count()), (1, 0));
}

#[test]
fn recent_resets_are_kept_and_a_long_operation_is_refused() {
    let mut log = Quotas::default();
    for number in 1..=150 {
        assert_eq!(log.reset(reset(None)), Ok(number));
    }

    assert_eq!(log.resets_after(0).count(), Quotas::MAX_RESETS);
    assert_eq!(log.resets_after(148).count(), 2);
    let operation = "a".repeat(Quotas::MAX_KEY_BYTES + 1);
    assert!(log.reset(RateReset { operation, actor: None }).is_err());
}

fn rule(scope: RateScope) -> RateRule {
    let operation = "counter.add".to_owned();
    RateRule { operation, quota: quota(1, 1), scope, share: RateSharing::Each }
}

fn reset(actor: Option<&Name>) -> RateReset {
    RateReset { operation: "counter.add".to_owned(), actor: actor.cloned() }
}

fn name(name: &str) -> Name {
    Name::new(name).unwrap()
}
