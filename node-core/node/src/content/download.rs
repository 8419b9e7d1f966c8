//! Download of a tree from all of its holders at once.
//!
//! A round fetches one level of the tree, from the root to the chunks, and only below pages that are new here.
//! Each holder sends batches of missing objects over a tunnel. An object that did not arrive is
//! requested from another holder. A further round asks again, also the members that have announced
//! themselves meanwhile, until the tree is complete or rounds bring nothing. Receivers thus load from each
//! other as well.

use std::{
    collections::{BTreeMap, BTreeSet},
    io, mem,
    time::Duration,
};

use covey_content::{ContentError, ContentStore, ObjectId};
use covey_net::Tunnel;
use covey_types::{ContentId, NodeId};
use futures::{StreamExt as _, stream::FuturesUnordered};
use parking_lot::Mutex;
use tokio::{
    io::AsyncReadExt as _,
    time::{Instant, interval_at, sleep, sleep_until, timeout},
};

use super::{Content, ContentFetchError, ContentRequest, run};
use crate::base::tunnel;

/// Number of objects that a holder sends for one request. They average one to four megabytes, so
/// the round trip between requests costs little.
const BATCH: usize = 64;
/// Number of missing objects, about a megabyte, up to which a download uses only the known holders.
/// The download searches for further members if these fail.
const SMALL_DOWNLOAD_OBJECTS: usize = 16;
/// Time for which a small download uses only the known holders before it searches. It covers a few
/// round trips.
const HEAD_START: Duration = Duration::from_millis(500);
/// Timeout for each object.
const OBJECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval between searches for members that have begun to fetch the tree as well: a search takes three
/// seconds.
const SEARCH_INTERVAL: Duration = Duration::from_secs(5);
/// Consecutive rounds without a new object that end a download.
const MAX_IDLE_ROUNDS: u32 = 3;
/// Pause after such a round: lost connections between members return within a second or two.
const IDLE_PAUSE: Duration = Duration::from_secs(1);

/// Missing objects of one round.
#[derive(Debug)]
struct Missing {
    /// All objects, in the order in which this node requests them.
    order: Vec<ObjectId>,
    /// Objects that have neither arrived, nor are requested.
    open: Mutex<BTreeSet<ObjectId>>,
    begun: Instant,
}

/// Member that may hold the tree.
#[derive(Debug, Default)]
struct ContentHolder {
    /// Objects that the member lacked when asked.
    lacking: BTreeSet<ObjectId>,
    /// `true` once an object had a wrong hash.
    is_faulty: bool,
}

impl Missing {
    /// Orders the objects by their distance to the id of this node. Nodes that fetch a tree at the
    /// same time thus begin with different parts, and can continue among themselves if the source
    /// is lost.
    fn new(mut objects: Vec<ObjectId>, node: NodeId) -> Self {
        let open = Mutex::new(objects.iter().copied().collect());
        objects.sort_by_cached_key(|object| {
            let mut distance = object.0;
            distance.iter_mut().zip(node.0).for_each(|(byte, own)| *byte ^= own);
            distance
        });
        Self { order: objects, open, begun: Instant::now() }
    }

    /// Takes the next objects for a holder; `next` is its position in the order.
    fn take(&self, next: &mut usize, lacking: &BTreeSet<ObjectId>) -> BTreeSet<ObjectId> {
        let mut open = self.open.lock();
        let mut batch = BTreeSet::new();
        while batch.len() < BATCH
            && let Some(object) = self.order.get(*next)
        {
            *next += 1;
            if !lacking.contains(object) && open.remove(object) {
                batch.insert(*object);
            }
        }
        batch
    }
}

impl Content {
    /// Fetches the missing parts of a tree from `holders`, and from members that announced
    /// themselves. Ends at once if the tree is here.
    pub(crate) async fn fetch(
        &self,
        id: ContentId,
        holders: &[NodeId],
    ) -> Result<(), ContentFetchError> {
        self.fetch_objects(id, holders, move |store| store.missing(id)).await
    }

