//! The machines, their faults, and the final checks.

use std::{collections::BTreeMap, hash::Hasher as _, time::Duration};

use covey_simulator::{linear::History, rng::SimRng};
use covey_types::{ClusterId, NodeId, certificate::Role};

use super::{
    detector::{Detector, Reach},
    fault::Fault,
    machine::{Frozen, Machine, Site},
    network::Network,
    planted::Planted,
    rules::{Rules, Shared},
};
use crate::{
    GroupView, MembershipSnapshot, PeerProgress, RaftGroupId, RaftRole, group::voters::voters_for,
};

pub(super) const CLUSTER: RaftGroupId = RaftGroupId { cluster: ClusterId([9; 32]), generation: 0 };
/// Time slice of each machine in microseconds, which is also the minimum latency of a message.
pub(super) const STEP: u64 = 5_000;

/// A group and its clients.
pub(in crate::tests) struct World {
    now: u64,
    machines: Vec<Machine>,
    site: Site,
    detector: Detector,
    faults: SimRng,
    /// Time at which each machine gets power again.
    power: BTreeMap<usize, u64>,
    /// End of the write failure of each affected disk.
    refusing: BTreeMap<usize, u64>,
    disks: Disks,
    /// Set if a fault has skewed a monotonic clock, so that a lease may end early.
    has_clock_skew: bool,
    verbose: bool,
    /// Timeout of a wait for a condition, in microseconds.
    wait_timeout: u64,
}

/// Selects whether temporary write failures of disks are added to the other faults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Disks {
    #[default]
    Good,
    Bad,
}

/// Result of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::tests) struct Report {
    /// Hash of all events of the run.
    pub(in crate::tests) trace: u64,
    /// Calls that were answered.
    pub(in crate::tests) answered: usize,
    /// Calls that were reported as not applied.
    pub(in crate::tests) undone: usize,
}

impl World {
    /// Duration of the fault phase, in microseconds.
    const FAULT_PHASE: u64 = 20_000_000;
    /// Timeout of the recovery after the faults, in microseconds. It covers the longest detector
    /// delay, a resuming node, and a few elections.
    const RECOVERY_TIMEOUT: u64 = 40_000_000;
    /// Interval between two checks of the applied entries, in microseconds.
    const CHECK_INTERVAL: u64 = 50_000;

    /// Runs one seed, and returns its report or the violation.
    pub(in crate::tests) fn run(seed: u64, planted: Option<Planted>) -> Result<Report, String> {
        Self::new(seed, planted).run_phases()
    }

    /// Runs one seed with temporary write failures of disks as well.
    pub(in crate::tests) fn run_on_bad_disks(seed: u64) -> Result<Report, String> {
        Self { disks: Disks::Bad, ..Self::new(seed, None) }.run_phases()
    }

    /// Runs one seed in which shells and agents contend for locks, elections and permits.
    pub(in crate::tests) fn run_holders(
        seed: u64,
        planted: Option<Planted>,
    ) -> Result<Report, String> {
        let mut world = Self::new(seed, planted);
        let granted = Shared::new(BTreeMap::new());
        for machine in &mut world.machines {
            machine.use_lease_clients(granted.clone());
        }
        world.site.holders = Some(granted);
        world.run_phases()
    }

    /// Forms the group with round trips of a second, while each machine stalls for up to 0.8 s
    /// every few seconds. Checks that one leader then lasts, and serves every member.
    pub(in crate::tests) fn run_slowly(seed: u64) -> Result<(), String> {
        let mut world = Self::new(seed, None);
        world.site.network.lock().delay = 500_000;
        world.wait_timeout = 3 * Self::RECOVERY_TIMEOUT;
        world.form()?;
        world.stall_for(20_000_000)?;
        let leadership = |world: &Self| -> Vec<_> {
            world.views().flatten().map(|view| (view.leader, view.term)).collect()
        };
        let before = leadership(&world);
        let outcomes_by_machine = Shared::new(BTreeMap::new());
        for machine in &world.machines {
            machine.count_up(outcomes_by_machine.clone());
        }
        world.stall_for(90_000_000)?;
        let after = leadership(&world);
        let outcomes_by_machine = outcomes_by_machine.lock();
        let is_served = outcomes_by_machine.len() == world.machines.len()
            && outcomes_by_machine
                .values()
                .all(|outcomes| outcomes.iter().all(Result::is_ok));
        if before == after && is_served {
            return Ok(());
        }
        Err(format!("from {before:?} to {after:?}: {:?}", *outcomes_by_machine))
    }

