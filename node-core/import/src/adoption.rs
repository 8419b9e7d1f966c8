//! Adoption: Covey takes over a stack that Docker Compose has been running.
//!
//! The compose file may have changed since Compose created the containers, so the planned stack is
//! compared with them first. A difference is an *obstacle*, and prevents the adoption, if a service
//! could start without its data, or open its data with a different image. Other differences are
//! only listed, and the file prevails, as in `docker compose up`.
//!
//! An *anonymous* volume is one that the container engine (Docker or Podman) created under a random
//! name. The compose file does not contain that name, so Covey has to record it to keep the data.

mod batch;
mod differences;
mod new_ports;
mod order;
mod origin;
#[cfg(test)]
#[cfg(unix)]
mod tests;

use std::path::Path;

use covey_types::agent::{
    AdoptedContainer, ComposeContainer, ComposeMount, ComposeState, Mount, Project, Runtime,
    SystemPath,
};

pub use self::{order::StackOrder, origin::ComposeOrigin};
use crate::plan::{Adoption, ImportNeed, ImportNotes, ImportedAgent};

impl ImportedAgent {
    /// Plans the takeover of the existing `containers`. Each service inherits its container's name
    /// and anonymous volumes, and is compared with that container. `notes` come from the import's
    /// plan, and tell which variables have no value.
    pub fn adopt(&mut self, containers: &[ComposeContainer], notes: &ImportNotes) -> Adoption {
        let mut adoption = Adoption {
            containers: containers.iter().map(|container| container.id.clone()).collect(),
            is_running: containers.iter().any(ComposeContainer::is_active),
            new_ports: new_ports::describe(&self.spec),
            ..Adoption::default()
        };
        let Runtime::Project(project) = &mut self.spec.runtime else {
            return adoption;
        };

        // Containers are taken over in the order in which their services start, so that a shared
        // anonymous volume is named after its first service.
        let start_order = project.stages().concat();
        let mut ordered: Vec<_> = containers.iter().collect();
        ordered.sort_by_key(|container| {
            start_order.iter().position(|name| *name == container.service)
        });

        // When Covey hands a stack back to Compose, it leaves placeholder containers, which have no
        // settings to compare. If there are only placeholders, we must assume that values differ.
        let mut values_may_differ = containers
            .iter()
            .all(|container| container.state == ComposeState::Placeholder);
        for container in ordered {
            adoption.take_over(project, container);
            if container.state != ComposeState::Placeholder {
                let found = differences::between(project, &self.secrets, container);
                values_may_differ |= found.has_other_values;
                adoption.differences.extend(found.sentences);
            }
        }

        for name in project.services.keys() {
            adoption.check_count(name, containers);
        }

        // An unset variable is harmless if the containers have the planned values anyway.
        if values_may_differ {
            adoption.check_unset_variables(notes);
        }
        adoption
    }

    /// Carries adopted anonymous volumes over from `previous`, the version of this stack that the
    /// cluster already has. The compose file does not name them, so importing it again would
    /// otherwise lose them.
    pub fn keep_adopted_volumes(&mut self, previous: &Project) {
        let Runtime::Project(project) = &mut self.spec.runtime else {
            return;
        };

        for (name, service) in &previous.services {
            for mount in service.volumes.iter().map(|text| Mount::parse(text)) {
                let volume = previous.engine_source(mount.source);
                let is_anonymous = previous
                    .services
                    .keys()
                    .any(|owner| mount.source == Mount::anonymous_name(owner, mount.target));
                // An adopted volume keeps the engine's name, which differs from Covey's name for
                // it.
                let is_adopted = volume != mount.source;
                if is_anonymous && is_adopted {
                    bind_anonymous(project, name, mount, volume);
                }
            }
        }
    }
}

impl Adoption {
    /// Sets up the container's service to replace that container, and records any obstacles.
    fn take_over(&mut self, project: &mut Project, container: &ComposeContainer) {
        let name = &container.service;
        let Some(service) = project.services.get_mut(name) else {
            if container.is_active() {
                self.obstacles.push(format!(
                    "the service {name} runs, but is not in the file: add it, or stop it with \
                     `docker stop {}`",
                    container.name
                ));
            } else {
                self.differences
                    .push(format!("{name} is not in the file, and stays stopped"));
            }
            return;
        };

        service.adopted = Some(AdoptedContainer::new(&container.name, &container.labels));
        if !is_same_image(&service.image, &container.image) {
            self.obstacles.push(format!(
                "{name} uses the image {}, but the file says {}: correct the file, or first update \
                 the stack with `docker compose up -d`",
                container.image, service.image
            ));
        }
        for user in &container.network_users {
            self.obstacles.push(format!(
                "the container {user} would lose the network of {name}: adopt its stack first, or \
                 stop it now and recreate it afterwards"
            ));
        }

        for mount in &container.mounts {
            if mount.is_anonymous {
                adopt_anonymous(project, name, mount);
            }
            self.check_mount(project, name, mount);
        }
    }

