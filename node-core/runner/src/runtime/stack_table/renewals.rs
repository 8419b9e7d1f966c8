//! Renewals of the leases of stacks, on their way to the [watchdog](crate::process_guard::stack_watchdog).

use std::{io, path::Path};

use covey_node_logic::supervision::StackLeases;
use covey_os::{clock, folder};
use tokio::{io::AsyncWriteExt as _, process::Child};

use super::{MARKER, StackRecord, StackTable};
use crate::process_guard::{
    GuardProgram,
    stack_watchdog::{Renewal, WatchedStack},
};

impl StackTable {
    /// Lets the leases begin again.
    pub(crate) fn renew(&self, leases: &StackLeases) {
        let at = clock::uptime();
        let watched = |record: &StackRecord| {
            let stop = match leases.stacks.get(&record.spec.name) {
                Some(times) => times.map(|it| (at + it.stop, it.kill.saturating_sub(it.stop))),
                // The node is stopping this stack. If it dies, the watchdog finishes that.
                None => Some((at + record.spec.stop_grace(), record.spec.stop_grace())),
            };
            WatchedStack {
                socket: record.socket.clone(),
                containers: record.services.values().map(|it| it.id.clone()).collect(),
                marker: self.path(&record.spec.name).join(MARKER),
                stop: stop.filter(|_| leases.is_decided),
            }
        };

        let stacks = self.all().iter().map(|record| watched(record)).collect();
        self.renewals.send_replace(Renewal { at, is_decided: leases.is_decided, stacks });
    }

    /// Returns the task that passes the renewals to a watchdog, until the table is dropped. It
    /// starts the watchdog with the first stack, and replaces one that was killed.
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

                let result = send(watchdog, &guard, &folder, &renewal).await;
                watchdog = result
                    .inspect_err(|error| tracing::warn!(%error, "stacks have no watchdog"))
                    .ok();
            }
        }
    }
}

/// Sends a renewal to `watchdog`, or to a new one, and returns that process.
async fn send(
    watchdog: Option<Child>,
    guard: &GuardProgram,
    folder: &Path,
    renewal: &Renewal,
) -> io::Result<Child> {
    let start = || folder::create_private(folder).and_then(|()| guard.watch_stacks(folder));
    let mut watchdog = watchdog.map_or_else(start, Ok)?;

    let line = serde_json::to_string(renewal)? + "\n";
    watchdog.stdin.as_mut().ok_or(io::ErrorKind::BrokenPipe)?.write_all(line.as_bytes()).await?;
    Ok(watchdog)
}
