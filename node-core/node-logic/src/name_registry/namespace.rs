//! Namespaces: statistics, choice of backend, and cleanup.
//!
//! A namespace is the part of a name before the slash. Its *backend* decides whether claims on its
//! names stay on one node, spread by gossip, or must be granted by consensus.
//!
//! A node can change only its own claims, so the commands here just write a shared value. Every
//! node then reacts to that value in `follow_backend` or `follow_cleanup`.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use covey_types::{
    event::EventKind,
    ids::{Epoch, Name, NodeId},
    name_claim::{NameBackend, NameClaimRecord},
    time::Now,
};

use crate::{
    gossip::GossipState,
    name_registry::{
        NamespaceView, NodeNames, Registry,
        backend::{ClaimStorage as _, ReplicatedClaims},
        group::GroupMember,
        machine::{claim_time, publish_membership},
    },
    outbox::{CommandError, Outbox},
    records::{SharedKey, SharedValue},
};

impl Registry {
    /// Returns every namespace with a name or an explicit backend, sorted by id.
    #[must_use]
    pub fn namespaces(&self, gossip: &GossipState) -> Vec<NamespaceView> {
        let mut views: BTreeMap<&String, NamespaceView> = BTreeMap::new();
        // A namespace whose backend was set is listed even if no node has a name in it.
        for (key, value) in gossip.shared().without_crdts() {
            if let (SharedKey::Namespace(id), SharedValue::Namespace(backend)) = (key, value) {
                views.insert(id, view(id, *backend, Vec::new()));
            }
        }

        for (id, nodes) in self.index.namespaces() {
            let backend = views.get(id).map_or(NameBackend::default(), |view| view.backend);
            views.insert(id, view(id, backend, nodes));
        }

        views.into_values().collect()
    }

    /// Sets the backend of a namespace.
    ///
    /// # Errors
    ///
    /// [`CommandError::Invalid`] if `namespace` is not a valid namespace.
    pub fn set_backend(
        actor: NodeId,
        namespace: String,
        backend: NameBackend,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        check_namespace(&namespace)?;

        let kind = EventKind::NamespaceSet { namespace: namespace.clone(), backend };
        out.event_by(actor, kind);
        let value = SharedValue::Namespace(backend);
        out.write_shared(SharedKey::Namespace(namespace), value);
        Ok(())
    }

    /// Removes every name and group membership of a namespace that was claimed before now. Returns
    /// the agents of the namespace, which supervision has to remove.
    ///
    /// # Errors
    ///
    /// [`CommandError::Invalid`] if `namespace` is not a valid namespace.
    pub fn clean_up(
        now: Now,
        actor: NodeId,
        namespace: &str,
        gossip: &GossipState,
        out: &mut Outbox,
    ) -> Result<Vec<Name>, CommandError> {
        check_namespace(namespace)?;

        let kind = EventKind::NamespaceCleaned { namespace: namespace.to_owned() };
        out.event_by(actor, kind);
        let value = SharedValue::Cleanup(claim_time(now, out));
        out.write_shared(SharedKey::Cleanup(namespace.to_owned()), value);

        let mut agents = Vec::new();
        for (key, _) in gossip.shared().without_crdts() {
            let SharedKey::Spec(name) = key else { continue };
            let has_intent = gossip.shared().get(&SharedKey::Intent(name.clone())).is_some();
            if has_intent && name.namespace() == namespace {
                agents.push(name.clone());
            }
        }
        Ok(agents)
    }

    /// Applies the backends of all namespaces after the shared values were loaded or replaced.
    pub fn apply_all_backends(&mut self, gossip: &GossipState, out: &mut Outbox) {
        // A known namespace whose shared value is gone has to return to the default backend.
        let mut ids: Vec<String> = self.backends.keys().cloned().collect();
        for (key, _) in gossip.shared().without_crdts() {
            if let SharedKey::Namespace(id) = key {
                ids.push(id.clone());
            }
        }

        for id in ids {
            self.follow_backend(&id, gossip, out);
        }
    }

