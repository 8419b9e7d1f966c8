//! Keeps the private parts of specifications from the members that may not read them.
//!
//! Admins read all specifications, and a worker those of the agents that it may run. A write with
//! private parts is therefore never published, which would have any member forward it. It goes to
//! each member directly: whole to a *reader*, and redacted to the others.
//!
//! A redacted write cannot be verified. It counts on the word of an admin, who could write any
//! specification anyway, and no member forwards it. It has the stamp of the whole write, so
//! anti-entropy sees no difference between the two, and a new reader has to ask for the whole one.

use std::collections::BTreeSet;

use covey_types::{
    agent::{AgentSpec, Runtime},
    certificate::Role,
    ids::NodeId,
    limits::REPAIR_INTERVAL,
    time::{Instant, Now},
};

use crate::{
    message::{GossipDelta, Message, Publication, SyncMessage},
    node::{AgentView, Node},
    outbox::{Effect, InternalEvent},
    records::{SharedKey, SharedWrite},
    supervision::status_of,
};

/// Schedule of the comparison between the specifications that this node has, and its rights.
#[derive(Debug)]
pub(super) struct SpecReview {
    /// `true` after a change of either, and while this node waits for a whole specification.
    is_needed: bool,
    not_before: Instant,
}

impl SpecReview {
    pub(super) fn new() -> Self {
        Self { is_needed: true, not_before: Instant(0) }
    }

    pub(super) fn on_internal_event(&mut self, event: &InternalEvent) {
        self.is_needed |= matches!(
            event,
            InternalEvent::MembersChanged
                | InternalEvent::SharedChanged(
                    SharedKey::Spec(_)
                        | SharedKey::SpecVersion(..)
                        | SharedKey::Secret(_)
                        | SharedKey::SecretReaders(..)
                )
        );
    }
}

impl AgentView {
    /// Removes the private parts, for a caller that may not read them.
    pub fn redact(&mut self) {
        let spec = AgentSpec {
            ports: std::mem::take(&mut self.ports),
            probes: std::mem::take(&mut self.probes),
            redacted: self.redacted,
            ..AgentSpec::new(self.id.clone(), self.runtime.clone())
        };
        let AgentSpec { runtime, ports, redacted, .. } = spec.to_redacted();
        (self.runtime, self.ports, self.redacted) = (runtime, ports, redacted);

        // Only placement needs the name of the program.
        if let Runtime::Program(program) = &mut self.runtime {
            program.command.clear();
            program.env.clear();
        }
        if let Some(exit) = &mut self.last_exit {
            exit.tail.clear();
        }
    }
}

impl Node {
    /// Maximum number of specifications in one request, whose keys fit into any message.
    const MAX_WANTED_SPECS: usize = 1_000;

    /// Returns `true` if `member` may read the private parts of `spec`: as an admin, or as a worker
    /// that is trusted with the agent's secrets and data.
    #[must_use]
    pub fn may_read_spec(&self, spec: &AgentSpec, member: NodeId) -> bool {
        let rights = self.local_view().secret_rights();
        let is_unknown = |name| rights.audience(name).is_none();

        self.roster.role(member) == Some(Role::Admin)
            || !(self.denies_spec(spec, member) || spec.secrets.iter().any(is_unknown))
    }

    /// Returns `true` if `member` is known not to be a reader of `spec`. While the audience of a
    /// secret is on its way, neither this nor [`Self::may_read_spec`] holds.
    fn denies_spec(&self, spec: &AgentSpec, member: NodeId) -> bool {
        match self.roster.role(member) {
            Some(Role::Admin) => false,
            role @ Some(Role::Worker) => {
                let rights = self.local_view().secret_rights();
                // The owner is irrelevant, since it counts only as an admin.
                let is_keeper = spec.placement.keepers.includes(member, member, role);

                (spec.keeps_state() && !is_keeper)
                    || spec.secrets.iter().any(|name| rights.denies_reading(name, member))
            }
            Some(Role::Observer) | None => true,
        }
    }

