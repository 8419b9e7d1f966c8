//! Forced recovery.

use std::time::Duration;

use super::{
    CLUSTER, CoordinationCommand, CoordinationResponse, ProposeError, Site, door_lock, holder, id,
};
use crate::{RaftGroupId, RecoveryError};

const NEXT: RaftGroupId = RaftGroupId { generation: 77, ..CLUSTER };

/// The voter is lost. The other node has every acknowledged change, refuses writes at once, and
/// recovers by force. The old voter returns as a follower.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn learner_recovers_everything_and_the_old_voter_follows() {
    let mut site = Site::new();
    site.start_two().await;
    for round in 1..=20 {
        assert_eq!(site.add(0, 1).await, Ok(CoordinationResponse::Counted { value: round }));
    }
    site.stop(0).await;
    assert_eq!(site.add(1, 1).await, Err(ProposeError::NoQuorum { have: 0, need: 1 }));

    let preview = site.group(1).recovery().await.unwrap();
    assert_eq!((preview.lost, preview.revision), (vec![id(0)], 20));
    let revision = site.group(1).recover(&site.path_in(NEXT, 1)).await.unwrap();
    site.stop(1).await;
    site.start_in(NEXT, 1, 2).await;

    assert_eq!(revision, 20);
    assert_eq!(site.add(1, 1).await, Ok(CoordinationResponse::Counted { value: 21 }));
    // The old voter returns, unaware of the recovery. The other node ignores it.
    site.start(0, 2).await;
    site.wait_until("the old voter keeps its former state", |site| site.counter_value(0) == 20)
        .await;
    assert_eq!(site.add(1, 1).await, Ok(CoordinationResponse::Counted { value: 22 }));
    assert_eq!(site.counter_value(0), 20);
    // The old voter has learned of the recovery, and is refilled by the new group.
    site.stop(0).await;
    site.start_in(NEXT, 0, 2).await;
    site.wait_until("the old voter follows", |site| site.counter_value(0) == 22)
        .await;
    assert_eq!(site.voters(1), [id(1)]);
    assert_eq!(site.add(0, 1).await, Ok(CoordinationResponse::Counted { value: 23 }));
}

/// The voter hands out a token while the learner is off, and is then lost.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn fencing_token_grows_across_a_recovery() {
    let mut site = Site::new();
    site.start_two().await;
    site.stop(1).await;
    site.add(0, 1).await.unwrap();
    let lost_token = acquire_door(&site, 0).await;
    site.stop(0).await;
    site.start(1, 2).await;
    site.wait_until_learner(1).await;

    site.group(1).recover(&site.path_in(NEXT, 1)).await.unwrap();
    site.stop(1).await;
    site.start_in(NEXT, 1, 2).await;

    assert!(acquire_door(&site, 1).await > lost_token);
}

/// With a reachable majority there is nothing to recover.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn group_with_a_quorum_refuses_forced_recovery() {
    let mut site = Site::new();
    site.start_two().await;

    let result = site.group(1).recover(&site.path_in(NEXT, 1)).await;

    assert!(matches!(result, Err(RecoveryError::HasQuorum)), "{result:?}");
    assert!(!site.path_in(NEXT, 1).exists());
}

/// The survivor with the shorter log refers the user to the other survivor.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_with_a_shorter_log_refuses_forced_recovery() {
    let mut site = Site::new();
    site.start_four().await;
    site.isolate(3);
    assert_eq!(site.add(0, 1).await, Ok(CoordinationResponse::Counted { value: 1 }));
    site.wait_until("all voters have the change", |site| {
        (0..3).all(|node| site.counter_value(node) == 1)
    })
    .await;
    site.stop(0).await;
    site.stop(1).await;
    site.reconnect(3);

    let shorter_log_result = site.group(3).recovery().await;
    let longer_log_result = site.group(2).recovery().await;

    assert!(
        matches!(shorter_log_result, Err(RecoveryError::LongerLog { node }) if node == id(2)),
        "{shorter_log_result:?}"
    );
    assert_eq!(longer_log_result.unwrap().lost, [id(0), id(1)]);
}

pub(super) async fn acquire_door(site: &Site, node: usize) -> u64 {
    let command = CoordinationCommand::Acquire {
        lock: door_lock(),
        holder: holder(node),
        permits: 1,
        lease: Duration::from_mins(10),
        wait: false,
    };
    match site.execute(node, command).await {
        Ok(CoordinationResponse::Held { token }) => token,
        result => panic!("{result:?}"),
    }
}
