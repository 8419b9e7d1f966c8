//! Language models and the Model Context Protocol (MCP), as an extension of the node.
//!
//! - [`registry`] finds the models of the cluster, and `proxy` sends each request to a server.
//! - `sessions` lets models vote and review.
//! - [`mcp`] follows the agents that are MCP servers, and [`assistants`] offers them as one server.
//! - [`commands`] lists models and tools, and manages their keys.
//! - `hook` answers the calls of the node.

pub mod assistants;
pub mod commands;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
mod hook;
pub mod mcp;
mod proxy;
pub mod registry;
mod sessions;
mod state;
#[cfg(test)]
mod tests;

use covey_node::control::Extension;

/// Entry for the list of extensions.
pub const EXTENSION: Extension = Extension {
    commands: commands::COMMANDS,
    start: state::start,
    routes: Some(assistants::routes),
};
