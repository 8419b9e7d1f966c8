//! Commands of the registry other than the plain registration and deregistration of names.

use std::time::Duration;

use covey_types::{ids::Name, metadata::Metadata, name_claim::NameBackend};

use crate::name_registry::NameQuery;

/// Command of the registry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NameCommand {
    /// Register names for an agent of this node; they are released when the agent ends.
    RegisterFor { holder: Name, names: Vec<(Name, Metadata)> },
    /// Deregister the names of this node that match, except names of agents.
    DeregisterMatching {
        /// Filter; `after` and `limit` are ignored.
        query: NameQuery,
    },
    /// Replace the metadata of a name of this node.
    SetMetadata {
        name: Name,
        /// Revision that the metadata must have; `None` skips the check.
        expected: Option<u64>,
        /// New metadata, as a whole.
        metadata: Metadata,
    },
    /// Reply once the name is registered on any node.
    WaitFor {
        name: Name,
        /// Maximum wait, at most an hour.
        timeout: Duration,
    },
    /// Join a group, or replace the metadata of a member.
    Join {
        group: Name,
        /// Agent of this node that joins; `None` is the node itself.
        agent: Option<Name>,
        metadata: Metadata,
    },
    /// Leave a group.
    Quit {
        group: Name,
        /// Agent of this node that leaves; `None` is the node itself.
        agent: Option<Name>,
    },
    /// Set the backend of a namespace; names keep their owners.
    SetBackend { namespace: String, backend: NameBackend },
    /// Remove every name, group membership and agent of a namespace, on every node.
    CleanUp { namespace: String },
}
