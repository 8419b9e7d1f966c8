//! Defers numeric changes of rows that a subscriber does not see.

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
/// Numeric changes of hidden rows arrive up to five seconds late, so that a thousand busy rows cost
/// a page little. All other changes arrive at once.
#[derive(Clone, Debug)]
pub struct Viewport(Arc<watch::Sender<VisibleRows>>);

impl Viewport {
    /// Sets the visible rows by `id`; `None` for all rows.
    pub fn set_visible(&self, rows: Option<Vec<String>>) {
        self.0.send_replace(rows.map(BTreeSet::from_iter));
    }
}

/// Deferred changes of hidden rows.
#[derive(Debug)]
pub(super) struct DeferredChanges {
    viewport: Viewport,
    rows: watch::Receiver<VisibleRows>,
    /// Deferred numeric fields, by the `id` of the row.
    fields: BTreeMap<String, Map<String, Value>>,
    turn: u64,
    turned: Instant,
}

impl DeferredChanges {
    /// Number of groups of hidden rows; each turn sends one group.
    const PARTS: u64 = 4;
    /// Minimum time between turns; a turn joins the next other change.
    const TURN: Duration = Duration::from_millis(800);
    /// Maximum time between turns.
    const LONGEST_TURN: Duration = Duration::from_millis(1_250);

    pub(super) fn new() -> Self {
        let (sender, rows) = watch::channel(None);
        let viewport = Viewport(Arc::new(sender));
        Self { viewport, rows, fields: BTreeMap::new(), turn: 0, turned: Instant::now() }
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
            _ = self.rows.changed() => {}
            () = tokio::time::sleep_until(self.turned + Self::LONGEST_TURN) => {}
        }
    }

    /// Returns the changes to send now: `changes` without deferred fields, plus deferred fields
    /// that are due.
    pub(super) fn filter(&mut self, changes: RowChanges) -> RowChanges {
        let RowChanges { mut rows, numbers, removed, is_snapshot: whole } = changes;
        if whole {
            self.fields.clear();
        }
        for id in &removed {
            self.fields.remove(id);
        }
        for row in &mut rows {
            if let Some(mut fields) = id_of(row).and_then(|id| self.fields.remove(id)) {
                fields.extend(row.as_object_mut().map(mem::take).unwrap_or_default());
                *row = Value::Object(fields);
            }
        }
        for row in numbers {
            let Some(id) = id_of(&row).map(str::to_owned) else { continue };
            let Value::Object(fields) = row else { continue };
            self.fields.entry(id).or_default().extend(fields);
        }
        let part = self.start_turn();
        let seen = self.rows.borrow_and_update();
        let reported = |id: &str| {
            seen.as_ref().is_none_or(|seen| seen.contains(id)) || part == Some(group_of(id))
        };
        let (now, late) = mem::take(&mut self.fields).into_iter().partition(|(id, _)| reported(id));
        self.fields = late;
        rows.extend(BTreeMap::into_values(now).map(Value::Object));
        RowChanges { rows, numbers: Vec::new(), removed, is_snapshot: whole }
    }

    /// Starts a turn if one is due, and returns its group.
    fn start_turn(&mut self) -> Option<u64> {
        let over = self.turned.elapsed() >= Self::TURN;
        if over {
            self.turned = Instant::now();
            self.turn += 1;
        }
        over.then_some(self.turn % Self::PARTS)
    }
}

fn id_of(row: &Value) -> Option<&str> {
    row.get("id").and_then(Value::as_str)
}

/// Assigns a row to a group, evenly for similar ids (FNV-1a: RFC 9923).
fn group_of(id: &str) -> u64 {
    let mix = |hash: u32, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    u64::from(id.bytes().fold(0x811c_9dc5, mix) >> 16) % DeferredChanges::PARTS
}
