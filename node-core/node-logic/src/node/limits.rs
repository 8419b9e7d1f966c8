//! Limits on the rights of members that were removed, got another role, or have left.
//!
//! Such a member still has its key and its old certificate, so it could go on signing writes. A
//! *limit* prevents that. It is either a revocation by an admin or the member's own departure, and
//! it lists what the member has signed so far: its writes of shared values, and the *links* that it
//! added to other members' certificate chains. These stay valid. Any other write that the member's
//! remaining role does not permit is *void*, and the latest valid write of that key counts instead.

use std::{collections::BTreeSet, sync::Arc};

use covey_types::{
    certificate::{Departure, LinkId, Revocation, Role},
    event::EventKind,
    ids::{Name, NodeId},
    time::Now,
    wire::OpenEnum as _,
};

use crate::{
    membership::Roster,
    node::{Node, joining::OwnAgents},
    outbox::{InternalEvent, StopReason},
    records::{SharedKey, SharedValue},
    supervision::spec_of,
};

impl Node {
    /// Writes a revocation that limits `node` to `role`, or removes it if `role` is `None`. The
    /// certificates and values that the node has signed stay valid, as far as this node has them.
    pub(super) fn write_revocation(&mut self, now: Now, node: NodeId, role: Option<Role>) {
        self.write_limit(now, node, role, self.roster.revoked().admission(node));
    }

    /// Limits a former member to the role with which it is admitted again.
    ///
    /// The admissions of a node are numbered, and a departure applies to only one of them. Raising
    /// the number therefore cancels the old departure, even if it has not reached this node yet.
    pub(super) fn limit_readmitted(&mut self, now: Now, node: NodeId, role: Role) {
        let revoked = self.roster.revoked();
        let was_member = revoked.has_left(node)
            || self.gossip.shared().stamp(&SharedKey::Member(node)).is_some();

        if was_member && !revoked.is_revoked(node) {
            let admission = revoked.admission(node).wrapping_add(1);
            self.write_limit(now, node, Some(role), admission);
        }
    }

    fn write_limit(&mut self, now: Now, node: NodeId, role: Option<Role>, admission: u32) {
        let valid_links = self.links_signed_by(node);
        let limit = Revocation {
            role,
            valid_links,
            valid_writes: self.gossip.shared().write_ids(node),
            admission,
        };

        let value = SharedValue::Revoked(Arc::new(limit));
        self.gossip.share(now, SharedKey::Revoked(node), value, &mut self.out);
    }

    /// Writes the departure of this node: all that its key signs from now on is void.
    pub(super) fn write_departure(&mut self, now: Now, own_agents: OwnAgents) {
        let departure = Departure {
            certificate: self.profile.certificate.clone(),
            valid_links: self.links_signed_by(self.me),
            valid_writes: self.gossip.shared().write_ids(self.me),
            is_retirement: own_agents == OwnAgents::LeftBehind,
        };

        let key = self.departure_key();
        self.gossip
            .share(now, key, SharedValue::Left(Arc::new(departure)), &mut self.out);
    }

    /// Returns the key under which this node announces the end of its current membership.
    pub(super) fn departure_key(&self) -> SharedKey {
        SharedKey::Left(self.me, self.roster.revoked().admission(self.me))
    }

    /// Marks the certificate of a member that has left as deleted. All admins may be asleep, so
    /// this is done by the same few members that record the departure in the event log.
    pub(super) fn record_departure(&mut self, now: Now, node: NodeId) {
        let key = SharedKey::Member(node);
        if self.roster.revoked().has_left(node)
            && self.gossip.shared().stamp(&key).is_none()
            && self.is_witness_of(&EventKind::MemberLeft { node })
        {
            self.gossip.share(now, key, SharedValue::Deleted, &mut self.out);
        }
    }

