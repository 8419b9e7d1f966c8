//! Incident of a failed disk: one problem for each computer, which names the disk and its agents.

use std::collections::BTreeSet;

use covey_types::{
    alert::Subject,
    disk_fault::DiskFault,
    ids::{Name, NodeId},
};

use super::data::name_of;
use crate::{
    data_folders::DataWait,
    node::{Node, NodeView, headline::list_or_count},
    problems::{ProblemKind, ProblemSeverity, ProblemView, Remedy},
    supervision::{disk_faults, step_downs},
};

impl Node {
    /// Adds the problems of failed disks, in place of what the stores on them report.
    pub(super) fn add_disk_problems(&self, problems: &mut Vec<ProblemView>, nodes: &[NodeView]) {
        for node in nodes {
            let Some(incident) = self.disk_problem(node, nodes) else {
                continue;
            };

            let is_failing = incident.severity == ProblemSeverity::Critical;
            if is_failing {
                problems.retain(|it| {
                    let is_damage =
                        it.kind == ProblemKind::DataDamaged && it.subject == incident.subject;
                    !is_damage && it.key() != incident.key()
                });
            }
            if problems.iter().all(|it| it.key() != incident.key()) {
                problems.push(incident);
            }
        }
    }

    fn disk_problem(&self, node: &NodeView, nodes: &[NodeView]) -> Option<ProblemView> {
        let computer = &node.name;
        let subject = Subject::Node(node.id);
        let left: Vec<_> = step_downs(&self.gossip)
            .filter(|(from, ..)| *from == node.id)
            .collect();
        let moved: BTreeSet<Name> = left.iter().map(|(_, name, _)| (*name).clone()).collect();

        let faults = disk_faults(&self.gossip, node.id);
        let Some(first) = faults.first().filter(|_| self.membership.is_present(node.id)) else {
            let cause = match &left.first()?.2.disk {
                Some(disk) => format!("its disk at {disk} had failed"),
                None => "snapshots had failed there".to_owned(),
            };
            let text = format!("Covey keeps {} off {computer}: {cause}", list_of(&moved));
            let problem = ProblemView::new(ProblemKind::DiskFailing, subject, text)
                .severity(ProblemSeverity::Warning)
                .detail("Check or replace that disk, and then confirm it.")
                .remedy(Remedy::confirm_disk(node.id, computer));
            return Some(problem);
        };

        let stuck = &self.agents_on(node.id, faults) - &moved;
        let mut sentences = Vec::new();
        if !moved.is_empty() {
            sentences.push(format!("Covey has taken {} off it.", list_of(&moved)));
        }
        if !stuck.is_empty() {
            sentences.push(format!("Still on it: {}.", list_of(&stuck)));
        }
        sentences.extend(
            faults
                .iter()
                .skip(1)
                .map(|it| format!("The disk at {} has failed too.", it.disk)),
        );
        sentences.push("Check its cable, and repair or replace it.".to_owned());

        let text = format!("The disk at {} on {computer} has failed: {}", first.disk, first.reason);
        let mut problem = ProblemView::new(ProblemKind::DiskFailing, subject, text)
            .detail(sentences.join(" "))
            .since(first.since)
            .remedy(Remedy::view_node(node.id, computer));
        for name in &stuck {
            let way_out = self.data_status(name).and_then(|status| status.way_out);
            problem
                .remedies
                .extend(way_out.and_then(|it| way_out_remedy(name, &it, nodes)));
        }

        problem.affects = stuck.into_iter().chain(moved).collect();
        Some(problem)
    }

    /// Returns the agents that `node` runs, or should run, on one of the disks with `faults`.
    fn agents_on(&self, node: NodeId, faults: &[DiskFault]) -> BTreeSet<Name> {
        let mut names: BTreeSet<Name> =
            self.gossip.agents_of(node).map(|(name, _)| name.clone()).collect();
        names.extend(self.data_names().into_iter().filter(|name| {
            self.data_status(name)
                .is_some_and(|status| status.primary == Some(node))
        }));

        names.retain(|name| faults.iter().any(|fault| fault.affects(name)));
        names
    }
}

/// Returns the remedy that takes an agent off a primary whose storage fails.
pub(super) fn way_out_remedy(
    name: &Name,
    way_out: &DataWait,
    nodes: &[NodeView],
) -> Option<Remedy> {
    let primary = name_of(way_out.primary, nodes);
    let target = name_of(way_out.copy_on?, nodes);
    Some(Remedy::continue_elsewhere(name, &primary, &target, way_out.offer.as_ref()?.taken))
}

fn list_of(agents: &BTreeSet<Name>) -> String {
    list_or_count(&Vec::from_iter(agents.iter().map(Name::as_str)), "agents")
}
