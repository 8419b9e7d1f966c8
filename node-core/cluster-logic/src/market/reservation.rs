//! Reservations: a computer or a model for a span of time.
//!
//! Time that nobody holds is reserved at once and for free. A request for time that another user
//! got for free opens a *contest*: an English auction, until whose end the holder keeps the time.
//!
//! Time that was won is final. Its price stays on hold until the end of the span. The share for the
//! time that was served then goes to the account `fees`, and the rest returns to the holder.
//!
//! Spans are wall-clock times, because people plan by the calendar, and the Raft clock stands still
//! in an outage. The *steward* of a reservation, the member that is selected to act for it, reports
//! regularly whether the computer or model is available. Time counts as served only between two
//! such reports, so an outage is refunded even if no node was up to observe it.

mod booking;
mod command;
mod contest;
mod error;
mod machine;
mod request;
mod terms;
mod view;

pub use command::{ReservationCommand, ReservationRequest};
pub use error::ReservationError;
pub use machine::Reservations;
pub(super) use machine::Transaction;
pub use terms::{ActiveReservation, ReservationTarget, ReservationTerms, blocking};
pub use view::{ReservationPhase, ReservationView};
