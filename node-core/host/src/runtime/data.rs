//! Data folder of an instance: ready before the program starts, snapshotted while the program runs, and
//! once more at its end.

pub(crate) mod folders;
mod operations;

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
        AgentSpec, AgentState, DataFolder, DataOutcome, DataStart, ExitReason, LogStream,
        SnapshotCause,
    },
};
use parking_lot::Mutex;
use rustix::process::{Pid, Signal, kill_process_group};
use tokio::{
    sync::{Notify, mpsc},
    time,
};

use self::folders::{DataFolders, Occasion};
use super::{
    container::InstanceContainer,
    handoff::HandOffState,
    host_state::HostInner,
    instance::{Instance, TerminateOrder, ended_by},
    program::tree::{self, StoppedProcesses},
    programs::ProgramParts,
};
use crate::{event::HostEvent, log::InstanceLog, node_api::FetchError};

/// Data folder of an instance.
#[derive(Debug)]
pub(crate) struct InstanceFolder {
    folder: DataFolder,
    stop_grace: Duration,
    /// Notified once the folder is open.
    opened: Notify,
    /// Program that uses the folder; `None` before its start and after its end.
    user: Mutex<Option<FolderUser>>,
    /// `true` once the program has ended. Locked during a snapshot, so that the snapshots are in order.
    has_ended: tokio::sync::Mutex<bool>,
    /// `true` if the program ends because the agent moves to a different node.
    is_moving: AtomicBool,
    /// `true` once a client has reached the program through its node.
    has_served: AtomicBool,
    log: OnceLock<InstanceLog>,
}

/// Program or container that uses a data folder.
#[derive(Clone, Debug)]
pub(crate) enum FolderUser {
    /// Process group of a program.
    Program(Pid),
    Container(InstanceContainer),
}

