//! Mounts without snapshots, as sources of a backup. They are read on their home computer while the
//! containers run. A data folder whose snapshots fail is read in the same way.

use std::{io, path::Path, sync::Arc, time::Duration};

use covey_blobs::{LiveConnection, LiveReader};
use covey_net::Tunnel;
use covey_node::{NodeHandle, base::tunnel};
use covey_restic::Writer;
use covey_types::{Name, NodeId};
use tokio::{
    io::duplex,
    time::{sleep, timeout},
};

use super::{
    Entries, SourceCall, SourceQueue, entry,
    live_server::{MountRequest, MountServer, read_message, write_message},
    on_thread,
};

/// Timeout of one request. It allows for the start of the file proxy, and for a huge folder.
const TIMEOUT: Duration = Duration::from_mins(2);
/// Number of attempts to restore a broken tunnel.
const ATTEMPTS: u32 = 6;
/// Pause before each of those attempts.
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// Size of the buffer that replaces the tunnel on the home computer itself, in bytes.
const LOCAL_BUFFER_SIZE: usize = 1 << 20;

/// Mount or data folder that is open on its computer.
#[derive(Debug)]
pub(crate) struct LiveMount(LiveReader);

/// Means to open a mount, also after its tunnel has broken.
struct MountClient {
    node: NodeHandle,
    home: NodeId,
    request: MountRequest,
}

impl LiveConnection for SourceQueue<Vec<u8>, Vec<u8>> {
    fn call(&self, request: Vec<u8>) -> io::Result<Vec<u8>> {
        self.ask(request)
    }
}

impl LiveMount {
    /// Opens the mount `source` of an agent. Fails if its computer is off, or its disk is missing.
    pub(crate) async fn open(
        node: &NodeHandle,
        writer: &Arc<Writer>,
        agent: &Name,
        source: &str,
    ) -> io::Result<Self> {
        let name = agent.clone();
        let home = node
            .read(move |node| node.mount_home(&name))
            .await
            .map_err(io::Error::other)?;
        let home = home.ok_or_else(|| {
            io::Error::other(format!(
                "Covey doesn't know which computer has it; pin {agent} to that computer"
            ))
        })?;

        Self::open_on(node, writer, home, agent, Some(source)).await
    }

    /// Opens the data folder of an agent. Fails unless a present member has its latest files.
    pub(crate) async fn open_data(
        node: &NodeHandle,
        writer: &Arc<Writer>,
        agent: &Name,
    ) -> io::Result<Self> {
        let name = agent.clone();
        let holder = node
            .read(move |node| node.latest_folder_holder(&name))
            .await
            .map_err(io::Error::other)?;
        let holder = holder.ok_or_else(|| io::Error::other("no folder has its latest files"))?;

        Self::open_on(node, writer, holder, agent, None).await
    }

    /// Opens the mount `source` on `home`, or with `None` the data folder.
    async fn open_on(
        node: &NodeHandle,
        writer: &Arc<Writer>,
        home: NodeId,
        agent: &Name,
        source: Option<&str>,
    ) -> io::Result<Self> {
        // The address would not identify the repository's folder: the home computer may be the SFTP
        // server, or may share the folder by NFS.
        let writer = Arc::clone(writer);
        let backup_key = on_thread(move || writer.key_file().map_err(io::Error::other)).await?;

        let request = MountRequest {
            agent: agent.clone(),
            source: source.unwrap_or_default().to_owned(),
            backup_key,
            is_data_folder: source.is_none(),
        };
        let client = MountClient { node: node.clone(), home, request };
        let mut tunnel = Some(client.connect().await?);

        let (queue, mut calls) = SourceQueue::<Vec<u8>, Vec<u8>>::new();
        node.tasks().spawn(async move {
            while let Some(SourceCall { request, reply }) = calls.recv().await {
                let _ = reply.send(client.call(&mut tunnel, &request).await);
            }
        });

        Ok(Self(LiveReader::new(Arc::new(queue))))
    }

    /// Returns the entries of the mount, which appears at `prefix` in the backup.
    pub(crate) fn entries(&self, prefix: &Path) -> Entries {
        let live = true;
        entry::below(prefix, self.0.entries(), live)
    }

    /// Reads a small file.
    pub(crate) async fn read(&self, path: &'static str) -> io::Result<Vec<u8>> {
        let reader = self.0.clone();
        on_thread(move || reader.read_file(Path::new(path))).await
    }

    /// Returns the paths that the entries lack because they could not be listed, with the reasons.
    pub(crate) fn unreadable(&self) -> Vec<String> {
        self.0.report().unreadable
    }

    /// Describes the folders that the entries lack on purpose.
    pub(crate) fn left_out(&self) -> Vec<String> {
        self.0
            .report()
            .excluded
            .iter()
            .map(|folder| format!("Not in the backup: {folder}."))
            .collect()
    }
}

impl MountClient {
    async fn connect(&self) -> io::Result<Tunnel> {
        let Ok(Ok(mut tunnel)) = timeout(TIMEOUT, self.open_tunnel()).await else {
            return Err(self.no_answer());
        };

        match timeout(TIMEOUT, tunnel::read::<Option<String>>(&mut tunnel)).await {
            Ok(Ok(None)) => Ok(tunnel),
            Ok(Ok(Some(refusal))) => Err(io::Error::other(refusal)),
            Ok(Err(_)) | Err(_) => Err(self.no_answer()),
        }
    }

    async fn open_tunnel(&self) -> io::Result<Tunnel> {
        let node = &self.node;
        if self.home != self.node.id() {
            return tunnel::open(node.net(), self.home, &self.request).await;
        }

        let (near_end, far_end) = duplex(LOCAL_BUFFER_SIZE);
        let server = MountServer::new(&self.node);
        node.tasks()
            .spawn(server.serve(self.request.clone(), Box::new(far_end)));
        Ok(Box::new(near_end))
    }

    /// Sends a request, and repeats it once if the tunnel has broken. A failure leaves no tunnel,
    /// so that the requests of other threads fail at once.
    async fn call(&self, slot: &mut Option<Tunnel>, request: &[u8]) -> io::Result<Vec<u8>> {
        let mut tunnel = slot.take().ok_or_else(|| self.no_answer())?;

        let mut result = exchange(&mut tunnel, request).await;
        if result.is_err() {
            tunnel = self.reconnect().await?;
            result = exchange(&mut tunnel, request).await;
        }

        let response = result.map_err(|_| self.no_answer())?;
        *slot = Some(tunnel);
        Ok(response)
    }

    async fn reconnect(&self) -> io::Result<Tunnel> {
        for _ in 1..ATTEMPTS {
            if let Ok(tunnel) = self.connect().await {
                return Ok(tunnel);
            }
            sleep(RETRY_PAUSE).await;
        }

        self.connect().await
    }

    fn no_answer(&self) -> io::Error {
        let MountRequest { agent, source, is_data_folder, .. } = &self.request;
        let files = if *is_data_folder {
            agent.as_str()
        } else {
            source.as_str()
        };
        io::Error::other(format!(
            "the computer with {files} doesn't answer; check that it is on, and that its disk works"
        ))
    }
}

async fn exchange(tunnel: &mut Tunnel, request: &[u8]) -> io::Result<Vec<u8>> {
    timeout(TIMEOUT, write_message(tunnel, request)).await??;
    timeout(TIMEOUT, read_message(tunnel)).await?
}
