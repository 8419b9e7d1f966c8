//! Backup or check that runs on this node: its progress and its cancellation.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use covey_os::clock;
use covey_restic::Progress;
use covey_types::{
    Name, NodeId,
    backup::{BackupProgress, BackupStep},
};
use parking_lot::Mutex;
use tokio::{sync::watch, time::timeout};

/// Time for which new work waits for the slot. Clients see the end of work a moment before it is on
/// disk and the slot is free.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(5);

/// Running work.
#[derive(Debug)]
pub(super) struct Activity {
    /// Identity of the cluster in the repository, when the work began.
    pub(super) writer: String,
    pub(super) progress: Progress,
    /// Flag that ends the transfers of the storage.
    pub(super) cancelled: Arc<AtomicBool>,
    view: Mutex<BackupProgress>,
}

impl Activity {
    pub(super) fn cancel(&self) {
        self.progress.cancel();
        self.cancelled.store(true, Ordering::Relaxed);
    }

    pub(super) fn view(&self) -> BackupProgress {
        let awaited_lock = self.progress.awaited_lock().map(|(holder, left)| {
            let minutes = left.as_secs() / 60 + 1;
            format!(
                "a lock by {holder} in the backup's storage; if it isn't in use, Covey removes it \
                 within {minutes} min"
            )
        });
        BackupProgress {
            awaited_lock,
            files: self.progress.files(),
            bytes: self.progress.bytes(),
            uploaded_bytes: self.progress.uploaded_bytes(),
            ..self.view.lock().clone()
        }
    }

    pub(super) fn begin_agent(&self, name: &Name, done: usize, total: usize) {
        let mut view = self.view.lock();
        view.step = BackupStep::Agents;
        view.agent = Some(name.clone());
        view.agents_done = u32::try_from(done).unwrap_or(u32::MAX);
        view.agents_total = u32::try_from(total).unwrap_or(u32::MAX);
    }

    /// Begins a step that follows the agents.
    pub(super) fn begin_step(&self, step: BackupStep) {
        let mut view = self.view.lock();
        view.step = step;
        view.agent = None;
        view.agents_done = view.agents_total;
    }
}

/// Place of the one activity that a node runs at a time; cheap to clone.
#[derive(Clone, Debug, Default)]
pub(super) struct ActivitySlot(watch::Sender<Option<Arc<Activity>>>);

impl ActivitySlot {
    pub(super) fn current(&self) -> Option<Arc<Activity>> {
        self.0.borrow().clone()
    }

    /// Fills the slot; `None` if it stays occupied. Only one task may call this function.
    pub(super) async fn claim(&self, node: NodeId, writer: String) -> Option<ActivityClaim> {
        timeout(CLAIM_TIMEOUT, self.0.subscribe().wait_for(Option::is_none))
            .await
            .ok()?
            .ok()?;

        let activity = Arc::new(Activity {
            writer,
            progress: Progress::default(),
            cancelled: Arc::default(),
            view: Mutex::new(BackupProgress::new(node, clock::wall())),
        });
        self.0.send_replace(Some(Arc::clone(&activity)));
        Some(ActivityClaim { activity, slot: self.clone() })
    }
}

/// Ownership of the slot. Dropping it cancels the work, whose threads would otherwise keep a
/// stopping node alive.
#[derive(Debug)]
pub(super) struct ActivityClaim {
    pub(super) activity: Arc<Activity>,
    slot: ActivitySlot,
}

impl Drop for ActivityClaim {
    fn drop(&mut self) {
        self.activity.cancel();
        self.slot.0.send_replace(None);
    }
}
