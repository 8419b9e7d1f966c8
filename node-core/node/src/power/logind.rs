//! Sleep and shutdown, as logind announces them (systemd, *Inhibitor Locks*).
//!
//! The node holds a *delay lock*. After announcing a sleep or a shutdown, logind waits until that
//! lock is released, by default for at most five seconds. The node uses this time to hand its
//! agents over to other nodes.

use std::{future::pending, time::Duration};

use covey_os::timer::Ticker;
use futures::StreamExt as _;
use zbus::{Connection, OwnedFd, Proxy, proxy::SignalStream};

use super::transition;
use crate::{
    base::{Base, requests::DriverRequest},
    power::Workload,
};

/// Delay that logind grants unless `InhibitDelayMaxSec` is set.
const DEFAULT_DELAY: Duration = Duration::from_secs(5);
/// Timeout of a hand-over, even if logind would wait longer. A laptop whose lid was closed may be
/// about to go into a bag, and must not keep running there.
const MAX_DELAY: Duration = Duration::from_secs(30);
/// Time that is kept back from logind's delay, to send the last messages after the hand-over.
const DELAY_RESERVE: Duration = Duration::from_millis(500);
/// Interval between two checks for running jobs; a computer is idle for minutes before it sleeps.
const JOB_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Connection to logind.
struct Logind {
    manager: Proxy<'static>,
    base: Base,
    workload: Workload,
}

/// Follows logind until the task is aborted, which releases all locks.
///
/// Without logind, a node notices a sleep only after it has resumed, and a shutdown by the
/// termination signal.
pub(super) async fn follow(base: Base, workload: Workload) {
    let run = async {
        let bus = Connection::system().await?;
        let name = "org.freedesktop.login1";
        let path = "/org/freedesktop/login1";
        let manager = Proxy::new(&bus, name, path, "org.freedesktop.login1.Manager").await?;
        let logind = Logind { manager, base, workload };

        tokio::select! {
            result = logind.follow_sleep() => result,
            result = logind.follow_shutdown() => result,
            result = logind.follow_workload() => result,
        }
    };

    if let Err(error) = Box::pin(run).await {
        tracing::info!(%error, "sleep and shutdown are not announced");
    }
}

impl Logind {
    /// Hands the agents over before each sleep, and reports the sleep and the resume to the node.
    async fn follow_sleep(&self) -> zbus::Result<()> {
        let mut signals = self.manager.receive_signal("PrepareForSleep").await?;

        loop {
            let lock = self.inhibit("sleep", "delay", "Hands agents over").await;
            wait_for(&mut signals, Stage::Begins).await?;

            // Dropping the lock lets the computer sleep. If the sleep ends or is cancelled before
            // that, the rest of the hand-over is abandoned.
            let prepare = async {
                transition::suspend(&self.base, self.hand_over_limit().await).await;
                drop(lock);
                pending::<()>().await;
            };
            tokio::select! {
                result = wait_for(&mut signals, Stage::Ends) => result?,
                () = prepare => {}
            }

            transition::resume(&self.base).await;
        }
    }

    /// Stops the node as soon as the shutdown begins, because the network may be down by the time
    /// the termination signal arrives.
    async fn follow_shutdown(&self) -> zbus::Result<()> {
        let mut signals = self.manager.receive_signal("PrepareForShutdown").await?;
        let _lock = self.inhibit("shutdown", "delay", "Hands agents over").await;
        wait_for(&mut signals, Stage::Begins).await?;

        transition::hand_over(&self.base, self.hand_over_limit().await).await;
        let stop = DriverRequest::Stop { reason: "the computer shuts down".to_owned() };
        self.base.requests.send(stop).await;

        // Keep the lock until the stopping node aborts this task.
        pending().await
    }

    /// Prevents the idle sleep of the computer while it runs a job or a backup.
    async fn follow_workload(&self) -> zbus::Result<()> {
        let mut checks = Ticker::new(JOB_CHECK_INTERVAL);

        // `None`: no job runs. `Some(Some(_))`: we hold the lock. `Some(None)`: logind has refused
        // the lock, and we do not ask again until the running jobs have ended.
        let mut lock: Option<Option<OwnedFd>> = None;
        loop {
            checks.tick().await;
            if !self.workload.is_any_running() {
                lock = None;
            } else if lock.is_none() {
                lock = Some(self.inhibit("idle", "block", "Runs a job or a backup").await);
            }
        }
    }

    /// Returns the time for a hand-over, within the delay that logind grants.
    async fn hand_over_limit(&self) -> Duration {
        let delay_us = self.manager.get_property::<u64>("InhibitDelayMaxUSec").await;
        let delay = delay_us.map_or(DEFAULT_DELAY, Duration::from_micros);
        delay.min(MAX_DELAY).saturating_sub(DELAY_RESERVE)
    }

    /// Takes a lock, which lasts until it is dropped; `None` if logind is missing or refuses.
    async fn inhibit(&self, what: &str, mode: &str, reason: &str) -> Option<OwnedFd> {
        let lock = self.manager.call("Inhibit", &(what, "Covey", reason, mode)).await;
        lock.inspect_err(|error| tracing::info!(%error, what, "logind grants no lock"))
            .ok()
    }
}

/// Stage that a `PrepareForSleep` or `PrepareForShutdown` signal announces.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Begins,
    /// The computer has resumed, or the sleep was cancelled.
    Ends,
}

/// Skips signals until one announces `stage`.
async fn wait_for(signals: &mut SignalStream<'_>, stage: Stage) -> zbus::Result<()> {
    while let Some(signal) = signals.next().await {
        let is_beginning = signal.body().deserialize::<bool>()?;
        let announced = if is_beginning { Stage::Begins } else { Stage::Ends };
        if announced == stage {
            return Ok(());
        }
    }

    Err(zbus::Error::Failure("the system bus has closed".to_owned()))
}
