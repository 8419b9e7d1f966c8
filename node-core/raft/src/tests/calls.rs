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
    packet::{RaftPacket, RaftRequest, RaftResponse},
    peer_client::{RaftCallError, RaftCalls},
};

/// A response that arrives after a restart of the caller is not matched with a request of the new
/// process.
#[tokio::test(start_paused = true)]
async fn response_to_an_earlier_process_is_dropped() {
    let recorder = Arc::new(SilentTransport::default());
    let transport = || Arc::clone(&recorder) as Arc<dyn RaftTransport>;
    let processes = [(); 2].map(|()| RaftCalls::new(transport(), CLUSTER).unwrap());
    let timeout = Duration::from_secs(1);
    let first_result = processes[0]
        .request(id(1), None, RaftRequest::ReadIndex, timeout)
        .await;
    assert!(matches!(first_result, Err(RaftCallError::TimedOut)), "{first_result:?}");

    let deliver_late_response = async {
        tokio::task::yield_now().await;
        let request_id = recorder.request_ids.lock().unwrap()[0];
        processes[1].on_response(id(1), request_id, RaftResponse::ReadIndex(Ok(7)));
    };
    let (second_result, ()) = tokio::join!(
        processes[1].request(id(1), None, RaftRequest::ReadIndex, timeout),
        deliver_late_response
    );

    assert!(matches!(second_result, Err(RaftCallError::TimedOut)), "{second_result:?}");
}

/// Regression: any member could acknowledge entries and grant votes in the name of another.
#[tokio::test(start_paused = true)]
async fn response_of_another_member_is_dropped() {
    let recorder = Arc::new(SilentTransport::default());
    let calls = RaftCalls::new(Arc::clone(&recorder) as Arc<dyn RaftTransport>, CLUSTER).unwrap();

    let respond = async {
        tokio::task::yield_now().await;
        let request_id = recorder.request_ids.lock().unwrap()[0];
        calls.on_response(id(2), request_id, RaftResponse::ReadIndex(Ok(2)));
        calls.on_response(id(1), request_id, RaftResponse::ReadIndex(Ok(1)));
    };
    let request = calls.request(id(1), None, RaftRequest::ReadIndex, Duration::from_secs(1));
    let (result, ()) = tokio::join!(request, respond);

    assert!(matches!(result, Ok(RaftResponse::ReadIndex(Ok(1)))), "{result:?}");
}

/// Transport that records the ids of the requests, and never responds.
#[derive(Debug, Default)]
struct SilentTransport {
    request_ids: Mutex<Vec<u64>>,
}

impl RaftTransport for SilentTransport {
    fn send(&self, _: NodeId, message: Bytes) -> bool {
        if let Some(RaftPacket::Request { id, .. }) = RaftPacket::decode(&message) {
            self.request_ids.lock().unwrap().push(id);
        }
        true
    }
}
