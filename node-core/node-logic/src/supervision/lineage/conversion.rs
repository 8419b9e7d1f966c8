//! Wait of an agent whose state may still be in the database of a member.
//!
//! Every member derives this from shared values, so it also holds for members that are offline.
//! `migration::conversion` does the work, and explains the terms.

use covey_types::{agent::PartitionClass, ids::NodeId};

use super::DataGate;
use crate::{
    gossip::GossipState,
    records::{
        Conversion, ConversionStage, NodeRecord, NodeRecordKey, SharedKey, SharedValue,
        SnapshotVersion,
    },
    supervision::{
        DesiredState, LocalView, placement::is_keeper, proven_host::proven_host, status_of,
        summary_of,
    },
};

/// Returns the gate of an agent whose data set has no primary; `None` if no state awaits an import.
pub(super) fn gate(desired: &DesiredState<'_>, view: LocalView<'_>) -> Option<DataGate> {
    if !desired.spec.handoff.state || desired.intent.has_first_data {
        return None;
    }

    let conversion = conversion_of(desired, view);
    if let Some(importer) = conversion.importer {
        // The importer may have run the agent since, while all other members were old.
        if !view.membership.is_present(importer) {
            return Some(DataGate::Awaits(importer));
        }
        if conversion.stage == ConversionStage::Empty {
            return None;
        }
    }

    let unconverted = unconverted_keepers(desired, view);
    let is_hosted = |node: &NodeId| {
        view.membership.is_present(*node) && status_of(view.gossip, *node, &desired.name).is_some()
    };
    if let Some(host) = unconverted.iter().copied().find(is_hosted) {
        return Some(DataGate::Closing(host));
    }

    let is_awaited = |node: &NodeId| {
        !view.membership.is_present(*node)
            && !conversion.skipped.contains(node)
            && is_worth_waiting_for(*node, desired, view)
    };
    if let Some(absent) = unconverted.iter().copied().find(is_awaited) {
        return Some(DataGate::Awaits(absent));
    }

    let holder = newest_checkpoint(desired, view).map(|(_, node)| node);
    let node = conversion.importer.or(holder).or(unconverted.first().copied())?;
    Some(DataGate::Closing(node))
}

/// Returns `true` if an agent waits for the checkpoint that an absent member may have.
fn is_worth_waiting_for(node: NodeId, desired: &DesiredState<'_>, view: LocalView<'_>) -> bool {
    let runs_only_elsewhere = desired.spec.is_pinned() && desired.intent.pin != Some(node);
    if runs_only_elsewhere || desired.spec.class == PartitionClass::AnyPartition {
        return false;
    }

    // A laptop hands its agents over before it sleeps, and may stay closed for weeks. It therefore
    // counts only with a sign that it has run the agent last.
    let newest_online = newest_checkpoint(desired, view).map(|(version, _)| version);
    !view.is_portable(node)
        || desired.intent.pin == Some(node)
        || proven_host(view.gossip, &desired.name) == Some(node)
        || status_of(view.gossip, node, &desired.name).is_some()
        || checkpoint_of(node, desired, view.gossip) > newest_online
}

/// Returns the progress of an agent's conversion. An importer that has left the cluster, or that a
/// person has given up, does not count.
pub(crate) fn conversion_of(desired: &DesiredState<'_>, view: LocalView<'_>) -> Conversion {
    let set = desired.intent.data_set;
    let mut conversion =
        match view.gossip.shared().get(&SharedKey::Conversion(desired.name.clone())) {
            Some(SharedValue::Conversion(stored)) if stored.set == set => Conversion::clone(stored),
            _ => Conversion { set, ..Conversion::default() },
        };

    let skipped = &conversion.skipped;
    conversion
        .importer
        .take_if(|node| view.roster.role(*node).is_none() || skipped.contains(node));
    conversion
}

/// Returns the members that are trusted with an agent's state, and are old or have checkpoints.
pub(crate) fn unconverted_keepers(desired: &DesiredState<'_>, view: LocalView<'_>) -> Vec<NodeId> {
    view.roster
        .iter()
        .map(|(node, _)| node)
        .filter(|node| !is_converted(view.gossip, *node))
        .filter(|node| is_keeper(desired.spec, &desired.intent, *node, view.roster.role(*node)))
        .collect()
}

/// Returns `true` if a member is known to have no checkpoints, and to take none.
pub(crate) fn is_converted(gossip: &GossipState, node: NodeId) -> bool {
    has_mark(gossip, node) && !may_be_old(gossip, node)
}

/// Returns `true` unless a member is known to keep the state of agents in data sets.
pub(crate) fn may_be_old(gossip: &GossipState, node: NodeId) -> bool {
    // The summary counts first, because a member that goes back to an old version keeps its mark.
    match summary_of(gossip, node) {
        Some(summary) => !summary.commits_state,
        None => !has_mark(gossip, node),
    }
}

fn has_mark(gossip: &GossipState, node: NodeId) -> bool {
    gossip.shared().get(&SharedKey::Converted(node)) == Some(&SharedValue::Converted)
}

/// Returns the newest checkpoint of an agent on an online member, and that member.
pub(crate) fn newest_checkpoint(
    desired: &DesiredState<'_>,
    view: LocalView<'_>,
) -> Option<(SnapshotVersion, NodeId)> {
    view.roster
        .iter()
        .filter(|(node, _)| view.membership.is_present(*node))
        .filter_map(|(node, _)| Some((checkpoint_of(node, desired, view.gossip)?, node)))
        .max()
}

/// Returns the version of the checkpoint of an agent that `node` publishes.
pub(crate) fn checkpoint_of(
    node: NodeId,
    desired: &DesiredState<'_>,
    gossip: &GossipState,
) -> Option<SnapshotVersion> {
    match gossip.record_of(node, &NodeRecordKey::Snapshot(desired.name.clone()))? {
        NodeRecord::Snapshot(version) if version.data_set == desired.intent.data_set => {
            Some(*version)
        }
        _ => None,
    }
}
