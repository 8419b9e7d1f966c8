//! State machine of reservations.
//!
//! A reservation gives one user, its *holder*, a computer or a model for a span of time. Time that
//! cost nothing (a *free* reservation) can be *contested* by another user, which opens an auction
//! with the disputed time as its *lot*. This file reacts to those auctions, hands the time to the
//! winner, and settles the price when a reservation ends. New requests are handled in `request.rs`.

use std::collections::{BTreeMap, VecDeque};

use covey_types::{account::Account, credits::Credits, event::EventKind, ids::NodeId, time::Wall};
use serde::{Deserialize, Serialize};

use super::{
    ActiveReservation, ReservationCommand, ReservationError, ReservationPhase, ReservationTerms,
    ReservationView, booking::Booking, contest::Contest,
};
use crate::market::{
    Auctions, Ledger, MarketResponse, MarketResult, Party, ProposalOrigin,
    auction::{Auction, AuctionOffer},
    ledger::{CreditHoldEnd, PostingReason},
};

/// Replicated state: reservations, their contests, and the most recently ended reservations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reservations {
    /// Running and future reservations by number.
    pub(super) current: BTreeMap<u64, Reservation>,
    /// Ended reservations, oldest first.
    ended: VecDeque<ReservationView>,
    /// Number of the last reservation.
    #[serde(default)]
    last: u64,
    /// Open contests by the number of their auction. Each lot lies within one free reservation.
    #[serde(default)]
    pub(super) contests: BTreeMap<u64, Contest>,
    /// Contests that the holder has won. They are kept for their *truce*, the hours around the lot
    /// that the same challenger may not contest again.
    #[serde(default)]
    pub(super) defended: Vec<Contest>,
}

/// Span of a computer or a model that one user holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Reservation {
    pub(super) terms: ReservationTerms,
    pub(super) holder: NodeId,
    /// If the time is contested, we counter-bid for the holder automatically up to this amount.
    pub(super) limit: Credits,
    /// Price and metering of time that was won at auction; `None` for time that was free.
    pub(super) booking: Option<Booking>,
}

/// Context for applying one log entry: who proposed it, and the other state that it may change.
pub(in crate::market) struct Transaction<'a> {
    pub(in crate::market) auctions: &'a mut Auctions,
    pub(in crate::market) ledger: &'a mut Ledger,
    pub(in crate::market) origin: &'a ProposalOrigin,
    pub(in crate::market) events: &'a mut Vec<EventKind>,
}

impl Transaction<'_> {
    /// Bids for the user of `node`, unless that user leads, bids too little or lacks the credits.
    pub(super) fn bid(&mut self, auction: u64, node: NodeId, amount: Credits) {
        let Self { auctions, ledger, events, origin } = self;
        let origin = ProposalOrigin { by: node, ..**origin };
        let bid = AuctionOffer::Bid(amount);

        // A rejected bid changes nothing, and must not fail the entry that triggered it.
        let _ = auctions.submit_offer(ledger, &origin, auction, &Party::Owner, &bid, events);
    }
}

