//! Commands about problems and the alert rules that raise them.
//!
//! A problem is a state that needs a person, such as a lost node. It stays open until its cause is
//! gone, but a person may dismiss it. No command lists the problems: they are part of the status.

mod delivery;

use covey_cluster_logic::settings::Values;
use covey_node_logic::{
    Command,
    metrics::AlertThresholds,
    problems::{ProblemCommand, ProblemKey},
};
use covey_types::{
    DurationExt as _,
    alert::{AlertRule, MetricSubject, Severity, Subject},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

pub use delivery::*;

use super::{ApiResult, Control, ListAlertRules};

/// Alert rule.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct AlertRuleRow {
    pub rule: AlertRule,
    pub subject_kind: MetricSubject,
    pub severity: Severity,
    /// Threshold at which an alert is raised. Depending on the rule, the unit is percent, exits
    /// within five minutes, milliseconds, or the unit of the metric that a user's rule watches.
    /// `None` if the rule is off, and for the rules about lost nodes and lost quorum.
    pub raise: Option<f32>,
    /// Threshold to clear an alert, in the same unit.
    pub clear: Option<f32>,
    /// Time for which the condition must last to raise an alert, in milliseconds.
    pub raise_after_ms: u64,
    /// Time below the threshold that clears an alert, in milliseconds.
    pub clear_after_ms: u64,
    /// `true` if the rule is on.
    pub enabled: bool,
    /// Setting that defines the threshold; `None` if the rule has no threshold.
    pub setting: Option<String>,
    /// Text of a user's rule in the setting `alerts.rules`; `None` for built-in rules.
    pub definition: Option<String>,
}

/// Dismisses an open problem on all nodes: it is neither counted nor notified until it has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct DismissProblem {
    pub rule: AlertRule,
    pub subject: Subject,
    /// Also dismisses the problem whenever it recurs; default `false`.
    pub always: Option<bool>,
}

/// Takes back the dismissal of an open problem.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RestoreProblem {
    pub rule: AlertRule,
    pub subject: Subject,
}

pub(super) async fn rules(control: &Control, _: ListAlertRules) -> ApiResult<Vec<AlertRuleRow>> {
    let values = control.node.settings().values();

    let builtin_rules = AlertRule::ALL
        .into_iter()
        .filter_map(|rule| builtin_row(rule, &values));
    let user_rules = values.alert_rules.iter().map(|rule| AlertRuleRow {
        rule: AlertRule::Own(rule.name),
        subject_kind: rule.subject_kind(),
        severity: AlertRule::Own(rule.name).severity(),
        raise: Some(rule.limit),
        clear: Some(rule.clear_limit()),
        raise_after_ms: rule.after.saturating_millis(),
        clear_after_ms: values.alert_clear_after.saturating_millis(),
        enabled: rule.metric().is_some(),
        setting: Some("alerts.rules".to_owned()),
        definition: Some(rule.to_string()),
    });

    Ok(builtin_rules.chain(user_rules).collect())
}

/// Describes a built-in rule, with the thresholds that the settings in `values` give it.
fn builtin_row(rule: AlertRule, values: &Values) -> Option<AlertRuleRow> {
    let thresholds = AlertThresholds::of(rule, values);
    let subject_kind = rule.subject_kind()?;

    // Other rules are turned off through their threshold. These two have none, and are always on.
    let is_always_enabled = matches!(rule, AlertRule::NodeLost | AlertRule::NoQuorum);
    let raise_after = match (rule, thresholds) {
        (AlertRule::NodeLost, _) => values.alert_node_lost,
        (_, Some(thresholds)) => thresholds.raise_after,
        (_, None) => values.alert_after,
    };
    let setting = match rule {
        AlertRule::NoQuorum => None,
        _ => Some(format!("alerts.{}", rule.name())),
    };

    Some(AlertRuleRow {
        rule,
        subject_kind,
        severity: rule.severity(),
        raise: thresholds.map(|thresholds| thresholds.raise),
        clear: thresholds.map(|thresholds| thresholds.clear),
        raise_after_ms: raise_after.saturating_millis(),
        clear_after_ms: thresholds
            .map_or(0, |thresholds| thresholds.clear_after.saturating_millis()),
        enabled: is_always_enabled || thresholds.is_some(),
        setting,
        definition: None,
    })
}

pub(super) async fn dismiss(control: &Control, request: DismissProblem) -> ApiResult<()> {
    let DismissProblem { rule, subject, always } = request;
    let command = if always == Some(true) {
        ProblemCommand::DismissAlways
    } else {
        ProblemCommand::Dismiss
    };

    control
        .execute(Command::Problem { key: ProblemKey { rule, subject }, command })
        .await
}

pub(super) async fn restore(control: &Control, request: RestoreProblem) -> ApiResult<()> {
    let key = ProblemKey { rule: request.rule, subject: request.subject };
    control
        .execute(Command::Problem { key, command: ProblemCommand::Restore })
        .await
}
