//! Auction commands and their responses.
//!
//! A seller creates an auction for a *lot*, the thing on sale. Bidders send *offers*, whose type
//! depends on the kind of the auction. The state machine has no timers, so one member, the
//! *steward* of the auction, proposes the end of each phase at its deadline.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{account::Account, credits::Credits, ids::Name};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::market::{
    Party,
    auction::{AuctionError, AuctionPhase, AuctionQualification},
};

/// Auction command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AuctionCommand {
    /// Opens an auction.
    Create { seller: Party, terms: AuctionTerms },
    /// Submits offers, at most [`AuctionCommand::MAX_OFFERS`]; each succeeds or fails separately.
    Offer { auction: u64, offers: Vec<(Party, AuctionOffer)> },
    /// Ends `phase` at its deadline; proposed by the steward.
    Proceed {
        auction: u64,
        /// Phase to end.
        phase: AuctionPhase,
    },
    /// Ends the bidding before the deadline; reserved for the seller.
    Close { auction: u64, seller: Party },
    /// Cancels an auction without a sale, before sealed bids are revealed; reserved for the seller.
    Cancel { auction: u64, seller: Party, reason: String },
    /// Records the agents that the proposing node asked for bids, and those that timed out.
    Asked {
        auction: u64,
        /// Number of agents that were asked.
        asked: u32,
        /// Agents that timed out.
        silent: Vec<Name>,
    },
}

impl AuctionCommand {
    /// Maximum number of offers in a command. The limit keeps log entries small, and suffices
    /// because a node asks only a few dozen agents at a time.
    pub const MAX_OFFERS: usize = 128;

    /// Returns the number of the auction that the command changes; `None` for a new auction.
    pub(in crate::market) fn auction(&self) -> Option<u64> {
        match self {
            Self::Create { .. } => None,
            Self::Offer { auction, .. }
            | Self::Proceed { auction, .. }
            | Self::Close { auction, .. }
            | Self::Cancel { auction, .. }
            | Self::Asked { auction, .. } => Some(*auction),
        }
    }
}

/// Terms of an auction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuctionTerms {
    /// Name of the kind of auction, such as `english`.
    pub kind: String,
    /// Description of the thing on sale.
    pub lot: String,
    /// Duration of the bidding.
    pub duration: Duration,
    /// Options of the kind by name; missing options have their defaults.
    pub options: BTreeMap<String, u64>,
    /// Eligible bidders.
    pub qualification: AuctionQualification,
    /// `true` if every node asks its eligible agents for bids.
    pub solicits: bool,
}

/// Offer of a bidder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AuctionOffer {
    /// Open bid.
    Bid(Credits),
    /// Accepts the current price, up to this maximum.
    Accept(Credits),
    /// Hash of a sealed bid. It binds the bidder to an amount without disclosing it.
    Commit([u8; 32]),
    /// Reveals a sealed bid.
    Reveal { amount: Credits, nonce: [u8; 32] },
}

/// Response to an accepted offer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum OfferTaken {
    /// The bid leads.
    Leads {
        /// End of the bidding by the Raft clock, in nanoseconds.
        closes: u64,
    },
    /// The bid won, and the auction is closed.
    Won { price: Credits },
    /// The commitment was recorded.
    Committed {
        /// Position in the order of commitments, from 1; breaks ties.
        position: u64,
        /// Deposit on hold until the reveal.
        deposit: Credits,
    },
    /// The bid was revealed. Amounts are published when all bids are revealed, or at the deadline.
    Revealed,
}

/// Response to an applied command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AuctionResponse {
    /// The auction was opened.
    Opened { auction: u64 },
    /// Results of the offers, in order.
    Offered(Vec<Result<OfferTaken, AuctionError>>),
    /// The phase was ended.
    Proceeded { phase: AuctionPhase },
    /// The report in [`AuctionCommand::Asked`] was recorded.
    Noted,
}

impl AuctionOffer {
    /// Returns the name of the offer type.
    #[must_use]
    pub fn as_str(&self) -> &'static str {
        match self {
            Self::Bid(_) => "bid",
            Self::Accept(_) => "accept",
            Self::Commit(_) => "commit",
            Self::Reveal { .. } => "reveal",
        }
    }
}

impl AuctionTerms {
    /// Returns the accounts listed as eligible bidders.
    pub fn bidders(&self) -> impl Iterator<Item = &Account> {
        self.qualification.bidders.iter()
    }
}
