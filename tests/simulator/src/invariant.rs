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

use std::fmt;

use crate::world::World;

/// Violation of an invariant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// Name of the invariant.
    pub invariant: &'static str,
    /// Description of the violation.
    pub found: String,
}

impl Violation {
    /// Returns a violation of `invariant`.
    #[must_use]
    pub fn new(invariant: &'static str, found: String) -> Self {
        Self { invariant, found }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.invariant, self.found)
    }
}

impl std::error::Error for Violation {}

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
