//! Names granted by consensus as this node has applied them, and the lease on the names of this
//! node.
//!
//! A *grant* is the decision of the Raft group that a node owns a name. All grants to a node depend
//! on a single lease, so one renewal keeps them all. A node stops using its names shortly before
//! that lease ends, because the group may then grant them to another node.

use std::{collections::BTreeMap, time::Duration};

use covey_cluster_logic::{
    cluster_state::{LeaseUpdate, RENEWAL_TIMEOUT},
    name_leases::NameLease,
};
use covey_types::{
    ids::{Epoch, Name, NodeId},
    time::Instant,
};

/// Grants of all names in namespaces with the backend `consensus`, and this node's lease.
#[derive(Debug)]
pub(super) struct NameGrants {
    me: NodeId,
    names: BTreeMap<Name, NameLease>,
    /// Index of the last applied log entry.
    index: u64,
    lease: NodeLease,
    /// Names that this node has given up, but that consensus still lists as granted to it. The
    /// value is the fencing token of the grant to release.
    releasing: BTreeMap<Name, u64>,
}

/// Lease on the names of this node (Gray and Cheriton, *Leases*, 1989).
#[derive(Debug, Default)]
struct NodeLease {
    /// Id of the request for the lease; `None` if no lease is requested.
    request_id: Option<Epoch>,
    /// `None` before the lease is granted, and while it is invalid.
    granted: Option<GrantedLease>,
    /// `true` if no name was held under the lease at its last renewal.
    idle: bool,
}

#[derive(Clone, Copy, Debug)]
struct GrantedLease {
    /// Fencing token of the lease. Each grant records the token of the lease that it depends on.
    token: u64,
    /// Time at which this node stops using its names: `MARGIN` before the lease really ends.
    until: Instant,
}

impl NameGrants {
    /// Time before the end of a lease at which a node stops using its names. A client that has read
    /// the owner has this long to act. Clock drift is far smaller.
    pub(super) const MARGIN: Duration = Duration::from_secs(1);
    /// Duration of the lease.
    pub(super) const LEASE: Duration = RENEWAL_TIMEOUT.saturating_add(Self::MARGIN);

    pub(super) fn new(me: NodeId) -> Self {
        Self {
            me,
            names: BTreeMap::new(),
            index: 0,
            lease: NodeLease::default(),
            releasing: BTreeMap::new(),
        }
    }

    /// Returns the grant of a name if it is valid on this node.
    ///
    /// A grant to another node is valid once applied. A grant to this node is valid only while this
    /// node holds the lease under which the name was granted, and has not released the name.
    pub(super) fn get(&self, name: &Name) -> Option<&NameLease> {
        self.names
            .get(name)
            .filter(|grant| grant.node != self.me || self.is_held(name, grant))
    }

    /// Whether a grant to this node was made under the current lease, and has not been released.
    fn is_held(&self, name: &Name, grant: &NameLease) -> bool {
        self.token() == Some(grant.lease) && self.releasing.get(name) != Some(&grant.token)
    }

    /// Returns the applied grant of a name to this node, valid or not.
    pub(super) fn grant_of(&self, name: &Name) -> Option<&NameLease> {
        self.names.get(name).filter(|grant| grant.node == self.me)
    }

    /// Returns every applied grant.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&Name, &NameLease)> {
        self.names.iter()
    }

    /// Returns the index of the last applied log entry.
    pub(super) fn index(&self) -> u64 {
        self.index
    }

    /// Stores the applied grant of a name; `None` removes it. A pending release of an earlier grant
    /// is then complete.
    pub(super) fn put(&mut self, name: &Name, grant: Option<NameLease>) {
        let token = grant.as_ref().map(|grant| grant.token);
        if token != self.releasing.get(name).copied() {
            self.releasing.remove(name);
        }

        match grant {
            Some(grant) => self.names.insert(name.clone(), grant),
            None => self.names.remove(name),
        };
    }

    /// Records `index` as applied.
    pub(super) fn set_applied(&mut self, index: u64) {
        self.index = index;
    }

    /// Returns the token of the lease while it is valid.
    pub(super) fn token(&self) -> Option<u64> {
        self.lease.granted.map(|lease| lease.token)
    }

    /// Returns `true` if the lease is requested, or granted and not over.
    pub(super) fn is_requested(&self) -> bool {
        self.lease.request_id.is_some()
    }

    /// Records that a new lease has been requested.
    pub(super) fn on_lease_requested(&mut self, request_id: Epoch) {
        self.lease = NodeLease { request_id: Some(request_id), ..NodeLease::default() };
    }

    /// Forgets the lease. Returns the id of its request, which the caller needs to release it.
    pub(super) fn forget_lease(&mut self) -> Option<Epoch> {
        std::mem::take(&mut self.lease).request_id
    }

    /// Applies a lease update; returns `false` if it belongs to an earlier request.
    pub(super) fn on_lease_update(
        &mut self,
        now: Instant,
        request_id: Epoch,
        lease_update: LeaseUpdate,
    ) -> bool {
        if self.lease.request_id != Some(request_id) {
            return false;
        }

        match lease_update {
            LeaseUpdate::Granted { token, until } => {
                let until = until.ago(Self::MARGIN);
                // A lease that arrives less than `MARGIN` before its end is already unusable.
                self.lease.granted = if now < until {
                    Some(GrantedLease { token, until })
                } else {
                    None
                };
            }
            LeaseUpdate::Lost { .. } => self.lease = NodeLease::default(),
        }
        true
    }

    /// Invalidates the lease until its next renewal, because it expired or the computer has slept.
    /// Returns `true` if the lease was valid.
    pub(super) fn invalidate(&mut self) -> bool {
        self.lease.granted.take().is_some()
    }

    /// Returns the end of the lease's validity on this node.
    pub(super) fn until(&self) -> Option<Instant> {
        self.lease.granted.map(|lease| lease.until)
    }

    /// Records at a renewal whether this node holds any name. Returns `true` if it held none at
    /// this renewal and at the previous one, so that the lease can be released.
    pub(super) fn update_idle(&mut self, holds_names: bool) -> bool {
        let was_idle = self.lease.idle;
        self.lease.idle = !holds_names;
        was_idle && self.lease.idle
    }

    /// Releases a name locally, before consensus does; returns `false` if this node does not hold
    /// it.
    pub(super) fn release(&mut self, name: &Name) -> bool {
        let Some(grant) = self.grant_of(name) else { return false };
        if !self.is_held(name, grant) {
            return false;
        }

        let token = grant.token;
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
