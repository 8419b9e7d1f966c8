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
//! The modules form layers, and each imports only earlier ones: [`base`], `call_limits`, [`rpc`],
//! `blob_transfer`, [`settings`], [`former_cluster`], [`observe`], [`serve`], [`work`], [`decide`],
//! [`driver`], [`handle`], `operations`, [`control`], [`endpoints`], `start`.

pub mod base;
mod blob_transfer;
mod call_limits;
pub mod control;
pub mod decide;
pub mod driver;
pub mod endpoints;
pub mod former_cluster;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
pub mod handle;
pub mod observe;
mod operations;
pub mod rpc;
pub mod serve;
pub mod settings;
mod start;
#[cfg(test)]
mod tests;
pub mod work;

pub use base::{options::StartOptions, views::Views};
pub use handle::NodeHandle;
pub use start::start;
