//! Auctions per second on three voters, from opening to payment.
//!
//! Three nodes vote, as in the consensus benchmark. An auction has a hundred bidders, which are
//! agents of the leader. The leader submits their bids as one proposal, as it does for bids that it
//! has solicited. Measurements whose name ends in `_each` submit every bid separately.
//!
//! Sixty-four auctions run at a time. The `pure` measurements run only the auction rules and the
//! ledger, on one core, without disk or network.

use std::time::Instant;

use covey_cluster_logic::market::{
    MarketCommand, MarketResponse, MarketState, Party, ProposalOrigin,
    auction::{self, AuctionOffer, AuctionPhase, AuctionQualification, AuctionTerms, commitment},
    ledger,
};
use covey_node::auctions::Market;
use covey_types::{Credits, Epoch, Name, NodeId, Wall, account::Account};
use tokio::task::JoinSet;

use super::{
    RUNS,
    consensus::{check_leadership, refused_error},
    registry::await_convergence,
};
use crate::{
    error::BenchError,
    figure::Report,
    machine::float,
    site::{Discovery, Site},
    wait::{STEP_TIMEOUT, until},
    worker::{Worker, embed},
};

/// Kinds of auction, each with the names of its replicated and its pure measurement.
const KINDS: [(&str, &str, &str); 4] = [
    ("english", "auction_100_english", "auction_pure_english"),
    ("dutch", "auction_100_dutch", "auction_pure_dutch"),
    ("first_price", "auction_100_first_price", "auction_pure_first_price"),
    ("vickrey", "auction_100_vickrey", "auction_pure_vickrey"),
];
const BIDDERS: u64 = 100;
/// Number of concurrent callers, each of which runs one auction at a time.
const IN_FLIGHT: usize = 64;
/// Number of auctions per caller and run.
const AUCTIONS_PER_CALLER: usize = 5;
/// Auctions per run of the pure measurement.
const PURE_AUCTIONS: u64 = 2_000;
/// Balance of each bidder: enough for all concurrent auctions in which it leads.
const FUNDS: u64 = 1_000_000_000;
const NONCE: [u8; 32] = [7; 32];

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    for (kind, _, name) in KINDS {
        measure_pure(report, kind, name)?;
    }
    let site = Site::new()?;
    let node = embed(site.data("leads", Discovery::Keyed)?).await?;
    let workers = [
        Worker::start(&site.data("votes", Discovery::Keyed)?).await?,
        Worker::start(&site.data("votes_too", Discovery::Keyed)?).await?,
    ];
    await_convergence(&node, 3).await?;
    let group = node.primitives();
    until("there are three voters, and the bench node leads", STEP_TIMEOUT, async || {
        check_leadership(&group)
    })
    .await?;
    let market = node.market();
    for bidder in 0..BIDDERS {
        let issue = ledger::LedgerCommand::Issue { to: account(bidder)?, amount: credits(FUNDS)? };
        commit(&market, issue).await?;
    }
    for (kind, name, _) in KINDS {
        measure_replicated(report, &market, kind, name, auction::AuctionCommand::MAX_OFFERS)
            .await?;
    }
    measure_replicated(report, &market, "english", "auction_100_english_each", 1).await?;
    drop(workers);
    node.kill().await;
    Ok(())
}

/// Measures auctions of one kind, with `bids_per_proposal` bids per proposal.
async fn measure_replicated(
    report: &mut Report,
    market: &Market,
    kind: &'static str,
    name: &'static str,
    bids_per_proposal: usize,
) -> Result<(), BenchError> {
    let mut rates = Vec::new();
    for run in 0..=RUNS {
        let started_at = Instant::now();
        let mut in_flight = JoinSet::new();
        for _ in 0..IN_FLIGHT {
            let market = market.clone();
            in_flight.spawn(async move {
                for _ in 0..AUCTIONS_PER_CALLER {
                    Box::pin(run_auction(&market, kind, bids_per_proposal)).await?;
                }
                Ok::<(), BenchError>(())
            });
        }
        while let Some(result) = in_flight.join_next().await {
            result.map_err(|error| refused_error(kind, &error))??;
        }
        let rate = float(IN_FLIGHT * AUCTIONS_PER_CALLER) / started_at.elapsed().as_secs_f64();
        rates.extend((run > 0).then_some(rate));
    }
    report.median(name, "1/s", &rates);
    Ok(())
}

/// Runs one auction, from opening to payment.
async fn run_auction(
    market: &Market,
    kind: &str,
    bids_per_proposal: usize,
) -> Result<(), BenchError> {
    let create = auction::AuctionCommand::Create { seller: Party::Owner, terms: terms(kind) };
    let response = commit(market, create).await?;
    let MarketResponse::Auction(auction::AuctionResponse::Opened { auction }) = response else {
        return Err(refused_error("auction.create", &"the auction is not open"));
    };
    for offers in bids(kind, auction)?.chunks(bids_per_proposal) {
        commit(market, auction::AuctionCommand::Offer { auction, offers: offers.to_vec() }).await?;
    }
    let seller = Party::Owner;
    match kind {
        // The last bidder has accepted the price, which ends the auction.
        "dutch" => {}
        "english" => {
            drop(commit(market, auction::AuctionCommand::Close { auction, seller }).await?);
        }
        _ => {
            commit(market, auction::AuctionCommand::Close { auction, seller }).await?;
            for offers in reveals()?.chunks(bids_per_proposal) {
                commit(market, auction::AuctionCommand::Offer { auction, offers: offers.to_vec() })
                    .await?;
            }
            let phase = AuctionPhase::Revealing;
            // All bids are revealed, so the steward of the auction may have proceeded already. The
            // proposal then fails, which is harmless.
            drop(
                market
                    .propose(auction::AuctionCommand::Proceed { auction, phase }, None)
                    .await,
            );
        }
    }
    Ok(())
}

