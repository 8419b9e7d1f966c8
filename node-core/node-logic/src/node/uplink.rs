//! Probes of the machine's uplink, and the evidence about absent members.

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

    /// Returns `true` if an absent member has had its time to return while this node was not cut off.
    #[must_use]
    pub fn has_stayed_away(&self, node: NodeId) -> bool {
        let since = self.membership.reachable_since(self.now, node);
        let is_late =
            since.is_some_and(|since| self.now.at.since(since) >= Membership::RETURN_TIME);
        self.loss(node).is_some() && is_late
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
        let prefix = format!("/ip4/{}/", router.ip);
        self.roster.iter().filter(|(node, _)| *node != self.me).any(|(node, _)| {
            let lan_addresses = self.gossip.shared().get(&SharedKey::LanAddresses(node));
            let matches_interface = matches!(lan_addresses, Some(SharedValue::LanAddresses(interfaces))
                if interfaces.iter().any(|interface| router.may_be(Router { ip: interface.ip, mac: Some(interface.mac) })));
            matches_interface || self.addresses_of(node).iter().any(|address| address.starts_with(&prefix))
        })
    }
}
