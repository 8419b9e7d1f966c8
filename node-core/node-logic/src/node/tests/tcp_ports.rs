//! TCP ports: each number belongs to one agent, and the node listens there while the agent runs
//! elsewhere.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    agent::{
        AgentSpec, ExitReason, Port, PortBinding, PortProtocol, PortReach, Program, Project,
        ProjectService, PublishedPort, Runtime, ServiceNetwork, SpecError,
    },
    ids::Name,
};

use super::{TestNode, echo};
use crate::{node::Command, outbox::CommandError, supervision::Update};

#[test]
fn tcp_port_keeps_its_chosen_number_and_no_other_agent_gets_it() {
    let mut node = TestNode::start();
    let number = |node: &TestNode| {
        let agents = node.node.agents();
        agents.iter().find(|agent| agent.id.as_str() == "db").unwrap().ports[0]
            .number
            .unwrap()
    };
    node.command(start(server("db", None), false));
    let chosen_port = number(&node);
    assert!((20_000..30_000).contains(&chosen_port), "{chosen_port}");

    node.command(start(server("db", None), true));
    node.sync();
    node.command(start(server("cache", Some(chosen_port)), false));

    assert_eq!(number(&node), chosen_port);
    let error = SpecError::PortTaken { number: chosen_port, owner: Name::new("db").unwrap() };
    assert_eq!(node.replies.last().unwrap().1, Err(CommandError::Spec(error)));
}

#[test]
fn node_listens_for_an_agent_until_the_agent_starts_there() {
    let mut node = TestNode::start();
    let mut remote_spec = server("db", Some(5_432));
    remote_spec.placement.os = vec!["macos".to_owned()];

    node.command(start(remote_spec, false));
    assert_eq!(node.listeners, BTreeMap::from([(5_432, Name::new("db").unwrap())]));

    node.command(start(server("db", Some(5_432)), true));
    assert_eq!((node.started.len(), node.listeners.len()), (1, 0));

    node.command(Command::StopAgent { name: Name::new("db").unwrap() });
    node.report_exit("db", ExitReason::Stopped);
    assert_eq!(node.listeners, BTreeMap::new(), "clients of a stopped agent are refused");
}

/// A program may bind its port at all addresses, which fails if the node listens on that port at
/// any of them.
#[test]
fn container_listener_is_closed_while_a_local_program_starts() {
    let mut node = TestNode::start();
    let db_listener = BTreeMap::from([(5_432, Name::new("db").unwrap())]);
    node.command(start(server("db", Some(5_432)), false));
    assert_eq!(node.container_listeners, BTreeMap::new());

    node.report_started("db");
    assert_eq!((&node.container_listeners, node.listeners.len()), (&db_listener, 0));

    node.report_exit("db", ExitReason::Exited { code: 1 });
    assert_eq!(node.container_listeners, db_listener, "containers wait for the next instance");

    node.run_for_ms(5_000);
    assert_eq!((node.started.len(), node.container_listeners.len()), (2, 0));
}

#[test]
fn node_serves_agents_to_the_lan_if_their_port_is_shared() {
    let mut node = TestNode::start();
    let port = Port { reach: PortReach::Lan, ..Port::default() };
    let lan_spec = AgentSpec { ports: vec![port], ..server("photos", None) };
    node.command(start(lan_spec.clone(), false));
    node.command(start(AgentSpec { ports: vec![Port::default()], ..server("notes", None) }, false));
    let mut remote_spec = AgentSpec { name: Name::new("films").unwrap(), ..lan_spec };
    remote_spec.placement.os = vec!["macos".to_owned()];
    node.command(start(remote_spec, false));

    let [films, photos] = ["films", "photos"].map(|name| Name::new(name).unwrap());
    assert_eq!(node.entrance.web, BTreeSet::from([films.clone(), photos.clone()]));
    assert_eq!(node.entrance.announced, BTreeMap::from([(photos.clone(), Port::LAN)]));

    node.command(Command::SetPortable { portable: Some(true) });
    assert_eq!(node.entrance.web, BTreeSet::from([photos]), "a laptop serves only its own");
    node.command(Command::SetPortable { portable: Some(false) });

    let ports = vec![Port::default()];
    node.command(start(AgentSpec { ports, ..server("photos", None) }, true));
    assert_eq!(node.entrance.web, BTreeSet::from([films]));
}

#[test]
fn update_opens_a_port_to_the_lan_only_after_its_trial() {
    let mut node = TestNode::start();
    let site = |reach| AgentSpec {
        ports: vec![Port { reach, ..Port::default() }],
        ..server("photos", None)
    };
    node.command(start(site(PortReach::Cluster), false));
    node.report_started("photos");

    node.command(start(site(PortReach::Lan), true));
    assert_eq!(node.entrance.web, BTreeSet::new(), "the previous version still answers");

    node.report_started("photos");
    node.run_for_ms(20_000);
    assert_eq!(node.entrance.web, BTreeSet::from([Name::new("photos").unwrap()]));
}

