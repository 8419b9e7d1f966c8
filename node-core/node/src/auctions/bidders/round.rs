//! Bidding rounds: asks the agents of this node for bids until each has won, passed or failed.
//!
//! One task runs for each open auction that solicits bids. In each round, it asks the agents that
//! do not lead, proposes their offers to the Raft log, and waits for the auction to change. In an
//! auction with a falling price, an agent states its limit once, and the task watches the price.

use std::{collections::BTreeMap, time::Duration};

use covey_cluster_logic::market::{
    MarketResponse, Party,
    auction::{
        self, AuctionCommand, AuctionError, AuctionOffer, AuctionPhase, AuctionView, OfferTaken,
    },
};
use covey_runner::{AgentIdentity, Host};
use covey_types::{Credits, Name, account::Account, ids::unhex};
use futures::future::join_all;
use tokio::{sync::watch, time::sleep};

use super::answer::{self, BID, BidQuestion, BidReply, BidderAccount};
use crate::auctions::{Market, TradingParty};

/// Maximum response time of agents; less in a short auction.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);
/// Interval at which a falling price is compared with the price limits of the agents.
const CHECK_INTERVAL: Duration = Duration::from_millis(5);
/// How often an agent gets another chance after making a bid that it can't afford.
const MAX_UNAFFORDABLE_BIDS: u32 = 3;
/// Pause before a failed proposal is repeated.
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// Submits bids of this node's agents while the auction is open.
pub(super) async fn bid(market: Market, host: Host, auction: u64) {
    let Some(mut changes) = market.subscribe() else { return };
    let mut bidders =
        BiddingAgents { market, auction, agents: BTreeMap::new(), is_recorded: false };

    while let Some(view) = bidders.refresh(&host) {
        changes.mark_unchanged();

        let agents_to_ask = bidders.eligible_agents(&view);
        if !agents_to_ask.is_empty() {
            bidders.request_bids(&host, &view, agents_to_ask).await;
        }
        if !bidders.is_recorded {
            bidders.record_responses().await;
        }

        if !bidders.submit_offers(&view).await {
            sleep(RETRY_DELAY).await;
            continue;
        }

        bidders.wait_for_change(&mut changes).await;
    }
}

/// Agents that may bid, with their state.
struct BiddingAgents {
    market: Market,
    auction: u64,
    agents: BTreeMap<Name, BiddingAgent>,
    /// Whether the log records how many agents were asked.
    is_recorded: bool,
}

/// Instance of an agent, and its progress in the auction.
struct BiddingAgent {
    agent: AgentIdentity,
    state: BiddingState,
    /// Number of bids that were rejected because the agent had too few credits.
    unaffordable_bids: u32,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum BiddingState {
    /// The agent is asked for a bid whenever it does not lead.
    Bidding,
    /// The agent has made an offer that is not submitted yet.
    Offering(AuctionOffer),
    /// The agent accepts the lot once the price has fallen to this limit.
    Limit(Credits),
    /// The agent has won, has passed, or cannot bid anymore.
    Done,
    /// The agent gave no valid response in time.
    Silent,
}

/// Offer of an agent that is ready to be proposed.
struct PendingOffer {
    agent: Name,
    party: Party,
    offer: AuctionOffer,
}

impl BiddingAgents {
    /// Updates the set of agents that may bid, and returns the auction; `None` once it is no longer
    /// open.
    fn refresh(&mut self, host: &Host) -> Option<AuctionView> {
        let view = self
            .market
            .read_local(|market_state, clock| {
                let auction = market_state.auctions().get(self.auction)?;
                if auction.phase != AuctionPhase::Open {
                    return None;
                }
                let with_details = true;
                Some(auction.view(self.auction, clock, with_details))
            })
            .flatten()?;

        let qualified = host
            .message_agents()
            .into_iter()
            .filter(|agent| may_bid(agent, &view));
        update_agents(&mut self.agents, qualified);

        Some(view)
    }

    /// Returns the agents to ask for a bid: those that still bid and do not lead.
    fn eligible_agents(&self, view: &AuctionView) -> Vec<AgentIdentity> {
        let mut eligible = Vec::new();
        for (name, bidder) in &self.agents {
            let is_leading = matches!(&view.leader, Some(Account::Agent(leader)) if leader == name);
            if bidder.state == BiddingState::Bidding && !is_leading {
                eligible.push(bidder.agent.clone());
            }
        }
        eligible
    }

