//! Statements of safety hold for all data, and agents stay with the files that no snapshot has.

use std::{slice, time::Duration};

use covey_node_logic::{Command, Input, problems::Operation};
use covey_simulator::World;
use covey_types::{
    Name,
    agent::{AgentSpec, Dependency, OnLoss, PartitionClass, Runtime},
};
use serde_json::json;

use crate::harness::{all_run, machine_of, name, setup, start_agent};

const ALL_COPIED: &str = "All data has a snapshot on a second computer.";
const SOON: Duration = Duration::from_secs(8);

#[test]
fn data_is_not_called_safe_during_its_first_copy_or_a_later_one() {
    let mut world = pair_with(with_data());
    world.run_for(SOON);
    world.slow_copies = Some(SOON * 2);

    for is_first in [true, false] {
        world.call(0, &notes()).unwrap();
        world.run_for(SOON);

        assert!(summary(&world, 0).ends_with("may not be copied yet."), "{}", summary(&world, 0));
        assert_eq!(world.node(0).unwrap().forecast().takeovers.is_empty(), is_first);
        world.run_for(SOON * 2);
        assert!(summary(&world, 0).ends_with(ALL_COPIED), "{}", summary(&world, 0));
    }
}

#[test]
fn copy_of_a_stopped_agent_on_an_absent_computer_does_not_count() {
    let mut world = pair_with(with_data());
    let primary = machine_of(&world, &notes());
    world.call(0, &notes()).unwrap();
    world.command(0, Command::StopAgent { name: notes() });
    world.run_for(SOON);
    assert!(summary(&world, primary).ends_with(ALL_COPIED));

    world.power_off(1 - primary);
    world.run_for(SOON * 2);

    assert!(summary(&world, primary).ends_with("isn't available."), "{}", summary(&world, primary));
}

#[test]
fn only_copy_of_a_removed_agent_is_named_as_an_exception() {
    let mut world = pair_with(with_data());
    let primary = machine_of(&world, &notes());
    world.call(primary, &notes()).unwrap();
    world.command(primary, Command::RemoveAgent { name: notes() });

    start_agent(&mut world, 0, AgentSpec { name: name("wiki"), ..with_data() });
    world.run_for(SOON);
    world.call(0, &name("wiki")).unwrap();
    world.run_for(SOON * 2);

    assert!(summary(&world, 0).ends_with("of notes (removed)."), "{}", summary(&world, 0));
}

#[test]
fn damaged_copy_counts_on_no_computer_until_it_is_repaired() {
    let mut world = pair_with(with_data());
    let primary = machine_of(&world, &notes());
    world.call(0, &notes()).unwrap();
    // The write must be older than those that a takeover may lose.
    world.run_for(Duration::from_mins(6));
    let copy = |world: &World| world.agent(primary, &notes()).unwrap().data.unwrap();
    let content = copy(&world).content;

    for damaged in [vec![content], Vec::new()] {
        let is_damaged = !damaged.is_empty();
        world.send_input(1 - primary, Input::DamagedContent(damaged));
        world.run_for(SOON);

        let ending = if is_damaged {
            "A snapshot of notes is damaged."
        } else {
            ALL_COPIED
        };
        assert!((0..2).all(|index| summary(&world, index).ends_with(ending)));
        assert_eq!(copy(&world).nodes.is_empty(), is_damaged);
        let node = world.node(primary).unwrap();
        assert_eq!(node.forecast().takeovers.is_empty(), is_damaged);
        assert_eq!(node.data_only_on(world.id(primary)).is_empty(), !is_damaged);
    }
}

#[test]
fn folder_of_the_computer_is_named_beside_copied_data() {
    let mut world = pair_with(in_folder());

    world.call(0, &notes()).unwrap();
    world.run_for(SOON);

    let expected = "2 computers are on. Covey takes no snapshots of /srv/notes, used by notes.";
    assert_eq!(summary(&world, 1), expected);
    let problems = world.node(1).unwrap().problems();
    assert!(
        problems
            .iter()
            .any(|problem| problem.text == "notes has no snapshots of /srv/notes")
    );
}

#[test]
fn agent_with_a_folder_fails_over_only_if_the_folder_is_shared() {
    for is_shared in [false, true] {
        let mut spec = AgentSpec { data: None, ..in_folder() };
        spec.placement.shared_folders = is_shared;
        let mut world = pair_with(spec);
        world.run_for(SOON);

        world.power_off(machine_of(&world, &notes()));
        world.run_for(Duration::from_mins(3));

        assert_eq!(world.instances(&notes()).len(), usize::from(is_shared));
    }
}

