//! Steward of sessions: calls the participants, and proposes their responses and the deadlines.
//!
//! The replicated state machine is `covey_state::sessions`. The steward is stateless: a successor
//! calls the participants without a logged response again, under the same idempotency keys, so an
//! agent that has responded repeats its response without handling the call twice.

mod follow;
mod steward;

pub(crate) use follow::start;
