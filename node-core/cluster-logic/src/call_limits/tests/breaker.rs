//! Opening and closing of the circuit breaker.

use std::time::Duration;

use covey_types::{ids::NodeId, time::Instant};

use super::{SimRng, at};
use crate::call_limits::{
    Breaker, BreakerChange, BreakerRule, BreakerState, CallPass, CallResult, OpenPeriod,
    RemoteBreakerChange,
};

const ME: NodeId = NodeId([1; 32]);
const OTHER: NodeId = NodeId([2; 32]);
const RULE: BreakerRule = BreakerRule {
    failures: 3,
    percent: 50,
    window: Duration::from_secs(10),
    recovery: Duration::from_secs(5),
    probes: 2,
    successes: 3,
};

#[test]
fn third_failure_in_the_window_opens_the_breaker() {
    let mut breaker = Breaker::new(ME);

    let changes = [0, 1, 2].map(|ms| run_call(&mut breaker, ms, CallResult::Failed));

    assert_eq!(changes, [None, None, Some(BreakerChange::Opened { lasts_ms: 5_000 })]);
    let opened = OpenPeriod { by: ME, since: at(2), until: at(5_002) };
    assert_eq!(breaker.admit(at(5_001), &RULE), Err(opened));
    assert_eq!(breaker.phase(at(5_001)), BreakerState::Open(opened));
}

#[test]
fn failures_out_of_the_window_are_forgotten() {
    let mut breaker = Breaker::new(ME);

    for ms in [0, 4_000, 11_000] {
        assert_eq!(run_call(&mut breaker, ms, CallResult::Failed), None);
    }

    assert_eq!(breaker.counts(at(11_000)), (0, 2));
    assert_eq!(breaker.counts(at(60_000)), (0, 0));
}

/// An agent that serves thousands of calls and fails a few is healthy.
#[test]
fn low_failure_rate_keeps_the_breaker_closed() {
    let mut breaker = Breaker::new(ME);
    for _ in 0..10 {
        run_call(&mut breaker, 0, CallResult::Succeeded);
    }

    for _ in 0..9 {
        assert_eq!(run_call(&mut breaker, 1, CallResult::Failed), None);
    }
    assert!(run_call(&mut breaker, 1, CallResult::Failed).is_some());
}

#[test]
fn half_open_breaker_admits_limited_probes_and_closes_when_all_pass() {
    let mut breaker = open_breaker();

    let (first, first_change) = breaker.admit(at(6_000), &RULE).unwrap();
    let (second, second_change) = breaker.admit(at(6_000), &RULE).unwrap();
    let third = breaker.admit(at(6_000), &RULE);

    assert_eq!(
        (first_change, second_change),
        (Some(BreakerChange::Probing { lasts_ms: 5_000 }), None)
    );
    assert!(matches!(breaker.phase(at(6_000)), BreakerState::HalfOpen(_)));
    assert!(third.is_err(), "two at a time");
    assert_eq!(breaker.record_result(at(6_001), &RULE, first, CallResult::Succeeded), None);
    assert_eq!(breaker.record_result(at(6_001), &RULE, second, CallResult::Succeeded), None);
    assert_eq!(run_call(&mut breaker, 6_002, CallResult::Succeeded), Some(BreakerChange::Closed));
    assert_eq!(breaker.phase(at(6_002)), BreakerState::Closed);
    assert_eq!(breaker.counts(at(6_002)), (0, 0));
}

#[test]
fn failed_probe_reopens_the_breaker() {
    let mut breaker = open_breaker();

    let change = run_call(&mut breaker, 6_000, CallResult::Failed);

    assert_eq!(change, Some(BreakerChange::Opened { lasts_ms: 5_000 }));
    assert!(breaker.admit(at(10_999), &RULE).is_err());
    assert!(breaker.admit(at(11_000), &RULE).is_ok());
}

#[test]
fn abandoned_probe_frees_its_slot() {
    let mut breaker = open_breaker();
    let (first, _) = breaker.admit(at(6_000), &RULE).unwrap();
    let (_, _) = breaker.admit(at(6_000), &RULE).unwrap();

    breaker.record_result(at(6_001), &RULE, first, CallResult::Inconclusive);

    assert!(breaker.admit(at(6_001), &RULE).is_ok());
    assert!(breaker.admit(at(6_001), &RULE).is_err());
}

#[test]
fn stale_results_do_not_affect_a_later_trial() {
    let mut breaker = open_breaker();
    let (stale_probe, _) = breaker.admit(at(6_000), &RULE).unwrap();
    run_call(&mut breaker, 6_000, CallResult::Failed);
    let (_, _) = breaker.admit(at(12_000), &RULE).unwrap();

    let changes = [(stale_probe, CallResult::Failed), (CallPass::Regular, CallResult::Failed)]
        .map(|(pass, result)| breaker.record_result(at(12_001), &RULE, pass, result));

    assert_eq!(changes, [None, None]);
    assert!(matches!(breaker.phase(at(12_001)), BreakerState::HalfOpen(_)));
}

#[test]
fn queued_calls_do_not_pass_an_open_breaker() {
    let mut breaker = Breaker::new(ME);
    let (pass, _) = breaker.admit(at(0), &RULE).unwrap();
    assert_eq!(breaker.recheck(pass), Ok(()));

    breaker = open_breaker();

    assert!(breaker.recheck(pass).is_err());
}

