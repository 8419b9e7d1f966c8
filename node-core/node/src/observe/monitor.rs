//! Metrics of this node and its agents: collection, storage and queries; notifications about alerts.
//!
//! A task collects metrics every second. The last fifteen minutes stay in memory
//! (`covey_core::monitor::Recorder`), and the last month in files. Metrics of
//! other nodes are queried over the fabric.
//!
//! # Invariants
//!
//! - **A3 Absent is absent.** Metrics that the system does not provide, or that were not collected
//!   in time, are omitted.
//! - **B1 Bounded.** The files are limited by [`MAX_LEN`], and a response to one frame.
//!
//! # Out of scope
//!
//! Alert rules: `covey_core::monitor`. System metrics: `host`.

mod clocks;
mod delivery;
mod gather;
mod history;
mod machine;
mod mail;
mod message;
mod notify;
pub(crate) mod prometheus;
mod query;
mod reported;
#[cfg(test)]
mod tests;
mod traffic;
mod usage;

pub(crate) use delivery::deliver;
pub use history::MAX_LEN;
pub(crate) use history::{QUARTER_MINUTES, RETAINED_DAYS, RETAINED_HOURS};
pub(crate) use machine::{Monitor, start};
pub(crate) use message::AlertMessage;
pub use query::{MetricQuery, MetricResponse, MetricValue, SeriesSubjects};
pub(crate) use reported::TooManyMetrics;
pub use usage::{Workload, WorkloadKind};
