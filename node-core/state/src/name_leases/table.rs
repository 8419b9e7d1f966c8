//! State machine of held names.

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
    /// Last cluster revision whose changes are no longer all in `recent`.
    forgotten: u64,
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
    /// Maximum number of names on all nodes together: each snapshot contains them in full.
    pub const CAPACITY: usize = 100_000;
    /// Maximum size of all metadata in bytes.
    pub const MAX_BYTES: usize = 64 * 1024 * 1024;
    /// Number of recent changes kept for followers: about thirty of the largest commands.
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
                most: NameLeaseCommand::MAX_NAMES,
            });
        }
        match command {
            NameLeaseCommand::Claim { lease, names } => {
                if !runs(coordination, actor, lease) {
                    return Err(NameLeaseError::Lapsed);
                }
                let mut refused = Vec::new();
                for (place, wanted) in (0..).zip(names) {
                    if let Err(reason) = self.claim(index, actor, lease, wanted) {
                        refused.push((place, reason));
                    }
                }
                Ok(NameLeaseResponse::Claimed { index: self.changed(), refused })
            }
            NameLeaseCommand::Release { names } => {
                for (name, token) in names {
                    if self.holds(actor, &name, token).is_ok() {
                        self.remove(index, &name);
                    }
                }
                Ok(NameLeaseResponse::Released { index: self.changed() })
            }
            NameLeaseCommand::SetMetadata { name, token, expected, revision, metadata } => {
                let held = self.holds(actor, &name, token)?.clone();
                let revision = self.update_metadata(
                    index,
                    &held,
                    &name,
                    expected,
                    revision.max(self.revision + 1),
                    metadata,
                )?;
                Ok(NameLeaseResponse::MetadataSet { index: self.changed(), revision })
            }
        }
    }

    /// Releases the names of `node` whose lease is no longer active.
    pub fn end_leases(&mut self, index: u64, node: NodeId, coordination: &Coordination) {
        let over = |(_, held): &(&Name, &NameLease)| {
            held.node == node && !runs(coordination, held.node, held.lease)
        };
        let over: Vec<Name> =
            self.names.iter().filter(over).map(|(name, _)| name.clone()).collect();
        for name in over {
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
    pub fn changed(&self) -> u64 {
        self.recent.back().map_or(self.forgotten, |(index, _)| *index)
    }

    /// Returns the names changed after the cluster revision `known`, possibly with repetitions;
    /// `None` if not all changes since then are kept.
    pub fn changed_after(&self, known: u64) -> Option<impl Iterator<Item = &Name>> {
        let later = move |(index, _): &&(u64, Name)| *index > known;
        let names = self.recent.iter().rev().take_while(later).map(|(_, name)| name);
        (known >= self.forgotten).then_some(names)
    }

    fn claim(
        &mut self,
        index: u64,
        node: NodeId,
        lease: u64,
        wanted: NameClaim,
    ) -> Result<(), NameLeaseError> {
        let NameClaim { name, holder, over, since, revision, metadata } = wanted;
        if let Some(token) = over
            && self.holds(node, &name, token).is_ok()
        {
            self.remove(index, &name);
        }
        let revision = revision.max(self.revision + 1);
        if let Some(held) = self.names.get(&name) {
            if held.node != node {
                return Err(NameLeaseError::Taken { by: held.node });
            }
            if held.claim.holder != holder {
                return Err(NameLeaseError::HeldFor { holder: held.claim.holder.clone() });
            }
            let held = self.holds(node, &name, held.token)?.clone();
            self.update_metadata(index, &held, &name, None, revision, metadata)?;
            return Ok(());
        }
        if self.names.len() >= Self::CAPACITY {
            return Err(NameLeaseError::Full { capacity: Self::CAPACITY });
        }
        self.ensure_capacity(0, &metadata)?;
        self.revision = revision;
        let claim =
            NameClaimRecord { epoch: Epoch(0), since, revision, metadata, holder, offer: None };
        let held = NameLease { node, lease, token: index, claim: Arc::new(claim) };
        debug_assert!(!self.names.contains_key(&name), "X1: a name is granted twice");
        self.names.insert(name.clone(), held);
        self.note(index, name);
        Ok(())
    }

    /// Replaces the metadata of the lease `held` and returns its revision.
    fn update_metadata(
        &mut self,
        index: u64,
        held: &NameLease,
        name: &Name,
        expected: Option<u64>,
        revision: u64,
        metadata: Metadata,
    ) -> Result<u64, NameLeaseError> {
        let before = &held.claim;
        if expected.is_some_and(|expected| expected != before.revision) {
            return Err(NameLeaseError::Conflict { revision: before.revision });
        }
        if before.metadata == metadata {
            return Ok(before.revision);
        }
        self.ensure_capacity(size_of(&before.metadata), &metadata)?;
        self.revision = revision;
        let claim =
            Arc::new(NameClaimRecord { revision, metadata, ..NameClaimRecord::clone(before) });
        self.names.insert(name.clone(), NameLease { claim, ..*held });
        self.note(index, name.clone());
        Ok(revision)
    }

    fn holds(&self, node: NodeId, name: &Name, token: u64) -> Result<&NameLease, NameLeaseError> {
        let held = self.names.get(name).filter(|held| held.node == node && held.token == token);
        held.ok_or_else(|| NameLeaseError::Fenced { name: name.clone(), token })
    }

    fn remove(&mut self, index: u64, name: &Name) {
        if let Some(held) = self.names.remove(name) {
            debug_assert!(
                self.bytes >= size_of(&held.claim.metadata),
                "X4: metadata was not counted"
            );
            self.bytes = self.bytes.saturating_sub(size_of(&held.claim.metadata));
            self.note(index, name.clone());
        }
    }

    /// Replaces `before` bytes of the total size by the size of `metadata`.
    fn ensure_capacity(
        &mut self,
        before: usize,
        metadata: &Metadata,
    ) -> Result<(), NameLeaseError> {
        let bytes = self.bytes.saturating_sub(before) + size_of(metadata);
        if bytes > Self::MAX_BYTES {
            return Err(NameLeaseError::OutOfSpace { capacity: Self::MAX_BYTES });
        }
        self.bytes = bytes;
        Ok(())
    }

    fn note(&mut self, index: u64, name: Name) {
        debug_assert!(index >= self.changed(), "changes are recorded out of order");
        self.recent.push_back((index, name));
        if self.recent.len() > Self::MAX_RECENT_CHANGES
            && let Some((oldest, _)) = self.recent.pop_front()
        {
            self.forgotten = oldest;
        }
    }
}

/// Returns `true` if the lease of `node` is active.
fn runs(coordination: &Coordination, node: NodeId, lease: u64) -> bool {
    coordination
        .lock_state(&LockKey::names(node))
        .is_some_and(|lock_state| lock_state.lease(lease).is_some())
}
