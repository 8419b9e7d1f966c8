//! Work of the importer of one agent, from its claim until the data set has a primary.
//!
//! Nothing here is stored. An importer that restarts finds its claim, and repeats all steps.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{
    agent::{AgentPhase, AgentState, DataOperation},
    event::EventKind,
    ids::{Epoch, NodeId},
    time::{Instant, Now},
};

use super::{unfenced, write};
use crate::{
    message::{MigrationMessage, TransferId},
    migration::transfer::{Chunk, ChunkResult, IncomingTransfer, new_transfer_id, send},
    outbox::{Effect, InternalEvent, Outbox},
    records::{Conversion, ConversionStage, SnapshotVersion},
    supervision::{
        DataGate, DesiredState, Lineage, LocalView,
        conversion::{conversion_of, newest_checkpoint, unconverted_keepers},
        status_of,
    },
};

/// Import of an agent's state by this node.
#[derive(Debug, Default)]
pub(super) struct Import {
    /// Comparisons of digests with each member since the claim and that member's fence.
    comparisons: BTreeMap<NodeId, Comparisons>,
    fetch: Option<Fetch>,
    /// Time at which the host was last asked to import the state.
    requested_at: Option<Instant>,
}

#[derive(Debug, Default)]
struct Comparisons {
    finished: u8,
    /// Time of the request for the next comparison.
    requested_at: Option<Instant>,
}

/// Request for the checkpoint of a member.
#[derive(Debug)]
struct Fetch {
    from: NodeId,
    id: TransferId,
    transfer: IncomingTransfer,
    state: Option<AgentState>,
    /// Time of the request, or of the latest chunk.
    last_message: Instant,
}

/// Instance that has run on an old member.
#[derive(Debug)]
pub(super) struct LastHost {
    pub(super) node: NodeId,
    pub(super) epoch: Epoch,
    /// Time of the latest change of its status.
    pub(super) changed_at: Instant,
}

impl Import {
    /// Comparisons that prove that a member has the fences. The first may have begun before them.
    const COMPARISONS: u8 = 2;
    /// Time after which a request is repeated, because a lost connection loses it.
    const RETRY_TIMEOUT: Duration = Duration::from_secs(2);
    /// Time that a slow disk gets to sync a checkpoint, or a snapshot with the imported state.
    const SYNC_TIMEOUT: Duration = Duration::from_secs(5);

    pub(super) fn on_synced(&mut self, node: NodeId) {
        if let Some(comparisons) = self.comparisons.get_mut(&node) {
            comparisons.finished = comparisons.finished.saturating_add(1);
            comparisons.requested_at = None;
        }
    }

    /// Forgets what is known about a member, which may have run the agent again.
    pub(super) fn distrust(&mut self, node: NodeId) {
        self.comparisons.remove(&node);
    }

    pub(super) fn is_fetching(&self, from: NodeId, id: TransferId) -> bool {
        self.fetch
            .as_ref()
            .is_some_and(|fetch| fetch.from == from && fetch.id == id)
    }

    pub(super) fn on_chunk(&mut self, now: Now, chunk: Chunk<'_>, out: &mut Outbox) {
        let Some(fetch) = &mut self.fetch else { return };
        fetch.last_message = now.at;

        match fetch.transfer.append_chunk(chunk.at, chunk.total, chunk.bytes) {
            ChunkResult::Part(bytes) => {
                send(fetch.from, MigrationMessage::Ack { id: fetch.id, bytes }, out);
            }
            ChunkResult::Whole(state) => fetch.state = Some(state),
            ChunkResult::TooLong => {}
        }
    }

