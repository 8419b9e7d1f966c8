//! Proposals that are due at a deadline.

use crate::market::{Economics, EconomicsCommand, allowance::AllowanceCommand, auction, ledger};

/// Due proposals, and the time of the next one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DueProposals {
    /// Proposals, each with the key that selects its steward.
    pub proposals: Vec<(String, EconomicsCommand)>,
    /// Raft clock of the next deadline, in nanoseconds.
    pub next: Option<u64>,
}

impl Economics {
    /// Returns the proposals that end the auction phases and holds whose deadline has passed at
    /// `clock`, and that pay the due allowances.
    #[must_use]
    pub fn due(&self, clock: u64) -> DueProposals {
        let (auctions, next_auction) = expired_numbers(self.auctions().schedule(), clock);
        let (holds, next_hold) = expired_numbers(self.ledger().schedule(), clock);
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
        let mut proposals: Vec<(String, EconomicsCommand)> = commands.collect();
        let mut next = next_auction.into_iter().chain(next_hold).min();
        for (at, account) in self.allowances().schedule() {
            if at > clock {
                next = Some(next.map_or(at, |next| next.min(at)));
            } else {
                let command = AllowanceCommand::Pay { to: account.clone() };
                proposals.push((format!("allowance/{account}"), command.into()));
            }
        }
        DueProposals { proposals, next }
    }
}

/// Returns the numbers whose deadline has passed at `clock`, and the next deadline.
///
/// `schedule` yields pairs of deadline and number, earliest first, and is read only up to the first
/// deadline after `clock`.
pub(super) fn expired_numbers(
    schedule: impl Iterator<Item = (u64, u64)>,
    clock: u64,
) -> (Vec<u64>, Option<u64>) {
    let mut numbers = Vec::new();
    for (deadline, number) in schedule {
        if deadline > clock {
            return (numbers, Some(deadline));
        }
        numbers.push(number);
    }
    (numbers, None)
}
