//! Turns storage faults into problems for the user. A node has two stores that can fail: its SQLite
//! database, and the Raft store with the log and the cluster state.

use std::path::Path;

use covey_database::StoreFault;
use covey_node_logic::problems::{ProblemKind, ProblemSeverity, ProblemView, Remedy};
use covey_os::volume::VolumeRefusal;
use covey_raft::RaftStoreFault;
use covey_runner::SnapshotDisk;
use covey_types::{NodeId, alert::Subject, node_summary::DiskState};

use crate::driver::NodeParts;

/// Start of the text of a failing disk that is mounted read-only.
const READ_ONLY: &str = "Read-only disk";
/// Start of the text of a disk for snapshots that is not mounted.
const MISSING: &str = "Missing disk";

/// Returns the current problems of the database and the Raft store.
pub(super) fn problems(me: NodeId, parts: &NodeParts) -> Vec<ProblemView> {
    let mut problems = Vec::new();
    if let Some(fault) = parts.store.fault() {
        problems.push(database_problem(me, parts.store.path(), fault));
    }

    let raft_fault = parts.consensus.fault().borrow().clone();
    if let Some(fault) = raft_fault {
        let group = parts.consensus.group();
        let awaits_recovery = group.is_some_and(|group| group.recovery_source().is_some());
        problems.push(raft_store_problem(me, fault, awaits_recovery));
    }

    problems.extend(snapshot_disk_problem(me, &parts.host.snapshot_disk()));

    // Both stores are on the same disk, so a fault of that disk is reported only once.
    problems.dedup_by(|a, b| a.kind == b.kind && a.kind != ProblemKind::DataDamaged);
    problems
}

/// Returns the problem of a chosen disk that is missing, or to which the snapshots cannot move.
fn snapshot_disk_problem(me: NodeId, disk: &SnapshotDisk) -> Option<ProblemView> {
    let problem = if let Some(folder) = disk.missing.first() {
        let text = format!("{MISSING}: {} has snapshots or data", folder.display());
        ProblemView::new(ProblemKind::DiskFailing, Subject::Node(me), text).detail(
            "Apps with snapshots may not start here without it, even if their files are on \
             another disk. Mount the disk, and Covey continues by itself. If the disk is lost, say \
             so in the Settings of this computer.",
        )
    } else {
        let (target, cause) = disk.target.as_ref().zip(disk.failure.as_ref())?;
        let text = format!("Snapshots cannot move: {cause}");
        ProblemView::new(ProblemKind::OperationFailed, Subject::Node(me), text).detail(format!(
            "They stay in {}, and Covey keeps trying to move them to {}.",
            disk.folder.display(),
            target.display()
        ))
    };

    Some(problem.remedy(Remedy::view_snapshot_disk()))
}

fn database_problem(me: NodeId, database: &Path, fault: StoreFault) -> ProblemView {
    match fault {
        StoreFault::Refused(refusal) => write_problem(me, database, refusal),
        StoreFault::Damaged { reason } => {
            let text = format!("Damaged database {}: {reason}", database.display());
            ProblemView::new(ProblemKind::DataDamaged, Subject::Node(me), text)
                .detail(
                    "Quit Covey, set the database aside, and start Covey. Other computers, if \
                     any, restore the data.",
                )
                .remedy(Remedy::quarantine_database())
        }
    }
}

fn raft_store_problem(me: NodeId, fault: RaftStoreFault, awaits_recovery: bool) -> ProblemView {
    let subject = Subject::Node(me);

    match fault {
        RaftStoreFault::Refilling { quarantine_path } if awaits_recovery => {
            let detail = format!(
                "The other computers can't send the data before a recovery. The damaged files are \
                 in {}.",
                quarantine_path.display()
            );

            ProblemView::new(ProblemKind::DataDamaged, subject, "Damaged cluster data")
                .detail(detail)
                .remedy(Remedy::view_consensus())
        }
        RaftStoreFault::Refilling { quarantine_path } => {
            let detail = format!(
                "Other computers send the data. The damaged files are in {}.",
                quarantine_path.display()
            );

            ProblemView::new(ProblemKind::DataDamaged, subject, "Restoring damaged cluster data")
                .severity(ProblemSeverity::Warning)
                .detail(detail)
                .remedy(Remedy::view_consensus())
        }
        RaftStoreFault::Damaged { path, reason } => {
            let text = format!("Damaged cluster data without another copy: {reason}");
            let detail =
                format!("Restore {} from a backup, or continue without it.", path.display());

            ProblemView::new(ProblemKind::DataDamaged, subject, text)
                .detail(detail)
                .remedy(Remedy::quarantine_raft_store())
        }
        RaftStoreFault::Unusable { path, reason } => {
            let text = format!("The cluster data is unusable on this computer: {reason}");
            let detail = format!(
                "Update Covey if another version wrote {}, or repair the disk.",
                path.display()
            );

            ProblemView::new(ProblemKind::DiskFailing, subject, text)
                .detail(detail)
                .remedy(Remedy::view_consensus())
        }
        RaftStoreFault::Stopped { path, refusal } => write_problem(me, &path, refusal),
    }
}

/// Returns the disk state that a problem implies; `Healthy` for unrelated problems.
pub(super) fn state(problem: &ProblemView) -> DiskState {
    match (problem.kind, &problem.subject, problem.severity) {
        (ProblemKind::DiskFull, ..) => DiskState::Full,
        // The node itself still accepts changes.
        (ProblemKind::DiskFailing, ..) if problem.text.starts_with(MISSING) => DiskState::Healthy,
        (ProblemKind::DiskFailing, ..) if problem.text.starts_with(READ_ONLY) => {
            DiskState::ReadOnly
        }
        (ProblemKind::DiskFailing, ..) => DiskState::Failing,
        (ProblemKind::DataDamaged, Subject::Node(_), ProblemSeverity::Warning) => {
            DiskState::Filling
        }
        (ProblemKind::DataDamaged, Subject::Node(_), _) => DiskState::Damaged,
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
            let text = format!("{READ_ONLY}: {path}");
            (ProblemKind::DiskFailing, text, "Remount the disk as writable")
        }
        VolumeRefusal::Fails { reason } => {
            (ProblemKind::DiskFailing, format!("Cannot write {path}: {reason}"), "Repair the disk")
        }
    };

    ProblemView::new(kind, Subject::Node(me), text)
        .detail(format!("{advice}. Until then this computer rejects changes."))
        .remedy(Remedy::view_this_node(me))
}