    /// Returns an outgoing effect without what its receivers may not read; `None` if it was
    /// replaced by messages to single members. Its writes are signed already.
    pub(super) fn withhold_private_parts(&mut self, mut effect: Effect) -> Option<Effect> {
        match &mut effect {
            Effect::Publish(Publication::Delta(GossipDelta::Shared(writes)))
                if writes.iter().any(|write| write.is_private() || write.is_redacted()) =>
            {
                self.send_to_each_member(writes);
                return None;
            }
            Effect::Send {
                to,
                message: Message::Repair(SyncMessage::Changes(GossipDelta::Shared(writes))),
            } => {
                let whole_writes = std::mem::take(writes).into_iter();
                writes.extend(whole_writes.filter_map(|write| self.write_for(*to, write)));
            }
            _ => {}
        }

        Some(effect)
    }

    /// Sends a batch as a whole, so that a specification arrives together with its intent. Members
    /// without a connection to this node get it by anti-entropy.
    fn send_to_each_member(&mut self, writes: &[SharedWrite]) {
        for to in self.membership.connected() {
            let changes = SyncMessage::Changes(GossipDelta::Shared(writes.to_vec()));
            self.out
                .effect(Effect::Send { to, message: Message::Repair(changes) });
        }
    }

    /// Returns the form of `write` that `member` gets from this node; `None` if there is none.
    fn write_for(&self, member: NodeId, write: SharedWrite) -> Option<SharedWrite> {
        if write.is_redacted() {
            return None;
        }

        let spec = write.value.spec().filter(|spec| spec.has_private_parts());
        if spec.is_none_or(|spec| self.may_read_spec(spec, member)) {
            return Some(write);
        }
        (self.roster.role(self.me) == Some(Role::Admin)).then(|| write.to_redacted())
    }

    /// Asks for the specifications that this node has become a reader of, and redacts those that it
    /// may no longer read. The periodic timer of the gossip is frequent enough to drive this.
    pub(super) fn review_specs(&mut self, now: Now) {
        // A removed node keeps what it has, for the archive of its former cluster.
        let is_member = self.roster.role(self.me).is_some();
        if !is_member || !self.spec_review.is_needed || now.at < self.spec_review.not_before {
            return;
        }

        let mut wanted = Vec::new();
        let mut denied = BTreeSet::new();
        let mut awaits_stop = false;
        for (key, value) in self.gossip.shared().without_crdts() {
            let Some(spec) = value.spec() else { continue };
            if spec.redacted && self.may_read_spec(spec, self.me) {
                wanted.push(key.clone());
            } else if spec.has_private_parts() && self.denies_spec(spec, self.me) {
                if self.hosts_instance(spec) {
                    awaits_stop = true;
                } else if !self.is_own_write(key) {
                    denied.insert(key.clone());
                }
            }
        }

        let is_needed = awaits_stop || !wanted.is_empty();
        self.spec_review = SpecReview { is_needed, not_before: now.at + REPAIR_INTERVAL };
        self.gossip.redact(&denied, &mut self.out);
        self.ask_for_specs(wanted);
    }

    fn hosts_instance(&self, spec: &AgentSpec) -> bool {
        spec.instances()
            .any(|name| status_of(&self.gossip, self.me, &name).is_some())
    }

    /// Returns `true` if this node wrote the value. It stays whole, because only this node can sign
    /// it, and because the node takes its own agents along when it leaves.
    fn is_own_write(&self, key: &SharedKey) -> bool {
        self.gossip
            .shared()
            .stamp(key)
            .is_some_and(|stamp| stamp.node == self.me)
    }

    /// Asks a random member, because a former observer may lack the specifications even as an admin.
    fn ask_for_specs(&mut self, mut keys: Vec<SharedKey>) {
        let mut readers = self.membership.connected();
        readers.retain(|node| self.roster.role(*node) >= Some(Role::Worker));
        if keys.is_empty() || readers.is_empty() {
            return;
        }

        let pick = usize::try_from(self.out.random_below(readers.len() as u64)).unwrap_or_default();
        keys.truncate(Self::MAX_WANTED_SPECS);
        if let Some(&to) = readers.get(pick) {
            let message = Message::Repair(SyncMessage::WantShared(keys));
            self.out.effect(Effect::Send { to, message });
        }
    }
}
