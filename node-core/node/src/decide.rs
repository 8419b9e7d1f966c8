//! Decisions that involve several parties: sessions, questions to people, and the market.
//!
//! Their state lives in the Raft state machine, which can neither watch a clock nor call an agent.
//! The background tasks in this module do that for it. They run on every node, but most of them act
//! only if their node is the *steward*: the one live member that rendezvous hashing makes
//! responsible for a given session, auction or question.

pub(crate) mod clock_sync;
pub mod market;
pub(crate) mod questions;
pub(crate) mod sessions;
