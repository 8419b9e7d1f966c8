//! Parsers under fuzzing, with their checks and seeds.
//!
//! An input is the name of a [`Parser`], a space, and the bytes to parse. `tests/fuzz` groups the
//! parsers into the targets of libFuzzer, and ordinary tests [`replay`] their corpora.
//!
//! # Not here
//!
//! Parsers of the crates that perform I/O: the module `fuzz` of each crate.

pub mod consensus;
mod input;
pub mod messages;
pub mod node;
mod parser;
mod round_trip;
pub mod texts;

pub use input::{fixtures, join, replace_id, seeds_of, split};
pub use parser::{Parser, replay, run};
pub use round_trip::{consume, json_round_trip, must, text_round_trip, wire_round_trip};

#[cfg(test)]
mod tests;
