//! Behaviour of nodes with damaged stores.

use std::{fs, path::Path, sync::Arc, time::Duration};

use bytes::Bytes;
use covey_cluster_logic::{cluster_state::ApplyResponse, coordination::CoordinationCommand};
use covey_types::{NodeId, certificate::Role};
use tempfile::TempDir;

use super::{
    CLUSTER, CoordinationResponse, MembershipSnapshot, ProposeError, RaftRole, Site, hits, id, name,
};
use crate::{
    ConsensusHandle, QuarantineError, RaftGroupId, RaftStoreFault, RaftTransport,
    disk::{create_with_format, log_path},
};

/// Two of three voters lost their stores, so they are up but cannot vote. The third reports this at
/// once, and keeps its data.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn voters_that_lost_their_disks_count_for_no_majority() {
    let mut site = Site::new();
    site.start_three().await;
    assert_eq!(site.add(0, 1).await, Ok(CoordinationResponse::Counted { value: 1 }));
    site.wait_until("all nodes have the change", |site| {
        (0..3).all(|node| site.counter_value(node) == 1)
    })
    .await;
    for node in [1, 2] {
        site.stop(node).await;
        site.delete_store(node);
    }
    for node in [1, 2] {
        site.start(node, 3).await;
    }

    site.wait_until("the node sees no other member", |site| {
        let view = site.view(0).unwrap();
        (view.voters_reachable, view.voters_needed) == (1, 2)
    })
    .await;

    assert_eq!(site.add(0, 1).await, Err(ProposeError::NoQuorum { have: 1, need: 2 }));
    assert_eq!(site.counter_value(0), 1);
    assert_eq!(site.group(0).recovery().await.unwrap().lost, [id(1), id(2)]);
    // The leader may have sent its log to one of the others, which can then recover too.
    let has_data = |site: &Site, node| hits(site.group(node).latest_state().0.coordination()) == 1;
    site.wait_until("all name a node with the data", |site| {
        (0..3).all(|node| {
            let source = site.group(node).recovery_source();
            (0..3).any(|other| source == Some(id(other)) && has_data(site, other))
        })
    })
    .await;
}

/// Nobody can refill the store of the only voter, so both nodes have to point to the recovery.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lost_store_of_the_only_voter_calls_for_a_recovery() {
    let mut site = Site::new();
    site.start_two().await;
    site.add(0, 1).await.unwrap();
    site.stop(0).await;
    assert_eq!(site.group(1).recovery_source(), None);

    site.delete_store(0);
    site.start(0, 2).await;

    site.wait_until("both name the learner", |site| {
        (0..2).all(|node| site.group(node).recovery_source() == Some(id(1)))
    })
    .await;
    assert_eq!(site.group(1).recovery().await.unwrap().revision, 1);
}

/// No peer could refill the store, so it is quarantined only on an admin's request.
#[tokio::test]
async fn damaged_store_of_a_lone_node_is_quarantined_on_request() {
    let folder = tempfile::tempdir().unwrap();
    let node = open(&folder, 1);
    assert_eq!(add(&node).await, 1);
    node.close().await;
    corrupt(&folder.path().join(CLUSTER.to_string()));

    // The founder of the cluster is gone, so this node may not found a group.
    let node = start(&folder);
    update_membership(&node, CLUSTER, 1, false);

    let mut fault = node.fault();
    let is_damaged =
        |fault: &Option<RaftStoreFault>| matches!(fault, Some(RaftStoreFault::Damaged { .. }));
    fault.wait_for(is_damaged).await.unwrap();
    assert!(node.group().is_none());
    let new_generation = node.quarantine_store().await.unwrap();
    assert!(log_path(&new_generation.quarantined).exists(), "{new_generation:?}");
    let next = RaftGroupId { generation: new_generation.generation, ..CLUSTER };
    update_membership(&node, next, 1, false);
    fault.wait_for(Option::is_none).await.unwrap();
    assert_eq!(add(&node).await, 1);
    assert_eq!(node.group().unwrap().group_id(), next);
    assert!(matches!(node.quarantine_store().await, Err(QuarantineError::NotDamaged)));
    node.close().await;
    let node = start(&folder);
    update_membership(&node, next, 1, false);
    wait_until_open(&node).await;
    let counter_value = || node.group().unwrap().read_local(|state| hits(state.coordination())).0;
    while counter_value() != 1 {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    node.close().await;
}

/// Peers can refill the store, so it is quarantined automatically. Two quarantined stores are kept,
/// and the node gets a new Raft id.
#[tokio::test]
async fn damaged_store_of_a_member_is_quarantined_automatically() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join(CLUSTER.to_string());
    let mut raft_ids = std::collections::BTreeSet::new();

    for _ in 0..4 {
        let node = open(&folder, 2);
        wait_until_open(&node).await;
        raft_ids.insert(node.group().unwrap().id);
        node.close().await;
        corrupt(&path);
    }

    assert_eq!(raft_ids.len(), 4);
    let quarantined_stores = fs::read_dir(folder.path()).unwrap().filter(|entry| {
        entry
            .as_ref()
            .unwrap()
            .file_name()
            .to_string_lossy()
            .contains("-damaged-")
    });
    assert_eq!(quarantined_stores.count(), 2);
}

