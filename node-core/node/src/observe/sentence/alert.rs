//! Sentences of alerts and of their rules.

use std::time::Duration;

use covey_core::{monitor::AlertThresholds, problems::rule_title};
use covey_types::{
    DurationExt as _,
    alert::{AlertRule, Subject},
};

use super::{Sentence, SentencePart, agent, duration};

/// Describes an alert, with its measured value if there is one: `High CPU on studio: 97 %`.
pub(crate) fn alert_raised(rule: AlertRule, subject: &Subject, value: Option<i64>) -> Sentence {
    let amount = value.map(|value| format!(": {}", rule.with_unit(value)));
    sentence![alert_title(rule, subject), amount.unwrap_or_default()]
}

/// Describes the end of an alert.
pub(crate) fn alert_resolved(rule: AlertRule, subject: &Subject) -> Sentence {
    sentence!["Resolved: ", alert_title(rule, subject)]
}

pub(super) fn alert_title(rule: AlertRule, subject: &Subject) -> Sentence {
    let title = rule_title(rule);
    let subject = match subject {
        Subject::Node(node) => SentencePart::Node(*node),
        Subject::Agent(name) => agent(name),
        Subject::Schedule(name) => SentencePart::Schedule(name.clone()),
        Subject::Cluster(_) => return title.into(),
    };
    if rule == AlertRule::NodeLost {
        return sentence![subject, " is offline"];
    }
    let separator = if matches!(rule, AlertRule::Problem(_)) { ": " } else { " on " };
    sentence![title, separator, subject]
}

/// Describes when a built-in rule raises and resolves its alerts.
///
/// `thresholds` is `None` if the rule has none, or is off.
pub(crate) fn threshold_condition(
    rule: AlertRule,
    thresholds: Option<AlertThresholds>,
    raise_after: Duration,
) -> String {
    let span = |span: Duration| duration(span.saturating_millis());
    let unit = if rule == AlertRule::ClockSkew { "ms" } else { "%" };
    match (rule, thresholds) {
        (AlertRule::NodeLost, _) => format!("Offline for {}.", span(raise_after)),
        (AlertRule::NoQuorum, _) => "Immediately, until enough computers are reachable.".to_owned(),
        (_, None) => "Off.".to_owned(),
        (AlertRule::Restarts, Some(thresholds)) => {
            format!("{} crashes within {}.", thresholds.raise, span(AlertRule::RESTART_WINDOW))
        }
        (_, Some(thresholds)) => format!(
            "Raised at {} {unit} for {}, resolved below {} {unit} for {}.",
            thresholds.raise,
            span(raise_after),
            thresholds.clear,
            span(thresholds.clear_after)
        ),
    }
}
