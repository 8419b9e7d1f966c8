//! Preconditions, progress and problems of commands that restore or upload an agent's data.
//!
//! A *replacement* exchanges the files in an agent's data folder. An admin orders it through a
//! shared value, and one member, the *executor*, carries it out. `covey-node` calls the queries
//! here before and during such a command.
//!
//! Most queries read the *lineage* of the data: the history of the snapshots that the members have
//! published. A member is *present* while it is online. A folder is *open* while it may contain
//! changes that are in no snapshot yet.

use std::time::Duration;

use covey_types::{
    agent::{DataSetId, DataTrial, FolderState, Version},
    alert::Subject,
    ids::{Name, NodeId},
};

use crate::{
    data_folders::{DataService, ReplacementProgress},
    node::Node,
    problems::{ProblemKind, ProblemView, Remedy},
    records::{ReplacementRecord, SharedKey},
    supervision::{
        DataGate, Lineage, desired_state, has_lapsed, is_data_final, name_of, replacement_of,
    },
};

/// Time after which a failure is only a notice, since its user may no longer want the operation.
const WARNING_TIME: Duration = Duration::from_hours(24);
/// Time after which a failure is no longer listed at all, and remains only in the event log.
const NOTICE_TIME: Duration = Duration::from_hours(7 * 24);
/// Longest configured wait before a takeover that an operation sits out: twice the default.
const MAX_TAKEOVER_WAIT: Duration = Duration::from_mins(1);
/// Time after that wait in which the successor normally opens the folder.
const TAKEOVER_TIME: Duration = Duration::from_secs(30);

impl Node {
    /// Returns the progress of the replacement `id` of an agent's files.
    #[must_use]
    pub fn replacement_progress(&self, name: &Name, id: u64) -> ReplacementProgress {
        DataService::progress(name, id, self.local_view())
    }

    /// Explains why the newest reachable snapshot of an agent may be out of date; `None` if it is
    /// known to be recent. Recent means that it lacks no more changes than a takeover may lose.
    #[must_use]
    pub fn data_lag(&self, name: &Name) -> Option<String> {
        let lineage = Lineage::of(name, self.local_view());
        let computer = |node| name_of(&self.gossip, node).unwrap_or("its computer");

        if let DataGate::Awaits(node) = lineage.gate() {
            return Some(format!("{} is not reachable, and may have later files", computer(node)));
        }

        // Look for a node that is using the agent's data, but has no recent snapshot of it.
        let (node, record) = lineage.present().find(|(_, record)| {
            let Some(folder) = &record.folder else { return false };
            folder.is_open() && record.current.is_none() && lineage.is_current(&folder.version)
        })?;

        Some(match &record.failure {
            Some(reason) => format!("snapshots fail on {}: {reason}", computer(node)),
            None => format!("{} has taken no recent snapshot", computer(node)),
        })
    }

    /// Returns `true` if the data that an instance wrote while trying a new version may still be
    /// rolled back, because the instance has not passed that trial.
    #[must_use]
    pub fn may_undo(&self, name: &Name, trial: &DataTrial) -> bool {
        !is_data_final(&self.gossip, name, trial.update)
    }

    /// Returns the id of an agent's data, which differs from that of a removed agent of the same
    /// name.
    #[must_use]
    pub fn data_set(&self, name: &Name) -> Option<DataSetId> {
        Some(desired_state(&self.gossip, name)?.intent.data_set)
    }

    /// Returns the node that used the folder of an agent last, if it is present.
    #[must_use]
    pub fn present_primary(&self, name: &Name) -> Option<NodeId> {
        let primary = Lineage::of(name, self.local_view()).primary()?.node;
        if self.membership.is_present(primary) {
            Some(primary)
        } else {
            None
        }
    }

    /// Returns the present primary if its folder has all changes of the newest snapshot, so that
    /// its files are the latest ones.
    #[must_use]
    pub fn latest_folder_holder(&self, name: &Name) -> Option<NodeId> {
        let lineage = Lineage::of(name, self.local_view());
        let home = lineage.home().filter(|_| !lineage.is_being_replaced())?;
        let version = &lineage.record(home)?.folder.as_ref()?.version;

        let is_latest = lineage.is_current(version)
            && lineage.head().is_none_or(|head| version.descends_from(&head.version));
        is_latest.then_some(home)
    }

