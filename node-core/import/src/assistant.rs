//! Configurations of assistants, such as `.mcp.json`: each of their MCP servers becomes an agent.

mod remote;

use std::{collections::BTreeMap, path::Path};

use covey_types::{
    Name,
    agent::{AgentLimits, AgentSpec, PlacementStrategy, Program, Runtime, Stdio},
    secret::SecretName,
};
use serde::{Deserialize, Deserializer, de::DeserializeOwned};
use serde_json::Value;

use crate::{
    access::{self, VariableOrigins},
    plan::{
        ImportNeed, ImportNoteKind, ImportNotes, ImportPlan, ImportScope, ImportedAgent,
        SERVER_START_MS, agent_name,
    },
    source::{ImportSource, needs_folder},
    variables::Variables,
};

/// Configuration of an assistant; the part about MCP servers.
#[derive(Deserialize)]
struct AssistantConfiguration {
    #[serde(default, alias = "mcpServers")]
    servers: BTreeMap<String, ConfiguredServer>,
}

/// MCP server in a configuration.
#[derive(Deserialize)]
struct ConfiguredServer {
    #[serde(default)]
    command: String,
    #[serde(default)]
    args: Vec<String>,
    #[serde(default, deserialize_with = "texts_by_name")]
    env: BTreeMap<String, String>,
    cwd: Option<String>,
    #[serde(alias = "serverUrl", alias = "httpUrl")]
    url: Option<String>,
    #[serde(default, deserialize_with = "texts_by_name")]
    headers: BTreeMap<String, String>,
    #[serde(default)]
    disabled: bool,
    #[serde(flatten)]
    others: BTreeMap<String, Value>,
}

/// Folders in which editors keep the settings of a project. The project folder is their parent.
const SETTINGS_FOLDERS: [&str; 2] = [".vscode", ".cursor"];
/// Prefix of a placeholder for a value that the assistant asks its user for.
const INPUT_PREFIX: &str = "${input:";

/// Parses JSON as editors do, with comments and trailing commas.
pub(crate) fn read_json<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    let mut text = text.trim_start_matches('\u{feff}').to_owned();
    json_strip_comments::strip(&mut text).map_err(|error| format!("invalid comment: {error}"))?;
    serde_json::from_str(&text).map_err(|error| error.to_string())
}

/// Deserializes variables whose values may also be numbers and switches; `null` unsets a variable.
fn texts_by_name<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<BTreeMap<String, String>, D::Error> {
    let values = BTreeMap::<String, Value>::deserialize(deserializer)?;
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let values = values.into_iter().filter(|(_, value)| !value.is_null());
    Ok(values.map(|(name, value)| (name, text(&value))).collect())
}

/// Returns the reason why a server becomes no agent.
fn omission(server: &ConfiguredServer) -> Option<String> {
    if server.disabled {
        return Some("it is disabled in the configuration".to_owned());
    }
    if server.url.is_some() {
        return remote::omission(server).map(str::to_owned);
    }
    if server.command.is_empty() {
        return Some("it has no command".to_owned());
    }
    let reason =
        "state `${input:…}` as the whole value of a variable in `env`, which becomes a secret";
    has_partial_input(server).then(|| reason.to_owned())
}

/// Returns the plan for the configuration of an assistant.
pub(crate) fn plan(source: &ImportSource<'_>) -> Result<ImportPlan, String> {
    if !source.options.profiles.is_empty() {
        return Err("a configuration has no profiles; leave out `--with-profile`".to_owned());
    }
    let AssistantConfiguration { servers } = read_json(&source.text)?;
    if servers.is_empty() {
        return Err("the file has neither `mcpServers` nor `servers`".to_owned());
    }
    let is_project = |folder: &&Path| !SETTINGS_FOLDERS.iter().any(|name| folder.ends_with(name));
    let project = source.folder.as_deref().and_then(|folder| folder.ancestors().find(is_project));
    let mut environment = source.options.environment.clone();
    environment.extend(
        project.map(|project| ("workspaceFolder".to_owned(), project.display().to_string())),
    );
    let home = environment.get("HOME").cloned().unwrap_or_default();
    environment.insert("userHome".to_owned(), home);
    let mut variables = Variables::new(environment, "")?;
    let mut agents = Vec::new();
    let mut notes = ImportNotes::default();
    for (name, mut server) in servers {
        if let Some(reason) = omission(&server) {
            notes.add(ImportNoteKind::LeftOut, Some(&name), reason);
            continue;
        }
        for key in server.others.keys().filter(|key| *key != "type") {
            let note = format!("{key}: it has no counterpart");
            notes.add(ImportNoteKind::NotTakenOver, Some(&name), note);
        }
        if let Some(url) = &server.url {
            agents.push(remote::agent(source, &name, url, &server, &mut variables, &mut notes)?);
            continue;
        }
        for text in server.args.iter_mut().chain([&mut server.command]).chain(&mut server.cwd) {
            *text = expand(text, &mut variables).map_err(|error| format!("{name}: {error}"))?;
        }
        let secrets = take_inputs(&mut server.env, &name, &mut notes)?;
        for value in server.env.values_mut() {
            *value = expand(value, &mut variables).map_err(|error| format!("{name}: {error}"))?;
        }
        let sources = server.env.keys().map(|name| (name.clone(), "env".to_owned())).collect();
        let agent = agent_name(source.options.prefix.as_ref(), &name)?;
        let mut spec =
            server_spec(agent, server, project).map_err(|error| format!("{name}: {error}"))?;
        if spec.placement.strategy == PlacementStrategy::Pinned {
            let note = "stays on this computer, where its files are".to_owned();
            notes.add(ImportNoteKind::Changed, Some(&name), note);
        }
        spec.secrets = secrets;
        let mut agent = ImportedAgent::new(name, spec);
        let plain = &source.options.plain;
        let origins = VariableOrigins { references: &variables, sources, plain };
        access::derive(&mut agent, &origins, &mut notes)?;
        agents.push(agent);
    }
    notes.add_unset(variables.unset());
    let note = "assistants reach the servers by `covey mcp NAME`, in place of their entries";
    notes.add(ImportNoteKind::Changed, None, note.to_owned());
    let scope = ImportScope::File { origin: source.origin(), namespace: None };
    ImportPlan::new(agents, notes)?.within(scope)
}

