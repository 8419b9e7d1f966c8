//! Messages from leader to follower, with and without a response.

use std::{
    collections::BTreeMap,
    io,
    sync::{Arc, Mutex, OnceLock},
    time::Duration,
};

use bytes::Bytes;
use covey_types::NodeId;
use futures::{StreamExt as _, stream};
use openraft::{
    EntryPayload,
    network::{RPCOption, RaftNetworkFactory as _, v2::RaftNetworkV2 as _},
    raft::AppendEntriesRequest,
};

use super::{CLUSTER, id};
use crate::{
    RaftTransport,
    disk::{CommitTarget, LoadedLog, LogDisk, LogJob},
    network::{RECENT_ACK_WINDOW, RaftLinks, RaftPeer},
    packet::{AppendResponse, RaftPacket, RaftResponse},
    peer_client::RaftCalls,
    types::{LogEntry, LogId, RaftNode, Types, Vote, leader_id},
};

/// A follower that recently acknowledged an entry is sent the commit index one-way. The next
/// heartbeat still requires its response.
#[tokio::test(start_paused = true)]
async fn follower_that_answered_recently_receives_the_commit_index() {
    let (transport, mut link) = new_link().await;

    for (request, wait) in [
        (append(1, true, 0), Duration::ZERO),
        (append(1, false, 1), Duration::ZERO),
        (append(1, false, 1), Duration::ZERO),
        (append(2, true, 1), RECENT_ACK_WINDOW),
        (append(2, false, 2), Duration::ZERO),
    ] {
        let last = request.last_log_id();
        let outcome = link.send_append(request).await;
        let was_asked = transport.message_kinds.lock().unwrap().last() == Some(&"ask");
        assert_eq!(outcome, was_asked.then_some(Ok(Ok(last))));
        tokio::time::advance(wait).await;
    }

    assert_eq!(*transport.message_kinds.lock().unwrap(), ["ask", "tell", "ask", "ask", "ask"]);
}

/// Each of consecutive appends carries the commit index of the one before. After the last, the
/// index is sent separately.
#[tokio::test(start_paused = true)]
async fn consecutive_appends_carry_the_commit_index() {
    let (transport, mut link) = new_link().await;

    for index in 1..=5 {
        for request in [append(index, true, index - 1), append(index, false, index)] {
            link.send_append(request).await.transpose().unwrap();
            tokio::time::advance(Duration::from_micros(200)).await;
        }
    }
    tokio::time::sleep(RECENT_ACK_WINDOW).await;

    let message_kinds = transport.message_kinds.lock().unwrap().join(" ");
    assert_eq!(message_kinds, "ask tell ask ask ask ask tell");
}

/// openraft confirms reads with any acknowledgement, so it gets none that the follower did not
/// send. A heartbeat is a stream of its own, and always asks.
#[tokio::test(start_paused = true)]
async fn only_responses_count_as_acknowledgements() {
    let (transport, mut link) = new_link().await;
    let entry_and_commit = vec![append(2, true, 0), append(2, false, 1)];
    let heartbeat = vec![append(2, false, 2)];

    for appends in [entry_and_commit, heartbeat] {
        let option = RPCOption::new(Duration::from_secs(1));
        let outcomes = link.stream_append(stream::iter(appends), option).await.unwrap();
        assert_eq!(outcomes.collect::<Vec<_>>().await, [Ok(Ok(Some(log_id(2))))]);
    }

    assert_eq!(*transport.message_kinds.lock().unwrap(), ["ask", "tell", "ask"]);
}

async fn new_link() -> (Arc<AckingTransport>, RaftPeer) {
    let transport = Arc::new(AckingTransport::default());
    let calls = RaftCalls::new(Arc::clone(&transport) as Arc<dyn RaftTransport>, CLUSTER).unwrap();
    let calls = transport.calls.get_or_init(|| Arc::new(calls));
    let entries = BTreeMap::new();
    let snapshot = None;
    let loaded = LoadedLog { id: 7, vote: None, purged: Some(log_id(9)), entries, snapshot };
    let (disk, serve) = LogDisk::serve(NullStore, &loaded);
    drop(tokio::spawn(serve));
    let mut links = RaftLinks { calls: Arc::clone(calls), disk, redaction: None };
    let link = links.new_client(1, &RaftNode::from(id(1))).await;
    (transport, link)
}

/// Returns an append request with the entry `index` if `has_entry` is set, and an empty request
/// otherwise.
fn append(index: u64, has_entry: bool, commit: u64) -> AppendEntriesRequest<Types> {
    let entry = has_entry.then(|| LogEntry { log_id: log_id(index), payload: EntryPayload::Blank });
    AppendEntriesRequest {
        vote: Vote::new_committed(1, 7),
        prev_log_id: Some(log_id(index - u64::from(entry.is_some()))),
        entries: entry.into_iter().collect(),
        leader_commit: Some(log_id(commit)),
    }
}

/// Transport that records the kind of each message, and acknowledges each request at once.
#[derive(Debug, Default)]
struct AckingTransport {
    calls: OnceLock<Arc<RaftCalls>>,
    message_kinds: Mutex<Vec<&'static str>>,
}

impl RaftTransport for AckingTransport {
    fn send(&self, to: NodeId, message: Bytes) -> bool {
        let kind = match RaftPacket::decode(&message).unwrap() {
            RaftPacket::Request { id, .. } => {
                let response = RaftResponse::Append(Ok(AppendResponse::Success));
                self.calls.get().unwrap().on_response(to, id, response);
                "ask"
            }
            RaftPacket::CommitNotice { .. } => "tell",
            RaftPacket::Response { .. } => "answer",
        };
        self.message_kinds.lock().unwrap().push(kind);
        true
    }
}

/// Commit target that discards all writes.
struct NullStore;

impl CommitTarget for NullStore {
    async fn commit(&mut self, _: &[LogJob]) -> io::Result<()> {
        Ok(())
    }
}

fn log_id(index: u64) -> LogId {
    LogId::new(leader_id(1, 7), index)
}
