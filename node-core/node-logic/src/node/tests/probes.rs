//! Effect of probes on health, problems and uptime, and the memory of their answers.

use std::time::Duration;

use covey_types::{
    agent::{
        AgentPhase, AgentSpec, Project, ProjectService,
        probe::{AnswerKind, ProbeAnswer, ProbeState, ProbeStatus, ProbeTarget},
    },
    ids::Name,
};

use super::TestNode;
use crate::{
    node::{AgentHealth, Command, Input, Sighting},
    problems::ProblemKind,
};

#[test]
fn port_that_is_down_is_reported_and_nothing_restarts() {
    let mut node = probed_stack();

    report(&mut node, ProbeState::Down, 502);
    node.run_for_ms(60_000);

    assert_eq!(node.node.agents()[0].health, AgentHealth::Unhealthy);
    let problems = node.node.problems();
    let problem = problems
        .iter()
        .find(|problem| problem.kind == ProblemKind::AgentUnhealthy)
        .unwrap();
    assert!(
        problem
            .detail
            .contains("port 80 of the service web answers with status 502")
    );
    let (_, sighting) = node.node.sightings(|_| None).remove(0);
    assert!(
        matches!(sighting, Sighting::Unhealthy { failed_for, .. } if failed_for > Duration::from_secs(55)),
        "{sighting:?}"
    );
    assert_eq!((node.phase("shop"), node.started.len()), (Some(AgentPhase::Running), 1));
}

#[test]
fn stopped_service_is_named_as_the_likely_cause() {
    let mut node = probed_stack();
    let (name, epoch) = node.latest_instance("shop");

    node.input(Input::StoppedServices { name, epoch, services: ["db".to_owned()].into() });
    report(&mut node, ProbeState::Down, 502);
    node.run_for_ms(2_000);

    let problems = node.node.problems();
    assert!(problems.iter().any(|it| it.detail.contains("you stopped db")), "{problems:#?}");
}

#[test]
fn instance_starts_until_it_answers_as_before_and_survives_single_failures() {
    let mut node = probed_stack();

    for (state, health) in
        [(ProbeState::Pending, AgentHealth::Starting), (ProbeState::Failing, AgentHealth::Healthy)]
    {
        report(&mut node, state, 503);
        assert_eq!(node.node.agents()[0].health, health);
    }
}

#[test]
fn learned_answer_survives_a_restart_of_the_node() {
    let node = probed_stack().restart();

    assert_eq!(node.node.probe_orders(&spec().name).unwrap().learned[0].kind, AnswerKind::Page);
}

#[test]
fn switching_off_forgets_the_answer_without_a_restart() {
    let mut node = probed_stack();

    let spec = Box::new(AgentSpec { probes: vec!["off".to_owned()], ..spec() });
    node.command(Command::UpdateAgent { spec });
    let (name, epoch) = node.latest_instance("shop");
    node.input(Input::Probes { name: name.clone(), epoch, probes: Vec::new() });
    node.run_for_ms(10_000);

    let orders = node.node.probe_orders(&name).unwrap();
    assert!(orders.rules == ["off"] && orders.learned.is_empty(), "{orders:?}");
    assert_eq!((node.phase("shop"), node.started.len()), (Some(AgentPhase::Running), 1));
}

fn probed_stack() -> TestNode {
    let mut node = TestNode::start();
    node.command(Command::StartAgent { spec: Box::new(spec()), pin: None, replace: false });
    node.report_started("shop");
    report(&mut node, ProbeState::Up, 200);
    node.run_for_ms(2_000);
    node
}

fn report(node: &mut TestNode, state: ProbeState, status: u16) {
    let probe = ProbeStatus {
        target: ProbeTarget { name: "web".to_owned(), port: Some(80) },
        path: Some("/".to_owned()),
        expected: Some(AnswerKind::Page),
        answer: Some(ProbeAnswer::Status(status)),
        state,
        since: node.node.now.wall,
    };
    let (name, epoch) = node.latest_instance("shop");
    node.input(Input::Probes { name, epoch, probes: vec![probe] });
}

fn spec() -> AgentSpec {
    let service = ProjectService { image: "shop:1".to_owned(), ..ProjectService::default() };
    let services = ["db", "web"].map(|name| (name.to_owned(), service.clone()));
    let project = Project { services: services.into(), ..Project::default() };
    project.into_spec(Name::new("shop").unwrap(), Vec::new())
}
