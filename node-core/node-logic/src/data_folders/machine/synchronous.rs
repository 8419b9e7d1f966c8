//! Synchronous replication in the data service (invariants D8, D9 and D11 of `data_folders`).
//!
//! This file connects the primary's [`Replicator`] and the standby's [`TakeoverLease`] with the
//! members and the host. See `docs/internals/synchronous-replication.md`.

use std::time::Duration;

use covey_types::{
    agent::{AgentPhase, DataOperation, DataSnapshot, Primary, PrimaryState},
    ids::{Name, NodeId},
};

use super::{DataService, Evaluation, has_state};
use crate::{
    data_folders::{
        local::LocalData,
        replicator::{Absence, OpenGrant, Replicator},
        standby::keepers,
        takeover_lease::TakeoverLease,
    },
    membership::LossSide,
    message::{LeaseMessage, Message},
    outbox::{Effect, Outbox},
    records::{NodeRecord, NodeRecordKey, PeerState},
    supervision::{DesiredState, LocalView, Supervision, status_of},
};

impl DataService {
    /// Handles a message about the takeover lease of an agent.
    pub(crate) fn on_lease_message(
        &mut self,
        from: NodeId,
        name: &Name,
        message: LeaseMessage,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let is_arriving = status_of(view.gossip, self.me, name)
            .is_some_and(|status| status.phase == AgentPhase::Arriving);
        let local = self.mark_dirty(view.now, name);

        match message {
            LeaseMessage::Grant(grant) => {
                if let Some(lease) = &mut local.lease {
                    lease.on_grant(from, grant);
                }
            }
            // The answer would tell the source of a hand-off that it may start the agent again.
            LeaseMessage::Revoke { .. } if is_arriving && has_state(name, view) => {}
            LeaseMessage::Revoke { attempt } => {
                local.lease.take_if(|lease| lease.primary == from);

                // A successor that is starting is not the primary yet, so the answer would mislead.
                if !is_active_beside(from, name, view) {
                    let primary = local.primary.clone();
                    send(from, name, LeaseMessage::Revoked { attempt, primary }, out);
                }
            }

            _ if local.replicator.standby != Some(from) => {}
            LeaseMessage::Request(request) => local.replicator.on_request(request),
            LeaseMessage::Return { session } => local.replicator.on_return(view.now.at, session),
            LeaseMessage::Revoked { attempt, primary } => {
                if let Some((primary, known)) = primary.zip(local.primary.as_mut())
                    && primary.supersedes(known)
                {
                    *known = primary;
                }
                local.replicator.on_revoked(attempt);
            }
        }
    }

    /// Returns all leases if this node is about to sleep or leave, so that no primary waits for it.
    pub(super) fn return_leases(
        &mut self,
        supervision: &Supervision,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        if !is_departing(supervision, view) {
            return;
        }

        for (name, local) in &mut self.agents {
            if let Some(lease) = local.lease.take() {
                send(lease.primary, name, LeaseMessage::Return { session: lease.session }, out);
            }
        }
    }
}

