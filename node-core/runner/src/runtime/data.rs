//! Data folder of an instance.
//!
//! The folder is prepared before the program starts, snapshotted while the program runs, and
//! snapshotted once more at its end. The node chooses the snapshot to start from, and `folders`
//! does the blocking work on the disk; this module ties both to the life of the instance.
//!
//! The node's choice arrives as a `DataStart`, called `start` below. A *trial* is the first run
//! after an update. If it fails, the data returns to its earlier state.

mod attachment;
mod capture;
mod operations;
mod originals;
mod pace;
mod pause;
mod state;

use std::{
    io,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use covey_os::{clock, timer};
use covey_types::{
    Name, Wall,
    agent::{
        AgentSpec, AgentState, DataFolder, DataOutcome, DataStart, ExitReason, LogStream, Project,
        Runtime, SnapshotCause,
    },
};
use futures::future::BoxFuture;
use tokio::sync::{Mutex, Notify, mpsc};

use self::{
    capture::{Attempt, Occasion, no_program},
    pace::Pace,
};
use super::{
    folders::SnapshotContext,
    host_state::HostInner,
    instance::Instance,
    lifecycle::{TerminateOrder, ended_by},
    process::tree,
};
use crate::{event::HostEvent, log::InstanceLog, node_api::FetchError};

/// Error text of a snapshot that has to wait for the program. Peers recognize the condition by this
/// text, so it must not change.
pub const STARTING_OR_ENDING: &str = "the program is starting or ending";

/// Data folder of an instance.
#[derive(Debug)]
pub(crate) struct InstanceFolder {
    /// The folder's settings, from the agent's specification.
    folder: DataFolder,
    /// Project whose containers use the folder; `None` for a program.
    project: Option<Box<Project>>,
    /// How long the program gets to exit before it is killed.
    stop_grace: Duration,
    /// Notified once the folder is open.
    opened: Notify,
    /// Notified once the instance accepts calls.
    started: Notify,
    /// `true` once the program has ended. Locked during a snapshot, to keep the snapshots in order.
    has_ended: Arc<Mutex<bool>>,
    pace: parking_lot::Mutex<Pace>,
    /// `true` once a request that may write has reached a synchronous instance.
    is_written: AtomicBool,
    /// `true` if the program ends because the agent moves to a different node.
    is_moving: AtomicBool,
    /// `true` once a client has reached the program through its node. Always `true` for
    /// containers whose clients bypass the node: by published ports, or from other containers.
    has_served: AtomicBool,
    /// When a client last reached the program. It is `None` until the first snapshot after the
    /// program has started, and begins as the time of that snapshot.
    active_at: parking_lot::Mutex<Option<Instant>>,
    /// Log of the instance, set when the folder is prepared.
    log: OnceLock<InstanceLog>,
}

impl InstanceFolder {
    /// Creates the state of an instance's folder; `None` if the specification has none.
    pub(crate) fn new(spec: &AgentSpec) -> Option<Self> {
        let project = if let Runtime::Project(project) = &spec.runtime {
            Some(project)
        } else {
            None
        };
        let is_stack = project.is_some_and(|project| !project.standalone);

        Some(Self {
            folder: spec.stored_data()?.clone(),
            project: project.map(|project| Box::new(Project::clone(project))),
            stop_grace: spec.stop_grace(),
            opened: Notify::new(),
            started: Notify::new(),
            has_ended: Arc::default(),
            pace: parking_lot::Mutex::default(),
            is_written: AtomicBool::new(false),
            is_moving: AtomicBool::new(false),
            has_served: AtomicBool::new(is_stack || spec.runtime.has_standalone_bindings()),
            active_at: parking_lot::Mutex::default(),
            log: OnceLock::new(),
        })
    }

    /// Records that the program is about to stop because the agent moves, and returns its grace
    /// period. The new instance continues from the snapshot that is taken after the stop.
    pub(crate) fn begin_move(&self) -> Duration {
        self.is_moving.store(true, Ordering::Release);
        self.stop_grace
    }

    /// Records that the instance accepts calls.
    pub(crate) fn mark_started(&self) {
        self.started.notify_one();
    }

    /// Records that a client has reached the program.
    pub(crate) fn mark_served(&self) {
        self.has_served.store(true, Ordering::Release);
        if let Some(active_at) = self.active_at.lock().as_mut() {
            *active_at = Instant::now();
        }
    }

    /// Records that a client may have written. No later change counts as incidental.
    pub(crate) fn mark_written(&self) {
        self.is_written.store(true, Ordering::Release);
        self.mark_served();
    }

    /// Makes the folder ready for the program. The error is the exit reason of the instance.
    ///
    /// In a move, `arrival_check` is awaited while the agent still runs on its old node. It yields
    /// the cause if the agent could not start here.
    pub(crate) async fn prepare(
        &self,
        host: &HostInner,
        instance: &Instance,
        log: &InstanceLog,
        orders: &mut mpsc::Receiver<TerminateOrder>,
        arrival_check: BoxFuture<'_, Option<String>>,
    ) -> Result<(), ExitReason> {
        let name = &instance.name;
        self.log.get_or_init(|| log.clone());
        if self.folder.synchronous && !can_snapshot_running(instance) {
            let error = "this system can't pause programs, which synchronous replication needs; \
                         switch it off, or use a computer with Linux or macOS";
            return Err(ExitReason::CannotRun { error: error.to_owned() });
        }

        let start = tokio::select! {
            start = receive_data(host, instance, arrival_check) => start,
            order = orders.recv() => return Err(ended_by(order)),
        };

        let open_result = match start {
            Ok(start) => self
                .open(host, instance, start)
                .await
                .map_err(|error| exit_reason_for(&error)),
            Err(reason) => Err(reason),
        };
        match open_result {
            Ok(outcome) => host.report_data(name, outcome).await,
            Err(reason) => {
                host.report_data(name, DataOutcome::Done).await;
                return Err(reason);
            }
        }

        if !can_snapshot_running(instance) {
            let text = "this system takes snapshots of its data folder only after it has ended";
            log.write(LogStream::Host, text.to_owned());
        }
        self.opened.notify_one();
        Ok(())
    }

    /// Opens the folder. If parts of the snapshot turn out to be damaged, fetches them again and
    /// retries once.
    async fn open(
        &self,
        host: &HostInner,
        instance: &Instance,
        start: DataStart,
    ) -> Result<DataOutcome, FetchError> {
        let name = &instance.name;
        let start = self.undo_trial(host, name, start).await?;
        let open = || {
            let name = name.clone();
            let start = start.clone();
            let exclude = self.folder.exclude.clone();
            let project = self.project.clone();
            let leftovers = host.programs.leftovers.clone();
            let state = instance.state.clone();
            host.on_disk(move |folders| {
                if let Some(state) = &state {
                    return folders.open_state(&name, &start, state);
                }
                if let Some(since) = start.adopts_since {
                    folders.adopt_leftover(&name, &leftovers, since, start.set)?;
                }
                folders.open(&name, &start, &exclude, project.as_deref())
            })
        };

        let mut result = open().await;
        if let (Err(error), Some(snapshot)) = (&result, &start.snapshot)
            && error.kind() == io::ErrorKind::InvalidData
        {
            tracing::warn!(agent = %name, "snapshot is incomplete, fetching it again");
            host.store_snapshot(name, snapshot, &start.sources).await?;
            result = open().await;
        }
        result.map_err(|error| FetchError::Store(error.to_string()))
    }

    /// Rolls back the data changes of a failed update, if `start` asks for that. Returns a
    /// `DataStart` with the files from before the update, or else `start` unchanged.
    async fn undo_trial(
        &self,
        host: &HostInner,
        name: &Name,
        start: DataStart,
    ) -> Result<DataStart, FetchError> {
        if !start.undoes_trial {
            return Ok(start);
        }
        if start.trial_to_undo().is_none() {
            let reason = "it has the changes of a failed update, and their snapshot fails";
            return Err(FetchError::Store(reason.to_owned()));
        }

        let name = name.clone();
        let result = host.on_disk(move |folders| folders.undo_trial(&name, start)).await;
        let start = result.map_err(|error| FetchError::Store(error.to_string()))?;

        if let Some(log) = self.log.get() {
            let text = "restored its data folder to the state before the update; any writes since \
                        then are set aside";
            log.write(LogStream::Host, text.to_owned());
        }

        Ok(start)
    }

    /// Takes the last snapshot. If the agent is moving, reports that snapshot as the state for the
    /// next instance.
    pub(crate) async fn close(&self, host: &HostInner, instance: &Instance, reason: &ExitReason) {
        self.save_last_changes(host, instance).await;

        // A node that is shutting down skips the last snapshot. The folder stays open, and is
        // snapshotted at the next start of the node.
        if host.is_closed() {
            return;
        }

        let mut has_ended = self.has_ended.lock().await;
        *has_ended = true;

        let is_killed = matches!(reason, ExitReason::StopTimeout { .. });
        let cause = if is_killed {
            SnapshotCause::Killed
        } else {
            SnapshotCause::Stopped
        };
        let name = instance.name.clone();
        let no_pause = None;
        let snapshot_context = self.snapshot_context(cause, no_pause);
        let close_result = host
            .on_disk(move |folders| folders.close(&name, snapshot_context))
            .await;
        self.report(host, &instance.name, &close_result).await;

        if self.is_moving.load(Ordering::Acquire) {
            let name = instance.name.clone();
            let epoch = instance.epoch;
            let successor = host.programs.folders.catalog(&name).successor_start();
            let result = match (close_result, successor) {
                (Ok(()), Some(start)) => Ok(AgentState::from(&start)),
                (Ok(()), None) => Err("its last snapshot failed: the folder is gone".to_owned()),
                (Err(error), _) => Err(format!("its last snapshot failed: {error}")),
            };
            host.emit(HostEvent::Suspended { name, epoch, result }).await;
        }
    }

    /// Snapshots the folder of the running program, and reports the result. The program stays
    /// paused if the future is dropped.
    ///
    /// # Errors
    ///
    /// The folder may have changes that are in no snapshot.
    pub(crate) async fn snapshot_and_report(
        &self,
        host: &HostInner,
        instance: &Instance,
    ) -> io::Result<()> {
        if !can_snapshot_running(instance) {
            return Err(io::Error::other("this system takes snapshots only of stopped agents"));
        }

        match self.attempt_and_report(host, instance, Occasion::Requested).await? {
            Attempt::Done(()) => Ok(()),
            Attempt::Postponed | Attempt::NoProgram => Err(no_program()),
        }
    }

    /// Attempts a snapshot, and reports it if it was taken or has failed.
    async fn attempt_and_report(
        &self,
        host: &HostInner,
        instance: &Instance,
        occasion: Occasion,
    ) -> io::Result<Attempt<()>> {
        let name = &instance.name;
        let has_ended = self.has_ended.lock().await;
        if *has_ended {
            return Ok(Attempt::Done(()));
        }

        let began = clock::wall();
        let failure = match self.snapshot(host, instance, occasion).await {
            Ok(Attempt::Done(())) => {
                host.report_data(name, DataOutcome::Scanned { began }).await;
                return Ok(Attempt::Done(()));
            }
            Ok(attempt) => return Ok(attempt),
            // The program has ended meanwhile, and `close` takes the last snapshot.
            Err(error) if instance.workload().is_none() && instance.state.is_none() => {
                return Err(error);
            }
            Err(error) => Err(error),
        };

        // Remember in the catalog that the folder may have changes which no snapshot contains.
        let agent = name.clone();
        let marking = host.on_disk(move |folders| {
            folders.mark_behind(&agent);
            Ok(())
        });
        // This fails only while the runtime shuts down.
        let _ = marking.await;

        self.report(host, name, &failure).await;
        failure.map(Attempt::Done)
    }

    /// Reports the result of a snapshot to the node, and writes a failure to the instance's log.
    async fn report(&self, host: &HostInner, name: &Name, result: &io::Result<()>) {
        let Err(error) = result else {
            return host.report_data(name, DataOutcome::Verified).await;
        };

        if let Some(log) = self.log.get() {
            log.write(LogStream::Host, format!("no snapshot of its data folder: {error}"));
        }
        host.report_data(name, DataOutcome::SnapshotFailed(error.to_string()))
            .await;
    }

    /// Describes the circumstances of a snapshot. `pause` says when and for how long the program
    /// was paused for it.
    fn snapshot_context(
        &self,
        cause: SnapshotCause,
        pause: Option<(Wall, Duration)>,
    ) -> SnapshotContext {
        // Many programs change files just by starting or stopping. Such changes are *incidental*,
        // and weigh less than real work when two versions of the data conflict. We assume them
        // while the program is still starting, and when it stops after a long time without clients.
        let active_at = *self.active_at.lock();
        let is_incidental = if self.is_written.load(Ordering::Acquire) {
            false
        } else if cause == SnapshotCause::Running {
            active_at.is_none()
        } else {
            active_at.is_some_and(|time| time.elapsed() > self.folder.max_loss())
        };

        let has_served = self.has_served.load(Ordering::Acquire);
        SnapshotContext { cause, pause, has_served, is_incidental }
    }
}

/// Returns the exit reason of an instance whose data could not be made ready.
fn exit_reason_for(cause: &FetchError) -> ExitReason {
    let error = format!("its data is not ready: {cause}");

    // `CannotRun` makes the cluster avoid this computer for the agent. That would be wrong if the
    // only problem is that no other node could deliver the files.
    if matches!(cause, FetchError::Unavailable(_)) {
        ExitReason::NotStarted { error }
    } else {
        ExitReason::CannotRun { error }
    }
}

/// Waits until the node has chosen the snapshot to start from, and fetches that snapshot's files.
async fn receive_data(
    host: &HostInner,
    instance: &Instance,
    arrival_check: BoxFuture<'_, Option<String>>,
) -> Result<DataStart, ExitReason> {
    let name = &instance.name;
    let epoch = instance.epoch;
    let failed = |error: FetchError| exit_reason_for(&error);
    let no_state = || {
        failed(FetchError::Unavailable("the computer provided no data for the start".to_owned()))
    };
    let handoff = instance.handoff.as_ref().ok_or_else(no_state)?;

    // A moving agent keeps running on its old node until we emit `Warm`. Fetching the newest
    // snapshot before that shortens the downtime, because only the last changes are left to fetch.
    // If the node makes its choice first, there is nothing to gain, and the prefetch is cancelled.
    tokio::select! {
        biased;
        _state = handoff.wait_for_state() => {}
        result = prefetch(host, name) => result.map_err(failed)?,
    }

    originals::check_return(host, name, handoff).await.map_err(failed)?;
    let obstacle = tokio::select! {
        biased;
        _state = handoff.wait_for_state() => None,
        obstacle = arrival_check => obstacle,
    };
    if let Some(error) = obstacle {
        return Err(ExitReason::CannotRun { error });
    }
    host.emit(HostEvent::Warm { name: name.clone(), epoch }).await;

    let state = handoff.wait_for_state().await;
    let start = state.as_ref().and_then(DataStart::from_state).ok_or_else(no_state)?;
    if let Some(snapshot) = &start.snapshot
        && !host.programs.folders.has_folder_for(name, &start)
    {
        host.store_snapshot(name, snapshot, &start.sources)
            .await
            .map_err(failed)?;
    }

    Ok(start)
}

/// Fetches the newest snapshot, and unpacks it beside the data folder. If this node lacks the
/// space, the move fails here, before the program stops on its old node.
async fn prefetch(host: &HostInner, name: &Name) -> Result<(), FetchError> {
    let Some(DataStart { snapshot: Some(snapshot), sources, .. }) =
        host.programs.agent_api.newest_data(name.clone()).await
    else {
        return Ok(());
    };

    match host.store_snapshot(name, &snapshot, &sources).await {
        Ok(()) => host.stage(name, snapshot.files).await,
        // Later snapshots may have replaced this one meanwhile.
        Err(FetchError::Unavailable(_)) => {}
        Err(error) => return Err(error),
    }
    Ok(())
}

/// Returns `false` if a snapshot would need a pause of the program, which this system lacks.
fn can_snapshot_running(instance: &Instance) -> bool {
    tree::CAN_PAUSE || instance.state.is_some()
}

impl InstanceFolder {
    /// Snapshots the folder from its opening on, until the future is dropped.
    pub(crate) async fn follow(&self, host: &HostInner, instance: &Instance) {
        // Snapshots begin before the program has started, because a start may take minutes and
        // change files.
        self.opened.notified().await;
        tokio::join!(
            self.take_snapshots(host, instance),
            originals::expect_writes(host, &instance.name, &self.folder)
        );
    }

    async fn take_snapshots(&self, host: &HostInner, instance: &Instance) {
        if !can_snapshot_running(instance) {
            return std::future::pending().await;
        }

        let mut interval = self.folder.interval(Duration::ZERO);
        loop {
            // As soon as the program has started, we take a snapshot without waiting for the rest
            // of the interval.
            let follows_start = tokio::select! {
                biased;
                () = self.started.notified() => true,
                _ = timer::pause(interval) => false,
            };
            let occasion = if follows_start {
                Occasion::Started
            } else {
                Occasion::Periodic
            };

            let start_time = Instant::now();
            let attempt = self.attempt_and_report(host, instance, occasion).await;
            interval = self.folder.interval(start_time.elapsed());

            // A snapshot that only waits for a file to become quiet is tried again once it can be.
            if matches!(attempt, Ok(Attempt::Postponed))
                && !self.pace.lock().is_recovering(start_time)
            {
                let quiet_time = self.pace.lock().quiet_time();
                interval = quiet_time + quiet_time / 10;
            }

            // From here on, changes count as real work: see `snapshot_context`.
            if follows_start {
                *self.active_at.lock() = Some(Instant::now());
            }
        }
    }
}