    /// Fetches the objects of a tree that `missing` returns, until there are none.
    pub(crate) async fn fetch_objects(
        &self,
        id: ContentId,
        holders: &[NodeId],
        missing: impl Fn(&ContentStore) -> Result<Vec<ObjectId>, ContentError> + Clone + Send + 'static,
    ) -> Result<(), ContentFetchError> {
        let _guard = self.store.guard();
        let mut holders: BTreeMap<NodeId, ContentHolder> =
            holders.iter().map(|node| (*node, ContentHolder::default())).collect();
        let mut idle_rounds = 0;
        let mut is_announced = false;
        loop {
            let objects = self.run(missing.clone()).await?;
            if objects.is_empty() {
                return Ok(());
            }
            if objects.len() > SMALL_DOWNLOAD_OBJECTS && !is_announced {
                // Others can fetch the parts that are here already. For less, it is not worthwhile.
                self.provide(id);
                is_announced = true;
            }
            let round = Missing::new(objects, self.net.node());
            self.fetch_round(id, &round, &mut holders).await?;
            if round.open.lock().len() < round.order.len() {
                idle_rounds = 0;
                continue;
            }
            idle_rounds += 1;
            if idle_rounds == MAX_IDLE_ROUNDS {
                return Err(ContentFetchError::NoHolder(id));
            }
            // Holders may be fetching the tree, too.
            holders.values_mut().for_each(|holder| holder.lacking.clear());
            sleep(IDLE_PAUSE).await;
        }
    }

    /// Requests each object once or more, until it has arrived or no holder is left.
    async fn fetch_round(
        &self,
        id: ContentId,
        missing: &Missing,
        holders: &mut BTreeMap<NodeId, ContentHolder>,
    ) -> Result<(), ContentFetchError> {
        let mut found = None;
        let mut searches = interval_at(Instant::now() + SEARCH_INTERVAL, SEARCH_INTERVAL);
        let mut transfers = FuturesUnordered::new();
        let mut known = BTreeSet::from([self.net.node()]);
        for (node, holder) in mem::take(holders) {
            if known.insert(node) && !holder.is_faulty {
                transfers.push(self.fetch_from(node, holder, missing));
            } else {
                holders.insert(node, holder);
            }
        }
        while !transfers.is_empty() || !missing.open.lock().is_empty() {
            if found.is_none()
                && (transfers.is_empty()
                    || missing.order.len() > SMALL_DOWNLOAD_OBJECTS
                    || missing.begun.elapsed() >= HEAD_START)
            {
                found = Some(self.net.providers(id).await);
            }
            let is_searching = found.is_some();
            tokio::select! {
                () = sleep_until(missing.begun + HEAD_START), if !is_searching => {}
                Some(node) = async { found.as_mut()?.recv().await } => if known.insert(node) {
                    transfers.push(self.fetch_from(node, ContentHolder::default(), missing));
                },
                Some(ended) = transfers.next() => {
                    let (node, holder) = ended?;
                    holders.insert(node, holder);
                }
                _ = searches.tick(), if !transfers.is_empty() => {
                    found = Some(self.net.providers(id).await);
                    // Receivers have more of the tree by now.
                    for (node, holder) in holders.extract_if(.., |_, holder| !holder.is_faulty) {
                        let holder = ContentHolder { lacking: BTreeSet::new(), ..holder };
                        transfers.push(self.fetch_from(node, holder, missing));
                    }
                }
                else => break,
            }
        }
        Ok(())
    }

    /// Fetches objects from one holder, until none is left for it or the connection breaks.
    async fn fetch_from(
        &self,
        node: NodeId,
        mut holder: ContentHolder,
        missing: &Missing,
    ) -> Result<(NodeId, ContentHolder), ContentFetchError> {
        let Ok(mut tunnel) = tunnel::open(&self.net, node, &ContentRequest::Objects).await else {
            return Ok((node, holder));
        };
        let mut next = 0;
        let mut is_open = true;
        while is_open && !holder.is_faulty {
            let mut batch = missing.take(&mut next, &holder.lacking);
            if batch.is_empty() {
                break;
            }
            let received = receive(&self.store, &mut tunnel, &mut batch, &mut holder).await;
            missing.open.lock().extend(batch);
            is_open = received?;
        }
        if holder.is_faulty {
            tracing::warn!(peer = ?node, "member sent damaged content, and is left out");
        }
        Ok((node, holder))
    }
}

