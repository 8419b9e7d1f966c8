//! Import of the configurations of AI assistants, such as `.mcp.json`.
//!
//! Each MCP server with a command becomes an agent. A server that cannot be imported, such as one
//! at a URL, is left out, and a note in the plan gives the reason.

use std::{collections::BTreeMap, path::Path};

use covey_types::{
    Name,
    agent::{AgentLimits, AgentSpec, PlacementStrategy, Program, Runtime, Stdio},
    secret::SecretName,
};
use serde::{Deserialize, Deserializer, de::DeserializeOwned};
use serde_json::Value;

use crate::{
    access,
    plan::{
        ImportNeed, ImportNoteKind, ImportNotes, ImportPlan, ImportScope, ImportedAgent,
        SERVER_START_MS, agent_name,
    },
    source::{ImportSource, needs_folder},
    variables::Variables,
};

/// The part of an assistant's configuration that lists MCP servers.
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
    #[serde(default)]
    disabled: bool,
    /// All remaining keys. Except for `type`, the plan reports them as unsupported.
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

/// Deserializes variables whose values may also be numbers or booleans; `null` unsets a variable.
fn texts_by_name<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<BTreeMap<String, String>, D::Error> {
    let mut texts = BTreeMap::new();
    for (name, value) in BTreeMap::<String, Value>::deserialize(deserializer)? {
        let text = match value {
            Value::Null => continue,
            Value::String(text) => text,
            other => other.to_string(),
        };
        texts.insert(name, text);
    }
    Ok(texts)
}

/// Returns the reason why a server cannot be imported; `None` if it can.
fn omission(server: &ConfiguredServer) -> Option<String> {
    if server.disabled {
        return Some("it is disabled in the configuration".to_owned());
    }
    if server.url.is_some() {
        let reason = "Covey does not share remote MCP servers; keep this entry in your assistant";
        return Some(reason.to_owned());
    }

    if server.command.is_empty() {
        return Some("it has no command".to_owned());
    }
    if has_partial_input(server) {
        let reason =
            "write `${input:…}` as the whole value of a variable in `env`, which becomes a secret";
        return Some(reason.to_owned());
    }

    None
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

    let mut variables = known_variables(source)?;
    let mut agents = Vec::new();
    let mut notes = ImportNotes::default();
    for (name, server) in servers {
        if let Some(reason) = omission(&server) {
            notes.add(ImportNoteKind::LeftOut, Some(&name), reason);
            continue;
        }

        for key in server.others.keys().filter(|key| *key != "type") {
            let note = format!("{key}: Covey has no such setting");
            notes.add(ImportNoteKind::NotTakenOver, Some(&name), note);
        }

        agents.push(server_agent(source, name, server, &mut variables, &mut notes)?);
    }

    notes.add_unset(variables.unset());
    let note = "assistants reach the servers by `covey mcp NAME`, in place of their entries";
    notes.add(ImportNoteKind::Changed, None, note.to_owned());

    let scope = ImportScope::File { origin: source.origin(), namespace: None };
    ImportPlan::new(agents, notes)?.within(scope)
}

/// Returns the folder of the project that the configuration belongs to, if its folder is known.
fn project_folder<'a>(source: &'a ImportSource<'_>) -> Option<&'a Path> {
    let file_folder = source.folder.as_deref()?;
    file_folder
        .ancestors()
        .find(|folder| !SETTINGS_FOLDERS.iter().any(|name| folder.ends_with(name)))
}

/// Returns the variables that a configuration may refer to: the user's environment, and the two
/// folders that editors define.
fn known_variables(source: &ImportSource<'_>) -> Result<Variables, String> {
    let mut environment = source.options.environment.clone();
    if let Some(project) = project_folder(source) {
        environment.insert("workspaceFolder".to_owned(), project.display().to_string());
    }
    let home = environment.get("HOME").cloned().unwrap_or_default();
    environment.insert("userHome".to_owned(), home);

    let no_dot_env = "";
    Variables::new(environment, no_dot_env)
}