    /// Returns the time from the leader's freeze to a successor, on a fast network, in
    /// microseconds.
    pub(in crate::tests) fn fail_over(seed: u64) -> Result<u64, String> {
        let mut world = Self::new(seed, None);
        world.form()?;
        world.wait_until("one leads", |world| world.leader().is_some())?;
        let machine = world.leader().unwrap();
        let since = world.now;
        world.inject(Fault::Stop { machine, span: Duration::from_mins(1) });
        world.wait_until("another leads", |world| {
            // The frozen leader still reports itself as the leader.
            world
                .views()
                .flatten()
                .filter(|view| view.role == RaftRole::Leader)
                .count()
                == 2
        })?;
        Ok(world.now - since)
    }

    fn stall_for(&mut self, span: u64) -> Result<(), String> {
        let end = self.now + span;
        while self.now < end {
            let machine = self.faults.index(self.machines.len());
            let span = self
                .faults
                .duration(Duration::from_millis(50), Duration::from_millis(800));
            self.inject(Fault::Stop { machine, span });
            for _ in 0..1_000_000 / STEP {
                self.step()?;
            }
        }
        Ok(())
    }

    /// Runs all phases: formation of the group, faults, and recovery.
    fn run_phases(mut self) -> Result<Report, String> {
        self.form()?;
        self.run_faults()?;
        self.recover()
    }

    fn new(seed: u64, planted: Option<Planted>) -> Self {
        let verbose = std::env::var_os("COVEY_TRACE").is_some();
        let mut faults = SimRng::new(seed, 1);
        let count = [3, 3, 4, 5][faults.index(4)];
        let site = Site {
            seed,
            network: Shared::new(Network::new(SimRng::new(seed, 2))),
            rules: Shared::new(Rules::new(verbose)),
            history: Shared::new(History::default()),
            planted,
            holders: None,
        };
        let machines = (0..count).map(|number| Machine::new(number, site.clone())).collect();
        let detector = Detector::new(SimRng::new(seed, 3));
        let wait_timeout = Self::RECOVERY_TIMEOUT;
        Self {
            now: 0,
            machines,
            site,
            detector,
            faults,
            power: BTreeMap::new(),
            refusing: BTreeMap::new(),
            disks: Disks::default(),
            has_clock_skew: false,
            verbose,
            wait_timeout,
        }
    }

    /// Runs until the group has all its voters.
    fn form(&mut self) -> Result<(), String> {
        for machine in 0..self.machines.len() {
            self.start(machine);
        }
        let voters = voters_for(self.machines.len());
        self.wait_until("the group is formed", |world| {
            world
                .views()
                .all(|view| view.is_some_and(|view| voter_count(&view) == voters))
        })
    }

    /// Injects faults while clients send requests.
    fn run_faults(&mut self) -> Result<(), String> {
        for machine in &mut self.machines {
            machine.run_client(1);
        }
        self.site.network.lock().loss = Network::LOSS;
        // Contention is high, so half the duration finds as many faults.
        let share = if self.site.holders.is_some() { 2 } else { 1 };
        let end = self.now + Self::FAULT_PHASE / share;
        let mut next = self.now;
        while self.now < end {
            if next <= self.now {
                let count = self.machines.len();
                let fault = if self.disks == Disks::Bad && self.faults.chance(400) {
                    let leader = self.leader();
                    Fault::draw_disk_failure(&mut self.faults, count, leader)
                } else {
                    Fault::draw(&mut self.faults, count)
                };
                self.inject(fault);
                next = self.now + self.faults.log_micros(50_000, 3_000_000);
            }
            self.step()?;
        }
        Ok(())
    }

