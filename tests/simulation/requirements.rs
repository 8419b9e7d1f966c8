//! Forecasts and takeovers follow the requirements that the nodes have checked beforehand.

use std::{slice, time::Duration};

use covey_node_logic::{Command, Input, node::FailoverTargetView, problems::ProblemKind};
use covey_simulator::{World, workload};
use covey_types::{
    Name,
    agent::{AgentSpec, DataFolder, Program, Runtime},
};

use crate::harness::{all_run, each_seed, machine_of, name, setup, starts};

const CAUSE: &str = "the program datasette is not installed";
const SOON: Duration = Duration::from_secs(5);

#[test]
fn program_of_one_node_is_reported_before_any_loss() {
    let (mut world, books) = cluster_with_program(0, None);
    assert!(forecast(&world).to.is_some());

    report_missing(&mut world, 1);
    report_missing(&mut world, 2);

    let FailoverTargetView { to, waiting, .. } = forecast(&world);
    assert_eq!(to, None);
    assert!(
        waiting[0].starts_with("can only run on ") && waiting[0].contains(CAUSE),
        "{waiting:?}"
    );
    assert!((0..3).all(|index| has_notice(&world, index)));
    assert_eq!(starts(&world, &books), 1);

    world.send_input(2, Input::Unmet([].into()));
    world.run_for(SOON);

    assert_eq!(forecast(&world).to, Some(world.id(2)));
    assert!(!has_notice(&world, 0));
}

#[test]
fn takeover_skips_the_node_without_the_program_for_every_seed() {
    each_seed("requirements::takeover_skips", 0..40, |seed| {
        let (mut world, books) = cluster_with_program(seed, None);
        let lacking = world.index(forecast(&world).to.unwrap()).unwrap();
        report_missing(&mut world, lacking);

        world.kill(0);

        assert!(all_run(&mut world, slice::from_ref(&books), SOON));
        assert_eq!((machine_of(&world, &books), starts(&world, &books)), (3 - lacking, 2));
        Ok(())
    });
}

#[test]
fn outdated_check_prevents_no_takeover() {
    let (mut world, books) = cluster_with_program(0, None);
    report_missing(&mut world, 1);
    report_missing(&mut world, 2);

    world.kill(0);

    assert!(all_run(&mut world, slice::from_ref(&books), SOON));
}

#[test]
fn data_is_copied_to_the_node_that_has_the_program() {
    let (mut world, books) = cluster_with_program(0, Some(DataFolder::default()));
    assert!(world.call(0, &books).is_some());
    let keepers = |world: &World| {
        world
            .agent(0, &books)
            .and_then(|agent| agent.data)
            .map_or_else(Vec::new, |data| data.nodes)
    };
    assert!(world.run_until(Duration::from_mins(1), |world| keepers(world).len() == 1));
    let lacking = world.index(keepers(&world)[0]).unwrap();

    report_missing(&mut world, lacking);

    let capable = world.id(3 - lacking);
    assert!(world.run_until(Duration::from_mins(1), |world| keepers(world).contains(&capable)));
}

/// Returns a cluster of three nodes, with an agent on machine 0.
fn cluster_with_program(seed: u64, data: Option<DataFolder>) -> (World, Name) {
    let mut world = World::cluster(setup(seed, 3));
    let books = name("books");
    let program = Program { command: vec!["datasette".to_owned()], ..Program::default() };
    let spec =
        AgentSpec { runtime: Runtime::Program(program), data, ..workload::spec(books.clone()) };
    let start =
        Command::StartAgent { spec: Box::new(spec), pin: Some(world.id(0)), replace: false };
    assert!(world.ask(0, start).is_some_and(|result| result.is_ok()));
    assert!(all_run(&mut world, slice::from_ref(&books), SOON));
    (world, books)
}

/// Lets a machine report that it lacks everything that its node asks it to check.
fn report_missing(world: &mut World, index: usize) {
    let requirements = world.node(index).unwrap().requirements();
    assert_eq!(requirements.len(), 1);
    let unmet = requirements
        .into_iter()
        .map(|requirement| (requirement, CAUSE.to_owned()));
    world.send_input(index, Input::Unmet(unmet.collect()));
    world.run_for(SOON);
}

/// Returns the forecast of machine 1 for the loss of machine 0.
fn forecast(world: &World) -> FailoverTargetView {
    world
        .node(1)
        .unwrap()
        .failover_targets(world.id(0))
        .unwrap()
        .remove(0)
}

fn has_notice(world: &World, index: usize) -> bool {
    let problems = world.node(index).unwrap().problems();
    problems
        .iter()
        .any(|problem| problem.kind == ProblemKind::NoFailover && problem.subject.agent().is_some())
}
