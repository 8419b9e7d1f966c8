//! Access that an imported agent gets, and the variables that become secrets.

use std::collections::BTreeMap;

use covey_types::{
    agent::{PortReach, ProjectService, Runtime, ServiceNetwork},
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
    pub(crate) fn source(&self, name: &str, value: &str) -> Option<String> {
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
    for line in command_lines(&spec.runtime) {
        for name in origins.references_in(&line) {
            let text = format!("the command has the value of {name}, which every member can read");
            notes.add(ImportNoteKind::Changed, Some(&agent.service), text);
        }
        access.push(ImportAccess::Command { line });
    }
    for port in &spec.ports {
        let name = port.protocol.is_http().then(|| http_address(&spec.name));
        let number =
            port.published.or(port.tcp_number()).map(|number| format!("localhost:{number}"));
        let addresses = name.into_iter().chain(number).collect::<Vec<_>>();
        let unnumbered = addresses.is_empty().then(|| format!("a free port for {}", port.name));
        let is_on_lan = port.reach == PortReach::Lan;
        let addresses = addresses.into_iter().chain(unnumbered);
        access.extend(addresses.map(|address| ImportAccess::Port { address, is_on_lan }));
    }
    let stored = spec.secrets.iter().filter(|name| !agent.supplies(name));
    access.extend(stored.map(|name| ImportAccess::Secret { name: name.clone() }));
    let ImportedAgent { spec, secrets, .. } = &mut *agent;
    if let Some(env) = variables_mut(&mut spec.runtime) {
        let (variables, concealed) = conceal(spec.name.as_str(), env, origins);
        access.extend(variables);
        for secret in &concealed {
            spec.add_secret(&secret.name);
        }
        secrets.extend(concealed);
    }
    for entry in access {
        if !agent.access.contains(&entry) {
            agent.access.push(entry);
        }
    }
    agent.spec.check().map_err(|error| format!("{}: {error}", agent.service))
}

/// Returns the variables of a program or a single container.
pub(crate) fn variables_mut(runtime: &mut Runtime) -> Option<&mut BTreeMap<String, String>> {
    if let Runtime::Program(program) = runtime {
        return Some(&mut program.env);
    }
    runtime.standalone_service_mut().map(|service| &mut service.env)
}

/// Removes the credentials from `env`. Returns the variables that a plan lists, and the secrets.
///
/// The `scope` of the secrets begins with the agent's name, so that a file cannot overwrite the
/// secret of another agent.
pub(crate) fn conceal(
    scope: &str,
    env: &mut BTreeMap<String, String>,
    origins: &VariableOrigins<'_>,
) -> (Vec<ImportAccess>, Vec<ImportedSecret>) {
    let mut access = Vec::new();
    let mut secrets = Vec::new();
    for (name, value) in env.clone() {
        let source = origins.source(&name, &value);
        if value.is_empty() || source.is_none() && !is_credential(&name, &value) {
            continue;
        }
        // The host replaces `${PORT}` in ordinary variables only.
        let stays_plain = PUBLIC_VARIABLES.contains(&name.as_str())
            || origins.plain.contains(&name)
            || value.contains("${PORT");
        let secret_name = SecretName::new(&format!("{scope}/{name}")).ok();
        let secret_name = secret_name.filter(|secret| !stays_plain && secret.variable() == name);
        let secret = secret_name.zip(SecretValue::new(value).ok());
        let is_secret = secret.is_some();
        if let Some((secret_name, value)) = secret {
            env.remove(&name);
            secrets.push(ImportedSecret { name: secret_name, value });
        }
        access.push(ImportAccess::Variable { name, source, is_secret });
    }
    (access, secrets)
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

/// Returns the files and the privileges of the computer that a runtime can use.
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
        Runtime::Project(project) => {
            let volumes = project.services.values().flat_map(|service| &service.volumes);
            let is_own = |volume: &&String| {
                project.is_data_volume(volume.split(':').next().unwrap_or_default())
            };
            let names = project.services.values().flat_map(privileges);
            let volumes = volumes.filter(|volume| !is_own(volume)).map(volume_access);
            volumes.chain(names.map(|name| ImportAccess::Privilege { name })).collect()
        }
        Runtime::Program(_) => vec![ImportAccess::UserFiles],
        Runtime::Builtin { .. } | Runtime::Endpoint { .. } => Vec::new(),
    }
}

/// Names the rights of a service beyond those of an ordinary container.
fn privileges(service: &ProjectService) -> Vec<String> {
    let rights = &service.privileges;
    let switches = [
        (rights.privileged, "all devices and capabilities of its computer"),
        (rights.host_pid, "the processes of its computer"),
        (service.network == ServiceNetwork::Host, "the network of its computer"),
        (rights.gpus.is_some(), "the GPUs of its computer"),
    ];
    let switches =
        switches.into_iter().filter(|(is_on, _)| *is_on).map(|(_, name)| name.to_owned());
    switches
        .chain(rights.devices.iter().map(|name| format!("the device {name}")))
        .chain(rights.cap_add.iter().map(|name| format!("the capability {name}")))
        .chain(rights.security_opt.iter().map(|name| format!("the security option {name}")))
        .chain(service.udp_ports.iter().map(|port| format!("UDP port {}", port.number)))
        .collect()
}

/// Returns the commands that the file states, for display; those of images are absent.
fn command_lines(runtime: &Runtime) -> Vec<String> {
    let commands = match runtime {
        Runtime::Project(project) => {
            let services = project.services.values();
            services.map(|service| [&*service.entrypoint, &*service.command].concat()).collect()
        }
        Runtime::Program(program) => vec![program.command.clone()],
        Runtime::Builtin { .. } | Runtime::Endpoint { .. } => Vec::new(),
    };
    let quoted = |word: &String| {
        let is_bare = !word.is_empty() && !word.contains(char::is_whitespace);
        if is_bare { word.clone() } else { format!("'{word}'") }
    };
    let commands = commands.iter().filter(|words| !words.is_empty());
    commands.map(|words| words.iter().map(quoted).collect::<Vec<_>>().join(" ")).collect()
}
