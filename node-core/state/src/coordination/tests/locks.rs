//! Locks, elections and semaphores: holders, queues, and fencing tokens.

use std::time::Duration;

use covey_types::{
    ids::NodeId,
    lease::{LeaseHolder, LockKey},
};

use super::{Log, NODE, acquire, arrive, holder, lock, name, take, write};
use crate::coordination::{
    CoordinationCommand, CoordinationError, CoordinationResponse, LockState,
};

#[test]
fn lock_is_granted_in_fifo_order_with_growing_tokens() {
    let mut log = Log::default();
    let first = log.token(acquire("a", true));
    let lines = ["b", "c", "d"].map(|who| log.execute(acquire(who, true)));

    let mut tokens = vec![first];
    for _ in 0..3 {
        let token = *tokens.last().unwrap();
        assert_eq!(
            log.execute(CoordinationCommand::Release { lock: lock(), token }),
            Ok(CoordinationResponse::Free)
        );
        tokens.push(log.hold().token);
    }

    let places = [(0, 2), (1, 3), (2, 4)]
        .map(|(ahead, asked)| Ok(CoordinationResponse::Waits { ahead, asked }));
    assert_eq!(lines, places);
    assert!(tokens.is_sorted() && tokens.windows(2).all(|pair| pair[0] < pair[1]), "{tokens:?}");
    assert_eq!(log.hold().holder, holder("d"));
    let token = *tokens.last().unwrap();
    assert_eq!(
        log.execute(CoordinationCommand::Release { lock: lock(), token }),
        Ok(CoordinationResponse::Free)
    );
    assert!(log.state.lock_state(&lock()).is_none());
}

#[test]
fn token_of_an_expired_lease_is_refused() {
    let mut log = Log::default();
    let token = log.token(acquire("a", true));
    log.execute(acquire("b", true)).unwrap();
    let renewed = log.hold().renewed;
    log.execute(CoordinationCommand::Expire { lock: lock(), token, renewed }).unwrap();

    let fenced = Err(CoordinationError::Fenced { lock: lock(), token });
    assert_eq!(log.execute(CoordinationCommand::Renew { lock: lock(), token }), fenced);
    assert_eq!(log.execute(CoordinationCommand::Release { lock: lock(), token }), fenced);
    assert_eq!(log.hold().holder, holder("b"));
}

#[test]
fn revoked_holder_is_fenced_and_the_next_waiter_is_granted() {
    let mut log = Log::default();
    let token = log.token(acquire("a", true));
    log.execute(acquire("b", true)).unwrap();

    assert_eq!(
        log.as_node(NodeId([2; 32]), CoordinationCommand::Revoke { lock: lock(), token }),
        Ok(CoordinationResponse::Free)
    );

    let fenced = Err(CoordinationError::Fenced { lock: lock(), token });
    let command = Box::new(write("late", None));
    assert_eq!(log.execute(CoordinationCommand::Fenced { lock: lock(), token, command }), fenced);
    assert_eq!(
        log.execute(CoordinationCommand::Revoke { lock: lock(), token }),
        fenced,
        "b keeps what it came to hold"
    );
    assert_eq!(log.hold().holder, holder("b"));
    assert!(log.hold().token > token);
}

#[test]
fn no_member_revokes_the_lease_of_an_exclusive_agent() {
    let key = LockKey::agent(name("greeter"));
    let revoke = |lock| CoordinationCommand::Revoke { lock, token: 1 };
    let agent = revoke(key.clone());
    let other = revoke(lock());
    let member = NodeId([2; 32]);

    assert!(!agent.is_allowed_for(member));
    assert_eq!(agent.check_for_user(), Err(CoordinationError::NodeOnly { lock: key }));
    assert!(other.is_allowed_for(member));
    assert_eq!(other.check_for_user(), Ok(()));
}

#[test]
fn renewal_before_the_expiry_keeps_the_lease() {
    let mut log = Log::default();
    let token = log.token(acquire("a", true));
    let renewed = log.hold().renewed;
    log.execute(CoordinationCommand::Renew { lock: lock(), token }).unwrap();

    log.execute(CoordinationCommand::Expire { lock: lock(), token, renewed }).unwrap();

    assert_eq!(log.hold().token, token);
}

#[test]
fn repeated_acquire_neither_queues_twice_nor_loses_the_token() {
    let mut log = Log::default();
    let token = log.token(acquire("a", true));
    log.execute(acquire("b", true)).unwrap();

    assert_eq!(log.execute(acquire("a", false)), Ok(CoordinationResponse::Held { token }));
    assert_eq!(
        log.execute(acquire("b", true)),
        Ok(CoordinationResponse::Waits { ahead: 0, asked: 4 })
    );
    let refused = CoordinationError::Held { lock: lock(), holder: holder("a") };
    assert_eq!(log.execute(acquire("c", false)), Err(refused));
    assert_eq!(log.state.lock_state(&lock()).unwrap().queue.len(), 1);
}

