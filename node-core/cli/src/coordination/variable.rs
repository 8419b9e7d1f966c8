//! Implements `covey variable`.

use std::time::Duration;

use covey_node::control::{
    ListNodes, ReadVariable, RegisterVariable, RemoveVariable, SetVariable, WatchVariable,
};
use covey_state::coordination::{ConflictView, ValueRule, VariableView};
use covey_types::Name;

use super::found;
use crate::{
    CliError, CliResult,
    args::VariableVerb,
    client::{ANSWER_TIMEOUT, Client},
    find, node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

/// Long-poll timeout of one request for changes.
const WATCH_TIMEOUT: Duration = Duration::from_mins(5);

pub(super) async fn run(client: &Client, out: &Out, verb: VariableVerb) -> CliResult<()> {
    match verb {
        VariableVerb::Register { variable, value, scope, strategy, rule, writers } => {
            let nodes = client.request(&ListNodes {}).await?;
            let named = find::named(&nodes);
            let writers: CliResult<_> =
                writers.iter().map(|text| find::node(text, &named)).collect();
            let rule = rule.rule();
            let writers = writers?;
            let asked =
                RegisterVariable { variable, value, scope, strategy, rule, writers, key: None };
            client.show(out, &asked, |set| set.version.to_string()).await?;
        }
        VariableVerb::Set { variable, value, scope, expect, fence, key } => {
            let asked = SetVariable { variable, scope, value, expected: expect, fence, key };
            client.show(out, &asked, |set| set.version.to_string()).await?;
        }
        VariableVerb::Get { variable, scope, stale } => {
            let asked = ReadVariable { variable: variable.clone(), scope, stale };
            let read = client.request(&asked).await?;
            let value = read.found.as_ref().map(value);
            found(out, &read, value, || missing(&variable))?;
        }
        VariableVerb::History { variable, scope } => {
            let asked = ReadVariable { variable: variable.clone(), scope, stale: false };
            let read = client.request(&asked).await?;
            let names = node::names_for(client, out).await?;
            let text = read.found.as_ref().map(|found| history(found, &names));
            found(out, &read, text, || missing(&variable))?;
        }
        VariableVerb::Watch { variable, since } => watch(client, out, variable, since).await?,
        VariableVerb::Rm { variable, scope, expect } => {
            let asked = RemoveVariable { variable, scope, expected: expect, key: None };
            client.change(out, &asked, "variable removed").await?;
        }
    }
    Ok(())
}

/// Prints each write after version `since`, and a note where writes are no longer retained.
async fn watch(client: &Client, out: &Out, variable: Name, since: u64) -> CliResult<()> {
    let mut known = since;
    while !out.closed() {
        let variable = variable.clone();
        let wait_ms = text::millis(WATCH_TIMEOUT);
        let asked = WatchVariable { variable, scope: None, known, wait_ms };
        let found =
            client.request_within(&asked, WATCH_TIMEOUT.saturating_add(ANSWER_TIMEOUT)).await?;
        if !found.complete {
            out.note("some writes are missing: only recent ones are stored");
        }
        for written in found.writes {
            known = written.version;
            if out.json {
                out.json_line(&written);
            } else {
                out.line(&format!("{}  {}", written.version, written.value));
            }
        }
    }
    Ok(())
}

fn history(view: &VariableView, names: &NodeNameTable) -> String {
    let last = (view.version, view.by, value(view));
    let before =
        view.history.iter().rev().map(|write| (write.version, write.by, write.value.clone()));
    let row =
        |(version, by, value): (u64, _, String)| vec![version.to_string(), names.of(by), value];
    let rows: Vec<_> = [last].into_iter().chain(before).map(row).collect();
    let writers: Vec<_> = view.terms.writers.iter().map(|node| names.of(*node)).collect();
    let writers = if writers.is_empty() { "any node".to_owned() } else { writers.join(", ") };
    let rule = match &view.terms.rule {
        ValueRule::Text => "any text".to_owned(),
        ValueRule::Integer { min, max } => format!("a whole number from {min} to {max}"),
        ValueRule::Boolean => "true or false".to_owned(),
        ValueRule::OneOf { values } => {
            let values: Vec<_> = values.iter().map(String::as_str).collect();
            format!("one of {}", values.join(", "))
        }
        ValueRule::Json => "a JSON document".to_owned(),
    };
    let scope = match view.strategy {
        Some(strategy) => format!("scope {}, {strategy}", view.scope),
        None => format!("scope {}", view.scope),
    };
    let history = table(&["VERSION", "BY", "VALUE"], &rows);
    if view.conflict.is_empty() {
        return format!("{scope}: {rule}, written by {writers}\n{history}");
    }
    let beside = |write: &ConflictView| vec![names.of(write.by), write.value.clone()];
    let beside: Vec<_> = view.conflict.iter().map(beside).collect();
    let beside = table(&["CONCURRENT WRITE BY", "VALUE"], &beside);
    format!("{scope}: {rule}, written by {writers}\n{history}\n\n{beside}")
}

/// Formats the value; concurrent writes stand on separate lines.
fn value(view: &VariableView) -> String {
    let beside = view.conflict.iter().map(|write| write.value.as_str());
    view.value.clone().unwrap_or_else(|| beside.collect::<Vec<_>>().join("\n"))
}

fn missing(variable: &Name) -> CliError {
    CliError::Failed(format!("there is no variable {variable}"))
}
