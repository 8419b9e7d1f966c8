//! Events that programs report through their node.

use std::sync::Arc;

use covey_types::{
    certificate::Role,
    event::{AppEvent, EventBody, EventClass, EventType},
    ids::{NodeId, Ticket},
};

use super::{TestNode, now};
use crate::{
    node::{Command, Input, Node},
    outbox::{CommandError, CommandOutcome, StoreRecord},
    records::{SharedKey, SharedValue},
};

/// First number that no event had before the loss of the disk.
const FIRST_UNUSED_SEQ: u64 = 33;

/// Regression test: the refusal used to report a disk error, although the disk was intact.
#[test]
fn report_is_refused_while_the_node_fetches_its_own_events() {
    let mut node = TestNode::start();
    node.admit(NodeId([9; 32]));
    let mut node = node.restart_without_events();

    node.command(report());

    assert_eq!(node.replies, [(Ticket(900), Err(CommandError::EventsMissing))]);
    assert!(node.node.status().writable);

    node.run_for_ms(10_000);
    node.command(report());
    node.sync();

    let Some((_, Ok(CommandOutcome::Reported(receipt)))) = node.replies.last() else {
        panic!("{:?}", node.replies)
    };
    assert!(receipt.first > FIRST_UNUSED_SEQ, "{receipt:?}");
}

impl TestNode {
    /// Adds a member, which stays unreachable.
    fn admit(&mut self, member: NodeId) {
        let now = now(self.at_ms);
        let Node { profile, key, gossip, out, .. } = &mut self.node;
        let certificate = profile
            .certificate
            .issue(key, member, Role::Worker, 2, now.wall, None);
        let value = SharedValue::Member(Arc::new(certificate));
        gossip.share(now, SharedKey::Member(member), value, out);
        self.input(Input::Measured(Vec::new()));
        assert_eq!(self.node.role_of(member), Some(Role::Worker));
    }

    /// Restarts the node with a disk that lost all events.
    fn restart_without_events(mut self) -> Self {
        self.sync();
        self.disk.retain(|record| !matches!(record, StoreRecord::Event(_)));
        Self::from_disk(self.incarnation + 1, self.at_ms + 1_000, self.disk, FIRST_UNUSED_SEQ)
    }
}

fn report() -> Command {
    let class = EventClass::Local;
    let report = AppEvent {
        kind: EventType::new("shop.order").unwrap(),
        body: EventBody::default(),
        correlation: None,
        parent: None,
        class,
        batch: None,
        source: None,
    };
    Command::Report { reports: vec![report], class }
}
