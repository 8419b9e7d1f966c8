//! Simulates a year of a home cluster: ordinary faults, one after the other, without the quiet time
//! between them.
//!
//! Programs sync every write that they acknowledge. A power cut loses those records of a node that
//! were not synced.

use std::{collections::BTreeSet, time::Duration};

use covey_node_logic::{Command, Input, Node, migration::HandOverReason};
use covey_simulator::{
    World, invariant::Violation, rng::SimRng, trace::Trace, workload, world::Gateway,
};
use covey_types::{Name, agent::PartitionClass, network::NetworkId};

use crate::{
    data::spec,
    harness::{all_run, each_seed, first_failure, is_sampled, name, setup, start_agent},
};

/// Number of simulated days, each with one fault: one for every week of the year.
const DAYS: usize = 52;
/// Number of simulated days in a sampled run.
const SAMPLED_DAYS: usize = 6;
/// Absence of a machine after which a takeover may happen, in seconds.
///
/// This is the takeover wait less one second, because the silence counts from the last heartbeat
/// before the fault.
const TAKEOVER_WAIT_SECS: u64 = 29;
/// Time within which a node must report a risk: a minute, plus the snapshot interval and the
/// polling interval of this test.
const REPORT_TIME: Duration = Duration::from_secs(65);

/// Time by which logind lets a program delay a sleep, less a reserve.
const SLEEP_DELAY: Duration = Duration::from_millis(4_500);
/// Hardware address of the router in a café, as a repeated byte.
const CAFE: u8 = u8::MAX;

/// A year takes about 15 s of one core. `COVEY_SEED=40..1000` searches further.
#[test]
fn ordinary_days_lose_nothing_for_every_seed() {
    each_seed("year::ordinary_days", 0..40, year);
}

#[test]
fn histories_of_a_replaced_primary_lose_nothing_for_every_seed() {
    each_seed("year::histories", 0..100, |seed| {
        let mut home = Home::new(seed, PartitionClass::default());
        home.run_day(("standby wakes before the primary dies", Home::standby_wakes_late))?;
        home.run_day(("replaced computer starts first", Home::replaced_starts_first))
    });
}

/// The class `any_partition` takes over whenever a member is unreachable, which loses writes. The
/// checks of this file must detect that loss.
#[test]
fn write_loss_from_a_takeover_without_evidence_is_detected() {
    let failure = first_failure(0..8, |seed| {
        Home::new(seed, PartitionClass::AnyPartition).run_day(("router", Home::router_restarts))
    });

    assert!(failure.is_some_and(|(_, text)| text.contains("leaves only with its computer")));
}

fn year(seed: u64) -> Result<(), Violation> {
    let days = if is_sampled() { SAMPLED_DAYS } else { DAYS };
    let mut home = Home::new(seed, PartitionClass::default());
    (0..days).try_for_each(|_| {
        let fault = FAULTS[home.rng.index(FAULTS.len())];
        home.run_day(fault)
    })
}

