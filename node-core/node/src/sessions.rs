//! Steward of sessions: calls the participants, and proposes their responses and the deadlines.
//!
//! A session is one run of a protocol, such as a vote, and its *steward* is the live member that
//! hashing selects for it. The replicated state machine is `covey_cluster_logic::sessions`.
//!
//! The steward keeps no state. If it fails, the next steward looks in the log for the responses
//! that are missing, and asks those participants again. It uses the same idempotency keys, so an
//! agent that has already responded does not do the work twice; a model does. People are not asked
//! by the steward: they get a question, which they answer with a command.

mod launcher;
mod steward;
pub(crate) mod subject;

pub(crate) use launcher::start;
