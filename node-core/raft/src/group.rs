//! Member of the Raft group on this node.
//!
//! `RaftGroup` wraps openraft, and lets any member propose changes and read the cluster state: it
//! finds the leader, forwards the request, and retries until the deadline. Only some members are
//! *voters*; the others are *learners*, which receive the log but do not count for a majority.
//! Background tasks choose the voters (`voters`), start elections (`election`), and keep jobs
//! running when a small cluster loses its only voter (`overlay`).
//!
//! One log entry may hold several proposals. So a log *index* counts entries, whereas the state's
//! *revision* counts the proposals that were applied.

mod batch;
pub(crate) mod copies;
mod election;
pub(crate) mod overlay;
mod senders;
mod trust;
pub(crate) mod voters;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use covey_cluster_logic::{
    cluster_state::{
        ApplyResponse, ChangeLog, ClusterState, Proposal, ProposalEntry, SigningContext, StatePart,
        Voters,
    },
    coordination::ActiveLease,
    request_key::{IdempotencyKey, RequestKey},
};
use covey_os::{clock, task::TaskSet};
use covey_types::{ClusterId, DurationExt as _, Name, NodeId, event::EventRecord};
use openraft::{
    Config, Instant as _, ServerState, SnapshotPolicy, async_runtime::WatchReceiver as _,
};
use parking_lot::{Mutex, MutexGuard};
use tokio::{sync::watch, time::Instant};

use self::{
    batch::{ProposalBatcher, ReadIndexBatcher, checked_size},
    copies::{LearnerAcks, needs_copy},
    election::Eligibility,
    overlay::OverlayStore,
    trust::StewardHistory,
    voters::{MembershipSnapshot, VoterReconciler, VoterThresholds},
};
use super::{
    clock::LeaderClock,
    disk::LogDisk,
    error::{ConsensusError, ProposeError},
    log::RaftLog,
    network::RaftLinks,
    packet::{RaftRequest, RaftResponse},
    peer_client::{RaftCallError, RaftCalls, RaftTransport},
    proposal_numbers::{ProposalNumber, ProposalNumbers},
    redaction::{RedactionMark, RedactionRule},
    snapshot::IncomingSnapshot,
    state_machine::{LogEnd, Raft, StateMachine},
    timing::Timing,
    types::{Metrics, RaftGroupId, RaftId, ServerMetrics, Watched},
    view::{GroupView, RaftMemberView, RaftRole},
};

/// Default timeout of a proposal or a linearizable read. It leaves room for an election, which
/// takes less than two seconds. On slow machines and networks, the timeout is scaled up.
pub const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Stored state from which a member starts.
pub(super) struct LoadedStore {
    pub(super) id: RaftId,
    pub(super) log: RaftLog,
    pub(super) state: StateMachine,
    pub(super) overlay: OverlayStore,
}

/// Member of the Raft group on this node, until closed.
pub struct RaftGroup {
    pub(super) me: NodeId,
    /// Raft id of this member. A node that loses its store has forgotten its votes, so it gets a
    /// new Raft id and joins as a new member. Its node id stays the same.
    pub(super) id: RaftId,
    pub(super) raft: Raft,
    pub(super) disk: LogDisk,
    pub(super) log: RaftLog,
    writes: ProposalBatcher,
    reads: ReadIndexBatcher,
    learner_acks: LearnerAcks,
    /// Client for requests to other members.
    pub(super) calls: Arc<RaftCalls>,
    /// Members of the cluster according to gossip, as opposed to openraft's own membership.
    pub(super) membership: watch::Receiver<MembershipSnapshot>,
    pub(super) state: StateMachine,
    /// Local copy of the state in which jobs continue while there is no majority.
    pub(super) overlay: Arc<OverlayStore>,
    numbers: Arc<ProposalNumbers>,
    /// End of the log at startup. Lock and barrier requests that this node queued before that point
    /// belong to an earlier process, and are withdrawn.
    pub(super) initial_end: LogEnd,
    /// Set while this leader transfers its leadership, and accepts no proposals.
    pub(super) is_transferring: AtomicBool,
    /// Whether this node may start elections.
    pub(super) eligibility: Eligibility,
    /// Vote, leader and voters. A separate channel, because they change seldom and have many
    /// subscribers.
    role: watch::Receiver<ServerMetrics>,
    /// Chunks of a snapshot that the leader is sending.
    pub(super) incoming_snapshot: Mutex<IncomingSnapshot>,
    pub(super) redaction: RedactionMark,
    /// Raft clock, while this node leads.
    pub(super) clock: LeaderClock,
    /// Start and duration of each lease, as observed by this node.
    leases: Mutex<LeaseTimes>,
    /// Recent memberships, by which the leader checks who may report on which work.
    pub(super) stewards: StewardHistory,
    /// Members that gave up their vote since the last run of the reconciler.
    leavers: Mutex<BTreeSet<RaftId>>,
    /// Member that has told this node, while its store was empty, that it waits for a recovery.
    pub(super) reported_recovery_source: Mutex<Option<NodeId>>,
}

