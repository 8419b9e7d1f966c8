//! Access to agents from outside: the gateway, HTTPS, language models, MCP, metrics, and wake on
//! LAN. This layer also sends notifications to people's devices.

pub(crate) mod address;
pub(crate) mod client_keys;
pub(crate) mod domain;
pub(crate) mod gateway;
pub mod https;
pub mod mcp;
pub(crate) mod model_copies;
pub mod models;
pub(crate) mod notifications;
pub(crate) mod reservations;
pub(crate) mod scrape;
pub mod wake_on_lan;
