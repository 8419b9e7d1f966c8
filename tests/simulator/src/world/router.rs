//! Router of the simulated network, and the links of the machines.
//!
//! By default every machine reaches a router, even if links between machines are cut. After
//! [`World::isolate`], members therefore still reach their router but not each other.

use std::{collections::BTreeMap, net::Ipv4Addr};

use covey_node_logic::Input;
use covey_types::uplink::{Router, Uplink};

use crate::world::{World, shell::SimEvent};

/// Default gateway of all machines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Gateway {
    /// Router that replies to probes.
    #[default]
    Router,
    /// Router that forwards packets but replies to no probe.
    Mute,
    /// Machine of the cluster, whose own gateway is a router.
    Member(usize),
    /// No gateway: a switch alone.
    Switch,
    /// No gateway, and link-local addresses.
    DirectCable,
}

/// State of the router and of the links.
#[derive(Debug, Default)]
pub(super) struct Uplinks {
    gateway: Gateway,
    /// Number of times that the router was replaced; the last byte of its hardware address.
    replacements: u8,
    /// Cut that lasts while the router is off.
    outage: Option<u64>,
    /// Machines without a link, with their cuts.
    unplugged: BTreeMap<usize, u64>,
}

impl World {
    const ROUTER_IP: Ipv4Addr = Ipv4Addr::new(10, 0, 255, 1);
    /// Durations of a probe with and without a reply, in microseconds.
    const PROBE_REPLY: u64 = 1_000;
    const PROBE_TIMEOUT: u64 = 2_000_000;

    /// Changes the default gateway of all machines.
    pub fn set_gateway(&mut self, gateway: Gateway) {
        self.uplinks.gateway = gateway;
    }

    /// Switches the router off, unless it is off already. All links stay up. The machines in
    /// `wired` share a switch and still reach each other; every other machine reaches none.
    pub fn stop_router(&mut self, wired: &[usize]) {
        if self.uplinks.outage.is_some() {
            return;
        }
        let machines = self.setup.machines;
        let pairs = (0..machines).flat_map(|from| (0..machines).map(move |to| (from, to)));
        let is_routed = |(from, to): &(usize, usize)| {
            from != to && !(wired.contains(from) && wired.contains(to))
        };
        self.uplinks.outage = Some(self.cut(pairs.filter(is_routed).collect()));
    }

    /// Switches the router on.
    pub fn start_router(&mut self) {
        if let Some(cut) = self.uplinks.outage.take() {
            self.restore_link(cut);
        }
    }

    /// Replaces the router, on or off, by one with the same IP address and another hardware address.
    pub fn replace_router(&mut self) {
        self.uplinks.replacements = self.uplinks.replacements.wrapping_add(1);
    }

    /// Takes the link of a machine down: it reaches neither the router nor another machine.
    pub fn unplug(&mut self, index: usize) {
        if !self.uplinks.unplugged.contains_key(&index) {
            let cut = self.isolate(&[index]);
            self.uplinks.unplugged.insert(index, cut);
        }
    }

    /// Brings the link of a machine up.
    pub fn plug(&mut self, index: usize) {
        if let Some(cut) = self.uplinks.unplugged.remove(&index) {
            self.restore_link(cut);
        }
    }

    /// Schedules the result of a probe.
    pub(super) fn probe_uplink(&mut self, machine: usize) {
        let uplink = self.uplink(machine);
        let is_silent = matches!(uplink, Uplink::Silent(_));
        let delay = if is_silent {
            Self::PROBE_TIMEOUT
        } else {
            Self::PROBE_REPLY
        };
        let boot_count = self.machine(machine).boot_count;
        self.after(delay, SimEvent::Deliver { machine, boot_count, input: Input::Uplink(uplink) });
    }

    fn uplink(&self, machine: usize) -> Uplink {
        let Uplinks { gateway, replacements, outage, unplugged } = &self.uplinks;
        let router = Router { ip: Self::ROUTER_IP, mac: Some([0x3c, 0, 0, 0, 0, *replacements]) };
        match *gateway {
            _ if unplugged.contains_key(&machine) => Uplink::Down,
            Gateway::Switch => Uplink::Link,
            Gateway::DirectCable => Uplink::DirectCable,
            Gateway::Member(member) if member != machine => {
                let ip = Ipv4Addr::new(10, 0, 0, u8::try_from(member).unwrap_or(u8::MAX));
                let router = Router { ip, mac: None };
                let replies = self.passes(machine, member) && self.passes(member, machine);
                if replies {
                    Uplink::Replied(router)
                } else {
                    Uplink::Silent(router)
                }
            }
            _ if outage.is_some() => Uplink::Silent(Router { mac: None, ..router }),
            Gateway::Mute => Uplink::Silent(router),
            Gateway::Router | Gateway::Member(_) => Uplink::Replied(router),
        }
    }
}