/// Times of the running leases, by the clock of this node.
pub(super) type LeaseTimes = BTreeMap<ActiveLease, LeaseTime>;

/// Period for which a lease is valid without another renewal.
#[derive(Clone, Copy, Debug)]
pub(super) struct LeaseTime {
    /// Time at which this node observed the last renewal.
    renewed_at: Instant,
    duration: Duration,
}

/// Reachable voters, and voters required for a majority.
#[derive(Clone, Copy, Debug)]
pub(super) struct QuorumView {
    pub(super) have: u32,
    pub(super) need: u32,
}

impl QuorumView {
    pub(super) fn is_reached(self) -> bool {
        self.have >= self.need
    }
}

impl RaftGroup {
    /// Interval of the leader's heartbeats: some 300 bytes to and from each member.
    const HEARTBEAT_INTERVAL: Duration = Timing::USUAL_PAUSE;
    /// Timeout of a request for a vote.
    pub(super) const VOTE_TIMEOUT: Duration = Duration::from_millis(300);
    /// Time after a leader's message in which a member grants no vote.
    pub(super) const LEADER_LEASE: Duration = Duration::from_millis(600);
    /// Lease in openraft, too long to matter. It is a constant, and openraft's leader rejects
    /// writes unless a majority acknowledged a message that it sent within this time, which a slow
    /// network would never achieve. `LEADER_LEASE` and `ACK_TIMEOUT` apply instead.
    const OPENRAFT_LEASE: Duration = Duration::from_mins(5);
    /// A leader without acknowledgements from a majority for this time rejects proposals: there may
    /// be a new leader.
    pub(super) const ACK_TIMEOUT: Duration = Duration::from_millis(1_500);
    /// Number of entries between two snapshots, and of entries kept in the log behind a snapshot. A
    /// member that lags by fewer entries needs no snapshot.
    const ENTRIES_PER_SNAPSHOT: u64 = 5_000;
    const ENTRIES_KEPT_AFTER_PURGE: u64 = 1_000;
    /// Size of the log in bytes above which it is purged up to a snapshot, regardless of the number
    /// of entries.
    pub(super) const MAX_LOG_BYTES: usize = 64 * 1024 * 1024;
    /// Pause before a proposal or a read is tried again, for example while there is no leader.
    const RETRY_PAUSE: Duration = Duration::from_millis(20);
    /// Timeout of a proposal that was forwarded to the leader. The leader responds within twice its
    /// `ACK_TIMEOUT`, unless a message was lost.
    const FORWARD_TIMEOUT: Duration = Duration::from_millis(4_500);
    /// Timeout of one chunk of a snapshot.
    const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(5);

    /// Opens this node's member of a Raft group, with the store in the folder `path`. `membership`
    /// supplies the cluster's membership, and `thresholds` the delays before a change of voters.
    ///
    /// # Errors
    ///
    /// See [`ConsensusError`].
    pub async fn open(
        path: &Path,
        group_id: RaftGroupId,
        me: NodeId,
        transport: Arc<dyn RaftTransport>,
        membership: watch::Receiver<MembershipSnapshot>,
        thresholds: watch::Receiver<VoterThresholds>,
    ) -> Result<Arc<Self>, ConsensusError> {
        let (disk, mut loaded) = LogDisk::open(path).await?;
        let id = loaded.id;
        let state = StateMachine::new(disk.clone(), &mut loaded).map_err(|source| {
            ConsensusError::Damaged { path: path.to_owned(), what: "the state", source }
        })?;
        let log = RaftLog::new(disk, &mut loaded);
        let overlay = OverlayStore::open(path, group_id.cluster, me).await?;

        let store = LoadedStore { id, log, state, overlay };
        let group =
            Self::start(store, group_id, me, transport, membership, thresholds, Self::config())
                .await?;
        group.redaction.load(path);
        group.start_overlay_task();
        Ok(group)
    }

