//! Names under a lease: the node logic against a model of the Raft group.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_core::{Command, CommandError, CommandOutcome, registry::NameCommand};
use covey_sim::{
    World,
    invariant::{self, Violation, one_holder},
    planted::Planted,
    rng::SimRng,
};
use covey_types::{Name, name_claim::NameBackend};

use crate::harness::{each_seed, first_failure, name, register, settle_to, setup};

/// Maximum time until the names of a dead node are free: its lease, and some retries.
const FREE: Duration = Duration::from_secs(15);
/// Polling interval. Far below the second by which a node's lease ends before the group's.
const LOOK: Duration = Duration::from_millis(20);

/// Under any partitions, freezes, suspensions, kills and clock jumps.
#[test]
fn name_never_has_two_holders_for_every_seed() {
    each_seed("name_leases::name_never_has_two_holders", 0..1_000, |seed| {
        let mut scenario = Scenario::new(seed, 5);
        scenario.run_faults(seed)?;
        scenario.recover_and_check()
    });
}

#[test]
fn majority_is_granted_the_name_after_the_minority_released_it() {
    each_seed("name_leases::majority_is_granted_the", 0..1_000, |seed| {
        let mut scenario = Scenario::new(seed, 3);
        let one = scenario.names[0].clone();
        let first = scenario.granted(0, &one);

        let cut = scenario.world.isolate(&[0]);
        let end = scenario.world.now() + FREE;
        let mut second = None;
        while scenario.world.now() < end && second.is_none() {
            scenario.world.command(1, register(&one));
            scenario.watch(Duration::from_millis(200))?;
            second = scenario.world.believed_token(1, &one);
        }
        scenario.world.restore_link(cut);

        assert!(second > first, "seed {seed}: {first:?}, then {second:?}");
        scenario.recover_and_check()
    });
}

/// The machine was frozen past the end of its lease, and another node holds the name.
#[test]
fn frozen_node_has_lost_the_name_when_it_resumes() {
    each_seed("name_leases::frozen_node_has_lost", 0..1_000, |seed| {
        let mut scenario = Scenario::new(seed, 3);
        let one = scenario.names[0].clone();
        let first = scenario.granted(0, &one);

        scenario.world.freeze(0);
        scenario.watch(FREE)?;
        let second = scenario.granted(1, &one);
        scenario.world.thaw(0);
        scenario.watch(Duration::from_secs(5))?;

        assert!(second > first, "seed {seed}: {first:?}, then {second:?}");
        assert_eq!(scenario.world.believed_token(0, &one), None, "seed {seed}");
        scenario.recover_and_check()
    });
}

/// The names of a killed node are free as soon as it has restarted.
#[test]
fn later_incarnation_of_a_node_holds_no_names_and_blocks_none() {
    each_seed("name_leases::later_incarnation_of_a", 0..1_000, |seed| {
        let mut scenario = Scenario::new(seed, 3);
        let one = scenario.names[0].clone();
        scenario.granted(2, &one);

        scenario.world.kill(2);
        scenario.world.boot(2);
        let free = scenario
            .world
            .run_until(Duration::from_secs(3), |world| world.name_leases().get(&one).is_none());

        assert!(free, "seed {seed}: {:?}", scenario.world.name_leases().get(&one));
        scenario.recover_and_check()
    });
}

#[test]
fn minority_is_refused_at_once() {
    each_seed("name_leases::minority_is_refused", 0..200, |seed| {
        let mut scenario = Scenario::new(seed, 3);
        let one = scenario.names[0].clone();
        let other = scenario.names[1].clone();
        scenario.granted(0, &one);
        let cut = scenario.world.isolate(&[0]);
        scenario.watch(Duration::from_secs(10))?;

        let begun = scenario.world.now();
        let refused = scenario.world.ask(0, register(&other));
        let took = scenario.world.now() - begun;
        let gone = scenario.world.believed_token(0, &one);
        scenario.world.restore_link(cut);

        let why = CommandError::NoQuorum { have: 1, need: 2 };
        assert_eq!(refused, Some(Ok(CommandOutcome::Names(vec![Err(why)]))), "seed {seed}");
        assert!(took < Duration::from_millis(50), "seed {seed}: {took:?}");
        assert_eq!(gone, None, "seed {seed}");
        scenario.recover_and_check()
    });
}

/// Replicated names are submitted to the Raft group: of two holders in a partition, one loses.
#[test]
fn names_switch_to_consensus_and_back() {
    each_seed("name_leases::names_switch_to_consensus", 0..300, |seed| {
        let mut scenario = Scenario::new(seed, 3);
        scenario.keep(NameBackend::Replicated);
        let names = scenario.names.clone();
        for (machine, name) in names.iter().enumerate().take(3) {
            let done = scenario.world.ask(machine, register(name));
            assert_eq!(done, Some(Ok(CommandOutcome::Names(vec![Ok(())]))), "seed {seed}");
        }

        scenario.keep(NameBackend::Consensus);
        scenario.watch(Duration::from_secs(5))?;
        let held: Vec<bool> = (0..3)
            .map(|machine| scenario.world.believed_token(machine, &names[machine]).is_some())
            .collect();
        scenario.recover_and_check()?;
        scenario.keep(NameBackend::Replicated);
        scenario.watch(Duration::from_secs(5))?;

        assert_eq!(held, [true; 3], "seed {seed}");
        let left = scenario.world.name_leases().iter().count();
        assert_eq!(left, 0, "seed {seed}: the group keeps none");
        for (machine, name) in names.iter().enumerate().take(3) {
            let owner = scenario.world.node(0).and_then(|node| node.registry().owner(name));
            let (node, token) = owner.map(|owner| (owner.node, owner.token)).unzip();
            assert_eq!(
                (node, token),
                (Some(scenario.world.id(machine)), Some(None)),
                "seed {seed}"
            );
        }
        Ok(())
    });
}

