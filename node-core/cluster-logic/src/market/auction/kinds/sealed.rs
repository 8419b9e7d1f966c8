//! Sealed bidding, shared by first-price and Vickrey auctions.
//!
//! Every member can read the Raft log, so bidding takes two phases:
//!
//! 1. Each bidder submits a *commitment*, a hash of its bid, and a deposit is put on hold. The
//!    deposit is a tenth of the bidder's balance, because a tenth of the bid would give the bid
//!    away.
//! 2. The bidders *reveal* their amounts. These are displayed only when the phase ends, so that a
//!    bidder cannot look at the other bids before deciding whether to reveal its own.
//!
//! A bidder that does not reveal loses a tenth of the highest bid from its deposit.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    marker::PhantomData,
};

use covey_types::{account::Account, credits::Credits};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::market::auction::{
    AuctionBidsView, AuctionError, AuctionKind, AuctionOffer, AuctionOptionSpec, AuctionOptions,
    AuctionOutcome, AuctionPhase, BidRow, BidState, Mechanism, OfferTaken, ledger::AuctionLedger,
};

/// Options of both kinds.
pub(super) const OPTIONS: &[AuctionOptionSpec] = &[
    AuctionOptionSpec::credits("reserve", Some(0), "Minimum price."),
    // Ten seconds by default; from 100 ms to one day.
    AuctionOptionSpec::ms("reveal", 10_000, 100, 86_400_000, "Duration of the reveal phase."),
];

/// Offer types of both kinds.
pub(super) const OFFERS: &[&str] = &["commit", "reveal"];

/// Returns the commitment to a sealed bid, which programs and browsers can compute as well.
///
/// The commitment is the SHA-256 of five lines of text, each ended by a line feed:
/// `covey sealed bid 1`, the number of the auction, the account of the bidder, the amount, and the
/// 32 bytes of the nonce as 64 hexadecimal digits in lower case. The nonce must be random: it alone
/// keeps the amount secret.
#[must_use]
pub fn commitment(auction: u64, bidder: &Account, amount: Credits, nonce: &[u8; 32]) -> [u8; 32] {
    let mut hasher = Sha256::new();
    hasher.update(format!("covey sealed bid 1\n{auction}\n{bidder}\n{amount}\n"));
    hasher.update(covey_types::ids::hex(nonce));
    hasher.update("\n");
    hasher.finalize().into()
}

/// Returns a tenth of the amount, rounded up; at least one credit.
fn tenth(amount: Credits) -> Credits {
    Credits::new(amount.get().div_ceil(10))
        .unwrap_or_default()
        .max(Credits::ONE)
}

/// Function that computes the price from the winning bid, the second-highest bid and the reserve.
type PriceFunction = fn(Credits, Option<Credits>, Credits) -> Credits;

/// Pricing rule of a sealed kind.
#[expect(unnameable_types, reason = "kinds are named, each in its own file")]
pub trait Pricing {
    /// Description of the kind.
    const KIND: &'static AuctionKind;

    /// Returns the price from the winning bid, the second-highest bid and the reserve.
    fn price(bid: Credits, next: Option<Credits>, reserve: Credits) -> Credits;
}

/// State of an auction with sealed bids.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(unnameable_types, reason = "kinds are named, each in its own file")]
pub struct SealedBids<P>(Sealed, PhantomData<P>);

