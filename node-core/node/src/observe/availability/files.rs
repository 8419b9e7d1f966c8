//! Stores the availability history on disk, in one file per day.
//!
//! A file is named after the number of its day, and begins with a checksum that also covers the id
//! of the cluster. A file that is lost or damaged is no error, because the next exchange with the
//! members fills in its day.

use std::{collections::BTreeMap, fs, io, path::Path, time::Duration};

use covey_node_logic::Node;
use covey_os::{task::spawn_blocking, volume};
use covey_types::{ClusterId, Name, Wall, wire};
use parking_lot::Mutex;

use super::{
    Availability, State,
    history::{KEPT_DAYS, Track, UptimeHistory, day_of},
};
use crate::base::{Base, ticks::Ticks};

/// Interval between saves while agents are changing state.
const INTERVAL: Duration = Duration::from_mins(1);
/// While no agent changes state, we save only once in this many intervals, because each durable
/// write costs the disk about 25 kB. A single computer that loses power therefore loses up to this
/// much of its history.
const IDLE_INTERVALS: u32 = 5;

/// Saves the history when the task ends, also if it is cancelled.
struct FinalSave(Availability);

impl Drop for FinalSave {
    fn drop(&mut self) {
        let Self(availability) = self;
        save(&availability.folder, &availability.state);
    }
}

/// Writes the changed days and deletes the old ones, until the node stops.
pub(super) async fn run(base: Base, availability: Availability) {
    let _final_save = FinalSave(availability.clone());
    let mut ticks = Ticks::new(INTERVAL, &base.inputs);
    let mut saved_entries = 0;
    let mut unsaved_intervals = 0;

    while ticks.next().await {
        let entries = availability.state.lock().history.entry_count();
        unsaved_intervals += 1;

        // While no agent changes state, existing entries only grow longer and none are added.
        let is_idle = entries == saved_entries;
        if is_idle && unsaved_intervals < IDLE_INTERVALS {
            continue;
        }

        saved_entries = entries;
        unsaved_intervals = 0;

        let Ok(trusted_time) = base.requests.read(Node::trusted_time).await else {
            return;
        };

        let Availability { folder, state, .. } = availability.clone();
        let _join_result = spawn_blocking(move || {
            // A clock that jumps ahead would make the whole history look expired. `trusted_time`
            // follows such a jump only slowly, so use whichever time is earlier.
            let now = state.lock().now();
            expire(&folder, &state, trusted_time.min(now));
            save(&folder, &state);
        })
        .await;
    }
}

/// Reads the intact days of `cluster`. Blocks.
pub(super) fn load(folder: &Path, cluster: ClusterId) -> UptimeHistory {
    let mut history = UptimeHistory::default();
    for number in stored_days(folder) {
        let bytes = fs::read(folder.join(number.to_string())).unwrap_or_default();
        let Some(tracks) = decode(&bytes, cluster) else {
            tracing::debug!(day = number, "skipping a damaged or foreign availability file");
            continue;
        };

        for (name, track) in tracks {
            history.merge(number, &name, &track);
        }
    }

    // Merging has marked the days as unsaved, but they have just come from the disk.
    for day in history.days.values_mut() {
        day.is_saved = true;
    }

    history
}

/// Writes the days that have changed; after a failure, the next call tries again. Blocks.
pub(super) fn save(folder: &Path, state: &Mutex<State>) {
    for (number, bytes) in take_unsaved(state) {
        if let Err(error) = write(folder, number, &bytes) {
            tracing::debug!(%error, "cannot save the availability");
            state.lock().history.days.entry(number).or_default().is_saved = false;
        }
    }
}

/// Returns the number and the file content of each changed day, and marks these days as saved. The
/// caller can then write the files without holding the lock.
fn take_unsaved(state: &Mutex<State>) -> Vec<(u64, Vec<u8>)> {
    let mut state = state.lock();
    let Some(cluster) = state.cluster else {
        return Vec::new();
    };

    let mut unsaved = Vec::new();
    for (number, day) in &mut state.history.days {
        if !day.is_saved {
            day.is_saved = true;
            unsaved.push((*number, encode(&day.tracks, cluster)));
        }
    }
    unsaved
}

/// Deletes the days that are too old for any report, from memory and from the disk. Blocks.
pub(super) fn expire(folder: &Path, state: &Mutex<State>, now: Wall) {
    let first_day = day_of(now).saturating_sub(KEPT_DAYS);
    state.lock().history.days.retain(|number, _| *number >= first_day);

    for number in stored_days(folder) {
        if number < first_day {
            // After a failure, the next call tries again.
            let _ = fs::remove_file(folder.join(number.to_string()));
        }
    }
}

/// Returns the numbers of the days that have a file.
fn stored_days(folder: &Path) -> Vec<u64> {
    let Ok(entries) = fs::read_dir(folder) else {
        return Vec::new();
    };

    entries
        .flatten()
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
        .collect()
}

fn write(folder: &Path, day: u64, bytes: &[u8]) -> io::Result<()> {
    // The parents are not created, so that a deleted data folder does not reappear.
    if !folder.exists() {
        fs::create_dir(folder)?;
    }

    volume::replace_private(&folder.join(day.to_string()), bytes)
}

/// Returns a checksum, followed by the tracks.
fn encode(tracks: &BTreeMap<Name, Track>, cluster: ClusterId) -> Vec<u8> {
    let body = wire::to_bytes(tracks).unwrap_or_default();
    [checksum(&body, cluster).as_slice(), body.as_slice()].concat()
}

/// Returns `None` for a file that is damaged, or belongs to another cluster.
fn decode(bytes: &[u8], cluster: ClusterId) -> Option<BTreeMap<Name, Track>> {
    let (sum, body) = bytes.split_first_chunk::<32>()?;
    if *sum != checksum(body, cluster) {
        return None;
    }

    wire::from_bytes(body).ok()
}

fn checksum(body: &[u8], cluster: ClusterId) -> [u8; 32] {
    *blake3::Hasher::new()
        .update(&cluster.0)
        .update(body)
        .finalize()
        .as_bytes()
}
