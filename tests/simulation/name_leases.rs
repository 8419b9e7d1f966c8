//! Names under a lease: the node logic against a model of the Raft group.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_node_logic::{Command, CommandError, CommandOutcome, name_registry::NameCommand};
use covey_simulator::{
    World,
    invariant::{self, Violation, one_holder},
    planted::Planted,
    rng::SimRng,
};
use covey_types::{Name, name_claim::NameBackend};

use crate::harness::{each_seed, first_failure, name, register, settle_to, setup};

/// Maximum time until the names of a dead node are free: its lease, and some retries.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(15);
/// Polling interval. It is far shorter than the margin of one second by which a node's lease ends
/// before the group's.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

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
        let leased_name = scenario.names[0].clone();
        let first_token = scenario.acquire(0, &leased_name);

        let cut = scenario.world.isolate(&[0]);
        let end = scenario.world.now() + RELEASE_TIMEOUT;
        let mut second_token = None;
        while scenario.world.now() < end && second_token.is_none() {
            scenario.world.command(1, register(&leased_name));
            scenario.watch(Duration::from_millis(200))?;
            second_token = scenario.world.believed_token(1, &leased_name);
        }
        scenario.world.restore_link(cut);

        assert!(second_token > first_token, "seed {seed}: {first_token:?}, then {second_token:?}");
        scenario.recover_and_check()
    });
}

/// The machine was frozen past the end of its lease, and another node holds the name.
#[test]
fn frozen_node_has_lost_the_name_when_it_resumes() {
    each_seed("name_leases::frozen_node_has_lost", 0..1_000, |seed| {
        let mut scenario = Scenario::new(seed, 3);
        let leased_name = scenario.names[0].clone();
        let first_token = scenario.acquire(0, &leased_name);

        scenario.world.freeze(0);
        scenario.watch(RELEASE_TIMEOUT)?;
        let second_token = scenario.acquire(1, &leased_name);
        scenario.world.thaw(0);
        scenario.watch(Duration::from_secs(5))?;

        assert!(second_token > first_token, "seed {seed}: {first_token:?}, then {second_token:?}");
        assert_eq!(scenario.world.believed_token(0, &leased_name), None, "seed {seed}");
        scenario.recover_and_check()
    });
}

/// The names of a killed node are free as soon as it has restarted.
#[test]
fn later_incarnation_of_a_node_holds_no_names_and_blocks_none() {
    each_seed("name_leases::later_incarnation_of_a", 0..1_000, |seed| {
        let mut scenario = Scenario::new(seed, 3);
        let leased_name = scenario.names[0].clone();
        scenario.acquire(2, &leased_name);

        scenario.world.kill(2);
        scenario.world.boot(2);
        let is_free = scenario.world.run_until(Duration::from_secs(3), |world| {
            world.name_leases().get(&leased_name).is_none()
        });

        assert!(is_free, "seed {seed}: {:?}", scenario.world.name_leases().get(&leased_name));
        scenario.recover_and_check()
    });
}

#[test]
fn minority_is_refused_at_once() {
    each_seed("name_leases::minority_is_refused", 0..200, |seed| {
        let mut scenario = Scenario::new(seed, 3);
        let leased_name = scenario.names[0].clone();
        let other_name = scenario.names[1].clone();
        scenario.acquire(0, &leased_name);
        let cut = scenario.world.isolate(&[0]);
        scenario.watch(Duration::from_secs(10))?;

        let start = scenario.world.now();
        let reply = scenario.world.ask(0, register(&other_name));
        let elapsed = scenario.world.now() - start;
        let token = scenario.world.believed_token(0, &leased_name);
        scenario.world.restore_link(cut);

        let error = CommandError::NoQuorum { have: 1, need: 2 };
        assert_eq!(reply, Some(Ok(CommandOutcome::Names(vec![Err(error)]))), "seed {seed}");
        assert!(elapsed < Duration::from_millis(50), "seed {seed}: {elapsed:?}");
        assert_eq!(token, None, "seed {seed}");
        scenario.recover_and_check()
    });
}

