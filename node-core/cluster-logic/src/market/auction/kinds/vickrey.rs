//! Second-price auction with sealed bids.
//!
//! The bidding is implemented in `sealed.rs`. This file adds only the pricing rule.

use covey_types::credits::Credits;
use serde::{Deserialize, Serialize};

use crate::market::auction::{
    AuctionKind,
    kinds::sealed::{self, Pricing, SealedBids},
};

pub(super) const KIND: AuctionKind = AuctionKind {
    name: "vickrey",
    summary: "Sealed bids stay secret until the reveal phase, and are then shown together. An \
              unrevealed bid costs a tenth of the highest bid. The winner pays the second-highest \
              bid, so the best bid is the true value of the lot.",
    rule: "The highest bidder wins and pays the second-highest bid, or the reserve without one; \
           of equal bids, the earliest wins.",
    options: sealed::OPTIONS,
    offers: sealed::OFFERS,
};

/// State of a second-price auction.
pub type Vickrey = SealedBids<SecondHighest>;

/// Pricing rule: the winner pays the second-highest bid, or the reserve without one. The best
/// strategy is to bid the true value of the lot (Vickrey, *Counterspeculation, Auctions, and
/// Competitive Sealed Tenders*, 1961).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(unnameable_types, reason = "it tells the kind apart, and nothing else")]
pub struct SecondHighest;

impl Pricing for SecondHighest {
    const KIND: &'static AuctionKind = &KIND;

    fn price(_bid: Credits, next: Option<Credits>, reserve: Credits) -> Credits {
        next.unwrap_or(reserve)
    }
}
