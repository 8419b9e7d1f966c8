//! Tests of whole Raft groups in one process, with real files, real time, and a network that can be
//! cut.

mod calls;
mod changes;
mod copies;
mod damage;
mod durability;
mod laptops;
mod leaving;
mod linearizability;
mod links;
mod overlay;
mod recovery;
mod replay;
mod roles;
pub(crate) mod sim;
mod storage;
mod store_faults;
mod trust;
mod waiting;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex, Weak,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use covey_cluster_logic::{
    cluster_state::{ApplyResponse, Assertion, ClusterState, ProposalEntry},
    coordination::{Coordination, CoordinationCommand, CoordinationError, CoordinationResponse},
    request_key::IdempotencyKey,
    tasks::{self, NewTask, TaskPayload},
};
use covey_types::{
    ClusterId, Epoch, Name, NodeId, Wall,
    agent::TaskPriority,
    certificate::Role,
    lease::{LeaseHolder, LockKey},
};
use futures::future::{BoxFuture, ready};
use tempfile::TempDir;
use tokio::{sync::watch, time::Instant};

use super::{
    GroupView, MembershipSnapshot, PeerProgress, ProposeError, RaftGroup, RaftGroupId, RaftRole,
    RaftTransport, VoterThresholds,
};

const TEST_TIMEOUT: Duration = Duration::from_secs(20);
const CLUSTER: RaftGroupId = RaftGroupId { cluster: ClusterId([9; 32]), generation: 0 };

/// A single node forms a group at once, and keeps all entries over a restart.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn single_node_group_commits_at_once_and_persists() {
    let mut site = Site::new();
    site.start(0, 1).await;

    assert_eq!(site.add(0, 5).await, Ok(CoordinationResponse::Counted { value: 5 }));
    site.stop(0).await;
    site.start(0, 1).await;

    assert_eq!(site.add(0, 1).await, Ok(CoordinationResponse::Counted { value: 6 }));
}

/// Large entries trigger a purge long before the log has five thousand entries.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn log_of_large_entries_is_purged_up_to_a_snapshot() {
    let mut site = Site::new();
    site.start(0, 1).await;
    let large_write = || CoordinationCommand::Write {
        variable: name("long"),
        value: "x".repeat(64_000),
        expected: None,
    };
    site.execute(0, large_write()).await.unwrap();
    let log_bytes = site.group(0).log.bytes();
    assert!(log_bytes > 64_000, "{log_bytes}");

    let version = |site: &Site| {
        let reader = |state: &ClusterState| state.coordination().variable(&name("long")).cloned();
        site.group(0).read_local(reader).0.unwrap().last.version
    };
    for _ in 0..2 * RaftGroup::MAX_LOG_BYTES / 64_000 {
        let old_version = version(&site);
        // A stalled disk may leave the outcome unknown for a while, but nothing is lost.
        let result = site.execute(0, large_write()).await;
        assert!(matches!(result, Ok(_) | Err(ProposeError::Unknown)), "{result:?}");
        site.wait_until("the write is applied", |site| version(site) > old_version)
            .await;
    }

    site.wait_until("the log is compacted", |site| {
        site.group(0).log.bytes() <= RaftGroup::MAX_LOG_BYTES
    })
    .await;
    site.stop(0).await;
    site.start(0, 1).await;
    assert_eq!(site.add(0, 1).await, Ok(CoordinationResponse::Counted { value: 1 }));
}

/// An entry larger than a message would reach no follower, and block all later entries.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn proposal_that_is_too_large_is_refused_and_blocks_no_other() {
    let mut site = Site::new();
    site.start_three().await;

    for node in 0..3 {
        let large_write = CoordinationCommand::Write {
            variable: name("large"),
            value: "x".repeat(5_000_000),
            expected: None,
        };
        let result = site.execute(node, large_write).await;
        assert!(matches!(result, Err(ProposeError::TooLarge { .. })), "{result:?}");
    }

    assert_eq!(site.add(0, 1).await, Ok(CoordinationResponse::Counted { value: 1 }));
}

