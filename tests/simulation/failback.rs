//! Return of agents after an outage.

use std::time::Duration;

use covey_node_logic::{Command, records::StartFailure};
use covey_simulator::{World, workload, world::Gateway};
use covey_types::Name;

use crate::{
    harness::{all_run, each_seed, machine_of, name, settle, setup},
    takeover::Home,
};

const SOON: Duration = Duration::from_secs(15);
/// Time for which a node has to be up before its agents return to it.
const STABLE_PERIOD: Duration = Duration::from_mins(2);

#[test]
fn agents_return_to_their_preferred_node_with_all_writes_for_every_seed() {
    each_seed("failback::agents_return", 0..20, |seed| {
        let mut home = cluster_after_takeover(seed);

        home.world.boot(0);
        home.world.run_for(STABLE_PERIOD / 2);
        let early_machines = agent_machines(&home);
        home.world.run_for(STABLE_PERIOD / 2 - Duration::from_secs(2));
        let write_count = home.world.call(1, &home.notes).and(home.world.count(&home.notes));
        home.world.run_for(SOON);
        settle(&mut home.world, SOON)?;

        assert!(!early_machines.contains(&0), "{early_machines:?}");
        assert_eq!(agent_machines(&home), [0, 0]);
        assert!(write_count.is_some());
        assert_eq!(home.world.count(&home.notes), write_count);
        Ok(())
    });
}

#[test]
fn failed_return_is_tried_again() {
    let mut home = cluster_after_takeover(0);
    home.world
        .lacking
        .extend([(0, home.bot.clone()), (0, home.notes.clone())]);
    home.world.boot(0);
    home.world.run_for(STABLE_PERIOD + SOON);
    assert!(!agent_machines(&home).contains(&0));

    home.world.lacking.clear();
    home.world.run_for(StartFailure::LIFETIME + SOON);

    assert_eq!(agent_machines(&home), [0, 0]);
}

#[test]
fn node_that_keeps_failing_gets_no_agent_back() {
    let mut home = cluster_after_takeover(0);
    let before = home.starts();

    for _ in 0..3 {
        home.world.boot(0);
        home.world.run_for(STABLE_PERIOD / 2);
        home.world.power_off(0);
        home.world.run_for(SOON);
    }

    assert_eq!(home.starts(), before);
}

#[test]
fn agents_return_to_a_cordoned_node_after_the_cordon() {
    let mut home = cluster_after_takeover(0);
    let node = home.world.id(0);
    home.world.ask(1, Command::Cordon { node, on: true });
    home.world.boot(0);
    home.world.run_for(STABLE_PERIOD + SOON);
    let machines_while_cordoned = agent_machines(&home);

    home.world.ask(1, Command::Cordon { node, on: false });
    home.world.run_for(STABLE_PERIOD + SOON);

    assert!(!machines_while_cordoned.contains(&0), "{machines_while_cordoned:?}");
    assert_eq!(agent_machines(&home), [0, 0]);
}

/// The first node starts 30 seconds before the others, or 90 seconds, which exceeds its wait for
/// them.
#[test]
fn first_node_after_a_power_cut_keeps_only_its_share() {
    for (lead_secs, settle_time) in [(30, SOON), (90, STABLE_PERIOD + SOON)] {
        let mut world = World::cluster(setup(0, 3));
        let agents: Vec<Name> = (0..100).map(|number| name(&format!("agent-{number}"))).collect();
        for agent in &agents {
            world.command(0, workload::start(agent.clone(), false));
        }
        assert!(all_run(&mut world, &agents, SOON));
        let all_machines = |world: &World| {
            agents
                .iter()
                .map(|name_of_agent| machine_of(world, name_of_agent))
                .collect::<Vec<_>>()
        };
        let before = all_machines(&world);
        world.run_for(SOON);
        (0..3).for_each(|index| world.power_off(index));

        world.boot(0);
        world.run_for(Duration::from_secs(lead_secs));
        world.boot_all();
        world.run_for(settle_time);

        assert!(all_run(&mut world, &agents, SOON));
        assert_eq!(all_machines(&world), before, "{lead_secs} s ahead");
    }
}

/// Returns a cluster of three whose agents have left their preferred node, which is off.
fn cluster_after_takeover(seed: u64) -> Home {
    let mut home = Home::new(seed, 3, Gateway::Router);
    home.world.power_off(0);
    let agents = [home.bot.clone(), home.notes.clone()];
    assert!(all_run(&mut home.world, &agents, Duration::from_mins(1)));
    home
}

fn agent_machines(home: &Home) -> [usize; 2] {
    [&home.bot, &home.notes].map(|agent| machine_of(&home.world, agent))
}
