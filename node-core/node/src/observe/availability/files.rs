//! Files of the history: one per day. The members fill in a file that is lost or damaged.

use std::{collections::BTreeMap, fs, io, path::Path, time::Duration};

use covey_node_logic::Node;
use covey_os::volume;
use covey_types::{ClusterId, Name, Wall, wire};
use parking_lot::Mutex;
use tokio::task::spawn_blocking;

use super::{
    Availability, State,
    history::{KEPT_DAYS, Track, UptimeHistory, day_of},
};
use crate::base::{Base, ticks::Ticks};

/// Interval of the writes while agents change their state.
const INTERVAL: Duration = Duration::from_mins(1);
/// Intervals between two writes at rest, since a durable write costs the disk about 25 kB. On a
/// single computer, this much time before a power loss is unknown.
const RESTING_INTERVALS: u32 = 5;

/// Saves the history when the task ends, also if it is cancelled.
struct FinalSave(Availability);

impl Drop for FinalSave {
    fn drop(&mut self) {
        save(&self.0.folder, &self.0.state);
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
        if entries == saved_entries && unsaved_intervals < RESTING_INTERVALS {
            continue;
        }
        saved_entries = entries;
        unsaved_intervals = 0;

        let Ok(trusted_time) = base.requests.read(Node::trusted_time).await else { return };

        let Availability { folder, state, .. } = availability.clone();
        let _join_result = spawn_blocking(move || {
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
        for (name, track) in decode(&bytes, cluster).unwrap_or_default() {
            history.merge(number, &name, &track);
        }
    }

    history.days.values_mut().for_each(|day| day.is_saved = true);
    history
}

/// Writes the days that have changed; after a failure, the next call tries again. Blocks.
pub(super) fn save(folder: &Path, state: &Mutex<State>) {
    let mut unsaved = Vec::new();
    {
        let mut state = state.lock();
        let Some(cluster) = state.cluster else { return };
        for (number, day) in state.history.days.iter_mut().filter(|(_, day)| !day.is_saved) {
            day.is_saved = true;
            unsaved.push((*number, encode(&day.tracks, cluster)));
        }
    }

    for (number, bytes) in unsaved {
        if let Err(error) = write(folder, number, &bytes) {
            tracing::debug!(%error, "cannot save the availability");
            state.lock().history.days.entry(number).or_default().is_saved = false;
        }
    }
}

/// Deletes the days that no report covers at `now`. Blocks.
pub(super) fn expire(folder: &Path, state: &Mutex<State>, now: Wall) {
    let first_day = day_of(now).saturating_sub(KEPT_DAYS);
    state.lock().history.days.retain(|number, _| *number >= first_day);

    for number in stored_days(folder).into_iter().filter(|number| *number < first_day) {
        // The next run tries again.
        drop(fs::remove_file(folder.join(number.to_string())));
    }
}

fn stored_days(folder: &Path) -> Vec<u64> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect()
}

fn write(folder: &Path, day: u64, bytes: &[u8]) -> io::Result<()> {
    // Without its parents, so that a deleted data folder does not reappear.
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
    *blake3::Hasher::new().update(&cluster.0).update(body).finalize().as_bytes()
}
