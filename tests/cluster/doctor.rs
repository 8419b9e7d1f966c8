//! Diagnosis by `covey doctor`: each cause of failed discovery or connections is provoked, and must
//! be named.

use std::{
    net::{TcpListener, UdpSocket},
    time::Duration,
};

use covey_cluster::{Cluster, Lan, Node, eventually};
use serde_json::{Value, json};

const PATIENCE: Duration = Duration::from_secs(40);
/// Time for nodes that discover each other to connect.
const CONNECTED: Duration = Duration::from_secs(10);
/// The ports of a node's two networks, as `nft` names them.
const PORTS: &str = "tcp dport 4100-4101";

#[test]
fn healthy_cluster_has_no_findings() {
    let Some(cluster) = Cluster::new(2, 0) else { return };

    for node in &cluster.nodes {
        eventually("all is well", PATIENCE, || {
            let report = node.does(&["doctor"]);
            let well = |check: &Value| check["verdict"] == "ok" && check["fix"].is_null();
            let all = report["checks"].as_array().unwrap().iter().all(well);
            if all && report["verdict"] == "ok" { Ok(()) } else { Err(report.to_string()) }
        });
    }
}

#[test]
fn unplugged_cable_is_named() {
    let Some(lan) = Lan::new(1) else { return };
    let mut node = Node::new(&lan, 1, "a", "");
    node.start();
    named(&node, "interface", "ok");

    lan.unplug(1);

    let check = named(&node, "interface", "fail");
    assert!(check["evidence"][0].as_str().unwrap().contains("eth0"), "{check}");
}

#[test]
fn blocked_multicast_is_named() {
    let Some(lan) = Lan::new(1) else { return };
    let mut node = Node::new(&lan, 1, "a", "");
    node.start();
    named(&node, "multicast", "ok");

    lan.shut(1, &["udp dport 5353"], &[]);
    seen(&node, "multicast", "was not received");
    lan.shut(1, &[], &["udp dport 5353"]);
    seen(&node, "multicast", "nothing could be sent");
    named(&node, "multicast", "fail");
    lan.shut(1, &[], &[]);

    named(&node, "multicast", "ok");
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
        lan.arrange(host, &((0..22).map(bridge).collect::<String>() + "addr flush dev eth0\n"));
    }
    let taken = lan.inside(1, || UdpSocket::bind("[::]:5353").unwrap());
    let mut nodes = [(1, "host"), (2, "joiner")].map(|(n, name)| Node::new(&lan, n, name, ""));
    nodes.iter_mut().for_each(Node::launch);
    nodes.iter_mut().for_each(Node::await_endpoint);
    let [host, joiner] = &nodes;
    for host in [1, 2] {
        let own = ["fe80", "fd77"].map(|net| format!("addr add {net}::{host}/64 dev eth0 nodad\n"));
        lan.arrange(host, &own.concat());
    }
    let (_, took) = eventually("they find each other by themselves", CONNECTED, || {
        let near = [host, joiner].map(|node| node.get("pairing.get", &json!({}))["nearby"].clone());
        let found = near.iter().all(|near| near.as_array().is_some_and(|near| near.len() == 1));
        if found { Ok(()) } else { Err(json!(near).to_string()) }
    });
    println!("connected after {} ms", took.as_millis());

    let check = named(host, "multicast", "fail");
    let text = check["evidence"][0].as_str().unwrap();
    assert!(text.contains("holds UDP port 5353") && !text.contains("blocked"), "{check}");
    named(joiner, "multicast", "ok");

    let shown = joiner.does(&["join", "[fe80::1%eth0]:4100"]);
    host.does(&["accept", shown["digits"].as_str().unwrap()]);
    for node in &nodes {
        eventually("they are members", PATIENCE, || {
            let status = node.does(&["status"]);
            if status["nodes_alive"] == 2 { Ok(()) } else { Err(status.to_string()) }
        });
    }
    let again = joiner.cli(&["join", "[fd77::1]:4100"]);
    assert!(again.code == Some(0) && again.stderr.contains("already a member"), "{again:?}");

    drop(taken);
    named(host, "multicast", "ok");
}

#[test]
fn taken_port_is_named_with_its_holder() {
    let Some(lan) = Lan::new(1) else { return };
    let taken = lan.inside(1, || TcpListener::bind("0.0.0.0:4700").unwrap());
    let mut node = Node::new(&lan, 1, "a", "");

    node.launch_with(&["--lobby-port", "4700"]);
    node.await_endpoint();

    let check = named(&node, "port", "warn");
    let text = check["evidence"][0].as_str().unwrap();
    assert!(text.contains("Port 4700 is taken by"), "{check}");
    assert!(text.contains(&format!("(process {})", std::process::id())), "{check}");
    drop(taken);
}

#[test]
fn firewall_that_keeps_others_out_is_named() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [_, b] = cluster.nodes.as_slice() else { panic!("two nodes") };
    named(b, "firewall", "ok");

    cluster.lan.shut(2, &[PORTS], &[]);

    let check = named(b, "firewall", "fail");
    assert!(check["fix"].as_str().unwrap().contains("4100 and 4101"), "{check}");
}

#[test]
fn path_that_leads_one_way_is_named() {
    let Some(lan) = Lan::new(2) else { return };
    lan.shut(2, &[PORTS], &[PORTS]);
    let mut nodes = [(1, "a"), (2, "b")].map(|(host, name)| Node::new(&lan, host, name, ""));

    nodes.iter_mut().for_each(Node::launch);
    nodes.iter_mut().for_each(Node::await_endpoint);

    for node in &nodes {
        let check = named(node, "one_way", "fail");
        let text = check["evidence"][0].as_str().unwrap();
        assert!(text.contains("is announced by multicast at 10.77.0."), "{check}");
    }
}

#[test]
fn member_whose_fabric_port_is_shut_is_named() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [a, b] = cluster.nodes.as_slice() else { panic!("two nodes") };

    for host in [1, 2] {
        cluster.lan.shut(host, &["tcp dport 4101", "tcp sport 4101"], &[]);
    }
    eventually("they lose each other", PATIENCE, || {
        let row = a.member(b.id());
        if row["state"] == "down" { Ok(()) } else { Err(row.to_string()) }
    });

    let check = named(a, "members", "fail");
    assert!(check["evidence"][0].as_str().unwrap().contains("responds in the lobby"), "{check}");
}

/// Waits until the findings of a check contain `words`.
fn seen(node: &Node, kind: &str, words: &str) {
    eventually(&format!("{kind}: {words}"), PATIENCE, || {
        let report = node.does(&["doctor"]);
        let checks = report["checks"].as_array().unwrap();
        let check = checks.iter().find(|check| check["kind"] == kind).unwrap();
        if check["evidence"].to_string().contains(words) { Ok(()) } else { Err(check.to_string()) }
    });
}

/// Waits until a check has the verdict, and returns the check.
fn named(node: &Node, kind: &str, verdict: &str) -> Value {
    let (check, _) = eventually(&format!("{kind} is {verdict}"), PATIENCE, || {
        let report = node.does(&["doctor"]);
        let checks = report["checks"].as_array().unwrap();
        let check = checks.iter().find(|check| check["kind"] == kind).unwrap();
        let fixed = check["fix"].is_string() == (verdict != "ok");
        if check["verdict"] == verdict && fixed {
            Ok(check.clone())
        } else {
            Err(check.to_string())
        }
    });
    check
}
