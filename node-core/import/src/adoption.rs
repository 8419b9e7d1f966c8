//! Adoption: the comparison of a planned stack with the containers that Compose runs for it.
//!
//! A difference that could start the stack on other data, or its data under another image, is an
//! obstacle. Other differences are listed, and the file prevails, as in `docker compose up`.

mod differences;
mod origin;
#[cfg(test)]
#[cfg(unix)]
mod tests;

use std::path::Path;

use covey_types::agent::{
    AdoptedContainer, ComposeContainer, ComposeMount, ComposeState, Mount, Project, Runtime,
    SystemPath,
};

pub use self::origin::ComposeOrigin;
use crate::plan::{Adoption, ImportNeed, ImportNotes, ImportedAgent};

impl ImportedAgent {
    /// Gives the services the names and anonymous volumes of their `containers`, and compares both.
    /// `notes` are those of the plan.
    pub fn adopt(&mut self, containers: &[ComposeContainer], notes: &ImportNotes) -> Adoption {
        let mut adoption = Adoption {
            containers: containers.iter().map(|container| container.id.clone()).collect(),
            is_running: containers.iter().any(ComposeContainer::is_active),
            ..Adoption::default()
        };
        let Runtime::Project(project) = &mut self.spec.runtime else { return adoption };

        let mut has_other_values =
            containers.iter().all(|it| it.state == ComposeState::Placeholder);
        let mut ordered: Vec<_> = containers.iter().collect();
        let stages = project.stages().concat();
        ordered.sort_by_key(|it| stages.iter().position(|name| *name == it.service));
        for container in ordered {
            adoption.take_over(project, container);
            if container.state != ComposeState::Placeholder {
                let found = differences::between(project, &self.secrets, container);
                has_other_values |= found.has_other_values;
                adoption.differences.extend(found.sentences);
            }
        }
        for name in project.services.keys() {
            adoption.check_count(name, containers);
        }

        // The shell that ran Compose may have had a value, such as the password of a database.
        for note in notes.0.iter().filter(|_| has_other_values) {
            if let Some(ImportNeed::Variable { name }) = &note.need {
                adoption.obstacles.push(format!(
                    "the variable {name} has no value here, and may have had one under Compose: \
                     supply it, or add the line `{name}=` to .env if it is meant to be empty"
                ));
            }
        }
        adoption
    }

    /// Adds the anonymous volumes that the `stored` version has adopted, of which no file knows.
    pub fn keep_adopted_volumes(&mut self, stored: &Project) {
        let Runtime::Project(project) = &mut self.spec.runtime else { return };

        let is_anonymous = |Mount { source, target, .. }: Mount<'_>| {
            stored.services.keys().any(|owner| source == Mount::anonymous_name(owner, target))
        };
        for (name, service) in &stored.services {
            for mount in service.volumes.iter().map(|text| Mount::parse(text)) {
                let volume = stored.engine_source(mount.source);
                if volume != mount.source && is_anonymous(mount) {
                    bind_anonymous(project, name, mount, volume);
                }
            }
        }
    }
}

impl Adoption {
    /// Makes a service continue its container.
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
                self.differences.push(format!("{name} is not in the file, and stays stopped"));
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
                // With `volumes_from`, an earlier service has given the volume its name already.
                let mut sources = project.mounts.keys();
                let known = sources.find(|it| project.engine_source(it) == mount.source).cloned();
                let source = &known.unwrap_or_else(|| Mount::anonymous_name(name, &mount.target));
                let own = Mount { source, target: &mount.target, is_read_only: !mount.is_writable };
                bind_anonymous(project, name, own, &mount.source);
            }
            self.check_mount(project, name, mount);
        }
    }

    /// Checks that a service finds the files of its container at the target of a mount.
    fn check_mount(&mut self, project: &Project, name: &str, mount: &ComposeMount) {
        let ComposeMount { source, device, target, .. } = mount;
        let planned = source_at(project, name, target).map(|it| project.engine_source(it));
        let is_planned = |actual: &String| planned.map(Path::new) == Some(Path::new(actual));
        if is_planned(source) || device.as_ref().is_some_and(is_planned) {
            return;
        }

        let planned = planned.unwrap_or("nothing");
        let text = format!("{name} has {source} at {target}, but the file mounts {planned} there");
        if mount.is_writable && SystemPath::of(source).is_none() {
            self.obstacles.push(format!("{text}: correct the file or its variables"));
        } else {
            self.differences.push(text);
        }
    }

    /// Checks that a service has one container.
    fn check_count(&mut self, name: &str, containers: &[ComposeContainer]) {
        let own: Vec<_> = containers.iter().filter(|it| it.service == name).collect();
        if own.len() > 1 {
            let names: Vec<&str> = own.iter().map(|it| it.name.as_str()).collect();
            self.obstacles.push(format!(
                "{name} has several containers ({}), and Covey runs one for each service: remove \
                 the others",
                names.join(", ")
            ));
        } else if self.is_running && !own.iter().any(|it| it.is_active()) {
            self.differences.push(format!("{name} does not run now, and will be started"));
        }
    }
}

/// Makes the engine's `volume` the anonymous `mount` of a service, unless the service mounts
/// something else there.
fn bind_anonymous(project: &mut Project, name: &str, mount: Mount<'_>, volume: &str) {
    let Mount { source, target, is_read_only } = mount;
    match source_at(project, name, target) {
        Some(stated) if stated != source => return,
        Some(_) => {}
        None => {
            let Some(service) = project.services.get_mut(name) else { return };
            let options = if is_read_only { ":ro" } else { "" };
            service.volumes.push(format!("{source}:{target}{options}"));
        }
    }
    project.mounts.entry(source.to_owned()).or_default().volume = Some(volume.to_owned());
}

fn source_at<'a>(project: &'a Project, service: &str, target: &str) -> Option<&'a str> {
    let mut mounts = project.services.get(service)?.volumes.iter().map(|text| Mount::parse(text));
    Some(mounts.find(|mount| Path::new(mount.target) == Path::new(target))?.source)
}

/// Compares the names of two images without the parts that engines add. Compose 1 joins the name
/// of an image that it builds by `_`, and tools that recreate containers leave an id.
fn is_same_image(stated: &str, actual: &str) -> bool {
    let short = |name: &str| {
        let name = name.trim_start_matches("localhost/").trim_start_matches("docker.io/");
        let name = name.trim_start_matches("library/").trim_end_matches(":latest");
        name.rsplit('@').next().unwrap_or(name).replace('_', "-")
    };
    actual.starts_with("sha256:") || short(stated) == short(actual)
}
