//! Barriers that open, break, and are reused.

use covey_types::event::{BarrierBreak, BarrierOutcome};

use super::{Log, NODE, arrive, holder, name};
use crate::coordination::{Barrier, CoordinationCommand, CoordinationError, CoordinationResponse};

#[test]
fn barrier_opens_when_all_parties_arrive_and_is_reusable() {
    let mut log = Log::default();
    let first = log.expect_round(arrive("a", 3));
    assert_eq!(log.expect_round(arrive("a", 3)), first, "a party that arrives twice counts once");
    assert_eq!(
        log.execute(arrive("b", 3)),
        Ok(CoordinationResponse::Arrived { round: first, missing: 1 })
    );
    let mismatch = CoordinationError::Parties { barrier: name("gate"), parties: 3 };
    assert_eq!(log.execute(arrive("c", 2)), Err(mismatch));
    assert_eq!(log.barrier_outcome(first), None);

    assert_eq!(
        log.execute(arrive("c", 3)),
        Ok(CoordinationResponse::Arrived { round: first, missing: 0 })
    );

    assert_eq!(log.barrier_outcome(first), Some(&BarrierOutcome::Opened));
    assert!(
        log.expect_round(arrive("a", 2)) > first,
        "the next round may have another number of parties"
    );
}

#[test]
fn barrier_breaks_for_all_and_names_the_party_that_left() {
    let mut log = Log::default();
    let round = log.expect_round(arrive("a", 3));
    log.execute(arrive("b", 3)).unwrap();
    let leave = |round, session, cause| CoordinationCommand::Leave {
        barrier: name("gate"),
        round,
        party: holder(session),
        cause,
    };
    log.execute(leave(round, "stranger", BarrierBreak::Left)).unwrap();
    assert_eq!(
        log.barrier_outcome(round),
        None,
        "a party that never arrived cannot break the barrier"
    );

    log.execute(leave(round, "b", BarrierBreak::TimedOut)).unwrap();

    let broken = BarrierOutcome::Broken { by: holder("b"), cause: BarrierBreak::TimedOut };
    assert_eq!(log.barrier_outcome(round), Some(&broken));
    let next = log.expect_round(arrive("a", 3));
    log.execute(leave(round, "a", BarrierBreak::Left)).unwrap();
    assert_eq!(log.barrier_outcome(next), None, "the previous round has ended");
    log.execute(CoordinationCommand::Depart { node: NODE, before: log.index })
        .unwrap();
    let lost = BarrierOutcome::Broken { by: holder("a"), cause: BarrierBreak::NodeLost };
    assert_eq!(log.barrier_outcome(next), Some(&lost));
}

#[test]
fn outcomes_of_recent_rounds_are_remembered() {
    let mut log = Log::default();
    let rounds: Vec<_> = (0..=Barrier::MAX_PAST_ROUNDS)
        .map(|_| log.expect_round(arrive("a", 1)))
        .collect();

    assert_eq!(log.barrier_outcome(rounds[0]), None);
    assert!(
        rounds[1..]
            .iter()
            .all(|round| log.barrier_outcome(*round) == Some(&BarrierOutcome::Opened))
    );
}

#[test]
fn break_affects_only_the_round_it_names() {
    let mut log = Log::default();
    let round = log.expect_round(arrive("a", 3));
    let break_barrier =
        |round| CoordinationCommand::Break { barrier: name("gate"), round, by: holder("operator") };

    assert_eq!(log.execute(break_barrier(round)), Ok(CoordinationResponse::Free));

    let broken =
        BarrierOutcome::Broken { by: holder("operator"), cause: BarrierBreak::Interrupted };
    assert_eq!(log.barrier_outcome(round), Some(&broken));
    let error = CoordinationError::RoundEnded { barrier: name("gate"), round };
    assert_eq!(log.execute(break_barrier(round)), Err(error));
    let next = log.expect_round(arrive("a", 3));
    assert!(log.execute(break_barrier(round)).is_err());
    assert_eq!(log.barrier_outcome(next), None);
    assert!(log.execute(break_barrier(0)).is_err(), "no party waits in round zero");
}
