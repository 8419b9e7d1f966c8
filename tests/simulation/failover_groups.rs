//! Stacks of one home computer, machine 0, fail over and return together (S19 and S20).

mod drills;
mod generated;
pub(crate) mod household;
mod partitions;
mod returns;

use std::time::Duration;

use covey_node_logic::{Command, CommandError, Input, supervision::FailoverGroups};
use covey_types::agent::{Project, Requirement};
use serde_json::json;

use self::household::{Household, LATER, MOVABLE, SOON, TIED_TO_PROXY, spec_of};
use crate::harness::{each_seed, name, starts};

#[test]
fn group_continues_as_the_verdict_says_and_returns_for_every_seed() {
    each_seed("failover_groups::group_continues", 0..8, |seed| {
        let mut home = Household::new(seed);
        let forecast = home.world.node(1).unwrap().forecast();
        assert!(
            forecast
                .verdict
                .unwrap()
                .text
                .ends_with("fails, 9 of 12 agents continue.")
        );
        assert!(home.reason("zigbee").contains("it needs /dev/ttyUSB0 there"));
        assert!(home.reason("dongle").contains("waits for zigbee"));
        let standby = home.world.index(forecast.takeovers[&name("wiki")]).unwrap();

        home.world.power_off(0);
        home.run_for(LATER)?;
        home.assert_on(&MOVABLE, Some(standby));
        home.assert_on(&["zigbee", "dongle", "files"], None);

        home.world.boot(0);
        home.run_for(SOON)?;
        home.assert_on(&["zigbee", "dongle"], Some(0));
        home.assert_on(&["files"], None);

        home.run_for(LATER)?;
        home.assert_all_at_home();
        Ok(())
    });
}

#[test]
fn stack_that_lacks_something_waits_only_with_those_that_need_it() {
    let mut home = Household::new(0);
    let clash = |stack| (Requirement::NoClash(name(stack)), "port 80 is in use".to_owned());
    home.world
        .send_input(1, Input::Unmet([clash("scanner"), clash("edge")].into()));
    home.run_for(SOON).unwrap();
    assert!(home.reason("edge").contains("port 80 is in use"));
    assert!(home.reason("wiki").contains("without its reverse proxy edge"));
    assert!(home.reason("archive").contains("waits for scanner"));

    home.world.power_off(0);
    home.run_for(LATER).unwrap();

    home.assert_on(&["scanner", "archive", "edge"], None);
    home.assert_on(&["db", "vpn", "torrent", "clock"], Some(1));
}

#[test]
fn verdict_counts_no_app_whose_database_stays_behind() {
    let mut home = Household::new(0);
    let clash = (Requirement::NoClash(name("db")), "the name is taken".to_owned());

    home.world.send_input(1, Input::Unmet([clash].into()));
    home.run_for(SOON).unwrap();

    assert!(home.reason("blog").contains("without its database in db"));
    assert!(
        home.world
            .node(1)
            .unwrap()
            .forecast()
            .takeovers
            .contains_key(&name("wiki"))
    );
}

#[test]
fn small_standby_runs_the_most_important_stacks_that_fit() {
    let mut home = Household::new(0);
    let standby_mib = home.world.node_view(1, 1).unwrap().memory_mib;
    let usage = [("edge", 30), ("db", 30), ("blog", 10), ("wiki", 25), ("clock", 5)].map(
        |(stack, percent)| {
            let (_, epoch) = home.world.instances(&name(stack))[0];
            (name(stack), epoch, standby_mib / 100 * percent)
        },
    );
    home.world.send_input(0, Input::AgentMemory(usage.into()));
    home.run_for(SOON).unwrap();
    assert!(home.reason("wiki").contains("too little memory"));

    home.world.power_off(0);
    home.run_for(LATER).unwrap();
    home.assert_on(&["edge", "db", "blog", "clock"], Some(1));
    home.assert_on(&["wiki"], None);

    home.world.boot(0);
    home.run_for(LATER).unwrap();
    home.assert_all_at_home();
}

#[test]
fn tied_stacks_choose_the_standby_that_suits_most_of_them() {
    let mut home = Household::new(1);
    let first_choice = home.world.node(1).unwrap().forecast().takeovers[&name("wiki")];
    let lacking = home.world.index(first_choice).unwrap();
    let clash = (Requirement::NoClash(name("edge")), "port 80 is in use".to_owned());
    home.world.send_input(lacking, Input::Unmet([clash].into()));
    home.run_for(SOON).unwrap();

    home.world.power_off(0);
    home.run_for(LATER).unwrap();

    home.assert_on(&TIED_TO_PROXY, Some(3 - lacking));
}

