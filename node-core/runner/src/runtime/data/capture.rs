//! Reads the folder of a running program at one instant, like a disk after a power failure.
//!
//! A first pass stores the changed files while the program runs. If no file changes meanwhile, that
//! is all. Otherwise a second pass reads the rest during a pause; see `pause`.

use std::{
    io,
    sync::Arc,
    time::{Duration, Instant},
};

use covey_blobs::{EvictionGuard, FirstPass, FirstPassOutcome};
use covey_os::clock;
use covey_types::{
    DurationExt as _, Wall,
    agent::{DataOutcome, SnapshotCause, SnapshotFiles},
};
use tokio::{sync::OwnedMutexGuard, time::sleep};

use super::{
    InstanceFolder,
    pause::{self, PausedFiles},
};
use crate::runtime::{
    folders::{SnapshotContext, files_of},
    host_state::HostInner,
    instance::Instance,
    state::CommitScope,
    workload::Workload,
};

/// Quiet time of a large file with synchronous replication, where clients wait meanwhile. It is a
/// few ticks of the file system's clock.
const COMMIT_QUIET_TIME: Duration = Duration::from_millis(40);
/// Maximum number of first passes that try to spare containers a pause.
const MAX_CONTAINER_PASSES: u32 = 3;
/// Typical time that an engine needs to pause and resume. Further passes are not worth more.
const ENGINE_PAUSE_TIME: Duration = Duration::from_millis(100);

/// Why a snapshot is taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Occasion {
    /// Its interval has passed. Only such a snapshot can be postponed.
    Periodic,
    /// The program has become ready.
    Started,
    /// Something needs it now, such as a backup. It includes the changes that a watch misses.
    Requested,
    /// Responses wait for it.
    Commit,
}

impl Occasion {
    /// Returns `true` if the snapshot must contain every earlier write.
    ///
    /// Files that were read at different times can look unchanged and yet hide a write, as when it
    /// moves from the log of a database to its main file. Only a later snapshot would find it.
    fn needs_every_write(self) -> bool {
        matches!(self, Self::Requested | Self::Commit)
    }
}

/// Result of an attempt at a snapshot.
#[derive(Debug)]
pub(super) enum Attempt<T> {
    Done(T),
    /// A large file is busy; see `pace`.
    Postponed,
    /// The folder has changed, but the program is starting or ending.
    NoProgram,
}

/// Files of one instant that are stored, but not yet in the catalog. No other snapshot of the
/// folder is taken until this value is dropped.
#[derive(Debug)]
pub(crate) struct InstantCapture {
    pub(crate) files: SnapshotFiles,
    pub(crate) context: SnapshotContext,
    _guard: EvictionGuard,
    _no_other_snapshot: OwnedMutexGuard<bool>,
}

impl InstanceFolder {
    /// Stores the files as they are at one instant after this call, for a commit. Returns `None` if
    /// the instance takes no more snapshots. The program stays paused if the future is dropped.
    ///
    /// # Errors
    ///
    /// The files cannot be stored, or the program cannot be paused.
    pub(crate) async fn capture_instant(
        &self,
        host: &HostInner,
        instance: &Instance,
    ) -> io::Result<Option<InstantCapture>> {
        let has_ended = Arc::clone(&self.has_ended).lock_owned().await;
        if *has_ended {
            return Ok(None);
        }

        let _guard = host.programs.folders.guard();
        let Attempt::Done(read) = self.read(host, instance, Occasion::Commit).await? else {
            return Err(no_program());
        };

        let context = self.context_of(&read);
        Ok(Some(InstantCapture {
            files: read.files,
            context,
            _guard,
            _no_other_snapshot: has_ended,
        }))
    }

    /// Takes a snapshot, and records it in the catalog. The caller has locked `has_ended`.
    pub(super) async fn snapshot(
        &self,
        host: &HostInner,
        instance: &Instance,
        occasion: Occasion,
    ) -> io::Result<Attempt<()>> {
        if instance.state.is_some() {
            return host.commit_state(instance, CommitScope::All).await.map(Attempt::Done);
        }

        let folders = &host.programs.folders;
        let _guard = folders.guard();
        if occasion == Occasion::Requested {
            folders.request_full_scan(&instance.name);
        }
        let read = match self.read(host, instance, occasion).await? {
            Attempt::Done(read) => read,
            Attempt::Postponed => return Ok(Attempt::Postponed),
            Attempt::NoProgram => return Ok(Attempt::NoProgram),
        };

        if let Some(read_time) = read.large_read_time
            && !self.folder.synchronous
        {
            let interval = self.pace.lock().record_long_pause(Instant::now(), read_time);
            if interval.as_secs() > self.folder.copy_every_s {
                host.report_data(&instance.name, DataOutcome::Slowed(interval)).await;
            }
        }

        // A resting folder is spared the wake-up of another thread.
        let (name, files, context) = (instance.name.clone(), read.files, self.context_of(&read));
        if self.folder.synchronous || !folders.is_recorded(&name, files, context)? {
            host.on_disk(move |folders| folders.record(&name, files, context))
                .await?;
        }
        Ok(Attempt::Done(()))
    }

