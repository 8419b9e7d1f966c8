//! Commands about alerts.

mod delivery;

use std::{collections::BTreeMap, sync::Arc};

use covey_core::{
    Command,
    monitor::{AlertCommand, AlertThresholds, AlertView},
    problems::rule_title,
};
use covey_os::clock;
use covey_types::{
    DurationExt as _, Wall,
    alert::{AlertRule, MetricSubject, Severity, Subject},
    event::{EventKind, EventRecord},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

pub use delivery::*;

use super::{
    ApiResult, Control, EventQuery, ListAlertRules, ListAlerts, core::up_to, event,
    requests::requests_with,
};
use crate::observe::sentence::{Sentence, alert_raised, threshold_condition};

/// Latest alert of a rule and a subject, with its description for people.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AlertRow {
    #[serde(flatten)]
    pub alert: AlertView,
    /// Description of the condition that raised the alert.
    pub sentence: Sentence,
}

impl From<AlertView> for AlertRow {
    fn from(alert: AlertView) -> Self {
        Self { sentence: alert_raised(alert.rule, &alert.subject, alert.value), alert }
    }
}

/// Alert rule.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct AlertRuleRow {
    pub rule: AlertRule,
    /// Name of the rule for people.
    pub title: String,
    /// Sentence that states when the rule raises and resolves an alert.
    pub condition: String,
    pub subject_kind: MetricSubject,
    pub severity: Severity,
    /// Threshold to raise an alert: percent, exits within five minutes, milliseconds, or in the unit of
    /// a user's metric. `None` for lost nodes and lost quorum, or if the rule is off.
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
    /// Text of a rule in the setting `alerts.rules`; `None` for the rules of Covey.
    pub definition: Option<String>,
}

/// Lists past alerts, latest first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct ListPastAlerts {
    /// Maximum number of alerts: default 100, at most 500.
    pub limit: Option<u32>,
}

impl ListPastAlerts {
    /// Maximum number of alerts. Each alert takes two events, and an event query returns at most
    /// 1,000.
    pub const MAX: u32 = 500;
    const DEFAULT_LIMIT: u32 = 100;
}

/// Episode of an alert, from raised to cleared.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AlertEpisode {
    pub rule: AlertRule,
    pub subject: Subject,
    pub severity: Severity,
    /// Measured value at the time of raising, in whole units of the rule, or in thousandths for a
    /// user's rule; `None` if unknown.
    pub value: Option<i64>,
    /// Time of raising, in milliseconds since the Unix epoch.
    pub raised: Wall,
    /// Time of clearing, in milliseconds since the Unix epoch; `None` if no end is stored.
    pub cleared: Option<Wall>,
    /// Number of times that the alert was raised, if repeated events were merged into this episode.
    pub times: u64,
    /// Description of the condition that raised the alert.
    pub sentence: Sentence,
}

/// Mutes the alerts of a rule and a subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct MuteAlert {
    pub rule: AlertRule,
    pub subject: Subject,
    /// Duration in milliseconds; by default the alerts stay muted until `alert.unmute`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub duration_ms: Option<u64>,
}

requests_with! {
    {
        /// Rule of the alert.
        pub rule: AlertRule,
        /// Subject of the alert.
        pub subject: Subject,
    }
    /// Unmutes the alerts of a rule and a subject.
    UnmuteAlert
    /// Acknowledges an alert.
    AcknowledgeAlert
}

pub(super) async fn list(control: &Control, _: ListAlerts) -> ApiResult<Vec<AlertRow>> {
    Ok(control.node.alerts().await?.into_iter().map(AlertRow::from).collect())
}

pub(super) async fn rules(control: &Control, _: ListAlertRules) -> ApiResult<Vec<AlertRuleRow>> {
    let values = control.node.settings().values();
    let builtin_row = |rule: AlertRule| {
        let thresholds = AlertThresholds::of(rule, &values);
        let subject_kind = rule.subject_kind()?;
        let is_always_enabled = matches!(rule, AlertRule::NodeLost | AlertRule::NoQuorum);
        let raise_after =
            if rule == AlertRule::NodeLost { Some(values.alert_node_lost) } else { None };
        let raise_after =
            raise_after.or(thresholds.map(|thresholds| thresholds.raise_after)).unwrap_or_default();
        Some(AlertRuleRow {
            rule,
            title: rule_title(rule),
            condition: threshold_condition(rule, thresholds, raise_after),
            subject_kind,
            severity: rule.severity(),
            raise: thresholds.map(|thresholds| thresholds.raise),
            clear: thresholds.map(|thresholds| thresholds.clear),
            raise_after_ms: raise_after.saturating_millis(),
            clear_after_ms: thresholds
                .map_or(0, |thresholds| thresholds.clear_after.saturating_millis()),
            enabled: is_always_enabled || thresholds.is_some(),
            setting: (rule != AlertRule::NoQuorum).then(|| format!("alerts.{}", rule.name())),
            definition: None,
        })
    };
    let user_rules = values.alert_rules.iter().map(|rule| AlertRuleRow {
        rule: AlertRule::Own(rule.name),
        title: rule_title(AlertRule::Own(rule.name)),
        condition: rule.to_string(),
        subject_kind: rule.subject_kind(),
        severity: AlertRule::Own(rule.name).severity(),
        raise: Some(rule.limit),
        clear: Some(rule.clear_limit(values.alert_margin)),
        raise_after_ms: rule.after.saturating_millis(),
        clear_after_ms: values.alert_clear_after.saturating_millis(),
        enabled: rule.metric().is_some(),
        setting: Some("alerts.rules".to_owned()),
        definition: Some(rule.to_string()),
    });
    Ok(AlertRule::ALL.into_iter().filter_map(builtin_row).chain(user_rules).collect())
}

