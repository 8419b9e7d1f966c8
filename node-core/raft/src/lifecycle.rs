//! Task that opens and closes Raft groups, and handles faults of their stores.
//!
//! A node has at most one Raft group open. A forced recovery replaces a cluster's group with a new
//! one, its next *generation*. The task switches groups when the cluster or the generation changes.
//! It also checks the store every second, and reopens the group once a fault, such as a full disk,
//! has passed. A damaged store is *quarantined*: it is set aside and never read again (invariant G7
//! in the crate docs).

use std::{
    error::Error as _,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use arc_swap::ArcSwapOption;
use covey_os::{entropy, timer, volume};
use covey_types::{ClusterId, NodeId, certificate::Role};
use tokio::sync::{mpsc, oneshot, watch};

use super::{
    ConsensusError, MembershipSnapshot, QuarantineError, RaftGroup, RaftGroupId, RaftStoreFault,
    RaftTransport, VoterThresholds, disk, recovery::create_empty_generation,
};

/// Cluster of this node and its membership; `None` before the first update.
pub(super) type ClusterContext = Option<(ClusterId, MembershipSnapshot)>;

/// New generation that replaces a group with a damaged store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewGeneration {
    /// Path of the damaged store, which stays in place.
    pub quarantined: PathBuf,
    /// Number of the generation, which opens once the cluster has adopted it.
    pub generation: u64,
}

/// Reply channel of a request to quarantine the damaged store.
pub(super) type QuarantineRequest = oneshot::Sender<Result<NewGeneration, QuarantineError>>;

/// Task that opens and closes Raft groups. It follows the node's cluster, and has nothing to do
/// with the Raft role of a follower.
pub(super) struct GroupFollower {
    /// Folder that contains one store per group.
    pub(super) folder: PathBuf,
    pub(super) me: NodeId,
    pub(super) transport: Arc<dyn RaftTransport>,
    /// Group that is open at the moment.
    pub(super) current: Arc<ArcSwapOption<RaftGroup>>,
    /// Signals each change of `current`.
    pub(super) opened: watch::Sender<()>,
    pub(super) thresholds: watch::Receiver<VoterThresholds>,
    pub(super) fault: watch::Sender<Option<RaftStoreFault>>,
    /// Group that should be open, and the channel that passes the membership on to it.
    pub(super) target: Option<(RaftGroupId, watch::Sender<MembershipSnapshot>)>,
}

impl GroupFollower {
    /// Interval between two checks of the store.
    const CHECK_INTERVAL: Duration = Duration::from_secs(1);

    /// Runs the task until the sender of `changes` is dropped.
    pub(super) async fn run(
        mut self,
        mut changes: watch::Receiver<ClusterContext>,
        mut quarantine_requests: mpsc::Receiver<QuarantineRequest>,
    ) {
        loop {
            tokio::select! {
                changed = changes.changed() => {
                    if changed.is_err() {
                        return;
                    }

                    let context = changes.borrow_and_update().clone();
                    if let Some((cluster, membership)) = context {
                        self.update_membership(cluster, membership).await;
                    }
                }
                Some(reply) = quarantine_requests.recv() => {
                    let result = self.start_new_generation().await;
                    // The caller may be gone.
                    let _ = reply.send(result);
                }
                _ = timer::pause(Self::CHECK_INTERVAL), if self.target.is_some() => {
                    self.supervise().await;
                }
            }
        }
    }

    /// Passes the membership on to the open group, or switches groups if the cluster or the
    /// generation has changed.
    async fn update_membership(&mut self, cluster: ClusterId, membership: MembershipSnapshot) {
        let group_id = RaftGroupId { cluster, generation: membership.generation };
        if let Some((target_id, sender)) = &self.target
            && *target_id == group_id
        {
            sender.send_replace(membership);
            return;
        }

        self.close_group().await;
        let (sender, _) = watch::channel(membership);
        self.target = Some((group_id, sender));

        // Any fault so far concerned the previous group's store.
        self.fault.send_replace(None);
        self.open().await;
    }

    async fn close_group(&self) {
        if let Some(group) = self.current.swap(None) {
            tracing::info!(group = %group.group_id(), "group left");
            self.opened.send_replace(());
            group.close().await;
        }
    }

    /// Opens the store. A damaged store is quarantined and replaced, if other members can refill
    /// it.
    async fn open(&self) {
        let Some((group_id, _)) = &self.target else { return };
        let path = self.folder.join(group_id.to_string());
        let Err(error) = self.try_open(&path).await else {
            self.fault.send_replace(None);
            return;
        };

        let reason = describe(&error);
        if error.is_damage() && self.has_other_members() {
            tracing::warn!(reason, "Raft store is damaged");
            if let Err(error) = self.replace_store(&path).await {
                let reason = error.to_string();
                self.set_fault(RaftStoreFault::Unusable { path, reason });
            }
        } else if error.is_damage() {
            // No other member has the data, so a user must decide whether to give it up.
            self.set_fault(RaftStoreFault::Damaged { path, reason });
        } else if let Err(refusal) = volume::probe(&self.folder) {
            self.set_fault(RaftStoreFault::Stopped { path, refusal });
        } else {
            self.set_fault(RaftStoreFault::Unusable { path, reason });
        }
    }

