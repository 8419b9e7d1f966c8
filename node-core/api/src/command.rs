//! Commands as a client sees them.
//!
//! The window passes the commands of its page on as JSON. Of the few that it acts on itself, it
//! needs only the names.

use serde::{Serialize, de::DeserializeOwned};

/// Name of the command that starts the demo. The field `url` of its reply is the demo's panel.
pub const START_DEMO: &str = "demo.start";
/// Name of the command that ends the demo. It takes no arguments.
pub const END_DEMO: &str = "demo.end";

/// Typed arguments of a command.
pub trait CommandRequest: Serialize + DeserializeOwned {
    /// Wire name of the command.
    const COMMAND: &'static str;
    /// Reply type of the command.
    type Reply: Serialize + DeserializeOwned;
}
