//! Owner of a name, and notifications about changes.
//!
//! The registry calls `resolve_owner` after anything that may affect a name: a claim, a grant by
//! consensus, the status of an agent, or the liveness of a node. A running agent claims its own
//! name with a non-zero epoch, whereas a name that a client registered has epoch 0.

use std::{collections::BTreeSet, sync::Arc};

use covey_types::{
    agent::{AgentPhase, AgentSpec},
    event::EventKind,
    ids::{Epoch, Name},
    name_claim::{NameClaimRecord, Precedence},
};

use crate::{
    gossip::GossipState,
    name_registry::{
        NameState, Registry,
        backend::{ClaimStorage as _, ReplicatedClaims},
        changes::ChangedItem,
        entry::{Claimant, wins},
        index::IndexEntry,
        machine::offer,
    },
    outbox::{InternalEvent, Outbox},
    supervision,
};

/// Winning claim on a name.
struct WinningClaim {
    owner: Claimant,
    /// Fencing token, if consensus granted the name.
    token: Option<u64>,
}

impl WinningClaim {
    fn without_token(owner: Claimant) -> Self {
        Self { owner, token: None }
    }

    fn into_row(self) -> IndexEntry {
        let Claimant { node, claim } = self.owner;
        let is_agent = claim.epoch != Epoch(0);
        let state = if is_agent {
            NameState::Running
        } else {
            NameState::Registered
        };
        IndexEntry { node, state, claim, token: self.token }
    }
}

impl Registry {
    /// Determines the owner of `name`, updates the index, and publishes the change.
    pub(super) fn resolve_owner(&mut self, name: &Name, gossip: &GossipState, out: &mut Outbox) {
        let winner = self.winner(name);

        let claim_count = self.claims.get(name).map_or(0, |claims| claims.as_slice().len());
        if claim_count > 1 || self.conflicts.contains_key(name) {
            self.publish_conflicts(name, winner.as_ref().map(|winner| &winner.owner));
        }
        if let Some(winner) = &winner {
            self.remove_own_claim_if_obsolete(name, winner, out);
        }

        let row = match winner {
            Some(winner) => Some(winner.into_row()),
            None => self.row_from_status(name, gossip),
        };
        if row.as_ref() == self.index.row(name) {
            return;
        }

        let after = row.clone();
        let before = self.index.put(name, row);
        self.publish_change(name, before, after, out);
    }

    /// Returns the winning claim on `name`. In order of precedence, that is:
    ///
    /// 1. the claim of a running agent with that name;
    /// 2. the claim that consensus granted, if the namespace has the backend `consensus`;
    /// 3. the highest-ranking claim of a live node.
    fn winner(&self, name: &Name) -> Option<WinningClaim> {
        let best_claim = self
            .claims
            .get(name)
            .and_then(|claims| claims.owner(|node| self.live_nodes.contains(&node)))
            .cloned();
        let Some(grant) = self.grants.get(name) else {
            return best_claim.map(WinningClaim::without_token);
        };

        let is_agent = best_claim.as_ref().is_some_and(|best| best.claim.epoch != Epoch(0));
        if is_agent {
            return best_claim.map(WinningClaim::without_token);
        }

        let grantee = Claimant { node: grant.node, claim: Arc::clone(&grant.claim) };
        if self.uses_consensus(name) {
            return Some(WinningClaim { owner: grantee, token: Some(grant.token) });
        }

        // The grant is left over from a time when the namespace used consensus. Until it is
        // released, it competes like an ordinary claim.
        let is_outranked = best_claim.as_ref().is_some_and(|best| wins(best, &grantee));
        if is_outranked || !self.live_nodes.contains(&grant.node) {
            return best_claim.map(WinningClaim::without_token);
        }
        Some(WinningClaim::without_token(grantee))
    }

    /// Removes the claim of this node on `name` if it has lost, or if a grant has replaced it.
    fn remove_own_claim_if_obsolete(
        &mut self,
        name: &Name,
        winner: &WinningClaim,
        out: &mut Outbox,
    ) {
        let WinningClaim { owner, token } = winner;
        if owner.node == self.me {
            self.drop_replicated_claim(name, out);
            return;
        }

        // Until the Raft group has granted the name, the winner is only provisional. The group may
        // still choose this node, so a claim that awaits its grant is not withdrawn.
        let is_undecided = token.is_none() && owner.claim.epoch == Epoch(0);
        if is_undecided && self.ungranted.contains(name) {
            return;
        }

        if let Some(own_claim) = self.claim(name, self.me).cloned() {
            self.withdraw_lost_claim(name, &own_claim, owner, out);
        }
    }

    /// Removes the replicated claim of this node once consensus has granted the name.
    fn drop_replicated_claim(&self, name: &Name, out: &mut Outbox) {
        let is_granted = self.grants.get(name).is_some_and(|grant| grant.node == self.me);
        if is_granted && self.uses_consensus(name) && self.has_unleased_registration(name) {
            ReplicatedClaims.write(name, None, out);
        }
    }

