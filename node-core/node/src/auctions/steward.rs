//! Acts on the market's deadlines: starts reveal phases, ends auctions, and releases expired holds.
//!
//! A *hold* is an amount of credits set aside for one purpose. This task runs on every node, but
//! each auction or hold is handled only by its *steward*, the live member that hashing selects.
//!
//! The task keeps no state, and reads the deadlines from the Raft state machine. If a steward
//! fails, the next one can therefore simply carry on. If two nodes both believe that they are the
//! steward, the state machine refuses the second proposal.

use std::time::Duration;

use covey_cluster_logic::{
    cluster_state::{ApplyError, Proposal, StatePart},
    market::{MarketCommand, MarketError, auction, ledger},
};
use covey_raft::{Primitives, ProposeError};
use covey_runner::Host;
use futures::{StreamExt as _, stream};
use tokio::time::{Instant, sleep_until};

use super::{Market, SealedBidStore, bidders::AuctionBidder};
use crate::base::{Base, stewardship::Stewardship};

/// Delay that batches further changes into one check.
const BATCH_DELAY: Duration = Duration::from_millis(5);
/// Pause before a failed proposal is repeated.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// Maximum number of concurrent proposals, which can share a commit.
const MAX_CONCURRENT: usize = 64;

/// Starts the steward, and the bidding for the agents of this node.
pub(crate) fn start(base: &Base, sealed_bids: SealedBidStore) {
    let market = Market::new(Primitives::new(base.id, base.consensus.clone()), sealed_bids);
    base.supervise_with("market steward", market, |base, market| {
        run(base.stewardship(StatePart::Market), market, base.host)
    });
}

/// Runs the steward until the node stops.
async fn run(mut stewardship: Stewardship, market: Market, host: Host) {
    let mut bidders = AuctionBidder::new(market, host);
    loop {
        let checked_at = Instant::now();
        bidders.update_rounds();
        let next_check_in = propose_due(&stewardship).await;

        // Waits briefly, so that a burst of changes causes only one check.
        sleep_until(checked_at + BATCH_DELAY).await;
        tokio::select! {
            is_running = stewardship.changed() => if !is_running { return },
            () = sleep_until(checked_at + next_check_in) => {}
        }
    }
}

/// Makes the due proposals, and returns the time until the next check.
async fn propose_due(stewardship: &Stewardship) -> Duration {
    /// Maximum time between checks.
    const MAX_CHECK_INTERVAL: Duration = Duration::from_secs(60);

    let clock = stewardship.clock();
    let due = stewardship
        .read_local(|state| state.market_state().due(clock))
        .unwrap_or_default();
    let own_actions = due
        .proposals
        .into_iter()
        .filter(|(key, _)| stewardship.is_steward(key));

    let failed = stream::iter(own_actions)
        .map(|(_, command)| propose(stewardship, command))
        .buffer_unordered(MAX_CONCURRENT)
        .any(|is_done| async move { !is_done })
        .await;
    if failed {
        return RETRY_DELAY;
    }

    let Some(next_deadline) = due.next else {
        return MAX_CHECK_INTERVAL;
    };
    Duration::from_nanos(next_deadline.saturating_sub(clock)).min(MAX_CHECK_INTERVAL)
}

/// Proposes a due command. Returns `false` if the proposal must be repeated.
async fn propose(stewardship: &Stewardship, command: MarketCommand) -> bool {
    let description = format!("{command:?}");
    let idempotency_key = None;
    match stewardship.propose(Proposal::Market(command), idempotency_key).await {
        Ok(_) => true,
        Err(ProposeError::Refused(ApplyError::Market(refused))) => {
            tracing::debug!(act = description, %refused, "due command was rejected");

            // The leader's clock may not have reached the deadline yet. Any other refusal is final.
            let is_too_early = matches!(
                refused,
                MarketError::Auction(auction::AuctionError::TooEarly { .. })
                    | MarketError::Ledger(ledger::LedgerError::TooEarly { .. })
            );
            !is_too_early
        }
        Err(error) => {
            tracing::debug!(act = description, %error, "due command was not committed");
            false
        }
    }
}
