//! Steward of hosting fees: awards placements to paying agents, and settles every minute.
//!
//! The steward keeps only its last observation, and runs on every node. It also reports the awarded
//! placements to the local node.

use std::{collections::BTreeSet, time::Duration};

use covey_core::{Input, supervision::PaidPlacements};
use covey_state::{
    cluster_state::ClusterState,
    economics::{
        self,
        hosting::{HostingCommand, PaidMinute, PayingAgents},
    },
};
use covey_types::Name;
use futures::{StreamExt as _, stream};
use tokio::{
    sync::mpsc,
    time::{Instant, sleep, sleep_until},
};

use crate::{base::stewardship::Stewardship, handle::RequestQueue};

/// Interval between checks while any agent pays; bounds the delay before an agent of a failed node
/// gets a placement.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// Delay after a log change, which batches further changes.
const BATCH_DELAY: Duration = Duration::from_millis(5);

/// Maximum number of concurrent proposals, which can share a commit.
const MAX_CONCURRENT: usize = 64;

/// State of the hosting-fee steward.
struct HostingFeeSteward {
    stewardship: Stewardship,
    requests: RequestQueue,
    inputs: mpsc::Sender<Input>,
    /// Placements last reported to the node.
    reported: PaidPlacements,
    /// Result of the last check.
    last_check: PayingAgents,
}

/// Runs the steward until the node stops.
pub(crate) async fn run_hosting_steward(
    stewardship: Stewardship,
    asking: RequestQueue,
    inputs: mpsc::Sender<Input>,
) {
    let (told, seen) = (PaidPlacements::default(), PayingAgents::default());
    let mut steward = HostingFeeSteward {
        stewardship,
        requests: asking,
        inputs,
        reported: told,
        last_check: seen,
    };
    let mut looked = Instant::now();
    loop {
        if !steward.report_placements().await {
            return;
        }
        let idle = steward.is_idle();
        if !idle && looked.elapsed() >= CHECK_INTERVAL {
            looked = Instant::now();
            steward.run_round().await;
        }
        sleep(BATCH_DELAY).await;
        tokio::select! {
            runs = steward.stewardship.changed() => if !runs { return },
            () = sleep_until(looked + CHECK_INTERVAL), if !idle => {}
        }
    }
}

impl HostingFeeSteward {
    /// Returns `true` without orders and awarded placements.
    fn is_idle(&self) -> bool {
        let ordered =
            |agreed: &ClusterState| !agreed.economics().hosting_fees().orders().is_empty();
        self.reported.is_empty() && self.stewardship.read_local(ordered) != Some(true)
    }

    /// Reports changed placements to the node; returns `false` once the node has stopped.
    async fn report_placements(&mut self) -> bool {
        let told = &self.reported;
        let rented = self.stewardship.read_local(|agreed| {
            let rentals = agreed.economics().hosting_fees().paid_minutes();
            let same =
                |(agent, rental): (&Name, &PaidMinute)| told.get(agent) == Some(&rental.site);
            let changed = rentals.len() != told.len() || !rentals.iter().all(same);
            let sites = rentals.iter().map(|(agent, rental)| (agent.clone(), rental.site));
            changed.then(|| sites.collect::<PaidPlacements>())
        });
        // Without a Raft group the last known placements stay valid.
        let Some(rented) = rented.flatten() else { return true };
        self.reported.clone_from(&rented);
        self.inputs.send(Input::Rented(rented)).await.is_ok()
    }

    /// Checks the agents, and makes the due proposals.
    async fn run_round(&mut self) {
        let orders = |agreed: &ClusterState| {
            agreed.economics().hosting_fees().orders().keys().cloned().collect()
        };
        let orders: BTreeSet<Name> = self.stewardship.read_local(orders).unwrap_or_default();
        let seen = self.requests.read(move |node| node.paying_agents(&orders)).await;
        // A node that is stopping, or has not yet synchronized, makes no proposals.
        let Ok(Some(now)) = seen else { return };
        let clock = self.stewardship.clock();
        let is_mine = |agent: &Name| self.stewardship.is_steward(&format!("rent/{agent}"));
        let due = |agreed: &ClusterState| {
            agreed.economics().due_hosting_proposals(clock, (&now, &self.last_check), is_mine)
        };
        let acts = self.stewardship.read_local(due).unwrap_or_default();
        self.last_check = now;
        stream::iter(acts).for_each_concurrent(MAX_CONCURRENT, |act| self.propose(act)).await;
    }

    async fn propose(&self, act: HostingCommand) {
        let told = format!("{act:?}");
        if let Err(error) =
            self.stewardship.propose(economics::EconomicsCommand::from(act), None).await
        {
            tracing::debug!(act = told, %error, "a rent is looked at again");
        }
    }
}
