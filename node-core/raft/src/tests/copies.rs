//! A single voter confirms only what its learner has too. A muted learner is up for the failure
//! detector and acknowledges nothing, like one with a stalled disk.

use std::time::Duration;

use futures::FutureExt as _;
use tokio::time::Instant;

use super::{
    ClusterState, CoordinationCommand, CoordinationResponse, ProposeError, Site, door_lock, hits,
    id, name, recovery::acquire_door,
};

/// Time for a response that must not come.
const PATIENCE: Duration = Duration::from_secs(2);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn confirmed_change_is_on_the_disk_of_the_learner() {
    let mut site = Site::new();
    site.start_two().await;

    for round in 1..=10 {
        site.add(0, 1).await.unwrap();

        assert_eq!(hits(site.group(1).latest_state().0.coordination()), round);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stalled_learner_holds_up_writes_and_reads_but_no_renewal() {
    let mut site = Site::new();
    site.start_two().await;
    let token = acquire_door(&site, 0).await;
    let voter = site.group(0);
    site.mute(1);

    let add = CoordinationCommand::Add { counter: name("hits"), by: 1 };
    assert_eq!(voter.propose(add, None, PATIENCE).await, Err(ProposeError::Unknown));
    let read = |state: &ClusterState| hits(state.coordination());
    assert_eq!(voter.read_linearizable(PATIENCE, read).await, Err(ProposeError::NoLeader));
    let renewal = CoordinationCommand::Renew { lock: door_lock(), token };
    voter.propose(renewal, None, PATIENCE).await.unwrap();
    assert_eq!(voter.wait_for_copy().now_or_never(), None);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn voter_continues_once_the_learner_is_suspect() {
    let mut site = Site::new();
    site.start_two().await;
    site.mute(1);

    let suspicion = async {
        site.wait_until("the write waits", |site| site.counter_value(0) == 1)
            .await;
        site.memberships[&0].send_modify(|membership| membership.suspect = [id(1)].into());
    };
    let started_at = Instant::now();
    let (result, ()) = tokio::join!(site.add(0, 1), suspicion);

    assert_eq!(result, Ok(CoordinationResponse::Counted { value: 1 }));
    assert!(started_at.elapsed() < Duration::from_secs(8), "{:?}", started_at.elapsed());
    assert_eq!(site.group(0).lagging_learners(), []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn learner_that_stays_stalled_is_reported_until_it_catches_up() {
    let mut site = Site::new();
    site.start_two().await;
    site.mute(1);

    site.add(0, 1).await.unwrap();

    assert_eq!(site.group(0).lagging_learners(), [id(1)]);
    assert_eq!(site.group(0).wait_for_copy().now_or_never(), Some(Ok(())));

    site.switch.mute.lock().unwrap().clear();
    site.wait_until("the learner catches up", |site| site.group(0).lagging_learners().is_empty())
        .await;
    site.add(0, 1).await.unwrap();
    assert_eq!(hits(site.group(1).latest_state().0.coordination()), 2);
}
