//! Commands about auctions.
//!
//! Auctions are part of the replicated cluster state, so most handlers propose one command to the
//! Raft log. A sealed bid takes two steps. The bidder first publishes a *commitment*, which is a
//! hash over the amount and a random nonce. When the bidding has ended, the bidder reveals the
//! *opening*: the amount and the nonce themselves.

use std::{collections::BTreeMap, time::Duration};

use covey_cluster_logic::market::{
    MarketError, MarketResponse,
    auction::{
        AuctionCommand, AuctionError, AuctionKindView, AuctionOffer, AuctionPhase,
        AuctionQualification, AuctionResponse, AuctionTerms, AuctionView, OfferTaken, commitment,
    },
};
use covey_types::{Credits, Name, account::Account, ids::unhex};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    auctions::{BidOpening, TradingParty},
    control::{
        ApiResult, ErrorCode, ListAuctionKinds,
        caller::Caller,
        dispatch::{freshness, key, unexpected},
    },
};

/// Opens an auction; the seller is this node's user or the requesting agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct CreateAuction {
    /// Name of the kind, as listed by `auction.kinds`.
    pub kind: String,
    /// Description of what is being sold, at most 256 bytes.
    pub lot: String,
    /// Duration of the bidding, in milliseconds.
    pub duration_ms: u64,
    /// Options of the kind by name; missing options have their defaults.
    #[serde(default)]
    #[ts(optional, as = "Option<BTreeMap<String, u32>>")]
    pub options: BTreeMap<String, u64>,
    /// Capability that bidding agents must have.
    #[ts(optional, as = "Option<String>")]
    pub capability: Option<Name>,
    /// Eligible bidders; default: all accounts.
    #[serde(default)]
    #[ts(optional, as = "Option<Vec<Account>>")]
    pub bidders: Vec<Account>,
    /// Makes every node ask its eligible agents for bids; default `false`.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub solicit: bool,
    /// Idempotency key: a repeated request returns the first response.
    #[ts(optional)]
    pub key: Option<String>,
}

/// Opened auction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AuctionOpened {
    pub auction: u64,
}

/// Places a bid that everyone can see.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct BidInAuction {
    pub auction: u64,
    pub amount: Credits,
    /// Agent to bid for, which this node must have started and must be running; default: the
    /// caller.
    #[ts(optional, as = "Option<String>")]
    pub agent: Option<Name>,
    /// Idempotency key: a repeated request returns the first response.
    #[ts(optional)]
    pub key: Option<String>,
}

/// Buys the lot at the current price.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct AcceptPrice {
    pub auction: u64,
    /// Maximum price: the price may change before the command is committed.
    pub max_price: Credits,
    /// Agent to buy for, which this node must have started and must be running; default: the
    /// caller.
    #[ts(optional, as = "Option<String>")]
    pub agent: Option<Name>,
    /// Idempotency key: a repeated request returns the first response.
    #[ts(optional)]
    pub key: Option<String>,
}

/// Places a sealed bid. Other nodes learn only the commitment until the bid is revealed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct CommitBid {
    pub auction: u64,
    /// Commitment, 64 hexadecimal digits.
    pub commitment: String,
    /// Amount and nonce of the bid. If given, this node keeps them secret and reveals them when
    /// due.
    pub opening: Option<BidOpening>,
    /// Idempotency key: a repeated request returns the first response.
    pub key: Option<String>,
}

/// Reveals a sealed bid during the reveal phase.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RevealBid {
    pub auction: u64,
    pub amount: Credits,
    /// Nonce of the commitment, 64 hexadecimal digits.
    pub nonce: String,
    /// Idempotency key: a repeated request returns the first response.
    #[ts(optional)]
    pub key: Option<String>,
}

/// Accepted bid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct BidTaken {
    pub outcome: OfferTaken,
}

/// Ends the bidding before the deadline; sealed bids are then revealed. Only the seller may do
/// this.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct CloseAuction {
    pub auction: u64,
}