impl<P: Pricing> Mechanism for SealedBids<P> {
    fn kind(&self) -> &'static AuctionKind {
        P::KIND
    }

    fn open(options: &AuctionOptions, opened: u64, closes: u64) -> Result<Self, AuctionError> {
        let sealed = Sealed {
            reserve: options.credits("reserve"),
            reveal: options.nanos("reveal"),
            opened,
            closes,
            revealing: false,
            envelopes: Vec::new(),
            index_by_bidder: BTreeMap::new(),
        };
        Ok(Self(sealed, PhantomData))
    }

    fn apply_offer(
        &mut self,
        ledger: &mut AuctionLedger<'_>,
        bidder: &Account,
        offer: &AuctionOffer,
    ) -> Result<(OfferTaken, Option<AuctionOutcome>), AuctionError> {
        let Self(sealed, _) = self;
        let response = match offer {
            AuctionOffer::Commit(commitment) => sealed.commit(ledger, bidder, *commitment)?,
            AuctionOffer::Reveal { amount, nonce } => {
                sealed.reveal(ledger, bidder, *amount, nonce)?
            }
            AuctionOffer::Bid(_) | AuctionOffer::Accept(_) => {
                return Err(P::KIND.wrong_offer_error(offer));
            }
        };

        Ok((response, None))
    }

    fn phase(&self) -> AuctionPhase {
        if self.0.revealing {
            AuctionPhase::Revealing
        } else {
            AuctionPhase::Open
        }
    }

    fn closes(&self) -> u64 {
        self.0.closes
    }

    /// Returns the deadline of the phase; zero once all bids are revealed, to end the phase at
    /// once.
    fn due(&self) -> u64 {
        let Self(sealed, _) = self;
        let all_revealed =
            sealed.revealing && !sealed.envelopes.iter().any(Envelope::is_unrevealed);
        if all_revealed { 0 } else { sealed.closes }
    }

    fn end_phase(&mut self, ledger: &mut AuctionLedger<'_>) -> Option<AuctionOutcome> {
        let Self(sealed, _) = self;

        // Without any bids there is nothing to reveal, so the auction ends with the commit phase.
        if sealed.revealing || sealed.envelopes.is_empty() {
            return Some(sealed.settle(ledger, P::price));
        }

        sealed.revealing = true;
        sealed.closes = ledger.clock().saturating_add(sealed.reveal);
        None
    }

    fn refund(&mut self, ledger: &mut AuctionLedger<'_>) -> AuctionOutcome {
        let mut outcome = AuctionOutcome::default();
        for envelope in &mut self.0.envelopes {
            if let SealedCommitment::Closed { hold } | SealedCommitment::Open { hold, .. } =
                envelope.seal
            {
                ledger.refund(&mut outcome, hold);
                envelope.seal = SealedCommitment::Returned;
            }
        }

        outcome
    }

    fn current_price(&self, _clock: u64) -> Option<Credits> {
        None
    }

    fn bids(&self) -> u64 {
        self.0.envelopes.len() as u64
    }

    fn unrevealed_commitment(&self, account: &Account) -> Option<[u8; 32]> {
        let Self(sealed, _) = self;
        let index = *sealed.index_by_bidder.get(account)?;
        let envelope = sealed.envelopes.get(index)?;

        if envelope.is_unrevealed() {
            Some(envelope.commitment)
        } else {
            None
        }
    }

    fn view(&self, _clock: u64) -> AuctionBidsView {
        let Self(sealed, _) = self;

        let mut rows = Vec::new();
        for (position, envelope) in (1..).zip(&sealed.envelopes) {
            let (amount, state) = envelope.view();
            rows.push(BidRow {
                position,
                bidder: envelope.bidder.clone(),
                amount,
                after_ms: envelope.at.saturating_sub(sealed.opened) / 1_000_000,
                state,
            });
        }

        AuctionBidsView::Sealed {
            reserve: sealed.reserve,
            reveal_ms: sealed.reveal / 1_000_000,
            rows,
        }
    }
}

/// Sealed bids of an auction, independent of the pricing rule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Sealed {
    /// Minimum price.
    reserve: Credits,
    /// Duration of the reveal phase, in nanoseconds.
    reveal: u64,
    /// Raft clock at the opening, in nanoseconds.
    opened: u64,
    /// Deadline of the current phase.
    closes: u64,
    revealing: bool,
    /// Bids in the order of commitments.
    envelopes: Vec<Envelope>,
    /// Index of each bidder in `envelopes`.
    index_by_bidder: BTreeMap<Account, usize>,
}

/// Sealed bid of one bidder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Envelope {
    bidder: Account,
    commitment: [u8; 32],
    /// Raft clock at the commitment, in nanoseconds.
    at: u64,
    seal: SealedCommitment,
}

/// State of a sealed bid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum SealedCommitment {
    /// Unrevealed; the deposit is on hold.
    Closed { hold: u64 },
    /// Revealed during the reveal phase; the deposit is on hold.
    Open { amount: Credits, hold: u64 },
    /// Below the reserve.
    Below { amount: Credits },
    /// Not revealed in time, or no longer covered by the balance.
    Forfeited,
    /// Released when the auction was cancelled.
    Returned,
    /// Settled at the end of the auction.
    Done { amount: Credits, won: bool },
}

/// Revealed bid that its bidder is able to pay.
struct CoveredBid {
    /// Index of the bid in `envelopes`.
    index: usize,
    amount: Credits,
}

impl Sealed {
    /// Maximum number of bids in an auction.
    const CAPACITY: usize = 500;

    /// Records the commitment of a new bidder, and puts the deposit on hold.
    fn commit(
        &mut self,
        ledger: &mut AuctionLedger<'_>,
        bidder: &Account,
        commitment: [u8; 32],
    ) -> Result<OfferTaken, AuctionError> {
        if self.revealing {
            return Err(AuctionError::PhaseEnded { auction: ledger.auction() });
        }
        if self.index_by_bidder.contains_key(bidder) {
            return Err(AuctionError::AlreadyCommitted { account: bidder.clone() });
        }
        if self.envelopes.len() >= Self::CAPACITY {
            return Err(AuctionError::Full { capacity: Self::CAPACITY });
        }

        let deposit = tenth(ledger.balance(bidder));
        let hold = ledger.hold(bidder, deposit)?;

        self.index_by_bidder.insert(bidder.clone(), self.envelopes.len());
        self.envelopes.push(Envelope {
            bidder: bidder.clone(),
            commitment,
            at: ledger.clock(),
            seal: SealedCommitment::Closed { hold },
        });

        Ok(OfferTaken::Committed { position: self.envelopes.len() as u64, deposit })
    }

