//! Import: turns compose files, Procfiles and the MCP servers of assistants into plans of agents.
//!
//! A plan lists the agents in start order, their access, and every difference between them and
//! the file.
//!
//! # Not here
//!
//! The start of the agents and the display of a plan: `covey_node`, `covey_cli` and the panel.

mod access;
mod assistant;
mod compose;
mod format;
mod plan;
mod procfile;
mod source;
#[cfg(test)]
mod tests;
mod variables;
mod yaml;

pub use format::{FileFormat, plan_file, plan_text};
pub use plan::{
    ImportAccess, ImportNeed, ImportNote, ImportNoteKind, ImportNotes, ImportPlan, ImportedAgent,
    ImportedSecret, SERVER_START_MS, http_address,
};
pub use source::{ImportError, ImportOptions};
pub use yaml::Yaml;