/// Receives a batch of objects, and removes from `batch` those that have arrived. Returns `false`
/// if the connection broke.
async fn receive(
    store: &ContentStore,
    tunnel: &mut Tunnel,
    batch: &mut BTreeSet<ObjectId>,
    holder: &mut ContentHolder,
) -> Result<bool, ContentError> {
    let mut is_open = tunnel::write(tunnel, batch).await.is_ok();
    let mut requested = batch.clone().into_iter().peekable();
    while is_open && !holder.is_faulty && requested.peek().is_some() {
        // Small objects share the change to a thread that may block.
        let mut arrived = Vec::new();
        let mut size = 0;
        while size < ContentStore::MAX_OBJECT_LEN
            && is_open
            && !holder.is_faulty
            && let Some(id) = requested.next()
        {
            match read_object(tunnel).await {
                Ok(Some(bytes)) if bytes.is_empty() => drop(holder.lacking.insert(id)),
                Ok(Some(bytes)) => {
                    size += bytes.len();
                    arrived.push((id, bytes));
                }
                Ok(None) => holder.is_faulty = true,
                Err(_) => is_open = false,
            }
        }
        let put = move |store: &ContentStore| {
            Ok(arrived.iter().map(|(id, bytes)| (*id, store.put_object(id, bytes))).collect())
        };
        let results: Vec<(ObjectId, Result<(), ContentError>)> = run(store, put).await?;
        for (id, result) in results {
            match result {
                Ok(()) => drop(batch.remove(&id)),
                Err(ContentError::Corrupt(_)) => holder.is_faulty = true,
                Err(error) => return Err(error),
            }
        }
    }
    Ok(is_open)
}

/// Reads an object; `None` if it is too long.
async fn read_object(tunnel: &mut Tunnel) -> io::Result<Option<Vec<u8>>> {
    let length = timeout(OBJECT_TIMEOUT, tunnel.read_u32()).await??;
    let length = usize::try_from(length).map_err(io::Error::other)?;
    if length > ContentStore::MAX_OBJECT_LEN {
        return Ok(None);
    }
    let mut bytes = vec![0; length];
    timeout(OBJECT_TIMEOUT, tunnel.read_exact(&mut bytes)).await??;
    Ok(Some(bytes))
}

#[cfg(test)]
mod tests {
    use covey_content::FileChunk;
    use tokio::io::AsyncWriteExt as _;

    use super::*;

    #[tokio::test]
    async fn damaged_object_is_left_for_other_holders() {
        let folders = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
        let [source, target] = folders
            .each_ref()
            .map(|folder| ContentStore::open(folder.path().to_owned(), 1 << 20).unwrap());
        let id = source.put_bytes("a", &[7; 10_000]).unwrap();
        let chunks = source.file_chunks(id, "a".as_ref()).unwrap();
        let [FileChunk::Object(chunk)] = chunks[..] else { panic!("{chunks:?}") };
        let requested = BTreeSet::from([id.into(), chunk]);
        let (near, mut far) = tokio::io::duplex(1 << 10);
        let mut near: Tunnel = Box::new(near);
        let mut batch = requested.clone();
        let mut holder = ContentHolder::default();
        let sending = async {
            let ids: Vec<ObjectId> = tunnel::read(&mut far).await.unwrap();
            for (place, id) in ids.iter().enumerate() {
                let mut bytes = source.object(id).unwrap().unwrap();
                if place == 1 {
                    bytes[0] ^= 1;
                }
                far.write_u32(u32::try_from(bytes.len()).unwrap()).await.unwrap();
                far.write_all(&bytes).await.unwrap();
            }
        };

        let (received, ()) =
            tokio::join!(receive(&target, &mut near, &mut batch, &mut holder), sending);

        assert!(received.unwrap() && holder.is_faulty);
        assert_eq!(batch.iter().collect::<Vec<_>>(), [requested.last().unwrap()]);
        assert!(target.object(requested.first().unwrap()).unwrap().is_some());
    }

    #[tokio::test]
    async fn member_that_sends_too_long_an_object_is_left_out() {
        let folder = tempfile::tempdir().unwrap();
        let target = ContentStore::open(folder.path().to_owned(), 1 << 20).unwrap();
        let (near, mut far) = tokio::io::duplex(1 << 10);
        let mut near: Tunnel = Box::new(near);
        let mut batch = BTreeSet::from([ObjectId([1; 32])]);
        let mut holder = ContentHolder::default();
        far.write_u32(u32::MAX).await.unwrap();

        let received = receive(&target, &mut near, &mut batch, &mut holder).await;

        assert!(received.unwrap() && holder.is_faulty);
        assert_eq!(batch.len(), 1);
    }
}
