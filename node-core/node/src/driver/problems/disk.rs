//! Faults of the node's stores.

use std::path::Path;

use covey_database::StoreFault;
use covey_node_logic::problems::{ProblemKind, ProblemView, Remedy};
use covey_os::volume::VolumeRefusal;
use covey_raft::RaftStoreFault;
use covey_types::{NodeId, alert::Subject, node_summary::DiskState};

use crate::driver::NodeParts;

/// Returns the faults of the database and of the store of the Raft group.
pub(super) fn problems(me: NodeId, parts: &NodeParts) -> Vec<ProblemView> {
    let problem = |kind, text: String| ProblemView::new(kind, Subject::Node(me), text);
    let database = parts.store.path();
    let store = parts.store.fault().map(|fault| match fault {
        StoreFault::Refused(refusal) => write_problem(me, database, refusal),
        StoreFault::Damaged { reason } => {
            let text = format!("Damaged database {}: {reason}", database.display());
            problem(ProblemKind::StoreDamaged, text)
                .detail(
                    "Quit Covey, set the database aside, and start Covey. Other computers, if \
                     any, restore the data.",
                )
                .remedy(Remedy::quarantine_database())
        }
    });
    let group = parts.consensus.fault().borrow().clone();
    let group = group.map(|fault| match fault {
        RaftStoreFault::Refilling { quarantine_path } => {
            let detail = format!(
                "Other computers send the data. The damaged files are in {}.",
                quarantine_path.display()
            );
            problem(ProblemKind::GroupFilling, "Restoring damaged cluster data".to_owned())
                .detail(detail)
                .remedy(Remedy::view_consensus())
        }
        RaftStoreFault::Damaged { path, reason } => {
            let text = format!("Damaged cluster data without another copy: {reason}");
            let detail =
                format!("Restore {} from a backup, or continue without it.", path.display());
            problem(ProblemKind::GroupDamaged, text)
                .detail(detail)
                .remedy(Remedy::quarantine_raft_store())
        }
        RaftStoreFault::Unusable { path, reason } => {
            let text = format!("The cluster data is unusable on this computer: {reason}");
            let detail = format!(
                "Update Covey if another version wrote {}, or repair the disk.",
                path.display()
            );
            problem(ProblemKind::GroupUnusable, text)
                .detail(detail)
                .remedy(Remedy::view_consensus())
        }
        RaftStoreFault::Stopped { path, refusal } => write_problem(me, &path, refusal),
    });
    let mut problems: Vec<ProblemView> = store.into_iter().chain(group).collect();
    // Both stores are on the same disk, so a fault of that disk is reported only once.
    problems.dedup_by_key(|problem| problem.kind);
    problems
}

/// Returns the state of the disk that a problem stands for.
pub(super) fn state(kind: ProblemKind) -> DiskState {
    match kind {
        ProblemKind::DiskFull => DiskState::Full,
        ProblemKind::DiskReadOnly => DiskState::ReadOnly,
        ProblemKind::DiskFailing | ProblemKind::GroupUnusable => DiskState::Failing,
        ProblemKind::StoreDamaged | ProblemKind::GroupDamaged => DiskState::Damaged,
        ProblemKind::GroupFilling => DiskState::Filling,
        _ => DiskState::Healthy,
    }
}

/// Returns the problem for a disk that rejects writes to `path`.
fn write_problem(me: NodeId, path: &Path, refusal: VolumeRefusal) -> ProblemView {
    let path = path.display();
    let (kind, text, advice) = match refusal {
        VolumeRefusal::Full { free_bytes } => {
            let text = format!("Disk full: {} KiB free for {path}", free_bytes >> 10);
            (ProblemKind::DiskFull, text, "Free some space")
        }
        VolumeRefusal::ReadOnly => {
            let text = format!("Read-only disk: {path}");
            (ProblemKind::DiskReadOnly, text, "Remount the disk as writable")
        }
        VolumeRefusal::Fails { reason } => {
            (ProblemKind::DiskFailing, format!("Cannot write {path}: {reason}"), "Repair the disk")
        }
    };
    ProblemView::new(kind, Subject::Node(me), text)
        .detail(format!("{advice}. Until then this computer rejects changes."))
        .remedy(Remedy::view_node(me, "this computer"))
}
