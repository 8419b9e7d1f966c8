//! Problems of agents' data, and the data that an operation would lose or strand.
//!
//! The data folder of an agent is copied to other members as snapshots. Its *primary* is the node
//! that used it last, and a *conflict* is a snapshot with changes that the running agent lacks.
//! The *lineage* is the history of all these snapshots, and its *head* is the newest one.
//!
//! This module describes the state of the data to people. It lists problems, and it lists *stakes*:
//! warnings about the data that a move, a removal or a stop would put at risk.

use std::sync::Arc;

use covey_types::{
    agent::{AgentSpec, Confirmation, DataSetId, PrimaryState, replica::base_of},
    alert::Subject,
    ids::{Name, NodeId},
};

use super::{disks::way_out_remedy, replication::replication_problem};
use crate::{
    data_folders::{DataConflict, DataRisk, DataService, DataStatus, DataWait},
    node::{Node, NodeView},
    problems::{DataAtStake, Operation, ProblemKind, ProblemSeverity, ProblemView, Remedy},
    records::SharedKey,
    supervision::{Lineage, TargetChoice, desired_state, stored_agent, versions_of},
};

impl Node {
    /// Returns the problems of all data.
    pub(super) fn data_problems(&self, nodes: &[NodeView]) -> Vec<ProblemView> {
        self.data_statuses()
            .flat_map(|(name, status)| self.data_problems_of(&name, status, nodes))
            .collect()
    }

    /// Returns the problems of one agent's data, with each cause reported only once.
    fn data_problems_of(
        &self,
        name: &Name,
        mut status: DataStatus,
        nodes: &[NodeView],
    ) -> Vec<ProblemView> {
        let mut problems = Vec::new();

        // A laptop that is away from home cannot tell whether the agent runs at home.
        let wait = if self.is_away() { None } else { status.wait.as_ref() };
        if let Some(wait) = wait {
            problems.push(self.waiting_problem(name, wait, nodes));
        }

        // The conflict in a stack's original folders is not listed again with the other conflicts.
        if let Some(problem) = self.originals_problem(name, nodes) {
            problems.push(problem);
            let reported = Lineage::of(name, self.local_view()).undecided_originals();
            status
                .conflicts
                .retain(|conflict| Some(&conflict.snapshot) != reported);
        }

        problems.extend(unconfirmed_problem(name, &status, nodes));
        problems.extend(self.mass_change_problem(name, &status));
        problems.extend(self.delayed_writes_notice(name, nodes));

        let unreplicated = replication_problem(name, &status, self.has_state(name), nodes);
        let is_unreplicated = unreplicated.is_some();
        problems.extend(unreplicated);

        match &status.risk {
            // A missing second copy is not reported beside a problem that implies it.
            Some(DataRisk::NoSecondCopy { .. }) if wait.is_some() || is_unreplicated => {}
            // The awaited member may have the same data, or newer data.
            Some(DataRisk::NoSecondCopy { .. })
                if Lineage::of(name, self.local_view()).awaits_writes() => {}
            // `covey-node` already reports all damaged snapshots on this node, even older ones.
            Some(DataRisk::Damaged { node }) if *node == self.me => {}
            Some(risk) => {
                let has_backup = self.agent_backup(name).is_some_and(|it| it.verified.is_some());
                let mut problem = risk_problem(
                    name,
                    self.spec(name),
                    risk,
                    status.confirmation,
                    has_backup,
                    nodes,
                );
                self.offer_floor(name, &mut problem);
                if let Some(remedy) =
                    status.way_out.as_ref().and_then(|it| way_out_remedy(name, it, nodes))
                {
                    problem.remedies.insert(0, remedy);
                }
                problems.push(problem);
            }
            None => {}
        }

        // Both have the kind `DataConflict`, so only one is listed. A real problem beats a notice.
        let conflict = conflict_problem(name, &status.conflicts, self.has_state(name), nodes);
        let unused = self.unused_data_problem(name, &status);
        problems.extend(conflict.into_iter().chain(unused).min_by_key(ProblemView::is_notice));

        problems
    }