/// Cancels an auction without a sale, before sealed bids are revealed. Only the seller may do this.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct CancelAuction {
    pub auction: u64,
    /// Reason for display, at most 256 bytes.
    #[serde(default)]
    #[ts(optional, as = "Option<String>")]
    pub reason: String,
}

/// Phase of an auction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AuctionPhaseNow {
    pub phase: AuctionPhase,
}

/// Lists open auctions and the latest closed auctions, newest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ListAuctions {
    /// Maximum number of closed auctions: default 50; the cluster retains 1,000.
    #[ts(optional)]
    pub limit: Option<u32>,
    /// Allows a stale read from the local replica, without a quorum; default `false`.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub stale: bool,
}

/// Reads an auction with its bids and payments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct GetAuction {
    pub auction: u64,
    /// Allows a stale read from the local replica, without a quorum; default `false`.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub stale: bool,
}

pub(crate) async fn create(caller: &Caller, request: CreateAuction) -> ApiResult<AuctionOpened> {
    let terms = AuctionTerms {
        kind: request.kind,
        lot: request.lot,
        duration: Duration::from_millis(request.duration_ms),
        options: request.options,
        qualification: AuctionQualification {
            capability: request.capability,
            bidders: request.bidders,
        },
        solicits: request.solicit,
    };

    let command = AuctionCommand::Create { seller: caller.party.party(), terms };
    let response = caller.market.propose(command, key(request.key)?).await?;
    let MarketResponse::Auction(AuctionResponse::Opened { auction }) = response else {
        return Err(unexpected(&response));
    };

    Ok(AuctionOpened { auction })
}

pub(crate) async fn bid(caller: &Caller, request: BidInAuction) -> ApiResult<BidTaken> {
    let BidInAuction { auction, amount, agent, key } = request;
    let party = bidder(caller, agent).await?;
    submit_offer(caller, &party, auction, AuctionOffer::Bid(amount), key).await
}

pub(crate) async fn accept(caller: &Caller, request: AcceptPrice) -> ApiResult<BidTaken> {
    let AcceptPrice { auction, max_price, agent, key } = request;
    let party = bidder(caller, agent).await?;
    submit_offer(caller, &party, auction, AuctionOffer::Accept(max_price), key).await
}

/// Submits a sealed bid, and stores its opening. The node reveals sealed bids of its user; agents
/// reveal their own.
pub(crate) async fn commit(caller: &Caller, request: CommitBid) -> ApiResult<BidTaken> {
    let CommitBid { auction, opening, .. } = request;
    if opening.is_some() && caller.agent().is_some() {
        let reason = "an agent reveals its bids itself, and sends no `opening`".to_owned();
        return Err(ErrorCode::BadArguments { reason }.into());
    }

    let bid_commitment = parse_hex("commitment", &request.commitment)?;
    if let Some(BidOpening { amount, nonce }) = &opening {
        // An opening that does not match the commitment would be rejected when it is revealed, and
        // the bidder would lose the deposit. Catch that mistake before the bid is placed.
        let account = Account::Owner(caller.market.node());
        let nonce = parse_hex("nonce", nonce)?;
        if commitment(auction, &account, *amount, &nonce) != bid_commitment {
            let reason = "the opening does not match the commitment".to_owned();
            return Err(ErrorCode::BadArguments { reason }.into());
        }
    }

    let key = key(request.key)?;
    let outcome = caller
        .market
        .commit(&caller.party, auction, bid_commitment, opening, key)
        .await?;
    Ok(BidTaken { outcome })
}

pub(crate) async fn reveal(caller: &Caller, request: RevealBid) -> ApiResult<BidTaken> {
    let RevealBid { auction, amount, nonce, key } = request;
    let nonce = parse_hex("nonce", &nonce)?;
    submit_offer(caller, &caller.party, auction, AuctionOffer::Reveal { amount, nonce }, key).await
}

