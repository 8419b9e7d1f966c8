//! Distribution of keys to members that become readers.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use covey_types::{agent::ProgramPolicy, certificate::Role, ids::NodeId, secret::SecretName};
use ed25519_dalek::SigningKey;

use super::{
    command::wrap,
    read::{content_key, secrets, was_removed, wrapped_keys},
};
use crate::{
    outbox::{InternalEvent, Outbox},
    records::{NodeRecordKey, SealedSecret, SharedKey, SharedValue, WrappedKey},
    supervision::{LocalView, summary_of},
};

/// Distribution of the secrets' keys to their readers.
#[derive(Debug)]
pub struct Secrets {
    me: NodeId,
    /// Members that ran programs of other nodes' users at the last distribution.
    hosts: BTreeSet<NodeId>,
    /// `true` after a change of secrets or members since the last distribution.
    is_outdated: bool,
}

impl Secrets {
    /// Creates the state; the first distribution considers all secrets.
    #[must_use]
    pub fn new(me: NodeId) -> Self {
        Self { me, hosts: BTreeSet::new(), is_outdated: true }
    }

    /// Handles an internal event.
    pub fn on_internal_event(&mut self, event: &InternalEvent, view: LocalView<'_>) {
        #[expect(
            clippy::wildcard_enum_match_arm,
            reason = "a service handles only the events that concern it"
        )]
        let is_change = match event {
            InternalEvent::MembersChanged
            | InternalEvent::LivenessChanged(..)
            | InternalEvent::SharedChanged(SharedKey::Secret(_) | SharedKey::WrappedKey(..)) => {
                true
            }
            // A summary changes with each load sample, so only a change of `is_host` counts.
            InternalEvent::RecordChanged(node, NodeRecordKey::Summary) => {
                is_host(*node, view) != self.hosts.contains(node)
            }
            _ => false,
        };
        self.is_outdated |= is_change;
    }

    /// Wraps the keys that readers lack, for each secret that this node is responsible for.
    /// `identity` is the signing key of this node.
    pub fn distribute(&mut self, identity: &SigningKey, view: LocalView<'_>, out: &mut Outbox) {
        if !std::mem::take(&mut self.is_outdated) {
            return;
        }
        let members = view.roster.iter().map(|(node, _)| node);
        self.hosts = members.filter(|node| is_host(*node, view)).collect();
        for (name, secret) in secrets(view.gossip) {
            self.distribute_key(name, secret, identity, view, out);
        }
    }

    fn distribute_key(
        &self,
        name: &SecretName,
        secret: &SealedSecret,
        identity: &SigningKey,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let version = secret.version;
        let keys = wrapped_keys(name, view.gossip).filter(|(_, key)| key.version == version);
        let keys: BTreeMap<NodeId, &WrappedKey> = keys.collect();
        let has_key = |node: &NodeId| keys.get(node).is_some_and(|key| key.sealed.is_some());
        let can_distribute = |node: &NodeId| {
            let may_write = view.roster.role(*node) >= Some(Role::Worker);
            has_key(node) && may_write && view.membership.is_present(*node)
        };
        // One node distributes: the owner if it can, or else the reader with the lowest id.
        let distributing_owner = Some(secret.owner).filter(can_distribute);
        if distributing_owner.or_else(|| keys.keys().copied().find(can_distribute)) != Some(self.me)
        {
            return;
        }
        for node in keys.keys().filter(|node| has_key(node) && was_removed(**node, view.gossip)) {
            let key = SharedKey::WrappedKey(name.clone(), *node);
            let empty_key = SharedValue::WrappedKey(Arc::new(WrappedKey { version, sealed: None }));
            out.write_shared(key, empty_key);
        }
        let new_readers: Vec<NodeId> =
            readers(secret.owner, view).filter(|node| !has_key(node)).collect();
        if new_readers.is_empty() {
            return;
        }
        let content_key = content_key(name, version, identity, view.gossip);
        let Some(content_key) = content_key else { return };
        for reader in new_readers {
            if let Some((key, value)) = wrap(name, version, content_key, reader, out) {
                out.write_shared(key, value);
            }
        }
    }
}

/// Returns the members that may read the secrets of `owner`.
pub(super) fn readers(owner: NodeId, view: LocalView<'_>) -> impl Iterator<Item = NodeId> {
    let members = view.roster.iter().map(|(node, _)| node);
    members.filter(move |node| *node == owner || is_host(*node, view))
}

/// Returns `true` if a member runs programs of other nodes' users.
fn is_host(node: NodeId, view: LocalView<'_>) -> bool {
    let policy = summary_of(view.gossip, node).map(|summary| summary.programs);
    view.roster.role(node) >= Some(Role::Worker)
        && policy.is_some_and(|policy| policy != ProgramPolicy::Own)
}
