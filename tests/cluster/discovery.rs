//! Discovery and reconnection of real nodes on networks that change.

use std::{fs, net::Ipv4Addr, time::Duration};

use covey_cluster::{Cluster, Lan, Node, builtin, eventually, pair};
use serde_json::{Value, json};

use crate::join_key::{key_setting, start_founder};

const TIMEOUT: Duration = Duration::from_secs(40);

/// Two to six nodes start at the same instant with one key. They join its cluster, and none waits
/// forever.
#[test]
fn nodes_started_at_the_same_instant_become_one_cluster() {
    for size in [3_u8, 5, 7] {
        let Some(lan) = Lan::new(size) else { return };
        let mut founder = Node::new(&lan, 1, "n1", "");
        let settings = key_setting(&start_founder(&mut founder));
        let mut nodes: Vec<_> =
            (2..=size).map(|host| Node::new(&lan, host, &format!("n{host}"), &settings)).collect();

        nodes.iter_mut().for_each(Node::launch);
        nodes.iter_mut().for_each(Node::await_endpoint);

        nodes.push(founder);
        let (_, elapsed) =
            eventually("all are one cluster", TIMEOUT * 2, || check_one_cluster(&nodes));
        println!("{size} nodes: {} ms", elapsed.as_millis());
    }
}

/// A node of another cluster is discovered but not connected. Both sides list each other.
#[test]
fn node_of_another_cluster_is_reported_and_changes_nothing() {
    let Some(lan) = Lan::new(3) else { return };
    let mut a = Node::new(&lan, 1, "a", "");
    let settings = key_setting(&start_founder(&mut a));
    let mut nodes = [a, Node::new(&lan, 2, "b", &settings), Node::new(&lan, 3, "stranger", "")];

    nodes[1..].iter_mut().for_each(Node::launch);
    nodes[1..].iter_mut().for_each(Node::await_endpoint);

    let [a, b, stranger] = &nodes;
    eventually("the two are one cluster", TIMEOUT, || {
        let alive_counts = [a, b].map(|node| status(node)["nodes_alive"].clone());
        if alive_counts == [json!(2), json!(2)] {
            Ok(())
        } else {
            Err(json!(alive_counts).to_string())
        }
    });
    for (node, peer) in [(a, stranger), (stranger, a)] {
        eventually("the other cluster is reported", TIMEOUT, || {
            let pairing = node.get("pairing.get", &json!({}));
            let nearby = pairing["nearby"].as_array().unwrap();
            let is_listed = nearby.iter().any(|row| row["node"] == peer.id());
            if is_listed { Ok(()) } else { Err(pairing.to_string()) }
        });
    }
    assert_eq!(status(stranger)["nodes_known"], 1);
    assert_eq!(status(a)["nodes_known"], 2);
    assert_ne!(status(stranger)["cluster"], status(a)["cluster"]);
}

/// A member that two sources discover repeatedly is connected once and reported once.
#[test]
fn rediscovered_member_is_reported_once() {
    let Some(lan) = Lan::new(2) else { return };
    let mut a = Node::new(&lan, 1, "a", "");
    let peers_setting = format!("peers = [\"{}:{}\"]", Lan::address(1), Node::LOBBY_PORT);
    let mut b = Node::new(&lan, 2, "b", &peers_setting);
    a.start();
    b.start();
    pair(&b, &a);

    eventually("the node was also found by its address", TIMEOUT, || {
        let report = b.get("doctor.run", &json!({}));
        let has_found = |kind: &str| {
            let sources = report["sources"].as_array().unwrap();
            sources.iter().any(|source| source["kind"] == kind && source["state"] == "found")
        };
        if has_found("mdns") && has_found("address") {
            Ok(())
        } else {
            Err(report["sources"].to_string())
        }
    });

    for node in [&a, &b] {
        let events = node.get("event.query", &json!({ "kinds": ["member_up"] }));
        let up_events = events["events"].as_array().unwrap();
        assert_eq!(
            up_events.iter().filter(|event| event["origin"] == node.id()).count(),
            1,
            "{events}"
        );
    }
}

/// Without any discovery source, a lost member is dialled until it returns.
#[test]
fn lost_member_is_dialled_again_without_discovery() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [a, b] = cluster.nodes.as_slice() else { panic!("two nodes") };
    for host in [1, 2] {
        cluster.lan.drop_matching_packets(host, &["udp dport 5353"], &["udp dport 5353"]);
    }

    cluster.lan.unplug(2);
    eventually("it is down", TIMEOUT, || {
        let row = a.member(b.id());
        if row["state"] == "down" { Ok(()) } else { Err(row.to_string()) }
    });
    cluster.lan.plug(2);

    cluster.await_all();
}

