//! Convergence: all nodes hold equal replicas of the replicated state.

use std::fmt::Debug;

use crate::{invariant::Violation, world::World};

const NAME: &str = "converged";

/// Checks the invariant.
///
/// # Errors
///
/// The first two nodes that differ, with the differences.
pub fn check(world: &World) -> Result<(), Violation> {
    let mut first = None;
    for (index, process) in world.live() {
        let mut digest = process.node.digest();
        // Retention is local to each node.
        digest.events.iter_mut().for_each(|(_, held)| held.first = 1);
        let shared = process.node.shared().digest();
        let (with, expected, with_shared) =
            first.get_or_insert_with(|| (index, digest.clone(), shared.clone()));
        if digest != *expected || shared != *with_shared {
            let differ = [
                difference("holdings", &expected.holdings, &digest.holdings),
                difference("buckets", with_shared, &shared),
                difference("events", &expected.events, &digest.events),
            ];
            let found = format!("n{with} and n{index} differ:{}", differ.concat());
            return Err(Violation::new(NAME, found));
        }
    }
    Ok(())
}

fn difference<T: PartialEq + Debug>(what: &str, here: &[T], there: &[T]) -> String {
    let lacks = |one: &[T], other: &[T]| {
        let lacking = other.iter().filter(|item| !one.contains(item));
        lacking.map(|item| format!("{item:?}")).collect::<Vec<_>>()
    };
    let ours = lacks(there, here);
    let theirs = lacks(here, there);
    if ours.is_empty() && theirs.is_empty() {
        return String::new();
    }
    format!(" {what} {ours:?} against {theirs:?}")
}
