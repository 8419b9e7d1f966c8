//! Secrets on one node.

use covey_types::{
    agent::{AgentPhase, AgentSpec, ExitReason, Program, Runtime},
    ids::Name,
    secret::{SecretName, SecretValue},
};

use super::TestNode;
use crate::{
    node::Command,
    outbox::{CommandError, StoreRecord},
    records::SharedKey,
    secrets::MissingSecret,
};

#[test]
fn agent_that_lacks_its_secret_starts_once_the_secret_is_set() {
    let mut node = TestNode::start();
    node.command(start_with_token());
    let missing = node.node.open_secrets(&[token()]).unwrap_err();
    node.report_exit("a", ExitReason::CannotRun { error: missing.to_string() });
    assert_eq!((missing, node.started.len()), (MissingSecret(token()), 1));

    node.command(set_token());

    assert_eq!(node.started.len(), 2);
    let result = node.node.open_secrets(&[token()]);
    assert_eq!(result, Ok(vec![(token(), value("correct horse"))]));
}

/// The node learns of the failed start only after the secret has arrived.
#[test]
fn secret_that_arrives_during_a_start_is_used_by_the_next() {
    let mut node = TestNode::start();
    node.command(start_with_token());
    let missing = node.node.open_secrets(&[token()]).unwrap_err();
    node.command(set_token());

    node.report_exit("a", ExitReason::CannotRun { error: missing.to_string() });

    assert_eq!(node.started.len(), 2);
}

#[test]
fn value_is_encrypted_on_disk_and_survives_a_restart() {
    let mut node = TestNode::start();
    node.command(set_token());

    let node = node.restart();

    assert_eq!(node.node.exported_state().secrets, [token()], "a person sees it before a join");
    let has_plaintext = |record: &StoreRecord| {
        let bytes = covey_types::wire::encode(record);
        bytes.windows(5).any(|bytes| bytes == b"horse")
    };
    assert!(!node.disk.iter().any(has_plaintext));
    assert!(node.node.open_secrets(&[token()]).is_ok());
}

/// Two copies of a running virtual machine have the same state, and differ in their entropy.
#[test]
fn copies_of_a_node_encrypt_under_different_keys() {
    let sealed = |entropy| {
        let mut node = TestNode::start();
        node.node.set_entropy([entropy; 32]);
        node.command(set_token());
        node.node.shared().get(&SharedKey::Secret(token())).cloned().unwrap()
    };

    assert_eq!(sealed(1), sealed(1));
    assert_ne!(sealed(1), sealed(2));
}

#[test]
fn removed_secret_is_unknown() {
    let mut node = TestNode::start();
    node.command(set_token());

    node.command(Command::RemoveSecret { name: token() });
    node.command(Command::RemoveSecret { name: token() });

    assert_eq!(node.node.open_secrets(&[token()]), Err(MissingSecret(token())));
    node.sync();
    let refusal = Err(CommandError::NoSecret { name: token() });
    assert!(node.replies.iter().any(|(_, result)| *result == refusal), "{:?}", node.replies);
}

#[test]
fn new_secret_restarts_an_agent_whose_update_would_not() {
    let mut node = TestNode::start();

    update_with_new_token(&mut node, |spec| spec.restart.max_restarts += 1);

    assert_eq!(node.phase("a"), Some(AgentPhase::Stopping));
    assert_eq!(node.node.open_secrets(&[token()]), Ok(vec![(token(), value("new"))]));
}

#[test]
fn failed_update_names_the_secrets_that_are_not_set_back() {
    let mut node = TestNode::start();
    let is_named = |node: &TestNode| format!("{:?}", node.node.problems()).contains("API_TOKEN");
    update_with_new_token(&mut node, |spec| spec.capabilities.push("new".to_owned()));
    node.report_exit("a", ExitReason::Stopped);

    node.report_crash("a");

    assert!(is_named(&node));
    node.command(set_token());
    assert!(!is_named(&node));
}

#[test]
fn previous_value_outlasts_an_update_and_its_repetition() {
    let mut node = TestNode::start();
    update_with_new_token(&mut node, |_| {});

    node.command(Command::SetSecret { name: token(), value: value("new"), audience: None });

    let values = node.node.secret_values(&token()).unwrap();
    assert_eq!((values.present, values.previous), (value("new"), Some(value("correct horse"))));
}

/// Starts the agent `a`, and then changes its specification and its secret.
fn update_with_new_token(node: &mut TestNode, change: impl FnOnce(&mut AgentSpec)) {
    node.command(set_token());
    node.command(start_with_token());
    node.report_started("a");

    let name = Name::new("a").unwrap();
    let mut spec = Box::new(AgentSpec::clone(node.node.spec(&name).unwrap()));
    change(&mut spec);
    let secrets = vec![(token(), value("new"))];
    node.command(Command::UpdateAgentWithSecrets { name, spec: Some(spec), secrets });
}

fn start_with_token() -> Command {
    let program = Program { command: vec!["true".to_owned()], ..Program::default() };
    let spec = AgentSpec::new(Name::new("a").unwrap(), Runtime::Program(program));
    let spec = Box::new(AgentSpec { secrets: vec![token()], ..spec });
    Command::StartAgent { spec, pin: None, replace: false }
}

fn set_token() -> Command {
    Command::SetSecret { name: token(), value: value("correct horse"), audience: None }
}

fn token() -> SecretName {
    SecretName::new("API_TOKEN").unwrap()
}

fn value(text: &str) -> SecretValue {
    SecretValue::new(text.to_owned()).unwrap()
}
