//! Diagnosis by `covey doctor`: each cause of failed discovery or connections is provoked, and must
//! be named.

use std::net::{TcpListener, UdpSocket};

use covey_cluster::{
    Cluster, Lan, Node,
    api::{CheckKind, CheckView, NodeState, SourceReport, Verdict},
    await_state, field, start_all,
};

/// `nft` rule that matches the ports of the lobby and of the fabric.
const PORTS_RULE: &str = "tcp dport 4100-4101";

#[test]
fn healthy_cluster_has_no_findings() {
    let Some(cluster) = Cluster::new(2, 0) else { return };

    for node in &cluster.nodes {
        let is_ok = |check: &CheckView| check.verdict == Verdict::Ok && check.fix.is_none();
        await_state(
            "all is well",
            || node.doctor(),
            |report| {
                // The machine that runs the test may have a Docker, which the nodes then find.
                let (engine, own): (Vec<_>, Vec<_>) = report
                    .checks
                    .iter()
                    .partition(|check| check.kind == CheckKind::Engine);
                let verdict = engine.first().map_or(Verdict::Ok, |check| check.verdict);
                report.verdict == verdict && own.into_iter().all(is_ok)
            },
        );
    }
}

#[test]
fn unplugged_cable_is_named() {
    let Some(lan) = Lan::new(1) else { return };
    let mut node = Node::new(&lan, 1, "a", "");
    node.start();
    await_verdict(&node, CheckKind::Interface, Verdict::Ok);

    lan.unplug(1);

    let check = await_verdict(&node, CheckKind::Interface, Verdict::Fail);
    assert!(check.evidence[0].contains("eth0"), "{check:?}");
}

#[test]
fn blocked_multicast_is_named() {
    let Some(lan) = Lan::new(1) else { return };
    let mut node = Node::new(&lan, 1, "a", "");
    node.start();
    await_verdict(&node, CheckKind::Multicast, Verdict::Ok);

    lan.drop_matching_packets(1, &["udp dport 5353"], &[]);
    await_evidence(&node, CheckKind::Multicast, "was not received");
    lan.drop_matching_packets(1, &[], &["udp dport 5353"]);
    await_evidence(&node, CheckKind::Multicast, "nothing could be sent");
    await_verdict(&node, CheckKind::Multicast, Verdict::Fail);
    lan.drop_matching_packets(1, &[], &[]);

    await_verdict(&node, CheckKind::Multicast, Verdict::Ok);
}

/// Two machines have no IPv4 on the LAN, equal addresses on many container bridges, and a program
/// that monopolizes the multicast port. Their LAN addresses appear after the start.
#[test]
fn many_interfaces_and_a_taken_port_are_reported_and_block_no_peer() {
    let Some(lan) = Lan::new(2) else { return };
    for host in [1, 2] {
        let bridge = |n: u8| {
            format!(
                "link add br{n} type veth peer name in{n}\naddr add 172.17.{n}.1/24 dev br{n}\n\
                 link set br{n} up\nlink set in{n} up\n"
            )
        };
        lan.configure_interfaces(
            host,
            &((0..22).map(bridge).collect::<String>() + "addr flush dev eth0\n"),
        );
    }
    let mdns_socket = lan.inside(1, || UdpSocket::bind("[::]:5353").unwrap());
    let mut nodes = [(1, "host"), (2, "joiner")].map(|(n, name)| Node::new(&lan, n, name, ""));
    start_all(&mut nodes);
    let [host, joiner] = &nodes;
    for host in [1, 2] {
        let address_commands =
            ["fe80", "fd77"].map(|net| format!("addr add {net}::{host}/64 dev eth0 nodad\n"));
        lan.configure_interfaces(host, &address_commands.concat());
    }
    host.await_nearby(joiner);
    joiner.await_nearby(host);
    assert_eq!([host, joiner].map(|node| node.pairing().nearby.len()), [1, 1]);

    let check = await_verdict(host, CheckKind::Multicast, Verdict::Fail);
    let text = &check.evidence[0];
    assert!(text.contains("holds UDP port 5353") && !text.contains("blocked"), "{check:?}");
    await_verdict(joiner, CheckKind::Multicast, Verdict::Ok);

    let code = joiner.cli_ok(&["join", "[fe80::1%eth0]:4100"]);
    for node in [joiner, host] {
        node.cli_ok(&["accept", &field::<String>(&code, "/digits")]);
    }
    for node in &nodes {
        node.await_alive(2);
    }
    let second_join = joiner.cli(&["join", "[fd77::1]:4100"]);
    assert!(
        second_join.code == Some(0) && second_join.stderr.contains("already a member"),
        "{second_join:?}"
    );

    drop(mdns_socket);
    await_verdict(host, CheckKind::Multicast, Verdict::Ok);
}

