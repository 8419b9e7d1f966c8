//! What pairing promises, seen from outside.

mod admission;
mod asking;
mod bounds;
mod code;
mod join_key;
mod secrets;
mod world;
