//! Remote MCP servers in the configuration of an assistant.
//!
//! Such a server becomes an endpoint, an agent that only forwards requests to a URL. Its entry may
//! have a single header, which is taken to hold an API key. The key becomes a secret.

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

/// Last part of the name of the secret that holds the API key, as in `github/KEY`.
const KEY_VARIABLE: &str = "KEY";

/// API key of a server, as the configuration states it.
#[derive(Clone, Copy)]
struct ConfiguredKey<'a> {
    /// Header that carries the key; `None` for a bearer token.
    header: Option<&'a str>,
    /// The key itself, a reference to a variable, or an `${input:…}` placeholder.
    text: &'a str,
}

/// Returns the reason why a remote server cannot be imported; `None` if it can.
pub(super) fn omission(server: &ConfiguredServer) -> Option<&'static str> {
    let has_partial_input =
        key_of(server).is_some_and(|key| key.text.contains(INPUT_PREFIX) && !is_input(key.text));

    if server.others.get("type").is_some_and(|kind| kind == "sse") {
        Some("it uses HTTP with SSE, which Covey does not speak; keep its entry")
    } else if server
        .url
        .as_ref()
        .is_some_and(|url| url.contains(['?', '@', '#', '$']))
    {
        Some(
            "its address may contain a key, which every computer in the cluster could read; keep \
            its entry",
        )
    } else if server.headers.len() > 1 {
        Some("it needs several headers, and Covey sends only that of a key; keep its entry")
    } else if has_partial_input {
        Some("write `${input:…}` as the whole value of the header, or after `Bearer`")
    } else {
        None
    }
}

/// Returns the agent for the server at `url`. The caller has already checked [`omission`].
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

    // An endpoint with a URL has no local port, which is written as 0.
    let mut spec = AgentSpec::new(name, Runtime::Endpoint { port: 0, url: Some(url.to_owned()) });
    let header = key.and_then(|key| key.header).map(str::to_owned);
    spec.mcp = Some(McpOptions { header, approve: Vec::new() });
    if key.is_some() {
        spec.secrets.push(secret.clone());
    }
    // A server on loopback can be reached only from this computer.
    if ["://localhost", "://127.", "://[::1]"]
        .iter()
        .any(|host| url.contains(host))
    {
        spec.placement.strategy = PlacementStrategy::Pinned;
    }
    let mut agent = ImportedAgent::new(service.to_owned(), spec);

    // The text stays empty if there is no key, or if the assistant asks its user for it. An empty
    // text is not a valid `SecretValue`, so no secret is stored below.
    let configured_text = match key {
        Some(key) if !is_input(key.text) => key.text,
        _ => "",
    };
    let text = expand(configured_text, variables).map_err(|error| format!("{service}: {error}"))?;
    let origins = VariableOrigins { references: variables, sources: BTreeMap::new(), plain: &[] };
    let origin = origins.source(KEY_VARIABLE, &text);

    if let Ok(value) = SecretValue::new(text) {
        agent.secrets.push(ImportedSecret { name: secret, value });
        let name = KEY_VARIABLE.to_owned();
        agent
            .access
            .push(ImportAccess::Variable { name, source: origin, is_secret: true });
    } else if key.is_some() {
        // The server needs a key whose value the file does not give, so a person has to set it.
        let note = format!("`covey secret set {secret}`");
        let need = ImportNeed::Secret { name: secret };
        notes.add_need(ImportNoteKind::ToDo, Some(service), note, need);
    }

    access::derive(&mut agent, &origins, notes)?;
    Ok(agent)
}

/// Returns the key in the header of a server; `None` if the server has no header.
fn key_of(server: &ConfiguredServer) -> Option<ConfiguredKey<'_>> {
    let (header, value) = server.headers.first_key_value()?;
    if header.eq_ignore_ascii_case("authorization")
        && let Some(token) = value.strip_prefix("Bearer ")
    {
        return Some(ConfiguredKey { header: None, text: token });
    }

    Some(ConfiguredKey { header: Some(header.as_str()), text: value.as_str() })
}