/// Submits an offer of `party`: a bid, the acceptance of a price, or the opening of a sealed bid.
async fn submit_offer(
    caller: &Caller,
    party: &TradingParty,
    auction: u64,
    offer: AuctionOffer,
    key_text: Option<String>,
) -> ApiResult<BidTaken> {
    let outcome = caller.market.offer(party, auction, offer, key(key_text)?).await?;
    Ok(BidTaken { outcome })
}

/// Returns the party that bids: the caller, or an agent that the user of this node started.
async fn bidder(caller: &Caller, agent: Option<Name>) -> ApiResult<TradingParty> {
    if agent.is_none() || caller.agent().is_some() {
        // The caller bids for itself. This check fails if an agent tries to bid as another agent.
        caller.acting_name(agent)?;
        return Ok(caller.party.clone());
    }

    // The user bids with the credits of an agent, which only the agent's owner may do.
    let agent = caller.local_agent(agent)?;
    let name = agent.name.clone();
    let owner = caller.read(move |node| node.agent_owner(&name)).await?;
    if owner != Some(caller.market.node()) {
        let reason =
            format!("the credits of {} belong to the user of another computer", agent.name);
        return Err(ErrorCode::BadArguments { reason }.into());
    }

    Ok(TradingParty::Agent(agent))
}

pub(crate) async fn close(caller: &Caller, request: CloseAuction) -> ApiResult<AuctionPhaseNow> {
    let command = AuctionCommand::Close { auction: request.auction, seller: caller.party.party() };
    let idempotency_key = None;
    let response = caller.market.propose(command, idempotency_key).await?;
    to_phase_reply(&response)
}

pub(crate) async fn cancel(caller: &Caller, request: CancelAuction) -> ApiResult<AuctionPhaseNow> {
    let CancelAuction { auction, reason } = request;
    let command = AuctionCommand::Cancel { auction, seller: caller.party.party(), reason };
    let idempotency_key = None;
    let response = caller.market.propose(command, idempotency_key).await?;
    to_phase_reply(&response)
}

pub(crate) async fn list(caller: &Caller, request: ListAuctions) -> ApiResult<Vec<AuctionView>> {
    /// Default number of closed auctions: a few screens.
    const DEFAULT_CLOSED: u32 = 50;

    let limit = usize::try_from(request.limit.unwrap_or(DEFAULT_CLOSED)).unwrap_or(usize::MAX);

    let views = caller
        .market
        .read(freshness(request.stale), |market_state, clock| {
            let open = market_state.auctions().open().rev();
            let closed = market_state.auctions().closed().rev().take(limit);
            let with_details = false;
            open.chain(closed)
                .map(|(number, auction)| auction.view(number, clock, with_details))
                .collect()
        })
        .await?;
    Ok(views)
}

pub(crate) async fn get(caller: &Caller, request: GetAuction) -> ApiResult<AuctionView> {
    let GetAuction { auction, stale } = request;
    let view = caller
        .market
        .read(freshness(stale), |market_state, clock| {
            let with_details = true;
            market_state
                .auctions()
                .get(auction)
                .map(|entry| entry.view(auction, clock, with_details))
        })
        .await?;

    view.ok_or_else(|| MarketError::from(AuctionError::UnknownAuction { auction }).into())
}

pub(crate) async fn kinds(_: &Caller, _: ListAuctionKinds) -> ApiResult<Vec<AuctionKindView>> {
    Ok(AuctionKindView::all())
}

fn to_phase_reply(response: &MarketResponse) -> ApiResult<AuctionPhaseNow> {
    let MarketResponse::Auction(AuctionResponse::Proceeded { phase }) = response else {
        return Err(unexpected(response));
    };
    Ok(AuctionPhaseNow { phase: *phase })
}

/// Parses the 64 hexadecimal digits of the argument `field`. The error omits the text, which may be
/// a secret nonce.
fn parse_hex(field: &str, text: &str) -> ApiResult<[u8; 32]> {
    unhex(text).ok_or_else(|| ErrorCode::bad_value(field, "").into())
}