    /// Returns `true` if the primary of an agent has just gone offline, and another node may take
    /// over soon. This holds for at most a minute and a half.
    #[must_use]
    pub fn expects_takeover(&self, name: &Name) -> bool {
        let desired = desired_state(&self.gossip, name).filter(|desired| desired.intent.run);
        let wait = desired.and_then(|desired| Some(desired.spec.stored_data()?.takeover_wait()));
        let (Some(wait), Some(status)) = (wait, self.data_status(name)) else {
            return false;
        };

        let silence = status
            .primary
            .filter(|primary| !self.membership.is_present(*primary))
            .and_then(|primary| self.membership.absent_for(self.now, primary));
        wait <= MAX_TAKEOVER_WAIT
            && silence.is_some_and(|silence| silence < wait + TAKEOVER_TIME)
            && status.newest.is_some()
            && status.wait.is_none()
    }

    /// Returns `true` if another node, present or not, has used the folder of an agent last.
    #[must_use]
    pub fn has_data_elsewhere(&self, name: &Name) -> bool {
        Lineage::of(name, self.local_view())
            .primary()
            .is_some_and(|primary| primary.node != self.me)
    }

    /// Returns `true` if a present member has yet to take the last snapshot of an instance. The
    /// agent may be removed already.
    #[must_use]
    pub fn has_open_folder(&self, name: &Name) -> bool {
        let lineage = Lineage::of(name, self.local_view());
        lineage
            .present()
            .filter_map(|(_, record)| record.folder.as_ref())
            .any(FolderState::is_open)
    }

    /// Returns `true` if `member` reports a snapshot or a folder that includes `version` of the
    /// data.
    #[must_use]
    pub fn has_heard_of(&self, name: &Name, member: NodeId, version: &Version) -> bool {
        let lineage = Lineage::of(name, self.local_view());
        lineage
            .present()
            .filter(|(node, _)| *node == member)
            .any(|(_, record)| {
                let is_in_snapshot =
                    record.tips.iter().any(|tip| tip.version.descends_from(version));
                let is_in_folder = record
                    .folder
                    .as_ref()
                    .is_some_and(|folder| folder.version.descends_from(version));
                is_in_snapshot || is_in_folder
            })
    }

    /// Returns the problems of operations on data that have failed, or lost their executor.
    pub(super) fn replacement_problems(&self) -> impl Iterator<Item = ProblemView> {
        self.gossip.shared().without_crdts().filter_map(|(key, _)| {
            let SharedKey::Replacement(name) = key else { return None };
            self.replacement_problem(name)
        })
    }

    fn replacement_problem(&self, name: &Name) -> Option<ProblemView> {
        let (stamp, record) = replacement_of(&self.gossip, name)?;

        let text = match record {
            ReplacementRecord::Failed { id: Some(_), reason } => {
                format!("The files of {name} were not replaced: {}", reason.as_str())
            }
            ReplacementRecord::Failed { id: None, reason } => {
                format!("A command on the data of {name} failed: {}", reason.as_str())
            }
            ReplacementRecord::Ordered(order) if !self.membership.is_present(order.executor) => {
                let computer = name_of(&self.gossip, order.executor).unwrap_or("A computer");
                let text = format!("{computer} was lost while it replaced the files of {name}");

                // The order lapses if the agent has meanwhile continued elsewhere or with other
                // data.
                let may_return = self.roster.role(order.executor).is_some();
                if may_return && !has_lapsed(order, &Lineage::of(name, self.local_view())) {
                    let detail =
                        "It continues when it is back, unless another computer takes over.";
                    return Some(
                        operation_problem(name, text)
                            .detail(detail)
                            .waiting_for(order.executor),
                    );
                }
                text
            }
            ReplacementRecord::Ordered(_) | ReplacementRecord::Done { .. } => return None,
        };

        let age = self.now.wall.since(stamp.wall);
        if age >= NOTICE_TIME {
            return None;
        }

        let problem =
            operation_problem(name, text).detail("Repeat the command if you still want it.");
        Some(if age < WARNING_TIME { problem } else { problem.quiet() })
    }
}

fn operation_problem(name: &Name, text: String) -> ProblemView {
    ProblemView::new(ProblemKind::OperationFailed, Subject::Agent(name.clone()), text)
        .remedy(Remedy::view_snapshots(name))
}
