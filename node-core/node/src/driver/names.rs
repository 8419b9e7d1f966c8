//! Task that reports the replicated name leases to the node.
//!
//! The Raft group decides which node holds each leased name, but the node's state machine cannot
//! read the cluster state. This task sends it all holders once for each Raft group, and after that
//! only the changes. The task also releases a lease that an earlier run of this node left behind.

use std::{sync::Arc, time::Duration};

use covey_cluster_logic::{
    cluster_state::StatePart,
    coordination::CoordinationCommand,
    name_leases::{NameLease, NameLeases},
};
use covey_node_logic::Input;
use covey_os::task::TaskSet;
use covey_raft::{ConsensusHandle, ProposeError, RaftGroup};
use covey_types::{Name, NodeId, lease::LockKey};
use tokio::{sync::mpsc, time::Instant};

use super::lease_tasks::LeaseTasks;

/// Follows the name leases of the cluster for one node.
#[derive(Debug)]
pub(super) struct NameLeaseFollower {
    pub(super) me: NodeId,
    pub(super) lease_tasks: LeaseTasks,
    pub(super) tasks: TaskSet,
}

/// Change of the holders of names, for the node.
struct NameLeaseUpdate {
    /// Log index of the last included change.
    index: u64,
    /// Whether `names` is a full snapshot rather than a list of changes.
    whole: bool,
    /// Names with their leases; `None` for a name that is no longer held.
    names: Vec<(Name, Option<NameLease>)>,
}

impl NameLeaseFollower {
    /// Time for which the release of an earlier lease is attempted. After this time the lease has
    /// expired anyway.
    const RELEASE_TIMEOUT: Duration = Duration::from_secs(6);
    /// Timeout of one attempt. Several are needed, because a starting node sees no majority at
    /// first.
    const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);
    /// Pause between two attempts.
    const RETRY_DELAY: Duration = Duration::from_millis(100);

    /// Reports name leases until the node or consensus ends.
    pub(super) async fn follow(self, consensus: ConsensusHandle, inputs: mpsc::Sender<Input>) {
        let mut group_changes = consensus.subscribe();
        loop {
            group_changes.mark_unchanged();
            let group = consensus.group();

            tokio::select! {
                () = self.follow_group(group, &inputs) => {}
                () = inputs.closed() => return,
                changed = group_changes.changed() => if changed.is_err() { return },
            }
        }
    }

    /// Reports the name leases of one Raft group while that group is open.
    async fn follow_group(&self, group: Option<Arc<RaftGroup>>, inputs: &mpsc::Sender<Input>) {
        // Without a group there is nothing to do. `follow` drops this future once a group opens.
        let Some(group) = group else {
            return std::future::pending().await;
        };

        let mut changes = group.follow(StatePart::Names);
        let mut reported_index = None;
        let mut released_token = None;

        loop {
            changes.mark_unchanged();
            let (update, _revision) =
                group.read_local(|state| changes_since(state.name_leases(), reported_index));
            if let Some(NameLeaseUpdate { index, whole, names }) = update {
                reported_index = Some(index);
                if inputs.send(Input::NamesHeld { index, whole, names }).await.is_err() {
                    return;
                }
            }

            self.release_unused_lease(&group, &mut released_token);

            if changes.changed().await.is_err() {
                // The Raft group is closed; `follow` continues with the next one.
                return std::future::pending().await;
            }
        }
    }

    /// Releases this node's name lease if the Raft group still records one that no task here is
    /// using, for example from before a restart. Other nodes would otherwise have to wait until it
    /// expires.
    ///
    /// `released_token` holds the token of the lease that was released last, so that each lease is
    /// released only once.
    fn release_unused_lease(&self, group: &Arc<RaftGroup>, released_token: &mut Option<u64>) {
        let lock = LockKey::names(self.me);
        let (lease, _revision) = group
            .read_local(|state| state.coordination().lock_state(&lock)?.leases.first().cloned());
        let Some(lease) = lease else { return };

        let is_in_use = self.lease_tasks.holds_claim(&lease.holder);
        if is_in_use || *released_token == Some(lease.token) {
            return;
        }

        *released_token = Some(lease.token);
        self.tasks.spawn(Self::release(Arc::clone(group), lock, lease.token));
    }

    /// Proposes the release of a lease until the group has decided on it, or the lease has expired.
    async fn release(group: Arc<RaftGroup>, lock: LockKey, token: u64) {
        let deadline = Instant::now() + Self::RELEASE_TIMEOUT;
        while Instant::now() < deadline {
            let command = CoordinationCommand::Release { lock: lock.clone(), token };
            let idempotency_key = None;
            match group.propose(command, idempotency_key, Self::ATTEMPT_TIMEOUT).await {
                Ok(_) | Err(ProposeError::Refused(_) | ProposeError::Forbidden) => return,
                Err(error) => {
                    tracing::debug!(%error, "cannot release an earlier lease");
                    tokio::time::sleep(Self::RETRY_DELAY).await;
                }
            }
        }
    }
}

/// Returns the changes since the log index `reported`; `None` if there are none.
fn changes_since(name_leases: &NameLeases, reported: Option<u64>) -> Option<NameLeaseUpdate> {
    let index = name_leases.last_change();

    let Some(changed) = reported.and_then(|reported| name_leases.changed_after(reported)) else {
        // Either this is the first report, or the history of changes doesn't reach back far enough.
        // Send a full snapshot.
        let names = name_leases
            .iter()
            .map(|(name, lease)| (name.clone(), Some(lease.clone())))
            .collect();
        return Some(NameLeaseUpdate { index, whole: true, names });
    };
    if reported == Some(index) {
        return None;
    }

    let names = changed
        .map(|name| (name.clone(), name_leases.get(name).cloned()))
        .collect();
    Some(NameLeaseUpdate { index, whole: false, names })
}
