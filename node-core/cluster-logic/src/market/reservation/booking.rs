//! Sale of a reservation, and the metering of the time that was served.
//!
//! A user who wins time at auction pays only for the part that is *served*, in which the computer
//! or model is available. One member, the reservation's *steward*, reports the availability at
//! intervals. A `Booking` adds up the time between consecutive reports that say "available".

use std::time::Duration;

use covey_types::{DurationExt as _, credits::Credits, time::Wall};
use serde::{Deserialize, Serialize};

use super::ReservationTerms;

/// Number of reports to aim for during a reservation. One interval is then worth 1% of the price,
/// which bounds the error at the start and at the end of an outage.
const REPORTS_PER_SPAN: u64 = 100;
/// Minimum interval between two reports, in milliseconds.
const MIN_REPORT_INTERVAL_MS: u64 = 1_000;
/// Maximum interval between two reports, in milliseconds.
const MAX_REPORT_INTERVAL_MS: u64 = 60_000;
/// A report that is later than this counts as an outage. A shorter delay may just mean that the
/// steward or the Raft leader had to be replaced.
const MAX_REPORT_DELAY: Duration = Duration::from_secs(30);

/// Price of a sold reservation, and the time that was served so far.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Booking {
    pub(super) price: Credits,
    /// Number of the ledger hold that contains the price.
    pub(super) hold: u64,
    /// Time up to which the reservation has been counted as either served or not.
    metered_until: Wall,
    /// Time before `metered_until` that the holder has to pay for.
    served_ms: u64,
    /// `true` if the target was available at the latest report.
    was_available: bool,
}

impl Booking {
    /// Creates the booking for a sale at the time `at`. If the span has already begun, the part
    /// before the sale is not charged.
    pub(super) fn new(terms: &ReservationTerms, price: Credits, hold: u64, at: Wall) -> Self {
        let metered_until = at.max(terms.start).min(terms.end);
        Self { price, hold, metered_until, served_ms: 0, was_available: true }
    }

    /// Returns the time at which the next report is due.
    pub(super) fn next_report(&self, terms: &ReservationTerms) -> Wall {
        let interval_ms = terms.length().saturating_millis() / REPORTS_PER_SPAN;
        let interval_ms = interval_ms.clamp(MIN_REPORT_INTERVAL_MS, MAX_REPORT_INTERVAL_MS);
        Wall(self.metered_until.0.saturating_add(interval_ms)).min(terms.end)
    }

    /// Accounts for the time up to a report. The time is served if the report is not late, and the
    /// target was available at both ends.
    pub(super) fn meter(&mut self, terms: &ReservationTerms, at: Wall, is_available: bool) {
        if at <= self.metered_until {
            return;
        }

        let is_late = at.since(self.next_report(terms)) > MAX_REPORT_DELAY;
        let is_served = self.was_available && is_available && !is_late;
        self.advance(at.min(terms.end), is_served);
        self.was_available = is_available;
    }

    /// Charges for the rest of the span when the holder gives it up: half of it, or nothing if the
    /// target is unavailable.
    ///
    /// With a full refund, a user could outbid a rival and then back out at no cost. With no
    /// refund, nobody would have a reason to give unused time back.
    pub(super) fn give_up(&mut self, terms: &ReservationTerms) {
        let halfway = Wall(self.metered_until.0.midpoint(terms.end.0));
        self.advance(halfway, self.was_available);
    }

    /// Returns the share of the price for the time that was served, to the nearest credit.
    pub(super) fn earned(&self, terms: &ReservationTerms) -> Credits {
        let product = u128::from(self.price.get()).saturating_mul(u128::from(self.served_ms));
        let length_ms = terms.length().as_millis();
        // Adding half of the divisor rounds to the nearest credit, instead of down.
        let share = product
            .saturating_add(length_ms / 2)
            .checked_div(length_ms)
            .unwrap_or_default();

        let Ok(share) = u64::try_from(share) else {
            return self.price;
        };
        Credits::new(share).unwrap_or(self.price)
    }

    /// Accounts for the time up to `until`, as served or as an outage.
    fn advance(&mut self, until: Wall, is_served: bool) {
        if is_served {
            let elapsed_ms = until.since(self.metered_until).saturating_millis();
            self.served_ms = self.served_ms.saturating_add(elapsed_ms);
        }
        self.metered_until = until;
    }
}