/// Returns the agent of a server that is started by a command. `service` is the name of the server
/// in the configuration.
fn server_agent(
    source: &ImportSource<'_>,
    service: String,
    mut server: ConfiguredServer,
    variables: &mut Variables,
    notes: &mut ImportNotes,
) -> Result<ImportedAgent, String> {
    let with_service_name = |error: String| format!("{service}: {error}");

    for text in server
        .args
        .iter_mut()
        .chain([&mut server.command])
        .chain(&mut server.cwd)
    {
        *text = expand(text, variables).map_err(with_service_name)?;
    }

    // Take out the `${input:…}` placeholders first, or `expand` would mistake them for variables.
    let secrets = take_inputs(&mut server.env, &service, notes)?;
    for value in server.env.values_mut() {
        *value = expand(value, variables).map_err(with_service_name)?;
    }

    let name = agent_name(source.options.prefix.as_ref(), &service)?;
    let mut spec = server_spec(name, server, project_folder(source)).map_err(with_service_name)?;
    spec.secrets = secrets;
    if spec.placement.strategy == PlacementStrategy::Pinned {
        let note = "stays on this computer, where its files are".to_owned();
        notes.add(ImportNoteKind::Changed, Some(&service), note);
    }

    let mut agent = ImportedAgent::new(service, spec);
    access::derive(&mut agent, &access::to_importer(source, variables))?;
    Ok(agent)
}

/// Replaces references such as `${HOME}`, `${PORT:-8000}` and `${env:HOME}`. A `$` without a brace
/// is kept as it is.
fn expand(text: &str, variables: &mut Variables) -> Result<String, String> {
    // `Variables` would also expand `$NAME`, so escape each `$` that has no brace as `$$`.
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
    value
        .strip_prefix(INPUT_PREFIX)
        .and_then(|rest| rest.strip_suffix('}'))
        .is_some_and(|id| !id.contains('}'))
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
    if project.is_none()
        && let Some(path) = args.iter().chain([&command]).find(|word| is_dot_path(word))
    {
        return Err(needs_folder(path));
    }

    // Relative paths work only if the server runs in the project folder.
    let has_relative_path = args
        .iter()
        .chain([&command])
        .any(|word| !word.starts_with('/') && names_file(word, project));
    let folder = match (cwd, project) {
        (Some(cwd), _) if Path::new(&cwd).has_root() => Some(cwd),
        (Some(cwd), Some(project)) => Some(project.join(cwd).display().to_string()),
        (Some(cwd), None) => return Err(needs_folder(&cwd)),
        (None, Some(project)) if has_relative_path => Some(project.display().to_string()),
        (None, _) => None,
    };
    let uses_local_files = folder.is_some() || args.iter().any(|word| names_file(word, project));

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

/// Returns `true` for a path that begins with the folder `.` or `..`.
fn is_dot_path(word: &str) -> bool {
    matches!(word.split('/').next(), Some("." | ".."))
}

/// Returns `true` if a word of a command looks like a path, and that path exists on this computer.
fn names_file(word: &str, project: Option<&Path>) -> bool {
    match project {
        Some(project) => word.contains(['/', '.']) && project.join(word).exists(),
        None => word.starts_with('/') && Path::new(word).exists(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relative_working_folder_is_inside_the_project() {
        let spec_in = |project: Option<&Path>| {
            let server = read_json(r#"{ "command": "serve", "cwd": "tools" }"#).unwrap();
            server_spec("files".parse().unwrap(), server, project)
        };
        let project = Path::new("/project");

        let Runtime::Program(program) = spec_in(Some(project)).unwrap().runtime else {
            panic!("the server is not a program");
        };

        assert_eq!(program.folder, Some(project.join("tools").display().to_string()));
        assert_eq!(spec_in(None).unwrap_err(), needs_folder("tools"));
    }
}