    /// Ends all faults, and checks that the group serves requests and all machines converge.
    fn recover(mut self) -> Result<Report, String> {
        self.inject(Fault::Heal);
        self.site.network.lock().loss = 0;
        let now = self.now;
        self.power.values_mut().for_each(|at| *at = now);
        self.refusing.values_mut().for_each(|at| *at = now);
        for machine in 0..self.machines.len() {
            self.machines[machine].disk.slow_by(Duration::ZERO);
            if let Some(frozen) = &mut self.machines[machine].frozen {
                frozen.until = now;
            }
        }
        let voters = voters_for(self.machines.len());
        self.wait_until("the Raft group has all its members", |world| {
            let is_complete =
                |view: &GroupView| view.leader.is_some() && voter_count(view) == voters;
            world.views().all(|view| view.is_some_and(|view| is_complete(&view)))
        })?;
        let answered = self.site.history.lock().answered();
        let min_new_answers = 10 * self.machines.len();
        self.wait_until("clients are answered", |world| {
            world.site.history.lock().answered() >= answered + min_new_answers
        })?;
        for machine in &mut self.machines {
            machine.read_all(2);
        }
        let settled_at = self.now + 3_000_000;
        while self.now < settled_at {
            self.step()?;
        }
        let history = self.site.history.lock();
        history.check(self.has_clock_skew)?;
        let mut trace = self.site.rules.lock().trace.clone();
        history.add_to(&mut trace);
        let answered = history.answered();
        let undone = history.undone();
        Ok(Report { trace: trace.finish(), answered, undone })
    }

    fn wait_until(&mut self, what: &str, holds: impl Fn(&Self) -> bool) -> Result<(), String> {
        let end = self.now + self.wait_timeout;
        while !holds(self) {
            if end <= self.now {
                let views: Vec<_> = self.views().collect();
                return Err(format!("not in time: {what}: {views:#?}"));
            }
            for _ in 0..10 {
                self.step()?;
            }
        }
        Ok(())
    }

    /// Advances all machines by the minimum latency of a message.
    fn step(&mut self) -> Result<(), String> {
        let now = self.now;
        let due: Vec<usize> = self
            .power
            .iter()
            .filter(|(_, at)| **at <= now)
            .map(|(machine, _)| *machine)
            .collect();
        for machine in due {
            self.power.remove(&machine);
            self.start(machine);
            self.machines[machine].run_client(1);
        }
        self.repair_disks();
        if now.is_multiple_of(20 * STEP) {
            self.update_membership();
        }
        for machine in &mut self.machines {
            if machine.frozen.is_some_and(|frozen| frozen.until <= now) {
                machine.thaw(now);
            }
            machine.run(now, Duration::from_micros(STEP));
            if now.is_multiple_of(Self::CHECK_INTERVAL) {
                machine.check_rules();
            }
        }
        self.now += STEP;
        match self.site.rules.lock().violation.take() {
            Some(violation) => Err(violation),
            None => Ok(()),
        }
    }

    /// Ends the write failures, and reopens stopped members as the node would.
    fn repair_disks(&mut self) {
        let now = self.now;
        for (number, _) in self.refusing.extract_if(.., |_, at| *at <= now) {
            self.machines[number].disk.refuse(false);
        }
        for number in 0..self.machines.len() {
            let machine = &mut self.machines[number];
            if !self.refusing.contains_key(&number)
                && machine
                    .running
                    .as_ref()
                    .is_some_and(|running| running.group.has_stopped())
            {
                machine.cut(self.now);
                machine.start(self.now);
                machine.run_client(1);
                self.update_membership();
            }
        }
    }

    fn leader(&self) -> Option<usize> {
        self.views()
            .position(|view| view.is_some_and(|view| view.role == RaftRole::Leader))
    }

    fn start(&mut self, machine: usize) {
        self.site.network.lock().power(machine, true);
        self.machines[machine].start(self.now);
        self.update_membership();
    }

