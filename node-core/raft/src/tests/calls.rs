//! Requests and late responses.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use bytes::Bytes;
use covey_types::NodeId;

use super::{CLUSTER, id};
use crate::{
    RaftTransport,
    calls::{RaftCallError, RaftCalls},
    packet::{RaftPacket, RaftRequest, RaftResponse},
};

/// A response that arrives after a restart of the caller is not matched with a request of the new
/// process.
#[tokio::test(start_paused = true)]
async fn response_to_an_earlier_process_is_dropped() {
    let line = Arc::new(Line::default());
    let transport = || Arc::clone(&line) as Arc<dyn RaftTransport>;
    let processes = [(); 2].map(|()| RaftCalls::new(transport(), CLUSTER).unwrap());
    let timeout = Duration::from_secs(1);
    let early = processes[0].request(id(1), None, RaftRequest::Index, timeout).await;
    assert!(matches!(early, Err(RaftCallError::TimedOut)), "{early:?}");

    let late = async {
        tokio::task::yield_now().await;
        let asked = line.asked.lock().unwrap()[0];
        processes[1].answered(asked, RaftResponse::Index(Ok(7)));
    };
    let (answer, ()) =
        tokio::join!(processes[1].request(id(1), None, RaftRequest::Index, timeout), late);

    assert!(matches!(answer, Err(RaftCallError::TimedOut)), "{answer:?}");
}

/// Ids of the requests that were sent. None gets a response.
#[derive(Debug, Default)]
struct Line {
    asked: Mutex<Vec<u64>>,
}

impl RaftTransport for Line {
    fn send(&self, _: NodeId, message: Bytes) -> bool {
        if let Some(RaftPacket::Ask { id, .. }) = RaftPacket::decode(&message) {
            self.asked.lock().unwrap().push(id);
        }
        true
    }
}
