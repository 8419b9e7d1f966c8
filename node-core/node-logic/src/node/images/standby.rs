//! Nodes that need the images of a project before they run it, and their reports.

use std::{collections::BTreeSet, sync::Arc};

use covey_types::{
    agent::{
        AgentSpec, ProgramPolicy, Requirement, RuntimeKind,
        image::{ImageName, PinnedImage, ServiceImages, UpdateMode, login_secret},
    },
    alert::Subject,
    certificate::Role,
    ids::{Name, NodeId},
};

use crate::{
    migration::may_have_state,
    node::Node,
    problems::{ProblemKind, ProblemView, Remedy},
    records::{ImageFinding, ImagePresence, ImageReport, NodeRecord, NodeRecordKey},
    supervision::{
        DesiredState, HoldReason, desired_state, name_of, summary_of, unmet_of, versions_of,
    },
};

/// Images that this node has to keep in its engine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WatchedImages {
    /// Name of the specification.
    pub agent: Name,
    pub images: ServiceImages,
    /// `true` if this node also looks for newer images.
    pub checks_updates: bool,
    /// Present report of this node.
    pub report: ImageReport,
}

impl Node {
    /// Returns the images of the projects that this node runs, would take over, or is chosen for.
    #[must_use]
    pub fn watched_images(&self) -> Vec<WatchedImages> {
        let standby_for = self.standby_projects();
        let mut watched = Vec::new();
        for spec in self.projects() {
            let is_needed = |name: Name| {
                let Some(desired) = desired_state(&self.gossip, &name) else { return false };
                let is_candidate = standby_for.contains(&name)
                    || desired.intent.pin == Some(self.me)
                    || self
                        .gossip
                        .record_of(self.me, &NodeRecordKey::Agent(name.clone()))
                        .is_some()
                    || self.depends_on_members(spec);
                is_candidate && desired.intent.run && self.may_check(&desired)
            };
            if !spec.instances().any(is_needed) {
                continue;
            }

            let is_host = self.running_instance(spec).is_some_and(|(_, host)| host == self.me);
            watched.push(WatchedImages {
                agent: spec.name.clone(),
                images: spec.runtime.images(),
                checks_updates: is_host && spec.update_mode() != UpdateMode::Off,
                report: self.image_report(spec, self.me).cloned().unwrap_or_default(),
            });
        }
        watched
    }

    /// Returns the images of all kept versions of all agents.
    #[must_use]
    pub fn kept_images(&self) -> BTreeSet<PinnedImage> {
        self.projects().flat_map(|spec| self.images_of_versions(&spec.name)).collect()
    }

    /// Returns the members from which this node may load images.
    ///
    /// An archive can replace any tag of the engine, so its sender must be allowed to run programs
    /// here anyway.
    #[must_use]
    pub fn image_sources(&self) -> Vec<NodeId> {
        let own = summary_of(&self.gossip, self.me);
        let Some(own) = own.filter(|own| own.programs == ProgramPolicy::Cluster) else {
            return Vec::new();
        };
        let is_source = |node: &NodeId| {
            *node != self.me
                && self.roster.role(*node) >= Some(Role::Operator)
                && self.membership.is_present(*node)
                && summary_of(&self.gossip, *node).is_some_and(|other| other.arch == own.arch)
        };
        self.roster.iter().map(|(node, _)| node).filter(is_source).collect()
    }

    /// Returns `true` if `image` belongs to a kept version of an agent that may run here, and whose
    /// data `receiver` may have.
    #[must_use]
    pub fn may_send_image(&self, agent: &Name, image: &PinnedImage, receiver: NodeId) -> bool {
        let is_shared = |desired: DesiredState<'_>| {
            self.may_check(&desired) && may_have_state(&desired, receiver, self.local_view())
        };
        let instance = self.spec(agent).and_then(|spec| spec.instances().next());

