//! Problems of agents, and their alerts.

use super::*;
use crate::{node::AgentHealth, records::Breach};

#[test]
fn crash_loop_is_a_problem_until_the_agent_has_recovered() {
    let mut node = node_with_agent();
    for _ in 0..2 {
        node.report_crash("a");
        node.run_for_ms(1_000);
    }
    assert_eq!(problem_kinds(&node), [], "two crashes are not a crash loop");

    node.report_crash("a");
    node.run_for_ms(1_000);
    node.report_started("a");

    assert_eq!(problem_kinds(&node), [ProblemKind::AgentRestarting]);
    assert_eq!(node.node.problems()[0].detail, "exited with code 1");
    assert_eq!(node.phase("a"), Some(AgentPhase::Running));
    assert_eq!(health(&node), (AgentHealth::Unhealthy, Some("crashed 3 times".to_owned())));
    assert_eq!(node.node.status().headline, "1 agent is not healthy");
    measure_for_seconds(&mut node, 61);
    assert_eq!(problem_kinds(&node), []);
    assert_eq!(health(&node), (AgentHealth::Healthy, None));
    assert_eq!(node.node.status().headline, "1 agent is healthy");
}

#[test]
fn slow_crash_loop_is_unhealthy_too() {
    let mut node = node_with_agent();

    for _ in 0..3 {
        node.report_started("a");
        node.run_for_ms(40_000);
        node.report_exit("a", ExitReason::Exited { code: 1 });
        node.run_for_ms(1_000);
    }
    node.report_started("a");

    assert_eq!(problem_kinds(&node), [ProblemKind::AgentRestarting]);
    assert_eq!(health(&node).0, AgentHealth::Unhealthy);
}

#[test]
fn refused_pull_is_repeated_within_the_limits_of_registries() {
    let mut node = node_with_agent();
    let error = format!("the image a {}", crate::records::StartFailure::REFUSED_PULL);

    let mut pulls_in_an_hour = 0;
    for _ in 0..720 {
        if node.phase("a") == Some(AgentPhase::Starting) {
            pulls_in_an_hour += 1;
            node.report_exit("a", ExitReason::CannotRun { error: error.clone() });
        }
        node.run_for_ms(5_000);
    }

    assert_eq!(pulls_in_an_hour, 12);
}

#[test]
fn missing_secret_is_a_problem_whose_remedy_sets_it() {
    let mut node = TestNode::start();
    let secret: covey_types::secret::SecretName = "TOKEN".parse().unwrap();
    let program = Program { command: vec!["bot".to_owned()], ..Program::default() };
    let runtime = Runtime::Program(program);
    start(&mut node, AgentSpec { runtime, secrets: vec![secret.clone()], ..echo("a") });

    let error = crate::secrets::MissingSecret(secret.clone()).to_string();
    node.report_exit("a", ExitReason::CannotRun { error });

    let problem = node.node.problems().remove(0);
    assert_eq!(problem.detail, "The secret TOKEN is not set.");
    assert_eq!(problem.remedies.last(), Some(&crate::problems::Remedy::set_secret(&secret)));
    assert_eq!(health(&node), (AgentHealth::Unhealthy, Some("needs a secret".to_owned())));
}

#[test]
fn failed_health_check_is_a_problem_and_then_an_alert() {
    let mut node = node_with_agent();
    node.report_started("a");

    let port = "http".to_owned();
    let error = "no answer".to_owned();
    node.report_exit("a", ExitReason::Unhealthy { port, error });

    assert_eq!(problem_kinds(&node), [ProblemKind::AgentUnhealthy]);
    assert_eq!(node.node.problems()[0].alerted, None);
    measure_for_seconds(&mut node, 40);
    assert_eq!(node.alerts(), [(AlertRule::Restarts, AlertState::Active)]);
    assert!(node.node.problems()[0].alerted.is_some());
}

#[test]
fn agent_whose_dependency_does_not_exist_is_unplaced() {
    let mut node = TestNode::start();
    let mut spec = echo("a");
    spec.placement.near = vec![Name::new("db").unwrap()];

    start(&mut node, spec);

    assert_eq!(problem_kinds(&node), [ProblemKind::AgentUnplaced]);
}

#[test]
fn alert_about_a_threshold_is_a_problem_until_it_is_acknowledged() {
    let mut node = TestNode::start();
    let rule = AlertRule::Cpu;
    let subject = covey_types::alert::Subject::Node(node.node.id());
    let breach = Breach { rule, subject: subject.clone(), since: Wall(1), value: 93 };
    for _ in 0..2 {
        node.input(Input::Measured(vec![breach.clone()]));
    }
    let problem = node.node.problems().remove(0);
    assert!(problem.text.starts_with("High CPU on ") && problem.text.ends_with(": 93 %"));
    assert!(!problem.is_notice());

    let command = crate::monitor::AlertCommand::Acknowledge;
    let actor = node.node.id();
    let command = Command::Alert { rule, subject, command };
    node.input(Input::Command { ticket: Ticket(901), actor, command });

    assert!(node.node.problems()[0].is_notice());
}

fn node_with_agent() -> TestNode {
    let mut node = TestNode::start();
    start(&mut node, echo("a"));
    node
}

fn start(node: &mut TestNode, spec: AgentSpec) {
    let command = Command::StartAgent { spec: Box::new(spec), pin: None, replace: false };
    node.input(Input::Command { ticket: Ticket(900), actor: node.node.id(), command });
    node.sync();
}

fn measure_for_seconds(node: &mut TestNode, seconds: u32) {
    for _ in 0..seconds {
        node.run_for_ms(1_000);
        node.measure();
    }
}

fn health(node: &TestNode) -> (AgentHealth, Option<String>) {
    let agent = node.node.agents().remove(0);
    (agent.health, agent.health_note)
}

fn problem_kinds(node: &TestNode) -> Vec<ProblemKind> {
    node.node.problems().iter().map(|problem| problem.kind).collect()
}
