//! Addresses of stacks: they follow the containers (A3), stay at home (A4), and guide placement.

use std::{net::IpAddr, time::Duration};

use covey_node_logic::{Command, CommandError, Input, supervision::DetachReason};
use covey_types::{
    address::{AddressError, AddressUse},
    agent::{AgentSpec, PortBinding, Project, ProjectService, Requirement},
    alert::ProblemKind,
};

use super::{
    home::{Home, IP, ROUTER, SOON},
    problem,
};
use crate::{
    failover_groups::household::Household,
    harness::{each_seed, machine_of, name, start_agent, starts},
};

#[test]
fn drill_warns_of_a_standby_that_cannot_hold_the_address() {
    let mut home = Home::around(Household::new(0).world);
    let node = home.world.id(0);
    let warning = |home: &Home| home.node(1).drill_plan(node).unwrap().warning;
    home.set_address(AddressUse::Cluster);
    assert!(!warning(&home).contains("will fail"), "{}", warning(&home));

    home.computers[1].is_allowed = false;
    home.run_for(SOON);
    let text = warning(&home);
    assert!(text.contains("will fail") && text.contains("needs your permission"), "{text}");

    home.run(0, Command::StartDrill { node });
    home.run_for(SOON * 6);
    let (_, result) = &home.node(1).drill_view(node).unwrap().stacks[0];
    assert!(result.contains(&IP.to_string()) && result.contains("Settings"), "{result}");
}

#[test]
fn address_outlives_the_node_and_follows_the_stack_for_every_seed() {
    each_seed("address::stacks::address_outlives", 0..8, |seed| {
        let (mut home, host) = home_with_stack(seed);
        home.set_address(usage());

        home.world.kill(host);
        home.run_for(Duration::from_secs(27));
        assert_eq!(home.holder(), host);
        home.run_for(SOON);

        assert_ne!(home.holder(), host);
        assert_eq!(home.holder(), machine_of(&home.world, &name("dns")));
        Ok(())
    });
}

#[test]
fn restart_of_the_node_keeps_the_address_up_for_every_seed() {
    each_seed("address::stacks::restart", 0..8, |seed| {
        let (mut home, host) = home_with_stack(seed);
        home.set_address(usage());

        home.run(host, Command::Detach(DetachReason::Restart));
        home.world.kill(host);
        home.run_for(SOON * 3);
        home.world.disk_mut(host).running_stacks = vec![name("dns")];
        home.world.boot(host);
        home.run_for(SOON * 3);

        assert_eq!((home.holder(), home.downtime), (host, Duration::ZERO));
        Ok(())
    });
}

#[test]
fn stack_avoids_a_computer_that_cannot_hold_its_address() {
    for offset in [1, 2] {
        let (mut home, host) = home_with_stack(1);
        let unable = (host + offset) % 3;
        home.computers[unable].is_allowed = false;
        home.set_address(usage());

        let to = Some(home.world.id(unable));
        let refusal = home.world.ask(0, Command::MoveAgent { name: name("dns"), to });
        home.world.power_off(host);
        home.run_for(SOON * 3);

        assert!(matches!(refusal, Some(Err(CommandError::CannotPlace { .. }))), "{refusal:?}");
        assert_eq!(home.holder(), 3 - host - unable);
    }
}

#[test]
fn cluster_address_follows_the_stacks_of_a_home_computer() {
    let mut home = Home::new(0);
    home.set_address(AddressUse::Cluster);
    let server = 1 - home.holder();
    let mut spec = stack(None);
    spec.set_home(home.world.id(server));

    start_agent(&mut home.world, server, spec);
    home.run_for(SOON);
    assert_eq!(home.holder(), server);

    home.world.power_off(server);
    home.run_for(SOON * 4);
    assert_eq!(home.holder(), machine_of(&home.world, &name("dns")));
}

