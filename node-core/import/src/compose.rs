//! Compose files: the services become one project, and `x-covey` adds agents and schedules.
//!
//! A *project*, which users know as a stack, is a single agent that runs one container for each
//! service. `load` first merges all files into one document. A `ServiceReader`, whose methods are
//! spread over the other submodules, then reads the services. Where Covey behaves differently from
//! Compose, the plan gets a note.

mod configs;
mod environment;
mod health;
mod hooks;
mod load;
mod merge;
mod network;
mod options;
mod ports;
mod resources;
mod service;
#[cfg(test)]
mod tests;
mod unsupported_keys;
mod values;
mod volumes;

use std::collections::BTreeSet;

use covey_types::{
    Name,
    agent::{Mount, PlacementStrategy, SystemPath},
};

use crate::{
    access,
    extension::Extension,
    plan::{
        ImportAccess, ImportNeed, ImportNoteKind, ImportNotes, ImportPlan, ImportScope,
        ImportedAgent, PINNED_NOTE, agent_name,
    },
    source::{ImportError, ImportSource},
    stack::StackSources,
    variables::Variables,
    yaml::Yaml,
};
pub use load::DEFAULT_FILES;
pub(crate) use load::load;
pub(crate) use merge::normalize;
pub(crate) use options::plain_options;
pub use ports::parse_binding;
use service::{ProjectParts, ServiceReader};

/// Returns the plan for a compose file.
pub(crate) fn plan(source: &ImportSource<'_>) -> Result<ImportPlan, ImportError> {
    let mut variables = Variables::new(source.options.environment.clone(), &source.dot_env)
        .map_err(|error| format!(".env: {error}"))?;

    // An unset variable may be the cause of an error, so the error lists them all.
    read(source, &mut variables).map_err(|message| ImportError {
        message,
        variables: variables.unset().map(str::to_owned).collect(),
        unreadable: None,
    })
}

fn read(source: &ImportSource<'_>, variables: &mut Variables) -> Result<ImportPlan, String> {
    let load::Document { root, overrides } = load(source, variables)?;
    check_top_level(&root)?;

    let mut notes = ImportNotes::default();
    for path in overrides {
        let note = format!("{} is merged into the file, as by Compose", path.display());
        notes.add(ImportNoteKind::Changed, None, note);
    }

    let prefix = source.options.prefix.as_ref();
    let compose_name = project_name(source, &root, variables)?;
    let name = agent_name(prefix, &compose_name)?;
    let extension = Extension::read(&root)?;

    let services = active_services(source, &root, variables, &mut notes);
    let mut reader = ServiceReader {
        source,
        compose_name: &compose_name,
        agent: &name,
        root: &root,
        variables: &mut *variables,
        notes: &mut notes,
        parts: ProjectParts::default(),
    };
    for (service, value) in services {
        reader
            .service(service, value)
            .map_err(|error| format!("{service}: {error}"))?;
    }
    let mount_choices = reader.mount_choices(&extension.mounts)?;
    let parts = reader.parts;

    // All services together become one agent.
    let to_importer = access::to_importer(source, variables);
    let mut agents = Vec::new();
    if !parts.project.services.is_empty() {
        let stack = project_agent(&name, parts, &extension, &to_importer, &mut notes)?;
        let stack = ImportedAgent { mount_choices, ..stack };
        agents.push(stack.with_sources(StackSources::of(source, variables)));
    } else if extension.has_project() && root.pairs_of("services").is_empty() {
        return Err(
            "x-covey: `project`, `updates` and `sync_replication` need `services`".to_owned()
        );
    }

    // `x-covey` may add further agents, and schedules.
    let scope = extension.scope(&name, prefix)?;
    agents.extend(extension.agents(prefix, &to_importer)?);

    // Schedules are named `stack/schedule`, unless the file describes the whole cluster.
    let namespace = if scope == ImportScope::Cluster {
        None
    } else {
        Some(&name)
    };
    let schedules = extension.schedules(namespace)?;
    for schedule in &schedules {
        access::note_schedule(schedule, &mut notes);
    }

    notes.add_unset(variables.unset());
    let plan = ImportPlan::new(agents, notes)?.within(scope)?;
    Ok(ImportPlan { schedules, ..plan })
}

/// Checks that the file describes something to run, and has no unsupported top-level key.
fn check_top_level(root: &Yaml) -> Result<(), String> {
    if root.get("services").is_none() && root.get(Extension::KEY).is_none() {
        return Err("the file has no `services`".to_owned());
    }

    for (key, _) in root.pairs() {
        if !unsupported_keys::is_top_level(key) {
            return Err(unsupported_keys::refusal(key));
        }
    }

    Ok(())
}

