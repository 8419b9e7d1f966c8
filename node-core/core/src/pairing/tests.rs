//! What pairing promises, seen from outside.

mod admission;
mod asking;
mod bounds;
mod join_key;
mod code;
mod secrets;
mod world;
