//! Problems that only the shell knows: of the disk, the identity and the Raft group.

mod disk;
mod https;
mod leader;
mod models;
mod panics;
mod ports;
mod reservations;
mod schedules;
mod snapshots;
mod survivor;

use std::time::Duration;

use covey_cluster_logic::cluster_state::ClusterState;
use covey_node_logic::{
    Node,
    problems::{ProblemKind, ProblemView, Remedy},
};
use covey_types::{alert::Subject, node_summary::DiskState};
use tokio::time::Instant;

use self::{leader::LeaderWatch, survivor::SurvivorWatch};
use super::NodeParts;

/// Finds the problems of the shell, once a second.
#[derive(Debug, Default)]
pub(super) struct ShellProblems {
    /// Address of a second machine with this node's identity, and the time of its last detection.
    duplicate: Option<(String, Instant)>,
    leader: LeaderWatch,
    survivor: SurvivorWatch,
    /// Problems that were last reported to the node.
    reported: Vec<ProblemView>,
}

impl ShellProblems {
    /// Time for which a duplicate identity is reported after its last detection.
    const DUPLICATE_TTL: Duration = Duration::from_mins(1);

    /// Records a second machine with this node's identity; that machine has to stop.
    pub(super) fn set_duplicate_identity(&mut self, address: String) {
        self.duplicate = Some((address, Instant::now()));
    }

    /// Returns the problems; `None` if they are those of the last call.
    pub(super) fn poll(&mut self, node: &Node, parts: &NodeParts) -> Option<Vec<ProblemView>> {
        let me = node.id();
        let mut problems = disk::problems(me, parts);
        problems.extend(snapshots::problems(&parts.content.damaged()));
        problems.extend(panics::problem(me, &parts.supervisor.recent_panics()));
        problems.extend(ports::problem(me, &parts.gateway.blocked_ports()));
        problems.extend(parts.stacks.problems());
        problems.extend(https::problem(me, &parts.https.faults()));
        problems.extend(models::failed_copies(me, &parts.model_copies.views()));
        let (names, copies) = (parts.models.save_error(), parts.model_copies.save_error());
        problems.extend(models::unsaved_files(me, names, copies));
        self.duplicate.take_if(|(_, at)| at.elapsed() >= Self::DUPLICATE_TTL);
        problems.extend(self.duplicate.iter().map(|(address, _)| {
            let text = format!("Duplicate identity at {address}");
            ProblemView::new(ProblemKind::DuplicateIdentity, Subject::Node(me), text)
                .detail("Its data folder is a copy of this one. Start Covey there with a new one.")
                .remedy(Remedy::check_connection())
        }));
        if let Some(group) = parts.consensus.group() {
            problems.extend(self.leader.problem(Instant::now(), &group.view()));
            let is_alone = group.has_overlay() && group.voters().is_lost();
            let survival = self.survivor.problem(Instant::now(), is_alone.then(|| group.cluster()));
            let removal =
                group.needs_recovery().then(|| survivor::removal_problem(group.cluster()));
            problems.extend(removal.or(survival));
            let journal = group.damaged_journal();
            problems.extend(journal.map(|path| survivor::journal_problem(group.cluster(), path)));
            let add_schedule_problems = |state: &ClusterState| {
                let entries = state.schedules().iter();
                problems.extend(
                    entries.filter_map(|(name, schedule)| schedules::problem(name, &schedule.runs)),
                );
            };
            group.read_tasks(add_schedule_problems);
            problems.extend(group.read_local(|it| reservations::problems(node, it.economics())).0);
        }
        if problems == self.reported {
            return None;
        }
        self.reported.clone_from(&problems);
        Some(problems)
    }

    /// Returns the worst fault of the disk, which the members see.
    pub(super) fn disk_state(&self) -> DiskState {
        self.reported.iter().map(|problem| disk::state(problem.kind)).max().unwrap_or_default()
    }
}