impl Reservations {
    /// Maximum number of running and future reservations. It is low because every request to a
    /// model scans them.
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
        let mut active = Vec::new();
        for Reservation { terms, holder, .. } in self.current.values() {
            if (terms.start..terms.end).contains(&now) {
                active.push(ActiveReservation {
                    target: terms.target.clone(),
                    holder: *holder,
                    end: terms.end,
                });
            }
        }
        active
    }

    /// Returns the auction's number and the defending holder for each open contest.
    pub fn contested(&self) -> impl Iterator<Item = (u64, NodeId)> {
        self.contests
            .iter()
            .map(|(auction, contest)| (*auction, contest.holder))
    }

    /// Returns each reservation with the time at which its next availability report is due.
    #[must_use]
    pub fn schedule(&self) -> Vec<(Wall, ReservationView)> {
        let mut schedule = Vec::new();
        for (number, reservation) in &self.current {
            let at = self.next_report(reservation);
            if let Some(view) = self.view(*number, at) {
                schedule.push((at, view));
            }
        }
        schedule
    }

    /// Returns the earliest time at which a report is needed: to close an overdue contest, to meter
    /// paid time, or else to end the reservation.
    fn next_report(&self, reservation: &Reservation) -> Wall {
        let Reservation { terms, booking, .. } = reservation;
        let contest_deadlines = self.contests_in(terms).map(|(_, contest)| contest.latest_close());
        let next_metering = booking.as_ref().map(|booking| booking.next_report(terms));

        contest_deadlines.chain(next_metering).min().unwrap_or(terms.end)
    }

    /// Returns all reservations for display at `now`, by their start.
    #[must_use]
    pub fn views(&self, now: Wall) -> Vec<ReservationView> {
        let current = self.current.keys().filter_map(|number| self.view(*number, now));
        let mut views: Vec<ReservationView> = self.ended.iter().cloned().chain(current).collect();
        views.sort_by_key(|view| (view.terms.start, view.reservation));
        views
    }

    /// Returns a reservation that is not settled yet, for display at `now`.
    #[must_use]
    pub fn view(&self, reservation: u64, now: Wall) -> Option<ReservationView> {
        let Reservation { terms, holder, booking, .. } = self.current.get(&reservation)?;
        let phase = if now < terms.start {
            ReservationPhase::Booked
        } else if now < terms.end {
            ReservationPhase::Active
        } else {
            ReservationPhase::Ended
        };

        Some(ReservationView {
            reservation,
            terms: terms.clone(),
            phase,
            holder: *holder,
            price: booking.as_ref().map(|booking| booking.price),
            refund: None,
            contests: self.contests_in(terms).map(|(auction, _)| auction).collect(),
        })
    }

    /// Applies a command.
    pub(in crate::market) fn apply(
        &mut self,
        transaction: &mut Transaction<'_>,
        command: ReservationCommand,
    ) -> MarketResult {
        match command {
            ReservationCommand::Reserve(request) => return self.reserve(transaction, &request),
            ReservationCommand::Report { reservation, is_available } => {
                self.report(transaction, reservation, is_available)?;
            }
            ReservationCommand::Release { reservation } => {
                if self.get_mut(reservation)?.holder != transaction.origin.by {
                    return Err(ReservationError::NotHolder { reservation }.into());
                }
                self.end_early(transaction, reservation, ReservationPhase::Released)?;
            }
            ReservationCommand::Cancel { reservation } => {
                self.end_early(transaction, reservation, ReservationPhase::Cancelled)?;
            }
        }

        Ok(MarketResponse::Recorded)
    }

    /// Reacts to a change in an auction, if that auction is a contest. While it is open, this
    /// counters a rival's bid up to the holder's limit. Once it has closed, the lot goes to the
    /// winner.
    pub(in crate::market) fn follow_auction(
        &mut self,
        transaction: &mut Transaction<'_>,
        auction: u64,
    ) {
        let Some(contest) = self.contests.get(&auction) else {
            return;
        };
        let contested = self
            .current
            .iter()
            .find(|(_, held)| held.terms.overlaps(&contest.lot));
        let Some((&number, held)) = contested else { return };

        if transaction.auctions.has_closed(auction) {
            self.award(transaction, auction, number);
            return;
        }

        // The counter-bid is made in the same log entry as the rival's bid, so it works even while
        // the holder's computer is off.
        if let Some(open) = transaction.auctions.get(auction)
            && let Some(min_bid) = open.rules.mechanism().current_price(transaction.origin.clock)
            && min_bid <= held.limit
        {
            transaction.bid(auction, held.holder, min_bid);
        }
    }

    /// Returns the open contests for parts of a span, each with the number of its auction.
    pub(super) fn contests_in(
        &self,
        terms: &ReservationTerms,
    ) -> impl Iterator<Item = (u64, &Contest)> {
        self.contests
            .iter()
            .map(|(auction, contest)| (*auction, contest))
            .filter(|(_, contest)| contest.lot.overlaps(terms))
    }

    /// Reserves time that nobody holds. If the time directly follows a free reservation of the same
    /// holder, that reservation is extended instead.
    pub(super) fn book_free(&mut self, holder: NodeId, terms: ReservationTerms) {
        for earlier in self.current.values_mut() {
            let is_adjacent = earlier.terms.end == terms.start;
            let is_free_and_own = earlier.holder == holder && earlier.booking.is_none();
            if is_adjacent && is_free_and_own && earlier.terms.target.is_same(&terms.target) {
                earlier.terms.end = terms.end;
                return;
            }
        }

        self.add(Reservation { terms, holder, limit: Credits::default(), booking: None });
    }

    /// Cuts the lot of a closed auction out of the reservation `number`, and books the lot for the
    /// winner.
    fn award(&mut self, transaction: &Transaction<'_>, auction: u64, number: u64) {
        let Some(contest) = self.contests.remove(&auction) else {
            return;
        };

        // The losing bids were refunded, so the auction's only remaining hold is the winner's
        // price.
        let end = CreditHoldEnd::Auction(auction);
        let price_hold = transaction.ledger.holds().find(|(_, hold)| hold.end == end);
        let Some((hold, price)) = price_hold else { return };
        let Account::Owner(winner) = price.from else { return };

        // The previous holder keeps the time before and after the lot. The first of these parts
        // keeps the number of the reservation.
        let Some(held) = self.current.remove(&number) else {
            return;
        };
        let mut parts = held.terms.without(&contest.lot).into_iter();
        if let Some(terms) = parts.next() {
            self.current.insert(number, Reservation { terms, ..held.clone() });
        }
        if let Some(terms) = parts.next() {
            self.add(Reservation { terms, ..held });
        }

        let terms = contest.lot.clone();
        let booking = Some(Booking::new(&terms, price.amount, hold, transaction.origin.at));
        self.add(Reservation { terms, holder: winner, limit: Credits::default(), booking });

        if winner == contest.holder {
            self.defended.push(contest);
        }
    }

    /// Applies a report on the availability of the target: meters the time since the last report,
    /// closes overdue contests, and ends the reservation if its span is over.
    fn report(
        &mut self,
        transaction: &mut Transaction<'_>,
        number: u64,
        is_available: bool,
    ) -> Result<(), ReservationError> {
        let now = transaction.origin.at;
        let Reservation { terms, booking, .. } = self.get_mut(number)?;
        if let Some(booking) = booking {
            booking.meter(terms, now, is_available);
        }

        let terms = terms.clone();
        let overdue: Vec<u64> = self
            .contests_in(&terms)
            .filter(|(_, contest)| contest.latest_close() <= now)
            .map(|(auction, _)| auction)
            .collect();
        for auction in overdue {
            let Transaction { auctions, ledger, origin, events } = transaction;
            auctions.end_phase(ledger, origin, auction, events);
            self.follow_auction(transaction, auction);
        }

        if now >= terms.end {
            self.settle(transaction, number, ReservationPhase::Ended);
        }
        Ok(())
    }

    /// Ends a reservation before its time. Its contests are called off, because the holder no
    /// longer wants the time. Each lot goes at no cost to the leading bidder, or to the original
    /// challenger if the holder was leading.
    fn end_early(
        &mut self,
        transaction: &mut Transaction<'_>,
        number: u64,
        phase: ReservationPhase,
    ) -> Result<(), ReservationError> {
        let terms = self.get_mut(number)?.terms.clone();
        let contests: Vec<_> = self
            .contests
            .extract_if(.., |_, contest| contest.lot.overlaps(&terms))
            .collect();
        self.defended.retain(|contest| !contest.lot.overlaps(&terms));
        self.settle(transaction, number, phase);

        let Transaction { auctions, ledger, origin, events } = transaction;
        for (auction, contest) in contests {
            let rival = match auctions.get(auction).and_then(Auction::leading_user) {
                Some(leader) if leader != contest.holder => leader,
                _ => contest.challenger,
            };

            let reason = "the holder gave up the time".to_owned();
            // This fails only for an auction that is not open, which leaves nothing to cancel.
            let _ = auctions.cancel(ledger, origin, auction, reason, events);
            self.book_free(rival, contest.lot);
        }
        Ok(())
    }

    /// Ends a reservation: pays for the time that was served, and refunds the rest.
    fn settle(&mut self, transaction: &mut Transaction<'_>, number: u64, phase: ReservationPhase) {
        let Transaction { ledger, origin, .. } = transaction;
        let Some(view) = self.view(number, origin.at) else {
            return;
        };
        let Some(Reservation { terms, booking, .. }) = self.current.remove(&number) else {
            return;
        };

        let mut refund = None;
        if let Some(mut booking) = booking {
            if phase == ReservationPhase::Released {
                booking.give_up(&terms);
            }

            let earned = booking.earned(&terms);
            let reason = PostingReason::Captured;
            let paid = ledger.capture(origin, booking.hold, reason, Account::Fees, earned);
            refund = Some(booking.price.saturating_sub(paid));
        }

        // Take the opportunity to forget the truces that are over.
        self.defended.retain(|contest| contest.truce.end > origin.at);

        self.ended.push_back(ReservationView { phase, refund, ..view });
        if self.ended.len() > Self::MAX_ENDED {
            self.ended.pop_front();
        }
    }

    fn add(&mut self, reservation: Reservation) {
        debug_assert!(
            !self
                .current
                .values()
                .any(|other| other.terms.overlaps(&reservation.terms)),
            "$7: two reservations overlap"
        );

        self.last = self.last.saturating_add(1);
        self.current.insert(self.last, reservation);
    }

    fn get_mut(&mut self, reservation: u64) -> Result<&mut Reservation, ReservationError> {
        self.current
            .get_mut(&reservation)
            .ok_or(ReservationError::UnknownReservation { reservation })
    }
}