/// Replaces references such as `${HOME}`, `${PORT:-8000}` and `${env:HOME}`. A `$` without a brace
/// is kept as it is.
fn expand(text: &str, variables: &mut Variables) -> Result<String, String> {
    // Escape every other `$` as `$$`, because `Variables` also expands `$NAME`.
    let parts: Vec<String> = text.split("${").map(|part| part.replace('$', "$$")).collect();
    variables.expand(&parts.join("${").replace("${env:", "${"))
}

/// Returns `true` if an `${input:…}` placeholder occurs in the command, or as only a part of a
/// variable's value. Such a server cannot be imported, because only a whole value can become a
/// secret.
fn has_partial_input(server: &ConfiguredServer) -> bool {
    let words = server.args.iter().chain([&server.command]).chain(&server.cwd);
    let values = server.env.values().filter(|value| !is_input(value));
    words.chain(values).any(|text| text.contains(INPUT_PREFIX))
}

/// Returns `true` if the whole `value` is one `${input:…}` placeholder.
fn is_input(value: &str) -> bool {
    let id = value.strip_prefix(INPUT_PREFIX).and_then(|rest| rest.strip_suffix('}'));
    id.is_some_and(|id| !id.contains('}'))
}

/// Removes the variables whose value is an `${input:…}` placeholder, and returns their names as
/// secrets.
fn take_inputs(
    env: &mut BTreeMap<String, String>,
    server: &str,
    notes: &mut ImportNotes,
) -> Result<Vec<SecretName>, String> {
    let mut secrets = Vec::new();
    for (name, _) in env.extract_if(.., |_, value| is_input(value)) {
        let secret =
            SecretName::new(&name).map_err(|error| format!("{server}: {name}: {error}"))?;
        let note = format!("`covey secret set {name}`");
        let need = ImportNeed::Secret { name: secret.clone() };
        notes.add_need(ImportNoteKind::ToDo, Some(server), note, need);
        secrets.push(secret);
    }
    Ok(secrets)
}

/// Returns the specification of a server. A server that uses files of this computer is pinned to
/// it.
fn server_spec(
    name: Name,
    server: ConfiguredServer,
    project: Option<&Path>,
) -> Result<AgentSpec, String> {
    let ConfiguredServer { command, args, env, cwd, .. } = server;
    let is_relative = |word: &&String| matches!(word.split('/').next(), Some("." | ".."));
    if project.is_none()
        && let Some(path) = args.iter().chain([&command]).find(is_relative)
    {
        return Err(needs_folder(path));
    }
    let is_file = |word: &String| match project {
        Some(project) => (word.contains('/') || word.contains('.')) && project.join(word).exists(),
        None => word.starts_with('/') && Path::new(word).exists(),
    };
    let has_relative_path =
        args.iter().chain([&command]).any(|word| !word.starts_with('/') && is_file(word));
    let folder = cwd
        .or_else(|| project.filter(|_| has_relative_path).map(|path| path.display().to_string()));
    let uses_local_files = folder.is_some() || args.iter().any(is_file);
    let command = std::iter::once(command).chain(args).collect();
    let program = Program { command, env, folder, stdio: Stdio::Mcp, ..Program::default() };
    let mut spec = AgentSpec::new(name, Runtime::Program(program));
    spec.limits.memory_mib = AgentLimits::MAX_MEMORY_MIB;
    spec.limits.start_ms = SERVER_START_MS;
    if uses_local_files {
        spec.placement.strategy = PlacementStrategy::Pinned;
    }
    Ok(spec)
}
