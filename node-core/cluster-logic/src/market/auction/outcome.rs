//! Outcomes of auctions.

use covey_types::{account::Account, credits::Credits};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Outcome of an auction.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AuctionOutcome {
    /// Sale of the lot; `None` without a winner.
    pub sale: Option<Sale>,
    /// Payments and refunds at the end, in order.
    pub payments: Vec<AuctionPayment>,
}

/// Sale of a lot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Sale {
    pub winner: Account,
    pub bid: Credits,
    /// Amount to pay. In a second-price auction, it can be less than the bid.
    pub price: Credits,
}

/// Payment or refund at the end of an auction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AuctionPayment {
    pub from: Account,
    pub to: Account,
    pub amount: Credits,
    pub reason: PaymentReason,
}

/// Reason of a payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum PaymentReason {
    /// Price of the lot.
    Payment,
    /// Release of a hold.
    Refund,
    /// Penalty for an unrevealed sealed bid.
    Forfeit,
}
