//! Container that runs the [`FileProxy`] of a node without root.
//!
//! Containers write files under their own user ids, which such a node may not read for a snapshot.
//! The node therefore borrows the engine's rights. It starts a container from an empty image, which
//! runs the node's guard program as `root`, using the computer's libraries. The container has no
//! network, and sees the data folders and any open folder that the node passes to it with a
//! request. It ends with the node.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use covey_blobs::FileProxy;
use covey_os::folder::create_private;
use covey_types::{NodeId, agent::ExitReason};
use hyper::Method;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::{
    runtime::Handle,
    time::{Instant, sleep},
};

use super::{
    RETRY_INTERVAL,
    cleanup::sweep,
    engine::{Engine, EngineError, NODE_LABEL},
};
use crate::{
    process_guard::GuardProgram,
    runtime::{
        ended_instances::EndedInstances, folders::ProxySource, lifecycle::ProgramStartError,
    },
};

/// Name of an image without files.
pub(super) const EMPTY_IMAGE: &str = "localhost/covey-empty";
/// Tar archive without files: two blocks of zeros.
const EMPTY_ARCHIVE: &[u8] = &[0; 1_024];
/// Paths of the dynamic linker and of libraries, also under Nix and Guix.
const LIBRARY_PATHS: [&str; 6] = ["/usr", "/lib", "/lib64", "/etc/ld.so.cache", "/nix", "/gnu"];
/// Path of the guard in the container.
const GUARD_PATH: &str = "/covey-guard";
/// Time for the proxy to open its socket on a busy computer.
const LISTEN_TIMEOUT: Duration = Duration::from_secs(30);

/// Proxies for the data folders of a node, one for each disk; started by their first use.
#[derive(Debug)]
pub(crate) struct ProxyContainer {
    node: NodeId,
    guard: GuardProgram,
    ended: Arc<EndedInstances>,
    /// Root folders, each with its proxy. The position in this list names the container.
    proxies: Mutex<Vec<(PathBuf, Option<FileProxy>)>>,
}

impl ProxyContainer {
    /// Returns `None` if the node needs no proxy: `root` may access all files, and on systems other
    /// than Linux the engine shows all shared files as the user's own.
    pub(crate) fn new(
        node: NodeId,
        guard: GuardProgram,
        ended: Arc<EndedInstances>,
    ) -> Option<Self> {
        #[cfg(target_os = "linux")]
        let is_needed = !rustix::process::geteuid().is_root();
        #[cfg(not(target_os = "linux"))]
        let is_needed = false;

        if is_needed {
            Some(Self { node, guard, ended, proxies: Mutex::default() })
        } else {
            None
        }
    }

    /// Starts the container for the data folders in `root`, and connects to the proxy in it.
    async fn start(&self, root: &Path, position: usize) -> Result<FileProxy, ProgramStartError> {
        // The sweep kills the containers that earlier processes of this node have left. If it ran
        // later, it would take the proxy for one of them.
        sweep(&self.ended, self.node).await?;
        let engine = Engine::find().await?;
        engine.ensure_empty_image().await?;

        let name = match position {
            0 => format!("covey-files-{}", self.node),
            _ => format!("covey-files-{}-{position}", self.node),
        };
        engine.clear(&name).await?;
        engine.create(&name, &self.creation_body(root)).await?;
        engine.start(&name).await?;

        let deadline = Instant::now() + LISTEN_TIMEOUT;
        loop {
            match FileProxy::connect(root) {
                Ok(proxy) => return Ok(proxy),
                Err(error) if Instant::now() > deadline || engine.has_ended(&name).await => {
                    return Err(error.into());
                }
                Err(_) => sleep(RETRY_INTERVAL).await,
            }
        }
    }

    fn creation_body(&self, root: &Path) -> Value {
        let (guard, arguments): (PathBuf, _) = self.guard.file_proxy(root);

        let mut binds = Vec::new();
        for path in LIBRARY_PATHS {
            if Path::new(path).exists() {
                binds.push(format!("{path}:{path}:ro"));
            }
        }
        binds.push(format!("{}:{GUARD_PATH}:ro", guard.display()));
        binds.push(format!("{0}:{0}", root.display()));

        json!({
            "Image": EMPTY_IMAGE,
            "Entrypoint": [GUARD_PATH],
            "Cmd": arguments,
            "User": "0:0",
            "Labels": { NODE_LABEL: self.node },
            "HostConfig": {
                "Binds": binds,
                "NetworkMode": "none",
                "CapDrop": ["ALL"],
                // `SYS_PTRACE` shows which files the processes of other users have open.
                "CapAdd": ["CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "SYS_PTRACE"],
                // SELinux and AppArmor would keep the container from the files of the computer.
                "SecurityOpt": ["label=disable", "apparmor=unconfined"],
            },
        })
    }
}

impl ProxySource for ProxyContainer {
    fn running(&self, root: &Path) -> io::Result<FileProxy> {
        // The lock is held during the start, so that concurrent callers share one container.
        let mut proxies = self.proxies.lock();
        let count = proxies.len();
        let position = proxies.iter().position(|(known, _)| known == root).unwrap_or(count);
        if position == count {
            proxies.push((root.to_owned(), None));
        }
        let (_, current) = proxies.get_mut(position).ok_or(io::ErrorKind::NotFound)?;
        if let Some(proxy) = current.as_ref()
            && proxy.is_alive()
        {
            return Ok(proxy.clone());
        }

        create_private(root)?;
        let root = fs::canonicalize(root)?;
        let runtime = Handle::try_current().map_err(io::Error::other)?;
        let proxy = runtime.block_on(self.start(&root, position)).map_err(|error| {
            let reason = ExitReason::from(error);
            io::Error::other(format!("the container that reads the volumes {reason}"))
        })?;

        tracing::debug!("started the container of the file proxy");
        *current = Some(proxy.clone());
        Ok(proxy)
    }

    fn stop(&self, root: &Path) {
        let mut proxies = self.proxies.lock();
        if let Some((_, proxy)) = proxies.iter_mut().find(|(known, _)| known == root) {
            *proxy = None;
        }
    }
}

impl Engine {
    /// Creates the image without files, unless the engine has it.
    pub(super) async fn ensure_empty_image(&self) -> Result<(), EngineError> {
        match self
            .call(Method::GET, &format!("/images/{EMPTY_IMAGE}/json"), None)
            .await
        {
            Err(EngineError::Missing(_)) => {
                let path = format!("/images/create?fromSrc=-&repo={EMPTY_IMAGE}");
                self.upload(Method::POST, &path, bytes::Bytes::from_static(EMPTY_ARCHIVE))
                    .await
            }
            result => result.map(drop),
        }
    }
}