pub(super) async fn history(
    control: &Control,
    request: ListPastAlerts,
) -> ApiResult<Vec<AlertEpisode>> {
    let limit = request.limit.unwrap_or(ListPastAlerts::DEFAULT_LIMIT);
    let limit = up_to("limit", limit, ListPastAlerts::MAX)?;
    let query = EventQuery {
        kinds: Some(vec!["alert_raised".to_owned(), "alert_cleared".to_owned()]),
        limit: Some(limit * 2),
        ..EventQuery::default()
    };
    let page = event::query(control, query).await?;
    let mut episodes = episodes(page.events.into_iter().map(|event| event.record));
    // The event that clears a repeated alert may be recorded with a delay, so take the time of
    // clearing from the current alerts.
    for alert in control.node.alerts().await? {
        let mut past_episodes = episodes.iter_mut();
        let latest_episode = past_episodes
            .find(|episode| episode.rule == alert.rule && episode.subject == alert.subject);
        if let Some(latest_episode) = latest_episode {
            latest_episode.cleared = latest_episode.cleared.or(alert.cleared);
        }
    }
    episodes.truncate(usize::try_from(limit).unwrap_or(usize::MAX));
    Ok(episodes)
}

/// Merges alert events into episodes, latest first; several nodes may report one episode.
fn episodes(events: impl IntoIterator<Item = Arc<EventRecord>>) -> Vec<AlertEpisode> {
    let mut episodes_by_key: BTreeMap<(AlertRule, Subject, u64), AlertEpisode> = BTreeMap::new();
    for event in events {
        let event_time = event.stamp.wall;
        let times = event.payload.repeats().map_or(1, |repeats| repeats.times);
        if let EventKind::AlertRaised { rule, subject, severity, value, episode } =
            event.payload.base_kind()
        {
            let key = (*rule, subject.clone(), *episode);
            let create = || new_episode(*rule, subject, *severity, event_time);
            let entry = episodes_by_key.entry(key).or_insert_with(create);
            entry.value = *value;
            entry.sentence = alert_raised(*rule, subject, *value);
            entry.raised = entry.raised.min(event_time);
            entry.times = entry.times.max(times);
        } else if let EventKind::AlertCleared { rule, subject, raised, episode } =
            event.payload.base_kind()
        {
            let key = (*rule, subject.clone(), *episode);
            let create = || new_episode(*rule, subject, rule.severity(), *raised);
            let entry = episodes_by_key.entry(key).or_insert_with(create);
            entry.cleared =
                Some(entry.cleared.map_or(event_time, |cleared| cleared.min(event_time)));
            entry.times = entry.times.max(times);
        }
    }
    let mut episodes: Vec<AlertEpisode> = episodes_by_key.into_values().collect();
    episodes.sort_by_key(|episode| std::cmp::Reverse(episode.raised));
    episodes
}

fn new_episode(
    rule: AlertRule,
    subject: &Subject,
    severity: Severity,
    raised: Wall,
) -> AlertEpisode {
    let sentence = alert_raised(rule, subject, None);
    let subject = subject.clone();
    let value = None;
    let cleared = None;
    let times = 1;
    AlertEpisode { rule, subject, severity, value, raised, cleared, times, sentence }
}

pub(super) async fn mute(control: &Control, request: MuteAlert) -> ApiResult<()> {
    let MuteAlert { rule, subject, duration_ms } = request;
    let until = duration_ms.map(|ms| Wall(clock::wall().0.saturating_add(ms)));
    control.execute(Command::Alert { rule, subject, command: AlertCommand::Mute(until) }).await
}

pub(super) async fn unmute(control: &Control, request: UnmuteAlert) -> ApiResult<()> {
    let UnmuteAlert { rule, subject } = request;
    control.execute(Command::Alert { rule, subject, command: AlertCommand::Unmute }).await
}

pub(super) async fn acknowledge(control: &Control, request: AcknowledgeAlert) -> ApiResult<()> {
    let AcknowledgeAlert { rule, subject } = request;
    control.execute(Command::Alert { rule, subject, command: AlertCommand::Acknowledge }).await
}

#[cfg(test)]
mod tests {
    use covey_types::{NodeId, event::Repeats, hlc::Stamp};

    use super::*;

    #[test]
    fn episode_reported_by_two_nodes_is_merged() {
        let subject = Subject::Node(NodeId([7; 32]));
        let raised = |wall| {
            let rule = AlertRule::NodeLost;
            let severity = Severity::Critical;
            let subject = subject.clone();
            event(wall, EventKind::AlertRaised { rule, subject, severity, value: None, episode: 3 })
        };
        let cleared = event(
            90,
            EventKind::AlertCleared {
                rule: AlertRule::NodeLost,
                subject: subject.clone(),
                raised: Wall(50),
                episode: 3,
            }
            .repeated(&Repeats { times: 2, since: Wall(20), names: Vec::new() }),
        );

        let merged_episodes = episodes([cleared, raised(51), raised(50)].map(Arc::new));

        assert_eq!(
            merged_episodes,
            [AlertEpisode {
                rule: AlertRule::NodeLost,
                subject: subject.clone(),
                severity: Severity::Critical,
                value: None,
                raised: Wall(50),
                cleared: Some(Wall(90)),
                times: 2,
                sentence: alert_raised(AlertRule::NodeLost, &subject, None),
            }]
        );
    }

    fn event(wall: u64, kind: EventKind) -> EventRecord {
        let node = NodeId([1; 32]);
        let stamp = Stamp { wall: Wall(wall), counter: 0, node };
        EventRecord { origin: node, seq: wall, stamp, actor: None, payload: kind }
    }
}
