//! Members that an owner trusts with a secret, or with the data of an agent.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{certificate::Role, ids::NodeId};

/// Members that the owner of a secret or an agent trusts. This depends only on the owner's choice
/// and on the roles that admins grant, so a member cannot add itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum Audience {
    /// All admins, also those that join later.
    #[default]
    // Backups of version 0.1.0 have the alias.
    #[serde(alias = "operators")]
    Admins,
    /// The owner and these members.
    Only(BTreeSet<NodeId>),
}

impl Audience {
    /// Returns `true` if `node` belongs to the audience of `owner`. `role` is the current role of
    /// `node`, or `None` if it is not a member.
    ///
    /// Observers belong to no audience, and the owner counts only as an admin.
    #[must_use]
    pub fn includes(&self, owner: NodeId, node: NodeId, role: Option<Role>) -> bool {
        let Some(role) = role else { return false };
        let is_admin = role == Role::Admin;

        match self {
            Self::Admins => is_admin,
            Self::Only(nodes) => {
                let is_owner = is_admin && node == owner;
                let is_listed = role >= Role::Worker && nodes.contains(&node);
                is_owner || is_listed
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn worker_needs_to_be_chosen_and_an_observer_never_counts() {
        let [owner, chosen, other] = [1, 2, 3].map(|byte| NodeId([byte; 32]));
        let roles = [None, Some(Role::Observer), Some(Role::Worker), Some(Role::Admin)];
        let by_role =
            |audience: &Audience, node| roles.map(|role| audience.includes(owner, node, role));
        let only = Audience::Only([chosen].into());

        assert_eq!(by_role(&Audience::Admins, other), [false, false, false, true]);
        assert_eq!(by_role(&only, owner), [false, false, false, true]);
        assert_eq!(by_role(&only, chosen), [false, false, true, true]);
        assert_eq!(by_role(&only, other), [false; 4]);
    }
}