#[test]
fn tcp_port_for_devices_is_closed_while_its_program_starts() {
    let mut node = TestNode::start();
    let mut spec = server("broker", Some(1_883));
    spec.ports[0].reach = PortReach::Lan;
    node.command(start(spec, false));
    assert_eq!(node.entrance.lan_tcp, BTreeMap::new());

    node.report_started("broker");
    assert_eq!(node.entrance.lan_tcp, BTreeMap::from([(1_883, Name::new("broker").unwrap())]));

    node.report_exit("broker", ExitReason::Exited { code: 1 });
    node.run_for_ms(5_000);
    assert_eq!((node.started.len(), node.entrance.lan_tcp.len()), (2, 0));
}

#[test]
fn starting_project_closes_ports_only_in_the_network_of_the_computer() {
    for (network, open_count) in [(ServiceNetwork::Project, 1), (ServiceNetwork::Host, 0)] {
        let mut node = TestNode::start();
        let ports = vec![PublishedPort { name: "mqtt".to_owned(), target: Some(1_883) }];
        let image = "mosquitto:2".to_owned();
        let service = ProjectService { image, ports, network, ..ProjectService::default() };
        let project =
            Project { services: [("broker".to_owned(), service)].into(), ..Project::default() };
        let port = Port {
            name: "mqtt".to_owned(),
            protocol: PortProtocol::Tcp,
            number: Some(1_883),
            reach: PortReach::Lan,
            ..Port::default()
        };

        node.command(start(project.into_spec(Name::new("home").unwrap(), vec![port]), false));

        assert_eq!((node.started.len(), node.entrance.lan_tcp.len()), (1, open_count));
    }
}

#[test]
fn stacks_of_two_computers_share_a_port_at_which_their_hosts_do_not_listen() {
    let mut node = TestNode::start();

    for (name, home, is_accepted) in [("a", 101, true), ("b", 101, false), ("c", 102, true)] {
        node.command(start(stack(name, home), false));
        node.sync();

        assert_eq!(node.replies.pop().unwrap().1.is_ok(), is_accepted, "{name}");
    }
    assert!(node.entrance.published.is_empty() && node.entrance.lan_published.is_empty());
}

#[test]
fn web_port_of_a_remote_stack_is_forwarded_as_tcp_unless_it_serves_models() {
    for (protocol, reach, is_tcp, is_public) in [
        (PortProtocol::Http, PortReach::Lan, true, true),
        (PortProtocol::Http, PortReach::Cluster, true, false),
        (PortProtocol::Openai, PortReach::Cluster, false, false),
    ] {
        let mut node = TestNode::start();
        let mut spec = stack("wiki", 101);
        spec.placement.os = vec!["macos".to_owned()];
        spec.ports[0].protocol = protocol;
        spec.ports[0].reach = reach;

        node.command(start(spec, false));

        let entrance = &node.entrance;
        let mut ports = entrance.stack_ports.values().flatten();
        assert_eq!(node.listeners.len(), usize::from(is_tcp), "{entrance:?}");
        assert_eq!(entrance.published.is_empty(), is_tcp, "{entrance:?}");
        assert_eq!(entrance.lan_tcp.contains_key(&8_080), is_public, "{entrance:?}");
        assert_eq!(ports.any(|port| port.is_public && port.is_forwarded), is_public);
    }
}

#[test]
fn loopback_port_of_a_stack_is_forwarded_only_at_its_home_and_to_no_container() {
    for (is_home, is_remote) in [(true, true), (false, true), (false, false)] {
        let mut node = TestNode::start();
        let mut spec = stack("wiki", 101);
        spec.placement.os.extend(is_remote.then(|| "macos".to_owned()));
        spec.ports[0].reach = PortReach::Cluster;
        let Runtime::Project(project) = &mut spec.runtime else {
            panic!()
        };
        project.home = project.home.filter(|_| !is_home).or(Some(node.node.me));
        let service = project.services.get_mut("web").unwrap();
        service.bindings[0].address = Some([127, 0, 0, 1].into());

        node.command(start(spec, false));

        assert_eq!(node.listeners.len(), usize::from(is_home));
        assert!(node.container_listeners.is_empty() && node.entrance.published.is_empty());
        assert!(
            node.entrance
                .stack_ports
                .values()
                .flatten()
                .all(|port| port.is_private)
        );
    }
}

