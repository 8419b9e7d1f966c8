//! Problems of agents' data, and the data that an operation would lose or strand.

use covey_types::{
    alert::Subject,
    ids::{Name, NodeId},
};

use crate::{
    data::{DataConflict, DataRisk, DataStatus, DataWait},
    node::{Node, NodeView},
    problems::{DataAtStake, Operation, ProblemKind, ProblemView, Remedy},
    supervision::{TargetChoice, desired_state},
};

impl Node {
    /// Returns the problems of all data.
    pub(super) fn data_problems(&self, nodes: &[NodeView]) -> Vec<ProblemView> {
        let of = |(name, status): (Name, DataStatus)| {
            // The agents that this computer left at home may run there.
            let wait = status.wait.as_ref().filter(|_| !self.is_away());
            let wait = wait.map(|wait| self.waiting(&name, wait, nodes));
            // The wait already reports the missing second replica.
            let is_covered =
                |risk: &&DataRisk| wait.is_some() && matches!(risk, DataRisk::NoSecondCopy { .. });
            let risk = status.risk.as_ref().filter(|risk| !is_covered(risk));
            let risk = risk.map(|risk| at_risk(&name, risk, nodes));
            [wait, risk, conflict(&name, &status.conflicts, nodes)]
        };
        self.data_statuses().flat_map(of).flatten().collect()
    }

    fn waiting(&self, name: &Name, wait: &DataWait, nodes: &[NodeView]) -> ProblemView {
        let candidates = self.supervision.candidates(self.local_view());
        let inputs = self.supervision.decision_inputs(self.local_view(), &candidates);
        let target = match desired_state(&self.gossip, name).map(|it| inputs.choose(&it, false)) {
            Some(TargetChoice::Node(node)) if node != wait.holder => Some(name_of(node, nodes)),
            Some(_) | None => None,
        };
        let holder = name_of(wait.holder, nodes);
        let taken = wait.offer.as_ref().map(|it| it.taken);
        let text = format!("{name} waits for {holder}, which may have its newest data");
        problem(ProblemKind::DataWaiting, name, text)
            .detail(format!("It continues without a loss when {holder} is back."))
            .remedy(Remedy::accept_loss(name, &holder, target.as_deref(), taken))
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
        let is_meant = |agent: &Name, name: &Name| {
            agent == name || self.spec(agent).is_some_and(|spec| spec.name == *name)
        };
        let of_agent = |name: &Name, kinds: &[ProblemKind]| {
            let mut problems = self.data_problems(&nodes);
            problems.retain(|problem| kinds.contains(&problem.kind) && !problem.is_notice());
            let at_stake = |problem: ProblemView| {
                let agent = problem.subject.agent().filter(|agent| is_meant(agent, name))?.clone();
                Some(DataAtStake { agent, text: problem.text, is_lasting: true })
            };
            problems.into_iter().filter_map(at_stake).collect()
        };
        let failing = ProblemKind::SnapshotFailing;
        let waiting = ProblemKind::DataWaiting;
        match operation {
            Operation::Move(name) => of_agent(name, &[failing, waiting]),
            Operation::Remove(name) => {
                of_agent(name, &[failing, waiting, ProblemKind::DataConflict])
            }
            Operation::Retire(node) => self.data_lost_with(*node, &nodes),
            Operation::Leave => {
                let mut lost = self.data_lost_with(self.me, &nodes);
                // The agents of this node's user go along, with their folders.
                lost.retain(|it| nodes.len() > 1 && self.agent_owner(&it.agent) != Some(self.me));
                lost
            }
            Operation::Stop => {
                // The data stays on the disk, so stopping the last node strands nothing. A
                // replication in progress completes before the node stops.
                let mut lost = self.data_lost_with(self.me, &nodes);
                let should_run =
                    |name: &Name| self.agent(name).is_some_and(|agent| agent.should_run);
                lost.retain(|it| self.present() > 1 && it.is_lasting && should_run(&it.agent));
                lost
            }
        }
    }

