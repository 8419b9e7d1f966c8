//! State machine of auctions.
//!
//! An auction sells a *lot* for credits, and each bid is backed by a hold in the ledger. This file
//! enforces what all kinds of auction share: who may bid, until when, and who may close or cancel.
//! The `Mechanism` of the kind decides who wins, and at which price.
//!
//! No timer runs here. When a deadline passes, the *steward* of the auction, the member that is
//! selected to act for it, proposes the end of the phase.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use covey_types::{
    DurationExt as _,
    account::Account,
    event::{EventKind, Excerpt},
    ids::{Name, NodeId},
};
use serde::{Deserialize, Serialize};

use crate::market::{
    Ledger, Party, ProposalOrigin,
    auction::{
        Auction, AuctionCommand, AuctionError, AuctionKind, AuctionOffer, AuctionOptions,
        AuctionOutcome, AuctionPhase, AuctionQualification, AuctionResponse, AuctionTally,
        AuctionTerms, KINDS, OfferTaken, Rules, ledger::AuctionLedger, open::OpenAuctions,
    },
    reservation::ReservationTerms,
};

/// Replicated state: open auctions, and the most recently closed ones.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Auctions {
    /// Number of the last auction that was created.
    last: u64,
    open: OpenAuctions,
    /// Recently closed auctions by number.
    closed: BTreeMap<u64, Auction>,
    /// Numbers of the auctions in `closed`, in the order in which they closed.
    ended: VecDeque<u64>,
}

impl Auctions {
    /// Maximum number of open auctions.
    pub const CAPACITY: usize = 10_000;
    /// Number of closed auctions that are kept; of older ones only the closing event remains.
    pub const MAX_CLOSED: usize = 1_000;
    /// Maximum length of a lot description or cancellation reason, in bytes.
    pub const MAX_TEXT_BYTES: usize = 256;
    /// Minimum duration of the bidding.
    pub const MIN_DURATION: Duration = Duration::from_millis(10);
    /// Maximum duration of the bidding.
    pub const MAX_DURATION: Duration = Duration::from_hours(30 * 24);
    /// Maximum number of nodes that can report on asking their agents for bids in one auction.
    pub const MAX_SOLICITATIONS: usize = 1_000;
    /// Maximum number of timed-out agents that are kept from one such report.
    const MAX_SILENT_AGENTS: usize = 32;

    /// Applies a command, and appends its events to `events`.
    ///
    /// # Errors
    ///
    /// See [`AuctionError`].
    pub fn apply(
        &mut self,
        ledger: &mut Ledger,
        origin: &ProposalOrigin,
        command: AuctionCommand,
        events: &mut Vec<EventKind>,
    ) -> Result<AuctionResponse, AuctionError> {
        match command {
            AuctionCommand::Create { seller, terms } => {
                let reservation = None;
                let auction = self.create(ledger, origin, &seller, terms, reservation, events)?;
                Ok(AuctionResponse::Opened { auction })
            }
            AuctionCommand::Offer { auction, offers } => {
                if offers.len() > AuctionCommand::MAX_OFFERS {
                    return Err(AuctionError::Full { capacity: AuctionCommand::MAX_OFFERS });
                }

                // Each offer succeeds or fails on its own.
                let mut results = Vec::new();
                for (party, offer) in offers {
                    let result = self.submit_offer(ledger, origin, auction, &party, &offer, events);
                    results.push(result);
                }
                Ok(AuctionResponse::Offered(results))
            }
            AuctionCommand::Proceed { auction, phase } => {
                self.check_due(origin.clock, auction, phase)?;

                let next_phase = self.end_phase(ledger, origin, auction, events);
                Ok(AuctionResponse::Proceeded { phase: next_phase })
            }
            AuctionCommand::Close { auction, seller } => {
                self.check_seller(ledger, origin, auction, &seller)?;

                ledger.record_instance(origin.by, &seller);
                let next_phase = self.end_phase(ledger, origin, auction, events);
                Ok(AuctionResponse::Proceeded { phase: next_phase })
            }
            AuctionCommand::Cancel { auction, seller, reason } => {
                check_count("a reason", reason.len(), Self::MAX_TEXT_BYTES)?;
                self.check_seller(ledger, origin, auction, &seller)?;

                ledger.record_instance(origin.by, &seller);
                self.cancel(ledger, origin, auction, reason, events)
            }
            AuctionCommand::Asked { auction, asked, silent } => {
                self.record_solicitation(origin, auction, asked, silent)
            }
        }
    }

