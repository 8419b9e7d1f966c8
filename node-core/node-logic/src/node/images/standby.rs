//! Nodes that need the images of a project before they run it, and their reports.
//!
//! A *standby* is a node that would take a project (an agent made of containers) over if its host
//! were lost. It fetches the images in advance, so that a takeover does not wait for a download.
//! `covey-node` asks [`Node::watched_images`] what to fetch, and reports back what it has found.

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
    supervision::{HoldReason, desired_state, name_of, summary_of, unmet_of, versions_of},
};

/// Images that this node has to keep in its container engine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WatchedImages {
    /// Name of the specification.
    pub agent: Name,
    pub images: ServiceImages,
    /// `true` if this node also looks for newer images.
    pub checks_updates: bool,
    /// What this node has last reported about these images.
    pub report: ImageReport,
}

impl Node {
    /// Returns the images of the projects that this node runs, would take over, or is pinned to
    /// run.
    #[must_use]
    pub fn watched_images(&self) -> Vec<WatchedImages> {
        let standby_for = self.standby_projects();
        let mut watched = Vec::new();
        for spec in self.projects() {
            if !spec
                .instances()
                .any(|name| self.needs_images(spec, &name, &standby_for))
            {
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

    /// Returns `true` if this node needs the images of `spec` for its instance `name`.
    fn needs_images(&self, spec: &AgentSpec, name: &Name, standby_for: &BTreeSet<Name>) -> bool {
        let Some(desired) = desired_state(&self.gossip, name) else {
            return false;
        };

        let is_standby = standby_for.contains(name);
        let is_pinned_here = desired.intent.pin == Some(self.me);
        let is_host = self
            .gossip
            .record_of(self.me, &NodeRecordKey::Agent(name.clone()))
            .is_some();
        let is_candidate =
            is_standby || is_pinned_here || is_host || self.needs_images_from_members(spec);

        // `may_check` tells whether this node would agree to run the agent at all.
        is_candidate && desired.intent.run && self.may_check(&desired)
    }

    /// Returns the images of all agents, including those of earlier versions that are still stored.
    #[must_use]
    pub fn kept_images(&self) -> BTreeSet<PinnedImage> {
        self.projects()
            .flat_map(|spec| self.images_of_versions(&spec.name))
            .collect()
    }

    /// Returns the other present members from which a backup may take the images of an agent: those
    /// that are trusted with its data.
    #[must_use]
    pub fn image_keepers(&self, agent: &Name) -> Vec<NodeId> {
        let Some(instance) = self.spec(agent).and_then(|spec| spec.instances().next()) else {
            return Vec::new();
        };

        let mut members: Vec<NodeId> = self.roster.iter().map(|(node, _)| node).collect();
        members.retain(|node| *node != self.me && self.membership.is_present(*node));
        members.retain(|node| self.may_read_data(&instance, *node));
        members
    }

    /// Returns the members from which this node may load images.
    ///
    /// Loading an image archive can overwrite any tag in the container engine, so the sender could
    /// make this node run its code. Only members that may run programs here anyway are accepted.
    #[must_use]
    pub fn image_sources(&self) -> Vec<NodeId> {
        let Some(own) = summary_of(&self.gossip, self.me) else {
            return Vec::new();
        };
        if own.programs != ProgramPolicy::Cluster {
            return Vec::new();
        }

        let mut sources = Vec::new();
        for (node, role) in self.roster.iter() {
            if node == self.me || role < Role::Admin || !self.membership.is_present(node) {
                continue;
            }
            if summary_of(&self.gossip, node).is_some_and(|other| other.arch == own.arch) {
                sources.push(node);
            }
        }
        sources
    }

    /// Returns `true` if this node may send `image` to `receiver`. The agent must be allowed to run
    /// here, `receiver` must be trusted with its data, and one of its versions must use the image.
    #[must_use]
    pub fn may_send_image(&self, agent: &Name, image: &PinnedImage, receiver: NodeId) -> bool {
        let Some(spec) = self.spec(agent) else { return false };
        let Some(instance) = spec.instances().next() else {
            return false;
        };
        let Some(desired) = desired_state(&self.gossip, &instance) else {
            return false;
        };

        // An admin backs the image up, even if it accepts no programs of other members.
        let is_admin = self.roster.role(receiver) == Some(Role::Admin);
        let is_trusted = is_admin || may_have_state(&desired, receiver, self.local_view());

        // Pins are added to a version after its start. A backup that has begun before then keeps
        // asking by name alone.
        let is_name_enough = is_admin && image.hash().is_none();
        let is_used = self
            .images_of_versions(agent)
            .iter()
            .any(|used| used == image || (is_name_enough && used.name == image.name));

        self.may_check(&desired) && is_trusted && is_used
    }

    /// Returns `true` unless `name` is a project whose images `node` may lack.
    pub(in crate::node) fn has_images(&self, name: &Name, node: NodeId) -> bool {
        let Some(spec) = self.spec(name) else { return true };
        if spec.runtime.kind() != RuntimeKind::Project {
            return true;
        }

        self.image_report(spec, node)
            .is_some_and(|report| report.presence == ImagePresence::Present)
    }

    /// Returns the programs, folders and images that this node has to check for an agent.
    ///
    /// An image is left out if it is present already. It is also left out if a secret holds the
    /// login for its registry, because the check cannot use that login.
    pub(in crate::node) fn open_requirements(&self, spec: &AgentSpec) -> Vec<Requirement> {
        let mut requirements = spec.requirements();
        requirements.retain(|requirement| match requirement {
            Requirement::Image(image) => {
                !self.has_images(&spec.name, self.me) && !self.has_registry_login(image)
            }
            _ => true,
        });
        requirements
    }

    /// Returns `true` if `image` comes from a registry whose login this node has as a secret.
    pub(in crate::node) fn has_registry_login(&self, image: &PinnedImage) -> bool {
        let registry = ImageName::parse(&image.name).registry;
        let Some(secret) = login_secret(registry) else {
            return false;
        };
        image.remote_reference().is_some() && self.secret_values(&secret).is_some()
    }

    /// Publishes a finding about the images of the specification `name`, unless it is outdated.
    pub(in crate::node) fn on_images(&mut self, name: Name, finding: ImageFinding) {
        let report = match finding {
            ImageFinding::Presence(images, presence) => {
                let Some(report) = self.own_image_report(&name, &images) else {
                    return;
                };
                Some(ImageReport { presence, ..report })
            }
            ImageFinding::Check(images, check) => {
                let Some(report) = self.own_image_report(&name, &images) else {
                    return;
                };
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

    /// Returns this node's report about `images`, which is empty at first. Returns `None` if the
    /// specification `name` no longer uses these images.
    fn own_image_report(&self, name: &Name, images: &ServiceImages) -> Option<ImageReport> {
        let spec = self.spec(name)?;
        if spec.runtime.images() != *images {
            return None;
        }

        let known = self.image_report(spec, self.me).cloned().unwrap_or_default();
        Some(ImageReport { fingerprint: ImageReport::fingerprint_of(images), ..known })
    }

    /// Returns the notice about a running project whose standby cannot get its images.
    pub(super) fn standby_notice(&self, spec: &AgentSpec) -> Option<ProblemView> {
        let (instance, host) = self.running_instance(spec)?;

        let mut first_failure = None;
        for (node, _) in self.roster.iter() {
            if node == host || !self.membership.is_present(node) {
                continue;
            }
            // One other node with the images is enough for a takeover.
            if self.has_images(&spec.name, node) {
                return None;
            }

            if first_failure.is_none()
                && let Some(report) = self.image_report(spec, node)
                && let ImagePresence::Missing(reason) = &report.presence
            {
                first_failure = Some((node, reason.as_str()));
            }
        }

        let (node, reason) = first_failure?;
        let text = format!("{} can't take over {}", name_of(&self.gossip, node)?, spec.name);
        let notice =
            ProblemView::new(ProblemKind::NoFailover, Subject::Agent(instance.clone()), text)
                .detail(format!("It doesn't have the images, and keeps trying: {reason}"));
        Some(notice.remedy(Remedy::view_agent(&instance)))
    }

    /// Returns the image report of `node`, unless it is about other images than `spec` now uses.
    pub(super) fn image_report(&self, spec: &AgentSpec, node: NodeId) -> Option<&ImageReport> {
        let record = self
            .gossip
            .record_of(node, &NodeRecordKey::Images(spec.name.clone()))?;
        let NodeRecord::Images(report) = record else {
            return None;
        };

        let is_current = report.fingerprint == ImageReport::fingerprint_of(&spec.runtime.images());
        if is_current { Some(report.as_ref()) } else { None }
    }

    pub(super) fn projects(&self) -> impl Iterator<Item = &Arc<AgentSpec>> {
        self.specs()
            .filter(|spec| spec.runtime.kind() == RuntimeKind::Project)
    }

    fn images_of_versions(&self, name: &Name) -> Vec<PinnedImage> {
        versions_of(&self.gossip, name)
            .into_iter()
            .flat_map(|version| version.spec.runtime.images().into_values())
            .collect()
    }

    /// Returns the agents that would continue here after the loss of a node that runs projects.
    fn standby_projects(&self) -> BTreeSet<Name> {
        let mut hosts: BTreeSet<NodeId> = self
            .projects()
            .flat_map(|spec| spec.instances())
            .filter_map(|name| self.agent(&name)?.node)
            .collect();
        hosts.remove(&self.me);

        let candidates = self.supervision.candidates(self.local_view());
        let inputs = self.supervision.decision_inputs(self.local_view(), &candidates);

        let mut names = BTreeSet::new();
        for host in hosts {
            for target in inputs.failover_targets(host) {
                // An agent whose next node is still undecided may also come here.
                let may_come_here = target.hold_reasons.iter().any(|reason| match reason {
                    HoldReason::DataAway(_) => true,
                    HoldReason::AnyOf(nodes) => nodes.contains(&self.me),
                    _ => false,
                });
                if target.to == Some(self.me) || may_come_here {
                    names.insert(target.name);
                }
            }
        }
        names
    }

    /// Returns `true` if all that this node lacks for `spec` are images that it cannot pull.
    ///
    /// Placement skips a node that lacks an image, so this node would never become a standby. It
    /// has to fetch the images from another member first.
    fn needs_images_from_members(&self, spec: &AgentSpec) -> bool {
        let Some(unmet) = unmet_of(&self.gossip, self.me) else {
            return false;
        };
        let mut lacking = spec.requirements();
        lacking.retain(|requirement| unmet.contains_key(requirement));

        !spec.is_pinned()
            && !lacking.is_empty()
            && lacking
                .iter()
                .all(|requirement| matches!(requirement, Requirement::Image(_)))
    }
}
