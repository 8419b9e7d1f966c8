//! Compose files: the services become one project, and `x-covey` adds agents and schedules.

mod configs;
mod environment;
mod health;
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
    agent::{Mount, PlacementStrategy, Project, SystemPath},
};

use crate::{
    access::{self, VariableOrigins},
    extension::Extension,
    plan::{
        ImportNeed, ImportNoteKind, ImportNotes, ImportPlan, ImportScope, ImportedAgent, agent_name,
    },
    source::{ImportError, ImportSource},
    stack::StackSources,
    variables::Variables,
    yaml::Yaml,
};
pub use load::DEFAULT_FILES;
use service::{ProjectParts, ServiceReader};

/// Returns the plan for a compose file.
pub(crate) fn plan(source: &ImportSource<'_>) -> Result<ImportPlan, ImportError> {
    let variables = Variables::new(source.options.environment.clone(), &source.dot_env);
    let mut variables = variables.map_err(|error| format!(".env: {error}"))?;
    read(source, &mut variables).map_err(|message| ImportError {
        message,
        variables: variables.unset().map(str::to_owned).collect(),
        unreadable: None,
    })
}

fn read(source: &ImportSource<'_>, variables: &mut Variables) -> Result<ImportPlan, String> {
    let load::Document { root, overrides } = load::load(source, variables)?;
    if root.get("services").or(root.get(Extension::KEY)).is_none() {
        return Err("the file has no `services`".to_owned());
    }
    let mut notes = ImportNotes::default();
    for path in overrides {
        let note = format!("{} is merged into the file, as by Compose", path.display());
        notes.add(ImportNoteKind::Changed, None, note);
    }
    if let Some((key, _)) =
        root.pairs().iter().find(|(key, _)| !unsupported_keys::is_top_level(key))
    {
        return Err(unsupported_keys::refusal(key));
    }
    let compose_name = project_name(source, &root, variables)?;
    let name = agent_name(source.options.prefix.as_ref(), &compose_name)?;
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
        reader.service(service, value).map_err(|error| format!("{service}: {error}"))?;
    }
    let mount_choices = reader.mount_choices(&extension.mounts)?;
    let parts = reader.parts;
    let plain = &source.options.plain;
    let origins = VariableOrigins { references: variables, sources: [].into(), plain };
    let mut agents = Vec::new();
    if !parts.project.services.is_empty() {
        let stack = project_agent(&name, parts, &extension, &origins, &mut notes)?;
        let stack = ImportedAgent { mount_choices, ..stack };
        agents.push(stack.with_sources(StackSources::of(source, variables)));
    } else if extension.has_project() && root.pairs_of("services").is_empty() {
        return Err("x-covey: `project` needs `services`".to_owned());
    }
    let scope = extension.scope(&name, source.options.prefix.as_ref())?;
    agents.extend(extension.agents(
        source.options.prefix.as_ref(),
        variables,
        plain,
        &mut notes,
    )?);
    let schedules = extension.schedules((scope != ImportScope::Cluster).then_some(&name))?;
    for schedule in &schedules {
        access::note_schedule(schedule, &origins, &mut notes);
    }
    notes.add_unset(variables.unset());
    Ok(ImportPlan { schedules, ..ImportPlan::new(agents, notes)?.within(scope)? })
}

