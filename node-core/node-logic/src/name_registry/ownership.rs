//! Owner of a name, and notifications about changes.

use std::{collections::BTreeSet, sync::Arc};

use covey_types::{
    agent::{AgentPhase, AgentSpec},
    event::EventKind,
    ids::{Epoch, Name},
    name_claim::{NameBackend, NameClaimRecord, Precedence},
};

use crate::{
    gossip::GossipState,
    name_registry::{
        NameState, Registry,
        backend::{ClaimStorage as _, ReplicatedClaims},
        changes::ChangedItem,
        entry::{Claimant, Claims, wins},
        index::IndexEntry,
        machine::offer,
    },
    outbox::{InternalEvent, Outbox},
    supervision,
};

impl Registry {
    /// Determines the owner of `name`, updates the index, and publishes the change.
    pub(super) fn resolve_owner(&mut self, name: &Name, gossip: &GossipState, out: &mut Outbox) {
        let winner = self.winner(name);
        let is_granted = winner.as_ref().is_some_and(|(_, token)| token.is_some());
        let owner = winner.as_ref().map(|(owner, _)| owner);
        let claim_count = self.claims.get(name).map_or(0, |claims| claims.as_slice().len());
        if claim_count > 1 || self.conflicts.contains_key(name) {
            self.publish_conflicts(name, owner);
        }
        match owner {
            Some(owner) if owner.0 != self.me => {
                let own_claim = self.claim(name, self.me).cloned();
                // A claim that still awaits its grant is not withdrawn, because the Raft group
                // decides which of the competing claims wins.
                let awaits_grant =
                    !is_granted && owner.1.epoch == Epoch(0) && self.ungranted.contains(name);
                if let Some(own_claim) = own_claim.filter(|_| !awaits_grant) {
                    self.withdraw_lost_claim(name, &own_claim, owner, out);
                }
            }
            Some(_) => self.drop_replicated_claim(name, out),
            None => {}
        }
        let row = winner.map(|((node, claim), token)| {
            let is_agent = claim.epoch != Epoch(0);
            let state = if is_agent { NameState::Running } else { NameState::Registered };
            IndexEntry { node, state, claim, token }
        });
        let row = row.or_else(|| self.idle_row(name, gossip));
        if row.as_ref() == self.index.row(name) {
            return;
        }
        let after = row.clone();
        let before = self.index.put(name, row);
        self.publish_change(name, before, after, out);
    }

    /// Returns the owner of `name`, with its fencing token if consensus granted the name. The agent
    /// of that name takes precedence. Next is the holder of the grant, in a namespace with the
    /// backend `consensus`. Otherwise the highest-ranking claim wins.
    fn winner(&self, name: &Name) -> Option<(Claimant, Option<u64>)> {
        let is_present = |node| self.present.contains(&node);
        let unleased = self.claims.get(name).and_then(|claims| claims.owner(is_present)).cloned();
        let Some(grant) = self.grants.get(name) else { return Some((unleased?, None)) };
        let grantee = (grant.node, Arc::clone(&grant.claim));
        let uses_consensus = self.backend(name.namespace()) == NameBackend::Consensus;
        match unleased {
            Some(agent) if agent.1.epoch != Epoch(0) => Some((agent, None)),
            _ if uses_consensus => Some((grantee, Some(grant.token))),
            Some(unleased) if !is_present(grant.node) || wins(&unleased, &grantee) => {
                Some((unleased, None))
            }
            Some(_) | None => is_present(grant.node).then_some((grantee, None)),
        }
    }

