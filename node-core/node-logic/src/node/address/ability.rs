//! Which computers can hold a virtual address, and in which network.

use std::net::Ipv4Addr;

use covey_types::{
    address::{AddressUse, HelperState},
    ids::NodeId,
    network::NetworkId,
};

use crate::{node::Node, records::AddressRecord, supervision::summary_of};

/// Reason why a computer cannot hold an address. The text follows the computer's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(in crate::node) enum Obstacle {
    #[error("needs the admin role")]
    NoAdmin,
    #[error("is portable")]
    Portable,
    #[error("is offline")]
    Offline,
    #[error("hasn't reported yet")]
    NoReport,
    #[error("doesn't run Linux")]
    Unsupported,
    #[error("needs your permission to use the address")]
    NotAllowed,
    #[error("has an address helper that another Covey process uses")]
    HelperBusy,
    #[error("has an address helper of another version")]
    HelperOutdated,
    #[error("is in another network, or has a new router that isn't marked as home")]
    OtherNetwork,
}

impl Obstacle {
    /// Returns the obstacle that a computer reports about itself.
    pub(super) fn in_record(record: &AddressRecord, ip: Ipv4Addr) -> Option<Self> {
        if record.holds(ip) {
            return None;
        }

        match &record.report.helper {
            HelperState::Unsupported => Some(Self::Unsupported),
            _ if record.out_of_reach.contains(&ip) => Some(Self::OtherNetwork),
            HelperState::Ready(allowed) if allowed.contains(&ip) => None,
            HelperState::Ready(_) | HelperState::Missing => Some(Self::NotAllowed),
            HelperState::Busy => Some(Self::HelperBusy),
            HelperState::Outdated => Some(Self::HelperOutdated),
        }
    }
}

/// Position of this computer relative to the network of an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reach {
    /// The computer is in that network, provided that the helper finds this router there.
    Behind(Option<[u8; 6]>),
    Elsewhere,
}

impl Node {
    /// Returns the reason why a member cannot hold an address.
    pub(in crate::node) fn address_obstacle(
        &self,
        node: NodeId,
        usage: &AddressUse,
        ip: Ipv4Addr,
    ) -> Option<Obstacle> {
        let is_for_cluster = *usage == AddressUse::Cluster;
        if is_for_cluster && !self.is_admin(node) {
            return Some(Obstacle::NoAdmin);
        }
        if is_for_cluster && self.local_view().is_portable(node) {
            return Some(Obstacle::Portable);
        }
        if !self.membership.is_present(node) {
            return Some(Obstacle::Offline);
        }

        match self.address_record(node) {
            Some(record) => Obstacle::in_record(record, ip),
            None => Some(Obstacle::NoReport),
        }
    }

    /// Returns `true` if this computer could take over the cluster's address `ip`.
    pub(in crate::node) fn can_hold_cluster_address(&self, ip: Ipv4Addr) -> bool {
        self.address_obstacle(self.me, &AddressUse::Cluster, ip).is_none()
    }

    /// Locates this computer relative to `chosen`, the network in which an address was set.
    pub(super) fn reach_of(&self, chosen: NetworkId) -> Reach {
        let in_subnet = |network: &NetworkId| {
            network.subnet == chosen.subnet && network.prefix == chosen.prefix
        };
        let current = self.networks.iter().find(|network| {
            **network == chosen || (in_subnet(network) && self.is_new_router(**network, chosen))
        });
        if let Some(network) = current {
            return Reach::Behind(network.router);
        }

        // While the router restarts, its network is missing from the list, or lacks a router.
        let is_unknown = self.networks.iter().all(|it| in_subnet(it) && it.router.is_none());
        let is_verifiable = chosen.router.is_some() || !self.is_portable();
        if !is_unknown || !is_verifiable || self.is_away() {
            return Reach::Elsewhere;
        }

        let holds = &self.address_plan().holds;
        let last_hold = holds.iter().find(|hold| chosen.contains(hold.ip));
        Reach::Behind(last_hold.map_or(chosen.router, |hold| hold.router))
    }

    /// Returns `true` if `network` is `chosen` with a new router, rather than another site with the
    /// same subnet.
    fn is_new_router(&self, network: NetworkId, chosen: NetworkId) -> bool {
        let is_in =
            |node: NodeId, wanted: NetworkId| self.stationary_networks(node).contains(&wanted);
        if network.router.is_none() || self.admins().into_iter().any(|node| is_in(node, chosen)) {
            return false;
        }

        if self.is_portable() {
            self.roster.iter().any(|(node, _)| is_in(node, network))
        } else {
            self.profile.whereabouts.is_home(&network)
        }
    }

    /// Returns the networks of another member; none if it is offline or portable.
    pub(super) fn stationary_networks(&self, node: NodeId) -> &[NetworkId] {
        let is_online_peer = node != self.me && self.membership.is_present(node);
        match summary_of(&self.gossip, node) {
            Some(summary) if is_online_peer && !summary.portable => &summary.networks,
            _ => &[],
        }
    }
}
