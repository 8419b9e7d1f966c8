//! Dutch auction: the price falls until a bidder accepts.
//!
//! The current price is computed from the Raft clock, so a price step needs no log entry. The first
//! bidder to accept pays at once and ends the auction. No credits are therefore on hold while the
//! auction is open, and there is never anything to refund.

use covey_types::{account::Account, credits::Credits};
use serde::{Deserialize, Serialize};

use crate::market::auction::{
    AuctionBidsView, AuctionError, AuctionKind, AuctionOffer, AuctionOptionSpec, AuctionOptions,
    AuctionOutcome, AuctionPhase, BidRow, BidState, Mechanism, OfferTaken, ledger::AuctionLedger,
};

pub(super) const KIND: AuctionKind = AuctionKind {
    name: "dutch",
    summary: "The price falls step by step. The first bidder to accept wins the lot.",
    rule: "The first bidder to accept wins, and pays the current price.",
    options: &[
        AuctionOptionSpec::credits("start", None, "Initial price."),
        AuctionOptionSpec::credits("floor", Some(0), "Lowest price."),
        AuctionOptionSpec::credits("step", None, "Reduction per step."),
        // One second by default; from 10 ms to one day.
        AuctionOptionSpec::ms("interval", 1_000, 10, 86_400_000, "Time between two steps."),
    ],
    offers: &["accept"],
};

/// State of a Dutch auction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dutch {
    start: Credits,
    floor: Credits,
    step: Credits,
    /// Time between two price steps, in nanoseconds.
    interval: u64,
    /// Raft clock at the opening, in nanoseconds.
    opened: u64,
    /// Raft clock at the deadline, in nanoseconds.
    closes: u64,
    /// Winner, price and Raft clock of the sale, once a bidder has accepted.
    taken: Option<(Account, Credits, u64)>,
}

impl Dutch {
    fn elapsed_steps(&self, clock: u64) -> u64 {
        clock.saturating_sub(self.opened).checked_div(self.interval).unwrap_or_default()
    }

    /// Returns the price at which the descent stops. A lot costs at least one credit.
    fn lowest_price(&self) -> Credits {
        self.floor.max(Credits::ONE)
    }

    fn price(&self, clock: u64) -> Credits {
        let steps = self.elapsed_steps(clock);
        let reduction = Credits::new(self.step.get().saturating_mul(steps)).unwrap_or(Credits::MAX);
        self.start.saturating_sub(reduction).max(self.lowest_price())
    }

    /// Returns the time until the next decrease in nanoseconds; `None` at the minimum price.
    fn next_decrease(&self, clock: u64) -> Option<u64> {
        if self.price(clock) <= self.lowest_price() {
            return None;
        }

        let next_step = self.elapsed_steps(clock).saturating_add(1);
        let next_step_at = self.opened.saturating_add(next_step.saturating_mul(self.interval));
        Some(next_step_at.saturating_sub(clock))
    }
}

impl Mechanism for Dutch {
    fn kind(&self) -> &'static AuctionKind {
        &KIND
    }

    fn open(options: &AuctionOptions, opened: u64, closes: u64) -> Result<Self, AuctionError> {
        let start = options.credits("start");
        let floor = options.credits("floor");
        if floor > start {
            return Err(AuctionError::OptionOutOfRange {
                option: "floor".to_owned(),
                value: floor.get(),
                min: 0,
                max: start.get(),
            });
        }

        let step = options.credits("step");
        let interval = options.nanos("interval");
        Ok(Self { start, floor, step, interval, opened, closes, taken: None })
    }

    fn apply_offer(
        &mut self,
        ledger: &mut AuctionLedger<'_>,
        bidder: &Account,
        offer: &AuctionOffer,
    ) -> Result<(OfferTaken, Option<AuctionOutcome>), AuctionError> {
        let AuctionOffer::Accept(max) = offer else { return Err(KIND.wrong_offer_error(offer)) };

        let price = self.price(ledger.clock());
        if *max < price {
            return Err(AuctionError::PriceAbove { price });
        }

        // A sale is always paid from a hold, so create one and use it up at once.
        let hold = ledger.hold(bidder, price)?;
        self.taken = Some((bidder.clone(), price, ledger.clock()));

        let mut outcome = AuctionOutcome::default();
        ledger.sell(&mut outcome, hold, price, price);
        Ok((OfferTaken::Won { price }, Some(outcome)))
    }

    fn phase(&self) -> AuctionPhase {
        AuctionPhase::Open
    }

    fn closes(&self) -> u64 {
        self.closes
    }

    fn end_phase(&mut self, _ledger: &mut AuctionLedger<'_>) -> Option<AuctionOutcome> {
        // The deadline was reached without a buyer.
        Some(AuctionOutcome::default())
    }

    fn refund(&mut self, _ledger: &mut AuctionLedger<'_>) -> AuctionOutcome {
        AuctionOutcome::default()
    }

    fn current_price(&self, clock: u64) -> Option<Credits> {
        Some(self.price(clock))
    }

    fn bids(&self) -> u64 {
        u64::from(self.taken.is_some())
    }

    fn view(&self, clock: u64) -> AuctionBidsView {
        let winning_bid = self.taken.as_ref().map(|(winner, price, sold_at)| BidRow {
            position: 1,
            bidder: winner.clone(),
            amount: Some(*price),
            after_ms: sold_at.saturating_sub(self.opened) / 1_000_000,
            state: BidState::Won,
        });

        // The displayed price stops falling at the sale or at the deadline.
        let price_clock = match self.taken {
            Some((_, _, sold_at)) => sold_at.min(self.closes),
            None => clock.min(self.closes),
        };

        AuctionBidsView::Descending {
            start: self.start,
            floor: self.lowest_price(),
            step: self.step,
            interval_ms: self.interval / 1_000_000,
            duration_ms: self.closes.saturating_sub(self.opened) / 1_000_000,
            price: self.price(price_clock),
            next_step_ms: self.next_decrease(price_clock).map(|nanos| nanos / 1_000_000),
            winning_bid,
        }
    }
}
