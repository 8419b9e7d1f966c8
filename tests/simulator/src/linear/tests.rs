//! Histories that are known to be linearizable, or not to be.

use super::{
    Call, CheckError, Counter, CounterOp, Lock, LockOp, LockRet, Variable, VariableOp, VariableRet,
    check, with_ends,
};

#[test]
fn concurrent_calls_may_take_effect_in_any_order() {
    let history = [
        completed_call(0, 10, CounterOp::Add(1), 3),
        completed_call(0, 10, CounterOp::Add(2), 2),
        completed_call(11, 12, CounterOp::Read, 3),
    ];

    assert_eq!(check::<Counter>(&history), Ok(()));
}

#[test]
fn stale_read_is_refused() {
    let history =
        [completed_call(0, 1, CounterOp::Add(1), 1), completed_call(2, 3, CounterOp::Read, 0)];

    let result = check::<Counter>(&history);

    assert!(matches!(result, Err(CheckError::NoOrder { explained: 1, calls: 2, .. })));
}

#[test]
fn call_with_an_unknown_outcome_applies_late_or_never() {
    let pending_add = || Call::pending(CounterOp::Add(5), 0);
    let reads = |values: [i64; 2]| {
        [
            pending_add(),
            completed_call(20, 21, CounterOp::Read, values[0]),
            completed_call(30, 31, CounterOp::Read, values[1]),
        ]
    };

    assert_eq!(check::<Counter>(&reads([0, 0])), Ok(()));
    assert_eq!(check::<Counter>(&reads([0, 5])), Ok(()));
    assert!(check::<Counter>(&reads([5, 0])).is_err(), "a later read loses an observed write");
    let read_before_add =
        [completed_call(0, 1, CounterOp::Read, 5), Call::pending(CounterOp::Add(5), 2)];
    assert!(
        check::<Counter>(&read_before_add).is_err(),
        "a read observes a write that was not issued yet"
    );
}

#[test]
fn version_of_an_unknown_write_is_learned_once() {
    let write = |value, expected| VariableOp::Write { value, expected };
    let history = |second| {
        [
            Call::pending(write(1, None), 0),
            completed_call(10, 11, VariableOp::Read, VariableRet::Read(Some((1, 7)))),
            completed_call(12, 13, write(2, Some(6)), VariableRet::Conflict(7)),
            completed_call(14, 15, write(3, Some(7)), VariableRet::Wrote(second)),
        ]
    };

    assert_eq!(check::<Variable>(&history(9)), Ok(()));
    assert!(check::<Variable>(&history(7)).is_err(), "versions grow");
}

#[test]
fn lock_has_one_holder_until_its_lease_is_over() {
    let grant = |started_at, holder, token| {
        completed_call(
            started_at,
            started_at + 1,
            LockOp::Acquire { holder, lease: 100, permits: 1 },
            LockRet::Held(token),
        )
    };
    let history = |second_start| with_ends(vec![grant(0, 1, 5), grant(second_start, 2, 6)], false);

    assert_eq!(check::<Lock>(&history(100)), Ok(()));
    assert!(check::<Lock>(&history(50)).is_err());
    let early_history = with_ends(vec![grant(0, 1, 5), grant(50, 2, 6)], true);
    assert_eq!(check::<Lock>(&early_history), Ok(()));
    let shrinking_tokens = with_ends(vec![grant(0, 1, 5), grant(200, 2, 4)], false);
    assert!(check::<Lock>(&shrinking_tokens).is_err(), "tokens grow");
}

