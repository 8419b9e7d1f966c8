//! Commands of the market, their responses and errors.
//!
//! A node proposes a command to the Raft log, and every node applies it. A command never names the
//! paying account directly. It names a [`Party`], which is the owner of the proposing node or one
//! of its agents, so that a node can spend only its own credits (invariant $5 in `market`).

use covey_types::{
    account::Account,
    certificate::Role,
    ids::{Epoch, Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::market::{
    allowance::AllowanceCommand,
    auction, ledger,
    reservation::{ReservationCommand, ReservationError},
};

/// Command for the ledger, an auction, a reservation or an allowance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MarketCommand {
    /// Ledger command.
    Ledger(ledger::LedgerCommand),
    /// Auction command.
    Auction(auction::AuctionCommand),
    /// Closes the account of a removed agent. The agent's owner gets its balance, and takes its
    /// place in open holds and auctions.
    Close {
        agent: Name,
        /// Node of the user who started the agent; verified by the leader.
        owner: NodeId,
    },
    /// Command about reservations.
    Reservation(ReservationCommand),
    /// Command about allowances.
    Allowance(AllowanceCommand),
}

impl MarketCommand {
    /// Returns the least role that may propose the command.
    #[must_use]
    pub fn required_role(&self) -> Role {
        match self {
            Self::Ledger(ledger::LedgerCommand::Issue { .. })
            | Self::Allowance(AllowanceCommand::Set { .. }) => Role::Admin,
            Self::Close { .. }
            | Self::Reservation(
                ReservationCommand::Reserve(_) | ReservationCommand::Cancel { .. },
            ) => Role::Admin,
            Self::Ledger(_) | Self::Auction(_) | Self::Reservation(_) | Self::Allowance(_) => {
                Role::Worker
            }
        }
    }

    /// Returns the parties on whose behalf the command is made; empty for commands of a node or an
    /// admin.
    pub(crate) fn parties_mut(&mut self) -> Vec<&mut Party> {
        use auction::AuctionCommand as Auction;
        use ledger::LedgerCommand as Ledger;

        match self {
            Self::Ledger(
                Ledger::Transfer { from: party, .. }
                | Ledger::Hold { from: party, .. }
                | Ledger::Capture { by: party, .. }
                | Ledger::Release { by: party, .. },
            )
            | Self::Auction(
                Auction::Create { seller: party, .. }
                | Auction::Close { seller: party, .. }
                | Auction::Cancel { seller: party, .. },
            ) => vec![party],
            Self::Auction(Auction::Offer { offers, .. }) => {
                offers.iter_mut().map(|(party, _)| party).collect()
            }
            Self::Ledger(Ledger::Issue { .. } | Ledger::Expire { .. })
            | Self::Auction(Auction::Proceed { .. } | Auction::Asked { .. })
            | Self::Close { .. }
            | Self::Reservation(_)
            | Self::Allowance(_) => Vec::new(),
        }
    }
}

/// Response to an applied command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MarketResponse {
    /// Ledger response.
    Ledger(ledger::LedgerResponse),
    /// Auction response.
    Auction(auction::AuctionResponse),
    /// Result of a reservation request: the reservations that the user now has within the requested
    /// time, and the auctions for the parts that someone else wants too.
    Reserved { reservations: Vec<u64>, auctions: Vec<u64> },
    /// The change of a reservation or an allowance was recorded.
    Recorded,
}

/// Error of a command. Every node computes the same error, and the state is unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum MarketError {
    /// Ledger error.
    #[error(transparent)]
    Ledger(#[from] ledger::LedgerError),
    /// Auction error.
    #[error(transparent)]
    Auction(#[from] auction::AuctionError),
    /// Error of a reservation.
    #[error(transparent)]
    Reservation(#[from] ReservationError),
}

/// Result of a command; an error leaves the state unchanged.
pub type MarketResult = Result<MarketResponse, MarketError>;

/// Party that the proposing node acts for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Party {
    /// The owner of the node.
    Owner,
    /// An agent on the node. `epoch` numbers its instances, so that an outdated one can be refused.
    Agent { name: Name, epoch: Epoch },
}

impl Party {
    /// Returns the account of the party on `node`.
    #[must_use]
    pub fn account(&self, node: NodeId) -> Account {
        match self {
            Self::Owner => Account::Owner(node),
            Self::Agent { name, .. } => Account::Agent(name.clone()),
        }
    }
}

/// Origin and time of a proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProposalOrigin {
    /// Number of the proposal in the log.
    pub number: u64,
    /// Proposing node.
    pub by: NodeId,
    /// Wall clock of that node, for display and for the spans of reservations.
    pub at: Wall,
    /// Raft clock in nanoseconds, for deadlines.
    pub clock: u64,
}

from_commands! {
    MarketCommand:
    Ledger(ledger::LedgerCommand),
    Auction(auction::AuctionCommand),
    Reservation(ReservationCommand),
    Allowance(AllowanceCommand),
}