/// With multicast blocked, one configured address is enough.
#[test]
fn joining_by_address_works_where_multicast_is_blocked() {
    let Some(lan) = Lan::new(2) else { return };
    for host in [1, 2] {
        lan.drop_matching_packets(host, &["udp dport 5353"], &["udp dport 5353"]);
    }
    let mut nodes =
        [(1, "host"), (2, "joiner")].map(|(host, name)| Node::new(&lan, host, name, ""));
    nodes.iter_mut().for_each(Node::launch);
    nodes.iter_mut().for_each(Node::await_endpoint);
    let [host, joiner] = &nodes;

    let code = joiner.cli_ok(&["join", &format!("{}:{}", Lan::address(1), Node::LOBBY_PORT)]);
    for node in [joiner, host] {
        node.cli_ok(&["accept", code["digits"].as_str().unwrap()]);
    }

    eventually("both are one cluster", TIMEOUT, || check_one_cluster(&nodes));
    // A member is alive a moment before its summary, which a placement needs, has arrived.
    let request = json!({ "spec": builtin("echo", "echo"), "pin": joiner.id() });
    eventually("the joiner accepts an agent", TIMEOUT, || {
        host.ask("agent.start", &request).map_err(|error| error.to_string())
    });
    eventually("agents are called across nodes", TIMEOUT, || {
        host.call("echo", "echo", TIMEOUT).map_err(|error| error.text)
    });
}

/// Unresolvable seeds and unreadable settings are reported, and the node keeps running.
#[test]
fn node_with_bad_seeds_runs_alone_and_reports_them() {
    let Some(lan) = Lan::new(1) else { return };
    let settings = format!(
        "peers = [\"10.77.0.9:4100\", \"no address\"]\ndns = [\"nowhere.test\"]\n\
         dns_servers = [\"{}\"]\nsame_machine = 3",
        Lan::address(9)
    );
    let mut node = Node::new(&lan, 1, "a", "");
    // The harness sets `same_machine = false`. Replacing that line gives this node an invalid
    // value.
    let file = node.data().join("covey.toml");
    let text = fs::read_to_string(&file).unwrap().replace("same_machine = false", &settings);
    fs::write(&file, text).unwrap();

    node.start();

    assert_eq!(status(&node)["nodes_known"], 1);
    for (target, words) in
        [("10.77.0.9", "nothing answers"), ("no address", "no address"), ("nowhere.test", "DNS")]
    {
        eventually(&format!("{target} is reported"), TIMEOUT, || {
            let report = node.cli_ok(&["doctor"]);
            let sources = report["sources"].as_array().unwrap();
            let row = sources.iter().find(|row| row["target"].as_str().unwrap().contains(target));
            let row = row.ok_or_else(|| report.to_string())?;
            let error = row["error"].as_str().unwrap_or_default();
            let is_reported = row["state"] == "failing" && error.contains(words);
            if is_reported { Ok(()) } else { Err(row.to_string()) }
        });
    }
    let report = node.cli_ok(&["doctor"]);
    let checks = report["checks"].as_array().unwrap();
    let settings = checks.iter().find(|check| check["kind"] == "settings").unwrap();
    assert_eq!(settings["verdict"], "warn", "{settings}");
    assert!(settings["evidence"][0].as_str().unwrap().contains("same_machine"), "{settings}");
}

/// A member that may not admit nodes refers the joiner to one that may.
#[test]
fn address_of_a_worker_is_enough_to_join() {
    let Some(lan) = Lan::new(3) else { return };
    let mut nodes = vec![Node::new(&lan, 1, "n1", "mdns = false")];
    let link = start_founder(&mut nodes[0]);
    let (key, _) = link.split_once('?').unwrap();

    // Each node knows only the address of its predecessor, and the second node is a worker.
    for host in 2..=3 {
        let link = format!("{key}?at={}:{}", Lan::address(host - 1), Node::LOBBY_PORT);
        let settings = format!("mdns = false\n{}", key_setting(&link));
        let mut node = Node::new(&lan, host, &format!("n{host}"), &settings);
        node.start();
        nodes.push(node);
        eventually("all so far are members", TIMEOUT * 2, || check_one_cluster(&nodes));
        assert_eq!(status(&nodes[1])["role"], "worker");
    }
}

