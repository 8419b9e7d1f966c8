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
    /// Reserves the parts of a span that nobody holds, and contests the others; for operators.
    Reserve(ReservationRequest),
    /// Reports the availability of the target at the time of the entry; proposed by the steward. A
    /// report also ends an overdue contest, and the reservation after its span.
    Report { reservation: u64, is_available: bool },
    /// Ends a reservation for its holder, who pays for half of the rest.
    Release { reservation: u64 },
    /// Ends the reservation of a holder that has left the cluster; for operators. The proposing
    /// node checks the membership.
    Cancel { reservation: u64 },
}

/// Span of a target that the user of the proposing node wants.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReservationRequest {
    pub target: ReservationTarget,
    /// Start of the span; `None` for the time of the entry.
    pub start: Option<Wall>,
    pub length: Duration,
    /// Description of the lot, should there be an auction.
    pub lot: String,
    /// Bid for time that others hold, and limit up to which the user's own time is defended.
    /// `None` opens a contest with the lowest bid, and leaves the limit as it is.
    pub bid: Option<Credits>,
}

impl ReservationRequest {
    /// Minimum length of a span.
    const MIN_LENGTH: Duration = Duration::from_secs(1);
    /// Maximum length of a span, and of all future time that one user holds of a target.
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
    /// Returns the key of the steward that alone may propose the command.
    #[must_use]
    pub fn steward_key(&self) -> Option<String> {
        match self {
            Self::Report { reservation, .. } => Some(Reservations::steward_key(*reservation)),
            Self::Reserve(_) | Self::Release { .. } | Self::Cancel { .. } => None,
        }
    }
}
