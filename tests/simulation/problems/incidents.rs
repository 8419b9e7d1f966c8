//! One cause is one entry and one message, however many agents it affects.

use covey_node_logic::{
    Command, CommandOutcome,
    problems::{ProblemKind, ProblemView, RemedyAction},
};
use covey_simulator::workload;
use covey_types::{
    Name,
    agent::{
        AgentSpec, DataFolder, Handoff, MountRecord, Program, Project, ProjectService, Runtime,
    },
};

use super::{NOTHING, home::Home};
use crate::harness::{each_seed, machine_of, name};

/// Machine on which all agents belong.
const SERVER: usize = 0;

#[test]
fn pulled_plug_with_ten_agents_is_one_entry_and_two_messages() {
    each_seed("problems::incidents::pulled_plug", 0..2, |seed| {
        let (mut home, agents) = household(seed, if seed % 2 == 0 { 2 } else { 3 });
        let server = home.name(SERVER);
        let is_only_voter = seed % 2 == 0;

        write_to_all(&mut home, &agents[..4]);
        home.world.power_off(SERVER);
        home.run(15);
        let next = only_entry(&home).next.unwrap();
        assert!(next.text.ends_with("tries to move 10 agents") && next.at.is_some(), "{next:?}");

        if is_only_voter {
            assert!(
                only_entry(&home)
                    .detail
                    .contains(&format!("auctions wait for {server}"))
            );
        }
        home.run(60);
        for _ in 0..8 {
            write_to_all(&mut home, &agents);
            home.run(60);
            assert_eq!(only_entry(&home).text, format!("No connection to {server}"));
        }
        assert_eq!(home.phone.take(), [format!("No connection to {server}")]);
        assert!(home.phone.detail.starts_with("10 agents moved to "), "{}", home.phone.detail);

        home.world.boot(SERVER);

        home.run(60);
        let notice = only_entry(&home);
        assert!(notice.detail.contains("6 agents lost nothing"), "{notice:#?}");
        assert!(notice.next.as_ref().is_some_and(|next| next.at.is_some()), "{notice:#?}");

        home.run(420);
        assert_eq!(home.phone.take(), [format!("{server} is back")]);
        for words in [notice.detail.as_str(), "moves 10 agents back"] {
            assert!(home.phone.detail.contains(words), "{}", home.phone.detail);
        }
        assert!(agents.iter().all(|agent| machine_of(&home.world, agent) == SERVER));
        Ok(())
    });
}

#[test]
fn agent_that_still_fails_long_after_a_takeover_gets_its_own_message() {
    let (mut home, agents) = household(0, 2);
    home.world.power_off(SERVER);
    home.run(70);
    home.phone.take();

    for expected in [&NOTHING[..], &["app-0 keeps crashing"]] {
        for _ in 0..12 {
            home.world.crash_agent(1, &agents[0]);
            home.run(20);
        }
        assert_eq!(home.phone.take(), expected);
    }
}

#[test]
fn agent_that_lacks_its_data_and_a_computer_is_listed_once() {
    let (mut home, agents) = household(0, 2);
    let node = home.world.id(1);
    home.world.ask(SERVER, Command::Cordon { node, on: true });
    home.run(5);

    home.world.stop_router(&[]);
    home.run(90);

    let problems = home.problems(1);
    for agent in &agents {
        let count = problems.iter().filter(|it| it.subject.agent() == Some(agent)).count();
        assert_eq!(count, 1, "{agent}: {problems:#?}");
    }
    assert!(problems.iter().any(|it| it.detail.contains("no other computer can")), "{problems:#?}");
}

#[test]
fn standby_that_is_switched_off_is_one_message() {
    let (mut home, agents) = household(0, 2);
    let standby = home.name(1);

    home.world.command(1, Command::Leave);
    home.run(5);
    home.world.kill(1);
    write_to_all(&mut home, &agents);
    home.run(300);

    assert_eq!(home.phone.take(), [format!("{standby} is off or asleep")]);
}

