//! Replacement for a catalog that cannot be read.

use super::{Capture, Catalog};
use crate::{
    agent::{DataSetId, Holder, HolderState, Version},
    ids::NodeId,
};

impl Catalog {
    /// Rebuilds a lost catalog from `captures`, its stored files, oldest first. They form a history
    /// in the data set [`DataSetId::RECOVERED`], which stays until a person discards it.
    #[must_use]
    pub fn recovered(me: NodeId, captures: &[Capture]) -> Self {
        let set = DataSetId::RECOVERED;
        let holder = Holder { set, node: me, term: 0, round: 0, state: HolderState::Open };

        let mut catalog = Self::default();
        let mut version = Version::empty(set);
        for capture in captures {
            let parent = catalog.snapshots.last().cloned();
            version = catalog.add_child(&version, parent.as_ref(), &holder, capture);
        }

        catalog
    }
}