    /// Starts the member from a loaded store.
    pub(super) async fn start(
        store: LoadedStore,
        group_id: RaftGroupId,
        me: NodeId,
        transport: Arc<dyn RaftTransport>,
        membership: watch::Receiver<MembershipSnapshot>,
        thresholds: watch::Receiver<VoterThresholds>,
        config: Config,
    ) -> Result<Arc<Self>, ConsensusError> {
        let LoadedStore { id, log, state, overlay } = store;
        let calls = Arc::new(RaftCalls::new(transport, group_id)?);
        let redaction = Some(redaction_rule(membership.clone(), state.clone()));
        let links = RaftLinks { calls: Arc::clone(&calls), disk: log.disk().clone(), redaction };

        let create = Raft::new(id, Arc::new(config), links, log.clone(), state.clone());
        let raft = Box::pin(create)
            .await
            .map_err(|error| ConsensusError::Raft(error.to_string()))?;

        let numbers = Arc::new(ProposalNumbers::new()?);
        let role = follow_role(&calls.tasks, raft.server_metrics());
        let writes = ProposalBatcher::new(raft.clone(), &calls);
        let learner_acks = LearnerAcks::new(&raft, membership.clone(), &calls);
        let reads = ReadIndexBatcher::new(raft.clone(), &calls);
        let group = Arc::new(Self {
            me,
            id,
            raft,
            disk: log.disk().clone(),
            log,
            writes,
            reads,
            learner_acks,
            calls,
            membership,
            initial_end: state.initial_end(),
            state,
            overlay: Arc::new(overlay),
            numbers,
            is_transferring: AtomicBool::new(false),
            eligibility: Eligibility::default(),
            role,
            incoming_snapshot: Mutex::default(),
            redaction: RedactionMark::default(),
            clock: LeaderClock::default(),
            leases: Mutex::default(),
            stewards: StewardHistory::default(),
            leavers: Mutex::default(),
            reported_recovery_source: Mutex::default(),
        });

        let reconciler = VoterReconciler::new(&group, thresholds).run();
        group.calls.tasks.spawn_critical("Raft voters", reconciler);
        let elections = election::run(Arc::downgrade(&group), group.role.clone());
        group.calls.tasks.spawn_critical("Raft elections", elections);
        Ok(group)
    }

    /// Calls [`Self::open`] with constant thresholds.
    #[cfg(test)]
    pub(super) async fn open_with(
        path: &Path,
        group_id: RaftGroupId,
        me: NodeId,
        transport: Arc<dyn RaftTransport>,
        membership: watch::Receiver<MembershipSnapshot>,
        thresholds: VoterThresholds,
    ) -> Result<Arc<Self>, ConsensusError> {
        let (_, thresholds) = watch::channel(thresholds);
        Self::open(path, group_id, me, transport, membership, thresholds).await
    }

    pub(super) fn config() -> Config {
        Config {
            cluster_name: "covey".to_owned(),
            heartbeat_interval: Self::HEARTBEAT_INTERVAL.saturating_millis(),
            // openraft uses the minimum as its vote timeout, and the maximum as its leader lease.
            // The election timer itself is in the module `election`.
            election_timeout_min: Self::VOTE_TIMEOUT.saturating_millis(),
            election_timeout_max: Self::OPENRAFT_LEASE.saturating_millis(),
            // Elections stay disabled until the reconciler finds a majority reachable.
            enable_elect: false,
            enable_leader_restore: Some(false),
            // A follower that lost the end of its log is refilled.
            allow_log_reversion: Some(true),
            install_snapshot_timeout: Self::SNAPSHOT_TIMEOUT.saturating_millis(),
            snapshot_policy: SnapshotPolicy::LogsSinceLast(Self::ENTRIES_PER_SNAPSHOT),
            max_in_snapshot_log_to_keep: Self::ENTRIES_KEPT_AFTER_PURGE,
            // Limits an append, so that it fits into the network's largest message of 4 MiB.
            max_payload_entries: 16,
            ..Config::default()
        }
    }

    /// Stops the member. Its store remains on disk.
    pub async fn close(&self) {
        self.overlay.close().await;
        if let Err(error) = self.raft.shutdown().await {
            tracing::warn!(%error, "the Raft group panicked");
        }
        self.disk.close().await;
    }

    /// Returns the latest state that openraft has published.
    pub(super) fn metrics(&self) -> Metrics {
        self.raft.metrics().borrow_watched().clone()
    }

