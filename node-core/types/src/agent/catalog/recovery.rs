//! Rebuilds a snapshot catalog that cannot be read.
//!
//! The snapshots' files are still in the content store, but we no longer know how they relate to
//! the copies on other nodes. So we keep them as a separate history for a person to look at.

use super::{Capture, Catalog};
use crate::{
    agent::{DataSetId, Primary, PrimaryState, Version},
    ids::NodeId,
};

impl Catalog {
    /// Builds a catalog with one snapshot for each of `captures`, which are given oldest first. The
    /// snapshots belong to [`DataSetId::RECOVERED`], and stay until a person discards them.
    #[must_use]
    pub fn recovered(me: NodeId, captures: &[Capture]) -> Self {
        let set = DataSetId::RECOVERED;
        // Only a placeholder, from which `add_child` takes each snapshot's node and term.
        let primary = Primary { set, node: me, term: 0, round: 0, state: PrimaryState::Open };

        let mut catalog = Self::default();
        let mut version = Version::empty(set);
        for capture in captures {
            let parent = catalog.snapshots.last().cloned();
            version = catalog.add_child(&version, parent.as_ref(), &primary, capture);
        }

        catalog
    }
}
