//! Problems of agents' data, and the data that an operation would lose or strand.

use covey_types::{
    agent::{Confirmation, DataSetId, DataSnapshot, HolderState, replica::base_of},
    alert::Subject,
    ids::{Name, NodeId},
};

use crate::{
    data_folders::{DataConflict, DataRisk, DataService, DataStatus, DataWait},
    node::{Node, NodeView},
    problems::{DataAtStake, Operation, ProblemKind, ProblemView, Remedy},
    records::SharedKey,
    supervision::{Lineage, TargetChoice, desired_state, stored_agent},
};

impl Node {
    /// Returns the problems of all data.
    pub(super) fn data_problems(&self, nodes: &[NodeView]) -> Vec<ProblemView> {
        let problems_of = |(name, mut status): (Name, DataStatus)| {
            let originals = self.originals_problem(&name, nodes);
            if originals.is_some() {
                let reported = Lineage::of(&name, self.local_view()).undecided_originals();
                status.conflicts.retain(|conflict| Some(&conflict.snapshot) != reported);
            }

            // A computer that is away cannot tell whether its agents run on the nodes at home.
            let wait = status.wait.as_ref().filter(|_| !self.is_away());
            let wait = wait.map(|wait| self.waiting_problem(&name, wait, nodes));
            // A missing second copy is not reported separately while the agent waits for its data.
            let is_covered =
                |risk: &&DataRisk| wait.is_some() && matches!(risk, DataRisk::NoSecondCopy { .. });
            let risk = status.risk.as_ref().filter(|risk| !is_covered(risk));
            // The shell reports all damaged snapshots of this node, also older ones.
            let risk = risk.filter(|risk| **risk != DataRisk::Damaged { node: self.me });
            let risk = risk.map(|risk| risk_problem(&name, risk, status.confirmation, nodes));
            let unconfirmed = unconfirmed_problem(&name, &status, nodes);
            let conflicts = [
                conflict_problem(&name, &status.conflicts, nodes),
                self.unused_data_problem(&name, &status),
            ];
            [
                wait,
                originals,
                unconfirmed,
                risk,
                conflicts.into_iter().flatten().min_by_key(ProblemView::is_notice),
            ]
        };
        self.data_statuses().flat_map(problems_of).flatten().collect()
    }

    fn waiting_problem(&self, name: &Name, wait: &DataWait, nodes: &[NodeView]) -> ProblemView {
        let candidates = self.supervision.candidates(self.local_view());
        let inputs = self.supervision.decision_inputs(self.local_view(), &candidates);
        let target =
            match desired_state(&self.gossip, name).map(|desired| inputs.choose(&desired, false)) {
                Some(TargetChoice::Node(node)) if node != wait.holder => Some(name_of(node, nodes)),
                Some(_) | None => None,
            };
        let holder = name_of(wait.holder, nodes);
        let offer_time = wait.offer.as_ref().map(|offer| offer.taken);
        let remedy = if wait.needs_holder {
            Remedy::view_node(wait.holder, &holder)
        } else {
            Remedy::accept_loss(name, &holder, target.as_deref(), offer_time)
        };
        let text = format!("{name} waits for {holder}, which may have its newest data");
        let problem = agent_problem(ProblemKind::DataWaiting, name, text);
        ProblemView { waits_for: Some(wait.holder), ..problem }
            .detail(format!("It continues without a loss when {holder} is back."))
            .remedy(remedy)
    }