    /// Asks the agents in parallel, and records their responses.
    async fn request_bids(&mut self, host: &Host, view: &AuctionView, agents: Vec<AgentIdentity>) {
        // Give the agents at most half of the remaining time, so that their bids can still be
        // committed.
        let half_remaining = Duration::from_millis(view.remaining_ms.unwrap_or(0) / 2);
        let timeout = RESPONSE_TIMEOUT.min(half_remaining);

        let calls = agents.iter().map(|agent| {
            let account = Account::Agent(agent.name.clone());
            let balance = self
                .market
                .read_local(|market_state, _| market_state.ledger().balance(&account));
            let you = BidderAccount { account, balance: balance.unwrap_or_default() };
            let question = BidQuestion { auction: view.clone(), you };
            async move { answer::call_agent(host, agent, BID, &question, timeout).await }
        });
        let replies: Vec<Option<BidReply>> = join_all(calls).await;

        for (agent, reply) in agents.iter().zip(replies) {
            let Some(bidder) = self.agents.get_mut(&agent.name) else {
                continue;
            };
            bidder.state = state_after(reply, view.min_bid);
        }
    }

    /// Records in the log how many agents were asked, and which of them gave no valid response.
    async fn record_responses(&mut self) {
        if self.agents.is_empty() {
            return;
        }

        let silent = self
            .agents
            .iter()
            .filter(|(_, bidder)| bidder.state == BiddingState::Silent)
            .map(|(name, _)| name.clone())
            .collect();
        let asked = u32::try_from(self.agents.len()).unwrap_or(u32::MAX);

        let command = AuctionCommand::Asked { auction: self.auction, asked, silent };
        let idempotency_key = None;
        self.is_recorded = self.market.propose(command, idempotency_key).await.is_ok();
    }

    /// Returns the offers that are ready, in the order in which they should be submitted.
    fn pending_offers(&self, view: &AuctionView) -> Vec<PendingOffer> {
        let current_price = self.price(view);

        let mut offers = Vec::new();
        for (name, bidder) in &self.agents {
            let offer = match &bidder.state {
                BiddingState::Offering(offer) => offer.clone(),
                BiddingState::Limit(limit) => match current_price {
                    Some(price) if price <= *limit => AuctionOffer::Accept(*limit),
                    _ => continue,
                },
                BiddingState::Bidding | BiddingState::Done | BiddingState::Silent => continue,
            };
            let party = Party::Agent { name: name.clone(), epoch: bidder.agent.epoch };
            offers.push(PendingOffer { agent: name.clone(), party, offer });
        }

        offers.sort_by_key(|pending| match &pending.offer {
            // The lowest bid goes first, so that each bid can outbid the one before it.
            AuctionOffer::Bid(amount) => amount.signed(),
            // The first acceptance wins the lot, so the highest price limit goes first.
            AuctionOffer::Accept(limit) => limit.signed().saturating_neg(),
            AuctionOffer::Commit(_) | AuctionOffer::Reveal { .. } => 0,
        });
        offers
    }

    /// Submits the pending offers; returns `false` if a proposal failed.
    async fn submit_offers(&mut self, view: &AuctionView) -> bool {
        let pending_offers = self.pending_offers(view);

        for chunk in pending_offers.chunks(AuctionCommand::MAX_OFFERS) {
            let offers = chunk
                .iter()
                .map(|pending| (pending.party.clone(), pending.offer.clone()))
                .collect();
            let command = AuctionCommand::Offer { auction: self.auction, offers };

            let idempotency_key = None;
            match self.market.propose(command, idempotency_key).await {
                Ok(MarketResponse::Auction(auction::AuctionResponse::Offered(results))) => {
                    self.record_results(chunk, results);
                }
                Ok(_) => {}
                Err(error) => {
                    tracing::debug!(auction = self.auction, %error, "bids are not committed yet");
                    return false;
                }
            }
        }

        true
    }

    /// Moves each agent to the state that follows from the result of its offer.
    fn record_results(
        &mut self,
        offers: &[PendingOffer],
        results: Vec<Result<OfferTaken, AuctionError>>,
    ) {
        for (offer, result) in offers.iter().zip(results) {
            let Some(bidder) = self.agents.get_mut(&offer.agent) else {
                continue;
            };

            bidder.state = match result {
                Ok(OfferTaken::Leads { .. })
                | Err(AuctionError::TooLow { .. } | AuctionError::AlreadyLeading { .. }) => {
                    BiddingState::Bidding
                }
                // The agent has spent the credits elsewhere: ask for a new bid.
                Err(AuctionError::Ledger(_))
                    if bidder.unaffordable_bids < MAX_UNAFFORDABLE_BIDS =>
                {
                    bidder.unaffordable_bids += 1;
                    BiddingState::Bidding
                }
                // The price at the time of the log entry was higher than the local estimate. The
                // price keeps falling, so the agent keeps its limit.
                Err(AuctionError::PriceAbove { .. }) => continue,
                Ok(_) | Err(_) => BiddingState::Done,
            };
        }
    }

