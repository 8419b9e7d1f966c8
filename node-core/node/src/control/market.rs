//! Commands about credits, auctions and reservations.

mod auction;
mod ledger;
mod reservation;

pub use auction::*;
pub use ledger::*;
pub use reservation::*;
