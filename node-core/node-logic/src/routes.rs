//! Routes for messages to a name.
//!
//! A route says which node currently answers to a name, and is published whenever that changes.
//! The I/O layer stores the routes in a table that callers read directly, because messages to
//! agents must not wait for the event loop.
//!
//! # Not here
//!
//! Ownership of names: `name_registry`. Transport: the `net` crate.

mod machine;

pub use machine::RoutePublisher;
