//! Home network with a model of the address helpers: leases, and ARP as the arbiter.

use std::{collections::BTreeMap, net::Ipv4Addr, time::Duration};

use covey_node_logic::{Command, CommandOutcome, Input, Node};
use covey_simulator::World;
use covey_types::{
    Incarnation,
    address::{AddressReport, AddressUse, HelperState, HoldState, WantedHold},
    certificate::Role,
    network::NetworkId,
};

use crate::harness::setup;

pub(super) const IP: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 200);
pub(super) const ROUTER: [u8; 6] = [0x3c, 0, 0, 0, 0, 0];
pub(super) const SOON: Duration = Duration::from_secs(15);
const TICK: Duration = Duration::from_millis(50);
const PROBE_TIME: Duration = Duration::from_millis(250);

/// Cluster of admins, whose helpers manage the address [`IP`].
pub(super) struct Home {
    pub(super) world: World,
    pub(super) computers: Vec<Computer>,
    /// Hardware address of a device outside the cluster that has the address.
    pub(super) printer: Option<[u8; 6]>,
    /// Time without a holder.
    pub(super) downtime: Duration,
    /// Number of times that a helper raised the address.
    pub(super) raises: u32,
}

/// Connection and helper of one machine.
pub(super) struct Computer {
    /// Part of the network in which ARP packets are heard; `None` without a link.
    pub(super) segment: Option<usize>,
    /// Router that answers.
    pub(super) router: Option<[u8; 6]>,
    pub(super) is_allowed: bool,
    pub(super) is_web_port_taken: bool,
    lease: Option<Lease>,
    reported: Option<(Incarnation, AddressReport)>,
}

struct Lease {
    hold: WantedHold,
    requested: Duration,
    renewed: Duration,
    state: Option<HoldState>,
}

impl Home {
    /// Returns two or three admins, depending on the seed.
    pub(super) fn new(seed: u64) -> Self {
        let size = if seed.is_multiple_of(2) { 2 } else { 3 };
        let mut home = Self::around(World::cluster(setup(seed, size)));
        home.run(0, Command::SetRole { node: home.world.id(1), role: Role::Admin });
        home.run_for(SOON);
        home
    }

    pub(super) fn around(world: World) -> Self {
        let computers = world.machines().iter().map(|_| Computer {
            segment: Some(0),
            router: Some(ROUTER),
            is_allowed: true,
            is_web_port_taken: false,
            lease: None,
            reported: None,
        });
        let computers = computers.collect();

        let mut home =
            Self { world, computers, printer: None, downtime: Duration::ZERO, raises: 0 };
        home.run_for(Duration::from_secs(1));
        home
    }

    /// Sets the address, lets the cluster settle, and resets the counters.
    pub(super) fn set_address(&mut self, usage: AddressUse) {
        self.run(0, Command::SetAddress { usage, ip: IP });
        self.run_for(SOON);
        self.downtime = Duration::ZERO;
        self.raises = 0;
    }

    pub(super) fn node(&self, index: usize) -> &Node {
        self.world.node(index).unwrap()
    }

    pub(super) fn holders(&self) -> Vec<usize> {
        (0..self.computers.len()).filter(|index| self.holds(*index)).collect()
    }

    /// Returns the holder, which must be the only one (A1).
    pub(super) fn holder(&self) -> usize {
        let holders = self.holders();
        assert_eq!(holders.len(), 1, "A1: the holders are {holders:?}");
        holders[0]
    }

    /// Runs until a command has succeeded.
    pub(super) fn run(&mut self, index: usize, command: Command) {
        let ticket = self.world.command(index, command);
        let reply = (0..400).find_map(|_| {
            self.run_for(TICK);
            self.world.reply(ticket)
        });
        assert_eq!(reply, Some(Ok(CommandOutcome::Done)));
    }

