//! Extensions: the crates above the node, such as the backup.
//!
//! The node does not know them. The program passes their list to [`start_with`](crate::start_with).

use std::any::Any;

use axum::Router;

use super::{COMMANDS, CommandEntry};
use crate::{NodeHandle, base::Base};

/// Commands and background work that a crate adds to the node.
#[derive(Clone, Copy, Debug)]
pub struct Extension {
    /// Table that the macro [`commands!`](crate::commands) has declared.
    pub commands: &'static [CommandEntry],
    /// Spawns the tasks of the extension, and registers its queries and tunnels.
    ///
    /// It is called after the node's own features have started, and before any member or agent can
    /// reach the node. A clone of the handle keeps the node running, so a task must keep only the
    /// parts that it needs, or a weak handle.
    pub start: fn(&Base, &NodeHandle) -> ExtensionState,
    /// Returns further routes of the HTTP endpoint on loopback. The endpoint checks the host name
    /// and the origin, but each handler has to authenticate its client.
    pub routes: Option<fn() -> Router>,
}

/// Value that the handlers of an extension get from [`Control::state`](super::Control::state).
pub type ExtensionState = Box<dyn Any + Send + Sync>;

/// Returns the commands of a node with `extensions`, in display order.
pub fn commands_with(
    extensions: &'static [Extension],
) -> impl Iterator<Item = &'static CommandEntry> {
    COMMANDS
        .iter()
        .chain(extensions.iter().flat_map(|extension| extension.commands))
}
