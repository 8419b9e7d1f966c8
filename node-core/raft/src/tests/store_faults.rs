//! Behaviour of nodes with damaged stores.

use std::{fs, path::Path, sync::Arc, time::Duration};

use bytes::Bytes;
use covey_state::{cluster_state::ApplyResponse, coordination::CoordinationCommand};
use covey_types::{NodeId, certificate::Role, wire};
use tempfile::TempDir;

use super::{
    CLUSTER, CoordinationResponse, MembershipSnapshot, ProposeError, RaftRole, Site, hits, id,
    name,
    storage::{contents, journal},
};
use crate::{
    ConsensusHandle, QuarantineError, RaftGroupId, RaftStoreFault, RaftTransport,
    disk::{LogDisk, LogWrite},
};

/// Two of three voters lost their stores, so they are up but cannot vote. The third reports this at
/// once, and keeps its data.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn voters_that_lost_their_disks_count_for_no_majority() {
    let mut site = Site::new();
    site.three().await;
    assert_eq!(site.add(0, 1).await, Ok(CoordinationResponse::Counted { value: 1 }));
    site.until("all have it", |site| (0..3).all(|node| site.count(node) == 1)).await;
    for node in [1, 2] {
        site.stop(node).await;
        site.lose(node);
    }
    for node in [1, 2] {
        site.start(node, 3).await;
    }

    site.until("it sees itself alone", |site| {
        let view = site.view(0).unwrap();
        (view.voters_reachable, view.voters_needed) == (1, 2)
    })
    .await;

    assert_eq!(site.add(0, 1).await, Err(ProposeError::NoQuorum { have: 1, need: 2 }));
    assert_eq!(site.count(0), 1);
    assert_eq!(site.group(0).recovery().await.unwrap().lost, [id(1), id(2)]);
}

/// No peer could refill the store, so it is quarantined only on an admin's request.
#[tokio::test]
async fn damaged_store_of_a_lone_node_is_quarantined_on_request() {
    let folder = tempfile::tempdir().unwrap();
    let node = open(&folder, 1);
    assert_eq!(add(&node).await, 1);
    node.close().await;
    corrupt(&folder.path().join(CLUSTER.to_string()));

    // Its founder is gone.
    let node = start(&folder);
    update_membership(&node, CLUSTER, 1, false);

    let mut fault = node.fault();
    let damaged =
        |fault: &Option<RaftStoreFault>| matches!(fault, Some(RaftStoreFault::Damaged { .. }));
    fault.wait_for(damaged).await.unwrap();
    assert!(node.group().is_none());
    let begun = node.quarantine_store().await.unwrap();
    assert!(begun.quarantined.join("keyspaces").exists(), "{begun:?}");
    let next = RaftGroupId { number: begun.generation, ..CLUSTER };
    update_membership(&node, next, 1, false);
    fault.wait_for(Option::is_none).await.unwrap();
    assert_eq!(add(&node).await, 1);
    assert_eq!(node.group().unwrap().of(), next);
    assert!(matches!(node.quarantine_store().await, Err(QuarantineError::Whole)));
    node.close().await;
    let node = start(&folder);
    update_membership(&node, next, 1, false);
    until_open(&node).await;
    let counted = || node.group().unwrap().read_local(|state| hits(state.coordination())).0;
    while counted() != 1 {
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
    let mut numbers = std::collections::BTreeSet::new();

    for _ in 0..4 {
        let node = open(&folder, 2);
        until_open(&node).await;
        numbers.insert(node.group().unwrap().id);
        node.close().await;
        corrupt(&path);
    }

    assert_eq!(numbers.len(), 4);
    let aside = fs::read_dir(folder.path()).unwrap().filter(|entry| {
        entry.as_ref().unwrap().file_name().to_string_lossy().contains("-damaged-")
    });
    assert_eq!(aside.count(), 2);
}

/// A node restarts while its lost store is refilled. The refill completes nevertheless, and the
/// node votes under its latest id.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restart_while_a_store_is_filled_changes_nothing() {
    let mut site = Site::new();
    site.three().await;
    for value in 1..=100 {
        assert_eq!(site.add(0, 1).await, Ok(CoordinationResponse::Counted { value }));
    }
    let lost = (site.leader().unwrap() + 1) % 3;
    site.stop(lost).await;
    site.lose(lost);

    for _ in 0..3 {
        site.start(lost, 3).await;
        tokio::time::sleep(Duration::from_millis(100)).await;
        site.stop(lost).await;
    }
    site.start(lost, 3).await;

    site.until("it has everything", |site| site.count(lost) == 100).await;
    site.until("it votes", |site| {
        let view = site.view(lost).unwrap();
        view.role == RaftRole::Voter && view.members.len() == 3
    })
    .await;
    assert_eq!(site.add(lost, 1).await, Ok(CoordinationResponse::Counted { value: 101 }));
}

