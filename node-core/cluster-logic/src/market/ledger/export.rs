//! Export of postings as CSV.

use covey_types::{account::Account, credits::Credits, ids::NodeId, time::Wall};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::market::ledger::{Posting, PostingReason};

/// Posting, for display and export.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct PostingView {
    /// Number of the posting, from 1, without gaps.
    pub posting: u64,
    /// Wall-clock time of the proposing node, in milliseconds since 1970.
    pub at: Wall,
    /// Number of the proposal in the log.
    pub proposal: u64,
    /// Proposing node.
    pub by: NodeId,
    pub reason: PostingReason,
    pub auction: Option<u64>,
    pub task: Option<u64>,
    /// Payer.
    pub debit: Account,
    /// Recipient.
    pub credit: Account,
    /// Amount in credits.
    pub amount: Credits,
}

impl From<&Posting> for PostingView {
    fn from(posting: &Posting) -> Self {
        Self {
            posting: posting.number,
            at: posting.at,
            proposal: posting.proposal,
            by: posting.by,
            reason: posting.reason,
            auction: posting.within.auction,
            task: posting.within.task,
            debit: posting.debit.clone(),
            credit: posting.credit.clone(),
            amount: posting.amount,
        }
    }
}

/// Formats postings as CSV (RFC 4180) with a header line. No field needs quotes.
#[must_use]
pub fn csv(postings: &[PostingView]) -> String {
    let mut text =
        "posting,at_ms,proposal,by,reason,hold,auction,task,debit,credit,amount\r\n".to_owned();

    for posting in postings {
        let fields = [
            posting.posting.to_string(),
            posting.at.0.to_string(),
            posting.proposal.to_string(),
            posting.by.to_string(),
            posting.reason.as_str().to_owned(),
            or_empty(posting.reason.hold()),
            or_empty(posting.auction),
            or_empty(posting.task),
            posting.debit.to_string(),
            posting.credit.to_string(),
            posting.amount.to_string(),
        ];
        text.push_str(&fields.join(","));
        text.push_str("\r\n");
    }

    text
}

/// Formats an optional number as a field, which is empty for `None`.
fn or_empty(number: Option<u64>) -> String {
    number.map(|number| number.to_string()).unwrap_or_default()
}
