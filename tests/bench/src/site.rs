//! Data folders of the nodes in one measurement.

use std::{
    env,
    fs::{self, DirBuilder},
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
};

use covey_node::StartOptions;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{
    error::BenchError,
    wait::{STEP_TIMEOUT, until},
};

/// File of a site with the join key, which the first keyed node creates.
const KEY_FILE: &str = "join-key";
/// Extension of the file that marks a data folder as that of a keyed node.
const KEYED_MARK: &str = "keyed";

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
        if matches!(discovery, Discovery::Keyed | Discovery::KeyedMulticast) {
            fs::write(data.with_extension(KEYED_MARK), "")
                .map_err(BenchError::io("mark a node"))?;
        }
        let discovery = match discovery {
            Discovery::Disabled => format!("{loopback}\n{no_shared_folder}"),
            Discovery::ManualAdmission | Discovery::Keyed => format!("{loopback}\n{shared_folder}"),
            Discovery::Multicast | Discovery::KeyedMulticast => no_shared_folder.to_owned(),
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

/// Returns the file with the join key for the node in `data`; `None` unless the node is keyed.
fn key_file(data: &Path) -> Option<PathBuf> {
    data.with_extension(KEYED_MARK)
        .exists()
        .then(|| data.with_file_name(KEY_FILE))
}

/// Returns the join key for the node in `data`; `None` if the node is not keyed, or is the first.
pub(crate) fn join_key(data: &Path) -> Option<String> {
    fs::read_to_string(key_file(data)?).ok()
}

/// Creates the join key of the site, if the running node in `data` is the first keyed node.
/// `create_invite` executes `invite.create` there.
pub(crate) async fn ensure_join_key(
    data: &Path,
    create_invite: impl AsyncFn(Value) -> Result<Value, String>,
) -> Result<(), BenchError> {
    let Some(path) = key_file(data).filter(|path| !path.exists()) else {
        return Ok(());
    };
    // Measurements kill any node, and send their commands to any of the rest.
    let arguments = json!({ "role": "admin", "reusable": true });
    let invite = until("the first node creates a join key", STEP_TIMEOUT, async || {
        create_invite(arguments.clone()).await
    });
    let invite = invite.await?;
    let link = invite.get("link").and_then(Value::as_str).unwrap_or_default();
    fs::write(path, link).map_err(BenchError::io("store a join key"))
}

/// The program in `COVEY_BIN`, or else the `covey` that was built beside the benchmark.
pub(crate) fn covey() -> Result<PathBuf, BenchError> {
    if let Some(program) = env::var_os("COVEY_BIN") {
        return Ok(program.into());
    }

    let bench = env::current_exe().map_err(BenchError::io("find this program"))?;
    let covey = bench.with_file_name("covey");
    if covey.is_file() {
        return Ok(covey);
    }
    let source = std::io::Error::new(std::io::ErrorKind::NotFound, covey.display().to_string());
    Err(BenchError::Io { what: "find covey beside the bench", source })
}
