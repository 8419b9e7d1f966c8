//! English auction: open, ascending bids.
//!
//! The credits of the leading bid are on *hold* in the ledger, so the winner can always pay. The
//! hold is released as soon as a higher bid arrives. The auction ends at its deadline, which late
//! bids can extend, or when a bid reaches the buy-now price.

use std::collections::VecDeque;

use covey_types::{account::Account, credits::Credits};
use serde::{Deserialize, Serialize};

use crate::market::auction::{
    AuctionBidsView, AuctionError, AuctionKind, AuctionOffer, AuctionOptionSpec, AuctionOptions,
    AuctionOutcome, AuctionPhase, BidRow, BidState, Mechanism, OfferTaken, ledger::AuctionLedger,
};

pub(super) const KIND: AuctionKind = AuctionKind {
    name: "english",
    summary: "Open ascending bids. The credits of the leading bid are held, and returned when it \
              is outbid.",
    rule: "The highest bidder wins and pays the bid. Each bid must exceed the last one.",
    options: &[
        AuctionOptionSpec::credits("reserve", Some(0), "Minimum price."),
        AuctionOptionSpec::credits("increment", Some(1), "Minimum increase over the last bid."),
        AuctionOptionSpec::credits("buy_now", Some(0), "Price that wins at once; 0: off."),
        // Off by default; at most one hour.
        AuctionOptionSpec::ms(
            "extension",
            0,
            0,
            3_600_000,
            "Late bids extend the auction by \
            this time, against sniping; 0: off.",
        ),
    ],
    offers: &["bid"],
};

/// State of an English auction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct English {
    /// Minimum of the first bid.
    reserve: Credits,
    /// Minimum increase over the last bid.
    increment: Credits,
    /// Price that wins at once; zero if there is none.
    buy_now: Credits,
    /// Minimum time that remains after each bid, in nanoseconds; zero turns extensions off.
    extension: u64,
    /// Raft clock at the opening, in nanoseconds.
    opened: u64,
    /// Raft clock at the deadline, in nanoseconds.
    closes: u64,
    /// Number of times that a late bid moved the deadline.
    extended: u64,
    /// Number of all bids, including those dropped from `recent_bids`.
    bids: u64,
    /// Newest bids; the last one leads.
    recent_bids: VecDeque<EnglishBid>,
    /// Number of the ledger hold for the leading bid; `None` before the first bid and after the
    /// end.
    hold: Option<u64>,
    sold: bool,
}

/// Accepted bid, with the Raft clock at which it was placed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct EnglishBid {
    bidder: Account,
    amount: Credits,
    at: u64,
}

impl English {
    /// Number of bids kept for display, enough for a few screens.
    const MAX_DISPLAYED_BIDS: usize = 200;

    fn minimum_bid(&self) -> Credits {
        match self.recent_bids.back() {
            Some(last_bid) => last_bid.amount.checked_add(self.increment).unwrap_or(Credits::MAX),
            None => self.reserve.max(Credits::ONE),
        }
    }

    /// Returns the state of the last bid.
    fn last_bid_state(&self) -> BidState {
        if self.hold.is_some() {
            BidState::Leads
        } else if self.sold {
            BidState::Won
        } else {
            BidState::Returned
        }
    }

    fn add_bid(&mut self, bid: EnglishBid) {
        // A late bid moves the deadline, so that the other bidders have time to respond.
        let extended_deadline = bid.at.saturating_add(self.extension);
        if self.extension > 0 && extended_deadline > self.closes {
            self.closes = extended_deadline;
            self.extended = self.extended.saturating_add(1);
        }

        self.bids = self.bids.saturating_add(1);
        if self.recent_bids.len() == Self::MAX_DISPLAYED_BIDS {
            self.recent_bids.pop_front();
        }
        self.recent_bids.push_back(bid);
    }
}

