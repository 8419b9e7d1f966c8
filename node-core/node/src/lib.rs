//! Covey node: networks, storage, processes and interfaces around the pure logic of
//! `covey_node_logic`.
//!
//! [`start()`] opens the data folder, and starts the networks ([`covey_net`]), the database
//! ([`covey_database`]), the agent runtimes ([`covey_runner`]) and the features. It then runs the
//! event loop ([`driver`]), which feeds a [`covey_node_logic::Node`] and executes its effects.
//!
//! [`NodeHandle`] is the API of a running node. [`control`] exposes it as typed commands, which
//! [`endpoints`] serves over HTTP.
//!
//! Each service of the cluster has a module that is named for its subject. The modules form layers,
//! which `ARCHITECTURE.md` lists.

// Proving that a task is `Send` descends through the types of the host and of its HTTP clients.
#![recursion_limit = "256"]

// The tests share their harness with the extensions, which know this crate by its name.
#[cfg(test)]
extern crate self as covey_node;

mod address;
pub mod auctions;
pub mod base;
pub mod blob_transfer;
mod call_limits;
pub mod client_keys;
mod clock_sync;
pub mod control;
#[cfg(test)]
#[expect(unreachable_pub, reason = "the file is shared with `covey-harness`")]
#[path = "../../../tests/harness/src/corpus.rs"]
mod corpus;
pub mod data_folders;
pub mod domain;
pub mod driver;
pub mod endpoints;
mod exec;
pub mod former_cluster;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
pub mod gateway;
pub mod handle;
pub mod https;
pub mod images;
mod jobs;
pub mod maps;
pub mod messages;
mod notifications;
pub mod observe;
pub mod operations;
mod paths;
pub mod power;
mod preflight;
mod questions;
mod reservations;
mod retirement;
pub mod rpc;
pub mod schedules;
mod scrape;
mod sessions;
pub mod settings;
mod stack_services;
mod start;
mod tasks;
#[cfg(test)]
mod tests;
mod unused_secrets;
pub mod wake_on_lan;

pub use base::{options::StartOptions, views::Views};
pub use handle::NodeHandle;
pub use start::{PreparedNode, prepare, start, start_with};
