//! This node's side of the market: the ledger of credits, auctions and reservations.
//!
//! [`Market`] is the client through which the node's user and agents trade. Background tasks ask
//! the agents for bids, and act when a deadline has passed, for example by closing an auction.
//!
//! The state is replicated by the Raft group ([`covey_cluster_logic::market`]), so this module
//! stores none. Sealed bids of this node's user are the exception: their amounts and nonces, the
//! *openings*, stay in the data folder until the reveal phase.

mod bidders;
mod exchange;
pub(crate) mod reservations;
mod sealed_bids;
mod steward;

pub use exchange::Market;
pub(crate) use exchange::{ExchangeError, TradingParty};
pub use sealed_bids::BidOpening;
pub(crate) use sealed_bids::SealedBidStore;
pub(crate) use steward::start;
