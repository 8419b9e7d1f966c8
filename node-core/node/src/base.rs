//! Parts that all features share: requests to the driver, stewards, tunnels and options.

pub mod csv;
pub mod desktop;
pub(crate) mod http_client;
pub(crate) mod json;
pub mod logging;
pub mod options;
pub mod requests;
pub(crate) mod stewardship;
pub mod threads;
pub(crate) mod ticks;
pub(crate) mod tunnel;
pub mod views;
