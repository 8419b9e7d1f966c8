//! Converts views to rows with an `id`, and computes the changes between two views.
//!
//! A subscriber receives a topic as JSON rows: first a snapshot with all rows, then patches with
//! the fields that have changed. Changes of numbers alone, such as the load of an agent, are listed
//! separately, so that `viewport` can defer them while their row is not on the screen.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
    slice::from_ref,
    sync::Arc,
};

use covey_cluster_logic::settings::SettingsVersionView;
use covey_node_logic::{
    name_registry::ChangeView,
    node::{AgentView, NodeView, StatusView},
    pairing::PairingView,
};
use covey_types::{
    Name, NodeId,
    agent::LogLine,
    event::{EventId, EventRecord},
};
use serde_json::Value;

use super::{EventView, Topic};
use crate::{Views, base::json::to_json};

/// Difference between two views.
#[derive(Debug, Default, PartialEq)]
pub(super) struct RowChanges {
    /// New rows in full, and the changed fields of existing rows.
    pub(super) rows: Vec<Value>,
    /// Changed fields of existing rows in which only numbers changed.
    pub(super) numbers: Vec<Value>,
    /// Ids of the rows that the subscriber has to delete.
    pub(super) removed: Vec<String>,
    /// `true` if `rows` replaces all earlier rows.
    pub(super) is_snapshot: bool,
}

impl RowChanges {
    /// Returns a snapshot without rows.
    pub(super) fn snapshot() -> Self {
        Self { is_snapshot: true, ..Self::default() }
    }

    pub(super) fn is_empty(&self) -> bool {
        !self.is_snapshot
            && self.rows.is_empty()
            && self.numbers.is_empty()
            && self.removed.is_empty()
    }

    /// Records that the row `old` has become `new`.
    fn push_changed<R: TopicRow>(&mut self, old: &R, new: &R) {
        let old_json = row(old);
        let new_json = row(new);
        let is_numeric_change = differs_only_in_numbers(&old_json, &new_json);

        match diff_fields(&old_json, new_json) {
            Ok(changed_fields) if is_numeric_change => self.numbers.push(changed_fields),
            Ok(changed_fields) => self.rows.push(changed_fields),
            Err(full_row) => {
                // A patch cannot delete a field, so remove the row and send it again.
                self.removed.push(new.key().to_string());
                self.rows.push(full_row);
            }
        }
    }
}

/// Returns the changes of `topic` since `before`. If `before` is `None`, returns a snapshot.
pub(super) fn changes(topic: &Topic, before: Option<&Views>, now: &Views) -> RowChanges {
    match topic {
        // The status and the pairing state are single values, and are treated as tables with one
        // row.
        Topic::Status => {
            diff_table(before.map(|views| from_ref(&views.status)), from_ref(&now.status))
        }
        Topic::Pairing => {
            diff_table(before.map(|views| from_ref(&views.pairing)), from_ref(&now.pairing))
        }
        Topic::Nodes => diff_table(before.map(|views| &*views.nodes), &now.nodes),
        Topic::Agents => diff_table(before.map(|views| &*views.agents), &now.agents),
        Topic::Events => diff_stream(before.map(|views| &*views.events), &now.events),
        // These topics are not part of the views, and have feeds of their own.
        Topic::Logs { .. } | Topic::Names { .. } | Topic::Settings { .. } => RowChanges::default(),
    }
}

/// View that is a row of a topic.
pub(super) trait TopicRow: PartialEq {
    type Key: Ord + Display;

    /// Returns the key that identifies the row within its topic. Subscribers see it as `id`.
    fn key(&self) -> Self::Key;

    /// Serialises the fields that subscribers receive.
    fn to_json(&self) -> Value;
}

/// Serialises a row with its `id`.
pub(super) fn row<R: TopicRow>(row: &R) -> Value {
    let mut value = row.to_json();
    if let Some(fields) = value.as_object_mut() {
        fields.insert("id".to_owned(), Value::String(row.key().to_string()));
    }
    value
}