#[test]
fn failed_update_leaves_closed_what_it_has_closed() {
    let mut node = TestNode::start();
    let name = Name::new("photos").unwrap();
    let open = Port { reach: PortReach::Lan, published: Some(8_080), ..Port::default() };
    let old_spec = AgentSpec { ports: vec![open], ..server("photos", None) };
    let closed_spec = AgentSpec { ports: vec![Port::default()], ..old_spec.clone() };
    let program = Program { command: vec!["broken".to_owned()], ..Program::default() };
    node.command(start(old_spec.clone(), false));
    node.report_started("photos");

    // The second update opens the port again, but only for its own program.
    for spec in [closed_spec.clone(), old_spec] {
        node.command(start(AgentSpec { runtime: Runtime::Program(program.clone()), ..spec }, true));
        assert!(node.entrance.web.is_empty());
        let update = Update::of(&node.node.gossip, &name).unwrap();
        update.verdict(&name, "it has exited").publish(&mut node.node.out);
        node.run_for_ms(2_000);

        assert_eq!(**node.node.spec(&name).unwrap(), closed_spec);
        assert!(node.entrance.web.is_empty() && node.entrance.published.is_empty());
    }
    node.sync();
    assert_eq!(**node.restart().node.spec(&name).unwrap(), closed_spec);
}

#[test]
fn port_in_the_network_of_the_computer_is_never_forwarded() {
    for is_remote in [false, true] {
        let mut node = TestNode::start();
        let service = ProjectService {
            image: "home".to_owned(),
            ports: vec![PublishedPort { name: "web".to_owned(), target: Some(8_123) }],
            network: ServiceNetwork::Host,
            ..ProjectService::default()
        };
        let project = Project {
            services: [("web".to_owned(), service)].into(),
            compose_name: Some("home".to_owned()),
            ..Project::default()
        };
        let port = Port { number: Some(8_123), reach: PortReach::Lan, ..Port::default() };
        let mut spec = project.into_spec(Name::new("home").unwrap(), vec![port]);
        spec.placement.os.extend(is_remote.then(|| "macos".to_owned()));

        node.command(start(spec, false));

        assert!(node.listeners.is_empty() && node.container_listeners.is_empty());
        assert!(node.entrance.lan_tcp.is_empty() && node.entrance.web.is_empty());
    }
}

#[test]
fn host_name_and_published_number_belong_to_one_agent() {
    let mut node = TestNode::start();
    let host = "shop.example.org".to_owned();
    let owner = Name::new("shop").unwrap();
    let named = Port { hosts: vec![host.clone()], ..Port::default() };
    let published = Port { published: Some(8_080), ..Port::default() };
    let web = |name: &str, port| AgentSpec { ports: vec![port], ..server(name, None) };
    node.command(start(web("shop", Port { published: Some(8_080), ..named.clone() }), false));
    assert_eq!(node.entrance.published, BTreeMap::from([(8_080, owner.clone())]));
    assert!(node.entrance.lan_published.is_empty() && node.entrance.web.is_empty());
    let port_taken = SpecError::PortTaken { number: 8_080, owner: owner.clone() };

    for (spec, error) in [
        (web("toy", named), SpecError::HostTaken { host, owner }),
        (web("toy", published), port_taken.clone()),
        (server("toy", Some(8_080)), port_taken),
    ] {
        node.command(start(spec, false));
        node.sync();
        let error = Err(CommandError::Spec(error));
        assert!(node.replies.drain(..).any(|(_, reply)| reply == error), "{error:?}");
    }
}

#[test]
fn web_port_in_a_container_takes_no_number_of_its_node() {
    let mut node = TestNode::start();
    let mut remote_spec = server("db", Some(5_432));
    remote_spec.placement.os = vec!["macos".to_owned()];
    node.command(start(remote_spec, false));

    let image = "nginx:1".to_owned();
    let runtime = Runtime::standalone(ProjectService { image, ..ProjectService::default() });
    let mut spec = AgentSpec { runtime, ..echo("site") };
    spec.add_port(Port { number: Some(5_432), ..Port::default() });
    node.command(start(spec, false));

    assert_eq!((node.started.len(), node.listeners.len()), (1, 1));
}

/// Returns a stack that publishes `8080:80`.
fn stack(name: &str, home: u8) -> AgentSpec {
    let service = ProjectService {
        image: "web".to_owned(),
        ports: vec![PublishedPort { name: "web".to_owned(), target: Some(80) }],
        bindings: vec![PortBinding { number: Some(8_080), target: 80, ..PortBinding::default() }],
        ..ProjectService::default()
    };
    let project = Project {
        services: [("web".to_owned(), service)].into(),
        compose_name: Some(name.to_owned()),
        home: Some(covey_types::NodeId([home; 32])),
        ..Project::default()
    };
    let port = Port { published: Some(8_080), reach: PortReach::Lan, ..Port::default() };
    project.into_spec(Name::new(name).unwrap(), vec![port])
}

fn start(spec: AgentSpec, replace: bool) -> Command {
    Command::StartAgent { spec: Box::new(spec), pin: None, replace }
}

fn server(name: &str, number: Option<u16>) -> AgentSpec {
    let program = Program { command: vec!["server".to_owned()], ..Program::default() };
    let port = Port { protocol: PortProtocol::Tcp, number, ..Port::default() };
    AgentSpec { runtime: Runtime::Program(program), ports: vec![port], ..echo(name) }
}
