//! Names granted by consensus as this node has applied them, and the lease on the names of this
//! node.

use std::{collections::BTreeMap, time::Duration};

use covey_state::{
    cluster_state::{LeaseUpdate, RENEWAL_TIMEOUT},
    name_leases::NameLease,
};
use covey_types::{
    ids::{Epoch, Name, NodeId},
    time::Instant,
};

/// Holders of the names in namespaces with the backend `consensus`.
#[derive(Debug)]
pub(super) struct NameGrants {
    me: NodeId,
    names: BTreeMap<Name, NameLease>,
    /// Index of the last applied log entry.
    index: u64,
    lease: NodeLease,
    /// Names that this node released, with their fencing tokens, until consensus applied the
    /// release.
    releasing: BTreeMap<Name, u64>,
}

/// Lease on the names of this node (Gray and Cheriton, *Leases*, 1989).
#[derive(Debug, Default)]
struct NodeLease {
    /// Identifies the lease request.
    claim: Option<Epoch>,
    /// Token of the lease, and end of its validity on this node.
    granted: Option<(u64, Instant)>,
    /// `true` if no name was held under the lease at its last renewal.
    idle: bool,
}

impl NameGrants {
    /// Time before the end of a lease at which a node stops using its names. A client that has read
    /// the owner has this long to act. Clock drift is far smaller.
    pub(super) const MARGIN: Duration = Duration::from_secs(1);
    /// Duration of the lease.
    pub(super) const LEASE: Duration = RENEWAL_TIMEOUT.saturating_add(Self::MARGIN);

    pub(super) fn new(me: NodeId) -> Self {
        let (names, index, lease, parting) = Default::default();
        Self { me, names, index, lease, releasing: parting }
    }

    /// Returns the grant of a name if it is valid here: grants of other nodes as applied, own
    /// grants only while this node has the lease that they were made under.
    pub(super) fn get(&self, name: &Name) -> Option<&NameLease> {
        self.names.get(name).filter(|held| held.node != self.me || self.is_held(name, held))
    }

    fn is_held(&self, name: &Name, held: &NameLease) -> bool {
        self.token() == Some(held.lease) && self.releasing.get(name) != Some(&held.token)
    }

    /// Returns the applied grant of a name to this node, valid or not.
    pub(super) fn grant_of(&self, name: &Name) -> Option<&NameLease> {
        self.names.get(name).filter(|held| held.node == self.me)
    }

    /// Returns every applied grant.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&Name, &NameLease)> {
        self.names.iter()
    }

    /// Returns the index of the last applied log entry.
    pub(super) fn index(&self) -> u64 {
        self.index
    }

    /// Applies the holder of a name.
    pub(super) fn put(&mut self, name: &Name, held: Option<NameLease>) {
        if held.as_ref().map(|held| held.token) != self.releasing.get(name).copied() {
            self.releasing.remove(name);
        }
        match held {
            Some(held) => self.names.insert(name.clone(), held),
            None => self.names.remove(name),
        };
    }

    /// Records `index` as applied.
    pub(super) fn set_applied(&mut self, index: u64) {
        self.index = index;
    }

    /// Returns the token of the lease while it is valid.
    pub(super) fn token(&self) -> Option<u64> {
        self.lease.granted.map(|(token, _)| token)
    }

    /// Returns `true` if the lease is requested, or granted and not over.
    pub(super) fn is_requested(&self) -> bool {
        self.lease.claim.is_some()
    }

    pub(super) fn begin_claim(&mut self, claim: Epoch) {
        self.lease = NodeLease { claim: Some(claim), ..NodeLease::default() };
    }

    /// Drops the lease, and returns the claim id to release it with.
    pub(super) fn take_claim(&mut self) -> Option<Epoch> {
        std::mem::take(&mut self.lease).claim
    }

    /// Applies a lease update; returns `false` if it belongs to an earlier request.
    pub(super) fn on_lease_update(
        &mut self,
        now: Instant,
        claim: Epoch,
        lease_update: LeaseUpdate,
    ) -> bool {
        if self.lease.claim != Some(claim) {
            return false;
        }
        match lease_update {
            LeaseUpdate::Granted { token, until } => {
                let until = until.ago(Self::MARGIN);
                self.lease.granted = (now < until).then_some((token, until));
            }
            LeaseUpdate::Over { .. } => self.lease = NodeLease::default(),
        }
        true
    }

    /// Invalidates the lease until its next renewal, because it expired or the clock was paused.
    /// Returns `true` if the lease was valid.
    pub(super) fn invalidate(&mut self) -> bool {
        self.lease.granted.take().is_some()
    }

    /// Returns the end of the lease's validity on this node.
    pub(super) fn until(&self) -> Option<Instant> {
        self.lease.granted.map(|(_, until)| until)
    }

    /// Called at a renewal; returns `true` if no name was held at this renewal and the previous
    /// one, so that the lease can be released.
    pub(super) fn is_idle(&mut self, holds: bool) -> bool {
        let was = std::mem::replace(&mut self.lease.idle, !holds);
        was && !holds
    }

    /// Releases a name locally, before consensus does; returns `false` if this node does not hold
    /// it.
    pub(super) fn release(&mut self, name: &Name) -> bool {
        let Some(held) = self.grant_of(name).filter(|held| self.is_held(name, held)) else {
            return false;
        };
        let token = held.token;
        self.releasing.insert(name.clone(), token);
        true
    }

    /// Restores a name whose release failed.
    pub(super) fn cancel_release(&mut self, name: &Name, token: u64) {
        if self.releasing.get(name) == Some(&token) {
            self.releasing.remove(name);
        }
    }

    /// Returns the released names that consensus still has to release.
    pub(super) fn releasing(&self) -> &BTreeMap<Name, u64> {
        &self.releasing
    }
}
