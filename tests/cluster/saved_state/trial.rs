//! Computers with two agents that keep a state, and the faults that strike them.
//!
//! A fault names computers by their *role* at its start: primary, standby or third computer of one
//! agent. The two agents take turns at that, and the other one gets the fault in whatever role.

use std::{
    env,
    time::{Duration, Instant},
};

use covey_cluster::{
    AgentViewExt as _, Cluster, Lan, Node, TestAgent,
    api::{AgentView, ProblemKind, Role, Witness},
    await_ok, executable, from_json, hold, move_agent, require_root,
};
use covey_simulator::rng::SimRng;
use rustix::process::{Pid, Signal, kill_process};

use super::callers::{Audit, Callers, Endpoints};

pub(super) const PRIMARY: usize = 0;
pub(super) const STANDBY: usize = 1;
pub(super) const THIRD: usize = 2;

const AGENTS: [&str; 2] = ["python", "rust"];

/// Span in which a fault falls: one renewal of the takeover lease, and many commits.
const FAULT_SPAN: Duration = Duration::from_secs(2);
/// Time within which a standby takes over on a quiet machine, if it ever does.
const TAKEOVER_SPAN: Duration = Duration::from_secs(15);

#[derive(Clone, Debug)]
pub(super) enum Fault {
    /// Computers lose their power one after the other, and return one after the other. After the
    /// first outage, the others must serve by themselves.
    PowerLoss { outages: Vec<usize>, returns: Vec<usize> },
    /// All computers lose their power at once, and return without a pause.
    Blackout { returns: Vec<usize> },
    /// A computer loses its power, and boots before, during or after a takeover.
    Reboot { role: usize },
    /// A computer loses its link. Its own callers go on.
    LooseCable { role: usize, span: Span },
    /// A node hangs, while its agents run and its kernel accepts connections.
    Freeze { role: usize, span: Span },
    /// The programs of both agents are killed.
    Kill,
    /// Both agents get a new version.
    Update,
    /// Both agents move to another computer.
    Move,
}

/// Duration of a fault.
#[derive(Clone, Copy, Debug)]
pub(super) enum Span {
    /// The fault ends before, during or after a takeover.
    Random,
    /// The fault lasts until the other computers serve by themselves.
    UntilServed,
}

impl Fault {
    pub(super) fn power_loss(outages: &[usize], returns: &[usize]) -> Self {
        Self::PowerLoss { outages: outages.to_vec(), returns: returns.to_vec() }
    }
}

/// A cluster with both agents and their callers.
pub(super) struct Trial {
    cluster: Cluster,
    /// End after the computers, so that no caller waits for an answer that is held.
    callers: [Callers; 2],
    endpoints: Endpoints,
    seed: u64,
    rng: SimRng,
    fault_count: usize,
}

impl Trial {
    /// Starts `size` computers, the agents and their callers. Tests with different values of
    /// `stream` get different moments.
    pub(super) fn start(size: u8, stream: u64, prepare: fn(&mut Node)) -> Option<Self> {
        require_root()?;
        let seed = env::var("COVEY_SEED").map_or(1, |text| text.parse().unwrap());
        println!("COVEY_SEED={seed}");

        let cluster = Cluster::prepared(Role::Admin, size, Lan::with_router(size)?, |node| {
            node.mount_disk(&node.data());
            prepare(node);
        });

        let [python, rust] = AGENTS;
        let program = executable().with_file_name("covey-example-orders");
        for agent in [
            TestAgent::program(python, &["python3", "orders.py"])
                .file("orders.py", include_bytes!("../agents/orders.py")),
            TestAgent::program(rust, &[program.to_str().unwrap()]),
        ] {
            cluster.start(agent.json_rpc().with(|spec| spec.handoff.state = true));
        }

        let endpoints = Endpoints::default();
        *endpoints.lock().unwrap() = cluster.nodes.iter().map(Node::caller).collect();
        let callers = AGENTS.map(|agent| Callers::start(agent, &endpoints));
        let rng = SimRng::new(seed, stream);
        Some(Self { cluster, callers, endpoints, seed, rng, fault_count: 0 })
    }