#[test]
fn cancelled_waiter_is_skipped() {
    let mut log = Log::default();
    let token = log.token(acquire("a", true));
    log.execute(acquire("b", true)).unwrap();
    let asked = log.index;
    log.execute(acquire("c", true)).unwrap();

    log.execute(CoordinationCommand::Withdraw {
        lock: lock(),
        holder: holder("b"),
        asked,
        gone: true,
    })
    .unwrap();
    log.execute(CoordinationCommand::Release { lock: lock(), token }).unwrap();

    assert_eq!(log.hold().holder, holder("c"));
}

#[test]
fn cancelling_one_of_two_waits_keeps_the_other() {
    let mut log = Log::default();
    let token = log.token(acquire("a", true));
    log.execute(acquire("b", true)).unwrap();
    log.execute(acquire("b", true)).unwrap();
    let second = log.index;
    let holder = holder("b");

    let withdraw_request = CoordinationCommand::Withdraw {
        lock: lock(),
        holder: holder.clone(),
        asked: second,
        gone: true,
    };
    log.execute(withdraw_request).unwrap();
    log.execute(CoordinationCommand::Release { lock: lock(), token }).unwrap();

    assert_eq!(log.hold().holder, holder);
}

/// Regression: if a waiting client was gone at its turn, the lock stayed idle for a whole lease.
#[test]
fn cancelled_wait_releases_its_unobserved_grant() {
    let waits = |log: &mut Log| {
        let token = log.token(acquire("a", true));
        log.execute(acquire("b", true)).unwrap();
        let asked = log.index;
        log.execute(CoordinationCommand::Release { lock: lock(), token }).unwrap();
        CoordinationCommand::Withdraw { lock: lock(), holder: holder("b"), asked, gone: true }
    };
    let mut log = Log::default();
    let withdraw_request = waits(&mut log);
    assert_eq!(log.execute(withdraw_request), Ok(CoordinationResponse::Free));
    assert!(log.state.lock_state(&lock()).is_none());

    let withdraw_request = waits(&mut log);
    log.execute(CoordinationCommand::Renew { lock: lock(), token: log.hold().token }).unwrap();
    log.execute(withdraw_request).unwrap();
    assert_eq!(log.hold().holder, holder("b"));
}

/// Every member can read a token, so a token does not prove ownership. Regression: an agent
/// released the lock of another.
#[test]
fn only_the_holder_renews_or_releases_a_lease() {
    let mut log = Log::default();
    let token = log.token(acquire("a", true));
    let renew = || CoordinationCommand::Renew { lock: lock(), token };
    let release = || CoordinationCommand::Release { lock: lock(), token };
    let refused = Err(CoordinationError::NotHolder { lock: lock(), holder: holder("a") });

    for command in [renew(), release()] {
        assert_eq!(log.as_node(NodeId([2; 32]), command.clone()), refused);
        assert_eq!(log.as_agent("a", command), refused, "an agent is not the session of its name");
    }

    assert_eq!(log.execute(renew()), Ok(CoordinationResponse::Held { token }));
    assert_eq!(log.execute(release()), Ok(CoordinationResponse::Free));
}

#[test]
fn agent_and_session_of_one_name_are_two_holders() {
    let mut log = Log::default();
    let own = CoordinationCommand::Acquire {
        lock: lock(),
        holder: LeaseHolder::agent(NODE, name("a")),
        permits: 1,
        lease: Duration::from_secs(10),
        wait: false,
    };
    let Ok(CoordinationResponse::Held { token }) = log.as_agent("a", own) else {
        panic!("it is free")
    };

    let holder = LeaseHolder::agent(NODE, name("a"));
    assert_eq!(
        log.execute(acquire("a", false)),
        Err(CoordinationError::Held { lock: lock(), holder: holder.clone() })
    );
    let release = CoordinationCommand::Release { lock: lock(), token };
    let refused = Err(CoordinationError::NotHolder { lock: lock(), holder });
    assert_eq!(log.execute(release.clone()), refused);
    assert_eq!(log.as_agent("a", release), Ok(CoordinationResponse::Free));
}

#[test]
fn no_member_waits_or_holds_in_the_name_of_another() {
    let own = NODE;
    let other = NodeId([2; 32]);
    let withdraw_request =
        CoordinationCommand::Withdraw { lock: lock(), holder: holder("a"), asked: 1, gone: true };

    for command in [acquire("a", true), withdraw_request, arrive("a", 2)] {
        assert!(command.is_allowed_for(own) && !command.is_allowed_for(other), "{command:?}");
    }
}

