//! List of problems, derived from the state of the node.
//!
//! A *problem* is a state that needs a person, and a *notice* is a quiet problem. The list is not
//! stored: it is computed on every request, so a problem disappears with its cause. This module
//! assembles the list and detects the problems of members. Its submodules detect the other kinds,
//! and turn lasting problems into alerts and notifications.
//!
//! Some problems, such as a full disk, cannot be seen from inside the state machine. The *shell*
//! (`covey-node`, which does the I/O) detects those and passes them in.

mod addresses;
mod agents;
mod alerts;
mod data;
mod disks;
mod dismissals;
mod endings;
mod history;
mod incidents;
mod loss;
mod notifications;
mod originals;
mod outages;
mod places;
mod replication;
mod thresholds;
mod waits;

use covey_cluster_logic::cluster_state::Voters;
use covey_types::{alert::Subject, node_summary::DiskState, time::Wall, uplink::Witness};

pub(super) use self::incidents::fold_incidents;
use crate::{
    node::{Node, NodeState, NodeView, headline::list_or_count},
    problems::{ProblemKind, ProblemSeverity, ProblemView, Remedy},
};

/// Time for which a lost majority is not reported after the Raft group's only voter was lost. In a
/// cluster of two, the survivor can continue alone, and the shell needs a moment to report that.
const SURVIVOR_GRACE_MS: u64 = 5_000;

impl Node {
    /// Returns the open problems and notices, the most severe first. Unlike in the status,
    /// consequences are listed beside their causes.
    #[must_use]
    pub fn problems(&self) -> Vec<ProblemView> {
        self.problems_with(&self.nodes())
    }

    /// Returns the open problems and notices, given the views of the members.
    pub(super) fn problems_with(&self, nodes: &[NodeView]) -> Vec<ProblemView> {
        let mut problems = self.detected_problems(nodes);
        for problem in &mut problems {
            problem.dismissed = self.is_dismissed(problem);
            if problem.dismissed {
                problem.severity = ProblemSeverity::Notice;
            }

            if problem.is_notice() {
                problem.alerted = None;
            } else if problem.alerted.is_none()
                && let Some(key) = problem.key()
            {
                problem.alerted = key.active_alert(&self.gossip).map(|alert| alert.raised);
            }
        }

        problems.sort_by_key(|problem| (problem.dismissed, problem.severity, problem.kind));
        problems
    }

    /// Returns the problems regardless of dismissals, the most severe first.
    fn detected_problems(&self, nodes: &[NodeView]) -> Vec<ProblemView> {
        let mut problems = self.local_problems();
        problems.extend(self.shell_problems.iter().filter(|it| is_from_raft(it)).cloned());
        problems.extend(self.quorum_problem(nodes));
        let version_problems = self.version_problems(nodes);
        if !version_problems.is_empty() {
            // The remedy for a lost majority would discard the log of computers that are online.
            problems.retain(|problem| problem.kind != ProblemKind::NoQuorum);
        }
        problems.extend(version_problems);
        problems.extend(self.member_problems(nodes));
        problems.extend(self.succession_problems(nodes));
        problems.extend(self.agent_problems());
        problems.extend(self.update_problems());
        problems.extend(self.replacement_problems());
        problems.extend(self.secret_problem());
        problems.extend(addresses::problems(self.specs().map(AsRef::as_ref).collect()));
        problems.extend(self.tls_problem());
        problems.extend(self.virtual_address_problems());
        problems.extend(self.path_problems());
        problems.extend(self.backup_problems());
        problems.extend(self.domain_problems());
        problems.extend(self.data_problems(nodes));
        problems.extend(self.unprotected_notices());
        problems.extend(nodes.iter().filter_map(|node| self.space_problem(node)));
        self.add_disk_problems(&mut problems, nodes);
        self.add_image_problems(&mut problems);
        self.add_engine_problems(&mut problems, nodes);

        // These steps come last, because they depend on the problems that are listed already.
        incidents::merge_waits(&mut problems);
        self.add_consequences(&mut problems, nodes);
        self.add_threshold_problems(&mut problems);
        self.add_reported_problems(&mut problems, nodes);
        self.link_incidents(&mut problems, nodes);
        self.offer_to_continue(&mut problems, nodes);

        problems.sort_by_key(|problem| (problem.severity, problem.kind));
        problems
    }

    /// Returns the faults that only this node sees.
    fn local_problems(&self) -> Vec<ProblemView> {
        let mut problems = self.shell_problems.clone();
        problems.retain(|problem| !is_from_raft(problem));
        problems.extend(self.network_problem());
        problems.extend(self.delivery_problem());

        // A write has failed, but the shell has not diagnosed the disk yet. Show the raw error
        // until the shell's more detailed problem arrives.
        if let Some(reason) = &self.read_only
            && self.disk == DiskState::Healthy
        {
            let text = format!("This computer cannot write to its disk: {reason}");
            let problem = ProblemView::new(ProblemKind::DiskFailing, Subject::Node(self.me), text);
            problems.push(problem.remedy(Remedy::view_this_node(self.me)));
        }

        problems
            .into_iter()
            .map(|problem| problem.on_computer(&self.profile.name))
            .collect()
    }

