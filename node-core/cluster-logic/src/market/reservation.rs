//! Reservations: a computer or a model for a span of time.
//!
//! Time that is not reserved yet costs nothing, and the user who asks first becomes its *holder*.
//! If a second user asks for the same time, that opens a *contest*: an English auction. The holder
//! keeps the time while the auction runs.
//!
//! Time that was won at auction cannot be contested again. Its price stays on hold until the span
//! is over. The winner then pays the account `fees` for the time that was *served*, in which the
//! computer or model was available, and gets the rest back.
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
