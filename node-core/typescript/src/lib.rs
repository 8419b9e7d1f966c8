//! Keeps the TypeScript generator out of the product's build.
//!
//! The workspace imports this crate under the name `ts_rs`. By default, `#[derive(TS)]` generates
//! nothing. `cargo xtask bindings` turns on the feature `generate`, which puts the real
//! [ts-rs](https://docs.rs/ts-rs) in its place. The alternative, `cfg_attr`, would be needed on
//! each of a thousand types and on many of their fields.

#[cfg(not(feature = "generate"))]
mod disabled;
#[cfg(feature = "generate")]
mod generator;

#[cfg(not(feature = "generate"))]
pub use disabled::*;
#[cfg(feature = "generate")]
pub use generator::*;