/// Title of a fault, and the function that injects the fault.
type Fault = (&'static str, fn(&mut Home));

const FAULTS: &[Fault] = &[
    ("router restarts", Home::router_restarts),
    ("gap of the Wi-Fi", Home::wifi_gap),
    ("laptop travels", Home::laptop_travels),
    ("laptop sleeps", Home::laptop_sleeps),
    ("computer dies", Home::computer_dies),
    ("evening", Home::evening),
    ("power cut", Home::power_cut),
    ("wrong clock", Home::wrong_clock),
    ("full disk", Home::full_disk),
    ("members lose each other", Home::split),
    ("move", Home::agent_moves),
    ("computer leaves and joins", Home::leaves_and_joins),
    ("standby wakes before the primary dies", Home::standby_wakes_late),
    ("replaced computer starts first", Home::replaced_starts_first),
];

struct Home {
    world: World,
    rng: SimRng,
    /// Agents with a data folder. The second writes to its folder when it starts, as a database
    /// does.
    agents: [Name; 2],
    web: Name,
    /// Machines that were off or unreachable for longer than the takeover wait during the current
    /// day.
    lost: BTreeSet<usize>,
    /// Indices of the writes that were discarded with a conflict.
    discarded: BTreeSet<usize>,
    /// For each agent, a write that is on one disk only: its machine, its index, and the time at
    /// which the test first noticed the write.
    uncopied: [Option<(usize, usize, Duration)>; 2],
    /// `true` while clients call the agents.
    is_busy: bool,
    /// `false` if the gateway is a member. The witness of a machine is then its link, not a router.
    has_router: bool,
    /// Portable machine, which announces its sleep and joins other networks.
    laptop: Option<usize>,
    /// Hardware address of the router at home, as a repeated byte.
    router: u8,
    violation: Option<Violation>,
}

impl Home {
    fn new(seed: u64, class: PartitionClass) -> Self {
        let mut rng = SimRng::new(seed, 77);
        let mut world = World::cluster(setup(seed, [2, 3, 5][rng.index(3)]));
        if std::env::var_os("COVEY_TRACE").is_none() {
            // Nothing reads the hash, which would take a fifth of the time.
            world.trace = Trace::none();
        }
        let has_router = !rng.chance(150);
        if !has_router {
            world.set_gateway(Gateway::Member(0));
        }
        world.found_group();
        let laptop = rng.chance(500).then(|| world.machines().len() - 1);
        for machine in 0..world.machines().len() {
            world.send_input(machine, network(0));
        }
        if let Some(laptop) = laptop {
            drop(world.ask(laptop, Command::SetPortable { portable: Some(true) }));
        }
        world.rest();
        world.run_for(Duration::from_secs(10));
        let agents = ["notes", "database"].map(name);
        let web = name("web");
        world.writing_at_start.insert(agents[1].clone());
        for agent in &agents {
            start_agent(&mut world, 0, spec(agent, class));
        }
        start_agent(&mut world, 0, workload::spec(web.clone()));
        assert!(
            all_run(&mut world, &agents, Duration::from_secs(20)),
            "seed {seed}: the agents run"
        );
        let lost = BTreeSet::new();
        let discarded = BTreeSet::new();
        let uncopied = [None; 2];
        Self {
            world,
            rng,
            agents,
            web,
            lost,
            discarded,
            uncopied,
            is_busy: true,
            has_router,
            laptop,
            router: 0,
            violation: None,
        }
    }

    /// Injects a fault, ends the fault, and checks the data of the agents.
    fn run_day(&mut self, (title, fault): Fault) -> Result<(), Violation> {
        self.lost.clear();
        self.is_busy = true;
        self.run_seconds(8);
        self.is_busy = self.rng.chance(700);
        fault(self);
        self.world.start_router();
        self.world.full_disks.clear();
        self.machines().for_each(|machine| self.world.plug(machine));
        self.world.heal();
        self.machines()
            .for_each(|machine| self.world.send_input(machine, network(self.router)));
        let result = self.recover().and_then(|()| self.check_data());
        let result = self.violation.take().map_or(result, Err);
        result
            .map_err(|violation| Violation::new("a year at home", format!("{title}: {violation}")))
    }

    /// Waits until every agent has had exactly one instance for twelve seconds without a restart,
    /// and no data is at risk.
    fn recover(&mut self) -> Result<(), Violation> {
        let mut stable_seconds = 0;
        let mut starts = 0;
        for _ in 0..300 {
            self.run_seconds(1);
            let runs_once = |agent| crate::harness::runs_everywhere(&self.world, agent);
            let all_run = self.agents.iter().chain([&self.web]).all(runs_once);
            stable_seconds = if all_run && starts == self.world.starts.len() {
                stable_seconds + 1
            } else {
                0
            };
            starts = self.world.starts.len();
            if stable_seconds >= 12 && self.agents.iter().all(|agent| self.is_safe(agent)) {
                return Ok(());
            }
        }
        let describe = |agent| {
            let waiting = self.world.agent(0, agent).map(|view| view.waiting);
            let status = self
                .node(0)
                .data_status(agent)
                .map(|data| (data.risk, data.wait.is_some()));
            format!("{agent} on {:?}: {waiting:?} {status:?}", self.world.instances(agent))
        };
        let states: Vec<String> = self.agents.iter().chain([&self.web]).map(describe).collect();
        Err(Violation::new("every agent runs once, with a second copy", states.join("; ")))
    }

    /// Returns `true` if the agent's folder has a current snapshot, and that snapshot has a second
    /// copy.
    fn is_safe(&self, agent: &Name) -> bool {
        self.node(0)
            .data_status(agent)
            .is_some_and(|status| status.risk.is_none())
    }

    /// Checks each acknowledged write that the agent's folder lacks: a conflict must list the
    /// write, and its machine must have been lost. Then discards the conflicts, as a person would.
    fn check_data(&mut self) -> Result<(), Violation> {
        for agent in self.agents.clone() {
            let folder = self.world.folder(self.primary_of(&agent), &agent);
            let conflicts = self.node(0).data_status(&agent).unwrap_or_default().conflicts;
            let conflict_writes: Vec<Vec<usize>> = conflicts
                .iter()
                .map(|conflict| self.world.writes_in(&conflict.snapshot))
                .collect();
            let folder_writes: BTreeSet<usize> = folder.iter().copied().collect();
            for (index, write) in self.world.writes().iter().enumerate() {
                let is_known = folder_writes.contains(&index) || self.discarded.contains(&index);
                if write.name != agent || !write.is_acknowledged || is_known {
                    continue;
                }
                let Some(writes) = conflict_writes.iter().find(|writes| writes.contains(&index))
                else {
                    return Err(Violation::new("a missing write is listed", format!("{write:?}")));
                };
                if !self.lost.contains(&write.machine) {
                    let rule = "a write leaves only with its computer";
                    return Err(Violation::new(rule, format!("{write:?}")));
                }
                if folder.first().is_none_or(|last| writes.contains(last)) {
                    return Err(Violation::new("changes prevail", format!("{write:?}")));
                }
            }
            self.discarded.extend(
                conflict_writes
                    .concat()
                    .into_iter()
                    .filter(|index| !folder_writes.contains(index)),
            );
            for conflict in conflicts {
                let name = agent.clone();
                let id = conflict.snapshot.id();
                drop(self.world.ask(0, Command::DiscardSnapshot { name, id }));
            }
        }
        Ok(())
    }

    /// Runs the world for `seconds`. Each second, a client on a random machine calls each agent, if
    /// `is_busy`.
    fn run_seconds(&mut self, seconds: u64) {
        for _ in 0..seconds {
            self.world.run_for(Duration::from_secs(1));
            for (number, agent) in self.agents.clone().iter().enumerate() {
                let from = self.random_machine();
                if self.is_busy && self.is_awake(from) {
                    let _count = self.world.call(from, agent);
                }
                self.check_report(number, agent);
            }
        }
    }

    /// Checks that the node of a running agent reports a risk if a write stays on its disk alone
    /// for longer than `REPORT_TIME`.
    fn check_report(&mut self, number: usize, agent: &Name) {
        let world = &self.world;
        let now = self.world.now();
        let copies = world.instances(agent);
        let runs_on =
            |machine| self.is_awake(machine) && copies.iter().any(|copy| copy.0 == machine);
        // A snapshot whose last write is this one or a later one contains the write, unless a
        // conflict separates the two.
        let is_copied = |machine, write: usize| {
            self.machines().filter(|other| *other != machine).any(|other| {
                let catalog = world.catalog(other, agent);
                catalog.tips().any(|tip| tip.files.count > write as u64)
            })
        };
        let is_at_risk = |(machine, write, _): &(usize, usize, Duration)| {
            runs_on(*machine) && !is_copied(*machine, *write)
        };
        let latest_write = || {
            let (index, write) = world
                .writes()
                .iter()
                .enumerate()
                .rfind(|(_, write)| write.name == *agent)?;
            Some((write.machine, index, now)).filter(is_at_risk)
        };
        let uncopied = self.uncopied[number].filter(is_at_risk).or_else(latest_write);
        if let Some((machine, write, _)) =
            uncopied.filter(|(_, _, since)| now - *since > REPORT_TIME)
            && self
                .node(machine)
                .data_status(agent)
                .is_none_or(|status| status.risk.is_none())
        {
            let text = format!("write {write} of {agent} on machine {machine}");
            self.violation
                .get_or_insert(Violation::new("a risk is reported", text));
        }
        self.uncopied[number] = uncopied;
    }

    fn router_restarts(&mut self) {
        self.world.stop_router(&[]);
        if self.rng.chance(200) {
            self.world.replace_router();
            self.router += 1;
        }
        let is_long = self.run_between(20, 180) >= TAKEOVER_WAIT_SECS;
        if is_long && !self.has_router && self.machines().len() == 2 {
            // The two machines keep their links but do not reach each other, so each may take over.
            self.lost.extend(self.machines());
        }
    }

    fn wifi_gap(&mut self) {
        let machine = self.pick_victim();
        self.world.unplug(machine);
        self.run_between(3, 15);
    }

    fn laptop_travels(&mut self) {
        let machine = self.pick_victim();
        self.world.unplug(machine);
        if self.laptop == Some(machine) {
            self.world.send_input(machine, network(CAFE));
        }
        self.run_while_absent(machine, 40, 120);
    }

    /// Puts a machine to sleep. The machine wakes up before its Wi-Fi is connected again.
    fn laptop_sleeps(&mut self) {
        let machine = self.pick_victim();
        if self.laptop == Some(machine) {
            let before = HandOverReason::Sleep;
            drop(
                self.world
                    .ask(machine, Command::HandOver { before, limit: SLEEP_DELAY }),
            );
        }
        self.world.sleep(machine, self.rng.chance(500));
        self.run_while_absent(machine, 10, 90);
        self.world.unplug(machine);
        self.world.wake_up(machine, self.rng.chance(500));
        self.run_while_absent(machine, 0, 40);
        // The sleep and the time without Wi-Fi may together exceed the takeover wait.
        self.lost.insert(machine);
    }

    fn computer_dies(&mut self) {
        let machine = self.pick_victim();
        self.world.power_off(machine);
        self.run_while_absent(machine, 40, 90);
    }

    /// Shuts all computers down gracefully, one after the other, and starts them again.
    fn evening(&mut self) {
        for machine in self.shuffled_machines() {
            let ticket = self.world.command(machine, Command::Leave);
            for _ in 0..60 {
                self.run_seconds(1);
                if self.world.reply(ticket).is_some() {
                    break;
                }
            }
            self.world.kill(machine);
            self.run_between(1, 8);
            self.world.power_off(machine);
        }
        self.morning(None);
    }

    fn power_cut(&mut self) {
        self.machines().for_each(|machine| self.world.power_off(machine));
        self.morning(None);
    }

    /// Starts all computers a week later: `first` if given, then the others in random order.
    fn morning(&mut self, first: Option<usize>) {
        self.machines()
            .for_each(|machine| self.world.jump_clock(machine, 7 * 86_400_000));
        for machine in first.into_iter().chain(self.shuffled_machines()) {
            self.world.boot(machine);
            self.run_between(0, 80);
        }
    }

    /// Restarts an agent once on a machine whose clock is two hours ahead, then corrects the clock.
    fn wrong_clock(&mut self) {
        let machine = self.random_machine();
        let agent = self.agents[0].clone();
        self.move_to(&agent, machine);
        self.run_seconds(5);
        self.world.jump_clock(machine, 7_200_000);
        self.run_seconds(25);
        self.world.crash_agent(machine, &agent);
        self.run_seconds(10);
        self.world.jump_clock(machine, -7_200_000);
        self.run_seconds(70);
        self.agent_moves();
    }

    fn full_disk(&mut self) {
        let machine = self.pick_victim();
        self.world.full_disks.insert(machine);
        self.run_between(5, 80);
        self.agent_moves();
    }

    fn split(&mut self) {
        let machine = self.pick_victim();
        self.world.isolate(&[machine]);
        self.run_while_absent(machine, 40, 120);
        if self.machines().len() == 2 {
            // Each machine is half of the cluster and cut off from the other, so each may take
            // over.
            self.lost.extend(self.machines());
        }
    }

    fn agent_moves(&mut self) {
        let agent = self.agents[self.rng.index(2)].clone();
        let machine = self.random_machine();
        self.move_to(&agent, machine);
        self.run_seconds(10);
        drop(self.world.ask(0, Command::MoveAgent { name: agent, to: None }));
    }

    /// Drains a computer, lets it leave the cluster, and pairs it again. Like the command line, the
    /// test does not let a computer leave that holds the only copy of some data.
    fn leaves_and_joins(&mut self) {
        let machine = 1 + self.rng.index(self.machines().len() - 1);
        let node = self.world.id(machine);
        drop(
            self.world
                .ask(0, Command::Drain { node, deadline: Duration::from_mins(1) }),
        );
        self.run_seconds(20);
        if self.node(machine).data_only_on(node).is_empty() {
            self.world.command(machine, Command::LeaveCluster);
            self.run_seconds(20);
            self.world.pair_all();
        }
        drop(self.world.ask(0, Command::Cordon { node, on: false }));
    }

    /// Wakes the standbys shortly before the primary dies. No standby may take over from the stale
    /// snapshot that it had before its sleep.
    fn standby_wakes_late(&mut self) {
        let primary = self.primary();
        let wait_ms = self.rng.below(4_000);
        let standbys: Vec<usize> = self.machines().filter(|machine| *machine != primary).collect();
        standbys.iter().for_each(|machine| self.world.sleep(*machine, false));
        self.is_busy = true;
        self.run_seconds(100);
        let asleep_until = self.world.now();
        standbys.iter().for_each(|machine| self.world.wake_up(*machine, true));
        self.world.run_for(Duration::from_millis(wait_ms));
        self.world.power_off(primary);
        self.run_seconds(90);
        self.lost.extend(self.machines());
        let agent = &self.agents[0];
        let is_late = |write: &usize| {
            let write = &self.world.writes()[*write];
            write.machine == primary && write.at + REPORT_TIME > asleep_until
        };
        let has_written = (0..self.world.writes().len())
            .any(|index| is_late(&index) && self.world.writes()[index].name == *agent);
        for (machine, _) in self.world.instances(agent) {
            if has_written && !self.world.folder(machine, agent).iter().any(is_late) {
                let text = format!("{agent} runs on machine {machine}");
                self.violation = Some(Violation::new("a takeover has a current snapshot", text));
            }
        }
    }

    /// Replaces a dead primary, accepting the loss of data if necessary, and later starts the
    /// former primary first. The writes of the successor must survive.
    fn replaced_starts_first(&mut self) {
        let former_primary = self.primary();
        self.world.power_off(former_primary);
        self.run_while_absent(former_primary, 45, 60);
        let survivor = (former_primary + 1) % self.machines().len();
        for name in self.agents.clone() {
            drop(self.world.ask(survivor, Command::AcceptDataLoss { name }));
        }
        self.is_busy = true;
        self.run_seconds(30);
        self.machines().for_each(|machine| self.world.power_off(machine));
        self.morning(Some(former_primary));
    }

    fn move_to(&mut self, agent: &Name, machine: usize) {
        let to = Some(self.world.id(machine));
        drop(self.world.ask(0, Command::MoveAgent { name: agent.clone(), to }));
    }

    /// Runs the world for a random number of seconds, and returns that number.
    fn run_between(&mut self, min_secs: u64, max_secs: u64) -> u64 {
        let seconds = min_secs + self.rng.below(max_secs - min_secs + 1);
        self.run_seconds(seconds);
        seconds
    }

    /// Runs the world for a random number of seconds while `machine` is absent, and marks the
    /// machine as lost if the absence was long enough for a takeover.
    fn run_while_absent(&mut self, machine: usize, min_secs: u64, max_secs: u64) {
        if self.run_between(min_secs, max_secs) >= TAKEOVER_WAIT_SECS {
            self.lost.insert(machine);
        }
    }

    /// Picks the machine that a fault hits: mostly the primary of the first agent, otherwise a
    /// random one.
    fn pick_victim(&mut self) -> usize {
        if self.rng.chance(600) {
            self.primary()
        } else {
            self.random_machine()
        }
    }

    fn primary(&self) -> usize {
        self.primary_of(&self.agents[0])
    }

    fn primary_of(&self, agent: &Name) -> usize {
        self.world.instances(agent).first().map_or(0, |(machine, _)| *machine)
    }

    fn random_machine(&mut self) -> usize {
        self.rng.index(self.machines().len())
    }

    fn shuffled_machines(&mut self) -> Vec<usize> {
        let mut remaining: Vec<usize> = self.machines().collect();
        self.machines()
            .map(|_| remaining.swap_remove(self.rng.index(remaining.len())))
            .collect()
    }

    fn machines(&self) -> std::ops::Range<usize> {
        0..self.world.machines().len()
    }

    fn is_awake(&self, machine: usize) -> bool {
        self.world
            .machine(machine)
            .process
            .as_ref()
            .is_some_and(|process| !process.frozen())
    }

    fn node(&self, machine: usize) -> &Node {
        self.world.node(machine).unwrap()
    }
}

/// Returns the input that reports a network whose router has the byte `router`, repeated, as its
/// hardware address.
fn network(router: u8) -> Input {
    Input::Networks(vec![NetworkId::new([192, 168, 1, 0].into(), 24, Some([router; 6]))])
}
