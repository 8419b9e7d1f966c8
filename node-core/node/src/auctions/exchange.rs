//! Access to the ledger and the auctions for commands, agents and tasks of this node.
//!
//! [`Market`] proposes commands to the Raft log, and reads `MarketState`, the part of the cluster
//! state that holds the ledger and the auctions. Before it proposes an offer, it makes the checks
//! that only the bidder's own node can make.

use covey_cluster_logic::{
    cluster_state::{ApplyResponse, ClusterState, StatePart},
    market::{
        MarketCommand, MarketResponse, MarketState, Party,
        allowance::AllowanceCommand,
        auction::{self, AuctionOffer, OfferTaken},
    },
    request_key::IdempotencyKey,
};
use covey_raft::{Freshness, PROPOSE_TIMEOUT, Primitives, ProposeError};
use covey_runner::AgentIdentity;
use covey_types::{ClusterId, Name, NodeId, account::Account};

use super::{BidOpening, SealedBidStore};

/// Client for the ledger and the auctions; cheap to clone, and does not keep the node running.
#[derive(Clone, Debug)]
pub struct Market {
    primitives: Primitives,
    sealed_bids: SealedBidStore,
}

/// Party behind a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum TradingParty {
    /// User of this node.
    Owner,
    /// Agent on this node.
    Agent(AgentIdentity),
}