impl InstanceFolder {
    /// Creates the state of an instance's folder; `None` if the specification has none.
    pub(crate) fn new(spec: &AgentSpec) -> Option<Self> {
        Some(Self {
            folder: spec.data.clone()?,
            stop_grace: spec.stop_grace(),
            opened: Notify::new(),
            user: Mutex::default(),
            has_ended: tokio::sync::Mutex::default(),
            is_moving: AtomicBool::new(false),
            has_served: AtomicBool::new(false),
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
    }

    /// Runs a program once its folder is ready, and takes a last snapshot at its end.
    pub(crate) async fn live(
        &self,
        host: &HostInner,
        part: ProgramParts<'_>,
        orders: &mut mpsc::Receiver<TerminateOrder>,
        started: impl FnMut() + Send,
    ) -> (ExitReason, bool) {
        let name = &part.instance.name;
        self.log.get_or_init(|| part.log.clone());
        let start = tokio::select! {
            start = receive(host, part.instance) => start,
            order = orders.recv() => return (ended_by(order), false),
        };
        let opened = match start {
            Ok(start) => self.open(host, name, start).await,
            Err(error) => Err(error),
        };
        match opened {
            Ok(outcome) => host.report_data(name, outcome).await,
            Err(error) => {
                host.report_data(name, DataOutcome::Done).await;
                let is_local = !matches!(error, FetchError::Unavailable(_));
                let error = format!("its data folder cannot be restored: {error}");
                let reason = if is_local {
                    ExitReason::CannotRun { error }
                } else {
                    ExitReason::NotStarted { error }
                };
                return (reason, false);
            }
        }
        self.opened.notify_one();
        let ended = Box::pin(host.programs.live(part, orders, started)).await;
        // The folder of a node that stops at once stays open, and is snapshotted at the next start.
        if !host.is_closed() {
            self.close(host, part.instance, &ended.0).await;
        }
        ended
    }

    /// Makes the folder ready. Parts of the snapshot that the disk has damaged are fetched again, once.
    async fn open(
        &self,
        host: &HostInner,
        name: &Name,
        start: DataStart,
    ) -> Result<DataOutcome, FetchError> {
        let open = || {
            let name = name.clone();
            let start = start.clone();
            let exclude = self.folder.exclude.clone();
            host.on_disk(move |folders| folders.open(&name, &start, &exclude))
        };
        let mut opened = open().await;
        if let (Err(error), Some(snapshot)) = (&opened, &start.snapshot)
            && error.kind() == io::ErrorKind::InvalidData
        {
            host.store_snapshot(name, snapshot, &start.sources).await?;
            opened = open().await;
        }
        opened.map_err(|error| FetchError::Store(error.to_string()))
    }

    async fn close(&self, host: &HostInner, instance: &Instance, reason: &ExitReason) {
        let mut has_ended = self.has_ended.lock().await;
        *has_ended = true;
        let is_killed = matches!(reason, ExitReason::StopTimeout { .. });
        let cause = if is_killed { SnapshotCause::Killed } else { SnapshotCause::Stopped };
        let name = instance.name.clone();
        let occasion = self.occasion(cause, None);
        let closed = host.on_disk(move |folders| folders.close(&name, occasion)).await;
        self.report(host, &instance.name, &closed).await;
        if self.is_moving.load(Ordering::Acquire) {
            let name = instance.name.clone();
            let epoch = instance.epoch;
            let successor = host.programs.folders.catalog(&name).successor_start();
            let result = closed
                .and_then(|()| successor.ok_or_else(|| io::Error::other("the folder is gone")))
                .map(|start| AgentState::from(&start))
                .map_err(|error| format!("its last snapshot failed: {error}"));
            host.emit(HostEvent::Suspended { name, epoch, result }).await;
        }
    }

    /// Snapshots the folder of the running program, and reports the result.
    async fn check(&self, host: &HostInner, name: &Name) {
        let has_ended = self.has_ended.lock().await;
        if *has_ended {
            return;
        }
        match self.snapshot(host, name).await {
            Ok(false) => {}
            // The last snapshot follows.
            Err(_) if self.user().is_none() => {}
            checked => {
                if checked.is_err() {
                    let name = name.clone();
                    let mark = move |folders: &DataFolders| {
                        folders.mark_behind(&name);
                        Ok(())
                    };
                    let _runtime_gone = host.on_disk(mark).await;
                }
                self.report(host, name, &checked.map(drop)).await;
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

    /// Stores all changed files while the program runs, and the rest while it is paused: the
    /// snapshot is that of one instant, as after a power failure. Returns `false` if the folder has
    /// changed while no program can be paused.
    async fn snapshot(&self, host: &HostInner, name: &Name) -> io::Result<bool> {
        let agent = name.clone();
        let _guard = host.programs.folders.guard();
        let scanned = host.on_disk(move |folders| folders.scan(&agent)).await?;
        let mut files = scanned;
        let mut pause = (host.programs.folders.now(), Duration::ZERO);
        if !host.programs.folders.catalog(name).is_unchanged(&files) {
            let taken = host.programs.folders.now();
            let begun = Instant::now();
            let Some(others) = self.pause().await? else { return Ok(false) };
            let agent = name.clone();
            let frozen = host.on_disk(move |folders| folders.freeze(&agent)).await;
            drop(others);
            self.resume().await;
            pause = (taken, begun.elapsed());
            let agent = name.clone();
            let frozen = frozen?;
            files = host.on_disk(move |folders| folders.store_frozen(&agent, frozen)).await?;
        }
        let name = name.clone();
        let occasion = self.occasion(SnapshotCause::Running, Some(pause));
        host.on_disk(move |folders| folders.record(&name, files, occasion)).await.map(|()| true)
    }

    fn occasion(&self, cause: SnapshotCause, pause: Option<(Wall, Duration)>) -> Occasion {
        Occasion { cause, pause, has_served: self.has_served.load(Ordering::Acquire) }
    }

    /// Pauses the program. Returns its processes outside of its group; `None` if no program runs.
    async fn pause(&self) -> io::Result<Option<StoppedProcesses>> {
        match self.user() {
            Some(FolderUser::Container(container)) => {
                container.pause().await.map_err(io::Error::other)?;
                Ok(Some(StoppedProcesses::default()))
            }
            Some(FolderUser::Program(group)) => {
                self.signal(Signal::STOP);
                let others = tree::stop_others(group).await;
                if others.is_err() {
                    self.signal(Signal::CONT);
                }
                others.map(Some).map_err(io::Error::other)
            }
            None => Ok(None),
        }
    }

    async fn resume(&self) {
        match self.user() {
            Some(FolderUser::Container(container)) => container.resume().await,
            Some(FolderUser::Program(_)) | None => self.signal(Signal::CONT),
        }
    }

    /// Sends a signal to the program, if it has not ended: its id may belong to others by then.
    fn signal(&self, signal: Signal) {
        if let Some(FolderUser::Program(group)) = &*self.user.lock() {
            let _gone_already = kill_process_group(*group, signal);
        }
    }

    fn user(&self) -> Option<FolderUser> {
        self.user.lock().clone()
    }
}

impl Instance {
    /// Sets the program that uses the data folder, if there is one; `None` before the id of an ended
    /// program is free again.
    pub(crate) fn set_folder_user(&self, user: Option<FolderUser>) {
        if let Some(folder) = &self.folder {
            *folder.user.lock() = user;
        }
    }
}

/// Waits for the data with which an instance begins, and stores its files.
async fn receive(host: &HostInner, instance: &Instance) -> Result<DataStart, FetchError> {
    let name = &instance.name;
    let epoch = instance.epoch;
    let no_state = || FetchError::Unavailable("the node has stated no data".to_owned());
    let handoff = instance.handoff.as_ref().ok_or_else(no_state)?;
    // A moving agent runs on its node until most of its files are here.
    tokio::select! {
        biased;
        _state = handoff.given_state() => {}
        fetched = prefetch(host, name) => fetched?,
    }
    host.emit(HostEvent::Warm { name: name.clone(), epoch }).await;
    let state = handoff.given_state().await;
    let start = state.as_ref().and_then(DataStart::of).ok_or_else(no_state)?;
    if let Some(snapshot) = &start.snapshot
        && !host.programs.folders.has_folder_for(name, &start)
    {
        host.store_snapshot(name, snapshot, &start.sources).await?;
    }
    Ok(start)
}

/// Stores and stages the newest snapshot. A node without room fails here, before the program stops on
/// its present node.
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
    // A program that takes minutes to start may change its files meanwhile.
    let take_snapshots = async {
        let mut cost = Duration::ZERO;
        loop {
            let _elapsed = time::timeout(folder.folder.interval(cost), started.notified()).await;
            let begun = Instant::now();
            folder.check(host, name).await;
            cost = begun.elapsed();
        }
    };
    tokio::join!(report_start, take_snapshots);
}
