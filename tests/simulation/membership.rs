//! Membership: nodes that are alive, have left, or were removed.

pub(crate) mod failure;
mod leave;
mod reports;
mod sleep;

use std::{collections::BTreeMap, fmt::Debug, time::Duration};

use covey_node_logic::{
    Command, CommandError, CommandOutcome, node::NodeState, problems::ProblemKind,
};
use covey_simulator::{World, invariant::Violation, workload};
use covey_types::{certificate::Role, event::EventKind};

use crate::harness::{each_seed, name, run_agent, settle, setup};

#[test]
fn killed_node_is_down_within_a_tenth_of_a_second() {
    each_seed("membership::killed_node_is_down", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));

        world.kill(2);

        let is_down = world.run_until(Duration::from_millis(100), |world| {
            [0, 1]
                .iter()
                .all(|index| state(world, *index, 2) == Some(NodeState::Down))
        });
        assert!(is_down, "seed {seed}: {:?} {:?}", state(&world, 0, 2), state(&world, 1, 2));
        Ok(())
    });
}

#[test]
fn unplugged_node_is_down_only_after_the_silence() {
    each_seed("membership::unplugged_node_is_down", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let start = world.now();

        world.isolate(&[2]);

        let is_down = world.run_until(Duration::from_secs(9), |world| {
            [0, 1]
                .iter()
                .all(|index| state(world, *index, 2) == Some(NodeState::Down))
        });
        assert!(is_down, "seed {seed}: {:?} {:?}", state(&world, 0, 2), state(&world, 1, 2));
        let elapsed = world.now() - start;
        assert!(elapsed >= Duration::from_secs(5), "seed {seed}: down after {elapsed:?}");
        Ok(())
    });
}

#[test]
fn one_pulled_cable_among_three_takes_nobody_down() {
    each_seed("membership::one_pulled_cable_among", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));

        world.cut(vec![(1, 2), (2, 1)]);

        let is_any_down = world.run_until(Duration::from_secs(15), |world| {
            [(1, 2), (2, 1), (0, 1), (0, 2)]
                .iter()
                .any(|(index, other)| state(world, *index, *other) == Some(NodeState::Down))
        });
        assert!(!is_any_down, "seed {seed}");
        Ok(())
    });
}

#[test]
fn node_that_leaves_gracefully_has_left_and_comes_back() {
    let mut world = World::cluster(setup(1, 3));

    world.ask(2, Command::Leave);
    world.run_for(Duration::from_millis(200));
    world.kill(2);

    world.run_for(Duration::from_secs(2));
    assert_eq!(state(&world, 0, 2), Some(NodeState::Left));
    world.boot(2);
    assert!(world.run_until(Duration::from_secs(5), World::one_cluster));
}

#[test]
fn revoked_node_is_removed_everywhere() {
    each_seed("membership::revoked_node_is_removed", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 4));
        let node = world.id(3);

        let result = world.ask(0, Command::Revoke { node });

        assert!(matches!(result, Some(Ok(_))), "{result:?}");
        let is_removed = world.run_until(Duration::from_secs(5), |world| {
            [0, 1, 2].iter().all(|index| state(world, *index, 3).is_none())
        });
        assert!(is_removed, "seed {seed}");
        world.kill(3);
        world.boot(3);
        world.run_for(Duration::from_secs(5));
        assert!([0, 1, 2].iter().all(|index| state(&world, *index, 3).is_none()), "seed {seed}");
        Ok(())
    });
}

#[test]
fn change_of_a_role_by_an_uninformed_admin_does_not_undo_a_removal() {
    each_seed("membership::role_undoes_no_removal", 0..20, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let stolen = world.id(2);
        world.kill(2);
        world.kill(1);
        assert_eq!(world.ask(0, Command::Revoke { node: stolen }), Some(Ok(CommandOutcome::Done)));
        world.run_for(Duration::from_secs(2));
        world.kill(0);
        world.boot(1);
        let demote = Command::SetRole { node: stolen, role: Role::Worker };
        assert_eq!(world.ask(1, demote), Some(Ok(CommandOutcome::Done)));

        world.boot(0);

        let is_readmitted =
            world.run_until(Duration::from_secs(60), |world| state(world, 0, 2).is_some());
        assert!(!is_readmitted, "seed {seed}");
        assert_eq!(state(&world, 1, 2), None, "seed {seed}");
        Ok(())
    });
}

/// All certificates derive from the founder, and stay valid after the founder's removal.
#[test]
fn second_admin_continues_after_the_founder_is_lost_and_revoked() {
    let mut world = World::cluster(setup(1, 3));
    let [founder, member, admin] = [0, 1, 2].map(|index| world.id(index));
    let demote = Command::SetRole { node: member, role: Role::Worker };
    assert_eq!(world.ask(2, demote), Some(Ok(CommandOutcome::Done)));
    world.kill(0);

    assert_eq!(world.ask(2, Command::Revoke { node: founder }), Some(Ok(CommandOutcome::Done)));
    let promote = Command::SetRole { node: member, role: Role::Admin };
    assert_eq!(world.ask(2, promote), Some(Ok(CommandOutcome::Done)));

    let roles = |world: &World| {
        let members = |index: usize| world.node(index).map(|node| node.members().collect());
        [1, 2].map(|index| {
            let members: Vec<_> = members(index).unwrap_or_default();
            members
                .into_iter()
                .map(|(node, role, _)| (node, role))
                .collect::<BTreeMap<_, _>>()
        })
    };
    let expected_roles = BTreeMap::from([(member, Role::Admin), (admin, Role::Admin)]);
    let is_known = world.run_until(Duration::from_secs(5), |world| {
        roles(world).iter().all(|roles| *roles == expected_roles)
    });
    assert!(is_known, "{:?}", roles(&world));
}