/// Regression: openraft resends entries after one heartbeat interval, so a slow link never
/// delivered them in time.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn entry_that_takes_longer_than_a_heartbeat_is_committed() {
    let mut site = Site::new();
    site.start_three().await;
    site.switch.delay_ms.store(250, Ordering::Relaxed);
    let leader = site.leader().unwrap();

    let large_write = CoordinationCommand::Write {
        variable: name("long"),
        value: "x".repeat(64_000),
        expected: None,
    };
    site.execute(leader, large_write).await.unwrap();

    assert_eq!(site.add(leader, 1).await, Ok(CoordinationResponse::Counted { value: 1 }));
}

/// openraft would send sixteen entries in one message, which a slow link cannot carry in time.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn follower_that_was_away_gets_long_entries_in_small_messages() {
    let mut site = Site::new();
    site.start_three().await;
    let isolated_node = (site.leader().unwrap() + 1) % 3;
    site.isolate(isolated_node);
    for _ in 0..32 {
        let large_write = CoordinationCommand::Write {
            variable: name("long"),
            value: "x".repeat(64_000),
            expected: None,
        };
        site.execute((isolated_node + 1) % 3, large_write).await.unwrap();
    }
    site.add((isolated_node + 1) % 3, 1).await.unwrap();

    site.reconnect(isolated_node);
    site.wait_until("the node has caught up", |site| site.counter_value(isolated_node) == 1)
        .await;

    let largest_message = site.switch.largest.load(Ordering::Relaxed);
    assert!((64_000..300_000).contains(&largest_message), "{largest_message} bytes");
}

/// Two nodes have one voter. Three nodes have three after the probation of the new members.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn voters_follow_the_members() {
    let mut site = Site::new();
    site.start_two().await;
    assert_eq!(site.view(0).unwrap().voters_needed, 1);

    site.start(2, 3).await;
    site.wait_until("three vote", |site| site.voters(0).len() == 3).await;

    assert_eq!(
        site.add(2, 1).await,
        Ok(CoordinationResponse::Counted { value: 1 }),
        "from any member"
    );
    assert_eq!(site.view(0).unwrap().voters_needed, 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn fixed_computer_of_two_becomes_and_stays_the_voter() {
    let mut site = Site::new();
    site.portable.insert(0);
    site.start(0, 1).await;
    site.wait_until("the laptop leads", |site| site.leader() == Some(0))
        .await;
    site.add(0, 1).await.unwrap();

    site.start(1, 2).await;
    site.wait_until("the desktop leads", |site| {
        site.view(0).is_some_and(|view| view.leader == Some(id(1)))
    })
    .await;
    site.group(1).leave_temporarily(Duration::from_secs(3)).await;
    site.isolate(0);

    assert_eq!(site.voters(1).into_iter().collect::<Vec<_>>(), [id(1)]);
    assert_eq!(site.add(1, 1).await, Ok(CoordinationResponse::Counted { value: 2 }));
}

/// The leader is cut off. It refuses writes, the others continue, and no acknowledged write is
/// lost.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn loss_of_the_leader_loses_nothing() {
    let mut site = Site::new();
    site.start_three().await;
    for _ in 0..20 {
        site.add(1, 1).await.unwrap();
    }
    let leader = site.leader().unwrap();
    let follower = (leader + 1) % 3;

    site.isolate(leader);
    let started_at = Instant::now();
    site.wait_until("the other nodes elect a leader", |site| {
        site.view(follower)
            .is_some_and(|view| view.leader.is_some_and(|new_leader| new_leader != id(leader)))
    })
    .await;
    let value = site.add(follower, 1).await;
    println!("writes resume {} ms after the leader was cut off", started_at.elapsed().as_millis());

    assert_eq!(value, Ok(CoordinationResponse::Counted { value: 21 }));
    let result = site.add(leader, 1).await;
    assert!(matches!(result, Err(ProposeError::NoQuorum { have: 1, need: 2 })), "{result:?}");
    site.reconnect(leader);
    site.wait_until("the old leader follows", |site| site.counter_value(leader) == 21)
        .await;
    assert_eq!(site.add(leader, 1).await, Ok(CoordinationResponse::Counted { value: 22 }));
}

