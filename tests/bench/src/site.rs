//! Data folders of the nodes in one measurement.

use std::{
    env,
    fs::{self, DirBuilder},
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
};

use covey_node::StartOptions;
use tempfile::TempDir;

use crate::error::BenchError;

/// Discovery and admission of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Discovery {
    /// No discovery.
    Disabled,
    /// Discovery through the shared folder; each join request is accepted by hand.
    ManualAdmission,
    /// Discovery through the shared folder; admission by join key.
    Keyed,
    /// Discovery by multicast, on a separate network.
    Multicast,
    /// Discovery by multicast; admission by join key.
    KeyedMulticast,
}

/// Temporary folder of a measurement; deleted on drop.
#[derive(Debug)]
pub(crate) struct Site(TempDir);

impl Site {
    pub(crate) fn new() -> Result<Self, BenchError> {
        tempfile::tempdir().map(Self).map_err(BenchError::io("make a folder"))
    }

    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }

    /// Creates the data folder and the settings file of a node.
    pub(crate) fn data(&self, node: &str, discovery: Discovery) -> Result<PathBuf, BenchError> {
        let data = self.path().join(node);
        let shared_folder = format!("same_machine = {:?}", self.path().join("meeting"));
        let loopback = "mdns = false\nlisten = [\"127.0.0.1\"]";
        let no_shared_folder = "same_machine = false";
        let key = "join_key = \"key-of-the-bench\"";
        let discovery = match discovery {
            Discovery::Disabled => format!("{loopback}\n{no_shared_folder}"),
            Discovery::ManualAdmission => format!("{loopback}\n{shared_folder}"),
            Discovery::Keyed => format!("{loopback}\n{shared_folder}\n{key}"),
            Discovery::Multicast => no_shared_folder.to_owned(),
            Discovery::KeyedMulticast => format!("{no_shared_folder}\n{key}"),
        };
        let settings = format!("name = {node:?}\nprograms = \"cluster\"\n{discovery}\n");
        DirBuilder::new()
            .mode(0o700)
            .create(&data)
            .and_then(|()| fs::write(data.join(StartOptions::FILE), settings))
            .map_err(BenchError::io("make a data folder"))?;
        Ok(data)
    }
}

/// The `covey` that was built beside the benchmark.
pub(crate) fn covey() -> Result<PathBuf, BenchError> {
    let bench = env::current_exe().map_err(BenchError::io("find this program"))?;
    let covey = bench.with_file_name("covey");
    if covey.is_file() {
        return Ok(covey);
    }
    let source = std::io::Error::new(std::io::ErrorKind::NotFound, covey.display().to_string());
    Err(BenchError::Io { what: "find covey beside the bench", source })
}
