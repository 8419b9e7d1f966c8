//! Configuration of the [`Host`](crate::Host), the part of a node that runs agents.

use std::{path::PathBuf, sync::Arc};

use covey_blobs::ContentStore;
use covey_types::{NodeId, Wall};

use crate::{node_api::NodeApi, process_guard::GuardProgram};

/// Configuration of a host.
#[derive(Clone, Debug)]
pub struct HostConfig {
    /// Data folder of the node.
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
    /// Environment variable with the path of the file that holds the URL of the node. The URL
    /// itself is unknown when the first agents start. The variable also tells clients that they
    /// run inside a program, where they must not look for the token of the user.
    pub const ADDRESS_VARIABLE: &str = "COVEY_ADDRESS_FILE";
    /// Environment variable with the access token of a program.
    pub const TOKEN_VARIABLE: &str = "COVEY_ACCESS_TOKEN";
}
