//! Newer images of projects: notices, automatic updates, and rollbacks.
//!
//! The host of a project (an agent made of containers) reports whether the tags of its images now
//! stand for newer images. From those reports this file derives what people see, and what may be
//! updated at night. A new version is on *trial* until its instances have started and run for a
//! few seconds. A *pin* fixes the exact image for which a tag stood, so that a rollback finds it.

use std::collections::BTreeMap;

use covey_types::{
    agent::{
        AgentPhase, AgentSpec, BeforeUpdate, Runtime, UnprotectedLocation,
        image::{PinnedImage, UpdateMode},
    },
    alert::Subject,
    certificate::Role,
    ids::{Name, NodeId},
    time::Wall,
};

use super::{ImageState, ImagesView, ServiceImageView, UndoView};
use crate::{
    node::{AgentHealth, Node, headline::list_or_count},
    problems::{ProblemKind, ProblemSeverity, ProblemView, Remedy},
    records::ImageCheck,
    supervision::{Lineage, Update, needs_restart, owner_of, versions_of},
};

impl Node {
    /// Returns an instance of an agent that runs, with its node.
    #[must_use]
    pub fn running_instance(&self, spec: &AgentSpec) -> Option<(Name, NodeId)> {
        let agent = spec
            .instances()
            .filter_map(|name| self.agent(&name))
            .find(|agent| agent.phase == Some(AgentPhase::Running))?;
        Some((agent.id, agent.node?))
    }

    /// Returns the images of an agent; `None` for an unknown agent.
    #[must_use]
    pub fn images(&self, name: &Name) -> Option<ImagesView> {
        let spec = self.spec(name)?;
        let check = self.image_check(spec);
        let error = check.and_then(|check| check.error.as_ref());

        Some(ImagesView {
            services: self.service_images(spec),
            mode: spec.update_mode(),
            checked: check.map(|check| check.at),
            error: error.map(|error| error.as_str().to_owned()),
            updater: self.updater(spec),
            unprotected: self.places_without_rollback(spec),
            obstacles: self.update_obstacles(spec),
            undo: self.available_rollback(spec),
        })
    }

    /// Returns the services that this node should update at night, by agent.
    ///
    /// An update may migrate a database, and a computer should do only one such migration at a
    /// time. So nothing is returned while any project is on trial.
    #[must_use]
    pub fn automatic_updates(&self) -> BTreeMap<Name, Vec<String>> {
        let is_busy = self.projects().any(|spec| self.has_active_trial(spec));
        if is_busy || !self.supervision.is_settled() {
            return BTreeMap::new();
        }

        let mut updates = BTreeMap::new();
        for spec in self
            .projects()
            .filter(|spec| spec.update_mode() == UpdateMode::Automatic)
        {
            let services = self.outdated_services(spec);
            if !services.is_empty() && self.may_update_automatically(spec, &services) {
                updates.insert(spec.name.clone(), services);
            }
        }
        updates
    }

    /// Returns `true` if a project is on trial, and one of its instances starts or runs.
    fn has_active_trial(&self, spec: &AgentSpec) -> bool {
        if self.update_on_trial(spec).is_none() {
            return false;
        }

        self.running_instance(spec).is_some()
            || spec
                .instances()
                .any(|name| self.has_health(&name, AgentHealth::Starting))
    }

    /// Returns `true` if this node may update `services` now, without asking a person.
    fn may_update_automatically(&self, spec: &AgentSpec, services: &[String]) -> bool {
        // A failed update must be reversible. An image without a pin cannot be restored, and
        // neither can storage that snapshots do not cover (an "obstacle").
        let are_images_pinned = spec.runtime.images().values().all(|image| image.hash().is_some());
        if !are_images_pinned || !self.update_obstacles(spec).is_empty() {
            return false;
        }

        // The update would start a service that a person has stopped.
        if self.stopped_among(spec, services).is_some() {
            return false;
        }

        self.updater(spec) == Some(self.me)
            && spec
                .instances()
                .all(|name| self.has_health(&name, AgentHealth::Healthy))
    }

    fn has_health(&self, name: &Name, health: AgentHealth) -> bool {
        self.agent(name).is_some_and(|agent| agent.health == health)
    }

    /// Returns `true` if automatic updates must not install the image `hash` in `service`, because
    /// an update to it has failed or was undone.
    #[must_use]
    pub fn skips_image(&self, spec: &AgentSpec, service: &str, hash: &str) -> bool {
        if let Some(update) = Update::of(&self.gossip, &spec.name)
            && update.failure().is_some()
        {
            let failed_images = update.spec.runtime.images();
            if failed_images.get(service).and_then(PinnedImage::hash) == Some(hash) {
                return true;
            }
        }

        skipped_image(spec, service) == Some(hash)
    }

