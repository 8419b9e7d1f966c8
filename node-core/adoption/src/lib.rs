//! Extension that brings compose files into the cluster: it applies them, *adopts* the projects
//! that Docker Compose already runs, edits their text, and *releases* them again.
//!
//! `apply` compares the plan of a file with the cluster, and takes its steps. Procfiles and MCP
//! configurations go the same way. `stacks` keeps the journal of each adoption and release, and
//! completes or undoes it after a failure or a power loss.
//!
//! # Not here
//!
//! - Turning a file into a plan: [`covey_import`].
//! - Running the containers, and the snapshots of their data: [`covey_runner`].

mod apply;
mod commands;
mod stacks;
#[cfg(test)]
mod tests;

use covey_node::{
    NodeHandle,
    base::Base,
    control::{Extension, ExtensionState},
};

pub use self::commands::*;

/// Commands and background tasks for compose files.
pub const EXTENSION: Extension = Extension { commands: COMMANDS, start, routes: None };

fn start(base: &Base, node: &NodeHandle) -> ExtensionState {
    let stacks = stacks::start(base, node.rpc(), node.data_dir().join("hand-overs"));
    node.add_problem_source(Box::new(stacks.clone()));
    Box::new(stacks)
}
