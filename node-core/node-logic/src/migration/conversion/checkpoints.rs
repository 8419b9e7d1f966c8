//! Checkpoints that an old version has left in the database of this node.
//!
//! They never change. Old members and importers may fetch them until they are deleted.

use std::collections::BTreeMap;

use covey_types::{
    agent::{AgentState, DataOperation, DataSetId, replica::base_of},
    certificate::Role,
    ids::{Name, NodeId},
};

use crate::{
    message::{MigrationMessage, TransferId},
    migration::transfer::{OutgoingTransfer, send},
    outbox::{Effect, Outbox, StoreRecord},
    records::{ConversionStage, NodeRecord, NodeRecordKey, SharedKey, SharedValue, Snapshot},
    supervision::{
        Lineage, LocalView, conversion::conversion_of, desired_state, status_of, stored_agent,
    },
};

/// Checkpoints on this node, and their transfers to other members.
#[derive(Debug)]
pub(in crate::migration) struct Checkpoints {
    me: NodeId,
    stored: BTreeMap<Name, Snapshot>,
    /// Latest transfer of each checkpoint to each member, while it has chunks left to send.
    serving: BTreeMap<(NodeId, Name), (TransferId, OutgoingTransfer)>,
}

impl Checkpoints {
    pub(super) fn new(me: NodeId, stored: Vec<(Name, Snapshot)>) -> Self {
        Self { me, stored: stored.into_iter().collect(), serving: BTreeMap::new() }
    }

    /// Publishes the versions of all checkpoints.
    pub(super) fn publish(&self, out: &mut Outbox) {
        for (name, checkpoint) in &self.stored {
            let record = NodeRecord::Snapshot(checkpoint.version);
            out.publish_record(NodeRecordKey::Snapshot(name.clone()), Some(record));
        }
    }

    pub(super) fn state(&self, name: &Name) -> Option<&AgentState> {
        self.stored.get(name).map(|checkpoint| &checkpoint.state)
    }

    /// Handles a request for the checkpoint of `name`.
    pub(in crate::migration) fn on_fetch(
        &mut self,
        from: NodeId,
        id: TransferId,
        name: Name,
        out: &mut Outbox,
    ) {
        let Some(state) = self.state(&name) else {
            let reason = "no copy is stored on this computer".to_owned();
            send(from, MigrationMessage::Failed { id, reason }, out);
            return;
        };

        let mut transfer = OutgoingTransfer::new(from, id, state.clone());
        transfer.advance(out);
        if !transfer.may_be_complete() {
            self.serving.insert((from, name), (id, transfer));
        }
    }

    /// Sends the next chunks of a transfer. The last chunk is never acknowledged.
    pub(in crate::migration) fn on_ack(
        &mut self,
        from: NodeId,
        id: TransferId,
        bytes: u32,
        out: &mut Outbox,
    ) {
        self.serving.retain(|(to, _), (served_id, transfer)| {
            if *to == from && *served_id == id {
                transfer.on_ack(bytes, out);
            }
            !transfer.may_be_complete()
        });
    }

    pub(super) fn on_node_down(&mut self, node: NodeId) {
        self.serving.retain(|(to, _), _| *to != node);
    }

    pub(super) fn clear(&mut self, out: &mut Outbox) {
        self.serving.clear();
        for name in std::mem::take(&mut self.stored).into_keys() {
            delete(name, out);
        }
    }

    /// Tells the members whether this node has checkpoints, for the times when it is offline.
    pub(super) fn update_mark(&self, view: LocalView<'_>, out: &mut Outbox) {
        // Old members accept unknown keys only from workers, and an observer keeps no state.
        if view.roster.role(self.me) < Some(Role::Worker) {
            return;
        }

        let key = SharedKey::Converted(self.me);
        match (view.gossip.shared().get(&key), self.stored.is_empty()) {
            (None, true) => out.write_shared(key, SharedValue::Converted),
            (Some(_), false) => out.write_shared(key, SharedValue::Deleted),
            (None, false) | (Some(_), true) => {}
        }
    }

    /// Deletes the checkpoints of removed agents, and those whose state is in a data set.
    pub(super) fn delete_obsolete(&mut self, view: LocalView<'_>, out: &mut Outbox) {
        self.stored.retain(|name, checkpoint| {
            // A replica that an edit has dropped keeps its state, because the edit may be undone.
            let agent = stored_agent(view.gossip, name)
                .or_else(|| stored_agent(view.gossip, &base_of(name)?));
            let is_removed =
                agent.is_none_or(|(_, intent)| intent.data_set != checkpoint.version.data_set);

            let is_obsolete = is_removed || carry_over(self.me, name, checkpoint, view, out);
            if is_obsolete {
                delete(name.clone(), out);
            }
            !is_obsolete
        });
    }
}

/// Returns `true` if a snapshot has the state of `checkpoint`, or a later one.
///
/// A checkpoint that the importer has missed becomes a data set of its own. That is reported as a
/// conflict, so a person can restore or discard it.
fn carry_over(
    me: NodeId,
    name: &Name,
    checkpoint: &Snapshot,
    view: LocalView<'_>,
    out: &mut Outbox,
) -> bool {
    let lineage = Lineage::of(name, view);
    let (Some(desired), Some(_)) = (desired_state(view.gossip, name), lineage.head()) else {
        return false;
    };

    let version = checkpoint.version;
    let conversion = conversion_of(&desired, view);
    let is_imported = match conversion.stage {
        // The snapshot is known, and the importer's value is still on its way.
        ConversionStage::Claimed if conversion.importer.is_some() => return false,
        ConversionStage::Claimed | ConversionStage::Empty => false,
        // The importer has asked the last host for checkpoints that it had not published yet.
        ConversionStage::Imported(imported) => {
            version <= imported
                || (version.epoch == imported.epoch && !conversion.skipped.contains(&me))
        }
    };

    let set = DataSetId(version.epoch.0.wrapping_add(version.seq));
    let record = lineage.record(me);
    if is_imported || record.is_some_and(|it| it.tips.iter().any(|tip| tip.version.set == set)) {
        return true;
    }

    // The host begins no data set while an instance uses another one.
    if status_of(view.gossip, me, name).is_some() {
        return false;
    }

    let operation = DataOperation::ImportState { set, state: checkpoint.state.clone() };
    out.effect(Effect::Data { name: name.clone(), operation });
    false
}

fn delete(name: Name, out: &mut Outbox) {
    out.publish_record(NodeRecordKey::Snapshot(name.clone()), None);
    out.record(StoreRecord::Snapshot(name, None));
}
