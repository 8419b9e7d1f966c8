//! Cluster with one agent that keeps a list, and a caller on each computer.
//!
//! A caller repeats its call with the same key until it has an answer, and then takes the next key.

use std::time::Duration;

use covey_node_logic::{Command, Input, data_folders::ReplicationStatus, problems::ProblemKind};
use covey_simulator::{World, invariant::Violation, saved, workload};
use covey_types::{
    Name,
    agent::{AgentSpec, Handoff, Program, Runtime, Stdio},
};

use crate::harness::{machine_of, name, setup, start_agent};

/// Time between two calls of a caller.
const CALL_INTERVAL: Duration = Duration::from_millis(300);
/// Number of latest answers among which a caller looks for its own. If it misses it, it retries.
const RECENT_ANSWERS: usize = 16;

pub(super) struct Callers {
    pub(super) world: World,
    pub(super) name: Name,
    /// Key of the current call of each computer.
    keys: Vec<u64>,
    last_key: u64,
}

impl Callers {
    /// Returns a cluster without the agent.
    pub(super) fn new(seed: u64, machines: usize) -> Self {
        let mut world = World::cluster(setup(seed, machines));
        world.found_group();
        let keys = Vec::from_iter(0..machines as u64);
        Self { world, name: name("orders"), keys, last_key: machines as u64 }
    }

    /// Returns a cluster with the agent, its primary and its standby.
    pub(super) fn in_sync(seed: u64, machines: usize) -> (Self, usize, usize) {
        let mut callers = Self::new(seed, machines);
        let (primary, standby) = callers.start_in_sync(spec(0));
        (callers, primary, standby)
    }

    /// Starts the agent, and returns its primary and its standby.
    pub(super) fn start_in_sync(&mut self, spec: AgentSpec) -> (usize, usize) {
        start_agent(&mut self.world, 0, spec);
        self.call_for(10);
        let standby = self.standby().expect("the agent is in sync");
        (machine_of(&self.world, &self.name), standby)
    }

    /// Returns the standby, if the agent has one instance, which is in sync.
    pub(super) fn standby(&self) -> Option<usize> {
        let [(host, _)] = self.world.instances(&self.name)[..] else {
            return None;
        };
        match self.world.node(host)?.data_status(&self.name)?.replication? {
            ReplicationStatus::InSync { standby } => self.world.index(standby),
            _ => None,
        }
    }

    pub(super) fn waits_on(&self, machine: usize) -> bool {
        let problems = self.world.node(machine).unwrap().problems();
        problems
            .iter()
            .any(|problem| problem.kind == ProblemKind::DataWaiting)
    }

    pub(super) fn execute(&mut self, machine: usize, command: Command) {
        self.world.ask(machine, command).unwrap().unwrap();
    }

    /// Announces the sleep of a computer, and suspends it.
    pub(super) fn close_lid(&mut self, machine: usize) {
        self.world.send_input(machine, Input::Suspending);
        self.call_until(CALL_INTERVAL, |_| false);
        self.world.sleep(machine, false);
    }

    /// Lets a node leave, and switches its computer off.
    pub(super) fn shut_down(&mut self, machine: usize) {
        let ticket = self.world.command(machine, Command::Leave);
        for _ in 0..70 {
            let has_left = self.world.reply(ticket).is_some();
            self.call_until(CALL_INTERVAL, |_| false);
            if has_left {
                break;
            }
        }
        self.world.power_off(machine);
    }

    /// Connects a computer, and thaws, wakes or boots it.
    pub(super) fn bring_back(&mut self, machine: usize) {
        self.world.plug(machine);
        self.world.wake_up(machine, true);
        self.world.thaw(machine);
        self.world.boot(machine);
    }

    pub(super) fn call_for(&mut self, seconds: u64) {
        self.call_until(Duration::from_secs(seconds), |_| false);
    }

    /// Returns the machines on which a change was made in that time, and answered.
    pub(super) fn answering_within(&mut self, seconds: u64) -> Vec<usize> {
        let (first_write, first_answer) =
            (self.world.writes().len(), self.world.answered_writes().len());
        self.call_for(seconds);

        let answered = self.world.answered_writes()[first_answer..]
            .iter()
            .filter(|it| **it >= first_write);
        let mut machines = Vec::from_iter(answered.map(|it| self.world.writes()[*it].machine));
        machines.sort_unstable();
        machines.dedup();
        machines
    }

    /// Returns `true` if a change is made in that time, and answered.
    pub(super) fn answers_within(&mut self, seconds: u64) -> bool {
        let first_write = self.world.writes().len();
        self.call_until(Duration::from_secs(seconds), |it| {
            let mut recent = it.world.answered_writes().iter().rev().take(RECENT_ANSWERS);
            recent.any(|write| *write >= first_write)
        })
    }

    /// Lets the callers call until `is_done`; returns `false` after `limit`.
    pub(super) fn call_until(&mut self, limit: Duration, is_done: impl Fn(&Self) -> bool) -> bool {
        let end = self.world.now() + limit;
        while self.world.now() + Duration::from_millis(1) < end && !is_done(self) {
            for machine in 0..self.keys.len() {
                self.call(machine);
            }

            let pause = CALL_INTERVAL.min(end.saturating_sub(self.world.now()));
            self.world.run_for(pause);
        }

        is_done(self)
    }

    pub(super) fn call(&mut self, machine: usize) {
        let key = &mut self.keys[machine];
        if self
            .world
            .answers(&self.name)
            .rev()
            .take(RECENT_ANSWERS)
            .any(|it| it.key == *key)
        {
            self.last_key += 1;
            *key = self.last_key;
        }
        self.world.call_with_key(machine, &self.name, *key);
    }

    /// Ends all faults, and checks that the agent is in sync again without a person, and has every
    /// answered change once.
    pub(super) fn recover(&mut self) -> Result<(), Violation> {
        self.world.full_disks.clear();
        self.world.heal();
        self.call_for(15);

        let is_whole = self.call_until(Duration::from_mins(5), |it| it.standby().is_some());
        if !is_whole || !self.answers_within(30) {
            let node = self.world.node(0).unwrap();
            let reasons = node.explain(&self.name).map(|placement| placement.waiting);
            let status = node.data_status(&self.name).map(|status| status.replication);
            let instances = self.world.instances(&self.name);
            return Err(Violation::new(
                "returns",
                format!("{instances:?}, {status:?}, {reasons:?}"),
            ));
        }

        self.check()
    }

    /// Checks the list of the running instance against the answers.
    pub(super) fn check(&self) -> Result<(), Violation> {
        let Self { world, name, .. } = self;
        saved::check(world.answers(name), &world.keys(machine_of(world, name), name))
    }
}

/// Returns a version of the agent.
pub(super) fn spec(version: u64) -> AgentSpec {
    let command = vec!["serve".to_owned(), version.to_string()];
    let runtime =
        Runtime::Program(Program { command, stdio: Stdio::JsonRpc, ..Program::default() });
    AgentSpec { runtime, handoff: Handoff::STATE, ..workload::spec(name("orders")) }
}
