//! Detection of dead nodes: detection times, and no false positives.

use std::time::Duration;

use covey_node_logic::node::NodeState;
use covey_simulator::{World, invariant::Violation, network::LinkQuality, rng::SimRng};
use covey_types::event::EventKind;

use super::{check_no_node_down, everyone_sees, expect, sees};
use crate::harness::{each_seed, is_sampled, name, run_agent, setup};

/// With two to seven nodes.
#[test]
fn killed_process_is_dead_on_all_nodes_within_three_seconds() {
    each_seed("membership::failure::killed", 0..1_000, kill_and_detect);
}

pub(crate) fn kill_and_detect(seed: u64) -> Result<(), Violation> {
    let machines = [2, 3, 4, 5, 6, 7][(seed % 6) as usize];
    let (mut world, victim) = world_and_victim(seed, machines);

    world.kill(victim);

    let is_dead = |world: &World| everyone_sees(world, victim, &[NodeState::Down]);
    let is_detected = world.run_until(Duration::from_secs(3), is_dead);
    expect(&sees(&world, victim), is_detected)
}

/// With two to five nodes.
#[test]
fn frozen_process_is_suspect_within_four_seconds_and_dead_within_ten() {
    each_seed("membership::failure::frozen_process_is", 0..1_000, |seed| {
        let machines = 2 + usize::try_from(seed % 4).unwrap();
        let (mut world, victim) = world_and_victim(seed, machines);
        let start = world.now();

        world.freeze(victim);

        let is_suspect =
            |world: &World| everyone_sees(world, victim, &[NodeState::Suspect, NodeState::Down]);
        let is_detected = world.run_until(Duration::from_secs(4), is_suspect);
        expect(&sees(&world, victim), is_detected)?;
        let is_dead = |world: &World| everyone_sees(world, victim, &[NodeState::Down]);
        let is_detected = world.run_until(start + Duration::from_secs(10) - world.now(), is_dead);
        expect(&sees(&world, victim), is_detected)?;
        let elapsed = world.now() - start;
        expect(&elapsed, elapsed > Duration::from_secs(6))
    });
}

#[test]
fn frozen_process_that_resumes_in_time_restarts_nothing() {
    each_seed("membership::failure::frozen_process_that", 0..1_000, |seed| {
        let (mut world, _) = world_and_victim(seed, 3);
        let victim = run_agent(&mut world, 0, &name("counter"));
        let old_starts = world.starts.clone();
        let span = SimRng::new(seed, 9).duration(Duration::from_secs(2), Duration::from_secs(6));

        world.freeze(victim);
        world.run_for(span);
        world.thaw(victim);

        let is_back =
            |world: &World| everyone_sees(world, victim, &[NodeState::Alive, NodeState::Resuming]);
        world.run_for(Duration::from_millis(1_500));
        expect(&sees(&world, victim), is_back(&world))?;
        world.run_for(Duration::from_secs(6));
        expect(&world.starts, world.starts == old_starts)
    });
}

/// For 0.2 s, 2 s and 6 s.
#[test]
fn link_loss_up_to_six_seconds_moves_nothing() {
    each_seed("membership::failure::link_loss", 0..1_000, |seed| {
        let (mut world, victim) = world_and_victim(seed, 3);
        for agent in 0..3 {
            run_agent(&mut world, 0, &name(&format!("agent-{agent}")));
        }
        let old_starts = world.starts.clone();
        let spans = [200, 2_000, 6_000].map(Duration::from_millis);
        let span = spans[usize::try_from(seed % 3).unwrap()];

        let cut = world.isolate(&[victim]);
        world.run_for(span);
        world.restore_link(cut);
        world.run_for(Duration::from_secs(8));

        expect(&world.starts, world.starts == old_starts)?;
        check_no_node_down(&world)
    });
}

/// Half of all liveness messages are lost for good, as if sent by datagram.
#[test]
fn loss_of_half_of_all_heartbeats_kills_none_of_ten_nodes() {
    each_seed("membership::failure::loss_of_half_of", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 10));
        world.network.link_quality = LinkQuality { heartbeat_loss: 500, ..LinkQuality::CALM };

        world.run_for(Duration::from_secs(30));

        check_no_node_down(&world)
    });
}

/// A fifth of all messages lost, and up to 200 ms of jitter.
#[test]
fn bad_network_moves_no_agent() {
    let minutes = if is_sampled() { 5 } else { 30 };
    each_seed("membership::failure::bad_network", 0..4, |seed| {
        let mut world = World::cluster(setup(seed, 4));
        for agent in 0..6 {
            run_agent(&mut world, 0, &name(&format!("agent-{agent}")));
        }
        let old_starts = world.starts.clone();
        world.network.link_quality =
            LinkQuality { loss: 200, heartbeat_loss: 200, jitter_ms: 200, ..LinkQuality::CALM };

        world.run_for(Duration::from_mins(minutes));

        expect(&world.starts, world.starts == old_starts)?;
        check_no_node_down(&world)
    });
}

/// A machine runs its process for only a few milliseconds at a time, on a lossy network.
#[test]
fn starved_node_declares_no_peer_dead() {
    each_seed("membership::failure::starved", 0..1_000, |seed| {
        let (mut world, starved_machine) = world_and_victim(seed, 4);
        let mut rng = SimRng::new(seed, 9);
        world.network.link_quality = LinkQuality { heartbeat_loss: 300, ..LinkQuality::CALM };

        for _ in 0..60 {
            world.freeze(starved_machine);
            world.run_for(rng.duration(Duration::from_millis(100), Duration::from_millis(800)));
            world.thaw(starved_machine);
            world.run_for(Duration::from_millis(10));
        }

        let is_down_event = |kind: &EventKind| matches!(kind, EventKind::MemberDown { .. });
        let id = world.id(starved_machine);
        let events = &world.machine(starved_machine).disk.events;
        let accusations: Vec<_> = events
            .iter()
            .filter(|event| event.origin == id && is_down_event(&event.payload))
            .collect();
        expect(&accusations, accusations.is_empty())
    });
}

fn world_and_victim(seed: u64, machines: usize) -> (World, usize) {
    let mut world = World::cluster(setup(seed, machines));
    world.network.link_quality = LinkQuality::FAIR;
    let victim = SimRng::new(seed, 8).index(machines);
    (world, victim)
}
