//! Metrics of this node and its agents: collection, storage and queries.
//!
//! A task collects metrics every second. The last fifteen minutes stay in memory
//! (`covey_node_logic::metrics::Recorder`), and the last month in files. The metrics of another
//! member are queried from that member, or, while it is off, from two members that keep a copy.
//!
//! # Invariants
//!
//! - **A3 Absent is absent.** Metrics that the system does not provide, or that were not collected
//!   in time, are omitted.
//! - **B1 Bounded.** The size of the files is limited by [`MAX_LEN`], and each response fits into
//!   one network message.
//!
//! # Out of scope
//!
//! Alert rules are in `covey_node_logic::metrics`, and `covey_runner` reads the system's counters.

mod clocks;
mod containers;
mod copies;
mod disks;
mod gather;
mod history;
mod machine;
mod programs;
pub mod prometheus;
mod query;
mod reported;
mod store;
#[cfg(test)]
mod tests;
mod traffic;

pub(crate) use containers::is_plain_name;
pub use containers::{ContainerGroup, ContainerList};
pub(crate) use copies::may_keep_copies;
pub use history::MAX_LEN;
pub(crate) use history::{MirrorQuery, RETAINED_DAYS, resolution_s};
pub(crate) use machine::{Monitor, start};
pub(crate) use query::replica_number;
pub use query::{
    MetricQuery, MetricResponse, MetricValue, MetricsWindow, SeriesQuery, SeriesSources,
};
pub(crate) use store::{MAX_WORKLOADS, MetricStore};
