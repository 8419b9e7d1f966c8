//! Ledger commands and their responses.
//!
//! A *hold* works like a card pre-authorisation: it sets the payer's credits aside for a
//! *beneficiary*, who can then *capture* (collect) them or *release* them back to the payer.

use std::time::Duration;

use covey_types::{account::Account, credits::Credits};
use serde::{Deserialize, Serialize};

use crate::market::Party;

/// Ledger command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LedgerCommand {
    /// Issues new credits to an account; reserved for admins.
    Issue { to: Account, amount: Credits },
    /// Transfers credits to another account.
    Transfer { from: Party, to: Account, amount: Credits },
    /// Holds credits in favour of another account, which may capture them before the deadline.
    Hold {
        from: Party,
        to: Account,
        amount: Credits,
        /// Duration of the hold; afterwards uncaptured credits return to the payer.
        span: Duration,
    },
    /// Captures credits of a hold for its beneficiary, and releases the rest.
    Capture {
        hold: u64,
        /// Beneficiary.
        by: Party,
        /// Amount; `None` captures the full hold.
        amount: Option<Credits>,
    },
    /// Releases a hold on behalf of its beneficiary.
    Release {
        hold: u64,
        /// Beneficiary.
        by: Party,
    },
    /// Releases an expired hold. One selected member proposes this once the deadline has passed.
    Expire { hold: u64 },
}

/// Response to an applied command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LedgerResponse {
    /// Credits were posted.
    Posted {
        /// Number of the last posting.
        posting: u64,
    },
    /// Credits are on hold.
    Held {
        hold: u64,
        /// Deadline by the Raft clock, in nanoseconds.
        ends: u64,
    },
}
