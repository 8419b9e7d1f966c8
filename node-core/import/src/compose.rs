//! Compose files: each service becomes an agent.

mod agents;
mod environment;
mod health;
mod hosts;
mod keys;
mod ports;
mod service;
mod values;
mod volumes;

use std::collections::BTreeMap;

use crate::{
    access::{self, VariableOrigins},
    plan::{ImportNeed, ImportNoteKind, ImportNotes, ImportPlan},
    source::{ImportError, ImportSource},
    variables::Variables,
    yaml::Yaml,
};
use service::ServiceReader;

/// Returns the plan for a compose file.
pub(crate) fn plan(source: &ImportSource<'_>) -> Result<ImportPlan, ImportError> {
    let variables = Variables::new(source.options.environment.clone(), &source.dot_env);
    let mut variables = variables.map_err(|error| format!(".env: {error}"))?;
    read(source, &mut variables).map_err(|message| ImportError {
        message,
        variables: variables.unset().map(str::to_owned).collect(),
    })
}

fn read(source: &ImportSource<'_>, variables: &mut Variables) -> Result<ImportPlan, String> {
    let root = Yaml::read(&source.text, |text| variables.expand(text))?;
    let mut notes = ImportNotes::default();
    note_unsupported_keys(&root, &mut notes);
    let declared_name = root.get("name").and_then(Yaml::text);
    let project =
        declared_name.or_else(|| variables.get("COMPOSE_PROJECT_NAME")).map(str::to_owned);
    let project = project.unwrap_or_else(|| default_project_name(source, &root));
    let profiles = variables.get("COMPOSE_PROFILES").unwrap_or_default().to_owned();
    let profiles: Vec<&str> =
        source.options.profiles.iter().map(String::as_str).chain(profiles.split(',')).collect();
    let mut reader = ServiceReader {
        folder: source.folder.as_deref(),
        project: &project,
        prefix: source.options.prefix.as_ref(),
        root: &root,
        variables: &mut *variables,
        notes: &mut notes,
        sources: BTreeMap::new(),
    };
    let mut services = Vec::new();
    for (name, value) in root.get("services").ok_or("the file has no `services`")?.pairs() {
        let service_profiles =
            value.get("profiles").into_iter().flat_map(Yaml::items).filter_map(Yaml::text);
        let service_profiles: Vec<&str> = service_profiles.collect();
        if let [first_profile, ..] = *service_profiles
            && !service_profiles
                .iter()
                .any(|profile| profiles.contains(profile) || profiles.contains(&"*"))
        {
            let note = format!("belongs to a profile; add `--with-profile {first_profile}`");
            let need = ImportNeed::Profile { name: first_profile.to_owned() };
            reader.notes.add_need(ImportNoteKind::LeftOut, Some(name), note, need);
            continue;
        }
        services.extend(reader.service(name, value)?);
    }
    let mut sources = reader.sources;
    notes.add_unset(variables.unset());
    let mut agents = agents::from_services(services, &mut notes);
    for agent in &mut agents {
        let origins = VariableOrigins {
            references: &*variables,
            sources: sources.remove(&agent.service).unwrap_or_default(),
            plain: &source.options.plain,
        };
        access::derive(agent, &origins, &mut notes)?;
    }
    ImportPlan::new(agents, notes)
}

/// Adds a note for each top-level key and volume option that agents do not support.
fn note_unsupported_keys(root: &Yaml, notes: &mut ImportNotes) {
    let mut note = |kind, text: String| notes.add(kind, None, text);
    for (key, _) in root.pairs() {
        match key.as_str() {
            "services" | "name" | "secrets" | "volumes" => {}
            "include" => {
                let text = "the services of included files; import the output of `docker compose \
                            config`, which contains them";
                note(ImportNoteKind::LeftOut, text.to_owned());
            }
            // Extension fields only hold YAML anchors for use elsewhere in the file.
            key if key.starts_with("x-") => {}
            key => note(ImportNoteKind::NotTakenOver, format!("{key}: {}", keys::reason(key))),
        }
    }
    for (name, volume) in root.get("volumes").into_iter().flat_map(Yaml::pairs) {
        for (key, value) in volume.pairs() {
            let is_default = key == "driver" && value.text() == Some("local");
            if !is_default && !["name", "external"].contains(&key.as_str()) {
                let text = format!("volumes.{name}.{key}: volumes have the defaults of the engine");
                note(ImportNoteKind::NotTakenOver, text);
            }
        }
    }
}

/// Returns the default project name of Compose, which is derived from the name of the file's
/// folder. Without a folder, the first service gives the name, so that the volumes of different
/// files stay apart.
fn default_project_name(source: &ImportSource<'_>, root: &Yaml) -> String {
    let name = match &source.folder {
        Some(folder) => folder.file_name().unwrap_or_default().to_string_lossy().to_lowercase(),
        None => {
            let first_service = root.get("services").and_then(|services| services.pairs().first());
            first_service.map(|(name, _)| name.to_lowercase()).unwrap_or_default()
        }
    };
    let name: String =
        name.chars().filter(|c| c.is_ascii_alphanumeric() || "_-".contains(*c)).collect();
    let name = name.trim_start_matches(['_', '-']);
    if name.is_empty() { "compose".to_owned() } else { name.to_owned() }
}