    /// Moves the claims of this node in a namespace to its current backend.
    ///
    /// Claims that consensus has yet to grant stay replicated until then.
    pub(super) fn follow_backend(
        &mut self,
        namespace: &str,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        let key = SharedKey::Namespace(namespace.to_owned());
        let new_backend = match gossip.shared().get(&key) {
            Some(SharedValue::Namespace(backend)) => *backend,
            _ => NameBackend::default(),
        };
        let old_backend = self.backend(namespace);
        if new_backend == old_backend {
            return;
        }

        if new_backend == NameBackend::default() {
            self.backends.remove(namespace);
        } else {
            self.backends.insert(namespace.to_owned(), new_backend);
        }

        // This node keeps the claims that it made without consensus, and only starts or stops
        // publishing them. Agents' own names, whose epoch is not 0, are always published.
        let claimed_names: Vec<Name> = self
            .claims
            .keys()
            .filter(|name| name.namespace() == namespace)
            .cloned()
            .collect();
        for name in &claimed_names {
            if let Some(claim) = self.unleased_claim(name)
                && claim.epoch == Epoch(0)
            {
                let replicated_claim = if new_backend == NameBackend::Local {
                    None
                } else {
                    Some(Arc::clone(claim))
                };
                ReplicatedClaims.write(name, replicated_claim, out);
            }
            self.track_ungranted(name);
        }

        let granted_names: Vec<Name> = self
            .grants
            .iter()
            .filter(|(name, _)| name.namespace() == namespace)
            .map(|(name, _)| name.clone())
            .collect();
        for name in granted_names {
            if old_backend == NameBackend::Consensus {
                self.convert_grant_to_claim(&name, out);
            }
            self.resolve_owner(&name, gossip, out);
        }

        for name in claimed_names {
            self.resolve_owner(&name, gossip, out);
        }
    }

    /// Turns a name that consensus granted to this node into an ordinary claim, and queues the
    /// release of the grant. The node thus keeps the name when its namespace leaves `consensus`.
    fn convert_grant_to_claim(&mut self, name: &Name, out: &mut Outbox) {
        let Some(grant) = self.grants.get(name) else { return };
        if grant.node != self.me {
            return;
        }

        if self.unleased_claim(name).is_none() {
            self.write(name, NameClaimRecord::clone(&grant.claim), out);
        }
        self.grants.release(name);
    }

    /// Records whether consensus has yet to grant a claim of this node.
    pub(super) fn track_ungranted(&mut self, name: &Name) {
        if self.uses_consensus(name) && self.has_unleased_registration(name) {
            self.ungranted.insert(name.clone());
        } else {
            self.ungranted.remove(name);
        }
    }

    /// Withdraws the claims that this node made in a namespace before its last cleanup.
    pub(super) fn follow_cleanup(
        &mut self,
        namespace: &str,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        let key = SharedKey::Cleanup(namespace.to_owned());
        let Some(SharedValue::Cleanup(cleanup_time)) = gossip.shared().get(&key) else {
            return;
        };

        // Only names that clients registered (epoch 0) are released here. An agent's own name is
        // released when supervision removes the agent.
        let mut removed_names = BTreeSet::new();
        let granted_names = self.grants.iter().map(|(name, _)| name);
        for name in self.claims.keys().chain(granted_names) {
            if name.namespace() == namespace
                && let Some(claim) = self.claim(name, self.me)
                && claim.epoch == Epoch(0)
                && claim.since < *cleanup_time
            {
                removed_names.insert(name.clone());
            }
        }
        for name in removed_names {
            self.release_everywhere(&name, gossip, out);
        }

        for (group, agent) in self.groups.of(self.me) {
            let member = GroupMember { node: self.me, agent: agent.clone() };
            if group.namespace() == namespace
                && let Some(claim) = self.groups.claim(group, &member)
                && claim.since < *cleanup_time
            {
                publish_membership(group, agent.as_ref(), None, out);
            }
        }
    }
}

fn view(id: &str, backend: NameBackend, nodes: Vec<NodeNames>) -> NamespaceView {
    NamespaceView {
        id: id.to_owned(),
        backend,
        names: nodes.iter().map(|node| node.names).sum(),
        agents: nodes.iter().map(|node| node.agents).sum(),
        nodes,
    }
}

/// Rejects a string that is not a valid namespace.
fn check_namespace(namespace: &str) -> Result<(), CommandError> {
    if namespace.contains('/') || Name::new(namespace).is_err() {
        return Err(CommandError::Invalid { field: "namespace", value: namespace.to_owned() });
    }
    Ok(())
}
