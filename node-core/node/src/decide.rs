//! Decisions of several parties: sessions, questions to people, and the market.
//!
//! Their state is replicated by Raft, and can neither watch a clock nor call an agent. The
//! background tasks in this module do that for it. Most of them act only on the *steward*: the one
//! live member that rendezvous hashing selects for a session, an auction or another key.

pub(crate) mod clock_sync;
pub mod market;
pub(crate) mod questions;
pub(crate) mod sessions;