    pub(super) fn run_for(&mut self, span: Duration) {
        let end = self.world.now() + span;
        while self.world.now() < end {
            self.world.run_for(TICK);
            for index in 0..self.computers.len() {
                self.renew(index);
                self.arbitrate(index);
                self.report(index);
            }

            if self.holders().is_empty() {
                self.downtime += TICK;
            }
        }
    }

    fn holds(&self, index: usize) -> bool {
        let lease = self.computers[index].lease.as_ref();
        lease.is_some_and(|lease| lease.state == Some(HoldState::Held))
    }

    fn running_node(&self, index: usize) -> Option<&Node> {
        let process = self.world.machine(index).process.as_ref()?;
        (!process.frozen()).then_some(&process.node)
    }

    /// Ends a lease that is over, and applies the plan of a running node.
    fn renew(&mut self, index: usize) {
        let now = self.world.now();
        let plan = self.running_node(index).map(|node| node.address_plan().clone());
        let machine = self.world.machine(index);
        let computer = &mut self.computers[index];
        computer.lease = computer.lease.take().filter(|Lease { hold, renewed, .. }| {
            machine.powered
                && (machine.process.is_some() || !hold.ends_with_connection)
                && hold.lease.is_none_or(|lease| now < *renewed + lease)
        });

        let Some(mut plan) = plan else { return };
        match (plan.holds.pop().filter(|_| computer.is_allowed), &mut computer.lease) {
            (_, Some(lease)) if plan.is_provisional && !lease.hold.ends_with_connection => {}
            (Some(hold), Some(lease)) => (lease.hold, lease.renewed) = (hold, now),
            (hold, lease) => {
                *lease = hold.map(|hold| Lease { hold, requested: now, renewed: now, state: None });
            }
        }
    }

    /// Raises a leased address if nothing speaks against it, and drops it otherwise.
    fn arbitrate(&mut self, index: usize) {
        let Computer { segment, router, lease: Some(lease), .. } = &self.computers[index] else {
            return;
        };
        if self.world.now() < lease.requested + PROBE_TIME {
            return;
        }

        let was_held = self.holds(index);
        let rival = self
            .holders()
            .into_iter()
            .filter(|other| *other != index && self.computers[*other].segment == *segment)
            .map(mac_of)
            .chain(self.printer)
            .find(|mac| !lease.hold.handover_from.contains(mac));
        let state = if segment.is_none() {
            HoldState::NoNetwork
        } else if router.is_some() && *router != lease.hold.router {
            HoldState::OtherNetwork
        } else if let Some(mac) = rival {
            HoldState::InUse(mac)
        } else if router.is_none() && lease.hold.needs_router && !was_held {
            HoldState::RouterSilent
        } else {
            HoldState::Held
        };

        self.raises += u32::from(!was_held && state == HoldState::Held);
        self.computers[index].lease.as_mut().unwrap().state = Some(state);
    }

    fn report(&mut self, index: usize) {
        let Some(incarnation) = self.running_node(index).map(Node::incarnation) else {
            return;
        };
        let computer = &mut self.computers[index];
        let router = computer.segment.and(computer.router);
        let network = router.map(|router| NetworkId::new(IP, 16, Some(router)));
        self.world.send_input(index, Input::Networks(Vec::from_iter(network)));

        let state = computer.lease.as_ref().and_then(|lease| lease.state.clone());
        let report = AddressReport {
            helper: HelperState::Ready(computer.is_allowed.then_some(IP).into_iter().collect()),
            command: (!computer.is_allowed).then(|| format!("allow {IP}")),
            macs: vec![mac_of(index)],
            holds: BTreeMap::from_iter(state.map(|state| (IP, state))),
            is_web_port_taken: computer.is_web_port_taken,
        };
        let latest = Some((incarnation, report.clone()));
        if computer.reported != latest {
            computer.reported = latest;
            self.world.send_input(index, Input::Addresses(Box::new(report)));
        }
    }
}

fn mac_of(index: usize) -> [u8; 6] {
    [2, 0, 0, 0, 0, u8::try_from(index).unwrap()]
}
