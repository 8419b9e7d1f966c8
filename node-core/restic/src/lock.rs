//! Restic's lock files.
//!
//! A holder renews its lock by writing a new file and removing the previous one. A file that stays
//! for a whole lease, on the monotonic clock of a waiting program, is stale. Safety rests on no
//! clock: the waiting program removes the stale file before it proceeds, and a holder looks for its
//! own file before it publishes or deletes anything.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        mpsc::{RecvTimeoutError, SyncSender, sync_channel},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use bytes::Bytes;
use parking_lot::Mutex;
use rustic_core::{Id, jiff::Timestamp, repofile::ConfigFile};
use serde::{Deserialize, Serialize};

use crate::{
    Progress,
    error::{RepositoryError, Result},
    files::{Fetched, Files, hash},
    storage::{FileKind, StorageError},
};

const RENEWALS_PER_LEASE: u32 = 6;
const REMOVAL_ATTEMPTS: u32 = 5;
const POLLS_PER_LEASE: u32 = 180;
/// Restic renews its locks every five minutes, and regards them as stale after thirty.
const RESTIC_LEASES: u32 = 10;
/// Wait for a lock of restic that is stale by its own time. A clock may be wrong, so restic still
/// gets the time for one renewal.
const OLD_RESTIC_LEASES: u32 = 2;

/// Identity and lease of the locks of one program.
#[derive(Clone, Debug)]
pub(crate) struct LockPolicy {
    pub owner: Option<Id>,
    pub lease: Duration,
}

impl Default for LockPolicy {
    fn default() -> Self {
        Self { owner: None, lease: Duration::from_secs(180) }
    }
}

/// Kind of lock. Only an exclusive lock permits deleting intact data.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum LockMode {
    Shared,
    Exclusive,
}

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
struct LockFile {
    time: String,
    exclusive: bool,
    hostname: String,
    pid: u32,
    /// `None` in a lock of restic.
    covey_owner: Option<Id>,
}

impl LockFile {
    /// Returns the time for which this file must stay to be stale.
    fn patience(&self, lease: Duration) -> Duration {
        if self.covey_owner.is_some() {
            return lease;
        }

        let age = self
            .time
            .parse::<Timestamp>()
            .ok()
            .and_then(|time| Duration::try_from(time.duration_until(Timestamp::now())).ok());
        if age.is_some_and(|age| age > lease * RESTIC_LEASES) {
            lease * OLD_RESTIC_LEASES
        } else {
            lease * RESTIC_LEASES
        }
    }
}

/// The lock files of one holder, which are removed when it is dropped.
struct Holder {
    files: Files,
    content: LockFile,
    current: Option<Id>,
    /// Files of this holder that may exist besides the current one.
    leftovers: Vec<Id>,
}

impl Holder {
    fn confirm(&self) -> Result<()> {
        let current = self.current.ok_or(RepositoryError::LockLost)?;
        match self.files.fetch(FileKind::Lock, current)? {
            Fetched::Missing => Err(RepositoryError::LockLost),
            _ => Ok(()),
        }
    }

    /// Writes a lock file. It counts as a leftover, because a failed write may have taken effect.
    fn write(&mut self) -> Result<Id> {
        self.content.time = Timestamp::now().to_string();
        let bytes = self.files.cipher.encode(&self.content)?;
        self.leftovers.push(hash(&bytes));
        self.files.write(FileKind::Lock, &bytes)
    }

    /// Makes `id` the current file, and removes all others.
    fn keep_only(&mut self, id: Option<Id>) {
        self.leftovers.extend(self.current);
        self.current = id;
        self.leftovers
            .retain(|file| Some(*file) != id && self.files.remove(FileKind::Lock, *file).is_err());
    }

    fn renew(&mut self) -> Result<()> {
        self.confirm()?;
        let next = self.write()?;

        // If the previous file still exists now, a program that removes it will see the next one.
        let confirmed = self.confirm();
        self.keep_only(if confirmed.is_ok() { Some(next) } else { self.current });
        confirmed
    }

    /// Reads the lock of another program; `None` if it cannot be read or decoded.
    fn fetch_other(&self, id: Id) -> Result<Option<Fetched<LockFile>>> {
        match self.files.fetch_json(FileKind::Lock, id) {
            Err(error) if error.may_concern_one_file() => {}
            result => return result.map(Some),
        }

        // The locks on a dead or swapped disk are not ours to remove.
        let config = self.files.storage.read(FileKind::Config, "config")?;
        if self.files.cipher.decode::<ConfigFile>(&config).is_none() {
            return Err(RepositoryError::OtherRepository);
        }
        Ok(None)
    }

    /// Returns the conflicting locks of other programs, and removes earlier locks of this owner.
    fn conflicts(&self) -> Result<BTreeMap<Id, LockFile>> {
        let mut conflicts = BTreeMap::new();
        for id in self.files.list(FileKind::Lock)?.into_keys() {
            if Some(id) == self.current {
                continue;
            }
            let lock = match self.fetch_other(id)? {
                Some(Fetched::Intact(lock)) => lock,
                // A lock that has vanished may have been renewed, so it conflicts until the next look.
                Some(Fetched::Altered(_) | Fetched::Missing) => LockFile {
                    exclusive: true,
                    hostname: "another program".to_owned(),
                    covey_owner: Some(Id::default()),
                    ..LockFile::default()
                },
                // A lock that cannot be read may be restic's, so it gets the longer lease.
                None => LockFile {
                    exclusive: true,
                    hostname: "another program".to_owned(),
                    ..LockFile::default()
                },
            };

            if lock.covey_owner == self.content.covey_owner {
                self.files.remove(FileKind::Lock, id)?;
            } else if lock.exclusive || self.content.exclusive {
                conflicts.insert(id, lock);
            }
        }
        Ok(conflicts)
    }

