//! Task that samples the state of all agents: once a second, and whenever an agent starts or stops.
//!
//! A sample is taken inside the event loop. It has a *sighting* of each agent, which the recorder
//! turns into intervals, and *notes*, which are copies of the new events that explain outages. Time
//! across a stall, a sleep or a jump of the clock was not observed, and is left unknown.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use covey_node_logic::{Node, node::Sighting};
use covey_os::{clock, task::spawn_blocking};
use covey_types::{
    ClusterId, DurationExt as _, Name, Wall,
    agent::DataLoss,
    certificate::Role,
    event::{EventId, EventKind, EventRecord},
};
use tokio::sync::watch;

use super::{
    Availability, files,
    history::{Note, NoteKind},
    recorder::Recorder,
};
use crate::base::{Base, ticks::Ticks};

/// Interval between routine samples, and thus how precisely we know when an outage began.
const INTERVAL: Duration = Duration::from_secs(1);
/// After a sample we pause this many times as long as it took, which limits sampling to about 1 %
/// of a CPU.
const PAUSE_FACTOR: u32 = 100;
/// Upper limit of that pause. On a busy computer a sample can be slow by chance, which must not
/// stop the recording for long.
const MAX_PAUSE: Duration = Duration::from_secs(1);
/// Longest time between two samples that counts as observed. If this node stalls for longer, other
/// members may have taken over its agents in the meantime.
const MAX_GAP: Duration = Duration::from_secs(5);
/// Greatest drift between the wall clock and the monotonic clock from one sample to the next. More
/// means that the computer has slept, or that its clock was set.
const MAX_DRIFT_MS: u64 = 1_000;

/// Result of one look at the node.
struct Sample {
    at: Instant,
    wall: Wall,
    /// `wall` plus the clock correction; `None` until the sample has been added to the history.
    recorded_at: Option<Wall>,
    /// How long the sample blocked the event loop.
    cost: Duration,
    cluster: ClusterId,
    /// Number of members that are alive or only suspected to be down, including this node.
    online_members: usize,
    sightings: Vec<(Name, Sighting)>,
    notes: Vec<(Name, Note)>,
    /// Newest event at the time of the sample; the next sample reads only later events.
    latest_event: Option<EventId>,
}

/// Records until the node stops.
pub(super) async fn run(base: Base, availability: Availability, mut names: watch::Receiver<u64>) {
    let mut ticks = Ticks::new(INTERVAL, &base.inputs);
    let mut previous: Option<Sample> = None;
    let mut pause_end = tokio::time::Instant::now();
    loop {
        let is_running = tokio::select! {
            is_running = ticks.next() => is_running,
            change = names.changed() => change.is_ok(),
        };
        if !is_running {
            return;
        }

        // By the next tick the pause is usually over, and needs no wake-up.
        tokio::time::sleep_until(pause_end).await;

        let recorder = Arc::clone(&availability.recorder);
        let known_event = previous.as_ref().and_then(|sample| sample.latest_event);
        let request = base
            .requests
            .read(move |node| Sample::take(node, &recorder.lock(), known_event));
        let Ok(mut sample) = request.await else { return };

        availability.load(sample.cluster).await;
        availability.record(&mut sample, previous.as_ref());

        pause_end = tokio::time::Instant::now() + (sample.cost * PAUSE_FACTOR).min(MAX_PAUSE);
        previous = Some(sample);
    }
}

impl Sample {
    fn take(node: &Node, recorder: &Recorder, known_event: Option<EventId>) -> Self {
        let at = Instant::now();
        let wall = clock::wall();

        // A node with the observer role takes no sightings. The members do not pull its records, so
        // records of its own would make its reports differ from theirs.
        let should_record = node
            .members()
            .any(|(member, role, _)| member == node.id() && role > Role::Observer);
        let sightings = if should_record {
            node.sightings(|name| recorder.last_host(name))
        } else {
            Vec::new()
        };

        let new_events = node
            .recent_events()
            .rev()
            .take_while(|event| Some(event.id()) != known_event);

        Self {
            at,
            wall,
            recorded_at: None,
            cluster: node.cluster(),
            online_members: node.present(),
            sightings,
            notes: new_events.flat_map(|event| notes_of(event)).collect(),
            latest_event: node.recent_events().next_back().map(|event| event.id()),
            cost: at.elapsed(),
        }
    }