/// A node restarts while its lost store is refilled. The refill completes nevertheless, and the
/// node votes under its latest id.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refill_of_a_store_completes_despite_restarts() {
    let mut site = Site::new();
    site.start_three().await;
    for value in 1..=100 {
        assert_eq!(site.add(0, 1).await, Ok(CoordinationResponse::Counted { value }));
    }
    let wiped_node = (site.leader().unwrap() + 1) % 3;
    site.stop(wiped_node).await;
    site.delete_store(wiped_node);

    for _ in 0..3 {
        site.start(wiped_node, 3).await;
        tokio::time::sleep(Duration::from_millis(100)).await;
        site.stop(wiped_node).await;
    }
    site.start(wiped_node, 3).await;

    site.wait_until("the node has caught up", |site| site.counter_value(wiped_node) == 100)
        .await;
    site.wait_until("it votes", |site| {
        let view = site.view(wiped_node).unwrap();
        view.role == RaftRole::Voter && view.members.len() == 3
    })
    .await;
    assert_eq!(site.add(wiped_node, 1).await, Ok(CoordinationResponse::Counted { value: 101 }));
}

/// The node retries the store at intervals, but reports the fault only once.
#[tokio::test]
async fn store_of_a_later_format_is_not_quarantined() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join(CLUSTER.to_string());
    create_with_format(&path, 99).await;

    let node = open(&folder, 2);

    let mut fault = node.fault();
    let is_unusable = |fault: &Option<RaftStoreFault>| match fault {
        Some(RaftStoreFault::Unusable { reason, .. }) => {
            reason.contains("start the Covey that wrote it")
        }
        _ => false,
    };
    fault.wait_for(is_unusable).await.unwrap();
    let second_report = tokio::time::timeout(Duration::from_millis(2_500), fault.changed()).await;
    assert!(second_report.is_err(), "{:?}", node.fault().borrow());
    assert!(path.exists() && node.group().is_none());
}

#[tokio::test]
async fn requests_wait_while_the_group_is_being_opened() {
    let folder = tempfile::tempdir().unwrap();
    let node = start(&folder);
    let open = async { update_membership(&node, CLUSTER, 1, true) };

    let (group, ()) = tokio::join!(node.wait_for_group(), open);

    assert_eq!(group.unwrap().group_id(), CLUSTER);
    node.close().await;
    assert_eq!(node.wait_for_group().await.unwrap_err(), ProposeError::NoLeader);
}

/// Transport that reaches no other node.
#[derive(Debug)]
struct NoPeers;

impl RaftTransport for NoPeers {
    fn send(&self, _: NodeId, _: Bytes) -> bool {
        false
    }
}

fn open(folder: &TempDir, members: usize) -> ConsensusHandle {
    let node = start(folder);
    update_membership(&node, CLUSTER, members, true);
    node
}

fn start(folder: &TempDir) -> ConsensusHandle {
    ConsensusHandle::start(folder.path().to_owned(), id(0), Arc::new(NoPeers))
}

fn update_membership(node: &ConsensusHandle, group_id: RaftGroupId, members: usize, founder: bool) {
    let members = (0..members).map(|node| (id(node), Role::Admin)).collect();
    let generation = group_id.generation;
    node.update_membership(
        group_id.cluster,
        MembershipSnapshot { members, founder, generation, ..Default::default() },
    );
}

async fn wait_until_open(node: &ConsensusHandle) {
    let mut opened = node.subscribe();
    while node.group().is_none() {
        opened.changed().await.unwrap();
    }
}

async fn add(node: &ConsensusHandle) -> i64 {
    let command = CoordinationCommand::Add { counter: name("hits"), by: 1 };
    let response = node
        .wait_for_group()
        .await
        .unwrap()
        .propose(command, None, super::TEST_TIMEOUT)
        .await;
    assert_eq!(
        response,
        Ok(ApplyResponse::Coordination(CoordinationResponse::Counted { value: 1 }))
    );
    node.group().unwrap().read_local(|state| hits(state.coordination())).0
}

/// Flips a bit in the first record of the log file.
fn corrupt(path: &Path) {
    let mut bytes = fs::read(log_path(path)).unwrap();
    bytes[64] ^= 1;
    fs::write(log_path(path), bytes).unwrap();
}
