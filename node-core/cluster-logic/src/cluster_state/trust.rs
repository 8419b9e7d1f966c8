//! Assertions of a request that the cluster state cannot verify. The Raft leader checks them
//! against the data of its own node.

use std::collections::BTreeSet;

use covey_types::ids::{Name, NodeId};

use super::{ClusterState, Proposal};
use crate::{
    market::{self, Party},
    questions,
    schedules::Schedules,
    sessions::{self, Session},
    tasks::{self, Task},
};

/// Assertion about an agent, verified against the specification of the agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Assertion {
    /// The user of the node started the agent.
    Owned { agent: Name, owner: NodeId },
}

impl Proposal {
    /// Returns the pairs of agent and node that the request asserts. An agent for which `actor`
    /// acts or pays must run on `actor`, and an agent whose node is to be paid must run on that
    /// node.
    #[must_use]
    pub fn hosts(&self, actor: NodeId) -> BTreeSet<(Name, NodeId)> {
        match self {
            Self::Sessions(sessions::SessionCommand::Answer { agent, .. }) => {
                [(agent.clone(), actor)].into()
            }
            // The node of a participant reports its responses without a signature.
            Self::Sessions(sessions::SessionCommand::Start(plan)) => plan
                .participants
                .iter()
                .filter(|(_, instance)| instance.as_ref().is_some_and(|at| at.node == actor))
                .map(|(agent, _)| (agent.clone(), actor))
                .collect(),
            Self::Economics(command) => {
                let mut command = command.clone();
                let agent = |party: &mut Party| match party {
                    Party::Agent { name, .. } => Some((name.clone(), actor)),
                    Party::Owner => None,
                };
                command.parties_mut().into_iter().filter_map(agent).collect()
            }
            Self::Tasks(tasks::TaskCommand::Submit(tasks)) => {
                let payers = tasks.iter().filter_map(|task| task.pay.as_ref()?.by.as_ref());
                payers.map(|(agent, _)| (agent.clone(), actor)).collect()
            }
            Self::Tasks(tasks::TaskCommand::Assign { choices, .. }) => {
                let payee = |choice: &tasks::TaskAssignment| {
                    choice.price.map(|price| (choice.agent.clone(), price.to))
                };
                choices.iter().filter_map(payee).collect()
            }
            Self::Questions(questions::QuestionCommand::Ask(plan)) => {
                plan.agent.iter().map(|agent| (agent.clone(), actor)).collect()
            }
            Self::Sessions(_)
            | Self::Tasks(_)
            | Self::Schedules(_)
            | Self::Questions(_)
            | Self::Workflows(_)
            | Self::Coordination(_)
            | Self::Settings(_)
            | Self::Quota(_)
            | Self::Names(_)
            | Self::ResetRate(_) => BTreeSet::new(),
        }
    }

    /// Returns the assertion about an agent that the request relies on.
    #[must_use]
    pub fn assertion(&self) -> Option<Assertion> {
        let Self::Economics(command) = self else { return None };
        match command {
            market::EconomicsCommand::Close { agent, owner } => {
                Some(Assertion::Owned { agent: agent.clone(), owner: *owner })
            }
            market::EconomicsCommand::Ledger(_)
            | market::EconomicsCommand::Auction(_)
            | market::EconomicsCommand::Reservation(_)
            | market::EconomicsCommand::Allowance(_) => None,
        }
    }

    /// Returns the steward keys of the work that `actor` reports: only the steward of each key may
    /// make the report. A node itself reports the ends of its jobs.
    #[must_use]
    pub fn steward_keys(&self, actor: NodeId, state: &ClusterState) -> BTreeSet<String> {
        // A report on a finished task has no effect.
        let open_task = |id| state.tasks().get(id).filter(|task| !task.is_over());
        let queue_keys = |tasks: &mut dyn Iterator<Item = u64>| {
            let queues: BTreeSet<_> =
                tasks.filter_map(|id| Some(&open_task(id)?.spec.queue)).collect();
            queues.into_iter().map(|queue| format!("tasks/{queue}")).collect()
        };
        match self {
            Self::Sessions(sessions::SessionCommand::RecordResponses { session, .. }) => {
                [Session::steward_key(*session)].into()
            }
            Self::Tasks(tasks::TaskCommand::Assign { choices, .. }) => {
                queue_keys(&mut choices.iter().map(|choice| choice.task))
            }
            Self::Tasks(tasks::TaskCommand::Settle(settlements)) => {
                let node = Name::from_node_id(actor);
                let is_own_job =
                    |task: &Task| task.spec.queue.is_job() && task.is_assigned_to(&node);
                let task_ids = settlements.iter().map(|end| end.task);
                queue_keys(&mut task_ids.filter(|id| !open_task(*id).is_some_and(is_own_job)))
            }
            Self::Economics(market::EconomicsCommand::Reservation(command)) => {
                command.steward_key().into_iter().collect()
            }
            Self::Schedules(command) if command.is_planned() => {
                [Schedules::STEWARD_KEY.to_owned()].into()
            }
            Self::Sessions(_)
            | Self::Tasks(_)
            | Self::Schedules(_)
            | Self::Questions(_)
            | Self::Workflows(_)
            | Self::Economics(_)
            | Self::Coordination(_)
            | Self::Settings(_)
            | Self::Quota(_)
            | Self::Names(_)
            | Self::ResetRate(_) => BTreeSet::new(),
        }
    }
}
