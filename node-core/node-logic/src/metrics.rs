//! Metrics and their thresholds.
//!
//! The node crate measures; this module stores and evaluates the measurements. A [`Recorder`] keeps
//! fifteen minutes of all series at one-second resolution, and yields a record every ten seconds,
//! which is stored on disk. Percentiles come from a mergeable [`Histogram`]. A [`Watch`] detects
//! when a value has exceeded its [`AlertThresholds`] for long enough, called a *breach*, and when
//! it is back to normal.
//!
//! # Invariants
//!
//! - **A2 Steady.** A value that swings between the thresholds for raising and for clearing an
//!   alert does neither.
//! - **A3 Absent is absent.** A missing measurement never counts as 0.
//! - **P1 Exact.** A percentile is within one percent of the recorded value of that rank.
//!
//! # Not here
//!
//! Measuring, and the files with the history: `covey_node::observe::metrics`. Failure detection:
//! `membership`. Problems that follow from breaches: `problems`.

mod histogram;
mod judge;
mod point;
mod record;
mod recorder;
#[cfg(test)]
mod tests;
mod watch;

pub use covey_types::metric::{Metric, MetricKind, MetricUnit, UnknownMetric};
pub use histogram::{Histogram, bucket_of};
pub use judge::{AgentVitals, AlertEvaluator, AlertReading, Vitals};
pub use point::{Point, narrow};
pub use record::{MetricRecord, MetricSource, SourceSummary};
pub use recorder::{Recorder, Sample};
pub use watch::{AlertThresholds, Watch};
