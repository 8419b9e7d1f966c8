//! Arguments of `covey coordination` and its primitives, such as locks.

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
    /// Name to act under. Commands on this computer with the same name count as one owner. Default:
    /// a new name each time
    #[arg(long, value_name = "NAME")]
    pub session: Option<Name>,
    /// How long you keep it unless you renew it, from 1s to 12h. Default: the setting `locks.lease`
    #[arg(long, value_name = "DURATION", value_parser = parse_span)]
    pub lease: Option<Duration>,
    /// How long to wait if it is taken, up to an hour
    #[arg(long, value_name = "DURATION", value_parser = parse_span)]
    pub wait: Option<Duration>,
    /// Make retries safe: requests with this key and session within ten minutes count as one
    #[arg(long, requires = "session")]
    pub key: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum PrimitiveVerb {
    /// Let only one program do something at a time
    Lock {
        #[command(subcommand)]
        verb: LockVerb,
    },
    /// Choose a leader among several programs
    Election {
        #[command(subcommand)]
        verb: ElectionVerb,
    },
    /// Limit how many programs do something at once
    Semaphore {
        #[command(subcommand)]
        verb: SemaphoreVerb,
    },
    /// Make programs wait for each other
    Barrier {
        #[command(subcommand)]
        verb: BarrierVerb,
    },
    /// Agree on one answer to a question
    Decision {
        #[command(subcommand)]
        verb: DecisionVerb,
    },
    /// Count something from several computers
    Counter {
        #[command(subcommand)]
        verb: CounterVerb,
    },
    /// Share a value between computers
    Variable {
        #[command(subcommand)]
        verb: VariableVerb,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum CoordinationVerb {
    #[command(flatten)]
    Primitive(PrimitiveVerb),
    /// Show what a forced recovery on this computer would keep, and what it may lose
    Recovery,
    /// Continue without computers that are lost for good. This can lose changes, so run `recovery`
    /// first
    Recover {
        /// Accept losing the changes that never reached this computer
        #[arg(long)]
        yes: bool,
    },
    /// Show what this computer saved from clusters that it left
    Archive {
        /// Id of the archive, from the list
        id: Option<u64>,
    },
    /// Restore what is missing in this cluster from an archive, and list conflicts
    Replay {
        /// Id of the archive
        id: u64,
    },
    /// Set this computer's damaged Raft store aside, and continue without it. Do this only if no
    /// other computer has a copy
    Quarantine {
        /// Accept losing everything in the store
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum LockVerb {
    /// Take a lock, and print its fencing token, which you need to renew or release it
    Acquire {
        /// Name of the lock
        name: Name,
        #[command(flatten)]
        hold: HoldArgs,
    },
    /// Keep a lock for longer
    Renew {
        /// Name of the lock
        name: Name,
        /// Token that `acquire` printed
        token: u64,
    },
    /// Release a lock
    Release {
        /// Name of the lock
        name: Name,
        /// Token that `acquire` printed
        token: u64,
    },
    /// Take a lock away from its owner, and give it to the next in line. The old token stops
    /// working
    Revoke {
        /// Name of the lock
        name: Name,
        /// The owner's token, from `covey coordination`
        token: u64,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum ElectionVerb {
    /// Try to become the leader, and print the term number if you do
    Campaign {
        /// Name of the election
        name: Name,
        #[command(flatten)]
        hold: HoldArgs,
    },
    /// Stay the leader for longer
    Renew {
        /// Name of the election
        name: Name,
        /// Term number that `campaign` printed
        term: u64,
    },
    /// Step down, so that the next candidate leads
    Resign {
        /// Name of the election
        name: Name,
        /// Term number that `campaign` printed
        term: u64,
    },
    /// Remove the leader, so that the next candidate leads. The old term stops working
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
    /// Acquire a permit, and print its fencing token
    Acquire {
        /// Name of the semaphore
        name: Name,
        /// Number of permits. Must be the same in every request
        permits: u32,
        #[command(flatten)]
        hold: HoldArgs,
    },
    /// Keep a permit for longer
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
    /// Take a permit away, and give it to the next in line. The old token stops working
    Revoke {
        /// Name of the semaphore
        name: Name,
        /// The owner's token, from `covey coordination`
        token: u64,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum BarrierVerb {
    /// Wait until all parties have arrived. Fails if the barrier breaks
    Wait {
        /// Name of the barrier
        name: Name,
        /// Number of parties, including this one
        parties: u32,
        /// Name to wait under. Commands on this computer with the same name count as one party.
        /// Default: a new name each time
        #[arg(long, value_name = "NAME")]
        session: Option<Name>,
        /// How long to wait, up to an hour. The barrier then breaks for all parties
        #[arg(long, value_name = "DURATION", default_value = "1m", value_parser = parse_span)]
        wait: Duration,
    },
    /// Break a barrier, so that everybody stops waiting
    Break {
        /// Name of the barrier
        name: Name,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum CounterVerb {
    /// Add to a counter, and print the new value
    Add {
        /// Name of the counter
        counter: Name,
        /// Amount. Negative amounts subtract
        #[arg(default_value_t = 1, allow_negative_numbers = true)]
        by: i64,
        /// `cluster` is always exact, but needs a majority of the computers. `global` also works
        /// offline, and is merged later. Default for a new counter: `cluster`
        #[arg(long, value_name = "SCOPE", value_parser = parse_word::<ReplicationScope>)]
        scope: Option<ReplicationScope>,
        /// Only while this lock is held under this fencing token
        #[arg(long, value_name = "LOCK:TOKEN", value_parser = parse_fence)]
        fence: Option<Fence>,
        /// Make retries safe: requests with this key within ten minutes count as one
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
        /// Read this computer's copy, which may be out of date
        #[arg(long)]
        stale: bool,
    },
    /// Remove a counter of scope `cluster`. It restarts at zero
    Rm {
        /// Name of the counter
        counter: Name,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum DecisionVerb {
    /// Propose an answer, and print the answer that won
    Propose {
        /// Name of the question
        question: Name,
        /// Proposed answer, up to 64 KiB
        value: String,
    },
    /// Print the answer that won
    Get {
        /// Name of the question
        question: Name,
        /// Read this computer's copy, which may be out of date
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
