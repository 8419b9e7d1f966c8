//! Frames of a subscription, and the view that a subscriber builds from the frames.
//!
//! A topic is a table of JSON rows. A subscriber first receives a snapshot of all rows, and then
//! patches with the changes. Applying the frames in order reproduces the node's table exactly
//! (invariant C3 in `covey_node::control`).

use std::collections::BTreeMap;

use covey_types::Wall;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use ts_rs::TS;

use crate::ErrorReply;

/// Message of a subscription.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Frame {
    /// Replaces all rows.
    Snapshot(FrameRows),
    /// Deletes the `removed` rows, then merges the fields of each row into the row with the same
    /// `id`. A known row arrives with its `id` and its changed fields only.
    Patch(FrameRows),
    /// The topic is invalid, or temporarily unavailable.
    Error {
        /// Id of the subscription.
        id: u64,
        error: ErrorReply,
    },
}

/// Rows of a topic.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct FrameRows {
    /// Id of the subscription.
    pub id: u64,
    pub topic: String,
    /// Sequence number of the frame within the subscription: from 1, without gaps.
    pub seq: u64,
    /// Time of the frame by this node's clock, in milliseconds since the Unix epoch.
    pub at: Wall,
    /// Rows, each with an `id`.
    #[ts(type = "unknown[]")]
    pub rows: Vec<Value>,
    /// Ids of deleted rows.
    pub removed: Vec<String>,
}

/// Error while applying a frame.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum FrameError {
    /// The node sent an error frame.
    #[error("{0}")]
    Remote(Box<ErrorReply>),
    /// A row has no `id`.
    #[error("a row has no id")]
    NoId,
}

/// A subscriber's copy of a topic's table, with the rows keyed by their `id`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TopicView(pub BTreeMap<String, Value>);

impl TopicView {
    /// Applies a frame.
    ///
    /// # Errors
    ///
    /// See [`FrameError`]; the view is invalid afterwards.
    pub fn apply(&mut self, frame: Frame) -> Result<(), FrameError> {
        let Self(rows_by_id) = self;
        let FrameRows { rows, removed, .. } = match frame {
            Frame::Snapshot(rows) => {
                rows_by_id.clear();
                rows
            }
            Frame::Patch(rows) => rows,
            Frame::Error { error, .. } => return Err(FrameError::Remote(Box::new(error))),
        };

        for id in &removed {
            rows_by_id.remove(id);
        }

        for row in rows {
            let id = row
                .get("id")
                .and_then(Value::as_str)
                .ok_or(FrameError::NoId)?
                .to_owned();

            match (rows_by_id.get_mut(&id), row) {
                // A known row arrives with its changed fields only.
                (Some(Value::Object(fields)), Value::Object(changes)) => fields.extend(changes),
                (_, new_row) => {
                    rows_by_id.insert(id, new_row);
                }
            }
        }

        Ok(())
    }
}
