//! Access that an imported agent gets, and the variables that become secrets.

use std::collections::BTreeMap;

use covey_types::{
    agent::{Container, Port, Program, Runtime},
    secret::{SecretName, SecretValue},
};

use crate::{
    plan::{
        ImportAccess, ImportNoteKind, ImportNotes, ImportedAgent, ImportedSecret, http_address,
    },
    variables::Variables,
};

/// Variables that hold no credential by convention. As secrets, their values would be masked in
/// the logs.
const PUBLIC_VARIABLES: [&str; 14] = [
    "GID",
    "HOME",
    "LANG",
    "LC_ALL",
    "LOG_LEVEL",
    "NODE_ENV",
    "PATH",
    "PGID",
    "PORT",
    "PUID",
    "PWD",
    "TZ",
    "UID",
    "UMASK",
];
/// Variables of assistants that stand for folders.
const FOLDER_VARIABLES: [&str; 2] = ["userHome", "workspaceFolder"];
/// Endings of the words by which the name of a variable suggests a credential.
const CREDENTIAL_WORDS: [&str; 14] = [
    "AUTH",
    "CREDENTIAL",
    "CREDENTIALS",
    "DSN",
    "KEY",
    "KEYS",
    "PASS",
    "PASSPHRASE",
    "PASSWD",
    "PASSWORD",
    "PWD",
    "SALT",
    "SECRET",
    "TOKEN",
];
/// Beginnings of private keys, and of the tokens of widespread services.
const CREDENTIAL_PREFIXES: [&str; 8] =
    ["-----BEGIN", "AKIA", "eyJ", "ghp_", "github_pat_", "glpat-", "sk-", "xoxb-"];
/// Minimum length of a value that is recognized within a longer text. Shorter ones, such as `1`,
/// occur there by chance.
const MIN_PART_LEN: usize = 4;

/// Origins of the variables of an agent.
#[derive(Debug)]
pub(crate) struct VariableOrigins<'a> {
    /// Variables that the references of the file have used.
    pub(crate) references: &'a Variables,
    /// Source of each variable that counts as a credential because of its source alone.
    pub(crate) sources: BTreeMap<String, String>,
    /// Names of the variables that the user keeps as ordinary ones.
    pub(crate) plain: &'a [String],
}

impl VariableOrigins<'_> {
    /// Returns the variables from outside the file whose values occur in `text`.
    fn references_in(&self, text: &str) -> Vec<&str> {
        let occurs =
            |value: &str| text == value || value.len() >= MIN_PART_LEN && text.contains(value);
        let used = self.references.used().filter(|(name, value)| {
            let is_public = PUBLIC_VARIABLES.contains(name) || FOLDER_VARIABLES.contains(name);
            !is_public && !value.is_empty() && occurs(value)
        });
        used.map(|(name, _)| name).collect()
    }

    /// Returns the source of a variable; `None` if the file itself states the value.
    fn source(&self, name: &str, value: &str) -> Option<String> {
        self.sources.get(name).cloned().or_else(|| {
            let names = self.references_in(value);
            (!names.is_empty()).then(|| format!("${}", names.join(", $")))
        })
    }
}

/// Turns the credentials of `agent` into secrets, and lists its access.
///
/// # Errors
///
/// The agent would have more secrets than a specification permits.
pub(crate) fn derive(
    agent: &mut ImportedAgent,
    origins: &VariableOrigins<'_>,
    notes: &mut ImportNotes,
) -> Result<(), String> {
    let spec = &agent.spec;
    let mut access = runtime_access(&spec.runtime);
    if let Some(line) = command_line(&spec.runtime) {
        for name in origins.references_in(&line) {
            let text = format!("the command has the value of {name}, which every member can read");
            notes.add(ImportNoteKind::Changed, Some(&agent.service), text);
        }
        access.push(ImportAccess::Command { line });
    }
    let has_http = spec.ports.iter().any(|port| port.protocol.is_http());
    let tcp = spec.ports.iter().filter_map(Port::tcp_number);
    let tcp = tcp.map(|number| format!("localhost:{number}"));
    let addresses = has_http.then(|| http_address(&spec.name)).into_iter().chain(tcp);
    access.extend(addresses.map(|address| ImportAccess::Port { address }));
    access.extend(spec.secrets.iter().map(|name| ImportAccess::Secret { name: name.clone() }));
    agent.access = access;
    take_secrets(agent, origins);
    agent.spec.check().map_err(|error| format!("{}: {error}", agent.service))
}