/// Without a majority, a proposal fails at once.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn proposal_without_a_majority_is_refused_at_once() {
    let mut site = Site::new();
    site.start_three().await;
    site.add(0, 1).await.unwrap();
    site.stop(1).await;
    site.stop(2).await;

    let started_at = Instant::now();
    let result = site.add(0, 1).await;

    assert_eq!(result, Err(ProposeError::NoQuorum { have: 1, need: 2 }));
    assert!(site.group(0).voters().is_lost(), "the status and alerts report the lost quorum");
    // The proposal's timeout is ten seconds, so it did not wait for its deadline.
    assert!(started_at.elapsed() < Duration::from_secs(5), "{:?}", started_at.elapsed());
    site.start(1, 3).await;
    site.wait_until("a majority is back", |site| site.view(0).unwrap().voters_reachable == 2)
        .await;
    assert_eq!(site.add(0, 1).await, Ok(CoordinationResponse::Counted { value: 2 }));
}

/// Voters with a full disk are up but acknowledge nothing. The Raft clock must stand still
/// meanwhile, so that no deadline passes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clock_stands_still_while_no_voter_acknowledges_the_leader() {
    let mut site = Site::new();
    site.start_three().await;
    site.add(0, 1).await.unwrap();
    let leader = site.leader().unwrap();

    for follower in (0..3).filter(|node| *node != leader) {
        site.group(follower).close().await;
    }
    site.wait_until("the node refuses proposals", |site| site.group(leader).voters().is_lost())
        .await;
    // Waits for several intervals of the reconciler.
    tokio::time::sleep(Duration::from_secs(1)).await;
    let clock_before = site.group(leader).raft_clock();
    tokio::time::sleep(Duration::from_secs(1)).await;

    assert_eq!(site.group(leader).raft_clock(), clock_before);
}

/// A node that was cut off does not raise the term.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_that_was_cut_off_does_not_raise_the_term() {
    let mut site = Site::new();
    site.start_three().await;
    let leader = site.leader().unwrap();
    let isolated_node = (leader + 1) % 3;

    site.isolate(isolated_node);
    tokio::time::sleep(Duration::from_secs(3)).await;
    // The others may have held an election meanwhile, for example because a disk was slow.
    let term = site.view(leader).unwrap().term;
    site.reconnect(isolated_node);
    site.add(isolated_node, 1).await.unwrap();

    assert_eq!(site.view(leader).unwrap().term, term);
}

/// An absent voter is replaced if there is a spare, and otherwise stays a voter.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dead_voter_is_replaced_by_a_spare() {
    let mut site = Site::new();
    site.start_four().await;
    let dead_voter = (site.leader().unwrap() + 1) % 3;
    let leader = site.leader().unwrap();

    site.stop(dead_voter).await;

    // During joint consensus all four vote (Ongaro, 2014, section 4.3).
    site.wait_until("the spare votes instead", |site| {
        let voters = site.voters(leader);
        voters.contains(&id(3)) && !voters.contains(&id(dead_voter))
    })
    .await;
    assert_eq!(site.voters(leader).len(), 3);
    assert_eq!(site.add(3, 1).await, Ok(CoordinationResponse::Counted { value: 1 }));
}

/// A node may not propose in the name of another node.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn proposal_in_the_name_of_another_node_is_refused() {
    let mut site = Site::new();
    site.start_three().await;
    let follower = (site.leader().unwrap() + 1) % 3;
    let command = CoordinationCommand::Add { counter: name("hits"), by: 1 };
    let actor = id(site.leader().unwrap());
    let entry = ProposalEntry::new(actor, Wall(0), command);

    let result = site.group(follower).submit_to_leader(entry, TEST_TIMEOUT).await;

    assert_eq!(result, Err(ProposeError::Forbidden));
}

