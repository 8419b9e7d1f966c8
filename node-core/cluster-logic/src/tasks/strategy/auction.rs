//! Strategy that selects the cheapest agent.
//!
//! Each node names a price per second of work. Together with an agent's speed and backlog, that
//! gives the agent's price for one more task, its *ask*. The lowest ask wins, but is paid the
//! second-lowest, so a node gains nothing by asking for more than its cost (Vickrey,
//! *Counterspeculation, Auctions, and Competitive Sealed Tenders*, Journal of Finance 1961, section
//! II).
//!
//! Agents on the same node don't compete, so the second-lowest ask must come from another node. The
//! payment never exceeds the task's maximum price. For example, with asks of 3 and 5, the first
//! agent wins and is paid 5, or 4 if that is the maximum. With a maximum of 2, nobody wins.

use covey_types::{credits::Cost, ids::NodeId};

use super::{
    super::ranked::RankedSlots, Award, CandidateState, Credits, PoolSlot, RandomSource,
    TaskStrategy,
};

pub(super) const ABOUT: &str = "Picks the lowest ask for the expected duration, and pays the \
                                second-lowest.";

#[derive(Debug, Default)]
pub(super) struct Chooser {
    /// Agents with a measured speed.
    asks: RankedSlots<AskRank>,
    /// Agents that have no ask yet, because their speed is unknown. To measure it, we give each of
    /// them one task ahead of all other agents.
    unmeasured: RankedSlots<UnmeasuredRank>,
    /// Node of each slot.
    nodes: Vec<Option<NodeId>>,
}

/// Rank of an agent with a measured speed. The fields are compared in order, and the lowest wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct AskRank {
    /// Price of one more task.
    task_price: Cost,
    /// When the agent was last chosen, so that equal agents take turns.
    turn: u64,
}

/// Rank of an agent whose price per task is unknown, because its speed has not been measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct UnmeasuredRank {
    in_flight: u32,
    price_per_second: u32,
    turn: u64,
}

impl TaskStrategy for Chooser {
    fn offer(&mut self, slot: PoolSlot, candidate: CandidateState<'_>) {
        let CandidateState { worker, turn, .. } = candidate;
        let Some(bid) = worker.bid else {
            // The agent's node accepts no work by auction.
            self.withdraw(slot);
            return;
        };

        if self.nodes.len() <= slot.0 {
            self.nodes.resize(slot.0 + 1, None);
        }
        if let Some(node) = self.nodes.get_mut(slot.0) {
            *node = Some(bid.node);
        }

        if let Some(task_price) = worker.task_price() {
            self.unmeasured.remove(slot);
            self.asks.set(slot, AskRank { task_price, turn });
        } else {
            let rank = UnmeasuredRank {
                in_flight: worker.in_flight,
                price_per_second: bid.ask.get(),
                turn,
            };
            self.asks.remove(slot);
            self.unmeasured.set(slot, rank);
        }
    }

    fn withdraw(&mut self, slot: PoolSlot) {
        self.asks.remove(slot);
        self.unmeasured.remove(slot);
    }

    fn choose(&mut self, _random: &mut RandomSource) -> Option<PoolSlot> {
        if let Some(slot) = self.idle_unmeasured_agent() {
            return Some(slot);
        }
        if let Some((_, cheapest)) = self.asks.first() {
            return Some(cheapest);
        }

        // An unpaid task needs no price, so it does not have to wait for a measurement.
        self.unmeasured.first().map(|(_, slot)| slot)
    }

    fn award(&mut self, max_price: Credits) -> Award {
        if let Some(slot) = self.idle_unmeasured_agent() {
            return Award::Won { slot, price: self.second_price(slot).min(max_price) };
        }

        let Some((lowest, slot)) = self.asks.first() else { return Award::NoBids };
        let lowest_price = lowest.task_price.rounded_up();
        if lowest_price > max_price {
            return Award::TooExpensive { lowest_ask: lowest_price };
        }

        Award::Won { slot, price: self.second_price(slot).min(max_price) }
    }
}

impl Chooser {
    /// Returns an idle agent without a measured speed.
    fn idle_unmeasured_agent(&self) -> Option<PoolSlot> {
        let (rank, slot) = self.unmeasured.first()?;
        if rank.in_flight == 0 { Some(slot) } else { None }
    }

    /// Returns the lowest measured ask of any node but the winner's; `Credits::MAX` if no other
    /// node bids.
    fn second_price(&self, winner: PoolSlot) -> Credits {
        let winning_node = self.node(winner);
        for (rank, slot) in self.asks.iter() {
            if self.node(slot) != winning_node {
                return rank.task_price.rounded_up();
            }
        }

        Credits::MAX
    }

    fn node(&self, slot: PoolSlot) -> Option<NodeId> {
        self.nodes.get(slot.0).copied().flatten()
    }
}
