//! Implements `covey assistant`.

use covey_node::{
    control::{
        AddAssistantKey, AssistantKeyView, EventQuery, EventView, ListAgents, ListAssistantKeys,
        NewAssistantKey, ReplaceAssistantKey, RevokeAssistantKey,
    },
    serve::mcp::{McpAccess, McpAdviser, McpScope},
};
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
        let exists = |name: &Name| {
            agents.iter().any(|agent| agent.replica_of.as_ref().unwrap_or(&agent.id) == name)
        };
        for grant in grants.iter().filter(|grant| !exists(&grant.agent)) {
            out.note(&format!("no agent is named {} yet", grant.agent));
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

async fn calls(client: &Client, out: &Out, name: Option<Name>, limit: u32) -> CliResult<()> {
    let mut query = EventQuery {
        kinds: Some(vec!["assistant_called".to_owned()]),
        text: name.as_ref().map(ToString::to_string),
        limit: Some(limit),
        ..EventQuery::default()
    };
    // The text also matches the names of tools and agents.
    let is_wanted = |call: &EventView| {
        matches!(call.payload.base_kind(), EventKind::AssistantCalled { client: caller, .. }
            if name.as_ref().is_none_or(|name| name == caller))
    };
    let max_len = usize::try_from(limit).unwrap_or(usize::MAX);
    let mut events = Vec::<EventView>::new();
    loop {
        let page = client.request(&query).await?;
        events.extend(page.events.into_iter().filter(is_wanted));
        query.before = page.next;
        if query.before.is_none() || events.len() >= max_len {
            break;
        }
    }
    events.truncate(max_len);
    let names = node::names_for(client, out).await?;
    out.result(&events, || {
        let lines: Vec<_> = events.iter().map(|call| event::line(call, &names)).collect();
        if lines.is_empty() { "No calls.".to_owned() } else { lines.join("\n") }
    });
    Ok(())
}

async fn list(client: &Client, out: &Out) -> CliResult<()> {
    let keys = client.request(&ListAssistantKeys {}).await?;
    out.result(&keys, || {
        if keys.is_empty() {
            return "No keys. Create one: covey assistant add NAME AGENT".to_owned();
        }
        let row = |key: &AssistantKeyView| {
            vec![key.name.to_string(), text::format_time(key.created), arguments_of(&key.scope)]
        };
        table(&["NAME", "CREATED", "TOOLS"], &keys.iter().map(row).collect::<Vec<_>>())
    });
    Ok(())
}

/// Returns the arguments that state a scope.
fn arguments_of(scope: &McpScope) -> String {
    let access = match scope.covey {
        McpAccess::None => None,
        McpAccess::Read => Some("--covey read"),
        McpAccess::Change => Some("--covey change"),
    };
    let options = [
        scope.all_servers.then_some("--all"),
        access,
        scope.ask.contains(&McpAdviser::Person).then_some("--ask person"),
        scope.ask.contains(&McpAdviser::Models).then_some("--ask models"),
        scope.search.then_some("--search"),
    ];
    let grants = scope.grants.iter().map(ToString::to_string);
    grants.chain(options.into_iter().flatten().map(str::to_owned)).collect::<Vec<_>>().join(" ")
}