#[test]
fn computer_without_an_engine_is_no_stand_in() {
    let (mut home, host) = home_with_stack(1);
    home.set_address(usage());

    for offset in [1, 2] {
        assert_eq!(home.node(host).address_views()[0].note, None);
        let unmet = [(Requirement::Engine, "no Docker".to_owned())];
        home.world.send_input((host + offset) % 3, Input::Unmet(unmet.into()));
        home.run_for(SOON);
    }

    let view = home.node(host).address_views().remove(0);
    let caveats = Vec::from_iter(view.computers.iter().filter_map(|it| it.caveat.as_deref()));
    assert_eq!(caveats, ["it can't run dns (no Docker)"; 2]);
    assert!(view.note.is_some());
}

#[test]
fn new_address_neither_stops_nor_moves_a_stack() {
    let (mut home, host) = home_with_stack(0);
    home.computers[host].is_allowed = false;

    home.set_address(usage());

    assert_eq!(starts(&home.world, &name("dns")), 1);
    assert_eq!(machine_of(&home.world, &name("dns")), host);
    assert!(problem(&home, ProblemKind::AddressDown).is_some());
}

#[test]
fn laptop_raises_no_address_in_another_network_with_the_same_subnet() {
    let (mut home, _) = home_with_stack(0);
    home.run(0, Command::SetPortable { portable: Some(true) });
    home.run(0, Command::MoveAgent { name: name("dns"), to: Some(home.world.id(0)) });
    home.set_address(usage());
    assert_eq!(home.holder(), 0);
    home.world.power_off(1);

    home.computers[0].router = Some([0xca; 6]);
    home.run_for(SOON);
    home.run(0, Command::SetHome { home: true });
    home.run_for(SOON);
    assert!(home.node(0).address_plan().holds.is_empty() && home.raises == 0);

    home.computers[0].router = Some(ROUTER);
    home.run_for(SOON);
    assert_eq!(home.holder(), 0);
}

#[test]
fn later_stack_of_the_same_name_inherits_no_address() {
    let (mut home, _) = home_with_stack(0);
    home.set_address(usage());

    home.run(0, Command::RemoveAgent { name: name("dns") });
    start_agent(&mut home.world, 0, stack(None));
    home.run_for(SOON);

    assert!(home.holders().is_empty() && home.node(1).address_views().is_empty());
}

#[test]
fn stack_that_binds_an_address_takes_no_other_and_keeps_it() {
    let mut home = Home::new(0);
    start_agent(&mut home.world, 0, stack(Some(IP.into())));
    let ip = [10, 0, 0, 201].into();
    let unreachable = AddressError::NothingPublished { name: name("dns"), ip };
    assert_eq!(home.node(0).check_address(&usage(), ip), Err(unreachable.into()));
    home.set_address(usage());

    let refusal = home.world.ask(0, Command::RemoveAddress { usage: usage() });

    assert_eq!(refusal, Some(Err(AddressError::Bound { name: name("dns"), ip: IP }.into())));
}

/// Returns a cluster that runs a stack, and the index of its host.
fn home_with_stack(seed: u64) -> (Home, usize) {
    let mut home = Home::new(seed);
    start_agent(&mut home.world, 0, stack(None));
    home.run_for(SOON);

    let host = machine_of(&home.world, &name("dns"));
    (home, host)
}

/// Returns a stack that publishes port 53 at `address`.
fn stack(address: Option<IpAddr>) -> AgentSpec {
    let bindings =
        vec![PortBinding { address, number: Some(53), target: 53, ..PortBinding::default() }];
    let service =
        ProjectService { image: "dnsmasq".to_owned(), bindings, ..ProjectService::default() };
    let project = Project {
        compose_name: Some("dns".to_owned()),
        services: [("dns".to_owned(), service)].into(),
        ..Project::default()
    };
    project.into_spec(name("dns"), Vec::new())
}

fn usage() -> AddressUse {
    AddressUse::Stack(name("dns"))
}
