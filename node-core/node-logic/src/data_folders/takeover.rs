//! Rules for continuing an agent without its *holder*, the node that used its data folder last.
//!
//! Members publish *statements* about the holder, as `Holder` values. They are ordered by *term*,
//! which grows with each new holder, and then by *round*. A statement gives one of four states:
//!
//! - `Open`: the folder may have changes that are in no snapshot.
//! - `Closed`: a final snapshot was taken, but the holder may have started the agent again since.
//! - `Released`: another node may continue from the final snapshot.
//! - `Lost`: the holder has failed, and another node may continue from the given version.
//!
//! If the agent is in fact still running on the holder, the holder refutes `Released` and `Lost`
//! with a later statement.

use std::time::Duration;

use covey_types::{
    agent::{FolderState, Holder, HolderState, PartitionClass},
    ids::NodeId,
};

use crate::{
    membership::{Loss, Membership},
    outbox::{TakeoverDelay, TakeoverReason},
    supervision::{DesiredState, Lineage, LocalView, summary_of},
};

/// What this node knows about the offline holder that an agent is waiting for.
#[derive(Clone, Copy, Debug)]
pub(super) struct LossEvidence {
    pub(super) loss: Loss,
    /// Time for which this node has been awake and waiting.
    pub(super) waited: Duration,
    /// `true` if this node had synchronized its records with the holder. A node that woke up a
    /// moment before the loss may have records that are days old.
    pub(super) is_informed: bool,
}

/// Returns `Released` or `Lost` if another node may continue without the offline holder. Returns
/// an error if the agent has to wait, as it might start from stale data (invariant D1 in
/// `data_folders`).
pub(super) fn verdict(
    lineage: &Lineage<'_>,
    desired: &DesiredState<'_>,
    evidence: LossEvidence,
    view: LocalView<'_>,
) -> Result<(HolderState, TakeoverReason), TakeoverDelay> {
    // A stack that works in a person's own folders cannot continue unless an online member has a
    // copy of them.
    if lineage.needs_originals() {
        return Err(TakeoverDelay::NoCurrentCopy);
    }
    let holder = lineage.holder().ok_or(TakeoverDelay::NoCurrentCopy)?;
    let folder = desired.spec.data.as_ref().ok_or(TakeoverDelay::NoCurrentCopy)?;

    // These agents are configured to continue from any copy rather than to keep waiting.
    let is_unattended = folder.unattended && evidence.waited >= Membership::RETURN_TIME;
    if is_unattended || desired.spec.class == PartitionClass::AnyPartition {
        let head = lineage.written_head().ok_or(TakeoverDelay::NoCurrentCopy)?;
        return Ok((HolderState::Lost(head.version.clone()), TakeoverReason::AnyCopy));
    }

    // An agent that is pinned to a laptop stays with it when it sleeps or is carried away. A node
    // that is restarting publishes no summary for a moment, so it could be a laptop too.
    let may_be_portable = desired.travels(view) || summary_of(view.gossip, holder.node).is_none();
    if may_be_portable && desired.intent.pin == Some(holder.node) {
        return Err(TakeoverDelay::Portable);
    }

    let silent_for = match (evidence.loss, &holder.state) {
        (Loss::Announced, HolderState::Closed(last)) => {
            return Ok((HolderState::Released(last.clone()), TakeoverReason::Announced));
        }
        // The final snapshot exists, but has not reached an online member.
        (Loss::Announced, HolderState::Released(_)) => return Err(TakeoverDelay::NoCurrentCopy),
        // A holder that announced its leave without a final snapshot has later data than any copy.
        (Loss::Announced, _) => return Err(TakeoverDelay::NoFinalSnapshot),
        // If this node did not see the holder fail, the holder may well still be running.
        (Loss::Unseen, _) => return Err(TakeoverDelay::Unseen),
        (Loss::Seen { silent_for }, _) => silent_for,
    };
    if silent_for < folder.takeover_wait() {
        return Err(TakeoverDelay::Silence(folder.takeover_wait()));
    }

    // The takeover needs a snapshot that contains at least this version.
    let min_version = match &holder.state {
        HolderState::Closed(last) | HolderState::Released(last) => last,
        HolderState::Open | HolderState::Lost(_) => {
            // Only a current record of the holder tells which version is recent enough.
            if !evidence.is_informed {
                return Err(TakeoverDelay::NoCurrentCopy);
            }

            let record = lineage.record(holder.node).ok_or(TakeoverDelay::NoCurrentCopy)?;
            let holder_folder = record
                .folder
                .as_ref()
                .filter(|state| state.holder.term == holder.term)
                .ok_or(TakeoverDelay::NoCurrentCopy)?;
            if holder_folder.is_open() {
                record.current.as_ref().ok_or(TakeoverDelay::NoCurrentCopy)?
            } else {
                &holder_folder.version
            }
        }
    };

    let version = lineage.latest_from(min_version).ok_or(TakeoverDelay::NoCurrentCopy)?;
    Ok((HolderState::Lost(version), TakeoverReason::Seen { silent_for }))
}

/// Returns a copy of `holder` with the new `state`, in a later round if that is needed to supersede
/// `holder`.
pub(super) fn with_state(holder: &Holder, state: HolderState) -> Holder {
    let mut updated = Holder { state, ..holder.clone() };
    if !updated.supersedes(holder) {
        updated.round += 1;
    }
    updated
}

/// Returns a statement that makes `me` the holder again, or `None` if there is nothing to correct.
///
/// The agent is running on `me`, but `latest` may say otherwise: it may declare this node lost or
/// released, or name another node that took over in the same term.
pub(super) fn refutation(
    me: NodeId,
    folder: &FolderState,
    latest: &Holder,
    membership: &Membership,
) -> Option<Holder> {
    let own_holder = &folder.holder;
    if !folder.is_open() || latest.term != own_holder.term || !latest.supersedes(own_holder) {
        return None;
    }

    let is_open = latest.state == HolderState::Open;
    if latest.node == me {
        if is_open {
            return None;
        }
        return Some(Holder { round: latest.round + 1, ..own_holder.clone() });
    }

    // If the other node is online and runs the agent too, wait for the name registry to stop one of
    // the two instances.
    if is_open && membership.is_present(latest.node) {
        return None;
    }

    Some(Holder { term: own_holder.term + 1, round: 0, ..own_holder.clone() })
}
