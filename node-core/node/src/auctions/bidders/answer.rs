//! Requests to agents in an auction, and their responses; see `docs/reference/auctions.md`.

use std::time::Duration;

use covey_cluster_logic::market::auction::{AuctionOffer, AuctionView};
use covey_runner::{AgentIdentity, Host, LocalCall};
use covey_types::{Credits, account::Account, ids::unhex};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tokio::time::Instant;

/// Method that requests a bid.
pub(super) const BID: &str = "auction.bid";
/// Method that requests the reveal of a sealed bid.
pub(super) const OPEN: &str = "auction.open";

/// Parameters of a request.
#[derive(Clone, Debug, Serialize)]
pub(super) struct BidQuestion {
    pub(super) auction: AuctionView,
    /// Account of the agent that is asked.
    pub(super) you: BidderAccount,
}

/// Account of the agent.
#[derive(Clone, Debug, Serialize)]
pub(super) struct BidderAccount {
    pub(super) account: Account,
    /// Available credits, not counting those that are set aside for bids.
    pub(super) balance: i64,
}

/// Response to a request for a bid.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum BidReply {
    /// Bid that everyone can see.
    Bid(Credits),
    /// Maximum price at which the agent accepts the lot.
    Accept(Credits),
    /// Commitment to a sealed bid, in hexadecimal.
    Commit(String),
    /// No bid in this auction: `{"pass": true}`. The value is ignored.
    Pass(bool),
}

/// Response to a request for a reveal.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(super) struct RevealReply {
    pub(super) amount: Credits,
    /// Nonce in hexadecimal.
    pub(super) nonce: String,
}

impl RevealReply {
    /// Returns the offer that reveals the bid; `None` if the nonce is malformed.
    pub(super) fn offer(&self) -> Option<AuctionOffer> {
        Some(AuctionOffer::Reveal { amount: self.amount, nonce: unhex(&self.nonce)? })
    }
}

/// Calls an agent on this node; returns `None` after a timeout or an invalid response.
pub(super) async fn call_agent<T: DeserializeOwned>(
    host: &Host,
    agent: &AgentIdentity,
    method: &str,
    question: &BidQuestion,
    timeout: Duration,
) -> Option<T> {
    let params = crate::base::json::to_json(question).to_string().into();
    let deadline = Instant::now() + timeout;
    let call = LocalCall::new(method, params, deadline);

    match host.call(&agent.name, agent.epoch, call).await {
        Ok(response) => serde_json::from_slice(&response).ok(),
        Err(error) => {
            tracing::debug!(agent = %agent.name, %error, "an agent does not answer");
            None
        }
    }
}
