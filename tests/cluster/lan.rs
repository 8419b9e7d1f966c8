//! Discovery by multicast, and admission of new members.

use std::time::{Duration, Instant};

use covey_cluster::{Lan, Node, eventually};
use serde_json::{Value, json};

#[test]
fn three_nodes_see_each_other_within_three_seconds_of_start() {
    let Some(lan) = Lan::new(3) else { return };
    let mut nodes =
        [(1, "a"), (2, "b"), (3, "c")].map(|(host, name)| Node::new(&lan, host, name, ""));

    let start = Instant::now();
    nodes.iter_mut().for_each(Node::launch);
    nodes.iter_mut().for_each(Node::await_endpoint);
    for node in &nodes {
        eventually(&format!("{} sees the others", node.name()), Duration::from_secs(30), || {
            let nearby = nearby(node);
            if nearby.len() == 2 { Ok(()) } else { Err(format!("{nearby:?}")) }
        });
    }
    let elapsed = start.elapsed();

    println!("all three see all three {} ms after the first start", elapsed.as_millis());
    assert!(elapsed < Duration::from_secs(3), "{elapsed:?}");
    for node in &nodes {
        let peers = nodes.iter().filter(|peer| peer.id() != node.id());
        let mut expected: Vec<_> = peers.map(|peer| peer.name().to_owned()).collect();
        let mut nearby_names = nearby(node);
        expected.sort();
        nearby_names.sort();
        assert_eq!(nearby_names, expected);
    }
}

#[test]
fn accepted_node_is_a_member_within_two_seconds() {
    let Some(lan) = Lan::new(2) else { return };
    let mut host = Node::new(&lan, 1, "host", "");
    let mut joiner = Node::new(&lan, 2, "joiner", "");
    host.start();
    joiner.start();
    eventually("the joiner sees the host", Duration::from_secs(10), || {
        if nearby(&joiner) == ["host"] { Ok(()) } else { Err(format!("{:?}", nearby(&joiner))) }
    });

    drop(joiner.get("pairing.request", &json!({ "node": host.id() })));
    let (codes, _) = eventually("both show a code", Duration::from_secs(10), || {
        let joiner_pairing = pairing(&joiner);
        let host_pairing = pairing(&host);
        match (
            confirmation_code(&joiner_pairing["own_request"]),
            confirmation_code(&host_pairing["requests"][0]),
        ) {
            (Some(joiner_code), Some(host_code)) => Ok((joiner_code, host_code)),
            _ => Err(format!("{joiner_pairing} {host_pairing}")),
        }
    });
    drop(joiner.get("pairing.confirm", &json!({})));
    drop(host.get("pairing.accept", &json!({ "node": joiner.id(), "role": "operator" })));
    let accepted_at = Instant::now();
    for node in [&host, &joiner] {
        eventually("both see two alive", Duration::from_secs(30), || {
            let status = node.get("status.get", &json!({}));
            if status["nodes_alive"] == 2 { Ok(()) } else { Err(status.to_string()) }
        });
    }
    let elapsed = accepted_at.elapsed();

    assert_eq!(codes.0, codes.1);
    println!("a member {} ms after the click", elapsed.as_millis());
    assert!(elapsed < Duration::from_secs(2), "{elapsed:?}");
    let host = host.get("status.get", &json!({}));
    let joiner = joiner.get("status.get", &json!({}));
    assert_eq!(host["cluster"], joiner["cluster"]);
    assert_eq!((&host["role"], &joiner["role"]), (&json!("admin"), &json!("operator")));
}

#[test]
fn refused_node_stays_outside_and_is_notified() {
    let Some(lan) = Lan::new(2) else { return };
    let mut host = Node::new(&lan, 1, "host", "");
    let mut joiner = Node::new(&lan, 2, "joiner", "");
    host.start();
    joiner.start();
    eventually("the joiner sees the host", Duration::from_secs(10), || {
        if nearby(&joiner) == ["host"] { Ok(()) } else { Err(format!("{:?}", nearby(&joiner))) }
    });
    drop(joiner.get("pairing.request", &json!({ "node": host.id() })));
    eventually("the host has the join request", Duration::from_secs(10), || {
        confirmation_code(&pairing(&host)["requests"][0]).ok_or_else(|| pairing(&host).to_string())
    });

    drop(host.get("pairing.refuse", &json!({ "node": joiner.id() })));

    eventually("the joiner is notified", Duration::from_secs(5), || {
        let joiner_pairing = pairing(&joiner);
        if joiner_pairing["own_request"]["phase"]["kind"] == "refused" {
            Ok(())
        } else {
            Err(joiner_pairing.to_string())
        }
    });
    assert_eq!(host.get("status.get", &json!({}))["nodes_known"], 1);
    assert_eq!(joiner.get("status.get", &json!({}))["nodes_known"], 1);
}

