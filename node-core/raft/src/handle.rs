//! Handle to the Raft group of the node's current cluster.
//!
//! A group does not live as long as the node: it is replaced when the node joins another cluster,
//! or when an admin forces a recovery from a lost majority, which starts a new *generation* of the
//! group. The rest of the node therefore keeps this handle, and asks it for the group at each use.
//! A background task opens and closes the groups.

use std::{fmt, path::PathBuf, sync::Arc, time::Duration};

use arc_swap::ArcSwapOption;
use bytes::Bytes;
use covey_os::{
    entropy,
    task::{Task, TaskSet},
};
use covey_types::{ClusterId, NodeId};
use tokio::{
    sync::{mpsc, oneshot, watch},
    time::timeout,
};

use super::{
    ConsensusError, MembershipSnapshot, ProposeError, QuarantineError, RaftGroup, RaftGroupId,
    RaftStoreFault, RaftTransport, RecoveryError, VoterThresholds,
    lifecycle::{ClusterContext, GroupFollower, NewGeneration, QuarantineRequest},
    version_gate::{VersionGate, shares_log},
};

/// Capacity of the channel for `quarantine_store` requests.
const QUARANTINE_CAPACITY: usize = 4;

/// Handle to the Raft group of the node's current cluster; cheap to clone. After a change of
/// cluster, the old group is closed, but its store remains on disk.
#[derive(Clone)]
pub struct ConsensusHandle {
    current: Arc<ArcSwapOption<RaftGroup>>,
    /// Signals each change of `current`.
    opened: watch::Sender<()>,
    /// Current cluster and its membership, which determine the group to open.
    context: watch::Sender<ClusterContext>,
    /// Folder that contains the stores of all groups.
    folder: PathBuf,
    thresholds: watch::Sender<VoterThresholds>,
    fault: watch::Receiver<Option<RaftStoreFault>>,
    quarantine_requests: mpsc::Sender<QuarantineRequest>,
    /// Task that opens and closes the groups; `None` once the handle is closed.
    task: Arc<tokio::sync::Mutex<Option<Task>>>,
    /// Tasks that outlive a group.
    pub(super) tasks: TaskSet,
}

impl ConsensusHandle {
    /// Time that a request waits for the Raft group to open.
    const OPEN_TIMEOUT: Duration = Duration::from_secs(5);

    /// Starts the background task, which keeps the Raft stores in `folder`. No group opens until
    /// [`Self::update_membership`] names a cluster.
    #[must_use]
    pub fn start(folder: PathBuf, me: NodeId, transport: Arc<dyn RaftTransport>) -> Self {
        let current = Arc::default();
        let (context, changes) = watch::channel(None);
        let opened = watch::Sender::new(());
        let thresholds = watch::Sender::new(VoterThresholds::default());
        let (fault_sender, fault) = watch::channel(None);
        let (quarantine_requests, queue) = mpsc::channel(QUARANTINE_CAPACITY);

        let follower = GroupFollower {
            folder: folder.clone(),
            me,
            transport: Arc::new(VersionGate { transport, context: changes.clone() }),
            current: Arc::clone(&current),
            opened: opened.clone(),
            thresholds: thresholds.subscribe(),
            fault: fault_sender,
            target: None,
        };
        let tasks = TaskSet::default();
        let task = Task::spawn(tasks.critical("consensus", follower.run(changes, queue)));
        let task = Arc::new(tokio::sync::Mutex::new(Some(task)));

        Self {
            current,
            opened,
            context,
            folder,
            thresholds,
            fault,
            quarantine_requests,
            task,
            tasks,
        }
    }

    /// Wraps an open group.
    #[cfg(test)]
    pub(super) fn from_group(group: Arc<RaftGroup>) -> Self {
        let current = Arc::new(ArcSwapOption::from(Some(group)));
        let (quarantine_requests, _) = mpsc::channel(1);
        let (_, fault) = watch::channel(None);

        Self {
            current,
            opened: watch::Sender::default(),
            context: watch::Sender::default(),
            folder: PathBuf::new(),
            thresholds: watch::Sender::default(),
            fault,
            quarantine_requests,
            task: Arc::default(),
            tasks: TaskSet::default(),
        }
    }

    /// Returns the task sets of consensus. After a [panic](TaskSet::panic) in any of them,
    /// consensus no longer works.
    #[must_use]
    pub fn tasks(&self) -> Vec<TaskSet> {
        let mut task_sets = Vec::new();
        if let Some(group) = self.group() {
            task_sets.push(group.calls.tasks.clone());
            task_sets.push(group.disk.tasks.clone());
        }
        task_sets.push(self.tasks.clone());
        task_sets
    }

