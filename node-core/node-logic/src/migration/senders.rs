//! Authorisation of the messages that transfer the states of agents.

use covey_types::{
    certificate::Role,
    ids::{Name, NodeId},
};

use super::backup_nodes::may_have_state;
use crate::{
    message::MigrationMessage,
    supervision::{LocalView, desired_state, placement::is_keeper, status_of, summary_of},
};

/// Returns `true` if the member `sender` may send `message` to the node `me`.
pub(super) fn is_authorised(
    sender: NodeId,
    me: NodeId,
    message: &MigrationMessage,
    view: LocalView<'_>,
) -> bool {
    let role = view.roster.role(sender);
    let is_host = role >= Some(Role::Worker);
    let runs_on = |node: NodeId, name: &Name| status_of(view.gossip, node, name).is_some();
    // A newly started node may lack the agent or the summary. A refusal for that reason
    // could cost an agent its state. The owner's choice of keepers needs no summary.
    let may_hold = |name: &Name| {
        let is_excluded = desired_state(view.gossip, name).is_some_and(|desired| {
            !is_keeper(desired.spec, &desired.intent, sender, role)
                || summary_of(view.gossip, sender).is_some()
                    && !may_have_state(&desired, sender, view)
        });
        is_host && !is_excluded
    };
    match message {
        MigrationMessage::Fetch { name, .. } => may_hold(name),
        MigrationMessage::StoreSnapshot { name, .. } | MigrationMessage::Merge { name, .. } => {
            may_hold(name) || is_host && runs_on(sender, name)
        }
        // A node that has lost the right to an agent still hands over the only instance.
        MigrationMessage::Offer { name, .. } => {
            let mut other_nodes = view.roster.iter().map(|(node, _)| node);
            may_hold(name)
                || runs_on(sender, name)
                    && other_nodes.all(|node| node == sender || node == me || !runs_on(node, name))
        }
        // These concern only the sender, or a transfer that has begun with the sender.
        MigrationMessage::Accept { .. }
        | MigrationMessage::Ready { .. }
        | MigrationMessage::Chunk { .. }
        | MigrationMessage::Ack { .. }
        | MigrationMessage::Resend { .. }
        | MigrationMessage::Done { .. }
        | MigrationMessage::Failed { .. }
        | MigrationMessage::Ask { .. }
        | MigrationMessage::Cancel { .. }
        | MigrationMessage::NoRoom { .. } => true,
    }
}