    /// Returns an open or recently closed auction.
    #[must_use]
    pub fn get(&self, auction: u64) -> Option<&Auction> {
        self.open.get(auction).or_else(|| self.closed.get(&auction))
    }

    /// Returns `true` for a closed auction, and `false` for one that is open or not created yet.
    #[must_use]
    pub fn has_closed(&self, auction: u64) -> bool {
        auction <= self.last && self.open.get(auction).is_none()
    }

    /// Returns the open auctions in the order of opening.
    pub fn open(&self) -> impl DoubleEndedIterator<Item = (u64, &Auction)> {
        self.open.iter()
    }

    /// Returns the deadline and the number of each open auction, earliest deadline first.
    pub fn schedule(&self) -> impl Iterator<Item = (u64, u64)> {
        self.open.schedule()
    }

    /// Returns open auctions in which nodes ask their agents for a bid or a reveal, each with its
    /// phase.
    #[must_use]
    pub fn soliciting(&self) -> &BTreeSet<(u64, AuctionPhase)> {
        self.open.soliciting()
    }

    /// Replaces the seller `from` of open auctions with `to`.
    pub(in crate::market) fn change_seller(&mut self, from: &Account, to: &Account) {
        let numbers: Vec<u64> = self
            .open
            .iter()
            .filter(|(_, auction)| auction.seller == *from)
            .map(|(number, _)| number)
            .collect();

        for number in numbers {
            self.open.update(number, |auction| auction.seller.clone_from(to));
        }
    }

    /// Returns the recently closed auctions in the order of opening.
    pub fn closed(&self) -> impl DoubleEndedIterator<Item = (u64, &Auction)> {
        self.closed.iter().map(|(number, auction)| (*number, auction))
    }

    /// Opens an auction, and returns its number. `reservation` is set if the lot is reserved time.
    pub(in crate::market) fn create(
        &mut self,
        ledger: &mut Ledger,
        origin: &ProposalOrigin,
        seller: &Party,
        terms: AuctionTerms,
        reservation: Option<ReservationTerms>,
        events: &mut Vec<EventKind>,
    ) -> Result<u64, AuctionError> {
        let kind = check_terms(&terms)?;
        let account = ledger.account_of(origin.by, seller)?;
        if self.open.len() >= Self::CAPACITY {
            return Err(AuctionError::Full { capacity: Self::CAPACITY });
        }

        let options = AuctionOptions::new(kind, &terms.options)?;
        let closes = origin.clock.saturating_add(terms.duration.saturating_nanos());
        let rules = Rules::open(kind, &options, origin.clock, closes)?;

        // Paying the seller at the end must not fail. Create the account now, while we can still
        // refuse.
        ledger.open(&account)?;
        ledger.record_instance(origin.by, seller);

        self.last = self.last.saturating_add(1);
        let number = self.last;
        events.push(EventKind::AuctionOpened {
            auction: number,
            auction_kind: kind.name.to_owned(),
            lot: Excerpt::new(&terms.lot),
            seller: account.clone(),
        });

        let auction = Auction {
            lot: terms.lot,
            // The price of a reservation goes to the cluster, and not to any user.
            seller: if reservation.is_some() { Account::Fees } else { account },
            by: origin.by,
            opened: origin.clock,
            at: origin.at,
            ended: 0,
            phase: AuctionPhase::Open,
            qualification: terms.qualification,
            solicits: terms.solicits,
            solicitations: Vec::new(),
            rules,
            outcome: None,
            reason: None,
            reservation,
        };
        self.open.insert(number, auction);
        Ok(number)
    }

