//! Checkpoints that an old version has left in the database. `tests/cluster/versions/state.rs` runs
//! that version beside this one.

use std::sync::Arc;

use covey_types::{
    agent::{AgentSpec, AgentState, DataOperation, DataSetId, Handoff, PartitionClass},
    certificate::Role,
    hlc::Stamp,
    ids::{Epoch, Name, NodeId},
};
use ed25519_dalek::SigningKey;

use super::{TestNode, echo, now};
use crate::{
    node::Command,
    outbox::StoreRecord,
    problems::ProblemKind,
    records::{SharedKey, SharedValue, SharedWrite, Snapshot, SnapshotVersion},
    supervision::{conversion::is_converted, desired_state},
};

/// Time after which a node has given up on the members that it has not seen since its start.
const RETURN_MS: u64 = 120_000;

#[test]
fn agent_does_not_start_before_its_checkpoint_is_imported() {
    let mut node = upgraded(with_agent(PartitionClass::Witnessed), &[]);

    node.run_for_ms(3_000);

    assert_eq!(imports(&node), [(data_set(&node), state())]);
    assert_eq!(node.started, []);
}

#[test]
fn checkpoint_stays_and_is_imported_again_until_it_is_a_snapshot() {
    let mut node = upgraded(with_agent(PartitionClass::Witnessed), &[]);
    node.run_for_ms(9_000);
    assert_eq!(imports(&node).len(), 2);

    let mut node = node.restart();
    node.run_for_ms(3_000);

    assert_eq!(imports(&node), [(data_set(&node), state())]);
    assert!(!is_converted(&node.node.gossip, node.node.id()));
}

#[test]
fn checkpoint_of_a_stopped_agent_is_imported() {
    let mut node = with_agent(PartitionClass::Witnessed);
    node.command(Command::StopAgent { name: name() });
    let mut node = upgraded(node, &[]);

    node.run_for_ms(3_000);

    assert_eq!(imports(&node), [(data_set(&node), state())]);
}

#[test]
fn checkpoint_of_a_removed_agent_is_deleted() {
    let mut node = upgraded(with_agent(PartitionClass::Witnessed), &[]);

    node.command(Command::RemoveAgent { name: name() });
    node.run_for_ms(3_000);
    node.sync();

    assert!(node.disk.contains(&StoreRecord::Snapshot(name(), None)));
    assert!(is_converted(&node.node.gossip, node.node.id()));
}

#[test]
fn absent_member_is_awaited_until_a_person_accepts_the_loss() {
    let mut node = upgraded(with_agent(PartitionClass::Witnessed), &[Role::Admin]);
    node.run_for_ms(RETURN_MS);
    assert_eq!((imports(&node), node.started.len()), (vec![], 0));
    let problems = node.node.problems();
    assert!(problems.iter().any(|it| it.kind == ProblemKind::DataWaiting), "{problems:?}");

    node.command(Command::AcceptDataLoss { name: name() });
    node.run_for_ms(3_000);

    assert_eq!(imports(&node), [(data_set(&node), state())]);
}

#[test]
fn old_member_gets_a_fence_that_reports_no_disk() {
    let mut node = upgraded(with_agent(PartitionClass::AnyPartition), &[Role::Admin]);

    node.run_for_ms(RETURN_MS);

    let fence = node.node.gossip.shared().get(&SharedKey::StepDown(member(0), name()));
    assert!(matches!(fence, Some(SharedValue::StepDown(it)) if it.set == data_set(&node)));
    let problems = node.node.problems();
    assert!(problems.iter().all(|it| it.kind != ProblemKind::DiskFailing), "{problems:?}");
}

#[test]
fn member_that_may_not_keep_the_state_is_not_awaited() {
    let mut node = upgraded(with_agent(PartitionClass::Witnessed), &[Role::Worker]);

    node.run_for_ms(RETURN_MS);

    assert_eq!(imports(&node).first(), Some(&(data_set(&node), state())));
}

#[test]
fn agent_of_a_cluster_without_checkpoints_starts_at_once() {
    let node = with_agent(PartitionClass::Witnessed);

    assert_eq!((imports(&node), node.started.len()), (vec![], 1));
}

fn with_agent(class: PartitionClass) -> TestNode {
    let mut node = TestNode::start();
    let spec = Box::new(AgentSpec { handoff: Handoff::STATE, class, ..echo(name().as_str()) });
    node.command(Command::StartAgent { spec, pin: None, replace: false });
    node
}

/// Restarts a node with a checkpoint of its agent, and with an absent member for each of `roles`.
fn upgraded(mut node: TestNode, roles: &[Role]) -> TestNode {
    node.sync();
    let version = SnapshotVersion { epoch: Epoch(1), seq: 4, data_set: data_set(&node) };
    let checkpoint = Snapshot { version, state: state() };
    node.disk.push(StoreRecord::Snapshot(name(), Some(checkpoint)));

    let wall = now(0).wall;
    for (index, role) in (0..).zip(roles) {
        let own = &node.node.profile.certificate;
        let certificate = own.issue(&node.node.key, member(index), *role, 2, wall, None);
        node.disk.push(StoreRecord::Shared(SharedWrite::new(
            SharedKey::Member(member(index)),
            Stamp { wall, counter: 0, node: node.node.id() },
            SharedValue::Member(Arc::new(certificate)),
        )));
    }

    node.restart()
}

fn imports(node: &TestNode) -> Vec<(DataSetId, AgentState)> {
    let mut imports = Vec::new();
    for operation in &node.data_operations {
        if let DataOperation::ImportState { set, state } = operation {
            imports.push((*set, state.clone()));
        }
    }
    imports
}

fn data_set(node: &TestNode) -> DataSetId {
    desired_state(&node.node.gossip, &name()).unwrap().intent.data_set
}

fn member(index: u8) -> NodeId {
    NodeId(SigningKey::from_bytes(&[20 + index; 32]).verifying_key().to_bytes())
}

fn name() -> Name {
    Name::new("stock").unwrap()
}

fn state() -> AgentState {
    AgentState::from(b"7".to_vec())
}
