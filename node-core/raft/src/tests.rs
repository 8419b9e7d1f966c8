//! Whole groups in one process: real files and real time, and a network that can be cut.

mod calls;
mod changes;
mod damage;
mod leaving;
mod linearizability;
mod links;
mod overlay;
mod recovery;
mod replay;
mod sim;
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
use covey_state::{
    balancer::{self, NewTask, TaskPayload},
    cluster_state::{ApplyResponse, Assertion, ClusterState, ProposalEntry},
    coordination::{Coordination, CoordinationCommand, CoordinationError, CoordinationResponse},
    request_key::IdempotencyKey,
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

const PATIENCE: Duration = Duration::from_secs(20);
const CLUSTER: RaftGroupId = RaftGroupId { cluster: ClusterId([9; 32]), number: 0 };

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
    let long = || CoordinationCommand::Write {
        variable: name("long"),
        value: "x".repeat(64_000),
        expected: None,
    };
    site.execute(0, long()).await.unwrap();
    let entry = site.group(0).log.bytes();
    assert!(entry > 64_000, "{entry}");

    let version = |site: &Site| {
        let read = |state: &ClusterState| state.coordination().variable(&name("long")).cloned();
        site.group(0).read_local(read).0.unwrap().last.version
    };
    for _ in 0..2 * RaftGroup::LOG_BYTES / 64_000 {
        let before = version(&site);
        // A stalled disk may leave the outcome unknown for a while, but nothing is lost.
        let written = site.execute(0, long()).await;
        assert!(matches!(written, Ok(_) | Err(ProposeError::Unknown)), "{written:?}");
        site.until("it is written", |site| version(site) > before).await;
    }

    site.until("its start is left out", |site| site.group(0).log.bytes() <= RaftGroup::LOG_BYTES)
        .await;
    site.stop(0).await;
    site.start(0, 1).await;
    assert_eq!(site.add(0, 1).await, Ok(CoordinationResponse::Counted { value: 1 }));
}

/// An entry larger than a message would reach no follower, and block all later entries.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn proposal_that_is_too_large_is_refused_and_blocks_no_other() {
    let mut site = Site::new();
    site.three().await;

    for node in 0..3 {
        let large = CoordinationCommand::Write {
            variable: name("large"),
            value: "x".repeat(5_000_000),
            expected: None,
        };
        let refused = site.execute(node, large).await;
        assert!(matches!(refused, Err(ProposeError::TooLarge { .. })), "{refused:?}");
    }

    assert_eq!(site.add(0, 1).await, Ok(CoordinationResponse::Counted { value: 1 }));
}

/// Regression: openraft resends entries after one heartbeat interval, so a slow link never
/// delivered them in time.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn entry_that_takes_longer_than_a_heartbeat_is_committed() {
    let mut site = Site::new();
    site.three().await;
    site.switch.delay_ms.store(250, Ordering::Relaxed);
    let leader = site.leader().unwrap();

    let long = CoordinationCommand::Write {
        variable: name("long"),
        value: "x".repeat(64_000),
        expected: None,
    };
    site.execute(leader, long).await.unwrap();

    assert_eq!(site.add(leader, 1).await, Ok(CoordinationResponse::Counted { value: 1 }));
}

/// openraft sends sixteen entries at once, which a slow link does not carry in time.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn follower_that_was_away_gets_long_entries_in_small_messages() {
    let mut site = Site::new();
    site.three().await;
    let away = (site.leader().unwrap() + 1) % 3;
    site.isolate(away);
    for _ in 0..32 {
        let long = CoordinationCommand::Write {
            variable: name("long"),
            value: "x".repeat(64_000),
            expected: None,
        };
        site.execute((away + 1) % 3, long).await.unwrap();
    }
    site.add((away + 1) % 3, 1).await.unwrap();

    site.join(away);
    site.until("it has everything", |site| site.count(away) == 1).await;

    let largest = site.switch.largest.load(Ordering::Relaxed);
    assert!((64_000..300_000).contains(&largest), "{largest} bytes");
}

