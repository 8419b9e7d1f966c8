//! Rules for continuing an agent without its *holder*, the node that used its data folder last.
//!
//! Members publish statements about the holder, ordered by term and then by round. Another node may
//! take over once the latest statement says that the holder has released its folder, or is lost.
//! A holder whose instance still runs refutes both with a later statement.

use std::time::Duration;

use covey_types::{
    agent::{DataFolder, FolderState, Holder, HolderState, PartitionClass},
    ids::NodeId,
};

use crate::{
    membership::{Loss, Membership},
    supervision::{DesiredState, Lineage, LocalView, summary_of},
};

/// Evidence of this node about the absent holder for which an agent waits.
#[derive(Clone, Copy, Debug)]
pub(super) struct LossEvidence {
    pub(super) loss: Loss,
    /// Time for which this node has been awake and waiting.
    pub(super) waited: Duration,
    /// `true` if this node had synchronized its records with the holder. A node that resumed a
    /// moment before the loss may have records that are days old.
    pub(super) is_informed: bool,
}

/// Returns the state that lets another node continue without the absent holder, if the evidence
/// permits it (D1).
pub(super) fn verdict(
    lineage: &Lineage<'_>,
    desired: &DesiredState<'_>,
    evidence: LossEvidence,
    view: LocalView<'_>,
) -> Option<HolderState> {
    // A stack cannot continue while no present member has a copy of its original folders (D6).
    if lineage.needs_originals() {
        return None;
    }
    let holder = lineage.holder()?;
    let folder = desired.spec.data.as_ref()?;

    // These agents are configured to continue from any copy rather than to keep waiting.
    let is_unattended = folder.unattended && evidence.waited >= Membership::RETURN_TIME;
    if is_unattended || desired.spec.class == PartitionClass::AnyPartition {
        return lineage.written_head().map(|head| HolderState::Lost(head.version.clone()));
    }

    // A holder that is restarting has no summary for a moment, and may be a portable computer.
    let may_travel = desired.travels(view) || summary_of(view.gossip, holder.node).is_none();
    if may_travel && desired.intent.pin == Some(holder.node) {
        return None;
    }

    // The takeover needs a snapshot that contains at least this version.
    let min_version = match (evidence.loss, &holder.state) {
        (Loss::Announced, HolderState::Closed(last)) => {
            return Some(HolderState::Released(last.clone()));
        }
        // A holder that left gracefully without a last snapshot is known to have later data. An
        // unseen loss proves nothing.
        (Loss::Announced | Loss::Unseen, _) => return None,
        (Loss::Seen { silent_for }, _) if silent_for < takeover_wait(folder) => return None,
        (Loss::Seen { .. }, HolderState::Closed(last) | HolderState::Released(last)) => last,
        (Loss::Seen { .. }, HolderState::Open | HolderState::Lost(_)) => {
            // Only a current record of the holder tells which version is recent enough.
            if !evidence.is_informed {
                return None;
            }

            let record = lineage.record(holder.node)?;
            let holder_folder =
                record.folder.as_ref().filter(|state| state.holder.term == holder.term)?;
            if holder_folder.is_open() { record.current.as_ref()? } else { &holder_folder.version }
        }
    };

    lineage.latest_from(min_version).map(HolderState::Lost)
}

/// Returns the time from the last message of a holder until its takeover.
pub(super) fn takeover_wait(folder: &DataFolder) -> Duration {
    Duration::from_secs(folder.takeover_after_s)
}

/// Returns a copy of `holder` with the new `state`, in a later round if that is needed to supersede
/// `holder`.
pub(super) fn restate(holder: &Holder, state: HolderState) -> Holder {
    let mut restated = Holder { state, ..holder.clone() };
    if !restated.supersedes(holder) {
        restated.round += 1;
    }
    restated
}

/// Returns the statement by which the running holder `me` refutes `latest`, a later statement in
/// its own term.
///
/// `latest` either declares the holder lost or released, or names a node that took over
/// concurrently.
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

    // If both instances run on present nodes, the name registry stops one of them first.
    if is_open && membership.is_present(latest.node) {
        return None;
    }

    Some(Holder { term: own_holder.term + 1, round: 0, ..own_holder.clone() })
}