async fn commit(
    market: &Market,
    command: impl Into<MarketCommand>,
) -> Result<MarketResponse, BenchError> {
    market
        .propose(command, None)
        .await
        .map_err(|error| refused_error("economics", &error))
}

/// Measures the auction rules and the ledger alone. The commitments of sealed bids are computed
/// before the clock starts.
fn measure_pure(
    report: &mut Report,
    kind: &'static str,
    name: &'static str,
) -> Result<(), BenchError> {
    let mut rates = Vec::new();
    for run in 0..=RUNS {
        let mut economics = LocalMarket::new()?;
        let auctions: Vec<_> = (1..=PURE_AUCTIONS)
            .map(|auction| commands(kind, auction))
            .collect::<Result<_, _>>()?;
        let started_at = Instant::now();
        for command in auctions.into_iter().flatten() {
            economics.apply(command)?;
        }
        let rate =
            float(usize::try_from(PURE_AUCTIONS).unwrap_or(0)) / started_at.elapsed().as_secs_f64();
        rates.extend((run > 0).then_some(rate));
    }
    report.median(name, "1/s", &rates);
    Ok(())
}

/// Commands of one auction.
fn commands(kind: &str, auction: u64) -> Result<Vec<auction::AuctionCommand>, BenchError> {
    let seller = Party::Owner;
    let create = auction::AuctionCommand::Create { seller: seller.clone(), terms: terms(kind) };
    let mut commands =
        vec![create, auction::AuctionCommand::Offer { auction, offers: bids(kind, auction)? }];
    if kind != "dutch" {
        commands.push(auction::AuctionCommand::Close { auction, seller });
    }
    if !["dutch", "english"].contains(&kind) {
        commands.push(auction::AuctionCommand::Offer { auction, offers: reveals()? });
        commands.push(auction::AuctionCommand::Proceed { auction, phase: AuctionPhase::Revealing });
    }
    Ok(commands)
}

/// Market state machine without a Raft group.
struct LocalMarket {
    economics: MarketState,
    proposal_number: u64,
}

impl LocalMarket {
    const OWNER: NodeId = NodeId([1; 32]);

    fn new() -> Result<Self, BenchError> {
        let mut state = Self { economics: MarketState::default(), proposal_number: 0 };
        for bidder in 0..BIDDERS {
            let amount = credits(FUNDS)?;
            state.apply(ledger::LedgerCommand::Issue { to: account(bidder)?, amount })?;
        }
        Ok(state)
    }

    fn apply(&mut self, command: impl Into<MarketCommand>) -> Result<(), BenchError> {
        self.proposal_number += 1;
        let origin =
            ProposalOrigin { number: self.proposal_number, by: Self::OWNER, at: Wall(0), clock: 0 };
        let result = self.economics.apply(&origin, command.into(), &mut Vec::new());
        result.map(drop).map_err(|error| refused_error("economics", &error))
    }
}

/// Bids of a hundred bidders, in ascending order.
fn bids(kind: &str, auction: u64) -> Result<Vec<(Party, AuctionOffer)>, BenchError> {
    let offer = |bidder: u64| {
        let amount = credits(bidder + 1)?;
        let offer = match kind {
            "english" => AuctionOffer::Bid(amount),
            "dutch" => AuctionOffer::Accept(amount),
            _ => AuctionOffer::Commit(commitment(auction, &account(bidder)?, amount, &NONCE)),
        };
        Ok((party(bidder)?, offer))
    };
    (0..BIDDERS).map(offer).collect()
}

fn reveals() -> Result<Vec<(Party, AuctionOffer)>, BenchError> {
    let offer = |bidder: u64| {
        let amount = credits(bidder + 1)?;
        Ok((party(bidder)?, AuctionOffer::Reveal { amount, nonce: NONCE }))
    };
    (0..BIDDERS).map(offer).collect()
}

fn terms(kind: &str) -> AuctionTerms {
    let options: &[(&str, u64)] = match kind {
        // The last bidder accepts the lowest price.
        "dutch" => &[("start", BIDDERS), ("step", 1), ("interval", 60_000)],
        "english" => &[],
        _ => &[("reveal", 60_000)],
    };
    AuctionTerms {
        kind: kind.to_owned(),
        lot: "an hour".to_owned(),
        duration: std::time::Duration::from_secs(600),
        options: options
            .iter()
            .map(|(name, value)| ((*name).to_owned(), *value))
            .collect(),
        qualification: AuctionQualification::default(),
        solicits: false,
    }
}

fn party(bidder: u64) -> Result<Party, BenchError> {
    Ok(Party::Agent { name: name(bidder)?, epoch: Epoch(1) })
}

fn account(bidder: u64) -> Result<Account, BenchError> {
    Ok(Account::Agent(name(bidder)?))
}

fn name(bidder: u64) -> Result<Name, BenchError> {
    Name::new(&format!("bidder-{bidder}")).map_err(|error| refused_error("a name", &error))
}

fn credits(amount: u64) -> Result<Credits, BenchError> {
    Credits::new(amount).map_err(|error| refused_error("an amount", &error))
}