#[test]
fn no_command_takes_an_agent_from_its_folder_unasked() {
    let mut world = pair_with(in_folder());
    let [home, other] = [0, 1].map(|index| world.id(index));
    let replace = |pin| Command::StartAgent { spec: Box::new(in_folder()), pin, replace: true };
    let unpin = Command::MoveAgent { name: notes(), to: None };

    for command in [replace(Some(other)), replace(None), unpin] {
        world.command(1, command);
        world.run_for(SOON);

        let agent = world.agent(1, &notes()).unwrap();
        assert_eq!((agent.node, agent.pin), (Some(home), Some(home)));
    }
    let stakes = |operation| world.node(1).unwrap().data_at_stake(&operation).len();
    assert_eq!(stakes(Operation::Pin(notes(), other)), 1);
    assert_eq!(stakes(Operation::Pin(notes(), home)), 0);
    assert_eq!(stakes(Operation::Retire(home)), 1);
}

#[test]
fn owner_leaves_only_with_a_stopped_agent_and_its_newest_data() {
    let mut world = pair_with(with_data());
    let stakes = |world: &World| world.node(0).unwrap().data_at_stake(&Operation::Leave);
    for host in [0, 1] {
        let to = Some(world.id(host));
        world.command(0, Command::MoveAgent { name: notes(), to });
        world.run_for(SOON);
        assert!(stakes(&world)[0].text.contains("would run in both clusters"));
    }

    world.slow_copies = Some(SOON * 2);
    world.call(1, &notes()).unwrap();
    world.command(0, Command::StopAgent { name: notes() });
    world.run_for(SOON);
    assert!(stakes(&world)[0].text.contains("without its newest data"));

    world.run_for(SOON * 4);
    assert_eq!(stakes(&world), []);
}

#[test]
fn wait_for_a_stopped_dependency_is_a_problem() {
    let mut world = pair_with(with_data());
    world.command(0, Command::StopAgent { name: notes() });
    world.run_for(SOON);
    let depends_on = vec![Dependency { on: notes(), loss: OnLoss::Ignore }];

    start_agent(&mut world, 0, AgentSpec { name: name("wiki"), depends_on, ..with_data() });
    world.run_for(SOON * 4);

    let problems = world.node(0).unwrap().problems();
    let problem = problems
        .iter()
        .find(|problem| problem.text.starts_with("wiki waits for notes"));
    assert_eq!(problem.unwrap().remedies[0].line, "covey start notes");
}

#[test]
fn verdict_admits_that_locks_and_variables_depend_on_the_voter() {
    for (class, ending) in [
        (PartitionClass::default(), "its agent continues."),
        (PartitionClass::Exclusive, "its agent is down."),
    ] {
        let program = json!({ "command": ["notes"], "stdio": "json_rpc" });
        let runtime = Runtime::Program(serde_json::from_value(program).unwrap());
        let mut world = pair_with(AgentSpec { class, ..AgentSpec::new(notes(), runtime) });
        let host = machine_of(&world, &notes());
        let mut verdict_with_voter = |voter| {
            world.send_input(0, Input::VotingMembers([world.id(voter)].into()));
            world.run_for(Duration::from_secs(1));
            world.node(0).unwrap().forecast().verdict.unwrap()
        };

        let without_learner = verdict_with_voter(1 - host);
        let without_voter = verdict_with_voter(host);

        assert!(without_learner.text.ends_with("its agent continues."), "{without_learner:?}");
        let caveat = without_voter.caveat.as_ref().unwrap();
        assert!(caveat.starts_with("Locks and variables don't work until"), "{caveat}");
        assert!(without_voter.text.ends_with(&format!("{ending} {caveat}")), "{without_voter:?}");
    }
}

/// Returns two computers, of which the first has started the agent.
fn pair_with(spec: AgentSpec) -> World {
    let mut world = World::cluster(setup(0, 2));
    world.found_group();
    world.run_for(Duration::from_secs(1));
    start_agent(&mut world, 0, spec);
    assert!(all_run(&mut world, slice::from_ref(&notes()), SOON));
    world
}

fn with_data() -> AgentSpec {
    crate::data::spec(&notes(), PartitionClass::default())
}

fn in_folder() -> AgentSpec {
    let mut spec = with_data();
    if let Runtime::Program(program) = &mut spec.runtime {
        program.folder = Some("/srv/notes".to_owned());
    }
    spec
}

fn summary(world: &World, index: usize) -> String {
    world.node(index).unwrap().status().summary
}

fn notes() -> Name {
    name("notes")
}
