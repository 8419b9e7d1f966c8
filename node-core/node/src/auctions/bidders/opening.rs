//! Reveals the sealed bids of this node's user and agents.
//!
//! While an auction is open, a bidder publishes only a *commitment* to its bid. In the reveal
//! phase, it has to publish the *opening*: the amount and the nonce behind that commitment. The
//! user's openings are read from the data folder, and agents are asked for theirs.

use std::time::Duration;

use covey_cluster_logic::market::{
    MarketState, Party,
    auction::{AuctionCommand, AuctionOffer, AuctionPhase},
};
use covey_runner::{AgentIdentity, Host};
use covey_types::{NodeId, account::Account, ids::unhex};
use futures::future::join_all;
use tokio::time::sleep;

use super::answer::{self, BidQuestion, BidderAccount, OPEN, RevealReply};
use crate::auctions::Market;

/// Timeout for the response of an agent.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);
/// Pause before remaining bids are tried again.
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// Reveals all sealed bids of this node during the reveal phase.
pub(super) async fn reveal_all(market: Market, host: Host, auction: u64) {
    while let Some(bids) = read_unrevealed(&market, &host, auction) {
        let reveals = bids.iter().map(|bid| reveal(&market, &host, auction, bid));
        // A bid whose opening is not available now is skipped, and tried again in the next pass.
        let offers: Vec<(Party, AuctionOffer)> =
            join_all(reveals).await.into_iter().flatten().collect();

        for batch in offers.chunks(AuctionCommand::MAX_OFFERS) {
            let command = AuctionCommand::Offer { auction, offers: batch.to_vec() };
            let idempotency_key = None;
            if let Err(error) = market.propose(command, idempotency_key).await {
                tracing::debug!(auction, %error, "bids are not revealed yet");
            }
        }

        sleep(RETRY_DELAY).await;
    }
}

/// Reads the unrevealed bids of this node from the local replica; `None` outside the reveal phase,
/// and without a Raft group.
fn read_unrevealed(market: &Market, host: &Host, auction: u64) -> Option<Vec<UnrevealedBid>> {
    let agents = host.active_agents();
    market.read_local(|market_state, clock| {
        unrevealed_bids(market_state, auction, clock, market.node(), agents)
    })?
}

/// Sealed bid whose opening is not in the log yet.
struct UnrevealedBid {
    /// Bidding agent; `None` for the user of this node.
    agent: Option<AgentIdentity>,
    commitment: [u8; 32],
    /// Parameters of the call that asks the agent for the opening.
    question: BidQuestion,
}

/// Returns the unrevealed bids that `node`'s user and `agents` have in auction `number`; `None`
/// outside the reveal phase.
///
/// An empty list is not final, because an agent may restart or arrive during the phase.
fn unrevealed_bids(
    market_state: &MarketState,
    number: u64,
    clock: u64,
    node: NodeId,
    agents: Vec<AgentIdentity>,
) -> Option<Vec<UnrevealedBid>> {
    let auction = market_state.auctions().get(number)?;
    if auction.phase != AuctionPhase::Revealing {
        return None;
    }

    // Each account is paired with the agent to ask for the opening. The user's account has no
    // agent.
    let mut bidders = vec![(Account::Owner(node), None)];
    for agent in agents {
        bidders.push((Account::Agent(agent.name.clone()), Some(agent)));
    }

    let mut bids = Vec::new();
    for (account, agent) in bidders {
        let Some(commitment) = auction.unrevealed_commitment(&account) else {
            continue;
        };

        let balance = market_state.ledger().balance(&account);
        let with_details = true;
        let question = BidQuestion {
            auction: auction.view(number, clock, with_details),
            you: BidderAccount { account, balance },
        };
        bids.push(UnrevealedBid { agent, commitment, question });
    }

    Some(bids)
}

/// Returns the offer that reveals `bid`: from the stored opening for the user, or from a call for
/// an agent.
async fn reveal(
    market: &Market,
    host: &Host,
    auction: u64,
    bid: &UnrevealedBid,
) -> Option<(Party, AuctionOffer)> {
    let Some(agent) = &bid.agent else {
        let opening = market
            .sealed_bids()
            .opening(market.cluster()?, auction, &bid.commitment)?;
        let offer = AuctionOffer::Reveal { amount: opening.amount, nonce: unhex(&opening.nonce)? };
        return Some((Party::Owner, offer));
    };

    let reply: RevealReply =
        answer::call_agent(host, agent, OPEN, &bid.question, RESPONSE_TIMEOUT).await?;
    let party = Party::Agent { name: agent.name.clone(), epoch: agent.epoch };
    Some((party, reply.offer()?))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use covey_cluster_logic::market::{
        MarketCommand, ProposalOrigin,
        auction::{AuctionQualification, AuctionTerms},
        ledger::LedgerCommand,
    };
    use covey_types::{Credits, Epoch, Name, Wall};

    use super::*;

    #[test]
    fn agent_that_arrives_during_the_reveal_phase_reveals_its_bid() {
        let node = NodeId([1; 32]);
        let name = Name::new("a").unwrap();
        let epoch = Epoch(1);
        let terms = AuctionTerms {
            kind: "vickrey".to_owned(),
            lot: "a chair".to_owned(),
            duration: Duration::from_secs(1),
            options: BTreeMap::new(),
            qualification: AuctionQualification::default(),
            solicits: false,
        };
        let to = Account::Agent(name.clone());
        let seller = Party::Owner;
        let bidder = Party::Agent { name: name.clone(), epoch };
        let offers = vec![(bidder, AuctionOffer::Commit([7; 32]))];
        let commands: [MarketCommand; 4] = [
            LedgerCommand::Issue { to, amount: Credits::ONE }.into(),
            AuctionCommand::Create { seller: seller.clone(), terms }.into(),
            AuctionCommand::Offer { auction: 1, offers }.into(),
            AuctionCommand::Close { auction: 1, seller }.into(),
        ];
        let mut market_state = MarketState::default();
        for command in commands {
            let origin = ProposalOrigin { number: 1, by: node, at: Wall(1), clock: 1 };
            market_state.apply(&origin, command, &mut Vec::new()).unwrap();
        }

        let count = |agents| {
            let unrevealed = unrevealed_bids(&market_state, 1, 1, node, agents);
            unrevealed.map(|unrevealed| unrevealed.len())
        };

        assert_eq!(count(Vec::new()), Some(0));
        let agent = AgentIdentity { name, epoch, capabilities: [].into() };
        assert_eq!(count(vec![agent]), Some(1));
    }
}
