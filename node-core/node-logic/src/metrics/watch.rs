//! Hysteresis: a value changes its state after it was beyond a threshold for long enough.
//!
//! An alert is raised at one threshold and cleared at a lower one, each after a delay, so that a
//! value that hovers around its limit does not flap. The alert evaluator keeps one [`Watch`] for
//! each rule and subject.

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
    /// Shortest time for which the CPU load must be high. An update, a backup or the conversion of
    /// a video keeps all CPUs busy for minutes, and needs no attention.
    const MIN_CPU_DURATION: Duration = Duration::from_mins(15);

    /// Returns the thresholds of a rule; `None` if the settings disable the rule, or if the rule
    /// uses no measurement. The unit is percent, except for restarts (a count) and clocks
    /// (milliseconds).
    #[must_use]
    pub fn of(rule: AlertRule, settings: &Values) -> Option<Self> {
        let limit = match rule {
            AlertRule::NodeLost | AlertRule::NoQuorum | AlertRule::Problem(_) => return None,
            AlertRule::Cpu => enabled_limit(settings.alert_cpu)?,
            AlertRule::Memory => enabled_limit(settings.alert_memory)?,
            AlertRule::Disk => enabled_limit(settings.alert_disk)?,
            AlertRule::Errors => enabled_limit(settings.alert_errors)?,
            AlertRule::Restarts => enabled_limit(settings.alert_restarts)?,
            AlertRule::Mailbox => enabled_limit(settings.alert_mailbox)?,
            AlertRule::ClockSkew => settings.alert_clock_skew.as_secs_f64() * 1_000.0,
            AlertRule::Own(name) => {
                let own_rule = settings.alert_rules.get(name)?;
                return Some(Self::from_metric_rule(own_rule, settings));
            }
        };
        let margin = f64::from(MetricRule::CLEAR_MARGIN_PERCENT) / 100.0;

        // Restarts are already counted over a window of minutes, so no further delay is needed. The
        // alert is cleared once the window has no restart, that is, when the count is below 1.
        let is_restart_count = rule == AlertRule::Restarts;
        let raise_after = match rule {
            AlertRule::Restarts => Duration::ZERO,
            AlertRule::Cpu => settings.alert_after.max(Self::MIN_CPU_DURATION),
            _ => settings.alert_after,
        };
        Some(Self {
            raise: narrow(limit),
            raise_after,
            clear: if is_restart_count {
                1.0
            } else {
                narrow(limit * (1.0 - margin))
            },
            clear_after: settings.alert_clear_after,
            inverted: false,
        })
    }

    /// Returns the thresholds of a user-defined rule. The rule is breached only strictly beyond its
    /// limit, so the thresholds are moved up to the next float.
    fn from_metric_rule(rule: &MetricRule, settings: &Values) -> Self {
        let sign = if rule.below { -1.0 } else { 1.0 };
        Self {
            raise: (rule.limit * sign).next_up(),
            raise_after: rule.after,
            clear: (rule.clear_limit() * sign).next_up(),
            clear_after: settings.alert_clear_after,
            inverted: rule.below,
        }
    }
}

/// Returns the limit that a setting gives; `None` for zero, which disables the rule.
fn enabled_limit(setting: u32) -> Option<f64> {
    if setting == 0 { None } else { Some(f64::from(setting)) }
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
        if let Some(last) = self.evaluated_at
            && at.since(last) > Self::MAX_EVALUATION_GAP
        {
            self.since = None;
        }
        self.evaluated_at = Some(at);

        let value = value.map(|value| if thresholds.inverted { -value } else { value });
        let is_past_threshold = if self.raised {
            value.is_none_or(|value| value < thresholds.clear)
        } else {
            value.is_some_and(|value| value >= thresholds.raise)
        };
        if !is_past_threshold {
            self.since = None;
            return self.raised;
        }

        let delay = if self.raised {
            thresholds.clear_after
        } else {
            thresholds.raise_after
        };
        let since = *self.since.get_or_insert(at);
        if at.since(since) >= delay {
            self.raised = !self.raised;
            self.since = None;
        }

        self.raised
    }
}
