//! State machine of reservations.

use std::collections::{BTreeMap, VecDeque};

use covey_types::{account::Account, event::EventKind, time::Wall};
use serde::{Deserialize, Serialize};

use super::{
    ActiveReservation, ReservationCommand, ReservationError, ReservationOffer, ReservationPhase,
    ReservationTerms, ReservationView, booking::Booking,
};
use crate::economics::{
    Auctions, EconomicsError, EconomicsResponse, EconomicsResult, Ledger, Party, ProposalOrigin,
    auction::AuctionPhase,
    ledger::{CreditHoldEnd, PostingReason},
};

/// Replicated state: offered and sold reservations, and the most recently ended ones.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reservations {
    /// Offered and sold reservations by the number of their auction.
    current: BTreeMap<u64, Reservation>,
    /// Ended reservations, oldest first.
    ended: VecDeque<ReservationView>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Reservation {
    terms: ReservationTerms,
    /// `None` until the sale.
    booking: Option<Booking>,
}

impl Reservations {
    /// Maximum number of offered and sold reservations. Each request to a model scans them.
    pub const CAPACITY: usize = 500;
    /// Number of ended reservations that are kept.
    pub const MAX_ENDED: usize = 200;

    /// Returns the key that selects the steward of a reservation.
    #[must_use]
    pub fn steward_key(reservation: u64) -> String {
        format!("reservation/{reservation}")
    }

    /// Returns the reservations that are in force at `now`.
    #[must_use]
    pub fn active(&self, now: Wall) -> Vec<ActiveReservation> {
        let in_force = |Reservation { terms, booking }: &Reservation| {
            let holder = booking.as_ref()?.holder;
            let active =
                || ActiveReservation { target: terms.target.clone(), holder, end: terms.end };
            (terms.start..terms.end).contains(&now).then(active)
        };
        self.current.values().filter_map(in_force).collect()
    }

    /// Returns the time of the next report for each reservation that needs one.
    #[must_use]
    pub fn schedule(&self, auctions: &Auctions) -> Vec<(Wall, ReservationView)> {
        let next_report = |(number, reservation): (&u64, &Reservation)| {
            let Reservation { terms, booking } = reservation;
            let at = match booking {
                Some(booking) => booking.next_report(terms),
                None if is_bidding(auctions, *number) => terms.start,
                None => return None,
            };
            Some((at, reservation.view(*number, at)))
        };
        self.current.iter().filter_map(next_report).collect()
    }

    /// Returns all reservations for display at `now`, by their start.
    #[must_use]
    pub fn views(&self, now: Wall) -> Vec<ReservationView> {
        let current =
            self.current.iter().map(|(number, reservation)| reservation.view(*number, now));
        let mut views: Vec<ReservationView> = self.ended.iter().cloned().chain(current).collect();
        views.sort_by_key(|view| (view.terms.start, view.reservation));
        views
    }

    /// Applies a command, and appends its events to `events`.
    pub(in crate::economics) fn apply(
        &mut self,
        auctions: &mut Auctions,
        ledger: &mut Ledger,
        origin: &ProposalOrigin,
        command: ReservationCommand,
        events: &mut Vec<EventKind>,
    ) -> EconomicsResult {
        match command {
            ReservationCommand::Offer(offer) => {
                let numbers = self.offer(auctions, ledger, origin, &offer, events)?;
                return Ok(EconomicsResponse::Reservations(numbers));
            }
            ReservationCommand::Report { reservation: number, is_available } => {
                let Reservation { terms, booking } = self.get_mut(number)?;
                if let Some(booking) = booking {
                    booking.meter(terms, origin.at, is_available);
                    if origin.at >= terms.end {
                        self.settle(ledger, origin, number, ReservationPhase::Ended);
                    }
                } else if origin.at >= terms.start && is_bidding(auctions, number) {
                    // An outage has delayed the deadline of the auction, which is by the Raft clock.
                    auctions.end_phase(ledger, origin, number, events);
                    self.follow_auction(auctions, ledger, origin, number);
                }
            }
            ReservationCommand::Release { reservation } => {
                if self.booking(reservation)?.holder != origin.by {
                    return Err(ReservationError::NotHolder { reservation }.into());
                }
                self.settle(ledger, origin, reservation, ReservationPhase::Released);
            }
            ReservationCommand::Cancel { reservation } => {
                let phase = if self.booking(reservation)?.holder == origin.by {
                    ReservationPhase::Released
                } else {
                    ReservationPhase::Cancelled
                };
                self.settle(ledger, origin, reservation, phase);
            }
        }
        Ok(EconomicsResponse::Recorded)
    }

