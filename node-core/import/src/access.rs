//! Access that an imported agent gets.
//!
//! Before a person confirms an import, its plan lists what each agent could reach: files,
//! privileges, ports, secrets, and the variables of the person's shell. This module derives that
//! list from the specification.

use std::{collections::BTreeMap, iter, path::Path};

use covey_types::{
    agent::{
        AgentSpec, Port, PortReach, PortScope, Project, ProjectService, Runtime, ServiceNetwork,
        SystemPath,
    },
    secret::SecretName,
};

use crate::{
    files::FileRole,
    plan::{ImportAccess, ImportNoteKind, ImportNotes, ImportedAgent, http_address},
    schedule::ImportedSchedule,
    source::ImportSource,
    variables::Variables,
};

/// Variables that only name a folder, and that many files use.
const FOLDER_VARIABLES: [&str; 2] = ["HOME", "PWD"];
/// Maximum number of variables of a program or service, which bounds the work of a plan.
const MAX_VARIABLES: usize = 4_096;

/// Returns what a file has read beyond its own folder: variables of the importing shell, and files
/// whose contents become variables.
pub(crate) fn to_importer(source: &ImportSource<'_>, variables: &Variables) -> Vec<ImportAccess> {
    let names = source.options.environment.keys();
    let names = names
        .filter(|name| variables.was_read(name) && !FOLDER_VARIABLES.contains(&name.as_str()))
        .map(|name| ImportAccess::Variable { name: name.clone() });

    let is_own = |path: &Path| source.folder.as_ref().is_some_and(|it| path.starts_with(it));
    let files = source.files.recorded().into_iter();
    let files = files
        .filter(|(path, file)| {
            file.kind != FileRole::Compose && file.text.is_some() && !is_own(path)
        })
        .map(|(path, _)| ImportAccess::Path {
            path: path.display().to_string(),
            is_writable: false,
        });

    names.chain(files).collect()
}

/// Lists the access of `agent`, whose file has the access `to_importer`.
///
/// # Errors
///
/// The specification is invalid.
pub(crate) fn derive(
    agent: &mut ImportedAgent,
    to_importer: &[ImportAccess],
) -> Result<(), String> {
    let access = access_without_variables(&agent.spec, |name| agent.supplies(name));
    for entry in access.into_iter().chain(to_importer.iter().cloned()) {
        if !agent.access.contains(&entry) {
            agent.access.push(entry);
        }
    }

    if let Runtime::Program(program) = &agent.spec.runtime {
        check_count(&agent.service, &program.env)?;
    }
    agent
        .spec
        .check()
        .map_err(|error| format!("{}: {error}", agent.service))
}

/// Checks that `owner` has at most [`MAX_VARIABLES`] variables.
pub(crate) fn check_count(owner: &str, env: &BTreeMap<String, String>) -> Result<(), String> {
    let count = env.len();
    if count > MAX_VARIABLES {
        return Err(format!(
            "{owner} has {count} environment variables, and the limit is {MAX_VARIABLES}"
        ));
    }

    Ok(())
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

    for port in spec
        .ports
        .iter()
        .filter(|port| spec.port_scope(port) == PortScope::Members)
    {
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

/// Adds a note to the plan for each secret that the job of a schedule gets.
pub(crate) fn note_schedule(schedule: &ImportedSchedule, notes: &mut ImportNotes) {
    // These notes are not about any service.
    let service = None;
    for name in schedule.job.iter().flat_map(|job| &job.secrets) {
        let text = format!("schedule {}: it gets the secret {name}", schedule.name);
        notes.add(ImportNoteKind::Changed, service, text);
    }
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
