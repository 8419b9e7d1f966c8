//! Covey node: networks, storage, processes and interfaces around the pure logic of `covey_core`.
//!
//! The driver opens the data folder, starts the networks ([`covey_net`]), the store
//! ([`covey_store`]) and the agent runtimes ([`covey_host`]), and runs the event loop ([`driver`])
//! that feeds a [`covey_core::Node`] and executes its effects. [`NodeHandle`] is the API of a
//! running node; [`control`] exposes it as typed commands over HTTP and over the desktop's IPC.

pub mod archive;
mod balancer;
mod catalogs;
mod change_events;
mod content;
pub mod control;
pub mod csv;
mod data;
pub mod desktop;
pub mod doctor;
pub mod driver;
mod gateway;
mod guard;
pub mod handle;
mod http_client;
mod jobs;
mod log_copies;
pub mod logging;
pub mod market;
pub mod mcp;
pub mod models;
pub mod monitor;
pub mod options;
mod power;
mod questions;
pub mod rpc;
mod schedules;
mod sessions;
pub mod settings;
mod stewardship;
pub mod threads;
mod ticks;
pub mod traces;
mod tunnel;
pub mod wake;

pub use handle::{NodeHandle, Views};
pub use options::StartOptions;