/// Error of a market request.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ExchangeError {
    /// The proposal failed or was rejected.
    #[error(transparent)]
    Propose(#[from] ProposeError),
    /// This node rejected the request before a proposal.
    #[error(transparent)]
    Refused(#[from] auction::AuctionError),
    /// The opening of the sealed bid could not be stored.
    #[error("the opening cannot be stored")]
    Disk(#[from] std::io::Error),
}

impl TradingParty {
    /// Returns the party as named in the log.
    pub(crate) fn party(&self) -> Party {
        match self {
            Self::Owner => Party::Owner,
            Self::Agent(agent) => Party::Agent { name: agent.name.clone(), epoch: agent.epoch },
        }
    }

    /// Returns `true` if the agent has a capability, which only its own node can verify.
    pub(super) fn is_capable(&self, capability: &Name) -> bool {
        match self {
            Self::Owner => false,
            Self::Agent(agent) => agent
                .capabilities
                .iter()
                .any(|candidate| candidate.as_str() == capability.as_str()),
        }
    }
}

impl Market {
    pub(crate) fn new(primitives: Primitives, sealed_bids: SealedBidStore) -> Self {
        Self { primitives, sealed_bids }
    }

    /// Returns the id of this node.
    #[must_use]
    pub fn node(&self) -> NodeId {
        self.primitives.node()
    }

    pub(crate) fn sealed_bids(&self) -> &SealedBidStore {
        &self.sealed_bids
    }

    /// Proposes a command, and returns after a majority has committed it to disk.
    ///
    /// Dropping the future may not prevent the change.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn propose(
        &self,
        command: impl Into<MarketCommand>,
        key: Option<IdempotencyKey>,
    ) -> Result<MarketResponse, ProposeError> {
        let group = self.primitives.wait_for_group().await?;
        match group.propose(command.into(), key, PROPOSE_TIMEOUT).await? {
            ApplyResponse::Market(response) => Ok(response),
            _ => Err(ProposeError::Unknown),
        }
    }

    /// Calls `read` with the state of the market, and the Raft clock in nanoseconds.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn read<T>(
        &self,
        freshness: Freshness,
        read: impl FnOnce(&MarketState, u64) -> T,
    ) -> Result<T, ProposeError> {
        self.read_all(freshness, |state, clock| read(state.market_state(), clock))
            .await
    }

    /// Reads the full replicated state and the Raft clock.
    pub(crate) async fn read_all<T>(
        &self,
        freshness: Freshness,
        read: impl FnOnce(&ClusterState, u64) -> T,
    ) -> Result<T, ProposeError> {
        let clock = self.primitives.wait_for_group().await?.raft_clock();
        // The state may get a newer entry while we wait for the read. Use the later of the two
        // times, so that `read` never sees a clock that is behind the state.
        let (value, _revision) = self
            .primitives
            .read_all(freshness, |state: &ClusterState| read(state, clock.max(state.clock())))
            .await?;
        Ok(value)
    }

    /// Reads the local replica; returns `None` without a Raft group.
    pub(super) fn read_local<T>(&self, read: impl FnOnce(&MarketState, u64) -> T) -> Option<T> {
        let group = self.primitives.group().ok()?;
        let clock = group.raft_clock();
        let (value, _revision) =
            group.read_local(|state| read(state.market_state(), clock.max(state.clock())));
        Some(value)
    }

    /// Subscribes to applied market entries; returns `None` without a Raft group.
    pub(super) fn subscribe(&self) -> Option<tokio::sync::watch::Receiver<u64>> {
        self.primitives
            .group()
            .ok()
            .map(|group| group.follow(StatePart::Market))
    }

    pub(super) fn cluster(&self) -> Option<ClusterId> {
        self.primitives.group().ok().map(|group| group.cluster())
    }

    /// Gives this node's user the default allowance, a regular income of credits to bid with. Does
    /// nothing if the user has ever had an allowance.
    pub(crate) async fn begin_allowance(&self) -> Result<(), ProposeError> {
        let account = Account::Owner(self.node());
        let has_allowance = self
            .read_local(|market_state, _| market_state.allowances().contains(&account))
            .unwrap_or(false);

        if !has_allowance {
            let idempotency_key = None;
            self.propose(AllowanceCommand::Begin, idempotency_key).await?;
        }
        Ok(())
    }

    /// Submits an offer of `party`, such as a bid, to auction `number`.
    ///
    /// # Errors
    ///
    /// [`ExchangeError`]. Missing capabilities and early reveals are rejected locally, before any
    /// other node sees the offer.
    pub(crate) async fn offer(
        &self,
        party: &TradingParty,
        number: u64,
        offer: AuctionOffer,
        key: Option<IdempotencyKey>,
    ) -> Result<OfferTaken, ExchangeError> {
        self.check_offer(party, number, &offer)?;
        if *party == TradingParty::Owner {
            // A user who bids for the first time has no credits yet.
            self.begin_allowance().await?;
        }

        let offers = vec![(party.party(), offer)];
        let response = self
            .propose(auction::AuctionCommand::Offer { auction: number, offers }, key)
            .await?;
        let MarketResponse::Auction(auction::AuctionResponse::Offered(mut results)) = response
        else {
            return Err(ProposeError::Unknown.into());
        };

        // There is one result for each offer, and we sent a single offer.
        let result = results.pop().ok_or(ProposeError::Unknown)?;
        Ok(result?)
    }

    /// Places a sealed bid. If its `opening` (the amount and nonce) is given, this node stores it,
    /// and reveals the bid later.
    pub(crate) async fn commit(
        &self,
        party: &TradingParty,
        number: u64,
        commitment: [u8; 32],
        opening: Option<BidOpening>,
        key: Option<IdempotencyKey>,
    ) -> Result<OfferTaken, ExchangeError> {
        // Store the opening first. If we crashed after placing the bid, we could otherwise never
        // reveal it.
        if let Some(opening) = opening {
            let cluster = self.cluster().ok_or(ProposeError::NoLeader)?;
            self.sealed_bids.store(cluster, number, &commitment, &opening).await?;
        }

        self.offer(party, number, AuctionOffer::Commit(commitment), key).await
    }

    /// Rejects an offer of a party without the required capability, and a reveal during the open
    /// phase.
    fn check_offer(
        &self,
        party: &TradingParty,
        number: u64,
        offer: &AuctionOffer,
    ) -> Result<(), ExchangeError> {
        let rejection = self.read_local(|market_state, _| {
            let auction = market_state.auctions().get(number)?;

            if let Some(capability) = &auction.qualification.capability
                && !party.is_capable(capability)
            {
                let account = party.party().account(self.node());
                let capability = capability.clone();
                return Some(auction::AuctionError::NotCapable { account, capability });
            }

            // The state machine would refuse an early reveal too, but by then the proposal would
            // have shown the secret amount to the other nodes.
            let is_open = auction.phase == auction::AuctionPhase::Open;
            let is_reveal = matches!(offer, AuctionOffer::Reveal { .. });
            if is_open && is_reveal {
                return Some(auction::AuctionError::RevealNotStarted { auction: number });
            }

            None
        });

        // If there is no local replica, or it doesn't know the auction, the offer is let through.
        match rejection.flatten() {
            Some(error) => Err(error.into()),
            None => Ok(()),
        }
    }
}
