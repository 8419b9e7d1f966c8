//! Real nodes that run within a test process, on loopback.
//!
//! The tests of the extensions use this crate. The tests of `covey-node` cannot depend on a crate
//! above it, so they include the modules by their paths.

#![expect(clippy::missing_panics_doc, reason = "a panic fails the test")]

pub mod corpus;
mod person;
mod site;

pub use person::*;
pub use site::*;
