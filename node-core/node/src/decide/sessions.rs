//! Steward of sessions: calls the participants, and proposes their responses and the deadlines.
//!
//! A session is one run of a protocol, such as a vote, and its *steward* is the live member that
//! hashing selects for it. The replicated state machine is `covey_cluster_logic::sessions`.
//!
//! The steward is stateless. A successor calls the participants whose response is not in the log
//! again, under the same idempotency keys, so an agent that has responded repeats its response
//! without handling the call twice. A model is asked again. People respond through questions,
//! without the steward.

mod launcher;
mod model;
mod prompt;
mod steward;
pub(crate) mod subject;

pub(crate) use launcher::start;
