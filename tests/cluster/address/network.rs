//! The cluster's address in a network that splits, restarts, and has other devices.

use std::net::Ipv4Addr;

use covey_cluster::{
    Cluster, Lan, Tap,
    api::{Port, ProblemKind},
    await_eq, await_ok, hold, lan_port, site,
};

use super::{ADDRESS, OBSERVATION, PORT, SERVICE, assert_holders_stay, cluster_with_client};
use crate::services::resolve;

/// Host without a node, beside two computers.
const DEVICE: u8 = 3;
const PRINTER_MAC: &str = "00:1b:a9:00:00:07";

#[test]
fn one_holder_remains_after_partition_router_and_sleep() {
    let Some((cluster, client)) = cluster_with_client(2) else {
        return;
    };
    let lan = &cluster.lan;
    let await_recovery = || {
        cluster.await_all();
        cluster.await_stand_ins(ADDRESS);
        let holder = lan.await_holder(ADDRESS);
        client.await_answer();
        holder
    };

    // Both computers reach the router and the client, so each takes the other for lost.
    lan.separate(&[1, 2]);
    await_eq("both sides have the address", || lan.holders(ADDRESS), [1, 2]);
    lan.heal();
    await_recovery();

    // Both may yield at once, so the first single holder need not be the one that stays.
    hold(OBSERVATION);
    let holder = await_recovery();

    lan.stop_router(&[]);
    hold(OBSERVATION);
    await_eq("only the holder has the address", || lan.holders(ADDRESS), [holder]);
    lan.start_router();
    let holder = await_recovery();

    let sleeper = lan.freeze(holder);
    lan.unplug(holder);
    await_eq("the other computer has the address", || lan.holders(ADDRESS), [3 - holder]);
    lan.plug(holder);
    sleeper.thaw();
    await_recovery();
}

#[test]
fn address_of_a_printer_is_refused_and_later_yielded() {
    let Some(mut cluster) = Cluster::without_root(2, 1) else {
        return;
    };
    let printer = |verb: &str| format!("addr {verb} {ADDRESS}/24 dev eth0\n");
    let set_mac = format!("link set eth0 address {PRINTER_MAC}\n");
    cluster.lan.configure_interfaces(DEVICE, &set_mac);
    cluster.lan.configure_interfaces(DEVICE, &printer("add"));
    // The printer answers nothing but ARP.
    cluster.lan.drop_matching_packets(DEVICE, &["meta nfproto ipv4"], &[]);

    // The first node probes without a helper, and the second with one.
    cluster.nodes[1].allow_addresses(&[ADDRESS]);
    for node in &cluster.nodes {
        let output = node.cli(&["address", "set", &ADDRESS.to_string()]);
        assert!(
            output.code == Some(1) && format!("{output:?}").contains("another device"),
            "{output:?}"
        );
    }
    for address in [Lan::ROUTER, Lan::address(2), Lan::address(255), Ipv4Addr::new(10, 78, 0, 9)] {
        let output = cluster.nodes[0].cli(&["address", "set", &address.to_string()]);
        assert_eq!(output.code, Some(1), "{address}: {output:?}");
    }
    assert_eq!(cluster.lan.holders(ADDRESS), [DEVICE]);

    // The address is set while the printer is off. The printer then starts without an announcement.
    cluster.lan.configure_interfaces(DEVICE, &printer("del"));
    cluster.set_address(ADDRESS);
    let lan = &cluster.lan;
    lan.configure_interfaces(DEVICE, &printer("add"));

    let problem = cluster.nodes[0].await_problem(ProblemKind::AddressDown);
    assert!(format!("{problem:?}").contains(PRINTER_MAC), "{problem:?}");
    assert_holders_stay(lan, ADDRESS, &[DEVICE], OBSERVATION);

    lan.configure_interfaces(DEVICE, &printer("del"));
    cluster.await_holder(ADDRESS);
    cluster.nodes[0].await_no_problem(ProblemKind::AddressDown);
}

