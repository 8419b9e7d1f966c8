//! A member that lies: it changes nothing beyond its role, and no program runs where it is refused.

mod backup;
mod devices;
mod domain;
mod limits;
mod random;

use std::{sync::Arc, time::Duration};

use covey_node_logic::{
    Command, CommandOutcome, Input, Node,
    gossip::signature::sign,
    message::{GossipDelta, Message, Publication, ShardDelta, SyncMessage},
    outbox::StoreRecord,
    records::{
        Amendment, NodeRecord, NodeRecordKey, RecordKind, Scheduling, SharedKey, SharedValue,
        SharedWrite,
    },
};
use covey_simulator::{World, workload};
use covey_types::{
    Incarnation, Name, NodeId, Wall,
    agent::{AgentSpec, DataSetId, Intent, PartitionClass, Program, ProgramPolicy, Runtime},
    certificate::Role,
    hlc::Stamp,
    node_summary::{NodeSummary, RequestProgress, RequestView},
};

use crate::harness::{name, run_agent, setup};

const TIMEOUT: Duration = Duration::from_secs(30);
const YEAR_MS: u64 = 365 * 86_400_000;

#[test]
fn rows_that_an_observer_adds_to_its_disk_reach_no_member() {
    let mut world = World::cluster(setup(1, 4));
    let observer = world.id(3);
    run(&mut world, 0, Command::SetRole { node: observer, role: Role::Observer });
    let [model, forged] = ["model", "forged"].map(name);
    run_agent(&mut world, 0, &model);
    let genuine = node(&world, 1).shared().write_of(&SharedKey::Spec(model)).unwrap();
    world.kill(3);

    for (key, value) in pinned_program(&forged, world.id(2)) {
        world
            .disk_mut(3)
            .write(StoreRecord::Shared(SharedWrite { key, value, ..genuine.clone() }));
    }
    world.boot(3);
    world.run_for(Duration::from_secs(10));

    assert!(node(&world, 3).spec(&forged).is_some());
    assert!((0..3).all(|index| node(&world, index).spec(&forged).is_none()));
    assert_eq!(starts_on(&world, &forged, 2), 0);
}

#[test]
fn intent_does_not_make_a_node_the_owner_of_a_foreign_program() {
    let mut world = World::cluster(setup(1, 3));
    refuse_foreign_programs(&mut world, 0);
    let agent = name("foreign");

    let stamp = fresh_stamp(&world, 1);
    let writes = pinned_program(&agent, world.id(0))
        .map(|(key, value)| signed(&world, 1, SharedWrite::new(key, stamp, value)));
    send(&mut world, 1, 0, GossipDelta::Shared(writes.to_vec()));

    assert!(world.run_until(TIMEOUT, |world| !world.instances(&agent).is_empty()));
    assert_eq!(starts_on(&world, &agent, 0), 0);
    assert_eq!(node(&world, 0).agent_owner(&agent), Some(world.id(1)));
}

#[test]
fn worker_does_not_start_a_stopped_agent() {
    let mut world = World::cluster(setup(1, 3));
    let worker = world.id(2);
    run(&mut world, 0, Command::SetRole { node: worker, role: Role::Worker });
    let agent = name("backup");
    let spec = Box::new(program(&agent, "overwrite"));
    run(&mut world, 0, Command::CreateAgent { spec, pin: None });
    assert!(world.run_until(TIMEOUT, |world| agree(world, [0, 1, 2])));
    let [_, (intent_key, intent)] = pinned_program(&agent, worker);
    let of = node(&world, 0).shared().stamp(&intent_key).unwrap();
    let amendment =
        Amendment { of, finished: false, moves: 1, pin: Some(worker), move_outcome: None };
    let amendment_key = SharedKey::Amendment(agent.clone());
    let stamp = fresh_stamp(&world, 2);
    let writes = [
        (intent_key.clone(), intent),
        (amendment_key.clone(), SharedValue::Amendment(Arc::new(amendment))),
    ]
    .map(|(key, value)| signed(&world, 2, SharedWrite::new(key, stamp, value)));

    send(&mut world, 2, 0, GossipDelta::Shared(writes.to_vec()));
    world.run_for(Duration::from_secs(10));

    assert_eq!(node(&world, 0).shared().stamp(&intent_key), Some(of));
    assert_eq!(node(&world, 0).shared().stamp(&amendment_key), Some(stamp));
    assert!((0..3).all(|index| starts_on(&world, &agent, index) == 0));
}

