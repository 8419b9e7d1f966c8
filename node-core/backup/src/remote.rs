//! Folder of the repository on the computer of another admin.
//!
//! Its files pass through tunnels, so that each command works on every admin without being
//! forwarded. A tunnel carries one operation: the request and the content to write, then the
//! length of the result or an error, and then the result.

use std::{io, sync::Arc, time::Duration};

use bytes::Bytes;
use covey_net::{Net, Tunnel};
use covey_node::{
    NodeHandle,
    base::{
        Base,
        requests::RequestQueue,
        tunnel::{self, TunnelRequest},
    },
    rpc::{NodeRpc, PeerQuery},
};
use covey_node_logic::records::BackupConfig;
use covey_os::task::{Task, spawn_blocking};
use covey_restic::storage::{self, FileKind, Patience, Retrier, Storage, StorageError, StoredFile};
use covey_types::{ContentId, NodeId, backup::target::BackupTarget, certificate::Role, wire};
use serde::{Deserialize, Serialize};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    runtime::Handle,
    sync::Mutex,
    time::{sleep, timeout},
};

use super::{blocking, own_backup::OwnBackup};

/// Timeout of one operation: enough for a large pack over a weak Wi-Fi connection.
const OPERATION_TIMEOUT: Duration = Duration::from_mins(5);
/// Time that a sleeping disk may take to spin up.
const PROBE_TIMEOUT: Duration = Duration::from_secs(15);

/// Asks an admin whether it finds the repository at the path of the target.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct FolderQuery {}

impl PeerQuery for FolderQuery {
    const NAME: &'static str = "backup_folder";
    const ROLE: Role = Role::Admin;
    const TIMEOUT: Duration = PROBE_TIMEOUT;
    type Response = bool;
}

/// Operation on the folder of the repository with the id `repository`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct FolderRequest {
    repository: String,
    kind: FileKind,
    name: String,
    operation: FolderOperation,
}

impl TunnelRequest for FolderRequest {
    const NAME: &'static str = "backup_folder";
    const ROLE: Role = Role::Admin;
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum FolderOperation {
    List,
    Read,
    ReadRange { offset: u64, length: u64 },
    Write { length: u64 },
    Remove,
}

/// Storage in a folder of another admin.
#[derive(Debug)]
pub(super) struct RemoteFolder {
    net: Net,
    runtime: Handle,
    admin: NodeId,
    repository: String,
    retrier: Retrier,
}

impl RemoteFolder {
    pub(super) fn new(
        node: &NodeHandle,
        admin: NodeId,
        config: &BackupConfig,
        retrier: Retrier,
    ) -> Self {
        let repository = config.repository.clone();
        Self { net: node.net().clone(), runtime: Handle::current(), admin, repository, retrier }
    }

    fn call(
        &self,
        kind: FileKind,
        name: &str,
        operation: FolderOperation,
        content: &[u8],
    ) -> Result<Bytes, StorageError> {
        let request = FolderRequest {
            repository: self.repository.clone(),
            kind,
            name: name.to_owned(),
            operation,
        };
        if matches!(operation, FolderOperation::Remove) {
            self.retrier
                .remove(kind, || async { self.attempt(&request, content).await.map(drop) })?;
            return Ok(Bytes::new());
        }
        self.retrier.run(|| self.attempt(&request, content))
    }

    async fn attempt(
        &self,
        request: &FolderRequest,
        content: &[u8],
    ) -> Result<Bytes, StorageError> {
        // A new connection must belong to the node's runtime, which outlives that of the retrier.
        let exchange =
            Self::exchange(self.net.clone(), self.admin, request.clone(), content.to_vec());
        let task = Task::spawn_on(exchange, &self.runtime);

        let cause = tokio::select! {
            result = task => match result {
                Ok(Ok(answer)) => return answer,
                Ok(Err(error)) => error.to_string(),
                // The node is stopping, and must not wait for further attempts.
                Err(_) => return Err(StorageError::Cancelled),
            },
            () = sleep(OPERATION_TIMEOUT) => "it doesn't answer".to_owned(),
        };
        Err(StorageError::Unreachable(format!(
            "no connection to the computer with its folder: {cause}"
        )))
    }

    async fn exchange(
        net: Net,
        admin: NodeId,
        request: FolderRequest,
        content: Vec<u8>,
    ) -> io::Result<Result<Bytes, StorageError>> {
        let mut tunnel = tunnel::open(&net, admin, &request).await?;
        if !content.is_empty() {
            tunnel.write_all(&content).await?;
            tunnel.flush().await?;
        }

        match tunnel::read(&mut tunnel).await? {
            Ok(length) => Ok(Ok(read_content(&mut tunnel, length).await?)),
            Err(error) => Ok(Err(error)),
        }
    }
}

impl Storage for RemoteFolder {
    fn create(&self) -> Result<(), StorageError> {
        Err(StorageError::Unusable(
            "set up the backup on the computer that has the folder".to_owned(),
        ))
    }

