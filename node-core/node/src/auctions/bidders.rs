//! Bids in auctions on behalf of this node's agents, and reveals their sealed bids and the user's.
//!
//! An auction can *solicit* bids, which means that agents are asked whether they want to bid. Every
//! node asks only the agents that it runs, and submits their responses in their name. If a node
//! fails, the agents of the other nodes therefore keep bidding.

mod answer;
mod opening;
mod round;

use std::collections::BTreeMap;

use covey_cluster_logic::market::auction::AuctionPhase;
use covey_os::task::reap;
use covey_runner::Host;
use tokio::task::{AbortHandle, JoinSet};

use super::Market;

/// Auctions in which this node bids.
#[derive(Debug)]
pub(super) struct AuctionBidder {
    market: Market,
    host: Host,
    /// Bidding tasks by auction and phase, until the end of the phase.
    tasks: BTreeMap<(u64, AuctionPhase), AbortHandle>,
    /// Owner of the bidding tasks.
    running: JoinSet<()>,
}

impl AuctionBidder {
    /// Maximum number of concurrent auctions; further auctions wait for a free slot.
    const MAX_CONCURRENT: usize = 1_024;

    pub(super) fn new(market: Market, host: Host) -> Self {
        Self { market, host, tasks: BTreeMap::new(), running: JoinSet::new() }
    }

    /// Starts a task for each auction that solicits bids, and aborts the tasks of auctions whose
    /// phase has ended.
    pub(super) fn update_rounds(&mut self) {
        reap(&mut self.running);

        let soliciting = self
            .market
            .read_local(|market_state, _| market_state.auctions().soliciting().clone());
        let Some(soliciting) = soliciting else { return };

        let count_before = self.tasks.len();
        self.tasks.retain(|key, task| {
            // A task ends early if there is no Raft group. Removing it lets the loop below start it
            // again.
            let is_needed = soliciting.contains(key) && !task.is_finished();
            if !is_needed {
                task.abort();
            }
            is_needed
        });
        if self.tasks.len() < count_before {
            // A phase has probably ended, so an auction may have closed.
            self.delete_closed_openings();
        }

        for (auction, phase) in soliciting {
            if self.tasks.len() >= Self::MAX_CONCURRENT {
                return;
            }
            self.tasks.entry((auction, phase)).or_insert_with(|| {
                spawn_phase_task(&mut self.running, &self.market, &self.host, auction, phase)
            });
        }
    }

    /// Deletes the stored amounts and nonces (*openings*) of the user's sealed bids in closed
    /// auctions.
    fn delete_closed_openings(&self) {
        let Some(cluster) = self.market.cluster() else { return };

        self.market.sealed_bids().delete_where(cluster, |auction| {
            // Without a Raft group, the state of the auction is unknown, so its opening is kept.
            self.market
                .read_local(|market_state, _| market_state.auctions().has_closed(auction))
                .unwrap_or(false)
        });
    }
}

/// Spawns the task for one phase of an auction.
fn spawn_phase_task(
    tasks: &mut JoinSet<()>,
    market: &Market,
    host: &Host,
    auction: u64,
    phase: AuctionPhase,
) -> AbortHandle {
    let market = market.clone();
    let host = host.clone();

    if phase == AuctionPhase::Revealing {
        tasks.spawn(opening::reveal_all(market, host, auction))
    } else {
        tasks.spawn(round::bid(market, host, auction))
    }
}
