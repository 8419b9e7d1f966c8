//! Locks, elections and semaphores: holders, queues, and fencing tokens.

use std::time::Duration;

use covey_types::{
    ids::NodeId,
    lease::{LeaseHolder, LockKey},
};

use super::{Log, NODE, acquire, acquire_permit, arrive, holder, lock, name, write};
use crate::coordination::{
    CoordinationCommand, CoordinationError, CoordinationResponse, LockState,
};

#[test]
fn lock_is_granted_in_fifo_order_with_growing_tokens() {
    let mut log = Log::default();
    let first = log.expect_token(acquire("a", true));
    let responses = ["b", "c", "d"].map(|session| log.execute(acquire(session, true)));

    let mut tokens = vec![first];
    for _ in 0..3 {
        let token = *tokens.last().unwrap();
        assert_eq!(
            log.execute(CoordinationCommand::Release { lock: lock(), token }),
            Ok(CoordinationResponse::Free)
        );
        tokens.push(log.first_lease().token);
    }

    let expected = [(0, 2), (1, 3), (2, 4)].map(|(ahead, request_revision)| {
        Ok(CoordinationResponse::Queued { ahead, request_revision })
    });
    assert_eq!(responses, expected);
    assert!(tokens.is_sorted() && tokens.windows(2).all(|pair| pair[0] < pair[1]), "{tokens:?}");
    assert_eq!(log.first_lease().holder, holder("d"));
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
    let token = log.expect_token(acquire("a", true));
    log.execute(acquire("b", true)).unwrap();
    let renewed = log.first_lease().renewed;
    log.execute(CoordinationCommand::Expire { lock: lock(), token, renewed })
        .unwrap();

    let fenced_error = Err(CoordinationError::Fenced { lock: lock(), token });
    assert_eq!(log.execute(CoordinationCommand::Renew { lock: lock(), token }), fenced_error);
    assert_eq!(log.execute(CoordinationCommand::Release { lock: lock(), token }), fenced_error);
    assert_eq!(log.first_lease().holder, holder("b"));
}

#[test]
fn revoked_holder_is_fenced_and_the_next_waiter_is_granted() {
    let mut log = Log::default();
    let token = log.expect_token(acquire("a", true));
    log.execute(acquire("b", true)).unwrap();

    assert_eq!(
        log.execute_as_node(NodeId([2; 32]), CoordinationCommand::Revoke { lock: lock(), token }),
        Ok(CoordinationResponse::Free)
    );

    let fenced_error = Err(CoordinationError::Fenced { lock: lock(), token });
    let command = Box::new(write("late", None));
    assert_eq!(
        log.execute(CoordinationCommand::Fenced { lock: lock(), token, command }),
        fenced_error
    );
    assert_eq!(
        log.execute(CoordinationCommand::Revoke { lock: lock(), token }),
        fenced_error,
        "a stale token does not revoke the lease of b"
    );
    assert_eq!(log.first_lease().holder, holder("b"));
    assert!(log.first_lease().token > token);
}

#[test]
fn no_member_revokes_the_lease_of_an_exclusive_agent() {
    let key = LockKey::agent(name("greeter"));
    let revoke = |lock| CoordinationCommand::Revoke { lock, token: 1 };
    let revoke_agent = revoke(key.clone());
    let revoke_lock = revoke(lock());
    let member = NodeId([2; 32]);

    assert!(!revoke_agent.is_allowed_for(member));
    assert_eq!(revoke_agent.check_for_user(), Err(CoordinationError::NodeOnly { lock: key }));
    assert!(revoke_lock.is_allowed_for(member));
    assert_eq!(revoke_lock.check_for_user(), Ok(()));
}

#[test]
fn renewal_before_the_expiry_keeps_the_lease() {
    let mut log = Log::default();
    let token = log.expect_token(acquire("a", true));
    let renewed = log.first_lease().renewed;
    log.execute(CoordinationCommand::Renew { lock: lock(), token })
        .unwrap();

    log.execute(CoordinationCommand::Expire { lock: lock(), token, renewed })
        .unwrap();

    assert_eq!(log.first_lease().token, token);
}

#[test]
fn repeated_acquire_neither_queues_twice_nor_loses_the_token() {
    let mut log = Log::default();
    let token = log.expect_token(acquire("a", true));
    log.execute(acquire("b", true)).unwrap();

    assert_eq!(log.execute(acquire("a", false)), Ok(CoordinationResponse::Held { token }));
    assert_eq!(
        log.execute(acquire("b", true)),
        Ok(CoordinationResponse::Queued { ahead: 0, request_revision: 4 })
    );
    let error = CoordinationError::Held { lock: lock(), holder: holder("a") };
    assert_eq!(log.execute(acquire("c", false)), Err(error));
    assert_eq!(log.state.lock_state(&lock()).unwrap().queue.len(), 1);
}

