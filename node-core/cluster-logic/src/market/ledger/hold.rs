//! Holds: credits reserved in escrow.
//!
//! A hold moves credits from the payer to the escrow account, so that they cannot be spent twice.
//! When the hold ends, the credits are *captured* for the recipient, or *released* to the payer.

use covey_types::{account::Account, credits::Credits};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::PostingContext;

/// Credits in escrow, with their payer and the condition that ends the hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreditHold {
    /// Payer, who gets back uncaptured credits.
    pub from: Account,
    pub amount: Credits,
    pub end: CreditHoldEnd,
}

/// Condition that ends a hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CreditHoldEnd {
    /// Deadline by the Raft clock; `to` may capture credits before then.
    At {
        /// Raft clock in nanoseconds.
        clock: u64,
        /// Beneficiary.
        to: Account,
    },
    /// End of an auction.
    Auction(u64),
    /// End of a task.
    Task(u64),
}

/// Hold, for display.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct CreditHoldView {
    pub hold: u64,
    pub from: Account,
    /// Beneficiary; `None` for holds of auctions and tasks.
    pub to: Option<Account>,
    pub amount: Credits,
    /// Remaining time in milliseconds; `None` for holds of auctions and tasks.
    pub remaining_ms: Option<u64>,
    pub auction: Option<u64>,
    pub task: Option<u64>,
}

impl CreditHold {
    /// Returns `true` if `account` is the payer or the beneficiary.
    pub(in crate::market) fn involves(&self, account: &Account) -> bool {
        self.from == *account || matches!(&self.end, CreditHoldEnd::At { to, .. } if to == account)
    }

    /// Returns the hold for display at `clock`.
    #[must_use]
    pub fn view(&self, hold: u64, clock: u64) -> CreditHoldView {
        let (to, remaining_ms) = match &self.end {
            CreditHoldEnd::At { clock: deadline, to } => {
                (Some(to.clone()), Some(deadline.saturating_sub(clock) / 1_000_000))
            }
            CreditHoldEnd::Auction(_) | CreditHoldEnd::Task(_) => (None, None),
        };
        let PostingContext { auction, task } = self.context();

        CreditHoldView {
            hold,
            from: self.from.clone(),
            to,
            amount: self.amount,
            remaining_ms,
            auction,
            task,
        }
    }

    /// Returns the auction or task that the hold belongs to.
    pub(super) fn context(&self) -> PostingContext {
        let empty = PostingContext::default();
        match &self.end {
            CreditHoldEnd::At { .. } => empty,
            CreditHoldEnd::Auction(auction) => PostingContext { auction: Some(*auction), ..empty },
            CreditHoldEnd::Task(task) => PostingContext { task: Some(*task), ..empty },
        }
    }
}
