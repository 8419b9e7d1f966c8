//! Names with several owners.

use std::sync::Arc;

use covey_types::{
    ids::{Epoch, Name, NodeId},
    name_claim::NameClaimRecord,
    time::Wall,
};

use super::world::{LARGE, ME, SMALL, World, metadata, named};
use crate::{
    outbox::{Liveness, NameError, NameOwner},
    records::{GroupMembership, NodeRecordKey},
};

/// Members on several nodes are removed with their node or agent.
#[test]
fn members_leave_with_their_node_and_their_agent() {
    let mut world = World::new();
    let agent = named("printer");
    world.start_agent(&agent, 7);
    join(&mut world, None).unwrap();
    join(&mut world, Some(&agent)).unwrap();
    for node in [SMALL, LARGE] {
        let membership = GroupMembership { group: group(), agent: None };
        let key = NodeRecordKey::Joined(Arc::new(membership));
        world.receive_record(node, 1, key, Some(NameClaimRecord::without_metadata((Wall(5), 0))));
    }
    assert_eq!(
        members(&world),
        [(SMALL, None), (ME, None), (ME, Some(agent.clone())), (LARGE, None)]
    );

    world.set_liveness(LARGE, Liveness::Absent);
    world.end_agent(&agent, 7);

    assert_eq!(members(&world), [(SMALL, None), (ME, None)]);
}

/// A lookup by key returns each holder with its metadata. An unused key has no holders, as a name
/// or as a group.
#[test]
fn holders_of_a_key_are_found_with_their_metadata() {
    let mut world = World::new();
    let agent = named("printer");
    world.start_agent(&agent, 7);
    let own_metadata = metadata(&[("room", "3")]);
    world
        .registry
        .join(world.now, &group(), Some(&agent), own_metadata, &mut world.out)
        .unwrap();
    let membership = GroupMembership { group: group(), agent: None };
    let claim = NameClaimRecord {
        metadata: metadata(&[("room", "7")]),
        ..NameClaimRecord::without_metadata((Wall(5), 0))
    };
    world.receive_record(SMALL, 1, NodeRecordKey::Joined(Arc::new(membership)), Some(claim));

    let members_of = |key: &Name| -> Vec<_> {
        let members = world.registry.members(key).into_iter();
        members
            .map(|member| (member.node, member.agent, member.epoch, member.metadata))
            .collect()
    };

    let remote_member = (SMALL, None, Epoch(0), metadata(&[("room", "7")]));
    let local_member = (ME, Some(agent.clone()), Epoch(7), metadata(&[("room", "3")]));
    assert_eq!(members_of(&group()), [remote_member, local_member]);
    assert_eq!(members_of(&named("nobody")), []);
    assert_eq!(
        world.registry.owner(&agent),
        Some(NameOwner { node: ME, epoch: Epoch(7), token: None })
    );
    assert_eq!(world.registry.owner(&named("nobody")), None);
}

#[test]
fn leaving_a_group_twice_is_refused() {
    let mut world = World::new();
    join(&mut world, None).unwrap();
    world.registry.quit(group(), None, &mut world.out).unwrap();
    world.settle();

    let second_result = world.registry.quit(group(), None, &mut world.out);

    assert_eq!(second_result, Err(NameError::NotJoined { group: group(), agent: None }.into()));
    assert_eq!(world.registry.groups(), []);
}

#[test]
fn agent_that_does_not_run_here_cannot_join() {
    let mut world = World::new();
    let agent = named("printer");

    let result = join(&mut world, Some(&agent));

    assert_eq!(result, Err(NameError::NotRunningHere { agent }.into()));
}

#[test]
fn later_instance_of_an_agent_is_in_no_group() {
    let mut world = World::new();
    let agent = named("printer");
    world.start_agent(&agent, 7);
    join(&mut world, Some(&agent)).unwrap();

    world.end_agent(&agent, 7);
    world.start_agent(&agent, 8);

    assert_eq!(world.registry.owner(&agent).map(|owner| owner.epoch), Some(Epoch(8)));
    assert_eq!(members(&world), []);
}

fn join(world: &mut World, agent: Option<&Name>) -> Result<(), crate::CommandError> {
    let outcome = world
        .registry
        .join(world.now, &group(), agent, metadata(&[]), &mut world.out);
    world.settle();
    outcome
}

fn members(world: &World) -> Vec<(NodeId, Option<Name>)> {
    let members = world.registry.members(&group());
    members
        .into_iter()
        .map(|member| (member.node, member.agent))
        .collect()
}

fn group() -> Name {
    named("printers")
}
