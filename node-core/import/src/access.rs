//! Access that an imported agent gets, and the variables that become secrets.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    agent::{PortReach, ProjectService, Runtime, ServiceNetwork, SystemPath},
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
        let used = self.references.used().filter(|(name, value)| {
            let is_public = PUBLIC_VARIABLES.contains(name) || FOLDER_VARIABLES.contains(name);
            !is_public && !value.is_empty() && occurs(value, text)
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
    access.extend(
        command_lines(&spec.runtime).into_iter().map(|line| ImportAccess::Command { line }),
    );
    for port in &spec.ports {
        let name = port.protocol.is_http().then(|| http_address(&spec.name));
        let number = port.published.or(port.tcp_number());
        let is_low = number.is_some_and(|number| spec.privileged_ports().contains(&number));
        let number = number.filter(|_| !is_low).map(|number| format!("localhost:{number}"));
        let addresses = name.into_iter().chain(number).collect::<Vec<_>>();
        let unnumbered =
            (addresses.is_empty() && !is_low).then(|| format!("a free port for {}", port.name));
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

    // The list of access covers the variables.
    let mut fields = PlainField::of_agent(&agent.spec);
    fields.retain(|field| !field.is_variable());
    for text in describe_plain_values(&fields, &agent.secrets, origins) {
        notes.add(ImportNoteKind::Changed, Some(&agent.service), text);
    }
    agent.spec.check().map_err(|error| format!("{}: {error}", agent.service))
}

/// Notes the secrets that a schedule gets, and the values from outside the file that it shows.
pub(crate) fn note_schedule(
    schedule: &ImportedSchedule,
    origins: &VariableOrigins<'_>,
    notes: &mut ImportNotes,
) {
    let secrets = schedule.job.iter().flat_map(|job| &job.secrets);
    let secrets = secrets.map(|name| format!("it gets the secret {name}"));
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
        // The name of a database in an `env_file` is a secret too, and occurs elsewhere by chance.
        let secrets = secrets.iter().filter(|ImportedSecret { name, value }| {
            is_credential(name.variable(), value.reveal()) && occurs(value.reveal(), &field.text)
        });
        let names = secrets.map(|secret| secret.name.variable());
        for name in names.chain(origins.references_in(&field.text)) {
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

/// Returns the files and the privileges of the computer that a runtime can use.
fn runtime_access(runtime: &Runtime) -> Vec<ImportAccess> {
    let volume_access = |volume: &String| {
        let mut parts = volume.split(':');
        let source = parts.next().unwrap_or_default().to_owned();
        let is_writable = !parts.nth(1).unwrap_or_default().split(',').any(|option| option == "ro");
        if SystemPath::of(&source) == Some(SystemPath::Engine) {
            ImportAccess::Privilege {
                name: format!("root access to its computer, through {source}"),
            }
        } else if source.starts_with('/') {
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
        .chain(rights.security_opt.iter().map(|name| format!("the security option {name:.60}")))
        .chain(service.privileged_options().map(|(field, _)| format!("the engine setting {field}")))
        .chain(
            service.bindings.iter().map(|binding| format!("publishes {binding} on its computer")),
        )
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
    commands
        .map(|words| {
            words
                .iter()
                .skip_while(|word| word.is_empty())
                .map(quoted)
                .collect::<Vec<_>>()
                .join(" ")
        })
        .collect()
}
