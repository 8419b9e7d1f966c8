//! API view of held names.

use covey_types::ids::{Name, NodeId};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::name_leases::NameLease;

/// Name that a node holds exclusively.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NameLeaseView {
    pub name: Name,
    pub node: NodeId,
    /// Agent on the node that uses the name; `None`: the node itself.
    pub holder: Option<Name>,
    /// Fencing token, which is greater for each later grant of the name.
    pub token: u64,
}

impl NameLeaseView {
    /// Creates the view of a held name.
    #[must_use]
    pub fn new(name: &Name, name_lease: &NameLease) -> Self {
        let NameLease { node, token, claim, .. } = name_lease;
        Self { name: name.clone(), node: *node, holder: claim.holder.clone(), token: *token }
    }
}
