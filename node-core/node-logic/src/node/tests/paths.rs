//! Choice of the paths to check, and the consequences of their faults.

use std::net::Ipv4Addr;

use covey_types::{
    agent::{
        AgentSpec, PortReach, Runtime,
        probe::{AnswerKind, ProbeAnswer, ProbeState, ProbeStatus, ProbeTarget},
    },
    network::NetworkId,
};

use super::{
    TestNode, now,
    sites::{stack, start},
};
use crate::{
    node::{AgentHealth, Input, PathCheck, PathUse, Sighting},
    records::{PathFault, PathReport},
    supervision::has_route_worked,
};

const OWN_IP: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 2);

#[test]
fn only_web_ports_for_the_network_get_a_connection() {
    let mut node = TestNode::start();
    let mut private = stack("private", 8_081);
    private.ports[0].reach = PortReach::Cluster;
    serve(&mut node, &private, AnswerKind::Page);
    serve(&mut node, &stack("db", 3_306), AnswerKind::Listener);
    serve(&mut node, &stack("wiki", 8_080), AnswerKind::Page);

    let planned: Vec<_> = checks(&node)
        .iter()
        .map(|it| (it.path.address.port(), it.usage))
        .collect();
    assert_eq!(planned, [(8_080, PathUse::Main)]);

    assert!(!node.node.can_probe(node.node.id(), [10, 0, 0, 1].into()), "a foreign device");
    node.input(Input::Networks(Vec::new()));
    assert!(node.node.path_plan(&[OWN_IP.into()]).is_none(), "the router restarts");
}

#[test]
fn blocked_port_is_an_outage_and_names_the_command() {
    let mut node = TestNode::start();
    let spec = stack("wiki", 8_080);
    serve(&mut node, &spec, AnswerKind::Page);

    fail_main_paths(&mut node);

    let problem = node.node.problems().remove(0);
    assert!(problem.text.ends_with("blocks wiki at 10.0.0.2:8080"), "{problem:?}");
    assert!(problem.detail.contains("ufw allow 8080/tcp"), "{problem:?}");
    assert!(
        node.node
            .service_address(&spec)
            .note
            .unwrap()
            .contains("ufw allow 8080/tcp")
    );
    assert_eq!(node.node.agent(&spec.name).unwrap().health, AgentHealth::Unhealthy);
    assert!(matches!(node.node.sightings(|_| None)[0].1, Sighting::Unhealthy { .. }));
}

#[test]
fn dead_proxy_is_one_problem_for_all_its_apps() {
    let mut node = TestNode::start();
    for (name, number) in [("edge", 80), ("blog", 8_080), ("wiki", 8_081)] {
        let mut spec = stack(name, number);
        let Runtime::Project(project) = &mut spec.runtime else {
            panic!("{spec:?}")
        };
        let service = project.services.get_mut("app").unwrap();
        if name == "edge" {
            service.image = "nginxproxy/nginx-proxy:1".to_owned();
            start(&mut node, spec);
        } else {
            service.env.insert("VIRTUAL_HOST".to_owned(), format!("{name}.lan"));
            serve(&mut node, &spec, AnswerKind::Page);
        }
    }

    fail_main_paths(&mut node);

    let texts: Vec<_> = node.node.path_problems().into_iter().map(|it| it.text).collect();
    assert_eq!(texts, ["blog and wiki can't be reached through edge"]);
}

#[test]
fn route_that_has_worked_is_remembered_after_a_restart() {
    let mut node = TestNode::start();
    let mut spec = stack("wiki", 8_080);
    let Runtime::Project(project) = &mut spec.runtime else {
        panic!("{spec:?}")
    };
    let service = project.services.get_mut("app").unwrap();
    service.env.insert("VIRTUAL_HOST".to_owned(), "wiki.lan".to_owned());
    serve(&mut node, &spec, AnswerKind::Page);
    let check = checks(&node).pop().unwrap();
    assert_eq!(check.expected, None);

    node.input(Input::RouteWorked(Box::new(check.path.clone())));
    node.run_for_ms(2_000);

    assert_eq!(checks(&node).pop().unwrap().expected, Some(AnswerKind::Page));
    assert!(has_route_worked(&node.restart().node.gossip, &spec, &check.path.route.unwrap()));
}

/// Runs a stack at home, with a direct probe that passes.
fn serve(node: &mut TestNode, spec: &AgentSpec, kind: AnswerKind) {
    node.input(Input::Networks(vec![NetworkId::new(OWN_IP, 24, Some([1; 6]))]));
    start(node, spec.clone());
    node.report_started(spec.name.as_str());

    let (name, epoch) = node.latest_instance(spec.name.as_str());
    let probe = ProbeStatus {
        target: ProbeTarget::of_port(spec, &spec.ports[0]),
        path: (kind == AnswerKind::Page).then(|| "/".to_owned()),
        expected: Some(kind),
        answer: None,
        state: ProbeState::Up,
        since: now(node.at_ms).wall,
    };
    node.input(Input::Probes { name, epoch, probes: vec![probe] });
}

fn checks(node: &TestNode) -> Vec<PathCheck> {
    node.node.path_plan(&[OWN_IP.into()]).unwrap().checks
}

fn fail_main_paths(node: &mut TestNode) {
    let (answer, since) = (ProbeAnswer::Silence, now(node.at_ms).wall);
    let faults = checks(node)
        .into_iter()
        .filter(|check| check.usage == PathUse::Main)
        .map(|check| PathFault {
            path: check.path,
            answer,
            since,
            is_outage: true,
            is_stale: false,
            is_taken: false,
        })
        .collect();
    let firewall_commands = ": `sudo ufw allow 8080/tcp`".to_owned();
    node.input(Input::Paths(Box::new(PathReport { faults, firewall_commands, is_reached: false })));
}
