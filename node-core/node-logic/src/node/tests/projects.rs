//! Health of the services of a project: its problem, and the trial of an update.

use std::time::Duration;

use covey_types::{
    agent::{
        AgentSpec, ExitReason, Project, ProjectHealth, ProjectService, Requirement, Runtime,
        UnprotectedLocation,
        probe::{AnswerKind, ProbeAnswer, ProbeState, ProbeStatus, ProbeTarget},
        wait::{ClientAccess, StartProgress, UpdateDecision},
    },
    ids::Name,
    secret::{SecretName, SecretValue},
    time::Wall,
};
use serde_json::json;

use super::TestNode;
use crate::{
    node::{AgentHealth, Command, Input, SpecVersionState},
    problems::ProblemKind,
};

const FAULT: &str = "the service web fails its health check";

#[test]
fn failing_service_is_a_problem_until_it_has_recovered() {
    let mut node = running_project();

    report(&mut node, ProjectHealth::Failing(FAULT.to_owned()));
    let problems = node.node.problems();
    let problem = problems
        .iter()
        .find(|problem| problem.kind == ProblemKind::AgentUnhealthy);
    assert_eq!(problem.unwrap().detail, FAULT);
    assert_eq!(node.node.agents()[0].health, AgentHealth::Unhealthy);

    report(&mut node, ProjectHealth::Ready);
    assert!(
        node.node
            .problems()
            .iter()
            .all(|problem| problem.kind != ProblemKind::AgentUnhealthy)
    );
    assert_eq!(node.node.agents()[0].health, AgentHealth::Healthy);
}

#[test]
fn failing_service_ends_an_update_before_the_start_timeout() {
    let mut node = updating_project();

    report(&mut node, ProjectHealth::Failing(FAULT.to_owned()));

    let failure = SpecVersionState::Failed { instance: shop(), reason: FAULT.to_owned() };
    assert_eq!(latest_state(&node), failure);
}

#[test]
fn update_knows_the_database_that_a_secret_names_in_another_stack() {
    let stack = |name: &str, mut service: serde_json::Value| {
        service["networks"] = json!({ "backend": {} });
        let networks = json!({ "backend": { "external": true } });
        let project =
            json!({ "compose_name": name, "services": { name: service }, "networks": networks });
        let project: Project = serde_json::from_value(project).unwrap();
        Box::new(project.into_spec(Name::new(name).unwrap(), Vec::new()))
    };
    let app = |image: &str| stack("shop", json!({ "image": image, "secrets": ["shop/DB_HOST"] }));
    let mut node = TestNode::start();
    let name = SecretName::new("shop/DB_HOST").unwrap();
    let value = SecretValue::new("sql".to_owned()).unwrap();
    node.command(Command::SetSecret { name, value, audience: None });
    let database = stack("sql", json!({ "image": "sql", "volumes": ["rows:/rows"] }));
    node.command(Command::CreateAgent { spec: database, pin: None });
    node.command(Command::StartAgent { spec: app("shop:1"), pin: None, replace: false });
    node.report_started("shop");
    node.run_for_ms(1_000);

    let obstacles = node.node.images(&shop()).unwrap().obstacles;
    assert_eq!(obstacles, [UnprotectedLocation::Stack("sql".to_owned())]);
    assert_eq!(node.node.databases_to_snapshot(&shop()), []);

    node.command(Command::UpdateAgent { spec: app("shop:2") });
    node.report_exit("shop", ExitReason::Stopped);
    assert_eq!(node.node.databases_to_snapshot(&shop())[0].0.as_str(), "sql");

    report(&mut node, ProjectHealth::Failing(FAULT.to_owned()));
    let SpecVersionState::Failed { reason, .. } = latest_state(&node) else {
        panic!("the update has not failed")
    };
    assert!(reason.contains("the data in the stack sql were not rolled back"), "{reason}");
    assert!(reason.contains("`covey data ls sql`"), "{reason}");
    assert_eq!(node.node.databases_to_snapshot(&shop()), []);
}

#[test]
fn failed_version_keeps_its_reason_after_the_next_update() {
    let mut node = updating_project();
    report(&mut node, ProjectHealth::Failing(FAULT.to_owned()));

    node.command(Command::UpdateAgent { spec: Box::new(spec("shop:3")) });

    let failure = SpecVersionState::Failed { instance: shop(), reason: FAULT.to_owned() };
    assert_eq!(node.node.spec_versions(&shop())[1].state, failure);
}

#[test]
fn trial_lasts_until_all_services_have_been_ready_for_its_time() {
    let mut node = updating_project();
    node.report_started("shop");

    for _ in 0..10 {
        node.run_for_ms(1_000);
        report(&mut node, ProjectHealth::Starting);
    }
    assert_eq!(latest_state(&node), SpecVersionState::Updating { pending: vec![shop()] });

    report(&mut node, ProjectHealth::Ready);
    node.run_for_ms(15_000);
    assert_eq!(latest_state(&node), SpecVersionState::Current);
}

