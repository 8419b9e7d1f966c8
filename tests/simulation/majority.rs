//! Agents of class `majority_only` in a partition.

use std::time::Duration;

use covey_simulator::{World, invariant::Violation, rng::SimRng, workload};
use covey_types::{
    Name,
    agent::{AgentSpec, PartitionClass},
};

use crate::harness::{
    all_run, each_seed, machine_of, name, settle, setup, start_agent, waiting_reasons,
};

const SOON: Duration = Duration::from_secs(5);
/// Failure detection, the grace period of the agent, and the delay of the host.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(20);

/// The minority stops the agent before the majority starts it, in any partition of any length.
#[test]
fn agent_never_runs_on_both_sides_for_every_seed() {
    each_seed("majority::agent_never_runs_on_both", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 5));
        let agent = name("ledger");
        start_agent(&mut world, 0, majority_only(&agent));
        let runs = all_run(&mut world, std::slice::from_ref(&agent), SOON);
        expect("it runs", &world, &agent, runs)?;
        let mut rng = SimRng::new(seed, 9);

        for _ in 0..2 {
            let side: Vec<_> = (0..5).filter(|_| rng.chance(500)).collect();
            let cut = world.isolate(&side);
            let end = world.now() + Duration::from_micros(rng.log_micros(500_000, 25_000_000));
            while world.now() < end {
                world.run_for(Duration::from_millis(50));
                expect("one at a time", &world, &agent, world.instances(&agent).len() <= 1)?;
            }
            world.restore_link(cut);
            world.run_for(Duration::from_millis(rng.below(3_000)));
            expect("one at a time", &world, &agent, world.instances(&agent).len() <= 1)?;
        }
        settle(&mut world, Duration::from_secs(40))
    });
}

#[test]
fn majority_takes_over_and_minority_reports_why_it_stopped() {
    each_seed("majority::majority_takes_over_and", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 5));
        let agent = name("ledger");
        start_agent(&mut world, 0, majority_only(&agent));
        assert!(all_run(&mut world, std::slice::from_ref(&agent), SOON));
        let host = machine_of(&world, &agent);
        let side = [host, (host + 1) % 5];

        world.isolate(&side);
        let stopped =
            world.run_until(Duration::from_secs(9), |world| world.instances(&agent).is_empty());
        assert!(stopped, "seed {seed}: {:?}", world.instances(&agent));
        let moved = world.run_until(TAKEOVER_TIMEOUT, |world| world.instances(&agent).len() == 1);

        assert!(moved && !side.contains(&machine_of(&world, &agent)), "seed {seed}");
        let reason = world.agent(host, &agent).unwrap().waiting;
        assert_eq!(reason[0], "needs more than half of the computers: 2 of 5 are reachable");
        Ok(())
    });
}

#[test]
fn failed_agent_gets_no_further_attempt_in_a_minority() {
    let mut world = World::cluster(setup(1, 3));
    let agent = name("ledger");
    let mut spec = majority_only(&agent);
    spec.restart.max_restarts = 0;
    start_agent(&mut world, 0, spec);
    assert!(all_run(&mut world, std::slice::from_ref(&agent), SOON));
    let host = machine_of(&world, &agent);
    world.crash_agent(host, &agent);
    world.run_for(Duration::from_secs(1));

    world.isolate(&[host]);
    let runs_there = |world: &World| world.instances(&agent).iter().any(|copy| copy.0 == host);

    assert!(!world.run_until(Duration::from_secs(60), |world| runs_there(world)));
}

/// After healing, the agent runs again.
#[test]
fn two_members_that_are_split_both_stop() {
    each_seed("majority::two_members_that_are", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 2));
        let agent = name("ledger");
        start_agent(&mut world, 0, majority_only(&agent));
        assert!(all_run(&mut world, std::slice::from_ref(&agent), SOON));

        let cut = world.isolate(&[0]);
        world.run_for(Duration::from_secs(30));

        assert_eq!(world.instances(&agent), [], "seed {seed}");
        world.restore_link(cut);
        settle(&mut world, Duration::from_secs(15)).unwrap();
        assert_eq!(world.instances(&agent).len(), 1);
        Ok(())
    });
}

/// A process that is known to be dead has no instances.
#[test]
fn certain_death_skips_the_waiting_period() {
    each_seed("majority::certain_death_skips_the", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let agent = name("ledger");
        start_agent(&mut world, 0, majority_only(&agent));
        assert!(all_run(&mut world, std::slice::from_ref(&agent), SOON));
        let host = machine_of(&world, &agent);

        world.kill(host);

        assert!(
            all_run(&mut world, std::slice::from_ref(&agent), Duration::from_secs(2)),
            "seed {seed}"
        );
        Ok(())
    });
}

/// The node reports why the agent waits.
#[test]
fn start_on_a_minority_waits() {
    let mut world = World::cluster(setup(1, 3));
    let cut = world.isolate(&[0]);
    world.run_for(Duration::from_secs(9));
    let agent = name("ledger");
    start_agent(&mut world, 0, majority_only(&agent));
    world.run_for(Duration::from_secs(5));
    assert_eq!(world.instances(&agent), []);
    let reason = world.agent(0, &agent).unwrap().waiting;
    assert_eq!(reason[0], "needs more than half of the computers: 1 of 3 are reachable");

    world.restore_link(cut);

    assert!(all_run(&mut world, std::slice::from_ref(&agent), Duration::from_secs(15)));
    assert_eq!(waiting_reasons(&world, &agent), Some(Vec::new()));
}

fn majority_only(agent: &Name) -> AgentSpec {
    AgentSpec { class: PartitionClass::MajorityOnly, ..workload::spec(agent.clone()) }
}

fn expect(what: &'static str, world: &World, agent: &Name, holds: bool) -> Result<(), Violation> {
    if holds {
        return Ok(());
    }
    Err(Violation::new(what, format!("{:?} at {:?}", world.instances(agent), world.now())))
}
