//! One search for another owner of an address (RFC 5227, section 2.1), which also asks the router.

use std::{net::Ipv4Addr, time::Duration};

use super::{arp::Arp, network::Link};
use crate::protocol::{AddressState, Mac};

/// Number of requests, and the wait after each.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pace(u8, Duration);

impl Pace {
    /// For a takeover, which the RFC's several seconds would dominate.
    pub(super) const QUICK: Self = Self(3, Duration::from_millis(80));
    /// For a new address. Wi-Fi devices that save power get broadcasts only every 300 ms or so.
    pub(super) const THOROUGH: Self = Self(5, Duration::from_millis(300));
    /// For the periodic check of a raised address.
    pub(super) const ROUTINE: Self = Self(1, Duration::from_millis(240));
}

#[derive(Debug)]
pub(super) struct Probe {
    ip: Ipv4Addr,
    pub(super) link: Link,
    remaining: Pace,
    /// Time of the next request, or of the end.
    pub(super) due: Duration,
    expected_router: Option<Mac>,
    /// `None` while the router is silent.
    is_router_expected: Option<bool>,
    /// Another host that has the address, or gets it first.
    pub(super) owner: Option<Mac>,
}

impl Probe {
    pub(super) fn new(
        now: Duration,
        ip: Ipv4Addr,
        link: Link,
        pace: Pace,
        expected_router: Option<Mac>,
    ) -> Self {
        Self {
            ip,
            link,
            remaining: pace,
            due: now,
            expected_router,
            is_router_expected: None,
            owner: None,
        }
    }

    /// Notes a packet from the probe's link, if it is a reply of an owner or of the router.
    pub(super) fn on_packet(&mut self, packet: Arp) {
        if packet.is_reply && packet.sender == self.ip {
            self.owner = Some(packet.mac);
        }
        // A router with several interfaces may answer on each.
        if Some(packet.sender) == self.link.router && self.is_router_expected != Some(true) {
            self.is_router_expected =
                Some(self.expected_router.is_none_or(|mac| mac == packet.mac));
        }
    }

    pub(super) fn has_heard_router(&self) -> bool {
        self.is_router_expected.is_some()
    }

    /// Sends the requests that are due; returns `Probing`, `Free`, `InUse` or `OtherNetwork`.
    pub(super) fn step(&mut self, now: Duration, mut send: impl FnMut(Arp)) -> AddressState {
        let Pace(requests, interval) = self.remaining;
        let has_ended = self.owner.is_some() || (requests == 0 && now >= self.due);
        if has_ended && self.is_router_expected == Some(false) {
            return AddressState::OtherNetwork;
        }
        if has_ended {
            return self.owner.map_or(AddressState::Free, AddressState::InUse);
        }

        if now >= self.due {
            if let Some(router) = self.link.router
                && self.is_router_expected != Some(true)
            {
                send(Arp::request(self.link.mac, self.link.own_ip, router));
            }
            send(Arp::probe(self.link.mac, self.ip));
            self.remaining = Pace(requests - 1, interval);
            self.due = now + interval;
        }
        AddressState::Probing
    }
}