    /// Returns `true` if the cluster has other members, which can refill an empty store.
    fn has_other_members(&self) -> bool {
        self.target
            .as_ref()
            .is_some_and(|(_, membership)| membership.borrow().members.len() > 1)
    }

    /// Opens the target group from the store at `path`, and makes it the current group.
    async fn try_open(&self, path: &Path) -> Result<(), ConsensusError> {
        let Some((group_id, membership)) = &self.target else {
            return Ok(());
        };

        let membership = membership.subscribe();
        let thresholds = self.thresholds.clone();
        let transport = Arc::clone(&self.transport);
        let group =
            RaftGroup::open(path, *group_id, self.me, transport, membership, thresholds).await?;

        self.current.store(Some(group));
        self.opened.send_replace(());
        Ok(())
    }

    /// Quarantines the damaged store, and opens an empty one with a new Raft id.
    async fn replace_store(&self, path: &Path) -> std::io::Result<()> {
        let quarantine_path = disk::quarantine_store(path)?;
        self.try_open(path).await.map_err(std::io::Error::other)?;
        self.set_fault(RaftStoreFault::Refilling { quarantine_path });
        Ok(())
    }

    /// Replaces the store by an empty one with a new Raft id. The quarantine makes that atomic.
    async fn discard_store(&self, path: &Path) -> std::io::Result<()> {
        let discarded = disk::quarantine_store(path)?;
        self.try_open(path).await.map_err(std::io::Error::other)?;
        covey_os::folder::remove(&discarded)
    }

    fn set_fault(&self, fault: RaftStoreFault) {
        let fault = Some(fault);
        if *self.fault.borrow() != fault {
            tracing::warn!(trouble = ?fault, "Raft store has a fault");
            self.fault.send_replace(fault);
        }
    }

    /// Checks the store, and reopens it once the cause of its fault has passed.
    async fn supervise(&self) {
        let fault = self.fault.borrow().clone();
        let Some((group_id, _)) = &self.target else { return };
        let path = self.folder.join(group_id.to_string());
        let group = self.current.load_full();
        let is_stopped = group.as_ref().is_none_or(|group| group.has_stopped());

        match (fault, group) {
            (_, Some(group)) if group.redaction.awaits_replacement() => {
                tracing::info!("redacted Raft store is replaced");
                self.close_group().await;
                if let Err(error) = self.discard_store(&path).await {
                    let reason = error.to_string();
                    self.set_fault(RaftStoreFault::Unusable { path, reason });
                }
            }
            (Some(RaftStoreFault::Damaged { .. }), _) => {
                // Members that have joined in the meantime can refill an empty store.
                if self.has_other_members() {
                    self.open().await;
                }
            }
            (Some(RaftStoreFault::Refilling { .. }), Some(group)) if !is_stopped => {
                if group.is_caught_up() {
                    tracing::info!("Raft store is refilled by the other members");
                    self.fault.send_replace(None);
                }
            }
            // The group is healthy.
            (_, Some(_)) if !is_stopped => {}
            // The group has stopped or did not open. Reopening is safe, because the disk holds
            // every acknowledged entry.
            _ => match volume::probe(&self.folder) {
                Ok(()) => {
                    self.close_group().await;
                    self.open().await;
                }
                Err(refusal) => self.set_fault(RaftStoreFault::Stopped { path, refusal }),
            },
        }
    }

    /// Creates an empty generation, after a user has agreed to give up the damaged store. That
    /// store is not touched, so the request can be repeated if it fails. Any admin's node may do
    /// this, because the cluster's founder may be gone.
    async fn start_new_generation(&self) -> Result<NewGeneration, QuarantineError> {
        if !matches!(&*self.fault.borrow(), Some(RaftStoreFault::Damaged { .. })) {
            return Err(QuarantineError::NotDamaged);
        }
        let Some((group_id, membership)) = &self.target else {
            return Err(QuarantineError::NotDamaged);
        };

        if membership.borrow().members.get(&self.me) < Some(&Role::Admin) {
            return Err(QuarantineError::Forbidden);
        }

        // The number is random, but never zero, which stands for the first generation.
        let bytes = entropy::bytes().map_err(ConsensusError::from)?;
        let next_id = RaftGroupId { generation: u64::from_be_bytes(bytes).max(1), ..*group_id };
        create_empty_generation(&self.folder.join(next_id.to_string()), self.me).await?;

        Ok(NewGeneration {
            quarantined: self.folder.join(group_id.to_string()),
            generation: next_id.generation,
        })
    }
}

/// Formats an error and its causes on one line.
fn describe(error: &ConsensusError) -> String {
    let mut message = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        message.push_str(": ");
        message.push_str(&error.to_string());
        cause = error.source();
    }

    message
}
