//! Chunked transfer of agent states with flow control, so that a state delays no other messages and
//! the receiver needs bounded memory.
//!
//! Hand-offs and conversions use it. The receiver accepts chunks only in order, and
//! acknowledges the number of bytes that it has. Timeouts and retries are left to the caller.

use std::sync::Arc;

use covey_types::{agent::AgentState, ids::NodeId};

use crate::{
    message::{Message, MigrationMessage, TransferId},
    outbox::{Effect, Outbox},
};

/// Chunk size in bytes; a gigabit link transfers a chunk in 2 ms.
pub(super) const CHUNK_SIZE: usize = 256 << 10;
/// Maximum number of unacknowledged bytes. This fills a gigabit link with a round trip of 30 ms.
const WINDOW: usize = 4 << 20;

/// Outgoing transfer of a state.
#[derive(Debug)]
pub(super) struct OutgoingTransfer {
    to: NodeId,
    id: TransferId,
    state: AgentState,
    /// Offset of the next chunk.
    sent: usize,
    /// Highest offset ever sent: the receiver may have received all bytes up to it.
    highest_sent: usize,
    /// Number of acknowledged bytes.
    confirmed: usize,
    /// `true` once the first chunk was sent. An empty state is sent as one empty chunk.
    is_started: bool,
}

impl OutgoingTransfer {
    pub(super) fn new(to: NodeId, id: TransferId, state: AgentState) -> Self {
        Self { to, id, state, sent: 0, highest_sent: 0, confirmed: 0, is_started: false }
    }

    /// Sends as many chunks as the window allows.
    pub(super) fn advance(&mut self, out: &mut Outbox) {
        while self.may_send_chunk() {
            let end = (self.sent + CHUNK_SIZE).min(self.state.len());
            let bytes = self.state.0.get(self.sent..end).unwrap_or_default();
            let chunk = MigrationMessage::Chunk {
                id: self.id,
                at: saturating_u32(self.sent),
                total: saturating_u32(self.state.len()),
                bytes: AgentState(Arc::from(bytes)),
            };
            send(self.to, chunk, out);

            self.is_started = true;
            self.sent = end;
            self.highest_sent = self.highest_sent.max(end);
            debug_assert!(self.highest_sent <= self.state.len(), "a chunk lies beyond the state");
        }
    }

    fn may_send_chunk(&self) -> bool {
        let has_more = self.sent < self.state.len();
        let is_window_open = self.sent < self.confirmed + WINDOW;
        !self.is_started || (has_more && is_window_open)
    }

    /// Handles an acknowledgement of `bytes` bytes.
    pub(super) fn on_ack(&mut self, bytes: u32, out: &mut Outbox) {
        let bytes = usize::try_from(bytes).unwrap_or(usize::MAX).min(self.state.len());
        self.confirmed = self.confirmed.max(bytes);
        self.advance(out);
    }

    /// Sends again from offset `after`, as later chunks were lost.
    pub(super) fn resend_from(&mut self, after: u32, out: &mut Outbox) {
        let after = usize::try_from(after).unwrap_or(usize::MAX).min(self.state.len());
        self.sent = after;
        // When starting over, even an empty state has to send its one chunk again.
        self.is_started = after > 0;
        self.on_ack(saturating_u32(after), out);
    }

    /// Returns `true` if the receiver may have the whole state.
    pub(super) fn may_be_complete(&self) -> bool {
        self.is_started && self.highest_sent == self.state.len()
    }
}

/// Incoming transfer of a state.
#[derive(Debug, Default)]
pub(super) struct IncomingTransfer {
    received: Vec<u8>,
}

/// Part of a state in transfer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Chunk<'a> {
    /// Offset of `bytes` in the state.
    pub(super) at: u32,
    /// Size of the whole state in bytes.
    pub(super) total: u32,
    pub(super) bytes: &'a [u8],
}

/// Result of a received chunk.
pub(super) enum ChunkResult {
    /// More chunks are missing; this many bytes have arrived.
    Part(u32),
    /// The state is complete.
    Whole(AgentState),
    /// The state exceeds [`AgentState::MAX_LEN`].
    TooLong,
}

impl IncomingTransfer {
    /// Returns the number of received bytes.
    pub(super) fn received_bytes(&self) -> u32 {
        saturating_u32(self.received.len())
    }

    /// Appends a chunk if it continues the received bytes.
    pub(super) fn append_chunk(&mut self, at: u32, total: u32, bytes: &[u8]) -> ChunkResult {
        let total = usize::try_from(total).unwrap_or(usize::MAX);
        if total > AgentState::MAX_LEN {
            return ChunkResult::TooLong;
        }

        // A chunk that would overrun the announced size is ignored.
        if self.received.len() + bytes.len() > total {
            return ChunkResult::Part(self.received_bytes());
        }

        // A chunk with any other offset is a duplicate, or follows a lost chunk.
        if at == self.received_bytes() {
            self.received.extend_from_slice(bytes);
            debug_assert!(
                self.received.len() <= AgentState::MAX_LEN,
                "a received state exceeds its limit"
            );
        }

        if self.received.len() == total {
            return ChunkResult::Whole(std::mem::take(&mut self.received).into());
        }
        ChunkResult::Part(self.received_bytes())
    }
}

pub(super) fn send(to: NodeId, message: MigrationMessage, out: &mut Outbox) {
    out.effect(Effect::Send { to, message: Message::Migration(message) });
}

/// Returns a random transfer id.
pub(super) fn new_transfer_id(out: &mut Outbox) -> TransferId {
    TransferId(out.random_below(u64::MAX))
}

fn saturating_u32(bytes: usize) -> u32 {
    u32::try_from(bytes).unwrap_or(u32::MAX)
}
