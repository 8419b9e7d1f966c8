//! Logs of agents: recent lines in memory, and files that outlive the node.
//!
//! Every line is stored twice: in a ring buffer of its agent, and by the [`writer`] in the
//! [`files`]. A slow, full or read-only disk delays no agent, and does not affect the ring buffers.

mod files;
mod instance;
mod writer;

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use covey_types::{
    Name, NodeId, Wall,
    agent::{LogFilter, LogLine},
};
use parking_lot::Mutex;

use super::secret_mask::SecretMask;
use files::LogFiles;
pub(super) use instance::InstanceLog;
use instance::LineRing;
use writer::{LogWriter, QueuedLine};

/// Logs of the agents on this node, and replicas of logs of other nodes.
#[derive(Debug)]
pub struct AgentLogStore {
    node: NodeId,
    wall: fn() -> Wall,
    logs: Mutex<LogRings>,
    /// Maximum number of lines per agent in memory.
    lines: Arc<AtomicUsize>,
    files: LogFiles,
    writer: LogWriter,
}

/// Ring buffers of all agents with lines in memory.
#[derive(Debug, Default)]
struct LogRings {
    rings: BTreeMap<Name, Arc<Mutex<LineRing>>>,
    /// Names with a ring, the least recently opened first.
    opened: VecDeque<Name>,
}

impl AgentLogStore {
    /// Upper limit of lines per agent in memory.
    const MAX_LINES: usize = 1_000;
    /// Maximum number of agents with lines in memory; exceeded only if more agents are running.
    /// Their lines take 25 MiB at a typical length, and 1 GiB at the maximum length.
    const MAX_AGENTS: usize = 256;

    /// Opens the logs in `folder`, which is created with the first line.
    pub(super) fn new(node: NodeId, wall: fn() -> Wall, folder: PathBuf) -> Self {
        let files = LogFiles::new(folder);
        let writer = LogWriter::start(files.clone());
        let lines = Arc::new(Self::MAX_LINES.into());
        Self { node, wall, logs: Mutex::default(), lines, files, writer }
    }

    /// Sets the number of lines per agent in memory, 1,000 at most.
    pub fn set_capacity(&self, lines: usize) {
        let lines = lines.clamp(1, Self::MAX_LINES);
        let previous = self.lines.swap(lines, Ordering::Relaxed);
        if lines >= previous {
            return;
        }

        let rings: Vec<_> = self.logs.lock().rings.values().map(Arc::clone).collect();
        for ring in rings {
            ring.lock().shrink(lines);
        }
    }

    /// Opens the log for a new instance; lines of earlier instances stay.
    pub(super) fn open(&self, name: &Name) -> InstanceLog {
        let log = self.reopen(name);
        log.ring.lock().begin_instance();
        log
    }

    /// Returns another writer to the log of the current instance. It masks no secrets.
    pub(super) fn reopen(&self, name: &Name) -> InstanceLog {
        let mut logs = self.logs.lock();
        logs.opened.retain(|opened_name| opened_name != name);
        logs.opened.push_back(name.clone());

        let ring = logs
            .rings
            .entry(name.clone())
            .or_insert_with(|| Arc::new(Mutex::new(LineRing::new((self.wall)()))))
            .clone();
        logs.shrink();
        drop(logs);

        InstanceLog {
            name: name.clone(),
            node: self.node,
            wall: self.wall,
            ring,
            lines: Arc::clone(&self.lines),
            writer: self.writer.clone(),
            mask: SecretMask::default(),
            prefix: String::new(),
        }
    }

    /// Returns the newest `count` lines in memory that an agent wrote on this node, oldest first.
    #[must_use]
    pub fn recent(&self, name: &Name, count: usize) -> Vec<LogLine> {
        self.read_ring(name, |ring| ring.tail(count)).unwrap_or_default()
    }

    /// Returns the newest `count` selected lines of an agent, oldest first, from memory and disk,
    /// with the lines replicated from other nodes. Blocks for some milliseconds to read the files.
    #[must_use]
    pub fn find(&self, name: &Name, count: usize, filter: &LogFilter) -> Vec<LogLine> {
        let recent_lines = self.recent(name, usize::MAX);
        let stored_lines = self.files.read(name, count, filter);
        filter.newest(recent_lines.into_iter().chain(stored_lines), count)
    }

    /// Returns the agents with lines in memory.
    #[must_use]
    pub fn agents(&self) -> Vec<Name> {
        let logs = self.logs.lock();
        logs.rings.keys().cloned().collect()
    }

    /// Returns the complete lines in memory that the caller has not seen yet.
    ///
    /// `last` is the sequence number and the repeat count of the last line that the caller has. If
    /// the agent has repeated that line since, it is returned again with the higher count.
    #[must_use]
    pub fn after(&self, name: &Name, last: (u64, u32)) -> Vec<LogLine> {
        self.read_ring(name, |ring| ring.after(last)).unwrap_or_default()
    }

    /// Queues replicated lines that an agent wrote on the node `from`. Lines beyond the capacity of
    /// the queue are dropped.
    pub fn store_copies(&self, from: NodeId, name: &Name, lines: Vec<LogLine>) {
        for mut line in lines {
            line.text.truncate(line.text.floor_char_boundary(LogLine::MAX_LEN));
            let copy = QueuedLine { log: (name.clone(), from), dropped: 0, line };
            if !self.writer.write(copy) {
                return;
            }
        }
    }

    /// Deletes the log files of agents that are not in `known_agents`, once they have not been
    /// written for a day.
    pub fn forget(&self, known_agents: &BTreeSet<Name>, now: Wall) {
        self.files.forget(known_agents, now);
    }

    /// Writes all queued lines and closes the files. Blocks until that is done. Later lines are
    /// kept only in memory.
    pub fn close(&self) {
        self.writer.close();
    }

    /// Passes the ring of an agent to `read`, without keeping the other agents' rings locked.
    fn read_ring<T>(&self, name: &Name, read: impl FnOnce(&LineRing) -> T) -> Option<T> {
        let ring = Arc::clone(self.logs.lock().rings.get(name)?);
        let locked_ring = ring.lock();
        Some(read(&locked_ring))
    }
}

impl LogRings {
    /// Removes the rings of ended agents, the least recently opened first, until at most
    /// `MAX_AGENTS` remain.
    fn shrink(&mut self) {
        while self.opened.len() > AgentLogStore::MAX_AGENTS {
            let Some(oldest) = self.opened.iter().position(|name| self.has_ended(name)) else {
                return;
            };

            if let Some(name) = self.opened.remove(oldest) {
                self.rings.remove(&name);
            }
        }
    }

    fn has_ended(&self, name: &Name) -> bool {
        // A running instance holds a second reference to its ring.
        self.rings.get(name).is_none_or(|ring| Arc::strong_count(ring) == 1)
    }
}