/// Returns the services without a profile, and those of the chosen profiles.
fn active_services<'r>(
    source: &ImportSource<'_>,
    root: &'r Yaml,
    variables: &Variables,
    notes: &mut ImportNotes,
) -> Vec<&'r (String, Yaml)> {
    let from_variable = variables.get("COMPOSE_PROFILES").unwrap_or_default().split(',');
    let chosen: BTreeSet<&str> = source
        .options
        .profiles
        .iter()
        .map(String::as_str)
        .chain(from_variable)
        .collect();

    let mut services = Vec::new();
    for service @ (name, value) in root.pairs_of("services") {
        let profiles: Vec<&str> =
            value.items_of("profiles").iter().filter_map(Yaml::text).collect();
        let is_chosen =
            chosen.contains("*") || profiles.iter().any(|profile| chosen.contains(profile));
        let replicas = value.get("deploy").and_then(|deploy| deploy.text_of("replicas"));

        if !is_chosen && let Some(&first) = profiles.first() {
            let note = format!("belongs to a profile; add `--with-profile {first}`");
            let need = ImportNeed::Profile { name: first.to_owned() };
            notes.add_need(ImportNoteKind::LeftOut, Some(name), note, need);
        } else if value.text_of("scale").or(replicas) == Some("0") {
            notes.add(ImportNoteKind::LeftOut, Some(name), "it has 0 replicas".to_owned());
        } else {
            services.push(service);
        }
    }

    services
}

/// Returns the agent that runs the services.
fn project_agent(
    name: &Name,
    parts: ProjectParts,
    extension: &Extension,
    to_importer: &[ImportAccess],
    notes: &mut ImportNotes,
) -> Result<ImportedAgent, String> {
    let ProjectParts { mut project, ports, placement, secrets, taken_over, .. } = parts;

    let names: BTreeSet<String> = project.services.keys().cloned().collect();
    for (service, value) in &mut project.services {
        // Drop dependencies on services that won't run, for example because of their profile.
        for (on, _) in value.depends_on.extract_if(.., |on, _| !names.contains(on)) {
            let note = format!("depends_on: {on} is left out");
            notes.add(ImportNoteKind::NotTakenOver, Some(service), note);
        }

        // Compose keeps a stopped container, and with it any files written outside its volumes.
        // Covey doesn't, so warn about a service that has no volume to write to.
        if !value.volumes.iter().any(|volume| can_hold_data(volume)) {
            let note = "files outside its volumes are moved to Covey's leftover files at each stop";
            notes.add(ImportNoteKind::Changed, Some(service), note.to_owned());
        }
    }

    let ties = project.computer_ties();
    project.updates = extension.update_policy()?;
    let mut spec = project.into_spec(name.clone(), ports);
    spec.placement = placement;

    // A stack that needs something from this computer is pinned to it, unless `x-covey` declares
    // that all computers have the same folders. Pinning is only a default, so `x-covey` is applied
    // again afterwards and may override it.
    let declared = extension.project(&spec)?.spec.placement;
    if !ties.is_empty() && !declared.shared_folders {
        spec.placement.strategy = PlacementStrategy::Pinned;
    }
    let mut agent = ImportedAgent { secrets, taken_over, ..extension.project(&spec)? };

    // Only the cluster knows whether an address is the stack's own, and so moves with it.
    if ties.len() == 1 && agent.spec.placement.strategy != declared.strategy {
        let mut addresses = spec.bindings().filter_map(|binding| binding.address);
        agent.pinning_address = addresses.find(|ip| !ip.is_unspecified() && !ip.is_loopback());
    }
    agent.is_pinned_by_default =
        agent.spec.placement.strategy != declared.strategy && agent.pinning_address.is_none();

    if !ties.is_empty() {
        let restriction = if agent.spec.placement.strategy == PlacementStrategy::Pinned {
            PINNED_NOTE
        } else {
            "needs on each computer"
        };
        let remedy = if agent.pinning_address.is_some() {
            "; for a failover, remove it from `ports`, or make it the stack's own address"
        } else {
            ""
        };
        let note = format!("{name} {restriction}: {}{remedy}", ties.join(", "));
        notes.add(ImportNoteKind::Changed, None, note);
    }

    network::separate_replicas(&mut agent.spec);
    for port in agent.spec.relayed_ports() {
        let note = format!(
            "for synchronous replication, Covey opens port {} as a proxy; a firewall must allow it",
            port.number
        );
        notes.add(ImportNoteKind::Changed, Some(port.service), note);
    }

    access::derive(&mut agent, to_importer)?;

    Ok(agent)
}

/// Whether a service can store its data in this entry of its `volumes`.
fn can_hold_data(volume: &str) -> bool {
    let mount = Mount::parse(volume);
    !mount.is_read_only && SystemPath::of(mount.source).is_none()
}

/// Returns the name that Compose would give the project. It comes from the user's option, from
/// `COMPOSE_PROJECT_NAME`, from `name:` in the file, or from the file's folder, in that order.
fn project_name(
    source: &ImportSource<'_>,
    root: &Yaml,
    variables: &Variables,
) -> Result<String, String> {
    let from_variable = variables.get("COMPOSE_PROJECT_NAME").filter(|name| !name.is_empty());
    let folder = source.folder.as_ref().and_then(|folder| folder.file_name()?.to_str());
    let name = source
        .options
        .name
        .as_deref()
        .or(from_variable)
        .or(root.text_of("name"))
        .or(folder);
    if name.is_none() && !root.pairs_of("services").is_empty() {
        return Err("the stack needs a name: add a line such as `name: wiki`".to_owned());
    }

    // Normalize the name as Compose does.
    let mut name = name.unwrap_or_default().to_lowercase();
    name.retain(|c| c.is_ascii_alphanumeric() || "_-".contains(c));
    let name = name.trim_start_matches(['_', '-']);
    if name.is_empty() {
        return Ok("compose".to_owned());
    }

    Ok(name.to_owned())
}
