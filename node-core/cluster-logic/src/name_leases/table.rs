//! State machine of held names.
//!
//! The table records which node holds each exclusive name. A node holds all its names under one
//! lease, and loses them together when that lease ends. The table also remembers which names
//! changed recently, so that a reader can catch up without comparing all of them.
//!
//! Two counters appear here: `index` is the *cluster revision*, the number of applied log entries,
//! and the `revision` of a claim is the version of its metadata.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use covey_types::{
    ids::{Epoch, Name, NodeId},
    lease::LockKey,
    metadata::{Metadata, size_of},
    name_claim::NameClaimRecord,
};
use serde::{Deserialize, Serialize};

use crate::{
    coordination::Coordination,
    name_leases::{
        NameClaim, NameLeaseCommand, NameLeaseError, NameLeaseResponse, NameLeaseResult,
    },
};

/// Holders of all names, replicated through the log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameLeases {
    names: BTreeMap<Name, NameLease>,
    /// Size of all metadata in bytes.
    bytes: usize,
    /// Greatest revision of any metadata so far.
    revision: u64,
    /// Recently changed names, each with the cluster revision of the change.
    recent: VecDeque<(u64, Name)>,
    /// Changes up to this cluster revision may have been dropped from `recent`.
    compacted_revision: u64,
}

/// Grant of a name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameLease {
    pub node: NodeId,
    /// Fencing token of the node's lease.
    pub lease: u64,
    /// Fencing token of the name: cluster revision of the grant.
    pub token: u64,
    /// Claim of the node, with the metadata.
    pub claim: Arc<NameClaimRecord>,
}

impl NameLeases {
    /// Maximum number of names on all nodes together. Each snapshot contains all of them.
    pub const CAPACITY: usize = 100_000;
    /// Maximum size of all metadata in bytes.
    pub const MAX_BYTES: usize = 64 * 1024 * 1024;
    /// Number of recent changes kept for readers that catch up: about thirty of the largest
    /// commands.
    pub const MAX_RECENT_CHANGES: usize = 4_096;

    /// Applies a command at the cluster revision `index`, which is greater than that of every
    /// earlier command. `coordination` contains the active leases.
    ///
    /// # Errors
    ///
    /// See [`NameLeaseError`].
    pub fn apply(
        &mut self,
        index: u64,
        actor: NodeId,
        command: NameLeaseCommand,
        coordination: &Coordination,
    ) -> NameLeaseResult {
        if command.count() > NameLeaseCommand::MAX_NAMES {
            return Err(NameLeaseError::TooMany {
                count: command.count(),
                max: NameLeaseCommand::MAX_NAMES,
            });
        }

        match command {
            NameLeaseCommand::Claim { lease, names } => {
                if !is_lease_active(coordination, actor, lease) {
                    return Err(NameLeaseError::Lapsed);
                }

                // A refused name does not keep the other names from being granted.
                let mut refused = Vec::new();
                for (position, claim) in (0..).zip(names) {
                    if let Err(reason) = self.claim(index, actor, lease, claim) {
                        refused.push((position, reason));
                    }
                }
                Ok(NameLeaseResponse::Claimed { index: self.last_change(), refused })
            }
            NameLeaseCommand::Release { names } => {
                for (name, token) in names {
                    if self.check_holder(actor, &name, token).is_ok() {
                        self.remove(index, &name);
                    }
                }
                Ok(NameLeaseResponse::Released { index: self.last_change() })
            }
            NameLeaseCommand::SetMetadata { name, token, expected, revision, metadata } => {
                let name_lease = self.check_holder(actor, &name, token)?.clone();
                let next_revision = revision.max(self.revision + 1);
                let revision = self.update_metadata(
                    index,
                    &name_lease,
                    &name,
                    expected,
                    next_revision,
                    metadata,
                )?;
                Ok(NameLeaseResponse::MetadataSet { index: self.last_change(), revision })
            }
        }
    }

    /// Releases the names of `node` whose lease is no longer active.
    pub fn end_leases(&mut self, index: u64, node: NodeId, coordination: &Coordination) {
        let mut expired_names = Vec::new();
        for (name, name_lease) in &self.names {
            if name_lease.node == node && !is_lease_active(coordination, node, name_lease.lease) {
                expired_names.push(name.clone());
            }
        }

        for name in expired_names {
            self.remove(index, &name);
        }
    }

    /// Returns the grant of `name`.
    #[must_use]
    pub fn get(&self, name: &Name) -> Option<&NameLease> {
        self.names.get(name)
    }

    /// Returns all held names, in order.
    pub fn iter(&self) -> impl Iterator<Item = (&Name, &NameLease)> {
        self.names.iter()
    }

    /// Returns the cluster revision of the last change to a holder or metadata.
    #[must_use]
    pub fn last_change(&self) -> u64 {
        self.recent
            .back()
            .map_or(self.compacted_revision, |(index, _)| *index)
    }

    /// Returns the names changed after `cluster_revision`, possibly with repetitions; `None` if
    /// some of these changes have been dropped, so that the caller has to compare all names.
    pub fn changed_after(&self, cluster_revision: u64) -> Option<impl Iterator<Item = &Name>> {
        if cluster_revision < self.compacted_revision {
            return None;
        }

        let names = self
            .recent
            .iter()
            .rev()
            .take_while(move |(index, _)| *index > cluster_revision)
            .map(|(_, name)| name);
        Some(names)
    }