    /// Returns the current price or minimum bid.
    fn price(&self, view: &AuctionView) -> Option<Credits> {
        let price = self.market.read_local(|market_state, clock| {
            let auction = market_state.auctions().get(self.auction)?;
            auction.rules.mechanism().current_price(clock)
        });
        price.flatten().or(view.min_bid)
    }

    /// Waits until the auction or a price may have changed.
    async fn wait_for_change(&self, changes: &mut watch::Receiver<u64>) {
        // A price falls with time and without log entries, so it has to be polled.
        let has_limits = self
            .agents
            .values()
            .any(|bidder| matches!(bidder.state, BiddingState::Limit(_)));

        tokio::select! {
            // A closed channel fails at once, so pause to keep the caller's loop from spinning.
            changed = changes.changed() => if changed.is_err() { sleep(RETRY_DELAY).await },
            () = sleep(CHECK_INTERVAL), if has_limits => {}
        }
    }
}

/// Returns `true` if `agent` qualifies for the auction, and is not its seller.
fn may_bid(agent: &AgentIdentity, view: &AuctionView) -> bool {
    if let Some(capability) = &view.qualification.capability
        && !TradingParty::Agent(agent.clone()).is_capable(capability)
    {
        return false;
    }

    let account = Account::Agent(agent.name.clone());
    account != view.seller && view.qualification.admits(&account)
}

/// Returns the state of an agent after its response to a request with this minimum bid.
fn state_after(reply: Option<BidReply>, min_bid: Option<Credits>) -> BiddingState {
    match reply {
        None => BiddingState::Silent,
        // The agent knew the minimum and bid less, so it has reached its limit. Don't ask it again.
        Some(BidReply::Bid(amount)) if min_bid.is_some_and(|min| amount < min) => {
            BiddingState::Done
        }
        Some(BidReply::Bid(amount)) => BiddingState::Offering(AuctionOffer::Bid(amount)),
        Some(BidReply::Accept(limit)) => BiddingState::Limit(limit),
        Some(BidReply::Commit(commitment)) => match unhex(&commitment) {
            Some(commitment) => BiddingState::Offering(AuctionOffer::Commit(commitment)),
            None => BiddingState::Silent,
        },
        Some(BidReply::Pass(_)) => BiddingState::Done,
    }
}

/// Adds newly started agents, and removes those that left this node.
///
/// The removal matters because offers are proposed in batches, and the leader rejects a whole batch
/// if one offer is for an agent that runs elsewhere.
fn update_agents(
    agents: &mut BTreeMap<Name, BiddingAgent>,
    local_agents: impl IntoIterator<Item = AgentIdentity>,
) {
    let mut old_agents = std::mem::take(agents);
    for agent in local_agents {
        let name = agent.name.clone();
        let bidder = match old_agents.remove(&name) {
            Some(bidder) if bidder.agent.epoch == agent.epoch => bidder,
            // The agent is new or has restarted, so it starts from scratch.
            _ => BiddingAgent { agent, state: BiddingState::Bidding, unaffordable_bids: 0 },
        };
        agents.insert(name, bidder);
    }
}

#[cfg(test)]
mod tests {
    use covey_types::Epoch;

    use super::*;

    #[test]
    fn bid_below_the_stated_minimum_is_a_pass() {
        let state_for = |bid, min| {
            let [bid, min] = [bid, min].map(|amount| Credits::new(amount).unwrap());
            state_after(Some(BidReply::Bid(bid)), Some(min))
        };

        assert_eq!(state_for(60, 61), BiddingState::Done);
        let offer = AuctionOffer::Bid(Credits::new(60).unwrap());
        assert_eq!(state_for(60, 60), BiddingState::Offering(offer));
    }

    #[test]
    fn agents_that_left_make_no_offers() {
        let agent = |name: &str, epoch| {
            let name = Name::new(name).unwrap();
            let epoch = Epoch(epoch);
            AgentIdentity { name, epoch, capabilities: [].into() }
        };
        let mut agents = BTreeMap::new();
        update_agents(&mut agents, [agent("gone", 1), agent("new", 1), agent("same", 1)]);
        agents
            .values_mut()
            .for_each(|bidder| bidder.state = BiddingState::Done);

        update_agents(&mut agents, [agent("new", 2), agent("same", 1)]);

        let states: Vec<&BiddingState> = agents.values().map(|bidder| &bidder.state).collect();
        assert_eq!(states, [&BiddingState::Bidding, &BiddingState::Done]);
    }
}
