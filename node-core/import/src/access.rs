//! Access that an imported agent gets, and the variables that become secrets.
//!
//! Before a person confirms an import, its plan lists what each agent could reach: files,
//! privileges, ports and secrets. This module derives that list from the specification. It also
//! moves credentials out of the specification, which every member can read, and into secrets.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    agent::{
        AgentSpec, Port, PortReach, Project, ProjectService, Runtime, ServiceNetwork, SystemPath,
    },
    secret::{SecretName, SecretValue},
};

use crate::{
    credential::{is_credential, occurs},
    plain_text::PlainField,
    plan::{
        ImportAccess, ImportNoteKind, ImportNotes, ImportedAgent, ImportedSecret, http_address,
    },
    schedule::ImportedSchedule,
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

/// Origins of the variables of an agent.
#[derive(Debug)]
pub(crate) struct VariableOrigins<'a> {
    /// Variables from outside the file that its references, such as `${TOKEN}`, have used.
    pub(crate) references: &'a Variables,
    /// Variables that count as credentials merely for where they are defined, each with that
    /// source.
    pub(crate) sources: BTreeMap<String, String>,
    /// Names of the variables that the user does not want to become secrets.
    pub(crate) plain: &'a [String],
}

impl VariableOrigins<'_> {
    /// Returns the variables from outside the file whose values occur in `text`.
    fn references_in(&self, text: &str) -> Vec<&str> {
        let mut names = Vec::new();
        for (name, value) in self.references.used() {
            let is_public = PUBLIC_VARIABLES.contains(&name) || FOLDER_VARIABLES.contains(&name);
            if !is_public && !value.is_empty() && occurs(value, text) {
                names.push(name);
            }
        }
        names
    }

    /// Returns the source of a variable; `None` if the file itself states the value.
    pub(crate) fn source(&self, name: &str, value: &str) -> Option<String> {
        if let Some(source) = self.sources.get(name) {
            return Some(source.clone());
        }

        let names = self.references_in(value);
        if names.is_empty() {
            return None;
        }
        Some(format!("${}", names.join(", $")))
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
    let mut access = stated_access(agent);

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

    // Warn about sensitive values that remain readable. Variables need no warning, because the list
    // of access shows them.
    let mut fields = PlainField::of_agent(&agent.spec);
    fields.retain(|field| !field.is_variable());
    for text in describe_plain_values(&fields, &agent.secrets, origins) {
        notes.add(ImportNoteKind::Changed, Some(&agent.service), text);
    }

    agent.spec.check().map_err(|error| format!("{}: {error}", agent.service))
}

/// Lists the access that the specification of `agent` states, apart from its variables.
fn stated_access(agent: &ImportedAgent) -> Vec<ImportAccess> {
    let spec = &agent.spec;
    let mut access = runtime_access(&spec.runtime);
    for line in command_lines(&spec.runtime) {
        access.push(ImportAccess::Command { line });
    }

    for port in &spec.ports {
        let is_on_lan = port.reach == PortReach::Lan;
        for address in port_addresses(spec, port) {
            access.push(ImportAccess::Port { address, is_on_lan });
        }
    }

    // A secret that the import does not supply comes from the cluster's stored secrets.
    for name in &spec.secrets {
        if !agent.supplies(name) {
            access.push(ImportAccess::Secret { name: name.clone() });
        }
    }

    access
}

/// Returns the addresses at which people reach a port, for display.
fn port_addresses(spec: &AgentSpec, port: &Port) -> Vec<String> {
    let mut addresses = Vec::new();
    if port.protocol.is_http() {
        addresses.push(http_address(&spec.name));
    }

    match port.published.or(port.tcp_number()) {
        // Other nodes cannot forward a privileged number to their own `localhost`.
        Some(number) if spec.privileged_ports().contains(&number) => {}
        Some(number) => addresses.push(format!("localhost:{number}")),
        None if addresses.is_empty() => addresses.push(format!("a free port for {}", port.name)),
        None => {}
    }

    addresses
}

/// Notes the secrets that a schedule gets, and the values from outside the file that it shows.
pub(crate) fn note_schedule(
    schedule: &ImportedSchedule,
    origins: &VariableOrigins<'_>,
    notes: &mut ImportNotes,
) {
    let secrets = schedule
        .job
        .iter()
        .flat_map(|job| &job.secrets)
        .map(|name| format!("it gets the secret {name}"));
    let values = describe_plain_values(&PlainField::of_schedule(schedule), &[], origins);

    for text in secrets.chain(values) {
        notes.add(ImportNoteKind::Changed, None, format!("schedule {}: {text}", schedule.name));
    }
}