    /// Adds the notices about newer and missing images.
    pub(in crate::node) fn add_image_problems(&self, problems: &mut Vec<ProblemView>) {
        for spec in self.projects() {
            problems.extend(self.update_notice(spec));

            let Some(notice) = self.standby_notice(spec) else {
                continue;
            };
            let is_listed = problems
                .iter()
                .any(|other| other.kind == notice.kind && other.subject == notice.subject);
            if !is_listed {
                problems.push(notice);
            }
        }
    }

    /// Returns the notice that a project has an update, or that its automatic updates are paused.
    fn update_notice(&self, spec: &AgentSpec) -> Option<ProblemView> {
        let name = &spec.name;
        let instance = spec.instances().next()?;
        let notice = |severity: ProblemSeverity, text: String| {
            ProblemView::new(ProblemKind::UpdatePending, Subject::Agent(instance.clone()), text)
                .severity(severity)
                .remedy(Remedy::view_images(name))
        };

        let mode = spec.update_mode();
        if mode == UpdateMode::Automatic
            && let Some(places) = UnprotectedLocation::list(&self.update_obstacles(spec))
        {
            let text = format!("Automatic updates of {name} are paused");
            return Some(notice(ProblemSeverity::Warning, text).detail(format!(
                "If an update fails, Covey can't restore {places}. Accept that, or update by hand."
            )));
        }

        let services = self.outdated_services(spec);
        if mode == UpdateMode::Off || services.is_empty() {
            return None;
        }
        if mode == UpdateMode::Automatic
            && let Some(service) = self.stopped_among(spec, &services)
        {
            let text = format!("Automatic updates of {name} are paused");
            return Some(notice(ProblemSeverity::Warning, text).detail(format!(
                "The update would start {service}, which you stopped. Start it, or update by hand."
            )));
        }

        let services = Vec::from_iter(services.iter().map(String::as_str));
        let detail =
            format!("There is a newer image for {}.", list_or_count(&services, "services"));
        let text = format!("Update available for {name}");
        Some(notice(ProblemSeverity::Notice, text).detail(detail))
    }

    /// Returns one of `services` that a person has stopped.
    fn stopped_among(&self, spec: &AgentSpec, services: &[String]) -> Option<String> {
        spec.instances()
            .flat_map(|name| self.stopped_services(&name))
            .find(|service| services.contains(service))
    }

    fn outdated_services(&self, spec: &AgentSpec) -> Vec<String> {
        self.service_images(spec)
            .into_iter()
            .filter(|view| view.state == ImageState::Available)
            .map(|view| view.service)
            .collect()
    }

    /// Returns the image of each service, and whether a newer image exists.
    fn service_images(&self, spec: &AgentSpec) -> Vec<ServiceImageView> {
        let check = self.image_check(spec);
        // During a trial, the fallback is the previous version, which returns if the trial fails.
        let fallback = self.update_on_trial(spec).and_then(|update| update.fallback());
        let on_trial = fallback
            .map(|old| changed_services(old.spec, spec))
            .unwrap_or_default();

        let mut views = Vec::new();
        for (service, image) in spec.runtime.images() {
            let state = if on_trial.contains(&service) {
                ImageState::Updating
            } else if !image.has_tag() {
                ImageState::Fixed
            } else if let Some(check) = check
                && !check.unchecked.contains(&service)
            {
                match check.newer.get(&service) {
                    None => ImageState::Newest,
                    Some(hash) if self.skips_image(spec, &service, hash) => ImageState::Skipped,
                    Some(_) => ImageState::Available,
                }
            } else {
                ImageState::Unchecked
            };

            views.push(ServiceImageView { service, image: image.name, state });
        }
        views
    }

    /// Returns the most recent check for newer images that any member has made for `spec`.
    fn image_check(&self, spec: &AgentSpec) -> Option<&ImageCheck> {
        self.roster
            .iter()
            .filter_map(|(node, _)| self.image_report(spec, node))
            .filter_map(|report| report.check.as_ref())
            .max_by_key(|check| check.at)
    }

