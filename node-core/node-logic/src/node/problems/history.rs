//! Problems of the floor of a history, the snapshots that a lack of space never deletes.

use covey_types::{agent::MassChange, alert::Subject, ids::Name};

use super::incidents::mentions_full_disk;
use crate::{
    data_folders::{DataRisk, DataStatus},
    node::Node,
    problems::{ProblemKind, ProblemView, Remedy},
    supervision::Lineage,
};

impl Node {
    /// Returns the problem of the latest mass change, unless a person has restored the files.
    pub(super) fn mass_change_problem(
        &self,
        name: &Name,
        status: &DataStatus,
    ) -> Option<ProblemView> {
        // The snapshot may still be the newest one, if there is no room for the new files.
        let lineage = Lineage::of(name, self.local_view());
        let (label, before) = lineage
            .present()
            .flat_map(|(_, record)| &record.floor)
            .filter(|it| lineage.is_current(&it.version) && !lineage.is_discarded(&it.version))
            .filter_map(|snapshot| Some((snapshot.mass_change?, snapshot)))
            .max_by_key(|(label, _)| (label.at, label.is_restored))?;
        if label.is_restored || self.now.wall.since(label.at) > MassChange::RETENTION {
            return None;
        }

        let text = format!("Most files of {name} were replaced or deleted");
        let detail = format!(
            "At least {} of its {} files are affected. If you didn't do that, ransomware may have: \
             disconnect the device that did it, and then restore. Covey keeps the earlier files \
             for five weeks.",
            label.lost, before.files.count
        );
        let snapshots_fail = matches!(status.risk, Some(DataRisk::SnapshotsFail { .. }));
        let problem =
            ProblemView::new(ProblemKind::FilesReplaced, Subject::Agent(name.clone()), text)
                .detail(detail)
                .since(label.at)
                .remedy(Remedy::view_snapshots(name))
                .remedy(Remedy::restore_to_before(name, before, snapshots_fail));
        Some(problem)
    }

    /// Offers to give up the floor, if `problem` is about snapshots that have no room.
    pub(super) fn offer_floor(&self, name: &Name, problem: &mut ProblemView) {
        if !mentions_full_disk(problem) {
            return;
        }
        let lineage = Lineage::of(name, self.local_view());
        let Some(oldest) = lineage.floor().min_by_key(|snapshot| snapshot.version.position())
        else {
            return;
        };

        problem.detail += " Covey doesn't delete yesterday's snapshot to make room, nor one from \
                           before many files were replaced. Give snapshots more space, or delete \
                           that history.";
        problem.remedies.insert(0, Remedy::discard_floor(name, oldest));
    }
}
