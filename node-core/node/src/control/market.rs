//! Commands about credits and auctions.

mod auction;
mod ledger;

pub use auction::*;
pub use ledger::*;
