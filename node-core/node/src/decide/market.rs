//! Ledger and auctions, as used by this node's user and agents, and the duties of this node as a
//! steward, which acts on their deadlines.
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
