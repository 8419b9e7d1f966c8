//! Configuration of the [`Host`](crate::Host), the part of a node that runs agents.

use std::{path::PathBuf, sync::Arc};

use covey_blobs::ContentStore;
use covey_types::{NodeId, Wall};

use crate::{node_api::NodeApi, process_guard::GuardProgram};

/// Configuration of a host.
#[derive(Clone, Debug)]
pub struct HostConfig {
    /// Data folder of the node; see [`Self::HOME_VARIABLE`].
    pub home: PathBuf,
    /// Parent folder of the agents' working folders; holds nothing else.
    pub work_dir: PathBuf,
    /// Folder of the agents' logs; holds nothing else.
    pub log_dir: PathBuf,
    /// Parent folder of the agents' data folders; holds nothing else.
    pub data_dir: PathBuf,
    /// Store of the snapshots of data folders.
    pub content: ContentStore,
    /// Helper executable that starts programs, and kills them if the node dies.
    pub guard: GuardProgram,
    /// Id of this node, which is passed to agents.
    pub node: NodeId,
    /// Answers requests of agents to their node.
    pub agent_api: Arc<dyn NodeApi>,
    /// Reads the wall clock, for timestamps of log lines.
    pub wall: fn() -> Wall,
}

impl HostConfig {
    /// Environment variable with the data folder of the node. The `covey` command uses it to find
    /// the node when an agent runs that command.
    pub const HOME_VARIABLE: &str = "COVEY_HOME";
    /// Environment variable with the access token of a program, which the `covey` command prefers
    /// to the token of the node.
    pub const TOKEN_VARIABLE: &str = "COVEY_ACCESS_TOKEN";
}