    fn list(&self, kind: FileKind) -> Result<Vec<StoredFile>, StorageError> {
        let bytes = self.call(kind, "", FolderOperation::List, &[])?;
        wire::from_bytes(&bytes).map_err(|error| StorageError::Other(error.to_string()))
    }

    fn read(&self, kind: FileKind, name: &str) -> Result<Bytes, StorageError> {
        self.call(kind, name, FolderOperation::Read, &[])
    }

    fn read_range(
        &self,
        kind: FileKind,
        name: &str,
        offset: u64,
        length: u64,
    ) -> Result<Bytes, StorageError> {
        self.call(kind, name, FolderOperation::ReadRange { offset, length }, &[])
    }

    fn write(&self, kind: FileKind, name: &str, content: Bytes) -> Result<(), StorageError> {
        let operation = FolderOperation::Write { length: content.len() as u64 };
        self.call(kind, name, operation, &content).map(drop)
    }

    fn remove(&self, kind: FileKind, name: &str) -> Result<(), StorageError> {
        self.call(kind, name, FolderOperation::Remove, &[]).map(drop)
    }
}

/// Serves the folder of the repository to the other admins.
pub(super) fn start(base: &Base, rpc: &NodeRpc) {
    let requests = base.requests.clone();
    let probing = Arc::new(Mutex::new(()));
    rpc.register(move |_, _: FolderQuery| {
        let probe = has_folder(requests.clone(), Arc::clone(&probing));
        async move { timeout(PROBE_TIMEOUT, probe).await.ok()? }
    });

    let requests = base.requests.clone();
    base.tunnels.register(move |_, request, tunnel| {
        let service = serve(requests.clone(), request, tunnel);
        async move {
            if let Err(error) = service.await {
                tracing::debug!(%error, "request for the folder of the backup failed");
            }
        }
    });
}

/// Returns the value for [`BackupConfig::folder_hash`].
pub(super) fn folder_hash(config_file: &[u8]) -> ContentId {
    ContentId(blake3::hash(config_file).into())
}

async fn has_folder(requests: RequestQueue, probing: Arc<Mutex<()>>) -> Option<bool> {
    let OwnBackup { config, access } = requests.read(OwnBackup::of).await.ok()?.ok()?;
    let expected = config.folder_hash?;

    // The thread holds the lock, so that a hanging network share blocks only one thread.
    let lock = probing.lock_owned().await;
    let found = blocking(move || {
        let _lock = lock;
        storage::open(&access.target, Patience::Interactive, Arc::default())?
            .read(FileKind::Config, "config")
    });
    Some(found.await.is_ok_and(|file| folder_hash(&file) == expected))
}

async fn serve(
    requests: RequestQueue,
    request: FolderRequest,
    mut tunnel: Tunnel,
) -> io::Result<()> {
    let own = requests
        .read(OwnBackup::of)
        .await
        .map_err(io::Error::other)?
        .map_err(io::Error::other)?;

    // The name becomes part of a path.
    let is_plain_name = request.name.chars().all(|letter| letter.is_ascii_alphanumeric());
    if own.config.repository != request.repository || !is_plain_name {
        return Err(io::ErrorKind::InvalidInput.into());
    }

    let content = match request.operation {
        FolderOperation::Write { length } => read_content(&mut tunnel, length).await?,
        _ => Bytes::new(),
    };
    let result = spawn_blocking(move || perform(&own.access.target, &request, content)).await?;

    tunnel::write(&mut tunnel, &result.as_ref().map(|bytes| bytes.len() as u64)).await?;
    tunnel.write_all(&result.unwrap_or_default()).await?;
    tunnel.shutdown().await
}

fn perform(
    target: &BackupTarget,
    request: &FolderRequest,
    content: Bytes,
) -> Result<Bytes, StorageError> {
    let storage = storage::open(target, Patience::Interactive, Arc::default())?;
    let FolderRequest { kind, name, .. } = request;

    match request.operation {
        FolderOperation::List => wire::to_bytes(&storage.list(*kind)?)
            .map(Bytes::from)
            .map_err(|error| StorageError::Other(error.to_string())),
        FolderOperation::Read => storage.read(*kind, name),
        FolderOperation::ReadRange { offset, length } => {
            storage.read_range(*kind, name, offset, length)
        }
        FolderOperation::Write { .. } => storage.write(*kind, name, content).map(|()| Bytes::new()),
        FolderOperation::Remove => storage.remove(*kind, name).map(|()| Bytes::new()),
    }
}

async fn read_content(tunnel: &mut Tunnel, length: u64) -> io::Result<Bytes> {
    let mut content = Vec::new();
    tunnel.take(length).read_to_end(&mut content).await?;
    if content.len() as u64 != length {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(content.into())
}

#[cfg(test)]
mod tests {
    #[test]
    fn query_keeps_its_encoding() {
        covey_harness::corpus::check_query::<super::FolderQuery>();
    }

    #[test]
    fn request_keeps_its_encoding() {
        covey_harness::corpus::check_tunnel::<super::FolderRequest>();
    }
}