#[test]
fn failed_update_names_the_mounts_that_keep_its_changes() {
    let mut node = TestNode::start();
    node.command(Command::StartAgent { spec: with_mount("shop:1"), pin: None, replace: false });
    node.report_started("shop");
    node.run_for_ms(1_000);
    node.command(Command::UpdateAgent { spec: with_mount("shop:2") });
    node.report_exit("shop", ExitReason::Stopped);

    report(&mut node, ProjectHealth::Failing(FAULT.to_owned()));

    let reason = format!("{FAULT}; its changes to /srv/db were not rolled back");
    assert_eq!(latest_state(&node), SpecVersionState::Failed { instance: shop(), reason });
}

#[test]
fn volume_of_an_image_brings_a_data_folder_that_outlasts_updates() {
    let mut node = TestNode::start();
    node.command(Command::StartAgent { spec: Box::new(spec("shop:1")), pin: None, replace: false });

    report(&mut node, ProjectHealth::NeedsDataFolder);
    node.report_exit("shop", ExitReason::Stopped);

    assert_eq!((node.started.len(), node.node.spec_versions(&shop()).len()), (2, 1));
    node.command(Command::UpdateAgent { spec: Box::new(spec("shop:2")) });
    assert!(node.node.spec_version(&shop(), 2).unwrap().data.is_some());
}

#[test]
fn silent_engine_is_one_problem_and_its_projects_are_not_healthy() {
    let mut node = running_project();

    node.input(Input::Unmet([(Requirement::Engine, String::new())].into()));

    assert_eq!(node.node.agents()[0].health, AgentHealth::Unhealthy);
    report(&mut node, ProjectHealth::Failing(FAULT.to_owned()));
    let kinds: Vec<_> = node
        .node
        .status()
        .problems
        .iter()
        .map(|problem| problem.kind)
        .collect();
    assert_eq!(kinds, [ProblemKind::EngineSilent]);
}

#[test]
fn full_disk_of_a_mount_is_a_problem() {
    let mut node = TestNode::start();
    node.command(Command::StartAgent { spec: with_mount("shop:1"), pin: None, replace: false });
    let space = Requirement::Space("/srv/db".to_owned());
    assert!(node.node.requirements().contains(&space));

    node.input(Input::Unmet([(space, "/srv/db".to_owned())].into()));

    let problem = node.node.problems().remove(0);
    assert!(problem.kind == ProblemKind::DiskFull && problem.text.ends_with("/srv/db"));
}

#[test]
fn update_fails_if_a_probe_that_passed_keeps_failing() {
    let mut node = update_that_answers_502(ProbeState::Up);
    assert!(matches!(latest_state(&node), SpecVersionState::Updating { .. }));

    node.run_for_ms(300_000);

    let reason = "port 80 of the service web answers with status 502".to_owned();
    assert_eq!(latest_state(&node), SpecVersionState::Failed { instance: shop(), reason });
}

#[test]
fn waiting_update_is_a_warning_from_the_start() {
    let node = update_that_answers_502(ProbeState::Up);

    let problems = node.node.status().problems;

    assert!(
        problems
            .iter()
            .any(|it| it.kind == ProblemKind::UpdateFailed && !it.is_notice()),
        "{problems:?}"
    );
}

#[test]
fn probe_that_failed_before_does_not_hold_up_an_update() {
    let node = update_that_answers_502(ProbeState::Down);

    assert_eq!(latest_state(&node), SpecVersionState::Current);
}

#[test]
fn probe_without_a_recent_pass_leaves_the_update_to_a_person() {
    let mut node = update_that_answers_502(ProbeState::Pending);

    node.run_for_ms(400_000);

    assert!(matches!(latest_state(&node), SpecVersionState::Updating { .. }));
    assert_eq!(node.node.agents().remove(0).wait.unwrap().next.at, None);
}

#[test]
fn slow_update_passes_if_a_person_keeps_waiting() {
    let mut node = update_that_answers_502(ProbeState::Up);

    decide(&mut node, UpdateDecision::Wait);
    node.run_for_ms(400_000);
    report_probe(&mut node, 200, ProbeState::Up);
    node.run_for_ms(2_000);

    assert_eq!(latest_state(&node), SpecVersionState::Current);
    assert_eq!(node.node.agents()[0].wait, None);
}

#[test]
fn person_may_keep_a_version_that_fails_its_probe() {
    let mut node = update_that_answers_502(ProbeState::Up);

    decide(&mut node, UpdateDecision::Keep);

    assert!(node.node.probe_orders(&shop()).unwrap().is_kept);
    assert_eq!(latest_state(&node), SpecVersionState::Current);
}

