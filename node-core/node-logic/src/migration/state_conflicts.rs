//! Conflicting states after a partition: the state of each losing instance is offered once to the
//! winner.
//!
//! During a partition, both sides may run the same agent. When it heals, the instance with the
//! higher *epoch* (instance number) keeps the agent's name, and the other one stops. Only the agent
//! knows how to merge two states, so the loser's state is passed to the winner unmodified.

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use covey_types::{
    agent::{AgentPhase, AgentState},
    ids::{Epoch, Name, NodeId},
    time::{Instant, Now},
};

use crate::{
    message::{MigrationMessage, TransferId},
    migration::transfer::{
        Chunk, ChunkResult, IncomingTransfer, OutgoingTransfer, new_transfer_id, send,
    },
    outbox::{Effect, Outbox},
    supervision::{LocalView, status_of},
};

/// All states to offer, in transfer, or to receive.
#[derive(Debug)]
pub(super) struct StateConflicts {
    me: NodeId,
    /// Losing instances on this node that have not exported their last state yet.
    lost: BTreeMap<(Name, Epoch), LostInstance>,
    /// States that this node is sending, by losing instance.
    offers: BTreeMap<(Name, Epoch), StateOffer>,
    /// States that this node is receiving, by sender and transfer.
    incoming: BTreeMap<(NodeId, TransferId), IncomingState>,
    /// Instances whose states were merged here, the oldest first.
    merged: VecDeque<(Name, Epoch)>,
}

#[derive(Debug)]
struct LostInstance {
    winner: NodeId,
    /// Newest snapshot, used if the instance exports no later state.
    state: Option<AgentState>,
}

#[derive(Debug)]
struct StateOffer {
    id: TransferId,
    state: AgentState,
    sending: OutgoingTransfer,
    /// Bytes acknowledged at the last check.
    last_confirmed: usize,
    tries: u32,
    retry_at: Instant,
}

impl StateOffer {
    fn is_transfer(&self, to: NodeId, id: TransferId) -> bool {
        self.id == id && self.sending.to == to
    }

    fn is_delivered(&self) -> bool {
        self.sending.confirmed() >= self.state.len()
    }
}

#[derive(Debug)]
struct IncomingState {
    name: Name,
    /// Epoch of the losing instance.
    epoch: Epoch,
    transfer: IncomingTransfer,
}

impl StateConflicts {
    /// Time without progress after which the state is sent again. Messages are lost only with their
    /// connection.
    const RESEND_TIMEOUT: Duration = Duration::from_millis(1_000);
    /// Maximum number of attempts: enough time to detect that the winner is down and to start its
    /// next instance.
    const MAX_TRIES: u32 = 15;
    /// Maximum length of `merged`, which serves to acknowledge repeated offers without a second
    /// merge.
    const MERGED_CAPACITY: usize = 4_096;

    pub(super) fn new(me: NodeId) -> Self {
        Self {
            me,
            lost: BTreeMap::new(),
            offers: BTreeMap::new(),
            incoming: BTreeMap::new(),
            merged: VecDeque::new(),
        }
    }

    /// Records an instance on this node that lost its name and is being stopped; `state` is the
    /// newest snapshot.
    pub(super) fn on_lost(
        &mut self,
        name: &Name,
        epoch: Epoch,
        winner: NodeId,
        state: Option<AgentState>,
    ) {
        self.lost
            .insert((name.clone(), epoch), LostInstance { winner, state });
    }

    /// Offers the exported state of a losing instance.
    pub(super) fn on_snapshot(
        &mut self,
        name: &Name,
        epoch: Epoch,
        state: &AgentState,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        if let Some(instance) = self.lost.remove(&(name.clone(), epoch)) {
            self.offer(name, epoch, instance.winner, state.clone(), view.now, out);
        }
    }

    /// Offers the newest snapshot of a losing instance that stops without exporting its state.
    pub(super) fn on_instance_end(
        &mut self,
        name: &Name,
        epoch: Epoch,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let is_stopping = status_of(view.gossip, self.me, name)
            .is_some_and(|status| status.epoch == epoch && status.phase == AgentPhase::Stopping);
        if !is_stopping {
            return;
        }

        if let Some(instance) = self.lost.remove(&(name.clone(), epoch))
            && let Some(state) = instance.state
        {
            self.offer(name, epoch, instance.winner, state, view.now, out);
        }
    }

    /// Starts to send the state of a losing instance, and keeps the state for retries.
    fn offer(
        &mut self,
        name: &Name,
        epoch: Epoch,
        to: NodeId,
        state: AgentState,
        now: Now,
        out: &mut Outbox,
    ) {
        let id = new_transfer_id(out);
        let sending = begin_transfer(to, id, name, epoch, &state, out);
        let retry_at = now.at + Self::RESEND_TIMEOUT;
        let offer = StateOffer { id, state, sending, last_confirmed: 0, tries: 1, retry_at };
        self.offers.insert((name.clone(), epoch), offer);
    }

    /// Handles an acknowledgement of the winner.
    pub(super) fn on_ack(&mut self, from: NodeId, id: TransferId, bytes: u32, out: &mut Outbox) {
        for offer in self.offers.values_mut() {
            if offer.is_transfer(from, id) {
                offer.sending.on_ack(bytes, out);
            }
        }

        self.offers
            .retain(|_, offer| !(offer.is_transfer(from, id) && offer.is_delivered()));
    }

