//! Ledger, auctions and reservations of the cluster, replicated through the Raft log.
//!
//! [`MarketState`] is a deterministic state machine: nodes that applied the same entries hold the
//! same balances, holds, open auctions and outcomes.
//!
//! A *hold* reserves credits for one purpose, such as a bid, by moving them to the *escrow*
//! account. The *steward* of an auction or hold is the live member that is selected to act for it.
//!
//! # Invariants
//!
//! - **$1 Conserved.** After every entry the balances of all accounts add up to zero. Only
//!   [`Account::Issue`](covey_types::account::Account::Issue) is negative, by the amount issued.
//! - **$2 Holds are covered.** The balance of
//!   [`Account::Escrow`](covey_types::account::Account::Escrow) equals the sum of the open holds.
//!   Each hold ends at a deadline, or with the auction, reservation or task that it belongs to.
//! - **$3 One outcome.** An auction ends once, in one entry, which also makes the payments. The
//!   price of a reservation stays on hold.
//! - **$4 Sealed.** Before its reveal, a sealed bid is known here only by its commitment.
//! - **$5 Own accounts only.** A node spends from its owner's account and from those of its agents.
//!   Only the node of an agent's latest known instance acts for the agent.
//! - **$6 Paid as served.** A user pays only for the reserved time in which the target was reported
//!   as available. Time that the user gives up costs half its price.
//! - **$7 One holder.** No two reservations of one target overlap.
//!
//! Checked by `market/tests` against models with random seeds, and by the simulation `market`.
//!
//! # Authorization
//!
//! The network authenticates the proposing node, and the leader accepts an agent's request only
//! from the node that runs the agent. After a failover, an old instance of the agent may still be
//! running somewhere. The ledger therefore remembers the newest instance that has made a request,
//! with its node, and rejects requests from older instances and from other nodes.
//!
//! When an agent's account is closed, its credits go to the agent's owner. The leader checks in the
//! agent's specification that the command names the right owner. If an auction requires a
//! capability, only the bidder's own node checks it, before it proposes the bid.
//!
//! # Out of scope
//!
//! - Timers: the steward of an auction or hold proposes its end. This module only checks that entry
//!   against the Raft clock, the time that the leader stamps on every entry.
//! - Secrets: the amount and nonce of a sealed bid stay with the bidder until the reveal.
#![deny(clippy::arithmetic_side_effects, clippy::float_arithmetic)]

pub mod allowance;
pub mod auction;
mod command;
mod due;
pub mod ledger;
mod machine;
pub mod reservation;
#[cfg(test)]
mod tests;

pub use auction::Auctions;
pub use command::{
    MarketCommand, MarketError, MarketResponse, MarketResult, Party, ProposalOrigin,
};
pub use due::DueProposals;
pub use ledger::Ledger;
pub use machine::MarketState;