    /// Returns the links that `issuer` signed in valid certificates. The certificates of members
    /// that have left count too: without them, what these members once wrote would become void.
    fn links_signed_by(&self, issuer: NodeId) -> BTreeSet<LinkId> {
        let certificates = self.gossip.shared().iter().filter_map(|entry| match entry {
            (SharedKey::Member(_), SharedValue::Member(certificate)) => Some(&**certificate),
            (SharedKey::Left(..), SharedValue::Left(departure)) => Some(&departure.certificate),
            _ => None,
        });

        let revoked = self.roster.revoked();
        certificates
            .chain([&self.profile.certificate])
            .filter(|certificate| revoked.role_before_departure(certificate).is_some())
            .flat_map(|certificate| certificate.signed_by(issuer))
            .collect()
    }

    /// Checks the shared values again if the roster has changed in a way that affects which writes
    /// are valid, and stops the agents that void writes had started.
    ///
    /// A demotion alone does not trigger the check. Its limit may still be on the way, and only the
    /// limit tells which of the member's earlier writes stay valid.
    pub(super) fn on_limits(&mut self, now: Now, old_roster: &Roster) {
        let have_limits_changed = old_roster.revoked() != self.roster.revoked();
        let has_higher_role = self
            .roster
            .iter()
            .any(|(node, role)| old_roster.role(node) < Some(role));

        // A higher role can make a void write valid again.
        if have_limits_changed || (has_higher_role && self.gossip.shared().has_void_writes()) {
            for (key, value) in self.enforce_limits(now) {
                self.stop_voided_agent(&key, value.known());
            }
        }
    }

    /// Replaces each void write with the latest valid one, and returns the void values other than
    /// certificates and limits.
    pub(super) fn enforce_limits(&mut self, now: Now) -> Vec<(SharedKey, SharedValue)> {
        // A limit can void a certificate, which in turn can void the limits that its subject wrote.
        // So both are checked until nothing changes. Every round but the last deletes a limit, so
        // the loop ends.
        loop {
            self.revalidate_writes(now, |key| matches!(key, SharedKey::Member(_)));
            let void_limits = self.revalidate_writes(now, SharedKey::is_limit);
            if void_limits.is_empty() {
                break;
            }
        }

        self.revalidate_writes(now, |key| !key.is_membership())
    }

    /// Checks the writes of the keys that `select` picks, and derives the roster again. Returns the
    /// values that have become void.
    fn revalidate_writes(
        &mut self,
        now: Now,
        select: fn(&SharedKey) -> bool,
    ) -> Vec<(SharedKey, SharedValue)> {
        let is_removed = self.roster.role(self.me).is_none();
        let void_values = self.gossip.review_shared(
            select,
            |key, stamp, value, signature| {
                // A removed node keeps its own writes, so that its user can take the agents along.
                let is_exempt = is_removed && stamp.node == self.me && !key.is_membership();
                is_exempt || self.roster.permits_write(key, stamp, value, signature)
            },
            &mut self.out,
        );

        self.roster = self
            .roster
            .next(&self.profile.certificate, self.gossip.shared(), now.wall);
        void_values
    }

    /// Stops the local instances of an agent whose specification or intent has become void. If an
    /// earlier, valid version says that the agent should run, it is then started from that version.
    fn stop_voided_agent(&mut self, key: &SharedKey, void_value: &SharedValue) {
        let (SharedKey::Spec(name) | SharedKey::Intent(name)) = key else {
            return;
        };
        let void_spec = if let SharedValue::Spec(spec) = void_value {
            Some(spec)
        } else {
            None
        };
        let valid_spec = spec_of(&self.gossip, name);

        if void_spec.is_some() && valid_spec.is_none() {
            self.out.event(EventKind::AgentRemoved { name: name.clone() });
        }

        // The two specifications may have different replicas.
        let mut instances = BTreeSet::<Name>::from([name.clone()]);
        for spec in void_spec.into_iter().chain(valid_spec) {
            instances.extend(spec.instances());
        }

        for instance in instances {
            self.out
                .internal_event(InternalEvent::AgentReleased(instance, StopReason::Voided));
        }
    }
}
