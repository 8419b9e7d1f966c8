//! Converts the services in a compose file to `ProjectService`s.
//!
//! `ServiceReader` reads one service after another, and collects the results in `ProjectParts`.
//! This file has the simple keys; the sibling modules add methods for networks, ports, volumes and
//! so on. In all these methods, `name` is the name of the service and `service` is the result that
//! is being built.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Component, PathBuf},
};

use covey_types::{
    Name,
    agent::{Placement, Port, Project, ProjectService, RestartPolicy, ServiceCondition},
};

use super::{
    health, hooks, network, unsupported_keys,
    values::{is_true, milliseconds, named_texts, non_empty_text, quoted, text, texts, words},
};
use crate::{
    plan::{ImportNeed, ImportNoteKind, ImportNotes, ImportedSecret},
    source::{ImportSource, needs_folder},
    variables::Variables,
    yaml::Yaml,
};

/// Keys that `read_key` accepts but skips, because they are read in a separate step.
const LATER_KEYS: [&str; 13] = [
    "build",
    "configs",
    "container_name",
    "env_file",
    "environment",
    "label_file",
    "links",
    "network_mode",
    "networks",
    "ports",
    "profiles",
    "secrets",
    "volumes_from",
];

/// Parts of the agent that the services have contributed so far.
#[derive(Debug, Default)]
pub(super) struct ProjectParts {
    pub(super) project: Project,
    pub(super) ports: Vec<Port>,
    pub(super) placement: Placement,
    pub(super) secrets: Vec<ImportedSecret>,
    /// Compose keys that were carried over into the specification.
    pub(super) taken_over: BTreeSet<String>,
    /// Maps each key under the top-level `volumes` to the volume name or path that it became.
    pub(super) volume_sources: BTreeMap<String, String>,
}

/// Reader of services, with the context of their file.
#[derive(Debug)]
pub(super) struct ServiceReader<'f> {
    pub(super) source: &'f ImportSource<'f>,
    /// Name of the project in Compose.
    pub(super) compose_name: &'f str,
    /// Name of the agent that will run the services.
    pub(super) agent: &'f Name,
    /// The whole document.
    pub(super) root: &'f Yaml,
    pub(super) variables: &'f mut Variables,
    pub(super) notes: &'f mut ImportNotes,
    pub(super) parts: ProjectParts,
}

