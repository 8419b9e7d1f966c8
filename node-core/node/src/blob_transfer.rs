//! Transfers stored files (*content*) between members.
//!
//! A *tree* is a folder, such as a program's files or a snapshot, that `covey_blobs` stores as
//! *objects* addressed by their hashes. A member that has a tree is its *provider*. It announces
//! this in the members' distributed hash table, so that any node can find the tree by its id. A
//! node *keeps* a tree by pinning it in its store. All other content is only cached, and may be
//! evicted.

mod copies;
mod download;
mod pinned;
mod upkeep;

use std::{io, path::PathBuf, sync::Arc};

use covey_blobs::{ContentError, ContentStore, DamagedTree, ObjectId};
use covey_cluster_logic::cluster_state::ClusterState;
use covey_net::{Net, Tunnel};
use covey_os::task::spawn_blocking;
use covey_raft::{ConsensusHandle, PROPOSE_TIMEOUT};
use covey_types::{ContentId, NodeId, certificate::Role};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::{io::AsyncWriteExt as _, time::Instant};

pub use self::pinned::PinnedTree;
use crate::base::{
    Base,
    requests::RequestQueue,
    tunnel::{self, TunnelRequest},
};

/// Number of objects that a provider reads from its store in one step; two megabytes at most.
const READ_AHEAD: usize = 8;

/// Access to this node's content store, and to those of the other members; cheap to clone.
#[derive(Clone, Debug)]
pub struct Content {
    store: ContentStore,
    net: Net,
    /// Trees that this node keeps and that the last repair could not complete.
    damaged: Arc<Mutex<Vec<DamagedTree>>>,
    /// Time at which objects were last sent to a member.
    last_sent: Arc<Mutex<Option<Instant>>>,
}

/// Purpose of a tunnel between two content stores.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum ContentRequest {
    /// Requests objects. The requester then sends lists of object ids. The response for each id is
    /// the object's length in four bytes, big-endian, and its bytes; the length is 0 for a missing
    /// object.
    Objects,
    /// Asks the receiver to fetch a tree from the sender. This is permitted only while the sender
    /// runs a job that the receiver has submitted.
    /// The response is an error message, or `None` on success.
    Fetch { id: ContentId },
    /// Returns the trees among `ids` that the node has completely, and that the sender may read.
    Find { ids: Vec<ContentId> },
}

impl TunnelRequest for ContentRequest {
    const NAME: &'static str = "content";
    const ROLE: Role = Role::Worker;
}

/// Why a tree could not be fetched completely. The parts that did arrive stay in the cache for the
/// next attempt, as long as the quota allows.
#[derive(Debug, thiserror::Error)]
pub enum ContentFetchError {
    /// No reachable member has the missing parts. The remedy is to start a computer that has them.
    #[error("no reachable computer has all of the content {0}: start the one that it comes from")]
    NoProvider(ContentId),
    /// The store of this node failed.
    #[error(transparent)]
    Store(#[from] ContentError),
}

/// Serves the content to other members, and starts the upkeep of the store.
pub(crate) fn start(base: &Base, content: &Content) {
    let server = content.clone();
    let requests = base.requests.clone();
    let consensus = base.consensus.clone();
    base.tunnels.register(move |from, request, tunnel| {
        server
            .clone()
            .serve(requests.clone(), consensus.clone(), from, request, tunnel)
    });

    let server = content.clone();
    let requests = base.requests.clone();
    base.tunnels.register(move |from, request, tunnel| {
        pinned::serve(requests.clone(), server.clone(), from, request, tunnel)
    });

    base.supervise_with("content announcements", content.clone(), |_, content| {
        content.announce_kept_trees()
    });
    base.supervise_with("content copies", content.clone(), copies::keep_copies);
    base.supervise_with("content trimming", content.clone(), upkeep::trim);
    base.supervise_with("content repair", content.clone(), upkeep::repair);
    base.supervise_with("content verification", content.clone(), |_, content| {
        upkeep::verify(content)
    });
}

impl Content {
    /// Creates the content service from the local store and the network of members.
    pub(crate) fn new(store: ContentStore, net: Net) -> Self {
        Self { store, net, damaged: Arc::default(), last_sent: Arc::default() }
    }

