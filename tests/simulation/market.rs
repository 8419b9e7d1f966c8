//! Auctions and escrow while nodes die, fall silent and retry, against a model of the Raft group.
//!
//! There is a single log. The seed decides the lag at which a node applies the log, the view of the
//! members, and the loss of messages; every node proposes the steps that are due in the local
//! state.
//! Bidders retry unanswered proposals under the same key. The invariants are checked after every
//! entry.

mod planted;
mod traders;
mod world;

use covey_sim::invariant::Violation;

use crate::harness::each_seed;
use world::{KINDS, MarketWorld, Storm};

/// $1, $2: checked after every entry, under all faults.
#[test]
fn credits_are_conserved_and_every_hold_ends_for_every_seed() {
    each_seed("market::credits_are_conserved", 0..1_000, |seed| {
        let mut world = MarketWorld::new(seed, Storm::everything());
        world.mixed_traffic();
        world.run()?;
        world.all_is_over()
    });
}

/// $3: kills the steward after every entry of an auction; no acknowledged bid is lost or
/// duplicated.
#[test]
fn auction_has_one_outcome_wherever_its_steward_dies() {
    each_seed("market::auction_has_one_outcome", 0..500, |seed| {
        for kind in KINDS {
            let steps = one_auction(seed, kind, None)?;
            for step in 0..=steps {
                one_auction(seed, kind, Some(step))?;
            }
        }
        Ok(())
    });
}

/// Runs one auction and returns the number of entries.
fn one_auction(seed: u64, kind: &str, dies: Option<usize>) -> Result<usize, Violation> {
    let mut world = MarketWorld::new(seed, Storm { dies, ..Storm::some() });
    world.one_auction(kind);
    world.run()?;
    world.all_is_over()?;
    Ok(world.entries())
}