/// Returns a sentence for each value in `fields` that comes from outside the file, or is a secret.
fn describe_plain_values(
    fields: &[PlainField],
    secrets: &[ImportedSecret],
    origins: &VariableOrigins<'_>,
) -> BTreeSet<String> {
    let mut sentences = BTreeSet::new();
    for field in fields {
        let mut names = origins.references_in(&field.text);
        for ImportedSecret { name, value } in secrets {
            // Only real credentials count. The name of a database in an `env_file` becomes a secret
            // too, but may occur elsewhere by chance.
            if is_credential(name.variable(), value.reveal()) && occurs(value.reveal(), &field.text)
            {
                names.push(name.variable());
            }
        }

        for name in names {
            let place = field.name();
            sentences
                .insert(format!("{place} has the value of {name}, which every member can read"));
        }
    }

    sentences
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
        let is_sensitive = source.is_some() || is_credential(&name, &value);
        if value.is_empty() || !is_sensitive {
            continue;
        }

        // The host replaces `${PORT}` in ordinary variables only.
        let stays_plain = PUBLIC_VARIABLES.contains(&name.as_str())
            || origins.plain.contains(&name)
            || value.contains("${PORT");
        let secret = if stays_plain { None } else { to_secret(scope, &name, value) };

        let is_secret = secret.is_some();
        if let Some(secret) = secret {
            env.remove(&name);
            secrets.push(secret);
        }
        access.push(ImportAccess::Variable { name, source, is_secret });
    }

    (access, secrets)
}

/// Makes a secret of a variable. Returns `None` if a secret cannot have this name or value, or
/// would reach the program under a different name.
fn to_secret(scope: &str, variable: &str, value: String) -> Option<ImportedSecret> {
    let name = SecretName::new(&format!("{scope}/{variable}")).ok()?;
    if name.variable() != variable {
        return None;
    }

    Some(ImportedSecret { name, value: SecretValue::new(value).ok()? })
}

/// Returns the files and the privileges of the computer that a runtime can use.
fn runtime_access(runtime: &Runtime) -> Vec<ImportAccess> {
    match runtime {
        Runtime::Project(project) => project_access(project),
        Runtime::Program(_) => vec![ImportAccess::UserFiles],
        Runtime::Builtin { .. } | Runtime::Endpoint { .. } => Vec::new(),
    }
}

/// Returns the mounts of all services of a project, followed by their privileges.
fn project_access(project: &Project) -> Vec<ImportAccess> {
    let mut access = Vec::new();
    for volume in project.services.values().flat_map(|service| &service.volumes) {
        // A data volume belongs to the agent itself, and opens nothing else on the computer.
        let source = volume.split(':').next().unwrap_or_default();
        if !project.is_data_volume(source) {
            access.push(volume_access(volume));
        }
    }

    for name in project.services.values().flat_map(privileges) {
        access.push(ImportAccess::Privilege { name });
    }

    access
}

/// Returns the access that a mount of the form `SOURCE:TARGET:OPTIONS` gives.
fn volume_access(volume: &str) -> ImportAccess {
    let source = volume.split(':').next().unwrap_or_default().to_owned();
    let options = volume.split(':').nth(2).unwrap_or_default();
    let is_writable = !options.split(',').any(|option| option == "ro");

    if SystemPath::of(&source) == Some(SystemPath::Engine) {
        ImportAccess::Privilege { name: format!("root access to its computer, through {source}") }
    } else if source.starts_with('/') {
        ImportAccess::Path { path: source, is_writable }
    } else {
        ImportAccess::Volume { name: source, is_writable }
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

    let mut names = Vec::new();
    for (is_on, name) in switches {
        if is_on {
            names.push(name.to_owned());
        }
    }

    names.extend(rights.devices.iter().map(|name| format!("the device {name}")));
    names.extend(rights.cap_add.iter().map(|name| format!("the capability {name}")));
    names.extend(rights.security_opt.iter().map(|name| format!("the security option {name:.60}")));
    for (field, _) in service.privileged_options() {
        names.push(format!("the engine setting {field}"));
    }
    for binding in &service.bindings {
        names.push(format!("publishes {binding} on its computer"));
    }

    names
}

/// Returns the commands that the file states, for display. The default commands of images are not
/// included.
fn command_lines(runtime: &Runtime) -> Vec<String> {
    let commands: Vec<Vec<String>> = match runtime {
        Runtime::Project(project) => project
            .services
            .values()
            .map(|service| [&*service.entrypoint, &*service.command].concat())
            .collect(),
        Runtime::Program(program) => vec![program.command.clone()],
        Runtime::Builtin { .. } | Runtime::Endpoint { .. } => Vec::new(),
    };

    commands.iter().filter(|words| !words.is_empty()).map(|words| display_command(words)).collect()
}

/// Joins the words of a command, with quotes around a word that is empty or contains whitespace.
/// Empty words at the beginning are left out.
fn display_command(words: &[String]) -> String {
    let mut shown = Vec::new();
    for word in words.iter().skip_while(|word| word.is_empty()) {
        let needs_quotes = word.is_empty() || word.contains(char::is_whitespace);
        shown.push(if needs_quotes { format!("'{word}'") } else { word.clone() });
    }
    shown.join(" ")
}