#[test]
fn amendment_by_a_worker_lapses_with_the_next_command() {
    let mut world = World::cluster(setup(1, 3));
    let worker = world.id(2);
    run(&mut world, 0, Command::SetRole { node: worker, role: Role::Worker });
    let agent = name("notes");
    start_program(&mut world, 0, program(&agent, "serve"), Some(0));
    assert!(world.run_until(TIMEOUT, |world| starts_on(world, &agent, 0) == 1));
    let of = node(&world, 0)
        .shared()
        .stamp(&SharedKey::Intent(agent.clone()))
        .unwrap();
    let amendment =
        Amendment { of, finished: true, moves: u32::MAX, pin: Some(worker), move_outcome: None };
    let key = SharedKey::Amendment(agent.clone());
    let value = SharedValue::Amendment(Arc::new(amendment));
    let write = signed(&world, 2, SharedWrite::new(key, fresh_stamp(&world, 2), value));
    send(&mut world, 2, 0, GossipDelta::Shared(vec![write]));
    assert!(world.run_until(TIMEOUT, |world| world.instances(&agent).is_empty()));

    run(&mut world, 0, Command::RestartAgent { name: agent.clone() });

    assert!(world.run_until(TIMEOUT, |world| starts_on(world, &agent, 0) == 2));
    assert_eq!(starts_on(&world, &agent, 2), 0);
}

#[test]
fn foreign_program_does_not_replace_an_own_one_in_place() {
    let mut world = World::cluster(setup(1, 3));
    refuse_foreign_programs(&mut world, 0);
    let agent = name("notes");
    start_program(&mut world, 0, program(&agent, "own"), Some(0));
    assert!(world.run_until(TIMEOUT, |world| {
        starts_on(world, &agent, 0) == 1 && world.agent(1, &agent).is_some()
    }));

    start_program(&mut world, 1, program(&agent, "foreign"), None);

    assert!(world.run_until(TIMEOUT, |world| world.starts.len() > 1));
    assert_eq!(starts_on(&world, &agent, 0), 1);
}

#[test]
fn stamp_centuries_ahead_is_overwritten_and_moves_no_clock() {
    let mut world = World::cluster(setup(1, 3));
    let target = world.id(2);
    let key = SharedKey::Scheduling(target);
    let cordon =
        SharedValue::Scheduling(Arc::new(Scheduling { cordoned: true, drain_until: None }));
    let stamp =
        Stamp { wall: Wall(World::EPOCH_MS + 299 * YEAR_MS), counter: u32::MAX, node: world.id(1) };
    let write = signed(&world, 1, SharedWrite::new(key.clone(), stamp, cordon.clone()));
    send(&mut world, 1, 0, GossipDelta::Shared(vec![write]));
    let cordon_count = |world: &World| {
        (0..3)
            .filter(|index| node(world, *index).shared().get(&key) == Some(&cordon))
            .count()
    };
    assert!(world.run_until(TIMEOUT, |world| cordon_count(world) == 3));

    run(&mut world, 0, Command::Cordon { node: target, on: false });

    assert!(world.run_until(TIMEOUT, |world| cordon_count(world) == 0));
    let agent = name("later");
    run_agent(&mut world, 0, &agent);
    let later_stamp = node(&world, 0).shared().stamp(&SharedKey::Spec(agent)).unwrap();
    assert!(later_stamp.wall < Wall(World::EPOCH_MS + YEAR_MS), "{later_stamp:?}");
}

#[test]
fn records_published_in_the_name_of_another_are_ignored() {
    let mut world = World::cluster(setup(1, 3));
    let before = node(&world, 0).digest().nodes;
    let publication = Publication::Delta(summary_with_request(world.id(2)));
    let from = world.id(1);

    world.send_input(0, Input::Published { from, publication });

    assert_eq!(node(&world, 0).digest().nodes, before);
}

#[test]
fn join_request_counts_only_from_the_admin_that_received_it() {
    let mut world = World::cluster(setup(1, 3));
    let delta = summary_with_request(world.id(2));

    send(&mut world, 1, 0, delta.clone());

    assert_eq!(node(&world, 0).pairing().requests, []);
    send(&mut world, 2, 0, delta);
    assert_eq!(node(&world, 0).pairing().requests.len(), 1);
}

