//! Handling of a request for time: which parts are free, and which go to an auction.

use std::time::Duration;

use covey_types::{account::Account, credits::Credits, ids::NodeId, time::Wall};

use super::{
    ReservationError, ReservationRequest, ReservationTerms, Reservations,
    contest::Contest,
    machine::{Reservation, Transaction},
};
use crate::market::{
    Auctions, EconomicsError, EconomicsResponse, EconomicsResult, Party, auction::AuctionError,
};

/// Minimum length of free time beside a contest. Two people who ask for "three hours from now"
/// differ by seconds, which are of no use.
const MIN_REMAINDER: Duration = Duration::from_mins(1);

/// Division of the span of a request.
#[derive(Default)]
struct Plan {
    /// Parts that nobody holds.
    free: Vec<ReservationTerms>,
    /// Contests to open.
    contests: Vec<Contest>,
    /// Numbers of the auctions that are open for parts of the span.
    auctions: Vec<u64>,
}

impl Reservations {
    /// Applies a request of the proposing node's user.
    pub(super) fn reserve(
        &mut self,
        transaction: &mut Transaction<'_>,
        request: &ReservationRequest,
    ) -> EconomicsResult {
        let user = transaction.origin.by;
        let now = transaction.origin.at;
        let wanted = request.terms(now)?;
        let plan = self.plan(user, &wanted, now)?;
        self.check_length(user, &wanted, &plan, now)?;
        self.check_capacity(transaction.auctions, &plan)?;
        let min_bids = self.min_bids(transaction, &plan, request);
        check_bids(transaction, &min_bids, request.bid)?;

        // The auctions differ only in valid numbers, so only the first can be rejected.
        let mut auctions = plan.auctions;
        for contest in plan.contests {
            let Transaction { ledger, origin, events, .. } = transaction;
            let terms = contest.auction_terms(&request.lot);
            let lot = Some(contest.lot.clone());
            let number =
                transaction.auctions.create(ledger, origin, &Party::Owner, terms, lot, events)?;
            transaction.bid(number, user, request.bid.unwrap_or_else(|| contest.min_bid()));
            self.contests.insert(number, contest);
            auctions.push(number);
        }

        for terms in plan.free {
            self.book_free(user, terms);
        }
        let mut reservations = Vec::new();
        for (number, own) in &mut self.current {
            if own.holder == user && own.terms.overlaps(&wanted) {
                own.limit = request.bid.unwrap_or(own.limit);
                reservations.push(*number);
            }
        }

        for number in &auctions {
            let is_holder = self.contests.get(number).is_some_and(|it| it.holder == user);
            if let Some(amount) = request.bid.filter(|_| !is_holder) {
                transaction.bid(*number, user, amount);
            }
            self.follow_auction(transaction, *number);
        }
        Ok(EconomicsResponse::Reserved { reservations, auctions })
    }

    fn plan(
        &self,
        user: NodeId,
        wanted: &ReservationTerms,
        now: Wall,
    ) -> Result<Plan, ReservationError> {
        let mut plan = Plan { free: vec![wanted.clone()], ..Plan::default() };
        let mut too_soon = None;
        let mut holds_a_part = false;
        for (&reservation, held) in &self.current {
            if !held.terms.overlaps(wanted) {
                continue;
            }
            plan.free = plan.free.iter().flat_map(|part| part.without(&held.terms)).collect();
            holds_a_part |= held.holder == user;

            let open = self.contests_in(&held.terms).filter(|(_, it)| it.lot.overlaps(wanted));
            let open: Vec<u64> = open.map(|(number, _)| number).collect();
            if held.holder == user || !open.is_empty() {
                plan.auctions.extend(open);
                continue;
            }
            if held.booking.is_some() {
                return Err(ReservationError::Won { reservation });
            }

            let Some(contest) = Contest::new(held.holder, &held.terms, user, wanted, now) else {
                too_soon = Some(ReservationError::TooSoon { reservation });
                continue;
            };
            if self.contests.values().chain(&self.defended).any(|it| contest.repeats(it)) {
                return Err(ReservationError::Repeated { reservation });
            }
            plan.contests.push(contest);
        }

        if !plan.contests.is_empty() || !plan.auctions.is_empty() {
            plan.free.retain(|part| part.length() >= MIN_REMAINDER);
            return Ok(plan);
        }
        too_soon.filter(|_| plan.free.is_empty() && !holds_a_part).map_or(Ok(plan), Err)
    }

    /// Returns the minimum of each bid that the request places.
    fn min_bids(
        &self,
        transaction: &Transaction<'_>,
        plan: &Plan,
        request: &ReservationRequest,
    ) -> Vec<Credits> {
        let mut min_bids: Vec<Credits> = plan.contests.iter().map(Contest::min_bid).collect();
        if request.bid.is_none() {
            return min_bids;
        }

        let user = transaction.origin.by;
        for number in &plan.auctions {
            let Some(auction) = transaction.auctions.get(*number) else { continue };
            let is_holder = self.contests.get(number).is_some_and(|it| it.holder == user);
            if !is_holder && auction.leading_user() != Some(user) {
                min_bids.extend(auction.rules.mechanism().current_price(transaction.origin.clock));
            }
        }
        min_bids
    }

    /// Checks the total future time that the user would hold of the target.
    fn check_length(
        &self,
        user: NodeId,
        wanted: &ReservationTerms,
        plan: &Plan,
        now: Wall,
    ) -> Result<(), ReservationError> {
        let is_own =
            |it: &&Reservation| it.holder == user && it.terms.target.is_same(&wanted.target);
        let held = self.current.values().filter(is_own).map(|it| &it.terms);
        let spans = held.chain(&plan.free).chain(plan.contests.iter().map(|it| &it.lot));
        let total: Duration = spans.map(|terms| terms.end.since(terms.start.max(now))).sum();

        if total > ReservationRequest::MAX_LENGTH { Err(ReservationError::Length) } else { Ok(()) }
    }

    fn check_capacity(&self, auctions: &Auctions, plan: &Plan) -> Result<(), ReservationError> {
        // The end of a contest may cut one reservation into three.
        let pieces = self.contests.len().saturating_add(plan.contests.len()).saturating_mul(2);
        let counts = [self.current.len(), self.defended.len(), plan.free.len(), pieces];
        if counts.iter().sum::<usize>() > Self::CAPACITY {
            return Err(ReservationError::Full { capacity: Self::CAPACITY });
        }
        if auctions.open().count().saturating_add(plan.contests.len()) > Auctions::CAPACITY {
            return Err(ReservationError::Full { capacity: Auctions::CAPACITY });
        }
        Ok(())
    }
}

/// Checks that the user can place all bids of a request.
fn check_bids(
    transaction: &mut Transaction<'_>,
    min_bids: &[Credits],
    bid: Option<Credits>,
) -> Result<(), EconomicsError> {
    let mut total = Credits::default();
    for &min in min_bids {
        let amount = bid.unwrap_or(min);
        if amount < min {
            return Err(AuctionError::TooLow { min }.into());
        }
        total = total.checked_add(amount).unwrap_or(Credits::MAX);
    }

    if total.is_zero() {
        return Ok(());
    }
    Ok(transaction.ledger.check_hold(&Account::Owner(transaction.origin.by), total)?)
}
