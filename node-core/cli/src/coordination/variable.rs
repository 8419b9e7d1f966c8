//! Implements `covey variable`.

use std::time::Duration;

use covey_cluster_logic::coordination::{ConflictView, ValueRule, VariableView};
use covey_node::control::{
    ListNodes, ReadVariable, RegisterVariable, RemoveVariable, SetVariable, WatchVariable,
};
use covey_types::Name;

use super::print_or_fail;
use crate::{
    CliError, CliResult,
    args::VariableVerb,
    client::{Client, RESPONSE_TIMEOUT},
    find_node, node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

/// Long-poll timeout of one request for changes.
const WATCH_TIMEOUT: Duration = Duration::from_mins(5);

pub(super) async fn run(client: &Client, out: &Out, verb: VariableVerb) -> CliResult<()> {
    match verb {
        VariableVerb::Register { variable, value, scope, strategy, rule, writers } => {
            let nodes = client.request(&ListNodes {}).await?;
            let node_names = find_node::named(&nodes);
            let writers: CliResult<_> =
                writers.iter().map(|text| find_node::node(text, &node_names)).collect();
            let rule = rule.unwrap_or(ValueRule::Text);
            let writers = writers?;
            let request =
                RegisterVariable { variable, value, scope, strategy, rule, writers, key: None };
            client.show(out, &request, |reply| reply.version.to_string()).await?;
        }
        VariableVerb::Set { variable, value, scope, expect, fence, key } => {
            let request = SetVariable { variable, scope, value, expected: expect, fence, key };
            client.show(out, &request, |reply| reply.version.to_string()).await?;
        }
        VariableVerb::Get { variable, scope, stale } => {
            let request = ReadVariable { variable: variable.clone(), scope, stale };
            let response = client.request(&request).await?;
            let value = response.found.as_ref().map(value_text);
            print_or_fail(out, &response, value, || missing_error(&variable))?;
        }
        VariableVerb::History { variable, scope } => {
            let request = ReadVariable { variable: variable.clone(), scope, stale: false };
            let response = client.request(&request).await?;
            let names = node::names_for(client, out).await?;
            let text = response.found.as_ref().map(|view| history_text(view, &names));
            print_or_fail(out, &response, text, || missing_error(&variable))?;
        }
        VariableVerb::Watch { variable, since } => watch(client, out, variable, since).await?,
        VariableVerb::Rm { variable, scope, expect } => {
            let request = RemoveVariable { variable, scope, expected: expect, key: None };
            client.change(out, &request, "variable removed").await?;
        }
    }
    Ok(())
}

/// Prints each write after version `since`, and a note where writes are no longer retained.
async fn watch(client: &Client, out: &Out, variable: Name, since: u64) -> CliResult<()> {
    let mut last_version = since;
    while !out.closed() {
        let variable = variable.clone();
        let wait_ms = text::millis(WATCH_TIMEOUT);
        let request = WatchVariable { variable, scope: None, known: last_version, wait_ms };
        let response =
            client.request_within(&request, WATCH_TIMEOUT.saturating_add(RESPONSE_TIMEOUT)).await?;
        if !response.complete {
            out.note("some writes are missing: only recent ones are stored");
        }
        for write in response.writes {
            last_version = write.version;
            if out.json {
                out.json_line(&write);
            } else {
                out.line(&format!("{}  {}", write.version, write.value));
            }
        }
    }
    Ok(())
}

fn history_text(view: &VariableView, names: &NodeNameTable) -> String {
    let current_write = (view.version, view.by, value_text(view));
    let earlier_writes =
        view.history.iter().rev().map(|write| (write.version, write.by, write.value.clone()));
    let row =
        |(version, by, value): (u64, _, String)| vec![version.to_string(), names.of(by), value];
    let rows: Vec<_> = [current_write].into_iter().chain(earlier_writes).map(row).collect();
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
    let conflict_row = |write: &ConflictView| vec![names.of(write.by), write.value.clone()];
    let conflict_rows: Vec<_> = view.conflict.iter().map(conflict_row).collect();
    let conflicts = table(&["CONCURRENT WRITE BY", "VALUE"], &conflict_rows);
    format!("{scope}: {rule}, written by {writers}\n{history}\n\n{conflicts}")
}

/// Formats the value; concurrent writes stand on separate lines.
fn value_text(view: &VariableView) -> String {
    let concurrent_values = view.conflict.iter().map(|write| write.value.as_str());
    view.value.clone().unwrap_or_else(|| concurrent_values.collect::<Vec<_>>().join("\n"))
}

fn missing_error(variable: &Name) -> CliError {
    CliError::Failed(format!("there is no variable {variable}"))
}
