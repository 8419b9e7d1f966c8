//! State of an agent's synchronous replication, worded once for the panel and the command line.

use covey_types::{
    agent::AgentSpec,
    ids::{Name, NodeId},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    node::Node,
    records::ReplicationStatus,
    supervision::{Lineage, name_of},
};

/// Synchronous replication of an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SyncReplicationView {
    pub state: SyncReplicationState,
    /// The state and its consequence, as sentences.
    pub text: String,
    /// Ways in and locations whose latest writes can still be lost, such as "TCP port 5432".
    pub uncovered: Vec<String>,
}

/// State of synchronous replication.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum SyncReplicationState {
    /// The agent does not run, has no snapshot yet, or its node is offline.
    Inactive,
    /// The standby has every acknowledged write, and may take over.
    InSync,
    /// The standby is receiving the data.
    CatchingUp,
    /// Responses are held, because the standby does not answer.
    Waiting,
    /// Writes reach no second node.
    Alone,
}

impl Node {
    /// Returns the replication of the agent or replica `name`; `None` if it is switched off.
    pub(super) fn sync_replication_view(
        &self,
        spec: &AgentSpec,
        name: &Name,
    ) -> Option<SyncReplicationView> {
        if !spec.is_synchronous() {
            return None;
        }

        let status = self.data_status(name).and_then(|status| status.replication);
        let awaited = Lineage::of(name, self.local_view()).awaited_member();
        let computer =
            |node: NodeId| name_of(&self.gossip, node).map_or_else(|| node.short(), str::to_owned);

        let (state, text) = match (status.unwrap_or_default(), awaited) {
            (ReplicationStatus::Unknown, Some(node)) => (
                SyncReplicationState::Inactive,
                format!("Waiting for {}, which may have newer writes.", computer(node)),
            ),
            (status, _) => describe(status, computer),
        };

        // All messages of an agent with a state wait for its changes.
        let uncovered = match (spec.handoff.state, spec.ports.is_empty()) {
            (true, true) => Vec::new(),
            (true, false) => vec!["answers at its ports".to_owned()],
            (false, _) => spec.sync_coverage().uncovered,
        };
        Some(SyncReplicationView { state, text, uncovered })
    }
}

fn describe(
    status: ReplicationStatus,
    computer: impl Fn(NodeId) -> String,
) -> (SyncReplicationState, String) {
    let only_copy = "New writes are on one computer only";

    match status {
        ReplicationStatus::Unknown => (
            SyncReplicationState::Inactive,
            "Not active. It begins when the agent runs and has saved something.".to_owned(),
        ),
        ReplicationStatus::InSync { standby } => {
            (SyncReplicationState::InSync, format!("In sync with {}.", computer(standby)))
        }
        ReplicationStatus::CatchingUp { standby } => (
            SyncReplicationState::CatchingUp,
            format!("{only_copy}, until {} has caught up.", computer(standby)),
        ),
        ReplicationStatus::Waiting { standby } => (
            SyncReplicationState::Waiting,
            format!("Writes are waiting for an answer from {}.", computer(standby)),
        ),
        ReplicationStatus::Alone { failure: Some((standby, reason)) } => (
            SyncReplicationState::Alone,
            format!("{only_copy}, because copies to {} fail: {reason}.", computer(standby)),
        ),
        ReplicationStatus::Alone { failure: None } => (
            SyncReplicationState::Alone,
            format!("{only_copy}, because no other computer can store them right now."),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failing_standby_is_named_with_the_reason() {
        let failure = Some((NodeId([1; 32]), "the disk is full".to_owned()));

        let (state, text) = describe(ReplicationStatus::Alone { failure }, |_| "attic".to_owned());

        assert_eq!(state, SyncReplicationState::Alone);
        assert!(text.ends_with("copies to attic fail: the disk is full."), "{text}");
    }
}