/// The node that opened the breaker probes first. The others wait for its report, or one and a half
/// times the recovery time.
#[test]
fn remotely_opened_breaker_waits_for_the_remote_probe() {
    let mut breaker = Breaker::new(ME);
    let remote_change = |change| RemoteBreakerChange { from: OTHER, change };

    breaker.apply_remote_change(
        at(0),
        &RULE,
        remote_change(BreakerChange::Opened { lasts_ms: 5_000 }),
    );
    let opened = OpenPeriod { by: OTHER, since: at(0), until: at(7_500) };
    assert_eq!(breaker.admit(at(7_499), &RULE), Err(opened));
    breaker.apply_remote_change(
        at(7_000),
        &RULE,
        remote_change(BreakerChange::Probing { lasts_ms: 5_000 }),
    );
    assert!(breaker.admit(at(14_499), &RULE).is_err(), "it tries");
    breaker.apply_remote_change(at(8_000), &RULE, remote_change(BreakerChange::Closed));

    assert!(matches!(breaker.admit(at(8_000), &RULE), Ok((CallPass::Regular, None))));
}

#[test]
fn remotely_opened_breaker_probes_itself_without_updates() {
    let mut breaker = Breaker::new(ME);
    breaker.apply_remote_change(
        at(0),
        &RULE,
        RemoteBreakerChange { from: OTHER, change: BreakerChange::Opened { lasts_ms: 5_000 } },
    );

    let (pass, change) = breaker.admit(at(7_500), &RULE).unwrap();

    assert!(matches!(pass, CallPass::Probe { .. }));
    assert_eq!(change, Some(BreakerChange::Probing { lasts_ms: 5_000 }));
}

#[test]
fn disabled_breaker_admits_every_call() {
    let disabled_rule = BreakerRule { failures: 0, ..RULE };
    let mut breaker = open_breaker();

    breaker.apply_remote_change(
        at(3),
        &disabled_rule,
        RemoteBreakerChange { from: OTHER, change: BreakerChange::Opened { lasts_ms: 9 } },
    );
    assert_eq!(breaker.admit(at(3), &disabled_rule), Ok((CallPass::Regular, None)));

    for _ in 0..100 {
        assert_eq!(
            breaker.record_result(at(3), &disabled_rule, CallPass::Regular, CallResult::Failed),
            None
        );
    }
    assert_eq!(breaker.phase(at(3)), BreakerState::Closed);
}

/// Q3 against a model: for any order of inputs, no call passes early, and probes stay within their
/// limit.
#[test]
fn open_breaker_admits_no_call_early_for_every_seed() {
    for seed in 1..=200 {
        let mut rng = SimRng(seed);
        let mut breaker = Breaker::new(ME);
        let mut now = 0;
        let mut in_flight = Vec::new();
        for _ in 0..500 {
            now += rng.below(1_500);
            match rng.below(5) {
                0 | 1 => match (breaker.phase(at(now)), breaker.admit(at(now), &RULE)) {
                    (BreakerState::Open(opened), admission) => {
                        assert_eq!(admission, Err(opened), "seed {seed}");
                    }
                    (BreakerState::Closed, admission) => {
                        assert_eq!(admission, Ok((CallPass::Regular, None)), "seed {seed}");
                        in_flight.push(CallPass::Regular);
                    }
                    (BreakerState::HalfOpen(_), admission) => {
                        in_flight.extend(admission.map(|admitted_call| admitted_call.0));
                    }
                },
                2 | 3 if !in_flight.is_empty() => {
                    let index = usize::try_from(rng.below(in_flight.len() as u64)).unwrap();
                    let results =
                        [CallResult::Succeeded, CallResult::Failed, CallResult::Inconclusive];
                    let result = results[usize::try_from(rng.below(3)).unwrap()];
                    let pass = in_flight.swap_remove(index);
                    let change = breaker.record_result(at(now), &RULE, pass, result);
                    if let Some(BreakerChange::Opened { .. }) = change {
                        assert_eq!(result, CallResult::Failed, "seed {seed}");
                        assert!(breaker.admit(at(now + 4_999), &RULE).is_err(), "seed {seed}");
                    }
                }
                _ => {
                    let change = [BreakerChange::Closed, BreakerChange::Opened { lasts_ms: 2_000 }];
                    let change = change[usize::try_from(rng.below(2)).unwrap()];
                    breaker.apply_remote_change(
                        at(now),
                        &RULE,
                        RemoteBreakerChange { from: OTHER, change },
                    );
                }
            }
            let trials = in_flight.iter().filter_map(|pass| match pass {
                CallPass::Probe { trial } => Some(*trial),
                CallPass::Regular => None,
            });
            let trials: Vec<u64> = trials.collect();
            let newest_trial = trials.iter().max().copied();
            let probes = trials.iter().filter(|trial| Some(**trial) == newest_trial).count();
            assert!(probes <= RULE.probes as usize, "seed {seed}: {probes} probes");
        }
    }
}

/// Returns a breaker that opened at 2 ms.
fn open_breaker() -> Breaker {
    let mut breaker = Breaker::new(ME);
    for ms in 0..3 {
        run_call(&mut breaker, ms, CallResult::Failed);
    }
    breaker
}

/// Runs a call that completes as soon as it is admitted.
fn run_call(breaker: &mut Breaker, ms: u64, result: CallResult) -> Option<BreakerChange> {
    let now: Instant = at(ms);
    let (pass, _) = breaker.admit(now, &RULE).unwrap();
    breaker.record_result(now, &RULE, pass, result)
}