    /// Checks that the service `name` will mount the same files at the same path as its container.
    fn check_mount(&mut self, project: &Project, name: &str, mount: &ComposeMount) {
        let ComposeMount { source, device, target, .. } = mount;
        let planned =
            source_at(project, name, target).map(|in_file| project.engine_source(in_file));
        let is_planned = |actual: &String| planned.map(Path::new) == Some(Path::new(actual));
        if is_planned(source) || device.as_ref().is_some_and(is_planned) {
            return;
        }

        let planned = planned.unwrap_or("nothing");
        let text = format!("{name} has {source} at {target}, but the file mounts {planned} there");

        // A mismatch is an obstacle only if the mount may hold the service's data. A read-only
        // mount does not, nor does a system path such as the engine's socket.
        if mount.is_writable && SystemPath::of(source).is_none() {
            self.obstacles
                .push(format!("{text}: correct the file or its variables"));
        } else {
            self.differences.push(text);
        }
    }

    /// Records an obstacle if the service `name` has several containers, and a difference if it is
    /// not running while others are.
    fn check_count(&mut self, name: &str, containers: &[ComposeContainer]) {
        let own: Vec<_> = containers
            .iter()
            .filter(|container| container.service == name)
            .collect();

        if own.len() > 1 {
            let names: Vec<&str> = own.iter().map(|container| container.name.as_str()).collect();
            self.obstacles.push(format!(
                "{name} has several containers ({}), and Covey runs one for each service: remove \
                 the others",
                names.join(", ")
            ));
        } else if self.is_running && !own.iter().any(|container| container.is_active()) {
            self.differences
                .push(format!("{name} does not run now, and will be started"));
        }
    }

    /// Adds an obstacle for each variable of the file that has no value. The shell that ran Compose
    /// may have had a value for it, such as the password of a database.
    fn check_unset_variables(&mut self, notes: &ImportNotes) {
        for note in &notes.0 {
            if let Some(ImportNeed::Variable { name }) = &note.need {
                self.obstacles.push(format!(
                    "the variable {name} has no value here, and may have had one under Compose: \
                     supply it, or add the line `{name}=` to .env if it is meant to be empty"
                ));
            }
        }
    }
}

/// Gives an anonymous volume of a container a name in `project`, and mounts it in `service`.
fn adopt_anonymous(project: &mut Project, service: &str, mount: &ComposeMount) {
    // With `volumes_from`, an earlier service has given the volume its name already.
    let source = match project
        .mounts
        .keys()
        .find(|key| project.engine_source(key) == mount.source)
    {
        Some(known) => known.clone(),
        None => Mount::anonymous_name(service, &mount.target),
    };

    let planned =
        Mount { source: &source, target: &mount.target, is_read_only: !mount.is_writable };
    bind_anonymous(project, service, planned, &mount.source);
}

/// Adds `mount` to the service `name`, and backs it with the engine's existing `volume`. Does
/// nothing if the compose file mounts something else at that path.
fn bind_anonymous(project: &mut Project, name: &str, mount: Mount<'_>, volume: &str) {
    let Mount { source, target, is_read_only } = mount;
    match source_at(project, name, target) {
        Some(planned) if planned != source => return,
        // The service has this mount already.
        Some(_) => {}
        None => {
            let Some(service) = project.services.get_mut(name) else {
                return;
            };
            let options = if is_read_only { ":ro" } else { "" };
            service.volumes.push(format!("{source}:{target}{options}"));
        }
    }

    project.mounts.entry(source.to_owned()).or_default().volume = Some(volume.to_owned());
}

/// Returns the source that `service` mounts at `target`, according to the file.
fn source_at<'a>(project: &'a Project, service: &str, target: &str) -> Option<&'a str> {
    let volumes = &project.services.get(service)?.volumes;
    volumes
        .iter()
        .map(|text| Mount::parse(text))
        .find(|mount| Path::new(mount.target) == Path::new(target))
        .map(|mount| mount.source)
}

/// Returns `true` unless a container's `actual` image is known to differ from the `planned` image.
fn is_same_image(planned: &str, actual: &str) -> bool {
    // Some tools recreate a container from an image id, which cannot be compared with a name.
    actual.starts_with("sha256:") || comparable_name(planned) == comparable_name(actual)
}

/// Returns the name of an image without the parts that engines add, or its digest if it has one.
fn comparable_name(image: &str) -> String {
    let name = image
        .trim_start_matches("localhost/")
        .trim_start_matches("docker.io/")
        .trim_start_matches("library/")
        .trim_end_matches(":latest");
    let name_or_digest = name.rsplit('@').next().unwrap_or(name);

    // Compose 1 names an image that it builds with `_`, where later versions use `-`.
    name_or_digest.replace('_', "-")
}
