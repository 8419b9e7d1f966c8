//! Bidding rounds: asks the agents of this node for bids until each has won, passed or failed.

use std::{collections::BTreeMap, future::pending, time::Duration};

use covey_host::{AgentIdentity, Host};
use covey_state::economics::{
    EconomicsResponse, Party,
    auction::{
        self, AuctionCommand, AuctionError, AuctionOffer, AuctionPhase, AuctionView, OfferTaken,
    },
};
use covey_types::{Credits, Name, account::Account, ids::unhex};
use futures::future::join_all;
use tokio::{sync::watch, time::sleep};

use super::answer::{self, BID, BidQuestion, BidReply, BidderYou};
use crate::decide::market::{Market, TradingParty};

/// Maximum response time of agents; less in a short auction.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);
/// Polling interval for a price limit.
const CHECK_INTERVAL: Duration = Duration::from_millis(5);
/// Maximum number of repeated requests after bids beyond the agent's balance.
const UNPAID: u32 = 3;
/// Pause before a failed proposal is repeated.
const RETRY: Duration = Duration::from_millis(200);

/// Submits bids of this node's agents while the auction is open.
pub(super) async fn bid(market: Market, host: Host, auction: u64) {
    let Some(mut moved) = market.subscribe() else { return };
    let mut table = BiddingAgents { market, auction, agents: BTreeMap::new(), is_recorded: false };
    while let Some(view) = table.refresh(&host) {
        moved.mark_unchanged();
        let asked = table.eligible_agents(&view);
        if !asked.is_empty() {
            table.request_bids(&host, &view, asked).await;
        }
        if !table.is_recorded {
            table.record_responses().await;
        }
        if !table.offer(&view).await {
            sleep(RETRY).await;
            continue;
        }
        table.wait_for_change(&mut moved).await;
    }
}

/// Agents that may bid, with their state.
struct BiddingAgents {
    market: Market,
    auction: u64,
    agents: BTreeMap<Name, BiddingAgent>,
    /// `true` once the solicitation is recorded.
    is_recorded: bool,
}

struct BiddingAgent {
    agent: AgentIdentity,
    state: BiddingState,
    /// Number of bids beyond the agent's balance.
    unpaid: u32,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum BiddingState {
    /// Asked for a bid while another bidder leads.
    Bids,
    /// Offer to submit.
    Wants(AuctionOffer),
    /// Accepts the lot up to this price.
    Limit(Credits),
    /// Passed, or cannot bid anymore.
    Done,
    /// Did not respond in time.
    Silent,
}

impl BiddingAgents {
    /// Returns the open auction, and updates the agents.
    fn refresh(&mut self, host: &Host) -> Option<AuctionView> {
        let view = self.market.read_local(|economics, clock| {
            let it = economics.auctions().get(self.auction)?;
            (it.phase == AuctionPhase::Open).then(|| it.view(self.auction, clock, true))
        });
        let view = view.flatten()?;
        let is_eligible = |agent: &AgentIdentity| {
            let of = &view.qualification;
            let account = Account::Agent(agent.name.clone());
            let trading = TradingParty::Agent(agent.clone());
            let is_capable = of.capability.as_ref().is_none_or(|asked| trading.is_capable(asked));
            account != view.seller && is_capable && of.admits(&account)
        };
        update_agents(&mut self.agents, host.residents().into_iter().filter(is_eligible));
        Some(view)
    }

    fn eligible_agents(&self, view: &AuctionView) -> Vec<AgentIdentity> {
        let leads = |name: &Name| view.leader == Some(Account::Agent(name.clone()));
        let asked = self.agents.iter();
        let asked =
            asked.filter(|(name, bidder)| bidder.state == BiddingState::Bids && !leads(name));
        asked.map(|(_, bidder)| bidder.agent.clone()).collect()
    }

    /// Asks the agents in parallel, and records their responses.
    async fn request_bids(&mut self, host: &Host, view: &AuctionView, agents: Vec<AgentIdentity>) {
        let half = Duration::from_millis(view.remaining_ms.unwrap_or(0) / 2);
        let within = RESPONSE_TIMEOUT.min(half);
        let asked = agents.iter().map(|agent| {
            let account = Account::Agent(agent.name.clone());
            let balance =
                self.market.read_local(|economics, _| economics.ledger().balance(&account));
            let you = BidderYou { account, balance: balance.unwrap_or_default() };
            let question = BidQuestion { auction: view.clone(), you };
            async move { answer::call_agent::<BidReply>(host, agent, BID, &question, within).await }
        });
        let answers = join_all(asked).await;
        for (agent, answer) in agents.iter().zip(answers) {
            let Some(bidder) = self.agents.get_mut(&agent.name) else { continue };
            bidder.state = state_after(answer, view.min_bid);
        }
    }

    /// Records the number of agents asked, and those that timed out.
    async fn record_responses(&mut self) {
        if self.agents.is_empty() {
            return;
        }
        let silent = self.agents.iter().filter(|(_, bidder)| bidder.state == BiddingState::Silent);
        let silent = silent.map(|(name, _)| name.clone()).collect();
        let asked = u32::try_from(self.agents.len()).unwrap_or(u32::MAX);
        let command = AuctionCommand::Asked { auction: self.auction, asked, silent };
        self.is_recorded = self.market.propose(command, None).await.is_ok();
    }

