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
    /// Agents with a measured speed, ranked by the price of one more task, then by last choice.
    asks: RankedSlots<(Cost, u64)>,
    /// Agents without a measured speed, ranked by tasks in flight, then by the node's price per
    /// second, then by last choice. Each gets one task before any other agent, and no second one
    /// until that task ends.
    unmeasured: RankedSlots<(u32, u32, u64)>,
    /// Node of each slot.
    nodes: Vec<Option<NodeId>>,
}

impl TaskStrategy for Chooser {
    fn offer(&mut self, slot: PoolSlot, CandidateState { worker, turn, .. }: CandidateState<'_>) {
        let Some(bid) = worker.bid else { return self.withdraw(slot) };
        if self.nodes.len() <= slot.0 {
            self.nodes.resize(slot.0 + 1, None);
        }
        if let Some(node) = self.nodes.get_mut(slot.0) {
            *node = Some(bid.node);
        }
        if let Some(task_price) = worker.task_price() {
            self.unmeasured.remove(slot);
            self.asks.set(slot, (task_price, turn));
        } else {
            self.asks.remove(slot);
            self.unmeasured.set(slot, (worker.in_flight, bid.ask.get(), turn));
        }
    }

    fn withdraw(&mut self, slot: PoolSlot) {
        self.asks.remove(slot);
        self.unmeasured.remove(slot);
    }

    fn choose(&mut self, _random: &mut RandomSource) -> Option<PoolSlot> {
        let cheapest_slot = self.asks.first().map(|(_, slot)| slot);
        self.idle_unmeasured_agent().or(cheapest_slot).or_else(|| self.unmeasured.first().map(|(_, slot)| slot))
    }

    fn award(&mut self, max_price: Credits) -> Award {
        if let Some(slot) = self.idle_unmeasured_agent() {
            return Award::Won { slot, price: self.second_price(slot).min(max_price) };
        }
        let Some(((lowest_ask, _), slot)) = self.asks.first() else { return Award::NoBids };
        let lowest_price = lowest_ask.rounded_up();
        if lowest_price > max_price {
            return Award::TooExpensive { lowest_ask: lowest_price };
        }
        Award::Won { slot, price: self.second_price(slot).min(max_price) }
    }
}

impl Chooser {
    /// Returns an idle agent without a measured speed.
    fn idle_unmeasured_agent(&self) -> Option<PoolSlot> {
        self.unmeasured.first().filter(|((in_flight, ..), _)| *in_flight == 0).map(|(_, slot)| slot)
    }

    /// Returns the lowest measured ask of a node other than that of `winner`.
    fn second_price(&self, winner: PoolSlot) -> Credits {
        let node = self.node(winner);
        let runner_up = self.asks.iter().find(|(_, slot)| self.node(*slot) != node);
        runner_up.map_or(Credits::MAX, |((ask, _), _)| ask.rounded_up())
    }

    fn node(&self, slot: PoolSlot) -> Option<NodeId> {
        self.nodes.get(slot.0).copied().flatten()
    }
}
