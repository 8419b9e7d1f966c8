//! Return of agents after an outage.

use std::time::Duration;

use covey_core::Command;
use covey_sim::{World, workload, world::Gateway};
use covey_types::Name;

use crate::{
    harness::{all_run, each_seed, name, place, settle, setup},
    takeover::Home,
};

const SOON: Duration = Duration::from_secs(15);
/// Time for which a node is up before agents return.
const STABLE: Duration = Duration::from_mins(2);

#[test]
fn agents_return_to_their_preferred_node_with_all_writes_for_every_seed() {
    each_seed("failback::agents_return", 0..20, |seed| {
        let mut home = taken_over(seed);

        home.world.boot(0);
        home.world.run_for(STABLE / 2);
        let early = places(&home);
        home.world.run_for(STABLE / 2 - Duration::from_secs(2));
        let written = home.world.call(1, &home.notes).and(home.world.count(&home.notes));
        home.world.run_for(SOON);
        settle(&mut home.world, SOON)?;

        assert!(!early.contains(&0), "{early:?}");
        assert_eq!(places(&home), [0, 0]);
        assert!(written.is_some());
        assert_eq!(home.world.count(&home.notes), written);
        Ok(())
    });
}

#[test]
fn node_that_keeps_failing_gets_no_agent_back() {
    let mut home = taken_over(0);
    let before = home.starts();

    for _ in 0..3 {
        home.world.boot(0);
        home.world.run_for(STABLE / 2);
        home.world.power_off(0);
        home.world.run_for(SOON);
    }

    assert_eq!(home.starts(), before);
}

#[test]
fn agents_return_to_a_cordoned_node_after_the_cordon() {
    let mut home = taken_over(0);
    let node = home.world.id(0);
    home.world.ask(1, Command::Cordon { node, on: true });
    home.world.boot(0);
    home.world.run_for(STABLE + SOON);
    let cordoned = places(&home);

    home.world.ask(1, Command::Cordon { node, on: false });
    home.world.run_for(STABLE + SOON);

    assert!(!cordoned.contains(&0), "{cordoned:?}");
    assert_eq!(places(&home), [0, 0]);
}

/// The first node starts 30 seconds before the others, or earlier than its timeout for them.
#[test]
fn first_node_after_a_power_cut_keeps_only_its_share() {
    for (lead, settling) in [(30, SOON), (90, STABLE + SOON)] {
        let mut world = World::cluster(setup(0, 3));
        let agents: Vec<Name> = (0..100).map(|number| name(&format!("agent-{number}"))).collect();
        for agent in &agents {
            world.command(0, workload::start(agent.clone(), false));
        }
        assert!(all_run(&mut world, &agents, SOON));
        let all_places =
            |world: &World| agents.iter().map(|it| place(world, it)).collect::<Vec<_>>();
        let before = all_places(&world);
        world.run_for(SOON);
        (0..3).for_each(|index| world.power_off(index));

        world.boot(0);
        world.run_for(Duration::from_secs(lead));
        world.boot_all();
        world.run_for(settling);

        assert!(all_run(&mut world, &agents, SOON));
        assert_eq!(all_places(&world), before, "{lead} s ahead");
    }
}

/// Returns a cluster of three whose agents have left their preferred node, which is off.
fn taken_over(seed: u64) -> Home {
    let mut home = Home::new(seed, 3, Gateway::Router);
    home.world.power_off(0);
    let agents = [home.bot.clone(), home.notes.clone()];
    assert!(all_run(&mut home.world, &agents, Duration::from_mins(1)));
    home
}

fn places(home: &Home) -> [usize; 2] {
    [&home.bot, &home.notes].map(|agent| place(&home.world, agent))
}
