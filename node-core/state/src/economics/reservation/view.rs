//! Reservations for display.

use covey_types::{account::Account, credits::Credits};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::ReservationTerms;

/// Reservation, for display.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ReservationView {
    /// Number of the reservation, and of its auction.
    pub reservation: u64,
    pub terms: ReservationTerms,
    pub phase: ReservationPhase,
    /// Winner of the auction; `None` before the sale.
    pub holder: Option<Account>,
    /// Price of the whole span; `None` before the sale.
    pub price: Option<Credits>,
    /// Part of the price that was returned; `None` before the end.
    pub refund: Option<Credits>,
}

/// Phase of a reservation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ReservationPhase {
    /// The auction is open.
    Offered,
    /// Sold; the span has not begun.
    Booked,
    /// Sold; the span has begun.
    Active,
    /// Settled after the span.
    Ended,
    /// Given up by the holder.
    Released,
    /// Cancelled by an operator.
    Cancelled,
}

impl ReservationPhase {
    /// Returns the name of the phase.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Offered => "offered",
            Self::Booked => "booked",
            Self::Active => "active",
            Self::Ended => "ended",
            Self::Released => "released",
            Self::Cancelled => "cancelled",
        }
    }
}