    /// Returns the problem of a Raft group without a majority, unless the shell reports it.
    fn quorum_problem(&self, nodes: &[NodeView]) -> Option<ProblemView> {
        let voters = self.supervision.voters();
        let is_reported = self
            .shell_problems
            .iter()
            .any(|problem| problem.kind == ProblemKind::NoQuorum);
        if !voters.is_lost() || is_reported {
            return None;
        }

        let Voters { have, need } = voters;
        let has_single_voter = need == 1;
        if has_single_voter && nodes.iter().any(|node| !node.this && self.is_just_lost(node)) {
            return None;
        }

        let absent = nodes.iter().filter(|node| !self.membership.is_present(node.id));
        let absent = Vec::from_iter(absent.map(|node| node.name.as_str()));

        // Only voters count, and "has 0" would contradict the computers that are on.
        let lack = match (has_single_voter, absent.as_slice()) {
            (true, [voter]) => format!("depends on {voter}"),
            (true, _) => "depends on one that is missing".to_owned(),
            (false, _) => format!("needs {need} and has {have}"),
        };
        let awaited = if absent.is_empty() {
            "the lost computers".to_owned()
        } else {
            list_or_count(&absent, "computers")
        };

        let text = format!("Too few computers are reachable: the cluster {lack}");
        let problem =
            ProblemView::new(ProblemKind::NoQuorum, Subject::Cluster(self.cluster()), text).detail(
                format!("Jobs, schedules, sessions, auctions and settings wait for {awaited}."),
            );
        Some(problem.remedy(Remedy::view_recovery()))
    }

    fn is_just_lost(&self, node: &NodeView) -> bool {
        self.loss(node.id).is_some() && self.now.wall.0.abs_diff(node.since.0) < SURVIVOR_GRACE_MS
    }

    /// Returns the problems of the members' disks, connections, clocks and roles.
    fn member_problems(&self, nodes: &[NodeView]) -> Vec<ProblemView> {
        let mut problems: Vec<ProblemView> = nodes.iter().filter_map(remote_disk_problem).collect();

        // If all members vanish at once, the fault probably lies with this node.
        let down_nodes = nodes.iter().filter(|node| node.state == NodeState::Down);
        if self.local_view().is_isolated() {
            let since = down_nodes.map(|node| node.since).max().unwrap_or(self.now.wall);
            problems.push(self.cut_off_problem(since));
        } else {
            problems.extend(down_nodes.map(node_down_problem));
        }

        for node in nodes {
            if self.events.is_clock_ahead(node.id, self.now) {
                problems.push(clock_problem(node));
            }
        }

        if nodes.len() > 1 && self.admin_count() == 1 {
            let cluster = Subject::Cluster(self.cluster());
            let problem = ProblemView::new(ProblemKind::NoFailover, cluster, "Only one admin")
                .detail(
                    "If you lose that computer, no new computer can join. Give another \
                    computer the role Admin.",
                );
            problems.push(problem.remedy(Remedy::change_roles()));
        }

        problems
    }

    /// Returns the problem of this node while it reaches no other member.
    fn cut_off_problem(&self, since: Wall) -> ProblemView {
        let reaches_router = self.membership.witness() == Witness::Router
            && !self.membership.has_lost_witness(self.now);
        let advice = if reaches_router {
            "Its router answers, so check that the others are on and in the same network."
        } else {
            "Check its cable or Wi-Fi."
        };

        let text = "This computer is cut off: no connection to any other";
        let problem = ProblemView::new(ProblemKind::CutOff, Subject::Node(self.me), text)
            .detail(format!("{advice} What you see about other computers is out of date."))
            .since(since)
            .remedy(Remedy::check_connection());

        // The problem is marked as alerted directly, so that the local user is notified although
        // this node cannot reach the cluster.
        ProblemView { alerted: Some(since), ..problem }
    }
}

/// Returns `true` for a problem that the shell of every node derives from the Raft group.
fn is_from_raft(problem: &ProblemView) -> bool {
    matches!(problem.subject, Subject::Schedule(_))
        || matches!(problem.kind, ProblemKind::NoQuorum | ProblemKind::ReservationContested)
}

fn member_problem(kind: ProblemKind, node: &NodeView, text: String) -> ProblemView {
    ProblemView::new(kind, Subject::Node(node.id), text)
        .remedy(Remedy::view_node(node.id, &node.name))
}

fn node_down_problem(node: &NodeView) -> ProblemView {
    let text = format!("No connection to {}", node.name);
    let detail = format!("Check the power and network of {}, or start Covey there.", node.name);
    member_problem(ProblemKind::NodeDown, node, text)
        .detail(detail)
        .since(node.since)
}

fn clock_problem(node: &NodeView) -> ProblemView {
    let text = format!("Clock out of sync on {}", node.name);
    let detail =
        "Enable network time there. Until then its events and schedules may have the wrong time.";
    member_problem(ProblemKind::ClockAhead, node, text).detail(detail)
}

/// Returns the disk fault that another member reports, if that member is online.
fn remote_disk_problem(node: &NodeView) -> Option<ProblemView> {
    let is_online =
        matches!(node.state, NodeState::Alive | NodeState::Suspect | NodeState::Resuming);
    if node.this || !is_online {
        return None;
    }

    let see_its_status =
        "Open Covey on that computer, or run `covey status` there, to see what to do.";
    let (fault, detail) = match node.disk {
        DiskState::Healthy => return None,
        DiskState::Filling => ("Restoring a damaged store", "Other computers send the data."),
        DiskState::Full => ("Disk full", "Free some space there. Until then it rejects changes."),
        DiskState::ReadOnly => {
            ("Read-only disk", "Remount the disk as writable. Until then it rejects changes.")
        }
        DiskState::Failing => ("Disk error", see_its_status),
        DiskState::Damaged => ("Damaged store", see_its_status),
    };

    let kind = match node.disk {
        DiskState::Full => ProblemKind::DiskFull,
        DiskState::Filling | DiskState::Damaged => ProblemKind::DataDamaged,
        _ => ProblemKind::DiskFailing,
    };
    let mut problem =
        member_problem(kind, node, format!("{fault} on {}", node.name)).detail(detail);

    if node.disk == DiskState::Filling {
        problem.severity = ProblemSeverity::Warning;
    }
    Some(problem)
}
