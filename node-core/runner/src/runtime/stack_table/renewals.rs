//! Keeps telling the [watchdog](crate::process_guard::stack_watchdog) that the node is alive.
//!
//! A stack's containers keep running when their node dies. The watchdog is a separate process that
//! stops them before another computer takes the stack over. A stack's *lease* is the time left
//! until that stop. Each *renewal* pushes the stop back, so it never comes while the node is alive.

use std::{io, path::Path, time::Duration};

use covey_node_logic::supervision::StackLeases;
use covey_os::{clock, folder};
use tokio::{io::AsyncWriteExt as _, process::Child};

use super::{MARKER, StackRecord, StackTable};
use crate::process_guard::{
    GuardProgram,
    stack_watchdog::{Renewal, WatchedStack},
};

impl StackTable {
    /// Renews the leases of all recorded stacks, counting from now.
    pub(crate) fn renew(&self, leases: &StackLeases) {
        let at = clock::uptime();
        let stacks = self
            .all()
            .iter()
            .map(|record| WatchedStack {
                socket: record.socket.clone(),
                containers: record.services.values().map(|service| service.id.clone()).collect(),
                marker: self.path(&record.spec.name).join(MARKER),
                stop: planned_stop(record, leases, at),
            })
            .collect();

        self.renewals
            .send_replace(Renewal { at, is_decided: leases.is_decided, stacks });
    }

    /// Returns the task that passes the renewals to a watchdog, until the table is dropped. It
    /// starts the watchdog once there is a stack, and replaces a watchdog that was killed.
    pub(crate) fn feed_watchdog(&self, guard: GuardProgram) -> impl Future<Output = ()> + use<> {
        let mut renewals = self.renewals.subscribe();
        let folder = self.folder.clone();

        async move {
            let mut watchdog = None;
            while renewals.changed().await.is_ok() {
                let renewal = renewals.borrow_and_update().clone();
                if watchdog.is_none() && renewal.stacks.is_empty() {
                    continue;
                }

                watchdog = match send(watchdog, &guard, &folder, &renewal).await {
                    Ok(process) => Some(process),
                    Err(error) => {
                        // The next renewal starts a new watchdog.
                        tracing::warn!(%error, "stacks have no watchdog");
                        None
                    }
                };
            }
        }
    }
}

/// Returns the uptime at which the watchdog is to stop a stack, and the timeout of that stop.
/// Returns `None` if the stack's lease is unlimited, or the node has not yet decided on its leases.
fn planned_stop(
    record: &StackRecord,
    leases: &StackLeases,
    now: Duration,
) -> Option<(Duration, Duration)> {
    if !leases.is_decided {
        return None;
    }

    match leases.stacks.get(&record.spec.name) {
        Some(Some(times)) => Some((now + times.stop, times.kill.saturating_sub(times.stop))),
        // The lease is unlimited.
        Some(None) => None,
        // A stack without a lease is being stopped. If the node dies, the watchdog finishes that.
        None => {
            let grace = record.spec.stop_grace();
            Some((now + grace, grace))
        }
    }
}

/// Sends a renewal to `watchdog`, after starting a watchdog if there is none. Returns the process.
async fn send(
    watchdog: Option<Child>,
    guard: &GuardProgram,
    folder: &Path,
    renewal: &Renewal,
) -> io::Result<Child> {
    let mut watchdog = match watchdog {
        Some(running) => running,
        None => {
            folder::create_private(folder)?;
            guard.watch_stacks(folder)?
        }
    };

    let line = serde_json::to_string(renewal)? + "\n";
    let input = watchdog.stdin.as_mut().ok_or(io::ErrorKind::BrokenPipe)?;
    input.write_all(line.as_bytes()).await?;
    Ok(watchdog)
}