    /// Returns `true` if Raft has stopped, because the disk failed. openraft learns of a failed
    /// append only with its next write, which may never come.
    pub(super) fn has_stopped(&self) -> bool {
        self.disk.has_failed() || self.raft.metrics().borrow_watched().running_state.is_err()
    }

    /// Returns `true` if this node was admitted, knows the leader, and has applied its whole log.
    pub(super) fn is_caught_up(&self) -> bool {
        let view = self.view();
        view.role != RaftRole::Outside && view.leader.is_some() && view.applied == view.last
    }

    /// Cluster of the Raft group.
    #[must_use]
    pub fn cluster(&self) -> ClusterId {
        self.group_id().cluster
    }

    /// Cluster and generation of the Raft group.
    #[must_use]
    pub fn group_id(&self) -> RaftGroupId {
        self.calls.group_id()
    }

    /// Submits a proposal from any member, and returns the response once a majority has the entry
    /// on disk. A retry under the same idempotency key has no second effect.
    ///
    /// While this node [has an overlay](Self::has_overlay), proposals for jobs and schedules are
    /// applied to the overlay instead.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`]. Fails by the deadline, and at once if no majority is reachable.
    pub async fn propose(
        &self,
        proposal: impl Into<Proposal>,
        key: Option<IdempotencyKey>,
        timeout: Duration,
    ) -> Result<ApplyResponse, ProposeError> {
        let agent = None;
        self.propose_as(&self.number(), agent, proposal.into(), key, timeout)
            .await
    }

    /// Allocates a number that deduplicates retries. As long as the caller holds the number, a
    /// proposal with that number is applied only once, however often it is submitted.
    pub fn number(&self) -> ProposalNumber {
        self.numbers.next()
    }

