//! Graceful leave of nodes.

use std::{collections::BTreeSet, time::Duration};

use super::{CoordinationResponse, Site, TEST_TIMEOUT, id};

/// The leader leaves. Another node leads before it is gone, and has all entries.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leaving_leader_transfers_leadership_first() {
    let mut site = Site::new();
    site.start_three().await;
    let leader = site.leader().unwrap();
    let follower = (leader + 1) % 3;
    assert_eq!(site.add(leader, 5).await, Ok(CoordinationResponse::Counted { value: 5 }));

    site.group(leader).leave(TEST_TIMEOUT).await;

    let new_leader = site.view(leader).unwrap().leader;
    assert!(new_leader.is_some_and(|next| next != id(leader)), "{new_leader:?}");
    site.stop(leader).await;
    assert_eq!(site.add(follower, 1).await, Ok(CoordinationResponse::Counted { value: 6 }));
}

/// In a group of two, the only voter leaves. The other node continues alone, with all entries.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn voter_of_a_two_node_group_may_leave() {
    let mut site = Site::new();
    site.start_two().await;
    assert_eq!(site.add(1, 5).await, Ok(CoordinationResponse::Counted { value: 5 }));

    site.group(0).leave(TEST_TIMEOUT).await;
    site.stop(0).await;

    assert_eq!(site.add(1, 1).await, Ok(CoordinationResponse::Counted { value: 6 }));
    site.start(0, 2).await;
    site.wait_until("the first node receives the write", |site| site.counter_value(0) == 6)
        .await;
    assert_eq!(site.voters(1), [id(1)]);
}

/// One of three voters leaves a group of four, and the fourth member votes at once.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn spare_replaces_a_leaving_voter() {
    let mut site = Site::new();
    site.start_four().await;
    let leader = site.leader().unwrap();
    let leaver = (leader + 1) % 3;

    site.group(leaver).leave(TEST_TIMEOUT).await;

    site.wait_until("the spare votes", |site| {
        let voters = site.voters(leader);
        voters.contains(&id(3)) && !voters.contains(&id(leaver))
    })
    .await;
}

/// Voters leave one after the other, first a follower and then the leader: the last decides alone.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn last_of_three_commits_alone_after_the_others_left() {
    let mut site = Site::new();
    site.start_three().await;
    let leader = site.leader().unwrap();
    let first = (leader + 1) % 3;
    let last = (leader + 2) % 3;

    for leaver in [first, leader] {
        site.group(leaver).leave(TEST_TIMEOUT).await;
        site.stop(leaver).await;
    }

    assert_eq!(site.add(last, 1).await, Ok(CoordinationResponse::Counted { value: 1 }));
    assert_eq!(site.voters(last), [id(last)]);
}

/// One of three voters is down, and another leaves. The last must not wait for the dead one.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leaving_voter_also_removes_a_dead_voter() {
    let mut site = Site::new();
    site.start_three().await;
    let leader = site.leader().unwrap();
    site.stop((leader + 1) % 3).await;
    let leaver = (leader + 2) % 3;

    site.group(leaver).leave(TEST_TIMEOUT).await;
    site.stop(leaver).await;

    assert_eq!(site.add(leader, 1).await, Ok(CoordinationResponse::Counted { value: 1 }));
}

/// The entry that takes the leader's vote reaches only its own disk, and then the leader restarts.
/// The other voter needs its vote, and can't get it with a shorter log.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leader_is_elected_after_an_interrupted_transfer_of_the_vote() {
    let mut site = Site::new();
    site.start_three().await;
    let leader = site.leader().unwrap();
    let successor = (leader + 1) % 3;
    site.stop((leader + 2) % 3).await;
    let two_voters = BTreeSet::from([site.group(leader).id, site.group(successor).id]);
    site.group(leader)
        .raft
        .change_membership(two_voters, true)
        .await
        .unwrap();
    site.add(leader, 5).await.unwrap();

    site.mute(successor);
    site.group(leader).leave(Duration::from_secs(1)).await;
    site.stop(leader).await;
    site.switch.mute.lock().unwrap().clear();
    site.start(leader, 3).await;

    site.wait_until("the successor leads", |site| site.leader() == Some(successor))
        .await;
    assert_eq!(site.add(successor, 1).await, Ok(CoordinationResponse::Counted { value: 6 }));
}

/// A voter without a majority leaves without waiting.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn voter_without_a_majority_leaves_at_once() {
    let mut site = Site::new();
    site.start_three().await;
    site.stop(1).await;
    site.stop(2).await;

    let result = tokio::time::timeout(TEST_TIMEOUT, site.group(0).leave(TEST_TIMEOUT * 10)).await;

    assert_eq!(result, Ok(()), "the node waited for a majority");
}