#[test]
fn cancelled_waiter_is_skipped() {
    let mut log = Log::default();
    let token = log.expect_token(acquire("a", true));
    log.execute(acquire("b", true)).unwrap();
    let request_revision = log.index;
    log.execute(acquire("c", true)).unwrap();

    log.execute(CoordinationCommand::Withdraw {
        lock: lock(),
        holder: holder("b"),
        request_revision,
        gone: true,
    })
    .unwrap();
    log.execute(CoordinationCommand::Release { lock: lock(), token })
        .unwrap();

    assert_eq!(log.first_lease().holder, holder("c"));
}

#[test]
fn cancelling_one_of_two_waits_keeps_the_other() {
    let mut log = Log::default();
    let token = log.expect_token(acquire("a", true));
    log.execute(acquire("b", true)).unwrap();
    log.execute(acquire("b", true)).unwrap();
    let second = log.index;
    let holder = holder("b");

    let withdraw_request = CoordinationCommand::Withdraw {
        lock: lock(),
        holder: holder.clone(),
        request_revision: second,
        gone: true,
    };
    log.execute(withdraw_request).unwrap();
    log.execute(CoordinationCommand::Release { lock: lock(), token })
        .unwrap();

    assert_eq!(log.first_lease().holder, holder);
}

/// Regression: if a waiting client had disconnected before its grant, the lock stayed idle for a
/// whole lease.
#[test]
fn cancelled_wait_releases_its_unobserved_grant() {
    // Lets `b` wait and obtain the lock, and returns the command that cancels the wait.
    let queue_and_grant = |log: &mut Log| {
        let token = log.expect_token(acquire("a", true));
        log.execute(acquire("b", true)).unwrap();
        let request_revision = log.index;
        log.execute(CoordinationCommand::Release { lock: lock(), token })
            .unwrap();
        CoordinationCommand::Withdraw {
            lock: lock(),
            holder: holder("b"),
            request_revision,
            gone: true,
        }
    };
    let mut log = Log::default();
    let withdraw_request = queue_and_grant(&mut log);
    assert_eq!(log.execute(withdraw_request), Ok(CoordinationResponse::Free));
    assert!(log.state.lock_state(&lock()).is_none());

    let withdraw_request = queue_and_grant(&mut log);
    log.execute(CoordinationCommand::Renew { lock: lock(), token: log.first_lease().token })
        .unwrap();
    log.execute(withdraw_request).unwrap();
    assert_eq!(log.first_lease().holder, holder("b"));
}

/// Every member can read a token, so a token does not prove ownership. Regression: an agent
/// released the lock of another.
#[test]
fn only_the_holder_renews_or_releases_a_lease() {
    let mut log = Log::default();
    let token = log.expect_token(acquire("a", true));
    let renew = || CoordinationCommand::Renew { lock: lock(), token };
    let release = || CoordinationCommand::Release { lock: lock(), token };
    let not_holder = Err(CoordinationError::NotHolder { lock: lock(), holder: holder("a") });

    for command in [renew(), release()] {
        assert_eq!(log.execute_as_node(NodeId([2; 32]), command.clone()), not_holder);
        assert_eq!(
            log.execute_as_agent("a", command),
            not_holder,
            "an agent is not the session of its name"
        );
    }

    assert_eq!(log.execute(renew()), Ok(CoordinationResponse::Held { token }));
    assert_eq!(log.execute(release()), Ok(CoordinationResponse::Free));
}

#[test]
fn agent_and_session_of_one_name_are_two_holders() {
    let mut log = Log::default();
    let acquire_as_agent = CoordinationCommand::Acquire {
        lock: lock(),
        holder: LeaseHolder::agent(NODE, name("a")),
        permits: 1,
        lease: Duration::from_secs(10),
        wait: false,
    };
    let Ok(CoordinationResponse::Held { token }) = log.execute_as_agent("a", acquire_as_agent)
    else {
        panic!("the lock is free")
    };

    let holder = LeaseHolder::agent(NODE, name("a"));
    assert_eq!(
        log.execute(acquire("a", false)),
        Err(CoordinationError::Held { lock: lock(), holder: holder.clone() })
    );
    let release = CoordinationCommand::Release { lock: lock(), token };
    let not_holder = Err(CoordinationError::NotHolder { lock: lock(), holder });
    assert_eq!(log.execute(release.clone()), not_holder);
    assert_eq!(log.execute_as_agent("a", release), Ok(CoordinationResponse::Free));
}

