//! Auctions for display, with a representation for each style of bidding.
//!
//! The command line and the panel show these types. The replicated state counts nanoseconds of the
//! Raft clock, which mean nothing to a client, so the views carry durations in milliseconds.

use covey_types::{account::Account, credits::Credits, ids::NodeId, time::Wall};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::market::{
    auction::{
        Auction, AuctionKind, AuctionOptionSpec, AuctionOutcome, AuctionPhase,
        AuctionQualification, AuctionTally, AuctionUnit, KINDS,
    },
    reservation::ReservationTerms,
};

/// Auction, for display.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AuctionView {
    pub auction: u64,
    pub kind: String,
    pub lot: String,
    pub seller: Account,
    /// Node that proposed the auction.
    pub by: NodeId,
    pub phase: AuctionPhase,
    /// Wall-clock time of the proposing node at the opening, in milliseconds since 1970.
    pub at: Wall,
    /// Time since the opening, or the total duration of a closed auction, in milliseconds.
    pub elapsed_ms: u64,
    /// Time until the deadline of the phase, in milliseconds; `None` for a closed auction.
    pub remaining_ms: Option<u64>,
    /// Minimum bid or price; `None` for sealed bids and closed auctions.
    pub min_bid: Option<Credits>,
    /// Leading bidder, if this kind of auction discloses one.
    pub leader: Option<Account>,
    pub bids: u64,
    /// Eligible bidders.
    pub qualification: AuctionQualification,
    /// `true` if nodes ask their eligible agents for bids.
    pub solicits: bool,
    /// Each node's report on the agents that it has asked for bids.
    pub solicitations: Vec<AuctionTally>,
    /// Sentence that states who wins, and at which price.
    pub rule: String,
    /// The individual bids; omitted when auctions are listed.
    pub bidding: Option<AuctionBidsView>,
    /// Outcome of a closed auction. Its `payments` are omitted when auctions are listed.
    pub outcome: Option<AuctionOutcome>,
    /// Reason of the cancellation.
    pub reason: Option<String>,
    /// The reserved time that is on sale, if this auction is for a reservation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub reservation: Option<ReservationTerms>,
}

/// Bids of an auction, for display.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind")]
pub enum AuctionBidsView {
    /// Ascending open bids.
    Ascending {
        /// Minimum price of the lot.
        reserve: Credits,
        /// Minimum increase over the last bid.
        increment: Credits,
        /// Price for an immediate purchase.
        buy_now: Option<Credits>,
        /// Number of times that a late bid has extended the deadline.
        extended: u64,
        /// Most recent bids, newest first.
        rows: Vec<BidRow>,
    },
    /// Descending price.
    Descending {
        start: Credits,
        /// Minimum price.
        floor: Credits,
        /// Price decrease per interval.
        step: Credits,
        /// Interval in milliseconds.
        interval_ms: u64,
        /// Duration of the auction, in milliseconds.
        duration_ms: u64,
        /// Current price, or the price at the sale.
        price: Credits,
        /// Time until the next decrease, in milliseconds; `None` at the minimum price.
        next_step_ms: Option<u64>,
        winning_bid: Option<BidRow>,
    },
    /// Sealed bids.
    Sealed {
        /// Minimum price of the lot.
        reserve: Credits,
        /// Duration of the reveal phase, in milliseconds.
        reveal_ms: u64,
        /// Bids in the order of commitments.
        rows: Vec<BidRow>,
    },
}

/// Bid, for display.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct BidRow {
    /// Position in the order of bids, from 1.
    pub position: u64,
    pub bidder: Account,
    /// Amount; `None` until the end of the reveal phase.
    pub amount: Option<Credits>,
    /// Time between the opening and the bid, in milliseconds.
    pub after_ms: u64,
    pub state: BidState,
}

/// State of a bid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum BidState {
    /// Leading.
    Leads,
    /// Outbid by another bidder.
    Outbid,
    /// Winning bid.
    Won,
    /// Sealed.
    Sealed,
    /// Revealed; the amount is published at the end of the phase.
    Revealed,
    /// Revealed, and below the reserve.
    BelowReserve,
    /// Deposit forfeited without a valid reveal.
    Forfeited,
    /// Released when the auction was cancelled.
    Returned,
}

/// Auction kind, for a form.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AuctionKindView {
    pub name: String,
    pub description: String,
    /// Sentence that states who wins, and at which price.
    pub rule: String,
    pub options: Vec<AuctionOptionView>,
    /// Names of the supported offer types.
    pub offers: Vec<String>,
}

/// Option of an auction kind, for a form.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AuctionOptionView {
    pub name: String,
    pub unit: AuctionUnit,
    /// Default value; `None` if the option is required.
    pub default: Option<u64>,
    /// Minimum.
    pub min: u64,
    /// Maximum.
    pub max: u64,
    pub description: String,
}

impl AuctionKindView {
    /// Returns all kinds.
    #[must_use]
    pub fn all() -> Vec<Self> {
        KINDS.iter().map(Self::from).collect()
    }
}

impl From<&AuctionKind> for AuctionKindView {
    fn from(kind: &AuctionKind) -> Self {
        Self {
            name: kind.name.to_owned(),
            description: kind.summary.to_owned(),
            rule: kind.rule.to_owned(),
            options: kind.options.iter().map(AuctionOptionView::from).collect(),
            offers: kind.offers.iter().map(|offer| (*offer).to_owned()).collect(),
        }
    }
}

impl From<&AuctionOptionSpec> for AuctionOptionView {
    fn from(option: &AuctionOptionSpec) -> Self {
        let AuctionOptionSpec { name, unit, default, min, max, doc } = *option;
        Self { name: name.to_owned(), unit, default, min, max, description: doc.to_owned() }
    }
}

impl Auction {
    /// Returns the auction for display at `clock`. Bids and payments are included only
    /// `with_details`.
    #[must_use]
    pub fn view(&self, auction: u64, clock: u64, with_details: bool) -> AuctionView {
        let rules = self.rules.mechanism();
        let is_closed = self.phase.is_over();
        let end = if is_closed { self.ended } else { clock };
        let remaining_ms = self.due().saturating_sub(clock) / 1_000_000;

        let mut outcome = self.outcome.clone();
        if !with_details && let Some(outcome) = &mut outcome {
            outcome.payments.clear();
        }

        AuctionView {
            auction,
            kind: rules.kind().name.to_owned(),
            lot: self.lot.clone(),
            seller: self.seller.clone(),
            by: self.by,
            phase: self.phase,
            at: self.at,
            elapsed_ms: end.saturating_sub(self.opened) / 1_000_000,
            remaining_ms: if is_closed { None } else { Some(remaining_ms) },
            min_bid: if is_closed { None } else { rules.current_price(clock) },
            leader: rules.leader().cloned(),
            bids: rules.bids(),
            qualification: self.qualification.clone(),
            solicits: self.solicits,
            solicitations: self.solicitations.clone(),
            rule: rules.kind().rule.to_owned(),
            bidding: if with_details { Some(rules.view(end)) } else { None },
            outcome,
            reason: self.reason.clone(),
            reservation: self.reservation.clone(),
        }
    }
}
