//! State machine of reservations.

use std::collections::{BTreeMap, VecDeque};

use covey_types::{account::Account, credits::Credits, event::EventKind, ids::NodeId, time::Wall};
use serde::{Deserialize, Serialize};

use super::{
    ActiveReservation, ReservationCommand, ReservationError, ReservationPhase, ReservationTerms,
    ReservationView, booking::Booking, contest::Contest,
};
use crate::market::{
    Auctions, EconomicsResponse, EconomicsResult, Ledger, Party, ProposalOrigin,
    auction::{Auction, AuctionOffer},
    ledger::{CreditHoldEnd, PostingReason},
};

/// Replicated state: reservations, their contests, and the most recently ended reservations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reservations {
    /// Present and future reservations by number.
    pub(super) current: BTreeMap<u64, Reservation>,
    /// Ended reservations, oldest first.
    ended: VecDeque<ReservationView>,
    /// Number of the last reservation.
    #[serde(default)]
    last: u64,
    /// Open contests by the number of their auction. Each lot lies within one free reservation.
    #[serde(default)]
    pub(super) contests: BTreeMap<u64, Contest>,
    /// Contests that the holder has won, while their truce lasts.
    #[serde(default)]
    pub(super) defended: Vec<Contest>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Reservation {
    pub(super) terms: ReservationTerms,
    pub(super) holder: NodeId,
    /// Highest bid that is placed for the holder in a contest.
    pub(super) limit: Credits,
    /// `None` for time that was free.
    pub(super) booking: Option<Booking>,
}

/// One entry of the log, with the other parts of the state that it may change.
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
        let _outcome = auctions.submit_offer(ledger, &origin, auction, &Party::Owner, &bid, events);
    }
}