#[test]
fn tied_stack_moves_only_with_its_group_for_every_seed() {
    each_seed("failover_groups::tied_stack_moves", 0..4, |seed| {
        let mut home = Household::new(seed);
        let to = Some(home.world.id(1));

        home.execute(Command::StopAgent { name: name("blog") });
        for stack in ["wiki", "blog", "scanner", "archive", "vpn"] {
            let refusal = home.world.ask(0, Command::MoveAgent { name: name(stack), to });
            assert!(matches!(refusal, Some(Err(CommandError::Tied { .. }))), "{refusal:?}");
        }
        home.execute(Command::ResumeAgent { name: name("blog") });
        home.run_for(Duration::from_secs(5))?;
        home.execute(Command::MoveGroup { name: name("wiki"), to });
        home.run_for(LATER)?;
        home.assert_on(&MOVABLE, Some(1));
        home.assert_on(&["zigbee", "files"], Some(0));
        assert_eq!(starts(&home.world, &name("archive")), 2);

        home.execute(Command::MoveGroup { name: name("wiki"), to: None });
        home.run_for(SOON)?;
        home.assert_all_at_home();
        Ok(())
    });
}

#[test]
fn move_that_fails_for_one_stack_is_undone_for_all_tied_ones() {
    let mut home = Household::new(0);
    let to = Some(home.world.id(1));
    home.execute(Command::MoveGroup { name: name("wiki"), to });
    home.run_for(Duration::from_secs(10)).unwrap();

    for _ in 0..8 {
        home.world.crash_agent(1, &name("db"));
        home.run_for(Duration::from_secs(3)).unwrap();
    }
    home.run_for(SOON).unwrap();
    home.assert_on(&TIED_TO_PROXY, Some(0));

    // A restart ends the record of the failure.
    home.execute(Command::RestartAgent { name: name("db") });
    home.run_for(LATER).unwrap();
    home.assert_on(&TIED_TO_PROXY, Some(0));
}

#[test]
fn edit_at_home_holds_back_only_the_tied_stacks() {
    let mut home = Household::new(0);
    home.world.power_off(0);
    home.run_for(LATER).unwrap();

    home.world.edit_original(0, &name("wiki")).unwrap();
    home.world.boot(0);
    home.run_for(LATER).unwrap();

    home.assert_on(&TIED_TO_PROXY, Some(1));
    let proxy_host = home.world.node(1).unwrap().main_site();
    assert_eq!(proxy_host, Some(home.world.id(1)));
    let move_home = Command::MoveAgent { name: name("blog"), to: Some(home.world.id(0)) };
    assert!(matches!(home.world.ask(1, move_home), Some(Err(CommandError::Tied { .. }))));
    home.assert_on(&["scanner", "archive", "vpn", "torrent", "clock", "files"], Some(0));
}

#[test]
fn stack_that_goes_home_early_is_followed_at_once() {
    let mut home = Household::new(0);
    home.world.power_off(0);
    home.run_for(LATER).unwrap();
    home.world.boot(0);
    home.run_for(SOON).unwrap();

    home.execute(Command::RestartAgent { name: name("wiki") });
    home.run_for(SOON).unwrap();

    home.assert_on(&TIED_TO_PROXY, Some(0));
}

#[test]
fn drain_takes_the_group_to_one_computer_for_every_seed() {
    each_seed("failover_groups::drain_takes", 0..4, |seed| {
        let mut home = Household::new(seed);
        let (node, deadline) = (home.world.id(0), Duration::from_mins(10));

        home.execute(Command::Drain { node, deadline });
        home.run_for(SOON * 2)?;

        let standby = home.machine_of("wiki").filter(|machine| *machine != 0);
        assert!(standby.is_some());
        home.assert_on(&MOVABLE, standby);
        Ok(())
    });
}

#[test]
fn reader_stays_at_home_once_its_folder_has_no_owner() {
    let mut home = Household::new(0);

    home.execute(Command::RemoveAgent { name: name("scanner") });
    home.run_for(SOON).unwrap();

    home.assert_on(&["archive"], Some(0));
    assert!(home.reason("archive").contains("no stack has /srv/scanner as data"));
    home.world.power_off(0);
    home.run_for(LATER).unwrap();
    home.assert_on(&["archive"], None);
}

