//! Commands of the coordination primitives and their results.
//!
//! Commands are written to the Raft log, and every node applies them in the same order. The
//! *revision* of a command is its number in that order. Revisions identify queued requests, and
//! serve as versions of values and as *fencing tokens*, which tell the grants of a lock apart.

use std::time::Duration;

use covey_types::{
    event::BarrierBreak,
    ids::{Name, NodeId},
    lease::{LeaseHolder, LockKey},
};
use serde::{Deserialize, Serialize};

use crate::coordination::{CoordinationError, VariableTerms};

/// Command that changes a primitive.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CoordinationCommand {
    /// Acquires a lease, or joins the queue. A current holder keeps its token and has its lease
    /// renewed.
    Acquire {
        lock: LockKey,
        holder: LeaseHolder,
        /// Number of permits: 1 except for semaphores; fixed while the lock is held.
        permits: u32,
        lease: Duration,
        /// `true` to join the queue if no permit is free.
        wait: bool,
    },
    /// Renews a lease. Only its holder may do so.
    Renew { lock: LockKey, token: u64 },
    /// Releases a lease. Only its holder may do so.
    Release { lock: LockKey, token: u64 },
    /// Removes a request from the queue. Other requests of the same holder stay queued.
    Withdraw {
        lock: LockKey,
        holder: LeaseHolder,
        /// Revision of the request.
        request_revision: u64,
        /// `true` if the client has gone away. If the request was granted in the meantime, nobody
        /// would use the lease, so it is released.
        gone: bool,
    },
    /// Ends a lease that was not renewed in time. Proposed by the Raft leader, by its monotonic
    /// clock.
    Expire {
        lock: LockKey,
        token: u64,
        /// Revision of the last renewal that the leader saw. If the lease has been renewed since,
        /// the command has no effect.
        renewed: u64,
    },
    /// Removes a lost node from all lock queues, and breaks the barriers at which it waits.
    /// Proposed by the Raft leader, or by the node itself after a restart.
    Depart {
        node: NodeId,
        /// Requests after this revision are kept, because the node may have come back and made
        /// them.
        before: u64,
    },
    /// Arrives at a barrier.
    Arrive {
        barrier: Name,
        party: LeaseHolder,
        /// Number of parties required to open; fixed while a party waits.
        parties: u32,
    },
    /// Leaves a barrier before it opens, which breaks the round.
    Leave { barrier: Name, round: u64, party: LeaseHolder, cause: BarrierBreak },
    /// Adds to a counter; a new counter starts at zero.
    Add {
        counter: Name,
        /// Amount to add; may be negative.
        by: i64,
    },
    /// Creates a variable with a rule.
    Register { variable: Name, value: String, terms: VariableTerms },
    /// Writes a variable.
    Write {
        variable: Name,
        value: String,
        /// If set, the write succeeds only at this version. `Some(0)` means "only if it does not
        /// exist".
        expected: Option<u64>,
    },
    /// Removes a variable.
    Erase {
        variable: Name,
        /// Version required for the removal.
        expected: Option<u64>,
    },
    /// Settles a question permanently: the first proposed value stands.
    Decide { question: Name, value: String },
    /// Removes the answer to a question, which can then be settled again.
    Reopen { question: Name },
    /// Applies a command only while a lease is active.
    Fenced {
        lock: LockKey,
        token: u64,
        /// Command to apply; another `Fenced` is rejected.
        command: Box<Self>,
    },
    /// Revokes a lease on behalf of an admin, who need not be the holder. The token identifies
    /// the lease, so a newer holder is unaffected.
    Revoke { lock: LockKey, token: u64 },
    /// Breaks a round of a barrier for all parties on behalf of an admin.
    Break {
        barrier: Name,
        round: u64,
        /// Admin.
        by: LeaseHolder,
    },
    /// Removes a counter, which then reads as zero.
    Discard { counter: Name },
}

