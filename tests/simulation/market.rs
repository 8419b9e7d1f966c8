//! Auctions and escrow while nodes die, fall silent and retry, against a model of the Raft group.
//!
//! There is a single log. The seed decides the lag at which a node applies the log, its view of the
//! members, and the loss of messages. Every node proposes the steps that are due in its local
//! state. Bidders retry unanswered proposals under the same key. The invariants are checked after
//! every entry.

mod planted;
mod traders;
mod world;

use covey_simulator::invariant::Violation;

use crate::harness::each_seed;
use world::{FaultRates, KINDS, MarketWorld};

/// Checks the invariants $1 and $2 of `market` after every log entry, under all faults.
#[test]
fn credits_are_conserved_and_every_hold_ends_for_every_seed() {
    each_seed("market::credits_are_conserved", 0..1_000, |seed| {
        let mut world = MarketWorld::new(seed, FaultRates::everything());
        world.start_mixed_traffic();
        world.run()?;
        world.check_final_state()
    });
}

/// Checks the invariant $3 of `market`. Each run kills the steward after a different log entry
/// of an auction, and no acknowledged bid may be lost or duplicated.
#[test]
fn auction_has_one_outcome_wherever_its_steward_dies() {
    each_seed("market::auction_has_one_outcome", 0..500, |seed| {
        for kind in KINDS {
            let steps = run_auction(seed, kind, None)?;
            for step in 0..=steps {
                run_auction(seed, kind, Some(step))?;
            }
        }
        Ok(())
    });
}

/// Runs one auction and returns the number of log entries. The steward dies after
/// `kill_steward_after` entries, if set.
fn run_auction(
    seed: u64,
    kind: &str,
    kill_steward_after: Option<usize>,
) -> Result<usize, Violation> {
    let mut world =
        MarketWorld::new(seed, FaultRates { kill_steward_after, ..FaultRates::light() });
    world.start_auction(kind);
    world.run()?;
    world.check_final_state()?;
    Ok(world.log_len())
}
