//! Servers through which other programs reach the [control interface](crate::control).
//!
//! [`http`] serves browsers and the command line. [`pipe`] serves the app.

pub mod http;
pub mod pipe;
