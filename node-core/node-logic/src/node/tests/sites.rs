//! Names under the domain, and the choices that open them to the internet.

use std::{collections::BTreeMap, net::Ipv4Addr, time::Duration};

use covey_types::{
    address::{AddressReport, AddressUse, HelperState, HoldState},
    agent::{
        AgentSpec, Port, PortBinding, PortProtocol, PortReach, Program, Project, ProjectService,
        PublishedPort, Runtime, SpecError,
    },
    domain::{DomainAccess, DomainSettings, DomainState, RecordFinding, WildcardCertificate},
    event::EventKind,
    ids::Name,
    network::NetworkId,
    secret::SecretValue,
};

use super::{TestNode, echo, now};
use crate::{
    node::{Command, DomainCommand, Input, ServiceAccessError},
    outbox::{CommandError, StoreRecord, WebPortUse},
    records::ServiceAccess,
};

#[test]
fn host_name_takes_neither_a_site_nor_the_panel() {
    let mut node = TestNode::start();
    start(&mut node, web("toy", &["my-wiki.a.org", "covey.a.org", "*.a.org"]));
    for agent in ["my_wiki", "shop", "covey"] {
        start(&mut node, web(agent, &[]));
    }

    set_domain(&mut node);
    start(&mut node, web("late", &["shop.a.org"]));

    let owners = ["my-wiki.a.org", "covey.a.org", "other.a.org"]
        .map(|host| node.entrance.owner_of(host).map(Name::as_str));
    assert_eq!(owners, [Some("my_wiki"), None, Some("toy")]);
    let error = SpecError::HostTaken { host: "shop.a.org".to_owned(), owner: name("shop") };
    assert_eq!(node.replies.last().unwrap().1, Err(CommandError::Spec(error)));
}

#[test]
fn later_agent_of_the_same_name_is_not_on_the_internet() {
    let mut node = TestNode::start();
    set_domain(&mut node);
    start(&mut node, web("blog", &[]));
    let access = ServiceAccess { is_on_internet: true, port: None };
    node.command(Command::SetServiceAccess { name: name("blog"), access });
    start(&mut node, web("blog", &["www.a.org"]));
    assert!(node.entrance.sites[&name("blog")].is_on_internet, "an edit keeps the choice");

    node.command(Command::RemoveAgent { name: name("blog") });
    start(&mut node, web("blog", &[]));

    assert!(!node.entrance.sites[&name("blog")].is_on_internet);
}

#[test]
fn internet_reaches_no_port_that_replaces_the_opened_one() {
    let mut node = TestNode::start();
    set_domain(&mut node);
    let spec = stack("media", 8_989);
    start(&mut node, spec.clone());
    let access = node.node.changed_service_access(&spec, Some(true), None).unwrap();
    node.command(Command::SetServiceAccess { name: name("media"), access });
    assert!(node.node.service_address(&spec).is_on_internet);

    let edited = node.node.service_address(&stack("media", 9_000));

    assert_eq!((edited.port, edited.is_on_internet), (Some(9_000), false));
    assert!(edited.note.unwrap().contains("8989"));
}

#[test]
fn databases_and_models_are_not_opened_to_the_internet() {
    let node = TestNode::start();
    let mut models = web("llm", &[]);
    models.ports[0].protocol = PortProtocol::Openai;
    let open = |spec: &AgentSpec| node.node.changed_service_access(spec, Some(true), None);

    assert_eq!(open(&models), Err(ServiceAccessError::NotForInternet(name("llm"))));
    assert!(matches!(open(&stack("db", 5_432)), Err(ServiceAccessError::Port { .. })));
}

#[test]
fn proxy_claims_port_443_as_it_starts() {
    let mut node = TestNode::start();
    set_domain(&mut node);

    start(&mut node, stack("proxy", 443));

    assert_eq!(node.node.web_ports_of(&name("proxy")), [443]);

    assert_eq!(
        node.entrance.web_ports,
        BTreeMap::from([(443, WebPortUse::TakenBy(name("proxy")))])
    );
}

#[test]
fn opening_and_closing_to_the_internet_are_one_event_each() {
    let mut node = TestNode::start();
    start(&mut node, web("blog", &[]));

    for is_on_internet in [false, true, true, false] {
        let access = ServiceAccess { is_on_internet, port: None };
        node.command(Command::SetServiceAccess { name: name("blog"), access });
        node.sync();
    }

    let count = |kind: EventKind| {
        let records = node.disk.iter();
        records
            .filter(|it| matches!(it, StoreRecord::Event(event) if event.payload == kind))
            .count()
    };
    assert_eq!(count(EventKind::InternetOpened { name: name("blog") }), 1);
    assert_eq!(count(EventKind::InternetClosed { name: name("blog") }), 1);
}

