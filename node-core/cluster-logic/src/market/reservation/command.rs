//! Commands about reservations.
//!
//! A user reserves a *target*, which is a computer or a model, for a span of time. A request for
//! time that another user holds opens a *contest*, an auction for that time. The *steward* of a
//! reservation is the member that is selected to report on it.

use std::time::Duration;

use covey_types::{credits::Credits, time::Wall};
use serde::{Deserialize, Serialize};

use super::{ReservationError, ReservationTarget, ReservationTerms, Reservations, terms::after};
use crate::market::Auctions;

/// Command about reservations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReservationCommand {
    /// Reserves the parts of a span that nobody holds, and contests the others; for admins.
    Reserve(ReservationRequest),
    /// Reports whether the target is available right now; proposed by the steward. Applying a
    /// report also closes overdue contests, and ends the reservation if its time is over.
    Report { reservation: u64, is_available: bool },
    /// Ends a reservation at its holder's request. If it has a price, the remaining time costs
    /// half.
    Release { reservation: u64 },
    /// Ends the reservation of a holder that has left the cluster; for admins. The proposing
    /// node checks the membership.
    Cancel { reservation: u64 },
}

/// Request by the proposing node's user to reserve a target for a span of time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReservationRequest {
    pub target: ReservationTarget,
    /// Start of the span; `None` means now.
    pub start: Option<Wall>,
    pub length: Duration,
    /// Description of the lot, should there be an auction.
    pub lot: String,
    /// Credits that the time is worth to the user. They are bid for time that others hold. For the
    /// user's own time, they become the limit for automatic counter-bids. With `None`, a new
    /// contest opens with the minimum bid, and the limit stays as it is.
    pub bid: Option<Credits>,
}

impl ReservationRequest {
    /// Minimum length of a span.
    const MIN_LENGTH: Duration = Duration::from_secs(1);
    /// Maximum length of a span. It also limits a user's total future time on one target.
    pub(super) const MAX_LENGTH: Duration = Duration::from_hours(7 * 24);
    /// Maximum length of the name of a model, in bytes.
    const MAX_MODEL_BYTES: usize = 200;

    /// Returns the terms of a request that is made at `now`, without the part that has passed.
    pub(super) fn terms(&self, now: Wall) -> Result<ReservationTerms, ReservationError> {
        if let ReservationTarget::Model(model) = &self.target
            && !(1..=Self::MAX_MODEL_BYTES).contains(&model.len())
        {
            return Err(ReservationError::ModelName { max: Self::MAX_MODEL_BYTES });
        }
        if !(Self::MIN_LENGTH..=Self::MAX_LENGTH).contains(&self.length) {
            return Err(ReservationError::Length);
        }

        let start = self.start.unwrap_or(now);
        let end = after(start, self.length);
        if end <= now || start.since(now) > Auctions::MAX_DURATION {
            return Err(ReservationError::Start);
        }

        Ok(ReservationTerms { target: self.target.clone(), start: start.max(now), end })
    }
}

impl ReservationCommand {
    /// If only a steward may propose this command, returns the key that selects that steward.
    #[must_use]
    pub fn steward_key(&self) -> Option<String> {
        match self {
            Self::Report { reservation, .. } => Some(Reservations::steward_key(*reservation)),
            Self::Reserve(_) | Self::Release { .. } | Self::Cancel { .. } => None,
        }
    }
}
