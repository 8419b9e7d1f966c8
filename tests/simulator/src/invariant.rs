//! Cluster invariants, one per file. A check inspects the whole world from outside and returns the
//! first violation.

pub mod contiguous;
pub mod converged;
pub mod durable;
pub mod events;
pub mod membership;
pub mod one_holder;
pub mod one_instance;
pub mod one_winner;
pub mod watched;

pub use crate::violation::Violation;
use crate::world::World;

/// Check of an invariant.
pub type Invariant = fn(&World) -> Result<(), Violation>;

/// Invariants that hold once all faults have ended and the cluster has settled.
pub const ALL: [Invariant; 7] = [
    membership::check,
    converged::check,
    one_winner::check,
    one_instance::check,
    durable::check,
    events::check,
    watched::check,
];

/// Checks all invariants.
///
/// # Errors
///
/// The first violation.
pub fn check(world: &World) -> Result<(), Violation> {
    ALL.iter().try_for_each(|invariant| invariant(world))
}