    /// Returns `true` if the computer has slept since `previous`, or its clock was set.
    fn has_jumped(&self, previous: &Self) -> bool {
        let elapsed_ms = (self.at - previous.at).saturating_millis();
        let expected = previous.wall.0.saturating_add(elapsed_ms);
        self.wall.0.abs_diff(expected) > MAX_DRIFT_MS
    }
}

impl Availability {
    /// Loads the history of `cluster`, at the start and after this node has joined another cluster.
    async fn load(&self, cluster: ClusterId) {
        if self.state.lock().cluster == Some(cluster) {
            return;
        }

        let folder = self.folder.clone();
        let history = spawn_blocking(move || files::load(&folder, cluster)).await;

        self.recorder.lock().interrupt();
        let mut state = self.state.lock();
        state.cluster = Some(cluster);
        state.history = history.unwrap_or_default();
        self.exchange_due.notify_one();
    }

    /// Moves the sightings and notes of a sample into the history.
    fn record(&self, sample: &mut Sample, previous: Option<&Sample>) {
        let mut state = self.state.lock();
        let mut recorder = self.recorder.lock();

        let has_jumped = previous.is_some_and(|previous| sample.has_jumped(previous));
        let has_gap = previous.is_none_or(|previous| sample.at - previous.at > MAX_GAP);
        let has_new_member =
            previous.is_some_and(|previous| previous.online_members < sample.online_members);

        // After a jump, our offset from the members' clocks is no longer valid. Discard it; the
        // exchange that is requested below measures it again.
        if has_jumped {
            tracing::debug!("availability is unknown across a sleep or a jump of the clock");
            state.clock_offset_ms = 0;
        }
        if has_jumped || has_gap {
            recorder.interrupt();
        }
        if has_jumped || has_new_member {
            self.exchange_due.notify_one();
        }

        for (name, note) in sample.notes.drain(..) {
            state.history.note(&name, note);
        }

        // A computer whose clock has not been set since it booted cannot date its sightings.
        let now = Wall(sample.wall.0.saturating_add_signed(state.clock_offset_ms));
        if !now.is_set() {
            return;
        }

        // If time went backwards, we are about to record the same period again, so `set_clock_back`
        // weakens the uptime recorded for it. Skip that if we only went back to follow the members:
        // they may have booted with clocks in the past, and our records may be right.
        let is_set_back_by_members = state.clock_offset_ms <= -MAX_DRIFT_MS.cast_signed();
        if !is_set_back_by_members
            && let Some(previous) = previous
            && let Some(before) = previous.recorded_at
        {
            state.history.set_clock_back(before, now);
        }

        sample.recorded_at = Some(now);
        recorder.record(now, std::mem::take(&mut sample.sightings), &mut state.history);
    }
}

/// Converts an event into a note for each agent that it concerns. Most events yield no notes.
fn notes_of(event: &EventRecord) -> Vec<(Name, Note)> {
    let at = event.stamp.wall;
    let (name, kind) = match event.payload.base_kind() {
        EventKind::AgentRemoved { name } => (name, NoteKind::Removed),
        EventKind::DataRestored { name, node, current_at, loss } => {
            (name, NoteKind::Restored { node: *node, current_at: *current_at, loss: *loss })
        }
        EventKind::DataCompared { name, loss } => {
            (name, NoteKind::Compared { node: event.origin, loss: *loss })
        }
        EventKind::DataConflicted { name, .. } => {
            (name, NoteKind::Compared { node: event.origin, loss: DataLoss::Conflict })
        }
        // After a user accepts a loss of data, the agent starts with an empty folder. If it is
        // restored from a snapshot instead, the note about that restore takes precedence.
        EventKind::StateLost { name, .. } | EventKind::DataLossAccepted { name, .. } => {
            (name, NoteKind::StateLost)
        }
        EventKind::AgentUpdateFailed { name, .. } => (name, NoteKind::RolledBack),
        _ => return Vec::new(),
    };

    // One aggregated event may cover several agents.
    let mut names = event
        .payload
        .repeats()
        .map(|repeats| repeats.names)
        .unwrap_or_default();
    names.push(name.clone());
    names.into_iter().map(|name| (name, Note { at, kind })).collect()
}
