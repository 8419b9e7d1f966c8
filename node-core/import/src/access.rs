//! Access that an imported agent gets, and the variables that become secrets.
//!
//! Before a person confirms an import, its plan lists what each agent could reach: files,
//! privileges, ports and secrets. This module derives that list from the specification. It also
//! moves credentials out of the specification, which every member can read, and into secrets.

use std::{
    collections::{BTreeMap, BTreeSet},
    iter,
};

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

/// Well-known variables that never hold a credential. They are not made secrets, because secrets
/// are masked in the logs, and everyday values such as `production` would vanish there.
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
/// Variables that stand for folders in the MCP configurations of AI assistants.
const FOLDER_VARIABLES: [&str; 2] = ["userHome", "workspaceFolder"];

/// Where the values of an agent's environment variables come from. A value from outside the
/// imported file is treated as sensitive.
#[derive(Debug)]
pub(crate) struct VariableOrigins<'a> {
    /// Values from outside the file that were substituted for references such as `${TOKEN}`.
    pub(crate) references: &'a Variables,
    /// Variables that count as credentials only because of where they are defined, such as in an
    /// `env_file`. Maps each name to a description of that source.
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

    /// Describes where a variable's value comes from; `None` if it is written in the file itself.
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

/// Maximum number of variables of a program or service, and of secrets of a stack: as many secrets
/// as a specification may have. It is checked early, because later steps compare them pairwise.
pub(crate) const MAX_VARIABLES: usize = 4_096;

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
    let mut access = access_without_variables(&agent.spec, |name| agent.supplies(name));

    let ImportedAgent { spec, secrets, .. } = &mut *agent;
    if let Some(env) = variables_mut(&mut spec.runtime) {
        let (variable_access, new_secrets) = conceal(spec.name.as_str(), env, origins)?;
        access.extend(variable_access);
        for secret in &new_secrets {
            spec.add_secret(&secret.name);
        }
        secrets.extend(new_secrets);
    }

    for entry in access {
        if !agent.access.contains(&entry) {
            agent.access.push(entry);
        }
    }

    // Warn about sensitive values that remain readable, such as a token on a command line.
    // Environment variables need no warning, because the access list already shows them.
    let mut fields = PlainField::of_agent(&agent.spec);
    fields.retain(|field| !field.is_variable());
    for text in describe_plain_values(&fields, &agent.secrets, origins) {
        notes.add(ImportNoteKind::Changed, Some(&agent.service), text);
    }

    agent
        .spec
        .check()
        .map_err(|error| format!("{}: {error}", agent.service))
}

/// Lists the access of an agent that comes from a backup, including all of its secrets.
#[must_use]
pub fn access_of(spec: &AgentSpec) -> Vec<ImportAccess> {
    let mut access = Vec::new();
    for entry in access_without_variables(spec, |_| false) {
        if !access.contains(&entry) {
            access.push(entry);
        }
    }
    access
}

/// Lists the agent's files, privileges, commands, ports, and the existing secrets that it uses.
fn access_without_variables(
    spec: &AgentSpec,
    is_supplied: impl Fn(&SecretName) -> bool,
) -> Vec<ImportAccess> {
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
        if !is_supplied(name) {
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
        // A privileged port gets no `localhost` address, because other nodes cannot listen on it to
        // forward it.
        Some(number) if spec.privileged_ports().contains(&number) => {}
        Some(number) => addresses.push(format!("localhost:{number}")),
        None if addresses.is_empty() => addresses.push(format!("a free port for {}", port.name)),
        None => {}
    }

    addresses
}

/// Adds notes about a schedule to the plan: which secrets its job gets, and which values from
/// outside the file it contains in plain text.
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
    let imported_secrets: &[ImportedSecret] = &[];
    let values =
        describe_plain_values(&PlainField::of_schedule(schedule), imported_secrets, origins);

    // These notes are not about any service.
    let service = None;
    for text in secrets.chain(values) {
        notes.add(ImportNoteKind::Changed, service, format!("schedule {}: {text}", schedule.name));
    }
}

