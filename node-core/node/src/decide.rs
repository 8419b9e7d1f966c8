//! Decisions of several parties: sessions, questions to people, and the market.

pub mod market;
pub(crate) mod questions;
pub(crate) mod sessions;
