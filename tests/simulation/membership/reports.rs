//! Reports between members: probes, accusations, and different views.

use std::time::Duration;

use covey_node_logic::{
    Input,
    message::{DetectorMessage, LivenessVersion, Message},
    node::NodeState,
};
use covey_simulator::World;

use super::{check_no_node_down, everyone_sees, expect, sees};
use crate::harness::{each_seed, name, run_agent, setup};

#[test]
fn node_that_one_peer_cannot_reach_stays_alive_for_it() {
    each_seed("membership::reports::node", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));

        world.cut(vec![(1, 2), (2, 1)]);

        let was_doubted = world.run_until(Duration::from_secs(9), |world| {
            !everyone_sees(world, 2, &[NodeState::Alive])
                || !everyone_sees(world, 1, &[NodeState::Alive])
        });
        expect(&(sees(&world, 1), sees(&world, 2)), !was_doubted)
    });
}

/// The accusation reaches every node, including the accused.
#[test]
fn false_accusation_ends_with_everyone_agreeing_on_alive() {
    each_seed("membership::reports::false", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 4));
        let accused = run_agent(&mut world, 0, &name("counter"));
        let accuser = (accused + 1) % 4;
        let old_starts = world.starts.clone();
        let version =
            LivenessVersion { incarnation: world.machine(accused).disk.incarnation, refuted: 0 };
        let accusation = DetectorMessage::Accusation { target: world.id(accused), version };

        for index in (0..4).filter(|index| *index != accuser) {
            let from = world.id(accuser);
            let message = Message::Detector(accusation);
            world.send_input(index, Input::Message { from, message });
        }

        let was_doubted = world.run_until(Duration::from_secs(4), |world| {
            !everyone_sees(world, accused, &[NodeState::Alive])
        });
        expect(&sees(&world, accused), !was_doubted)?;
        expect(&world.starts, world.starts == old_starts)?;
        check_no_node_down(&world)
    });
}

/// After a restart, a node cannot reach a member that a third node reaches.
#[test]
fn differing_views_are_shown_with_their_reporters() {
    each_seed("membership::reports::differing_views_are_shown", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        world.cut(vec![(0, 2), (2, 0)]);
        world.kill(0);
        world.boot(0);

        world.run_for(Duration::from_secs(8));

        let restarted_view = world.node_view(0, 2).unwrap();
        let third_view = world.node_view(1, 2).unwrap();
        assert_eq!(
            (restarted_view.state, third_view.state),
            (NodeState::Down, NodeState::Alive),
            "{seed}"
        );
        let reported_state = |index: usize, other: usize| {
            let views = world.node_view(index, other).unwrap().seen_by;
            views
                .into_iter()
                .map(|view| (view.node, view.state))
                .collect::<Vec<_>>()
        };
        assert_eq!(reported_state(0, 2), [(world.id(1), NodeState::Alive)], "seed {seed}");
        assert_eq!(reported_state(1, 2), [(world.id(0), NodeState::Down)], "seed {seed}");
        Ok(())
    });
}

#[test]
fn views_that_agree_are_not_shown() {
    let mut world = World::cluster(setup(1, 4));
    world.kill(3);

    world.run_for(Duration::from_secs(5));

    for (index, process) in world.live() {
        for view in process.node.nodes() {
            assert!(view.seen_by.is_empty(), "n{index}: {view:?}");
        }
    }
}
