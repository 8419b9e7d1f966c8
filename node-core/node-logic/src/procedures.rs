//! Decisions of the commands that take many steps, such as the adoption of a stack.
//!
//! A *procedure* is a state machine beside the [`Node`]. Its step function looks at the node, and
//! returns the *actions* to take next. The shell takes them in order, and calls the function again.
//! The real node and the simulator are two such shells, so the simulation tests the order of the
//! actions, and every decision between them.
//!
//! An action that fails ends its procedure, unless the action's description says otherwise.
//!
//! # Not here
//!
//! The actions themselves: `covey_adoption` for stacks, and `covey_node::operations` for restores.

mod adoption;
mod first_start;
mod journal;
mod recovery;
mod release;
pub mod restore;
mod stack;

use covey_types::Instant;

pub use self::{
    adoption::{AdoptionAction, AdoptionProcedure},
    journal::{JournalEntry, ReleaseEntry},
    recovery::{RecoveryAction, RecoveryProcedure},
    release::{ReleaseAction, ReleaseProcedure, VolumeSurvey},
    stack::StackStep,
};
use crate::Node;

/// Command that takes many steps.
pub trait Procedure {
    /// Work that the shell does for the procedure.
    type Action;

    /// Decides what happens next. All actions of the previous step must have succeeded.
    ///
    /// # Errors
    ///
    /// The reason why the procedure cannot continue, as a phrase for a person.
    fn step(&mut self, node: &Node, now: Instant) -> Result<Next<Self::Action>, String>;
}

/// Decision of a [`Procedure`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Next<A> {
    /// The shell takes these actions in order, and asks again. There may be none.
    Act(Vec<A>),
    /// The shell asks again after a moment.
    Wait,
    /// The procedure has ended.
    Done,
}
