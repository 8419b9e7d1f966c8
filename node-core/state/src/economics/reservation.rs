//! Reservations: a computer or a model for a span of time, sold by auction.
//!
//! A reservation has the number of its auction. The price stays on hold until the end of the span.
//! The share for the time that was served then goes to the account `fees`, and the rest returns to
//! the holder.
//!
//! Spans are wall-clock times, because people plan by the calendar, and the Raft clock stands still
//! in an outage. Time counts as served only between two reports of the steward, so an outage needs
//! no witness to be refunded.

mod booking;
mod command;
mod error;
mod machine;
mod terms;
mod view;

pub use command::{ReservationCommand, ReservationOffer};
pub use error::ReservationError;
pub use machine::Reservations;
pub use terms::{ActiveReservation, ReservationTarget, ReservationTerms, blocking};
pub use view::{ReservationPhase, ReservationView};
