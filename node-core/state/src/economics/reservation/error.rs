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
    /// The offer has no span, or too many.
    #[error("an offer has 1 to {max} time slots")]
    SpanCount { max: usize },
    /// The length of the spans is out of range.
    #[error("a reservation lasts from a second to 7 days")]
    Length,
    /// A span starts in the past, or too late.
    #[error("a reservation starts in the future, within 30 days")]
    Start,
    /// Two spans of the offer overlap: repeat less often, or shorten the spans.
    #[error("the time slots of the offer overlap")]
    SpansOverlap,
    /// The target is offered or sold for a part of the span: choose another time.
    #[error("reservation {reservation} covers a part of that time")]
    Taken { reservation: u64 },
    /// The reservation has ended, or never existed.
    #[error("there is no current reservation {reservation}")]
    UnknownReservation { reservation: u64 },
    /// The auction is still open: its seller can cancel the auction.
    #[error("reservation {reservation} is not sold yet")]
    NotSold { reservation: u64 },
    /// Only the holder may release a reservation.
    #[error("only its holder can release reservation {reservation}")]
    NotHolder { reservation: u64 },
    /// The maximum number of reservations or auctions is reached.
    #[error("the limit of {capacity} entries is reached")]
    Full { capacity: usize },
}
