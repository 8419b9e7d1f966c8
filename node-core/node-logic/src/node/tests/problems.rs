//! Problems of agents, and their alerts.

use covey_types::alert::Subject;

use super::*;
use crate::{
    node::AgentHealth,
    problems::{ProblemCommand, ProblemView},
    records::Breach,
};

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

    assert_eq!(problem_kinds(&node), [ProblemKind::AgentUnhealthy]);
    assert_eq!(node.node.problems()[0].detail, "exited with code 1");
    assert_eq!(node.phase("a"), Some(AgentPhase::Running));
    assert_eq!(health(&node), (AgentHealth::Unhealthy, Some("crashed 3 times".to_owned())));
    assert_eq!(node.node.status().headline, "1 agent is not healthy");
    node.measure_for_seconds(61);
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

    assert_eq!(problem_kinds(&node), [ProblemKind::AgentUnhealthy]);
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
    node.measure_for_seconds(40);
    assert_eq!(node.alerts(), [AlertRule::Restarts]);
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
fn dismissal_ends_with_its_problem_unless_it_is_for_always() {
    for command in [ProblemCommand::Dismiss, ProblemCommand::DismissAlways] {
        for is_notice in [false, true] {
            let mut node = TestNode::start();
            let subject = Subject::Node(node.node.id());
            let problem = ProblemView::new(ProblemKind::PortBlocked, subject, "Port taken");
            let problem = if is_notice { problem.quiet() } else { problem };
            node.input(Input::Problems(vec![problem.clone()]));

            command_first_problem(&mut node, command);
            node.measure_for_seconds(100);
            let listed = node.node.problems().remove(0);
            assert!(listed.dismissed && listed.is_notice() && listed.alerted.is_none());

            node.input(Input::Problems(Vec::new()));
            node.measure_for_seconds(40);
            node.input(Input::Problems(vec![problem]));
            assert_eq!(node.node.problems()[0].dismissed, command == ProblemCommand::DismissAlways);

            command_first_problem(&mut node, ProblemCommand::Restore);
            assert!(!node.node.problems()[0].dismissed);
        }
    }
}

#[test]
fn each_failed_update_is_one_episode() {
    let mut node = TestNode::start();
    let subject = Subject::Agent(Name::new("a").unwrap());
    let failure = ProblemView::new(ProblemKind::UpdateFailed, subject, "The update of a failed");
    let key = failure.key().unwrap();

    for (since, episode) in [(Wall(1), 1), (Wall(2), 2)] {
        node.input(Input::Problems(vec![failure.clone().since(since)]));
        node.measure_for_seconds(100);

        assert_eq!(key.active_alert(&node.node.gossip).unwrap().episode, episode);
    }
}

#[test]
fn dismissal_does_not_cover_the_next_failed_update() {
    let mut node = TestNode::start();
    let subject = Subject::Agent(Name::new("a").unwrap());
    let failure = ProblemView::new(ProblemKind::UpdateFailed, subject, "The update of a failed");
    node.input(Input::Problems(vec![failure.clone().since(Wall(1))]));
    command_first_problem(&mut node, ProblemCommand::Dismiss);
    assert!(node.node.problems()[0].dismissed);

    node.input(Input::Problems(vec![failure.since(Wall(2))]));

    assert!(!node.node.problems()[0].dismissed);
}

#[test]
fn another_trouble_of_the_same_kind_is_shown_and_announced() {
    for command in [ProblemCommand::Dismiss, ProblemCommand::DismissAlways] {
        let mut node = TestNode::start();
        let subject = Subject::Cluster(node.node.cluster());
        let [incomplete, failed] = ["The backup is incomplete", "The backup failed"]
            .map(|text| ProblemView::new(ProblemKind::BackupFailed, subject.clone(), text));
        let key = failed.key().unwrap();
        node.input(Input::Problems(vec![incomplete.clone()]));
        command_first_problem(&mut node, command);
        node.measure_for_seconds(100);

        node.input(Input::Problems(vec![incomplete, failed]));
        node.measure_for_seconds(100);

        let entries = node.node.status().problems;
        assert!(entries.len() == 1 && !entries[0].dismissed, "{entries:?}");
        assert_eq!(key.active_alert(&node.node.gossip).unwrap().episode, 2);
    }
}

#[test]
fn chain_of_causes_is_one_entry_and_one_alert_until_its_root_ends() {
    let mut node = TestNode::start();
    let [proxy, app] = ["proxy", "app"].map(|name| Subject::Agent(Name::new(name).unwrap()));
    let update = ProblemView::new(ProblemKind::UpdateFailed, proxy.clone(), "Its update hangs")
        .next("Covey goes back", None);
    let dead = ProblemView::new(ProblemKind::AgentUnhealthy, proxy.clone(), "proxy is dead");
    let unreachable = ProblemView::new(ProblemKind::Unreachable, app, "app is unreachable")
        .caused_by(ProblemKind::AgentUnhealthy, proxy);
    start(&mut node, echo("proxy"));

    node.input(Input::Problems(vec![update, dead, unreachable.clone()]));
    node.measure_for_seconds(100);
    let entries = node.node.status().problems;
    assert!(entries.len() == 1 && entries[0].consequences.len() == 2, "{entries:?}");
    assert_eq!(node.alerts(), [AlertRule::Problem(ProblemKind::UpdateFailed)]);

    node.input(Input::Problems(vec![unreachable]));
    node.measure_for_seconds(100);
    assert!(node.alerts().contains(&AlertRule::Problem(ProblemKind::Unreachable)));
}

#[test]
fn failing_calls_are_a_problem_only_if_no_outage_explains_them() {
    let mut node = node_with_agent();
    for _ in 0..3 {
        node.report_crash("a");
        node.run_for_ms(1_000);
    }
    node.report_started("a");

    breach(&mut node, AlertRule::Errors, Subject::Agent(Name::new("a").unwrap()));
    assert_eq!(problem_kinds(&node), [ProblemKind::AgentUnhealthy]);
    node.measure_for_seconds(90);
    assert_eq!(problem_kinds(&node), [], "the failures of the outage are still counted");

    node.measure_for_seconds(40);
    assert_eq!(node.node.problems()[0].text, "Failing calls on a: reached 93 %");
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

fn breach(node: &mut TestNode, rule: AlertRule, subject: Subject) {
    node.input(Input::Measured(vec![Breach { rule, subject, since: Wall(1), value: 93 }]));
}

fn command_first_problem(node: &mut TestNode, command: ProblemCommand) {
    let command = Command::Problem { key: node.node.problems()[0].key().unwrap(), command };
    node.input(Input::Command { ticket: Ticket(901), actor: node.node.id(), command });
    node.sync();
}

fn health(node: &TestNode) -> (AgentHealth, Option<String>) {
    let agent = node.node.agents().remove(0);
    (agent.health, agent.health_note)
}

fn problem_kinds(node: &TestNode) -> Vec<ProblemKind> {
    node.node.problems().iter().map(|problem| problem.kind).collect()
}