/// The store is checked repeatedly, and reported once.
#[tokio::test]
async fn store_of_a_later_format_is_not_quarantined() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join(CLUSTER.to_string());
    let (disk, _) = LogDisk::open(&path).await.unwrap();
    let later = wire::to_bytes(&99_u32).unwrap();
    disk.write_durable(vec![LogWrite::Meta(LogDisk::FORMAT, later)]).await.unwrap();
    disk.close().await;

    let node = open(&folder, 2);

    let mut fault = node.fault();
    let unusable = |fault: &Option<RaftStoreFault>| match fault {
        Some(RaftStoreFault::Unusable { reason, .. }) => {
            reason.contains("start the Covey that wrote it")
        }
        _ => false,
    };
    fault.wait_for(unusable).await.unwrap();
    let again = tokio::time::timeout(Duration::from_millis(2_500), fault.changed()).await;
    assert!(again.is_err(), "{:?}", node.fault().borrow());
    assert!(path.exists() && node.group().is_none());
}

#[tokio::test]
async fn requests_wait_while_the_group_is_being_opened() {
    let folder = tempfile::tempdir().unwrap();
    let node = start(&folder);
    let open = async { update_membership(&node, CLUSTER, 1, true) };

    let (group, ()) = tokio::join!(node.open_group(), open);

    assert_eq!(group.unwrap().of(), CLUSTER);
    node.close().await;
    assert_eq!(node.open_group().await.unwrap_err(), ProposeError::NoLeader);
}

#[derive(Debug)]
struct Nobody;

impl RaftTransport for Nobody {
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
    ConsensusHandle::start(folder.path().to_owned(), id(0), Arc::new(Nobody))
}

fn update_membership(node: &ConsensusHandle, of: RaftGroupId, members: usize, founder: bool) {
    let members = (0..members).map(|node| (id(node), Role::Admin)).collect();
    let generation = of.number;
    node.update_membership(
        of.cluster,
        MembershipSnapshot { members, founder, generation, ..Default::default() },
    );
}

async fn until_open(node: &ConsensusHandle) {
    let mut opened = node.subscribe();
    while node.group().is_none() {
        opened.changed().await.unwrap();
    }
}

async fn add(node: &ConsensusHandle) -> i64 {
    let command = CoordinationCommand::Add { counter: name("hits"), by: 1 };
    let granted = node.open_group().await.unwrap().propose(command, None, super::PATIENCE).await;
    assert_eq!(
        granted,
        Ok(ApplyResponse::Coordination(CoordinationResponse::Counted { value: 1 }))
    );
    node.group().unwrap().read_local(|state| hits(state.coordination())).0
}

/// Flips a bit of a commit in the middle of the journal.
fn corrupt(path: &Path) {
    let journal = journal(path);
    let mut bytes = contents(&journal);
    let middle = bytes.windows(4).position(|there| there == b"FJL\x03").unwrap();
    bytes[middle - 1] ^= 1;
    fs::write(journal, bytes).unwrap();
}
