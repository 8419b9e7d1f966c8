//! Task that reports the replicated name leases to the node.

use std::{sync::Arc, time::Duration};

use covey_core::Input;
use covey_os::task::TaskSet;
use covey_raft::{ConsensusHandle, ProposeError, RaftGroup};
use covey_state::{
    cluster_state::StatePart,
    coordination::CoordinationCommand,
    name_leases::{NameLease, NameLeases},
};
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

/// Update for the node: log index, `true` for a full snapshot, and the holder of each name.
type NameLeaseNews = (u64, bool, Vec<(Name, Option<NameLease>)>);

impl NameLeaseFollower {
    /// Timeout for ending an earlier lease, which has expired by then.
    const END_TIMEOUT: Duration = Duration::from_secs(6);
    /// Timeout of one attempt, and the pause between two: a starting node sees no majority at
    /// first.
    const TRY_TIMEOUT: Duration = Duration::from_secs(1);
    const PAUSE: Duration = Duration::from_millis(100);

    /// Reports name leases until the node or consensus ends.
    pub(super) async fn follow(self, consensus: ConsensusHandle, inputs: mpsc::Sender<Input>) {
        let mut opened = consensus.subscribe();
        loop {
            opened.mark_unchanged();
            let group = consensus.group();
            tokio::select! {
                () = self.follow_group(group, &inputs) => {}
                () = inputs.closed() => return,
                changed = opened.changed() => if changed.is_err() { return },
            }
        }
    }

    /// Reports the name leases of one Raft group while that group is open.
    async fn follow_group(&self, group: Option<Arc<RaftGroup>>, inputs: &mpsc::Sender<Input>) {
        let Some(group) = group else { return std::future::pending().await };
        let mut changes = group.follow(StatePart::Names);
        let mut applied = None;
        let mut ended = None;
        loop {
            changes.mark_unchanged();
            let (news, _) = group.read_local(|state| changes_since(state.name_leases(), applied));
            if let Some((index, whole, names)) = news {
                applied = Some(index);
                if inputs.send(Input::NamesHeld { index, whole, names }).await.is_err() {
                    return;
                }
            }
            self.end_previous_lease(&group, &mut ended);
            if changes.changed().await.is_err() {
                // The Raft group is closed; `follow` continues with the next one.
                return std::future::pending().await;
            }
        }
    }

    /// Ends the lease of this node's previous run, or of an abandoned claim, so that other nodes
    /// need not wait for its expiry.
    fn end_previous_lease(&self, group: &Arc<RaftGroup>, ended: &mut Option<u64>) {
        let lock = LockKey::names(self.me);
        let (hold, _) = group.read_local(|state| {
            state
                .coordination()
                .lock_state(&lock)
                .and_then(|lock_state| lock_state.leases.first().cloned())
        });
        let Some(hold) = hold.filter(|hold| !self.lease_tasks.holds_claim(&hold.holder)) else {
            return;
        };
        if ended.replace(hold.token) == Some(hold.token) {
            return;
        }
        let group = Arc::clone(group);
        let token = hold.token;
        self.tasks.spawn(async move {
            let deadline = Instant::now() + Self::END_TIMEOUT;
            while Instant::now() < deadline {
                let command = CoordinationCommand::Release { lock: lock.clone(), token };
                match group.propose(command, None, Self::TRY_TIMEOUT).await {
                    Ok(_) | Err(ProposeError::Refused(_) | ProposeError::Forbidden) => return,
                    Err(error) => {
                        tracing::debug!(%error, "the end of an earlier lease was not said");
                        tokio::time::sleep(Self::PAUSE).await;
                    }
                }
            }
        });
    }
}

/// Returns the changes since log index `applied`; a full snapshot without an index, or after too many
/// changes.
fn changes_since(name_leases: &NameLeases, applied: Option<u64>) -> Option<NameLeaseNews> {
    let index = name_leases.changed();
    let current = |name: &Name| (name.clone(), name_leases.get(name).cloned());
    match applied.and_then(|applied| name_leases.changed_after(applied)) {
        Some(_) if applied == Some(index) => None,
        Some(names) => Some((index, false, names.map(current).collect())),
        None => {
            let all = name_leases.iter().map(|(name, held)| (name.clone(), Some(held.clone())));
            Some((index, true, all.collect()))
        }
    }
}