/// Returns a warning for each sensitive value that is readable in `fields`: a value from outside
/// the file, or the value of one of `secrets`.
fn describe_plain_values(
    fields: &[PlainField],
    secrets: &[ImportedSecret],
    origins: &VariableOrigins<'_>,
) -> BTreeSet<String> {
    let mut sentences = BTreeSet::new();
    for field in fields {
        let mut names = origins.references_in(&field.text);
        for ImportedSecret { name, value } in secrets {
            // Warn only about real credentials. A harmless value in an `env_file`, such as a
            // database name, becomes a secret too, and may well occur elsewhere by chance.
            if is_credential(name.variable(), value.reveal()) && occurs(value.reveal(), &field.text)
            {
                names.push(name.variable());
            }
        }

        for name in names {
            let place = field.name();
            sentences.insert(format!(
                "{place} has the value of {name}, which every computer in the cluster can read"
            ));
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

/// Moves the sensitive variables out of `env` and into secrets. Returns an access entry for each
/// sensitive variable, including those that stay in `env`, and the new secrets.
///
/// Each secret is named `scope/VARIABLE`. The scope begins with the agent's name, so that an
/// imported file cannot overwrite another agent's secret.
///
/// # Errors
///
/// `env` has more than [`MAX_VARIABLES`] variables.
pub(crate) fn conceal(
    scope: &str,
    env: &mut BTreeMap<String, String>,
    origins: &VariableOrigins<'_>,
) -> Result<(Vec<ImportAccess>, Vec<ImportedSecret>), String> {
    if env.len() > MAX_VARIABLES {
        let count = env.len();
        return Err(format!(
            "{scope} has {count} environment variables, and the limit is {MAX_VARIABLES}"
        ));
    }

    let mut access = Vec::new();
    let mut secrets = Vec::new();

    for (name, value) in env.clone() {
        let source = origins.source(&name, &value);
        let is_sensitive = source.is_some() || is_credential(&name, &value);
        if value.is_empty() || !is_sensitive {
            continue;
        }

        // `${PORT}` is filled in when the agent starts, but not inside secrets.
        let stays_plain = PUBLIC_VARIABLES.contains(&name.as_str())
            || origins.plain.contains(&name)
            || value.contains("${PORT");
        let secret = if stays_plain {
            None
        } else {
            to_secret(scope, &name, value)
        };

        let is_secret = secret.is_some();
        if let Some(secret) = secret {
            env.remove(&name);
            secrets.push(secret);
        }
        access.push(ImportAccess::Variable { name, source, is_secret });
    }

    Ok((access, secrets))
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
        // A data volume is the agent's own storage, and gives no access to anything else.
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
        (service.hooks().any(|hook| hook.privileged), "all capabilities, for a hook"),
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
    names.extend(
        rights
            .security_opt
            .iter()
            .map(|name| format!("the security option {name:.60}")),
    );
    for (field, _) in service.privileged_options() {
        names.push(format!("the engine setting {field}"));
    }
    for binding in &service.bindings {
        names.push(format!("publishes {binding} on its computer"));
    }

    names
}

/// Returns the commands that are written in the imported file, for display. The default commands of
/// images are not included.
fn command_lines(runtime: &Runtime) -> Vec<String> {
    // Each command is a list of words.
    let commands: Vec<Vec<String>> = match runtime {
        Runtime::Project(project) => project
            .services
            .values()
            .flat_map(|service| {
                let main = [&*service.entrypoint, &*service.command].concat();
                iter::once(main).chain(service.hooks().map(|hook| hook.command.clone()))
            })
            .collect(),
        Runtime::Program(program) => vec![program.command.clone()],
        Runtime::Builtin { .. } | Runtime::Endpoint { .. } => Vec::new(),
    };

    commands
        .iter()
        .filter(|words| !words.is_empty())
        .map(|words| display_command(words))
        .collect()
}

/// Joins the words of a command, with quotes around a word that is empty or contains whitespace.
/// Empty words at the beginning are left out.
fn display_command(words: &[String]) -> String {
    let mut shown = Vec::new();
    for word in words.iter().skip_while(|word| word.is_empty()) {
        let needs_quotes = word.is_empty() || word.contains(char::is_whitespace);
        shown.push(if needs_quotes {
            format!("'{word}'")
        } else {
            word.clone()
        });
    }
    shown.join(" ")
}
