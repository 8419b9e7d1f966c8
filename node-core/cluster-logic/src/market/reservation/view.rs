//! Reservations for display.

use covey_types::{credits::Credits, ids::NodeId};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::ReservationTerms;

/// Reservation, for display.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ReservationView {
    /// Number of the reservation.
    pub reservation: u64,
    pub terms: ReservationTerms,
    pub phase: ReservationPhase,
    /// Node whose user holds the reservation.
    pub holder: NodeId,
    /// Price of the whole span; `None` if it cost nothing, in which case others can still bid for
    /// it.
    pub price: Option<Credits>,
    /// Part of the price that was returned; `None` before the end.
    pub refund: Option<Credits>,
    /// Numbers of the open auctions for parts of the span.
    pub contests: Vec<u64>,
}

/// Phase of a reservation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ReservationPhase {
    /// The span has not begun.
    Booked,
    /// The span has begun.
    Active,
    /// The span is over.
    Ended,
    /// Given up by the holder.
    Released,
    /// Cancelled after its holder left the cluster.
    Cancelled,
}

impl ReservationPhase {
    /// Returns `true` if the reservation is in force, or will be.
    #[must_use]
    pub fn is_current(self) -> bool {
        matches!(self, Self::Booked | Self::Active)
    }

    /// Returns the name of the phase.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Booked => "booked",
            Self::Active => "active",
            Self::Ended => "ended",
            Self::Released => "released",
            Self::Cancelled => "cancelled",
        }
    }
}
