//! A year at home: the faults of ordinary days, one after the other, without the quiet time between them.
//!
//! Programs sync what they acknowledge; a power cut loses the records of a node that were not synced.

use std::{collections::BTreeSet, time::Duration};

use covey_core::{Command, Input, Node, migration::HandOverReason};
use covey_sim::{World, invariant::Violation, rng::SimRng, trace::Trace, workload, world::Gateway};
use covey_types::{Name, agent::PartitionClass, network::NetworkId};

use crate::{
    data::spec,
    harness::{all_run, each_seed, first_failure, is_sampled, name, setup, want},
};

/// Faults in a year: one a week.
const DAYS: usize = 52;
/// Faults of a sampled run.
const SAMPLED_DAYS: usize = 6;
/// Silence from which a takeover is due: its wait, less the heartbeat before the fault.
const TAKEOVER_WAIT: u64 = 29;
/// Time within which a risk is reported: a minute, and the intervals of snapshots and of this test.
const REPORT_TIME: Duration = Duration::from_secs(65);

/// Delay of a sleep that logind grants, less a reserve.
const SLEEP_DELAY: Duration = Duration::from_millis(4_500);
/// Hardware address of the router in a café, as a repeated byte.
const CAFE: u8 = u8::MAX;

/// Four tests share the thousand seeds, so that each ends within the time limit of a test.
#[test]
fn ordinary_days_lose_nothing_for_every_seed() {
    each_seed("year::ordinary_days", 0..250, year);
}

#[test]
fn second_quarter_of_the_seeds_loses_nothing() {
    each_seed("year::second_quarter", 250..500, year);
}

#[test]
fn third_quarter_of_the_seeds_loses_nothing() {
    each_seed("year::third_quarter", 500..750, year);
}

#[test]
fn last_quarter_of_the_seeds_loses_nothing() {
    each_seed("year::last_quarter", 750..1_000, year);
}

#[test]
fn histories_of_a_replaced_holder_lose_nothing_for_every_seed() {
    each_seed("year::histories", 0..100, |seed| {
        let mut home = Home::new(seed, PartitionClass::default());
        home.day(("standby wakes before the holder dies", Home::standby_wakes_late))?;
        home.day(("replaced computer starts first", Home::replaced_starts_first))
    });
}

/// The class `any_partition` takes over whenever a member is missed.
#[test]
fn takeover_without_evidence_is_found() {
    let failure = first_failure(0..8, |seed| {
        Home::new(seed, PartitionClass::AnyPartition).day(("router", Home::router_restarts))
    });

    assert!(failure.is_some_and(|(_, text)| text.contains("leaves only with its computer")));
}

fn year(seed: u64) -> Result<(), Violation> {
    let days = if is_sampled() { SAMPLED_DAYS } else { DAYS };
    let mut home = Home::new(seed, PartitionClass::default());
    (0..days).try_for_each(|_| {
        let fault = FAULTS[home.rng.index(FAULTS.len())];
        home.day(fault)
    })
}

