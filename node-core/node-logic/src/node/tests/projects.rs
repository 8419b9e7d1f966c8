//! Health of the services of a project: its problem, and the trial of an update.

use covey_types::{
    agent::{AgentSpec, ExitReason, Project, ProjectHealth, ProjectService, Requirement, Runtime},
    ids::Name,
};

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
