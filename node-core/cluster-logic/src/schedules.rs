//! Schedules: tasks that are submitted at planned times.
//!
//! The cron line and the time zone of a schedule determine its planned times. The *steward*, the
//! member that [`Schedules::STEWARD_KEY`] selects, computes them and proposes each when it is due.
//! The log accepts a planned time once, and submits the task in the same entry.
//!
//! # Invariants
//!
//! - **P1 Once.** Each planned time is decided once: as a run, as skipped, or as missed. A proposal
//!   names the latest decided time, and is rejected if another decision came first.
//! - **P2 One at a time.** A run starts only after the previous run of the schedule has ended. The
//!   run of a lost node starts again elsewhere only after its lease. In a cluster of two, P1 and P2
//!   hold for each side of a partition, unless the schedule has [`AloneRule::Wait`].
//! - **P3 Bounded.** Schedules, their size and their recorded runs have bounds.
//!
//! Checked by `schedules/tests.rs`, and with seeded stewards and clocks by
//! `covey_node::work::schedules`.
//!
//! # Out of scope
//!
//! Cron lines, time zones and clocks are handled in `covey_node::work::schedules`.

mod command;
mod machine;
mod schedule;
#[cfg(test)]
mod tests;

pub use command::{ScheduleCommand, ScheduleError, ScheduleResponse};
pub use machine::Schedules;
pub use schedule::{MissedRule, OverlapRule, RunState, Schedule, SchedulePlan, ScheduledRun};

pub use crate::tasks::AloneRule;
