//! Auctions, in which a seller offers a *lot* and each bid is backed by credits in the ledger.
//!
//! This module implements the rules common to all kinds: eligible bidders, deadlines, cancellation,
//! and the retention of closed auctions. Each kind implements [`Mechanism`] in a file of `kinds/`
//! and is listed in `kinds.rs`.

mod command;
mod error;
mod kinds;
mod ledger;
mod lot;
mod machine;
mod mechanism;
mod open;
mod options;
mod outcome;
mod view;

pub use command::{AuctionCommand, AuctionOffer, AuctionResponse, AuctionTerms, OfferTaken};
pub use error::AuctionError;
pub use kinds::{Dutch, English, FirstPrice, KINDS, Rules, Vickrey, commitment};
pub use ledger::AuctionLedger;
pub use lot::{Auction, AuctionPhase, AuctionQualification, AuctionTally};
pub use machine::Auctions;
pub use mechanism::{AuctionKind, Mechanism};
pub use options::{AuctionOptionSpec, AuctionOptions, AuctionUnit};
pub use outcome::{AuctionOutcome, AuctionPayment, PaymentReason, Sale};
pub use view::{
    AuctionBidsView, AuctionKindView, AuctionOptionView, AuctionView, BidRow, BidState,
};
