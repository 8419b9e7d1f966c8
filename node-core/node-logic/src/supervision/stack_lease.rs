//! Takeover of stacks, whose containers may outlive their node (invariant S17 in `supervision`).
//!
//! Containers belong to the container engine, and so survive a crash of the node. The status of a
//! stack therefore carries a *lease*, which says how long they may outlive their node. The other
//! members wait for that time before they start the stack, so that it does not run twice.

use std::time::Duration;

use covey_types::{
    agent::{AgentPhase, AgentStatus, StackLease},
    ids::NodeId,
};

use crate::{
    membership::Loss,
    records::{PeerState, ReplicationStatus},
    supervision::{
        DecisionInputs, DesiredState, HoldReason, LocalView, Update, data_record, status_of,
        step_down, versions_of,
    },
};

impl DecisionInputs<'_> {
    /// Returns the reason to wait for containers of a stack that may still run on another computer.
    pub(super) fn wait_for_containers(&self, desired: &DesiredState<'_>) -> Option<HoldReason> {
        if let Some(node) = self.reporters.returning_host(&desired.name) {
            return Some(HoldReason::Awaited(node));
        }

        let mut hosts = self.reporters.all(&desired.name, self.view.gossip);
        hosts.find_map(|(node, _)| lease_hold(self.view, desired, node))
    }
}

/// Returns the reason to wait for the containers of a stack on the offline member `node`.
pub(crate) fn lease_hold(
    view: LocalView<'_>,
    desired: &DesiredState<'_>,
    node: NodeId,
) -> Option<HoldReason> {
    let status = stack_status(view, desired, node)?;
    let silence = view.membership.absent_for(view.now, node)?;

    // Containers don't run while their computer sleeps.
    if view.membership.state(node) == PeerState::Sleeping {
        return None;
    }

    // A computer that refuses connections is still on, so without a limit on the lease its
    // containers still run. A person overrules this by restarting the stack.
    let was_restarted = status.serial < desired.intent.serial;
    if status.lease == StackLease::Unlimited
        && !was_restarted
        && view.membership.is_refusing(view.now, node)
    {
        return Some(HoldReason::RunsWithoutNode(node));
    }

    let left = takeover_time(view, desired, node, status).saturating_sub(silence);
    if left > Duration::ZERO {
        Some(HoldReason::StackLease { node, left })
    } else {
        None
    }
}

/// Returns the silence after which the watchdog on `node` has ended a stack. The watchdog goes by
/// the version that runs there, which during an update may be any from the fallback on.
fn takeover_time(
    view: LocalView<'_>,
    desired: &DesiredState<'_>,
    node: NodeId,
    status: &AgentStatus,
) -> Duration {
    let desired_time = status.lease.times(desired.spec).takeover;
    let Some(update) = Update::of(view.gossip, &desired.spec.name) else {
        return desired_time;
    };

    // A stack that is in sync has the shortest times, and its standby must act within its lease.
    let is_in_sync = data_record(view.gossip, node, &desired.name)
        .and_then(|record| record.replication.as_ref())
        .is_some_and(|replication| matches!(replication.status, ReplicationStatus::InSync { .. }));
    let is_rolling_back = update.failure().is_some() && status.phase != AgentPhase::Running;
    if is_in_sync || !(is_rolling_back || update.is_on_trial(&desired.name)) {
        return desired_time;
    }

    let oldest = update.fallback().map_or(0, |fallback| fallback.number);
    versions_of(view.gossip, &desired.spec.name)
        .iter()
        .filter(|version| version.number >= oldest)
        .map(|version| status.lease.times(version.spec).takeover)
        .fold(desired_time, Duration::max)
}

/// Returns what is known about the loss of `node`, which holds an agent's data. If the node has
/// announced a restart, its silence counts only after the time allowed for that restart.
pub(crate) fn primary_loss(
    view: LocalView<'_>,
    desired: &DesiredState<'_>,
    node: NodeId,
) -> Option<Loss> {
    // A member that has stepped down says itself that the agent has stopped, so no wait is due.
    if view.membership.is_present(node) && step_down(view.gossip, node, &desired.name).is_some() {
        return Some(Loss::Seen { silent_for: desired.spec.stored_data()?.takeover_wait() });
    }

    let loss = view.membership.loss(view.now, node)?;
    let lease = stack_status(view, desired, node).map(|status| status.lease);
    if lease != Some(StackLease::Extended) || loss == Loss::Unseen {
        return Some(loss);
    }

    let silence = view.membership.absent_for(view.now, node)?;
    Some(Loss::Seen { silent_for: silence.saturating_sub(StackLease::Extended.extension()) })
}

/// Returns the last status that `node` published for a stack, if its containers were active then.
fn stack_status<'a>(
    view: LocalView<'a>,
    desired: &DesiredState<'_>,
    node: NodeId,
) -> Option<&'a AgentStatus> {
    let status = status_of(view.gossip, node, &desired.name)?;
    if desired.spec.outlives_node() && status.phase.is_active() {
        Some(status)
    } else {
        None
    }
}
