//! Rules for continuing an agent without its *primary*, the node that used its data folder last.
//!
//! Members publish *statements* about the primary, as `Primary` values. They are ordered by *term*,
//! which grows with each new primary, and then by *round*. A statement gives one of four states:
//!
//! - `Open`: the folder may have changes that are in no snapshot.
//! - `Closed`: a final snapshot was taken, but the primary may have started the agent again since.
//! - `Released`: another node may continue from the final snapshot.
//! - `Lost`: the primary has failed, and another node may continue from the given version.
//!
//! If the agent is in fact still running on the primary, the primary refutes `Released` and `Lost`
//! with a later statement.

use std::time::Duration;

use covey_types::{
    agent::{FolderState, PartitionClass, Primary, PrimaryState},
    ids::NodeId,
};

use crate::{
    membership::{Loss, Membership},
    outbox::{TakeoverDelay, TakeoverReason},
    supervision::{DesiredState, Lineage, LocalView, step_down, summary_of},
};

/// What this node knows about the offline primary that an agent is waiting for.
#[derive(Clone, Copy, Debug)]
pub(super) struct LossEvidence {
    pub(super) loss: Loss,
    /// Time for which this node has been awake and waiting.
    pub(super) waited: Duration,
    /// `true` if this node had synchronized its records with the primary. A node that woke up a
    /// moment before the loss may have records that are days old.
    pub(super) is_informed: bool,
}

/// Returns `Released` or `Lost` if another node may continue without the offline primary. Returns
/// an error if the agent has to wait, as it might start from stale data (invariant D1 in
/// `data_folders`).
pub(super) fn verdict(
    lineage: &Lineage<'_>,
    desired: &DesiredState<'_>,
    evidence: LossEvidence,
    view: LocalView<'_>,
) -> Result<(PrimaryState, TakeoverReason), TakeoverDelay> {
    // A stack that works in a person's own folders cannot continue unless an online member has a
    // copy of them.
    if lineage.needs_originals() {
        return Err(TakeoverDelay::NoCurrentCopy);
    }
    let primary = lineage.primary().ok_or(TakeoverDelay::NoCurrentCopy)?;
    let folder = desired.spec.stored_data().ok_or(TakeoverDelay::NoCurrentCopy)?;

    // These agents are configured to continue from any copy rather than to keep waiting, or a person
    // has said so.
    let step_down = step_down(view.gossip, primary.node, &desired.name);
    let is_accepted = step_down.is_some_and(|step_down| step_down.is_accepted);
    let is_unattended = folder.unattended && evidence.waited >= Membership::RETURN_TIME;
    // A state that ran in every partition would lose the answered changes of all but one.
    let runs_anywhere =
        desired.spec.class == PartitionClass::AnyPartition && !desired.spec.handoff.state;
    if is_accepted || is_unattended || runs_anywhere {
        let head = lineage.written_head().ok_or(TakeoverDelay::NoCurrentCopy)?;
        return Ok((PrimaryState::Lost(head.version.clone()), TakeoverReason::AnyCopy));
    }

    // An agent that is pinned to a laptop stays with it when it sleeps or is carried away. A node
    // that is restarting publishes no summary for a moment, so it could be a laptop too.
    let may_be_portable = desired.travels(view) || summary_of(view.gossip, primary.node).is_none();
    if may_be_portable && desired.intent.pin == Some(primary.node) {
        return Err(TakeoverDelay::Portable);
    }

    let silent_for = match (evidence.loss, &primary.state) {
        (Loss::Announced, PrimaryState::Closed(last)) => {
            return Ok((PrimaryState::Released(last.clone()), TakeoverReason::Announced));
        }
        // The final snapshot exists, but has not reached an online member.
        (Loss::Announced, PrimaryState::Released(_)) => return Err(TakeoverDelay::NoCurrentCopy),
        // The lease of the standby covers every answer, so a state needs no final snapshot.
        (Loss::Announced, _) if desired.spec.handoff.state => Duration::ZERO,
        // A primary that announced its leave without a final snapshot has later data than any copy.
        (Loss::Announced, _) => return Err(TakeoverDelay::NoFinalSnapshot),
        // If this node did not see the primary fail, the primary may well still be running.
        (Loss::Unseen, _) => return Err(TakeoverDelay::Unseen),
        (Loss::Seen { silent_for }, _) => silent_for,
    };
    if silent_for < folder.takeover_wait() {
        return Err(TakeoverDelay::Silence(folder.takeover_wait()));
    }

    // The takeover needs a snapshot that contains at least this version.
    let min_version = match &primary.state {
        PrimaryState::Closed(last) | PrimaryState::Released(last) => last,
        PrimaryState::Open | PrimaryState::Lost(_) => {
            // Only a current record of the primary tells which version is recent enough.
            if !evidence.is_informed {
                return Err(TakeoverDelay::NoCurrentCopy);
            }

            let record = lineage.record(primary.node).ok_or(TakeoverDelay::NoCurrentCopy)?;
            let primary_folder = record
                .folder
                .as_ref()
                .filter(|state| state.primary.term == primary.term)
                .ok_or(TakeoverDelay::NoCurrentCopy)?;
            if primary_folder.is_open() {
                let frozen = step_down.and_then(|step_down| step_down.current.as_ref());
                frozen
                    .or(record.current.as_ref())
                    .ok_or(TakeoverDelay::NoCurrentCopy)?
            } else {
                &primary_folder.version
            }
        }
    };

    let version = lineage.latest_from(min_version).ok_or(TakeoverDelay::NoCurrentCopy)?;
    Ok((PrimaryState::Lost(version), TakeoverReason::Seen { silent_for }))
}

/// Returns a copy of `primary` with the new `state`, in a later round if that is needed to
/// supersede `primary`.
pub(super) fn with_state(primary: &Primary, state: PrimaryState) -> Primary {
    let mut updated = Primary { state, ..primary.clone() };
    if !updated.supersedes(primary) {
        updated.round += 1;
    }
    updated
}

/// Returns a statement that makes `me` the primary again, or `None` if there is nothing to correct.
///
/// The agent is running on `me`, but `latest` may say otherwise: it may declare this node lost or
/// released, or name another node that took over in the same term.
pub(super) fn refutation(
    me: NodeId,
    folder: &FolderState,
    latest: &Primary,
    membership: &Membership,
) -> Option<Primary> {
    let own_primary = &folder.primary;
    if !folder.is_open() || latest.term != own_primary.term || !latest.supersedes(own_primary) {
        return None;
    }

    let is_open = latest.state == PrimaryState::Open;
    if latest.node == me {
        if is_open {
            return None;
        }
        return Some(Primary { round: latest.round + 1, ..own_primary.clone() });
    }

    // If the other node is online and runs the agent too, wait for the name registry to stop one of
    // the two instances.
    if is_open && membership.is_present(latest.node) {
        return None;
    }

    Some(Primary { term: own_primary.term + 1, round: 0, ..own_primary.clone() })
}