#[test]
fn address_is_never_advertised_and_never_a_source() {
    /// With this many, a random choice of the source address goes unnoticed in one run of 64.
    const RESPONDERS: usize = 6;

    let Some((mut cluster, _)) = cluster_with_client(2) else {
        return;
    };
    let holder = cluster.await_holder(ADDRESS);
    let peer = 1 - holder;
    let peer_host = cluster.nodes[peer].host();
    let taps = [peer_host, DEVICE].map(|host| Tap::on(&cluster.lan, host));

    // The restart makes both nodes discover each other and connect while the address is raised.
    cluster.nodes[peer].kill();
    cluster.nodes[peer].start();
    cluster.await_all();

    // Each name has its own responder, which sends from any one of the addresses that it may use.
    let names: Vec<String> = (0..RESPONDERS).map(|index| format!("{SERVICE}{index}")).collect();
    for name in &names {
        cluster.start(site(name).ports([lan_port()]).on(&cluster.nodes[holder]));
    }
    for name in names.iter().map(String::as_str).chain([SERVICE]) {
        let record = await_ok("the name resolves", || cluster.lan.inside(DEVICE, || resolve(name)));
        assert!(!contains(&record, &ADDRESS.octets()), "{name}: {record:?}");
    }
    let [at_peer, at_device] = taps.map(Tap::finish);

    let text = ADDRESS.to_string();
    let holder = &cluster.nodes[holder];
    let advertised = cluster.nodes[peer].member(holder.id()).addresses.join(" ");
    for addresses in [advertised, holder.cli_ok(&["node", "invite"]).to_string()] {
        assert!(addresses.contains("10.77.0.") && !addresses.contains(&text), "{addresses}");
    }
    assert!(!contains(&at_device, format!("/ip4/{text}").as_bytes()), "mDNS has the address");

    // An IPv4 header ends with the source and the destination, and the two ports follow it. The peer
    // checks the ports of the services as a client does, so those packets do not count.
    let is_service = |port: &[u8]| [PORT, Port::LAN].iter().any(|it| it.to_be_bytes() == port);
    let has_packet = |from: Ipv4Addr, to: Ipv4Addr| {
        let addresses = [from.octets(), to.octets()].concat();
        at_peer
            .windows(12)
            .filter_map(|bytes| bytes.strip_prefix(addresses.as_slice()))
            .any(|ports| !ports.chunks(2).any(is_service))
    };
    let peer = Lan::address(peer_host);
    assert!(has_packet(Lan::address(holder.host()), peer));
    for (from, to) in [(ADDRESS, peer), (peer, ADDRESS), (ADDRESS, Ipv4Addr::new(224, 0, 0, 251))] {
        assert!(!has_packet(from, to), "a packet went from {from} to {to}");
    }
}

mod variants {
    use covey_cluster::{await_eq, until};

    use crate::address::{ADDRESS, OBSERVATION, assert_holders_stay, cluster_with_client};

    /// A firewall separates the nodes, and lets ARP pass.
    #[test]
    fn silent_holder_that_answers_arp_keeps_the_address() {
        let Some((cluster, client)) = cluster_with_client(2) else {
            return;
        };
        let holder = cluster.lan.await_holder(ADDRESS);

        cluster.lan.drop_matching_packets(
            1,
            &["ip saddr 10.77.0.2", "meta nfproto ipv6 iif eth0"],
            &[],
        );
        cluster.nodes[0].await_alive(1);

        assert_holders_stay(&cluster.lan, ADDRESS, &[holder], OBSERVATION);
        client.await_answer();
    }

    #[test]
    fn holder_that_was_cut_off_from_two_others_rejoins() {
        let Some((cluster, client)) = cluster_with_client(3) else {
            return;
        };
        let lan = &cluster.lan;
        let holder = lan.await_holder(ADDRESS);

        lan.split(&[&[holder]]);
        until("the others take over", || lan.holders(ADDRESS).iter().any(|host| *host != holder));
        client.await_answer();
        lan.heal();

        cluster.await_all();
        lan.await_holder(ADDRESS);
        client.await_answer();
    }

    /// The router is also the switch, so its restart takes the carrier from every host.
    #[test]
    fn address_returns_with_the_carrier() {
        let Some((cluster, client)) = cluster_with_client(2) else {
            return;
        };
        let lan = &cluster.lan;

        (1..=3).for_each(|host| lan.unplug(host));
        await_eq("no host has the address", || lan.holders(ADDRESS).len(), 0);
        assert_holders_stay(lan, ADDRESS, &[], OBSERVATION);
        (1..=3).for_each(|host| lan.plug(host));

        cluster.await_all();
        lan.await_holder(ADDRESS);
        client.await_answer();
    }
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}
