//! Roles of members.
//!
//! A program has the rights of the user who runs Covey, so a member that may start programs on the
//! others can do whatever they can. No role lies between hosting programs and administering.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Role of a member; includes the permissions of all preceding roles.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, TS)]
#[serde(from = "StoredRole", into = "StoredRole")]
#[ts(rename_all = "snake_case")]
pub enum Role {
    /// Sees the state of the cluster; changes nothing, hosts nothing.
    Observer,
    /// Hosts agents and calls them; changes nothing.
    Worker,
    /// Runs programs, changes the cluster, and admits and revokes members.
    Admin,
}

/// Role as it is stored and signed. Its position is part of a certificate's signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Role", rename_all = "snake_case")]
pub(super) enum StoredRole {
    Observer,
    Worker,
    /// Role with which version 0.1.0 let a member run programs; it counts as admin.
    Operator,
    Admin,
}

impl From<StoredRole> for Role {
    fn from(stored: StoredRole) -> Self {
        match stored {
            StoredRole::Observer => Self::Observer,
            StoredRole::Worker => Self::Worker,
            StoredRole::Operator | StoredRole::Admin => Self::Admin,
        }
    }
}

impl From<Role> for StoredRole {
    fn from(role: Role) -> Self {
        match role {
            Role::Observer => Self::Observer,
            Role::Worker => Self::Worker,
            Role::Admin => Self::Admin,
        }
    }
}
