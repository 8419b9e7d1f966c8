//! One machine: its disk and, while it has power, a runtime with a Raft member and clients.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_cluster_logic::coordination::CoordinationCommand;
use covey_simulator::{linear::History, rng::SimRng};
use covey_types::{Name, wire};
use openraft::{Config, SnapshotPolicy};
use tokio::{
    runtime::{Builder, Runtime},
    sync::watch,
    time::{advance, sleep_until},
};

use super::{
    client::Client,
    clock::Clock,
    disk::SimDisk,
    holders::{Caller, Request},
    network::{Message, Network, Port},
    planted::Planted,
    rules::{Rules, Shared},
    world::{CLUSTER, id},
};
use crate::{
    ConsensusHandle, MembershipSnapshot, PROPOSE_TIMEOUT, Primitives, ProposeError, RaftGroup,
    RaftTransport, VoterThresholds, disk::LogDisk, log::RaftLog, state_machine::StateMachine,
    types::RaftId,
};

/// State that all machines share.
#[derive(Clone, Debug)]
pub(super) struct Site {
    pub(super) seed: u64,
    pub(super) network: Shared<Network>,
    pub(super) rules: Shared<Rules>,
    pub(super) history: Shared<History>,
    pub(super) planted: Option<Planted>,
    /// Requests granted under keys; `None` if the run has no shells and agents.
    pub(super) holders: Option<Shared<BTreeMap<usize, Request>>>,
}

pub(super) struct Machine {
    number: usize,
    raft_id: RaftId,
    pub(super) disk: SimDisk,
    clock: Clock,
    site: Site,
    boots: u64,
    pub(super) running: Option<Running>,
    pub(super) frozen: Option<Frozen>,
    /// World time until which the machine counts as resuming from sleep.
    pub(super) waking_until: u64,
}

/// Runtime and tasks of a machine that has power.
pub(super) struct Running {
    runtime: Runtime,
    pub(super) group: Arc<RaftGroup>,
    pub(super) membership_sender: watch::Sender<MembershipSnapshot>,
    /// Last observed index of the machine's applied entries.
    checked_index: u64,
}

/// State of a frozen machine.
#[derive(Clone, Copy, Debug)]
pub(super) struct Frozen {
    pub(super) since: u64,
    pub(super) until: u64,
    /// The monotonic clock keeps running for a stopped process, but not for a sleeping machine.
    pub(super) clock_runs: bool,
}

impl Machine {
    pub(super) fn new(number: usize, site: Site) -> Self {
        let stream = u64::try_from(number).unwrap() * 1_000 + 100;
        let raft_id = SimRng::new(site.seed, stream).bits();
        let clock = Clock::default();
        let rules = site.rules.clone();
        let disk_rng = SimRng::new(site.seed, stream + 1);
        let disk = SimDisk::new(number, disk_rng, clock.clone(), rules, site.planted);
        Self {
            number,
            raft_id,
            disk,
            clock,
            site,
            boots: 0,
            running: None,
            frozen: None,
            waking_until: 0,
        }
    }

    /// Switches the machine's clients to locks, elections and semaphores only.
    pub(super) fn use_lease_clients(&mut self, granted: Shared<BTreeMap<usize, Request>>) {
        self.site.holders = Some(granted);
    }

    /// Powers the machine on: loads its disk, and starts a Raft member.
    pub(super) fn start(&mut self, now: u64) {
        self.boots += 1;
        let mut runtime = Builder::new_current_thread();
        let runtime = runtime.enable_time().start_paused(true).build().unwrap();
        let (membership_sender, membership) = watch::channel(MembershipSnapshot::default());
        let mut loaded = self.disk.load(self.raft_id);
        let port: Arc<dyn RaftTransport> = Arc::new(Port {
            machine: self.number,
            clock: self.clock.clone(),
            network: self.site.network.clone(),
            rules: self.site.rules.clone(),
            planted: self.site.planted,
        });
        let config = self.config();
        let group = runtime.block_on(async {
            self.clock.set(now);
            let (disk, serve) = LogDisk::serve(self.disk.clone(), &loaded);
            drop(tokio::spawn(serve));
            let state = StateMachine::new(disk.clone(), &mut loaded).unwrap();
            let log = RaftLog::new(disk, &mut loaded);
            self.site.rules.lock().logs.insert(self.number, log.clone());
            let store = crate::group::LoadedStore {
                id: loaded.id,
                log,
                state,
                overlay: Default::default(),
            };
            let me = id(self.number);
            let thresholds = watch::channel(thresholds()).1;
            RaftGroup::start(store, CLUSTER, me, port, membership, thresholds, config)
                .await
                .unwrap()
        });
        let checked_index = group.applied();
        self.running = Some(Running { runtime, group, membership_sender, checked_index });
    }

    /// Returns the product's configuration, with the limits that keep a run short.
    fn config(&self) -> Config {
        let (snapshot_interval, entries_to_keep) = if self.site.seed.is_multiple_of(2) {
            (40, 10)
        } else {
            (5_000, 1_000)
        };
        Config {
            snapshot_policy: SnapshotPolicy::LogsSinceLast(snapshot_interval),
            max_in_snapshot_log_to_keep: entries_to_keep,
            ..RaftGroup::config()
        }
    }

    /// Returns a client of this node, which lasts until the next power cut.
    pub(super) fn client(&mut self, stream: u64) -> Option<Client> {
        let running = self.running.as_ref()?;
        let number = u64::try_from(self.number).unwrap();
        let incarnation = stream * 1_000 + number * 100 + self.boots;
        Some(Client {
            node: self.number,
            incarnation,
            group: Arc::clone(&running.group),
            clock: self.clock.clone(),
            rng: SimRng::new(self.site.seed, 10_000_000 + incarnation),
            history: self.site.history.clone(),
            planted: self.site.planted,
            requests: 0,
            tokens: BTreeMap::new(),
            versions: BTreeMap::new(),
        })
    }

