//! Restores agents, or a whole cluster, from a backup.
//!
//! `plan` chooses the snapshots and their destinations, and `execution` creates the agents as
//! stopped ones. They stay in the `journal` until `confirmation` starts or removes them. This module
//! keeps what lasts between two commands: the opened backups, the plans and the running transfer.

mod adaptation;
pub(crate) mod browse;
pub(crate) mod confirmation;
mod destinations;
pub(crate) mod execution;
pub(crate) mod journal;
pub(crate) mod plan;
mod room;
mod schedules;
mod selection;
pub(crate) mod view;

use std::{
    collections::VecDeque,
    fmt::{self, Display},
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use covey_node::NodeHandle;
use covey_os::{entropy, task::catch_panic};
use covey_restic::{Progress, Reader, Snapshot};
use covey_types::{Name, ids::hex};
use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;

use self::{browse::ReadableBackup, plan::PreparedRestore, view::RestoreTransfer};
use super::{BackupError, source::BackupFiles};

/// Number of opened backups, and of plans, that are kept: enough for a window beside a terminal.
const MAX_KEPT: usize = 8;
/// Maximum number of errors of a transfer: more than a person reads.
const MAX_ERRORS: usize = 1_000;

/// Restores of this node; cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct Restores {
    state: Arc<Mutex<RestoreState>>,
    /// Held by the one transfer, confirmation or discard that may run.
    busy: Arc<tokio::sync::Mutex<()>>,
}

#[derive(Default)]
struct RestoreState {
    backups: VecDeque<Arc<ReadableBackup>>,
    plans: VecDeque<PreparedRestore>,
    transfer: Option<RestoreTransfer>,
    progress: Progress,
    /// Ends the retries of the transfer's storage.
    cancelled: Arc<AtomicBool>,
}

/// Running transfer from a backup.
pub(crate) struct Transfer {
    pub(super) node: NodeHandle,
    reader: Reader,
    progress: Progress,
    restores: Restores,
}

/// Cancels a storage when it is dropped, because its retries would keep a stopping node alive.
struct CancelOnDrop(Arc<AtomicBool>);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl fmt::Debug for Restores {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Restores").finish_non_exhaustive()
    }
}

impl Restores {
    pub(crate) fn keep_backup(&self, backup: ReadableBackup) {
        let backups = &mut self.state.lock().backups;
        backups.push_front(Arc::new(backup));
        backups.truncate(MAX_KEPT);
    }

    pub(crate) fn backup(&self, id: &str) -> Result<Arc<ReadableBackup>, BackupError> {
        let backup = self
            .state
            .lock()
            .backups
            .iter()
            .find(|it| it.view.backup == id)
            .cloned();
        backup.ok_or_else(|| refused("this backup is no longer open; open it again"))
    }

    pub(crate) fn keep_plan(&self, plan: PreparedRestore) {
        let plans = &mut self.state.lock().plans;
        plans.push_front(plan);
        plans.truncate(MAX_KEPT);
    }

    /// Returns a plan for its execution, which makes all other plans out of date.
    fn take_plan(&self, id: &str) -> Result<PreparedRestore, BackupError> {
        let plan = self.state.lock().plans.drain(..).find(|plan| plan.view.id == id);
        plan.ok_or_else(|| refused("this plan is out of date; start the restore again"))
    }

    /// Returns the running transfer, or else the last one.
    pub(crate) fn transfer(&self) -> Option<RestoreTransfer> {
        let state = self.state.lock();
        let transfer = state.transfer.clone()?;
        Some(RestoreTransfer {
            done_bytes: state.progress.bytes().min(transfer.total_bytes),
            ..transfer
        })
    }

    pub(crate) fn cancel(&self) {
        let state = self.state.lock();
        state.progress.cancel();
        state.cancelled.store(true, Ordering::Relaxed);
    }

    fn claim(&self) -> Result<OwnedMutexGuard<()>, BackupError> {
        let claim = Arc::clone(&self.busy).try_lock_owned().ok();
        claim.ok_or_else(|| {
            refused("a restore is running on this computer; wait for it, or cancel it")
        })
    }

    /// Runs `work` in the background, and returns the id of its transfer.
    pub(super) fn start<F>(
        &self,
        node: &NodeHandle,
        backup: Arc<ReadableBackup>,
        work: impl FnOnce(Transfer) -> F + Send + 'static,
    ) -> Result<u32, BackupError>
    where
        F: Future<Output = Result<(), BackupError>> + Send + 'static,
    {
        let claim = self.claim()?;
        let progress = Progress::default();
        let cancelled = Arc::<AtomicBool>::default();

        let mut state = self.state.lock();
        let id = state.transfer.as_ref().map_or(1, |last| last.id.wrapping_add(1));
        state.transfer = Some(RestoreTransfer { id, ..RestoreTransfer::default() });
        state.progress = progress.clone();
        state.cancelled = Arc::clone(&cancelled);
        drop(state);

        let (handle, restores) = (node.clone(), self.clone());
        let transfer = Box::pin(async move {
            let _awake = handle.workload().keep_awake();
            let _cancel = CancelOnDrop(Arc::clone(&cancelled));
            let reader = backup.patient_reader(&handle, cancelled).await?;
            Box::pin(work(Transfer { node: handle, reader, progress, restores })).await
        });

        let restores = self.clone();
        node.tasks().spawn(async move {
            let result = catch_panic("restore", transfer)
                .await
                .unwrap_or_else(|_| Err(refused("an internal error; see the log")));
            restores.update(|transfer| {
                transfer
                    .errors
                    .extend(result.err().map(|error| failure("The restore has stopped", error)));
                transfer.agent = None;
                transfer.is_finished = true;
                // A client that sees the end may give its next command at once.
                drop(claim);
            });
        });
        Ok(id)
    }

    fn update(&self, change: impl FnOnce(&mut RestoreTransfer)) {
        if let Some(transfer) = &mut self.state.lock().transfer {
            change(transfer);
        }
    }
}

impl Transfer {
    /// Returns the files at a path of a snapshot. Reading them counts as progress.
    pub(super) fn files(&self, snapshot: &Snapshot, path: &Path) -> BackupFiles {
        BackupFiles::new(
            self.reader.clone(),
            snapshot.clone(),
            path.to_owned(),
            self.progress.clone(),
        )
    }

    /// Shows the agent whose files are next, and the size of the whole transfer.
    pub(super) fn begin(&self, agent: &Name, total_bytes: u64) {
        self.restores.update(|transfer| {
            transfer.agent = Some(agent.clone());
            transfer.total_bytes = total_bytes;
        });
    }

    /// Reports a part that has failed. The other parts continue.
    pub(super) fn fail(&self, sentence: String) {
        self.restores.update(|transfer| {
            transfer.errors.push(sentence);
            transfer.errors.truncate(MAX_ERRORS);
        });
    }

    pub(super) fn check_cancelled(&self) -> Result<(), BackupError> {
        if self.progress.is_cancelled() {
            return Err(refused("it was cancelled; start it again to continue"));
        }
        Ok(())
    }
}

pub(super) fn refused(reason: impl Display) -> BackupError {
    BackupError::Refused(reason.to_string())
}

/// Joins an outcome and its cause into one sentence.
fn failure(outcome: impl Display, cause: impl Display) -> String {
    format!("{outcome}: {}.", cause.to_string().trim_end_matches('.'))
}

pub(super) fn random_id() -> Result<String, BackupError> {
    Ok(hex(&entropy::bytes::<8>().map_err(refused)?))
}