    /// Accepts an offered state if the winning instance runs here; otherwise the sender retries
    /// with the node that runs the agent by then.
    pub(super) fn on_offer(
        &mut self,
        from: NodeId,
        id: TransferId,
        name: Name,
        epoch: Epoch,
        view: LocalView<'_>,
    ) {
        if self.winning_epoch(&name, epoch, view).is_none() {
            return;
        }

        // A new offer replaces the sender's unfinished offer for the same agent.
        self.incoming
            .retain(|(sender, _), incoming| *sender != from || incoming.name != name);
        let incoming = IncomingState { name, epoch, transfer: IncomingTransfer::default() };
        self.incoming.insert((from, id), incoming);
    }

    /// Returns the epoch of the instance on this node that won against `epoch`.
    fn winning_epoch(&self, name: &Name, epoch: Epoch, view: LocalView<'_>) -> Option<Epoch> {
        let status = status_of(view.gossip, self.me, name)?;
        let has_won = status.phase == AgentPhase::Running && status.epoch > epoch;
        if has_won { Some(status.epoch) } else { None }
    }

    /// Handles a chunk of an offered state.
    pub(super) fn on_chunk(
        &mut self,
        from: NodeId,
        id: TransferId,
        chunk: Chunk<'_>,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let Some(incoming) = self.incoming.get_mut(&(from, id)) else {
            return;
        };

        match incoming.transfer.append_chunk(chunk.at, chunk.total, chunk.bytes) {
            ChunkResult::Part(bytes) => send(from, MigrationMessage::Ack { id, bytes }, out),
            ChunkResult::TooLong => {
                self.incoming.remove(&(from, id));
            }
            ChunkResult::Whole(state) => {
                let Some(loser) = self.incoming.remove(&(from, id)) else {
                    return;
                };

                // The last chunk is acknowledged only after a merge, so that the sender retries if
                // the winner has stopped meanwhile.
                if self.merge_state(loser.name, loser.epoch, state, view, out) {
                    send(from, MigrationMessage::Ack { id, bytes: chunk.total }, out);
                }
            }
        }
    }

    /// Merges the state of a losing instance into the local instance, at most once. Returns
    /// `true` if the state was merged now or before.
    fn merge_state(
        &mut self,
        name: Name,
        lost_epoch: Epoch,
        state: AgentState,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> bool {
        let loser = (name.clone(), lost_epoch);
        if self.merged.contains(&loser) {
            return true;
        }

        let Some(epoch) = self.winning_epoch(&name, lost_epoch, view) else {
            return false;
        };
        out.effect(Effect::MergeAgent { name, epoch, state });

        self.merged.push_back(loser);
        if self.merged.len() > Self::MERGED_CAPACITY {
            self.merged.pop_front();
        }
        true
    }

    /// Discards incomplete transfers from a node that is down.
    pub(super) fn on_node_down(&mut self, node: NodeId) {
        self.incoming.retain(|(from, _), _| *from != node);
    }

    /// Repeats offers without progress, to the instance that runs the agent now.
    pub(super) fn on_timeout(&mut self, view: LocalView<'_>, out: &mut Outbox) {
        let now = view.now.at;
        let due_offers: Vec<_> =
            self.offers.extract_if(.., |_, offer| offer.retry_at <= now).collect();

        for ((name, epoch), mut offer) in due_offers {
            offer.retry_at = now + Self::RESEND_TIMEOUT;
            let confirmed = offer.sending.confirmed();

            if confirmed != offer.last_confirmed {
                offer.last_confirmed = confirmed;
            } else {
                // The transfer has stalled. Start again, and look for the winner, which may have
                // moved to another node or even to this one.
                offer.tries += 1;
                offer.last_confirmed = 0;

                let to = running_node(&name, view).unwrap_or(offer.sending.to);
                if to == self.me {
                    self.merge_state(name, epoch, offer.state, view, out);
                    continue;
                }
                offer.sending = begin_transfer(to, offer.id, &name, epoch, &offer.state, out);
            }

            if offer.tries <= Self::MAX_TRIES {
                self.offers.insert((name, epoch), offer);
            }
        }
    }

    /// Returns the time at which [`Self::on_timeout`] is due.
    pub(super) fn next_timeout(&self) -> Option<Instant> {
        self.offers.values().map(|offer| offer.retry_at).min()
    }

    /// Discards all states when this node joins another cluster.
    pub(super) fn clear(&mut self) {
        *self = Self::new(self.me);
    }
}

/// Sends a `Merge` offer, and starts the transfer of the state.
fn begin_transfer(
    to: NodeId,
    id: TransferId,
    name: &Name,
    epoch: Epoch,
    state: &AgentState,
    out: &mut Outbox,
) -> OutgoingTransfer {
    send(to, MigrationMessage::Merge { id, name: name.clone(), epoch }, out);
    let mut sending = OutgoingTransfer::new(to, id, state.clone());
    sending.advance(out);
    sending
}

/// Returns the live node that runs the latest instance of an agent.
fn running_node(name: &Name, view: LocalView<'_>) -> Option<NodeId> {
    let mut instances = Vec::new();
    for (node, _) in view.roster.iter() {
        if let Some(status) = status_of(view.gossip, node, name)
            && status.phase == AgentPhase::Running
            && view.membership.is_present(node)
        {
            instances.push((status.epoch, node));
        }
    }

    instances.into_iter().max().map(|(_, node)| node)
}