    /// Removes the replicated claim of this node once consensus has granted the name.
    fn drop_replicated_claim(&self, name: &Name, out: &mut Outbox) {
        let uses_consensus = self.backend(name.namespace()) == NameBackend::Consensus;
        let is_granted = self.grants.get(name).is_some_and(|grant| grant.node == self.me);
        if uses_consensus
            && is_granted
            && self.unleased_claim(name).is_some_and(|claim| claim.epoch == Epoch(0))
        {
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
        let keep_live = |row: Option<IndexEntry>| row.filter(|row| row.state.is_live());
        let before = keep_live(before);
        let after = keep_live(after);
        let owner = after.as_ref().and_then(IndexEntry::owner);
        if owner != before.as_ref().and_then(IndexEntry::owner) {
            out.internal_event(InternalEvent::OwnerChanged(name.clone(), owner));
        }
        if let Some(owner) = owner {
            self.waiting_commands.on_owner(name, owner);
        }
        let is_same_claim = |before: &IndexEntry, after: &IndexEntry| {
            (before.node, before.claim.epoch, before.claim.since)
                == (after.node, after.claim.epoch, after.claim.since)
        };
        match (before, after) {
            (Some(before), Some(after)) if is_same_claim(&before, &after) => {
                self.changes.push(name, ChangedItem::Updated((after.node, after.claim)));
            }
            (before, after) => {
                if let Some(IndexEntry { node, claim, .. }) = before {
                    self.changes.push(name, ChangedItem::Removed((node, claim)));
                }
                if let Some(IndexEntry { node, claim, .. }) = after {
                    self.changes.push(name, ChangedItem::Registered((node, claim)));
                }
            }
        }
    }

    /// Notifies watchers of new conflicting claims.
    fn publish_conflicts(&mut self, name: &Name, owner: Option<&Claimant>) {
        let claims = self.claims.get(name).map_or(&[][..], Claims::as_slice);
        let reported_rivals = self.conflicts.remove(name).unwrap_or_default();
        let mut rivals = BTreeSet::new();
        for competitor in claims.iter().filter(|(node, _)| self.present.contains(node)) {
            let Some(winner) = owner.filter(|winner| winner.0 != competitor.0) else { continue };
            rivals.insert(competitor.0);
            if !reported_rivals.contains(&competitor.0) && !reported_rivals.contains(&winner.0) {
                let winner = winner.clone();
                let loser = competitor.clone();
                self.changes.push(name, ChangedItem::Conflict { winner, loser });
            }
        }
        if !rivals.is_empty() {
            self.conflicts.insert(name.clone(), rivals);
        }
    }

    /// Withdraws a claim of this node that lost (N2), and publishes the winner and the reason. The
    /// claim of an agent that was handed off ends with its instance.
    fn withdraw_lost_claim(
        &mut self,
        name: &Name,
        own_claim: &NameClaimRecord,
        (node, claim): &Claimant,
        out: &mut Outbox,
    ) {
        let winner = *node;
        let is_handed_off = own_claim.epoch != Epoch(0) && self.handed_off.contains(name);
        if !is_handed_off {
            out.event(EventKind::ClaimLost {
                name: name.clone(),
                winner,
                reason: Precedence::between(claim, own_claim),
                lost: own_claim.metadata.clone(),
                won: claim.metadata.clone(),
            });
        }
        out.internal_event(InternalEvent::ClaimLost {
            name: name.clone(),
            epoch: own_claim.epoch,
            winner,
        });
        // Nodes that have not received the claim of the new instance still need this one.
        if !is_handed_off {
            self.withdraw(name, out);
        }
    }

    /// Returns an index entry for an agent that a node holds but that does not run.
    fn idle_row(&self, name: &Name, gossip: &GossipState) -> Option<IndexEntry> {
        let statuses = self.statuses.get(name)?;
        let is_active = |phase| {
            matches!(
                phase,
                AgentPhase::Starting
                    | AgentPhase::Running
                    | AgentPhase::Migrating
                    | AgentPhase::Stopping
            )
        };
        let (node, status) = statuses
            .iter()
            .filter(|(node, _)| self.present.contains(node))
            .max_by_key(|(node, status)| (is_active(status.phase), status.epoch, **node))?;
        let spec = spec_of(gossip, name);
        let claim = NameClaimRecord {
            epoch: status.epoch,
            revision: 0,
            metadata: spec.map(|spec| spec.metadata.clone()).unwrap_or_default(),
            offer: spec.map(|spec| offer(spec)),
            ..NameClaimRecord::without_metadata((status.since, 0))
        };
        let state = status.phase.into();
        let claim = Arc::new(claim);
        Some(IndexEntry { node: *node, state, claim, token: None })
    }
}

/// Returns the specification of an agent; the replicas `NAME.1`, `NAME.2` … share the one of
/// `NAME`.
fn spec_of<'a>(gossip: &'a GossipState, name: &Name) -> Option<&'a Arc<AgentSpec>> {
    supervision::spec_of(gossip, name).or_else(|| {
        let (base, number) = name.as_str().rsplit_once('.')?;
        number
            .parse::<u32>()
            .ok()
            .and_then(|_| supervision::spec_of(gossip, &Name::new(base).ok()?))
    })
}
