//! Splitting of events into messages.
//!
//! A *batch* is a run of events that were reported together. It must be stored completely or not at
//! all (invariant E3 of `event_store`), so a message never ends within a batch.

use std::sync::Arc;

use covey_types::event::EventRecord;

/// Consecutive events, which make up one batch or one message.
type Events = Vec<Arc<EventRecord>>;

/// Removes an incomplete batch at the end.
pub(super) fn complete_batches(mut events: Events) -> Events {
    let end = events
        .iter()
        .rposition(|event| event.ends_batch())
        .map_or(0, |last| last + 1);
    events.truncate(end);
    events
}

/// Splits events into messages of at most `max_count` events and `max_bytes`. A batch that exceeds
/// these limits gets a message of its own.
pub(super) fn split_into_messages(
    events: Events,
    max_count: usize,
    max_bytes: usize,
) -> Vec<Events> {
    let mut messages = Vec::new();
    let mut current = Events::new();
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

/// Returns the approximate number of bytes that the events take in a message.
pub(super) fn weight(events: &[Arc<EventRecord>]) -> usize {
    events.iter().map(|event| event.weight()).sum()
}

/// Groups events into their batches, of which the last may be incomplete.
fn batches(events: Events) -> Vec<Events> {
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
