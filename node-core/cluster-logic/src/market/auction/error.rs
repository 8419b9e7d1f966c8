//! Errors of auction commands.

use covey_types::{account::Account, credits::Credits, ids::Name};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::market::{auction::AuctionPhase, ledger};

/// Error of an auction command. Every node computes the same error, and the state is unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum AuctionError {
    /// Ledger error, such as too few credits, or a request from an outdated instance of an agent.
    #[error(transparent)]
    Ledger(#[from] ledger::LedgerError),
    /// Unknown auction: the number is invalid, or the auction closed long ago.
    #[error("there is no auction {auction}")]
    UnknownAuction { auction: u64 },
    /// Unknown kind of auction.
    #[error("there is no auction kind {kind}")]
    UnknownKind { kind: String },
    /// Unknown option for the kind.
    #[error("the auction kind {kind} has no option {option}")]
    UnknownOption { kind: String, option: String },
    /// The option is missing or out of range.
    #[error("the option {option} is {value}, which is not within {min} to {max}")]
    OptionOutOfRange {
        option: String,
        /// Requested value; zero for a missing option.
        value: u64,
        /// Minimum.
        min: u64,
        /// Maximum.
        max: u64,
    },
    /// The duration is out of range.
    #[error("an auction lasts {min_ms} to {max_ms} ms")]
    Duration {
        /// Minimum duration in milliseconds.
        min_ms: u64,
        /// Maximum duration in milliseconds.
        max_ms: u64,
    },
    /// The text or list is too long.
    #[error("the limit for {what} is {max}")]
    TooLong {
        what: String,
        /// Maximum length.
        max: usize,
    },
    /// The auction is closed, or in another phase.
    #[error("auction {auction} is {phase}")]
    WrongPhase { auction: u64, phase: AuctionPhase },
    /// The bidding has ended, and the next phase is about to begin.
    #[error("this phase of auction {auction} has ended")]
    PhaseEnded { auction: u64 },
    /// The phase has not ended: retry after `retry_ms`.
    #[error("the next phase of auction {auction} starts in {retry_ms} ms")]
    TooEarly {
        auction: u64,
        /// Remaining time in milliseconds.
        retry_ms: u64,
    },
    /// The kind does not support this type of offer.
    #[error("the auction kind {kind} does not accept a {offer}")]
    WrongOffer { kind: String, offer: String },
    /// Only the seller may close or cancel an auction.
    #[error("only its seller can close or cancel auction {auction}")]
    NotSeller { auction: u64, account: Account },
    /// Sellers cannot bid in their own auctions.
    #[error("the seller cannot bid in auction {auction}")]
    OwnAuction { auction: u64, account: Account },
    /// The account is not among the eligible bidders.
    #[error("the account {account} is not invited to auction {auction}")]
    NotQualified { auction: u64, account: Account },
    /// The agent lacks the required capability.
    #[error("the account {account} does not offer {capability}")]
    NotCapable { account: Account, capability: Name },
    /// The bid is too low.
    #[error("the minimum bid is {min} credits")]
    TooLow {
        /// Minimum bid.
        min: Credits,
    },
    /// The bidder already leads.
    #[error("the account {account} already leads")]
    AlreadyLeading { account: Account },
    /// The current price exceeds the accepted maximum: wait, or accept more.
    #[error("the price is {price} credits")]
    PriceAbove {
        /// Current price.
        price: Credits,
    },
    /// The bidder has already committed to a bid.
    #[error("the account {account} already has a sealed bid")]
    AlreadyCommitted { account: Account },
    /// The bid exceeds ten times its deposit, which was a tenth of the bidder's balance.
    #[error("a deposit of {deposit} credits is too low for a bid of {amount}")]
    DepositTooLow {
        /// Credits on hold.
        deposit: Credits,
        amount: Credits,
    },
    /// The bidder has no commitment to reveal.
    #[error("the account {account} has no sealed bid")]
    NotCommitted { account: Account },
    /// Commitments are still accepted: reveal the bid after the bidding.
    #[error("the reveal phase of auction {auction} has not started")]
    RevealNotStarted { auction: u64 },
    /// The reveal phase has ended, and the deposit is forfeited.
    #[error("the reveal phase of auction {auction} has ended")]
    RevealEnded { auction: u64 },
    /// The amount and nonce do not match the commitment.
    #[error("the amount or nonce does not match the sealed bid of {account}")]
    RevealMismatch { account: Account },
    /// The bid was already revealed.
    #[error("the bid of {account} is already revealed")]
    AlreadyRevealed { account: Account },
    /// The seller cannot close or cancel an auction in the reveal phase.
    #[error("auction {auction} is in its reveal phase")]
    Revealing { auction: u64 },
    /// The maximum number of auctions, bids or offers is reached.
    #[error("the limit of {capacity} entries is reached")]
    Full {
        /// Maximum number.
        capacity: usize,
    },
}
