//! Claims of several hosts on a simulated LAN.

use std::{collections::BTreeMap, net::Ipv4Addr};

use super::*;

const IP: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 50);
const ROUTER_IP: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 254);
const ROUTER: Mac = [254; 6];

#[test]
fn address_is_raised_after_the_probe_and_ends_with_its_lease() {
    let mut lan = Lan::new();
    lan.hold(1, Hold { lease: Some(Duration::from_millis(2500)), ..hold() });

    assert!(lan.run(240).is_empty());
    assert_eq!(lan.run(2260), [1]);
    assert!(lan.run(1).is_empty());
    assert_eq!(lan.changes, [Effect::Raise(1, Duration::from_secs(3)), Effect::Lower(1)]);
}

#[test]
fn kernel_lifetime_is_finite_and_follows_a_shortened_lease() {
    let mut lan = Lan::held_by(1);
    lan.run(30_000);
    assert!(
        lan.changes[1..]
            .iter()
            .all(|change| *change == Effect::Renew(1, MAX_LIFETIME))
    );

    lan.hold(1, Hold { lease: Some(RETRY), ..hold() });
    lan.run(1);
    assert_eq!(lan.changes.last(), Some(&Effect::Renew(1, RETRY)));
}

#[test]
fn address_in_use_is_taken_only_after_its_release() {
    let mut lan = Lan::held_by(2);
    lan.hold(1, hold());
    assert_eq!(lan.run(2000), [2]);
    assert_eq!(lan.host(1).state, AddressState::InUse([2; 6]));

    lan.host(2).release();
    assert_eq!(lan.run(350), [1]);
}

#[test]
fn overlapping_probes_raise_the_address_once() {
    for (first, second) in [(1, 2), (2, 1)] {
        for offset_ms in 0..260 {
            let mut lan = Lan::new();
            lan.hold(first, hold());
            lan.run(offset_ms);
            lan.hold(second, hold());

            lan.run(1000);

            assert_eq!(lan.changes.len(), 1, "{offset_ms}");
        }
    }
}

#[test]
fn healed_partition_leaves_one_holder_that_clients_know() {
    for offset_ms in [0, 1, 100, 240, 3000] {
        let mut lan = Lan { is_split: true, ..Lan::new() };
        lan.hold(1, hold());
        lan.run(offset_ms);
        lan.hold(2, hold());
        assert_eq!(lan.run(2000), [1, 2]);

        lan.is_split = false;

        assert_eq!(lan.run(5500), [lan.announced]);
    }
}

#[test]
fn handover_leaves_no_gap() {
    let mut lan = Lan::held_by(1);

    lan.hold(2, Hold { handover_from: vec![[1; 6]], ..hold() });

    assert!((0..4000).all(|_| !lan.run(1).is_empty()));
    assert_eq!((lan.run(1), lan.announced), (vec![2], 2));
}

#[test]
fn renewals_do_not_prolong_a_handover() {
    let mut lan = Lan { printer: Some([9; 6]), ..Lan::new() };

    for _ in 0..5 {
        lan.hold(1, Hold { handover_from: vec![[9; 6]], ..hold() });
        lan.run(500);
    }

    assert_eq!(lan.host(1).state, AddressState::InUse([9; 6]));
}

#[test]
fn unconfirmed_claim_is_answered_with_an_announcement() {
    let mut lan = Lan::held_by(1);

    lan.deliver(Arp::announcement([9; 6], IP));

    assert!((0..300).all(|_| lan.run(1) == [1]));
    assert_eq!(lan.announced, 1);
}

#[test]
fn silent_router_prevents_a_raise_but_causes_no_drop() {
    let mut lan = Lan { router: None, ..Lan::new() };
    lan.hold(1, Hold { needs_router: true, ..hold() });
    assert!(lan.run(3000).is_empty());

    lan.router = Some(ROUTER);
    assert_eq!(lan.run(1500), [1]);

    lan.router = None;
    assert_eq!(lan.run(20_000), [1]);
}

#[test]
fn another_router_drops_the_address() {
    let mut lan = Lan::held_by(1);

    lan.router = Some([9; 6]);

    assert!(lan.run(5500).is_empty());
    assert_eq!(lan.host(1).state, AddressState::OtherNetwork);
}

#[test]
fn frozen_helper_probes_again() {
    for frozen_at_ms in [200, 1000] {
        let mut lan = Lan::new();
        lan.hold(1, hold());
        lan.run(frozen_at_ms);

        lan.now += MAX_LIFETIME;

        assert!(lan.run(200).is_empty());
        assert_eq!(lan.run(100), [1]);
    }
}

fn hold() -> Hold {
    Hold {
        ip: IP,
        lease: None,
        ends_with_connection: false,
        router: Some(ROUTER),
        needs_router: false,
        handover_from: Vec::new(),
    }
}

#[derive(Default)]
struct Lan {
    now: Duration,
    /// Claims by host number, which is also each byte of the host's MAC.
    hosts: BTreeMap<u8, Claim>,
    router: Option<Mac>,
    printer: Option<Mac>,
    is_split: bool,
    /// Host that announced the address last.
    announced: u8,
    changes: Vec<Effect>,
}

impl Lan {
    fn new() -> Self {
        Self { router: Some(ROUTER), ..Self::default() }
    }

    fn held_by(host: u8) -> Self {
        let mut lan = Self::new();
        lan.hold(host, hold());
        lan.run(2000);
        lan
    }

    fn host(&mut self, host: u8) -> &mut Claim {
        self.hosts.get_mut(&host).unwrap()
    }

    fn hold(&mut self, host: u8, hold: Hold) {
        let claim = self
            .hosts
            .entry(host)
            .or_insert_with(|| Claim::new(self.now, hold.clone()));
        claim.renew(self.now, hold);
    }

    fn holders(&self) -> Vec<u8> {
        self.hosts
            .iter()
            .filter_map(|(host, claim)| claim.raised.map(|_| *host))
            .collect()
    }

    /// Lets time pass, and returns the holders.
    fn run(&mut self, ms: u32) -> Vec<u8> {
        for _ in 0..ms {
            let mut out = Vec::new();
            for (&host, claim) in &mut self.hosts {
                let own_ip = Ipv4Addr::new(10, 0, 0, host);
                let link = Link { index: 1, mac: [host; 6], own_ip, router: Some(ROUTER_IP) };
                claim.step(self.now, Ok(link), &mut out);
            }

            for effect in out {
                match effect {
                    Effect::Send(..) if self.is_split => {}
                    Effect::Send(_, packet) => self.deliver(packet),
                    change => self.changes.push(change),
                }
            }
            self.now += Duration::from_millis(1);
        }
        self.holders()
    }

    /// Broadcasts a request, and gives its sender the replies.
    fn deliver(&mut self, request: Arp) {
        let mut owners = Vec::new();
        if request.sender == IP {
            self.announced = request.mac[0];
        } else if request.target == IP {
            owners.extend(self.holders().into_iter().map(|host| [host; 6]).chain(self.printer));
            owners.retain(|mac| *mac != request.mac);
        } else {
            owners.extend(self.router);
        }

        for (&host, claim) in &mut self.hosts {
            if request.mac != [host; 6] {
                claim.on_packet(self.now, 1, request);
                continue;
            }
            for &mac in &owners {
                let reply =
                    Arp { is_reply: true, mac, sender: request.target, target: request.sender };
                claim.on_packet(self.now, 1, reply);
            }
        }
    }
}
