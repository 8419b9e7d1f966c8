//! Discovery and reconnection of real nodes on networks that change.

use std::{fs, net::Ipv4Addr, time::Duration};

use covey_cluster::{
    Cluster, Lan, Node, TIMEOUT,
    api::{
        Builtin, CheckKind, EventKind, NodeState, ProblemKind, Role, SourceKind, SourceState,
        StatusView, Verdict,
    },
    await_state, builtin, field, pair, start_all,
};

use crate::{
    doctor::{await_source, await_verdict},
    join_key::{key_setting, start_founder},
};

/// Two to six nodes start at the same instant with one key. They join its cluster, and none waits
/// forever.
#[test]
fn nodes_started_at_the_same_instant_become_one_cluster() {
    let sizes: &[u8] = if covey_cluster::is_sampled() { &[3] } else { &[3, 5, 7] };
    for &size in sizes {
        let Some(lan) = Lan::new(size) else { return };
        let mut founder = Node::new(&lan, 1, "n1", "");
        let settings = key_setting(&start_founder(&mut founder));
        let mut nodes: Vec<_> = (2..=size)
            .map(|host| Node::new(&lan, host, &format!("n{host}"), &settings))
            .collect();

        start_all(&mut nodes);

        nodes.push(founder);
        await_one_cluster(&nodes);
    }
}

/// A node of another cluster is discovered but not connected. Both sides list each other.
#[test]
fn node_of_another_cluster_is_reported_and_changes_nothing() {
    let Some(lan) = Lan::new(3) else { return };
    let mut a = Node::new(&lan, 1, "a", "");
    let settings = key_setting(&start_founder(&mut a));
    let mut nodes = [a, Node::new(&lan, 2, "b", &settings), Node::new(&lan, 3, "stranger", "")];

    start_all(&mut nodes[1..]);

    let [a, _, stranger] = &nodes;
    await_one_cluster(&nodes[..2]);
    a.await_nearby(stranger);
    stranger.await_nearby(a);
    assert_eq!(stranger.status().nodes_known, 1);
    assert_eq!(a.status().nodes_known, 2);
    assert_ne!(stranger.status().cluster, a.status().cluster);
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

    await_source(&b, |source| {
        source.kind == SourceKind::Mdns && source.state == SourceState::Found
    });
    await_source(&b, |source| {
        source.kind == SourceKind::Address && source.state == SourceState::Found
    });

    for node in [&a, &b] {
        let events = node.events(|event| matches!(event, EventKind::MemberUp { .. }));
        let own_events = events.iter().filter(|event| event.origin == node.id());
        assert_eq!(own_events.count(), 1, "{events:?}");
    }
}

/// Without any discovery source, a lost member is dialled until it returns.
#[test]
fn lost_member_is_dialled_again_without_discovery() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [a, b] = cluster.nodes.as_slice() else {
        panic!("two nodes")
    };
    for host in [1, 2] {
        cluster
            .lan
            .drop_matching_packets(host, &["udp dport 5353"], &["udp dport 5353"]);
    }

    cluster.lan.unplug(2);
    a.await_member(b, NodeState::Down);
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
    start_all(&mut nodes);
    let [host, joiner] = &nodes;

    let code = joiner.cli_ok(&["join", &format!("{}:{}", Lan::address(1), Node::LOBBY_PORT)]);
    for node in [joiner, host] {
        node.cli_ok(&["accept", &field::<String>(&code, "/digits")]);
    }

    await_one_cluster(&nodes);
    // A member is alive a moment before its summary, which a placement needs, has arrived.
    host.await_reply(&builtin("echo", Builtin::Echo).on(joiner).into_request());
    host.await_answer("echo", "echo");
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
    let text = fs::read_to_string(&file)
        .unwrap()
        .replace("same_machine = false", &settings);
    fs::write(&file, text).unwrap();

    node.start();

    assert_eq!(node.status().nodes_known, 1);
    for (target, words) in
        [("10.77.0.9", "nothing answers"), ("no address", "no address"), ("nowhere.test", "DNS")]
    {
        await_source(&node, |source| {
            source.target.contains(target)
                && source.state == SourceState::Failing
                && source.error.as_ref().is_some_and(|error| error.contains(words))
        });
    }
    let settings = await_verdict(&node, CheckKind::Settings, Verdict::Warn);
    assert!(settings.evidence[0].contains("same_machine"), "{settings:?}");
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
        await_one_cluster(&nodes);
        assert_eq!(nodes[1].status().role, Role::Worker);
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

    start_all(&mut nodes[1..]);

    await_one_cluster(&nodes);
    await_source(&nodes[3], |source| {
        (source.kind, source.state, source.found) == (SourceKind::Routing, SourceState::Found, 3)
    });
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
    assert_eq!(first.cli_as::<StatusView>(&["status"]).node, first.id());
    first.await_problem(ProblemKind::DuplicateIdentity);
    await_verdict(&first, CheckKind::Identity, Verdict::Fail);
}

/// A member with a new address is reached there under its old identity.
#[test]
fn member_with_a_new_address_is_reached_there() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let [a, b, c] = cluster.nodes.as_slice() else {
        panic!("three nodes")
    };
    a.start_agent(builtin("echo", Builtin::Echo).on(b));
    a.await_answer("echo", "echo");
    let new_address = Ipv4Addr::new(10, 77, 0, 99);

    cluster.lan.readdress(2, new_address);

    for node in [a, c] {
        await_state(
            "the member is connected at the new address",
            || node.member(b.id()),
            |member| {
                let has = |part| member.addresses.iter().any(|address| address.contains(part));
                let is_connected = member.state == NodeState::Alive && member.link.is_some();
                is_connected && has("10.77.0.99") && !has("10.77.0.2/")
            },
        );
    }
    // A successful call shows that a new connection has replaced the dead connection.
    a.await_answer("echo", "echo");
    cluster.await_all();
    assert_eq!(b.status().node, b.id());
}

/// Waits until all nodes see each other as alive members of one cluster.
fn await_one_cluster(nodes: &[Node]) {
    for node in nodes {
        node.await_alive(nodes.len());
        assert_eq!(node.status().cluster, nodes[0].status().cluster);
    }
}
