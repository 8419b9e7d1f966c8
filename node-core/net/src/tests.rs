//! Tests of the networks with real sockets on loopback; multicast stays off.

#![expect(
    clippy::needless_pass_by_value,
    reason = "a test looks for one event among all that come"
)]

mod fabric;
mod intruder;
mod lobby;
mod sources;
mod support;