    /// Takes the lock, or returns the locks that prevent it.
    fn try_acquire(&mut self) -> Result<BTreeMap<Id, LockFile>> {
        let conflicts = self.conflicts()?;
        if !conflicts.is_empty() {
            return Ok(conflicts);
        }

        let id = self.write()?;
        self.keep_only(Some(id));
        let conflicts = self.conflicts()?;
        if !conflicts.is_empty() {
            self.keep_only(None);
        }
        Ok(conflicts)
    }

    fn acquire(&mut self, lease: Duration, progress: &Progress) -> Result<()> {
        let started = Instant::now();
        let mut first_seen = BTreeMap::new();
        loop {
            progress.ensure_active()?;
            let conflicts = self.try_acquire()?;
            if conflicts.is_empty() {
                return Ok(());
            }

            let is_patient = first_seen.is_empty() || started.elapsed() < lease;
            for (id, lock) in conflicts {
                if !is_patient && !first_seen.contains_key(&id) {
                    return Err(RepositoryError::Locked { holder: lock.hostname });
                }
                let waited = first_seen.entry(id).or_insert_with(Instant::now).elapsed();
                if let Some(left) = lock.patience(lease).checked_sub(waited) {
                    progress.set_awaited_lock(Some((lock.hostname, left)));
                } else {
                    tracing::info!(holder = lock.hostname, "removing a stale lock of the backup");
                    self.files.remove(FileKind::Lock, id)?;
                }
            }

            // The random factor separates two programs that step back for each other.
            thread::sleep(lease / POLLS_PER_LEASE * (1 + Id::random().as_u32() % 4));
        }
    }
}

impl Drop for Holder {
    fn drop(&mut self) {
        self.keep_only(None);
    }
}

/// A lock that is renewed until it is dropped.
pub(crate) struct Lock {
    files: Files,
    progress: Progress,
    holder: Arc<Mutex<Holder>>,
    stop: SyncSender<()>,
    renewal: Option<JoinHandle<()>>,
}

impl Lock {
    /// Takes a lock. Waits until conflicting locks are released, prove stale, or prove to be in use.
    pub(crate) fn acquire(
        files: &Files,
        policy: &LockPolicy,
        host: &str,
        mode: LockMode,
        progress: &Progress,
    ) -> Result<Self> {
        let LockPolicy { owner, lease } = *policy;
        let content = LockFile {
            exclusive: mode == LockMode::Exclusive,
            // `restic unlock` sends SIGHUP to the process of a lock that has its own host name.
            hostname: format!("Covey on {host}"),
            pid: std::process::id(),
            covey_owner: Some(owner.unwrap_or_else(Id::random)),
            ..LockFile::default()
        };
        let mut holder =
            Holder { files: files.clone(), content, current: None, leftovers: Vec::new() };
        let result = holder.acquire(lease, progress);
        progress.set_awaited_lock(None);
        result?;

        let holder = Arc::new(Mutex::new(holder));
        let renewed = Arc::clone(&holder);
        let (stop, stopped) = sync_channel(1);
        let renewal = thread::Builder::new().name("backup-lock".to_owned()).spawn(move || {
            while stopped.recv_timeout(lease / RENEWALS_PER_LEASE) == Err(RecvTimeoutError::Timeout)
            {
                if let Err(error) = renewed.lock().renew() {
                    tracing::debug!(%error, "cannot renew the lock of the backup");
                }
            }
        });
        Ok(Self {
            files: files.clone(),
            progress: progress.clone(),
            holder,
            stop,
            renewal: Some(renewal.map_err(RepositoryError::internal)?),
        })
    }

    /// Writes a file and reads it back, if the lock is still held.
    pub(crate) fn write(&self, kind: FileKind, id: Id, bytes: &Bytes) -> Result<()> {
        self.progress.ensure_active()?;
        self.confirm()?;
        self.files.write_as(kind, id, bytes, || self.remove(kind, id))?;
        self.progress.add_uploaded(bytes.len() as u64);
        Ok(())
    }

    /// Removes a file, if the lock is still held.
    pub(crate) fn remove(&self, kind: FileKind, id: Id) -> Result<()> {
        let mut attempts = 1;
        loop {
            self.progress.ensure_active()?;
            // This read waits for the end of an outage, during which the lock may have expired.
            self.confirm()?;
            match self.files.remove(kind, id) {
                Err(RepositoryError::Storage(StorageError::Unreachable(_)))
                    if attempts < REMOVAL_ATTEMPTS =>
                {
                    attempts += 1;
                }
                result => return result,
            }
        }
    }

    /// Confirms that the lock has been held without a gap until now.
    pub(crate) fn confirm(&self) -> Result<()> {
        self.holder.lock().confirm()
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        let _ = self.stop.send(());
        if let Some(renewal) = self.renewal.take() {
            let _ = renewal.join();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_lock_of_restic_gets_time_for_one_renewal() {
        let patience = |time: &str| {
            let lock = LockFile { time: time.to_owned(), ..LockFile::default() };
            lock.patience(LockPolicy::default().lease)
        };

        assert_eq!(patience("2020-01-31T09:42:07.123456789+01:00"), Duration::from_mins(6));
        for time in [Timestamp::now().to_string().as_str(), "2099-01-01T00:00:00Z", ""] {
            assert_eq!(patience(time), Duration::from_mins(30), "{time}");
        }
    }
}
