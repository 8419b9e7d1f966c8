//! Downloads a tree of files in parallel from its *providers*, the members that have it.
//!
//! A download proceeds in rounds. Each round fetches one level of the tree, from the root down to
//! the chunks, and skips subtrees that this node already has. Each provider sends batches of
//! missing objects over a tunnel. An object that did not arrive is requested from another provider.
//! Later rounds also ask the members that have announced themselves meanwhile, so nodes that
//! download the same tree also fetch from each other. The download ends when the tree is complete,
//! or after several rounds without progress.

use std::{
    collections::{BTreeMap, BTreeSet},
    io, mem,
    time::Duration,
};

use covey_blobs::{ContentError, ContentStore, ObjectId};
use covey_net::Tunnel;
use covey_types::{ContentId, NodeId};
use futures::{StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use parking_lot::Mutex;
use tokio::{
    io::AsyncReadExt as _,
    time::{Instant, interval_at, sleep, sleep_until, timeout},
};

use super::{Content, ContentFetchError, ContentRequest, run};
use crate::base::tunnel;

/// Number of objects that a provider sends for one request. They average one to four megabytes, so
/// the round trip between requests costs little.
const BATCH_SIZE: usize = 64;
/// A download counts as small up to this many missing objects, which is about a megabyte. It first
/// tries only the providers that the caller has named, and searches for others if they fail.
const SMALL_DOWNLOAD_OBJECTS: usize = 16;
/// Time for which a small download uses only the known providers before it searches. It covers a
/// few round trips.
const HEAD_START: Duration = Duration::from_millis(500);
/// Timeout for each object.
const OBJECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval between searches for members that have also begun to fetch the tree. One search takes
/// three seconds.
const SEARCH_INTERVAL: Duration = Duration::from_secs(5);
/// Consecutive rounds without a new object that end a download.
const MAX_STALLED_ROUNDS: u32 = 3;
/// Pause after a round without a new object. A lost connection between members is normally restored
/// within two seconds.
const STALL_PAUSE: Duration = Duration::from_secs(1);

/// Missing objects of one round.
#[derive(Debug)]
struct MissingObjects {
    /// All objects, in the order in which this node requests them.
    order: Vec<ObjectId>,
    /// Objects that have not arrived and are not currently requested from any provider.
    unrequested: Mutex<BTreeSet<ObjectId>>,
    /// Time at which the round began.
    start: Instant,
}

/// Member that may hold the tree.
#[derive(Debug, Default)]
struct ContentProvider {
    /// Objects that the member lacked when asked.
    lacking: BTreeSet<ObjectId>,
    /// `true` once it has sent an object that was too long or had a wrong hash.
    is_faulty: bool,
    /// `true` if its last transfer ended because no object was left for it.
    is_idle: bool,
}

impl MissingObjects {
    /// Orders the objects by their XOR distance to the id of this node. Nodes that fetch a tree at
    /// the same time thus begin with different parts, and can continue among themselves if the
    /// source is lost.
    fn new(mut objects: Vec<ObjectId>, node: NodeId) -> Self {
        let unrequested = Mutex::new(objects.iter().copied().collect());

        objects.sort_by_cached_key(|object| {
            let mut distance = object.0;
            for (byte, node_byte) in distance.iter_mut().zip(node.0) {
                *byte ^= node_byte;
            }
            distance
        });

        Self { order: objects, unrequested, start: Instant::now() }
    }

    /// Takes the next batch of objects for a provider, except those in `lacking`. `next` is the
    /// provider's position in `order`.
    fn take(&self, next: &mut usize, lacking: &BTreeSet<ObjectId>) -> BTreeSet<ObjectId> {
        let mut unrequested = self.unrequested.lock();
        let mut batch = BTreeSet::new();

        while batch.len() < BATCH_SIZE
            && let Some(object) = self.order.get(*next)
        {
            *next += 1;
            if !lacking.contains(object) && unrequested.remove(object) {
                batch.insert(*object);
            }
        }

        batch
    }

    /// Whether it is too early to search for more providers: the round is small and has just begun.
    fn is_in_head_start(&self) -> bool {
        self.order.len() <= SMALL_DOWNLOAD_OBJECTS && self.start.elapsed() < HEAD_START
    }

    /// Returns `true` if an object is left that `provider` may have.
    fn has_work_for(&self, provider: &ContentProvider) -> bool {
        !self.unrequested.lock().is_subset(&provider.lacking)
    }
}

impl Content {
    /// Fetches the missing parts of a tree from `providers`, and from members that announced
    /// themselves as providers. Returns at once if this node has the whole tree.
    pub(crate) fn fetch<'a>(
        &'a self,
        id: ContentId,
        providers: &'a [NodeId],
    ) -> BoxFuture<'a, Result<(), ContentFetchError>> {
        Box::pin(async move {
            self.fetch_objects(id, providers, move |store| store.missing(id))
                .await
        })
    }

    /// Fetches the objects of a tree that `missing` returns, until there are none.
    pub(crate) async fn fetch_objects(
        &self,
        id: ContentId,
        providers: &[NodeId],
        missing: impl Fn(&ContentStore) -> Result<Vec<ObjectId>, ContentError> + Clone + Send + 'static,
    ) -> Result<(), ContentFetchError> {
        // Objects that have arrived must not be evicted to make room for the later ones.
        let _guard = self.store.guard();
        let mut providers: BTreeMap<NodeId, ContentProvider> = providers
            .iter()
            .map(|node| (*node, ContentProvider::default()))
            .collect();
        let mut stalled_rounds = 0;
        let mut is_announced = false;

        loop {
            let objects = self.run(missing.clone()).await?;
            if objects.is_empty() {
                return Ok(());
            }

            if objects.len() > SMALL_DOWNLOAD_OBJECTS && !is_announced {
                // Announce early, so that other nodes can fetch the parts that have arrived. This
                // is not worthwhile for a small download.
                self.provide(id);
                is_announced = true;
            }

            let round = MissingObjects::new(objects, self.net.node());
            self.fetch_round(id, &round, &mut providers).await?;

            // Objects that did not arrive have been put back into `unrequested` by now. So if that
            // set has shrunk, something did arrive.
            let has_progressed = round.unrequested.lock().len() < round.order.len();
            if has_progressed {
                stalled_rounds = 0;
                continue;
            }

            stalled_rounds += 1;
            if stalled_rounds == MAX_STALLED_ROUNDS {
                return Err(ContentFetchError::NoProvider(id));
            }

            // A provider may be downloading the tree itself, and may soon have the objects that it
            // lacked. So forget what it lacked, and ask again after a pause.
            for provider in providers.values_mut() {
                provider.lacking.clear();
            }
            sleep(STALL_PAUSE).await;
        }
    }

    /// Requests each object once or more, until it has arrived or no provider is left.
    async fn fetch_round(
        &self,
        id: ContentId,
        missing: &MissingObjects,
        providers: &mut BTreeMap<NodeId, ContentProvider>,
    ) -> Result<(), ContentFetchError> {
        // Results of the latest search for further providers; `None` before the first search.
        let mut search = None;
        let mut searches = interval_at(Instant::now() + SEARCH_INTERVAL, SEARCH_INTERVAL);

        // A provider moves out of `providers` while its transfer runs, and returns with the result.
        // This node counts as seen from the start, so that it never asks itself.
        let mut transfers = FuturesUnordered::new();
        let mut seen_nodes = BTreeSet::from([self.net.node()]);
        for (node, provider) in mem::take(providers) {
            if seen_nodes.insert(node) && !provider.is_faulty {
                transfers.push(self.fetch_from(node, provider, missing));
            } else {
                providers.insert(node, provider);
            }
        }

        while !transfers.is_empty() || !missing.unrequested.lock().is_empty() {
            if search.is_none() && (transfers.is_empty() || !missing.is_in_head_start()) {
                search = Some(self.net.providers(id).await);
            }

            let is_searching = search.is_some();
            tokio::select! {
                // The head start is over, so the next iteration begins to search.
                () = sleep_until(missing.start + HEAD_START), if !is_searching => {}

                // The search has found a provider.
                Some(node) = async { search.as_mut()?.recv().await } => {
                    if seen_nodes.insert(node) {
                        transfers.push(self.fetch_from(node, ContentProvider::default(), missing));
                    }
                }

                Some(result) = transfers.next() => {
                    let (node, provider) = result?;
                    providers.insert(node, provider);

                    // This provider may have left objects unsent. Restart the providers that had
                    // run out of work, so that they can try those.
                    let idle_providers = providers.extract_if(.., |_, provider| {
                        provider.is_idle && missing.has_work_for(provider)
                    });
                    for (node, provider) in idle_providers {
                        transfers.push(self.fetch_from(node, provider, missing));
                    }
                }

                _ = searches.tick(), if !transfers.is_empty() => {
                    search = Some(self.net.providers(id).await);

                    // Ask the finished providers again, because they may have received more of the
                    // tree meanwhile.
                    let usable = providers.extract_if(.., |_, provider| !provider.is_faulty);
                    for (node, provider) in usable {
                        let provider = ContentProvider { lacking: BTreeSet::new(), ..provider };
                        transfers.push(self.fetch_from(node, provider, missing));
                    }
                }

                // The search and all transfers have ended, and objects are still missing.
                else => break,
            }
        }

        Ok(())
    }

    /// Fetches objects from one provider, until none is left for it or the connection breaks.
    async fn fetch_from(
        &self,
        node: NodeId,
        mut provider: ContentProvider,
        missing: &MissingObjects,
    ) -> Result<(NodeId, ContentProvider), ContentFetchError> {
        provider.is_idle = false;
        let Ok(mut tunnel) = tunnel::open(&self.net, node, &ContentRequest::Objects).await else {
            return Ok((node, provider));
        };

        let mut next = 0;
        let mut is_open = true;
        while is_open && !provider.is_faulty {
            let mut batch = missing.take(&mut next, &provider.lacking);
            if batch.is_empty() {
                provider.is_idle = true;
                break;
            }

            let result = receive(&self.store, &mut tunnel, &mut batch, &mut provider).await;
            // Return the objects that did not arrive, so that another provider can send them.
            missing.unrequested.lock().extend(batch);
            is_open = result?;
        }

        if provider.is_faulty {
            tracing::warn!(peer = ?node, "member sent damaged content; skipping this member");
        }

        Ok((node, provider))
    }
}

