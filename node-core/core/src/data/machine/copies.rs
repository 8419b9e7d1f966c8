//! Knowledge about the copies on other members that has to outlast a restart of this node.

use covey_types::agent::{Catalog, DataOperation};

use super::Evaluation;

impl Evaluation<'_> {
    /// Returns the operation that records the copies on other members, if they have changed.
    pub(super) fn record_copies(&self, catalog: &Catalog) -> Option<DataOperation> {
        let head = self.lineage.head().filter(|_| !catalog.snapshots.is_empty())?;
        let mut copies = catalog.copies.clone();

        copies.writers.retain(|node, _| self.view.roster.role(*node).is_some());
        for (node, record) in self.lineage.present().filter(|(node, _)| *node != self.me) {
            let copy = record.tips.iter().find(|tip| head.version.descends_from(&tip.version));
            copies.writers.extend(copy.map(|copy| (node, copy.change.writer)));
        }

        (copies != catalog.copies).then_some(DataOperation::RecordCopies(copies))
    }
}
