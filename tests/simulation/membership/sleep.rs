//! Machines that suspend and resume.

use std::time::Duration;

use covey_node_logic::{Command, Input, node::NodeState};
use covey_simulator::{World, invariant::Violation, rng::SimRng};
use covey_types::event::EventKind;

use super::{everyone_sees, expect, sees};
use crate::harness::{each_seed, name, register, run_agent, runs_everywhere, settle, setup};

/// Time until the other nodes report a silent node as down; a resumed node does not act earlier.
const GRACE: Duration = Duration::from_millis(7_000);

/// With or without notice, and with or without a monotonic clock that stops during suspension.
#[test]
fn resumed_machine_syncs_before_it_acts() {
    each_seed("membership::sleep::resumed_machine_syncs_before", 0..1_000, |seed| {
        let span = SimRng::new(seed, 9).duration(Duration::from_secs(7), Duration::from_secs(30));
        sleep_and_wake(seed, span)
    });
}

#[test]
fn laptop_that_slept_ten_minutes_syncs_before_it_acts() {
    each_seed("membership::sleep::laptop", 0..1_000, |seed| {
        sleep_and_wake(seed, Duration::from_mins(10))
    });
}

#[test]
fn announced_sleep_is_no_death_and_its_agents_run_elsewhere_at_once() {
    each_seed("membership::sleep::announced", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let agent = name("counter");
        let sleeper = run_agent(&mut world, 0, &agent);

        world.send_input(sleeper, Input::Suspending);
        world.run_for(Duration::from_millis(50));
        world.sleep(sleeper, false);

        let moved = world.run_until(Duration::from_secs(1), |world| {
            world.instances(&agent).iter().any(|(machine, _)| *machine != sleeper)
        });
        expect(&world.instances(&agent), moved)?;
        world.run_for(Duration::from_secs(20));
        for (index, _) in world.live().filter(|(index, _)| *index != sleeper) {
            let state = world.node_view(index, sleeper).map(|view| view.state);
            expect(&state, state == Some(NodeState::Sleeping))?;
            let problems = world.node(index).map(|node| node.status().problems);
            expect(&problems, problems.as_ref().is_some_and(Vec::is_empty))?;
        }
        let is_alarm = |kind: &EventKind| {
            matches!(kind, EventKind::MemberDown { .. } | EventKind::MemberSuspected { .. })
        };
        let alarms = world.machine((sleeper + 1) % 3).disk.events.iter();
        let alarms: Vec<_> = alarms.filter(|event| is_alarm(&event.payload)).collect();
        expect(&alarms, alarms.is_empty())
    });
}

#[test]
fn node_returns_after_a_cancelled_sleep() {
    each_seed("membership::sleep::node_returns_after_a", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        run_agent(&mut world, 0, &name("counter"));

        world.send_input(1, Input::Suspending);

        let is_reported_sleeping = |world: &World| {
            [0, 2].iter().all(|index| {
                world
                    .node_view(*index, 1)
                    .is_some_and(|view| view.state == NodeState::Sleeping)
            })
        };
        expect(&sees(&world, 1), world.run_until(Duration::from_secs(1), is_reported_sleeping))?;
        settle(&mut world, Duration::from_secs(30))
    });
}

fn sleep_and_wake(seed: u64, span: Duration) -> Result<(), Violation> {
    let mut world = World::cluster(setup(seed, 3));
    let agents = [0, 1, 2].map(|agent| name(&format!("agent-{agent}")));
    for agent in &agents {
        run_agent(&mut world, 0, agent);
    }
    let sleeper = SimRng::new(seed, 8).index(3);
    let announced = seed.is_multiple_of(2);
    let clock_paused = (seed / 2).is_multiple_of(2);

    world.sleep(sleeper, announced);
    world.run_for(span);
    world.wake_up(sleeper, clock_paused);

    let resumed_at = world.now();
    let claim = name("claim");
    let ticket = world.command(sleeper, register(&claim));
    let peers: Vec<usize> = (0..3).filter(|index| *index != sleeper).collect();
    while world.now() < resumed_at + GRACE {
        world.run_for(Duration::from_millis(100));
        for peer in &peers {
            let state = world.node_view(sleeper, *peer).map(|view| view.state);
            expect(
                &(*peer, state),
                state == Some(NodeState::Alive) || is_sleeping_or_resuming(state),
            )?;
        }
        let early_start = world
            .starts
            .iter()
            .find(|s| s.machine == sleeper && s.at >= resumed_at);
        expect(&early_start, early_start.is_none())?;
        expect(&"a claim", world.reply(ticket).is_none())?;
    }
    settle(&mut world, Duration::from_secs(30))?;
    expect(&"no claim", world.reply(ticket).is_some())?;
    expect(&sees(&world, sleeper), everyone_sees(&world, sleeper, &[NodeState::Alive]))?;
    for agent in &agents {
        expect(&world.instances(agent), runs_everywhere(&world, agent))?;
    }
    world.ask(sleeper, Command::Deregister { names: vec![claim] });
    Ok(())
}

fn is_sleeping_or_resuming(state: Option<NodeState>) -> bool {
    matches!(state, Some(NodeState::Resuming | NodeState::Sleeping))
}