        instance.and_then(|instance| desired_state(&self.gossip, &instance)).is_some_and(is_shared)
            && self.images_of_versions(agent).contains(image)
    }

    /// Returns `true` unless `name` is a project whose images `node` may lack.
    pub(in crate::node) fn has_images(&self, name: &Name, node: NodeId) -> bool {
        let project = self.spec(name).filter(|spec| spec.runtime.kind() == RuntimeKind::Project);
        project.is_none_or(|spec| {
            let report = self.image_report(spec, node);
            report.is_some_and(|report| report.presence == ImagePresence::Present)
        })
    }

    /// Returns the requirements of an agent that need a check on this node. Images need none once
    /// they are present, and the check cannot use the login that a secret holds.
    pub(in crate::node) fn open_requirements(&self, spec: &AgentSpec) -> Vec<Requirement> {
        let has_images = self.has_images(&spec.name, self.me);
        let has_login = |image: &PinnedImage| {
            let secret = login_secret(ImageName::parse(&image.name).registry);
            image.remote_reference().is_some()
                && secret.is_some_and(|secret| self.secret_values(&secret).is_some())
        };

        let mut requirements = spec.requirements();
        requirements.retain(|requirement| {
            !matches!(requirement, Requirement::Image(image) if has_images || has_login(image))
        });
        requirements
    }

    /// Publishes a finding about the images of the specification `name`, unless it is outdated.
    pub(in crate::node) fn on_images(&mut self, name: Name, finding: ImageFinding) {
        let report_about = |images: &ServiceImages| {
            let spec = self.spec(&name).filter(|spec| spec.runtime.images() == *images)?;
            let known = self.image_report(spec, self.me).cloned().unwrap_or_default();
            Some(ImageReport { fingerprint: ImageReport::fingerprint_of(images), ..known })
        };
        let report = match finding {
            ImageFinding::Presence(images, presence) => {
                let Some(report) = report_about(&images) else { return };
                Some(ImageReport { presence, ..report })
            }
            ImageFinding::Check(images, check) => {
                let Some(report) = report_about(&images) else { return };
                Some(ImageReport { check: Some(check), ..report })
            }
            ImageFinding::Unwatched => None,
        };

        let key = NodeRecordKey::Images(name);
        let record = report.map(|report| NodeRecord::Images(Arc::new(report)));
        if record.as_ref() != self.gossip.record_of(self.me, &key) {
            self.out.publish_record(key, record);
        }
    }

    /// Returns the notice about a running project whose standby cannot get its images.
    pub(super) fn standby_notice(&self, spec: &AgentSpec) -> Option<ProblemView> {
        let (instance, host) = self.running_instance(spec)?;
        let others = || {
            let members = self.roster.iter().map(|(node, _)| node);
            members.filter(move |node| *node != host && self.membership.is_present(*node))
        };
        if others().any(|node| self.has_images(&spec.name, node)) {
            return None;
        }

        let (node, reason) =
            others().find_map(|node| match &self.image_report(spec, node)?.presence {
                ImagePresence::Missing(reason) => Some((node, reason.as_str())),
                ImagePresence::Pending | ImagePresence::Present => None,
            })?;
        let text = format!("{} can't take over {}", name_of(&self.gossip, node)?, spec.name);
        let notice =
            ProblemView::new(ProblemKind::NoFailover, Subject::Agent(instance.clone()), text)
                .detail(format!("It doesn't have the images, and keeps trying: {reason}"));
        Some(notice.remedy(Remedy::view_agent(&instance)))
    }

    /// Returns the report of `node` about the present images of `spec`.
    pub(super) fn image_report(&self, spec: &AgentSpec, node: NodeId) -> Option<&ImageReport> {
        let record = self.gossip.record_of(node, &NodeRecordKey::Images(spec.name.clone()))?;
        let NodeRecord::Images(report) = record else { return None };
        let is_current = report.fingerprint == ImageReport::fingerprint_of(&spec.runtime.images());
        is_current.then_some(&**report)
    }

    pub(super) fn projects(&self) -> impl Iterator<Item = &Arc<AgentSpec>> {
        self.specs().filter(|spec| spec.runtime.kind() == RuntimeKind::Project)
    }

    fn images_of_versions(&self, name: &Name) -> Vec<PinnedImage> {
        let versions = versions_of(&self.gossip, name).into_iter();
        versions.flat_map(|version| version.spec.runtime.images().into_values()).collect()
    }

    /// Returns the agents that would continue here after the loss of a node that runs projects.
    fn standby_projects(&self) -> BTreeSet<Name> {
        let instances = self.projects().flat_map(|spec| spec.instances());
        let mut hosts: BTreeSet<_> = instances.filter_map(|name| self.agent(&name)?.node).collect();
        hosts.remove(&self.me);

        let candidates = self.supervision.candidates(self.local_view());
        let inputs = self.supervision.decision_inputs(self.local_view(), &candidates);
        let may_be_here = |reason: &HoldReason| {
            matches!(reason, HoldReason::DataAway(_))
                || matches!(reason, HoldReason::AnyOf(nodes) if nodes.contains(&self.me))
        };
        hosts
            .into_iter()
            .flat_map(|host| inputs.failover_targets(host))
            .filter(|target| {
                target.to == Some(self.me) || target.hold_reasons.iter().any(may_be_here)
            })
            .map(|target| target.name)
            .collect()
    }

    /// Returns `true` if this node lacks only images that no registry gives it. Placement ignores
    /// such a node until a member has sent them.
    fn depends_on_members(&self, spec: &AgentSpec) -> bool {
        let Some(unmet) = unmet_of(&self.gossip, self.me) else { return false };
        let mut lacking = spec.requirements();
        lacking.retain(|requirement| unmet.contains_key(requirement));

        !spec.is_pinned()
            && !lacking.is_empty()
            && lacking.iter().all(|requirement| matches!(requirement, Requirement::Image(_)))
    }
}
