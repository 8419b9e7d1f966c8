//! Compose files that run a copy of a stack from one folder, without Covey.
//!
//! An override cannot do that: it cannot remove a container's name in all versions of Compose, and
//! the original files may refer to absolute paths. So the files are merged into one. Images,
//! variables and mounts come from the specification, because they may have changed since the text.

mod generated;

use std::collections::BTreeMap;

use covey_types::{
    agent::{Mount, MountClass, Project, ProjectNetwork, ProjectService, ServiceNetwork},
    secret::{SecretName, SecretValue},
};
use serde_json::{Map, Value, json};

use crate::{
    compose::{load, normalize},
    export::write_entry,
    files::{DiskAccess, FileReader},
    format::read_source,
    stack::StackSources,
    variables::Variables,
    yaml::Yaml,
};

/// Keys of a service that refer to other files, or that could keep it from starting. The
/// specification has their effects.
const RESOLVED_KEYS: [&str; 8] =
    ["build", "configs", "develop", "env_file", "label_file", "profiles", "pull_policy", "secrets"];

/// Keys that must be text, even if a variable has given them a number as their value.
const TEXT_KEYS: [&str; 5] = ["cpuset", "domainname", "hostname", "stop_signal", "user"];

/// Relation of a copy to the original stack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopyPurpose {
    /// The original may still run on the same computer, so the copy shares no container name,
    /// network, label or writable folder with it.
    Rehearsal,
    /// The original is gone, and the copy takes its place among the other stacks.
    Replacement,
}

/// Stack whose files were copied to one folder.
#[derive(Debug)]
pub struct PortableStack<'a> {
    /// Compose text; without it, all settings come from the specification.
    pub sources: Option<&'a StackSources>,
    pub project: &'a Project,
    pub secrets: BTreeMap<&'a SecretName, &'a SecretValue>,
    /// Relative paths of the copied mounts, by their source.
    pub paths: &'a BTreeMap<String, String>,
}