    /// Submits the pending offers, lowest bid first; returns `false` if a proposal failed.
    async fn offer(&mut self, view: &AuctionView) -> bool {
        let asks = self.price(view);
        let mut wanted: Vec<(Name, Party, AuctionOffer)> = Vec::new();
        for (name, bidder) in &self.agents {
            let offer = match &bidder.state {
                BiddingState::Wants(offer) => offer.clone(),
                BiddingState::Limit(most) if asks.is_some_and(|price| price <= *most) => {
                    AuctionOffer::Accept(*most)
                }
                BiddingState::Limit(_)
                | BiddingState::Bids
                | BiddingState::Done
                | BiddingState::Silent => continue,
            };
            let party = Party::Agent { name: name.clone(), epoch: bidder.agent.epoch };
            wanted.push((name.clone(), party, offer));
        }
        wanted.sort_by_key(|(_, _, offer)| match offer {
            AuctionOffer::Bid(amount) => amount.signed(),
            // The highest price limit goes first.
            AuctionOffer::Accept(most) => most.signed().saturating_neg(),
            AuctionOffer::Commit(_) | AuctionOffer::Reveal { .. } => 0,
        });
        for chunk in wanted.chunks(AuctionCommand::MAX_OFFERS) {
            let offers = chunk.iter().map(|(_, party, offer)| (party.clone(), offer.clone()));
            let command = AuctionCommand::Offer { auction: self.auction, offers: offers.collect() };
            match self.market.propose(command, None).await {
                Ok(EconomicsResponse::Auction(auction::AuctionResponse::Offered(results))) => {
                    self.record_results(chunk, results);
                }
                Ok(_) => {}
                Err(error) => {
                    tracing::debug!(auction = self.auction, %error, "bids are not agreed on yet");
                    return false;
                }
            }
        }
        true
    }

    fn record_results(
        &mut self,
        offers: &[(Name, Party, AuctionOffer)],
        results: Vec<Result<OfferTaken, AuctionError>>,
    ) {
        for ((name, _, _), result) in offers.iter().zip(results) {
            let Some(bidder) = self.agents.get_mut(name) else { continue };
            bidder.state = match result {
                Ok(OfferTaken::Leads { .. })
                | Err(AuctionError::TooLow { .. } | AuctionError::AlreadyLeading { .. }) => {
                    BiddingState::Bids
                }
                // The agent has spent the credits elsewhere: ask for a new bid.
                Err(AuctionError::Ledger(_)) if bidder.unpaid < UNPAID => {
                    bidder.unpaid += 1;
                    BiddingState::Bids
                }
                // The price of the log entry was higher than the local estimate, and keeps falling.
                Err(AuctionError::PriceAbove { .. }) => continue,
                Ok(_) | Err(_) => BiddingState::Done,
            };
        }
    }

    /// Returns the current price or minimum bid.
    fn price(&self, view: &AuctionView) -> Option<Credits> {
        let asks = self.market.read_local(|economics, clock| {
            let it = economics.auctions().get(self.auction)?;
            it.rules.mechanism().current_price(clock)
        });
        asks.flatten().or(view.min_bid)
    }

    /// Waits until the auction or a price may have changed.
    async fn wait_for_change(&self, moved: &mut watch::Receiver<u64>) {
        let limits =
            self.agents.values().any(|bidder| matches!(bidder.state, BiddingState::Limit(_)));
        let price = async { if limits { sleep(CHECK_INTERVAL).await } else { pending().await } };
        tokio::select! {
            changed = moved.changed() => if changed.is_err() { sleep(RETRY).await },
            () = price => {}
        }
    }
}

/// Returns the state of an agent after its response to a request with this minimum bid.
fn state_after(reply: Option<BidReply>, min_bid: Option<Credits>) -> BiddingState {
    match reply {
        None => BiddingState::Silent,
        // The agent does not bid more: another request would get the same response.
        Some(BidReply::Bid(amount)) if min_bid.is_some_and(|min| amount < min) => {
            BiddingState::Done
        }
        Some(BidReply::Bid(amount)) => BiddingState::Wants(AuctionOffer::Bid(amount)),
        Some(BidReply::Accept(most)) => BiddingState::Limit(most),
        Some(BidReply::Commit(commitment)) => match unhex(&commitment) {
            Some(commitment) => BiddingState::Wants(AuctionOffer::Commit(commitment)),
            None => BiddingState::Silent,
        },
        Some(BidReply::Pass(_)) => BiddingState::Done,
    }
}

/// Adds newly started agents, and removes those that left this node: the leader rejects all offers of
/// a proposal if one is for an agent elsewhere.
fn update_agents(
    agents: &mut BTreeMap<Name, BiddingAgent>,
    here: impl IntoIterator<Item = AgentIdentity>,
) {
    let mut before = std::mem::take(agents);
    for agent in here {
        // A new instance is asked again.
        let known = before.remove(&agent.name).filter(|bidder| bidder.agent.epoch == agent.epoch);
        let name = agent.name.clone();
        let new = || BiddingAgent { agent, state: BiddingState::Bids, unpaid: 0 };
        agents.insert(name, known.unwrap_or_else(new));
    }
}

#[cfg(test)]
mod tests {
    use covey_types::Epoch;

    use super::*;

    #[test]
    fn bid_below_the_stated_minimum_is_a_pass() {
        let after = |bid, min| {
            let [bid, min] = [bid, min].map(|amount| Credits::new(amount).unwrap());
            state_after(Some(BidReply::Bid(bid)), Some(min))
        };

        assert_eq!(after(60, 61), BiddingState::Done);
        let wanted = AuctionOffer::Bid(Credits::new(60).unwrap());
        assert_eq!(after(60, 60), BiddingState::Wants(wanted));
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
        agents.values_mut().for_each(|bidder| bidder.state = BiddingState::Done);

        update_agents(&mut agents, [agent("new", 2), agent("same", 1)]);

        let states: Vec<&BiddingState> = agents.values().map(|bidder| &bidder.state).collect();
        assert_eq!(states, [&BiddingState::Bids, &BiddingState::Done]);
    }
}