/// Compares two tables, in which rows appear, change and disappear.
fn diff_table<R: TopicRow>(before: Option<&[R]>, now: &[R]) -> RowChanges {
    let Some(before) = before else {
        let rows = now.iter().map(row).collect();
        return RowChanges { rows, is_snapshot: true, ..RowChanges::default() };
    };

    let mut old_rows: BTreeMap<R::Key, &R> = before.iter().map(|old| (old.key(), old)).collect();
    let mut changes = RowChanges::default();
    for new in now {
        match old_rows.remove(&new.key()) {
            None => changes.rows.push(row(new)),
            Some(old) if old == new => {}
            Some(old) => changes.push_changed(old, new),
        }
    }

    // The old rows that are left have no counterpart in the new table.
    changes
        .removed
        .extend(old_rows.into_keys().map(|key| key.to_string()));
    changes
}

/// Returns `true` if two different values differ only in numbers.
fn differs_only_in_numbers(old: &Value, new: &Value) -> bool {
    if old.is_number() && new.is_number() {
        return true;
    }

    let (Value::Object(old_fields), Value::Object(new_fields)) = (old, new) else {
        return false;
    };
    if !old_fields.keys().eq(new_fields.keys()) {
        return false;
    }

    old_fields
        .values()
        .zip(new_fields.values())
        .all(|(old, new)| old == new || differs_only_in_numbers(old, new))
}

/// Returns the `id` and the changed fields of a row. If a field of `old` has disappeared, returns
/// the whole row as `Err`.
fn diff_fields(old: &Value, mut new: Value) -> Result<Value, Value> {
    let (Some(before), Some(now)) = (old.as_object(), new.as_object_mut()) else {
        return Err(new);
    };
    if before.keys().any(|field| !now.contains_key(field)) {
        return Err(new);
    }

    now.retain(|field, value| field == "id" || before.get(field) != Some(value));
    Ok(new)
}

/// Compares two versions of an append-only list, of which a view holds only the newest rows. Old
/// rows that have dropped out of the view are not reported as removed: the subscriber keeps them.
fn diff_stream<R: TopicRow>(before: Option<&[R]>, now: &[R]) -> RowChanges {
    let Some(before) = before else {
        return diff_table(None, now);
    };

    let old_keys: BTreeSet<R::Key> = before.iter().map(TopicRow::key).collect();
    let new_rows: Vec<&R> = now.iter().filter(|new| !old_keys.contains(&new.key())).collect();

    // If the two versions have no row in common, further rows may have come and gone in between. A
    // patch would hide that gap, so send a snapshot.
    let are_all_new = !now.is_empty() && new_rows.len() == now.len();
    let is_snapshot = are_all_new && !old_keys.is_empty();

    RowChanges {
        rows: new_rows.into_iter().map(row).collect(),
        is_snapshot,
        ..RowChanges::default()
    }
}

/// Implements [`TopicRow`] for entries of the form `Row, Key: |row| key;`.
///
/// With `Row as Type`, the row is converted to that type only when it is sent.
macro_rules! impl_topic_rows {
    ($($row:ty $(as $sent:ty)?, $key:ty: |$view:ident| $value:expr;)*) => {$(
        impl TopicRow for $row {
            type Key = $key;

            fn key(&self) -> $key {
                let $view = self;
                $value
            }

            fn to_json(&self) -> Value {
                let row = self;
                $(let row = &<$sent>::from(row.clone());)?
                to_json(row)
            }
        }
    )*};
}

impl_topic_rows! {
    StatusView, &'static str: |_view| "status";
    PairingView, &'static str: |_view| "pairing";
    NodeView, NodeId: |view| view.id;
    AgentView, Name: |view| view.id.clone();
    Arc<EventRecord> as EventView, EventId: |event| event.id();
    ChangeView, u64: |change| change.seq;
    SettingsVersionView, u64: |view| view.version;
    LogLine, String: |line| {
        let node = line.node.as_ref().map(NodeId::short).unwrap_or_default();
        format!("{}-{node}-{}", line.at.0, line.seq)
    };
}
