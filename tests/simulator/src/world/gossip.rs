//! Gossip among members.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BinaryHeap},
};

use covey_node_logic::message::Publication;
use covey_types::wire;

use crate::{
    network::Frame,
    traffic::GOSSIP_OVERHEAD_BYTES,
    world::{World, shell::SimEvent},
};

impl World {
    /// Publishes gossip: the author sends to all connected peers, and receivers forward to their
    /// mesh. Any copy may be lost, delayed or duplicated.
    pub(super) fn publish(&mut self, machine: usize, publication: &Publication) {
        let from = self.id(machine);
        let size = if self.setup.measured {
            u64::try_from(wire::encode(publication).len()).unwrap_or(u64::MAX)
                + GOSSIP_OVERHEAD_BYTES
        } else {
            0
        };
        let arrivals = self.gossip_arrivals(machine, size);
        for (to, at) in &arrivals {
            let link_quality = self.network.link_quality;
            let copies = u32::from(!self.network.rng().chance(link_quality.loss))
                + u32::from(self.network.rng().chance(link_quality.duplication));
            let boot_count = self.machine(*to).boot_count;
            for copy in 0..copies {
                let extra_delay = if copy > 0 { self.network.rng().below(500_000) } else { 0 };
                let publication = publication.clone();
                let machine = *to;
                self.at(
                    at + extra_delay,
                    SimEvent::Gossip { machine, boot_count, from, publication },
                );
            }
        }
        self.queue_stalled_gossip(machine, &arrivals, publication);
    }

    /// Arrival time of a gossip message at each reachable machine.
    fn gossip_arrivals(&mut self, source: usize, size: u64) -> BTreeMap<usize, u64> {
        let mut arrivals = BTreeMap::new();
        let mut heap = BinaryHeap::new();
        for to in self.network.meshes.connected(source) {
            self.forward_gossip(source, to, self.now, size, &mut heap);
        }
        while let Some(Reverse((at, to, from))) = heap.pop() {
            if arrivals.contains_key(&to) {
                continue;
            }
            arrivals.insert(to, at);
            if self.machine(to).process.as_ref().is_none_or(super::Process::frozen) {
                continue;
            }
            for next in self.network.meshes.members_of(to) {
                if next != from && next != source {
                    self.forward_gossip(to, next, at, size, &mut heap);
                }
            }
            self.announce_message(to, at, size);
        }
        arrivals
    }

    /// Sends a copy of a gossip message over one link, and pushes its arrival time, receiver and
    /// sender onto `heap`.
    fn forward_gossip(
        &mut self,
        from: usize,
        to: usize,
        at: u64,
        size: u64,
        heap: &mut BinaryHeap<Reverse<(u64, usize, usize)>>,
    ) {
        if self.machine(to).process.is_none() || !self.passes(from, to) {
            return;
        }
        let departure = self.depart_gossip(from, at, size);
        let arrival = departure + self.network.latency(from, to);
        heap.push(Reverse((arrival, to, from)));
    }

    /// Queues the publication, with a probability of one half, on each connection whose link is
    /// cut. The receiver then gets stale gossip when the link heals.
    fn queue_stalled_gossip(
        &mut self,
        machine: usize,
        arrivals: &BTreeMap<usize, u64>,
        publication: &Publication,
    ) {
        let from = self.id(machine);
        for to in 0..self.setup.machines {
            if to == machine || arrivals.contains_key(&to) || self.passes(machine, to) {
                continue;
            }
            if let Some(connection) = self.network.open(machine, to).last().copied()
                && self.network.rng().chance(500)
            {
                let publication = publication.clone();
                self.queue_frame(connection, to, Frame::Gossip { from, publication });
            }
        }
    }
}