    /// Returns the data that only `node` has.
    fn data_lost_with(&self, node: NodeId, nodes: &[NodeView]) -> Vec<DataAtStake> {
        let only_there = self.data_only_on(node);
        let computer = name_of(node, nodes);
        let is_absent = !self.membership.is_present(node);
        let at_stake = |(agent, status): (Name, DataStatus)| {
            let only = format!("The newest data of {agent} is only on {computer}");
            let is_only_side = |it: &DataConflict| !it.is_minor && it.nodes == [node];
            let (text, is_lasting) = match &status.risk {
                Some(DataRisk::SnapshotsFail { node: at, reason }) if *at == node => {
                    (format!("{only}, where its snapshots fail: {reason}"), true)
                }
                _ if !only_there.contains(&agent) => {
                    status.conflicts.iter().find(|it| is_only_side(it))?;
                    (format!("A conflicting version of {agent} is only on {computer}"), false)
                }
                _ if is_absent => {
                    (format!("{computer} is away, and may have the newest data of {agent}"), true)
                }
                Some(DataRisk::NoSecondCopy { refusal: Some((other, reason)), .. }) => {
                    (format!("{only}; {} refuses a copy: {reason}", name_of(*other, nodes)), true)
                }
                Some(_) | None => (only, false),
            };
            Some(DataAtStake { agent, text, is_lasting })
        };
        self.data_statuses().filter_map(at_stake).collect()
    }
}

fn at_risk(name: &Name, risk: &DataRisk, nodes: &[NodeView]) -> ProblemView {
    match risk {
        DataRisk::SnapshotsFail { node, reason } => {
            let node = name_of(*node, nodes);
            let text = format!("Snapshots of {name} fail on {node}: {reason}");
            problem(ProblemKind::SnapshotFailing, name, text)
                .detail(format!("Its latest changes are only on {node}, so it cannot move."))
                .remedy(Remedy::view_snapshots(name))
        }
        DataRisk::NoSecondCopy { node, refusal } => {
            let text = format!("The newest data of {name} is only on {}", name_of(*node, nodes));
            let problem = problem(ProblemKind::DataUnprotected, name, text);
            match refusal {
                _ if nodes.len() == 1 => problem
                    .quiet()
                    .detail("A second computer would keep a copy.")
                    .remedy(Remedy::connect_computer()),
                Some((other, reason)) => problem
                    .detail(format!("{} refuses a copy: {reason}", name_of(*other, nodes)))
                    .remedy(Remedy::view_snapshots(name)),
                None => problem
                    .detail("No other computer has a current snapshot. Start one that may run it.")
                    .remedy(Remedy::view_placement(name)),
            }
        }
        DataRisk::Killed { node } => {
            let text =
                format!("{name} was killed at its stop timeout on {}", name_of(*node, nodes));
            problem(ProblemKind::KilledAtStop, name, text)
                .detail(
                    "Its files may be half written. Check them, or restore an earlier snapshot, and \
                     raise its stop timeout.",
                )
                .remedy(Remedy::view_snapshots(name))
        }
    }
}

/// Returns one problem for all conflicts of an agent: a notice if all are minor.
fn conflict(name: &Name, conflicts: &[DataConflict], nodes: &[NodeView]) -> Option<ProblemView> {
    let worst = conflicts.iter().max_by_key(|it| (!it.is_minor, it.snapshot.taken))?;
    let node = name_of(worst.snapshot.node, nodes);
    let problem = if worst.is_minor {
        let text = format!("{name} continued without its last seconds on {node}");
        problem(ProblemKind::DataConflict, name, text).quiet()
    } else {
        let text = format!("Conflict: {name} continued without changes made on {node}");
        problem(ProblemKind::DataConflict, name, text)
    };
    Some(
        problem
            .detail("That version is kept until you use or discard it.")
            .remedy(Remedy::view_conflicts(name)),
    )
}

fn problem(kind: ProblemKind, name: &Name, text: String) -> ProblemView {
    ProblemView::new(kind, Subject::Agent(name.clone()), text)
}

fn name_of(node: NodeId, nodes: &[NodeView]) -> String {
    nodes.iter().find(|it| it.id == node).map_or_else(|| node.short(), |it| it.name.clone())
}
