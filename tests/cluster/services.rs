//! Programs with a port are reachable at the same address on every node, and not from other
//! machines.

use std::{
    io::{self, Read as _, Write as _},
    net::{Ipv4Addr, SocketAddr, TcpStream, UdpSocket},
    time::Duration,
};

use covey_cluster::{
    Address, Cluster, Lan, Node, TIMEOUT, TestAgent,
    api::{EventKind, LogLine, NodeId, Port},
    await_state, broadcast_to, eventually, field, lan_port, read_to_end, site, tcp_port,
};

/// Number of the TCP port of [`photos`].
pub(crate) const ECHO_PORT: u16 = 5_432;

#[test]
fn service_has_one_address_on_every_node() {
    let Some(mut cluster) = Cluster::new(3, 1) else { return };
    cluster.serve(photos().capabilities(&["pictures"]));

    for node in &cluster.nodes {
        assert_eq!(node.http_get("photos").unwrap(), (200, cluster.nodes[0].id().to_string()));
        assert_eq!(node.http_get("videos").unwrap().0, 404);
        let url: String = field(&node.cli_ok(&["url", "photos"]), "/url");
        assert!(url.starts_with("http://photos.localhost:"), "{url}");
    }
    cluster.nodes[1].await_log_line("photos", "listening on");

    let error = cluster.nodes[2].call("photos", "ask").unwrap_err();
    assert!(error.text.contains("accepts no messages"), "{error:?}");

    check_broadcast_skips_the_service(&cluster.nodes[2]);
    check_other_machines_reach_no_service(&cluster);
    check_uploads_and_upgrades(&cluster.nodes[1]);
    check_response_ends_when_client_disconnects(&cluster.nodes);
    check_only_safe_requests_are_retried(&cluster.nodes[1]);
    check_log_outlives_its_node(&mut cluster);
}

/// Returns the specification of a web service that also listens at the TCP port `ECHO_PORT`.
pub(crate) fn photos() -> TestAgent {
    site("photos").ports([tcp_port("echo", ECHO_PORT), Port::default()])
}

/// A capability does not make a web service the target of messages.
fn check_broadcast_skips_the_service(node: &Node) {
    assert_eq!(node.request(&broadcast_to("pictures", "ask")), []);
}

/// A machine on the same network that is no member finds the ports of panel and service closed.
fn check_other_machines_reach_no_service(cluster: &Cluster) {
    const STRANGER_HOST: u8 = 4;

    for node in &cluster.nodes {
        for port in [Address::of(node, "photos").port(), ECHO_PORT] {
            let address = SocketAddr::from((Lan::address(node.host()), port));
            let connection = cluster.lan.inside(STRANGER_HOST, || TcpStream::connect(address));
            let error_kind = connection.unwrap_err().kind();
            assert_eq!(error_kind, io::ErrorKind::ConnectionRefused, "{address}");
        }
    }
}

/// Bodies and upgraded connections pass through the gateway of another node.
fn check_uploads_and_upgrades(node: &Node) {
    const LENGTH: usize = 32 << 20;

    // The panel also serves `/metrics`, for other methods. Its `Allow` header must not appear in
    // the response of the agent.
    let line = "POST /metrics HTTP/1.1";
    let head = format!("{line}\r\nContent-Length: {LENGTH}\r\nConnection: close\r\n");
    let address = Address::of(node, "photos");
    let response = address.exchange(&head, |stream| {
        let part = vec![7; 1 << 16];
        (0..LENGTH / part.len()).try_for_each(|_| stream.write_all(&part))?;
        read_to_end(stream)
    });
    let response = response.unwrap();
    assert!(response.ends_with(&format!("\r\n\r\n{LENGTH}")), "{response}");
    assert!(!response.to_ascii_lowercase().contains("\nallow:"), "{response}");

    let head = "GET / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: echo\r\n";
    let response = address.exchange(head, |stream| {
        let mut text = Vec::new();
        while !text.ends_with(b"\r\n\r\n") {
            let mut byte = [0];
            stream.read_exact(&mut byte)?;
            text.extend(byte);
        }
        stream.write_all(b"ping")?;
        let mut echo = [0; 4];
        stream.read_exact(&mut echo)?;
        text.extend(echo);
        Ok(String::from_utf8_lossy(&text).into_owned())
    });
    let response = response.unwrap();
    assert!(response.starts_with("HTTP/1.1 101 ") && response.ends_with("ping"), "{response}");
}

