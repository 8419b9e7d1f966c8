//! Metrics that agents report themselves.
//!
//! An agent may report a value at any time. The latest value is kept here, and the collection task
//! adds it to the agent's sample every second until it expires.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use covey_node_logic::metrics::{Metric, Recorder};
use covey_types::{Epoch, Name, ShortName};

/// Latest reports of the agents on this node.
#[derive(Debug, Default)]
pub(super) struct ReportedMetrics(BTreeMap<Name, BTreeMap<ShortName, MetricReport>>);

/// Latest value of a metric.
#[derive(Clone, Copy, Debug)]
struct MetricReport {
    /// Instance of the agent that reported the value. Other instances do not inherit it.
    epoch: Epoch,
    value: f32,
    at: Instant,
}

/// Error: the agent reports too many metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the agent reported {} other metrics within 15 minutes", ReportedMetrics::MAX_METRICS)]
pub(crate) struct TooManyMetrics;

impl ReportedMetrics {
    /// Maximum number of metrics of an agent. It is about the number of built-in metrics, with room
    /// for new names after an update of the agent.
    const MAX_METRICS: usize = 16;
    /// Time for which a value stays valid without a further report. Values expire so that a hung
    /// program does not appear to be still reporting.
    const VALIDITY: Duration = Duration::from_mins(1);
    /// Time for which a name counts toward the maximum, which is as long as its series stays in
    /// memory.
    const RETENTION: Duration = Duration::from_secs(Recorder::LIVE_SECONDS);

    /// Replaces the value of a metric.
    pub(super) fn report(
        &mut self,
        agent: &Name,
        epoch: Epoch,
        name: ShortName,
        value: f32,
        at: Instant,
    ) -> Result<(), TooManyMetrics> {
        let reports = self.0.entry(agent.clone()).or_default();
        if reports.len() >= Self::MAX_METRICS && !reports.contains_key(&name) {
            return Err(TooManyMetrics);
        }

        reports.insert(name, MetricReport { epoch, value, at });
        Ok(())
    }

    /// Returns the unexpired values that the instance `epoch` of `agent` has reported.
    pub(super) fn values(
        &self,
        agent: &Name,
        epoch: Epoch,
        now: Instant,
    ) -> impl Iterator<Item = (Metric, f32)> {
        self.0
            .get(agent)
            .into_iter()
            .flatten()
            .filter(move |(_, report)| report.epoch == epoch)
            .filter(move |(_, report)| now.duration_since(report.at) < Self::VALIDITY)
            .map(|(name, report)| (Metric::Own(*name), report.value))
    }

    /// Forgets the metrics that were not reported within `RETENTION`, which makes room for new
    /// names.
    pub(super) fn remove_expired(&mut self, now: Instant) {
        self.0.retain(|_, reports| {
            reports.retain(|_, report| now.duration_since(report.at) < Self::RETENTION);
            !reports.is_empty()
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn newest_value_counts_for_a_minute_and_for_its_instance() {
        let mut reported = ReportedMetrics::default();
        let agent = "worker".parse().unwrap();
        let start = Instant::now();
        let queue = "queue".parse().unwrap();
        let value = |reported: &ReportedMetrics, epoch, after| {
            let now = start + Duration::from_secs(after);
            reported
                .values(&agent, Epoch(epoch), now)
                .map(|(_, value)| value)
                .next()
        };

        reported.report(&agent, Epoch(1), queue, 5.0, start).unwrap();
        reported.report(&agent, Epoch(1), queue, 7.0, start).unwrap();

        assert_eq!(value(&reported, 1, 59), Some(7.0));
        assert_eq!(value(&reported, 1, 60), None, "the agent no longer reports");
        assert_eq!(value(&reported, 2, 1), None, "another instance");
    }

    #[test]
    fn expired_metric_names_no_longer_count_toward_the_limit() {
        let mut reported = ReportedMetrics::default();
        let agent = "worker".parse().unwrap();
        let start = Instant::now();
        let metric = |number| format!("m-{number}").parse().unwrap();
        for number in 0..ReportedMetrics::MAX_METRICS {
            reported.report(&agent, Epoch(1), metric(number), 1.0, start).unwrap();
        }
        let mut report = |at| reported.report(&agent, Epoch(2), metric(99), 1.0, at);
        assert_eq!(report(start), Err(TooManyMetrics));

        let later = start + ReportedMetrics::RETENTION;
        reported.remove_expired(later);

        assert_eq!(reported.report(&agent, Epoch(2), metric(99), 1.0, later), Ok(()));
    }
}
