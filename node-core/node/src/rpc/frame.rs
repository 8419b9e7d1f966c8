//! Frames between nodes: version, head, and body.
//!
//! A frame is one message of the RPC layer: a version byte, an encoded `FrameHead`, and a body
//! that fills the rest. The body is passed on as it is, so that parameters and results are not
//! copied when a frame is decoded.

use bytes::Bytes;
use covey_cluster_logic::call_limits::BreakerChange;
use covey_types::{
    Epoch,
    agent::{LogFilter, TaskPriority},
    certificate::{NodeSignature, Role},
    trace::TraceContext,
    wire::{self, DecodeError},
};
use serde::{Deserialize, Serialize};

use super::RpcFault;

/// Frame version; incremented by changes that older nodes cannot decode.
pub(super) const VERSION: u8 = 2;

/// Head of a frame, which defines the meaning of the body.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum FrameHead<'a> {
    /// Call; the body holds the parameters.
    Call {
        /// Request id of the caller, repeated in the response.
        id: u64,
        name: &'a str,
        epoch: Epoch,
        method: &'a str,
        /// Remaining timeout of the caller, in milliseconds.
        left_ms: u32,
    },
    /// Response to a call; the body holds the result.
    Value {
        id: u64,
        /// Signature of the response, if requested.
        signature: Option<NodeSignature>,
    },
    /// Failure of a request.
    Fault { id: u64, fault: RpcFault },
    /// Request for the last log lines of an agent.
    Logs {
        id: u64,
        name: &'a str,
        /// Maximum number of lines.
        lines: u32,
        /// Filter over all lines that the node has stored; `None` requests the lines in memory.
        stored: Option<LogFilter>,
    },
    /// Response to `Logs`; the body holds the lines.
    Lines { id: u64 },
    /// State change of the sender's circuit breaker for an agent.
    Breaker { name: &'a str, change: BreakerChange },
    /// Call with a key, a priority or a trace context, or a notification; the body holds the
    /// parameters. Plain calls use the shorter `Call`.
    Keyed {
        id: u64,
        name: &'a str,
        epoch: Epoch,
        method: &'a str,
        /// Remaining timeout of the caller, in milliseconds.
        left_ms: u32,
        /// Idempotency key.
        key: Option<&'a str>,
        /// `false` for a notification.
        expects_response: bool,
        priority: TaskPriority,
        /// Timeout for the agent, counted from the moment it begins the call, in milliseconds. With
        /// this timeout, `left_ms` limits only the wait until the agent begins.
        handling_ms: Option<u32>,
        /// `true` if the response has to be signed.
        signed: bool,
        trace: Option<TraceContext>,
    },
    /// Query to the node itself; the body holds the query. The response is a `Value` or a `Fault`.
    Ask { id: u64 },
    /// Copies of new log lines of an agent that runs on the sender; the body holds the lines.
    LogCopies { name: &'a str },
}

impl FrameHead<'_> {
    /// Returns the lowest role that may send the frame.
    pub(super) fn required_role(&self) -> Role {
        match self {
            // Observers neither run nor call agents, so they have no calls, logs or circuit breaker
            // changes to send.
            Self::Call { .. }
            | Self::Keyed { .. }
            | Self::LogCopies { .. }
            | Self::Breaker { .. } => Role::Worker,
            // Any member may send these. Log requests and queries are checked again by their
            // handlers, and a response is dropped unless this node has asked its sender.
            Self::Logs { .. }
            | Self::Ask { .. }
            | Self::Value { .. }
            | Self::Fault { .. }
            | Self::Lines { .. } => Role::Observer,
        }
    }
}

/// Encodes a frame; `None` if the head cannot be serialized, which never happens.
pub(super) fn encode(head: &FrameHead<'_>, body: &[u8]) -> Option<Bytes> {
    let mut frame = Vec::with_capacity(HEAD_CAPACITY + body.len());
    frame.push(VERSION);
    let mut frame = wire::extend(frame, head).ok()?;
    frame.extend_from_slice(body);
    Some(frame.into())
}

/// Initial capacity, sufficient for the head of most calls.
const HEAD_CAPACITY: usize = 96;

/// Decodes a frame; the body shares the frame's memory.
pub(super) fn decode(frame: &Bytes) -> Result<(FrameHead<'_>, Bytes), DecodeError> {
    let (version, rest) = frame.split_first().ok_or(DecodeError::Empty)?;
    if *version != VERSION {
        return Err(DecodeError::Version(*version));
    }

    let (head, body) = wire::take(rest)?;
    Ok((head, frame.slice_ref(body)))
}

#[cfg(test)]
mod tests {
    use covey_simulator::corpus::check;

    use super::*;

    #[test]
    fn every_stored_frame_encoding_is_read() {
        let read = |bytes| {
            let frame: &'static Bytes = Box::leak(Box::new(Bytes::from_static(bytes)));
            decode(frame).ok().map(|(head, _)| head)
        };
        let write = |head: &FrameHead<'_>| encode(head, b"").unwrap().to_vec();
        check("frame", |from| FrameHead::deserialize(from), write, read);
    }

    #[test]
    fn frame_keeps_head_and_body() {
        let head = FrameHead::Call {
            id: 7,
            name: "echo",
            epoch: Epoch(3),
            method: "echo",
            left_ms: 1_000,
        };

        let frame = encode(&head, b"[1]").unwrap();

        assert_eq!(decode(&frame), Ok((head, Bytes::from_static(b"[1]"))));
    }

    #[test]
    fn call_encoding_is_stable() {
        let head = FrameHead::Call { id: 300, name: "a", epoch: Epoch(2), method: "b", left_ms: 5 };

        let frame = encode(&head, b"{}").unwrap();

        assert_eq!(&frame[..], [2, 1, 8, 0xac, 2, 1, b'a', 2, 1, b'b', 5, b'{', b'}']);
    }

    #[test]
    fn any_bytes_decode_or_are_refused() {
        let frame = encode(&FrameHead::Fault { id: 1, fault: RpcFault::Busy }, b"").unwrap();
        for len in 0..frame.len() {
            assert!(decode(&frame.slice(..len)).is_err(), "{len}");
        }
        for first in 0..=255 {
            for second in 0..=255 {
                let bytes = Bytes::copy_from_slice(&[VERSION, first, second, 0xff, 0xff]);
                // Any result is fine: the test checks only that decoding does not panic.
                drop(decode(&bytes));
            }
        }
    }
}
