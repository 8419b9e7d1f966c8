//! Errors of commands about reservations.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Error of a command about reservations. Every node computes the same error, and the state is
/// unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum ReservationError {
    /// The name of the model is empty or too long.
    #[error("the name of a model has 1 to {max} bytes")]
    ModelName { max: usize },
    /// The span is too short, or the user would hold too much time of the target.
    #[error("you can hold from a second to 7 days of one computer or model")]
    Length,
    /// The span has passed, or starts too late.
    #[error("a reservation starts now, or within 30 days")]
    Start,
    /// Another user has won a part of the span: choose another time.
    #[error("time that was won at auction is final")]
    Won { reservation: u64 },
    /// The user has contested the same reservation near that time: choose another time.
    #[error("you have contested that reservation already")]
    Repeated { reservation: u64 },
    /// Another user holds the time, and it would be over before an auction for it ends: ask for a
    /// longer or a later span.
    #[error("the time that you ask for would be over before an auction ends")]
    TooSoon { reservation: u64 },
    /// The reservation has ended, or never existed.
    #[error("there is no current reservation {reservation}")]
    UnknownReservation { reservation: u64 },
    /// Only the holder may release a reservation.
    #[error("only its holder can release reservation {reservation}")]
    NotHolder { reservation: u64 },
    /// The maximum number of reservations or auctions is reached.
    #[error("the limit of {capacity} entries is reached")]
    Full { capacity: usize },
}

impl ReservationError {
    /// Returns the number of the other user's reservation that stands in the way.
    #[must_use]
    pub fn obstacle(&self) -> Option<u64> {
        match self {
            Self::Won { reservation }
            | Self::Repeated { reservation }
            | Self::TooSoon { reservation }
            | Self::NotHolder { reservation } => Some(*reservation),
            Self::ModelName { .. }
            | Self::Length
            | Self::Start
            | Self::UnknownReservation { .. }
            | Self::Full { .. } => None,
        }
    }
}
