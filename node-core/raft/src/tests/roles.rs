//! Observers and removed members in the Raft group.

use std::{collections::BTreeMap, sync::atomic::Ordering};

use covey_cluster_logic::{cluster_state::ProposalEntry, coordination::CoordinationCommand};
use covey_types::Wall;
use openraft::{
    EntryPayload, Membership,
    raft::{AppendEntriesRequest, VoteRequest},
};

use super::{CLUSTER, ProposeError, Site, id, name};
use crate::{
    RaftGroup,
    packet::{AppendResponse, RaftPacket, RaftRequest, RaftResponse},
    types::{Types, Vote},
};

/// Regression: any member could declare itself the leader of a later term, and write the log.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn observer_and_removed_member_neither_lead_nor_propose() {
    const FORGED_TERM: u64 = 1_000;
    let mut site = Site::new();
    site.observers.insert(1);
    site.start_two().await;
    let leader = site.group(0);
    let vote = Vote::new_committed(FORGED_TERM, site.group(1).id);

    for liar in [id(1), id(7)] {
        let notice =
            RaftPacket::CommitNotice { group: CLUSTER, to: leader.id, append: append(vote) };
        leader.on_message(liar, &notice.encode().unwrap());
        for request in [
            RaftRequest::Append(append(vote)),
            RaftRequest::Vote(VoteRequest::new(vote, None)),
            RaftRequest::PreVote { last: (FORGED_TERM, 0) },
            RaftRequest::TimeoutNow,
            RaftRequest::Identify,
        ] {
            assert!(!leader.accepts_request(liar, None, &request), "{request:?}");
            let packet = RaftPacket::Request { id: 1, group: CLUSTER, to: None, request };
            leader.on_message(liar, &packet.encode().unwrap());
        }
        let response = RaftResponse::Append(Ok(AppendResponse::HigherVote(vote)));
        assert!(!leader.accepts_response(liar, &response));
        let add = CoordinationCommand::Add { counter: name("hits"), by: 5 };
        let result = leader.propose_for(liar, ProposalEntry::new(liar, Wall(0), add)).await;
        assert_eq!(result, Err(ProposeError::Forbidden));
    }

    site.add(0, 1).await.unwrap();
    site.wait_until("the observer reads the write", |site| site.counter_value(1) == 1)
        .await;
    assert!(leader.view().term < FORGED_TERM);
    assert!(!leader.accepts_request(id(7), None, &RaftRequest::ReadIndex));
    assert!(!site.group(1).may_lead(id(0), Some(vote)), "the id is another member's");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_voter_that_becomes_an_observer_passes_on_its_vote() {
    let mut site = Site::new();
    site.start_two().await;
    site.add(0, 1).await.unwrap();

    site.observers.insert(0);
    site.update_membership();

    site.wait_until("the other member leads alone", |site| {
        site.view(1).is_some_and(|view| view.leader == Some(id(1))) && site.voters(1) == [id(1)]
    })
    .await;
    site.wait_until("the write is kept", |site| site.counter_value(1) == 1)
        .await;
    assert!(!site.group(1).may_lead(id(0), None));
    assert_eq!(site.add(0, 1).await, Err(ProposeError::Forbidden));
    site.wait_until("the former leader could lead again", |site| {
        !site.group(0).is_transferring.load(Ordering::Relaxed)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leader_of_three_that_becomes_an_observer_is_replaced() {
    let mut site = Site::new();
    site.start_three().await;
    site.wait_until("a member leads", |site| site.leader().is_some())
        .await;
    let observer = site.leader().unwrap_or_default();
    let witness = (observer + 1) % 3;

    site.observers.insert(observer);
    site.update_membership();

    site.wait_until(
        "one of the other two members votes",
        |site| matches!(site.voters(witness).as_slice(), [voter] if *voter != id(observer)),
    )
    .await;
}

/// A leader that dies between the two steps of a change of voters leaves a joint configuration.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn joint_configuration_that_nobody_awaits_is_completed() {
    let mut site = Site::new();
    site.start_two().await;
    site.add(0, 1).await.unwrap();
    let (voter, learner) = (site.group(0), site.group(1));
    let voter_sets = vec![[voter.id].into(), [voter.id, learner.id].into()];
    let nodes = BTreeMap::from([(voter.id, id(0).into()), (learner.id, id(1).into())]);
    let joint = Membership::new(voter_sets, nodes).unwrap();

    let appended = voter
        .raft
        .append_membership(joint, EntryPayload::Blank, [])
        .await
        .unwrap();

    site.wait_until("one set of voters is left", |site| {
        let config = site.group(0).metrics().membership_config;
        *config.log_id() > Some(appended.log_id) && config.get_joint_config().len() == 1
    })
    .await;
}

/// The lease is Covey's own, and a candidate cannot claim that the leader has waived it.
#[tokio::test(start_paused = true)]
async fn vote_is_granted_only_after_the_lease_of_the_leader() {
    let mut site = Site::new();
    site.start(1, 2).await;
    let member = site.group(1);
    let leader = Vote::new_committed(1, 7);
    member.raft.append_entries(append(leader)).await.unwrap().unwrap();
    let request = VoteRequest {
        vote: Vote::new(2, 8),
        last_log_id: None,
        leadership_transfer_from: Some(leader),
    };

    let early = member.vote(request.clone()).await.unwrap();
    tokio::time::sleep(2 * RaftGroup::LEADER_LEASE).await;
    let late = member.vote(request).await.unwrap();

    assert_eq!((early.vote_granted, late.vote_granted), (false, true));
}

fn append(vote: Vote) -> AppendEntriesRequest<Types> {
    AppendEntriesRequest { vote, prev_log_id: None, entries: Vec::new(), leader_commit: None }
}