#[test]
fn token_stays_valid_until_the_renewed_lease_ends() {
    let renew = LockOp::Renew { token: 5, lease: 100 };
    let history = |started_at, ret| {
        with_ends(
            vec![
                completed_call(
                    0,
                    1,
                    LockOp::Acquire { holder: 1, lease: 100, permits: 1 },
                    LockRet::Held(5),
                ),
                completed_call(90, 91, renew.clone(), LockRet::Held(5)),
                completed_call(started_at, started_at + 1, LockOp::Release { token: 5 }, ret),
            ],
            false,
        )
    };

    assert_eq!(check::<Lock>(&history(150, LockRet::Freed)), Ok(()));
    assert!(check::<Lock>(&history(150, LockRet::Fenced)).is_err());
    assert_eq!(check::<Lock>(&history(190, LockRet::Fenced)), Ok(()));
}

#[test]
fn semaphore_has_as_many_holders_as_permits() {
    let acquire = |started_at, holder, ret| {
        completed_call(
            started_at,
            started_at + 1,
            LockOp::Acquire { holder, lease: 100, permits: 2 },
            ret,
        )
    };
    let history = |third_result| {
        let first_two = [acquire(0, 1, LockRet::Held(5)), acquire(2, 2, LockRet::Held(6))];
        with_ends(first_two.into_iter().chain([acquire(4, 3, third_result)]).collect(), false)
    };

    assert_eq!(check::<Lock>(&history(LockRet::Taken { by: 2 })), Ok(()));
    assert!(check::<Lock>(&history(LockRet::Held(7))).is_err());
}

#[test]
fn valid_token_of_another_holder_is_rejected() {
    let history = |started_at, ret| {
        let acquire = LockOp::Acquire { holder: 1, lease: 100, permits: 1 };
        let calls = vec![
            completed_call(0, 1, acquire, LockRet::Held(5)),
            completed_call(started_at, started_at + 1, LockOp::UseForeignToken { token: 5 }, ret),
        ];
        with_ends(calls, false)
    };

    assert_eq!(check::<Lock>(&history(50, LockRet::NotHolder)), Ok(()));
    assert_eq!(check::<Lock>(&history(100, LockRet::Fenced)), Ok(()));
    assert!(check::<Lock>(&history(50, LockRet::Freed)).is_err());
    assert!(check::<Lock>(&history(50, LockRet::Fenced)).is_err());
}

/// Regression: the number of orders doubled with each request that was cancelled.
#[test]
fn cancelled_requests_are_checked_quickly() {
    let acquire = |holder| LockOp::Acquire { holder, lease: 100, permits: 1 };
    let cancelled_calls = (10..50).map(|holder| Call::pending(acquire(holder), 0));
    let history = |second_start| {
        let completed_calls = [
            completed_call(10, 11, acquire(1), LockRet::Held(5)),
            completed_call(20, 21, acquire(2), LockRet::Taken { by: 1 }),
            completed_call(second_start, second_start + 1, acquire(2), LockRet::Taken { by: 30 }),
            completed_call(second_start + 2, second_start + 3, acquire(3), LockRet::Held(9)),
        ];
        with_ends(completed_calls.into_iter().chain(cancelled_calls.clone()).collect(), false)
    };

    assert_eq!(check::<Lock>(&history(110)), Ok(()));
    assert!(matches!(check::<Lock>(&history(50)), Err(CheckError::NoOrder { .. })));
}

#[test]
fn five_hundred_calls_with_unknown_outcomes_are_checked_quickly() {
    let mut value = 0;
    let mut history = Vec::new();
    for call in 0..500_u64 {
        let delta = i64::try_from(call).unwrap();
        if call % 25 == 7 {
            history.push(Call::pending(CounterOp::Add(delta), call * 10));
        } else {
            value += delta;
            history.push(completed_call(call * 10, call * 10 + 35, CounterOp::Add(delta), value));
        }
    }

    assert_eq!(check::<Counter>(&history), Ok(()));
}

/// Returns a call that ran from `started_at` to `ended_at` and returned `ret`.
fn completed_call<O, R>(started_at: u64, ended_at: u64, op: O, ret: R) -> Call<O, R> {
    Call { op, started_at, completion: Some((ended_at, ret)) }
}
