//! Assertions of a request that the cluster state cannot verify.
//!
//! The cluster state does not know where an agent runs, who started it, or which member is the
//! *steward* of a key: the live member that rendezvous hashing selects to act for that key. This
//! module extracts what a proposal asserts about these facts. The Raft leader checks the assertions
//! against the data of its own node before it appends the proposal.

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
    /// `agent` was started by the user of the node `owner`.
    Owned { agent: Name, owner: NodeId },
}

impl Proposal {
    /// Returns `(agent, node)` pairs for which the leader must verify that the agent runs on the
    /// node.
    ///
    /// The proposing node `actor` may act or pay only for agents that it runs itself. Likewise,
    /// only the node that runs an agent may be paid for that agent's work.
    #[must_use]
    pub fn hosts(&self, actor: NodeId) -> BTreeSet<(Name, NodeId)> {
        let mut hosts = BTreeSet::new();

        match self {
            Self::Sessions(sessions::SessionCommand::Answer { agent, .. }) => {
                hosts.insert((agent.clone(), actor));
            }
            // A participant's own node may report its responses without a signature. So `actor`
            // must not be able to pass itself off as that node when it starts a session.
            Self::Sessions(sessions::SessionCommand::Start(plan)) => {
                for (agent, instance) in &plan.participants {
                    if let Some(instance) = instance
                        && instance.node == actor
                    {
                        hosts.insert((agent.clone(), actor));
                    }
                }
            }
            Self::Market(command) => {
                // A command lists its parties only through a mutable borrow.
                let mut command = command.clone();
                for party in command.parties_mut() {
                    match party {
                        Party::Agent { name, .. } => {
                            hosts.insert((name.clone(), actor));
                        }
                        Party::Owner => {}
                    }
                }
            }
            Self::Tasks(tasks::TaskCommand::Submit(tasks)) => {
                for task in tasks {
                    if let Some(pay) = &task.pay
                        && let Some((payer, _)) = &pay.by
                    {
                        hosts.insert((payer.clone(), actor));
                    }
                }
            }
            Self::Tasks(tasks::TaskCommand::Assign { choices, .. }) => {
                for choice in choices {
                    if let Some(price) = choice.price {
                        hosts.insert((choice.agent.clone(), price.to));
                    }
                }
            }
            Self::Questions(questions::QuestionCommand::Ask(plan)) => {
                if let Some(agent) = &plan.agent {
                    hosts.insert((agent.clone(), actor));
                }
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
            | Self::ResetRate(_) => {}
        }

        hosts
    }

    /// Returns the assertion about an agent that the request relies on.
    #[must_use]
    pub fn assertion(&self) -> Option<Assertion> {
        let Self::Market(command) = self else { return None };

        match command {
            market::MarketCommand::Close { agent, owner } => {
                Some(Assertion::Owned { agent: agent.clone(), owner: *owner })
            }
            market::MarketCommand::Ledger(_)
            | market::MarketCommand::Auction(_)
            | market::MarketCommand::Reservation(_)
            | market::MarketCommand::Allowance(_) => None,
        }
    }

    /// Returns the keys that `actor` must be the steward of in order to make this proposal. For
    /// example, only the steward of a queue may assign the queue's tasks.
    #[must_use]
    pub fn steward_keys(&self, actor: NodeId, state: &ClusterState) -> BTreeSet<String> {
        match self {
            Self::Sessions(sessions::SessionCommand::RecordResponses { session, .. }) => {
                [Session::steward_key(*session)].into()
            }
            Self::Tasks(tasks::TaskCommand::Assign { choices, .. }) => {
                queue_keys(choices.iter().filter_map(|choice| open_task(state, choice.task)))
            }
            Self::Tasks(tasks::TaskCommand::Settle(settlements)) => {
                // A node reports the ends of its own jobs itself, without being their steward.
                let node = Name::from_node_id(actor);
                let other_tasks = settlements
                    .iter()
                    .filter_map(|settlement| open_task(state, settlement.task))
                    .filter(|task| !(task.spec.queue.is_job() && task.is_assigned_to(&node)));
                queue_keys(other_tasks)
            }
            Self::Market(market::MarketCommand::Reservation(command)) => {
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
            | Self::Market(_)
            | Self::Coordination(_)
            | Self::Settings(_)
            | Self::Quota(_)
            | Self::Names(_)
            | Self::ResetRate(_) => BTreeSet::new(),
        }
    }
}

/// Returns a task unless it has ended. A report on an ended task has no effect, so any member may
/// make it.
fn open_task(state: &ClusterState, id: u64) -> Option<&Task> {
    state.tasks().get(id).filter(|task| !task.is_over())
}

/// Returns the steward keys of the queues to which `tasks` belong.
fn queue_keys<'a>(tasks: impl Iterator<Item = &'a Task>) -> BTreeSet<String> {
    let queues: BTreeSet<_> = tasks.map(|task| &task.spec.queue).collect();
    queues.into_iter().map(|queue| format!("tasks/{queue}")).collect()
}
