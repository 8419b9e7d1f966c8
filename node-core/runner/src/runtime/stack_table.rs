//! Stacks whose containers may run on this computer, with or without an instance.
//!
//! A *stack* is an agent that consists of containers. These can outlive their instance and even the
//! node, so the table keeps a record on disk. With it, a later instance can *attach* to them: take
//! them over without a restart.
//!
//! A stack has a record from before its first container starts until the engine has confirmed the
//! end of its last one. Its data folder counts as in use for all that time.

pub(crate) mod renewals;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use covey_os::{folder, task::spawn_blocking};
use covey_types::{
    Name,
    agent::{AgentSpec, Project, Runtime},
};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::{process_guard::stack_watchdog::Renewal, span::agent_span};

/// File with the record, in the folder of a stack.
pub(super) const RECORD: &str = "record.json";
/// File that marks a stack whose stop has begun, so that no instance attaches to it. It is empty
/// unless the watchdog has begun the stop.
const MARKER: &str = "ended";

/// Records of the stacks of a node, each in a folder of its own.
#[derive(Debug)]
pub(crate) struct StackTable {
    folder: PathBuf,
    records: Mutex<BTreeMap<Name, Arc<StackRecord>>>,
    /// See [`Self::lock_of`].
    locks: Mutex<BTreeMap<Name, Arc<tokio::sync::Mutex<()>>>>,
    /// Held while a record is written or deleted.
    writing: Mutex<()>,
    /// Latest leases for the watchdog, the process that stops stacks after their node has died.
    renewals: watch::Sender<Renewal>,
}

/// Containers of a project, with all that a later instance needs to attach to them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct StackRecord {
    pub(crate) spec: AgentSpec,
    /// See [`boot_id`].
    pub(crate) boot: Option<String>,
    /// Socket of the engine.
    pub(crate) socket: PathBuf,
    /// Prefix for the names of containers and networks that do not keep their Compose names.
    pub(crate) prefix: String,
    /// `true` once all services have been ready.
    pub(crate) has_started: bool,
    pub(crate) services: BTreeMap<String, ServiceRecord>,
}

/// Container of a service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ServiceRecord {
    /// Id of the container. Its name would not do, because Compose may reuse that name.
    pub(crate) id: String,
    /// Id of the image.
    pub(crate) image: String,
    /// Hash of the secrets' values, which shows whether they have changed since the start.
    pub(crate) secrets: String,
    /// Host port number of each named port, and private number of each relayed port.
    pub(crate) ports: BTreeMap<String, u16>,
    /// Paths in the data folder to which the service may write; an empty one is the whole folder.
    pub(crate) data_paths: BTreeSet<String>,
    /// Reason to leave the container stopped.
    pub(crate) halt: Option<Halt>,
    /// Last start of a retained container before it entered this record, in nanoseconds since 1970.
    pub(crate) former_start_ns: Option<i64>,
    /// Warnings about settings that have no effect in this container, as sentences.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) warnings: Vec<String>,
}

/// Reason why a service is not started again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Halt {
    /// The service has done its work.
    Finished,
    /// The service has exited with code 0, although clients or other services need it.
    Quit,
    /// A person has stopped the service through Covey.
    Stopped,
    /// The container was stopped through its engine.
    StoppedByHand,
    /// The container was removed through its engine.
    Removed,
    /// An update or a restart is in progress. The next instance replaces the container.
    Outdated,
}

impl StackTable {
    /// Reads the records in `folder`, and deletes those from before the computer's last start.
    pub(crate) fn load(folder: &Path) -> Self {
        let records = read_records(folder);

        Self {
            // The path must be absolute, because the watchdog has another working folder.
            folder: std::path::absolute(folder).unwrap_or_else(|_| folder.to_owned()),
            records: Mutex::new(records),
            locks: Mutex::default(),
            writing: Mutex::default(),
            renewals: watch::Sender::default(),
        }
    }

    pub(crate) fn get(&self, name: &Name) -> Option<Arc<StackRecord>> {
        self.records.lock().get(name).cloned()
    }

    pub(crate) fn all(&self) -> Vec<Arc<StackRecord>> {
        self.records.lock().values().cloned().collect()
    }

    /// Returns `true` if the container with this id belongs to a recorded stack.
    pub(crate) fn has_container(&self, id: &str) -> bool {
        let records = self.records.lock();
        records
            .values()
            .flat_map(|record| record.services.values())
            .any(|service| service.id == id)
    }

