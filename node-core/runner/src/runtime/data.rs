//! Data folder of an instance. The folder is prepared before the program starts, snapshotted while
//! the program runs, and snapshotted once more at its end.

mod attachment;
mod operations;
mod originals;
mod pause;

use std::{
    io,
    sync::{
        OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use covey_types::{
    Name, Wall,
    agent::{
        AgentSpec, AgentState, DataFolder, DataOutcome, DataStart, ExitReason, LogStream, Project,
        Runtime, SnapshotCause,
    },
};
use tokio::{
    sync::{Mutex, Notify, mpsc},
    time,
};

use super::{
    folders::{DataFolders, SnapshotContext},
    handoff::HandOffState,
    host_state::HostInner,
    instance::Instance,
    lifecycle::{TerminateOrder, ended_by},
    process::tree,
    resources::RunContext,
};
use crate::{event::HostEvent, log::InstanceLog, node_api::FetchError};

/// Data folder of an instance.
#[derive(Debug)]
pub(crate) struct InstanceFolder {
    folder: DataFolder,
    /// Project whose containers use the folder; `None` for a program.
    project: Option<Box<Project>>,
    stop_grace: Duration,
    /// Notified once the folder is open.
    opened: Notify,
    /// `true` once the program has ended. Locked during a snapshot, so that the snapshots are in order.
    has_ended: Mutex<bool>,
    /// `true` if the program ends because the agent moves to a different node.
    is_moving: AtomicBool,
    /// `true` once a client has reached the program through its node. Always `true` for a stack,
    /// whose clients bypass the node: by published ports, or from other containers.
    has_served: AtomicBool,
    /// Time of the latest client, or of the snapshot that followed the start; `None` before that
    /// snapshot.
    active_at: parking_lot::Mutex<Option<Instant>>,
    log: OnceLock<InstanceLog>,
}

impl InstanceFolder {
    /// Creates the state of an instance's folder; `None` if the specification has none.
    pub(crate) fn new(spec: &AgentSpec) -> Option<Self> {
        let project =
            if let Runtime::Project(project) = &spec.runtime { Some(project) } else { None };
        let is_stack = project.is_some_and(|project| !project.standalone);
        Some(Self {
            folder: spec.data.clone()?,
            project: project.map(|project| Box::new(Project::clone(project))),
            stop_grace: spec.stop_grace(),
            opened: Notify::new(),
            has_ended: Mutex::default(),
            is_moving: AtomicBool::new(false),
            has_served: AtomicBool::new(is_stack),
            active_at: parking_lot::Mutex::default(),
            log: OnceLock::new(),
        })
    }

    /// Ends the program for a move to a different node; its last snapshot is the state that moves.
    pub(crate) fn hand_over(&self, instance: &Instance) {
        self.is_moving.store(true, Ordering::Release);
        instance.stop(self.stop_grace);
    }

    /// Records that a client has reached the program.
    pub(crate) fn mark_served(&self) {
        self.has_served.store(true, Ordering::Release);
        if let Some(active_at) = self.active_at.lock().as_mut() {
            *active_at = Instant::now();
        }
    }

    /// Makes the folder ready for the program. The error is the exit reason of the instance.
    pub(crate) async fn prepare(
        &self,
        host: &HostInner,
        context: RunContext<'_>,
        orders: &mut mpsc::Receiver<TerminateOrder>,
    ) -> Result<(), ExitReason> {
        let name = &context.instance.name;
        self.log.get_or_init(|| context.log.clone());
        let start = tokio::select! {
            start = receive_data(host, context.instance) => start,
            order = orders.recv() => return Err(ended_by(order)),
        };
        let open_result = match start {
            Ok(start) => self.open(host, name, start).await,
            Err(error) => Err(error),
        };
        match open_result {
            Ok(outcome) => host.report_data(name, outcome).await,
            Err(error) => {
                host.report_data(name, DataOutcome::Done).await;
                let is_local = !matches!(error, FetchError::Unavailable(_));
                let error = format!("its data is not ready: {error}");
                let reason = if is_local {
                    ExitReason::CannotRun { error }
                } else {
                    ExitReason::NotStarted { error }
                };
                return Err(reason);
            }
        }
        if !tree::CAN_PAUSE {
            let text = "this system takes snapshots of its data folder only after it has ended";
            context.log.write(LogStream::Host, text.to_owned());
        }
        self.opened.notify_one();
        Ok(())
    }

    /// Opens the folder. If parts of the snapshot turn out to be damaged, fetches them again and
    /// retries once.
    async fn open(
        &self,
        host: &HostInner,
        name: &Name,
        start: DataStart,
    ) -> Result<DataOutcome, FetchError> {
        let start = self.undo_trial(host, name, start).await?;
        let open = || {
            let name = name.clone();
            let start = start.clone();
            let exclude = self.folder.exclude.clone();
            let project = self.project.clone();
            let leftovers = host.programs.leftovers.clone();
            host.on_disk(move |folders| {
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
            host.store_snapshot(name, snapshot, &start.sources).await?;
            result = open().await;
        }
        result.map_err(|error| FetchError::Store(error.to_string()))
    }

    /// Returns the start from the files before a failed trial, if `start` asks for that.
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
                        then are kept as a conflict";
            log.write(LogStream::Host, text.to_owned());
        }
        Ok(start)
    }

    /// Takes the last snapshot. If the agent is moving, reports that snapshot as the state for the
    /// next instance.
    pub(crate) async fn close(&self, host: &HostInner, instance: &Instance, reason: &ExitReason) {
        let mut has_ended = self.has_ended.lock().await;
        *has_ended = true;
        let is_killed = matches!(reason, ExitReason::StopTimeout { .. });
        let cause = if is_killed { SnapshotCause::Killed } else { SnapshotCause::Stopped };
        let name = instance.name.clone();
        let snapshot_context = self.snapshot_context(cause, None);
        let close_result =
            host.on_disk(move |folders| folders.close(&name, snapshot_context)).await;
        self.report(host, &instance.name, &close_result).await;
        if self.is_moving.load(Ordering::Acquire) {
            let name = instance.name.clone();
            let epoch = instance.epoch;
            let successor = host.programs.folders.catalog(&name).successor_start();
            let result = close_result
                .and_then(|()| successor.ok_or_else(|| io::Error::other("the folder is gone")))
                .map(|start| AgentState::from(&start))
                .map_err(|error| format!("its last snapshot failed: {error}"));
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
        let name = &instance.name;
        let has_ended = self.has_ended.lock().await;
        if *has_ended {
            return Ok(());
        }
        match self.snapshot(host, instance).await {
            Ok(false) => Err(io::Error::other("the program is starting or ending")),
            // The program has ended meanwhile, and `close` takes the last snapshot.
            Err(error) if instance.workload().is_none() => Err(error),
            result => {
                if result.is_err() {
                    let name = name.clone();
                    let mark = move |folders: &DataFolders| {
                        folders.mark_behind(&name);
                        Ok(())
                    };
                    let _runtime_gone = host.on_disk(mark).await;
                }
                let result = result.map(drop);
                self.report(host, name, &result).await;
                result
            }
        }
    }

    async fn report(&self, host: &HostInner, name: &Name, result: &io::Result<()>) {
        let Err(error) = result else { return host.report_data(name, DataOutcome::Verified).await };
        if let Some(log) = self.log.get() {
            log.write(LogStream::Host, format!("no snapshot of its data folder: {error}"));
        }
        host.report_data(name, DataOutcome::SnapshotFailed(error.to_string())).await;
    }

    /// Snapshots the folder of the running program. Returns `false` if the folder has changed, but
    /// there is no program to pause.
    ///
    /// A first pass stores the changed files while the program runs, and a second pass stores the
    /// rest while it is paused. The snapshot thus shows one instant, like the disk after a power
    /// failure.
    async fn snapshot(&self, host: &HostInner, instance: &Instance) -> io::Result<bool> {
        let name = &instance.name;
        let agent = name.clone();
        let _guard = host.programs.folders.guard();
        let scanned_files = host.on_disk(move |folders| folders.scan(&agent)).await?;
        let mut files = scanned_files;
        let mut pause = (host.programs.folders.now(), Duration::ZERO);
        if !host.programs.folders.catalog(name).is_unchanged(&files) {
            let Some(workload) = instance.workload() else { return Ok(false) };
            (files, pause) = pause::read_instant(host, instance, &workload, files).await?;
        }
        let name = name.clone();
        let snapshot_context = self.snapshot_context(SnapshotCause::Running, Some(pause));
        host.on_disk(move |folders| folders.record(&name, files, snapshot_context))
            .await
            .map(|()| true)
    }

    fn snapshot_context(
        &self,
        cause: SnapshotCause,
        pause: Option<(Wall, Duration)>,
    ) -> SnapshotContext {
        let active_at = *self.active_at.lock();
        let is_incidental = if cause == SnapshotCause::Running {
            active_at.is_none()
        } else {
            active_at.is_some_and(|time| time.elapsed() > self.folder.max_loss())
        };
        let has_served = self.has_served.load(Ordering::Acquire);
        SnapshotContext { cause, pause, has_served, is_incidental }
    }
}

/// Waits until the node states the snapshot with which the instance starts, and fetches the files
/// of that snapshot.
async fn receive_data(host: &HostInner, instance: &Instance) -> Result<DataStart, FetchError> {
    let name = &instance.name;
    let epoch = instance.epoch;
    let no_state =
        || FetchError::Unavailable("the computer provided no data for the start".to_owned());
    let handoff = instance.handoff.as_ref().ok_or_else(no_state)?;
    // Prefetches the newest snapshot first. A moving agent keeps running on its old node until
    // `Warm` is emitted, so this shortens its downtime.
    tokio::select! {
        biased;
        _state = handoff.wait_for_state() => {}
        result = prefetch(host, name) => result?,
    }
    originals::check_return(host, name, handoff).await?;
    host.emit(HostEvent::Warm { name: name.clone(), epoch }).await;
    let state = handoff.wait_for_state().await;
    let start = state.as_ref().and_then(DataStart::from_state).ok_or_else(no_state)?;
    if let Some(snapshot) = &start.snapshot
        && !host.programs.folders.has_folder_for(name, &start)
    {
        host.store_snapshot(name, snapshot, &start.sources).await?;
    }
    Ok(start)
}

/// Fetches and stages the newest snapshot. If this node lacks the space, the move fails here,
/// before the program stops on its old node.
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

/// Reports the start of an instance, and snapshots its folder until the instance ends.
pub(crate) async fn follow_folder(
    host: &HostInner,
    instance: &Instance,
    folder: &InstanceFolder,
    handoff: &HandOffState,
) {
    let name = &instance.name;
    let started = Notify::new();
    folder.opened.notified().await;
    let report_start = async {
        handoff.ready().await;
        if handoff.open() {
            host.emit(HostEvent::Started { name: name.clone(), epoch: instance.epoch }).await;
            started.notify_one();
        }
    };
    // Snapshots begin before the program has started, because a start may take minutes and change
    // files.
    let take_snapshots = async {
        if !tree::CAN_PAUSE {
            return std::future::pending::<()>().await;
        }
        let mut cost = Duration::ZERO;
        loop {
            let interval = folder.folder.interval(cost);
            let follows_start = time::timeout(interval, started.notified()).await.is_ok();
            let start_time = Instant::now();
            let _reported = folder.snapshot_and_report(host, instance).await;
            cost = start_time.elapsed();
            if follows_start {
                *folder.active_at.lock() = Some(Instant::now());
            }
        }
    };
    tokio::join!(
        report_start,
        take_snapshots,
        originals::expect_writes(host, name, &folder.folder)
    );
}