/// Two nodes have one voter. Three nodes have three after the probation of the new members.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn voters_follow_the_members() {
    let mut site = Site::new();
    site.two().await;
    assert_eq!(site.view(0).unwrap().voters_needed, 1);

    site.start(2, 3).await;
    site.until("three vote", |site| site.voters(0).len() == 3).await;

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
    site.until("the laptop leads", |site| site.leader() == Some(0)).await;
    site.add(0, 1).await.unwrap();

    site.start(1, 2).await;
    site.until("the desktop leads", |site| {
        site.view(0).is_some_and(|view| view.leader == Some(id(1)))
    })
    .await;
    site.group(1).leave_for_a_while(Duration::from_secs(3)).await;
    site.isolate(0);

    assert_eq!(site.voters(1).into_iter().collect::<Vec<_>>(), [id(1)]);
    assert_eq!(site.add(1, 1).await, Ok(CoordinationResponse::Counted { value: 2 }));
}

/// The leader is cut off. It refuses writes, the others continue, and no acknowledged write is
/// lost.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn loss_of_the_leader_loses_nothing() {
    let mut site = Site::new();
    site.three().await;
    for _ in 0..20 {
        site.add(1, 1).await.unwrap();
    }
    let leader = site.leader().unwrap();
    let other = (leader + 1) % 3;

    site.isolate(leader);
    let begun = Instant::now();
    site.until("the others lead themselves", |site| {
        site.view(other).is_some_and(|view| view.leader.is_some_and(|led| led != id(leader)))
    })
    .await;
    let value = site.add(other, 1).await;
    println!("writes go on {} ms after the leader was cut off", begun.elapsed().as_millis());

    assert_eq!(value, Ok(CoordinationResponse::Counted { value: 21 }));
    let refused = site.add(leader, 1).await;
    assert!(matches!(refused, Err(ProposeError::NoQuorum { have: 1, need: 2 })), "{refused:?}");
    site.join(leader);
    site.until("the old leader follows", |site| site.count(leader) == 21).await;
    assert_eq!(site.add(leader, 1).await, Ok(CoordinationResponse::Counted { value: 22 }));
}

/// Without a majority, a proposal fails at once.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn proposal_without_a_majority_is_refused_at_once() {
    let mut site = Site::new();
    site.three().await;
    site.add(0, 1).await.unwrap();
    site.stop(1).await;
    site.stop(2).await;

    let begun = Instant::now();
    let refused = site.add(0, 1).await;

    assert_eq!(refused, Err(ProposeError::NoQuorum { have: 1, need: 2 }));
    assert!(site.group(0).voters().is_lost(), "status and alerts go by it");
    // Its deadline is ten seconds.
    assert!(begun.elapsed() < Duration::from_secs(5), "{:?}", begun.elapsed());
    site.start(1, 3).await;
    site.until("a majority is back", |site| site.view(0).unwrap().voters_reachable == 2).await;
    assert_eq!(site.add(0, 1).await, Ok(CoordinationResponse::Counted { value: 2 }));
}

/// Voters with a full disk are up but acknowledge nothing. No deadline passes meanwhile.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clock_stands_still_while_no_voter_acknowledges_the_leader() {
    let mut site = Site::new();
    site.three().await;
    site.add(0, 1).await.unwrap();
    let leader = site.leader().unwrap();

    for other in (0..3).filter(|node| *node != leader) {
        site.group(other).close().await;
    }
    site.until("it refuses proposals", |site| site.group(leader).voters().is_lost()).await;
    // Several intervals of the reconciler.
    tokio::time::sleep(Duration::from_secs(1)).await;
    let before = site.group(leader).raft_clock();
    tokio::time::sleep(Duration::from_secs(1)).await;

    assert_eq!(site.group(leader).raft_clock(), before);
}

/// A node that was cut off does not raise the term.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_that_was_cut_off_does_not_raise_the_term() {
    let mut site = Site::new();
    site.three().await;
    let leader = site.leader().unwrap();
    let cut = (leader + 1) % 3;

    site.isolate(cut);
    tokio::time::sleep(Duration::from_secs(3)).await;
    // The others may have held an election meanwhile, for example because a disk was slow.
    let term = site.view(leader).unwrap().term;
    site.join(cut);
    site.add(cut, 1).await.unwrap();

    assert_eq!(site.view(leader).unwrap().term, term);
}

