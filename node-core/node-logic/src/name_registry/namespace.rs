//! Namespaces: statistics, choice of backend, and cleanup.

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
        machine::{claim_time, publish_membership},
    },
    outbox::{CommandError, Outbox},
    records::{SharedKey, SharedValue},
};

impl Registry {
    /// Returns every namespace with a name or an explicit backend, sorted by id.
    #[must_use]
    pub fn namespaces(&self, gossip: &GossipState) -> Vec<NamespaceView> {
        let explicit_backends =
            gossip.shared().iter().filter_map(|(key, value)| match (key, value) {
                (SharedKey::Namespace(id), SharedValue::Namespace(backend)) => Some((id, *backend)),
                _ => None,
            });
        let mut views: BTreeMap<&String, NamespaceView> =
            explicit_backends.map(|(id, backend)| (id, view(id, backend, Vec::new()))).collect();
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
        let agents = gossip.shared().iter().filter_map(|(key, _)| {
            let SharedKey::Spec(name) = key else { return None };
            let has_intent = gossip.shared().get(&SharedKey::Intent(name.clone())).is_some();
            (has_intent && name.namespace() == namespace).then(|| name.clone())
        });
        Ok(agents.collect())
    }

    /// Applies the backends of all namespaces after the shared values were loaded or replaced.
    pub fn apply_all_backends(&mut self, gossip: &GossipState, out: &mut Outbox) {
        let explicit_ids = gossip.shared().iter().filter_map(|(key, _)| {
            if let SharedKey::Namespace(id) = key { Some(id.clone()) } else { None }
        });
        let ids: Vec<String> = self.backends.keys().cloned().chain(explicit_ids).collect();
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
            Some(_) | None => NameBackend::default(),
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
        let is_in_namespace = |name: &&Name| name.namespace() == namespace;
        let claimed_names: Vec<Name> =
            self.claims.keys().filter(is_in_namespace).cloned().collect();
        for name in &claimed_names {
            if let Some(claim) = self.unleased_claim(name).filter(|claim| claim.epoch == Epoch(0)) {
                // The claims of this node are unchanged; only their replication differs.
                let replicated_claim =
                    (new_backend != NameBackend::Local).then(|| Arc::clone(claim));
                ReplicatedClaims.write(name, replicated_claim, out);
            }
            self.track_ungranted(name);
        }
        let granted_names = self.grants.iter().map(|(name, _)| name);
        for name in granted_names.filter(is_in_namespace).cloned().collect::<Vec<_>>() {
            if old_backend == NameBackend::Consensus {
                self.detach_grant(&name, out);
            }
            self.resolve_owner(&name, gossip, out);
        }
        for name in claimed_names {
            self.resolve_owner(&name, gossip, out);
        }
    }

    /// Keeps a name of this node without its grant, and queues the release of the grant.
    fn detach_grant(&mut self, name: &Name, out: &mut Outbox) {
        let own_grant = self.grants.get(name).filter(|grant| grant.node == self.me);
        if let Some(claim) = own_grant.map(|grant| NameClaimRecord::clone(&grant.claim)) {
            if self.unleased_claim(name).is_none() {
                self.write(name, claim, out);
            }
            self.grants.release(name);
        }
    }

    /// Records whether consensus has yet to grant a claim of this node.
    pub(super) fn track_ungranted(&mut self, name: &Name) {
        let uses_consensus = self.backend(name.namespace()) == NameBackend::Consensus;
        if uses_consensus && self.unleased_claim(name).is_some_and(|claim| claim.epoch == Epoch(0))
        {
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
        let Some(SharedValue::Cleanup(cleanup_time)) = gossip.shared().get(&key) else { return };
        let granted_names = self.grants.iter().map(|(name, _)| name);
        let names = self.claims.keys().chain(granted_names);
        let is_removed = |name: &&Name| {
            name.namespace() == namespace
                && self
                    .claim(name, self.me)
                    .is_some_and(|claim| claim.epoch == Epoch(0) && claim.since < *cleanup_time)
        };
        for name in names.filter(is_removed).cloned().collect::<BTreeSet<_>>() {
            self.release_everywhere(&name, gossip, out);
        }
        for (group, agent) in self.groups.of(self.me) {
            let predates_cleanup = |claim: &NameClaimRecord| claim.since < *cleanup_time;
            let claim = self.groups.claim(group, &(self.me, agent.clone()));
            if group.namespace() == namespace && claim.is_some_and(|claim| predates_cleanup(claim))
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
    let valid = !namespace.contains('/') && Name::new(namespace).is_ok();
    let invalid = || CommandError::Invalid { field: "namespace", value: namespace.to_owned() };
    valid.then_some(()).ok_or_else(invalid)
}
