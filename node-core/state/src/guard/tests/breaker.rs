//! Opening and closing of the circuit breaker.

use std::time::Duration;

use covey_types::{ids::NodeId, time::Instant};

use super::{SimRng, at};
use crate::guard::{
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

    let turns = [0, 1, 2].map(|ms| run(&mut breaker, ms, CallResult::Failed));

    assert_eq!(turns, [None, None, Some(BreakerChange::Opened { lasts_ms: 5_000 })]);
    let opened = OpenPeriod { by: ME, since: at(2), until: at(5_002) };
    assert_eq!(breaker.admit(at(5_001), &RULE), Err(opened));
    assert_eq!(breaker.phase(at(5_001)), BreakerState::Open(opened));
}

#[test]
fn failures_out_of_the_window_are_forgotten() {
    let mut breaker = Breaker::new(ME);

    for ms in [0, 4_000, 11_000] {
        assert_eq!(run(&mut breaker, ms, CallResult::Failed), None);
    }

    assert_eq!(breaker.counts(at(11_000)), (0, 2));
    assert_eq!(breaker.counts(at(60_000)), (0, 0));
}

/// An agent that serves thousands of calls and fails a few is healthy.
#[test]
fn low_failure_rate_keeps_the_breaker_closed() {
    let mut breaker = Breaker::new(ME);
    for _ in 0..10 {
        run(&mut breaker, 0, CallResult::Succeeded);
    }

    for _ in 0..9 {
        assert_eq!(run(&mut breaker, 1, CallResult::Failed), None);
    }
    assert!(run(&mut breaker, 1, CallResult::Failed).is_some());
}

#[test]
fn half_open_breaker_admits_limited_probes_and_closes_when_all_pass() {
    let mut breaker = opened();

    let (first, turn) = breaker.admit(at(6_000), &RULE).unwrap();
    let (second, more) = breaker.admit(at(6_000), &RULE).unwrap();
    let third = breaker.admit(at(6_000), &RULE);

    assert_eq!((turn, more), (Some(BreakerChange::Probing { lasts_ms: 5_000 }), None));
    assert!(matches!(breaker.phase(at(6_000)), BreakerState::HalfOpen(_)));
    assert!(third.is_err(), "two at a time");
    assert_eq!(breaker.record_result(at(6_001), &RULE, (first, CallResult::Succeeded)), None);
    assert_eq!(breaker.record_result(at(6_001), &RULE, (second, CallResult::Succeeded)), None);
    assert_eq!(run(&mut breaker, 6_002, CallResult::Succeeded), Some(BreakerChange::Closed));
    assert_eq!(breaker.phase(at(6_002)), BreakerState::Closed);
    assert_eq!(breaker.counts(at(6_002)), (0, 0));
}

#[test]
fn failed_probe_reopens_the_breaker() {
    let mut breaker = opened();

    let turn = run(&mut breaker, 6_000, CallResult::Failed);

    assert_eq!(turn, Some(BreakerChange::Opened { lasts_ms: 5_000 }));
    assert!(breaker.admit(at(10_999), &RULE).is_err());
    assert!(breaker.admit(at(11_000), &RULE).is_ok());
}

#[test]
fn abandoned_probe_frees_its_slot() {
    let mut breaker = opened();
    let (first, _) = breaker.admit(at(6_000), &RULE).unwrap();
    let (_, _) = breaker.admit(at(6_000), &RULE).unwrap();

    breaker.record_result(at(6_001), &RULE, (first, CallResult::Nothing));

    assert!(breaker.admit(at(6_001), &RULE).is_ok());
    assert!(breaker.admit(at(6_001), &RULE).is_err());
}

#[test]
fn stale_results_do_not_affect_a_later_trial() {
    let mut breaker = opened();
    let (early, _) = breaker.admit(at(6_000), &RULE).unwrap();
    run(&mut breaker, 6_000, CallResult::Failed);
    let (_, _) = breaker.admit(at(12_000), &RULE).unwrap();

    let late = [(early, CallResult::Failed), (CallPass::Plain, CallResult::Failed)]
        .map(|end| breaker.record_result(at(12_001), &RULE, end));

    assert_eq!(late, [None, None]);
    assert!(matches!(breaker.phase(at(12_001)), BreakerState::HalfOpen(_)));
}

