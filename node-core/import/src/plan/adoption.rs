//! Part of a plan that describes the adoption of a stack.
//!
//! To *adopt* is to take over a project that Compose has already started, together with its data.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Project of the container engine that a planned stack takes over.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Adoption {
    /// Ids of the project's containers; empty if only its volumes exist.
    pub containers: Vec<String>,
    /// `true` if a container runs.
    pub is_running: bool,
    /// Sentences on what the adoption changes. They contain no values of variables.
    pub differences: Vec<String>,
    /// Files outside of all mounts, by service. They stay in the old containers.
    pub written_files: BTreeMap<String, WrittenFiles>,
    /// Reasons why the adoption is not possible, as sentences that each name a remedy.
    pub obstacles: Vec<String>,
    /// Sentences on the ports that open in addition to those of the engine.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[ts(as = "Option<Vec<String>>", optional)]
    pub new_ports: Vec<String>,
}

/// Files in the writable layer of a container.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct WrittenFiles {
    /// A sample of the paths: shallow paths first, and paths in `/tmp` last.
    pub paths: Vec<String>,
    /// Number of all paths.
    pub total: usize,
}

impl WrittenFiles {
    /// Maximum number of paths that are listed; nobody would read more.
    const MAX_PATHS: usize = 12;

    /// Summarizes absolute paths; `None` if there are none.
    #[must_use]
    pub fn new(mut paths: Vec<String>) -> Option<Self> {
        if paths.is_empty() {
            return None;
        }

        let total = paths.len();
        paths.sort_by_key(|path| (path.starts_with("/tmp/"), path.matches('/').count()));
        paths.truncate(Self::MAX_PATHS);

        Some(Self { paths, total })
    }
}
