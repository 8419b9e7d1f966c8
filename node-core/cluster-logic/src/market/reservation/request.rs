//! Handling of a request for time: which parts are free, and which go to an auction.
//!
//! The requested span may overlap several reservations. Time that nobody holds is booked at once,
//! and time that another user got for free is *contested* in an auction. The whole request is
//! planned and checked before anything changes, because an error must leave the state as it was.

use std::time::Duration;

use covey_types::{account::Account, credits::Credits, ids::NodeId, time::Wall};

use super::{
    ReservationError, ReservationRequest, ReservationTerms, Reservations, contest::Contest,
    machine::Transaction,
};
use crate::market::{
    Auctions, MarketError, MarketResponse, MarketResult, Party, auction::AuctionError,
};

/// When a request leads to a contest, unreserved leftovers shorter than this are not booked. If two
/// people ask for "three hours from now" seconds apart, the second has no use for those seconds.
const MIN_REMAINDER: Duration = Duration::from_mins(1);

/// How a requested span splits into parts that can be booked, and parts that go to auction.
#[derive(Default)]
struct Plan {
    /// Parts that nobody holds.
    unreserved: Vec<ReservationTerms>,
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
    ) -> MarketResult {
        let user = transaction.origin.by;
        let now = transaction.origin.at;

        let wanted = request.terms(now)?;
        let plan = self.plan(user, &wanted, now)?;
        self.check_length(user, &wanted, &plan, now)?;
        self.check_capacity(transaction.auctions, &plan)?;
        let min_bids = self.min_bids(transaction, &plan, request);
        check_bids(transaction, &min_bids, request.bid)?;

        // Creating an auction can fail, but not halfway through this loop. The auctions differ only
        // in values that we computed ourselves, so either the first one fails or none does.
        let mut auctions = plan.auctions;
        for contest in plan.contests {
            let Transaction { ledger, origin, events, .. } = transaction;
            let terms = contest.auction_terms(&request.lot);
            let lot = Some(contest.lot.clone());
            let number =
                transaction
                    .auctions
                    .create(ledger, origin, &Party::Owner, terms, lot, events)?;

            transaction.bid(number, user, request.bid.unwrap_or_else(|| contest.min_bid()));
            self.contests.insert(number, contest);
            auctions.push(number);
        }

        for terms in plan.unreserved {
            self.book_free(user, terms);
        }

        // For time that the user holds, the bid becomes the limit for automatic counter-bids.
        let mut reservations = Vec::new();
        for (number, own) in &mut self.current {
            if own.holder == user && own.terms.overlaps(&wanted) {
                own.limit = request.bid.unwrap_or(own.limit);
                reservations.push(*number);
            }
        }

        // Bid in the auctions. If the user is defending its own time, we don't bid the full amount,
        // but let `follow_auction` bid just enough to lead.
        for number in &auctions {
            if let Some(amount) = request.bid
                && !self.is_defending(user, *number)
            {
                transaction.bid(*number, user, amount);
            }
            self.follow_auction(transaction, *number);
        }

        Ok(MarketResponse::Reserved { reservations, auctions })
    }

    /// Whether `user` holds the time that is contested in `auction`.
    fn is_defending(&self, user: NodeId, auction: u64) -> bool {
        self.contests
            .get(&auction)
            .is_some_and(|contest| contest.holder == user)
    }

    /// Divides `wanted` into unreserved time, new contests, and auctions that are already open.
    fn plan(
        &self,
        user: NodeId,
        wanted: &ReservationTerms,
        now: Wall,
    ) -> Result<Plan, ReservationError> {
        let mut plan = Plan { unreserved: vec![wanted.clone()], ..Plan::default() };
        let mut too_soon = None;
        let mut holds_a_part = false;

        for (&reservation, held) in &self.current {
            if !held.terms.overlaps(wanted) {
                continue;
            }

            plan.unreserved = plan
                .unreserved
                .iter()
                .flat_map(|part| part.without(&held.terms))
                .collect();
            holds_a_part |= held.holder == user;

            // The user joins the auctions that are open for this time, instead of opening another.
            let open: Vec<u64> = self
                .contests_in(&held.terms)
                .filter(|(_, contest)| contest.lot.overlaps(wanted))
                .map(|(number, _)| number)
                .collect();
            if held.holder == user || !open.is_empty() {
                plan.auctions.extend(open);
                continue;
            }

            // Time that was won at auction is final.
            if held.booking.is_some() {
                return Err(ReservationError::Won { reservation });
            }

            let Some(contest) = Contest::new(held.holder, &held.terms, user, wanted, now) else {
                too_soon = Some(ReservationError::TooSoon { reservation });
                continue;
            };
            let mut earlier_contests = self.contests.values().chain(&self.defended);
            if earlier_contests.any(|earlier| contest.repeats(earlier)) {
                return Err(ReservationError::Repeated { reservation });
            }
            plan.contests.push(contest);
        }

        if !plan.contests.is_empty() || !plan.auctions.is_empty() {
            plan.unreserved.retain(|part| part.length() >= MIN_REMAINDER);
            return Ok(plan);
        }

        // A part that would be over before its auction ends is skipped. That is an error only if
        // the user gets nothing else.
        let gets_nothing = plan.unreserved.is_empty() && !holds_a_part;
        if gets_nothing && let Some(error) = too_soon {
            return Err(error);
        }
        Ok(plan)
    }

    /// Returns the minimum bid of each auction in which the request will bid. Without an explicit
    /// amount, it bids only in the contests that it opens.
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
            let Some(auction) = transaction.auctions.get(*number) else {
                continue;
            };
            if self.is_defending(user, *number) || auction.leading_user() == Some(user) {
                continue;
            }

            if let Some(price) = auction.rules.mechanism().current_price(transaction.origin.clock) {
                min_bids.push(price);
            }
        }
        min_bids
    }

    /// Checks that the user's future time on this target stays within the limit, even if the user
    /// wins all new contests.
    fn check_length(
        &self,
        user: NodeId,
        wanted: &ReservationTerms,
        plan: &Plan,
        now: Wall,
    ) -> Result<(), ReservationError> {
        let already_held = self
            .current
            .values()
            .filter(|held| held.holder == user && held.terms.target.is_same(&wanted.target))
            .map(|held| &held.terms);
        let contested = plan.contests.iter().map(|contest| &contest.lot);

        let total: Duration = already_held
            .chain(&plan.unreserved)
            .chain(contested)
            .map(|terms| terms.end.since(terms.start.max(now)))
            .sum();
        if total > ReservationRequest::MAX_LENGTH {
            return Err(ReservationError::Length);
        }
        Ok(())
    }

    /// Checks that there is room for the plan, however its contests end.
    fn check_capacity(&self, auctions: &Auctions, plan: &Plan) -> Result<(), ReservationError> {
        // When a contest ends, it may cut one reservation into three, so it needs room for two
        // more.
        let pieces = self
            .contests
            .len()
            .saturating_add(plan.contests.len())
            .saturating_mul(2);
        let counts = [self.current.len(), self.defended.len(), plan.unreserved.len(), pieces];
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
) -> Result<(), MarketError> {
    let account = Account::Owner(transaction.origin.by);
    let mut total = Credits::default();
    for &min in min_bids {
        let amount = bid.unwrap_or(min);
        if amount < min {
            return Err(AuctionError::TooLow { min }.into());
        }
        total = transaction.ledger.add_to_sum(&account, total, amount)?;
    }

    if total.is_zero() {
        return Ok(());
    }
    Ok(transaction.ledger.check_hold(&account, total)?)
}
