//! Simulated disk with write latency and power cuts.

use std::{
    collections::BTreeMap,
    hash::{Hash as _, Hasher as _},
    io,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use covey_sim::rng::SimRng;
use covey_types::wire;

use super::{
    clock::Clock,
    planted::Planted,
    rules::{Rules, Shared},
};
use crate::{
    disk::{LoadedLog, LogDisk, LogJob, LogWrite, Medium},
    types::{LogEntry, RaftId},
};

/// Durable content and pending writes of a machine's disk. Clones share the disk.
#[derive(Clone, Debug)]
pub(super) struct SimDisk {
    kept: Arc<Mutex<DiskState>>,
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
    slow: Duration,
    /// Rejects all writes.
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
        let (entries, metadata, in_flight, slow, refuses) = Default::default();
        let kept = DiskState { entries, metadata, in_flight, rng, slow, refuses };
        Self { kept: Arc::new(Mutex::new(kept)), machine, clock, rules, planted }
    }

    /// Cuts the power. A prefix of the unacknowledged writes survives.
    pub(super) fn cut(&self, now: u64) {
        self.settle(now);
        let in_flight = std::mem::take(&mut self.kept().in_flight);
        let stays = self.kept().rng.index(in_flight.len() + 1);
        for (_, writes) in in_flight.into_iter().take(stays) {
            self.persist(writes);
        }
    }

    pub(super) fn slow_by(&self, more: Duration) {
        self.kept().slow = more;
    }

    /// Starts or stops rejecting writes.
    pub(super) fn refuse(&self, refuses: bool) {
        self.kept().refuses = refuses;
    }

    /// Returns the content as a store would load it.
    pub(super) fn load(&self, id: RaftId) -> LoadedLog {
        let kept = self.kept();
        let read_metadata = |key| kept.metadata.get(key).map(Vec::as_slice);
        LoadedLog {
            id,
            vote: read_metadata(LogDisk::VOTE).map(|bytes| wire::from_bytes(bytes).unwrap()),
            purged: read_metadata(LogDisk::PURGED).map(|bytes| wire::from_bytes(bytes).unwrap()),
            entries: kept
                .entries
                .iter()
                .map(|(index, bytes)| (*index, wire::from_bytes(bytes).unwrap()))
                .collect(),
            snapshot: read_metadata(LogDisk::SNAPSHOT)
                .map(|bytes| wire::from_bytes(bytes).unwrap()),
        }
    }

    fn kept(&self) -> MutexGuard<'_, DiskState> {
        self.kept.lock().unwrap()
    }

    /// Completes the writes that are due.
    fn settle(&self, now: u64) {
        let (due, in_flight): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.kept().in_flight).into_iter().partition(|(at, _)| *at <= now);
        self.kept().in_flight = in_flight;
        for (_, writes) in due {
            self.persist(writes);
        }
    }

    fn persist(&self, writes: Vec<LogWrite>) {
        let mut kept = self.kept();
        let mut rules = self.rules.lock();
        for write in writes {
            match &write {
                LogWrite::Entry(index, bytes) => {
                    let entry: LogEntry = wire::from_bytes(bytes).unwrap();
                    rules.wrote(self.machine, entry.log_id, bytes);
                    index.hash(&mut rules.trace);
                }
                LogWrite::Truncate(from) => {
                    rules.truncated(self.machine, kept.entries.range(from..));
                }
                LogWrite::Meta(key, bytes) if *key == LogDisk::VOTE => {
                    rules.voted(self.machine, wire::from_bytes(bytes).unwrap());
                }
                LogWrite::Purge(_) | LogWrite::Meta(..) => {}
            }
            kept.write(write);
        }
    }
}

impl Medium for SimDisk {
    async fn commit(&mut self, batch: &[LogJob]) -> io::Result<()> {
        let now = self.clock.now();
        self.rules.lock().trace.write_u64(now);
        self.settle(now);
        let wait = {
            let mut kept = self.kept();
            if kept.refuses {
                return Err(io::ErrorKind::StorageFull.into());
            }
            let usual = kept.rng.duration(Duration::from_millis(1), Duration::from_millis(4));
            let stall = kept.rng.chance(10);
            let stall = if stall { kept.rng.below(400) } else { 0 };
            let wait = usual + Duration::from_millis(stall) + kept.slow;
            let early = self.planted == Some(Planted::EarlyAcknowledgement);
            let late = if early { 20 * wait } else { wait };
            let due = now + u64::try_from(late.as_micros()).unwrap();
            kept.in_flight.extend(batch.iter().map(|job| (due, job.writes.clone())));
            if early { Duration::ZERO } else { wait }
        };
        if !wait.is_zero() {
            tokio::time::sleep(wait).await;
            self.settle(u64::MAX);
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