    /// Submits a proposal like [`Self::propose`], under `number`, and on behalf of `agent` if
    /// given.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn propose_as(
        &self,
        number: &ProposalNumber,
        agent: Option<&Name>,
        proposal: Proposal,
        key: Option<IdempotencyKey>,
        timeout: Duration,
    ) -> Result<ApplyResponse, ProposeError> {
        let key = key.map(|key| RequestKey::new(key, self.me, agent, &proposal));
        let mut entry = ProposalEntry {
            agent: agent.cloned(),
            id: Some(number.id),
            key,
            private_outputs: self.state.read(|state| state.private_outputs(&proposal)),
            ..ProposalEntry::new(self.me, clock::wall(), proposal)
        };
        self.authorise(self.me, &entry)?;

        // Sign only after `RequestKey::new` has hashed the proposal. A retry gets new signatures,
        // so if they were part of the hash, it would not be recognized as the same request.
        let context = SigningContext { cluster: self.cluster(), at: entry.at, id: number.id };
        self.calls.sign_jobs(&mut entry.proposal, context);

        if let Some(outcome) = self.apply_to_overlay(&entry, timeout).await {
            return outcome;
        }
        self.submit_to_leader(entry, timeout).await
    }

    /// Finds the leader, and submits the entry there.
    pub(super) async fn submit_to_leader(
        &self,
        entry: ProposalEntry,
        timeout: Duration,
    ) -> Result<ApplyResponse, ProposeError> {
        // Rejects an entry that is too large before it is forwarded.
        checked_size(&entry)?;

        let deadline = Instant::now() + self.scale_timeout(timeout);
        // Once a leader may have received the entry, a failure leaves the outcome unknown.
        let mut was_forwarded = false;
        let mut was_appended_here = false;
        loop {
            let remaining = deadline.saturating_duration_since(Instant::now());
            let metrics = self.metrics();
            let mut readiness = self.check_quorum(&metrics);
            if readiness.is_ok() && remaining.is_zero() {
                readiness = Err(ProposeError::NoLeader);
            }
            if let Err(error) = readiness {
                return Err(if was_forwarded { ProposeError::Unknown } else { error });
            }

            match leader_of(&metrics) {
                // Only a later leader can tell what became of the entry.
                Some((id, _)) if id == self.id && was_appended_here => {
                    return Err(ProposeError::Unknown);
                }
                Some((id, _)) if id == self.id => {
                    self.authorise(self.me, &entry)?;
                    match self.append_as_leader(entry.clone(), remaining).await {
                        Err(ProposeError::NoLeader) => {}
                        Err(ProposeError::Unknown) => {
                            was_forwarded = true;
                            was_appended_here = true;
                        }
                        result => return result,
                    }
                }
                Some((id, node)) => {
                    match self.forward_proposal(id, node, &entry, remaining).await {
                        // The leader has not appended the entry, so it is tried again.
                        Ok(RaftResponse::Proposed(Err(
                            ProposeError::NoLeader | ProposeError::NoQuorum { .. },
                        ))) => {}
                        // That says nothing about the earlier attempt, but the next leader can.
                        Ok(RaftResponse::Proposed(Err(ProposeError::Stopped { .. })))
                            if was_forwarded => {}
                        // The leader may have appended the entry. Retrying is safe all the same,
                        // because duplicates are recognized by their proposal number.
                        Ok(RaftResponse::Proposed(Err(ProposeError::Unknown)))
                        | Err(RaftCallError::TimedOut) => was_forwarded = true,
                        Ok(RaftResponse::Proposed(result)) => return result,
                        Ok(_) | Err(RaftCallError::NotConnected | RaftCallError::Elsewhere) => {}
                    }
                }
                None => {}
            }

            tokio::time::sleep(Self::RETRY_PAUSE.min(remaining)).await;
        }
    }

    /// Sends an entry to the leader, and waits for the response or for a change of the leader.
    async fn forward_proposal(
        &self,
        leader_id: RaftId,
        leader_node: NodeId,
        entry: &ProposalEntry,
        remaining: Duration,
    ) -> Result<RaftResponse, RaftCallError> {
        let request = RaftRequest::Propose(entry.clone());
        let call_timeout = remaining.min(self.scale_timeout(Self::FORWARD_TIMEOUT));
        let call = self
            .calls
            .request(leader_node, Some(leader_id), request, call_timeout);

        let mut role = self.role.clone();
        tokio::select! {
            biased;
            response = call => response,
            // A deposed leader may never respond, so we stop waiting and let the caller retry. The
            // proposal number keeps the retry from being applied a second time.
            _ = role.wait_for(|role| role.current_leader != Some(leader_id)) => {
                Err(RaftCallError::TimedOut)
            }
        }
    }

    /// Catches up with the leader if this node does not know all of the tasks `ids` yet. A task
    /// that was just submitted through another node may not have been replicated here.
    ///
    /// # Errors
    ///
    /// See [`RaftGroup::read_linearizable`].
    pub async fn follow_tasks(&self, ids: &[u64]) -> Result<(), ProposeError> {
        let knows_all =
            self.read_tasks(|state| ids.iter().all(|id| state.tasks().was_accepted(*id)));
        if knows_all || self.has_overlay() {
            return Ok(());
        }

        // The read serves only to make this node catch up with the leader.
        self.read_linearizable(PROPOSE_TIMEOUT, |_| ()).await?;
        Ok(())
    }

    /// Reads the cluster state linearizably: after this node has applied every entry that any
    /// member acknowledged before the call. Returns the revision as well.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`]; never [`ProposeError::Unknown`], since a read changes nothing.
    pub async fn read_linearizable<T>(
        &self,
        timeout: Duration,
        reader: impl FnOnce(&ClusterState) -> T,
    ) -> Result<(T, u64), ProposeError> {
        let deadline = Instant::now() + self.scale_timeout(timeout);
        loop {
            let remaining = deadline.saturating_duration_since(Instant::now());
            let metrics = self.metrics();
            self.check_quorum(&metrics)?;
            if remaining.is_zero() {
                return Err(ProposeError::NoLeader);
            }

            if let Some(index) = self.fetch_read_index(&metrics, remaining).await {
                let mut applied = self.state.applied();
                let catch_up = applied.wait_for(|applied_index| *applied_index >= index);
                if tokio::time::timeout_at(deadline, catch_up).await.is_ok() {
                    return Ok(self.read_local(reader));
                }
            }

            tokio::time::sleep(Self::RETRY_PAUSE.min(remaining)).await;
        }
    }

    /// Asks the leader, which may be this node, for the index that a linearizable read must wait
    /// for; `None` if no leader confirms an index in time.
    async fn fetch_read_index(&self, metrics: &Metrics, timeout: Duration) -> Option<u64> {
        let (id, node) = leader_of(metrics)?;
        if id == self.id {
            return self.read_index(timeout).await.ok();
        }

        match self
            .calls
            .request(node, Some(id), RaftRequest::ReadIndex, timeout)
            .await
        {
            Ok(RaftResponse::ReadIndex(index)) => index.ok(),
            _ => None,
        }
    }

    /// Reads the cluster state as applied by this node, and its revision; both may be stale.
    pub fn read_local<T>(&self, reader: impl FnOnce(&ClusterState) -> T) -> (T, u64) {
        self.state.read(|state| (reader(state), state.revision()))
    }

    /// Waits until all that a local read has shown is on a second disk, if this node is the only
    /// voter and a learner is up. That takes at most ten seconds.
    ///
    /// # Errors
    ///
    /// [`ProposeError::Unknown`] if the group stops meanwhile.
    pub async fn wait_for_copy(&self) -> Result<(), ProposeError> {
        let is_copied = self.learner_acks.wait_for_entry(self.state.applied_index()).await;
        if is_copied { Ok(()) } else { Err(ProposeError::Unknown) }
    }

    /// Returns the members that are up, but for which the only voter, this node, has stopped
    /// waiting. They lack confirmed changes.
    #[must_use]
    pub fn lagging_learners(&self) -> Vec<NodeId> {
        self.learner_acks.lagging()
    }

    /// Returns `true` while this member replays its log after a start, or refills its store. During
    /// that time, its state may show work as open that ended long ago, so the node must not start
    /// any work based on it (invariant G8 in the crate docs).
    #[must_use]
    pub fn is_replaying(&self) -> bool {
        self.state.is_replaying()
    }

    /// Scales a timeout that suits a fast network by the measured round trips and stalls.
    #[must_use]
    pub fn scale_timeout(&self, timeout: Duration) -> Duration {
        self.calls.timing().stretch(timeout)
    }

    pub(super) fn ack_timeout(&self) -> Duration {
        self.scale_timeout(Self::ACK_TIMEOUT)
    }

    /// Running leases, as observed by this node.
    pub(super) fn leases(&self) -> MutexGuard<'_, LeaseTimes> {
        self.leases.lock()
    }

    /// Members that gave up their vote in order to leave. The reconciler resets their uptime, so
    /// that it does not promote them to voters again before they are gone.
    pub(super) fn leavers(&self) -> MutexGuard<'_, BTreeSet<RaftId>> {
        self.leavers.lock()
    }

    /// Remaining time of a lease; `None` if this node does not know the lease.
    ///
    /// The time is counted from the moment at which this node observed the last renewal, so the
    /// result is never too short.
    #[must_use]
    pub fn remaining_lease(&self, lease: &ActiveLease) -> Option<Duration> {
        let LeaseTime { renewed_at, duration } = *self.leases().get(lease)?;
        Some(duration.saturating_sub(renewed_at.elapsed()))
    }

    /// Lower bound of the Raft clock in nanoseconds: its value in the last applied entry, plus the
    /// time since then in which the group had a leader.
    #[must_use]
    pub fn raft_clock(&self) -> u64 {
        self.state.clock()
    }

    /// Returns the changes of coordination primitives after change number `last_seen`, as events.
    pub fn changes_after(&self, last_seen: u64) -> Vec<EventRecord> {
        let RaftGroupId { cluster, generation } = self.group_id();
        let origin = ChangeLog::origin(cluster, generation);
        self.state.read(|state| state.change_log().after(last_seen, origin))
    }

    /// Subscribes to the number of the latest change of a coordination primitive.
    pub fn subscribe_changes(&self) -> watch::Receiver<u64> {
        self.state.subscribe_changes()
    }

    /// Subscribes to the index of the last entry that may have changed `part` of the cluster state.
    pub fn follow(&self, part: StatePart) -> watch::Receiver<u64> {
        self.state.follow(part)
    }

    /// Subscribes to the revision of this node's cluster state.
    #[must_use]
    pub fn revision(&self) -> watch::Receiver<u64> {
        self.state.revision()
    }

    /// Index of the last applied entry.
    pub(super) fn applied(&self) -> u64 {
        *self.state.applied().borrow()
    }

    /// Returns the members that vote, reachable or not.
    #[must_use]
    pub fn voting_members(&self) -> BTreeSet<NodeId> {
        let config = self.metrics().membership_config;
        let members = config.membership();
        members
            .voter_ids()
            .filter_map(|id| Some(members.get_node(&id)?.node()))
            .collect()
    }

    /// Returns the number of reachable voters, and the number required for a majority.
    ///
    /// `have` is below `need` exactly when [`Self::propose`] would fail with
    /// [`ProposeError::NoQuorum`]. That includes a leader whose voters are up but do not respond.
    #[must_use]
    pub fn voters(&self) -> Voters {
        let metrics = self.metrics();
        let quorum = self.quorum(&metrics);
        match self.check_quorum(&metrics) {
            Ok(()) => Voters { have: quorum.have, need: quorum.need },
            Err(ProposeError::NoQuorum { have, need }) => Voters { have, need },
            Err(_) => Voters::default(),
        }
    }

    /// Raft group as this node sees it.
    #[must_use]
    pub fn view(&self) -> GroupView {
        let metrics = self.metrics();
        let quorum = self.quorum(&metrics);
        let members = metrics.membership_config.membership();

        let mut member_views: Vec<RaftMemberView> = members
            .nodes()
            .map(|(id, peer)| RaftMemberView {
                node: peer.node(),
                role: role_of(&metrics, *id),
                reachable: self.is_reachable(*id, peer.node()),
                lag: lag_of(&metrics, *id),
            })
            .collect();
        member_views.sort_by_key(|member| member.node);

        GroupView {
            cluster: self.cluster(),
            role: role_of(&metrics, self.id),
            leader: leader_of(&metrics).map(|(_, node)| node),
            term: metrics.current_term,
            applied: metrics.last_applied.map_or(0, |id| id.index),
            last: metrics.last_log_index.unwrap_or(0),
            voters_reachable: quorum.have,
            voters_needed: quorum.need,
            members: member_views,
            stopped: metrics.running_state.err().map(|error| error.to_string()),
        }
    }

    /// Appends an entry as the leader.
    pub(super) async fn append_as_leader(
        &self,
        mut entry: ProposalEntry,
        timeout: Duration,
    ) -> Result<ApplyResponse, ProposeError> {
        if self.is_transferring.load(Ordering::Relaxed) {
            return Err(ProposeError::NoLeader);
        }

        let term = self.raft.metrics().borrow_watched().current_term;
        entry.set_clock(self.clock.now(term, self.state.clock()));

        let needs_copy = needs_copy(&entry.proposal);
        let write = async {
            let result = self.writes.write(entry).await;
            // A refusal reveals earlier changes, just as a success does.
            let is_applied = matches!(result, Ok(_) | Err(ProposeError::Refused(_)));
            if is_applied && needs_copy {
                self.wait_for_copy().await?;
            }
            result
        };

        // After a timeout, the entry may still be committed.
        tokio::time::timeout(timeout, write)
            .await
            .unwrap_or(Err(ProposeError::Unknown))
    }

    /// As the leader, returns the index that a linearizable read must wait for.
    pub(super) async fn read_index(&self, timeout: Duration) -> Result<u64, ProposeError> {
        let confirmation = async {
            let index = self.reads.index().await?;
            self.learner_acks.wait_for_entry(index).await.then_some(index)
        };

        match tokio::time::timeout(timeout, confirmation).await {
            Ok(Some(index)) => Ok(index),
            _ => Err(ProposeError::NoLeader),
        }
    }

    /// Fails unless a majority of the voters is reachable. A leader must also have heard from a
    /// majority recently. A group without voters passes, because it may be about to be founded.
    pub(super) fn check_quorum(&self, metrics: &Metrics) -> Result<(), ProposeError> {
        if let Err(fatal) = &metrics.running_state {
            return Err(ProposeError::Stopped { reason: fatal.to_string() });
        }

        let QuorumView { mut have, need } = self.quorum(metrics);
        if metrics.state == ServerState::Leader && need > 1 && self.lacks_acks(metrics) {
            // However many voters seem to be up, fewer than a majority respond.
            have = have.min(need - 1);
        }

        if have < need {
            return Err(ProposeError::NoQuorum { have, need });
        }
        Ok(())
    }

    /// Returns `true` if no majority has acknowledged this leader for too long.
    fn lacks_acks(&self, metrics: &Metrics) -> bool {
        ack_age(metrics) > self.ack_timeout()
    }

    /// Returns `true` if the node of a member is up, and has not reported a new Raft id.
    pub(super) fn is_reachable(&self, id: RaftId, node: NodeId) -> bool {
        if id == self.id {
            return true;
        }

        self.membership.borrow().alive.contains(&node) && !self.calls.is_replaced(id)
    }

    /// Returns the members among `ids` that are reachable.
    pub(super) fn reachable_members(
        &self,
        metrics: &Metrics,
        ids: &BTreeSet<RaftId>,
    ) -> impl Iterator<Item = RaftId> {
        let members = metrics.membership_config.membership();
        ids.iter().copied().filter(move |id| {
            members
                .get_node(id)
                .is_some_and(|peer| self.is_reachable(*id, peer.node()))
        })
    }

    /// Counts the reachable voters. During a membership change there is an old and a new set of
    /// voters, and we report the one that is further from its majority.
    pub(super) fn quorum(&self, metrics: &Metrics) -> QuorumView {
        let voter_sets = metrics.membership_config.membership().get_joint_config();
        voter_sets
            .iter()
            .map(|voters| self.quorum_of(metrics, voters))
            .max_by_key(|quorum| quorum.need.saturating_sub(quorum.have))
            .unwrap_or(QuorumView { have: 0, need: 0 })
    }

    /// Counts the reachable voters of one set.
    fn quorum_of(&self, metrics: &Metrics, voters: &BTreeSet<RaftId>) -> QuorumView {
        let reachable = self.reachable_members(metrics, voters).count();
        let majority = if voters.is_empty() { 0 } else { voters.len() / 2 + 1 };

        QuorumView {
            have: u32::try_from(reachable).unwrap_or(u32::MAX),
            need: u32::try_from(majority).unwrap_or(u32::MAX),
        }
    }
}

