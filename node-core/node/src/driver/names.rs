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
    /// Time limit for ending an earlier lease, which has expired by then.
    const END_TIMEOUT: Duration = Duration::from_secs(6);
    /// Time limit of one attempt, and the pause between two: a starting node sees no majority at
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
        let mut told = None;
        let mut ended = None;
        loop {
            changes.mark_unchanged();
            let (news, _) = group.read_local(|agreed| changes_since(agreed.name_leases(), told));
            if let Some((index, whole, names)) = news {
                told = Some(index);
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
        let (hold, _) = group.read_local(|agreed| {
            agreed.coordination().lock_state(&lock).and_then(|seats| seats.leases.first().cloned())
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
                let act = CoordinationCommand::Release { lock: lock.clone(), token };
                match group.propose(act, None, Self::TRY_TIMEOUT).await {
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

/// Returns the changes since log index `told`; a full snapshot without an index, or after too many
/// changes.
fn changes_since(holdings: &NameLeases, told: Option<u64>) -> Option<NameLeaseNews> {
    let index = holdings.changed();
    let current = |name: &Name| (name.clone(), holdings.get(name).cloned());
    match told.and_then(|told| holdings.changed_after(told)) {
        Some(_) if told == Some(index) => None,
        Some(names) => Some((index, false, names.map(current).collect())),
        None => {
            let all = holdings.iter().map(|(name, held)| (name.clone(), Some(held.clone())));
            Some((index, true, all.collect()))
        }
    }
}
