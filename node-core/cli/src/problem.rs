//! Implements `covey problem`.
//!
//! A problem is a state that needs a person, and it stays open until its cause is gone. These
//! commands list and dismiss problems, show the rules that raise them, and test the notifications.

use std::{collections::BTreeMap, time::Duration};

use covey_node::control::{
    AlertRuleRow, AlertTargetOutcome, DismissProblem, GetStatus, ListAlertRules, RestoreProblem,
    TestAlertTargets,
};
use covey_node_logic::problems::{ProblemKey, ProblemView};

use super::{
    CliError, CliResult,
    args::ProblemVerb,
    client::Client,
    node::problem_lines,
    out::{Out, table},
    text,
};

pub(super) async fn run(client: &Client, out: &Out, verb: Option<ProblemVerb>) -> CliResult<()> {
    match verb {
        None | Some(ProblemVerb::Ls) => {
            let problems = client.request(&GetStatus {}).await?.problems;
            out.result(&problems, || list_text(&problems));
        }
        Some(ProblemVerb::Dismiss { words, always }) => {
            let ProblemKey { rule, subject } = find(client, &words).await?;
            let request = DismissProblem { rule, subject, always: Some(always) };
            client.change(out, &request, "problem dismissed").await?;
        }
        Some(ProblemVerb::Restore { words }) => {
            let ProblemKey { rule, subject } = find(client, &words).await?;
            client
                .change(out, &RestoreProblem { rule, subject }, "problem restored")
                .await?;
        }
        Some(ProblemVerb::Rules) => {
            client
                .show(out, &ListAlertRules {}, |rules| rules_text(rules))
                .await?;
        }
        Some(ProblemVerb::Test) => {
            let outcomes = client.request(&TestAlertTargets {}).await?;
            out.result(&outcomes, || outcome_table(&outcomes));

            let failed = outcomes.iter().filter(|outcome| outcome.error.is_some()).count();
            if failed > 0 {
                let total = outcomes.len();
                return Err(CliError::Failed(format!("{failed} of {total} addresses failed")));
            }
        }
    }

    Ok(())
}

/// Finds the open problem whose text contains `words`. Fails if there is none, or more than one.
async fn find(client: &Client, words: &str) -> CliResult<ProblemKey> {
    let mut problems = Vec::from_iter(client.request(&GetStatus {}).await?.all_problems().cloned());
    problems.retain(|problem| problem.text.to_lowercase().contains(&words.to_lowercase()));

    // An exact match wins. Otherwise a problem whose text is part of another problem's text could
    // never be selected.
    if problems.iter().any(|problem| problem.text == words) {
        problems.retain(|problem| problem.text == words);
    }

    let matches: BTreeMap<ProblemKey, String> = problems
        .into_iter()
        .filter_map(|problem| Some((problem.key()?, problem.text)))
        .collect();
    if matches.len() > 1 {
        let sentences = matches.into_values().collect::<Vec<_>>().join("\n  ");
        return Err(CliError::Failed(format!(
            "several problems match; use more words:\n  {sentences}"
        )));
    }

    matches.into_keys().next().ok_or_else(|| {
        CliError::Failed(format!(
            "no open problem mentions {words:?}; `covey problem ls` lists them"
        ))
    })
}

fn list_text(problems: &[ProblemView]) -> String {
    if problems.is_empty() {
        return "No problems.".to_owned();
    }

    // Unlike the status, the list shows each consequence in full.
    let mut lines = Vec::new();
    for problem in problems {
        lines.extend(problem_lines(&ProblemView { consequences: Vec::new(), ..problem.clone() }));
        let consequences = problem.consequences.iter().flat_map(problem_lines);
        lines.extend(consequences.map(|line| format!("          {line}")));
    }
    lines.join("\n")
}

fn outcome_table(outcomes: &[AlertTargetOutcome]) -> String {
    if outcomes.is_empty() {
        return "No addresses; set them with `covey setting set alerts.notify=...`.".to_owned();
    }

    let mut rows = Vec::new();
    for outcome in outcomes {
        let result = outcome.error.clone().unwrap_or_else(|| "delivered".to_owned());
        rows.push(vec![outcome.target.clone(), result]);
    }

    table(&["ADDRESS", "OUTCOME"], &rows)
}

fn rules_text(rules: &[AlertRuleRow]) -> String {
    let mut rows = Vec::new();
    for rule in rules {
        let delay = Duration::from_millis(rule.raise_after_ms);
        rows.push(vec![
            rule.rule.name().to_owned(),
            if rule.enabled { "yes" } else { "no" }.to_owned(),
            text::or_dash(rule.raise),
            text::or_dash((!delay.is_zero()).then(|| text::span(delay))),
            rule.definition
                .clone()
                .or_else(|| rule.setting.clone())
                .unwrap_or_default(),
        ]);
    }

    table(&["RULE", "ENABLED", ">LIMIT", ">FOR", "SETTING"], &rows)
}
