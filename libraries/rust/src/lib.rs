//! Write Covey agents in Rust, and call them.
//!
//! An [`Agent`] answers calls. Each of its handlers gets a [`Client`], with which it calls other
//! agents, takes locks and shares variables. Other programs get the same client from
//! [`Client::connect`], and unit tests from [`testing::Cluster`].
//!
//! ```no_run
//! use covey_agent::{Agent, Client, Result};
//!
//! async fn price(_covey: Client, (): ()) -> Result<u32> {
//!     Ok(25)
//! }
//!
//! #[tokio::main]
//! async fn main() -> Result<()> {
//!     Agent::new().method("price", "Returns the price of a seat.", price).run().await
//! }
//! ```
//!
//! The crate is a thin layer over the protocol in `docs/reference/agent-protocol.md`.

mod agent;
mod auction;
mod call;
mod changes;
mod client;
mod connection;
mod error;
mod http;
mod lock;
mod panics;
mod params;
mod random;
mod server;
mod state;
pub mod testing;
#[cfg(test)]
mod tests;
mod variable;
mod vote;

use std::{
    pin::Pin,
    sync::{Mutex, MutexGuard, PoisonError},
};

pub use self::{
    agent::Agent,
    auction::Auction,
    call::Target,
    client::Client,
    error::{Error, Result},
    lock::Lock,
    state::State,
    variable::Variable,
    vote::Ballot,
};

type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Locks a mutex, even a poisoned one: a panic fails only the call in which it happens.
fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Compiles the examples of the reference page.
#[cfg(doctest)]
#[doc = include_str!("../../../docs/reference/rust.md")]
struct ReferencePage;
