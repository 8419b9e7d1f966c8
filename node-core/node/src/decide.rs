//! Decisions of several parties: sessions, questions to people, and the market.

pub(crate) mod clock_sync;
pub mod market;
pub(crate) mod questions;
pub(crate) mod sessions;
