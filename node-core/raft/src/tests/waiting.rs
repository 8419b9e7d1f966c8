//! Waiting clients whose node leaves or restarts.

use std::time::Duration;

use covey_cluster_logic::{
    cluster_state::ClusterState,
    coordination::{CoordinationCommand, CoordinationResponse},
};
use covey_types::{
    event::{BarrierBreak, BarrierOutcome},
    lease::LeaseHolder,
};

use super::{ProposeError, Site, door_lock, holder, id, name};

/// A party at a barrier dies with its node. All others learn which party it was.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn barrier_breaks_when_the_node_of_a_party_dies() {
    let mut site = Site::new();
    site.start_three().await;
    let leader = site.leader().unwrap();
    let dead_node = (leader + 1) % 3;
    let survivor = (leader + 2) % 3;
    let round = arrive(&site, dead_node).await;
    assert_eq!(arrive(&site, survivor).await, round);

    site.stop(dead_node).await;

    site.wait_until("the barrier has broken", |site| {
        barrier_outcome(site, survivor, round).is_some()
    })
    .await;
    let outcome = BarrierOutcome::Broken { by: holder(dead_node), cause: BarrierBreak::NodeLost };
    assert_eq!(barrier_outcome(&site, survivor, round), Some(outcome));
}

/// A new process inherits no waits from its predecessor.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restart_cancels_the_waits_of_a_node() {
    let mut site = Site::new();
    site.start(0, 1).await;
    let round = arrive(&site, 0).await;
    let acquire = |session: &str| CoordinationCommand::Acquire {
        lock: door_lock(),
        holder: LeaseHolder::session(id(0), name(session)),
        permits: 1,
        lease: Duration::from_hours(1),
        wait: true,
    };
    site.execute(0, acquire("first")).await.unwrap();
    assert!(matches!(
        site.execute(0, acquire("second")).await,
        Ok(CoordinationResponse::Queued { ahead: 0, .. })
    ));

    site.stop(0).await;
    site.start(0, 1).await;

    site.wait_until("the barrier is broken", |site| barrier_outcome(site, 0, round).is_some())
        .await;
    let waiter_count = |state: &ClusterState| state.coordination().waiting().count();
    site.wait_until("nobody waits", |site| site.group(0).read_local(waiter_count).0 == 0)
        .await;
    let is_held = |state: &ClusterState| state.coordination().lock_state(&door_lock()).is_some();
    assert!(site.group(0).read_local(is_held).0, "a held lock is released when its lease expires");
}

/// Only the leader may declare that a lease has expired, or that another node is gone.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_may_not_end_the_waits_and_leases_of_others() {
    let mut site = Site::new();
    site.start_three().await;
    let follower = (site.leader().unwrap() + 1) % 3;
    let victim = (follower + 1) % 3;

    let expire = CoordinationCommand::Expire { lock: door_lock(), token: 1, renewed: 1 };
    let depart = |node| CoordinationCommand::Depart { node: id(node), before: u64::MAX };

    assert_eq!(site.execute(follower, expire).await, Err(ProposeError::Forbidden));
    assert_eq!(site.execute(follower, depart(victim)).await, Err(ProposeError::Forbidden));
    assert_eq!(site.execute(follower, depart(follower)).await, Ok(CoordinationResponse::Free));
}

async fn arrive(site: &Site, node: usize) -> u64 {
    let command =
        CoordinationCommand::Arrive { barrier: name("gate"), party: holder(node), parties: 3 };
    match site.execute(node, command).await {
        Ok(CoordinationResponse::Arrived { round, .. }) => round,
        other => panic!("{other:?}"),
    }
}

fn barrier_outcome(site: &Site, node: usize, round: u64) -> Option<BarrierOutcome> {
    let reader = |state: &ClusterState| {
        state
            .coordination()
            .barrier(&name("gate"))
            .and_then(|barrier| barrier.outcome(round).cloned())
    };
    site.group(node).read_local(reader).0
}
