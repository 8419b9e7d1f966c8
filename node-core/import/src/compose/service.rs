//! Services of a compose file, with the values for their agents.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use covey_types::{
    Name,
    agent::{
        AgentLimits, AgentSpec, Container, OnLoss, Placement, PlacementStrategy, RestartPolicy,
        RestartRule, Runtime,
    },
};

use super::{
    health::{self, ServiceHealth},
    hosts, keys,
    ports::{self, ServicePort},
    values::{mebibytes, milliseconds, parse_value, quoted, text, texts, words},
};
use crate::{
    plan::{ImportNeed, ImportNoteKind, ImportNotes, agent_name},
    source::needs_folder,
    variables::Variables,
    yaml::Yaml,
};

/// Service that becomes an agent.
#[derive(Debug)]
pub(super) struct ComposeService {
    pub(super) name: String,
    /// Host names under which other services reach this service.
    pub(super) hosts: Vec<String>,
    /// Specification. Its runtime, ports and dependencies are filled in once all services are read.
    pub(super) spec: AgentSpec,
    pub(super) container: Container,
    pub(super) ports: Vec<ServicePort>,
    pub(super) health: Option<ServiceHealth>,
    pub(super) depends_on: Vec<ServiceDependency>,
    /// Keys of the service that the specification reflects.
    pub(super) taken_over: BTreeSet<String>,
}

/// Entry of `depends_on`.
#[derive(Debug)]
pub(super) struct ServiceDependency {
    /// Name of the service that is depended on.
    pub(super) on: String,
    pub(super) loss: OnLoss,
    /// `true` if that service must exit successfully before this one starts.
    pub(super) awaits_completion: bool,
}

/// Reader of services, with the context of their file.
#[derive(Debug)]
pub(super) struct ServiceReader<'f> {
    /// Folder of the file, if known.
    pub(super) folder: Option<&'f Path>,
    /// Name of the project in Compose.
    pub(super) project: &'f str,
    pub(super) prefix: Option<&'f Name>,
    pub(super) root: &'f Yaml,
    pub(super) variables: &'f mut Variables,
    pub(super) notes: &'f mut ImportNotes,
    /// Sources of the variables from environment files and from the environment, by service.
    pub(super) sources: BTreeMap<String, BTreeMap<String, String>>,
}

impl ServiceDependency {
    /// Creates a dependency that only determines the start order.
    fn on(on: String) -> Self {
        Self { on, loss: OnLoss::Ignore, awaits_completion: false }
    }
}

