//! Auctions per second on three voters, from opening to payment.
//!
//! Three nodes vote, as for consensus. An auction has a hundred bidders, agents of the leader,
//! which
//! submits their bids as one proposal, as for agents that it asked itself; measurements that end in
//! `_each` submit every bid separately. Sixty-four auctions run at a time. The pure measurements
//! use no
//! disk, no network and one core: the rules and the ledger alone.

use std::time::Instant;

use covey_node::decide::market::Market;
use covey_state::economics::{
    Economics, EconomicsCommand, EconomicsResponse, Party, ProposalOrigin,
    auction::{self, AuctionOffer, AuctionPhase, AuctionQualification, AuctionTerms, commitment},
    ledger,
};
use covey_types::{Credits, Epoch, Name, NodeId, Wall, account::Account};
use tokio::task::JoinSet;

use super::{
    RUNS,
    consensus::{leads, refused},
    registry::together,
};
use crate::{
    error::BenchError,
    figure::Report,
    machine::float,
    site::{Discovery, Site},
    wait::{PATIENCE, until},
    worker::{Worker, embed},
};

/// Kinds of auction, with the names of their measurements.
const KINDS: [(&str, &str, &str); 4] = [
    ("english", "auction_100_english", "auction_pure_english"),
    ("dutch", "auction_100_dutch", "auction_pure_dutch"),
    ("first_price", "auction_100_first_price", "auction_pure_first_price"),
    ("vickrey", "auction_100_vickrey", "auction_pure_vickrey"),
];
const BIDDERS: u64 = 100;
/// Concurrent auctions, and consecutive auctions of each in a run.
const IN_FLIGHT: usize = 64;
const EACH: usize = 5;
/// Auctions per run of the pure measurement.
const ALONE: u64 = 2_000;
/// Balance of each bidder: enough for all concurrent auctions in which it leads.
const FUNDS: u64 = 1_000_000_000;
const NONCE: [u8; 32] = [7; 32];

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    for (kind, _, name) in KINDS {
        alone(report, kind, name)?;
    }
    let site = Site::new()?;
    let node = embed(site.data("leads", Discovery::Keyed)?).await?;
    let workers = [
        Worker::start(&site.data("votes", Discovery::Keyed)?).await?,
        Worker::start(&site.data("votes_too", Discovery::Keyed)?).await?,
    ];
    together(&node, 3).await?;
    let group = node.primitives();
    until("three vote, and the bench leads", PATIENCE, async || leads(&group)).await?;
    let market = node.market();
    for bidder in 0..BIDDERS {
        let issue = ledger::LedgerCommand::Issue { to: account(bidder)?, amount: credits(FUNDS)? };
        commit(&market, issue).await?;
    }
    for (kind, name, _) in KINDS {
        durable(report, &market, kind, name, auction::AuctionCommand::MAX_OFFERS).await?;
    }
    durable(report, &market, "english", "auction_100_english_each", 1).await?;
    drop(workers);
    node.kill().await;
    Ok(())
}

/// Measures auctions of one kind, with `together` bids per proposal.
async fn durable(
    report: &mut Report,
    market: &Market,
    kind: &'static str,
    name: &'static str,
    together: usize,
) -> Result<(), BenchError> {
    let mut rates = Vec::new();
    for run in 0..=RUNS {
        let begun = Instant::now();
        let mut in_flight = JoinSet::new();
        for _ in 0..IN_FLIGHT {
            let market = market.clone();
            in_flight.spawn(async move {
                for _ in 0..EACH {
                    Box::pin(one(&market, kind, together)).await?;
                }
                Ok::<(), BenchError>(())
            });
        }
        while let Some(done) = in_flight.join_next().await {
            done.map_err(|error| refused(kind, &error))??;
        }
        let rate = float(IN_FLIGHT * EACH) / begun.elapsed().as_secs_f64();
        rates.extend((run > 0).then_some(rate));
    }
    report.median(name, "1/s", &rates);
    Ok(())
}

/// Runs one auction, from opening to payment.
async fn one(market: &Market, kind: &str, together: usize) -> Result<(), BenchError> {
    let create = auction::AuctionCommand::Create { seller: Party::Owner, terms: terms(kind) };
    let done = commit(market, create).await?;
    let EconomicsResponse::Auction(auction::AuctionResponse::Opened { auction }) = done else {
        return Err(refused("auction.create", &"it is not open"));
    };
    for offers in bids(kind, auction)?.chunks(together) {
        commit(market, auction::AuctionCommand::Offer { auction, offers: offers.to_vec() }).await?;
    }
    let seller = Party::Owner;
    match kind {
        // The last bidder took the lot.
        "dutch" => {}
        "english" => {
            drop(commit(market, auction::AuctionCommand::Close { auction, seller }).await?);
        }
        _ => {
            commit(market, auction::AuctionCommand::Close { auction, seller }).await?;
            for offers in reveals()?.chunks(together) {
                commit(market, auction::AuctionCommand::Offer { auction, offers: offers.to_vec() })
                    .await?;
            }
            let phase = AuctionPhase::Revealing;
            // All bids are open, so the steward of the auction may have proceeded first.
            drop(market.propose(auction::AuctionCommand::Proceed { auction, phase }, None).await);
        }
    }
    Ok(())
}

async fn commit(
    market: &Market,
    command: impl Into<EconomicsCommand>,
) -> Result<EconomicsResponse, BenchError> {
    market.propose(command, None).await.map_err(|error| refused("economics", &error))
}

/// Measures the rules and the ledger alone; commitments are computed before.
fn alone(report: &mut Report, kind: &'static str, name: &'static str) -> Result<(), BenchError> {
    let mut rates = Vec::new();
    for run in 0..=RUNS {
        let mut table = Table::new()?;
        let acts: Vec<_> =
            (1..=ALONE).map(|auction| commands(kind, auction)).collect::<Result<_, _>>()?;
        let begun = Instant::now();
        for command in acts.into_iter().flatten() {
            table.apply(command)?;
        }
        let rate = float(usize::try_from(ALONE).unwrap_or(0)) / begun.elapsed().as_secs_f64();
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

/// Economics state machine without a Raft group.
struct Table {
    value: Economics,
    number: u64,
}

impl Table {
    const OWNER: NodeId = NodeId([1; 32]);

    fn new() -> Result<Self, BenchError> {
        let mut table = Self { value: Economics::default(), number: 0 };
        for bidder in 0..BIDDERS {
            let amount = credits(FUNDS)?;
            table.apply(ledger::LedgerCommand::Issue { to: account(bidder)?, amount })?;
        }
        Ok(table)
    }

    fn apply(&mut self, command: impl Into<EconomicsCommand>) -> Result<(), BenchError> {
        self.number += 1;
        let origin = ProposalOrigin { number: self.number, by: Self::OWNER, at: Wall(0), clock: 0 };
        let done = self.value.apply(&origin, command.into(), &mut Vec::new());
        done.map(drop).map_err(|error| refused("economics", &error))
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
        options: options.iter().map(|(name, value)| ((*name).to_owned(), *value)).collect(),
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
    Name::new(&format!("bidder-{bidder}")).map_err(|error| refused("a name", &error))
}

fn credits(amount: u64) -> Result<Credits, BenchError> {
    Credits::new(amount).map_err(|error| refused("an amount", &error))
}
