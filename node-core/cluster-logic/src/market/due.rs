//! Proposals that are due at a deadline.
//!
//! The market has no timers, so a deadline takes effect only through an entry in the log. This file
//! lists the commands that are due, each with a key. The key selects the *steward*: the one live
//! member that proposes the command.

use crate::market::{MarketCommand, MarketState, allowance::AllowanceCommand, auction, ledger};

/// Due proposals, and the time of the next one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DueProposals {
    /// Proposals, each with the key that selects its steward.
    pub proposals: Vec<(String, MarketCommand)>,
    /// Raft clock of the next deadline, in nanoseconds.
    pub next: Option<u64>,
}

impl MarketState {
    /// Returns the proposals that are due at the Raft time `clock`. Each ends an auction's phase,
    /// releases an expired hold, or pays an allowance.
    #[must_use]
    pub fn due(&self, clock: u64) -> DueProposals {
        let mut proposals: Vec<(String, MarketCommand)> = Vec::new();

        let (auctions, next_auction) = expired_numbers(self.auctions().schedule(), clock);
        for number in auctions {
            let Some(auction) = self.auctions().get(number) else {
                continue;
            };
            let command =
                auction::AuctionCommand::Proceed { auction: number, phase: auction.phase };
            proposals.push((format!("auction/{number}"), command.into()));
        }

        let (holds, next_hold) = expired_numbers(self.ledger().schedule(), clock);
        for number in holds {
            let command = ledger::LedgerCommand::Expire { hold: number };
            proposals.push((format!("hold/{number}"), command.into()));
        }

        let mut next_allowance: Option<u64> = None;
        for (due, account) in self.allowances().schedule() {
            if due <= clock {
                let command = AllowanceCommand::Pay { to: account.clone() };
                proposals.push((format!("allowance/{account}"), command.into()));
            } else if next_allowance.is_none_or(|earliest| due < earliest) {
                next_allowance = Some(due);
            }
        }

        let next = [next_auction, next_hold, next_allowance].into_iter().flatten().min();
        DueProposals { proposals, next }
    }
}

/// Returns the numbers of the auctions or holds that are due at `clock`, and the next deadline.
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
