//! Metrics and alerts.
//!
//! The shell measures; this module stores and evaluates the measurements. A [`Recorder`] retains
//! fifteen minutes of all series at one-second resolution, and yields a summary per minute, which
//! is stored on disk. Percentiles come from a mergeable [`Histogram`]. A [`Watch`] detects a
//! breach, in which a value has exceeded its [`AlertThresholds`] for long enough, and the end of
//! that breach.
//!
//! The measuring node publishes a breach in its node record. Each pair of rule and subject has a
//! steward, the reachable member with the highest rendezvous hash. The steward turns breaches into
//! an alert, which is a shared value on every node. If the steward is lost, the next steward finds
//! the same breaches and alerts, and continues.
//!
//! # Invariants
//!
//! - **A1 One.** A rule and a subject have at most one alert, regardless of the number of stewards
//!   and decisions.
//! - **A2 Steady.** A value that swings between the two edges of a band neither raises nor clears
//!   an alert.
//! - **A3 Absent is absent.** A missing measurement never counts as 0.
//! - **P1 Exact.** A percentile is within one percent of the recorded value of that rank.
//!
//! # Not here
//!
//! Measuring, and the files with the history: `covey_node::observe::monitor`. Failure detection:
//! `membership`.

mod histogram;
mod judge;
mod machine;
mod minute;
mod point;
mod recorder;
#[cfg(test)]
mod tests;
mod view;
mod watch;

pub use covey_types::metric::{Metric, MetricKind, MetricUnit, UnknownMetric};
pub use histogram::{Histogram, bucket_of};
pub use judge::{AgentVitals, AlertEvaluator, Vitals};
pub use machine::{AlertCommand, AlertMonitor, AlertNotice};
pub use minute::{NodeMinute, SubjectMinute};
pub use point::Point;
pub use recorder::{Recorder, Sample, SeriesQuery, SubjectSeries};
pub use view::{AlertState, AlertView};
pub use watch::{AlertThresholds, Watch};
