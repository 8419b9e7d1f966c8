//! Strategy that selects the agent with the lowest ask.
//!
//! This is a reverse auction over standing, sealed asks, at the second price (Vickrey,
//! *Counterspeculation, Auctions, and Competitive Sealed Tenders*, Journal of Finance 1961, section
//! II). The agent with the lowest ask gets the task, and is paid the next higher ask, so a node
//! gains nothing by asking for more than its cost.
//!
//! The bidders are nodes, so the next higher ask is the lowest one of another node. The maximum
//! price of the task acts as a further bidder: it is the price if no other node asks for less, and
//! it excludes higher asks.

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
    /// Agents without a measured speed. Each gets one task before any other agent, and no second
    /// task until the first has ended.
    unmeasured: RankedSlots<UnmeasuredRank>,
    /// Node of each slot.
    nodes: Vec<Option<NodeId>>,
}

/// Rank of an agent with a measured speed. The fields are compared in order, and the lowest wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct AskRank {
    /// Price of one more task.
    task_price: Cost,
    /// Number of the agent's last choice, so that equal agents take turns.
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
