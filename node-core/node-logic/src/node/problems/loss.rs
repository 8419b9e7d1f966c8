//! Data that the agents of a lost member lack, in the words of its incident.

use std::collections::BTreeMap;

use covey_types::{
    agent::DataLoss,
    ids::{Name, NodeId},
};

use super::data::name_of;
use crate::{
    node::{Node, headline::list_or_count},
    supervision::Lineage,
};

/// Number of names that still fit into a notification.
const MAX_NAMED_CONFLICTS: usize = 10;

impl Node {
    /// Returns what an agent lacks because it continued without `lost`: an estimate while that
    /// member is away, and a verdict for ten minutes after its return.
    #[must_use]
    pub fn data_loss(&self, agent: &Name, lost: NodeId) -> Option<DataLoss> {
        let failover = Lineage::of(agent, self.local_view()).failover_from(lost)?;
        Some(failover.loss)
    }

    /// Returns `true` if `lost` has yet to give its verdict about an agent. A member that returns
    /// without its files never does.
    #[must_use]
    pub fn awaits_loss_verdict(&self, lost: NodeId) -> bool {
        self.data_losses(lost).any(|(_, loss)| !loss.is_final())
    }

    /// Describes what the agents of `lost` lack, with one sentence for each outcome, the worst first.
    #[must_use]
    pub fn loss_sentences(&self, lost: NodeId) -> Vec<String> {
        let losses: Vec<_> = self.data_losses(lost).collect();

        // Bounds that differ by seconds share a sentence, in which the largest is true for all.
        let is_short = |loss: &DataLoss| matches!(loss, DataLoss::AtMost { seconds: 0..=30 });
        let shared_bound = losses.iter().map(|(_, loss)| *loss).filter(is_short).max();

        let mut groups: BTreeMap<DataLoss, Vec<&str>> = BTreeMap::new();
        for (name, loss) in losses {
            let outcome = shared_bound.filter(|_| is_short(&loss)).unwrap_or(loss);
            groups.entry(outcome).or_default().push(name.as_str());
        }

        let computer = name_of(lost, &self.nodes());
        let mut sentences = Vec::new();
        for (loss, names) in groups {
            // A person has to look at each conflict, so these agents are named rather than counted.
            let has_conflict = matches!(
                loss,
                DataLoss::Conflict | DataLoss::SuccessorConflict | DataLoss::LastSeconds
            );
            let agents = match names.split_last() {
                Some((last, first))
                    if has_conflict && (2..=MAX_NAMED_CONFLICTS).contains(&names.len()) =>
                {
                    format!("{} and {last}", first.join(", "))
                }
                _ => list_or_count(&names, "agents"),
            };
            sentences.push(format!("{agents} {}.", loss.predicate(&computer)));
        }
        sentences
    }

    fn data_losses(&self, lost: NodeId) -> impl Iterator<Item = (&Name, DataLoss)> {
        self.data
            .names()
            .filter_map(move |name| Some((name, self.data_loss(name, lost)?)))
    }
}
