//! The primary's side: takes the commits of an instance, and pushes them to the standby.

use std::{io, sync::Arc, time::Duration};

use covey_blobs::{Delta, TreePin};
use covey_os::task::spawn_blocking;
use covey_types::{
    DurationExt as _, Name, NodeId,
    agent::{DataOutcome, DataSnapshot, Primary, SnapshotId, Version},
};
use futures::future::BoxFuture;
use tokio::{
    io::AsyncReadExt as _,
    time::{Instant, sleep, timeout},
};

use super::{
    barrier::{Barrier, Phase},
    message::{self, Push, Reply},
    rounds::{self, Replication},
};
use crate::{
    node_api::CommitTunnel,
    runtime::{
        agent::RunningAgent, folders::DataFolders, host_state::HostInner, instance::Instance,
        state::CommitScope,
    },
};

/// Longest silence of a standby during a round: five of its reports of progress.
const PROGRESS_TIMEOUT: Duration = Duration::from_secs(5);
/// Time after the end of an instance in which its last responses can still pass.
const LINGER: Duration = Duration::from_secs(10);
/// Time in which a node steps down for a failed disk, if it does so at all.
const STEP_DOWN_TIMEOUT: Duration = Duration::from_secs(45);
/// Pause between the attempts at a commit on a suspect disk.
const DISK_RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Time from which people are told that responses wait for a transfer.
const NOTABLE_DELAY: Duration = Duration::from_secs(3);

struct PrimarySteps {
    host: Arc<HostInner>,
    agent: Arc<RunningAgent>,
    barrier: Barrier,
    standby: Option<NodeId>,
    /// Tunnel to the standby, between two pushes. A failed or cancelled push closes it.
    tunnel: Option<Box<dyn CommitTunnel>>,
    /// Last tree that the standby has stored, from which the next delta is computed.
    base: Option<Arc<TreePin>>,
    /// Last snapshot that the standby has acknowledged under the current policy.
    acknowledged: Option<SnapshotId>,
    /// `true` if the node may believe that responses wait for a transfer.
    is_delayed: bool,
}

/// Commit that is durable on this node.
struct LocalCommit {
    primary: Primary,
    snapshot: DataSnapshot,
    /// Keeps the files for the standby, whose fetch may outlast the snapshot.
    pin: Arc<TreePin>,
    /// Objects that the standby lacks; empty if it has to fetch them.
    objects: Delta,
}

/// Serves the barrier of an instance, until shortly after the instance has ended.
pub(crate) async fn run(host: Arc<HostInner>, agent: Arc<RunningAgent>, barrier: Barrier) {
    let serve_gate = async {
        let Some(state) = &agent.instance.state else { return };
        let is_primary = || host.is_primary(&agent.instance.name);
        let secure = || async { is_primary() && barrier.pass(is_primary).await.is_ok() };

        tokio::select! {
            biased;
            () = state.gate.serve(secure) => {}
            () = barrier.until(|now| now.phase == Phase::Closed) => {}
        }
        state.gate.close();
    };

    tokio::join!(serve_gate, serve_barrier(&host, &agent, &barrier));
}

async fn serve_barrier(host: &Arc<HostInner>, agent: &Arc<RunningAgent>, barrier: &Barrier) {
    // A program that is ready, or that has responded, has an open folder.
    if let Some(handoff) = &agent.instance.handoff {
        tokio::select! {
            () = handoff.ready() => {}
            () = barrier.until(|now| now.requested > 0 || now.phase != Phase::Running) => {}
        }
    }
    if barrier.read(|now| now.phase) != Phase::Running {
        return barrier.enter(Phase::Closed);
    }

    let close = async {
        barrier.until(|now| now.phase != Phase::Running).await;
        if !host.is_closed() {
            let _ = timeout(LINGER, barrier.until(|now| now.phase == Phase::Closed)).await;
        }
        barrier.enter(Phase::Closed);
    };
    let mut steps = PrimarySteps {
        host: Arc::clone(host),
        agent: Arc::clone(agent),
        barrier: barrier.clone(),
        standby: None,
        tunnel: None,
        base: None,
        acknowledged: None,
        // An earlier instance may have ended during a transfer.
        is_delayed: true,
    };

    tokio::join!(
        rounds::follow_policy(barrier, &mut steps),
        rounds::flush_on_demand(barrier, || flush(host, &agent.instance)),
        close
    );
}

