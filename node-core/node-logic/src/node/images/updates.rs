//! Newer images of projects: notices, automatic updates, and the way back.

use std::collections::BTreeMap;

use covey_types::{
    agent::{
        AgentPhase, AgentSpec, BeforeUpdate, Runtime, UnprotectedPlace,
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
    problems::{ProblemKind, ProblemView, Remedy},
    records::ImageCheck,
    supervision::{Lineage, Update, needs_restart, owner_of, versions_of},
};

impl Node {
    /// Returns an instance of an agent that runs, with its node.
    #[must_use]
    pub fn running_instance(&self, spec: &AgentSpec) -> Option<(Name, NodeId)> {
        let mut instances = spec.instances().filter_map(|name| self.agent(&name));
        let agent = instances.find(|agent| agent.phase == Some(AgentPhase::Running))?;
        Some((agent.id, agent.node?))
    }

    /// Returns the images of an agent; `None` for an unknown agent.
    #[must_use]
    pub fn images(&self, name: &Name) -> Option<ImagesView> {
        let spec = self.spec(name)?;
        let check = self.image_check(spec);
        Some(ImagesView {
            services: self.service_images(spec),
            mode: spec.update_mode(),
            checked: check.map(|check| check.at),
            error: check.and_then(|check| Some(check.error.as_ref()?.as_str().to_owned())),
            updater: self.updater(spec),
            unprotected: spec.unprotected_places(),
            obstacles: spec.update_obstacles(),
            undo: self.undo(spec),
        })
    }

    /// Returns the services that this node should update at night, by agent. There are none during
    /// the trial of a project, so that a computer migrates one database at a time.
    #[must_use]
    pub fn automatic_updates(&self) -> BTreeMap<Name, Vec<String>> {
        let has_health = |name: Name, health: AgentHealth| {
            self.agent(&name).is_some_and(|agent| agent.health == health)
        };
        let is_busy = self.projects().filter(|spec| self.trial(spec).is_some()).any(|spec| {
            self.running_instance(spec).is_some()
                || spec.instances().any(|name| has_health(name, AgentHealth::Starting))
        });
        if is_busy || !self.supervision.is_settled() {
            return BTreeMap::new();
        }

        let mut updates = BTreeMap::new();
        for spec in self.projects().filter(|spec| spec.update_mode() == UpdateMode::Automatic) {
            let services = self.outdated_services(spec);
            if !services.is_empty()
                // An image without a pin has no way back.
                && spec.runtime.images().values().all(|image| image.hash().is_some())
                && spec.update_obstacles().is_empty()
                && self.stopped_among(spec, &services).is_none()
                && self.updater(spec) == Some(self.me)
                && spec.instances().all(|name| has_health(name, AgentHealth::Healthy))
            {
                updates.insert(spec.name.clone(), services);
            }
        }
        updates
    }

    /// Returns `true` if the image with this hash has failed in a service, or was undone.
    #[must_use]
    pub fn skips_image(&self, spec: &AgentSpec, service: &str, hash: &str) -> bool {
        let failed =
            Update::of(&self.gossip, &spec.name).filter(|update| update.failure().is_some());
        let failed = failed.and_then(|update| update.spec.runtime.images().remove(service));
        failed.as_ref().and_then(PinnedImage::hash) == Some(hash)
            || skipped_image(spec, service) == Some(hash)
    }

    /// Adds the notices about newer and missing images.
    pub(in crate::node) fn add_image_problems(&self, problems: &mut Vec<ProblemView>) {
        for spec in self.projects() {
            problems.extend(self.update_notice(spec));

            let notice = self.standby_notice(spec).filter(|notice| {
                !problems
                    .iter()
                    .any(|other| other.kind == notice.kind && other.subject == notice.subject)
            });
            problems.extend(notice);
        }
    }

    fn update_notice(&self, spec: &AgentSpec) -> Option<ProblemView> {
        let (name, instance) = (&spec.name, spec.instances().next()?);
        let notice = |kind: ProblemKind, text: String| {
            let notice = ProblemView::new(kind, Subject::Agent(instance.clone()), text);
            notice.remedy(Remedy::view_images(name))
        };

        let mode = spec.update_mode();
        if mode == UpdateMode::Automatic
            && let Some(places) = UnprotectedPlace::list(&spec.update_obstacles())
        {
            let text = format!("Automatic updates of {name} are paused");
            return Some(notice(ProblemKind::UpdatesPaused, text).detail(format!(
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
            return Some(notice(ProblemKind::UpdatesPaused, text).detail(format!(
                "The update would start {service}, which you stopped. Start it, or update by hand."
            )));
        }

        let services = Vec::from_iter(services.iter().map(String::as_str));
        let detail =
            format!("There is a newer image for {}.", list_or_count(&services, "services"));
        Some(
            notice(ProblemKind::UpdateAvailable, format!("Update available for {name}"))
                .detail(detail),
        )
    }

    /// Returns one of `services` that a person has stopped.
    fn stopped_among(&self, spec: &AgentSpec, services: &[String]) -> Option<String> {
        let mut stopped = spec.instances().flat_map(|name| self.stopped_services(&name));
        stopped.find(|service| services.contains(service))
    }

    fn outdated_services(&self, spec: &AgentSpec) -> Vec<String> {
        let services = self.service_images(spec).into_iter();
        services
            .filter(|view| view.state == ImageState::Available)
            .map(|view| view.service)
            .collect()
    }

    fn service_images(&self, spec: &AgentSpec) -> Vec<ServiceImageView> {
        let check = self.image_check(spec);
        let fallback = self.trial(spec).and_then(|update| update.fallback());
        let on_trial = fallback.map(|old| changed_services(old.spec, spec)).unwrap_or_default();

        let view = |(service, image): (String, PinnedImage)| {
            let check = check.filter(|check| !check.unchecked.contains(&service));
            let state = match check.map(|check| check.newer.get(&service)) {
                _ if on_trial.contains(&service) => ImageState::Updating,
                _ if !image.has_tag() => ImageState::Fixed,
                None => ImageState::Unchecked,
                Some(None) => ImageState::Newest,
                Some(Some(hash)) if self.skips_image(spec, &service, hash) => ImageState::Skipped,
                Some(Some(_)) => ImageState::Available,
            };
            ServiceImageView { service, image: image.name, state }
        };
        spec.runtime.images().into_iter().map(view).collect()
    }

    /// Returns the latest look of any member for newer images than the present ones.
    fn image_check(&self, spec: &AgentSpec) -> Option<&ImageCheck> {
        let reports = self.roster.iter().filter_map(|(node, _)| self.image_report(spec, node));
        reports.filter_map(|report| report.check.as_ref()).max_by_key(|check| check.at)
    }

    fn trial(&self, spec: &AgentSpec) -> Option<Update<'_>> {
        let update = Update::of(&self.gossip, &spec.name)?;
        (update.failure().is_none() && !update.is_complete()).then_some(update)
    }

    /// Returns the node that writes the automatic updates of an agent: its owner.
    ///
    /// The writer becomes the owner. The host therefore stands in for an absent owner, such as a
    /// laptop at night, only if the agent gains no rights by that and need not return home.
    fn updater(&self, spec: &AgentSpec) -> Option<NodeId> {
        let Runtime::Project(project) = &spec.runtime else { return None };
        let owner = owner_of(&self.gossip, &spec.name)?;
        let may_stand_in = |host: &NodeId| {
            !self.membership.is_present(owner)
                && self.roster.role(owner) == Some(Role::Admin)
                && self.roster.role(*host) >= Some(Role::Operator)
                && project.home.is_none_or(|home| home == *host)
        };
        let host = self.running_instance(spec).map(|(_, host)| host);
        Some(host.filter(may_stand_in).unwrap_or(owner))
    }

    /// Returns the rollback to the version before the latest change of images, unless that change was
    /// itself a rollback.
    fn undo(&self, spec: &AgentSpec) -> Option<UndoView> {
        if self.trial(spec).is_some() {
            return None;
        }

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

        let old_images = before.spec.runtime.images();
        let was_rollback = old_images.iter().any(|(service, image)| {
            image.hash().is_some() && skipped_image(after.spec, service) == image.hash()
        });
        let with_data = spec.data.is_some();
        let at = if with_data { self.way_back(spec, before.number)? } else { after.written.wall };
        if was_rollback || self.now.wall.since(at) > BeforeUpdate::RETENTION {
            return None;
        }

        let undoes_edits = needs_restart(&without_images(before.spec), &without_images(spec));
        Some(UndoView { version: before.number, services, at, with_data, undoes_edits })
    }

    /// Returns the time at which a version left its data, if a present member has that snapshot.
    fn way_back(&self, spec: &AgentSpec, version: u32) -> Option<Wall> {
        let instance = spec.instances().next()?;
        let lineage = Lineage::of(&instance, self.local_view());
        let snapshots = lineage.present().flat_map(|(_, record)| &record.ways_back);
        snapshots
            .filter(|snapshot| lineage.is_current(&snapshot.version))
            .filter_map(|snapshot| snapshot.before_update.filter(|label| label.covers(version)))
            .map(|label| label.at)
            .max()
    }
}

/// Returns the services of both versions whose images differ. A first pin is no difference.
fn changed_services(before: &AgentSpec, after: &AgentSpec) -> Vec<String> {
    let old_images = before.runtime.images();
    let mut images = after.runtime.images();
    images.retain(|service, new| {
        old_images.get(service).is_some_and(|old| {
            old.name != new.name || old.hash().is_some() && old.hash() != new.hash()
        })
    });
    images.into_keys().collect()
}

fn skipped_image<'s>(spec: &'s AgentSpec, service: &str) -> Option<&'s str> {
    let Runtime::Project(project) = &spec.runtime else { return None };
    project.services.get(service)?.skipped_image.as_deref()
}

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