    pub(super) fn seed(&self) -> u64 {
        self.seed
    }

    pub(super) fn survive_shuffled(&mut self, mut faults: Vec<Fault>) {
        while !faults.is_empty() {
            let fault = faults.swap_remove(self.rng.index(faults.len()));
            self.survive(&fault);
        }
    }

    /// Checks that the agents have each answered order once after `fault`, and that nothing is
    /// left for a person to decide.
    pub(super) fn survive(&mut self, fault: &Fault) {
        self.inject(fault);

        for (agent, audit) in AGENTS.iter().zip(self.audits()) {
            assert_eq!(audit, Audit::default(), "{agent}, after {fault:?}");
        }

        // A change that reached only the old primary's disk was never answered. It is set aside,
        // with a notice that asks for nothing.
        for node in &self.cluster.nodes {
            node.await_status("no conflict needs a decision", |status| {
                status
                    .all_problems()
                    .all(|problem| problem.kind != ProblemKind::DataConflict || problem.is_notice())
            });
        }
    }

    /// Injects `fault` at a random moment at which both agents are in sync, and ends it.
    pub(super) fn inject(&mut self, fault: &Fault) {
        for node in &self.cluster.nodes {
            node.await_witness(Witness::Router);
        }
        self.await_sync();
        self.await_answers();
        self.hold_up_to(FAULT_SPAN);

        // On a busy machine, a standby may have fallen behind meanwhile.
        let views = self.await_sync();
        let subject = &views[self.fault_count % views.len()];
        let computers = self.computers_by_role(subject);
        self.fault_count += 1;
        let names: Vec<_> = computers.iter().map(|index| self.node(*index).name()).collect();
        println!("{fault:?}, with the roles {names:?} for {}", subject.id);

        match fault {
            Fault::PowerLoss { outages, returns } => {
                self.switch_off_in_turn(outages.iter().map(|role| computers[*role]));
                self.switch_on_in_turn(returns.iter().map(|role| computers[*role]));
            }
            Fault::Blackout { returns } => {
                // No computer may notice the loss of another.
                for node in &self.cluster.nodes {
                    drop(self.cluster.lan.freeze(node.host()));
                }
                computers.iter().for_each(|index| self.switch_off(*index));
                returns.iter().for_each(|role| self.switch_on(computers[*role]));
            }
            Fault::Reboot { role } => {
                self.switch_off(computers[*role]);
                self.wait(Span::Random);
                self.switch_on(computers[*role]);
            }
            Fault::LooseCable { role, span } => {
                self.node(computers[*role]).unplug();
                self.wait(*span);
                self.node(computers[*role]).plug();
            }
            Fault::Freeze { role, span } => {
                self.node(computers[*role]).freeze();
                self.wait(*span);
                self.node(computers[*role]).thaw();
            }
            Fault::Kill => AGENTS.into_iter().for_each(|agent| self.kill(agent)),
            Fault::Update => {
                let change = format!("runtime.env.VERSION=v{}", self.fault_count);
                for agent in AGENTS {
                    self.cluster.first().cli_ok(&["agent", "set", agent, &change]);
                }
            }
            Fault::Move => views.iter().for_each(|view| self.move_away(view)),
        }
    }

    /// Compares the orders of each agent with the record of its callers, once the cluster has
    /// recovered.
    pub(super) fn audits(&self) -> [Audit; 2] {
        self.await_sync();
        self.await_answers();

        self.callers.each_ref().map(|callers| {
            let record = callers.record();
            let answer = self.cluster.first().await_answer(callers.agent(), "orders");
            let orders: Vec<u64> = from_json(&answer.value);

            let summary = record.summary();
            let audit = record.audit(&orders);
            println!("  {}: {summary}, {} missing", callers.agent(), audit.missing.len());
            audit
        })
    }