/// Makes the live folder or the state durable, from which this node continues after a power failure.
async fn flush(host: &HostInner, instance: &Instance) -> io::Result<()> {
    if instance.state.is_some() {
        return host.commit_state(instance, CommitScope::Awaited).await;
    }

    let name = &instance.name;
    let start = Instant::now();
    let agent = name.clone();
    host.on_disk(move |folders| folders.flush(&agent)).await?;

    let flush_us = start.elapsed().saturating_micros();
    tracing::debug!(agent = %name, flush_us, "commit flushed");
    Ok(())
}

impl Replication for PrimarySteps {
    type Commit = LocalCommit;

    fn record(&mut self) -> BoxFuture<'_, io::Result<LocalCommit>> {
        Box::pin(async move {
            // A stall would end the standby's lease, which it needs in order to take over from a
            // failed disk. So a commit that fails here waits for the verdict about the disks.
            let start = Instant::now();
            loop {
                let result = record(&self.host, &self.agent, self.base.clone()).await;
                let is_running = self.barrier.read(|now| now.phase) == Phase::Running;
                if result.is_ok() || !is_running || start.elapsed() > STEP_DOWN_TIMEOUT {
                    return result;
                }

                self.host.check_disks().await;
                if !self.host.disks.suspects_disk_of(&self.agent.instance.name) {
                    return result;
                }
                sleep(DISK_RETRY_PAUSE).await;
            }
        })
    }

    fn push(&mut self, standby: NodeId, commit: LocalCommit) -> BoxFuture<'_, io::Result<Version>> {
        Box::pin(async move {
            let version = commit.snapshot.version.clone();
            let id = Some(commit.snapshot.id());
            if self.acknowledged != id {
                self.send(standby, commit).await?;
                self.acknowledged = id;
            }
            Ok(version)
        })
    }

    fn begin(&mut self, standby: Option<NodeId>) {
        self.acknowledged = None;
        if self.standby != standby {
            self.standby = standby;
            self.tunnel = None;
            self.set_base(None);
        }
    }

    fn report(&mut self, outcome: DataOutcome) -> BoxFuture<'_, ()> {
        Box::pin(self.host.report_data(&self.agent.instance.name, outcome))
    }
}

impl PrimarySteps {
    async fn send(&mut self, standby: NodeId, commit: LocalCommit) -> io::Result<()> {
        let LocalCommit { primary, snapshot, pin, objects } = commit;
        let name = self.agent.instance.name.clone();
        let delta_bytes = objects.size();

        let start = Instant::now();
        let mut tunnel = match self.tunnel.take() {
            Some(tunnel) => tunnel,
            None => {
                let node = &self.host.programs.agent_api;
                in_time(node.open_commit_tunnel(name.clone(), standby)).await?
            }
        };
        let push = Push { primary, snapshot, objects };
        let mut exchange = Box::pin(exchange(&mut tunnel, &push));
        if let Ok(result) = timeout(NOTABLE_DELAY, &mut exchange).await {
            result?;
        } else {
            self.is_delayed = true;
            self.host.report_data(&name, DataOutcome::CommitDelayed(true)).await;
            (&mut exchange).await?;
        }
        drop(exchange);

        if std::mem::take(&mut self.is_delayed) {
            self.host.report_data(&name, DataOutcome::CommitDelayed(false)).await;
        }
        self.tunnel = Some(tunnel);
        self.set_base(Some(pin));

        let standby_us = start.elapsed().saturating_micros();
        tracing::debug!(agent = %name, delta_bytes, standby_us, "commit pushed");
        Ok(())
    }

    fn set_base(&mut self, base: Option<Arc<TreePin>>) {
        if let Some(former) = std::mem::replace(&mut self.base, base) {
            spawn_blocking(move || drop(former));
        }
    }
}

