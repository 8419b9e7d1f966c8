//! Errors of the ledger.

use covey_types::{
    account::Account,
    credits::Credits,
    ids::{Name, NodeId},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Error of a ledger command. Every node computes the same error, and the state is unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum LedgerError {
    /// The amount is zero.
    #[error("the minimum amount is one credit")]
    ZeroAmount,
    /// The balance is too low: add credits, or request less.
    #[error("the balance of {account} is {balance} credits, and {amount} are needed")]
    Insufficient { account: Account, balance: Credits, amount: Credits },
    /// The total of issued credits would exceed its maximum.
    #[error("{issued} credits are issued, and the limit is {max}")]
    IssueFull {
        /// Credits issued so far.
        issued: Credits,
        /// Maximum total.
        max: Credits,
    },
    /// The account does not accept direct payments.
    #[error("the account {account} accepts no direct payments")]
    NotPayable { account: Account },
    /// Payer and recipient are equal.
    #[error("payer and recipient are both {account}")]
    SameAccount { account: Account },
    /// The request comes from an outdated instance of the agent; a newer one has used the account.
    #[error("the request is from an earlier instance of {agent}")]
    StaleInstance { agent: Name },
    /// The instance runs on another node.
    #[error("the agent {agent} runs on another computer")]
    WrongNode { agent: Name, node: NodeId },
    /// The hold was captured, released or expired, or never existed.
    #[error("there is no hold {hold}")]
    UnknownHold { hold: u64 },
    /// Only the beneficiary may capture or release a hold.
    #[error("hold {hold} is not for {account}")]
    NotBeneficiary { hold: u64, account: Account },
    /// The hold belongs to an auction, which releases it.
    #[error("hold {hold} belongs to auction {auction}, which releases it at its end")]
    AuctionHold { hold: u64, auction: u64 },
    /// The hold belongs to a task, which pays or releases it.
    #[error("hold {hold} belongs to task {task}, which pays or releases it at its end")]
    TaskHold { hold: u64, task: u64 },
    /// The amount exceeds the hold.
    #[error("hold {hold} has {held} credits, and {amount} are requested")]
    ExceedsHold {
        hold: u64,
        /// Credits on hold.
        held: Credits,
        amount: Credits,
    },
    /// The hold has expired, and returns to the payer.
    #[error("hold {hold} has expired")]
    HoldExpired { hold: u64 },
    /// The hold has not expired: retry after `retry_ms`.
    #[error("hold {hold} expires in {retry_ms} ms")]
    TooEarly {
        hold: u64,
        /// Remaining time in milliseconds.
        retry_ms: u64,
    },
    /// The duration of the hold is out of range.
    #[error("a hold lasts {min_ms} to {max_ms} ms")]
    Duration {
        /// Minimum duration in milliseconds.
        min_ms: u64,
        /// Maximum duration in milliseconds.
        max_ms: u64,
    },
    /// The limit of accounts or holds is reached. Emptied accounts and ended holds free capacity.
    #[error("the limit of {capacity} entries is reached")]
    Full {
        /// Maximum number.
        capacity: usize,
    },
    /// The interval of an allowance is out of range.
    #[error("the interval of an allowance is from a minute to 31 days")]
    Interval,
}
