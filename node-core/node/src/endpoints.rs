//! Servers through which other programs reach the [control interface](crate::control).
//!
//! [`http`] serves browsers and the command line, and carries the messages of [`mcp`], which offers
//! the cluster to assistants. [`pipe`] serves the app.

pub mod http;
pub mod mcp;
pub mod pipe;
