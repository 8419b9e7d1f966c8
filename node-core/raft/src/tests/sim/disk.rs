//! Simulated disk with write latency and power cuts.

use std::{
    collections::BTreeMap,
    hash::{Hash as _, Hasher as _},
    io,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use covey_simulator::rng::SimRng;
use covey_types::wire;

use super::{
    clock::Clock,
    planted::Planted,
    rules::{Rules, Shared},
};
use crate::{
    disk::{CommitTarget, LoadedLog, LogDisk, LogJob, LogWrite},
    types::{LogEntry, RaftId},
};

/// Durable content and pending writes of a machine's disk. Clones share the disk.
#[derive(Clone, Debug)]
pub(super) struct SimDisk {
    state: Arc<Mutex<DiskState>>,
    pub(super) machine: usize,
    pub(super) clock: Clock,
    rules: Shared<Rules>,
    planted: Option<Planted>,
}

#[derive(Debug)]
struct DiskState {
    entries: BTreeMap<u64, Vec<u8>>,
    metadata: BTreeMap<&'static str, Vec<u8>>,
    /// Pending writes of each job, in order, with the time at which they become durable.
    in_flight: Vec<(u64, Vec<LogWrite>)>,
    rng: SimRng,
    /// Extra latency of every write.
    extra_latency: Duration,
    /// Set while the disk rejects all writes.
    refuses: bool,
}

impl SimDisk {
    pub(super) fn new(
        machine: usize,
        rng: SimRng,
        clock: Clock,
        rules: Shared<Rules>,
        planted: Option<Planted>,
    ) -> Self {
        let state = DiskState {
            entries: BTreeMap::new(),
            metadata: BTreeMap::new(),
            in_flight: Vec::new(),
            rng,
            extra_latency: Duration::ZERO,
            refuses: false,
        };
        Self { state: Arc::new(Mutex::new(state)), machine, clock, rules, planted }
    }

    /// Cuts the power. A prefix of the unacknowledged writes survives.
    pub(super) fn cut(&self, now: u64) {
        self.complete_due_writes(now);
        let in_flight = std::mem::take(&mut self.state().in_flight);
        let surviving_count = self.state().rng.index(in_flight.len() + 1);
        for (_, writes) in in_flight.into_iter().take(surviving_count) {
            self.persist(writes);
        }
    }

    pub(super) fn slow_by(&self, extra_latency: Duration) {
        self.state().extra_latency = extra_latency;
    }

    /// Starts or stops rejecting writes.
    pub(super) fn refuse(&self, refuses: bool) {
        self.state().refuses = refuses;
    }

    /// Returns the content as a store would load it.
    pub(super) fn load(&self, id: RaftId) -> LoadedLog {
        let state = self.state();
        let read_metadata = |key| state.metadata.get(key).map(Vec::as_slice);
        LoadedLog {
            id,
            vote: read_metadata(LogDisk::VOTE).map(|bytes| wire::from_bytes(bytes).unwrap()),
            purged: read_metadata(LogDisk::PURGED).map(|bytes| wire::from_bytes(bytes).unwrap()),
            entries: state
                .entries
                .iter()
                .map(|(index, bytes)| (*index, wire::from_bytes(bytes).unwrap()))
                .collect(),
            snapshot: read_metadata(LogDisk::SNAPSHOT)
                .map(|bytes| wire::from_bytes(bytes).unwrap()),
        }
    }

    fn state(&self) -> MutexGuard<'_, DiskState> {
        self.state.lock().unwrap()
    }

    /// Completes the writes that are due.
    fn complete_due_writes(&self, now: u64) {
        let (due, in_flight): (Vec<_>, Vec<_>) = std::mem::take(&mut self.state().in_flight)
            .into_iter()
            .partition(|(at, _)| *at <= now);
        self.state().in_flight = in_flight;
        for (_, writes) in due {
            self.persist(writes);
        }
    }

    fn persist(&self, writes: Vec<LogWrite>) {
        let mut state = self.state();
        let mut rules = self.rules.lock();
        for write in writes {
            match &write {
                LogWrite::Entry(index, bytes) => {
                    let entry: LogEntry = wire::from_bytes(bytes).unwrap();
                    rules.on_entry_written(self.machine, entry.log_id, bytes);
                    index.hash(&mut rules.trace);
                }
                LogWrite::Truncate(from) => {
                    rules.on_truncate(self.machine, state.entries.range(from..));
                }
                LogWrite::Meta(key, bytes) if *key == LogDisk::VOTE => {
                    rules.on_vote(self.machine, wire::from_bytes(bytes).unwrap());
                }
                LogWrite::Purge(_) | LogWrite::Meta(..) => {}
            }
            state.write(write);
        }
    }
}

impl CommitTarget for SimDisk {
    async fn commit(&mut self, batch: &[LogJob]) -> io::Result<()> {
        let now = self.clock.now();
        self.rules.lock().trace.write_u64(now);
        self.complete_due_writes(now);
        let wait = {
            let mut state = self.state();
            if state.refuses {
                return Err(io::ErrorKind::StorageFull.into());
            }
            let base_latency =
                state.rng.duration(Duration::from_millis(1), Duration::from_millis(4));
            let stalls = state.rng.chance(10);
            let stall = if stalls { state.rng.below(400) } else { 0 };
            let wait = base_latency + Duration::from_millis(stall) + state.extra_latency;
            let acks_early = self.planted == Some(Planted::EarlyAcknowledgement);
            let time_to_durable = if acks_early { 20 * wait } else { wait };
            let due = now + u64::try_from(time_to_durable.as_micros()).unwrap();
            state
                .in_flight
                .extend(batch.iter().map(|job| (due, job.writes.clone())));
            if acks_early { Duration::ZERO } else { wait }
        };
        if !wait.is_zero() {
            tokio::time::sleep(wait).await;
            self.complete_due_writes(u64::MAX);
        }
        Ok(())
    }
}

impl DiskState {
    fn write(&mut self, write: LogWrite) {
        match write {
            LogWrite::Entry(index, bytes) => drop(self.entries.insert(index, bytes)),
            LogWrite::Truncate(from) => drop(self.entries.split_off(&from)),
            LogWrite::Purge(upto) => self.entries = self.entries.split_off(&(upto + 1)),
            LogWrite::Meta(key, bytes) => drop(self.metadata.insert(key, bytes)),
        }
    }
}
