//! Guarantees of pairing, through its public API.

mod admission;
mod bounds;
mod code;
mod join_key;
mod join_requests;
mod secrets;
mod world;
