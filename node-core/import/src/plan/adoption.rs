//! Part of a plan that describes the adoption of a stack.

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
    /// Sentences on all that prevents the adoption, each with its remedy.
    pub obstacles: Vec<String>,
}

/// Files in the writable layer of a container.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct WrittenFiles {
    /// First paths, those in `/tmp` last.
    pub paths: Vec<String>,
    /// Number of all paths.
    pub total: usize,
}

impl WrittenFiles {
    /// Number of paths that a person still reads.
    const MAX_PATHS: usize = 12;

    /// Summarizes absolute paths; `None` if there are none.
    #[must_use]
    pub fn new(mut paths: Vec<String>) -> Option<Self> {
        let total = paths.len();
        paths.sort_by_key(|path| (path.starts_with("/tmp/"), path.matches('/').count()));
        paths.truncate(Self::MAX_PATHS);
        (total > 0).then_some(Self { paths, total })
    }
}