    pub(super) fn has_state(&self, name: &Name) -> bool {
        self.spec(name).is_some_and(|spec| spec.handoff.state)
    }

    /// Returns the problem of an agent that waits for the absent primary of its data.
    fn waiting_problem(&self, name: &Name, wait: &DataWait, nodes: &[NodeView]) -> ProblemView {
        let candidates = self.supervision.candidates(self.local_view());
        let inputs = self.supervision.decision_inputs(self.local_view(), &candidates);

        // The remedy names the node on which the agent would continue without the primary.
        let as_steward = false;
        let choice =
            desired_state(&self.gossip, name).map(|desired| inputs.choose(&desired, as_steward));
        let target = match choice {
            Some(TargetChoice::Node(node)) if node != wait.primary => Some(name_of(node, nodes)),
            _ => None,
        };

        let primary = name_of(wait.primary, nodes);
        let offer = wait.offer.as_ref().map(|snapshot| (snapshot.taken, wait.loss));
        let remedy = if wait.needs_primary {
            Remedy::view_node(wait.primary, &primary)
        } else if offer.is_none() && self.has_state(name) {
            Remedy::accept_loss_of_state(name, &primary)
        } else {
            Remedy::accept_loss(name, &primary, target.as_deref(), offer)
        };

        let text = format!("{name} waits for {primary}, which may have its newest data");
        let problem = agent_problem(ProblemKind::DataWaiting, name, text);
        ProblemView { waits_for: Some(wait.primary), ..problem }
            .detail(format!("It continues without a loss when {primary} is back."))
            .remedy(remedy)
    }

    /// Returns the problem of data that no agent uses, although no person has removed its agent.
    /// This can happen when two nodes edit an agent concurrently, when a node joins another
    /// cluster, or when the agent's owner is removed from the cluster.
    fn unused_data_problem(&self, name: &Name, status: &DataStatus) -> Option<ProblemView> {
        let unused = status.earlier.iter().map(|stored| &stored.snapshot).find(|tip| {
            let removal = self.gossip.shared().get(&SharedKey::RemovedData(tip.version.set));
            tip.files.count > 0 && removal.is_none()
        })?;

        // A replica that was scaled away leaves its data behind, which is only worth a notice.
        let base = base_of(name).and_then(|base| stored_agent(&self.gossip, &base));
        let is_scaled_down = base.is_some_and(|(spec, intent)| {
            spec.data.is_some() && spec.replica_count() > 1 && intent.data_set == unused.version.set
        });
        let agent = stored_agent(&self.gossip, name).or(base);
        let has_agent = agent.is_some();

        // Unlike a data folder, a state may be dropped by an edit.
        let is_paused_state = agent.is_some_and(|(spec, intent)| {
            intent.data_set == unused.version.set
                && spec.data.is_none()
                && versions_of(&self.gossip, &spec.name)
                    .iter()
                    .any(|it| it.spec.handoff.state)
        });

        let problem = if unused.version.set == DataSetId::RECOVERED {
            let text = format!("The list of snapshots of {name} was damaged; their files are kept");
            agent_problem(ProblemKind::DataConflict, name, text)
        } else if is_paused_state {
            let text = format!("{name} no longer uses its state; undo that update to get it back");
            agent_problem(ProblemKind::DataConflict, name, text).quiet()
        } else if has_agent && !is_scaled_down {
            let text = format!("Conflict: {name} continued without data that it had before");
            agent_problem(ProblemKind::DataConflict, name, text)
        } else {
            let text = format!("{name} no longer exists, but its data is kept");
            agent_problem(ProblemKind::DataConflict, name, text).quiet()
        };

        Some(
            problem
                .detail("You can download that data, restore it, or discard it.")
                .remedy(Remedy::view_snapshots(name)),
        )
    }

