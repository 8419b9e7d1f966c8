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
//! - **$6 Paid as served.** The holder of a reservation pays for the reported part of the span in
//!   which the target was available, and for half of any remaining time that the holder gives up.
//! - **$7 One holder.** No two reservations of one target overlap.
//!
//! Checked by `market/tests` against models with random seeds, and by the simulation `market`.
//!
//! # Authorization
//!
//! The network authenticates the proposing node. For each agent the log knows the latest instance
//! that made a request: requests of an earlier instance, or of another node for the same instance,
//! are rejected. The leader accepts requests of an agent only from the node that runs the agent.
//!
//! To close the account of an agent, the leader compares the owner with the specification. The
//! capability required by an auction is checked only by the node of the agent, before the proposal.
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