/// A node that is behind the start of the log gets a snapshot.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_that_was_away_for_long_gets_a_snapshot() {
    let mut site = Site::new();
    site.start_three().await;
    let stopped_node = (site.leader().unwrap() + 1) % 3;
    let live_node = (stopped_node + 1) % 3;
    site.stop(stopped_node).await;
    for _ in 0..70 {
        let adds = (0..100).map(|_| site.add(live_node, 1));
        let results: Vec<_> = futures::future::join_all(adds).await;
        assert!(
            results.iter().all(Result::is_ok),
            "{:?}",
            results.iter().find(|result| result.is_err())
        );
    }

    site.start(stopped_node, 3).await;

    site.wait_until("the node has the whole state", |site| {
        site.counter_value(stopped_node) == 7_000
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_member_gets_a_large_snapshot_in_chunks() {
    let mut site = Site::new();
    site.start(0, 1).await;
    for number in 0..40 {
        let variable = name(&format!("long-{number}"));
        let value = "x".repeat(64_000);
        let write = CoordinationCommand::Write { variable, value, expected: None };
        site.execute(0, write).await.unwrap();
    }
    site.add(0, 1).await.unwrap();
    let last = site.group(0).applied();
    site.group(0).raft.trigger().snapshot().await.unwrap();
    site.wait_until("the snapshot is built", |site| site.group(0).metrics().snapshot.is_some())
        .await;
    site.group(0).raft.trigger().purge_log(last).await.unwrap();
    site.wait_until("the log is purged", |site| site.group(0).metrics().purged.is_some())
        .await;

    site.start(1, 2).await;

    site.wait_until("the node has the whole state", |site| site.counter_value(1) == 1)
        .await;
    let largest_message = site.switch.largest.load(Ordering::Relaxed);
    assert!((1_000_000..1_100_000).contains(&largest_message), "{largest_message} bytes");
}

/// A node that lost its store returns as a learner under a new id, and then votes again.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_with_a_lost_store_is_refilled() {
    let mut site = Site::new();
    site.start_three().await;
    site.add(0, 3).await.unwrap();
    let wiped_node = (site.leader().unwrap() + 1) % 3;
    site.stop(wiped_node).await;
    site.delete_store(wiped_node);

    site.start(wiped_node, 3).await;

    site.wait_until("the node has caught up", |site| site.counter_value(wiped_node) == 3)
        .await;
    site.wait_until("the node votes with a new Raft id in place of the old one", |site| {
        let view = site.view(wiped_node).unwrap();
        view.role == RaftRole::Voter && view.members.len() == 3
    })
    .await;
}

/// The lease of a holder on a dead node expires, and the next waiter gets the lock.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lock_of_a_dead_holder_passes_on() {
    let mut site = Site::new();
    site.start_three().await;
    let dead_node = (site.leader().unwrap() + 1) % 3;
    let waiter = (dead_node + 1) % 3;
    let lock = |node: usize| CoordinationCommand::Acquire {
        lock: door_lock(),
        holder: holder(node),
        permits: 1,
        lease: Duration::from_secs(if node == dead_node { 5 } else { 600 }),
        wait: true,
    };
    let Ok(CoordinationResponse::Held { token }) = site.execute(dead_node, lock(dead_node)).await
    else {
        panic!("not held")
    };
    assert!(matches!(
        site.execute(waiter, lock(waiter)).await,
        Ok(CoordinationResponse::Queued { ahead: 0, .. })
    ));

    site.stop(dead_node).await;

    let started_at = Instant::now();
    site.wait_until("the next waiter holds the lock", |site| {
        let is_held_by_waiter = |state: &ClusterState| {
            let lock_state = state.coordination().lock_state(&door_lock());
            lock_state.is_some_and(|lock_state| lock_state.leases[0].holder.node == id(waiter))
        };
        site.group(waiter).read_local(is_held_by_waiter).0
    })
    .await;
    println!("the lock passed on after {} ms", started_at.elapsed().as_millis());
    let stale_renewal = site
        .execute(waiter, CoordinationCommand::Renew { lock: door_lock(), token })
        .await;
    assert_eq!(stale_renewal, Err(CoordinationError::Fenced { lock: door_lock(), token }.into()));
}

/// The leases of a lost node expire together, not in separate commits.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leases_that_end_at_once_share_log_entries() {
    let mut site = Site::new();
    site.start(0, 1).await;
    let acquire = |number: u32| CoordinationCommand::Acquire {
        lock: LockKey::lock(name(&format!("lock-{number}"))),
        holder: holder(0),
        permits: 1,
        lease: Duration::from_secs(2),
        wait: false,
    };
    let results =
        futures::future::join_all((0..200).map(|number| site.execute(0, acquire(number)))).await;
    assert!(
        results.iter().all(Result::is_ok),
        "{:?}",
        results.iter().find(|result| result.is_err())
    );
    let last_index = site.view(0).unwrap().last;

    let lock_count = |state: &ClusterState| state.coordination().locks().count();
    site.wait_until("all are free", |site| site.group(0).read_local(lock_count).0 == 0)
        .await;

    let entries = site.view(0).unwrap().last - last_index;
    assert!(entries < 50, "{entries} entries");
}

