//! Proposals that are due at a deadline.

use crate::economics::{Economics, EconomicsCommand, auction, ledger};

/// Due proposals, and the time of the next one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DueProposals {
    /// Proposals, each with the key that selects its steward.
    pub acts: Vec<(String, EconomicsCommand)>,
    /// Raft clock of the next deadline, in nanoseconds.
    pub next: Option<u64>,
}

impl Economics {
    /// Returns the phases of auctions and the holds that have ended at `clock`. The search stops at
    /// the first later deadline.
    #[must_use]
    pub fn due(&self, clock: u64) -> DueProposals {
        let (auctions, next_auction) = ended(self.auctions().schedule(), clock);
        let (holds, next_hold) = ended(self.ledger().schedule(), clock);
        let proceed = |number: u64| {
            let phase = self.auctions().get(number)?.phase;
            let command = auction::AuctionCommand::Proceed { auction: number, phase };
            Some((format!("auction/{number}"), command.into()))
        };
        let expire = |number: u64| {
            let command = ledger::LedgerCommand::Expire { hold: number };
            (format!("hold/{number}"), command.into())
        };
        let commands =
            auctions.into_iter().filter_map(proceed).chain(holds.into_iter().map(expire));
        let next = next_auction.into_iter().chain(next_hold).min();
        DueProposals { acts: commands.collect(), next }
    }
}

/// Returns the numbers whose deadline has passed at `clock`, and the next deadline. The search in
/// `schedule`, deadlines with their numbers from the earliest on, stops there.
pub(super) fn ended(
    schedule: impl Iterator<Item = (u64, u64)>,
    clock: u64,
) -> (Vec<u64>, Option<u64>) {
    let mut numbers = Vec::new();
    for (at, number) in schedule {
        if at > clock {
            return (numbers, Some(at));
        }
        numbers.push(number);
    }
    (numbers, None)
}