    /// Announces this node as a provider of all trees that it keeps. This runs at every start,
    /// because the other members forget what a node announced before it restarted.
    async fn announce_kept_trees(self) {
        match self.run(ContentStore::owners).await {
            Ok(owners) => {
                for id in owners.into_values().flatten() {
                    self.provide(id);
                }
            }
            Err(error) => tracing::warn!(%error, "the content store cannot be read"),
        }
    }

    /// Returns the store of this node. Its methods block the thread.
    pub fn store(&self) -> &ContentStore {
        &self.store
    }

    /// Runs `work` on a thread that may block.
    ///
    /// # Errors
    ///
    /// The error of `work`.
    pub async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&ContentStore) -> Result<T, ContentError> + Send + 'static,
    ) -> Result<T, ContentError> {
        run(&self.store, work).await
    }

    /// Sets the quota in MiB, and evicts content above it. A quota of 0 means half of the disk.
    pub(crate) async fn set_quota(&self, mib: u32) {
        let result = self.run(move |store| store.set_quota(u64::from(mib) << 20)).await;
        if let Err(error) = result {
            tracing::warn!(%error, "content above the quota cannot be deleted");
        }
    }

    /// Returns the kept trees that are damaged, and that no reachable member could repair.
    pub(crate) fn damaged(&self) -> Vec<DamagedTree> {
        self.damaged.lock().clone()
    }

    /// Returns the time at which objects were last sent to a member; `None` if none ever were.
    pub(crate) fn last_sent(&self) -> Option<Instant> {
        *self.last_sent.lock()
    }

    /// Announces this node as a provider of a tree.
    pub fn provide(&self, id: ContentId) {
        self.net.provide(id);
    }

    /// Fetches a tree as [`fetch`](Self::fetch) does, and writes its files to `folder`. Objects
    /// that turn out to be corrupt on disk are fetched again, once.
    pub(crate) async fn restore(
        &self,
        id: ContentId,
        providers: &[NodeId],
        folder: PathBuf,
    ) -> Result<(), ContentFetchError> {
        // The fetched objects must not be evicted before their files are written.
        let _guard = self.store.guard();
        let restore = move |store: &ContentStore| store.restore(id, &folder);

        self.fetch(id, providers).await?;
        let mut result = self.run(restore.clone()).await;

        if matches!(result, Err(ContentError::Missing(_))) {
            tracing::warn!(%id, "stored content is damaged; fetching it again");
            self.fetch(id, providers).await?;
            result = self.run(restore).await;
        }

        Ok(result?)
    }

    /// Asks the member `to` to fetch a tree from this node, and returns once that member has the
    /// whole tree.
    pub(crate) async fn send(&self, id: ContentId, to: NodeId) -> io::Result<()> {
        let mut tunnel = tunnel::open(&self.net, to, &ContentRequest::Fetch { id }).await?;
        match tunnel::read::<Option<String>>(&mut tunnel).await? {
            None => Ok(()),
            Some(reason) => Err(io::Error::other(reason)),
        }
    }

    /// Returns the trees among `ids` that `node` has completely; empty if it is unreachable.
    pub(crate) async fn find(&self, node: NodeId, ids: Vec<ContentId>) -> Vec<ContentId> {
        if node == self.net.node() {
            return self.find_locally(ids).await;
        }

        let request = ContentRequest::Find { ids };
        let Ok(mut tunnel) = tunnel::open(&self.net, node, &request).await else {
            return Vec::new();
        };
        tunnel::read(&mut tunnel).await.unwrap_or_default()
    }

    /// Returns the trees among `ids` that this node has completely.
    async fn find_locally(&self, mut ids: Vec<ContentId>) -> Vec<ContentId> {
        self.run(move |store| {
            ids.retain(|id| store.missing(*id).is_ok_and(|missing| missing.is_empty()));
            Ok(ids)
        })
        .await
        .unwrap_or_default()
    }

    /// Returns the trees among `ids` that this node has completely, and that `member` may read.
    async fn find_for(
        &self,
        requests: &RequestQueue,
        member: NodeId,
        ids: Vec<ContentId>,
    ) -> Vec<ContentId> {
        let mut readable_ids = Vec::new();
        for id in self.find_locally(ids).await {
            if let Ok(Some(root)) = self.run(move |store| store.object(&id.into())).await
                && may_read(requests, member, &root).await
            {
                readable_ids.push(id);
            }
        }

        readable_ids
    }

    /// Serves a tunnel that the member `from` opened.
    async fn serve(
        self,
        requests: RequestQueue,
        consensus: ConsensusHandle,
        from: NodeId,
        request: ContentRequest,
        mut tunnel: Tunnel,
    ) {
        let result = match request {
            ContentRequest::Objects => self.send_objects(&requests, from, &mut tunnel).await,
            ContentRequest::Fetch { id } => {
                // Only a member that runs a job for this node may make it store files.
                let failure = if runs_job_of(&consensus, from, self.net.node()).await {
                    self.fetch(id, &[from]).await.err().map(|error| error.to_string())
                } else {
                    Some("the computer expects no files".to_owned())
                };
                tunnel::write(&mut tunnel, &failure).await
            }
            ContentRequest::Find { ids } => {
                let found = self.find_for(&requests, from, ids).await;
                tunnel::write(&mut tunnel, &found).await
            }
        };

        if let Err(error) = result {
            tracing::trace!(peer = ?from, %error, "tunnel for content ended");
        }
    }

    /// Sends the requested objects until `from` closes the tunnel.
    ///
    /// Not every member may read an agent's data. If `from` may not, we pretend that the snapshot's
    /// root object is missing. Hiding the root is enough: its id is public, but the ids of all
    /// other objects can be learned only by reading it.
    async fn send_objects(
        &self,
        requests: &RequestQueue,
        from: NodeId,
        tunnel: &mut Tunnel,
    ) -> io::Result<()> {
        loop {
            let requested: Vec<ObjectId> = tunnel::read(tunnel).await?;

            for ids in requested.chunks(READ_AHEAD) {
                let response = self.encode_objects(requests, from, ids.to_vec()).await?;
                tunnel.write_all(&response).await?;
                *self.last_sent.lock() = Some(Instant::now());
            }
            tunnel.flush().await?;
        }
    }

    /// Reads objects from the store, and encodes them as the response to `member`.
    async fn encode_objects(
        &self,
        requests: &RequestQueue,
        member: NodeId,
        ids: Vec<ObjectId>,
    ) -> io::Result<Vec<u8>> {
        // The bytes of each object, or `None` where the store lacks it.
        let objects: Vec<Option<Vec<u8>>> = self
            .run(move |store| ids.iter().map(|id| store.object(id)).collect())
            .await
            .map_err(io::Error::other)?;

        let mut response = Vec::new();
        for object in objects {
            // Both a missing and a forbidden object are sent with the length 0.
            let mut bytes = object.unwrap_or_default();
            if !may_read(requests, member, &bytes).await {
                bytes.clear();
            }

            let length = u32::try_from(bytes.len()).map_err(io::Error::other)?;
            response.extend(length.to_be_bytes());
            response.append(&mut bytes);
        }

        Ok(response)
    }
}

