//! Implements `covey assistant`.
//!
//! An *assistant* is an AI client that uses the MCP servers of the cluster. If it connects by HTTP,
//! it needs a key, whose *scope* lists the servers and tools that it may use. Its calls are
//! recorded as events.

use covey_models::{
    commands::{
        AddAssistantKey, ListAssistantKeys, NewAssistantKey, ReplaceAssistantKey,
        RevokeAssistantKey,
    },
    mcp::{McpAccess, McpAdviser, McpScope},
};
use covey_node::control::{EventQuery, EventView, ListAgents};
use covey_types::{Name, event::EventKind};

use super::{
    CliResult,
    args::{AssistantVerb, ScopeArgs},
    client::Client,
    event, node,
    out::{Out, table},
    text,
};

pub(super) async fn run(client: &Client, out: &Out, verb: AssistantVerb) -> CliResult<()> {
    match verb {
        AssistantVerb::Add { name, scope } => {
            let scope = scope_of(client, out, scope).await?;
            print_key(client, out, &client.request(&AddAssistantKey { name, scope }).await?)
        }
        AssistantVerb::Calls { name, limit } => calls(client, out, name, limit).await,
        AssistantVerb::Ls => list(client, out).await,
        AssistantVerb::Replace { name } => {
            print_key(client, out, &client.request(&ReplaceAssistantKey { name }).await?)
        }
        AssistantVerb::Rm { name } => {
            let confirmation = format!("revoked the key of {name}");
            client.change(out, &RevokeAssistantKey { name }, &confirmation).await
        }
    }
}

/// Converts arguments into a scope. An unknown agent gets a note and no error, because the agent
/// may be started later.
pub(super) async fn scope_of(client: &Client, out: &Out, args: ScopeArgs) -> CliResult<McpScope> {
    let ScopeArgs { grants, all, covey, ask, search } = args;

    if !grants.is_empty() {
        let agents = client.request(&ListAgents {}).await?;
        for grant in &grants {
            let exists = agents
                .iter()
                .any(|agent| *agent.replica_of.as_ref().unwrap_or(&agent.id) == grant.agent);
            if !exists {
                out.note(&format!("no agent is named {} yet", grant.agent));
            }
        }
    }

    Ok(McpScope { grants, all_servers: all, covey: covey.unwrap_or_default(), search, ask })
}

fn print_key(client: &Client, out: &Out, reply: &NewAssistantKey) -> CliResult<()> {
    let url = client.mcp_url()?;
    let authorization = format!("Bearer {}", reply.key);
    let document = serde_json::json!({ "url": url, "authorization": authorization });
    out.result(&document, || format!("{url}\nAuthorization: {authorization}"));
    Ok(())
}

/// Prints the newest `limit` calls of the assistant `name`, or of all assistants.
async fn calls(client: &Client, out: &Out, name: Option<Name>, limit: u32) -> CliResult<()> {
    let mut query = EventQuery {
        kinds: Some(vec!["assistant_called".to_owned()]),
        text: name.as_ref().map(ToString::to_string),
        limit: Some(limit),
        ..EventQuery::default()
    };

    // The text search also matches the names of tools and agents. Each page is therefore filtered
    // here, and several pages may be needed to reach the limit.
    let max_len = usize::try_from(limit).unwrap_or(usize::MAX);
    let mut events = Vec::<EventView>::new();
    loop {
        let page = client.request(&query).await?;
        events.extend(
            page.events
                .into_iter()
                .filter(|event| is_call_by(event, name.as_ref())),
        );

        query.before = page.next;
        if query.before.is_none() || events.len() >= max_len {
            break;
        }
    }
    events.truncate(max_len);

    let names = node::names_for(client, out).await?;
    out.result(&events, || {
        let lines: Vec<_> = events.iter().map(|call| event::line(call, &names)).collect();
        if lines.is_empty() {
            "No calls.".to_owned()
        } else {
            lines.join("\n")
        }
    });
    Ok(())
}

/// Whether an event records a call by `assistant`; `None` stands for any assistant.
fn is_call_by(event: &EventView, assistant: Option<&Name>) -> bool {
    let EventKind::AssistantCalled { client: caller, .. } = event.payload.base_kind() else {
        return false;
    };
    assistant.is_none_or(|name| name == caller)
}

async fn list(client: &Client, out: &Out) -> CliResult<()> {
    let keys = client.request(&ListAssistantKeys {}).await?;

    out.result(&keys, || {
        if keys.is_empty() {
            return "No keys. Create one: covey assistant add NAME AGENT".to_owned();
        }

        let mut rows = Vec::new();
        for key in &keys {
            rows.push(vec![
                key.name.to_string(),
                text::format_time(key.created),
                arguments_of(&key.scope),
            ]);
        }
        table(&["NAME", "CREATED", "TOOLS"], &rows)
    });
    Ok(())
}

/// Formats a scope as the arguments of `covey assistant add` that would create it.
fn arguments_of(scope: &McpScope) -> String {
    let mut arguments: Vec<String> = scope.grants.iter().map(ToString::to_string).collect();
    if scope.all_servers {
        arguments.push("--all".to_owned());
    }

    match scope.covey {
        McpAccess::None => {}
        McpAccess::Read => arguments.push("--covey read".to_owned()),
        McpAccess::Change => arguments.push("--covey change".to_owned()),
    }

    if scope.ask.contains(&McpAdviser::Person) {
        arguments.push("--ask person".to_owned());
    }
    if scope.ask.contains(&McpAdviser::Models) {
        arguments.push("--ask models".to_owned());
    }
    if scope.search {
        arguments.push("--search".to_owned());
    }

    arguments.join(" ")
}
