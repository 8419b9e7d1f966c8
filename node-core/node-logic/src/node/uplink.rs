//! Probes of the machine's uplink, and the evidence about absent members.
//!
//! When a member falls silent, either that member or this node's own network has failed. The node
//! tells the two apart by a *witness*, usually the router: if that still answers, the node's own
//! network works. `membership` weighs the evidence; this module feeds it the results of the probes,
//! and passes its verdicts on.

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
    /// Returns what this node knows about how a member was lost; `None` while the member is online.
    #[must_use]
    pub fn loss(&self, node: NodeId) -> Option<Loss> {
        self.membership.loss(self.now, node)
    }

    /// Returns `true` if a member is still absent although it has had enough time to return. The
    /// time counts only from the moment since which this node itself has been reachable.
    #[must_use]
    pub fn has_stayed_away(&self, node: NodeId) -> bool {
        let Some(since) = self.membership.reachable_since(self.now, node) else {
            return false;
        };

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
    /// loss. The node then relies on whether its own network link is up.
    pub(super) fn on_uplink(&mut self, now: Now, uplink: Uplink) {
        let uplink = match uplink {
            Uplink::Replied(router) | Uplink::Silent(router) if self.is_router_a_member(router) => {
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
    fn is_router_a_member(&self, router: Router) -> bool {
        self.roster
            .iter()
            .any(|(node, _)| node != self.me && self.has_router_address(node, router))
    }

    /// Returns `true` if an interface or a listening address of a member matches `router`.
    pub(super) fn has_router_address(&self, node: NodeId, router: Router) -> bool {
        let lan_addresses = self.gossip.shared().get(&SharedKey::LanAddresses(node));
        if let Some(SharedValue::LanAddresses(interfaces)) = lan_addresses {
            for interface in interfaces.iter() {
                if router.may_be(Router { ip: interface.ip, mac: Some(interface.mac) }) {
                    return true;
                }
            }
        }

        let prefix = format!("/ip4/{}/", router.ip);
        self.addresses_of(node)
            .iter()
            .any(|address| address.starts_with(&prefix))
    }
}