    /// Takes the next step; returns `false` once this node has nothing left to do.
    pub(super) fn advance(
        &mut self,
        me: NodeId,
        desired: &DesiredState<'_>,
        last_host: Option<&LastHost>,
        own_state: Option<&AgentState>,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> bool {
        let conversion = conversion_of(desired, view);
        let gate = Lineage::of(&desired.name, view).conversion_gate();
        if gate.is_none() || conversion.importer != Some(me) {
            return false;
        }

        let now = view.now.at;
        if self.requested_at.is_some_and(|at| now.since(at) < Self::SYNC_TIMEOUT) {
            return true;
        }

        let is_fenced = self.confirm_fences(me, desired, view, out);
        let newest = newest_checkpoint(desired, view);

        // An old member reports the end of an instance before its last checkpoint is on the disk.
        let awaits_checkpoint = last_host.is_some_and(|host| {
            now.since(host.changed_at) < Self::SYNC_TIMEOUT
                && newest.is_none_or(|(version, _)| version.epoch < host.epoch)
        });
        let is_waiting = matches!(gate, Some(DataGate::Awaits(_)));
        if !is_fenced || is_waiting || awaits_checkpoint || has_instance(desired, view) {
            self.fetch = None;
            return true;
        }

        let Some((version, holder)) = newest else {
            conclude(desired, ConversionStage::Empty, view, out);
            return false;
        };

        // For the same reason, the last host may have a later checkpoint than any published one.
        let source = match last_host {
            Some(host) if host.epoch == version.epoch && view.membership.is_present(host.node) => {
                host.node
            }
            _ => holder,
        };
        let state = if source == me {
            own_state.cloned()
        } else {
            self.fetch_from(source, desired, now, out)
        };

        if let Some(state) = state {
            self.import(desired, (version, source), state, view, out);
        }
        true
    }

    /// Returns `true` once every online member has the claim and the fences, and this node has the
    /// records that it published before.
    fn confirm_fences(
        &mut self,
        me: NodeId,
        desired: &DesiredState<'_>,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> bool {
        let unfenced = unfenced(desired, view);
        let mut is_confirmed = unfenced.is_empty();

        for (node, _) in view.roster.iter() {
            if node == me || !view.membership.is_present(node) || unfenced.contains(&node) {
                self.distrust(node);
                continue;
            }

            let comparisons = self.comparisons.entry(node).or_default();
            if comparisons.finished >= Self::COMPARISONS {
                continue;
            }

            is_confirmed = false;
            let now = view.now.at;
            if comparisons
                .requested_at
                .is_none_or(|at| now.since(at) >= Self::RETRY_TIMEOUT)
            {
                comparisons.requested_at = Some(now);
                out.internal_event(InternalEvent::Outdated(node));
            }
        }

        is_confirmed
    }

    /// Returns the checkpoint of `source` once it has arrived, and requests it until then.
    fn fetch_from(
        &mut self,
        source: NodeId,
        desired: &DesiredState<'_>,
        now: Instant,
        out: &mut Outbox,
    ) -> Option<AgentState> {
        if let Some(fetch) = &self.fetch
            && fetch.from == source
            && (fetch.state.is_some() || now.since(fetch.last_message) < Self::RETRY_TIMEOUT)
        {
            return fetch.state.clone();
        }

        let id = new_transfer_id(out);
        send(source, MigrationMessage::Fetch { id, name: desired.name.clone() }, out);
        let transfer = IncomingTransfer::default();
        self.fetch = Some(Fetch { from: source, id, transfer, state: None, last_message: now });
        None
    }

    fn import(
        &mut self,
        desired: &DesiredState<'_>,
        (version, source): (SnapshotVersion, NodeId),
        state: AgentState,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let name = desired.name.clone();
        if self.requested_at.replace(view.now.at).is_none() {
            out.event(EventKind::StateRestored { name: name.clone(), snapshot_node: source });
        }

        conclude(desired, ConversionStage::Imported(version), view, out);
        let operation = DataOperation::ImportState { set: desired.intent.data_set, state };
        out.effect(Effect::Data { name, operation });
    }
}

/// Returns `true` while an instance on an online member can still take a checkpoint.
fn has_instance(desired: &DesiredState<'_>, view: LocalView<'_>) -> bool {
    view.roster.iter().any(|(node, _)| {
        view.membership.is_present(node)
            && status_of(view.gossip, node, &desired.name)
                .is_some_and(|it| it.phase.is_active() || it.phase == AgentPhase::Arriving)
    })
}

/// Publishes the state with which the agent continues, and the members that were not asked.
fn conclude(
    desired: &DesiredState<'_>,
    stage: ConversionStage,
    view: LocalView<'_>,
    out: &mut Outbox,
) {
    let published = conversion_of(desired, view);
    let mut conversion = Conversion { stage, ..published.clone() };

    let keepers = unconverted_keepers(desired, view).into_iter();
    conversion
        .skipped
        .extend(keepers.filter(|node| !view.membership.is_present(*node)));
    if conversion != published {
        write(&desired.name, conversion, out);
    }
}