/// A returning member without its address book needs the address of one member, and learns the rest
/// from that member.
#[test]
fn one_address_is_enough_to_reach_every_member() {
    let Some(lan) = Lan::new(4) else { return };
    let mut nodes = vec![Node::new(&lan, 1, "n1", "mdns = false")];
    // The key contains the address of the first node.
    let settings = format!("mdns = false\n{}", key_setting(&start_founder(&mut nodes[0])));
    nodes.extend((2..=4).map(|host| Node::new(&lan, host, &format!("n{host}"), &settings)));

    nodes[1..].iter_mut().for_each(Node::launch);
    nodes[1..].iter_mut().for_each(Node::await_endpoint);

    eventually("all are connected to all", TIMEOUT * 2, || check_one_cluster(&nodes));
    let report = nodes[3].cli_ok(&["doctor"]);
    let sources = report["sources"].as_array().unwrap();
    let routing = sources.iter().find(|source| source["kind"] == "routing").unwrap();
    assert_eq!((&routing["state"], &routing["found"]), (&json!("found"), &json!(3)), "{routing}");
}

/// A copied data folder creates a second node with the same identity. The later node is refused and
/// reports why. The first one is unaffected, and reports the duplicate's address.
#[test]
fn second_machine_with_the_same_identity_is_refused() {
    let Some(lan) = Lan::new(2) else { return };
    let mut first = Node::new(&lan, 1, "first", "");
    let mut copy = Node::new(&lan, 2, "copy", "");
    first.start();
    // The copy must start clearly later than the original, so that the two start times are no tie.
    covey_cluster::hold(Duration::from_secs(8));
    fs::copy(first.data().join("identity"), copy.data().join("identity")).unwrap();

    copy.launch();

    assert_eq!(copy.await_exit(TIMEOUT), Some(1), "{}", copy.log());
    assert!(copy.log().contains("duplicate identity"), "{}", copy.log());
    assert!(copy.log().contains(&Lan::address(1).to_string()), "{}", copy.log());
    assert_eq!(first.cli_ok(&["status"])["node"], first.id());
    eventually("the first one was warned", TIMEOUT, || {
        let status = status(&first);
        let problems = status["problems"].as_array().unwrap();
        let is_reported = problems.iter().any(|problem| problem["kind"] == "duplicate_identity");
        if is_reported { Ok(()) } else { Err(status.to_string()) }
    });
    let report = first.cli_ok(&["doctor"]);
    let checks = report["checks"].as_array().unwrap();
    let identity = checks.iter().find(|check| check["kind"] == "identity").unwrap();
    assert_eq!(identity["verdict"], "fail", "{identity}");
}

/// A member with a new address is reached there under its old identity.
#[test]
fn member_with_a_new_address_is_reached_there() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let [a, b, c] = cluster.nodes.as_slice() else { panic!("three nodes") };
    drop(a.get("agent.start", &json!({ "spec": builtin("echo", "echo"), "pin": b.id() })));
    eventually("the agent answers", TIMEOUT, || {
        a.call("echo", "echo", TIMEOUT).map_err(|error| error.text)
    });
    let new_address = Ipv4Addr::new(10, 77, 0, 99);

    cluster.lan.readdress(2, new_address);

    let (_, elapsed) = eventually("all are connected at the new address", TIMEOUT, || {
        for node in [a, c] {
            let row = node.member(b.id());
            let addresses = row["addresses"].to_string();
            let is_connected = row["state"] == "alive" && !row["link"].is_null();
            if !(is_connected
                && addresses.contains("10.77.0.99")
                && !addresses.contains("10.77.0.2/"))
            {
                return Err(row.to_string());
            }
        }
        // A successful call shows that a new connection has replaced the dead connection.
        a.call("echo", "echo", Duration::from_secs(1)).map_err(|error| error.text)
    });
    println!("recovered after {} ms", elapsed.as_millis());
    cluster.await_all();
    assert_eq!(status(b)["node"], b.id());
}

fn status(node: &Node) -> Value {
    node.get("status.get", &json!({}))
}

/// Checks that all nodes see each other as alive members of one cluster.
fn check_one_cluster(nodes: &[Node]) -> Result<(), String> {
    let statuses: Vec<Value> = nodes.iter().map(status).collect();
    let is_complete = |status: &Value| {
        status["nodes_alive"] == nodes.len() && status["cluster"] == statuses[0]["cluster"]
    };
    if statuses.iter().all(is_complete) { Ok(()) } else { Err(json!(statuses).to_string()) }
}
