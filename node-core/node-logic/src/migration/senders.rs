//! Authorisation of the messages that transfer the states of agents.
//!
//! Not every member may read or replace the state of an agent. The migration service checks each
//! message here first, and silently drops those that fail.

use covey_types::{
    certificate::Role,
    ids::{Name, NodeId},
};

use crate::{
    message::MigrationMessage,
    supervision::{
        DesiredState, LocalView, desired_state,
        placement::{is_keeper, is_permitted},
        status_of, summary_of,
    },
};

/// Returns `true` if the member `sender` may send `message` to the node `me`.
pub(super) fn is_authorised(
    sender: NodeId,
    me: NodeId,
    message: &MigrationMessage,
    view: LocalView<'_>,
) -> bool {
    match message {
        MigrationMessage::Fetch { name, .. } => may_hold(sender, name, view),
        // A node that is no longer allowed to run an agent must still be able to pass it on, if it
        // has the only instance.
        MigrationMessage::Offer { name, .. } => {
            may_hold(sender, name, view) || has_only_instance(sender, me, name, view)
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
        // Only old members send these, and this node stores nothing for them.
        MigrationMessage::StoreSnapshot { .. } | MigrationMessage::Merge { .. } => true,
    }
}

/// Returns `true` if a member may receive the state and the files of an agent.
///
/// The agent's owner chooses which members to trust with them. A trusted member still declines
/// another user's agent if it is set to accept only its own user's programs.
pub(crate) fn may_have_state(
    desired: &DesiredState<'_>,
    node: NodeId,
    view: LocalView<'_>,
) -> bool {
    let Some(summary) = summary_of(view.gossip, node) else {
        return false;
    };

    is_keeper(desired.spec, &desired.intent, node, view.roster.role(node))
        && is_permitted(desired.spec, &desired.intent, node, summary)
        && (summary.commits_state || !desired.spec.handoff.state)
}

/// Returns `true` if `node` may hold the state of an agent, as far as this node can tell.
///
/// Just after its start, this node may not know the agent yet, or the settings that `node`
/// publishes in its *summary*. That is no reason to refuse, because a refusal could cost the agent
/// its state.
fn may_hold(node: NodeId, name: &Name, view: LocalView<'_>) -> bool {
    if !may_run_agents(node, view) {
        return false;
    }
    let Some(desired) = desired_state(view.gossip, name) else {
        return true;
    };

    // Whether the agent's owner trusts `node` with its data can be checked even without a summary.
    if !is_keeper(desired.spec, &desired.intent, node, view.roster.role(node)) {
        return false;
    }

    summary_of(view.gossip, node)
        .is_none_or(|summary| is_permitted(desired.spec, &desired.intent, node, summary))
}

fn may_run_agents(node: NodeId, view: LocalView<'_>) -> bool {
    view.roster.role(node) >= Some(Role::Worker)
}

fn has_instance(node: NodeId, name: &Name, view: LocalView<'_>) -> bool {
    status_of(view.gossip, node, name).is_some()
}

/// Returns `true` if `sender` has an instance of an agent, and no third node has one.
fn has_only_instance(sender: NodeId, me: NodeId, name: &Name, view: LocalView<'_>) -> bool {
    if !has_instance(sender, name, view) {
        return false;
    }

    view.roster
        .iter()
        .all(|(node, _)| node == sender || node == me || !has_instance(node, name, view))
}