/// Moves the credentials from the variables of `agent` to its secrets.
///
/// The scope of each secret is the agent's name, so that a file cannot overwrite the secret of
/// another agent.
fn take_secrets(agent: &mut ImportedAgent, origins: &VariableOrigins<'_>) {
    let ImportedAgent { spec, access, secrets, .. } = agent;
    let (Runtime::Program(Program { env, .. }) | Runtime::Container(Container { env, .. })) =
        &mut spec.runtime
    else {
        return;
    };
    for (name, value) in env.clone() {
        let source = origins.source(&name, &value);
        if value.is_empty() || source.is_none() && !is_credential(&name, &value) {
            continue;
        }
        // The host replaces `${PORT}` in ordinary variables only.
        let stays_plain = PUBLIC_VARIABLES.contains(&name.as_str())
            || origins.plain.contains(&name)
            || value.contains("${PORT");
        let secret_name = SecretName::new(&format!("{}/{name}", spec.name)).ok();
        let secret_name = secret_name.filter(|secret| !stays_plain && secret.variable() == name);
        let secret = secret_name.zip(SecretValue::new(value).ok());
        let is_secret = secret.is_some();
        if let Some((secret_name, value)) = secret {
            env.remove(&name);
            spec.secrets.push(secret_name.clone());
            secrets.push(ImportedSecret { name: secret_name, value });
        }
        access.push(ImportAccess::Variable { name, source, is_secret });
    }
}

/// Returns `true` if the name or the value of a variable suggests a credential.
fn is_credential(name: &str, value: &str) -> bool {
    let name = name.to_ascii_uppercase();
    let is_word = |word: &str| CREDENTIAL_WORDS.iter().any(|ending| word.ends_with(ending));
    let is_switch_or_path = name.ends_with("_FILE")
        || ["true", "false", "yes", "no"].iter().any(|word| value.eq_ignore_ascii_case(word));
    let login = value.split_once("://").and_then(|(_, rest)| rest.rsplit_once('@'));
    let password = login.and_then(|(login, _)| login.split_once(':'));
    name.split(['_', '.', '-']).any(is_word) && !is_switch_or_path
        || password.is_some_and(|(_, password)| !password.is_empty())
        || value.to_ascii_lowercase().contains("password=")
        || CREDENTIAL_PREFIXES.iter().any(|prefix| value.starts_with(prefix))
}

/// Returns the files of the computer that a runtime can use.
fn runtime_access(runtime: &Runtime) -> Vec<ImportAccess> {
    let volume_access = |volume: &String| {
        let mut parts = volume.split(':');
        let source = parts.next().unwrap_or_default().to_owned();
        let is_writable = !parts.nth(1).unwrap_or_default().split(',').any(|option| option == "ro");
        if source.starts_with('/') {
            ImportAccess::Path { path: source, is_writable }
        } else {
            ImportAccess::Volume { name: source, is_writable }
        }
    };
    match runtime {
        Runtime::Container(container) => container.volumes.iter().map(volume_access).collect(),
        Runtime::Project(project) => {
            let services = project.services.values();
            services.flat_map(|service| &service.volumes).map(volume_access).collect()
        }
        Runtime::Program(_) => vec![ImportAccess::UserFiles],
        Runtime::Builtin { .. } | Runtime::Endpoint { .. } => Vec::new(),
    }
}

/// Returns the command that the file states, for display; `None` for that of an image.
fn command_line(runtime: &Runtime) -> Option<String> {
    let words: Vec<&String> = match runtime {
        Runtime::Container(container) => {
            container.entrypoint.iter().chain(&container.command).collect()
        }
        Runtime::Program(program) => program.command.iter().collect(),
        Runtime::Builtin { .. } | Runtime::Endpoint { .. } | Runtime::Project(_) => Vec::new(),
    };
    let quoted = |word: &&String| {
        let is_bare = !word.is_empty() && !word.contains(char::is_whitespace);
        if is_bare { (*word).clone() } else { format!("'{word}'") }
    };
    (!words.is_empty()).then(|| words.iter().map(quoted).collect::<Vec<_>>().join(" "))
}
