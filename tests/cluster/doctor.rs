//! Diagnosis by `covey doctor`: each cause of failed discovery or connections is provoked, and must
//! be named.

use std::{
    net::{TcpListener, UdpSocket},
    time::Duration,
};

use covey_cluster::{Cluster, Lan, Node, eventually};
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(40);
/// Time for nodes that discover each other to connect.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// `nft` rule that matches the ports of the lobby and of the fabric.
const PORTS_RULE: &str = "tcp dport 4100-4101";

#[test]
fn healthy_cluster_has_no_findings() {
    let Some(cluster) = Cluster::new(2, 0) else { return };

    for node in &cluster.nodes {
        eventually("all is well", TIMEOUT, || {
            let report = node.cli_ok(&["doctor"]);
            let is_ok = |check: &Value| check["verdict"] == "ok" && check["fix"].is_null();
            let are_all_ok = report["checks"].as_array().unwrap().iter().all(is_ok);
            if are_all_ok && report["verdict"] == "ok" { Ok(()) } else { Err(report.to_string()) }
        });
    }
}

#[test]
fn unplugged_cable_is_named() {
    let Some(lan) = Lan::new(1) else { return };
    let mut node = Node::new(&lan, 1, "a", "");
    node.start();
    await_verdict(&node, "interface", "ok");

    lan.unplug(1);

    let check = await_verdict(&node, "interface", "fail");
    assert!(check["evidence"][0].as_str().unwrap().contains("eth0"), "{check}");
}

#[test]
fn blocked_multicast_is_named() {
    let Some(lan) = Lan::new(1) else { return };
    let mut node = Node::new(&lan, 1, "a", "");
    node.start();
    await_verdict(&node, "multicast", "ok");

    lan.drop_matching_packets(1, &["udp dport 5353"], &[]);
    await_evidence(&node, "multicast", "was not received");
    lan.drop_matching_packets(1, &[], &["udp dport 5353"]);
    await_evidence(&node, "multicast", "nothing could be sent");
    await_verdict(&node, "multicast", "fail");
    lan.drop_matching_packets(1, &[], &[]);

    await_verdict(&node, "multicast", "ok");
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
    nodes.iter_mut().for_each(Node::launch);
    nodes.iter_mut().for_each(Node::await_endpoint);
    let [host, joiner] = &nodes;
    for host in [1, 2] {
        let address_commands =
            ["fe80", "fd77"].map(|net| format!("addr add {net}::{host}/64 dev eth0 nodad\n"));
        lan.configure_interfaces(host, &address_commands.concat());
    }
    let (_, elapsed) = eventually("they find each other by themselves", CONNECT_TIMEOUT, || {
        let nearby =
            [host, joiner].map(|node| node.get("pairing.get", &json!({}))["nearby"].clone());
        let have_found =
            nearby.iter().all(|nearby| nearby.as_array().is_some_and(|nearby| nearby.len() == 1));
        if have_found { Ok(()) } else { Err(json!(nearby).to_string()) }
    });
    println!("connected after {} ms", elapsed.as_millis());

    let check = await_verdict(host, "multicast", "fail");
    let text = check["evidence"][0].as_str().unwrap();
    assert!(text.contains("holds UDP port 5353") && !text.contains("blocked"), "{check}");
    await_verdict(joiner, "multicast", "ok");

    let code = joiner.cli_ok(&["join", "[fe80::1%eth0]:4100"]);
    for node in [joiner, host] {
        node.cli_ok(&["accept", code["digits"].as_str().unwrap()]);
    }
    for node in &nodes {
        eventually("they are members", TIMEOUT, || {
            let status = node.cli_ok(&["status"]);
            if status["nodes_alive"] == 2 { Ok(()) } else { Err(status.to_string()) }
        });
    }
    let second_join = joiner.cli(&["join", "[fd77::1]:4100"]);
    assert!(
        second_join.code == Some(0) && second_join.stderr.contains("already a member"),
        "{second_join:?}"
    );

    drop(mdns_socket);
    await_verdict(host, "multicast", "ok");
}

#[test]
fn taken_port_is_named_with_its_holder() {
    let Some(lan) = Lan::new(1) else { return };
    let listener = lan.inside(1, || TcpListener::bind("0.0.0.0:4700").unwrap());
    let mut node = Node::new(&lan, 1, "a", "");

    node.launch_with(&["--lobby-port", "4700"]);
    node.await_endpoint();

    let check = await_verdict(&node, "port", "warn");
    let text = check["evidence"][0].as_str().unwrap();
    assert!(text.contains("Port 4700 is taken by"), "{check}");
    assert!(text.contains(&format!("(process {})", std::process::id())), "{check}");
    drop(listener);
}

#[test]
fn firewall_that_blocks_inbound_connections_is_named() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [_, b] = cluster.nodes.as_slice() else { panic!("two nodes") };
    await_verdict(b, "firewall", "ok");

    cluster.lan.drop_matching_packets(2, &[PORTS_RULE], &[]);

    let check = await_verdict(b, "firewall", "fail");
    assert!(check["fix"].as_str().unwrap().contains("4100 and 4101"), "{check}");
}

#[test]
fn announced_but_unreachable_node_is_named() {
    let Some(lan) = Lan::new(2) else { return };
    lan.drop_matching_packets(2, &[PORTS_RULE], &[PORTS_RULE]);
    let mut nodes = [(1, "a"), (2, "b")].map(|(host, name)| Node::new(&lan, host, name, ""));

    nodes.iter_mut().for_each(Node::launch);
    nodes.iter_mut().for_each(Node::await_endpoint);

    for node in &nodes {
        let check = await_verdict(node, "one_way", "fail");
        let text = check["evidence"][0].as_str().unwrap();
        assert!(text.contains("is announced by multicast at 10.77.0."), "{check}");
    }
}

#[test]
fn member_whose_fabric_port_is_blocked_is_named() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [a, b] = cluster.nodes.as_slice() else { panic!("two nodes") };

    for host in [1, 2] {
        cluster.lan.drop_matching_packets(host, &["tcp dport 4101", "tcp sport 4101"], &[]);
    }
    eventually("they lose each other", TIMEOUT, || {
        let row = a.member(b.id());
        if row["state"] == "down" { Ok(()) } else { Err(row.to_string()) }
    });

    let check = await_verdict(a, "members", "fail");
    assert!(check["evidence"][0].as_str().unwrap().contains("port for members"), "{check}");
}

/// Waits until the evidence of the check `kind` contains `words`.
fn await_evidence(node: &Node, kind: &str, words: &str) {
    eventually(&format!("{kind}: {words}"), TIMEOUT, || {
        let report = node.cli_ok(&["doctor"]);
        let checks = report["checks"].as_array().unwrap();
        let check = checks.iter().find(|check| check["kind"] == kind).unwrap();
        if check["evidence"].to_string().contains(words) { Ok(()) } else { Err(check.to_string()) }
    });
}

/// Waits until the check `kind` has `verdict`, and returns the check. Every verdict but `ok` must
/// come with a fix.
fn await_verdict(node: &Node, kind: &str, verdict: &str) -> Value {
    let (check, _) = eventually(&format!("{kind} is {verdict}"), TIMEOUT, || {
        let report = node.cli_ok(&["doctor"]);
        let checks = report["checks"].as_array().unwrap();
        let check = checks.iter().find(|check| check["kind"] == kind).unwrap();
        let has_expected_fix = check["fix"].is_string() == (verdict != "ok");
        if check["verdict"] == verdict && has_expected_fix {
            Ok(check.clone())
        } else {
            Err(check.to_string())
        }
    });
    check
}
