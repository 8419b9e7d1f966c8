//! Membership and failure detection.
//!
//! A member is a node whose certificate leads back to the cluster key and is not revoked. Only
//! members may enter the *fabric*, the network of the cluster. Every node judges the liveness of
//! its peers by itself, from four kinds of evidence:
//!
//! - Heartbeats (Hayashibara, Défago, Yared, Katayama, *The φ Accrual Failure Detector*, SRDS
//!   2004).
//! - Indirect probes and refutations (Das, Gupta, Motivala, *SWIM*, DSN 2002).
//! - Suspicions of other members, and the health of local timers (Dadgar, Phillips, Currey,
//!   *Lifeguard: Local Health Awareness for More Accurate Failure Detection*, DSN-W 2018).
//! - Refused dial attempts.
//!
//! # Invariants
//!
//! - **M1 Certified.** Only certified, unrevoked nodes are allowed into the fabric.
//! - **M2 Two witnesses.** Refused connections mark a node as down only if two members were
//!   refused, or one if no other is alive. Otherwise it takes
//!   [`SILENCE_TIMEOUT`](covey_types::limits::SILENCE_TIMEOUT) of direct and indirect silence.
//! - **M3 Late timers accuse nobody.** Time in which this node's timers did not run does not count
//!   as a peer's silence, and late timers stretch every threshold.
//! - **M4 Refutable.** An accusation no longer counts once the accused node has a later liveness
//!   version. A node's version grows when it restarts, and each time it refutes an accusation.
//! - **M5 Waking first asks.** After waking from sleep, a node accuses no member, starts no agent
//!   and claims no name until it has synchronized with a member and a grace period has passed.
//! - **M6 Seen from inside.** The loss of a member counts as seen only if this node has been awake
//!   since before the member's last message, and has evidence that it was not cut off itself. Any
//!   of these will do: the member's machine refuses connections; this node's router or link still
//!   works, and half of the members are reachable; or a majority stays reachable for five minutes.
//!
//! # Not here
//!
//! New members are admitted by `pairing`.

mod detector;
mod health;
mod heartbeat;
mod judge;
mod link;
mod loss;
mod machine;
mod overdue;
mod peer;
mod probe;
mod rest;
mod roster;
mod sleep;
mod suspicion;
#[cfg(test)]
mod tests;
mod views;
mod witness;

pub use detector::PhiEstimator;
pub use health::Health;
pub use loss::Loss;
pub(crate) use loss::LossSide;
pub use machine::Membership;
pub use peer::Peer;
pub use roster::Roster;
pub(crate) use roster::{limit_serial, successors_of};
pub use suspicion::{CONFIRMATIONS, timeout};