impl ServiceReader<'_> {
    /// Reads a service into the project.
    pub(super) fn service(&mut self, name: &str, value: &Yaml) -> Result<(), String> {
        let mut service =
            ProjectService { restart: RestartPolicy::Transient, ..ProjectService::default() };

        for (key, entry) in value.pairs() {
            // `docker compose config` writes `null` for a default.
            if matches!(entry, Yaml::Null) {
                continue;
            }

            let is_supported = self
                .read_key(name, &mut service, key, entry)
                .map_err(|error| format!("{key}: {error}"))?;
            if is_supported {
                self.parts.taken_over.insert(key.clone());
            } else if let Some(reason) = unsupported_keys::omission(key) {
                self.note_unsupported(name, key, reason);
            } else if !key.starts_with("x-") || key == "x-covey" {
                return Err(unsupported_keys::refusal(key));
            }
        }

        // These keys depend on others, so they cannot be read in the order of the file.
        self.network(name, &mut service, value)?;
        self.references(name, &mut service, value)?;
        self.ports(name, &mut service, value)
            .map_err(|error| format!("ports: {error}"))?;
        self.environment(name, &mut service, value)?;

        if value.get("build").is_some() {
            // With `build` but no `image`, the image exists only locally and cannot be pulled.
            service.never_pull |= service.image.is_empty();
            self.note_image_to_build(name, &mut service.image)?;
        }

        let swarm_restart = value.get("deploy").and_then(|deploy| deploy.get("restart_policy"));
        if value.get("restart").is_none() && swarm_restart.is_none() {
            self.note_changed(
                name,
                "restart: not set in the file, so Covey restarts after a failure",
            );
        }

        self.parts.project.services.insert(name.to_owned(), service);
        Ok(())
    }

    /// Reads the value of a key into `service`; returns `false` if projects do not support the key.
    fn read_key(
        &mut self,
        name: &str,
        service: &mut ProjectService,
        key: &str,
        value: &Yaml,
    ) -> Result<bool, String> {
        match key {
            "image" => service.image = text(value)?.to_owned(),
            "command" => service.command = words(value)?,
            "entrypoint" => {
                service.entrypoint = words(value)?;
                // To the engine, one empty word means no entry point.
                if service.entrypoint.is_empty() {
                    service.entrypoint.push(String::new());
                }
            }
            "pull_policy" if matches!(text(value)?, "never" | "build") => service.never_pull = true,
            "user" => service.user = non_empty_text(value)?,
            "working_dir" => service.folder = non_empty_text(value)?,
            "hostname" => service.hostname = non_empty_text(value)?,
            "restart" => service.restart = self.restart_policy(name, text(value)?)?,
            "stop_grace_period" => service.stop_ms = Some(milliseconds(value)?),
            "stop_signal" => service.stop_signal = non_empty_text(value)?,
            "init" => service.init = is_true(value),
            "read_only" => service.read_only = is_true(value),
            "labels" => service.labels = named_texts(key, value),
            "tmpfs" => service.tmpfs.extend(texts(value)?),
            "dns" => service.dns = texts(value)?,
            "extra_hosts" => service.extra_hosts = network::extra_hosts(value)?,
            "volumes" => {
                for entry in value.items() {
                    self.volume(name, service, entry)?;
                }
            }
            "depends_on" => service.depends_on = self.known_dependencies(value)?,
            "post_start" => service.post_start = hooks::read(value, self.variables)?,
            "pre_stop" => service.pre_stop = hooks::read(value, self.variables)?,
            "healthcheck" => {
                service.health = health::read(value)?;
                if value.get("start_interval").is_some() {
                    let reason = "starting services are checked all the time";
                    self.note_unsupported(name, "healthcheck.start_interval", reason);
                }
            }
            key if LATER_KEYS.contains(&key) => {}
            key => return self.read_resource(name, service, key, value),
        }

        Ok(true)
    }

    /// Reads `depends_on`. As in Compose, each service must be in the file, because a misspelled
    /// name would let this service start too early.
    fn known_dependencies(
        &self,
        value: &Yaml,
    ) -> Result<BTreeMap<String, ServiceCondition>, String> {
        let conditions = dependencies(value)?;
        let services = self.root.get("services").unwrap_or(&Yaml::Null);

        match conditions.keys().find(|name| services.get(name).is_none()) {
            Some(name) => Err(format!("{name} is not among the `services` of the file")),
            None => Ok(conditions),
        }
    }

    /// Reads the restart policy of Compose or Docker Swarm.
    pub(super) fn restart_policy(
        &mut self,
        name: &str,
        text: &str,
    ) -> Result<RestartPolicy, String> {
        let (policy, attempts) = text.split_once(':').unwrap_or((text, ""));
        if !attempts.is_empty() {
            self.note_changed(name, &format!("restart: the stack's limit applies, not {attempts}"));
        }

        match policy {
            "always" | "unless-stopped" | "any" => Ok(RestartPolicy::Permanent),
            "on-failure" => Ok(RestartPolicy::Transient),
            "no" | "none" | "false" | "" => Ok(RestartPolicy::Temporary),
            _ => Err(format!(
                "{text:?} is not a restart policy; use no, always, on-failure or unless-stopped"
            )),
        }
    }

    /// Tells the user to build the image, which Covey doesn't do. If the file doesn't name the
    /// image, sets `image` to the name that Compose will give it.
    fn note_image_to_build(&mut self, name: &str, image: &mut String) -> Result<(), String> {
        if image.is_empty() {
            if self.source.folder.is_none() {
                return Err(needs_folder("the source of its image"));
            }
            *image = format!("{}-{name}", self.compose_name);
        }

        let note = format!("`docker compose build {}`: Covey does not build {image}", quoted(name));
        let need = ImportNeed::Image { name: image.clone() };
        self.notes.add_need(ImportNoteKind::ToDo, Some(name), note, need);
        Ok(())
    }

    /// Makes a path from the compose file absolute, and resolves `~`, `.` and `..` in it.
    pub(super) fn resolve(&self, path: &str) -> Result<PathBuf, String> {
        let path = match (path.strip_prefix('~'), &self.source.folder) {
            (Some(rest), _) => {
                let home = self.variables.get("HOME").ok_or("HOME is not set")?;
                PathBuf::from(format!("{home}{rest}"))
            }
            (None, Some(folder)) => folder.join(path),
            (None, None) if path.starts_with('/') => PathBuf::from(path),
            (None, None) => return Err(needs_folder(path)),
        };

        let mut normalized = PathBuf::new();
        for part in path.components() {
            if part == Component::ParentDir {
                normalized.pop();
            } else {
                normalized.push(part);
            }
        }

        Ok(normalized)
    }

    /// Adds a note that `key` of `service` is not supported.
    pub(super) fn note_unsupported(&mut self, service: &str, key: &str, reason: &str) {
        self.notes
            .add(ImportNoteKind::NotTakenOver, Some(service), format!("{key}: {reason}"));
    }

    /// Adds a note that `service` behaves differently than it would under Compose.
    pub(super) fn note_changed(&mut self, service: &str, note: &str) {
        self.notes
            .add(ImportNoteKind::Changed, Some(service), note.to_owned());
    }
}

/// Reads `depends_on`: a list of services, or a mapping with conditions.
fn dependencies(value: &Yaml) -> Result<BTreeMap<String, ServiceCondition>, String> {
    let Yaml::Map(pairs) = value else {
        return Ok(texts(value)?
            .into_iter()
            .map(|on| (on, ServiceCondition::Started))
            .collect());
    };

    let mut conditions = BTreeMap::new();
    for (on, details) in pairs.iter() {
        let condition = match details.text_of("condition").unwrap_or("service_started") {
            "service_started" => ServiceCondition::Started,
            "service_healthy" => ServiceCondition::Healthy,
            "service_completed_successfully" => ServiceCondition::Completed,
            other => {
                return Err(format!(
                    "{other:?} is not a condition; use service_started, \
                service_healthy or service_completed_successfully"
                ));
            }
        };
        conditions.insert(on.clone(), condition);
    }

    Ok(conditions)
}