type Fault = (&'static str, fn(&mut Home));

const FAULTS: &[Fault] = &[
    ("router restarts", Home::router_restarts),
    ("gap of the Wi-Fi", Home::wifi_gap),
    ("laptop travels", Home::travels),
    ("laptop sleeps", Home::sleeps),
    ("computer dies", Home::dies),
    ("evening", Home::evening),
    ("power cut", Home::power_cut),
    ("wrong clock", Home::wrong_clock),
    ("full disk", Home::full_disk),
    ("members lose each other", Home::split),
    ("move", Home::moves),
    ("computer leaves and joins", Home::leaves_and_joins),
    ("standby wakes before the holder dies", Home::standby_wakes_late),
    ("replaced computer starts first", Home::replaced_starts_first),
];

struct Home {
    world: World,
    rng: SimRng,
    /// Agents with data; the second writes when it starts, as a database does.
    agents: [Name; 2],
    web: Name,
    /// Machines that were lost or cut off today, for longer than the takeover wait.
    lost: BTreeSet<usize>,
    /// Writes that a person has given up.
    discarded: BTreeSet<usize>,
    /// Per agent: a machine with a write that is on no other disk, the write, and the start of that.
    uncopied: [Option<(usize, usize, Duration)>; 2],
    /// `false` while nobody uses the agents.
    is_busy: bool,
    /// `false` if the gateway is a member, so that the own link is the witness.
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
            want(&mut world, 0, spec(agent, class));
        }
        want(&mut world, 0, workload::spec(web.clone()));
        assert!(all_run(&mut world, &agents, Duration::from_secs(20)), "seed {seed}: they run");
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

    /// Lives through a fault, ends it, and checks the data.
    fn day(&mut self, (title, fault): Fault) -> Result<(), Violation> {
        self.lost.clear();
        self.is_busy = true;
        self.pass(8);
        self.is_busy = self.rng.chance(700);
        fault(self);
        self.world.start_router();
        self.world.full.clear();
        self.machines().for_each(|machine| self.world.plug(machine));
        self.world.heal();
        self.machines().for_each(|machine| self.world.send_input(machine, network(self.router)));
        let checked = self.recover().and_then(|()| self.check_data());
        let checked = self.violation.take().map_or(checked, Err);
        checked
            .map_err(|violation| Violation::new("a year at home", format!("{title}: {violation}")))
    }

    /// Waits until every agent has run once, undisturbed, for some seconds.
    fn recover(&mut self) -> Result<(), Violation> {
        let mut calm = 0;
        let mut starts = 0;
        for _ in 0..300 {
            self.pass(1);
            let runs_once = |agent| crate::harness::runs_everywhere(&self.world, agent);
            let all_run = self.agents.iter().chain([&self.web]).all(runs_once);
            calm = if all_run && starts == self.world.starts.len() { calm + 1 } else { 0 };
            starts = self.world.starts.len();
            if calm >= 12 && self.agents.iter().all(|agent| self.is_safe(agent)) {
                return Ok(());
            }
        }
        let state = |agent| {
            let waiting = self.world.agent(0, agent).map(|it| it.waiting);
            let status = self.node(0).data_status(agent).map(|it| (it.risk, it.wait.is_some()));
            format!("{agent} on {:?}: {waiting:?} {status:?}", self.world.copies(agent))
        };
        let states: Vec<String> = self.agents.iter().chain([&self.web]).map(state).collect();
        Err(Violation::new("every agent runs once, with a second copy", states.join("; ")))
    }

    /// Returns `true` if no folder lacks its snapshot, and no snapshot its second copy.
    fn is_safe(&self, agent: &Name) -> bool {
        self.node(0).data_status(agent).is_some_and(|status| status.risk.is_none())
    }

    /// Checks that each missing write may be missing, and is listed; a person then discards it.
    fn check_data(&mut self) -> Result<(), Violation> {
        for agent in self.agents.clone() {
            let kept = self.world.folder(self.holder_of(&agent), &agent);
            let conflicts = self.node(0).data_status(&agent).unwrap_or_default().conflicts;
            let sides: Vec<Vec<usize>> =
                conflicts.iter().map(|it| self.world.writes_in(&it.snapshot)).collect();
            let present: BTreeSet<usize> = kept.iter().copied().collect();
            for (index, write) in self.world.writes().iter().enumerate() {
                let is_known = present.contains(&index) || self.discarded.contains(&index);
                if write.name != agent || !write.is_acknowledged || is_known {
                    continue;
                }
                let Some(side) = sides.iter().find(|side| side.contains(&index)) else {
                    return Err(Violation::new("a missing write is listed", format!("{write:?}")));
                };
                if !self.lost.contains(&write.machine) {
                    let rule = "a write leaves only with its computer";
                    return Err(Violation::new(rule, format!("{write:?}")));
                }
                if kept.first().is_none_or(|last| side.contains(last)) {
                    return Err(Violation::new("changes prevail", format!("{write:?}")));
                }
            }
            self.discarded.extend(sides.concat().into_iter().filter(|it| !present.contains(it)));
            for conflict in conflicts {
                let name = agent.clone();
                let id = conflict.snapshot.id();
                drop(self.world.ask(0, Command::DiscardSnapshot { name, id }));
            }
        }
        Ok(())
    }

    /// Lets seconds pass, in which clients on any machine write.
    fn pass(&mut self, seconds: u64) {
        for _ in 0..seconds {
            self.world.run_for(Duration::from_secs(1));
            for (number, agent) in self.agents.clone().iter().enumerate() {
                let from = self.any();
                if self.is_busy && self.is_awake(from) {
                    let _count = self.world.call(from, agent);
                }
                self.check_report(number, agent);
            }
        }
    }

    /// Checks that the node of a running agent reports a write that stays on its disk alone.
    fn check_report(&mut self, number: usize, agent: &Name) {
        let world = &self.world;
        let now = self.world.now();
        let copies = world.copies(agent);
        let runs_on = |machine| self.is_awake(machine) && copies.iter().any(|it| it.0 == machine);
        // Later writes of an agent descend from earlier ones, unless a conflict separates them.
        let is_copied = |machine, write: usize| {
            self.machines().filter(|other| *other != machine).any(|other| {
                let catalog = world.catalog(other, agent);
                catalog.tips().any(|tip| tip.files.count > write as u64)
            })
        };
        let open = |(machine, write, _): &(usize, usize, Duration)| {
            runs_on(*machine) && !is_copied(*machine, *write)
        };
        let latest = || {
            let (index, write) =
                world.writes().iter().enumerate().rfind(|(_, it)| it.name == *agent)?;
            Some((write.machine, index, now)).filter(open)
        };
        let uncopied = self.uncopied[number].filter(open).or_else(latest);
        if let Some((machine, write, _)) = uncopied.filter(|it| now - it.2 > REPORT_TIME)
            && self.node(machine).data_status(agent).is_none_or(|status| status.risk.is_none())
        {
            let text = format!("write {write} of {agent} on machine {machine}");
            self.violation.get_or_insert(Violation::new("a risk is reported", text));
        }
        self.uncopied[number] = uncopied;
    }

    fn router_restarts(&mut self) {
        self.world.stop_router(&[]);
        if self.rng.chance(200) {
            self.world.replace_router();
            self.router += 1;
        }
        let is_long = self.pass_between(20, 180) >= TAKEOVER_WAIT;
        if is_long && !self.has_router && self.machines().len() == 2 {
            // Both keep their link and lose each other.
            self.lost.extend(self.machines());
        }
    }

    fn wifi_gap(&mut self) {
        let machine = self.victim();
        self.world.unplug(machine);
        self.pass_between(3, 15);
    }

    fn travels(&mut self) {
        let machine = self.victim();
        self.world.unplug(machine);
        if self.laptop == Some(machine) {
            self.world.send_input(machine, network(CAFE));
        }
        self.pass_without(machine, 40, 120);
    }

    /// The laptop wakes before its Wi-Fi.
    fn sleeps(&mut self) {
        let machine = self.victim();
        if self.laptop == Some(machine) {
            let before = HandOverReason::Sleep;
            drop(self.world.ask(machine, Command::HandOver { before, limit: SLEEP_DELAY }));
        }
        self.world.sleep(machine, self.rng.chance(500));
        self.pass_without(machine, 10, 90);
        self.world.unplug(machine);
        self.world.wake_up(machine, self.rng.chance(500));
        self.pass_without(machine, 0, 40);
        // The two absences count as one.
        self.lost.insert(machine);
    }

    fn dies(&mut self) {
        let machine = self.victim();
        self.world.power_off(machine);
        self.pass_without(machine, 40, 90);
    }

    fn evening(&mut self) {
        for machine in self.shuffled() {
            let ticket = self.world.command(machine, Command::Leave);
            for _ in 0..60 {
                self.pass(1);
                if self.world.reply(ticket).is_some() {
                    break;
                }
            }
            self.world.kill(machine);
            self.pass_between(1, 8);
            self.world.power_off(machine);
        }
        self.morning(None);
    }

    fn power_cut(&mut self) {
        self.machines().for_each(|machine| self.world.power_off(machine));
        self.morning(None);
    }

    /// Starts all computers, a week later, in any order.
    fn morning(&mut self, first: Option<usize>) {
        self.machines().for_each(|machine| self.world.jump_clock(machine, 7 * 86_400_000));
        for machine in first.into_iter().chain(self.shuffled()) {
            self.world.boot(machine);
            self.pass_between(0, 80);
        }
    }

    /// The agent starts once under a clock that is two hours ahead.
    fn wrong_clock(&mut self) {
        let machine = self.any();
        let agent = self.agents[0].clone();
        self.move_to(&agent, machine);
        self.pass(5);
        self.world.jump_clock(machine, 7_200_000);
        self.pass(25);
        self.world.crash_agent(machine, &agent);
        self.pass(10);
        self.world.jump_clock(machine, -7_200_000);
        self.pass(70);
        self.moves();
    }

    fn full_disk(&mut self) {
        let machine = self.victim();
        self.world.full.insert(machine);
        self.pass_between(5, 80);
        self.moves();
    }

    fn split(&mut self) {
        let machine = self.victim();
        self.world.isolate(&[machine]);
        self.pass_without(machine, 40, 120);
        if self.machines().len() == 2 {
            // Each is half of the members, and cut off from the other.
            self.lost.extend(self.machines());
        }
    }

    fn moves(&mut self) {
        let agent = self.agents[self.rng.index(2)].clone();
        let machine = self.any();
        self.move_to(&agent, machine);
        self.pass(10);
        drop(self.world.ask(0, Command::MoveAgent { name: agent, to: None }));
    }

    /// Its user first waits until no data is on this computer alone, as the command line does.
    fn leaves_and_joins(&mut self) {
        let machine = 1 + self.rng.index(self.machines().len() - 1);
        let node = self.world.id(machine);
        drop(self.world.ask(0, Command::Drain { node, deadline: Duration::from_mins(1) }));
        self.pass(20);
        if self.node(machine).data_only_on(node).is_empty() {
            self.world.command(machine, Command::LeaveCluster);
            self.pass(20);
            self.world.pair_all();
        }
        drop(self.world.ask(0, Command::Cordon { node, on: false }));
    }

    /// Nothing may start from the snapshot that the standby had before its sleep.
    fn standby_wakes_late(&mut self) {
        let holder = self.holder();
        let wait = self.rng.below(4_000);
        let others: Vec<usize> = self.machines().filter(|machine| *machine != holder).collect();
        others.iter().for_each(|machine| self.world.sleep(*machine, false));
        self.is_busy = true;
        self.pass(100);
        let asleep_until = self.world.now();
        others.iter().for_each(|machine| self.world.wake_up(*machine, true));
        self.world.run_for(Duration::from_millis(wait));
        self.world.power_off(holder);
        self.pass(90);
        self.lost.extend(self.machines());
        let agent = &self.agents[0];
        let is_late = |write: &usize| {
            let write = &self.world.writes()[*write];
            write.machine == holder && write.at + REPORT_TIME > asleep_until
        };
        let has_written = (0..self.world.writes().len())
            .any(|it| is_late(&it) && self.world.writes()[it].name == *agent);
        for (machine, _) in self.world.copies(agent) {
            if has_written && !self.world.folder(machine, agent).iter().any(is_late) {
                let text = format!("{agent} runs on machine {machine}");
                self.violation = Some(Violation::new("a takeover has a current snapshot", text));
            }
        }
    }

    /// The successor, to which a person agreed if need be, keeps the writes of its week.
    fn replaced_starts_first(&mut self) {
        let replaced = self.holder();
        self.world.power_off(replaced);
        self.pass_without(replaced, 45, 60);
        let other = (replaced + 1) % self.machines().len();
        for name in self.agents.clone() {
            drop(self.world.ask(other, Command::AcceptDataLoss { name }));
        }
        self.is_busy = true;
        self.pass(30);
        self.machines().for_each(|machine| self.world.power_off(machine));
        self.morning(Some(replaced));
    }

    fn move_to(&mut self, agent: &Name, machine: usize) {
        let to = Some(self.world.id(machine));
        drop(self.world.ask(0, Command::MoveAgent { name: agent.clone(), to }));
    }

    fn pass_between(&mut self, least: u64, most: u64) -> u64 {
        let seconds = least + self.rng.below(most - least + 1);
        self.pass(seconds);
        seconds
    }

    fn pass_without(&mut self, machine: usize, least: u64, most: u64) {
        if self.pass_between(least, most) >= TAKEOVER_WAIT {
            self.lost.insert(machine);
        }
    }

    /// Returns the machine of the first agent, or any.
    fn victim(&mut self) -> usize {
        if self.rng.chance(600) { self.holder() } else { self.any() }
    }

    fn holder(&self) -> usize {
        self.holder_of(&self.agents[0])
    }

    fn holder_of(&self, agent: &Name) -> usize {
        self.world.copies(agent).first().map_or(0, |(machine, _)| *machine)
    }

    fn any(&mut self) -> usize {
        self.rng.index(self.machines().len())
    }

    fn shuffled(&mut self) -> Vec<usize> {
        let mut left: Vec<usize> = self.machines().collect();
        self.machines().map(|_| left.swap_remove(self.rng.index(left.len()))).collect()
    }

    fn machines(&self) -> std::ops::Range<usize> {
        0..self.world.machines().len()
    }

    fn is_awake(&self, machine: usize) -> bool {
        self.world.machine(machine).process.as_ref().is_some_and(|process| !process.frozen())
    }

    fn node(&self, machine: usize) -> &Node {
        self.world.node(machine).unwrap()
    }
}

/// Returns the report of a network whose router has the given hardware address.
fn network(router: u8) -> Input {
    Input::Networks(vec![NetworkId::new([192, 168, 1, 0].into(), 24, Some([router; 6]))])
}