    /// Books a reservation if its auction has ended with a sale, and frees its span after any other
    /// end.
    pub(in crate::economics) fn follow_auction(
        &mut self,
        auctions: &Auctions,
        ledger: &Ledger,
        origin: &ProposalOrigin,
        number: u64,
    ) {
        let Some(reservation) = self.current.get_mut(&number) else { return };
        if reservation.booking.is_some() || !auctions.has_closed(number) {
            return;
        }
        // The price is the only hold that outlasts an auction.
        let price_hold =
            ledger.holds().find(|(_, hold)| hold.end == CreditHoldEnd::Auction(number));
        if let Some((hold, price)) = price_hold
            && let Account::Owner(holder) = price.from
        {
            let booking = Booking::new(&reservation.terms, holder, price.amount, hold, origin.at);
            reservation.booking = Some(booking);
        } else {
            self.current.remove(&number);
        }
    }

    fn offer(
        &mut self,
        auctions: &mut Auctions,
        ledger: &mut Ledger,
        origin: &ProposalOrigin,
        offer: &ReservationOffer,
        events: &mut Vec<EventKind>,
    ) -> Result<Vec<u64>, EconomicsError> {
        let spans = offer.spans(origin.at)?;
        let is_in_the_way =
            |other: &Reservation| spans.iter().any(|span| span.overlaps(&other.terms));
        if let Some((number, _)) = self.current.iter().find(|(_, other)| is_in_the_way(other)) {
            return Err(ReservationError::Taken { reservation: *number }.into());
        }
        for (count, capacity) in
            [(self.current.len(), Self::CAPACITY), (auctions.open().count(), Auctions::CAPACITY)]
        {
            if count.saturating_add(spans.len()) > capacity {
                return Err(ReservationError::Full { capacity }.into());
            }
        }
        // The auctions differ only in their valid durations, so only the first can be rejected.
        let mut numbers = Vec::new();
        for terms in spans {
            let auction_terms = offer.auction_terms(&terms, origin.at);
            let lot = Some(terms.clone());
            let number =
                auctions.create(ledger, origin, &Party::Owner, auction_terms, lot, events)?;
            self.current.insert(number, Reservation { terms, booking: None });
            numbers.push(number);
        }
        Ok(numbers)
    }

    /// Ends a sold reservation: pays for the time that was served, and refunds the rest.
    fn settle(
        &mut self,
        ledger: &mut Ledger,
        origin: &ProposalOrigin,
        number: u64,
        phase: ReservationPhase,
    ) {
        let Some(reservation) = self.current.remove(&number) else { return };
        let view = reservation.view(number, origin.at);
        let Reservation { terms, booking: Some(mut booking) } = reservation else { return };
        if phase == ReservationPhase::Released {
            booking.give_up(&terms);
        }
        let earned = booking.earned(&terms);
        let paid =
            ledger.capture(origin, booking.hold, PostingReason::Captured, Account::Fees, earned);
        let refund = Some(booking.price.saturating_sub(paid));
        self.ended.push_back(ReservationView { phase, refund, ..view });
        if self.ended.len() > Self::MAX_ENDED {
            self.ended.pop_front();
        }
    }

    fn get_mut(&mut self, reservation: u64) -> Result<&mut Reservation, ReservationError> {
        self.current
            .get_mut(&reservation)
            .ok_or(ReservationError::UnknownReservation { reservation })
    }

    fn booking(&self, reservation: u64) -> Result<&Booking, ReservationError> {
        let unknown = ReservationError::UnknownReservation { reservation };
        let entry = self.current.get(&reservation).ok_or(unknown)?;
        entry.booking.as_ref().ok_or(ReservationError::NotSold { reservation })
    }
}

impl Reservation {
    fn view(&self, reservation: u64, now: Wall) -> ReservationView {
        let booking = self.booking.as_ref();
        let phase = match booking {
            None => ReservationPhase::Offered,
            Some(_) if now < self.terms.start => ReservationPhase::Booked,
            Some(_) => ReservationPhase::Active,
        };
        ReservationView {
            reservation,
            terms: self.terms.clone(),
            phase,
            holder: booking.map(|booking| Account::Owner(booking.holder)),
            price: booking.map(|booking| booking.price),
            refund: None,
        }
    }
}

fn is_bidding(auctions: &Auctions, number: u64) -> bool {
    auctions.get(number).is_some_and(|auction| auction.phase == AuctionPhase::Open)
}