#[test]
fn codes_differ_with_a_man_in_the_middle() {
    let Some(lan) = Lan::new(4) else { return };
    // The two nodes in the middle impersonate each end to the other.
    let names = [(1, "host"), (2, "joiner"), (3, "host"), (4, "joiner")];
    let mut nodes = names.map(|(host, name)| Node::new(&lan, host, name, ""));
    nodes.iter_mut().for_each(Node::launch);
    nodes.iter_mut().for_each(Node::await_endpoint);
    let [host, fake_joiner, fake_host, joiner] = &nodes;
    for node in [joiner, fake_joiner] {
        eventually("all nodes see each other", Duration::from_secs(10), || {
            if nearby(node).len() == 3 { Ok(()) } else { Err(format!("{:?}", nearby(node))) }
        });
    }

    drop(joiner.get("pairing.request", &json!({ "node": fake_host.id() })));
    drop(fake_joiner.get("pairing.request", &json!({ "node": host.id() })));

    let (codes, _) = eventually("both ends show a code", Duration::from_secs(10), || {
        let joiner_pairing = pairing(joiner);
        let host_pairing = pairing(host);
        match (
            confirmation_code(&joiner_pairing["own_request"]),
            confirmation_code(&host_pairing["requests"][0]),
        ) {
            (Some(joiner_code), Some(host_code)) => Ok((joiner_code, host_code)),
            _ => Err(format!("{joiner_pairing} {host_pairing}")),
        }
    });
    let joiner_pairing = pairing(joiner);
    let host_pairing = pairing(host);
    assert_eq!(
        (&joiner_pairing["own_request"]["name"], &host_pairing["requests"][0]["name"]),
        (&json!("host"), &json!("joiner"))
    );
    assert_ne!(codes.0, codes.1);
}

#[test]
fn node_without_multicast_is_found_by_its_address() {
    let Some(lan) = Lan::new(2) else { return };
    let mut listener = Node::new(&lan, 1, "silent", "mdns = false");
    let settings = format!("mdns = false\npeers = [\"{}:{}\"]", Lan::address(1), Node::LOBBY_PORT);
    let mut dialer = Node::new(&lan, 2, "dialer", &settings);

    listener.start();
    dialer.start();

    for (node, peer_name) in [(&dialer, "silent"), (&listener, "dialer")] {
        eventually("they see each other", Duration::from_secs(15), || {
            if nearby(node) == [peer_name] { Ok(()) } else { Err(format!("{:?}", nearby(node))) }
        });
    }
}

#[test]
fn invite_link_admits_once_without_a_person() {
    let Some(lan) = Lan::new(3) else { return };
    let mut nodes = [(1, "host"), (2, "guest"), (3, "late")]
        .map(|(host, name)| Node::new(&lan, host, name, ""));
    nodes.iter_mut().for_each(Node::launch);
    nodes.iter_mut().for_each(Node::await_endpoint);
    let [host, guest, latecomer] = &nodes;

    let invite = host.cli_ok(&["node", "invite", "--role", "worker"]);
    let link = invite["link"].as_str().unwrap();
    let first_join = guest.cli(&["join", link]);
    let second_join = latecomer.cli(&["join", link]);

    assert_eq!(first_join.code, Some(0), "{first_join:?}");
    assert_eq!(second_join.code, Some(1), "{second_join:?}");
    let status = guest.cli_ok(&["status"]);
    assert_eq!((&status["role"], &status["nodes_known"]), (&json!("worker"), &json!(2)));
    assert_eq!(host.cli_ok(&["status"])["cluster"], status["cluster"]);
    assert_eq!(latecomer.cli_ok(&["status"])["nodes_known"], 1);
    let start_output = guest.cli(&["start", "echo", "--builtin", "echo"]);
    assert_eq!(start_output.code, Some(1), "a worker starts nothing: {start_output:?}");
}

fn pairing(node: &Node) -> Value {
    node.get("pairing.get", &json!({}))
}

/// The names of the nodes that `node` sees nearby.
fn nearby(node: &Node) -> Vec<String> {
    let pairing = pairing(node);
    let rows = pairing["nearby"].as_array().unwrap();
    rows.iter().map(|row| row["name"].as_str().unwrap().to_owned()).collect()
}

/// Returns the digits and the words of the confirmation code, once the request shows a code.
fn confirmation_code(request: &Value) -> Option<(String, Value)> {
    let digits = request["digits"].as_str().filter(|digits| digits.len() == 6)?;
    (request["words"].as_array()?.len() == 4).then(|| (digits.to_owned(), request["words"].clone()))
}
