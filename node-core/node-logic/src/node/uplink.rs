//! Probes of the machine's uplink, and the evidence about absent members.
//!
//! When a member falls silent, either that member or this node's own network has failed. The node
//! tells the two apart by a *witness*, usually the router, which the shell probes. `membership`
//! weighs the evidence; this module feeds it, and passes its verdicts on.

use covey_types::{
    ids::NodeId,
    time::Now,
    uplink::{Router, Uplink},
};

use crate::{
    membership::{Loss, Membership},
    node::Node,
    records::{SharedKey, SharedValue},
};

impl Node {
    /// Returns the evidence about an absent member; `None` while the member is present.
    #[must_use]
    pub fn loss(&self, node: NodeId) -> Option<Loss> {
        self.membership.loss(self.now, node)
    }

    /// Returns `true` if an absent member has had its time to return while this node was not cut
    /// off.
    #[must_use]
    pub fn has_stayed_away(&self, node: NodeId) -> bool {
        let Some(since) = self.membership.reachable_since(self.now, node) else { return false };

        let is_late = self.now.at.since(since) >= Membership::RETURN_TIME;
        is_late && self.loss(node).is_some()
    }

    /// Returns `true` if the machine of an absent member refuses connections.
    #[must_use]
    pub fn is_refusing(&self, node: NodeId) -> bool {
        self.membership.is_refusing(self.now, node)
    }

    /// Handles the result of a probe.
    ///
    /// If the router is itself a member, it falls silent with that member and cannot witness its
    /// loss. The link then serves as the witness.
    pub(super) fn on_uplink(&mut self, now: Now, uplink: Uplink) {
        let uplink = match uplink {
            Uplink::Replied(router) | Uplink::Silent(router) if self.is_member(router) => {
                Uplink::Link
            }
            Uplink::Replied(_)
            | Uplink::Silent(_)
            | Uplink::Down
            | Uplink::Link
            | Uplink::DirectCable
            | Uplink::OwnHost => uplink,
        };

        self.membership.on_uplink(now, uplink);
    }

    /// Returns `true` if `router` is the computer of another member.
    fn is_member(&self, router: Router) -> bool {
        self.roster.iter().any(|(node, _)| node != self.me && self.has_router_address(node, router))
    }

    /// Returns `true` if an interface or a listening address of a member matches `router`.
    fn has_router_address(&self, node: NodeId, router: Router) -> bool {
        let lan_addresses = self.gossip.shared().get(&SharedKey::LanAddresses(node));
        if let Some(SharedValue::LanAddresses(interfaces)) = lan_addresses {
            for interface in interfaces.iter() {
                if router.may_be(Router { ip: interface.ip, mac: Some(interface.mac) }) {
                    return true;
                }
            }
        }

        let prefix = format!("/ip4/{}/", router.ip);
        self.addresses_of(node).iter().any(|address| address.starts_with(&prefix))
    }
}