/// An absent voter is replaced if there is a spare, and otherwise stays a voter.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dead_voter_is_replaced_by_a_spare() {
    let mut site = Site::new();
    site.four().await;
    let dead = (site.leader().unwrap() + 1) % 3;
    let here = site.leader().unwrap();

    site.stop(dead).await;

    // During joint consensus all four vote (Ongaro, 2014, section 4.3).
    site.until("the spare votes instead", |site| {
        let voters = site.voters(here);
        voters.contains(&id(3)) && !voters.contains(&id(dead))
    })
    .await;
    assert_eq!(site.voters(here).len(), 3);
    assert_eq!(site.add(3, 1).await, Ok(CoordinationResponse::Counted { value: 1 }));
}

/// A node may not propose in the name of another node.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn proposal_in_the_name_of_another_node_is_refused() {
    let mut site = Site::new();
    site.three().await;
    let other = (site.leader().unwrap() + 1) % 3;
    let command = CoordinationCommand::Add { counter: name("hits"), by: 1 };
    let actor = id(site.leader().unwrap());
    let entry = ProposalEntry::new(actor, Wall(0), command);

    let refused = site.group(other).submit_to_leader(entry, PATIENCE).await;

    assert_eq!(refused, Err(ProposeError::Forbidden));
}

/// A node that is behind the start of the log gets a snapshot.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_that_was_away_for_long_gets_a_snapshot() {
    let mut site = Site::new();
    site.three().await;
    let away = (site.leader().unwrap() + 1) % 3;
    let here = (away + 1) % 3;
    site.stop(away).await;
    for _ in 0..70 {
        let adds = (0..100).map(|_| site.add(here, 1));
        let done: Vec<_> = futures::future::join_all(adds).await;
        assert!(done.iter().all(Result::is_ok), "{:?}", done.iter().find(|done| done.is_err()));
    }

    site.start(away, 3).await;

    site.until("it has all of it", |site| site.count(away) == 7_000).await;
}

/// A node that lost its store returns as a learner under a new id, and then votes again.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_with_a_lost_store_is_refilled() {
    let mut site = Site::new();
    site.three().await;
    site.add(0, 3).await.unwrap();
    let lost = (site.leader().unwrap() + 1) % 3;
    site.stop(lost).await;
    site.lose(lost);

    site.start(lost, 3).await;

    site.until("it has everything", |site| site.count(lost) == 3).await;
    site.until("it votes in the place of its old number", |site| {
        let view = site.view(lost).unwrap();
        view.role == RaftRole::Voter && view.members.len() == 3
    })
    .await;
}

/// The lease of a holder on a dead node expires, and the next waiter gets the lock.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lock_of_a_dead_holder_passes_on() {
    let mut site = Site::new();
    site.three().await;
    let dead = (site.leader().unwrap() + 1) % 3;
    let next = (dead + 1) % 3;
    let lock = |node: usize| CoordinationCommand::Acquire {
        lock: door_lock(),
        holder: holder(node),
        permits: 1,
        lease: Duration::from_secs(2),
        wait: true,
    };
    let Ok(CoordinationResponse::Held { token }) = site.execute(dead, lock(dead)).await else {
        panic!("not held")
    };
    assert!(matches!(
        site.execute(next, lock(next)).await,
        Ok(CoordinationResponse::Waits { ahead: 0, .. })
    ));

    site.stop(dead).await;

    let begun = Instant::now();
    site.until("the next holds it", |site| {
        let held = |state: &ClusterState| {
            let seats = state.coordination().lock_state(&door_lock());
            seats.is_some_and(|seats| seats.leases[0].holder.node == id(next))
        };
        site.group(next).read_local(held).0
    })
    .await;
    println!("the lock passed on after {} ms", begun.elapsed().as_millis());
    let stale = site.execute(next, CoordinationCommand::Renew { lock: door_lock(), token }).await;
    assert_eq!(stale, Err(CoordinationError::Fenced { lock: door_lock(), token }.into()));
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
    let held =
        futures::future::join_all((0..200).map(|number| site.execute(0, acquire(number)))).await;
    assert!(held.iter().all(Result::is_ok), "{:?}", held.iter().find(|held| held.is_err()));
    let before = site.view(0).unwrap().last;

    let held = |state: &ClusterState| state.coordination().places().count();
    site.until("all are free", |site| site.group(0).read_local(held).0 == 0).await;

    let entries = site.view(0).unwrap().last - before;
    assert!(entries < 50, "{entries} entries");
}

