//! Start of programs on Windows, with the same interface as the spawner for Unix.
//!
//! Windows itself kills the programs when their node dies, so there is no guard process as on Unix.
//!
//! An *exclusive* program must never run twice, and has to be killed as soon as its *lease* on this
//! node ends. Without a guard, nothing could do that while the node hangs, so such programs are
//! refused.

use std::{
    collections::BTreeMap,
    future::{Ready, ready},
    io,
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

use covey_os::task::spawn_blocking;
use parking_lot::Mutex;
use tokio::process::{Child, Command};

use super::tree::{self, ProcessTree};
use crate::process_guard::GuardProgram;

/// Owns the process tree of each running program, keyed by the id of its first process.
#[derive(Debug, Default)]
pub(crate) struct Spawner(Mutex<BTreeMap<u32, Arc<ProcessTree>>>);

impl Spawner {
    pub(crate) fn start(_: GuardProgram) -> io::Result<Self> {
        Ok(Self::default())
    }

    /// Starts a program, unless it has a lease.
    pub(crate) async fn spawn(
        &self,
        command: Command,
        until: Option<Duration>,
    ) -> io::Result<Child> {
        if until.is_some() {
            return Err(io::Error::other("Covey runs no exclusive programs on Windows"));
        }

        let (child, tree) = spawn_blocking(move || ProcessTree::spawn(command)).await??;
        if let Some(id) = child.id() {
            self.0.lock().insert(id, tree);
        }

        Ok(child)
    }

    /// Kills what is left of a program, and forgets it. This waits until the processes are gone,
    /// because Windows cannot move or delete files that they still have open.
    pub(crate) async fn report_end(&self, group: u32) {
        let tree = self.0.lock().remove(&group);
        if let Some(tree) = tree {
            tree::kill(tree.id).await;
        }
    }

    /// Does nothing, because no program has a lease.
    pub(crate) fn extend_lease(&self, _: u32, _: Duration) -> Ready<()> {
        ready(())
    }

    /// Does nothing, because no container runs.
    pub(crate) fn guard_container(&self, _: String, _: Option<PathBuf>) -> Ready<()> {
        ready(())
    }
}
