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
//! - **P2 One at a time.** A run starts only after the schedule's previous run has ended. If a node
//!   is lost, its run may still be going, so it restarts elsewhere only once its lease has expired.
//!   When a two-node cluster is split, both nodes may start runs, and P1 and P2 hold only for each
//!   node separately. [`AloneRule::Wait`] prevents that.
//! - **P3 Bounded.** Schedules, their size and their recorded runs have bounds.
//!
//! Checked by `schedules/tests.rs`, and with seeded stewards and clocks by
//! `covey_node::schedules`.
//!
//! # Out of scope
//!
//! Cron lines, time zones and clocks are handled in `covey_node::schedules`.

mod command;
mod machine;
mod schedule;
#[cfg(test)]
mod tests;

pub use command::{ScheduleCommand, ScheduleError, ScheduleResponse};
pub use machine::Schedules;
pub use schedule::{MissedRule, OverlapRule, RunState, Schedule, SchedulePlan, ScheduledRun};

pub use crate::tasks::AloneRule;