#[test]
fn wait_of_several_agents_is_one_entry_and_one_message_with_one_button() {
    let mut home = Home::new(0, 2);
    let server = home.name(SERVER);
    let names = vec![name("orders"), name("stock")];
    for agent in &names {
        let spec = Box::new(AgentSpec { handoff: Handoff::STATE, ..workload::spec(agent.clone()) });
        let pin = Some(home.world.id(SERVER));
        home.world
            .ask(SERVER, Command::StartAgent { spec, pin, replace: false });
    }
    home.run(20);

    (0..2).for_each(|machine| home.world.power_off(machine));
    home.run(1);
    home.world.boot(1);
    home.run(300);

    let entry = only_entry(&home);
    assert_eq!(entry.remedies.last().unwrap().action, Some(RemedyAction::ContinueAnyway { names }));
    assert_eq!(home.phone.take(), [entry.text]);
    let stake = format!(
        "The newest data of orders and stock may be on {server}. If you continue anyway, changes \
         that are only on {server} will be missing."
    );
    assert!(home.phone.detail.starts_with(&stake), "{}", home.phone.detail);
}

#[test]
fn full_disk_is_one_entry_and_one_message() {
    for full in [SERVER, 1] {
        let (mut home, agents) = household(0, 2);

        home.world.full_disks.insert(full);
        write_to_all(&mut home, &agents);
        home.run(300);

        let entry = only_entry(&home);
        assert_eq!(
            (entry.kind, entry.consequences.len()),
            (ProblemKind::DiskFull, 10),
            "{entry:#?}"
        );
        assert_eq!(home.phone.take(), [entry.text]);
    }
}

/// Returns a cluster whose server runs five programs and five adopted stacks, all with data.
fn household(seed: u64, machines: usize) -> (Home, Vec<Name>) {
    let mut home = Home::new(seed, machines);
    home.world.found_group();
    let pin = Some(home.world.id(SERVER));
    let agents = Vec::from_iter((0..10).map(|index| name(&format!("app-{index}"))));

    for (index, agent) in agents.iter().enumerate() {
        let command = vec!["serve".to_owned()];
        let spec = if index % 2 == 0 {
            let runtime = Runtime::Program(Program { command, ..Program::default() });
            AgentSpec {
                runtime,
                data: Some(DataFolder::default()),
                ..workload::spec(agent.clone())
            }
        } else {
            home.world.grant_folder(SERVER, agent);
            let folder = format!("/srv/{agent}");
            let service = ProjectService {
                image: "app".to_owned(),
                command,
                volumes: vec![format!("{folder}:/data")],
                ..ProjectService::default()
            };
            let project = Project {
                services: [("app".to_owned(), service)].into(),
                mounts: [(folder, MountRecord::default())].into(),
                home: pin,
                ..Project::default()
            };
            project.into_spec(agent.clone(), Vec::new())
        };
        let start = Command::StartAgent { spec: Box::new(spec), pin, replace: false };
        assert_eq!(home.world.ask(SERVER, start), Some(Ok(CommandOutcome::Done)));
    }

    home.run(20);
    write_to_all(&mut home, &agents);
    home.run(60);
    assert_eq!(home.phone.take(), NOTHING);
    (home, agents)
}

fn write_to_all(home: &mut Home, agents: &[Name]) {
    for agent in agents {
        let host = machine_of(&home.world, agent);
        home.world.write_unasked(host, agent);
    }
}

/// Returns the one entry that the standby lists, apart from the standing notice about its role.
fn only_entry(home: &Home) -> ProblemView {
    let mut entries = home.world.node(1).unwrap().status().problems;
    entries.retain(|entry| entry.text != "Only one admin");
    assert_eq!(entries.len(), 1, "{entries:#?}");
    entries.remove(0)
}