/// Receives a batch of objects, and removes from `batch` those that have arrived. Returns `false`
/// if the connection broke.
async fn receive(
    store: &ContentStore,
    tunnel: &mut Tunnel,
    batch: &mut BTreeSet<ObjectId>,
    provider: &mut ContentProvider,
) -> Result<bool, ContentError> {
    let mut is_open = tunnel::write(tunnel, batch).await.is_ok();
    let mut requested_ids = batch.clone().into_iter().peekable();

    while is_open && !provider.is_faulty && requested_ids.peek().is_some() {
        // Collect small objects, so that one call on a blocking thread stores all of them.
        let mut objects = Vec::new();
        let mut size = 0;
        while size < ContentStore::MAX_OBJECT_LEN
            && let Some(id) = requested_ids.next()
        {
            match read_object(tunnel).await {
                Ok(ObjectReply::Object(bytes)) => {
                    size += bytes.len();
                    objects.push((id, bytes));
                }
                Ok(ObjectReply::Lacking) => {
                    provider.lacking.insert(id);
                }
                Ok(ObjectReply::TooLong) => {
                    provider.is_faulty = true;
                    break;
                }
                Err(_) => {
                    is_open = false;
                    break;
                }
            }
        }

        // Store what has arrived, even if the transfer then failed. This is safe with a faulty
        // provider too, because the store checks each object's hash.
        let results: Vec<(ObjectId, Result<(), ContentError>)> = run(store, move |store| {
            Ok(objects
                .iter()
                .map(|(id, bytes)| (*id, store.put_object(id, bytes)))
                .collect())
        })
        .await?;

        for (id, result) in results {
            match result {
                Ok(()) => {
                    batch.remove(&id);
                }
                Err(ContentError::Corrupt(_)) => provider.is_faulty = true,
                Err(error) => return Err(error),
            }
        }
    }

    Ok(is_open)
}

