//! Sleep and battery on macOS (Apple, Technical Q&A 1340).
//!
//! macOS asks for permission before an idle computer goes to sleep. It also announces every sleep,
//! whatever the cause, and waits up to 30 seconds for each response. A shutdown needs no handling
//! here, because it arrives as the termination signal.

use std::{process::Command, thread, time::Duration};

use naptime::{EventHandler, Naptime, SleepQueryResponse};
use tokio::sync::{mpsc, oneshot};

use super::transition;
use crate::{base::Base, power::Workload};

/// Timeout for moving agents to other nodes. Of the 30 s, it leaves a margin for a busy computer.
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(20);

/// Notification of the system.
enum PowerEvent {
    /// The computer is idle, and sleeps unless the response denies it.
    Idle(oneshot::Sender<SleepQueryResponse>),
    /// The computer sleeps once the sender is dropped.
    Sleep(oneshot::Sender<()>),
    Wake,
}

/// Passes the notifications from the system's thread to the node.
struct PowerListener(mpsc::Sender<PowerEvent>);

/// Returns `true` if a battery powers this machine; an uninterruptible power supply does not count.
pub(crate) fn has_battery() -> bool {
    let output = Command::new("/usr/bin/pmset").args(["-g", "batt"]).output();
    output.is_ok_and(|output| String::from_utf8_lossy(&output.stdout).contains("-InternalBattery-"))
}

/// Follows the notifications until the task is aborted.
pub(super) async fn follow(base: Base, workload: Workload) {
    // The system's thread waits while the queue is full.
    let (sender, mut events) = mpsc::channel(1);
    let (_following, aborted) = oneshot::channel::<()>();

    // Registering and unregistering both block, so a thread holds the registration until this task
    // drops `_following`.
    let register = move || match Naptime::new(PowerListener(sender)) {
        Ok(_registration) => {
            let _aborted = aborted.blocking_recv();
        }
        Err(error) => tracing::warn!(%error, "sleep is not announced"),
    };
    if let Err(error) = thread::Builder::new().name("power".to_owned()).spawn(register) {
        tracing::warn!(%error, "sleep is not announced");
    }

    while let Some(event) = events.recv().await {
        match event {
            PowerEvent::Idle(reply) => {
                let response = if workload.is_any_running() {
                    SleepQueryResponse::Deny
                } else {
                    SleepQueryResponse::Allow
                };
                let _ = reply.send(response);
            }
            PowerEvent::Sleep(delay) => {
                transition::suspend(&base, HAND_OVER_TIMEOUT).await;
                drop(delay);
            }
            PowerEvent::Wake => transition::resume(&base).await,
        }
    }
}

impl PowerListener {
    /// Sends an event and waits for the response; `None` if the node gives none.
    fn ask<T>(&self, event: fn(oneshot::Sender<T>) -> PowerEvent) -> Option<T> {
        let (reply, response) = oneshot::channel();
        self.0.blocking_send(event(reply)).ok()?;
        response.blocking_recv().ok()
    }
}

impl EventHandler for PowerListener {
    fn sleep_query(&mut self) -> SleepQueryResponse {
        self.ask(PowerEvent::Idle).unwrap_or(SleepQueryResponse::Allow)
    }

    fn sleep(&mut self) {
        // Blocks, and thereby delays the sleep, until the node has handed its agents over.
        self.ask(PowerEvent::Sleep);
    }

    fn wake(&mut self) {
        // A closed queue means that the node has stopped.
        let _ = self.0.blocking_send(PowerEvent::Wake);
    }
}