impl ServiceReader<'_> {
    /// Reads a service; returns `None` if it cannot become an agent.
    pub(super) fn service(
        &mut self,
        name: &str,
        value: &Yaml,
    ) -> Result<Option<ComposeService>, String> {
        if value.get("extends").is_some() {
            let note = "extends another service; import the output of `docker compose config`, which \
                        contains both";
            self.notes.add(ImportNoteKind::LeftOut, Some(name), note.to_owned());
            return Ok(None);
        }
        let agent = agent_name(self.prefix, name)?;
        if !agent.as_str().ends_with(name) {
            let note = format!("the name of the agent is {agent}");
            self.notes.add(ImportNoteKind::Changed, Some(name), note);
        }
        let mut spec = AgentSpec::new(agent, Runtime::Container(Container::default()));
        spec.limits.memory_mib = AgentLimits::MAX_MEMORY_MIB;
        spec.restart.policy = RestartPolicy::Transient;
        let mut service = ComposeService {
            name: name.to_owned(),
            hosts: hosts::names_of(self.root, name, value),
            spec,
            container: Container::default(),
            ports: Vec::new(),
            health: None,
            depends_on: Vec::new(),
            taken_over: BTreeSet::new(),
        };
        for (key, value) in value.pairs() {
            let is_supported = self.read_key(&mut service, key, value);
            if is_supported.map_err(|error| format!("{name}: {key}: {error}"))? {
                service.taken_over.insert(key.clone());
            }
        }
        for (on, _) in hosts::links(value) {
            if !service.depends_on.iter().any(|dependency| dependency.on == on) {
                service.depends_on.push(ServiceDependency::on(on.to_owned()));
            }
        }
        let with_service_name = |error: String| format!("{name}: {error}");
        service.container.env = self.environment(name, value).map_err(with_service_name)?;
        self.secrets(&mut service, value).map_err(with_service_name)?;
        if value.get("build").is_some() {
            let image = &mut service.container.image;
            if image.is_empty() {
                if self.folder.is_none() {
                    return Err(with_service_name(needs_folder("the source of its image")));
                }
                // The name that Compose gives to the image.
                *image = format!("{}-{name}", self.project);
            }
            let quoted_name = quoted(name);
            let note = format!("`docker compose build {quoted_name}`: agents do not build {image}");
            let need = ImportNeed::Image { name: image.clone() };
            self.notes.add_need(ImportNoteKind::ToDo, Some(name), note, need);
        }
        let swarm_restart = value.get("deploy").and_then(|deploy| deploy.get("restart_policy"));
        if value.get("restart").or(swarm_restart).is_none() {
            let note = "restart: not set in the file, so Covey restarts after a failure";
            self.notes.add(ImportNoteKind::Changed, Some(name), note.to_owned());
        }
        Ok(Some(service))
    }

    /// Reads the value of a key into `service`; returns `false` if agents do not support the key.
    fn read_key(
        &mut self,
        service: &mut ComposeService,
        key: &str,
        value: &Yaml,
    ) -> Result<bool, String> {
        let spec = &mut service.spec;
        let container = &mut service.container;
        match key {
            "image" => container.image = text(value)?.to_owned(),
            "command" | "entrypoint" => {
                let words = words(value)?;
                if words.is_empty() {
                    // `docker compose config` writes `null` if the default of the image applies,
                    // which needs no note.
                    if !matches!(value, Yaml::Null) {
                        self.note_unsupported(
                            &service.name,
                            key,
                            "agents keep the one of the image",
                        );
                    }
                    return Ok(false);
                }
                if key == "command" {
                    container.command = words;
                } else {
                    container.entrypoint = words;
                }
            }
            "user" => container.user = non_empty_text(value)?,
            "working_dir" => container.folder = non_empty_text(value)?,
            "restart" => read_restart_policy(&mut spec.restart, text(value)?)?,
            "stop_grace_period" => spec.limits.stop_ms = Some(milliseconds(value)?),
            "scale" => spec.replicas = parse_value(value)?,
            "mem_limit" => spec.limits.memory_mib = memory_limit(value)?,
            "mem_reservation" => spec.placement.free_memory_mib = mebibytes(value)?,
            "platform" => read_platform(&mut spec.placement, text(value)?),
            "deploy" => self.read_deploy(service, value)?,
            "ports" | "expose" => {
                for entry in value.items() {
                    self.read_port(service, key, entry)?;
                }
            }
            "volumes" => {
                for entry in value.items() {
                    container.volumes.extend(self.volume(&service.name, entry)?);
                }
                if !container.volumes.is_empty() {
                    spec.placement.strategy = PlacementStrategy::Pinned;
                    let note = "stays on this computer, where its volumes are";
                    self.notes.add(ImportNoteKind::Changed, Some(&service.name), note.to_owned());
                }
            }
            "depends_on" => service.depends_on = dependencies(value)?,
            "healthcheck" => return self.read_healthcheck(service, value),
            // These keys are read separately.
            "environment" | "env_file" | "links" | "profiles" | "secrets" => {}
            "build" => return Ok(false),
            // Compose ignores extensions, too.
            key if key.starts_with("x-") => return Ok(false),
            key => {
                self.note_unsupported(&service.name, key, keys::reason(key));
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn read_healthcheck(
        &mut self,
        service: &mut ComposeService,
        value: &Yaml,
    ) -> Result<bool, String> {
        service.health = health::read(value)?;
        let name = &service.name;
        if service.health.is_none() {
            self.note_unsupported(name, "healthcheck", "the check is a connection to each port");
            return Ok(false);
        }
        for (key, reason) in [
            ("timeout", "a check may take as long as its interval"),
            ("start_interval", "starting agents are checked all the time"),
        ] {
            if value.get(key).is_some() {
                self.note_unsupported(name, &format!("healthcheck.{key}"), reason);
            }
        }
        Ok(true)
    }

    fn read_port(
        &mut self,
        service: &mut ComposeService,
        key: &str,
        value: &Yaml,
    ) -> Result<(), String> {
        let Some(ports) = ports::read(value)? else {
            self.note_unsupported(&service.name, key, "agents have no UDP ports");
            return Ok(());
        };
        let is_local = |address: &&str| matches!(*address, "127.0.0.1" | "::1" | "[::1]");
        if let Some(address) = ports::address(value).filter(|address| !is_local(address)) {
            let reason = "ports of agents open on 127.0.0.1 of each computer";
            self.note_unsupported(&service.name, &format!("{key} at {address}"), reason);
        }
        for mut port in ports {
            port.is_shared = key == "expose";
            match service.ports.iter_mut().find(|existing_port| existing_port.number == port.number)
            {
                Some(existing_port) => existing_port.is_shared |= port.is_shared,
                None => service.ports.push(port),
            }
        }
        Ok(())
    }

    fn read_deploy(&mut self, service: &mut ComposeService, value: &Yaml) -> Result<(), String> {
        let name = &service.name;
        let spec = &mut service.spec;
        for (key, value) in value.pairs() {
            match key.as_str() {
                "replicas" => spec.replicas = parse_value(value)?,
                "restart_policy" | "resources" => {}
                key => {
                    self.note_unsupported(name, &format!("deploy.{key}"), "it is for Docker Swarm");
                }
            }
        }
        for (key, value) in value.get("restart_policy").into_iter().flat_map(Yaml::pairs) {
            match key.as_str() {
                "condition" => read_restart_policy(&mut spec.restart, text(value)?)?,
                key => {
                    let reason = "agents restart after a growing delay";
                    self.note_unsupported(name, &format!("deploy.restart_policy.{key}"), reason);
                }
            }
        }
        for (part, values) in value.get("resources").into_iter().flat_map(Yaml::pairs) {
            for (key, value) in values.pairs() {
                match (part.as_str(), key.as_str()) {
                    ("limits", "memory") => spec.limits.memory_mib = memory_limit(value)?,
                    ("reservations", "memory") => {
                        spec.placement.free_memory_mib = mebibytes(value)?;
                    }
                    _ => {
                        let key = format!("deploy.resources.{part}.{key}");
                        self.note_unsupported(name, &key, "agents have limits of memory alone");
                    }
                }
            }
        }
        Ok(())
    }

    /// Returns the absolute form of a path that is stated relative to the file.
    pub(super) fn resolve(&self, path: &str) -> Result<PathBuf, String> {
        match self.folder {
            Some(folder) => Ok(folder.join(path)),
            None if path.starts_with('/') => Ok(PathBuf::from(path)),
            None => Err(needs_folder(path)),
        }
    }

    /// Adds a note that `key` of `service` is not supported.
    pub(super) fn note_unsupported(&mut self, service: &str, key: &str, reason: &str) {
        let note = format!("{key}: {reason}");
        self.notes.add(ImportNoteKind::NotTakenOver, Some(service), note);
    }
}

/// Returns the text of a value, or `None` if it is empty, as from an unset variable. The default of
/// the image then applies.
fn non_empty_text(value: &Yaml) -> Result<Option<String>, String> {
    Ok(Some(text(value)?.to_owned()).filter(|text| !text.is_empty()))
}

/// Reads a memory limit; zero means unlimited.
fn memory_limit(value: &Yaml) -> Result<u32, String> {
    Ok(match mebibytes(value)? {
        0 => AgentLimits::MAX_MEMORY_MIB,
        mib => mib,
    })
}

/// Reads the restart policy of Compose or Docker Swarm.
fn read_restart_policy(rule: &mut RestartRule, text: &str) -> Result<(), String> {
    let (policy, max_restarts) = text.split_once(':').unwrap_or((text, ""));
    rule.policy = match policy {
        "always" | "unless-stopped" | "any" => RestartPolicy::Permanent,
        "on-failure" => RestartPolicy::Transient,
        "no" | "none" | "false" => RestartPolicy::Temporary,
        _ => return Err(format!("{text:?} is no restart policy")),
    };
    if let Ok(max_restarts) = max_restarts.parse() {
        rule.max_restarts = max_restarts;
    }
    Ok(())
}

/// Reads the platform of an image, such as `linux/arm64`.
fn read_platform(placement: &mut Placement, text: &str) {
    let mut parts = text.split('/');
    placement.os.extend(parts.next().map(str::to_owned));
    placement.arch.extend(parts.next().map(|arch| match arch {
        "amd64" => "x86_64".to_owned(),
        "arm64" => "aarch64".to_owned(),
        other => other.to_owned(),
    }));
}

/// Reads `depends_on`: a list of services, or a mapping with conditions.
fn dependencies(value: &Yaml) -> Result<Vec<ServiceDependency>, String> {
    if let Yaml::Map(pairs) = value {
        let to_dependency = |(on, details): &(String, Yaml)| {
            let field = |key| details.get(key).and_then(Yaml::text);
            let loss =
                if field("restart") == Some("true") { OnLoss::Restart } else { OnLoss::Ignore };
            let awaits_completion = field("condition") == Some("service_completed_successfully");
            ServiceDependency { on: on.clone(), loss, awaits_completion }
        };
        return Ok(pairs.iter().map(to_dependency).collect());
    }
    Ok(texts(value)?.into_iter().map(ServiceDependency::on).collect())
}