#[test]
fn proxy_and_database_start_before_the_applications() {
    let mut home = Household::new(0);
    let earlier = home.world.starts.len();

    home.world.power_off(0);
    home.run_for(LATER).unwrap();

    let starts = &home.world.starts[earlier..];
    let position = |stack| starts.iter().position(|start| start.name == name(stack)).unwrap();
    assert!(position("edge").max(position("db")) < position("blog").min(position("wiki")));
}

#[test]
fn stack_continues_without_the_service_that_has_a_device() {
    let mut home = Household::movable(0);
    let project = json!({
        "compose_name": "house",
        "services": {
            "radio": { "image": "radio", "privileges": { "devices": ["/dev/ttyUSB0"] } },
            "web": { "image": "web", "network": "host" },
        },
        "home_services": ["radio"],
    });
    let project =
        Project { home: Some(home.world.id(0)), ..serde_json::from_value(project).unwrap() };
    home.adopt(project.into_spec(name("house"), Vec::new()), 0);
    let lack = (Requirement::Path("/dev/ttyUSB0".to_owned()), "there is no device".to_owned());
    home.world.send_input(1, Input::Unmet([lack].into()));
    home.run_for(SOON).unwrap();
    let verdict = home.world.node(1).unwrap().forecast().verdict.unwrap();
    assert!(
        verdict
            .text
            .ends_with("all 10 agents continue, 1 of them without some services.")
    );

    home.world.power_off(0);
    home.run_for(LATER).unwrap();
    home.assert_on(&["house"], Some(1));
    let problems = home.world.node(1).unwrap().problems();
    assert!(
        problems
            .iter()
            .any(|problem| problem.text == "house runs without radio")
    );
    assert!(format!("{problems:?}").contains("house does not have all services there."));

    // The waiting service is a reason not to wait for the night.
    home.world.boot(0);
    home.run_for(LATER).unwrap();
    home.assert_on(&["house", "edge", "clock"], Some(0));
}

#[test]
fn proxy_of_a_second_home_keeps_its_place_in_either_loss() {
    for (lost, survivor) in [(0, 1), (1, 0)] {
        let proxies = ["edge", "second-edge"];
        let mut home = Household::movable(0);
        home.adopt(spec_of(proxies[1], home.world.id(1)), 1);
        for (machine, foreign) in [(0, proxies[1]), (1, proxies[0])] {
            let clash = (Requirement::NoClash(name(foreign)), "port 80 is in use".to_owned());
            home.world.send_input(machine, Input::Unmet([clash].into()));
        }
        home.run_for(SOON).unwrap();
        assert!(home.reason("wiki").contains("without its reverse proxy edge"));

        home.world.power_off(lost);
        home.run_for(LATER).unwrap();
        assert_eq!(home.machine_of(proxies[lost]), None);
        assert_eq!(home.machine_of("wiki"), Some(survivor));

        home.world.boot(lost);
        home.run_for(LATER).unwrap();
        home.assert_on(&MOVABLE, Some(0));
        home.assert_on(&proxies[1..], Some(1));
        assert_eq!(starts(&home.world, &name(proxies[survivor])), 1);
    }
}

#[test]
fn verdict_names_what_stops_besides_agents() {
    let mut home = Household::new(0);
    let voter = home.world.id(0);

    home.world
        .send_input(0, Input::OutsideServers(vec!["Samba".to_owned()]));
    home.world.send_input(1, Input::VotingMembers([voter].into()));
    home.run_for(SOON).unwrap();

    let verdict = home.world.node(1).unwrap().forecast().verdict.unwrap();
    assert!(verdict.also_stops[0].ends_with("stay behind: Samba."), "{verdict:?}");
    assert!(verdict.also_stops[1].starts_with("Votes, auctions and locks pause"), "{verdict:?}");
}

#[test]
fn outlook_of_a_plan_agrees_with_the_verdict() {
    let home = Household::new(0);
    let node = home.world.node(1).unwrap();
    let specs: Vec<_> = node.specs().map(AsRef::as_ref).collect();

    let outlook = FailoverGroups::outlook(&specs);

    let mut down = node.failover_targets(home.world.id(0)).unwrap();
    down.retain(|target| !target.continues());
    assert!(outlook.keys().eq(down.iter().map(|target| &target.agent)), "{outlook:?}");
}
