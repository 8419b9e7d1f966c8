//! Payments by account and purpose.
//!
//! Payments for tasks and auctions pass through the escrow account in two postings: first a hold,
//! and later its capture. This report joins the two, so that it shows who really paid.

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

/// Running totals of one account for one purpose.
#[derive(Default)]
struct CostTotals {
    paid: Credits,
    received: Credits,
}

impl Ledger {
    /// Returns the payments since `since`, summed by account and purpose.
    ///
    /// The payer of held credits is the account that placed the hold. A payment is omitted if the
    /// posting that created its hold has been evicted, because the payer is then unknown.
    #[must_use]
    pub fn costs(&self, since: Wall) -> Vec<CostView> {
        let mut payer_by_hold: BTreeMap<u64, &Account> = BTreeMap::new();
        let mut totals: BTreeMap<(&Account, CostPurpose), CostTotals> = BTreeMap::new();

        for posting in &self.postings {
            let payer = match posting.reason {
                PostingReason::Held(hold) => {
                    // Holds from before `since` matter too, because they may be captured later.
                    payer_by_hold.insert(hold, &posting.debit);
                    continue;
                }
                PostingReason::Captured(hold) | PostingReason::Forfeited(hold) => {
                    let Some(&payer) = payer_by_hold.get(&hold) else {
                        continue;
                    };
                    payer
                }
                PostingReason::Transferred => &posting.debit,
                PostingReason::Issued | PostingReason::Released(_) => continue,
            };
            if posting.at < since {
                continue;
            }

            let purpose = CostPurpose::from_context(&posting.within);
            let payer_totals = totals.entry((payer, purpose)).or_default();
            payer_totals.paid = saturating_add(payer_totals.paid, posting.amount);
            let recipient_totals = totals.entry((&posting.credit, purpose)).or_default();
            recipient_totals.received = saturating_add(recipient_totals.received, posting.amount);
        }

        let mut views = Vec::new();
        for ((account, purpose), CostTotals { paid, received }) in totals {
            views.push(CostView { account: account.clone(), purpose, paid, received });
        }
        views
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