/// A proposal that is repeated under its key is applied once, through any member.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repeated_proposal_is_applied_once_by_any_member() {
    let mut site = Site::new();
    site.three().await;
    let command = CoordinationCommand::Add { counter: name("hits"), by: 1 };

    for node in 0..3 {
        let done =
            site.group(node).propose(command.clone(), IdempotencyKey::new("once"), PATIENCE).await;
        assert_eq!(
            done,
            Ok(ApplyResponse::Coordination(CoordinationResponse::Counted { value: 1 }))
        );
    }
}

/// A read on any member includes all acknowledged writes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reads_see_what_was_acknowledged() {
    let mut site = Site::new();
    site.three().await;

    for value in 1..=30 {
        let node = value % 3;
        site.add(node, 1).await.unwrap();
        let other = (node + 1) % 3;
        let seen =
            site.group(other).read_linearizable(PATIENCE, |state| hits(state.coordination()));
        assert_eq!(seen.await.unwrap().0, i64::try_from(value).unwrap());
    }

    for number in 0..60 {
        let done = site.group(number % 3).propose(submit(), None, PATIENCE).await;
        let Ok(ApplyResponse::Tasks(done)) = done else { panic!("{done:?}") };
        for group in site.groups.values() {
            group.follow_tasks(&done.ids()).await.unwrap();
            let known = |state: &ClusterState| state.tasks().views(&done.ids(), 0).is_ok();
            assert!(group.read_local(known).0, "task {number} is not known");
        }
    }
}

fn submit() -> balancer::TaskCommand {
    balancer::TaskCommand::Submit(vec![NewTask {
        queue: "a".parse().unwrap(),
        payload: TaskPayload::Call { method: "do".to_owned(), params: "1".to_owned() },
        priority: TaskPriority::Normal,
        ttl_ms: None,
        timeout_ms: NewTask::TIMEOUT_MS,
        attempts: NewTask::ATTEMPTS,
        key: None,
        session: None,
        pay: None,
        check: None,
        trace: None,
    }])
}

/// Nodes in one process, each with its file.
struct Site {
    folder: TempDir,
    switch: Arc<Switch>,
    groups: BTreeMap<usize, Arc<RaftGroup>>,
    around: BTreeMap<usize, watch::Sender<MembershipSnapshot>>,
    members: BTreeSet<usize>,
    /// Role of every member.
    portable: BTreeSet<usize>,
    role: Role,
    thresholds: VoterThresholds,
}