/// A proposal that is repeated under its key is applied once, through any member.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repeated_proposal_is_applied_once_by_any_member() {
    let mut site = Site::new();
    site.start_three().await;
    let command = CoordinationCommand::Add { counter: name("hits"), by: 1 };

    for node in 0..3 {
        let response = site
            .group(node)
            .propose(command.clone(), IdempotencyKey::new("once"), TEST_TIMEOUT)
            .await;
        assert_eq!(
            response,
            Ok(ApplyResponse::Coordination(CoordinationResponse::Counted { value: 1 }))
        );
    }
}

/// A read on any member includes all acknowledged writes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reads_see_all_acknowledged_writes() {
    let mut site = Site::new();
    site.start_three().await;

    for value in 1..=30 {
        let node = value % 3;
        site.add(node, 1).await.unwrap();
        let reader = (node + 1) % 3;
        let read = site
            .group(reader)
            .read_linearizable(TEST_TIMEOUT, |state| hits(state.coordination()));
        assert_eq!(read.await.unwrap().0, i64::try_from(value).unwrap());
    }

    for number in 0..60 {
        let response = site
            .group(number % 3)
            .propose(submit_task(), None, TEST_TIMEOUT)
            .await;
        let Ok(ApplyResponse::Tasks(response)) = response else {
            panic!("{response:?}")
        };
        for group in site.groups.values() {
            group.follow_tasks(&response.ids()).await.unwrap();
            let knows_task = |state: &ClusterState| state.tasks().views(&response.ids(), 0).is_ok();
            assert!(group.read_local(knows_task).0, "task {number} is not known");
        }
    }
}

/// Returns a command that submits one task.
fn submit_task() -> tasks::TaskCommand {
    tasks::TaskCommand::Submit(vec![NewTask {
        queue: "a".parse().unwrap(),
        payload: TaskPayload::Call { method: "do".to_owned(), params: "1".to_owned() },
        priority: TaskPriority::Normal,
        ttl_ms: None,
        timeout_ms: NewTask::TIMEOUT_MS,
        attempts: NewTask::ATTEMPTS,
        key: None,
        session: None,
        pay: None,
        trace: None,
        map: None,
        signature: None,
    }])
}

/// Test cluster: nodes in one process, each with its own store.
struct Site {
    folder: TempDir,
    switch: Arc<Switch>,
    groups: BTreeMap<usize, Arc<RaftGroup>>,
    /// Channel that supplies each running node with its view of the membership.
    memberships: BTreeMap<usize, watch::Sender<MembershipSnapshot>>,
    members: BTreeSet<usize>,
    /// Members that are portable computers.
    portable: BTreeSet<usize>,
    /// Role of every member but the observers.
    role: Role,
    observers: BTreeSet<usize>,
    thresholds: VoterThresholds,
}

/// Network between the nodes, which decides who reaches whom.
#[derive(Debug, Default)]
struct Switch {
    ports: Mutex<BTreeMap<NodeId, Weak<RaftGroup>>>,
    /// Nodes that are disconnected from all others.
    cut: Mutex<BTreeSet<NodeId>>,
    /// Reachable nodes that receive nothing.
    mute: Mutex<BTreeSet<NodeId>>,
    /// Size of the largest message so far, in bytes.
    largest: AtomicUsize,
    /// Delay of messages of more than 30,000 bytes, in milliseconds.
    delay_ms: AtomicU64,
}

#[derive(Debug)]
struct Port {
    switch: Arc<Switch>,
    from: NodeId,
}

impl RaftTransport for Port {
    fn send(&self, to: NodeId, message: Bytes) -> bool {
        let cut = self.switch.cut.lock().unwrap();
        let port = self.switch.ports.lock().unwrap().get(&to).and_then(Weak::upgrade);
        let mute = self.switch.mute.lock().unwrap().contains(&to);
        if mute || cut.contains(&to) || cut.contains(&self.from) {
            // A cut cable drops the message without an error.
            return true;
        }
        let Some(group) = port else { return false };
        self.switch.largest.fetch_max(message.len(), Ordering::Relaxed);
        let from = self.from;
        let delay = if message.len() > 30_000 {
            &self.switch.delay_ms
        } else {
            &AtomicU64::new(0)
        };
        let delay = Duration::from_millis(delay.load(Ordering::Relaxed));
        tokio::spawn(async move {
            tokio::time::sleep(delay).await;
            group.on_message(from, &message);
        });
        true
    }

