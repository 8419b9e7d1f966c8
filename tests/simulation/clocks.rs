//! Wall clocks that are temporarily wrong, and their lasting effects.

use std::time::Duration;

use covey_node_logic::{Command, CommandOutcome};
use covey_simulator::{World, invariant::Violation};
use covey_types::{Epoch, Name};

use crate::harness::{each_seed, name, run_agent, settle, setup};

const MINUTE_MS: i64 = 60_000;
const YEAR_MS: i64 = 365 * 24 * 60 * MINUTE_MS;
/// Errors of a clock in milliseconds; the last one leads to 1970.
const CLOCK_ERRORS_MS: [i64; 6] =
    [10 * MINUTE_MS, 60 * MINUTE_MS, 30 * YEAR_MS, -10 * MINUTE_MS, -3 * YEAR_MS, -55 * YEAR_MS];

/// The seed decides whether one clock or all three are wrong, and whether the nodes restart when
/// their clocks change.
#[test]
fn wrong_clock_has_no_lasting_effect() {
    each_seed("clocks::wrong_clock_has_no", 0..240, |seed| {
        let error = CLOCK_ERRORS_MS[usize::try_from(seed % 6).unwrap()];
        let with_restarts = seed / 6 % 2 == 1;
        let wrong_machines = if seed / 12 % 2 == 1 { 0..3 } else { 2..3 };
        let set_clocks = |world: &mut World, ms: i64| {
            for index in wrong_machines.clone() {
                if with_restarts {
                    world.kill(index);
                }
                world.jump_clock(index, ms);
                if with_restarts {
                    world.boot(index);
                }
            }
            world.run_for(Duration::from_secs(25));
        };
        let mut world = World::cluster(setup(seed, 3));
        let stopped_agent = name("stopped");
        let started_agent = name("started");
        run_agent(&mut world, 0, &stopped_agent);
        set_clocks(&mut world, error);
        ask(&mut world, 2, Command::StopAgent { name: stopped_agent.clone() });
        run_agent(&mut world, 2, &started_agent);

        set_clocks(&mut world, -error);
        world.run_for(Duration::from_secs(30));

        assert_eq!(world.instances(&stopped_agent), [], "a write under the wrong clock counts");
        for index in 0..3 {
            assert_eq!(world.node(index).unwrap().status().problems, [], "n{index}");
        }
        for index in [0, 2] {
            restart_under_a_later_epoch(&mut world, index, &started_agent)?;
        }
        let true_time_ms = World::EPOCH_MS + u64::try_from(world.now().as_millis()).unwrap();
        for index in 0..3 {
            let mut events = world.node(index).unwrap().recent_events().rev();
            let own_event = events.find(|event| event.origin == world.id(index)).unwrap();
            let is_new = own_event.stamp.wall.0.abs_diff(true_time_ms) < 30_000;
            assert!(is_new || index == 1, "n{index} dates {own_event:?} at {true_time_ms}");
        }
        Ok(())
    });
}

/// After a wrong clock, epochs are ahead of the wall clock, and no stored event has so late a
/// timestamp from which a node could recover them.
#[test]
fn epoch_after_a_power_cut_is_later_than_all_before() {
    each_seed("clocks::epoch_after_a_power_cut", 0..100, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let agent = name("one");
        world.jump_clock(2, YEAR_MS);
        world.run_for(Duration::from_secs(25));
        let host = run_agent(&mut world, 2, &agent);
        world.jump_clock(2, -YEAR_MS);
        world.run_for(Duration::from_mins(5));
        assert!(world.crash_agent(host, &agent));
        settle(&mut world, Duration::from_secs(10))?;
        let old_epoch = epoch(&world, &agent);

        (0..3).for_each(|index| world.power_off(index));
        world.boot_all();
        settle(&mut world, Duration::from_secs(90))?;

        assert!(epoch(&world, &agent) > old_epoch);
        Ok(())
    });
}

fn restart_under_a_later_epoch(
    world: &mut World,
    index: usize,
    agent: &Name,
) -> Result<(), Violation> {
    let old_epoch = epoch(world, agent);
    ask(world, index, Command::StopAgent { name: agent.clone() });
    settle(world, Duration::from_secs(10))?;
    assert_eq!(world.instances(agent), [], "a later write of n{index} wins");
    ask(world, index, covey_simulator::workload::start(agent.clone(), true));
    settle(world, Duration::from_secs(10))?;
    assert!(epoch(world, agent) > old_epoch);
    Ok(())
}

fn ask(world: &mut World, index: usize, command: Command) {
    assert_eq!(world.ask(index, command), Some(Ok(CommandOutcome::Done)));
}

fn epoch(world: &World, agent: &Name) -> Epoch {
    let [(_, epoch)] = world.instances(agent)[..] else {
        panic!("{:?}", world.instances(agent))
    };
    epoch
}