    /// Returns the update of an agent that has neither failed nor completed yet.
    fn update_on_trial(&self, spec: &AgentSpec) -> Option<Update<'_>> {
        Update::of(&self.gossip, &spec.name)
            .filter(|update| update.failure().is_none() && !update.is_complete())
    }

    /// Returns the node that applies the automatic updates of an agent, which is normally its
    /// owner.
    ///
    /// The owner may be offline, like a laptop at night. The host can then stand in, but whoever
    /// writes an update becomes the agent's new owner. So the host does this only if the agent
    /// gains no rights from it, and already runs on its `home`, the computer that its mounts refer
    /// to.
    fn updater(&self, spec: &AgentSpec) -> Option<NodeId> {
        let Runtime::Project(project) = &spec.runtime else {
            return None;
        };
        let owner = owner_of(&self.gossip, &spec.name)?;
        if self.membership.is_present(owner) {
            return Some(owner);
        }
        let Some((_, host)) = self.running_instance(spec) else {
            return Some(owner);
        };

        let gains_no_rights = self.roster.role(owner) == Some(Role::Admin);
        let host_may_update = self.roster.role(host) == Some(Role::Admin);
        let is_at_home = project.home.is_none_or(|home| home == host);
        if gains_no_rights && host_may_update && is_at_home {
            Some(host)
        } else {
            Some(owner)
        }
    }

    /// Returns the rollback to the version before the latest change of images, unless that change
    /// was itself a rollback.
    fn available_rollback(&self, spec: &AgentSpec) -> Option<UndoView> {
        if self.update_on_trial(spec).is_some() {
            return None;
        }

        // Walk back from the current version to the latest step that changed an image.
        let mut versions = versions_of(&self.gossip, &spec.name).into_iter().rev();
        let mut after = versions.find(|version| **version.spec == *spec)?;
        let (before, services) = loop {
            let before = versions.find(|version| Some(version.number) == after.previous)?;
            let services = changed_services(before.spec, after.spec);
            if !services.is_empty() {
                break (before, services);
            }
            after = before;
        };

        // A rollback marks the image that it removes as skipped. So if `after` skips an image that
        // `before` used, this change was a rollback.
        let old_images = before.spec.runtime.images();
        let was_rollback = old_images.iter().any(|(service, image)| {
            image.hash().is_some() && skipped_image(after.spec, service) == image.hash()
        });
        if was_rollback {
            return None;
        }

        // An agent with data can be rolled back only while the snapshot from before the update
        // exists.
        let with_data = spec.data.is_some();
        let at = if with_data {
            self.rollback_snapshot_time(spec, before.number)?
        } else {
            after.written.wall
        };
        if self.now.wall.since(at) > BeforeUpdate::RETENTION {
            return None;
        }

        let undoes_edits = needs_restart(&without_images(before.spec), &without_images(spec));
        Some(UndoView { version: before.number, services, at, with_data, undoes_edits })
    }

    /// Returns the time of the snapshot that was taken before `version` was replaced, if an online
    /// member has that snapshot.
    fn rollback_snapshot_time(&self, spec: &AgentSpec, version: u32) -> Option<Wall> {
        let instance = spec.instances().next()?;
        let lineage = Lineage::of(&instance, self.local_view());

        lineage
            .present()
            .flat_map(|(_, record)| &record.ways_back)
            .filter(|snapshot| lineage.is_current(&snapshot.version))
            .filter_map(|snapshot| snapshot.before_update.filter(|label| label.covers(version)))
            .map(|label| label.at)
            .max()
    }
}

/// Returns the services that both versions have, but with different images. Pinning an image for
/// the first time does not count as a change.
fn changed_services(before: &AgentSpec, after: &AgentSpec) -> Vec<String> {
    let old_images = before.runtime.images();

    let mut services = Vec::new();
    for (service, new) in after.runtime.images() {
        let Some(old) = old_images.get(&service) else { continue };
        let has_other_pin = old.hash().is_some() && old.hash() != new.hash();
        if old.name != new.name || has_other_pin {
            services.push(service);
        }
    }
    services
}

/// Returns the hash of the image that automatic updates of `service` must not install.
fn skipped_image<'s>(spec: &'s AgentSpec, service: &str) -> Option<&'s str> {
    let Runtime::Project(project) = &spec.runtime else {
        return None;
    };
    project.services.get(service)?.skipped_image.as_deref()
}

/// Returns `spec` with its images blanked out, so that two versions can be compared in all else.
fn without_images(spec: &AgentSpec) -> AgentSpec {
    let mut spec = spec.clone();
    if let Runtime::Project(project) = &mut spec.runtime {
        for service in project.services.values_mut() {
            service.image.clear();
            service.pin(&PinnedImage::default());
        }
    }
    spec
}