impl Evaluation<'_> {
    /// Does this node's part in the synchronous replication of the agent.
    pub(super) fn replicate(
        &self,
        local: &mut LocalData,
        supervision: &Supervision,
        out: &mut Outbox,
    ) {
        if !self.lineage.is_synchronous() && local.replicator.is_idle() {
            local.lease = None;
            local.guarantee = None;
            local.watched_term = None;
            return;
        }
        self.watch_primary(local);

        let standby = local.replicator.standby;
        let own_term = local
            .primary
            .as_ref()
            .filter(|it| it.node == self.me)
            .map(|it| it.term);
        if let Some((desired, term)) = self.desired.as_ref().zip(own_term) {
            self.replicate_as_primary(desired, term, local, out);
        } else {
            Self::resign(local);
        }

        // The same standby may have been recorded a moment ago, and cleared since.
        let operation = DataOperation::RecordSynchronousStandby(local.replicator.standby);
        if local.replicator.standby != standby {
            local.permit_repeat(&operation);
        }
        if local.replicator.standby != local.catalog.synchronous_standby {
            self.request(operation, local, out);
        }

        if !is_departing(supervision, self.view) {
            self.request_lease(local, out);
        }
        self.update_guarantee(local);
    }

    /// Notes the primary's term at a moment when no third member can have continued from its
    /// closed folder.
    fn watch_primary(&self, local: &mut LocalData) {
        let Some(primary) = &local.primary else { return };

        let is_open = primary.state == PrimaryState::Open;
        let is_latest = if primary.node == self.me {
            is_open || local.catalog.synchronous_standby.is_none()
        } else {
            is_open && self.is_informed && self.view.membership.is_present(primary.node)
        };
        let is_pair = self.view.roster.iter().nth(2).is_none();

        if is_latest || is_pair || self.stays_here() {
            local.watched_term = Some((primary.node, primary.term));
        }
    }

    /// Returns `true` if no other member runs the agent while this node is offline.
    fn stays_here(&self) -> bool {
        let Some(desired) = &self.desired else { return false };

        desired.spec.is_pinned()
            || (desired.intent.pin == Some(self.me) && desired.travels(self.view))
    }

    fn replicate_as_primary(
        &self,
        desired: &DesiredState<'_>,
        term: u64,
        local: &mut LocalData,
        out: &mut Outbox,
    ) {
        let now = self.view.now.at;
        let LocalData { replicator, catalog, primary, .. } = local;

        let is_declared_lost = primary
            .as_ref()
            .is_some_and(|it| matches!(it.state, PrimaryState::Lost(_)));
        let is_heard = |standby| self.view.membership.state(standby) == PeerState::Alive;
        if is_declared_lost || !replicator.standby.is_some_and(is_heard) {
            replicator.doubt_grant();
        }

        // A takeover or a move is under way. Writes that this node acknowledged alone would lose.
        if is_active_beside(self.me, self.name, self.view) && !replicator.is_idle() {
            return;
        }

        // Without a standby in its catalog, this node would forget that it may have a successor.
        let state = catalog.primary.as_ref().map(|primary| &primary.state);
        let awaits_release = self.lineage.is_synchronous()
            && !desired.intent.run
            && matches!(state, Some(PrimaryState::Open | PrimaryState::Closed(_)));
        let kept = replicator.standby.filter(|standby| {
            self.lineage.may_have_successor()
                || (awaits_release && self.view.membership.is_present(*standby))
        });
        let wanted = self.choose_standby(desired).or(kept);

        if let Some(standby) = replicator.standby {
            replicator
                .settle_grant(now, |grant| !self.holds_state() || self.is_unused(grant, standby));
        }
        self.review_absence(replicator);
        replicator.advance(now, wanted, catalog.synchronous_standby, out);
        if let Some(folder) = &catalog.folder {
            replicator.follow_branch(&folder.version, out);
        }

        if let Some(policy) = replicator.poll_policy() {
            let operation = DataOperation::SetCommitPolicy(policy);
            out.effect(Effect::Data { name: self.name.clone(), operation });
        }
        if let Some(standby) = replicator.standby
            && self.view.membership.is_present(standby)
            && let Some(message) = replicator.poll_message(now, term, self.lease_length(desired))
        {
            send(standby, self.name, message, out);
        }
    }

    /// Ends the replication on a former primary. Its catalog names the standby until it also names
    /// the successor, and until the last snapshot is marked as replicated.
    fn resign(local: &mut LocalData) {
        let is_recorded = local.catalog.primary == local.primary
            && local.catalog.synchronous_standby == local.replicator.standby;

        local.replicator.resign();
        if is_recorded && !local.is_folder_open() {
            local.replicator.standby = None;
        }
    }

    /// Returns `true` if the data is an agent's state, for which invariants D11 and D12 hold.
    fn holds_state(&self) -> bool {
        self.desired
            .as_ref()
            .is_some_and(|desired| desired.spec.handoff.state)
    }

    /// Returns `true` if this node may assume that `standby` has not taken over under `grant`.
    fn is_unused(&self, grant: OpenGrant, standby: NodeId) -> bool {
        match self.view.membership.side_against(self.view.now, standby, grant.at) {
            Some(LossSide::Prevailing) => true,
            // One of two computers has to continue when the other one fails.
            Some(LossSide::Tied) if !self.had_third_member(standby) => true,
            Some(LossSide::Tied | LossSide::CutOff) => grant.lacks_witness,
            None => false,
        }
    }

    /// Returns `true` if `standby` last reached a member other than this node, and so may have had a
    /// majority of its own.
    fn had_third_member(&self, standby: NodeId) -> bool {
        let views = match self.view.gossip.record_of(standby, &NodeRecordKey::Views) {
            Some(NodeRecord::Views(views)) => Some(views),
            _ => None,
        };

        self.view
            .roster
            .iter()
            .filter(|(node, _)| *node != self.me && *node != standby)
            .any(|(node, _)| {
                views
                    .and_then(|views| views.get(&node))
                    .is_none_or(|state| state.is_present())
            })
    }

    /// Returns `true` if the agent may come to wait for `node`. A laptop comes and goes, so it gets
    /// only ordinary copies of a state, unless a person has pinned the agent to it.
    fn may_depend_on(&self, node: NodeId) -> bool {
        let is_chosen = self.desired.as_ref().is_some_and(|it| it.intent.pin == Some(node));
        !self.holds_state() || !self.view.is_portable(node) || is_chosen
    }

    /// Ends the wait for a standby that may have taken over, if its answer is not needed.
    fn review_absence(&self, replicator: &mut Replicator) {
        let Some((absence, standby)) = replicator.absence.zip(replicator.standby) else {
            return;
        };

        // Only a person makes another member than the standby declare this node lost.
        let is_loss_accepted = self.lineage.guarantors().any(|node| node != standby)
            && self
                .lineage
                .primary()
                .is_some_and(|it| matches!(it.state, PrimaryState::Lost(_)));
        let is_member = self.view.roster.role(standby).is_some();

        if self.stays_here() || is_loss_accepted || !is_member || !self.lineage.is_synchronous() {
            replicator.end_wait();
        } else if absence == Absence::Restart && self.phase() == Some(AgentPhase::Running) {
            // The stack has outlived the restart, and its watchdog stops it before any takeover.
            replicator.absence = None;
        }
    }

    /// Returns the target of a move, or else the member that would store the next snapshot.
    fn choose_standby(&self, desired: &DesiredState<'_>) -> Option<NodeId> {
        // An agent that is being stopped still answers its last requests.
        if !self.lineage.is_synchronous() || !(desired.intent.run || self.is_in_use()) {
            return None;
        }

        let arrival = phases_beside(self.me, self.name, self.view)
            .find(|(_, phase)| *phase == AgentPhase::Arriving);
        if let Some((target, _)) = arrival {
            return Some(target);
        }

        // An agent that has left this node cannot start elsewhere until a standby is named.
        let has_left = self.phase().is_none()
            && self
                .lineage
                .primary()
                .is_some_and(|it| it.state != PrimaryState::Open);

        let next = DataSnapshot { node: self.me, ..self.lineage.head()?.clone() };
        keepers(&next, desired, &self.lineage, self.candidates, self.view)
            .into_iter()
            .find(|node| *node != self.me && (has_left || self.may_depend_on(*node)))
    }

    fn lease_length(&self, desired: &DesiredState<'_>) -> Duration {
        if !desired.spec.outlives_node() {
            return Replicator::PROGRAM_LEASE;
        }

        let status = status_of(self.view.gossip, self.me, self.name);
        Replicator::STACK_LEASE + status.map_or(Duration::ZERO, |status| status.lease.extension())
    }

    /// Asks for a lease while the primary names this node as its standby.
    fn request_lease(&self, local: &mut LocalData, out: &mut Outbox) {
        let Some(primary) = self.lineage.primary().map(|primary| primary.node) else {
            return;
        };
        local.lease.take_if(|lease| lease.primary != primary);
        if !self.is_named_standby() || !self.view.membership.is_present(primary) {
            return;
        }

        let lease = local
            .lease
            .get_or_insert_with(|| TakeoverLease::new(primary, out.random_below(u64::MAX)));
        if let Some(request) = lease.poll_request(self.view.now, self.view.membership.witness()) {
            send(primary, self.name, LeaseMessage::Request(request), out);
        }
    }

    fn is_named_standby(&self) -> bool {
        self.is_informed && self.lineage.replication().is_some_and(|it| it.standby == self.me)
    }

    /// Guarantees this node's own verdict once it is in the catalog. From then on the host refuses
    /// the primary's commits, so the published snapshots contain all that it has acknowledged.
    fn update_guarantee(&self, local: &mut LocalData) {
        let Some(primary) = &local.primary else { return };

        let is_recorded = local.verdict == local.primary && local.catalog.primary == local.primary;

        // No other member can have started an agent that runs only on this node.
        let is_only_host = primary.node == self.me
            && matches!(primary.state, PrimaryState::Released(_) | PrimaryState::Lost(_))
            && self.desired.as_ref().is_some_and(|it| it.intent.pin == Some(self.me))
            && self.desired.as_ref().is_some_and(|it| it.spec.is_pinned());

        if is_recorded || is_only_host {
            local.guarantee = Some(primary.clone());
        }
    }

    /// Returns `true` if no member can have acknowledged writes after the known primary.
    pub(super) fn rules_out_successor(&self, local: &LocalData) -> bool {
        // After a sleep, this node's own published record may still call it a guarantor.
        self.lineage.synchronous_gate().is_none()
            && self.lineage.record(self.me) == local.record().as_ref()
    }

    /// Returns `false` if synchronous replication forbids this node to release the closed folder of
    /// a stopped agent. A stop says nothing about what an offline member did before it.
    pub(super) fn may_release_stopped(&self, local: &LocalData, primary: &Primary) -> bool {
        if !self.lineage.is_synchronous() {
            return true;
        }

        let is_entitled = if primary.node == self.me {
            // A primary that is alone keeps its folder, so that it needs nobody after a restart.
            self.lineage
                .present()
                .any(|(node, _)| node != self.me && self.may_depend_on(node))
        } else {
            self.is_named_standby() && self.view.membership.is_present(primary.node)
        };
        is_entitled && self.rules_out_successor(local)
    }

    /// Returns `false` if synchronous replication forbids this node to give `primary` that `state`.
    pub(super) fn may_state(
        &self,
        local: &LocalData,
        primary: &Primary,
        state: &PrimaryState,
    ) -> bool {
        // The primary may have learned of the switch before this node.
        if !self.lineage.is_synchronous() && self.lineage.replication().is_none() {
            return true;
        }
        let PrimaryState::Lost(version) = state else {
            return self.is_named_standby() && local.has_watched(primary);
        };

        // A last commit may have arrived while the verdict was written.
        let is_correction = local.verdict.as_ref() == Some(primary)
            && matches!(&primary.state, PrimaryState::Lost(stated) if version.descends_from(stated));
        let lease = local.lease.as_ref();
        is_correction || lease.is_some_and(|lease| lease.permits(self.view.now, primary, version))
    }
}

/// Returns `true` if an online member other than `primary` starts or runs the agent.
fn is_active_beside(primary: NodeId, name: &Name, view: LocalView<'_>) -> bool {
    phases_beside(primary, name, view)
        .any(|(_, phase)| matches!(phase, AgentPhase::Starting | AgentPhase::Running))
}

/// Returns the phases of the agent on the online members other than `primary`.
fn phases_beside(
    primary: NodeId,
    name: &Name,
    view: LocalView<'_>,
) -> impl Iterator<Item = (NodeId, AgentPhase)> {
    view.roster
        .iter()
        .filter(move |(node, _)| *node != primary && view.membership.is_present(*node))
        .filter_map(move |(node, _)| Some((node, status_of(view.gossip, node, name)?.phase)))
}

fn is_departing(supervision: &Supervision, view: LocalView<'_>) -> bool {
    supervision.is_leaving() || view.membership.is_asleep()
}

fn send(to: NodeId, name: &Name, message: LeaseMessage, out: &mut Outbox) {
    let message = Message::TakeoverLease(name.clone(), Box::new(message));
    out.effect(Effect::Send { to, message });
}