/// Reply of a provider to the request for one object.
pub(super) enum ObjectReply {
    Object(Vec<u8>),
    /// The provider does not have the object, or withholds it.
    Lacking,
    /// The provider announced more bytes than any object has. They were not read.
    TooLong,
}

/// Reads the reply for the next object of a batch.
pub(super) async fn read_object(tunnel: &mut Tunnel) -> io::Result<ObjectReply> {
    let length = timeout(OBJECT_TIMEOUT, tunnel.read_u32()).await??;
    let length = usize::try_from(length).map_err(io::Error::other)?;
    if length == 0 {
        return Ok(ObjectReply::Lacking);
    }
    if length > ContentStore::MAX_OBJECT_LEN {
        return Ok(ObjectReply::TooLong);
    }

    let mut bytes = vec![0; length];
    timeout(OBJECT_TIMEOUT, tunnel.read_exact(&mut bytes)).await??;
    Ok(ObjectReply::Object(bytes))
}

#[cfg(test)]
mod tests {
    use covey_blobs::FileChunk;
    use tokio::io::AsyncWriteExt as _;

    use super::*;

    #[tokio::test]
    async fn damaged_object_is_left_for_other_providers() {
        let folders = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
        let [source, target] = folders
            .each_ref()
            .map(|folder| ContentStore::open(folder.path().to_owned(), 1 << 20).unwrap());
        let id = source.put_bytes("a", &[7; 10_000]).unwrap();
        let chunks = source.file_chunks(id, "a".as_ref()).unwrap();
        let [FileChunk::Object(chunk)] = chunks[..] else {
            panic!("{chunks:?}")
        };
        let requested_ids = BTreeSet::from([id.into(), chunk]);
        let (local_end, mut remote_end) = tokio::io::duplex(1 << 10);
        let mut local_end: Tunnel = Box::new(local_end);
        let mut batch = requested_ids.clone();
        let mut provider = ContentProvider::default();
        let send_objects = async {
            let ids: Vec<ObjectId> = tunnel::read(&mut remote_end).await.unwrap();
            for (index, id) in ids.iter().enumerate() {
                let mut bytes = source.object(id).unwrap().unwrap();
                if index == 1 {
                    bytes[0] ^= 1;
                }
                remote_end
                    .write_u32(u32::try_from(bytes.len()).unwrap())
                    .await
                    .unwrap();
                remote_end.write_all(&bytes).await.unwrap();
            }
        };

        let (result, ()) =
            tokio::join!(receive(&target, &mut local_end, &mut batch, &mut provider), send_objects);

        assert!(result.unwrap() && provider.is_faulty);
        assert_eq!(batch.iter().collect::<Vec<_>>(), [requested_ids.last().unwrap()]);
        assert!(target.object(requested_ids.first().unwrap()).unwrap().is_some());
    }

    #[tokio::test]
    async fn provider_that_sends_an_oversized_object_is_marked_faulty() {
        let folder = tempfile::tempdir().unwrap();
        let target = ContentStore::open(folder.path().to_owned(), 1 << 20).unwrap();
        let (local_end, mut remote_end) = tokio::io::duplex(1 << 10);
        let mut local_end: Tunnel = Box::new(local_end);
        let mut batch = BTreeSet::from([ObjectId([1; 32])]);
        let mut provider = ContentProvider::default();
        remote_end.write_u32(u32::MAX).await.unwrap();

        let result = receive(&target, &mut local_end, &mut batch, &mut provider).await;

        assert!(result.unwrap() && provider.is_faulty);
        assert_eq!(batch.len(), 1);
    }
}
