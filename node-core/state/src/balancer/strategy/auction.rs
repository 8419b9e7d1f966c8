//! Lowest ask.
//!
//! A reverse auction over standing, sealed asks, at the second price (Vickrey, *Counterspeculation,
//! Auctions, and Competitive Sealed Tenders*, Journal of Finance 1961, section II): the agent with
//! the lowest ask gets the task, at the price of the next ask, so a node gains nothing by asking
//! for more than its cost. Nodes bid, so the next ask is the lowest of another node. The maximum
//! price of the task acts as a further bidder: it is the price if no other node asks for less, and
//! excludes higher asks.

use covey_types::{credits::Cost, ids::NodeId};

use super::{
    super::ranked::RankedSlots, Award, CandidateState, Credits, PoolSlot, RandomSource,
    TaskStrategy,
};

pub(super) const ABOUT: &str = "Picks the lowest ask for the expected duration, and pays the \
                                second-lowest.";

#[derive(Debug, Default)]
pub(super) struct Chooser {
    /// Agents with a measured speed, by ask.
    asks: RankedSlots<(Cost, u64)>,
    /// Agents without a measured speed, by tasks in flight, then by the node's price per second:
    /// each gets one task before any other agent, and no second one until that task ends.
    untried: RankedSlots<(u32, u32, u64)>,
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
        if let Some(asks) = worker.task_price() {
            self.untried.remove(slot);
            self.asks.set(slot, (asks, turn));
        } else {
            self.asks.remove(slot);
            self.untried.set(slot, (worker.in_flight, bid.ask.get(), turn));
        }
    }

    fn withdraw(&mut self, slot: PoolSlot) {
        self.asks.remove(slot);
        self.untried.remove(slot);
    }

    fn choose(&mut self, _random: &mut RandomSource) -> Option<PoolSlot> {
        let lowest = self.asks.first().map(|(_, slot)| slot);
        self.idle().or(lowest).or_else(|| self.untried.first().map(|(_, slot)| slot))
    }

    fn award(&mut self, most: Credits) -> Award {
        if let Some(slot) = self.idle() {
            return Award::Won { slot, price: self.next(slot).min(most) };
        }
        let Some(((asks, _), slot)) = self.asks.first() else { return Award::Nobody };
        let least = asks.rounded_up();
        if least > most {
            return Award::TooDear { least };
        }
        Award::Won { slot, price: self.next(slot).min(most) }
    }
}

impl Chooser {
    /// Returns an idle agent without a measured speed.
    fn idle(&self) -> Option<PoolSlot> {
        self.untried.first().filter(|((has, ..), _)| *has == 0).map(|(_, slot)| slot)
    }

    /// Returns the lowest measured ask of a node other than that of `winner`.
    fn next(&self, winner: PoolSlot) -> Credits {
        let node = self.node(winner);
        let others = self.asks.iter().find(|(_, slot)| self.node(*slot) != node);
        others.map_or(Credits::MAX, |((asks, _), _)| asks.rounded_up())
    }

    fn node(&self, slot: PoolSlot) -> Option<NodeId> {
        self.nodes.get(slot.0).copied().flatten()
    }
}