#[test]
fn queued_calls_do_not_pass_an_open_breaker() {
    let mut breaker = Breaker::new(ME);
    let (pass, _) = breaker.admit(at(0), &RULE).unwrap();
    assert_eq!(breaker.recheck(pass), Ok(()));

    breaker = opened();

    assert!(breaker.recheck(pass).is_err());
}

/// The node that opened the breaker probes first. The others wait for its report, or one and a half
/// times the recovery time.
#[test]
fn remotely_opened_breaker_waits_for_the_remote_probe() {
    let mut breaker = Breaker::new(ME);
    let remote_change = |turn| RemoteBreakerChange { from: OTHER, turn };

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

    assert!(matches!(breaker.admit(at(8_000), &RULE), Ok((CallPass::Plain, None))));
}

#[test]
fn remotely_opened_breaker_probes_itself_without_updates() {
    let mut breaker = Breaker::new(ME);
    breaker.apply_remote_change(
        at(0),
        &RULE,
        RemoteBreakerChange { from: OTHER, turn: BreakerChange::Opened { lasts_ms: 5_000 } },
    );

    let (pass, turn) = breaker.admit(at(7_500), &RULE).unwrap();

    assert!(matches!(pass, CallPass::Probe { .. }));
    assert_eq!(turn, Some(BreakerChange::Probing { lasts_ms: 5_000 }));
}

#[test]
fn disabled_breaker_admits_every_call() {
    let off = BreakerRule { failures: 0, ..RULE };
    let mut breaker = opened();

    breaker.apply_remote_change(
        at(3),
        &off,
        RemoteBreakerChange { from: OTHER, turn: BreakerChange::Opened { lasts_ms: 9 } },
    );
    assert_eq!(breaker.admit(at(3), &off), Ok((CallPass::Plain, None)));

    for _ in 0..100 {
        assert_eq!(breaker.record_result(at(3), &off, (CallPass::Plain, CallResult::Failed)), None);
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
                    (BreakerState::Open(opened), admitted) => {
                        assert_eq!(admitted, Err(opened), "seed {seed}");
                    }
                    (BreakerState::Closed, admitted) => {
                        assert_eq!(admitted, Ok((CallPass::Plain, None)), "seed {seed}");
                        in_flight.push(CallPass::Plain);
                    }
                    (BreakerState::HalfOpen(_), admitted) => {
                        in_flight.extend(admitted.map(|it| it.0));
                    }
                },
                2 | 3 if !in_flight.is_empty() => {
                    let ended = usize::try_from(rng.below(in_flight.len() as u64)).unwrap();
                    let results = [CallResult::Succeeded, CallResult::Failed, CallResult::Nothing];
                    let result = results[usize::try_from(rng.below(3)).unwrap()];
                    let pass = in_flight.swap_remove(ended);
                    let turn = breaker.record_result(at(now), &RULE, (pass, result));
                    if let Some(BreakerChange::Opened { .. }) = turn {
                        assert_eq!(result, CallResult::Failed, "seed {seed}");
                        assert!(breaker.admit(at(now + 4_999), &RULE).is_err(), "seed {seed}");
                    }
                }
                _ => {
                    let turn = [BreakerChange::Closed, BreakerChange::Opened { lasts_ms: 2_000 }];
                    let turn = turn[usize::try_from(rng.below(2)).unwrap()];
                    breaker.apply_remote_change(
                        at(now),
                        &RULE,
                        RemoteBreakerChange { from: OTHER, turn },
                    );
                }
            }
            let newest = in_flight.iter().filter_map(|pass| match pass {
                CallPass::Probe { trial } => Some(*trial),
                CallPass::Plain => None,
            });
            let newest: Vec<u64> = newest.collect();
            let last = newest.iter().max().copied();
            let together = newest.iter().filter(|trial| Some(**trial) == last).count();
            assert!(together <= RULE.probes as usize, "seed {seed}: {together} probes");
        }
    }
}

/// Returns a breaker that opened at 2 ms.
fn opened() -> Breaker {
    let mut breaker = Breaker::new(ME);
    for ms in 0..3 {
        run(&mut breaker, ms, CallResult::Failed);
    }
    breaker
}

/// Runs a call that completes as soon as it is admitted.
fn run(breaker: &mut Breaker, ms: u64, result: CallResult) -> Option<BreakerChange> {
    let now: Instant = at(ms);
    let (pass, _) = breaker.admit(now, &RULE).unwrap();
    breaker.record_result(now, &RULE, (pass, result))
}
