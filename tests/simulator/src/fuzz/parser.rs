//! Parser under fuzzing, and the replay of its corpus.

use std::panic::catch_unwind;

use covey_types::wire;
use serde::{Serialize, de::DeserializeOwned};

use super::{
    input::fixtures,
    round_trip::{must, wire_round_trip},
};
use crate::corpus;

/// Folder of the inputs that once failed a check.
const FINDINGS: &str = "tests/fuzz/findings";

/// Code that reads untrusted bytes.
#[derive(Clone, Copy, Debug)]
pub struct Parser {
    name: &'static str,
    check: fn(&[u8]),
    seeds: fn() -> Vec<Vec<u8>>,
}

impl Parser {
    /// Describes a parser. `name` is one word, unique among all parsers; `check` parses any bytes,
    /// and panics on a finding; `seeds` returns valid bytes, which the fuzzer mutates.
    #[must_use]
    pub const fn new(name: &'static str, check: fn(&[u8]), seeds: fn() -> Vec<Vec<u8>>) -> Self {
        Self { name, check, seeds }
    }

    /// Describes the wire decoder of `T`, with a seed for each variant of each enum in `T`.
    #[must_use]
    pub const fn wire<T: Serialize + DeserializeOwned>(name: &'static str) -> Self {
        Self::new(name, wire_round_trip::<T>, encoded_samples::<T>)
    }

    /// Returns the inputs of this parser: no bytes, the seeds, and the past findings.
    #[must_use]
    pub fn corpus(&self) -> Vec<Vec<u8>> {
        let seeds = (self.seeds)().into_iter().chain([Vec::new()]);
        let inputs = seeds.map(|seed| [self.name.as_bytes(), b" ", seed.as_slice()].concat());
        let findings = fixtures(FINDINGS, "").into_iter();
        inputs
            .chain(findings.filter(|input| self.bytes_of(input).is_some()))
            .collect()
    }

    /// Returns the bytes to parse; `None` if `input` names another parser.
    fn bytes_of<'i>(&self, input: &'i [u8]) -> Option<&'i [u8]> {
        input.strip_prefix(self.name.as_bytes())?.strip_prefix(b" ")
    }
}

/// Passes an input to the parser that it names; panics on a finding.
pub fn run(parsers: &[Parser], input: &[u8]) {
    for parser in parsers {
        if let Some(bytes) = parser.bytes_of(input) {
            (parser.check)(bytes);
        }
    }
}

/// Runs the corpus of each parser.
///
/// # Panics
///
/// If an input fails its check; the message contains the input.
pub fn replay(parsers: &[Parser]) {
    for input in parsers.iter().flat_map(Parser::corpus) {
        let has_passed = catch_unwind(|| run(parsers, &input)).is_ok();
        assert!(has_passed, "failed input: {}", input.escape_ascii());
    }
}

fn encoded_samples<T: Serialize + DeserializeOwned>() -> Vec<Vec<u8>> {
    corpus::samples::<T>()
        .iter()
        .map(|value| must(wire::to_bytes(value)))
        .collect()
}