    /// Updates the membership of the cluster.
    pub fn update_membership(&self, cluster: ClusterId, membership: MembershipSnapshot) {
        self.context.send_if_modified(|context| {
            let next = Some((cluster, membership));
            let is_changed = *context != next;
            *context = next;
            is_changed
        });
    }

    /// Subscribes to the membership of the cluster; `None` before the first update.
    #[must_use]
    pub fn membership(&self) -> watch::Receiver<Option<(ClusterId, MembershipSnapshot)>> {
        self.context.subscribe()
    }

    /// Returns the group if it is open; `None` while it opens, or if its store is unusable.
    #[must_use]
    pub fn group(&self) -> Option<Arc<RaftGroup>> {
        self.current.load_full()
    }

    /// Returns the Raft group, and waits while it opens: right after a start or a change of
    /// cluster, a request is delayed instead of rejected.
    ///
    /// # Errors
    ///
    /// [`ProposeError::NoLeader`] if its store cannot be used, if the node stops, or after
    /// five seconds.
    pub async fn wait_for_group(&self) -> Result<Arc<RaftGroup>, ProposeError> {
        let mut opened = self.subscribe();
        let mut fault = self.fault();

        let opening = async {
            loop {
                opened.mark_unchanged();
                if let Some(group) = self.group() {
                    return Some(group);
                }
                if fault.borrow_and_update().is_some() {
                    return None;
                }

                tokio::select! {
                    changed = opened.changed() => changed.ok()?,
                    changed = fault.changed() => changed.ok()?,
                }
            }
        };

        match timeout(Self::OPEN_TIMEOUT, opening).await {
            Ok(Some(group)) => Ok(group),
            _ => Err(ProposeError::NoLeader),
        }
    }

    /// Signals each change of [`Self::group`].
    #[must_use]
    pub fn subscribe(&self) -> watch::Receiver<()> {
        self.opened.subscribe()
    }

    /// Sets the delays before a change of voters.
    pub fn set_thresholds(&self, thresholds: VoterThresholds) {
        self.thresholds.send_replace(thresholds);
    }

    /// Recovers from a lost majority, by creating a new generation from this node's copy of the
    /// state. Returns the generation's number and the number of changes in its state.
    ///
    /// This only writes the new store. The group opens once the cluster has adopted the generation,
    /// and [`Self::update_membership`] names it.
    ///
    /// # Errors
    ///
    /// See [`RecoveryError`].
    pub async fn recover(&self) -> Result<(u64, u64), RecoveryError> {
        let group = self.group().ok_or(RecoveryError::Outside)?;

        // The number is random, but never zero, which denotes the first generation.
        let bytes = entropy::bytes().map_err(ConsensusError::from)?;
        let generation = u64::from_be_bytes(bytes).max(1);
        let group_id = RaftGroupId { cluster: group.cluster(), generation };

        let revision = group.recover(&self.folder.join(group_id.to_string())).await?;
        Ok((generation, revision))
    }

    /// Subscribes to the current fault of the Raft group's store; `None` while it is healthy.
    #[must_use]
    pub fn fault(&self) -> watch::Receiver<Option<RaftStoreFault>> {
        self.fault.clone()
    }

    /// Gives up on a damaged store, and creates a new, empty generation. The damaged store stays on
    /// disk. The new group opens once the cluster has adopted the generation.
    ///
    /// # Errors
    ///
    /// See [`QuarantineError`].
    pub async fn quarantine_store(&self) -> Result<NewGeneration, QuarantineError> {
        let (reply, receiver) = oneshot::channel();
        // If the task has ended, the send fails and drops `reply`. A closed handle has no damaged
        // store, so `NotDamaged` is the right error.
        let _ = self.quarantine_requests.send(reply).await;
        receiver.await.unwrap_or(Err(QuarantineError::NotDamaged))
    }

    /// Handles messages from another member.
    pub fn on_messages(&self, from: NodeId, messages: &[Bytes]) {
        let Some(group) = self.group() else { return };
        if !shares_log(&self.context.borrow(), from) {
            return;
        }

        for message in messages {
            group.on_message(from, message);
        }
    }

    /// Closes the Raft group permanently.
    pub async fn close(&self) {
        // The task ends first, so that it cannot open another group.
        if let Some(task) = self.task.lock().await.take() {
            task.abort();
            // The task was aborted, so its result is only the cancellation.
            let _ = task.await;
        }

        if let Some(group) = self.current.swap(None) {
            group.close().await;
        }
    }
}

impl fmt::Debug for ConsensusHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ConsensusHandle")
            .field("group", &self.group())
            .finish_non_exhaustive()
    }
}