    /// The agent `on-1` runs on node 1, and belongs to the user of that node.
    fn host_of(&self, agent: &Name) -> Option<(NodeId, Epoch)> {
        let node = agent.as_str().strip_prefix("on-")?.parse().ok()?;
        Some((id(node), Epoch(1)))
    }

    fn confirms(&self, assertion: Assertion) -> BoxFuture<'_, bool> {
        let holds = match assertion {
            Assertion::Owned { agent, owner } => self.host_of(&agent).unwrap().0 == owner,
        };
        Box::pin(ready(holds))
    }
}

impl Site {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let thresholds =
            VoterThresholds { probation: Duration::from_secs(1), absence: Duration::from_secs(3) };
        Self {
            folder,
            switch: Arc::default(),
            groups: BTreeMap::new(),
            memberships: BTreeMap::new(),
            members: BTreeSet::new(),
            portable: BTreeSet::new(),
            role: Role::Admin,
            observers: BTreeSet::new(),
            thresholds,
        }
    }

    /// Starts two nodes: a voter and a learner.
    async fn start_two(&mut self) {
        self.start(0, 1).await;
        self.start(1, 2).await;
        self.wait_until_learner(1).await;
    }

    /// Starts four nodes: three voters and a learner.
    async fn start_four(&mut self) {
        self.start_three().await;
        self.start(3, 4).await;
        self.wait_until_learner(3).await;
    }

    async fn wait_until_learner(&self, node: usize) {
        let is_learner =
            |site: &Self| site.view(node).is_some_and(|view| view.role == RaftRole::Learner);
        self.wait_until("the node has all entries", is_learner).await;
    }

    /// Starts three nodes that all vote.
    async fn start_three(&mut self) {
        for node in 0..3 {
            self.start(node, node + 1).await;
        }
        self.wait_until("three vote", |site| site.voters(0).len() == 3).await;
        self.wait_until("all know", |site| (0..3).all(|node| site.voters(node).len() == 3))
            .await;
    }

    /// Starts `node` in a cluster that consists of the first `members` nodes.
    async fn start(&mut self, node: usize, members: usize) {
        self.start_in(CLUSTER, node, members).await;
    }

    /// Starts a node like `start`, as a member of the Raft group `group_id`.
    async fn start_in(&mut self, group_id: RaftGroupId, node: usize, members: usize) {
        self.members = (0..members).collect();
        let (sender, receiver) = watch::channel(MembershipSnapshot::default());
        self.memberships.insert(node, sender);
        let port = Arc::new(Port { switch: Arc::clone(&self.switch), from: id(node) });
        let path = self.path_in(group_id, node);
        let transport = port as Arc<dyn RaftTransport>;
        let group =
            RaftGroup::open_with(&path, group_id, id(node), transport, receiver, self.thresholds);
        let group = group.await.unwrap();
        self.switch
            .ports
            .lock()
            .unwrap()
            .insert(id(node), Arc::downgrade(&group));
        self.groups.insert(node, group);
        self.update_membership();
    }

    async fn stop(&mut self, node: usize) {
        self.switch.ports.lock().unwrap().remove(&id(node));
        let group = self.groups.remove(&node).unwrap();
        group.close().await;
        self.memberships.remove(&node);
        self.update_membership();
    }

    fn delete_store(&self, node: usize) {
        std::fs::remove_dir_all(self.path(node)).unwrap();
    }

    fn path(&self, node: usize) -> std::path::PathBuf {
        self.path_in(CLUSTER, node)
    }

    fn path_in(&self, group_id: RaftGroupId, node: usize) -> std::path::PathBuf {
        self.folder.path().join(format!("{node}-{}", group_id.generation))
    }

    fn isolate(&self, node: usize) {
        self.switch.cut.lock().unwrap().insert(id(node));
        self.update_membership();
    }

    fn mute(&self, node: usize) {
        self.switch.mute.lock().unwrap().insert(id(node));
    }

    fn reconnect(&self, node: usize) {
        self.switch.cut.lock().unwrap().remove(&id(node));
        self.update_membership();
    }

    /// Gives each node the view that its failure detector would have.
    fn update_membership(&self) {
        let isolated_nodes = self.switch.cut.lock().unwrap();
        let role = |node: &usize| {
            if self.observers.contains(node) {
                Role::Observer
            } else {
                self.role
            }
        };
        for (node, sender) in &self.memberships {
            let is_visible = |peer: usize| {
                peer != *node
                    && self.groups.contains_key(&peer)
                    && !isolated_nodes.contains(&id(peer))
                    && !isolated_nodes.contains(&id(*node))
            };
            sender.send_replace(MembershipSnapshot {
                members: self.members.iter().map(|node| (id(*node), role(node))).collect(),
                alive: self
                    .members
                    .iter()
                    .filter(|peer| is_visible(**peer))
                    .map(|peer| id(*peer))
                    .collect(),
                portable: self.portable.iter().map(|node| id(*node)).collect(),
                founder: *node == 0,
                progress: PeerProgress::Compared,
                ..MembershipSnapshot::default()
            });
        }
    }

    fn group(&self, node: usize) -> &Arc<RaftGroup> {
        &self.groups[&node]
    }

    fn view(&self, node: usize) -> Option<GroupView> {
        self.groups.get(&node).map(|group| group.view())
    }

    fn voters(&self, node: usize) -> Vec<NodeId> {
        let members = self.view(node).map(|view| view.members).unwrap_or_default();
        let is_voter = |role| matches!(role, RaftRole::Voter | RaftRole::Leader);
        members
            .into_iter()
            .filter(|member| is_voter(member.role))
            .map(|member| member.node)
            .collect()
    }

    fn leader(&self) -> Option<usize> {
        let is_leader =
            |node: &usize| self.view(*node).is_some_and(|view| view.role == RaftRole::Leader);
        (0..3).find(is_leader)
    }

    /// Returns the value of the counter `hits`, as applied by `node`.
    fn counter_value(&self, node: usize) -> i64 {
        self.group(node).read_local(|state| hits(state.coordination())).0
    }

    /// Proposes a command through `node`. A stall of the process looks like missing
    /// acknowledgements, so the proposal is repeated under its number while a majority is up.
    async fn execute(
        &self,
        node: usize,
        command: CoordinationCommand,
    ) -> Result<CoordinationResponse, ProposeError> {
        let group = self.group(node);
        let number = group.number();
        let limit = Duration::from_secs(10);
        let deadline = Instant::now() + TEST_TIMEOUT;
        let may_retry = || {
            let metrics = group.metrics();
            group.quorum(&metrics).is_reached() && Instant::now() < deadline
        };
        let response = loop {
            match group
                .propose_as(&number, None, command.clone().into(), None, limit)
                .await
            {
                Err(ProposeError::Unknown | ProposeError::NoQuorum { .. }) if may_retry() => {
                    tokio::time::sleep(Duration::from_millis(20)).await;
                }
                result => break result?,
            }
        };
        let ApplyResponse::Coordination(coordination_response) = response else {
            panic!("{response:?}")
        };
        Ok(coordination_response)
    }

    /// Adds to the counter `hits` through `node`.
    async fn add(&self, node: usize, by: i64) -> Result<CoordinationResponse, ProposeError> {
        self.execute(node, CoordinationCommand::Add { counter: name("hits"), by })
            .await
    }

    async fn wait_until(&self, what: &str, is_done: impl Fn(&Self) -> bool) {
        // The probation of a member lasts 30 seconds.
        let deadline = Instant::now() + TEST_TIMEOUT + Duration::from_secs(60);
        while !is_done(self) {
            assert!(Instant::now() < deadline, "not in time: {what}: {:#?}", self.view(0));
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }
}

fn hits(state: &Coordination) -> i64 {
    state.counter(&name("hits")).value
}

fn door_lock() -> LockKey {
    LockKey::lock(name("door"))
}

fn holder(node: usize) -> LeaseHolder {
    LeaseHolder::session(id(node), name("main"))
}

fn id(node: usize) -> NodeId {
    NodeId([u8::try_from(node + 1).unwrap(); 32])
}

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}