/// Takes a commit of the running program, or else returns its last snapshot.
async fn record(
    host: &HostInner,
    agent: &RunningAgent,
    base: Option<Arc<TreePin>>,
) -> io::Result<LocalCommit> {
    let name = &agent.instance.name;
    if let Some(state) = &agent.instance.state {
        // All steps share one blocking task, because waking a thread takes as long as most of them.
        let _turn = state.commit_turn.lock().await;
        let (own_name, state) = (name.clone(), Arc::clone(state));
        let recording = host.on_disk(move |folders| {
            let is_new = state.commit(folders, &own_name, CommitScope::Awaited)?;
            Ok((is_new, prepare(folders, &own_name, base.as_deref())))
        });

        let (is_new, commit) = recording.await?;
        if is_new {
            host.report_data(name, DataOutcome::Committed).await;
        }
        return commit;
    }

    let folder = agent.folder.as_ref().ok_or_else(no_snapshot)?;

    let start = Instant::now();
    let capture = folder.capture_instant(host, &agent.instance).await?;
    let capture_us = start.elapsed().saturating_micros();
    let pause = capture.as_ref().and_then(|capture| capture.context.pause);
    let pause_us = pause.map_or(0, |(_, length)| length.saturating_micros());

    let start = Instant::now();
    let own_name = name.clone();
    let recording = host.on_disk(move |folders| {
        // `capture` keeps other snapshots from superseding this one before it is pinned.
        if let Some(capture) = &capture {
            folders.record_commit(&own_name, capture.files, capture.context)?;
        } else if folders.catalog(&own_name).successor_start().is_none() {
            return Err(no_snapshot());
        }
        prepare(folders, &own_name, base.as_deref())
    });
    let commit = recording.await?;
    let journal_us = start.elapsed().saturating_micros();

    host.report_data(name, DataOutcome::Committed).await;
    tracing::debug!(agent = %name, capture_us, pause_us, journal_us, "commit recorded");
    Ok(commit)
}

/// Pins the latest snapshot of the folder, and collects what it adds to `base`.
fn prepare(folders: &DataFolders, name: &Name, base: Option<&TreePin>) -> io::Result<LocalCommit> {
    let catalog = folders.catalog(name);
    let folder = catalog.folder.as_ref().ok_or_else(no_snapshot)?;
    let snapshot = catalog.folder_snapshot().ok_or_else(no_snapshot)?.clone();

    let pin = folders
        .content()
        .pin(snapshot.files.content)
        .map_err(io::Error::other)?;

    let delta = base.map_or(Ok(None), |base| folders.content().delta(base, &pin));
    let objects = delta.map_err(io::Error::other)?.unwrap_or_default();
    Ok(LocalCommit { primary: folder.primary.clone(), snapshot, pin: Arc::new(pin), objects })
}

fn no_snapshot() -> io::Error {
    io::Error::other("the agent's last changes are in no snapshot")
}

/// Sends a commit, and waits for its acknowledgement for as long as the standby makes progress.
async fn exchange(tunnel: &mut Box<dyn CommitTunnel>, push: &Push) -> io::Result<()> {
    let (mut reader, mut writer) = tokio::io::split(tunnel);

    let acknowledgement = async {
        loop {
            let length = in_time(reader.read_u32()).await?;
            let reply: Reply = in_time(message::read_body(&mut reader, length, || ())).await?;
            match reply {
                Reply::Working => {}
                Reply::Stored => return Ok(()),
                Reply::Refused(reason) => return Err(io::Error::other(reason)),
            }
        }
    };
    let sending = async {
        message::write(&mut writer, push)
            .await
            .map_err(|error| broken(&error))
    };

    tokio::try_join!(sending, acknowledgement).map(drop)
}

/// Waits for an operation on the tunnel, and describes its failure for people.
async fn in_time<T>(operation: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    match timeout(PROGRESS_TIMEOUT, operation).await {
        Ok(result) => result.map_err(|error| broken(&error)),
        Err(_) => Err(io::Error::new(io::ErrorKind::TimedOut, "the standby does not respond")),
    }
}

fn broken(error: &io::Error) -> io::Error {
    io::Error::other(format!("the connection to the standby fails: {error}"))
}
