//! Remote MCP servers in the configuration of an assistant. The value of a header becomes a secret.

use std::collections::BTreeMap;

use covey_types::{
    agent::{AgentSpec, McpOptions, PlacementStrategy, Runtime},
    secret::{SecretName, SecretValue},
};

use super::{ConfiguredServer, INPUT_PREFIX, expand, is_input};
use crate::{
    access::{self, VariableOrigins},
    plan::{
        ImportAccess, ImportNeed, ImportNoteKind, ImportNotes, ImportedAgent, ImportedSecret,
        agent_name,
    },
    source::ImportSource,
    variables::Variables,
};

/// Variable of the secret with the key, in the scope of its agent.
const KEY_VARIABLE: &str = "KEY";

/// Returns the reason why a remote server becomes no agent.
pub(super) fn omission(server: &ConfiguredServer) -> Option<&'static str> {
    let is_partial_input = |value: &str| value.contains(INPUT_PREFIX) && !is_input(value);
    if server.others.get("type").is_some_and(|kind| kind == "sse") {
        Some("it uses HTTP with SSE, which Covey does not speak; keep its entry")
    } else if server.url.as_ref().is_some_and(|url| url.contains(['?', '@', '#', '$'])) {
        Some("its address may contain a key, which every member could read; keep its entry")
    } else if server.headers.len() > 1 {
        Some("it needs several headers, and Covey sends only that of a key; keep its entry")
    } else if key_of(server).is_some_and(|(_, value)| is_partial_input(value)) {
        Some("state `${input:…}` as the whole value of the header, or after `Bearer`")
    } else {
        None
    }
}

/// Returns the agent of the server at `url`, which has no [`omission`].
pub(super) fn agent(
    source: &ImportSource<'_>,
    service: &str,
    url: &str,
    server: &ConfiguredServer,
    variables: &mut Variables,
    notes: &mut ImportNotes,
) -> Result<ImportedAgent, String> {
    let name = agent_name(source.options.prefix.as_ref(), service)?;
    let secret = SecretName::new(&format!("{name}/{KEY_VARIABLE}"))
        .map_err(|error| format!("{service}: {error}"))?;
    let key = key_of(server);
    let mut spec = AgentSpec::new(name, Runtime::Endpoint { port: 0, url: Some(url.to_owned()) });
    let header = key.and_then(|(header, _)| header).map(str::to_owned);
    spec.mcp = Some(McpOptions { header, approve: Vec::new() });
    spec.secrets.extend(key.map(|_| secret.clone()));
    if ["://localhost", "://127.", "://[::1]"].iter().any(|host| url.contains(host)) {
        spec.placement.strategy = PlacementStrategy::Pinned;
    }
    let mut agent = ImportedAgent::new(service.to_owned(), spec);
    let text = key.map(|(_, value)| value).filter(|value| !is_input(value));
    let text = expand(text.unwrap_or_default(), variables)
        .map_err(|error| format!("{service}: {error}"))?;
    let origins = VariableOrigins { references: variables, sources: BTreeMap::new(), plain: &[] };
    let origin = origins.source(KEY_VARIABLE, &text);
    if let Ok(value) = SecretValue::new(text) {
        agent.secrets.push(ImportedSecret { name: secret, value });
        let name = KEY_VARIABLE.to_owned();
        agent.access.push(ImportAccess::Variable { name, source: origin, is_secret: true });
    } else if key.is_some() {
        let note = format!("`covey secret set {secret}`");
        let need = ImportNeed::Secret { name: secret };
        notes.add_need(ImportNoteKind::ToDo, Some(service), note, need);
    }
    access::derive(&mut agent, &origins, notes)?;
    Ok(agent)
}

/// Returns the header of the key, which is `None` for a bearer token, and the text of the key.
fn key_of(server: &ConfiguredServer) -> Option<(Option<&str>, &str)> {
    let (header, value) = server.headers.first_key_value()?;
    let token =
        value.strip_prefix("Bearer ").filter(|_| header.eq_ignore_ascii_case("authorization"));
    Some(token.map_or((Some(header.as_str()), value.as_str()), |token| (None, token)))
}
