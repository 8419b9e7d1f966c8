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
        // Each node deletes old events by its own retention, so the starts of the ranges may
        // differ.
        digest.events.iter_mut().for_each(|(_, range)| range.first = 1);
        let shared = process.node.shared().digest();
        let (first_index, expected, expected_shared) =
            first.get_or_insert_with(|| (index, digest.clone(), shared.clone()));
        if digest != *expected || shared != *expected_shared {
            let differences = [
                difference("holdings", &expected.nodes, &digest.nodes),
                difference("buckets", expected_shared, &shared),
                difference("events", &expected.events, &digest.events),
            ];
            let message = format!("n{first_index} and n{index} differ:{}", differences.concat());
            return Err(Violation::new(NAME, message));
        }
    }
    Ok(())
}

/// Describes the items that only one of the two lists has; empty if both have the same items.
fn difference<T: PartialEq + Debug>(label: &str, left: &[T], right: &[T]) -> String {
    let missing_from = |list: &[T], other_list: &[T]| {
        let missing_items = other_list.iter().filter(|item| !list.contains(item));
        missing_items.map(|item| format!("{item:?}")).collect::<Vec<_>>()
    };
    let only_left = missing_from(right, left);
    let only_right = missing_from(left, right);
    if only_left.is_empty() && only_right.is_empty() {
        return String::new();
    }
    format!(" {label} {only_left:?} against {only_right:?}")
}