/// Result of a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CoordinationResponse {
    /// The lease is active.
    Held {
        /// Fencing token, greater than every earlier token of the lock.
        token: u64,
    },
    /// No permit is free; the request is queued.
    Queued {
        /// Number of waiters ahead, without the holders.
        ahead: u32,
        /// Revision of the request.
        request_revision: u64,
    },
    /// The lease or the wait has ended.
    Free,
    /// The party has arrived at the barrier.
    Arrived {
        round: u64,
        /// Number of missing parties; 0: the barrier opened.
        missing: u32,
    },
    /// The counter was changed.
    Counted { value: i64 },
    /// The variable was written. The value is left out to keep the response small, because
    /// responses are stored for retries.
    Wrote { version: u64 },
    /// The variable, counter or answer no longer exists.
    Erased,
    /// The question is settled.
    Decided {
        /// Revision of the decision; the answer is read from the state.
        version: u64,
        /// `true` if this proposal settled the question.
        first: bool,
    },
}

/// Result of a command; an error means that nothing changed.
pub type CoordinationResult = Result<CoordinationResponse, CoordinationError>;

impl CoordinationCommand {
    /// Rejects a user's command if it concerns a lock that nodes use internally. Such locks ensure
    /// that an exclusive agent runs only once, and that a name has only one holder.
    ///
    /// # Errors
    ///
    /// [`CoordinationError::NodeOnly`].
    pub fn check_for_user(&self) -> Result<(), CoordinationError> {
        if let Some(lock) = self.lock_key()
            && lock.kind.is_node_only()
        {
            return Err(CoordinationError::NodeOnly { lock: lock.clone() });
        }
        Ok(())
    }

    /// Returns the key of the lock whose lease or queue the command changes.
    #[must_use]
    pub fn lock_key(&self) -> Option<&LockKey> {
        match self {
            Self::Acquire { lock, .. }
            | Self::Renew { lock, .. }
            | Self::Release { lock, .. }
            | Self::Revoke { lock, .. }
            | Self::Withdraw { lock, .. }
            | Self::Expire { lock, .. } => Some(lock),
            Self::Fenced { command, .. } => command.lock_key(),
            Self::Depart { .. }
            | Self::Arrive { .. }
            | Self::Leave { .. }
            | Self::Break { .. }
            | Self::Add { .. }
            | Self::Discard { .. }
            | Self::Register { .. }
            | Self::Write { .. }
            | Self::Erase { .. }
            | Self::Decide { .. }
            | Self::Reopen { .. } => None,
        }
    }

    /// Returns `true` for admin commands that override other users.
    #[must_use]
    pub fn is_forced(&self) -> bool {
        match self {
            Self::Fenced { command, .. } => command.is_forced(),
            Self::Revoke { .. } | Self::Break { .. } | Self::Reopen { .. } => true,
            Self::Acquire { .. }
            | Self::Renew { .. }
            | Self::Release { .. }
            | Self::Withdraw { .. }
            | Self::Expire { .. }
            | Self::Depart { .. }
            | Self::Arrive { .. }
            | Self::Leave { .. }
            | Self::Add { .. }
            | Self::Discard { .. }
            | Self::Register { .. }
            | Self::Write { .. }
            | Self::Erase { .. }
            | Self::Decide { .. } => false,
        }
    }

    /// Returns `true` if `member` may propose the command. Expiry is reserved for the Raft leader.
    #[must_use]
    pub fn is_allowed_for(&self, member: NodeId) -> bool {
        // Each node holds its names under a special lock, which no other member may touch.
        let names_owner = self.lock_key().and_then(LockKey::named_node);
        if names_owner.is_some_and(|node| node != member) {
            return false;
        }

        match self {
            Self::Acquire { holder, .. }
            | Self::Withdraw { holder, .. }
            | Self::Arrive { party: holder, .. }
            | Self::Leave { party: holder, .. }
            | Self::Break { by: holder, .. } => holder.node == member,
            Self::Expire { .. } => false,
            Self::Depart { node, .. } => *node == member,
            Self::Fenced { command, .. } => command.is_allowed_for(member),
            // A node relies on its internal leases until they run out. If one were revoked, the
            // next holder could start an exclusive agent while the previous node is still running
            // it.
            Self::Revoke { lock, .. } => !lock.kind.is_node_only(),
            Self::Renew { .. }
            | Self::Release { .. }
            | Self::Add { .. }
            | Self::Register { .. }
            | Self::Write { .. }
            | Self::Erase { .. }
            | Self::Decide { .. }
            | Self::Reopen { .. }
            | Self::Discard { .. } => true,
        }
    }
}