    fn data_statuses(&self) -> impl Iterator<Item = (Name, DataStatus)> {
        self.data_names()
            .into_iter()
            .filter_map(|name| Some((name.clone(), self.data_status(&name)?)))
    }

    /// Returns the data that an operation would lose or strand.
    #[must_use]
    pub fn data_at_stake(&self, operation: &Operation) -> Vec<DataAtStake> {
        let nodes = self.nodes();

        match operation {
            Operation::Move(name) => {
                let kinds = [ProblemKind::SnapshotFailing, ProblemKind::DataWaiting];
                self.stakes_from_problems(name, &kinds, &nodes)
            }
            Operation::Remove(name) => {
                let kinds = [
                    ProblemKind::SnapshotFailing,
                    ProblemKind::DataWaiting,
                    ProblemKind::DataConflict,
                ];
                let mut stakes = self.stakes_from_problems(name, &kinds, &nodes);
                stakes.extend(self.outdated_originals(name, &nodes));
                stakes
            }
            Operation::Pin(name, to) => self
                .local_files(&nodes, |agent, home| self.is_instance_of(agent, name) && home != *to),
            Operation::Retire(node) => {
                let mut stakes = self.stakes_of_loss(*node, &nodes);
                stakes.extend(self.home_services_of(*node));
                stakes
            }
            Operation::Leave if nodes.len() <= 1 => Vec::new(),
            Operation::Leave => self.stakes_of_leaving(&nodes),
            Operation::Stop => self.stakes_of_stopping(&nodes),
        }
    }

    /// Returns the agents that could not continue without `node`, because it has their only data.
    pub(in crate::node) fn stakes_of_loss(
        &self,
        node: NodeId,
        nodes: &[NodeView],
    ) -> Vec<DataAtStake> {
        let mut stakes = self.data_lost_with(node, nodes);
        stakes.extend(self.local_files(nodes, |_, home| home == node));
        stakes
    }

    /// Returns `true` if `agent` is the agent `name`, or one of its replicas.
    fn is_instance_of(&self, agent: &Name, name: &Name) -> bool {
        agent == name || self.spec(agent).is_some_and(|spec| spec.name == *name)
    }

    /// Returns a stake for each open problem of these `kinds` that an instance of `name` has.
    fn stakes_from_problems(
        &self,
        name: &Name,
        kinds: &[ProblemKind],
        nodes: &[NodeView],
    ) -> Vec<DataAtStake> {
        let mut stakes = Vec::new();
        for problem in self.data_problems(nodes) {
            if problem.is_notice() || !kinds.contains(&problem.kind) {
                continue;
            }

            if let Some(agent) = problem.subject.agent()
                && self.is_instance_of(agent, name)
            {
                stakes.push(DataAtStake {
                    agent: agent.clone(),
                    text: problem.text,
                    is_lasting: true,
                });
            }
        }
        stakes
    }

    /// Returns the data at stake if this node leaves the cluster.
    fn stakes_of_leaving(&self, nodes: &[NodeView]) -> Vec<DataAtStake> {
        let mut stakes = self.data_lost_with(self.me, nodes);

        // This node takes its own user's agents along, together with the data that it has of them.
        // That data is not lost, so these agents get different warnings.
        stakes.retain(|stake| self.agent_owner(&stake.agent) != Some(self.me));
        for agent in self.specs().flat_map(|spec| spec.instances()) {
            if self.agent_owner(&agent) == Some(self.me) {
                stakes.extend(self.stake_of_copied_agent(agent));
            }
        }

        stakes
    }

