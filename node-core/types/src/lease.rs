//! Keys and holders of leases.
//!
//! A lease is a right that ends at a deadline unless its holder renews it. Locks, elections and
//! semaphores are all built on leases, and nodes use them to keep agents and names unique. The
//! state machine that grants leases is in `covey_cluster_logic`.

use std::fmt;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::ids::{Name, NodeId};

/// Kind of resource that a lease grants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum LockKind {
    /// Lock: one holder.
    Lock,
    /// Election: the holder is the leader, and its fencing token is the term.
    Election,
    /// Semaphore: as many holders as permits.
    Semaphore,
    /// Exclusive agent: only the holding node may run the agent. Only nodes acquire and release it.
    Agent,
    /// One lease that covers all the names that a node owns in namespaces with the backend
    /// `consensus`. The key's name is the node's id, and only that node acquires and releases it.
    Names,
}

impl LockKind {
    /// Returns `true` if only nodes acquire and release leases of this kind.
    #[must_use]
    pub fn is_node_only(self) -> bool {
        match self {
            Self::Agent | Self::Names => true,
            Self::Lock | Self::Election | Self::Semaphore => false,
        }
    }
}

/// Lock key: kind and name. Each kind has a separate namespace.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
pub struct LockKey {
    pub kind: LockKind,
    /// Name within the kind.
    pub name: Name,
}

/// Identifies who holds a lease, waits for one, or waits at a barrier.
///
/// This is either an agent or a *session*, which is a name under which a person or an ordinary
/// program on the node takes leases.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
pub struct LeaseHolder {
    /// Node of the session or agent.
    pub node: NodeId,
    /// Session of a person or program on the node, or name of an agent.
    pub session: Name,
    /// `true` if the holder is an agent. An agent and a session of the same name are different
    /// holders.
    pub agent: bool,
    /// Session within the agent. Each is a holder of its own, so that the concurrent calls of one
    /// agent exclude each other. Absent if the agent as a whole is the holder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub agent_session: Option<Name>,
}

impl LeaseHolder {
    /// Creates the holder for a session of a person, a program or the node itself.
    #[must_use]
    pub fn session(node: NodeId, session: Name) -> Self {
        Self { node, session, agent: false, agent_session: None }
    }

    /// Creates the holder for an agent that runs on `node`.
    #[must_use]
    pub fn agent(node: NodeId, name: Name) -> Self {
        Self { node, session: name, agent: true, agent_session: None }
    }

    /// Returns the name of the agent; `None` if the holder is not an agent.
    #[must_use]
    pub fn agent_name(&self) -> Option<&Name> {
        self.agent.then_some(&self.session)
    }

    /// Returns `true` if a caller on `node` may act for this holder. `agent` is the calling agent,
    /// or `None` for a session.
    ///
    /// Any session of a node may act for any other, because all of them belong to one user; the
    /// fencing token tells their leases apart. The same holds for the sessions within one agent.
    #[must_use]
    pub fn permits_caller(&self, node: NodeId, agent: Option<&Name>) -> bool {
        self.node == node && self.agent_name() == agent
    }
}

impl LockKey {
    /// Returns the key of a lock.
    #[must_use]
    pub fn lock(name: Name) -> Self {
        Self { kind: LockKind::Lock, name }
    }

    /// Returns the key of an election.
    #[must_use]
    pub fn election(name: Name) -> Self {
        Self { kind: LockKind::Election, name }
    }

    /// Returns the key of an exclusive agent.
    #[must_use]
    pub fn agent(name: Name) -> Self {
        Self { kind: LockKind::Agent, name }
    }

    /// Returns the key of the lease on all names of a node.
    #[must_use]
    pub fn names(node: NodeId) -> Self {
        Self { kind: LockKind::Names, name: Name::from_node_id(node) }
    }

    /// Returns the node of a [`LockKind::Names`] key.
    #[must_use]
    pub fn named_node(&self) -> Option<NodeId> {
        if self.kind != LockKind::Names {
            return None;
        }
        self.name.as_str().parse().ok()
    }

    /// Returns the key of a semaphore.
    #[must_use]
    pub fn semaphore(name: Name) -> Self {
        Self { kind: LockKind::Semaphore, name }
    }
}

impl fmt::Display for LockKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.kind {
            LockKind::Lock => "lock",
            LockKind::Election => "election",
            LockKind::Semaphore => "semaphore",
            LockKind::Agent => "agent",
            LockKind::Names => return write!(f, "the lease on the names of {}", self.name),
        };
        write!(f, "the {kind} {}", self.name)
    }
}

impl fmt::Display for LeaseHolder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} on {}", self.session, self.node.short())
    }
}
