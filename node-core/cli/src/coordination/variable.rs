//! Implements `covey coordination variable`.
//!
//! A variable is a named value with a version. Its scope decides how it is replicated: `local` not
//! at all, `cluster` by consensus, and `global` by merging, so that it stays writable during a
//! partition. A global variable can therefore hold several concurrent writes.

use std::time::Duration;

use covey_cluster_logic::coordination::{ValueRule, VariableView};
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
            let writers = writers
                .iter()
                .map(|text| find_node::node(text, &node_names))
                .collect::<CliResult<_>>()?;

            let rule = rule.unwrap_or(ValueRule::Text);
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

/// Prints each write after version `since`. The node stores only recent writes, so a note marks
/// any gap.
async fn watch(client: &Client, out: &Out, variable: Name, since: u64) -> CliResult<()> {
    let mut last_version = since;

    while !out.closed() {
        let variable = variable.clone();
        let wait_ms = text::millis(WATCH_TIMEOUT);
        let request = WatchVariable { variable, scope: None, known: last_version, wait_ms };
        let response = client
            .request_within(&request, WATCH_TIMEOUT.saturating_add(RESPONSE_TIMEOUT))
            .await?;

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

/// Formats a variable's definition, its writes (newest first), and any concurrent writes.
fn history_text(view: &VariableView, names: &NodeNameTable) -> String {
    let definition = definition_text(view, names);

    let mut rows = vec![vec![view.version.to_string(), names.of(view.by), value_text(view)]];
    for write in view.history.iter().rev() {
        rows.push(vec![write.version.to_string(), names.of(write.by), write.value.clone()]);
    }
    let history = table(&["VERSION", "BY", "VALUE"], &rows);

    if view.conflict.is_empty() {
        return format!("{definition}\n{history}");
    }

    let conflict_rows: Vec<_> = view
        .conflict
        .iter()
        .map(|write| vec![names.of(write.by), write.value.clone()])
        .collect();
    let conflicts = table(&["CONCURRENT WRITE BY", "VALUE"], &conflict_rows);
    format!("{definition}\n{history}\n\n{conflicts}")
}

/// Describes the scope of a variable, the values that it accepts, and who may write it.
fn definition_text(view: &VariableView, names: &NodeNameTable) -> String {
    let scope = match view.strategy {
        Some(strategy) => format!("scope {}, {strategy}", view.scope),
        None => format!("scope {}", view.scope),
    };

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

    let writer_names: Vec<_> = view.terms.writers.iter().map(|node| names.of(*node)).collect();
    let writers = if writer_names.is_empty() {
        "any computer".to_owned()
    } else {
        writer_names.join(", ")
    };

    format!("{scope}: {rule}, written by {writers}")
}

/// Formats the value. If concurrent writes left no single value, lists them on separate lines.
fn value_text(view: &VariableView) -> String {
    if let Some(value) = &view.value {
        return value.clone();
    }

    view.conflict
        .iter()
        .map(|write| write.value.as_str())
        .collect::<Vec<_>>()
        .join("\n")
}

fn missing_error(variable: &Name) -> CliError {
    CliError::Failed(format!("there is no variable {variable}"))
}