    /// Grants one name to `node`, under the node's active `lease`.
    fn claim(
        &mut self,
        index: u64,
        node: NodeId,
        lease: u64,
        request: NameClaim,
    ) -> Result<(), NameLeaseError> {
        let NameClaim { name, holder, replaces_token, since, revision, metadata } = request;

        // The node has given up its earlier grant, but the release may not be committed yet.
        if let Some(token) = replaces_token
            && self.check_holder(node, &name, token).is_ok()
        {
            self.remove(index, &name);
        }

        // Revisions grow across all names, so a name that is released and claimed again repeats
        // none.
        let revision = revision.max(self.revision + 1);
        if let Some(name_lease) = self.names.get(&name) {
            if name_lease.node != node {
                return Err(NameLeaseError::Taken { by: name_lease.node });
            }
            if name_lease.claim.holder != holder {
                return Err(NameLeaseError::HeldFor { holder: name_lease.claim.holder.clone() });
            }

            // The same holder claims the name again: it keeps its token, and gets the new metadata.
            let name_lease = self.check_holder(node, &name, name_lease.token)?.clone();
            let expected_revision = None;
            self.update_metadata(index, &name_lease, &name, expected_revision, revision, metadata)?;
            return Ok(());
        }

        if self.names.len() >= Self::CAPACITY {
            return Err(NameLeaseError::Full { capacity: Self::CAPACITY });
        }
        let old_bytes = 0;
        self.reserve_bytes(old_bytes, &metadata)?;

        self.revision = revision;
        let claim =
            NameClaimRecord { epoch: Epoch(0), since, revision, metadata, holder, offer: None };
        let name_lease = NameLease { node, lease, token: index, claim: Arc::new(claim) };

        debug_assert!(!self.names.contains_key(&name), "X1: a name is granted twice");
        self.names.insert(name.clone(), name_lease);
        self.record_change(index, name);
        Ok(())
    }

    /// Replaces the metadata of a held name, and returns the revision that it has afterwards.
    /// Unchanged metadata keeps its revision.
    fn update_metadata(
        &mut self,
        index: u64,
        name_lease: &NameLease,
        name: &Name,
        expected: Option<u64>,
        revision: u64,
        metadata: Metadata,
    ) -> Result<u64, NameLeaseError> {
        let old_claim = &name_lease.claim;
        if expected.is_some_and(|expected| expected != old_claim.revision) {
            return Err(NameLeaseError::Conflict { revision: old_claim.revision });
        }
        if old_claim.metadata == metadata {
            return Ok(old_claim.revision);
        }

        self.reserve_bytes(size_of(&old_claim.metadata), &metadata)?;
        self.revision = revision;

        let claim =
            Arc::new(NameClaimRecord { revision, metadata, ..NameClaimRecord::clone(old_claim) });
        self.names.insert(name.clone(), NameLease { claim, ..*name_lease });
        self.record_change(index, name.clone());
        Ok(revision)
    }

    /// Returns the lease of `name` if `node` holds it under `token`, and an error otherwise.
    fn check_holder(
        &self,
        node: NodeId,
        name: &Name,
        token: u64,
    ) -> Result<&NameLease, NameLeaseError> {
        match self.names.get(name) {
            Some(held) if held.node == node && held.token == token => Ok(held),
            _ => Err(NameLeaseError::Fenced { name: name.clone(), token }),
        }
    }

    fn remove(&mut self, index: u64, name: &Name) {
        let Some(name_lease) = self.names.remove(name) else {
            return;
        };

        let freed_bytes = size_of(&name_lease.claim.metadata);
        debug_assert!(self.bytes >= freed_bytes, "X4: metadata was not counted");
        self.bytes = self.bytes.saturating_sub(freed_bytes);

        self.record_change(index, name.clone());
    }

    /// Updates the total size for `metadata` replacing `old_bytes` of earlier metadata. Fails,
    /// without a change, if the total would exceed the limit.
    fn reserve_bytes(
        &mut self,
        old_bytes: usize,
        metadata: &Metadata,
    ) -> Result<(), NameLeaseError> {
        let bytes = self.bytes.saturating_sub(old_bytes) + size_of(metadata);
        if bytes > Self::MAX_BYTES {
            return Err(NameLeaseError::OutOfSpace { capacity: Self::MAX_BYTES });
        }

        self.bytes = bytes;
        Ok(())
    }

    fn record_change(&mut self, index: u64, name: Name) {
        debug_assert!(index >= self.last_change(), "changes are recorded out of order");
        self.recent.push_back((index, name));

        if self.recent.len() > Self::MAX_RECENT_CHANGES
            && let Some((oldest, _)) = self.recent.pop_front()
        {
            self.compacted_revision = oldest;
        }
    }
}

/// Returns `true` if the lease of `node` is active.
fn is_lease_active(coordination: &Coordination, node: NodeId, lease: u64) -> bool {
    coordination
        .lock_state(&LockKey::names(node))
        .is_some_and(|lock_state| lock_state.lease(lease).is_some())
}