/// Returns `false` if `object` is the root of a data folder that `member` may not read.
async fn may_read(requests: &RequestQueue, member: NodeId, object: &[u8]) -> bool {
    let Some(agent) = ContentStore::agent_of(object) else {
        return true;
    };
    requests
        .read(move |node| node.may_read_data(&agent, member))
        .await
        .unwrap_or(false)
}

/// Returns `true` if `member` runs a job that `submitter` submitted.
async fn runs_job_of(consensus: &ConsensusHandle, member: NodeId, submitter: NodeId) -> bool {
    let Some(group) = consensus.group() else { return false };
    let runs_job = |state: &ClusterState| state.tasks().runs_job_of(member, submitter);
    if group.read_tasks(runs_job) {
        return true;
    }

    // Our copy of the state may lag: a short job can finish before we learn who was assigned to it.
    // So check the latest state before we refuse.
    matches!(group.read_linearizable(PROPOSE_TIMEOUT, runs_job).await, Ok((true, _)))
}

/// Runs `work` on a store, on a thread that may block.
async fn run<T: Send + 'static>(
    store: &ContentStore,
    work: impl FnOnce(&ContentStore) -> Result<T, ContentError> + Send + 'static,
) -> Result<T, ContentError> {
    let store = store.clone();
    spawn_blocking(move || work(&store)).await.map_err(io::Error::other)?
}

#[cfg(test)]
mod tests {
    use crate::base::tunnel::check_corpus;

    #[test]
    fn requests_keep_their_encoding() {
        check_corpus::<super::ContentRequest>();
    }
}
