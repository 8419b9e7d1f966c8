//! Discovery by multicast, and admission of new members.

use covey_cluster::{
    Lan, Node,
    api::{
        Accept, ConfirmCode, InviteCreated, OwnRequestPhase, Refuse, RequestJoin, Role, StatusView,
    },
    await_eq, await_some, await_state, start_all,
};

#[test]
fn three_nodes_see_each_other_after_their_start() {
    let Some(lan) = Lan::new(3) else { return };
    let mut nodes =
        [(1, "a"), (2, "b"), (3, "c")].map(|(host, name)| Node::new(&lan, host, name, ""));

    start_all(&mut nodes);

    for node in &nodes {
        let peers = nodes.iter().filter(|peer| peer.id() != node.id());
        let mut expected: Vec<_> = peers.map(|peer| peer.name().to_owned()).collect();
        expected.sort();
        await_eq("the node sees the others", || nearby(node), expected);
    }
}

#[test]
fn accepted_node_is_a_member() {
    let Some(lan) = Lan::new(2) else { return };
    let mut host = Node::new(&lan, 1, "host", "");
    let mut joiner = Node::new(&lan, 2, "joiner", "");
    host.start();
    joiner.start();
    joiner.await_nearby(&host);

    joiner.request(&RequestJoin { node: host.id() });
    let [joiner_code, host_code] = await_codes(&joiner, &host);
    joiner.request(&ConfirmCode {});
    host.request(&Accept { node: joiner.id(), role: None });

    host.await_alive(2);
    joiner.await_alive(2);
    assert_eq!(joiner_code, host_code);
    let (host, joiner) = (host.status(), joiner.status());
    assert_eq!(host.cluster, joiner.cluster);
    assert_eq!((host.role, joiner.role), (Role::Admin, Role::Admin));
}

#[test]
fn refused_node_stays_outside_and_is_notified() {
    let Some(lan) = Lan::new(2) else { return };
    let mut host = Node::new(&lan, 1, "host", "");
    let mut joiner = Node::new(&lan, 2, "joiner", "");
    host.start();
    joiner.start();
    joiner.await_nearby(&host);
    joiner.request(&RequestJoin { node: host.id() });
    await_codes(&joiner, &host);

    host.request(&Refuse { node: joiner.id() });

    await_state(
        "the joiner is notified",
        || joiner.pairing().own_request.map(|request| request.phase),
        |phase| matches!(phase, Some(OwnRequestPhase::Refused { .. })),
    );
    assert_eq!(host.status().nodes_known, 1);
    assert_eq!(joiner.status().nodes_known, 1);
}

#[test]
fn codes_differ_with_a_man_in_the_middle() {
    let Some(lan) = Lan::new(4) else { return };
    // The two nodes in the middle impersonate each end to the other.
    let names = [(1, "host"), (2, "joiner"), (3, "host"), (4, "joiner")];
    let mut nodes = names.map(|(host, name)| Node::new(&lan, host, name, ""));
    start_all(&mut nodes);
    let [host, fake_joiner, fake_host, joiner] = &nodes;
    joiner.await_nearby(fake_host);
    fake_joiner.await_nearby(host);

    joiner.request(&RequestJoin { node: fake_host.id() });
    fake_joiner.request(&RequestJoin { node: host.id() });

    let [joiner_code, host_code] = await_codes(joiner, host);
    assert_eq!(joiner.pairing().own_request.unwrap().name, "host");
    assert_eq!(host.pairing().requests[0].name, "joiner");
    assert_ne!(joiner_code, host_code);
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
        await_eq("they see each other", || nearby(node), [peer_name]);
    }
}

#[test]
fn invite_link_admits_once_without_a_person() {
    let Some(lan) = Lan::new(3) else { return };
    let mut nodes = [(1, "host"), (2, "guest"), (3, "late")]
        .map(|(host, name)| Node::new(&lan, host, name, ""));
    start_all(&mut nodes);
    let [host, guest, latecomer] = &nodes;

    let invite: InviteCreated = host.cli_as(&["node", "invite", "--role", "worker"]);
    let link = &invite.link;
    let first_join = guest.cli(&["join", link]);
    let second_join = latecomer.cli(&["join", link]);

    assert_eq!(first_join.code, Some(0), "{first_join:?}");
    assert_eq!(second_join.code, Some(1), "{second_join:?}");
    guest.await_status("it knows the host", |status| status.nodes_known == 2);
    let status = guest.status();
    assert_eq!((status.role, status.cluster), (Role::Worker, host.status().cluster));
    assert_eq!(latecomer.cli_as::<StatusView>(&["status"]).nodes_known, 1);
    let start_output = guest.cli(&["start", "echo", "--builtin", "echo"]);
    assert_eq!(start_output.code, Some(1), "a worker starts nothing: {start_output:?}");
}

/// Returns the sorted names of the nodes that `node` sees nearby.
fn nearby(node: &Node) -> Vec<String> {
    let mut names: Vec<_> = node.pairing().nearby.into_iter().map(|row| row.name).collect();
    names.sort();
    names
}

/// Waits until both nodes show a confirmation code, and returns the digits and words of each.
fn await_codes(joiner: &Node, host: &Node) -> [(String, Vec<String>); 2] {
    await_some("both show a code", || {
        let sent = joiner.pairing().own_request?;
        let received = host.pairing().requests.pop()?;
        let codes = [(sent.digits?, sent.words), (received.digits, received.words)];
        codes
            .iter()
            .all(|(digits, words)| digits.len() == 6 && words.len() == 4)
            .then_some(codes)
    })
}