impl PortableStack<'_> {
    /// Returns the text of the compose file, which contains the secrets.
    #[must_use]
    pub fn compose_file(&self, purpose: CopyPurpose) -> String {
        let root = self
            .sources
            .and_then(StackSources::merged_text)
            .unwrap_or_else(|| generated::text(self.project));
        let written_services = root.get("services").unwrap_or(&Yaml::Null);

        let mut services = Map::new();
        for (name, service) in &self.project.services {
            let written = written_services.get(name).unwrap_or(&Yaml::Null);
            let mut fields = self.service(service, written, purpose);
            if purpose == CopyPurpose::Rehearsal {
                self.isolate(name, service, &mut fields);
            }
            services.insert(name.clone(), Value::Object(fields));
        }

        let mut lines = vec!["# Written by Covey's backup. See README.txt.".to_owned()];
        write_entry(&mut lines, "services:", 1, &Value::Object(services));
        write_entry(&mut lines, "networks:", 1, &self.networks(&root, purpose));
        if purpose == CopyPurpose::Replacement {
            write_entry(&mut lines, "volumes:", 1, &self.outside_volumes());
        }
        lines.join("\n") + "\n"
    }

    fn service(
        &self,
        service: &ProjectService,
        written: &Yaml,
        purpose: CopyPurpose,
    ) -> Map<String, Value> {
        let mut fields = Map::new();
        for (key, value) in written.pairs() {
            let value = match key.as_str() {
                key if RESOLVED_KEYS.contains(&key) => continue,
                key if TEXT_KEYS.contains(&key) => json!(value.text().unwrap_or_default()),
                "depends_on" => self.dependencies(value),
                "networks" => to_json(&normalize(key, value)),
                _ => to_json(value),
            };
            fields.insert(key.clone(), value);
        }

        let volumes = service.volumes.iter().map(|text| self.mount(text, purpose));
        fields.insert("volumes".to_owned(), volumes.collect());
        fields.insert("image".to_owned(), json!(pinned_name(service)));
        fields.insert("environment".to_owned(), assignments(&self.environment(service)));
        fields.insert("labels".to_owned(), assignments(&service.labels));
        if !service.command.is_empty() {
            fields.insert("command".to_owned(), json!(service.command));
        }
        fields
    }

    /// Returns `depends_on` without the services that do not run, such as those of other profiles.
    fn dependencies(&self, written: &Yaml) -> Value {
        let mut kept = Map::new();
        for (name, terms) in normalize("depends_on", written).pairs() {
            if self.project.services.contains_key(name) {
                let condition = terms.text_of("condition").unwrap_or("service_started");
                kept.insert(name.clone(), json!({ "condition": condition }));
            }
        }
        Value::Object(kept)
    }

    fn environment(&self, service: &ProjectService) -> BTreeMap<String, String> {
        let mut variables = service.env.clone();
        for name in &service.secrets {
            let is_file = service.files.iter().any(|file| file.secret.as_ref() == Some(name));
            if !is_file && let Some(value) = self.secrets.get(name) {
                variables.insert(name.variable().to_owned(), value.reveal().to_owned());
            }
        }
        variables
    }

    /// Returns an entry of `volumes` with its source in the copy.
    fn mount(&self, text: &str, purpose: CopyPurpose) -> String {
        let Mount { source, target, .. } = Mount::parse(text);
        let is_harmless = self.project.mount_class(source) == MountClass::System
            || (source.starts_with('/') && !self.project.writes_to(source));

        let path = match self.paths.get(source) {
            Some(path) => path.clone(),
            None if is_harmless || purpose == CopyPurpose::Replacement => return text.to_owned(),
            None => format!("not-in-backup/{}", source.trim_start_matches('/')),
        };

        // The engine refuses `nocopy` for a folder, and propagation depends on the original disk.
        let options: Vec<&str> = Mount::options(text)
            .filter(|option| ["ro", "z", "Z"].contains(option))
            .collect();
        if options.is_empty() {
            return format!("./{path}:{target}");
        }
        format!("./{path}:{target}:{}", options.join(","))
    }

    /// Removes everything by which a service would meet the containers of the original.
    fn isolate(&self, name: &str, service: &ProjectService, fields: &mut Map<String, Value>) {
        // A reverse proxy that reads labels would send the original's clients to the copy.
        fields.remove("labels");
        fields.remove("external_links");
        fields.remove("container_name");

        let mode = match &service.network {
            ServiceNetwork::Service(owner) => format!("service:{owner}"),
            // The other container is often a VPN, without which nothing may be sent.
            ServiceNetwork::Container(_) => "none".to_owned(),
            ServiceNetwork::Bridge | ServiceNetwork::Host | ServiceNetwork::None => return,
            ServiceNetwork::Project => {
                fields.remove("network_mode");
                let endpoints = self.private_endpoints(name, fields.get("networks"));
                fields.insert("networks".to_owned(), endpoints);
                return;
            }
        };
        fields.insert("network_mode".to_owned(), json!(mode));
    }

    /// Returns the `networks` of a service, in which the others still find it by the name of its
    /// original container.
    fn private_endpoints(&self, service: &str, written: Option<&Value>) -> Value {
        let mut endpoints = written.and_then(Value::as_object).cloned().unwrap_or_default();
        if endpoints.is_empty() {
            endpoints.insert(ProjectNetwork::DEFAULT.to_owned(), Value::Null);
        }

        for (key, endpoint) in &mut endpoints {
            let mut settings = endpoint.as_object().cloned().unwrap_or_default();
            let aliases = settings.get("aliases").and_then(Value::as_array);
            let mut aliases = aliases.cloned().unwrap_or_default();
            let container = json!(self.project.container_name("covey", service));
            if !aliases.contains(&container) {
                aliases.push(container);
            }

            // The stand-in for an external network has another subnet, so no fixed address fits.
            if self.project.networks.get(key).is_some_and(|network| network.external) {
                settings.clear();
            }
            settings.insert("aliases".to_owned(), Value::Array(aliases));
            *endpoint = Value::Object(settings);
        }
        Value::Object(endpoints)
    }

    fn networks(&self, root: &Yaml, purpose: CopyPurpose) -> Value {
        let default = (ProjectNetwork::DEFAULT.to_owned(), Yaml::Null);

        let mut networks = Map::new();
        for (key, written) in [&default].into_iter().chain(root.pairs_of("networks")) {
            let mut fields = to_json(written).as_object().cloned().unwrap_or_default();
            if purpose == CopyPurpose::Rehearsal {
                fields.remove("name");
                fields.remove("external");
            } else if let Some(project) = &self.project.compose_name
                && !fields.contains_key("external")
            {
                // The copy has another project name, but other stacks join its networks by name.
                fields
                    .entry("name")
                    .or_insert_with(|| json!(format!("{project}_{key}")));
            }
            networks.insert(key.clone(), Value::Object(fields));
        }
        Value::Object(networks)
    }

    /// Declares the volumes that were not copied as external, so that Compose refuses to start
    /// without them instead of creating them empty.
    fn outside_volumes(&self) -> Value {
        let mut volumes = Map::new();
        for source in self.project.mount_sources() {
            if !source.starts_with('/') && !self.paths.contains_key(source) {
                let name = self.project.engine_source(source);
                volumes.insert(source.to_owned(), json!({ "external": true, "name": name }));
            }
        }
        Value::Object(volumes)
    }
}

impl StackSources {
    /// Merges the files, and expands their variables. Errors are dropped, because they may quote a
    /// password.
    pub(crate) fn merged_text(&self) -> Option<Yaml> {
        let options = self.options(DiskAccess::None);
        let files = FileReader::new(&options.files, options.disk);
        let source = read_source(&self.file, &options, &files).ok()?;

        let mut variables = Variables::new(options.environment.clone(), &source.dot_env).ok()?;
        Some(load(&source, &mut variables).ok()?.root)
    }
}

/// Returns the name of exactly the image that wrote the data. A tag may lead to a later version,
/// which cannot read that data.
fn pinned_name(service: &ProjectService) -> String {
    match (&service.image_id, &service.digest) {
        (Some(id), _) if service.has_local_image() => id.clone(),
        (_, Some(digest)) if !service.image.contains('@') => format!("{}@{digest}", service.image),
        _ => service.image_reference(),
    }
}

fn assignments(values: &BTreeMap<String, String>) -> Value {
    values.iter().map(|(name, value)| format!("{name}={value}")).collect()
}

/// Converts a value like [`Yaml::to_json`], but keeps the items of lists as text. Compose refuses
/// a number in a command.
fn to_json(value: &Yaml) -> Value {
    match value {
        Yaml::List(items) => items
            .iter()
            .map(|item| item.text().map_or_else(|| to_json(item), Value::from))
            .collect(),
        Yaml::Map(pairs) => pairs.iter().map(|(key, item)| (key.clone(), to_json(item))).collect(),
        Yaml::Null | Yaml::Scalar(_) | Yaml::Quoted(_) | Yaml::Override(_) => value.to_json(),
    }
}