    /// Returns two shells and an agent of this node; none if the run has no such clients.
    fn callers(&self, stream: u64) -> Vec<Caller> {
        let (Some(running), Some(granted)) = (&self.running, &self.site.holders) else {
            return Vec::new();
        };
        let consensus = ConsensusHandle::from_group(Arc::clone(&running.group));
        let primitives = Primitives::new(id(self.number), consensus);
        let caller = |number: u64| {
            let node = u64::try_from(self.number).unwrap();
            let incarnation = (stream * 100 + self.boots) * 100 + node * 10 + number;
            let is_agent = number == 2;
            let agent = || primitives.for_agent(Name::new("planner").unwrap());
            Caller {
                node: self.number,
                incarnation,
                primitives: if is_agent { agent() } else { primitives.clone() },
                is_agent,
                clock: self.clock.clone(),
                rng: SimRng::new(self.site.seed, 20_000_000 + incarnation),
                history: self.site.history.clone(),
                granted: granted.clone(),
                planted: self.site.planted,
                sessions: 0,
                own_leases: BTreeMap::new(),
                observed_leases: BTreeMap::new(),
            }
        };
        (0..3).map(caller).collect()
    }

    pub(super) fn run_client(&mut self, stream: u64) {
        if self.site.holders.is_some() {
            for caller in self.callers(stream) {
                let running = self.running.as_ref().unwrap();
                drop(running.runtime.spawn(caller.run()));
            }
            return;
        }
        if let Some(client) = self.client(stream)
            && let Some(running) = &self.running
        {
            drop(running.runtime.spawn(client.run()));
        }
    }

    /// Starts a task that keeps adding to a counter and reading it, with the product's timeout.
    /// Records the outcomes in `outcomes`, by machine.
    pub(super) fn count_up(
        &self,
        outcomes: Shared<BTreeMap<usize, Vec<Result<(), ProposeError>>>>,
    ) {
        let running = self.running.as_ref().unwrap();
        let group = Arc::clone(&running.group);
        let number = self.number;
        drop(running.runtime.spawn(async move {
            loop {
                let add = CoordinationCommand::Add { counter: Name::new("hits").unwrap(), by: 1 };
                let add_result = group.propose(add, None, PROPOSE_TIMEOUT).await.map(drop);
                let read_result = group.read_linearizable(PROPOSE_TIMEOUT, |_| ()).await.map(drop);
                outcomes
                    .lock()
                    .entry(number)
                    .or_default()
                    .extend([add_result, read_result]);
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
        }));
    }

    pub(super) fn read_all(&mut self, stream: u64) {
        if let Some(caller) = self.callers(stream).pop()
            && let Some(running) = &self.running
        {
            drop(running.runtime.spawn(caller.read_all()));
            return;
        }
        if let Some(client) = self.client(stream)
            && let Some(running) = &self.running
        {
            drop(running.runtime.spawn(client.read_all()));
        }
    }

    /// Cuts the power, which drops the runtime with all its tasks.
    pub(super) fn cut(&mut self, now: u64) {
        self.running = None;
        self.frozen = None;
        self.site.rules.lock().logs.remove(&self.number);
        self.disk.cut(now);
    }

    /// Runs the machine's tasks for `span`, starting at `now`.
    pub(super) fn run(&mut self, now: u64, span: Duration) {
        let Some(running) = &self.running else { return };
        if self.frozen.is_some() {
            return;
        }
        let end = now + u64::try_from(span.as_micros()).unwrap();
        let arrivals = self.site.network.lock().arrivals(self.number, end);
        running.runtime.block_on(async {
            self.clock.set(now);
            let started_at = tokio::time::Instant::now();
            for (due, Message { from, bytes, .. }) in arrivals {
                let delay = due.saturating_sub(now);
                if delay > 0 {
                    sleep_until(started_at + Duration::from_micros(delay)).await;
                }
                running.group.on_message(id(from), &bytes);
            }
            sleep_until(started_at + span).await;
        });
    }

    /// Resumes a frozen machine.
    pub(super) fn thaw(&mut self, now: u64) {
        let Some(frozen) = self.frozen.take() else { return };
        let pause = Duration::from_micros(now - frozen.since);
        // Same threshold as in the node's `membership`.
        if pause >= Duration::from_millis(5_500) {
            self.waking_until = now + 7_000_000;
        }
        if frozen.clock_runs {
            self.leap(now, pause);
        }
    }

    /// Moves the machine's monotonic clock ahead, while the world time stands still.
    pub(super) fn leap(&mut self, now: u64, ahead: Duration) {
        let Some(running) = &self.running else { return };
        running.runtime.block_on(async {
            self.clock.stop(now);
            advance(ahead).await;
            self.clock.set(now);
        });
    }

    /// Checks the safety rules against the entries that this node applied.
    pub(super) fn check_rules(&mut self) {
        let number = self.number;
        let Some(running) = &mut self.running else { return };
        let (state, index) = running.group.state.copy();
        if index > running.checked_index {
            let indices = running.checked_index + 1..=index;
            running.checked_index = index;
            let bytes = || wire::to_bytes(&state).unwrap();
            self.site.rules.lock().on_apply(number, indices, bytes);
        }
    }
}

fn thresholds() -> VoterThresholds {
    VoterThresholds { probation: Duration::from_secs(1), absence: Duration::from_secs(3) }
}
