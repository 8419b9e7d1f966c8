//! Traffic of services: requests, status codes, response times, connections and tokens.
//!
//! The gateway by which a request enters the cluster counts it in a `TrafficMeter`. Once a
//! second, a node with traffic sends its counts to all members, as a `TrafficReport`. Every node
//! adds the reports up in a table, which feeds its views, and the metrics of the agents that it
//! runs. Idle agents cause no report, and have no entry.
//!
//! # Out of scope
//!
//! Counting and sending: `gateway`. Series and alerts: `observe::metrics`.

mod meter;
mod report;
mod table;
#[cfg(test)]
mod tests;

pub(crate) use meter::TrafficMeter;
pub use meter::{PendingCount, TrafficMeters};
pub(crate) use report::{TrafficCounts, TrafficEntry, TrafficReport};
pub(crate) use table::{AgentLoad, TrafficTable};
