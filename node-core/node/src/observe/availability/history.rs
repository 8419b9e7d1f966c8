//! Availability history of all agents, by day.
//!
//! Each agent has a *track* per day: intervals of time, each with an *observation*, which is the
//! state of the agent and the evidence for it. Observations are ordered by the strength of their
//! evidence, and at each moment the strongest prevails. For example, what a host saw of its own
//! agent beats what another node inferred. Merging is therefore commutative, associative and
//! idempotent, so nodes that have exchanged their histories hold the same records.

use std::collections::{BTreeMap, BTreeSet};

use covey_node_logic::node::{Evidence, Observation, ServiceState};
use covey_types::{Name, NodeId, Wall, agent::DataLoss, wire};
use serde::{Deserialize, Serialize};

pub(super) const DAY_MS: u64 = 86_400_000;
/// Days that are kept before the current one: enough for the longest report.
pub(super) const KEPT_DAYS: u64 = 31;
/// Maximum number of intervals, and of notes, per agent and day. This is enough for several hundred
/// outages, and fits into one message. If an agent exceeds it, the rest of its day is unknown.
const MAX_ENTRIES: usize = 2_000;

/// Time in which the observation of an agent did not change; `to` is exclusive.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Interval {
    pub(super) from: Wall,
    pub(super) to: Wall,
    pub(super) observation: Observation,
}

/// Event that explains an outage. It is copied here, since events may be kept for a shorter time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Note {
    pub(super) at: Wall,
    pub(super) kind: NoteKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum NoteKind {
    /// The agent was removed. If the name is used again, the new agent starts a fresh history.
    Removed,
    /// The host `node` was lost, and the agent continued from a copy that has all changes from
    /// before `current_at`.
    Restored { node: NodeId, current_at: Wall, loss: DataLoss },
    /// The lost host `node` has returned, and has given its verdict.
    Compared { node: NodeId, loss: DataLoss },
    /// The agent started without its in-memory state, or a user accepted the loss of its files.
    StateLost,
    /// An update failed, and the previous version took effect again.
    RolledBack,
}

/// Records of one agent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Track {
    /// In order of time, without overlaps.
    pub(super) intervals: Vec<Interval>,
    pub(super) notes: BTreeSet<Note>,
}

/// Records of one day in UTC, which is the unit of storage and of comparison.
#[derive(Debug, Default)]
pub(super) struct Day {
    pub(super) tracks: BTreeMap<Name, Track>,
    /// Whether the file of this day has all of its records.
    pub(super) is_saved: bool,
    /// Cached hash of `tracks`.
    digest: Option<Digest>,
}

pub(super) type Digest = [u8; 32];

#[derive(Debug, Default)]
pub(super) struct UptimeHistory {
    /// Days by their number since the Unix epoch.
    pub(super) days: BTreeMap<u64, Day>,
}

pub(super) fn day_of(time: Wall) -> u64 {
    time.0 / DAY_MS
}

impl Interval {
    pub(super) fn length_ms(&self) -> u64 {
        self.to.0.saturating_sub(self.from.0)
    }

    /// Returns the part between two times, which may be empty.
    pub(super) fn clipped(&self, from: Wall, to: Wall) -> Self {
        let observation = self.observation.clone();
        Self { from: self.from.max(from), to: self.to.min(to), observation }
    }
}

impl Track {
    /// Returns the track with its intervals cut off at `end`.
    pub(super) fn until(&self, end: Wall) -> Self {
        let mut intervals = Vec::new();
        for interval in &self.intervals {
            append(&mut intervals, interval.clipped(interval.from, end));
        }
        Self { intervals, notes: self.notes.clone() }
    }

    /// Marks all uptime between `from` and `to` as merely inferred, so that outages can overrule
    /// it.
    fn demote_uptime(&mut self, from: Wall, to: Wall) {
        for old in std::mem::take(&mut self.intervals) {
            let mut inside = old.clipped(from, to);
            if matches!(inside.observation.state, ServiceState::Up(_)) {
                inside.observation.evidence = Evidence::Inferred;
            }

            append(&mut self.intervals, old.clipped(old.from, from));
            append(&mut self.intervals, inside);
            append(&mut self.intervals, old.clipped(to, old.to));
        }
    }