#[test]
fn best_address_is_one_that_works() {
    let (ip, spec) = (Ipv4Addr::new(10, 0, 0, 200), stack("media", 8_989));
    let mut node = TestNode::start();
    node.input(Input::Networks(vec![NetworkId::new(ip, 24, Some([1; 6]))]));
    start(&mut node, spec.clone());
    node.command(Command::SetAddress { usage: AddressUse::Cluster, ip });
    set_domain(&mut node);
    assert_eq!(node.node.best_address(&spec), None, "nobody holds the address");
    let best_while_held = |node: &mut TestNode, is_web_port_taken: bool| {
        node.input(Input::Addresses(Box::new(AddressReport {
            helper: HelperState::Ready([ip].into()),
            holds: [(ip, HoldState::Held)].into(),
            is_web_port_taken,
            ..AddressReport::default()
        })));
        node.run_for_ms(5_000);
        node.node.best_address(&spec).unwrap()
    };

    assert_eq!(best_while_held(&mut node, false), "http://10.0.0.200:8989");
    certify(&mut node);
    for fault in [Some("Create it.".to_owned()), None] {
        assert_eq!(node.node.domain_panel_url(), None);
        assert_eq!(node.node.service_address(&spec).command.unwrap(), "covey address check");

        let problems = usize::from(fault.is_some());
        let finding = RecordFinding { domain: "a.org".parse().unwrap(), ip, fault };
        node.input(Input::DomainRecord(Box::new(finding)));
        assert_eq!(node.node.domain_problems().len(), problems);
    }
    assert_eq!(best_while_held(&mut node, false), "https://media.a.org");
    assert_eq!(best_while_held(&mut node, true), "http://10.0.0.200:8989");
    assert!(node.node.address_views()[0].computers[0].caveat.is_some());
}

#[test]
fn new_token_keeps_the_certificate_but_a_renewal_does_not() {
    let mut node = TestNode::start();
    set_domain(&mut node);
    assert!(!node.node.is_token_test_enough());
    certify(&mut node);

    set_domain(&mut node);
    let round = node.node.domain_round().unwrap();
    node.command(Command::Domain(Box::new(DomainCommand::TokenProven(round))));
    node.sync();
    assert_eq!(node.node.domain_view().unwrap().state, DomainState::Ready);

    node.command(Command::Domain(Box::new(DomainCommand::Renew)));
    assert!(!node.node.is_token_test_enough());
}

#[test]
fn problem_says_that_the_certificate_of_replaced_settings_runs_out() {
    let mut node = TestNode::start();
    set_domain(&mut node);
    certify(&mut node);

    set_domain(&mut node);
    node.run_for_ms(3_600_000);

    let detail = node.node.domain_problems().remove(0).detail;
    assert!(detail.contains("expires in 89 days. It won't be renewed"), "{detail}");
    assert!(detail.contains("domain a.org, provider rfc2136"), "{detail}");
}

fn certify(node: &mut TestNode) {
    let issued = now(node.at_ms).wall;
    let expires = issued + Duration::from_hours(90 * 24);
    let pem = SecretValue::new("chain".to_owned()).unwrap();

    let round = node.node.domain_round().unwrap();
    let result = Ok(WildcardCertificate { pem, issued, expires });
    node.command(Command::Domain(Box::new(DomainCommand::End { round, result })));
    node.sync();
}

fn set_domain(node: &mut TestNode) {
    let settings = DomainSettings {
        name: "a.org".parse().unwrap(),
        provider: "rfc2136".to_owned(),
        options: BTreeMap::new(),
        acme_url: "https://acme.test".to_owned(),
        acme_root: None,
    };
    let access = DomainAccess {
        secrets: BTreeMap::new(),
        account_key: SecretValue::new("key".to_owned()).unwrap(),
    };
    node.command(Command::Domain(Box::new(DomainCommand::Configure { settings, access })));
    node.sync();
}

pub(super) fn start(node: &mut TestNode, spec: AgentSpec) {
    node.command(Command::StartAgent { spec: Box::new(spec), pin: None, replace: true });
    node.sync();
}

fn web(agent: &str, hosts: &[&str]) -> AgentSpec {
    let program = Program { command: vec!["server".to_owned()], ..Program::default() };
    let hosts = hosts.iter().map(|host| (*host).to_owned()).collect();
    let port = Port { reach: PortReach::Lan, hosts, ..Port::default() };
    AgentSpec { runtime: Runtime::Program(program), ports: vec![port], ..echo(agent) }
}

/// Returns a stack that publishes one TCP port.
pub(super) fn stack(agent: &str, target: u16) -> AgentSpec {
    let number = Some(target);
    let port =
        Port { protocol: PortProtocol::Tcp, number, reach: PortReach::Lan, ..Port::default() };
    let service = ProjectService {
        image: "app".to_owned(),
        ports: vec![PublishedPort { name: port.name.clone(), target: number }],
        bindings: vec![PortBinding { number, target, ..PortBinding::default() }],
        ..ProjectService::default()
    };
    let project = Project {
        services: [("app".to_owned(), service)].into(),
        compose_name: Some(agent.to_owned()),
        ..Project::default()
    };
    project.into_spec(name(agent), vec![port])
}

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}
