//! Splitting of events into messages.
//!
//! A *batch* is a run of events that were reported together. It must be stored completely or not at
//! all (invariant E3 of `event_store`), so a message never ends within a batch.

use std::sync::Arc;

use covey_types::event::EventRecord;

/// Removes an incomplete batch at the end.
pub(super) fn complete_batches(mut events: Vec<Arc<EventRecord>>) -> Vec<Arc<EventRecord>> {
    let end = events.iter().rposition(|event| event.ends_batch()).map_or(0, |last| last + 1);
    events.truncate(end);
    events
}

/// Splits events into messages of at most `max_count` events and `max_bytes`. A batch that exceeds
/// these limits gets a message of its own.
pub(super) fn split_into_messages(
    events: Vec<Arc<EventRecord>>,
    max_count: usize,
    max_bytes: usize,
) -> Vec<Vec<Arc<EventRecord>>> {
    let mut messages: Vec<Vec<_>> = Vec::new();
    let mut current: Vec<Arc<EventRecord>> = Vec::new();
    let mut current_bytes = 0;

    for batch in batches(events) {
        let batch_bytes = weight(&batch);
        let fits =
            current.len() + batch.len() <= max_count && current_bytes + batch_bytes <= max_bytes;
        if !fits && !current.is_empty() {
            messages.push(std::mem::take(&mut current));
            current_bytes = 0;
        }

        current_bytes += batch_bytes;
        current.extend(batch);
    }

    if !current.is_empty() {
        messages.push(current);
    }
    messages
}

/// Returns the approximate size in a message, in bytes.
pub(super) fn weight(events: &[Arc<EventRecord>]) -> usize {
    events.iter().map(|event| event.weight()).sum()
}

/// Groups events into their batches, of which the last may be incomplete.
fn batches(events: Vec<Arc<EventRecord>>) -> Vec<Vec<Arc<EventRecord>>> {
    let mut batches = Vec::new();
    let mut batch = Vec::new();

    for event in events {
        let is_last = event.ends_batch();
        batch.push(event);
        if is_last {
            batches.push(std::mem::take(&mut batch));
        }
    }

    if !batch.is_empty() {
        batches.push(batch);
    }
    batches
}