/// Returns the services without a profile, and those of the chosen profiles.
fn active_services<'r>(
    source: &ImportSource<'_>,
    root: &'r Yaml,
    variables: &Variables,
    notes: &mut ImportNotes,
) -> Vec<&'r (String, Yaml)> {
    let from_variable = variables.get("COMPOSE_PROFILES").unwrap_or_default().split(',');
    let chosen: BTreeSet<&str> =
        source.options.profiles.iter().map(String::as_str).chain(from_variable).collect();
    let mut services = Vec::new();
    for service @ (name, value) in root.pairs_of("services") {
        let profiles: Vec<&str> =
            value.items_of("profiles").iter().filter_map(Yaml::text).collect();
        let replicas = value.get("deploy").and_then(|deploy| deploy.text_of("replicas"));
        if let [first, ..] = *profiles
            && !profiles.iter().chain(&["*"]).any(|profile| chosen.contains(profile))
        {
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
    origins: &VariableOrigins<'_>,
    notes: &mut ImportNotes,
) -> Result<ImportedAgent, String> {
    let ProjectParts { mut project, ports, placement, variables, secrets, taken_over, .. } = parts;
    let names: BTreeSet<String> = project.services.keys().cloned().collect();
    for (service, value) in &mut project.services {
        for (on, _) in value.depends_on.extract_if(.., |on, _| !names.contains(on)) {
            let note = format!("depends_on: {on} is left out");
            notes.add(ImportNoteKind::NotTakenOver, Some(service), note);
        }
        // Compose keeps a stopped container, and with it the files outside of its volumes.
        let holds_data =
            |mount: Mount<'_>| !mount.is_read_only && SystemPath::of(mount.source).is_none();
        if !value.volumes.iter().any(|text| holds_data(Mount::parse(text))) {
            let note = "files outside of the image's volumes are set aside at each stop";
            notes.add(ImportNoteKind::Changed, Some(service), note.to_owned());
        }
    }
    let ties = ties_to_computer(&project);
    project.updates = extension.update_policy()?;
    let mut spec = project.into_spec(name.clone(), ports);
    spec.placement = placement;
    if !ties.is_empty() && !extension.project(&spec)?.spec.placement.shared_folders {
        spec.placement.strategy = PlacementStrategy::Pinned;
    }
    let mut agent = ImportedAgent { secrets, taken_over, ..extension.project(&spec)? };
    if !ties.is_empty() {
        let place = if agent.spec.placement.strategy == PlacementStrategy::Pinned {
            "stays on one computer"
        } else {
            "needs on each computer"
        };
        notes.add(ImportNoteKind::Changed, None, format!("{name} {place}: {}", ties.join(", ")));
    }
    network::separate_replicas(&mut agent.spec);
    access::derive(&mut agent, origins, notes)?;
    for variable in variables {
        if !agent.access.contains(&variable) {
            agent.access.push(variable);
        }
    }
    Ok(agent)
}

/// Returns all that ties a project to a computer, whatever the classes of its mounts.
fn ties_to_computer(project: &Project) -> Vec<String> {
    let is_tie = |path: &&str| SystemPath::of(path).is_some_and(|kind| kind != SystemPath::Common);
    let paths = project.node_paths().filter(is_tie);
    let privileges = || project.services.values().map(|service| &service.privileges);
    let devices = privileges().flat_map(|privileges| &privileges.devices);
    let named_devices = devices.filter(|device| !device.starts_with('/')).cloned();
    let gpu = privileges().any(|privileges| privileges.gpus.is_some()).then(|| "a GPU".to_owned());
    let ties =
        paths.map(str::to_owned).chain(named_devices).chain(gpu).chain(project.network_ties());
    let mut seen = BTreeSet::new();
    ties.filter(|tie| seen.insert(tie.clone())).collect()
}

/// Returns the name of the project in Compose: the stated one, or that of the file's folder.
fn project_name(
    source: &ImportSource<'_>,
    root: &Yaml,
    variables: &Variables,
) -> Result<String, String> {
    let stated = variables.get("COMPOSE_PROJECT_NAME").filter(|name| !name.is_empty());
    let folder = source.folder.as_ref().and_then(|folder| folder.file_name()?.to_str());
    let name = source.options.name.as_deref().or(stated).or(root.text_of("name")).or(folder);
    if name.is_none() && !root.pairs_of("services").is_empty() {
        return Err("the stack needs a name: add a line such as `name: wiki`".to_owned());
    }

    let mut name = name.unwrap_or_default().to_lowercase();
    name.retain(|c| c.is_ascii_alphanumeric() || "_-".contains(c));
    let name = name.trim_start_matches(['_', '-']);
    Ok(if name.is_empty() { "compose" } else { name }.to_owned())
}