    /// Applies the offer of one party.
    pub(in crate::market) fn submit_offer(
        &mut self,
        ledger: &mut Ledger,
        origin: &ProposalOrigin,
        number: u64,
        party: &Party,
        offer: &AuctionOffer,
        events: &mut Vec<EventKind>,
    ) -> Result<OfferTaken, AuctionError> {
        let bidder = ledger.account_of(origin.by, party)?;
        let Some(auction) = self.open.get(number) else {
            return Err(self.offer_error(number, offer));
        };

        if auction.seller == bidder {
            return Err(AuctionError::OwnAuction { auction: number, account: bidder });
        }

        // A reservation favours the jobs of a user's computer, so it would be of no use to an
        // agent.
        let can_use_lot = auction.reservation.is_none() || *party == Party::Owner;
        if !auction.qualification.admits(&bidder) || !can_use_lot {
            return Err(AuctionError::NotQualified { auction: number, account: bidder });
        }

        let rules = auction.rules.mechanism();
        if rules.closes() <= origin.clock {
            return Err(late_offer_error(number, rules.phase(), offer));
        }

        let result = self.open.update(number, |auction| {
            let Auction { seller, rules, reservation, .. } = auction;
            // A reservation has no seller to pay. Its price stays on hold until the reserved time
            // is over.
            let seller = if reservation.is_some() { None } else { Some(&*seller) };
            let mut ledger = AuctionLedger { ledger, origin, auction: number, seller };
            rules.mechanism_mut().apply_offer(&mut ledger, &bidder, offer)
        });
        let Some(result) = result else {
            return Err(AuctionError::UnknownAuction { auction: number });
        };
        let (response, outcome) = result?;

        ledger.record_instance(origin.by, party);
        // Some offers end the auction at once, such as a bid at the buy-now price.
        if let Some(outcome) = outcome {
            self.close_with_outcome(origin, number, outcome, events);
        }
        Ok(response)
    }

    /// Ends the current phase, and returns the next.
    pub(in crate::market) fn end_phase(
        &mut self,
        ledger: &mut Ledger,
        origin: &ProposalOrigin,
        number: u64,
        events: &mut Vec<EventKind>,
    ) -> AuctionPhase {
        let result = self.open.update(number, |auction| {
            let Auction { seller, rules, phase, reservation, .. } = auction;
            // A reservation has no seller to pay. Its price stays on hold until the reserved time
            // is over.
            let seller = if reservation.is_some() { None } else { Some(&*seller) };
            let mut ledger = AuctionLedger { ledger, origin, auction: number, seller };

            let outcome = rules.mechanism_mut().end_phase(&mut ledger);
            *phase = rules.mechanism().phase();
            (outcome, *phase)
        });
        let Some((outcome, next_phase)) = result else {
            return AuctionPhase::Cancelled;
        };

        match outcome {
            Some(outcome) => self.close_with_outcome(origin, number, outcome, events),
            None => next_phase,
        }
    }

    /// Ends an auction without a sale, and releases its holds.
    pub(in crate::market) fn cancel(
        &mut self,
        ledger: &mut Ledger,
        origin: &ProposalOrigin,
        number: u64,
        reason: String,
        events: &mut Vec<EventKind>,
    ) -> Result<AuctionResponse, AuctionError> {
        let Some(mut auction) = self.open.remove(number) else {
            return Err(AuctionError::UnknownAuction { auction: number });
        };

        let seller = auction.seller.clone();
        let mut ledger = AuctionLedger { ledger, origin, auction: number, seller: Some(&seller) };
        auction.outcome = Some(auction.rules.mechanism_mut().refund(&mut ledger));
        auction.phase = AuctionPhase::Cancelled;
        auction.ended = origin.clock;

        events.push(EventKind::AuctionCancelled {
            auction: number,
            auction_kind: auction.rules.mechanism().kind().name.to_owned(),
            lot: Excerpt::new(&auction.lot),
            reason: Excerpt::new(&reason),
        });

        auction.reason = Some(reason);
        self.store_closed(number, auction);
        Ok(AuctionResponse::Proceeded { phase: AuctionPhase::Cancelled })
    }