#[test]
fn queue_and_lease_are_bounded() {
    let mut log = Log::default();
    log.execute(acquire("a", true)).unwrap();
    for who in 0..LockState::QUEUE_CAPACITY {
        log.execute(acquire(&format!("w{who}"), true)).unwrap();
    }

    let full = CoordinationError::QueueFull { lock: lock(), capacity: LockState::QUEUE_CAPACITY };
    assert_eq!(log.execute(acquire("late", true)), Err(full));
    let short = CoordinationCommand::Acquire {
        lock: LockKey::lock(name("other")),
        holder: holder("a"),
        permits: 1,
        lease: Duration::from_millis(999),
        wait: false,
    };
    assert!(matches!(
        log.execute(short),
        Err(CoordinationError::LeaseDuration { min_ms: 1_000, .. })
    ));
}

#[test]
fn semaphore_has_as_many_holders_as_permits() {
    let mut log = Log::default();
    let pool = || LockKey::semaphore(name("pool"));
    let [first, second] = ["a", "b"].map(|who| log.token(take(pool(), who, 2, true)));
    assert_eq!(
        log.execute(take(pool(), "c", 2, true)),
        Ok(CoordinationResponse::Waits { ahead: 0, asked: 3 })
    );
    assert_eq!(
        log.execute(take(pool(), "d", 2, true)),
        Ok(CoordinationResponse::Waits { ahead: 1, asked: 4 })
    );
    let other = CoordinationError::Permits { lock: pool(), permits: 2 };
    assert_eq!(log.execute(take(pool(), "e", 3, true)), Err(other));

    log.execute(CoordinationCommand::Release { lock: pool(), token: first }).unwrap();

    let seats = log.state.lock_state(&pool()).unwrap();
    let holders: Vec<_> = seats.leases.iter().map(|hold| hold.holder.clone()).collect();
    assert_eq!(holders, [holder("b"), holder("c")]);
    assert!(seats.leases[1].token > second);
    let much =
        log.execute(take(LockKey::semaphore(name("huge")), "a", LockState::MAX_PERMITS + 1, true));
    assert!(matches!(much, Err(CoordinationError::Permits { .. })));
    assert!(matches!(
        log.execute(take(lock(), "a", 2, true)),
        Err(CoordinationError::Permits { .. })
    ));
}

#[test]
fn resigned_leader_is_succeeded_under_a_later_term() {
    let mut log = Log::default();
    let election = || LockKey::election(name("lead"));
    let term = log.token(take(election(), "a", 1, true));
    log.execute(take(election(), "b", 1, true)).unwrap();
    assert!(log.state.lock_state(&LockKey::lock(name("lead"))).is_none(), "names are of a kind");

    log.execute(CoordinationCommand::Release { lock: election(), token: term }).unwrap();

    let next = &log.state.lock_state(&election()).unwrap().leases[0];
    assert!(next.holder == holder("b") && next.token > term);
}

#[test]
fn waiters_of_a_lost_node_are_removed() {
    let mut log = Log::default();
    log.execute(acquire("a", true)).unwrap();
    log.execute(acquire("b", true)).unwrap();
    let before = log.index;
    log.execute(acquire("c", true)).unwrap();

    log.execute(CoordinationCommand::Depart { node: NODE, before }).unwrap();

    let line = &log.state.lock_state(&lock()).unwrap().queue;
    assert_eq!(line.iter().map(|waiter| &waiter.holder).collect::<Vec<_>>(), [&holder("c")]);
    assert_eq!(log.hold().holder, holder("a"), "what is held ends with its lease");
}

#[test]
fn fenced_command_applies_only_during_the_lease() {
    let mut log = Log::default();
    let token = log.token(acquire("a", true));
    let fenced =
        |command| CoordinationCommand::Fenced { lock: lock(), token, command: Box::new(command) };
    assert!(matches!(
        log.execute(fenced(write("mine", None))),
        Ok(CoordinationResponse::Wrote { .. })
    ));
    assert_eq!(
        log.execute(fenced(fenced(write("mine", None)))),
        Err(CoordinationError::NestedFence)
    );
    let renewed = log.hold().renewed;
    log.execute(CoordinationCommand::Expire { lock: lock(), token, renewed }).unwrap();

    let late = log.execute(fenced(write("still mine", None)));

    assert_eq!(late, Err(CoordinationError::Fenced { lock: lock(), token }));
    assert_eq!(log.state.variable(&name("mode")).unwrap().last.value, "mine");
}