    /// Returns the problem of data that no agent uses, although no person has removed its agent.
    /// Concurrent edits, a join and the revocation of an owner leave such data.
    fn unused_data_problem(&self, name: &Name, status: &DataStatus) -> Option<ProblemView> {
        let is_unused = |tip: &&DataSnapshot| {
            let removal = self.gossip.shared().get(&SharedKey::RemovedData(tip.version.set));
            tip.files.count > 0 && removal.is_none()
        };
        let unused = status.earlier.iter().map(|stored| &stored.snapshot).find(is_unused)?;

        let base = base_of(name).and_then(|base| stored_agent(&self.gossip, &base));
        let is_scaled_down = base.is_some_and(|(spec, intent)| {
            spec.data.is_some() && spec.replica_count() > 1 && intent.data_set == unused.version.set
        });
        let has_agent = base.is_some() || stored_agent(&self.gossip, name).is_some();
        let problem = if unused.version.set == DataSetId::RECOVERED {
            let text = format!("The list of snapshots of {name} was damaged; their files are kept");
            agent_problem(ProblemKind::DataConflict, name, text)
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
        let is_instance_of = |agent: &Name, name: &Name| {
            agent == name || self.spec(agent).is_some_and(|spec| spec.name == *name)
        };
        let stakes_of = |name: &Name, kinds: &[ProblemKind]| {
            let mut problems = self.data_problems(&nodes);
            problems.retain(|problem| kinds.contains(&problem.kind) && !problem.is_notice());
            let at_stake = |problem: ProblemView| {
                let agent =
                    problem.subject.agent().filter(|agent| is_instance_of(agent, name))?.clone();
                Some(DataAtStake { agent, text: problem.text, is_lasting: true })
            };
            problems.into_iter().filter_map(at_stake).collect()
        };
        let failing = ProblemKind::SnapshotFailing;
        let waiting = ProblemKind::DataWaiting;
        match operation {
            Operation::Move(name) => stakes_of(name, &[failing, waiting]),
            Operation::Remove(name) => {
                let mut stakes: Vec<DataAtStake> =
                    stakes_of(name, &[failing, waiting, ProblemKind::DataConflict]);
                stakes.extend(self.outdated_originals(name, &nodes));
                stakes
            }
            Operation::Pin(name, to) => {
                self.local_files(&nodes, |agent, home| is_instance_of(agent, name) && home != *to)
            }
            Operation::Retire(node) => {
                let local_files = self.local_files(&nodes, |_, home| home == *node);
                [self.data_lost_with(*node, &nodes), local_files].concat()
            }
            Operation::Leave if nodes.len() <= 1 => Vec::new(),
            Operation::Leave => {
                let mut stakes = self.data_lost_with(self.me, &nodes);
                // The new cluster gets a copy of the agents of this node's user, with the data that
                // this node has.
                let is_own = |agent: &Name| self.agent_owner(agent) == Some(self.me);
                stakes.retain(|stake| !is_own(&stake.agent));
                let own_agents = self.specs().flat_map(|spec| spec.instances()).filter(is_own);
                stakes.extend(own_agents.filter_map(|agent| self.stake_of_copied_agent(agent)));
                stakes
            }
            Operation::Stop => {
                // The data stays on the disk, so stopping the last node strands nothing. A
                // replication in progress completes before the node stops.
                let mut stakes = self.data_lost_with(self.me, &nodes);
                for name in self.data_names() {
                    if stakes.iter().all(|stake| stake.agent != name || !stake.is_lasting) {
                        stakes.extend(self.refused_copy(name, &nodes));
                    }
                }

                let should_run =
                    |name: &Name| self.agent(name).is_some_and(|agent| agent.should_run);
                stakes.retain(|stake| {
                    self.present() > 1 && stake.is_lasting && should_run(&stake.agent)
                });
                stakes
            }
        }
    }

    /// Returns the harm to an agent that both clusters have once this node has left.
    fn stake_of_copied_agent(&self, agent: Name) -> Option<DataAtStake> {
        // A pinned agent can run only in the cluster that has its computer.
        let desired =
            desired_state(&self.gossip, &agent).filter(|desired| !desired.spec.is_pinned())?;
        if desired.intent.run {
            let text = format!(
                "{agent} would run in both clusters: stop it first, or retire this computer instead"
            );
            return Some(DataAtStake { agent, text, is_lasting: true });
        }

        let lineage = Lineage::of(&agent, self.local_view());
        let is_open_elsewhere = lineage
            .holder()
            .is_some_and(|holder| holder.node != self.me && holder.state == HolderState::Open);
        let lacks_head =
            lineage.head().is_some_and(|head| !lineage.sources(&head.version).contains(&self.me));
        let text = format!(
            "This computer would take {agent} along without its newest data: move {agent} here \
             first, or retire this computer instead"
        );
        (is_open_elsewhere || lacks_head).then_some(DataAtStake { agent, text, is_lasting: false })
    }

    /// Returns the data of an agent on this node if a member has refused its newest snapshot, and
    /// none is fetching it. A takeover could use an earlier copy, but a hand-over cannot.
    fn refused_copy(&self, agent: Name, nodes: &[NodeView]) -> Option<DataAtStake> {
        let lineage = Lineage::of(&agent, self.local_view());
        let mut others = lineage.present().filter(|(node, _)| *node != self.me);
        let (node, reason) =
            others.find_map(|(node, record)| Some((node, record.refusal.clone()?)))?;
        if lineage.sources(&lineage.head()?.version) != [self.me]
            || self.awaited_copies().contains(&agent)
        {
            return None;
        }

        let text = format!("{} refuses the newest data of {agent}: {reason}", name_of(node, nodes));
        Some(DataAtStake { agent, text, is_lasting: true })
    }

    /// Returns the data that only `node` has.
    fn data_lost_with(&self, node: NodeId, nodes: &[NodeView]) -> Vec<DataAtStake> {
        let at_stake =
            |(agent, status): (Name, DataStatus)| self.stake_on(node, &agent, &status, nodes);
        self.data_statuses().filter_map(at_stake).collect()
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
        let is_absent = !self.membership.is_present(node);
        let only_copy_text = format!("The newest data of {agent} is only on {computer}");
        let is_only_side =
            |conflict_side: &DataConflict| !conflict_side.is_minor && conflict_side.nodes == [node];
        let (text, is_lasting) = match &status.risk {
            Some(DataRisk::SnapshotsFail { node: failing_node, reason })
                if *failing_node == node =>
            {
                (format!("{only_copy_text}, where its snapshots fail: {reason}"), true)
            }
            _ if !DataService::is_only_on(agent, node, self.local_view()) => {
                status.conflicts.iter().find(|conflict_side| is_only_side(conflict_side))?;
                (format!("A conflicting version of {agent} is only on {computer}"), false)
            }
            _ if is_absent => {
                (format!("{computer} is away, and may have the newest data of {agent}"), true)
            }
            Some(DataRisk::NoSecondCopy { refusal: Some((refusing_node, reason)), .. }) => (
                format!(
                    "{only_copy_text}; {} refuses a copy: {reason}",
                    name_of(*refusing_node, nodes)
                ),
                true,
            ),
            Some(DataRisk::Damaged { .. }) => {
                (format!("{only_copy_text}; a snapshot is damaged"), true)
            }
            Some(_) | None => (only_copy_text, false),
        };
        Some(DataAtStake { agent: agent.clone(), text, is_lasting })
    }
}

fn risk_problem(
    name: &Name,
    risk: &DataRisk,
    confirmation: Confirmation,
    nodes: &[NodeView],
) -> ProblemView {
    match risk {
        DataRisk::SnapshotsFail { node, reason } => {
            let node = name_of(*node, nodes);
            let text = format!("Snapshots of {name} fail on {node}: {reason}");
            agent_problem(ProblemKind::SnapshotFailing, name, text)
                .detail(format!("Its latest changes are only on {node}, so it cannot move."))
                .remedy(Remedy::view_snapshots(name))
        }
        DataRisk::NoSecondCopy { node, refusal } => {
            let computer = name_of(*node, nodes);
            let text = if confirmation == Confirmation::Confirmed {
                format!("The newest data of {name} is only on {computer}")
            } else {
                format!("Changes to {name} are saved only on {computer}")
            };
            let problem = agent_problem(ProblemKind::DataUnprotected, name, text);
            match refusal {
                _ if nodes.iter().any(|view| view.id == *node && view.os == "windows") => problem
                    .detail(
                        "Windows takes a snapshot only when the agent stops, restarts or moves.",
                    )
                    .remedy(Remedy::view_snapshots(name)),
                _ if nodes.len() == 1 => problem
                    .quiet()
                    .detail("A second computer would keep a copy.")
                    .remedy(Remedy::connect_computer()),
                Some((refusing_node, reason)) => problem
                    .detail(format!("{} refuses a copy: {reason}", name_of(*refusing_node, nodes)))
                    .remedy(Remedy::view_snapshots(name)),
                None => problem
                    .detail("No other computer has a current snapshot. Start one that may run it.")
                    .remedy(Remedy::view_placement(name)),
            }
        }
        DataRisk::Damaged { node } => {
            let text = format!("A snapshot of {name} is damaged on {}", name_of(*node, nodes));
            agent_problem(ProblemKind::SnapshotDamaged, name, text)
                .detail("Check that disk, and start all computers: one may have the missing parts.")
                .remedy(Remedy::view_snapshots(name))
        }
        DataRisk::Killed { node } => {
            let text =
                format!("{name} was killed at its stop timeout on {}", name_of(*node, nodes));
            agent_problem(ProblemKind::KilledAtStop, name, text)
                .detail(
                    "Its files may be half written. Check them, or restore an earlier snapshot, and \
                     raise its stop timeout.",
                )
                .remedy(Remedy::view_snapshots(name))
        }
    }
}

/// Returns the notice about an agent that runs although its standby may have later data.
fn unconfirmed_problem(
    name: &Name,
    status: &DataStatus,
    nodes: &[NodeView],
) -> Option<ProblemView> {
    let holder = name_of(status.holder?, nodes);
    if status.confirmation == Confirmation::Confirmed {
        return None;
    }

    let text = format!("The data of {name} on {holder} may be out of date");
    let detail = format!(
        "The computer with the second copy may have run {name} while {holder} was off. Switch that \
         computer on. If both have changed the data, one version is kept as a conflict."
    );
    let problem = agent_problem(ProblemKind::DataUnconfirmed, name, text);
    Some(problem.detail(detail).remedy(Remedy::view_snapshots(name)))
}

/// Returns one problem for all conflicts of an agent: a notice if all are minor.
fn conflict_problem(
    name: &Name,
    conflicts: &[DataConflict],
    nodes: &[NodeView],
) -> Option<ProblemView> {
    let worst = conflicts
        .iter()
        .max_by_key(|side| (!side.is_minor && !side.is_undone, side.snapshot.taken))?;
    let node = name_of(worst.snapshot.node, nodes);
    let problem = if worst.is_undone {
        let text = format!("You undid an update of {name}; its newer data is set aside");
        agent_problem(ProblemKind::DataConflict, name, text).quiet()
    } else if worst.is_minor {
        let text = format!("{name} continued without its last seconds on {node}");
        agent_problem(ProblemKind::DataConflict, name, text).quiet()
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

pub(super) fn name_of(node: NodeId, nodes: &[NodeView]) -> String {
    nodes.iter().find(|view| view.id == node).map_or_else(|| node.short(), |view| view.name.clone())
}
