//! Messages between members about events.

use std::sync::Arc;

use covey_types::{event::EventRecord, ids::NodeId};
use serde::{Deserialize, Serialize};

use super::SeqRange;

/// Message about events.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum EventSync {
    /// Acknowledges that the receiver's events up to this number are on the disk of the sender.
    Ack(u64),
}

/// Requested events of one origin: in order, without gaps, in whole batches.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventBatch {
    /// Node that created and numbered the events.
    pub origin: NodeId,
    /// Range of events that the sender holds. The sender has dropped all earlier events; those in
    /// the range that follow `events` need another request.
    pub held: SeqRange,
    /// Events; empty if the requested events were dropped.
    pub events: Vec<Arc<EventRecord>>,
}
