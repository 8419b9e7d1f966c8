//! Logs of agents: requests to the nodes that have lines, and replication to another node.
//!
//! The lines of an agent are stored on the node that ran it. That node sends copies to one other
//! node, so that the log can still be read after it has failed. If the lines do not fit into a
//! frame, the newest are sent.

use std::time::Duration;

use bytes::Bytes;
use covey_os::task::spawn_blocking;
use covey_types::{
    Name, NodeId,
    agent::{LogFilter, LogLine},
    wire,
};
use tokio::{sync::Semaphore, time::Instant};

use super::{
    AgentCallError, Agents, FrameTransport, MAX_BODY_LEN, MAX_LOG_LINES, Rpc, RpcFault,
    frame::{self, FrameHead},
    link::PeerResponse,
    machine::FailedAttempt,
    serve::RESPONSE_SEND_TIMEOUT,
};

/// Maximum size of a log line without its text, in bytes: three integers of up to ten bytes, the
/// stream, and the node.
const LOG_LINE_OVERHEAD: usize = 64;
/// Limit on concurrent reads of stored logs. Each read takes a thread and some MiB of memory, and
/// any member may send thousands of requests.
static READ_PERMITS: Semaphore = Semaphore::const_new(4);

impl<A: Agents, W: FrameTransport> Rpc<A, W> {
    /// Fetches an agent's newest log lines from `node`, oldest first. If `stored` has a filter, the
    /// node searches its whole stored log; otherwise it returns only the lines in its memory.
    pub(crate) async fn logs(
        &self,
        node: NodeId,
        name: &Name,
        lines: u32,
        stored: Option<&LogFilter>,
        timeout: Duration,
    ) -> Result<Vec<LogLine>, AgentCallError> {
        if node == self.shared.id {
            return Ok(self.read_logs(name.clone(), lines, stored.cloned()).await);
        }

        let deadline = Instant::now() + timeout;
        let head = |id| FrameHead::Logs { id, name: name.as_str(), lines, stored: stored.cloned() };
        match self.request(node, name, head, &[], deadline).await {
            Ok(PeerResponse::Lines(mut lines)) => {
                // A line that names no other node was written on the node that responds.
                for line in &mut lines {
                    line.node = line.node.or(Some(node));
                }
                Ok(lines)
            }
            Ok(PeerResponse::Fault(fault)) => match fault.into_error(name, node) {
                Some(error) => Err(error),
                None => Err(AgentCallError::Unknown { name: name.clone() }),
            },
            // A response of the wrong kind counts as a lost response.
            Ok(PeerResponse::Value(..)) => Err(AgentCallError::Lost { node }),
            Err(FailedAttempt::Permanent(error)) => Err(error),
            Err(FailedAttempt::Undelivered(_)) => {
                Err(AgentCallError::Unreachable { name: name.clone(), node: Some(node) })
            }
        }
    }

    /// Sends the newest of `lines`, `max_len` bytes at most, to a node that stores copies of logs.
    /// Returns `false` if the node is not connected, or its queue is full.
    pub(crate) fn copy_logs(
        &self,
        to: NodeId,
        name: &Name,
        lines: Vec<LogLine>,
        max_len: usize,
    ) -> bool {
        let head = FrameHead::LogCopies { name: name.as_str() };
        let Some(frame) = encode_lines(&head, lines, max_len) else {
            return false;
        };

        self.send(to, frame).is_ok()
    }

    /// Responds to the request `id` of the peer `from` for the log lines of an agent.
    pub(super) fn serve_logs(
        &self,
        from: NodeId,
        id: u64,
        name: Name,
        lines: u32,
        stored: Option<LogFilter>,
    ) {
        let link = self.link(from);
        let params_len = 0;
        let Some(permit) = link.admit(params_len) else {
            return self.refuse(from, id, RpcFault::Busy);
        };

        let rpc = self.clone();
        self.spawn(async move {
            if !rpc.shared.agents.may_read_log(&name, from).await {
                return rpc.refuse(from, id, RpcFault::Refused);
            }

            let found = rpc.read_logs(name, lines, stored).await;
            let frame = encode_lines(&FrameHead::Lines { id }, found, MAX_BODY_LEN);
            if let Some(frame) = frame {
                rpc.send_response(from, frame, Instant::now() + RESPONSE_SEND_TIMEOUT)
                    .await;
            }

            // The request counts against the limits of the peer until its response is sent.
            drop(permit);
        });
    }

    /// Reads log lines on this node, on a thread that may wait for the disk.
    async fn read_logs(&self, name: Name, lines: u32, stored: Option<LogFilter>) -> Vec<LogLine> {
        let agents = self.shared.agents.clone();
        let lines = usize::try_from(lines.min(MAX_LOG_LINES)).unwrap_or_default();
        let _permit = if stored.is_some() {
            READ_PERMITS.acquire().await.ok()
        } else {
            None
        };

        let read = spawn_blocking(move || agents.logs(&name, lines, stored.as_ref()));
        // Fails only while the runtime ends.
        read.await.unwrap_or_default()
    }
}

/// Encodes a frame whose body has the newest `lines` that fit into `max_len` bytes.
fn encode_lines(head: &FrameHead<'_>, lines: Vec<LogLine>, max_len: usize) -> Option<Bytes> {
    let body = wire::to_bytes(&newest_lines(lines, max_len)).ok()?;
    frame::encode(head, &body)
}

/// Returns the newest lines that fit into `max_len` bytes, oldest first.
fn newest_lines(mut lines: Vec<LogLine>, max_len: usize) -> Vec<LogLine> {
    let mut len = 0;
    let mut count = 0;
    for line in lines.iter().rev() {
        len += line.text.len() + LOG_LINE_OVERHEAD;
        if len >= max_len {
            break;
        }
        count += 1;
    }

    lines.drain(..lines.len() - count);
    lines
}
