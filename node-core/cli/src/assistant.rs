//! Implements `covey assistant`.

use covey_node::{
    control::{
        AddAssistantKey, AssistantKeyView, ListAgents, ListAssistantKeys, NewAssistantKey,
        ReplaceAssistantKey, RevokeAssistantKey,
    },
    serve::mcp::{McpAccess, McpScope},
};
use covey_types::Name;

use super::{
    CliResult,
    args::{AssistantVerb, ScopeArgs},
    client::Client,
    out::{Out, table},
    text,
};

pub(super) async fn run(client: &Client, out: &Out, verb: AssistantVerb) -> CliResult<()> {
    match verb {
        AssistantVerb::Add { name, scope } => {
            let scope = scope_of(client, out, scope).await?;
            print_key(client, out, &client.request(&AddAssistantKey { name, scope }).await?)
        }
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
    let ScopeArgs { grants, all, covey, search } = args;
    if !grants.is_empty() {
        let agents = client.request(&ListAgents {}).await?;
        let exists = |name: &Name| {
            agents.iter().any(|agent| agent.replica_of.as_ref().unwrap_or(&agent.id) == name)
        };
        for grant in grants.iter().filter(|grant| !exists(&grant.agent)) {
            out.note(&format!("no agent is named {} yet", grant.agent));
        }
    }
    Ok(McpScope { grants, all_servers: all, covey: covey.unwrap_or_default(), search })
}

fn print_key(client: &Client, out: &Out, reply: &NewAssistantKey) -> CliResult<()> {
    let url = client.mcp_url()?;
    let authorization = format!("Bearer {}", reply.key);
    let document = serde_json::json!({ "url": url, "authorization": authorization });
    out.result(&document, || format!("{url}\nAuthorization: {authorization}"));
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
    let options =
        [scope.all_servers.then_some("--all"), access, scope.search.then_some("--search")];
    let grants = scope.grants.iter().map(ToString::to_string);
    grants.chain(options.into_iter().flatten().map(str::to_owned)).collect::<Vec<_>>().join(" ")
}