#[test]
fn holder_that_ignores_its_lease_is_found() {
    let found = first_failure(0..20, |seed| {
        let mut scenario = Scenario::new(seed, 5);
        scenario.world.plant(Planted::EndlessLease);
        scenario.run_faults(seed)
    });

    assert!(found.is_some_and(|(_, why)| why.starts_with("one holder")));
}

/// A cluster with a Raft group that manages the default namespace.
struct Scenario {
    world: World,
    names: Vec<Name>,
    /// Last observed holder of each name, with incarnation and token.
    last: BTreeMap<Name, (usize, u64, u64)>,
}

impl Scenario {
    fn new(seed: u64, machines: usize) -> Self {
        let mut world = World::cluster(setup(seed, machines));
        world.found_group();
        world.run_for(Duration::from_secs(1));
        let names = ["a", "b", "c"].map(name).to_vec();
        let mut scenario = Self { world, names, last: BTreeMap::new() };
        scenario.keep(NameBackend::Consensus);
        scenario
    }

    fn keep(&mut self, backend: NameBackend) {
        let namespace = "default".to_owned();
        let set = Command::Name(NameCommand::SetBackend { namespace, backend });
        assert_eq!(self.world.ask(0, set), Some(Ok(CommandOutcome::Done)));
        let all = self.world.run_until(Duration::from_secs(5), |world| {
            world.live().all(|(_, it)| it.node.registry().backend("default") == backend)
        });
        assert!(all, "every node hears what keeps the names");
    }

    /// Registers a name on a machine, with retries, and returns the token.
    fn granted(&mut self, machine: usize, name: &Name) -> Option<u64> {
        let mut token = None;
        let end = self.world.now() + FREE;
        while token.is_none() && self.world.now() < end {
            drop(self.world.ask(machine, register(name)));
            token = self.world.believed_token(machine, name);
        }
        assert!(token.is_some(), "n{machine} is granted {name}");
        token
    }

    /// Injects faults while all nodes register the same names.
    fn run_faults(&mut self, seed: u64) -> Result<(), Violation> {
        let mut rng = SimRng::new(seed, 12);
        for _ in 0..3 {
            let side: Vec<_> = (0..5).filter(|_| rng.chance(400)).collect();
            let cut = self.world.isolate(&side);
            let [frozen, killed, asleep, jumps] = [(); 4].map(|()| rng.index(5));
            if rng.chance(500) {
                self.world.freeze(frozen);
            }
            if rng.chance(300) {
                self.world.kill(killed);
            }
            let sleeps = rng.chance(300);
            let clock_paused = rng.chance(500);
            if sleeps {
                self.world.sleep(asleep, rng.chance(500));
            }
            if rng.chance(500) {
                let ms = i64::try_from(rng.below(60_000)).unwrap_or(0) - 30_000;
                self.world.jump_clock(jumps, ms);
            }
            let span = Duration::from_micros(rng.log_micros(500_000, 30_000_000));
            self.want_all(&mut rng, span)?;
            self.world.thaw(frozen);
            if sleeps {
                self.world.wake_up(asleep, clock_paused);
            }
            self.world.restore_link(cut);
            self.world.boot(killed);
            let span = Duration::from_millis(rng.below(6_000));
            self.want_all(&mut rng, span)?;
        }
        Ok(())
    }

    /// Registers and releases random names.
    fn want_all(&mut self, rng: &mut SimRng, span: Duration) -> Result<(), Violation> {
        let end = self.world.now() + span;
        while self.world.now() < end {
            let machine = rng.index(5);
            let some = self.names[rng.index(3)].clone();
            let command = match rng.below(4) {
                0 => Command::Deregister { names: vec![some] },
                1 => Command::Register {
                    names: self.names.iter().map(|name| (name.clone(), BTreeMap::new())).collect(),
                },
                _ => register(&some),
            };
            self.world.command(machine, command);
            self.watch(Duration::from_micros(rng.log_micros(20_000, 1_000_000)))?;
        }
        Ok(())
    }

    /// Runs for `span` and checks that no name has two holders, and that tokens grow.
    fn watch(&mut self, span: Duration) -> Result<(), Violation> {
        let end = self.world.now() + span;
        while self.world.now() < end {
            self.world.run_for(LOOK);
            for (name, (machine, token)) in one_holder::check_now(&self.world, &self.names)? {
                let boot_count = self.world.machine(machine).disk.incarnation.0;
                let now = (machine, boot_count, token);
                let last = self.last.insert(name.clone(), now);
                let grows = last.is_none_or(|last| last == now || last.2 < token);
                if !grows {
                    let found = format!("{name} is held as {now:?} after {last:?}");
                    return Err(Violation::new("tokens grow", found));
                }
            }
        }
        Ok(())
    }

    /// Ends all faults, and checks that all nodes agree and that a free name is granted again.
    fn recover_and_check(&mut self) -> Result<(), Violation> {
        self.world.heal();
        settle_to(&mut self.world, Duration::from_secs(40), |world| {
            invariant::membership::check(world)?;
            invariant::converged::check(world)?;
            invariant::watched::check(world)?;
            one_holder::check(world)
        })?;
        let held: BTreeSet<Name> =
            self.world.name_leases().iter().map(|(name, _)| name.clone()).collect();
        for one in self.names.clone().into_iter().filter(|name| !held.contains(name)) {
            let done = self.world.ask(1, register(&one));
            if done != Some(Ok(CommandOutcome::Names(vec![Ok(())]))) {
                return Err(Violation::new("a free name is granted", format!("{one}: {done:?}")));
            }
        }
        Ok(())
    }
}
