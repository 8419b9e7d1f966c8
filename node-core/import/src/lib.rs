//! Import: turns compose files, Procfiles and the MCP servers of assistants into plans of agents.
//!
//! A plan lists the agents in start order, what they may access, and where they differ from the
//! file. Comparing the plan with a cluster gives the steps that apply the file. An export goes the
//! other way: it writes a file that describes the cluster as it is.
//!
//! # Not here
//!
//! The start of the agents and the display of a plan: `covey_node`, `covey_cli` and the panel.

mod access;
mod adoption;
mod assistant;
mod compare;
mod compose;
mod computer_address;
mod export;
mod extension;
mod files;
mod format;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
mod home_services;
mod kept_secrets;
mod mounts;
mod own_address;
mod plan;
mod portable;
mod procfile;
mod schedule;
mod source;
mod stack;
#[cfg(test)]
mod tests;
mod variables;
mod yaml;

pub use access::access_of;
pub use adoption::{ComposeOrigin, StackOrder};
pub use compare::{
    ClusterContents, ExistingAgent, ImportAction, ImportComparison, ImportStep, ImportSubject,
};
pub use compose::{DEFAULT_FILES, parse_binding};
pub use export::ClusterFile;
pub use files::{DiskAccess, FileRole, SourceFile};
pub use format::{FileFormat, plan_file, plan_text};
pub use mounts::{ComputerFacts, MountFacts, MountKind, OtherMount, OwnMount};
pub use plan::{
    Adoption, ImportAccess, ImportNeed, ImportNote, ImportNoteKind, ImportNotes, ImportPlan,
    ImportScope, ImportedAgent, ImportedSecret, PlannedMount, SERVER_START_MS, WrittenFiles,
    http_address,
};
pub use portable::{CopyPurpose, PortableStack};
pub use schedule::{ImportedSchedule, ImportedTask};
pub use source::{ImportError, ImportOptions};
pub use stack::{DiffLine, DiffLineKind, FileDiff, StackFile, StackSources, StackVariable};
pub use yaml::Yaml;
