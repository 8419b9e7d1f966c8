//! Terms of a contest: the auction for time that one user holds and another wants.
//!
//! The *challenger* asks for time that the *holder* has reserved for free. The disputed time is the
//! *lot* of an English auction, which lasts long enough for the holder to notice and to bid back. A
//! holder who wins gets a *truce*: the same challenger cannot contest the hours around the lot.

use std::time::Duration;

use covey_types::{DurationExt as _, credits::Credits, ids::NodeId, time::Wall};
use serde::{Deserialize, Serialize};

use super::{ReservationTerms, terms::after};
use crate::market::auction::{AuctionQualification, AuctionTerms};

/// Minimum duration of the bidding: enough for a holder who sits at the screen.
const MIN_BIDDING: Duration = Duration::from_secs(30);
/// Maximum duration of the bidding for time that is wanted now: enough to pick up a phone.
const MAX_URGENT_BIDDING: Duration = Duration::from_mins(10);
/// Maximum duration of the bidding for later time: it outlasts a night or a day at work.
const MAX_BIDDING: Duration = Duration::from_hours(24);
/// Maximum time that is allowed for a counter-bid. An English auction accepts no longer extension.
const MAX_EXTENSION: Duration = Duration::from_hours(1);
/// Time after the start of the lot at which the bidding ends in any case. This limit is needed
/// because the auction's own deadline is by the Raft clock, which stands still in an outage.
const MAX_OVERRUN: Duration = Duration::from_mins(30);
/// Length of the truce before and after the lot, in which the challenger cannot try again.
/// Otherwise an evening could be contested minute by minute, until the holder has no credits left.
const TRUCE: Duration = Duration::from_hours(6);
/// The minimum bid is one credit per hour. At that price, the default weekly allowance of credits
/// is not enough to take a computer for the whole week.
const MS_PER_CREDIT: u64 = 3_600_000;

/// Contest for a part of a reservation that was free.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Contest {
    /// Time that the winner gets.
    pub(super) lot: ReservationTerms,
    pub(super) holder: NodeId,
    pub(super) challenger: NodeId,
    /// Span that the challenger cannot contest again, unless the holder loses.
    pub(super) truce: ReservationTerms,
    /// Duration of the bidding, without extensions.
    bidding: Duration,
}

impl Contest {
    /// Returns the contest for the time in which `held` and `wanted` overlap; `None` if they don't,
    /// or if that time would be over before the bidding ends.
    ///
    /// The bidding lasts a tenth of the holder's remaining time. It does not depend on the wanted
    /// length, or a challenger could rush the holder by asking for very little. If the wanted time
    /// is further ahead, the bidding takes half of the wait instead: two hours for a lot in four
    /// hours.
    pub(super) fn new(
        holder: NodeId,
        held: &ReservationTerms,
        challenger: NodeId,
        wanted: &ReservationTerms,
        now: Wall,
    ) -> Option<Self> {
        let overlap = held.within(wanted.start, wanted.end)?;

        let holder_time_left = held.end.since(now);
        let wait = overlap.start.since(now);
        let urgent_bidding = holder_time_left
            .checked_div(10)?
            .clamp(MIN_BIDDING, MAX_URGENT_BIDDING);
        let bidding = wait.checked_div(2)?.clamp(urgent_bidding, MAX_BIDDING);

        // The holder keeps the time during the bidding, so only the time after it is for sale.
        let lot = overlap.within(after(now, bidding), overlap.end)?;

        let truce_start = Wall(lot.start.0.saturating_sub(TRUCE.saturating_millis()));
        let truce = held.within(truce_start, after(lot.end, TRUCE))?;
        Some(Self { lot, holder, challenger, truce, bidding })
    }

    /// Returns `true` if this contest would break the truce of an `earlier` one.
    pub(super) fn repeats(&self, earlier: &Self) -> bool {
        self.challenger == earlier.challenger
            && self.holder == earlier.holder
            && earlier.truce.overlaps(&self.lot)
    }

    /// Returns the lowest first bid.
    pub(super) fn min_bid(&self) -> Credits {
        let hours = self.lot.length().saturating_millis().div_ceil(MS_PER_CREDIT);
        Credits::new(hours).unwrap_or(Credits::MAX)
    }

    /// Returns the time at which the bidding ends at the latest.
    pub(super) fn latest_close(&self) -> Wall {
        after(self.lot.start, MAX_OVERRUN).min(self.lot.end)
    }

    /// Returns the terms of the auction. A late bid extends it, so that the other side has time for
    /// a counter-bid.
    pub(super) fn auction_terms(&self, description: &str) -> AuctionTerms {
        let extension = self.bidding.checked_div(2).unwrap_or_default().min(MAX_EXTENSION);
        let options = [
            ("reserve".to_owned(), self.min_bid().get()),
            ("extension".to_owned(), extension.saturating_millis()),
        ];

        AuctionTerms {
            kind: "english".to_owned(),
            lot: description.to_owned(),
            duration: self.bidding,
            options: options.into(),
            qualification: AuctionQualification::default(),
            solicits: false,
        }
    }
}