/// The log of an agent that writes twenty lines a second continues after the loss of its node, and
/// has the lines of both nodes.
fn check_log_outlives_its_node(cluster: &mut Cluster) {
    /// Number of a line that must be readable after the loss.
    const SAFE_LINE: u64 = 20;
    /// Number of lines that may be lost, about three seconds' worth: the log is replicated once per
    /// second, and the machine may be busy.
    const MAX_LOST_LINES: u64 = 60;

    let script = "i=0; while sleep 0.05; do i=$((i + 1)); echo tick $i; done";
    let lost_id = cluster.nodes[0].id();
    cluster.start(TestAgent::program("clock", &["sh", "-c", script]).on(&cluster.nodes[0]));
    let last_tick = await_state(
        "the agent has logged enough lines",
        || ticks(&cluster.nodes[2], "tick").pop().map_or(0, |(_, tick)| tick),
        |tick| *tick >= SAFE_LINE + MAX_LOST_LINES,
    );

    cluster.nodes[0].kill();

    let reader = &cluster.nodes[2];
    let lines = await_state(
        "another node continues",
        || ticks(reader, "tick"),
        |lines| lines.last().is_some_and(|(node, _)| *node != lost_id),
    );
    let split_index = lines.iter().position(|(node, _)| *node != lost_id).unwrap();
    let (lines_before, lines_after) = lines.split_at(split_index);
    assert!(lines_after.iter().all(|(node, _)| *node != lost_id), "{lines:?}");
    assert!(
        lines_before.last().unwrap().1 + MAX_LOST_LINES >= last_tick,
        "{last_tick} was read, and {lines:?} is left"
    );
    let search_hits = ticks(reader, &format!("TICK {SAFE_LINE}"));
    assert!(search_hits.contains(&(lost_id, SAFE_LINE)), "{search_hits:?}");
}

/// Returns the `tick N` lines that `reader` finds for `search`, each as the id of the node that
/// wrote the line, and `N`.
fn ticks(reader: &Node, search: &str) -> Vec<(NodeId, u64)> {
    let tick = |line: &LogLine| Some((line.node?, line.text.strip_prefix("tick ")?.parse().ok()?));
    reader.agent_log("clock", search).iter().filter_map(tick).collect()
}

/// The agent notices that a client has disconnected, whether the client used the agent's node or
/// another one.
fn check_response_ends_when_client_disconnects(nodes: &[Node]) {
    for (disconnects, node) in (1..).zip(nodes) {
        let address = Address::of(node, "photos");
        let first_read = address.exchange("GET /endless HTTP/1.1\r\n", |stream| {
            stream.read_exact(&mut [0]).map(|()| String::new())
        });
        first_read.unwrap();
        eventually("the answer ends", TIMEOUT, || {
            let response =
                address.exchange("GET /left HTTP/1.1\r\nConnection: close\r\n", read_to_end);
            let response = response.map_err(|error| error.to_string())?;
            if response.ends_with(&format!("\r\n\r\n{disconnects}")) {
                Ok(())
            } else {
                Err(response)
            }
        });
    }
}

/// The agent reads each request, and closes the connection without a response. The gateway retries
/// only a GET request without a body.
fn check_only_safe_requests_are_retried(node: &Node) {
    let address = Address::of(node, "photos");
    let mut total = 0;
    for (method, body, arrivals) in
        [("POST", "pay", 1), ("POST", "", 1), ("GET", "query", 1), ("GET", "", 3)]
    {
        let length = body.len();
        let head =
            format!("{method} /drop HTTP/1.1\r\nContent-Length: {length}\r\nConnection: close\r\n");
        let response = address.exchange(&head, |stream| {
            stream.write_all(body.as_bytes())?;
            read_to_end(stream)
        });
        let drop_report =
            address.exchange("GET /dropped HTTP/1.1\r\nConnection: close\r\n", read_to_end);

        total += arrivals;
        let response = response.unwrap();
        let drop_report = drop_report.unwrap();
        assert!(response.starts_with("HTTP/1.1 502 "), "{method} {body}: {response}");
        assert!(response.contains("may speak HTTPS"), "{response}");
        assert!(
            drop_report.ends_with(&format!("\r\n\r\n{total}")),
            "{method} {body}: {drop_report}"
        );
    }
}

