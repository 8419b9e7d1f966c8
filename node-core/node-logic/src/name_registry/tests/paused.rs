//! Subscriptions during a planned restart, update or move.

use std::{sync::Arc, time::Duration};

use covey_types::{
    agent::{AgentPhase, AgentStatus, DataSetId, Intent, StackLease},
    ids::{Epoch, Name, NodeId},
    metadata::Metadata,
    name_claim::NameClaimRecord,
    time::Wall,
};

use super::world::{ME, SMALL, World, named, spec};
use crate::{
    outbox::InternalEvent,
    records::{GroupMembership, NodeRecord, NodeRecordKey, SharedKey, SharedValue},
};

const OLD: u64 = 7;
const NEW: u64 = 8;

#[test]
fn subscription_passes_to_the_next_instance_on_the_same_node() {
    let mut world = paused_world();
    report(&mut world, AgentPhase::Starting, Epoch(0));
    wait(&mut world, 60);
    assert_eq!(subscribers(&world), [(ME, OLD)], "a slow start does not end the pause");

    world.start_agent(&agent(), NEW);
    join(&mut world, &topic());
    wait(&mut world, 60);

    assert_eq!(subscribers(&world), [(ME, NEW)]);
    assert_eq!(world.registry.paused_subscribers().count(), 0);
}

#[test]
fn subscription_overlaps_briefly_with_that_on_the_next_node() {
    let mut world = paused_world();

    let claim =
        NameClaimRecord { epoch: Epoch(NEW), ..NameClaimRecord::without_metadata((Wall(5), 0)) };
    let membership = GroupMembership { group: topic(), agent: Some(agent()) };
    world.receive_record(SMALL, 1, NodeRecordKey::Claim(agent()), Some(claim.clone()));
    world.receive_record(SMALL, 1, NodeRecordKey::Joined(Arc::new(membership)), Some(claim));

    wait(&mut world, 1);
    assert_eq!(subscribers(&world), [(SMALL, NEW), (ME, OLD)]);
    wait(&mut world, 1);
    assert_eq!(subscribers(&world), [(SMALL, NEW)]);
}

#[test]
fn subscription_ends_if_the_next_instance_does_not_subscribe() {
    let mut world = paused_world();

    report(&mut world, AgentPhase::Running, Epoch(0));
    world.start_agent(&agent(), NEW);

    assert_ends_after(&mut world, 6);
}

#[test]
fn subscription_ends_if_the_next_instance_keeps_crashing() {
    let mut world = paused_world();

    report(&mut world, AgentPhase::Starting, Epoch(NEW));

    assert_ends_after(&mut world, 6);
}

#[test]
fn subscription_ends_if_no_node_starts_the_agent() {
    assert_ends_after(&mut paused_world(), 10);
}

#[test]
fn subscription_ends_when_the_agent_is_stopped_or_removed() {
    for value in [intent(false), SharedValue::Deleted] {
        let mut world = paused_world();

        world.share(SharedKey::Intent(agent()), value);

        assert_ends_after(&mut world, 1);
    }
}

#[test]
fn crash_ends_a_subscription_at_once() {
    let mut world = paused_world();
    world.start_agent(&agent(), NEW);
    join(&mut world, &topic());

    world.end_agent(&agent(), NEW);

    assert_eq!(subscribers(&world), []);
}

#[test]
fn membership_in_another_group_is_not_paused() {
    assert_eq!(paused_world().registry.members(&named("printers")), []);
}

/// Returns a node whose agent was a subscriber and a member of `printers`, and has made way.
fn paused_world() -> World {
    let mut world = World::new();
    world.share(SharedKey::Spec(agent()), SharedValue::Spec(Arc::new(spec(&agent()))));
    world.share(SharedKey::Intent(agent()), intent(true));
    world.start_agent(&agent(), OLD);
    join(&mut world, &topic());
    join(&mut world, &named("printers"));

    world
        .out
        .internal_event(InternalEvent::AgentMakesWay(agent(), Epoch(OLD)));
    world.end_agent(&agent(), OLD);
    world
}

fn assert_ends_after(world: &mut World, seconds: u64) {
    wait(world, seconds - 1);
    assert_eq!(subscribers(world), [(ME, OLD)]);
    wait(world, 1);
    assert_eq!(subscribers(world), []);
}

fn wait(world: &mut World, seconds: u64) {
    for _ in 0..seconds {
        world.now.at = world.now.at + Duration::from_secs(1);
        world.registry.review_paused(world.now, &world.gossip, &mut world.out);
        world.settle();
    }
}

fn join(world: &mut World, group: &Name) {
    world
        .registry
        .join(world.now, group, Some(&agent()), Metadata::new(), &mut world.out)
        .unwrap();
    world.settle();
}

/// Publishes the status of the next instance.
fn report(world: &mut World, phase: AgentPhase, crash_epoch: Epoch) {
    let status = AgentStatus {
        epoch: Epoch(NEW),
        serial: 0,
        phase,
        since: world.now.wall,
        restarts: 0,
        exit_times: Vec::new(),
        crash_epoch,
        last_exit: None,
        service_fault: None,
        needs_data_folder: false,
        lease: StackLease::Unlimited,
        last_exit_at: None,
        probes: Vec::new(),
        wait: None,
        memory_mib: 0,
    };
    let record = NodeRecord::Agent(Arc::new(status));
    world.out.publish_record(NodeRecordKey::Agent(agent()), Some(record));
    world.settle();
}

fn intent(run: bool) -> SharedValue {
    SharedValue::Intent(Arc::new(Intent {
        run,
        serial: 0,
        moves: 0,
        pin: None,
        owner: ME,
        data_set: DataSetId::default(),
        has_first_data: false,
        moved_from: None,
    }))
}

fn subscribers(world: &World) -> Vec<(NodeId, u64)> {
    let members = world.registry.members(&topic());
    members.iter().map(|member| (member.node, member.epoch.0)).collect()
}

fn agent() -> Name {
    named("reader")
}

fn topic() -> Name {
    named("topic/news")
}
