//! Implements `covey alert`.

use std::time::Duration;

use covey_core::monitor::AlertState;
use covey_node::control::{
    AcknowledgeAlert, AlertEpisode, AlertRow, AlertRuleRow, AlertTargetOutcome, GetStatus,
    ListAlertRules, ListAlerts, ListPastAlerts, MuteAlert, TestAlertTargets, UnmuteAlert,
};
use covey_types::alert::Subject;

use super::{
    CliError, CliResult,
    args::{AlertArgs, AlertVerb},
    client::Client,
    metric::subject,
    node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

pub(super) async fn run(client: &Client, out: &Out, verb: Option<AlertVerb>) -> CliResult<()> {
    match verb {
        None | Some(AlertVerb::Ls) => {
            let alerts = client.request(&ListAlerts {}).await?;
            let names = node::names(client).await?;
            out.result(&alerts, || alert_table(&alerts, &names));
        }
        Some(AlertVerb::Rules) => {
            client.show(out, &ListAlertRules {}, |rules| rules_text(rules)).await?;
        }
        Some(AlertVerb::History { limit }) => {
            let episodes = client.request(&ListPastAlerts { limit }).await?;
            let names = node::names(client).await?;
            out.result(&episodes, || history_table(&episodes, &names));
        }
        Some(AlertVerb::Test) => {
            let outcomes = client.request(&TestAlertTargets {}).await?;
            out.result(&outcomes, || outcome_table(&outcomes));
            let failed = outcomes.iter().filter(|outcome| outcome.error.is_some()).count();
            if failed > 0 {
                let total = outcomes.len();
                return Err(CliError::Failed(format!("{failed} of {total} addresses failed")));
            }
        }
        Some(AlertVerb::Mute { of, span }) => {
            let rule = of.rule;
            let subject = alert_subject(client, of).await?;
            let duration_ms = span.map(text::millis);
            client.change(out, &MuteAlert { rule, subject, duration_ms }, "alert muted").await?;
        }
        Some(AlertVerb::Unmute { of }) => {
            let rule = of.rule;
            let subject = alert_subject(client, of).await?;
            client.change(out, &UnmuteAlert { rule, subject }, "alert unmuted").await?;
        }
        Some(AlertVerb::Acknowledge { of }) => {
            let rule = of.rule;
            let subject = alert_subject(client, of).await?;
            client.change(out, &AcknowledgeAlert { rule, subject }, "alert acknowledged").await?;
        }
    }
    Ok(())
}

async fn alert_subject(client: &Client, args: AlertArgs) -> CliResult<Subject> {
    match args {
        AlertArgs { schedule: Some(name), .. } => Ok(Subject::Schedule(name)),
        AlertArgs { node: None, agent: None, .. } => {
            Ok(Subject::Cluster(client.request(&GetStatus {}).await?.cluster))
        }
        AlertArgs { node, agent, .. } => subject(client, node.as_deref(), agent).await,
    }
}

fn outcome_table(outcomes: &[AlertTargetOutcome]) -> String {
    if outcomes.is_empty() {
        return "No addresses; set them with `covey setting set alerts.notify=...`.".to_owned();
    }
    let row = |outcome: &AlertTargetOutcome| {
        let result = outcome.error.clone().unwrap_or_else(|| "delivered".to_owned());
        vec![outcome.target.clone(), result]
    };
    table(&["ADDRESS", "OUTCOME"], &outcomes.iter().map(row).collect::<Vec<_>>())
}

fn alert_table(alerts: &[AlertRow], names: &NodeNameTable) -> String {
    if alerts.is_empty() {
        return "No alerts; `covey alert rules` lists the rules.".to_owned();
    }
    let row = |AlertRow { alert, sentence }: &AlertRow| {
        let state = match alert.state {
            AlertState::Active => "active",
            AlertState::Acknowledged => "acknowledged",
            AlertState::Cleared => "cleared",
        };
        let muted = if alert.muted.is_some() { ", muted" } else { "" };
        vec![
            format!("{state}{muted}"),
            alert.rule.name().to_owned(),
            names.render(sentence),
            alert.times.to_string(),
            text::format_time(alert.raised),
        ]
    };
    let rows: Vec<_> = alerts.iter().map(row).collect();
    table(&["STATE", "RULE", "ALERT", ">TIMES", "RAISED"], &rows)
}

fn history_table(episodes: &[AlertEpisode], names: &NodeNameTable) -> String {
    let row = |alert: &AlertEpisode| {
        vec![
            text::format_time(alert.raised),
            alert.cleared.map_or_else(|| "-".to_owned(), text::format_time),
            alert.rule.name().to_owned(),
            names.render(&alert.sentence),
            alert.times.to_string(),
        ]
    };
    let rows: Vec<_> = episodes.iter().map(row).collect();
    table(&["RAISED", "CLEARED", "RULE", "ALERT", ">TIMES"], &rows)
}

fn rules_text(rules: &[AlertRuleRow]) -> String {
    let span = |ms: u64| text::span(Duration::from_millis(ms));
    let row = |rule: &AlertRuleRow| {
        let threshold =
            |value: Option<f32>| value.map_or_else(|| "-".to_owned(), |value| value.to_string());
        let enabled = if rule.enabled { "yes" } else { "no" };
        vec![
            rule.rule.name().to_owned(),
            enabled.to_owned(),
            threshold(rule.raise),
            span(rule.raise_after_ms),
            threshold(rule.clear),
            span(rule.clear_after_ms),
            rule.definition.clone().or_else(|| rule.setting.clone()).unwrap_or_default(),
        ]
    };
    let rows: Vec<_> = rules.iter().map(row).collect();
    table(&["RULE", "ENABLED", ">RAISES AT", "FOR", ">CLEARS BELOW", "FOR", "SETTING"], &rows)
}
