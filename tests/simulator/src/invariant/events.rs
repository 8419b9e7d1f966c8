//! Every disk holds the events of all nodes, except for the oldest: retention is local.

use std::{collections::BTreeMap, sync::Arc};

use covey_types::{NodeId, event::EventRecord};

use crate::{invariant::Violation, machine::Machine, world::World};

const NAME: &str = "events complete";
const WHOLE_BATCHES_NAME: &str = "events together";

/// Checks the invariant. The disk itself asserts that the events of an origin are written in order
/// and without gaps.
///
/// # Errors
///
/// The first disk that lacks events which another disk holds or which were acknowledged, or that
/// holds different events.
pub fn check(world: &World) -> Result<(), Violation> {
    let mut first = None;
    for machine in world.machines() {
        check_acknowledged(world, machine)?;
        let extents = &machine.disk.event_extents;
        let last_seqs: BTreeMap<NodeId, u64> =
            extents.iter().map(|(origin, range)| (*origin, range.last)).collect();
        let events = events_by_seq(machine);
        let (first_index, expected_seqs, expected_events) =
            first.get_or_insert_with(|| (machine.index, last_seqs.clone(), events.clone()));
        if last_seqs != *expected_seqs {
            let message = format!(
                "n{} holds {last_seqs:?}, n{first_index} holds {expected_seqs:?}",
                machine.index
            );
            return Err(Violation::new(NAME, message));
        }
        let mismatch = events.iter().find(|(key, event)| {
            expected_events
                .get(*key)
                .is_some_and(|expected_event| expected_event != *event)
        });
        if let Some((key, event)) = mismatch {
            let other_event = expected_events.get(key);
            let message = format!(
                "of event {key:?} n{} holds {event:?}, n{first_index} holds {other_event:?}",
                machine.index
            );
            return Err(Violation::new(NAME, message));
        }
    }
    check_whole_batches(world)
}

/// Checks that each disk holds exactly the events of its ranges, and no partial batch. Holds at
/// every moment.
///
/// # Errors
///
/// The first violating disk.
pub fn check_whole_batches(world: &World) -> Result<(), Violation> {
    for machine in world.machines() {
        let events = events_by_seq(machine);
        let count: u64 = machine.disk.event_extents.values().map(|range| range.count()).sum();
        if events.len() as u64 != count {
            let message = format!("n{} holds {} events, not {count}", machine.index, events.len());
            return Err(Violation::new(WHOLE_BATCHES_NAME, message));
        }
        for (origin, range) in &machine.disk.event_extents {
            let missing_seq =
                (range.first..=range.last).find(|seq| !events.contains_key(&(*origin, *seq)));
            let is_torn = events
                .get(&(*origin, range.last))
                .is_some_and(|last| !last.ends_batch());
            if missing_seq.is_some() || is_torn {
                let message = format!(
                    "n{} holds {range:?} of {origin:?}: {missing_seq:?} is missing, or the \
                     last batch is incomplete",
                    machine.index
                );
                return Err(Violation::new(WHOLE_BATCHES_NAME, message));
            }
        }
    }
    Ok(())
}

/// Checks that acknowledged events are on the disk, or were before retention deleted them.
fn check_acknowledged(world: &World, machine: &Machine) -> Result<(), Violation> {
    for (_, receipt) in world.oracle.reported() {
        let last = receipt.first + u64::from(receipt.count) - 1;
        let range = machine.disk.event_extents.get(&receipt.origin);
        if range.is_none_or(|range| range.last < last) {
            let message = format!("n{} holds {range:?}, and lacks {receipt:?}", machine.index);
            return Err(Violation::new(NAME, message));
        }
    }
    Ok(())
}

fn events_by_seq(machine: &Machine) -> BTreeMap<(NodeId, u64), Arc<EventRecord>> {
    let events = machine.disk.events.iter();
    events
        .map(|event| ((event.origin, event.seq), Arc::clone(event)))
        .collect()
}