/// Returns a summary of `origin` with a join request, as the first record of a later incarnation.
fn summary_with_request(origin: NodeId) -> GossipDelta {
    let request = RequestView {
        node: NodeId([9; 32]),
        name: "guest".to_owned(),
        os: "linux".to_owned(),
        digits: "123456".to_owned(),
        words: Vec::new(),
        expires: Wall(World::EPOCH_MS + YEAR_MS),
        host: None,
        progress: RequestProgress::Open,
    };
    let summary = NodeSummary { requests: vec![request], ..NodeSummary::placeholder(origin) };
    GossipDelta::Shard(ShardDelta {
        origin,
        incarnation: Incarnation(World::EPOCH_MS + YEAR_MS),
        kind: RecordKind::Node,
        from: 0,
        to: 1,
        whole: false,
        changes: vec![(1, NodeRecordKey::Summary, Some(NodeRecord::Summary(Arc::new(summary))))],
    })
}

fn node(world: &World, index: usize) -> &Node {
    world.node(index).unwrap()
}

/// Executes a command that must succeed.
fn run(world: &mut World, index: usize, command: Command) {
    assert_eq!(world.ask(index, command), Some(Ok(CommandOutcome::Done)));
}

/// Lets a node run only its own programs, and waits until all nodes know that.
fn refuse_foreign_programs(world: &mut World, index: usize) {
    run(world, index, Command::SetPrograms { programs: ProgramPolicy::Own });
    assert!(world.run_until(TIMEOUT, |world| {
        let mut views = world.live().map(|(viewer, _)| world.node_view(viewer, index));
        views.all(|view| view.is_some_and(|view| view.programs == ProgramPolicy::Own))
    }));
}

fn program(agent: &Name, command: &str) -> AgentSpec {
    let program = Program { command: vec![command.to_owned()], ..Program::default() };
    AgentSpec {
        runtime: Runtime::Program(program),
        class: PartitionClass::AnyPartition,
        ..workload::spec(agent.clone())
    }
}

/// Starts or replaces an agent from machine `index`, pinned to machine `pin`.
fn start_program(world: &mut World, index: usize, spec: AgentSpec, pin: Option<usize>) {
    let pin = pin.map(|pin| world.id(pin));
    run(world, index, Command::StartAgent { spec: Box::new(spec), pin, replace: true });
}

/// Returns specification and intent of a program that is pinned to `target` and claims to be its
/// own.
fn pinned_program(agent: &Name, target: NodeId) -> [(SharedKey, SharedValue); 2] {
    let intent = Intent {
        run: true,
        serial: 0,
        moves: 0,
        pin: Some(target),
        owner: target,
        data_set: DataSetId::default(),
        has_first_data: false,
        moved_from: None,
    };
    [
        (SharedKey::Spec(agent.clone()), SharedValue::Spec(Arc::new(program(agent, "intrude")))),
        (SharedKey::Intent(agent.clone()), SharedValue::Intent(Arc::new(intent))),
    ]
}

fn starts_on(world: &World, agent: &Name, machine: usize) -> usize {
    world
        .starts
        .iter()
        .filter(|start| start.name == *agent && start.machine == machine)
        .count()
}

/// Returns a stamp in the name of machine `index` that is later than all clocks.
fn fresh_stamp(world: &World, index: usize) -> Stamp {
    let wall = Wall(World::EPOCH_MS) + world.now() + Duration::from_secs(5);
    Stamp { wall, counter: 0, node: world.id(index) }
}

/// Signs a write with the key of machine `signer`, for the cluster of the first machine.
fn signed(world: &World, signer: usize, mut write: SharedWrite) -> SharedWrite {
    sign(world.machine(signer).key(), node(world, 0).cluster(), std::slice::from_mut(&mut write));
    write
}

/// Delivers changes as anti-entropy does.
fn send(world: &mut World, from: usize, to: usize, delta: GossipDelta) {
    let from = world.id(from);
    let message = Message::Repair(SyncMessage::Changes(delta));
    world.send_input(to, Input::Message { from, message });
}

/// Returns `true` if the nodes of `machines` hold the same shared values.
fn agree(world: &World, machines: [usize; 3]) -> bool {
    let [first, second, third] = machines.map(|index| node(world, index).shared().digest());
    first == second && second == third
}