    /// Returns the lock of a stack. It is held by the stack's instance, or by the task that stops
    /// a stack that has no instance.
    pub(crate) fn lock_of(&self, name: &Name) -> Arc<tokio::sync::Mutex<()>> {
        let mut locks = self.locks.lock();
        // Forget the locks that nobody holds or waits for.
        locks.retain(|_, lock| Arc::strong_count(lock) > 1);
        Arc::clone(locks.entry(name.clone()).or_default())
    }

    /// Sets a stack's record, or deletes it if `record` is `None`.
    ///
    /// A failed write is only logged. The stack keeps running, but after a restart of the node its
    /// containers are restarted instead of taken over.
    pub(crate) async fn set(self: &Arc<Self>, name: &Name, record: Option<Arc<StackRecord>>) {
        match record {
            Some(record) => self.records.lock().insert(name.clone(), record),
            None => self.records.lock().remove(name),
        };

        let table = Arc::clone(self);
        let name = name.clone();
        let write = spawn_blocking(move || {
            let _writing = table.writing.lock();
            if let Err(error) = table.write(&name) {
                tracing::warn!(agent = %name, %error, "cannot record the containers of a stack");
                // Remove the old record, so that no later instance relies on outdated information.
                let _ = fs::remove_file(table.path(&name).join(RECORD));
            }
        });

        // The task is cancelled only when the runtime shuts down.
        let _ = write.await;
    }

    /// Marks a stack whose stop begins, so that no instance attaches to it any more.
    pub(crate) async fn mark_ended(&self, name: &Name) {
        // A stack without a record has no folder, and needs no marker.
        let _ = tokio::fs::write(self.path(name).join(MARKER), "").await;
    }

    /// Returns `true` if the node or a watchdog has begun to stop a stack.
    pub(crate) async fn has_ended(&self, name: &Name) -> bool {
        tokio::fs::try_exists(self.path(name).join(MARKER))
            .await
            .unwrap_or(false)
    }

    /// Returns the file that remembers how much of a service's output has been copied to the log.
    pub(crate) fn cursor_file(&self, name: &Name, service: &str) -> PathBuf {
        self.path(name).join(format!("{service}.cursor"))
    }

    /// Makes the disk match the current record of a stack, or its absence.
    fn write(&self, name: &Name) -> io::Result<()> {
        let path = self.path(name);
        let Some(record) = self.get(name) else {
            return folder::remove(&path);
        };

        // The record needs no sync, because no container runs after a power loss.
        folder::create_private(&path)?;
        let draft = path.join(RECORD).with_extension("new");
        fs::write(&draft, serde_json::to_vec(&*record)?)?;
        fs::rename(draft, path.join(RECORD))
    }

    fn path(&self, name: &Name) -> PathBuf {
        self.folder.join(name.as_str().replace('/', "+"))
    }
}

impl StackRecord {
    pub(crate) fn project(&self) -> Option<&Project> {
        if let Runtime::Project(project) = &self.spec.runtime {
            Some(project)
        } else {
            None
        }
    }
}

/// Reads the records of the current boot, and deletes the folders of all other records.
fn read_records(folder: &Path) -> BTreeMap<Name, Arc<StackRecord>> {
    let Ok(entries) = fs::read_dir(folder) else {
        return BTreeMap::new();
    };

    let mut records = BTreeMap::new();
    for entry in entries.flatten() {
        let path = entry.path();
        let text = fs::read(path.join(RECORD)).unwrap_or_default();
        let record = serde_json::from_slice::<StackRecord>(&text);
        if let Ok(record) = &record {
            log_watchdog_stop(&record.spec.name, &path.join(MARKER));
        }

        if let Ok(record) = record
            && record.boot == boot_id()
        {
            records.insert(record.spec.name.clone(), Arc::new(record));
        } else if fs::remove_dir_all(&path).is_ok() {
            tracing::debug!(path = %path.display(), "deleted the stale record of a stack");
        }
    }

    records
}

/// Logs the stop of a stack by the watchdog of an earlier node process, if there was one.
fn log_watchdog_stop(name: &Name, marker: &Path) {
    let reason = fs::read_to_string(marker).unwrap_or_default();
    if reason.is_empty() {
        return;
    }

    let stopped_at = fs::metadata(marker).and_then(|metadata| metadata.modified());
    let age = stopped_at.ok().and_then(|time| time.elapsed().ok());
    let seconds_ago = age.map(|age| age.as_secs());
    agent_span(name)
        .in_scope(|| tracing::warn!(reason, seconds_ago, "watchdog has stopped the stack"));
}

/// Returns a text that changes with each start of the computer; `None` on systems other than Linux.
pub(crate) fn boot_id() -> Option<String> {
    fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()
}
