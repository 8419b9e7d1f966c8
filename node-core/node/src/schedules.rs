//! Steward of schedules: computes planned times, and proposes each one when it is due.
//!
//! The steward is the one live member that rendezvous hashing selects for this work. The schedules
//! themselves are replicated, in `covey_cluster_logic::schedules`. `Calendar::due` depends only
//! on the schedule and the current time, so a new steward continues with the next planned time.

mod calendar;
#[cfg(test)]
mod tests;
mod trigger;

use calendar::Due;
pub use calendar::{Calendar, CalendarError};
pub(crate) use trigger::start;
