//! Payments by account and purpose.

use std::collections::BTreeMap;

use covey_types::{account::Account, credits::Credits, time::Wall};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::market::{
    Ledger,
    ledger::{PostingContext, PostingReason},
};

/// Credits that an account paid and received for one purpose.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct CostView {
    pub account: Account,
    pub purpose: CostPurpose,
    pub paid: Credits,
    pub received: Credits,
}

/// Purpose of a payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind")]
pub enum CostPurpose {
    /// Work of tasks.
    Task,
    /// Lots of auctions, and forfeited deposits.
    Auction,
    /// Direct payment.
    Transfer,
}

impl Ledger {
    /// Returns the payments since `since`, summed by account and purpose.
    ///
    /// The payer of held credits is the account that placed the hold. A payment is omitted if the
    /// posting of its hold is no longer kept.
    #[must_use]
    pub fn costs(&self, since: Wall) -> Vec<CostView> {
        let mut payers: BTreeMap<u64, &Account> = BTreeMap::new();
        // For each account and purpose: the credits paid, and the credits received.
        let mut sums: BTreeMap<(&Account, CostPurpose), (Credits, Credits)> = BTreeMap::new();
        for posting in &self.postings {
            let payer = match posting.reason {
                PostingReason::Held(hold) => {
                    payers.insert(hold, &posting.debit);
                    None
                }
                PostingReason::Captured(hold) | PostingReason::Forfeited(hold) => {
                    payers.get(&hold).copied()
                }
                PostingReason::Transferred => Some(&posting.debit),
                PostingReason::Issued | PostingReason::Released(_) => None,
            };
            let Some(payer) = payer.filter(|_| posting.at >= since) else { continue };
            let purpose = CostPurpose::from_context(&posting.within);
            let (paid, _) = sums.entry((payer, purpose)).or_default();
            *paid = saturating_add(*paid, posting.amount);
            let (_, received) = sums.entry((&posting.credit, purpose)).or_default();
            *received = saturating_add(*received, posting.amount);
        }
        let view = |((account, purpose), (paid, received)): ((&Account, _), _)| CostView {
            account: account.clone(),
            purpose,
            paid,
            received,
        };
        sums.into_iter().map(view).collect()
    }
}

impl CostPurpose {
    fn from_context(context: &PostingContext) -> Self {
        match context {
            PostingContext { task: Some(_), .. } => Self::Task,
            PostingContext { auction: Some(_), .. } => Self::Auction,
            PostingContext { .. } => Self::Transfer,
        }
    }
}

fn saturating_add(total: Credits, amount: Credits) -> Credits {
    total.checked_add(amount).unwrap_or(Credits::MAX)
}