impl Reservations {
    /// Maximum number of present and future reservations. Each request to a model scans them.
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
        let is_in_force = |it: &&Reservation| (it.terms.start..it.terms.end).contains(&now);
        let active = |Reservation { terms, holder, .. }: &Reservation| ActiveReservation {
            target: terms.target.clone(),
            holder: *holder,
            end: terms.end,
        };
        self.current.values().filter(is_in_force).map(active).collect()
    }

    /// Returns the auction and the present holder of each open contest.
    pub fn contested(&self) -> impl Iterator<Item = (u64, NodeId)> {
        self.contests.iter().map(|(auction, contest)| (*auction, contest.holder))
    }

    /// Returns the time of the next report for each reservation.
    #[must_use]
    pub fn schedule(&self) -> Vec<(Wall, ReservationView)> {
        let next_report = |(number, Reservation { terms, booking, .. }): (&u64, &Reservation)| {
            let metering = booking.as_ref().map(|booking| booking.next_report(terms));
            let closes = self.contests_in(terms).map(|(_, contest)| contest.latest_close());
            let at = closes.chain(metering).min().unwrap_or(terms.end);
            Some((at, self.view(*number, at)?))
        };
        self.current.iter().filter_map(next_report).collect()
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
    ) -> EconomicsResult {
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
        Ok(EconomicsResponse::Recorded)
    }

    /// Follows a change of an auction: answers a rival's bid up to the holder's limit, or hands the
    /// lot to the winner.
    pub(in crate::market) fn follow_auction(
        &mut self,
        transaction: &mut Transaction<'_>,
        auction: u64,
    ) {
        let Some(contest) = self.contests.get(&auction) else { return };
        let held = self.current.iter().find(|(_, it)| it.terms.overlaps(&contest.lot));
        let Some((&number, held)) = held else { return };
        if transaction.auctions.has_closed(auction) {
            self.award(transaction, auction, number);
            return;
        }

        let clock = transaction.origin.clock;
        let rules = transaction.auctions.get(auction).map(|it| it.rules.mechanism());
        let min_bid = rules.and_then(|rules| rules.current_price(clock));
        if let Some(amount) = min_bid.filter(|amount| *amount <= held.limit) {
            transaction.bid(auction, held.holder, amount);
        }
    }

    /// Returns the open contests for parts of a span, each with the number of its auction.
    pub(super) fn contests_in(
        &self,
        terms: &ReservationTerms,
    ) -> impl Iterator<Item = (u64, &Contest)> {
        let contests = self.contests.iter().map(|(auction, contest)| (*auction, contest));
        contests.filter(|(_, contest)| contest.lot.overlaps(terms))
    }

    /// Reserves time that nobody holds. It extends a free reservation of the holder that it follows.
    pub(super) fn book_free(&mut self, holder: NodeId, terms: ReservationTerms) {
        let precedes = |it: &&mut Reservation| {
            let is_adjacent = it.terms.end == terms.start;
            let is_free_and_own = it.holder == holder && it.booking.is_none();
            is_adjacent && is_free_and_own && it.terms.target.is_same(&terms.target)
        };
        match self.current.values_mut().find(precedes) {
            Some(earlier) => earlier.terms.end = terms.end,
            None => {
                self.add(Reservation { terms, holder, limit: Credits::default(), booking: None });
            }
        }
    }

    /// Cuts the lot of a closed auction out of the reservation `number`, and books it for the winner.
    fn award(&mut self, transaction: &Transaction<'_>, auction: u64, number: u64) {
        let Some(contest) = self.contests.remove(&auction) else { return };
        // The price is the only hold that outlasts an auction.
        let end = CreditHoldEnd::Auction(auction);
        let price_hold = transaction.ledger.holds().find(|(_, hold)| hold.end == end);
        let Some((hold, price)) = price_hold else { return };
        let Account::Owner(holder) = price.from else { return };
        let Some(held) = self.current.remove(&number) else { return };

        let parts = held.terms.without(&contest.lot).into_iter();
        let mut parts = parts.map(|terms| Reservation { terms, ..held.clone() });
        self.current.extend(parts.next().map(|first| (number, first)));
        if let Some(second) = parts.next() {
            self.add(second);
        }

        let terms = contest.lot.clone();
        let booking = Some(Booking::new(&terms, price.amount, hold, transaction.origin.at));
        self.add(Reservation { terms, holder, limit: Credits::default(), booking });
        if holder == contest.holder {
            self.defended.push(contest);
        }
    }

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
        let overdue = self.contests_in(&terms).filter(|(_, it)| it.latest_close() <= now);
        let overdue: Vec<u64> = overdue.map(|(auction, _)| auction).collect();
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

    /// Ends a reservation before its time. Its contests are called off, and each lot goes for free to
    /// the rival who leads, or else to the challenger.
    fn end_early(
        &mut self,
        transaction: &mut Transaction<'_>,
        number: u64,
        phase: ReservationPhase,
    ) -> Result<(), ReservationError> {
        let terms = self.get_mut(number)?.terms.clone();
        let contests: Vec<_> =
            self.contests.extract_if(.., |_, contest| contest.lot.overlaps(&terms)).collect();
        self.defended.retain(|contest| !contest.lot.overlaps(&terms));
        self.settle(transaction, number, phase);

        let Transaction { auctions, ledger, origin, events } = transaction;
        for (auction, contest) in contests {
            let leader = auctions.get(auction).and_then(Auction::leading_user);
            let rival = leader.filter(|node| *node != contest.holder).unwrap_or(contest.challenger);
            let reason = "the holder gave up the time".to_owned();
            let _outcome = auctions.cancel(ledger, origin, auction, reason, events);
            self.book_free(rival, contest.lot);
        }
        Ok(())
    }

    /// Ends a reservation: pays for the time that was served, and refunds the rest.
    fn settle(&mut self, transaction: &mut Transaction<'_>, number: u64, phase: ReservationPhase) {
        let Transaction { ledger, origin, .. } = transaction;
        let Some(view) = self.view(number, origin.at) else { return };
        let Some(Reservation { terms, booking, .. }) = self.current.remove(&number) else { return };

        let refund = booking.map(|mut booking| {
            if phase == ReservationPhase::Released {
                booking.give_up(&terms);
            }
            let earned = booking.earned(&terms);
            let reason = PostingReason::Captured;
            let paid = ledger.capture(origin, booking.hold, reason, Account::Fees, earned);
            booking.price.saturating_sub(paid)
        });

        self.defended.retain(|contest| contest.truce.end > origin.at);
        self.ended.push_back(ReservationView { phase, refund, ..view });
        if self.ended.len() > Self::MAX_ENDED {
            self.ended.pop_front();
        }
    }

    fn add(&mut self, reservation: Reservation) {
        debug_assert!(
            !self.current.values().any(|other| other.terms.overlaps(&reservation.terms)),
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
