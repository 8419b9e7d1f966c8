//! The whole of Covey: the node, and the extensions that are built on it.
//!
//! An [`Extension`] is a crate above `covey-node` with its own commands, errors and background
//! tasks. This is the only list of them.

#[cfg(test)]
mod tests;

use covey_node::{
    PreparedNode, StartOptions,
    control::{self, CommandEntry, Control, Extension},
    driver::StartError,
};

/// Every extension, in the order in which they start.
pub const ALL: &[Extension] = &[
    covey_adoption::EXTENSION,
    covey_domain::EXTENSION,
    covey_backup::EXTENSION,
    covey_models::EXTENSION,
];

/// Starts a node with every extension, on the current runtime.
///
/// # Errors
///
/// See [`StartError`].
pub async fn start(options: StartOptions) -> Result<Control, StartError> {
    covey_node::start_with(options, ALL).await
}

/// Prepares a node with every extension, on the current runtime.
///
/// # Errors
///
/// See [`StartError`].
pub async fn prepare(options: StartOptions) -> Result<PreparedNode, StartError> {
    covey_node::prepare(options, ALL).await
}

/// Returns the commands of the node and of every extension, in display order.
pub fn commands() -> impl Iterator<Item = &'static CommandEntry> {
    control::commands_with(ALL)
}