#[test]
fn no_member_waits_or_holds_in_the_name_of_another() {
    let own_node = NODE;
    let other_node = NodeId([2; 32]);
    let withdraw_request = CoordinationCommand::Withdraw {
        lock: lock(),
        holder: holder("a"),
        request_revision: 1,
        gone: true,
    };

    for command in [acquire("a", true), withdraw_request, arrive("a", 2)] {
        assert!(
            command.is_allowed_for(own_node) && !command.is_allowed_for(other_node),
            "{command:?}"
        );
    }
}

#[test]
fn queue_and_lease_are_bounded() {
    let mut log = Log::default();
    log.execute(acquire("a", true)).unwrap();
    for number in 0..LockState::QUEUE_CAPACITY {
        log.execute(acquire(&format!("w{number}"), true)).unwrap();
    }

    let full = CoordinationError::QueueFull { lock: lock(), capacity: LockState::QUEUE_CAPACITY };
    assert_eq!(log.execute(acquire("late", true)), Err(full));
    let short_lease = CoordinationCommand::Acquire {
        lock: LockKey::lock(name("other")),
        holder: holder("a"),
        permits: 1,
        lease: Duration::from_millis(999),
        wait: false,
    };
    assert!(matches!(
        log.execute(short_lease),
        Err(CoordinationError::LeaseDuration { min_ms: 1_000, .. })
    ));
}

#[test]
fn semaphore_has_as_many_holders_as_permits() {
    let mut log = Log::default();
    let pool = || LockKey::semaphore(name("pool"));
    let [first, second] =
        ["a", "b"].map(|session| log.expect_token(acquire_permit(pool(), session, 2, true)));
    assert_eq!(
        log.execute(acquire_permit(pool(), "c", 2, true)),
        Ok(CoordinationResponse::Queued { ahead: 0, request_revision: 3 })
    );
    assert_eq!(
        log.execute(acquire_permit(pool(), "d", 2, true)),
        Ok(CoordinationResponse::Queued { ahead: 1, request_revision: 4 })
    );
    let mismatch = CoordinationError::Permits { lock: pool(), permits: 2 };
    assert_eq!(log.execute(acquire_permit(pool(), "e", 3, true)), Err(mismatch));

    log.execute(CoordinationCommand::Release { lock: pool(), token: first })
        .unwrap();

    let lock_state = log.state.lock_state(&pool()).unwrap();
    let holders: Vec<_> = lock_state.leases.iter().map(|lease| lease.holder.clone()).collect();
    assert_eq!(holders, [holder("b"), holder("c")]);
    assert!(lock_state.leases[1].token > second);
    let oversized = log.execute(acquire_permit(
        LockKey::semaphore(name("huge")),
        "a",
        LockState::MAX_PERMITS + 1,
        true,
    ));
    assert!(matches!(oversized, Err(CoordinationError::Permits { .. })));
    assert!(matches!(
        log.execute(acquire_permit(lock(), "a", 2, true)),
        Err(CoordinationError::Permits { .. })
    ));
}

#[test]
fn resigned_leader_is_succeeded_under_a_later_term() {
    let mut log = Log::default();
    let election = || LockKey::election(name("lead"));
    let term = log.expect_token(acquire_permit(election(), "a", 1, true));
    log.execute(acquire_permit(election(), "b", 1, true)).unwrap();
    assert!(
        log.state.lock_state(&LockKey::lock(name("lead"))).is_none(),
        "locks and elections have separate names"
    );

    log.execute(CoordinationCommand::Release { lock: election(), token: term })
        .unwrap();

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

    log.execute(CoordinationCommand::Depart { node: NODE, before })
        .unwrap();

    let queue = &log.state.lock_state(&lock()).unwrap().queue;
    assert_eq!(queue.iter().map(|waiter| &waiter.holder).collect::<Vec<_>>(), [&holder("c")]);
    assert_eq!(
        log.first_lease().holder,
        holder("a"),
        "a held lock is released when its lease expires"
    );
}

#[test]
fn fenced_command_applies_only_during_the_lease() {
    let mut log = Log::default();
    let token = log.expect_token(acquire("a", true));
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
    let renewed = log.first_lease().renewed;
    log.execute(CoordinationCommand::Expire { lock: lock(), token, renewed })
        .unwrap();

    let late_write = log.execute(fenced(write("still mine", None)));

    assert_eq!(late_write, Err(CoordinationError::Fenced { lock: lock(), token }));
    assert_eq!(log.state.variable(&name("mode")).unwrap().last.value, "mine");
}