    /// Records how many of its agents the proposing node asked for a bid, and which of them did not
    /// answer in time. The record replaces any earlier record of that node.
    fn record_solicitation(
        &mut self,
        origin: &ProposalOrigin,
        number: u64,
        solicited: u32,
        mut silent: Vec<Name>,
    ) -> Result<AuctionResponse, AuctionError> {
        silent.truncate(Self::MAX_SILENT_AGENTS);

        let result = self.open.update(number, |auction| {
            let other_nodes = auction
                .solicitations
                .iter()
                .filter(|tally| tally.node != origin.by)
                .count();
            if other_nodes >= Self::MAX_SOLICITATIONS {
                return Err(AuctionError::Full { capacity: Self::MAX_SOLICITATIONS });
            }

            auction.solicitations.retain(|tally| tally.node != origin.by);
            auction
                .solicitations
                .push(AuctionTally { node: origin.by, solicited, silent });
            Ok(AuctionResponse::Noted)
        });

        result.unwrap_or_else(|| Err(self.not_open_error(number)))
    }

    /// Closes an auction whose mechanism has decided the outcome, and returns its final phase.
    fn close_with_outcome(
        &mut self,
        origin: &ProposalOrigin,
        number: u64,
        outcome: AuctionOutcome,
        events: &mut Vec<EventKind>,
    ) -> AuctionPhase {
        let Some(mut auction) = self.open.remove(number) else {
            return AuctionPhase::Cancelled;
        };
        auction.phase = if outcome.sale.is_some() {
            AuctionPhase::Sold
        } else {
            AuctionPhase::Unsold
        };
        auction.ended = origin.clock;

        events.push(EventKind::AuctionClosed {
            auction: number,
            auction_kind: auction.rules.mechanism().kind().name.to_owned(),
            lot: Excerpt::new(&auction.lot),
            seller: auction.seller.clone(),
            winner: outcome.sale.as_ref().map(|sale| sale.winner.clone()),
            price: outcome.sale.as_ref().map(|sale| sale.price),
        });

        debug_assert!(auction.outcome.is_none(), "$3: an auction has a second outcome");
        auction.outcome = Some(outcome);

        let phase = auction.phase;
        self.store_closed(number, auction);
        phase
    }

    /// Keeps a closed auction. At the limit, the auction that closed first is forgotten.
    fn store_closed(&mut self, number: u64, auction: Auction) {
        self.closed.insert(number, auction);
        self.ended.push_back(number);

        if self.ended.len() > Self::MAX_CLOSED
            && let Some(oldest) = self.ended.pop_front()
        {
            self.closed.remove(&oldest);
        }
    }

    /// Checks that the auction is still in `phase`, and that the deadline has passed. This makes an
    /// early or repeated proposal of a steward harmless.
    fn check_due(&self, now: u64, number: u64, phase: AuctionPhase) -> Result<(), AuctionError> {
        let auction = self.open.get(number).ok_or_else(|| self.not_open_error(number))?;
        if auction.phase != phase {
            return Err(AuctionError::WrongPhase { auction: number, phase: auction.phase });
        }

        let due = auction.due();
        if due > now {
            let retry_ms = due.saturating_sub(now).div_ceil(1_000_000);
            return Err(AuctionError::TooEarly { auction: number, retry_ms });
        }
        Ok(())
    }

