//! Arguments of `covey coordination`, and of the commands for its primitives, such as `covey lock`.

mod variable;

use std::time::Duration;

use clap::{Args, Subcommand};
use covey_node::control::Fence;
use covey_types::{Name, lease::LockKey, scope::ReplicationScope};
use serde::de::DeserializeOwned;

use crate::text::parse_span;

pub(crate) use variable::VariableVerb;

/// Terms of a lease.
#[derive(Debug, Args)]
pub(crate) struct HoldArgs {
    /// Session that holds the lease: requests under one session of this node count as one holder;
    /// default: a new session for each command
    #[arg(long, value_name = "NAME")]
    pub session: Option<Name>,
    /// Duration of the lease without renewal, one second to twelve hours; default: setting
    /// `locks.lease`
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub lease: Option<Duration>,
    /// Time to wait in the queue, at most an hour
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub wait: Option<Duration>,
    /// Idempotency key: a request repeated by the same session within ten minutes is granted once
    #[arg(long, requires = "session")]
    pub key: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum PrimitiveVerb {
    /// Locks with one holder in the cluster
    Lock {
        #[command(subcommand)]
        verb: LockVerb,
    },
    /// Leader elections
    Election {
        #[command(subcommand)]
        verb: ElectionVerb,
    },
    /// Semaphores with a limited number of permits
    Semaphore {
        #[command(subcommand)]
        verb: SemaphoreVerb,
    },
    /// Barriers that open once all parties have arrived
    Barrier {
        #[command(subcommand)]
        verb: BarrierVerb,
    },
    /// Decisions: questions that are settled once
    Decision {
        #[command(subcommand)]
        verb: DecisionVerb,
    },
    /// Counters that lose no update
    Counter {
        #[command(subcommand)]
        verb: CounterVerb,
    },
    /// Variables with versions
    Variable {
        #[command(subcommand)]
        verb: VariableVerb,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum CoordinationVerb {
    /// Show what a forced recovery on this node would keep, and what it may lose
    Recovery,
    /// Recover the Raft group from this node's state, without voters that are lost for good; run
    /// `recovery` first
    Recover {
        /// Confirm the loss of changes that this node lacks
        #[arg(long)]
        yes: bool,
    },
    /// List archives of clusters that this node left, or show one
    Archive {
        /// Id of the archive, from the list
        id: Option<u64>,
    },
    /// Restore the contents of an archive that this cluster lacks, and list conflicts
    Replay {
        /// Id of the archive
        id: u64,
    },
    /// Quarantine this node's damaged Raft store and continue without it; only if no other node can
    /// refill it
    Quarantine {
        /// Confirm the loss of everything in the store
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum LockVerb {
    /// Acquire a lock; prints its fencing token
    Acquire {
        /// Name of the lock
        name: Name,
        #[command(flatten)]
        hold: HoldArgs,
    },
    /// Renew the lease
    Renew {
        /// Name of the lock
        name: Name,
        /// Fencing token of the lease
        token: u64,
    },
    /// Release a lock
    Release {
        /// Name of the lock
        name: Name,
        /// Fencing token of the lease
        token: u64,
    },
    /// Revoke a lock as an operator: fences the token and grants the lock to the next in the queue
    Revoke {
        /// Name of the lock
        name: Name,
        /// Fencing token of the holder, from `covey coordination`
        token: u64,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum ElectionVerb {
    /// Stand for election; prints the term once elected
    Campaign {
        /// Name of the election
        name: Name,
        #[command(flatten)]
        hold: HoldArgs,
    },
    /// Renew the lease of the term
    Renew {
        /// Name of the election
        name: Name,
        /// Term of the leader
        term: u64,
    },
    /// Resign; the next candidate leads
    Resign {
        /// Name of the election
        name: Name,
        /// Term of the leader
        term: u64,
    },
    /// Depose a leader as an operator: fences the term, and the next candidate leads
    Depose {
        /// Name of the election
        name: Name,
        /// Term of the leader, from `covey coordination`
        term: u64,
    },
    /// Print the leader and each successor, until Ctrl-C
    Observe {
        /// Name of the election
        name: Name,
        /// Print the current leader and exit
        #[arg(long)]
        once: bool,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum SemaphoreVerb {
    /// Acquire a permit; prints its fencing token
    Acquire {
        /// Name of the semaphore
        name: Name,
        /// Number of permits; must be the same in every request
        permits: u32,
        #[command(flatten)]
        hold: HoldArgs,
    },
    /// Renew the lease of a permit
    Renew {
        /// Name of the semaphore
        name: Name,
        /// Fencing token of the permit
        token: u64,
    },
    /// Release a permit
    Release {
        /// Name of the semaphore
        name: Name,
        /// Fencing token of the permit
        token: u64,
    },
    /// Revoke a permit as an operator: fences the token and grants the permit to the next in the
    /// queue
    Revoke {
        /// Name of the semaphore
        name: Name,
        /// Fencing token of the holder, from `covey coordination`
        token: u64,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum BarrierVerb {
    /// Wait until all parties have arrived; fails if the barrier breaks
    Wait {
        /// Name of the barrier
        name: Name,
        /// Number of parties, including this one
        parties: u32,
        /// Session that waits: requests under one session of this node count as one party; default:
        /// a new session for each command
        #[arg(long, value_name = "NAME")]
        session: Option<Name>,
        /// Time to wait, at most an hour; the barrier then breaks for all parties
        #[arg(long, value_name = "SPAN", default_value = "1m", value_parser = parse_span)]
        wait: Duration,
    },
    /// Break a barrier as an operator; all waiting parties are notified
    Break {
        /// Name of the barrier
        name: Name,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum CounterVerb {
    /// Add to a counter; prints the new value
    Add {
        /// Name of the counter
        counter: Name,
        /// Amount; negative amounts subtract
        #[arg(default_value_t = 1, allow_negative_numbers = true)]
        by: i64,
        /// `global`: always writable, merged later; `cluster`: by consensus, the default of a new
        /// counter
        #[arg(long, value_name = "SCOPE", value_parser = parse_word::<ReplicationScope>)]
        scope: Option<ReplicationScope>,
        /// Only while this lock is held under this fencing token
        #[arg(long, value_name = "LOCK:TOKEN", value_parser = parse_fence)]
        fence: Option<Fence>,
        /// Idempotency key: a request repeated within ten minutes changes the counter once
        #[arg(long)]
        key: Option<String>,
    },
    /// Print the value of a counter
    Get {
        /// Name of the counter
        counter: Name,
        /// `global` or `cluster`, if the name exists in both scopes
        #[arg(long, value_name = "SCOPE", value_parser = parse_word::<ReplicationScope>)]
        scope: Option<ReplicationScope>,
        /// Read this node's replica, which may be stale, without asking other nodes
        #[arg(long)]
        stale: bool,
    },
    /// Remove a counter of scope `cluster`; it restarts at zero
    Rm {
        /// Name of the counter
        counter: Name,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum DecisionVerb {
    /// Propose an answer; prints the settled one
    Propose {
        /// Name of the question
        question: Name,
        /// Proposed answer, at most 64 KiB
        value: String,
    },
    /// Print the settled answer
    Get {
        /// Name of the question
        question: Name,
        /// Read this node's replica, which may be stale, without asking other nodes
        #[arg(long)]
        stale: bool,
    },
    /// Delete the answer, so that the question can be settled again
    Reopen {
        /// Name of the question
        question: Name,
    },
}

/// Parses an enum variant from its serialized name, as the control interface spells it.
fn parse_word<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    serde_json::from_value(text.into()).map_err(|error| error.to_string())
}

/// Parses a lock and its fencing token.
fn parse_fence(text: &str) -> Result<Fence, String> {
    const EXPECTED: &str = "expected a lock and its token, like backup:17";

    let (lock, token) = text.rsplit_once(':').ok_or(EXPECTED)?;
    let lock = Name::new(lock).map_err(|error| error.to_string())?;
    let token = token.parse().map_err(|_| EXPECTED)?;
    Ok(Fence { lock: LockKey::lock(lock), token })
}