    /// Returns the data that the other members would lack while this node is stopped.
    fn stakes_of_stopping(&self, nodes: &[NodeView]) -> Vec<DataAtStake> {
        // The data stays on the disk, so stopping the last node strands nothing.
        if self.present() <= 1 {
            return Vec::new();
        }

        // A stopping node waits for copies in progress, so only lasting risks count.
        let mut stakes = self.data_lost_with(self.me, nodes);
        stakes.retain(|stake| stake.is_lasting);

        for name in self.data_names() {
            if stakes.iter().all(|stake| stake.agent != name) {
                stakes.extend(self.stake_of_refused_copy(name, nodes));
            }
        }

        stakes.retain(|stake| self.agent(&stake.agent).is_some_and(|agent| agent.should_run));
        stakes
    }

    /// Returns the warning for an agent that this node takes along when it leaves. The old cluster
    /// keeps the agent too.
    fn stake_of_copied_agent(&self, agent: Name) -> Option<DataAtStake> {
        let desired = desired_state(&self.gossip, &agent)?;

        // A pinned agent can run only in the cluster that has its computer.
        if desired.spec.is_pinned() {
            return None;
        }

        if desired.intent.run {
            let text = format!(
                "{agent} would run in both clusters: stop it first, or retire this computer instead"
            );
            return Some(DataAtStake { agent, text, is_lasting: true });
        }

        let lineage = Lineage::of(&agent, self.local_view());
        let is_in_use_elsewhere = lineage
            .primary()
            .is_some_and(|primary| primary.node != self.me && primary.state == PrimaryState::Open);
        let lacks_head = lineage
            .head()
            .is_some_and(|head| !lineage.sources(&head.version).contains(&self.me));
        if !is_in_use_elsewhere && !lacks_head {
            return None;
        }

        let text = format!(
            "This computer would take {agent} along without its newest data: move {agent} here \
             first, or retire this computer instead"
        );
        Some(DataAtStake { agent, text, is_lasting: false })
    }

    /// Warns if only this node has an agent's newest snapshot, because a member refused to store it
    /// and no other is fetching it. An older copy elsewhere would do for a takeover after a crash,
    /// but a planned hand-over needs the newest one.
    fn stake_of_refused_copy(&self, agent: Name, nodes: &[NodeView]) -> Option<DataAtStake> {
        let lineage = Lineage::of(&agent, self.local_view());
        let (node, reason) = lineage
            .present()
            .filter(|(node, _)| *node != self.me)
            .find_map(|(node, record)| Some((node, record.refusal.clone()?)))?;

        let is_only_here = lineage.sources(&lineage.head()?.version) == [self.me];
        if !is_only_here || self.awaited_copies().contains(&agent) {
            return None;
        }

        let text = format!("{} refuses the newest data of {agent}: {reason}", name_of(node, nodes));
        Some(DataAtStake { agent, text, is_lasting: true })
    }

    /// Returns the data that only `node` has.
    fn data_lost_with(&self, node: NodeId, nodes: &[NodeView]) -> Vec<DataAtStake> {
        self.data_statuses()
            .filter_map(|(agent, status)| self.stake_on(node, &agent, &status, nodes))
            .collect()
    }