#[test]
fn taken_port_is_named_with_its_owner() {
    let Some(lan) = Lan::new(1) else { return };
    let listener = lan.inside(1, || TcpListener::bind("0.0.0.0:4700").unwrap());
    let mut node = Node::new(&lan, 1, "a", "");

    node.launch_with(&["--lobby-port", "4700"]);
    node.await_endpoint();

    let check = await_verdict(&node, CheckKind::Port, Verdict::Warn);
    let text = &check.evidence[0];
    assert!(text.contains("Port 4700 is taken by"), "{check:?}");
    assert!(text.contains(&format!("(process {})", std::process::id())), "{check:?}");
    drop(listener);
}

#[test]
fn firewall_that_blocks_inbound_connections_is_named() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [_, b] = cluster.nodes.as_slice() else {
        panic!("two nodes")
    };
    await_verdict(b, CheckKind::Firewall, Verdict::Ok);

    cluster.lan.drop_matching_packets(2, &[PORTS_RULE], &[]);

    let check = await_verdict(b, CheckKind::Firewall, Verdict::Fail);
    assert!(check.fix.as_ref().unwrap().contains("4100 and 4101"), "{check:?}");
}

#[test]
fn announced_but_unreachable_node_is_named() {
    let Some(lan) = Lan::new(2) else { return };
    lan.drop_matching_packets(2, &[PORTS_RULE], &[PORTS_RULE]);
    let mut nodes = [(1, "a"), (2, "b")].map(|(host, name)| Node::new(&lan, host, name, ""));

    start_all(&mut nodes);

    for node in &nodes {
        let check = await_verdict(node, CheckKind::OneWay, Verdict::Fail);
        let text = &check.evidence[0];
        assert!(text.contains("is announced by multicast at 10.77.0."), "{check:?}");
    }
}

#[test]
fn member_whose_fabric_port_is_blocked_is_named() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [a, b] = cluster.nodes.as_slice() else {
        panic!("two nodes")
    };

    for host in [1, 2] {
        cluster
            .lan
            .drop_matching_packets(host, &["tcp dport 4101", "tcp sport 4101"], &[]);
    }
    a.await_member(b, NodeState::Down);

    let check = await_verdict(a, CheckKind::Members, Verdict::Fail);
    assert!(check.evidence[0].contains("port for members"), "{check:?}");
}

/// Waits until the evidence of the check `kind` contains `words`.
fn await_evidence(node: &Node, kind: CheckKind, words: &str) {
    await_state(
        words,
        || run_check(node, kind),
        |check| check.evidence.iter().any(|line| line.contains(words)),
    );
}

/// Waits until the check `kind` has `verdict`, and returns the check. Every verdict but `ok` must
/// come with a fix.
pub(crate) fn await_verdict(node: &Node, kind: CheckKind, verdict: Verdict) -> CheckView {
    await_state(
        &format!("{kind:?} is {verdict:?}"),
        || run_check(node, kind),
        |check| check.verdict == verdict && check.fix.is_some() == (verdict != Verdict::Ok),
    )
}

/// Waits until the doctor lists an expected source of discovery.
pub(crate) fn await_source(node: &Node, is_expected: impl Fn(&SourceReport) -> bool) {
    await_state(
        "the doctor reports the source",
        || node.doctor().sources,
        |sources| sources.iter().any(&is_expected),
    );
}

fn run_check(node: &Node, kind: CheckKind) -> CheckView {
    node.doctor()
        .checks
        .into_iter()
        .find(|check| check.kind == kind)
        .unwrap()
}
