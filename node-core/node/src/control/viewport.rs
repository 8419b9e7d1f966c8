//! Defers numeric changes of rows that a subscriber does not see.
//!
//! Numbers such as the load of an agent change all the time, but only some rows of a long table are
//! on the screen. The subscriber reports these rows through its `Viewport`, and the feed of the
//! table passes all changes through `DeferredChanges`.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::Arc,
    time::Duration,
};

use serde_json::{Map, Value};
use tokio::{sync::watch, time::Instant};

use super::rows::RowChanges;

/// Visible rows by `id`; `None` for all rows.
type VisibleRows = Option<BTreeSet<String>>;

/// Reports the visible rows to a subscription; cheap to clone.
///
/// Numeric changes of hidden rows arrive up to five seconds late, which keeps the load on the panel
/// low even with a thousand changing rows. All other changes arrive at once.
#[derive(Clone, Debug)]
pub struct Viewport(Arc<watch::Sender<VisibleRows>>);

impl Viewport {
    /// Sets the visible rows by `id`; `None` for all rows.
    pub fn set_visible(&self, rows: Option<Vec<String>>) {
        self.0.send_replace(rows.map(BTreeSet::from_iter));
    }
}

/// Deferred changes of hidden rows.
///
/// The hidden rows are divided into `GROUPS` groups, which take turns: each turn sends the deferred
/// changes of one group.
#[derive(Debug)]
pub(super) struct DeferredChanges {
    viewport: Viewport,
    /// Rows that the subscriber sees.
    rows: watch::Receiver<VisibleRows>,
    /// Deferred numeric fields, by the `id` of the row.
    fields: BTreeMap<String, Map<String, Value>>,
    /// Number of turns so far.
    turn: u64,
    /// Time of the last turn.
    last_turn_at: Instant,
}

impl DeferredChanges {
    /// Number of groups of hidden rows; each turn sends one group.
    const GROUPS: u64 = 4;
    /// Minimum time between turns. Once it has passed, the next turn is added to the next frame.
    const MIN_TURN_INTERVAL: Duration = Duration::from_millis(800);
    /// Maximum time between turns. If no frame was sent by then, one is sent just for the turn.
    const MAX_TURN_INTERVAL: Duration = Duration::from_millis(1_250);

    pub(super) fn new() -> Self {
        let (sender, rows) = watch::channel(None);
        let viewport = Viewport(Arc::new(sender));
        Self { viewport, rows, fields: BTreeMap::new(), turn: 0, last_turn_at: Instant::now() }
    }

    pub(super) fn viewport(&self) -> Viewport {
        self.viewport.clone()
    }

    /// Waits until deferred changes are due. Cancel safe.
    pub(super) async fn due(&mut self) {
        if self.fields.is_empty() {
            return std::future::pending().await;
        }

        tokio::select! {
            // The subscriber has scrolled, so a row with deferred changes may now be visible.
            _ = self.rows.changed() => {}
            () = tokio::time::sleep_until(self.last_turn_at + Self::MAX_TURN_INTERVAL) => {}
        }
    }

    /// Returns the changes to send now: `changes` without deferred fields, plus deferred fields
    /// that are due.
    pub(super) fn filter(&mut self, changes: RowChanges) -> RowChanges {
        let RowChanges { mut rows, numbers, removed, is_snapshot } = changes;

        // Deferred fields are obsolete once their row is replaced or removed.
        if is_snapshot {
            self.fields.clear();
        }
        for id in &removed {
            self.fields.remove(id);
        }

        // A row that is sent anyway takes its deferred fields along.
        for row in &mut rows {
            if let Some(id) = id_of(row)
                && let Some(mut fields) = self.fields.remove(id)
            {
                if let Some(newer_fields) = row.as_object_mut() {
                    fields.extend(mem::take(newer_fields));
                }
                *row = Value::Object(fields);
            }
        }

        // Put all numeric changes among the deferred ones. `take_due` takes those of visible rows
        // right back out.
        for row in numbers {
            let Some(id) = id_of(&row).map(str::to_owned) else {
                continue;
            };
            let Value::Object(fields) = row else { continue };
            self.fields.entry(id).or_default().extend(fields);
        }

        rows.extend(self.take_due());
        RowChanges { rows, numbers: Vec::new(), removed, is_snapshot }
    }

    /// Removes and returns the deferred changes of the visible rows, and of the group whose turn
    /// it is.
    fn take_due(&mut self) -> Vec<Value> {
        let due_group = self.start_turn();
        let visible = self.rows.borrow_and_update();

        let mut due_rows = Vec::new();
        for (id, fields) in mem::take(&mut self.fields) {
            let is_visible = visible.as_ref().is_none_or(|visible| visible.contains(&id));
            if is_visible || due_group == Some(group_of(&id)) {
                due_rows.push(Value::Object(fields));
            } else {
                self.fields.insert(id, fields);
            }
        }
        due_rows
    }

    /// Starts a turn if one is due, and returns its group.
    fn start_turn(&mut self) -> Option<u64> {
        if self.last_turn_at.elapsed() < Self::MIN_TURN_INTERVAL {
            return None;
        }

        self.last_turn_at = Instant::now();
        self.turn += 1;
        Some(self.turn % Self::GROUPS)
    }
}

fn id_of(row: &Value) -> Option<&str> {
    row.get("id").and_then(Value::as_str)
}

/// Assigns a row to a group, evenly for similar ids (FNV-1a: RFC 9923).
fn group_of(id: &str) -> u64 {
    const FNV_OFFSET_BASIS: u32 = 0x811c_9dc5;
    const FNV_PRIME: u32 = 0x0100_0193;

    let mut hash = FNV_OFFSET_BASIS;
    for byte in id.bytes() {
        hash = (hash ^ u32::from(byte)).wrapping_mul(FNV_PRIME);
    }

    u64::from(hash >> 16) % DeferredChanges::GROUPS
}
