//! Problems that the node's state machine cannot see, such as those of the disk or the Raft group.
//!
//! A problem is a state that needs a person. The *shell*, the code around the state machine, polls
//! its components for such states once a second, and reports the list whenever it has changed. Each
//! submodule describes the problems of one component.

mod copies;
mod disk;
mod https;
mod leader;
mod leftovers;
mod panics;
mod ports;
mod reservations;
mod restore;
mod schedules;
mod snapshots;
mod survivor;

use std::time::Duration;

use covey_node_logic::{
    Node,
    problems::{ProblemKind, ProblemView, Remedy},
};
use covey_raft::RaftGroup;
use covey_types::{NodeId, alert::Subject, node_summary::DiskState};
use tokio::time::Instant;

use self::{leader::LeaderWatch, survivor::SurvivorWatch};
use super::NodeParts;

/// Polls the node's components for problems, and remembers what was last reported.
#[derive(Debug, Default)]
pub(super) struct ShellProblems {
    /// Address of a second machine with this node's identity, and the time of its last detection.
    duplicate: Option<(String, Instant)>,
    leader: LeaderWatch,
    /// Measures for how long this node has been working without its lost partner.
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

    /// Returns the problems; `None` if they have not changed since the last call.
    pub(super) fn poll(&mut self, node: &Node, parts: &NodeParts) -> Option<Vec<ProblemView>> {
        let me = node.id();

        let mut problems = disk::problems(me, parts);
        problems.extend(snapshots::problems(&parts.content.damaged()));
        let damaged_journals = parts.content.store().damaged_journals();
        problems.extend(damaged_journals.iter().filter_map(snapshots::journal_problem));
        problems.extend(leftovers::problems(&parts.host.leftovers().held()));
        problems.extend(panics::problem(me, &parts.supervisor.recent_panics()));
        problems.extend(ports::problem(me, &parts.gateway.blocked_ports()));
        for source in parts.problem_sources.lock().iter() {
            problems.extend(source.problems());
        }
        problems.extend(restore::notice(me, parts));
        problems.extend(https::problem(me, &parts.https.faults()));
        problems.extend(self.duplicate_problem(me));
        if let Some(group) = parts.consensus.group() {
            problems.extend(self.group_problems(node, &group));
        }

        if problems == self.reported {
            return None;
        }

        self.reported.clone_from(&problems);
        Some(problems)
    }

    /// Returns the problem of a second machine with this node's identity, if one was seen recently.
    fn duplicate_problem(&mut self, me: NodeId) -> Option<ProblemView> {
        // Forget a detection that is too old.
        self.duplicate
            .take_if(|(_, detected_at)| detected_at.elapsed() >= Self::DUPLICATE_TTL);
        let (address, _) = self.duplicate.as_ref()?;

        let text = format!("Duplicate identity at {address}");
        let problem = ProblemView::new(ProblemKind::DuplicateIdentity, Subject::Node(me), text)
            .detail(
                "That computer uses a copy of this computer's data folder. Start Covey there \
                with a new data folder.",
            )
            .remedy(Remedy::check_connection());
        Some(problem)
    }

    /// Returns the problems of the Raft group, and of the schedules and reservations in its state.
    fn group_problems(&mut self, node: &Node, group: &RaftGroup) -> Vec<ProblemView> {
        let cluster = group.cluster();
        let mut problems = Vec::new();
        problems.extend(self.leader.problem(Instant::now(), &group.view()));

        // When one of two computers is lost, the survivor keeps running jobs in an overlay, a local
        // copy of the cluster state. Always update the watch, so that it measures this time
        // correctly even while we report the need for a recovery instead.
        let is_alone = group.has_overlay() && group.voters().is_lost();
        let alone_in = if is_alone { Some(cluster) } else { None };
        let survivor_problem = self.survivor.problem(Instant::now(), alone_in);
        if group.needs_recovery() {
            problems.push(survivor::removal_problem(cluster));
        } else if let Some(source) = group.recovery_source() {
            problems.push(copies::recovery_problem(node, source));
        } else {
            problems.extend(survivor_problem);
        }

        problems.extend(copies::lag_problem(node, &group.lagging_learners()));

        if let Some(path) = group.damaged_journal() {
            problems.push(survivor::journal_problem(cluster, path));
        }

        group.read_tasks(|state| {
            for (name, schedule) in state.schedules().iter() {
                problems.extend(schedules::problem(name, &schedule.runs));
            }
        });

        let (reservation_problems, _revision) =
            group.read_local(|state| reservations::problems(node, state.market_state()));
        problems.extend(reservation_problems);

        problems
    }

    /// Returns the worst disk fault among the reported problems, for display on the other members.
    pub(super) fn disk_state(&self) -> DiskState {
        self.reported.iter().map(disk::state).max().unwrap_or_default()
    }
}
