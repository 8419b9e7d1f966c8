//! Barriers that open, break, and are reused.

use covey_types::event::{BarrierBreak, BarrierOutcome};

use super::{Log, NODE, arrive, holder, name};
use crate::coordination::{Barrier, CoordinationCommand, CoordinationError, CoordinationResponse};

#[test]
fn barrier_opens_when_all_parties_arrive_and_is_reusable() {
    let mut log = Log::default();
    let first = log.expect_generation(arrive("a", 3));
    assert_eq!(
        log.expect_generation(arrive("a", 3)),
        first,
        "a party that arrives twice counts once"
    );
    assert_eq!(
        log.execute(arrive("b", 3)),
        Ok(CoordinationResponse::Arrived { generation: first, missing: 1 })
    );
    let mismatch = CoordinationError::Parties { barrier: name("gate"), parties: 3 };
    assert_eq!(log.execute(arrive("c", 2)), Err(mismatch));
    assert_eq!(log.barrier_outcome(first), None);

    assert_eq!(
        log.execute(arrive("c", 3)),
        Ok(CoordinationResponse::Arrived { generation: first, missing: 0 })
    );

    assert_eq!(log.barrier_outcome(first), Some(&BarrierOutcome::Opened));
    assert!(
        log.expect_generation(arrive("a", 2)) > first,
        "the next generation may have another number of parties"
    );
}

#[test]
fn barrier_breaks_for_all_and_names_the_party_that_left() {
    let mut log = Log::default();
    let generation = log.expect_generation(arrive("a", 3));
    log.execute(arrive("b", 3)).unwrap();
    let leave = |generation, session, cause| CoordinationCommand::Leave {
        barrier: name("gate"),
        generation,
        party: holder(session),
        cause,
    };
    log.execute(leave(generation, "stranger", BarrierBreak::Left))
        .unwrap();
    assert_eq!(
        log.barrier_outcome(generation),
        None,
        "a party that never arrived cannot break the barrier"
    );

    log.execute(leave(generation, "b", BarrierBreak::TimedOut)).unwrap();

    let broken = BarrierOutcome::Broken { by: holder("b"), cause: BarrierBreak::TimedOut };
    assert_eq!(log.barrier_outcome(generation), Some(&broken));
    let next = log.expect_generation(arrive("a", 3));
    log.execute(leave(generation, "a", BarrierBreak::Left)).unwrap();
    assert_eq!(log.barrier_outcome(next), None, "the previous generation has ended");
    log.execute(CoordinationCommand::Depart { node: NODE, before: log.index })
        .unwrap();
    let lost = BarrierOutcome::Broken { by: holder("a"), cause: BarrierBreak::NodeLost };
    assert_eq!(log.barrier_outcome(next), Some(&lost));
}

#[test]
fn outcomes_of_recent_generations_are_remembered() {
    let mut log = Log::default();
    let generations: Vec<_> = (0..=Barrier::MAX_PAST_GENERATIONS)
        .map(|_| log.expect_generation(arrive("a", 1)))
        .collect();

    assert_eq!(log.barrier_outcome(generations[0]), None);
    assert!(
        generations[1..]
            .iter()
            .all(|generation| log.barrier_outcome(*generation) == Some(&BarrierOutcome::Opened))
    );
}

#[test]
fn break_affects_only_the_generation_it_names() {
    let mut log = Log::default();
    let generation = log.expect_generation(arrive("a", 3));
    let break_barrier = |generation| CoordinationCommand::Break {
        barrier: name("gate"),
        generation,
        by: holder("operator"),
    };

    assert_eq!(log.execute(break_barrier(generation)), Ok(CoordinationResponse::Free));

    let broken =
        BarrierOutcome::Broken { by: holder("operator"), cause: BarrierBreak::Interrupted };
    assert_eq!(log.barrier_outcome(generation), Some(&broken));
    let error = CoordinationError::GenerationEnded { barrier: name("gate"), generation };
    assert_eq!(log.execute(break_barrier(generation)), Err(error));
    let next = log.expect_generation(arrive("a", 3));
    assert!(log.execute(break_barrier(generation)).is_err());
    assert_eq!(log.barrier_outcome(next), None);
    assert!(log.execute(break_barrier(0)).is_err(), "no party waits in generation zero");
}