    /// Returns the data of an agent that only `node` has.
    pub(in crate::node) fn stake_on(
        &self,
        node: NodeId,
        agent: &Name,
        status: &DataStatus,
        nodes: &[NodeView],
    ) -> Option<DataAtStake> {
        let computer = name_of(node, nodes);
        let only_copy_text = format!("The newest data of {agent} is only on {computer}");

        // A copy that is in progress may remove a temporary risk, but not a lasting one.
        let lasting = |text| DataAtStake { agent: agent.clone(), text, is_lasting: true };
        let temporary = |text| DataAtStake { agent: agent.clone(), text, is_lasting: false };

        // While snapshots fail, no copy elsewhere has the latest changes.
        if let Some(DataRisk::SnapshotsFail { node: failing_node, reason }) = &status.risk
            && *failing_node == node
        {
            return Some(lasting(format!("{only_copy_text}, where its snapshots fail: {reason}")));
        }

        // Even if the newest data is safe, the node may have the only copy of a conflict.
        if !DataService::is_only_on(agent, node, self.local_view()) {
            let has_only_copy = status
                .conflicts
                .iter()
                .any(|conflict| !conflict.is_minor && conflict.nodes == [node]);
            if !has_only_copy {
                return None;
            }

            let text = format!("A conflicting version of {agent} is only on {computer}");
            return Some(temporary(text));
        }

        if !self.membership.is_present(node) {
            let text = format!("{computer} is away, and may have the newest data of {agent}");
            return Some(lasting(text));
        }

        Some(match &status.risk {
            Some(DataRisk::NoSecondCopy { refusal: Some((refusing_node, reason)), .. }) => {
                let refuser = name_of(*refusing_node, nodes);
                lasting(format!("{only_copy_text}; {refuser} refuses a copy: {reason}"))
            }
            Some(DataRisk::Damaged { .. }) => {
                lasting(format!("{only_copy_text}; a snapshot is damaged"))
            }
            _ => temporary(only_copy_text),
        })
    }
}

/// Adds the remedies to a problem whose cause is a lack of room on the computer that it names.
fn with_room_advice(problem: ProblemView) -> ProblemView {
    if !super::incidents::mentions_full_disk(&problem) {
        return problem;
    }

    let cause = problem.detail.trim_end_matches('.');
    let detail = format!("{cause}. {}", super::incidents::ROOM_ADVICE);
    problem.detail(detail)
}

/// Words a danger to the data of an agent.
fn risk_problem(
    name: &Name,
    spec: Option<&Arc<AgentSpec>>,
    risk: &DataRisk,
    confirmation: Confirmation,
    has_backup: bool,
    nodes: &[NodeView],
) -> ProblemView {
    match risk {
        DataRisk::SnapshotsFail { node, reason } => {
            let node = name_of(*node, nodes);
            let text = format!("Snapshots of {name} fail on {node}: {reason}");
            let problem = agent_problem(ProblemKind::SnapshotFailing, name, text).detail(format!(
                "Its latest changes are only on {node}, so it cannot move with them."
            ));
            with_room_advice(problem).remedy(Remedy::view_snapshots(name))
        }
        DataRisk::NoSecondCopy { node, refusal } => {
            let computer = name_of(*node, nodes);
            let text = if has_backup {
                format!("Any changes to {name} since its last backup are only on {computer}")
            } else if confirmation == Confirmation::Confirmed {
                format!("The newest data of {name} is only on {computer}")
            } else {
                format!("Changes to {name} are saved only on {computer}")
            };
            let problem = agent_problem(ProblemKind::DataUnprotected, name, text);

            let is_windows = nodes.iter().any(|view| view.id == *node && view.os == "windows");
            if is_windows && spec.is_none_or(|spec| !spec.handoff.state) {
                let detail =
                    "Windows takes a snapshot only when the agent stops, restarts or moves.";
                problem.detail(detail).remedy(Remedy::view_snapshots(name))
            } else if nodes.len() == 1 {
                let detail = "Add a second computer, and Covey keeps a copy there.";
                problem.quiet().detail(detail).remedy(Remedy::connect_computer())
            } else if let Some((refusing_node, reason)) = refusal {
                let detail = format!("{} refuses a copy: {reason}", name_of(*refusing_node, nodes));
                with_room_advice(problem.detail(detail))
                    .waiting_for(*refusing_node)
                    .remedy(Remedy::view_snapshots(name))
            } else {
                let detail = "No other computer has a current snapshot. Turn on a computer that \
                    is allowed to run this agent.";
                problem.detail(detail).remedy(Remedy::view_placement(name))
            }
        }
        DataRisk::Damaged { node } => {
            let text = format!("A snapshot of {name} is damaged on {}", name_of(*node, nodes));
            agent_problem(ProblemKind::DataDamaged, name, text)
                .severity(ProblemSeverity::Warning)
                .detail("Check that disk, and start all computers: one may have the missing parts.")
                .remedy(Remedy::view_snapshots(name))
        }
        DataRisk::Killed { node } => {
            let text =
                format!("{name} was killed at its stop timeout on {}", name_of(*node, nodes));
            agent_problem(ProblemKind::OperationFailed, name, text)
                .detail(
                    "Its files may be half written. Check them, or restore an earlier snapshot, and \
                     raise its stop timeout.",
                )
                .remedy(Remedy::view_snapshots(name))
        }
    }
}

