//! Changed settings take effect without a restart.

use std::time::Duration;

use covey_cluster_logic::settings::Values;
use covey_types::{
    certificate::Role,
    credits::Ask,
    event::{EventKind, SettingLayer},
    ids::Ticket,
    node_summary::{MachineLoad, NodeSummary},
};

use super::{TestNode, echo};
use crate::{
    node::{Command, Input},
    outbox::{CommandError, CommandOutcome, StoreRecord},
};

#[test]
fn invite_lasts_no_longer_than_the_setting() {
    let mut node = TestNode::start();
    let invite =
        Command::Invite { role: Role::Worker, ttl: Duration::from_hours(2), reusable: false };
    node.command(invite.clone());
    node.sync();
    let max_invite_age = Duration::from_hours(1);

    node.apply_settings(Values { max_invite_age, ..Values::default() });
    node.command(invite);
    node.sync();

    let [(_, before), (_, after)] = &node.replies[..] else {
        panic!("{:?}", node.replies)
    };
    assert!(matches!(before, Ok(CommandOutcome::Invite { .. })), "{before:?}");
    let value = "7200 s".to_owned();
    assert_eq!(*after, Err(CommandError::Invalid { field: "ttl", value }));
}

#[test]
fn load_is_published_at_most_fifty_times_a_second() {
    let published_loads = |pause_ms| {
        let mut node = TestNode::start();
        let mut loads = Vec::new();
        for cpu_percent in [100, 200, 300, 400] {
            node.run_for_ms(pause_ms);
            node.input(Input::Sampled(MachineLoad { cpu_percent, ..MachineLoad::default() }));
            loads.push(node.summary().load.cpu_percent);
        }
        loads
    };

    assert_eq!(published_loads(400), [100, 200, 300, 400]);
    assert_eq!(published_loads(8), [100, 100, 100, 400]);
}

#[test]
fn changed_agent_share_is_published() {
    let mut node = TestNode::start();
    let weight_before = node.summary().weight;

    node.apply_settings(Values { weight: 200, max_agents: 0, ..Values::default() });

    assert_eq!(weight_before, NodeSummary::DEFAULT_WEIGHT);
    let summary = node.summary();
    assert_eq!((summary.weight, summary.max_agents), (200, 0));
}

#[test]
fn ask_follows_the_setting_and_the_load() {
    let mut node = TestNode::start();
    let ask_of = |node: &TestNode| node.summary().ask.map(Ask::get);
    assert_eq!(ask_of(&node), Some(1_000));

    node.apply_settings(Values { market_ask: 400, ..Values::default() });
    assert_eq!(ask_of(&node), Some(400));
    node.run_for_ms(1_000);
    let cpu_percent = 100 * u32::from(node.summary().cpus.max(1));
    node.input(Input::Sampled(MachineLoad { cpu_percent, ..MachineLoad::default() }));
    assert_eq!(ask_of(&node), Some(800));

    node.apply_settings(Values { market_ask: 0, ..Values::default() });
    assert_eq!(ask_of(&node), None);
}

#[test]
fn node_accepts_agents_once_its_limit_allows_them() {
    let mut node = TestNode::start();
    node.apply_settings(Values { max_agents: 0, ..Values::default() });
    node.command(Command::StartAgent { spec: Box::new(echo("a")), pin: None, replace: false });
    assert_eq!(node.phase("a"), None);

    node.apply_settings(Values::default());

    node.run_for_ms(1_000);
    assert_eq!(node.started.len(), 1);
}

#[test]
fn setting_change_is_recorded_before_the_response() {
    let mut node = TestNode::start();
    node.sync();
    let kind = EventKind::SettingChanged {
        key: "locks.lease".parse().unwrap(),
        layer: SettingLayer::Cluster,
        node: None,
        old: None,
        new: Some("1m".to_owned()),
        version: Some(7),
    };

    node.command(Command::NoteSettings { events: vec![kind.clone()] });

    assert!(node.replies.is_empty());
    node.sync();
    assert_eq!(node.replies, [(Ticket(900), Ok(CommandOutcome::Done))]);
    let is_change_event = |record: &StoreRecord| matches!(record, StoreRecord::Event(event) if event.payload == kind && event.actor == Some(event.origin));
    assert!(node.disk.iter().any(is_change_event));
}

impl TestNode {
    fn apply_settings(&mut self, values: Values) {
        self.input(Input::Settings(Box::new(values)));
    }

    fn summary(&self) -> NodeSummary {
        crate::supervision::summary_of(&self.node.gossip, self.node.id())
            .unwrap()
            .clone()
    }
}