/// A switch to `consensus` submits the replicated names to the Raft group, and a switch back
/// releases them there.
#[test]
fn names_switch_to_consensus_and_back() {
    each_seed("name_leases::names_switch_to_consensus", 0..300, |seed| {
        let mut scenario = Scenario::new(seed, 3);
        scenario.set_backend(NameBackend::Replicated);
        let names = scenario.names.clone();
        for (machine, name) in names.iter().enumerate().take(3) {
            let reply = scenario.world.ask(machine, register(name));
            assert_eq!(reply, Some(Ok(CommandOutcome::Names(vec![Ok(())]))), "seed {seed}");
        }

        scenario.set_backend(NameBackend::Consensus);
        scenario.watch(Duration::from_secs(5))?;
        let is_granted: Vec<bool> = (0..3)
            .map(|machine| scenario.world.believed_token(machine, &names[machine]).is_some())
            .collect();
        scenario.recover_and_check()?;
        scenario.set_backend(NameBackend::Replicated);
        scenario.watch(Duration::from_secs(5))?;

        assert_eq!(is_granted, [true; 3], "seed {seed}");
        let lease_count = scenario.world.name_leases().iter().count();
        assert_eq!(lease_count, 0, "seed {seed}: the Raft group keeps no lease");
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
    let failure = first_failure(0..20, |seed| {
        let mut scenario = Scenario::new(seed, 5);
        scenario.world.plant(Planted::EndlessLease);
        scenario.run_faults(seed)
    });

    assert!(failure.is_some_and(|(_, reason)| reason.starts_with("one holder")));
}

/// A cluster with a Raft group that manages the default namespace.
struct Scenario {
    world: World,
    names: Vec<Name>,
    /// Last observed holder of each name, as (machine, incarnation, token).
    last_holders: BTreeMap<Name, (usize, u64, u64)>,
}

impl Scenario {
    fn new(seed: u64, machines: usize) -> Self {
        let mut world = World::cluster(setup(seed, machines));
        world.found_group();
        world.run_for(Duration::from_secs(1));
        let names = ["a", "b", "c"].map(name).to_vec();
        let mut scenario = Self { world, names, last_holders: BTreeMap::new() };
        scenario.set_backend(NameBackend::Consensus);
        scenario
    }

    fn set_backend(&mut self, backend: NameBackend) {
        let namespace = "default".to_owned();
        let command = Command::Name(NameCommand::SetBackend { namespace, backend });
        assert_eq!(self.world.ask(0, command), Some(Ok(CommandOutcome::Done)));
        let is_applied = self.world.run_until(Duration::from_secs(5), |world| {
            world
                .live()
                .all(|(_, process)| process.node.registry().backend("default") == backend)
        });
        assert!(is_applied, "every node learns the backend of the namespace");
    }

    /// Registers a name on a machine, with retries, and returns the token.
    fn acquire(&mut self, machine: usize, name: &Name) -> Option<u64> {
        let mut token = None;
        let end = self.world.now() + RELEASE_TIMEOUT;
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
            let [frozen, killed, sleeper, skewed] = [(); 4].map(|()| rng.index(5));
            if rng.chance(500) {
                self.world.freeze(frozen);
            }
            if rng.chance(300) {
                self.world.kill(killed);
            }
            let sleeps = rng.chance(300);
            let clock_paused = rng.chance(500);
            if sleeps {
                self.world.sleep(sleeper, rng.chance(500));
            }
            if rng.chance(500) {
                let ms = i64::try_from(rng.below(60_000)).unwrap_or(0) - 30_000;
                self.world.jump_clock(skewed, ms);
            }
            let span = Duration::from_micros(rng.log_micros(500_000, 30_000_000));
            self.register_randomly(&mut rng, span)?;
            self.world.thaw(frozen);
            if sleeps {
                self.world.wake_up(sleeper, clock_paused);
            }
            self.world.restore_link(cut);
            self.world.boot(killed);
            let span = Duration::from_millis(rng.below(6_000));
            self.register_randomly(&mut rng, span)?;
        }
        Ok(())
    }

    /// Registers and releases random names.
    fn register_randomly(&mut self, rng: &mut SimRng, span: Duration) -> Result<(), Violation> {
        let end = self.world.now() + span;
        while self.world.now() < end {
            let machine = rng.index(5);
            let chosen_name = self.names[rng.index(3)].clone();
            let command = match rng.below(4) {
                0 => Command::Deregister { names: vec![chosen_name] },
                1 => Command::Register {
                    names: self
                        .names
                        .iter()
                        .map(|name| (name.clone(), BTreeMap::new()))
                        .collect(),
                },
                _ => register(&chosen_name),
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
            self.world.run_for(POLL_INTERVAL);
            for (name, (machine, token)) in one_holder::check_now(&self.world, &self.names)? {
                let boot_count = self.world.machine(machine).disk.incarnation.0;
                let holder = (machine, boot_count, token);
                let last_holder = self.last_holders.insert(name.clone(), holder);
                let has_grown = last_holder
                    .is_none_or(|last_holder| last_holder == holder || last_holder.2 < token);
                if !has_grown {
                    let details = format!("{name} is held as {holder:?} after {last_holder:?}");
                    return Err(Violation::new("tokens grow", details));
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
        let held_names: BTreeSet<Name> = self
            .world
            .name_leases()
            .iter()
            .map(|(name, _)| name.clone())
            .collect();
        for free_name in self
            .names
            .clone()
            .into_iter()
            .filter(|name| !held_names.contains(name))
        {
            let reply = self.world.ask(1, register(&free_name));
            if reply != Some(Ok(CommandOutcome::Names(vec![Ok(())]))) {
                return Err(Violation::new(
                    "a free name is granted",
                    format!("{free_name}: {reply:?}"),
                ));
            }
        }
        Ok(())
    }
}