#[test]
fn closed_port_of_an_update_shows_its_deadline_and_choices() {
    let mut node = updating_project();

    report_closed_port(&mut node);

    let problems = node.node.problems();
    let problem = problems
        .iter()
        .find(|it| it.kind == ProblemKind::UpdateFailed)
        .unwrap();
    let labels: Vec<_> = problem.remedies.iter().map(|it| it.label.as_str()).collect();
    assert_eq!(problem.detail, "Nothing listens at port 8000 of web.");
    assert!(problem.next.as_ref().unwrap().at.is_some(), "{problem:?}");
    assert_eq!(labels, ["Go back now", "Keep waiting"]);

    assert!(!node.node.holds_start(&shop()));
    decide(&mut node, UpdateDecision::Wait);
    assert!(node.node.holds_start(&shop()));

    decide(&mut node, UpdateDecision::Back);
    let reason = "nothing listens at port 8000 of web".to_owned();
    assert_eq!(latest_state(&node), SpecVersionState::Failed { instance: shop(), reason });
}

#[test]
fn first_start_shows_the_port_that_it_waits_for() {
    let mut node = TestNode::start();
    node.command(Command::StartAgent { spec: Box::new(spec("shop:1")), pin: None, replace: false });

    report_closed_port(&mut node);

    let wait = node.node.agents().remove(0).wait.unwrap();
    assert!(wait.reason.contains("port 8000") && wait.remedies.is_empty(), "{wait:?}");
}

/// Returns a node on which a new version has answered 502 for longer than a plain trial.
fn update_that_answers_502(before: ProbeState) -> TestNode {
    let mut node = running_project();
    report_probe(&mut node, if before == ProbeState::Up { 200 } else { 502 }, before);
    node.run_for_ms(1_000);

    node.command(Command::UpdateAgent { spec: Box::new(spec("shop:2")) });
    node.report_exit("shop", ExitReason::Stopped);
    node.report_started("shop");
    report_probe(&mut node, 502, ProbeState::Pending);
    node.run_for_ms(20_000);
    node
}

fn report_probe(node: &mut TestNode, status: u16, state: ProbeState) {
    let probe = ProbeStatus {
        target: ProbeTarget { name: "web".to_owned(), port: Some(80) },
        path: Some("/".to_owned()),
        expected: Some(AnswerKind::Page),
        answer: Some(ProbeAnswer::Status(status)),
        state,
        since: Wall(0),
    };
    let (name, epoch) = node.latest_instance("shop");
    node.input(Input::Probes { name, epoch, probes: vec![probe] });
}

fn report_closed_port(node: &mut TestNode) {
    let progress = StartProgress {
        reason: "nothing listens at port 8000 of web".to_owned(),
        left: Duration::from_secs(270),
        check_left: None,
        access: ClientAccess::Closed,
    };
    node.run_for_ms(30_000);

    let (name, epoch) = node.latest_instance("shop");
    node.input(Input::StartProgress { name, epoch, progress });
    node.run_for_ms(1_000);
}

fn decide(node: &mut TestNode, decision: UpdateDecision) {
    node.command(Command::DecideUpdate { name: shop(), decision });
    node.run_for_ms(2_000);
}

fn running_project() -> TestNode {
    let mut node = TestNode::start();
    node.command(Command::StartAgent { spec: Box::new(spec("shop:1")), pin: None, replace: false });
    node.report_started("shop");
    node
}

/// Returns a node on which the new version of the project is starting.
fn updating_project() -> TestNode {
    let mut node = running_project();
    node.run_for_ms(1_000);
    node.command(Command::UpdateAgent { spec: Box::new(spec("shop:2")) });
    node.report_exit("shop", ExitReason::Stopped);
    assert_eq!(node.started.len(), 2);
    node
}

fn report(node: &mut TestNode, health: ProjectHealth) {
    let (name, epoch) = node.latest_instance("shop");
    node.input(Input::ProjectHealth { name, epoch, health });
}

fn latest_state(node: &TestNode) -> SpecVersionState {
    node.node.spec_versions(&shop()).remove(0).state
}

fn spec(image: &str) -> AgentSpec {
    let service = ProjectService { image: image.to_owned(), ..ProjectService::default() };
    let project = Project { services: [("web".to_owned(), service)].into(), ..Project::default() };
    project.into_spec(shop(), Vec::new())
}

fn with_mount(image: &str) -> Box<AgentSpec> {
    let mut spec = spec(image);
    if let Runtime::Project(project) = &mut spec.runtime {
        project
            .services
            .get_mut("web")
            .unwrap()
            .volumes
            .push("/srv/db:/db".to_owned());
    }
    Box::new(spec)
}

fn shop() -> Name {
    Name::new("shop").unwrap()
}
