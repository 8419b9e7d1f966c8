//! State that auctions of all kinds have in common.
//!
//! The *lot* is the thing on sale. An auction may *solicit* bids: every node then asks its eligible
//! agents, and reports how many it asked. The bids themselves are kept in the [`Rules`].

use std::fmt;

use covey_types::{
    account::Account,
    ids::{Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::market::{
    auction::{AuctionOutcome, Rules},
    reservation::ReservationTerms,
};

/// Open or closed auction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Auction {
    /// Description of the thing on sale.
    pub lot: String,
    pub seller: Account,
    /// Node that proposed the auction.
    pub by: NodeId,
    /// Raft clock at the opening, in nanoseconds.
    pub opened: u64,
    /// Wall-clock time of the proposing node at the opening.
    pub at: Wall,
    /// Raft clock at the end, in nanoseconds; zero for an open auction.
    pub ended: u64,
    pub phase: AuctionPhase,
    /// Eligible bidders.
    pub qualification: AuctionQualification,
    /// `true` if nodes ask their eligible agents for bids.
    pub solicits: bool,
    /// Each node's report on the agents that it has asked for bids.
    pub solicitations: Vec<AuctionTally>,
    /// Kind of the auction, with its options and its bids.
    pub rules: Rules,
    /// Outcome of a closed auction.
    pub outcome: Option<AuctionOutcome>,
    /// Reason of the cancellation.
    pub reason: Option<String>,
    /// Reservation that is on sale, if any. The seller of such an auction is the account `fees`, so
    /// no bidder can close or cancel the auction.
    #[serde(default)]
    pub reservation: Option<ReservationTerms>,
}

/// Phase of an auction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum AuctionPhase {
    /// Accepts bids.
    Open,
    /// Accepts reveals of sealed bids.
    Revealing,
    /// Closed with a sale.
    Sold,
    /// Closed without a sale.
    Unsold,
    /// Cancelled by the seller.
    Cancelled,
}

/// Eligible bidders of an auction.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AuctionQualification {
    /// Capability required of bidding agents, as known to their nodes; `None` admits all accounts.
    pub capability: Option<Name>,
    /// Accounts that may bid; empty for no restriction.
    pub bidders: Vec<Account>,
}

/// One node's report on asking its agents for bids.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AuctionTally {
    /// Soliciting node.
    pub node: NodeId,
    /// Number of agents that were asked.
    pub solicited: u32,
    /// Agents that timed out.
    pub silent: Vec<Name>,
}

impl AuctionPhase {
    /// Returns `true` if the auction is closed.
    #[must_use]
    pub fn is_over(self) -> bool {
        !matches!(self, Self::Open | Self::Revealing)
    }

    /// Returns the name of the phase.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Revealing => "revealing",
            Self::Sold => "sold",
            Self::Unsold => "unsold",
            Self::Cancelled => "cancelled",
        }
    }
}

impl fmt::Display for AuctionPhase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl AuctionQualification {
    /// Maximum number of listed accounts; larger groups are selected by a capability.
    pub const MAX_ACCOUNTS: usize = 100;

    /// Returns `true` if the account may bid, as far as the log can verify.
    #[must_use]
    pub fn admits(&self, account: &Account) -> bool {
        let is_invited = self.bidders.is_empty() || self.bidders.contains(account);
        // The cluster state does not know an agent's capabilities, so the agent's node checks them.
        // All we can do here is to rule out users, who have none.
        let may_have_capability = self.capability.is_none() || matches!(account, Account::Agent(_));
        is_invited && may_have_capability
    }
}
