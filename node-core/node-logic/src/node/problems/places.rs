//! Problems of the folders and engines that agents use on their computers.
//!
//! A *place* is a storage location of an agent, such as a mounted folder or a volume. It is
//! *unprotected* if no snapshot includes it. An *engine* is Docker or Podman. Each node checks its
//! own engine and free space, and publishes what is lacking as *unmet* requirements, from which
//! every member derives the same problems.

use std::collections::BTreeSet;

use covey_types::{
    agent::{AgentPhase, AgentSpec, UnprotectedLocation},
    alert::Subject,
    ids::{Name, NodeId},
};

use super::data::name_of;
use crate::{
    node::{Node, NodeView, headline::list_or_count},
    problems::{DataAtStake, ProblemKind, ProblemSeverity, ProblemView, Remedy},
    supervision::{Lineage, desired_state, unmet_of},
};

impl Node {
    /// Returns a notice for each agent, even a stopped one, with places that have no snapshots.
    pub(super) fn unprotected_notices(&self) -> impl Iterator<Item = ProblemView> {
        self.specs().filter_map(|spec| {
            spec.instances()
                .find_map(|instance| self.unprotected_notice(spec, &instance))
        })
    }

    /// Returns the places of the agent or replica `name` that have no snapshots.
    #[must_use]
    pub fn unprotected_places(&self, spec: &AgentSpec, name: &Name) -> Vec<UnprotectedLocation> {
        if spec.data.is_none() {
            return spec.unprotected_places();
        }

        // Files that are excluded from snapshots stay behind ("stashed") when the agent moves. They
        // remain unprotected there, even if the exclusion has been removed since.
        let lineage = Lineage::of(name, self.local_view());
        let mut places = BTreeSet::from_iter(spec.places_outside(lineage.head()));
        places.extend(lineage.stashed().cloned().map(UnprotectedLocation::Excluded));
        places.into_iter().collect()
    }

    fn unprotected_notice(&self, spec: &AgentSpec, instance: &Name) -> Option<ProblemView> {
        let places = UnprotectedLocation::list(&self.unprotected_places(spec, instance))?;

        let text = format!("{} has no snapshots of {places}", spec.name);
        let notice = ProblemView::new(
            ProblemKind::NoSnapshots,
            Subject::Agent(instance.clone()),
            text,
        )
        .detail("Covey doesn't move or roll back these files. Check that a backup includes them.");
        Some(notice.remedy(Remedy::view_agent(instance)))
    }

    /// Adds a problem for each engine that has agents but does not answer.
    pub(super) fn add_engine_problems(&self, problems: &mut Vec<ProblemView>, nodes: &[NodeView]) {
        for node in nodes.iter().filter(|node| self.reports_unmet(node.id)) {
            let affects = self.agents_without_engine(node.id, problems);
            if affects.is_empty() {
                continue;
            }

            let names = Vec::from_iter(affects.iter().map(Name::as_str));
            let text = format!("Docker or Podman on {} does not answer", node.name);
            let detail = format!(
                "Restart it there, as with `sudo systemctl restart docker`. Until then Covey can't \
                 check or stop {}, and takes no snapshots. Containers with data stay on {}.",
                list_or_count(&names, "agents"),
                node.name
            );
            let problem = ProblemView::new(ProblemKind::EngineSilent, Subject::Node(node.id), text);
            let problem = ProblemView { affects, ..problem };
            problems.push(problem.detail(detail).remedy(Remedy::view_node(node.id, &node.name)));
        }
    }

    /// Returns the projects on `host` whose container engine does not answer.
    fn agents_without_engine(&self, host: NodeId, problems: &[ProblemView]) -> Vec<Name> {
        let mut names = Vec::new();
        for (name, status) in self.gossip.agents_of(host) {
            // The engine check may be a few seconds old. A starting agent is about to find out
            // whether the engine works, and a finished one does not need it.
            if matches!(status.phase, AgentPhase::Starting | AgentPhase::Finished) {
                continue;
            }

            if self.spec(name).is_some_and(|spec| self.lacks_engine(spec, host)) {
                names.push(name.clone());
            }
        }

        // If the engine did not come up after a reboot, the stacks of this computer have no host.
        for problem in problems.iter().filter(|it| it.kind == ProblemKind::AgentUnplaced) {
            if let Some(name) = problem.subject.agent()
                && let Some(spec) = self.spec(name)
                && spec.home_of_data() == Some(host)
                && self.lacks_engine(spec, host)
                && !names.contains(name)
            {
                names.push(name.clone());
            }
        }
        names
    }

    /// Returns the problem of a node on which agents write to disks that are almost full.
    pub(super) fn space_problem(&self, node: &NodeView) -> Option<ProblemView> {
        if !self.membership.is_present(node.id) {
            return None;
        }
        let unmet = unmet_of(&self.gossip, node.id)?;

        let mut names = BTreeSet::new();
        let mut paths = BTreeSet::new();
        for spec in self.gossip.agents_of(node.id).filter_map(|(name, _)| self.spec(name)) {
            for path in spec.space_requirements().iter().filter_map(|space| unmet.get(space)) {
                names.insert(spec.name.as_str());
                paths.insert(path.as_str());
            }
        }

        let first_path = paths.first()?;
        let text = format!("Disk almost full on {}: {first_path}", node.name);
        let detail = format!(
            "Free some space for {}, or {} will fail to write there.",
            Vec::from_iter(paths).join(", "),
            list_or_count(&Vec::from_iter(names), "agents")
        );
        let problem = ProblemView::new(ProblemKind::DiskFull, Subject::Node(node.id), text)
            .severity(ProblemSeverity::Warning);
        Some(problem.detail(detail).remedy(Remedy::view_node(node.id, &node.name)))
    }

    fn reports_unmet(&self, node: NodeId) -> bool {
        self.membership.is_present(node) && unmet_of(&self.gossip, node).is_some()
    }

    /// Warns about the stacks whose home services would never run again without `home`.
    pub(super) fn home_services_of(&self, home: NodeId) -> Vec<DataAtStake> {
        let mut stakes = Vec::new();
        for spec in self.specs().filter(|spec| spec.fails_over_in_part()) {
            if spec
                .compose_project()
                .is_some_and(|project| project.home == Some(home))
                && let Some(causes) = spec.home_causes()
            {
                let text = format!(
                    "Some services of {} need {causes} on {}, and Covey doesn't move that",
                    spec.name,
                    self.computer_name(home)
                );
                stakes.push(DataAtStake { agent: spec.name.clone(), text, is_lasting: true });
            }
        }

        stakes
    }

    /// Warns about agents that depend on files which exist only on their chosen node. `is_affected`
    /// gets each agent and its node, and selects those that the planned operation would separate.
    pub(super) fn local_files(
        &self,
        nodes: &[NodeView],
        is_affected: impl Fn(&Name, NodeId) -> bool,
    ) -> Vec<DataAtStake> {
        let mut stakes = Vec::new();
        for agent in self.specs().flat_map(|spec| spec.instances()) {
            let Some(desired) = desired_state(&self.gossip, &agent) else {
                continue;
            };
            let Some(home) = desired.intent.pin else { continue };
            if !is_affected(&agent, home) {
                continue;
            }
            let Some(places) = UnprotectedLocation::list(&desired.spec.pinning_places()) else {
                continue;
            };

            let text = format!(
                "The files of {agent} in {places} are only on {}, and Covey doesn't copy them",
                name_of(home, nodes)
            );
            stakes.push(DataAtStake { agent, text, is_lasting: true });
        }

        stakes
    }
}
