//! First-price auction with sealed bids.
//!
//! The bidding is implemented in `sealed.rs`. This file adds only the pricing rule.

use covey_types::credits::Credits;
use serde::{Deserialize, Serialize};

use crate::market::auction::{
    AuctionKind,
    kinds::sealed::{self, Pricing, SealedBids},
};

pub(super) const KIND: AuctionKind = AuctionKind {
    name: "first_price",
    summary: "Sealed bids stay secret until the reveal phase, and are then shown together. An \
              unrevealed bid costs a tenth of the highest bid.",
    rule: "The highest bidder wins and pays the bid; of equal bids, the earliest wins.",
    options: sealed::OPTIONS,
    offers: sealed::OFFERS,
};

/// State of a first-price auction.
pub type FirstPrice = SealedBids<Highest>;

/// Pricing rule: the winner pays the winning bid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(unnameable_types, reason = "it tells the kind apart, and nothing else")]
pub struct Highest;

impl Pricing for Highest {
    const KIND: &'static AuctionKind = &KIND;

    fn price(bid: Credits, _next: Option<Credits>, _reserve: Credits) -> Credits {
        bid
    }
}