    /// Publishes a change of the owner or metadata of `name`.
    fn publish_change(
        &mut self,
        name: &Name,
        before: Option<IndexEntry>,
        after: Option<IndexEntry>,
        out: &mut Outbox,
    ) {
        // The entry of an agent that does not run exists only for searches.
        let before = before.filter(|row| row.state.is_live());
        let after = after.filter(|row| row.state.is_live());

        let owner = after.as_ref().and_then(IndexEntry::owner);
        if owner != before.as_ref().and_then(IndexEntry::owner) {
            out.internal_event(InternalEvent::OwnerChanged(name.clone(), owner));
        }
        if let Some(owner) = owner {
            self.waiting_commands.on_owner(name, owner);
        }

        match (before, after) {
            (Some(before), Some(after)) if is_same_claim(&before, &after) => {
                let IndexEntry { node, claim, .. } = after;
                self.changes
                    .push(name, ChangedItem::Updated(Claimant { node, claim }));
            }
            (before, after) => {
                if let Some(IndexEntry { node, claim, .. }) = before {
                    self.changes
                        .push(name, ChangedItem::Removed(Claimant { node, claim }));
                }
                if let Some(IndexEntry { node, claim, .. }) = after {
                    self.changes
                        .push(name, ChangedItem::Registered(Claimant { node, claim }));
                }
            }
        }
    }

    /// Notifies watchers of new conflicting claims.
    fn publish_conflicts(&mut self, name: &Name, owner: Option<&Claimant>) {
        let reported_rivals = self.conflicts.remove(name).unwrap_or_default();
        let Some(winner) = owner else { return };
        let Some(claims) = self.claims.get(name) else { return };

        let mut rivals = BTreeSet::new();
        for competitor in claims.as_slice() {
            if competitor.node == winner.node || !self.live_nodes.contains(&competitor.node) {
                continue;
            }
            rivals.insert(competitor.node);

            // A conflict is not new if the former loser has become the winner.
            let is_reported = reported_rivals.contains(&competitor.node)
                || reported_rivals.contains(&winner.node);
            if !is_reported {
                let winner = winner.clone();
                let loser = competitor.clone();
                self.changes.push(name, ChangedItem::Conflict { winner, loser });
            }
        }

        if !rivals.is_empty() {
            self.conflicts.insert(name.clone(), rivals);
        }
    }

    /// Withdraws this node's claim because another claim has won, and reports the winner and the
    /// reason. An agent that is being handed off keeps its claim until its old instance ends.
    fn withdraw_lost_claim(
        &mut self,
        name: &Name,
        own_claim: &NameClaimRecord,
        owner: &Claimant,
        out: &mut Outbox,
    ) {
        let winner = owner.node;

        // Losing the name is the purpose of a hand-off, so it is not recorded as a conflict.
        let is_handed_off = own_claim.epoch != Epoch(0) && self.handed_off.contains(name);
        if !is_handed_off {
            out.event(EventKind::ClaimLost {
                name: name.clone(),
                winner,
                reason: Precedence::between(&owner.claim, own_claim),
                lost: own_claim.metadata.clone(),
                won: owner.claim.metadata.clone(),
            });
        }

        out.internal_event(InternalEvent::ClaimLost {
            name: name.clone(),
            epoch: own_claim.epoch,
            winner,
        });

        // During a hand-off, some nodes may not have received the new instance's claim yet. For
        // them, the name would have no owner if the old claim were withdrawn now.
        if !is_handed_off {
            self.withdraw(name, out);
        }
    }

    /// Returns an index entry for an agent that does not run, such as one that is starting or has
    /// failed. Such an agent has no claim, but searches should still be able to find it.
    fn row_from_status(&self, name: &Name, gossip: &GossipState) -> Option<IndexEntry> {
        let statuses = self.statuses.get(name)?;

        // If several live nodes report the agent, prefer an active instance, then the latest one.
        let (node, status) = statuses
            .iter()
            .filter(|(node, _)| self.live_nodes.contains(node))
            .max_by_key(|(node, status)| (is_active(status.phase), status.epoch, **node))?;

        // Every index entry needs a claim, so build one from the status. The zeros stand for what a
        // status lacks: a revision, and the counter of the hybrid clock.
        let spec = spec_of(gossip, name);
        let claim = NameClaimRecord {
            epoch: status.epoch,
            revision: 0,
            metadata: spec.map(|spec| spec.metadata.clone()).unwrap_or_default(),
            offer: spec.map(|spec| offer(spec)),
            ..NameClaimRecord::without_metadata((status.since, 0))
        };
        Some(IndexEntry {
            node: *node,
            state: status.phase.into(),
            claim: Arc::new(claim),
            token: None,
        })
    }
}

/// Whether two entries stem from the same registration, although its metadata may have changed.
fn is_same_claim(before: &IndexEntry, after: &IndexEntry) -> bool {
    before.node == after.node
        && before.claim.epoch == after.claim.epoch
        && before.claim.since == after.claim.since
}

fn is_active(phase: AgentPhase) -> bool {
    matches!(
        phase,
        AgentPhase::Starting | AgentPhase::Running | AgentPhase::Migrating | AgentPhase::Stopping
    )
}

/// Returns the specification of an agent. The replicas `NAME.1`, `NAME.2` … use the specification
/// of `NAME`.
fn spec_of<'a>(gossip: &'a GossipState, name: &Name) -> Option<&'a Arc<AgentSpec>> {
    if let Some(spec) = supervision::spec_of(gossip, name) {
        return Some(spec);
    }

    let (base, suffix) = name.as_str().rsplit_once('.')?;
    let is_replica = suffix.parse::<u32>().is_ok();
    if !is_replica {
        return None;
    }
    supervision::spec_of(gossip, &Name::new(base).ok()?)
}
