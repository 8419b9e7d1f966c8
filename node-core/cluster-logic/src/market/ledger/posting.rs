//! Postings of the ledger.

use covey_types::{account::Account, credits::Credits, ids::NodeId, time::Wall};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Record of credits moving from one account to another. As on a bank statement, the payer is
/// *debited* and the recipient is *credited*.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Posting {
    /// Number of the posting, from 1, without gaps.
    pub number: u64,
    /// Wall-clock time of the proposing node.
    pub at: Wall,
    /// Number of the proposal in the log.
    pub proposal: u64,
    /// Proposing node.
    pub by: NodeId,
    pub reason: PostingReason,
    /// Related auction or task.
    pub within: PostingContext,
    /// Payer.
    pub debit: Account,
    /// Recipient.
    pub credit: Account,
    pub amount: Credits,
}

/// Auction or task that a posting or hold belongs to; empty for a direct payment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PostingContext {
    pub auction: Option<u64>,
    pub task: Option<u64>,
}

/// Reason of a posting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum PostingReason {
    /// New credits were issued.
    Issued,
    /// Direct transfer.
    Transferred,
    /// Credits were put on hold, with the number of the hold.
    Held(u64),
    /// Credits were captured from a hold.
    Captured(u64),
    /// Credits were released from a hold.
    Released(u64),
    /// A deposit was forfeited, because its sealed bid was not revealed or could not be paid.
    Forfeited(u64),
}

impl PostingReason {
    /// Returns the name of the reason.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Issued => "issued",
            Self::Transferred => "transferred",
            Self::Held(_) => "held",
            Self::Captured(_) => "captured",
            Self::Released(_) => "released",
            Self::Forfeited(_) => "forfeited",
        }
    }

    /// Returns the number of the related hold.
    #[must_use]
    pub fn hold(self) -> Option<u64> {
        match self {
            Self::Issued | Self::Transferred => None,
            Self::Held(hold)
            | Self::Captured(hold)
            | Self::Released(hold)
            | Self::Forfeited(hold) => Some(hold),
        }
    }
}