    fn inject(&mut self, fault: Fault) {
        if self.verbose {
            println!("{:>7} ms {fault:?}", self.now / 1_000);
        }
        let now = self.now;
        let count = self.machines.len();
        self.has_clock_skew |= fault.skews_clocks();
        let is_active = |machine: &Machine| machine.running.is_some() && machine.frozen.is_none();
        let freeze = |span: Duration, clock_runs| {
            let until = now + u64::try_from(span.as_micros()).unwrap();
            Some(Frozen { since: now, until, clock_runs })
        };
        match fault {
            Fault::PowerCut { machine, off } => self.cut(machine, off),
            Fault::PowerCutOfAll => {
                for machine in 0..count {
                    let off = self.faults.duration(Duration::ZERO, Duration::from_secs(2));
                    self.cut(machine, off);
                }
            }
            Fault::Stop { machine, span } if is_active(&self.machines[machine]) => {
                self.machines[machine].frozen = freeze(span, true);
            }
            Fault::Sleep { machine, span } if is_active(&self.machines[machine]) => {
                self.machines[machine].frozen = freeze(span, false);
            }
            Fault::Leap { machine, ahead } if is_active(&self.machines[machine]) => {
                self.machines[machine].leap(now, ahead);
            }
            Fault::Stop { .. } | Fault::Sleep { .. } | Fault::Leap { .. } => {}
            Fault::Isolate { machine } => {
                self.partition(|from, to| (from == machine) != (to == machine));
            }
            Fault::OneWay { from, to } => {
                self.partition(|sender, receiver| (sender, receiver) == (from, to));
            }
            Fault::Split { at } => self.partition(|from, to| (from < at) != (to < at)),
            Fault::Loss { permille } => self.site.network.lock().loss = permille,
            Fault::Slow { machine, by } => self.machines[machine].disk.slow_by(by),
            Fault::Refuse { machine, span } => {
                self.machines[machine].disk.refuse(true);
                self.refusing
                    .insert(machine, now + u64::try_from(span.as_micros()).unwrap());
            }
            Fault::Heal => self.site.network.lock().heal(),
        }
    }

    fn cut(&mut self, machine: usize, off: Duration) {
        if self.machines[machine].running.is_none() {
            return;
        }
        self.machines[machine].cut(self.now);
        self.site.network.lock().power(machine, false);
        self.detector.forget(machine);
        let off = u64::try_from(off.as_micros()).unwrap();
        self.power.insert(machine, self.now + off);
    }

    /// Cuts each link for which `cut` returns `true`, given sender and receiver.
    fn partition(&self, cut: impl Fn(usize, usize) -> bool) {
        let mut network = self.site.network.lock();
        for from in 0..self.machines.len() {
            for to in (0..self.machines.len()).filter(|to| cut(from, *to)) {
                network.cut(from, to);
            }
        }
    }

    /// Delivers each machine's detector view.
    fn update_membership(&mut self) {
        let now = self.now;
        for observer in 0..self.machines.len() {
            for peer in (0..self.machines.len()).filter(|peer| *peer != observer) {
                let reach = if !self.site.network.lock().connects(observer, peer) {
                    Reach::Silent
                } else if self.machines[peer].running.is_none() {
                    Reach::Refused
                } else if self.machines[peer].frozen.is_some() {
                    Reach::Silent
                } else {
                    Reach::Connected
                };
                self.detector.observe(now, (observer, peer), reach);
            }
            let machine = &self.machines[observer];
            let (Some(running), None) = (&machine.running, machine.frozen) else {
                continue;
            };
            let members = (0..self.machines.len())
                .map(|node| (id(node), Role::Worker))
                .collect();
            let alive = self.detector.alive(observer).into_iter().map(id).collect();
            let is_resuming = now < machine.waking_until;
            let next = MembershipSnapshot {
                members,
                alive,
                portable: std::collections::BTreeSet::new(),
                founder: observer == 0,
                progress: if is_resuming {
                    PeerProgress::Resuming
                } else {
                    PeerProgress::Compared
                },
                ..MembershipSnapshot::default()
            };
            running.membership_sender.send_if_modified(|membership| {
                let is_changed = *membership != next;
                *membership = next;
                is_changed
            });
        }
    }

    fn views(&self) -> impl Iterator<Item = Option<GroupView>> {
        self.machines
            .iter()
            .map(|machine| machine.running.as_ref().map(|running| running.group.view()))
    }
}

fn voter_count(view: &GroupView) -> usize {
    let is_voter = |role| matches!(role, RaftRole::Voter | RaftRole::Leader);
    view.members.iter().filter(|member| is_voter(member.role)).count()
}

pub(super) fn id(machine: usize) -> NodeId {
    NodeId([u8::try_from(machine + 1).unwrap(); 32])
}

pub(super) fn number(id: NodeId) -> usize {
    usize::from(id.0[0]) - 1
}