impl fmt::Debug for RaftGroup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RaftGroup")
            .field("node", &self.me)
            .field("id", &self.id)
            .finish_non_exhaustive()
    }
}

/// Publishes the vote, the leader and the voters for as long as Raft runs.
fn follow_role(
    tasks: &TaskSet,
    mut metrics: Watched<ServerMetrics>,
) -> watch::Receiver<ServerMetrics> {
    // Each message of the leader changes the time of the last contact, and would end every rest.
    let read = |metrics: &mut Watched<ServerMetrics>| ServerMetrics {
        last_leader_contact: None,
        ..metrics.borrow_and_update().clone()
    };
    let (sender, role) = watch::channel(read(&mut metrics));

    tasks.spawn_critical("Raft role", async move {
        while metrics.changed().await.is_ok() {
            let new_role = read(&mut metrics);
            sender.send_if_modified(|role| {
                let is_changed = *role != new_role;
                *role = new_role;
                is_changed
            });
        }
    });

    role
}

/// Returns `true` if this member is the only voter.
fn votes_alone(metrics: &Metrics) -> bool {
    metrics.membership_config.voter_ids().eq([metrics.id])
}

/// Returns the age of this leader's latest message that a majority has acknowledged; zero if there
/// is none, or if it needs none.
fn ack_age(metrics: &Metrics) -> Duration {
    match metrics.last_quorum_acked {
        Some(sent_at) if !votes_alone(metrics) => sent_at.elapsed(),
        _ => Duration::ZERO,
    }
}