    /// Runs as many passes as it takes to get the files of one instant.
    async fn read(
        &self,
        host: &HostInner,
        instance: &Instance,
        occasion: Occasion,
    ) -> io::Result<Attempt<PausedFiles>> {
        let folders = &host.programs.folders;
        // Without a program, nothing moves between the files while they are read.
        let is_at_rest = occasion == Occasion::Requested && instance.workload().is_none();
        // A snapshot must hold every write before its time, and the program keeps writing while
        // the files are stored. So the end of the pass would be too late a time.
        let started_at = folders.now();
        let (scanned, is_instant) = match self.read_running(host, instance, occasion).await? {
            FirstPassOutcome::Postponed => return Ok(Attempt::Postponed),
            FirstPassOutcome::Instant(folder) => (Some(files_of(folder)), true),
            FirstPassOutcome::Stored(folder) if is_at_rest || !occasion.needs_every_write() => {
                (Some(files_of(folder)), false)
            }
            FirstPassOutcome::Stored(_)
            | FirstPassOutcome::Deferred(_)
            | FirstPassOutcome::Skipped => (None, false),
        };

        let workload = instance.workload();
        if let Some(files) = scanned
            && ((is_instant && workload.is_some())
                || folders.catalog(&instance.name).is_unchanged(&files))
        {
            return Ok(Attempt::Done(PausedFiles::without_pause(files, started_at)));
        }

        let Some(workload) = workload else {
            return Ok(Attempt::NoProgram);
        };
        let second_pass = Box::pin(pause::read_instant(host, instance, &workload, scanned));
        second_pass.await.map(Attempt::Done)
    }

    /// Runs the first pass, and repeats it where that is likely to save a long pause.
    async fn read_running(
        &self,
        host: &HostInner,
        instance: &Instance,
        occasion: Occasion,
    ) -> io::Result<FirstPassOutcome> {
        let is_synchronous = self.folder.synchronous;
        let has_containers = matches!(instance.workload(), Some(Workload::Containers(_)));
        let run = |pass: FirstPass| {
            let name = instance.name.clone();
            host.on_disk(move |folders| {
                if occasion != Occasion::Commit {
                    folders.maintain_watch(&name);
                }
                folders.prescan(&name, pass)
            })
        };

        let start = Instant::now();
        let quiet_time = if is_synchronous {
            COMMIT_QUIET_TIME
        } else {
            self.pace.lock().quiet_time()
        };
        let mut pass = FirstPass {
            quiet_since: Wall(clock::wall().0.saturating_sub(quiet_time.saturating_millis())),
            may_postpone: is_synchronous
                || (occasion == Occasion::Periodic && self.pace.lock().may_postpone(start)),
            // Pausing a program costs less than a first pass that turns out to be in vain.
            may_skip: occasion == Occasion::Commit && !has_containers,
        };
        let mut outcome = run(pass).await?;

        // With synchronous replication a busy file soon becomes quiet, because the clients wait for
        // their responses. It then gets a fingerprint, so that the next commit need not read it
        // again.
        if is_synchronous {
            pass.may_postpone = false;
            if outcome == FirstPassOutcome::Postponed {
                pass.quiet_since = clock::wall();
                sleep(quiet_time).await;
                outcome = run(pass).await?;
            }
        }

        for _ in 1..MAX_CONTAINER_PASSES {
            let FirstPassOutcome::Stored(folder) = outcome else {
                break;
            };
            let needs_pause = occasion.needs_every_write()
                || !host
                    .programs
                    .folders
                    .catalog(&instance.name)
                    .is_unchanged(&files_of(folder));
            if !has_containers || !needs_pause || start.elapsed() > ENGINE_PAUSE_TIME {
                break;
            }
            outcome = run(pass).await?;
        }

        self.pace.lock().record_first_pass(outcome);
        Ok(outcome)
    }

    fn context_of(&self, read: &PausedFiles) -> SnapshotContext {
        self.snapshot_context(SnapshotCause::Running, Some((read.paused_at, read.paused_for)))
    }
}

/// Returns the error for [`Attempt::NoProgram`].
pub(super) fn no_program() -> io::Error {
    io::Error::other(super::STARTING_OR_ENDING)
}