impl Mechanism for English {
    fn kind(&self) -> &'static AuctionKind {
        &KIND
    }

    fn open(options: &AuctionOptions, opened: u64, closes: u64) -> Result<Self, AuctionError> {
        let reserve = options.credits("reserve");
        let buy_now = options.credits("buy_now");
        if !buy_now.is_zero() && buy_now < reserve {
            return Err(AuctionError::OptionOutOfRange {
                option: "buy_now".to_owned(),
                value: buy_now.get(),
                min: reserve.get(),
                max: Credits::MAX.get(),
            });
        }

        Ok(Self {
            reserve,
            increment: options.credits("increment").max(Credits::ONE),
            buy_now,
            extension: options.nanos("extension"),
            opened,
            closes,
            extended: 0,
            bids: 0,
            recent_bids: VecDeque::new(),
            hold: None,
            sold: false,
        })
    }

    fn apply_offer(
        &mut self,
        ledger: &mut AuctionLedger<'_>,
        bidder: &Account,
        offer: &AuctionOffer,
    ) -> Result<(OfferTaken, Option<AuctionOutcome>), AuctionError> {
        let AuctionOffer::Bid(offered) = *offer else { return Err(KIND.wrong_offer_error(offer)) };
        if self.leader() == Some(bidder) {
            return Err(AuctionError::AlreadyLeading { account: bidder.clone() });
        }

        let minimum_bid = self.minimum_bid();
        if offered < minimum_bid {
            return Err(AuctionError::TooLow { min: minimum_bid });
        }

        // A bid above the buy-now price is lowered to that price, but not below the minimum bid.
        let is_buy_now = !self.buy_now.is_zero() && offered >= self.buy_now;
        let amount = if is_buy_now { self.buy_now.max(minimum_bid) } else { offered };

        // The new hold comes first: if the bidder cannot pay, the previous bid must stand.
        let hold = ledger.hold(bidder, amount)?;
        if let Some(previous_hold) = self.hold.replace(hold) {
            ledger.release(previous_hold);
        }
        self.add_bid(EnglishBid { bidder: bidder.clone(), amount, at: ledger.clock() });

        if is_buy_now {
            return Ok((OfferTaken::Won { price: amount }, self.end_phase(ledger)));
        }
        Ok((OfferTaken::Leads { closes: self.closes }, None))
    }

    fn phase(&self) -> AuctionPhase {
        AuctionPhase::Open
    }

    fn closes(&self) -> u64 {
        self.closes
    }

    fn end_phase(&mut self, ledger: &mut AuctionLedger<'_>) -> Option<AuctionOutcome> {
        let mut outcome = AuctionOutcome::default();
        if let Some(hold) = self.hold.take()
            && let Some(winning_bid) = self.recent_bids.back()
        {
            // The price is the bid itself.
            ledger.sell(&mut outcome, hold, winning_bid.amount, winning_bid.amount);
            self.sold = true;
        }
        Some(outcome)
    }

    fn refund(&mut self, ledger: &mut AuctionLedger<'_>) -> AuctionOutcome {
        let mut outcome = AuctionOutcome::default();
        if let Some(hold) = self.hold.take() {
            ledger.refund(&mut outcome, hold);
        }
        outcome
    }

    fn current_price(&self, _clock: u64) -> Option<Credits> {
        Some(self.minimum_bid())
    }

    fn leader(&self) -> Option<&Account> {
        self.recent_bids.back().map(|bid| &bid.bidder)
    }

    fn bids(&self) -> u64 {
        self.bids
    }

    fn view(&self, _clock: u64) -> AuctionBidsView {
        // The rows run from the newest bid back, as far as the bids are kept.
        let positions = (1..=self.bids).rev();
        let mut rows = Vec::new();
        for (position, bid) in positions.zip(self.recent_bids.iter().rev()) {
            rows.push(BidRow {
                position,
                bidder: bid.bidder.clone(),
                amount: Some(bid.amount),
                after_ms: bid.at.saturating_sub(self.opened) / 1_000_000,
                state: if position == self.bids { self.last_bid_state() } else { BidState::Outbid },
            });
        }

        AuctionBidsView::Ascending {
            reserve: self.reserve,
            increment: self.increment,
            buy_now: if self.buy_now.is_zero() { None } else { Some(self.buy_now) },
            extended: self.extended,
            rows,
        }
    }
}
