//! Routes for messages to a name.
//!
//! A route is published on every change of a name's owner. The shell stores the routes in a table
//! that callers read directly, because agent messages must not wait for the event loop.
//!
//! # Not here
//!
//! Ownership of names: `name_registry`. Transport: the fabric of the shell.

mod machine;

pub use machine::RoutePublisher;