/// Returns the notice about an agent that runs although the computer with its second copy is
/// offline and may have newer data.
fn unconfirmed_problem(
    name: &Name,
    status: &DataStatus,
    nodes: &[NodeView],
) -> Option<ProblemView> {
    let primary = name_of(status.primary?, nodes);
    if status.confirmation == Confirmation::Confirmed {
        return None;
    }

    let text = format!("The data of {name} on {primary} may be out of date");
    let detail = format!(
        "The computer with the second copy may have run {name} while {primary} was off. Switch that \
         computer on. If both have changed the data, one version is kept as a conflict."
    );
    let problem = agent_problem(ProblemKind::DataUnconfirmed, name, text);
    Some(problem.detail(detail).remedy(Remedy::view_snapshots(name)))
}

/// Returns one problem for all conflicts of an agent: a notice if all are minor.
fn conflict_problem(
    name: &Name,
    conflicts: &[DataConflict],
    has_state: bool,
    nodes: &[NodeView],
) -> Option<ProblemView> {
    let worst = conflicts
        .iter()
        .filter(|conflict| !conflict.is_unused)
        .max_by_key(|conflict| {
            let is_serious = !conflict.is_minor && !conflict.is_undone;
            (is_serious, !conflict.is_unreplicated, conflict.snapshot.taken)
        })?;
    let node = name_of(worst.snapshot.node, nodes);

    if worst.is_unreplicated && !worst.is_undone {
        let text = format!("Unreplicated changes to {name} on {node} are set aside");
        let detail = if has_state {
            "An automatic failover keeps every change that was answered. You need that version \
             only if you accepted a loss."
        } else {
            "An automatic failover keeps every confirmed HTTP write. You need that version only \
             for other changes, or if you accepted a loss."
        };
        let problem = agent_problem(ProblemKind::DataConflict, name, text)
            .quiet()
            .waiting_for(worst.snapshot.node);
        return Some(problem.detail(detail).remedy(Remedy::view_conflicts(name)));
    }

    let problem = if worst.is_undone {
        let text = format!("You undid an update of {name}; its newer data is set aside");
        agent_problem(ProblemKind::DataConflict, name, text).quiet()
    } else if worst.is_minor {
        let text = format!("{name} continued without its last seconds on {node}");
        agent_problem(ProblemKind::DataConflict, name, text)
            .quiet()
            .waiting_for(worst.snapshot.node)
    } else if worst.snapshot.trial.is_some() {
        let text = format!("Conflict: {name} continued without changes made during an update");
        agent_problem(ProblemKind::DataConflict, name, text)
    } else {
        let text = format!("Conflict: {name} continued without changes made on {node}");
        agent_problem(ProblemKind::DataConflict, name, text)
    };

    Some(
        problem
            .detail("That version is kept until you use or discard it.")
            .remedy(Remedy::view_conflicts(name)),
    )
}

fn agent_problem(kind: ProblemKind, name: &Name, text: String) -> ProblemView {
    ProblemView::new(kind, Subject::Agent(name.clone()), text)
}

/// Returns the name of a member, or the short id of a node that is not among `nodes`.
pub(super) fn name_of(node: NodeId, nodes: &[NodeView]) -> String {
    match nodes.iter().find(|view| view.id == node) {
        Some(view) => view.name.clone(),
        None => node.short(),
    }
}