/// Returns the role in which the member `id` is shown.
fn role_of(metrics: &Metrics, id: RaftId) -> RaftRole {
    let members = metrics.membership_config.membership();
    if members.get_node(&id).is_none() {
        return RaftRole::Outside;
    }
    if metrics.current_leader == Some(id) {
        return RaftRole::Leader;
    }

    // During a membership change, both the old and the new voter set must agree. Only a member of
    // both sets is therefore shown as a voter.
    let voter_sets = members.get_joint_config();
    let is_voter = !voter_sets.is_empty() && voter_sets.iter().all(|set| set.contains(&id));
    if is_voter { RaftRole::Voter } else { RaftRole::Learner }
}

/// Returns the number of entries that the member `id` lacks, which only the leader knows.
fn lag_of(metrics: &Metrics, id: RaftId) -> Option<u64> {
    let matched = *metrics.replication.as_ref()?.get(&id)?;
    let matched_index = matched.map_or(0, |log_id| log_id.index);
    Some(metrics.last_log_index.unwrap_or(0).saturating_sub(matched_index))
}

/// Raft id and node of the current leader, if known.
pub(super) fn leader_of(metrics: &Metrics) -> Option<(RaftId, NodeId)> {
    let leader = metrics.current_leader?;
    let peer = metrics.membership_config.membership().get_node(&leader)?;
    Some((leader, peer.node()))
}

/// Returns the rule that an observer gets the redacted log, unless the group depends on its vote.
fn redaction_rule(
    membership: watch::Receiver<MembershipSnapshot>,
    state: StateMachine,
) -> RedactionRule {
    RedactionRule(Arc::new(move |id, node| {
        let may_vote = membership.borrow().may_vote(node);
        !may_vote && !state.is_voter(id)
    }))
}