/// A phone opens the one agent that is open to the network, by name and by address, also after a
/// move.
#[test]
fn devices_on_the_network_open_a_shared_agent_and_nothing_else() {
    const PHONE_HOST: u8 = 3;

    let Some(cluster) = Cluster::new(2, 1) else { return };
    let [first, second] = &*cluster.nodes else {
        panic!("two nodes")
    };
    cluster.serve(site("photos").ports([lan_port()]));
    cluster.serve(site("films"));
    let send_get = |node: &Node, host: &str| {
        let address = SocketAddr::from((Lan::address(node.host()), 4_703));
        cluster.lan.inside(PHONE_HOST, || {
            let mut stream = TcpStream::connect(address)?;
            stream.set_read_timeout(Some(TIMEOUT))?;
            write!(stream, "GET / HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n")?;
            read_to_end(&mut stream)
        })
    };
    let assert_opens = |host_node: &Node, other_node: &Node| {
        eventually("the phone finds the agent", TIMEOUT, || {
            let dns_response = cluster.lan.inside(PHONE_HOST, || resolve("photos"));
            let dns_response = dns_response.map_err(|error| error.to_string())?;
            let address = Lan::address(host_node.host()).octets();
            let has_address = dns_response.windows(4).any(|part| part == address);
            if has_address {
                Ok(())
            } else {
                Err(format!("{dns_response:?}"))
            }
        });
        let host_address = Lan::address(host_node.host()).to_string();
        for host in ["photos.local:4703", &host_address] {
            let response = send_get(host_node, host).unwrap();
            assert!(response.ends_with(&host_node.id().to_string()), "{host}: {response}");
        }
        for host in ["films.local:4703", "films.localhost:4702", "localhost:4702", "example.org"] {
            let response = send_get(host_node, host).unwrap();
            assert!(response.starts_with("HTTP/1.1 404 "), "{host}: {response}");
        }
        eventually("the other computer serves the agent too", TIMEOUT, || {
            match send_get(other_node, "photos.local:4703") {
                Ok(response) if response.ends_with(&host_node.id().to_string()) => Ok(()),
                response => Err(format!("{response:?}")),
            }
        });
    };

    assert_opens(first, second);
    first.cli_ok(&["agent", "move", "photos", second.name()]);
    assert_opens(second, first);
}

/// Sends a multicast DNS query for the address of `NAME.local` (RFC 6762, section 5.1), and returns
/// the raw response.
pub(crate) fn resolve(name: &str) -> io::Result<Vec<u8>> {
    let mut query = vec![0, 7, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0];
    for label in [name, "local"] {
        query.push(u8::try_from(label.len()).map_err(io::Error::other)?);
        query.extend(label.as_bytes());
    }
    // Type A, class IN.
    query.extend([0, 0, 1, 0, 1]);
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    socket.set_read_timeout(Some(Duration::from_secs(1)))?;
    socket.send_to(&query, ("224.0.0.251", 5_353))?;
    let mut response = vec![0; 1_500];
    let length = socket.recv(&mut response)?;
    response.truncate(length);
    Ok(response)
}

/// Regression: more connections than the multiplexer's default limit closed the connection between
/// the two nodes.
#[test]
fn hundreds_of_open_connections_leave_the_nodes_connected() {
    /// Connections per service. A program may have 512 files open.
    const COUNT: usize = 300;

    let Some(cluster) = Cluster::new(2, 0) else { return };
    cluster.serve(site("photos"));
    cluster.serve(site("films"));
    let head = "GET / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: echo\r\n";
    let keep_open = |stream: &mut TcpStream| {
        let mut status = [0; 12];
        stream.read_exact(&mut status)?;
        assert_eq!(&status, b"HTTP/1.1 101");
        stream.try_clone()
    };
    let connections = ["photos", "films"].map(|agent| {
        let address = Address::of(&cluster.nodes[1], agent);
        (0..COUNT)
            .map_while(|_| address.exchange(head, keep_open).ok())
            .collect::<Vec<_>>()
    });

    assert_eq!(connections.each_ref().map(Vec::len), [COUNT; 2]);
    assert_eq!(cluster.nodes[1].http_get("photos").unwrap().0, 200);
    assert_eq!(cluster.nodes[1].events(|event| matches!(event, EventKind::MemberDown { .. })), []);
    drop(connections);
}
