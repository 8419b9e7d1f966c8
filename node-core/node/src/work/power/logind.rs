//! Sleep and shutdown, as logind announces them (systemd, *Inhibitor Locks*).
//!
//! A delay lock makes logind wait after its announcement until the lock is closed, for five seconds
//! by default. The node hands its agents over in that time.

use std::{future::pending, time::Duration};

use covey_core::{Command, Input, migration::HandOverReason};
use futures::StreamExt as _;
use tokio::time::{MissedTickBehavior, interval, sleep};
use zbus::{Connection, Message, Proxy, proxy::SignalStream, zvariant::OwnedFd};

use crate::{
    base::{Base, requests::DriverRequest},
    work::jobs::Jobs,
};

/// Delay that logind grants unless `InhibitDelayMaxSec` is set.
const DEFAULT_DELAY: Duration = Duration::from_secs(5);
/// Timeout of a hand-over, even if logind would wait longer. A closed laptop may be about to go
/// into a bag.
const MAX_DELAY: Duration = Duration::from_secs(30);
/// Part of the delay that remains after the hand-over, for the last messages.
const RESERVE: Duration = Duration::from_millis(500);
/// Time for the announcement of the sleep to reach the network.
const FLUSH_TIME: Duration = Duration::from_millis(100);
/// Interval between two checks for running jobs; a computer is idle for minutes before it sleeps.
const JOB_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Connection to logind.
struct Logind {
    manager: Proxy<'static>,
    base: Base,
    jobs: Jobs,
}

/// Follows logind until the task is aborted, which releases all locks. Without logind, a node notices
/// a sleep at the resume, and a shutdown by its signal.
pub(super) async fn follow(base: Base, jobs: Jobs) {
    let run = async {
        let bus = Connection::system().await?;
        let name = "org.freedesktop.login1";
        let path = "/org/freedesktop/login1";
        let manager = Proxy::new(&bus, name, path, "org.freedesktop.login1.Manager").await?;
        let logind = Logind { manager, base, jobs };
        tokio::select! {
            ended = logind.follow_sleep() => ended,
            ended = logind.follow_shutdown() => ended,
            ended = logind.follow_jobs() => ended,
        }
    };
    if let Err(error) = Box::pin(run).await {
        tracing::info!(%error, "sleep and shutdown are not announced");
    }
}

impl Logind {
    async fn follow_sleep(&self) -> zbus::Result<()> {
        let mut signals = self.manager.receive_signal("PrepareForSleep").await?;
        loop {
            let lock = self.inhibit("sleep", "delay", "Hands agents over").await;
            wait_for(&mut signals, Stage::Begins).await?;
            tracing::info!("computer is about to sleep");
            let prepare = async {
                self.hand_over().await;
                self.report(Input::Suspending).await;
                sleep(FLUSH_TIME).await;
                drop(lock);
                pending::<()>().await;
            };
            tokio::select! {
                ended = wait_for(&mut signals, Stage::Ends) => ended?,
                () = prepare => {}
            }
            self.report(Input::Resumed).await;
        }
    }

    /// Stops the node when the shutdown begins: the network may be down before its signal arrives.
    async fn follow_shutdown(&self) -> zbus::Result<()> {
        let mut signals = self.manager.receive_signal("PrepareForShutdown").await?;
        let _lock = self.inhibit("shutdown", "delay", "Hands agents over").await;
        wait_for(&mut signals, Stage::Begins).await?;
        self.hand_over().await;
        let stop = DriverRequest::Stop { reason: "the computer shuts down".to_owned() };
        self.base.requests.send(stop).await;
        pending().await
    }

    /// Keeps the computer from sleeping for lack of input while it runs a job.
    async fn follow_jobs(&self) -> zbus::Result<()> {
        let mut checks = interval(JOB_CHECK_INTERVAL);
        checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        // A refused lock is not requested again until the jobs have ended.
        let mut lock: Option<Option<OwnedFd>> = None;
        loop {
            checks.tick().await;
            if !self.jobs.is_any_running() {
                lock = None;
            } else if lock.is_none() {
                lock = Some(self.inhibit("idle", "block", "Runs a job").await);
            }
        }
    }

    /// Hands the agents and the vote over, within the delay that logind grants.
    async fn hand_over(&self) {
        let granted = self.manager.get_property::<u64>("InhibitDelayMaxUSec").await;
        let granted = granted.map_or(DEFAULT_DELAY, Duration::from_micros);
        let limit = granted.min(MAX_DELAY).saturating_sub(RESERVE);
        let Base { id: me, requests, consensus, .. } = &self.base;
        let command = Command::HandOver { before: HandOverReason::Sleep, limit };
        let agents =
            requests.request(|reply| DriverRequest::Command { actor: *me, command, reply });
        let vote = async {
            if let Some(group) = consensus.group() {
                group.leave_for_a_while(limit).await;
            }
        };
        // The sleep does not depend on the outcome: agents that remain are taken over as usual.
        drop(tokio::time::timeout(limit, futures::future::join(agents, vote)).await);
    }

    async fn report(&self, input: Input) {
        // A closed queue means that the node has stopped.
        drop(self.base.inputs.send(input).await);
    }

    /// Takes a lock, which lasts until it is dropped; `None` if logind is missing or refuses.
    async fn inhibit(&self, what: &str, mode: &str, reason: &str) -> Option<OwnedFd> {
        let lock = self.manager.call("Inhibit", &(what, "Covey", reason, mode)).await;
        lock.inspect_err(|error| tracing::info!(%error, what, "logind grants no lock")).ok()
    }
}

/// Argument of an announcement.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Begins,
    /// The computer has resumed, or the sleep was cancelled.
    Ends,
}

async fn wait_for(signals: &mut SignalStream<'_>, stage: Stage) -> zbus::Result<()> {
    let begins = |signal: Message| signal.body().deserialize::<bool>();
    while let Some(signal) = signals.next().await {
        if begins(signal)? == (stage == Stage::Begins) {
            return Ok(());
        }
    }
    Err(zbus::Error::Failure("the system bus has closed".to_owned()))
}