    /// Only the first computer is lost while the agents are in sync, so after the others the agents
    /// may serve or wait.
    fn switch_off_in_turn(&mut self, computers: impl Iterator<Item = usize>) {
        for (turn, index) in computers.enumerate() {
            self.switch_off(index);
            if turn == 0 {
                self.wait(Span::UntilServed);
            } else if self.cluster.running().next().is_some() {
                self.wait(Span::Random);
            }
        }
    }

    /// Leaves each part of the cluster alone for long enough to continue with old data, if it would.
    fn switch_on_in_turn(&mut self, computers: impl Iterator<Item = usize>) {
        for index in computers {
            self.switch_on(index);
            if self.cluster.running().count() < self.cluster.nodes.len() {
                hold(self.rng.duration(TAKEOVER_SPAN, 3 * TAKEOVER_SPAN));
            }
        }
    }

    fn switch_off(&mut self, index: usize) {
        self.cluster.nodes[index].pull_plug();
        self.endpoints.lock().unwrap()[index] = None;
    }

    fn switch_on(&mut self, index: usize) {
        self.cluster.nodes[index].power_on();
        self.endpoints.lock().unwrap()[index] = self.node(index).caller();
    }

    fn kill(&self, agent: &str) {
        let [process] = self.cluster.await_processes(agent);
        let pid = Pid::from_raw(process.pid.try_into().unwrap()).unwrap();
        kill_process(pid, Signal::KILL).unwrap();
    }

    fn move_away(&mut self, agent: &AgentView) {
        let computers = self.computers_by_role(agent);
        let target = *self.rng.pick(&computers[STANDBY..]).unwrap();
        let target = self.node(target);

        target.await_reply(&move_agent(agent.id.as_str(), Some(target)));
        target.await_running_on(agent.id.as_str(), target);
    }

    fn wait(&mut self, span: Span) {
        match span {
            Span::Random => self.hold_up_to(TAKEOVER_SPAN),
            Span::UntilServed => {
                let start = Instant::now();
                self.await_answers();
                println!("  served again after {:.1?}", start.elapsed());
            }
        }
    }

    fn hold_up_to(&mut self, span: Duration) {
        hold(self.rng.duration(Duration::ZERO, span));
    }

    fn await_answers(&self) {
        self.callers.iter().for_each(Callers::await_answers);
    }

    /// Returns both agents, once all nodes agree on their computers, and report them as in sync.
    fn await_sync(&self) -> [AgentView; 2] {
        await_ok("all nodes report both agents as in sync", || {
            let agents = AGENTS.map(|agent| self.cluster.first().agent(agent));
            for node in &self.cluster.nodes {
                for agent in &agents {
                    let view = node.agent(agent.id.as_str());
                    let stays = view.node == agent.node && view.moving_to.is_none();
                    if !(stays && view.is_running() && view.is_in_sync()) {
                        return Err(format!("{} reports {view:?}", node.name()));
                    }
                }
            }
            Ok(agents)
        })
    }

    /// Returns the indexes of the primary of `agent`, its standby, and any third computer.
    fn computers_by_role(&self, agent: &AgentView) -> Vec<usize> {
        let standby = agent.takeover.map(|takeover| takeover.node);

        let mut computers = Vec::from_iter(0..self.cluster.nodes.len());
        computers.sort_by_key(|index| match Some(self.node(*index).id()) {
            id if id == agent.node => PRIMARY,
            id if id == standby => STANDBY,
            _ => THIRD,
        });
        computers
    }

    fn node(&self, index: usize) -> &Node {
        &self.cluster.nodes[index]
    }
}

/// Returns all permutations of `roles`.
pub(super) fn orders_of(roles: &[usize]) -> Vec<Vec<usize>> {
    if roles.is_empty() {
        return vec![Vec::new()];
    }

    let mut orders = Vec::new();
    for (position, first) in roles.iter().enumerate() {
        let mut rest = roles.to_vec();
        rest.remove(position);
        for mut order in orders_of(&rest) {
            order.insert(0, *first);
            orders.push(order);
        }
    }
    orders
}
