//! Hysteresis: a value changes its state after it was beyond a threshold for long enough.

use std::time::Duration;

use covey_cluster_logic::settings::{MetricRule, Values};
use covey_types::{alert::AlertRule, time::Instant};

use super::point::narrow;

/// Thresholds of an alert.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct AlertThresholds {
    /// Raises the alert at this value or more.
    pub raise: f32,
    /// Minimum duration at or above `raise`.
    pub raise_after: Duration,
    /// Clears the alert below this value.
    pub clear: f32,
    /// Minimum duration below `clear`.
    pub clear_after: Duration,
    /// Compares the negated value, for rules that raise an alert below a limit.
    pub inverted: bool,
}

impl AlertThresholds {
    /// Returns the thresholds of a rule; `None` if the settings disable the rule, or if the rule
    /// uses no measurement. In percent, except for restarts (a count) and clocks (milliseconds).
    #[must_use]
    pub fn of(rule: AlertRule, values: &Values) -> Option<Self> {
        let percent = |limit: u32| (limit > 0).then(|| f64::from(limit));
        let limit = match rule {
            AlertRule::NodeLost | AlertRule::NoQuorum | AlertRule::Problem(_) => None,
            AlertRule::Cpu => percent(values.alert_cpu),
            AlertRule::Memory => percent(values.alert_memory),
            AlertRule::Disk => percent(values.alert_disk),
            AlertRule::Errors => percent(values.alert_errors),
            AlertRule::Restarts => percent(values.alert_restarts),
            AlertRule::Mailbox => percent(values.alert_mailbox),
            AlertRule::ClockSkew => Some(values.alert_clock_skew.as_secs_f64() * 1_000.0),
            AlertRule::Own(name) => {
                return Some(Self::from_metric_rule(values.alert_rules.get(name)?, values));
            }
        }?;
        let margin = f64::from(values.alert_margin) / 100.0;
        // Exits are already counted over minutes. The alert is therefore raised at once, and
        // cleared when the period has no exit.
        let is_restart_count = rule == AlertRule::Restarts;
        Some(Self {
            raise: narrow(limit),
            raise_after: if is_restart_count { Duration::ZERO } else { values.alert_after },
            clear: if is_restart_count { 1.0 } else { narrow(limit * (1.0 - margin)) },
            clear_after: values.alert_clear_after,
            inverted: false,
        })
    }

    /// Returns the thresholds of a user-defined rule. The rule is breached only strictly beyond its
    /// limit, so the thresholds are moved up to the next float.
    fn from_metric_rule(rule: &MetricRule, values: &Values) -> Self {
        let sign = if rule.below { -1.0 } else { 1.0 };
        Self {
            raise: (rule.limit * sign).next_up(),
            raise_after: rule.after,
            clear: (rule.clear_limit(values.alert_margin) * sign).next_up(),
            clear_after: values.alert_clear_after,
            inverted: rule.below,
        }
    }
}

/// Hysteresis state of one value: raised or not, and for how long it has been about to change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Watch {
    raised: bool,
    /// Time since which the value is beyond the threshold that changes the state.
    since: Option<Instant>,
    /// Time of the last evaluation.
    evaluated_at: Option<Instant>,
}

impl Watch {
    /// Maximum time between two evaluations; after a longer pause, such as sleep of the machine,
    /// the duration restarts.
    const MAX_EVALUATION_GAP: Duration = Duration::from_secs(10);

    /// Evaluates a value, and returns `true` while the watch is raised.
    ///
    /// A missing value never raises, and counts as below `clear`: the agent exited, or the source
    /// of the value is gone.
    pub fn judge(&mut self, at: Instant, value: Option<f32>, thresholds: &AlertThresholds) -> bool {
        if self
            .evaluated_at
            .replace(at)
            .is_some_and(|last| at.since(last) > Self::MAX_EVALUATION_GAP)
        {
            self.since = None;
        }
        let value = value.map(|value| if thresholds.inverted { -value } else { value });
        let (is_past_threshold, delay) = if self.raised {
            (value.is_none_or(|value| value < thresholds.clear), thresholds.clear_after)
        } else {
            (value.is_some_and(|value| value >= thresholds.raise), thresholds.raise_after)
        };
        if is_past_threshold {
            let since = *self.since.get_or_insert(at);
            if at.since(since) >= delay {
                self.raised = !self.raised;
                self.since = None;
            }
        } else {
            self.since = None;
        }
        self.raised
    }
}