    /// Records `new` wherever the track has no stronger observation. Returns `true` if the track
    /// changed.
    fn insert(&mut self, new: &Interval) -> bool {
        if new.length_ms() == 0 {
            return false;
        }

        // Find the intervals that overlap `new`. Include those that merely touch it, because they
        // may have to be joined with it.
        let first = self.intervals.partition_point(|old| old.to < new.from);
        let end = self.intervals.partition_point(|old| old.from <= new.to);
        let touched = self.intervals.get(first..end).unwrap_or_default();

        // Rebuild that stretch piece by piece. Many pieces are empty, and `append` skips them.
        let mut merged = Vec::new();
        let mut covered_until = new.from;
        for old in touched {
            // The gap before `old` goes to `new`, and `old` keeps its part before `new`.
            append(&mut merged, new.clipped(covered_until, old.from));
            append(&mut merged, old.clipped(old.from, new.from));

            // Where both overlap, the stronger observation wins.
            let winner = if old.observation < new.observation { new } else { old };
            append(&mut merged, winner.clipped(old.from.max(new.from), old.to.min(new.to)));

            // `old` also keeps its part after `new`.
            append(&mut merged, old.clipped(new.to, old.to));
            covered_until = old.to;
        }
        append(&mut merged, new.clipped(covered_until, new.to));

        let is_changed = merged != touched;
        drop(self.intervals.splice(first..end, merged));
        self.intervals.truncate(MAX_ENTRIES);
        is_changed
    }
}

/// Appends `next` unless it is empty. If it continues the last interval with the same observation,
/// extends that interval instead.
fn append(intervals: &mut Vec<Interval>, next: Interval) {
    if next.length_ms() == 0 {
        return;
    }

    match intervals.last_mut() {
        Some(last) if last.to == next.from && last.observation == next.observation => {
            last.to = next.to;
        }
        _ => intervals.push(next),
    }
}

impl UptimeHistory {
    /// Adds an interval that this node has observed, and splits it at midnight if necessary.
    pub(super) fn record(&mut self, name: &Name, interval: &Interval) {
        for day in day_of(interval.from)..=day_of(interval.to) {
            self.record_in(day, name, interval);
        }
    }

    /// Adds a note, unless the track of its day is full.
    pub(super) fn note(&mut self, name: &Name, note: Note) {
        self.change(day_of(note.at), name, |track| {
            track.notes.len() < MAX_ENTRIES && track.notes.insert(note)
        });
    }

    /// Merges the track of a day from a file or a member; ignores what lies outside of that day.
    pub(super) fn merge(&mut self, day: u64, name: &Name, track: &Track) {
        for interval in track.intervals.iter().take(MAX_ENTRIES) {
            self.record_in(day, name, interval);
        }

        for note in track.notes.iter().filter(|note| day_of(note.at) == day) {
            self.note(name, *note);
        }
    }

    /// Handles a clock that went back from `before` to `now`, and will pass through that time
    /// again.
    ///
    /// The uptime recorded for that time gets the weakest evidence, so that outages overrule it.
    /// Nothing is deleted, since the clock may have been right before it was set back.
    pub(super) fn set_clock_back(&mut self, before: Wall, now: Wall) {
        if before <= now {
            return;
        }

        for (_, day) in self.days.range_mut(day_of(now)..=day_of(before)) {
            for track in day.tracks.values_mut() {
                track.demote_uptime(now, before);
            }
            day.digest = None;
            day.is_saved = false;
        }
    }

    /// Returns the records of an agent over all days.
    pub(super) fn track(&self, name: &Name) -> Track {
        let mut whole = Track::default();
        for track in self.days.values().filter_map(|day| day.tracks.get(name)) {
            for interval in &track.intervals {
                append(&mut whole.intervals, interval.clone());
            }
            whole.notes.extend(&track.notes);
        }

        whole
    }

    /// Returns the number of intervals and notes, which stays the same while no agent changes.
    pub(super) fn entry_count(&self) -> usize {
        self.days
            .values()
            .flat_map(|day| day.tracks.values())
            .map(|track| track.intervals.len() + track.notes.len())
            .sum()
    }

    /// Returns a hash of each day.
    pub(super) fn digests(&mut self) -> BTreeMap<u64, Digest> {
        let mut digests = BTreeMap::new();
        for (number, day) in &mut self.days {
            let digest = day.digest.get_or_insert_with(|| {
                let bytes = wire::to_bytes(&day.tracks).unwrap_or_default();
                *blake3::hash(&bytes).as_bytes()
            });
            digests.insert(*number, *digest);
        }
        digests
    }

    /// Adds the part of `interval` that lies within `day`.
    fn record_in(&mut self, day: u64, name: &Name, interval: &Interval) {
        let midnight = day.saturating_mul(DAY_MS);
        let part = interval.clipped(Wall(midnight), Wall(midnight.saturating_add(DAY_MS)));
        if part.length_ms() > 0 {
            self.change(day, name, |track| track.insert(&part));
        }
    }

    /// Edits a track. If `edit` returns `true`, the day has changed, and must be hashed and saved
    /// again.
    fn change(&mut self, day: u64, name: &Name, edit: impl FnOnce(&mut Track) -> bool) {
        let day = self.days.entry(day).or_default();
        let track = day.tracks.entry(name.clone()).or_default();
        if edit(track) {
            day.digest = None;
            day.is_saved = false;
        }
    }
}
