//! Interface of an auction kind.
//!
//! Each kind of auction (English, Dutch, first-price, Vickrey) implements [`Mechanism`]. The state
//! machine of auctions checks the bidder and the deadline first, so a mechanism only has to rank
//! the bids, and to move the credits through the ledger that it is given.

use covey_types::{account::Account, credits::Credits};

use crate::market::auction::{
    AuctionBidsView, AuctionError, AuctionOffer, AuctionOptionSpec, AuctionOptions, AuctionOutcome,
    AuctionPhase, OfferTaken, ledger::AuctionLedger,
};

/// Description of an auction kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuctionKind {
    pub name: &'static str,
    /// Summary of the procedure, in a sentence or two.
    pub summary: &'static str,
    /// Sentence that states who wins, at which price, and how ties are broken.
    pub rule: &'static str,
    pub options: &'static [AuctionOptionSpec],
    /// Names of the supported offer types.
    pub offers: &'static [&'static str],
}

impl AuctionKind {
    /// Returns the error for an unsupported type of offer.
    #[must_use]
    pub fn wrong_offer_error(&self, offer: &AuctionOffer) -> AuctionError {
        AuctionError::WrongOffer { kind: self.name.to_owned(), offer: offer.as_str().to_owned() }
    }
}

/// Rules of an auction kind, and the state of one auction.
///
/// Times are by the Raft clock, in nanoseconds. A method that returns an error leaves the state
/// unchanged.
pub trait Mechanism {
    /// Returns the description of the kind.
    fn kind(&self) -> &'static AuctionKind;

    /// Opens an auction that accepts bids from `opened` until `closes`.
    ///
    /// # Errors
    ///
    /// [`AuctionError::OptionOutOfRange`] for inconsistent options.
    fn open(options: &AuctionOptions, opened: u64, closes: u64) -> Result<Self, AuctionError>
    where
        Self: Sized;

    /// Applies an offer of an eligible bidder. Returns the response to the bidder, and the outcome
    /// if the offer closes the auction.
    ///
    /// # Errors
    ///
    /// See [`AuctionError`].
    fn apply_offer(
        &mut self,
        ledger: &mut AuctionLedger<'_>,
        bidder: &Account,
        offer: &AuctionOffer,
    ) -> Result<(OfferTaken, Option<AuctionOutcome>), AuctionError>;

    /// Returns the current phase, open or revealing.
    fn phase(&self) -> AuctionPhase;

    /// Returns the deadline for offers in the current phase.
    fn closes(&self) -> u64;

    /// Returns the time from which the phase may be ended. This is normally [`Self::closes`], but
    /// can be earlier if there is nothing left to wait for, as when all sealed bids are revealed.
    fn due(&self) -> u64 {
        self.closes()
    }

    /// Ends the current phase. Returns the outcome if the auction is closed, or `None` if another
    /// phase follows.
    fn end_phase(&mut self, ledger: &mut AuctionLedger<'_>) -> Option<AuctionOutcome>;

    /// Releases all holds of a cancelled auction.
    fn refund(&mut self, ledger: &mut AuctionLedger<'_>) -> AuctionOutcome;

    /// Returns the minimum bid or the price at `clock`; `None` for sealed bids.
    fn current_price(&self, clock: u64) -> Option<Credits>;

    /// Returns the leading bidder, if this kind of auction discloses one.
    fn leader(&self) -> Option<&Account> {
        None
    }

    /// Returns the number of bids.
    fn bids(&self) -> u64;

    /// Returns the hash of the sealed bid that `account` has yet to reveal, if there is one.
    fn unrevealed_commitment(&self, _account: &Account) -> Option<[u8; 32]> {
        None
    }

    /// Returns the bids for display at `clock`.
    fn view(&self, clock: u64) -> AuctionBidsView;
}