    /// Records the amount of a bid, if it matches the commitment and the bidder can pay it.
    fn reveal(
        &mut self,
        ledger: &mut AuctionLedger<'_>,
        bidder: &Account,
        amount: Credits,
        nonce: &[u8; 32],
    ) -> Result<OfferTaken, AuctionError> {
        if !self.revealing {
            return Err(AuctionError::RevealNotStarted { auction: ledger.auction() });
        }

        let index = self.index_by_bidder.get(bidder);
        let Some(envelope) = index.and_then(|index| self.envelopes.get_mut(*index)) else {
            return Err(AuctionError::NotCommitted { account: bidder.clone() });
        };
        let SealedCommitment::Closed { hold } = envelope.seal else {
            return Err(AuctionError::AlreadyRevealed { account: bidder.clone() });
        };

        let computed_commitment = commitment(ledger.auction(), bidder, amount, nonce);
        if computed_commitment != envelope.commitment || amount.is_zero() {
            return Err(AuctionError::RevealMismatch { account: bidder.clone() });
        }

        // The amount is checked but not held yet, because a hold would disclose it.
        ledger.check_can_pay(hold, amount)?;

        // A bidder could commit with an almost empty account, risking next to nothing, and fill the
        // account afterwards. So the deposit must be at least a tenth of the bid.
        let deposit = ledger.held_credits(hold);
        if tenth(amount) > deposit {
            return Err(AuctionError::DepositTooLow { deposit, amount });
        }

        envelope.seal = SealedCommitment::Open { amount, hold };
        Ok(OfferTaken::Revealed)
    }

    /// Returns the revealed bids that can still be paid, the best first.
    fn covered_bids(&self, ledger: &AuctionLedger<'_>) -> Vec<CoveredBid> {
        let mut bids = Vec::new();
        for (index, envelope) in self.envelopes.iter().enumerate() {
            // The bidder may have spent the credits since the reveal.
            if let SealedCommitment::Open { amount, hold } = envelope.seal
                && ledger.check_can_pay(hold, amount).is_ok()
            {
                bids.push(CoveredBid { index, amount });
            }
        }

        bids.sort_by_key(|bid| (Reverse(bid.amount), bid.index));
        bids
    }

    /// Settles the auction: the highest bid wins, and the earliest commitment breaks ties.
    fn settle(&mut self, ledger: &mut AuctionLedger<'_>, price: PriceFunction) -> AuctionOutcome {
        let bids = self.covered_bids(ledger);
        let covered_indexes: BTreeSet<usize> = bids.iter().map(|bid| bid.index).collect();
        let highest = bids.first().map(|bid| bid.amount).unwrap_or_default();
        let forfeit_fee = tenth(highest.max(self.reserve));

        // A bid below the reserve can neither win nor set the price.
        let mut contenders = bids.iter().filter(|bid| bid.amount >= self.reserve);
        let winner_index = contenders.next().map(|bid| bid.index);
        let second_bid = contenders.next().map(|bid| bid.amount);

        let mut outcome = AuctionOutcome::default();
        for (index, envelope) in self.envelopes.iter_mut().enumerate() {
            match envelope.seal {
                SealedCommitment::Open { amount, hold } if Some(index) == winner_index => {
                    let sale_price = price(amount, second_bid, self.reserve);
                    // So far only the deposit is on hold.
                    let full_hold = ledger.replace_hold(hold, amount);
                    ledger.sell(&mut outcome, full_hold, amount, sale_price);
                    envelope.seal = SealedCommitment::Done { amount, won: true };
                }
                SealedCommitment::Open { amount, hold } if covered_indexes.contains(&index) => {
                    ledger.refund(&mut outcome, hold);
                    envelope.seal = if amount < self.reserve {
                        SealedCommitment::Below { amount }
                    } else {
                        SealedCommitment::Done { amount, won: false }
                    };
                }
                // A bid that cannot be paid costs the same fee as a bid that was never revealed.
                SealedCommitment::Open { hold, .. } | SealedCommitment::Closed { hold } => {
                    ledger.forfeit(&mut outcome, hold, forfeit_fee);
                    envelope.seal = SealedCommitment::Forfeited;
                }
                SealedCommitment::Below { .. }
                | SealedCommitment::Forfeited
                | SealedCommitment::Returned
                | SealedCommitment::Done { .. } => {}
            }
        }

        outcome
    }
}

impl Envelope {
    fn is_unrevealed(&self) -> bool {
        matches!(self.seal, SealedCommitment::Closed { .. })
    }

    /// Returns the amount, if it may be shown yet, and the state of the bid.
    fn view(&self) -> (Option<Credits>, BidState) {
        match self.seal {
            SealedCommitment::Closed { .. } => (None, BidState::Sealed),
            SealedCommitment::Open { .. } => (None, BidState::Revealed),
            SealedCommitment::Below { amount } => (Some(amount), BidState::BelowReserve),
            SealedCommitment::Forfeited => (None, BidState::Forfeited),
            SealedCommitment::Returned => (None, BidState::Returned),
            SealedCommitment::Done { amount, won: true } => (Some(amount), BidState::Won),
            SealedCommitment::Done { amount, won: false } => (Some(amount), BidState::Outbid),
        }
    }
}