    /// Checks that `seller` may close or cancel the auction, which is possible only during bidding.
    fn check_seller(
        &self,
        ledger: &Ledger,
        origin: &ProposalOrigin,
        number: u64,
        seller: &Party,
    ) -> Result<(), AuctionError> {
        let account = ledger.account_of(origin.by, seller)?;
        let auction = self.open.get(number).ok_or_else(|| self.not_open_error(number))?;

        if auction.seller != account {
            return Err(AuctionError::NotSeller { auction: number, account });
        }
        if auction.phase != AuctionPhase::Open {
            return Err(AuctionError::Revealing { auction: number });
        }
        Ok(())
    }

    /// Returns the error for an offer to an auction that is not open.
    fn offer_error(&self, number: u64, offer: &AuctionOffer) -> AuctionError {
        if let Some(auction) = self.closed.get(&number)
            && auction.phase != AuctionPhase::Cancelled
            && matches!(offer, AuctionOffer::Reveal { .. })
        {
            return AuctionError::RevealEnded { auction: number };
        }

        self.not_open_error(number)
    }

    fn not_open_error(&self, auction: u64) -> AuctionError {
        match self.closed.get(&auction) {
            Some(closed_auction) => {
                AuctionError::WrongPhase { auction, phase: closed_auction.phase }
            }
            None => AuctionError::UnknownAuction { auction },
        }
    }
}

/// Returns the error for an offer that arrives after the deadline, but before the steward has ended
/// the phase.
fn late_offer_error(auction: u64, phase: AuctionPhase, offer: &AuctionOffer) -> AuctionError {
    match (phase, offer) {
        (AuctionPhase::Revealing, _) => AuctionError::RevealEnded { auction },
        (_, AuctionOffer::Reveal { .. }) => AuctionError::RevealNotStarted { auction },
        (_, AuctionOffer::Bid(_) | AuctionOffer::Accept(_) | AuctionOffer::Commit(_)) => {
            AuctionError::PhaseEnded { auction }
        }
    }
}

/// Validates the terms of a new auction, and returns its kind.
fn check_terms(terms: &AuctionTerms) -> Result<&'static AuctionKind, AuctionError> {
    let Some(kind) = KINDS.iter().find(|kind| kind.name == terms.kind) else {
        return Err(AuctionError::UnknownKind { kind: Excerpt::new(&terms.kind).into() });
    };

    check_count("the description of the lot", terms.lot.len(), Auctions::MAX_TEXT_BYTES)?;
    check_count(
        "the list of bidders",
        terms.qualification.bidders.len(),
        AuctionQualification::MAX_ACCOUNTS,
    )?;

    if terms.duration < Auctions::MIN_DURATION || terms.duration > Auctions::MAX_DURATION {
        let min_ms = Auctions::MIN_DURATION.saturating_millis();
        let max_ms = Auctions::MAX_DURATION.saturating_millis();
        return Err(AuctionError::Duration { min_ms, max_ms });
    }

    Ok(kind)
}

fn check_count(what: &str, count: usize, max: usize) -> Result<(), AuctionError> {
    if count > max {
        Err(AuctionError::TooLong { what: what.to_owned(), max })
    } else {
        Ok(())
    }
}

impl Auction {
    /// Returns the node whose user has the leading bid.
    #[must_use]
    pub fn leading_user(&self) -> Option<NodeId> {
        let Account::Owner(node) = self.rules.mechanism().leader()? else {
            return None;
        };
        Some(*node)
    }

    /// Returns the next deadline by the Raft clock, in nanoseconds.
    #[must_use]
    pub fn due(&self) -> u64 {
        self.rules.mechanism().due()
    }

    /// Returns the unrevealed commitment of `account`.
    #[must_use]
    pub fn unrevealed_commitment(&self, account: &Account) -> Option<[u8; 32]> {
        self.rules.mechanism().unrevealed_commitment(account)
    }
}