#[test]
fn lowered_role_applies_also_after_a_restart() {
    let mut world = World::cluster(setup(1, 3));
    let [founder, member, admin] = [0, 1, 2].map(|index| world.id(index));
    let demote = Command::SetRole { node: founder, role: Role::Worker };

    assert_eq!(world.ask(2, demote), Some(Ok(CommandOutcome::Done)));

    let forbidden = Some(Err(CommandError::Forbidden { required_role: Role::Admin }));
    let role = |world: &World| world.node(0).and_then(|node| node.role_of(founder));
    assert!(world.run_until(Duration::from_secs(5), |w| role(w) == Some(Role::Worker)));
    assert_eq!(world.ask(0, Command::Revoke { node: admin }), forbidden);
    world.kill(0);
    world.boot(0);
    assert!(world.run_until(Duration::from_secs(5), World::one_cluster));
    assert_eq!(world.ask(0, Command::Revoke { node: member }), forbidden);
    assert_eq!(
        world.node(1).map(|node| node.members().count()),
        Some(3),
        "members that the revoked node admitted stay"
    );
}

#[test]
fn node_revoked_behind_a_split_is_out_once_it_heals() {
    each_seed("membership::node_revoked_behind_a", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 4));
        let cut = world.isolate(&[2, 3]);
        world.run_for(Duration::from_secs(8));
        let node = world.id(3);
        assert!(matches!(world.ask(0, Command::Revoke { node }), Some(Ok(_))));

        world.restore_link(cut);

        let is_removed = world.run_until(Duration::from_secs(10), |world| {
            [0, 1, 2].iter().all(|index| {
                state(world, *index, 3).is_none()
                    && [0, 1, 2]
                        .iter()
                        .all(|other| state(world, *index, *other) == Some(NodeState::Alive))
            })
        });
        assert!(is_removed, "seed {seed}");
        Ok(())
    });
}

#[test]
fn agents_of_a_node_that_leaves_run_elsewhere_at_once() {
    each_seed("membership::agents_of_a_node_that", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let agent = name("counter");
        let host = run_agent(&mut world, 0, &agent);

        world.command(host, Command::Leave);

        let moved = world.run_until(
            Duration::from_secs(1),
            |world| matches!(world.instances(&agent)[..], [(machine, _)] if machine != host),
        );
        assert!(moved, "seed {seed}: {:?}", world.instances(&agent));
        world.kill(host);
        world.boot(host);
        settle(&mut world, Duration::from_secs(10)).unwrap();
        Ok(())
    });
}

#[test]
fn clock_ten_minutes_ahead_is_named_and_harms_nobody() {
    each_seed("membership::clock_ten_minutes_ahead", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let agent = name("counter");
        run_agent(&mut world, 0, &agent);
        world.jump_clock(2, 600_000);
        world.ask(2, workload::start(name("ahead"), false));
        world.run_for(Duration::from_secs(3));

        let late_agent = name("late");
        let result = world.ask(0, workload::start(late_agent.clone(), false));

        assert_eq!(result, Some(Ok(CommandOutcome::Done)), "seed {seed}");
        world.run_for(Duration::from_secs(3));
        for agent in [&agent, &late_agent] {
            assert_eq!(world.instances(agent).len(), 1, "seed {seed}: {agent}");
        }
        let node = world.id(2);
        let problems = world.node(0).unwrap().status().problems;
        let is_reported = problems.iter().any(|problem| {
            problem.kind == ProblemKind::ClockAhead && problem.subject.node() == Some(node)
        });
        assert!(is_reported, "seed {seed}: {problems:?}");
        Ok(())
    });
}

/// Returns the state of machine `other` in the view of machine `index`.
fn state(world: &World, index: usize, other: usize) -> Option<NodeState> {
    world.node_view(index, other).map(|view| view.state)
}

/// Returns `true` if all live nodes but `other` itself report machine `other` in one of `states`.
fn everyone_sees(world: &World, other: usize, states: &[NodeState]) -> bool {
    sees(world, other)
        .iter()
        .filter(|(index, _)| *index != other)
        .all(|(_, state)| state.is_some_and(|state| states.contains(&state)))
}

/// State of machine `other` in the view of each live node.
fn sees(world: &World, other: usize) -> Vec<(usize, Option<NodeState>)> {
    world
        .live()
        .map(|(index, _)| (index, state(world, index, other)))
        .collect()
}

/// Checks that no node was ever reported as down, according to the events on all disks.
fn check_no_node_down(world: &World) -> Result<(), Violation> {
    let is_down_event = |kind: &EventKind| matches!(kind, EventKind::MemberDown { .. });
    let disks = world.machines().iter().map(|machine| &machine.disk.events);
    let down_events: Vec<_> = disks
        .flatten()
        .filter(|event| is_down_event(&event.payload))
        .collect();
    expect(&down_events, down_events.is_empty())
}

fn expect(details: &dyn Debug, holds: bool) -> Result<(), Violation> {
    if holds {
        Ok(())
    } else {
        Err(Violation::new("membership", format!("{details:?}")))
    }
}