/// Reachability between the nodes.
#[derive(Debug, Default)]
struct Switch {
    ports: Mutex<BTreeMap<NodeId, Weak<RaftGroup>>>,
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
        let delay = if message.len() > 30_000 { &self.switch.delay_ms } else { &AtomicU64::new(0) };
        let delay = Duration::from_millis(delay.load(Ordering::Relaxed));
        tokio::spawn(async move {
            tokio::time::sleep(delay).await;
            group.on_message(from, &message);
        });
        true
    }

    /// `on-1` runs on node 1, whose user started it.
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
        let (switch, groups, around, members, portable) = Default::default();
        let thresholds =
            VoterThresholds { probation: Duration::from_secs(1), absence: Duration::from_secs(3) };
        Self { folder, switch, groups, around, members, portable, role: Role::Admin, thresholds }
    }

    /// Two nodes: one votes, the other learns.
    async fn two(&mut self) {
        self.start(0, 1).await;
        self.start(1, 2).await;
        self.until_learns(1).await;
    }

    /// Four nodes: three vote, the fourth learns.
    async fn four(&mut self) {
        self.three().await;
        self.start(3, 4).await;
        self.until_learns(3).await;
    }

    async fn until_learns(&self, node: usize) {
        let learns =
            |site: &Self| site.view(node).is_some_and(|view| view.role == RaftRole::Learner);
        self.until("it holds everything", learns).await;
    }

    /// Three nodes that all vote.
    async fn three(&mut self) {
        for node in 0..3 {
            self.start(node, node + 1).await;
        }
        self.until("three vote", |site| site.voters(0).len() == 3).await;
        self.until("all know", |site| (0..3).all(|node| site.voters(node).len() == 3)).await;
    }

    async fn start(&mut self, node: usize, members: usize) {
        self.start_in(CLUSTER, node, members).await;
    }

    /// Starts a node that takes this group for its cluster's.
    async fn start_in(&mut self, of: RaftGroupId, node: usize, members: usize) {
        self.members = (0..members).collect();
        let (sender, around) = watch::channel(MembershipSnapshot::default());
        self.around.insert(node, sender);
        let port = Arc::new(Port { switch: Arc::clone(&self.switch), from: id(node) });
        let path = self.path_in(of, node);
        let transport = port as Arc<dyn RaftTransport>;
        let group = RaftGroup::open_with(&path, of, id(node), transport, around, self.thresholds);
        let group = group.await.unwrap();
        self.switch.ports.lock().unwrap().insert(id(node), Arc::downgrade(&group));
        self.groups.insert(node, group);
        self.update_membership();
    }

    async fn stop(&mut self, node: usize) {
        self.switch.ports.lock().unwrap().remove(&id(node));
        let group = self.groups.remove(&node).unwrap();
        group.close().await;
        self.around.remove(&node);
        self.update_membership();
    }

    fn lose(&self, node: usize) {
        std::fs::remove_dir_all(self.path(node)).unwrap();
    }

    fn path(&self, node: usize) -> std::path::PathBuf {
        self.path_in(CLUSTER, node)
    }

    fn path_in(&self, of: RaftGroupId, node: usize) -> std::path::PathBuf {
        self.folder.path().join(format!("{node}-{}", of.number))
    }

    fn isolate(&self, node: usize) {
        self.switch.cut.lock().unwrap().insert(id(node));
        self.update_membership();
    }

    fn mute(&self, node: usize) {
        self.switch.mute.lock().unwrap().insert(id(node));
    }

    fn join(&self, node: usize) {
        self.switch.cut.lock().unwrap().remove(&id(node));
        self.update_membership();
    }

    /// Gives each node the view that its failure detector would have.
    fn update_membership(&self) {
        let cut = self.switch.cut.lock().unwrap();
        for (node, around) in &self.around {
            let sees = |other: usize| {
                other != *node
                    && self.groups.contains_key(&other)
                    && !cut.contains(&id(other))
                    && !cut.contains(&id(*node))
            };
            around.send_replace(MembershipSnapshot {
                members: self.members.iter().map(|node| (id(*node), self.role)).collect(),
                alive: self
                    .members
                    .iter()
                    .filter(|other| sees(**other))
                    .map(|other| id(*other))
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
        let votes = |standing| matches!(standing, RaftRole::Voter | RaftRole::Leader);
        members.into_iter().filter(|member| votes(member.role)).map(|member| member.node).collect()
    }

    fn leader(&self) -> Option<usize> {
        let leads =
            |node: &usize| self.view(*node).is_some_and(|view| view.role == RaftRole::Leader);
        (0..3).find(leads)
    }

    fn count(&self, node: usize) -> i64 {
        self.group(node).read_local(|state| hits(state.coordination())).0
    }

    async fn execute(
        &self,
        node: usize,
        command: CoordinationCommand,
    ) -> Result<CoordinationResponse, ProposeError> {
        let granted = self.group(node).propose(command, None, Duration::from_secs(10)).await?;
        let ApplyResponse::Coordination(done) = granted else { panic!("{granted:?}") };
        Ok(done)
    }

    async fn add(&self, node: usize, by: i64) -> Result<CoordinationResponse, ProposeError> {
        self.execute(node, CoordinationCommand::Add { counter: name("hits"), by }).await
    }

    async fn until(&self, what: &str, done: impl Fn(&Self) -> bool) {
        // The probation of a member lasts 30 seconds.
        let end = Instant::now() + PATIENCE + Duration::from_secs(60);
        while !done(self) {
            assert!(Instant::now() < end, "not in time: {what}: {:#?}", self.view(0));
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
