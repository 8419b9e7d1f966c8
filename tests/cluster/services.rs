//! Programs with a port: one address on every node, and none elsewhere.

use std::{
    io::{self, Read as _, Write as _},
    net::{Ipv4Addr, SocketAddr, TcpStream, UdpSocket},
    sync::Arc,
    time::Duration,
};

use covey_cluster::{Cluster, Lan, Node, eventually, site};
use serde_json::{Value, json};

/// Longer than a request waits for its agent.
pub(crate) const PATIENCE: Duration = Duration::from_secs(35);
/// Number of the TCP port of [`photos`].
pub(crate) const ECHO: u16 = 5_432;

#[test]
fn service_has_one_address_on_every_node() {
    let Some(mut cluster) = Cluster::new(3, 1) else { return };
    start(&cluster, &photos());

    for node in &cluster.nodes {
        assert_eq!(get(node, "photos").unwrap(), (200, cluster.nodes[0].id().to_owned()));
        assert_eq!(get(node, "videos").unwrap().0, 404);
        let url = node.does(&["url", "photos"]);
        assert!(url["url"].as_str().unwrap().starts_with("http://photos.localhost:"), "{url}");
    }
    let logs = cluster.nodes[1].get("agent.logs", &json!({ "name": "photos" }));
    assert!(logs.to_string().contains("listening on"), "{logs}");

    let refused = cluster.nodes[2].call("photos", "ask", PATIENCE).unwrap_err();
    assert!(refused.text.contains("accepts no messages"), "{refused:?}");

    other_machines_reach_no_service(&cluster);
    uploads_and_upgrades(&cluster.nodes[1]);
    answer_ends_when_its_client_leaves(&cluster.nodes);
    only_requests_without_an_effect_are_sent_again(&cluster.nodes[1]);
    log_outlives_its_node(&mut cluster);
}

/// A web service that also answers at a TCP port.
pub(crate) fn photos() -> Value {
    let mut service = site("photos");
    service["ports"] = json!([{ "name": "echo", "speaks": "tcp", "number": ECHO }, {}]);
    service
}

/// A machine on the same network that is no member finds the ports of panel and service closed.
fn other_machines_reach_no_service(cluster: &Cluster) {
    const STRANGER: u8 = 4;

    for node in &cluster.nodes {
        for port in [Address::of(node, "photos").port(), ECHO] {
            let address = SocketAddr::from((Lan::address(node.host()), port));
            let reached = cluster.lan.inside(STRANGER, || TcpStream::connect(address));
            let refusal = reached.unwrap_err().kind();
            assert_eq!(refusal, io::ErrorKind::ConnectionRefused, "{address}");
        }
    }
}

/// Starts a service on the first node.
pub(crate) fn start(cluster: &Cluster, spec: &Value) {
    let first = &cluster.nodes[0];
    let name = spec["name"].as_str().unwrap();
    first.get("agent.start", &json!({ "spec": spec, "pin": first.id() }));
    for node in &cluster.nodes {
        eventually("it answers", PATIENCE, || match get(node, name) {
            Ok((200, _)) => Ok(()),
            answer => Err(format!("{answer:?}")),
        });
    }
}

/// Bodies and upgraded connections pass through the gateway of another node.
fn uploads_and_upgrades(node: &Node) {
    const LENGTH: usize = 32 << 20;

    // The panel has the same path for other methods, which its answers list.
    let line = "POST /metrics HTTP/1.1";
    let head = format!("{line}\r\nContent-Length: {LENGTH}\r\nConnection: close\r\n");
    let address = Address::of(node, "photos");
    let answer = address.exchange(&head, |stream| {
        let part = vec![7; 1 << 16];
        (0..LENGTH / part.len()).try_for_each(|_| stream.write_all(&part))?;
        rest(stream)
    });
    let answer = answer.unwrap();
    assert!(answer.ends_with(&format!("\r\n\r\n{LENGTH}")), "{answer}");
    assert!(!answer.to_ascii_lowercase().contains("\nallow:"), "{answer}");

    let head = "GET / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: echo\r\n";
    let answer = address.exchange(head, |stream| {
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
    let answer = answer.unwrap();
    assert!(answer.starts_with("HTTP/1.1 101 ") && answer.ends_with("ping"), "{answer}");
}

/// The log of an agent that writes twenty lines a second continues after the loss of its node, and
/// has the lines of both nodes.
fn log_outlives_its_node(cluster: &mut Cluster) {
    /// Line that must be readable after the loss. The lines of the next three seconds may be lost,
    /// because the log is replicated once per second and the machine may be busy.
    const SAFE: u64 = 20;
    const LOST: u64 = 60;

    let script = "i=0; while sleep 0.05; do i=$((i + 1)); echo tick $i; done";
    let runtime = json!({ "kind": "program", "command": ["sh", "-c", script] });
    let home = cluster.nodes[0].id().to_owned();
    let spec = json!({ "name": "clock", "runtime": runtime });
    cluster.nodes[0].get("agent.start", &json!({ "spec": spec, "pin": home }));
    let (last, _) = eventually("it wrote enough", PATIENCE, || {
        let (_, last) = ticks(&cluster.nodes[2], "tick").pop().unwrap_or_default();
        if last >= SAFE + LOST { Ok(last) } else { Err(last.to_string()) }
    });

    cluster.nodes[0].kill();

    let reader = &cluster.nodes[2];
    let (lines, _) = eventually("another node continues", PATIENCE, || {
        let lines = ticks(reader, "tick");
        if lines.last().is_some_and(|(node, _)| *node != home) {
            Ok(lines)
        } else {
            Err(String::new())
        }
    });
    let first = lines.iter().position(|(node, _)| *node != home).unwrap();
    let (lost, next) = lines.split_at(first);
    assert!(next.iter().all(|(node, _)| *node != home), "{lines:?}");
    assert!(lost.last().unwrap().1 + LOST >= last, "{last} was read, and {lines:?} is left");
    let found = ticks(reader, &format!("TICK {SAFE}"));
    assert!(found.contains(&(home, SAFE)), "{found:?}");
}

/// Lines `tick …` with a text, as a node reads them: where they were written, and their numbers.
fn ticks(reader: &Node, search: &str) -> Vec<(String, u64)> {
    let request = json!({ "name": "clock", "search": search, "lines": 1_000 });
    // A node may not know the agent yet.
    let page = reader.ask("agent.logs", &request).unwrap_or_default();
    let tick = |line: &Value| {
        let number = line["text"].as_str()?.strip_prefix("tick ")?.parse().ok()?;
        Some((line["node"].as_str()?.to_owned(), number))
    };
    page["lines"].as_array().into_iter().flatten().filter_map(tick).collect()
}

/// The agent notices that a client left, on its own node and on others.
fn answer_ends_when_its_client_leaves(nodes: &[Node]) {
    for (left, node) in (1..).zip(nodes) {
        let address = Address::of(node, "photos");
        let begun = address.exchange("GET /endless HTTP/1.1\r\n", |stream| {
            stream.read_exact(&mut [0]).map(|()| String::new())
        });
        begun.unwrap();
        eventually("the answer ends", PATIENCE, || {
            let answer = address.exchange("GET /left HTTP/1.1\r\nConnection: close\r\n", rest);
            let answer = answer.map_err(|error| error.to_string())?;
            if answer.ends_with(&format!("\r\n\r\n{left}")) { Ok(()) } else { Err(answer) }
        });
    }
}

/// The agent reads each request, and closes the connection without an answer.
fn only_requests_without_an_effect_are_sent_again(node: &Node) {
    let address = Address::of(node, "photos");
    let mut total = 0;
    for (method, body, arrivals) in
        [("POST", "pay", 1), ("POST", "", 1), ("GET", "query", 1), ("GET", "", 3)]
    {
        let length = body.len();
        let head =
            format!("{method} /drop HTTP/1.1\r\nContent-Length: {length}\r\nConnection: close\r\n");
        let answer = address.exchange(&head, |stream| {
            stream.write_all(body.as_bytes())?;
            rest(stream)
        });
        let dropped = address.exchange("GET /dropped HTTP/1.1\r\nConnection: close\r\n", rest);

        total += arrivals;
        let answer = answer.unwrap();
        let dropped = dropped.unwrap();
        assert!(answer.starts_with("HTTP/1.1 502 "), "{method} {body}: {answer}");
        assert!(dropped.ends_with(&format!("\r\n\r\n{total}")), "{method} {body}: {dropped}");
    }
}

/// A phone opens the one agent that is open to the network, by name and by address, also after a
/// move.
#[test]
fn devices_on_the_network_open_a_shared_agent_and_nothing_else() {
    const PHONE: u8 = 3;

    let Some(cluster) = Cluster::new(2, 1) else { return };
    let [first, second] = &*cluster.nodes else { panic!("two nodes") };
    let mut shared = site("photos");
    shared["ports"] = json!([{ "reach": "lan" }]);
    start(&cluster, &shared);
    start(&cluster, &site("films"));
    let ask = |node: &Node, host: &str| {
        let address = SocketAddr::from((Lan::address(node.host()), 4_703));
        cluster.lan.inside(PHONE, || {
            let mut stream = TcpStream::connect(address)?;
            stream.set_read_timeout(Some(PATIENCE))?;
            write!(stream, "GET / HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n")?;
            rest(&mut stream)
        })
    };
    let opens = |home: &Node, other: &Node| {
        eventually("the phone finds the agent", PATIENCE, || {
            let found = cluster.lan.inside(PHONE, || resolve("photos"));
            let found = found.map_err(|error| error.to_string())?;
            let address = Lan::address(home.host()).octets();
            let is_there = found.windows(4).any(|part| part == address);
            if is_there { Ok(()) } else { Err(format!("{found:?}")) }
        });
        let own = Lan::address(home.host()).to_string();
        for host in ["photos.local:4703", &own] {
            let answer = ask(home, host).unwrap();
            assert!(answer.ends_with(home.id()), "{host}: {answer}");
        }
        for host in ["films.local:4703", "films.localhost:4702", "localhost:4702", "example.org"] {
            let answer = ask(home, host).unwrap();
            assert!(answer.starts_with("HTTP/1.1 404 "), "{host}: {answer}");
        }
        let refusal = ask(other, "photos.local:4703").unwrap_err().kind();
        assert_eq!(refusal, io::ErrorKind::ConnectionRefused);
    };

    opens(first, second);
    first.does(&["agent", "move", "photos", second.name()]);
    opens(second, first);
}

/// Asks the network for the address of `NAME.local` (RFC 6762, section 5.1), and returns the
/// answer.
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
    let mut answer = vec![0; 1_500];
    let length = socket.recv(&mut answer)?;
    answer.truncate(length);
    Ok(answer)
}

/// Regression: more connections than the multiplexer's default limit closed the connection between
/// the two nodes.
#[test]
fn hundreds_of_open_connections_leave_the_nodes_connected() {
    /// Connections per service. A program may have 512 files open.
    const COUNT: usize = 300;

    let Some(cluster) = Cluster::new(2, 0) else { return };
    start(&cluster, &site("photos"));
    start(&cluster, &site("films"));
    let open = |address: &Address| {
        let mut stream = TcpStream::connect(address.gateway)?;
        stream.set_read_timeout(Some(PATIENCE))?;
        let head = "GET / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: echo\r\n";
        write!(stream, "{head}Host: {}.localhost\r\n\r\n", address.agent)?;
        let mut status = [0; 12];
        stream.read_exact(&mut status)?;
        assert_eq!(&status, b"HTTP/1.1 101");
        io::Result::Ok(stream)
    };
    let held = ["photos", "films"].map(|agent| {
        let address = Address::of(&cluster.nodes[1], agent);
        let open_all = || (0..COUNT).map_while(|_| open(&address).ok()).collect::<Vec<_>>();
        address.lan.inside(address.host, open_all)
    });

    assert_eq!(held.each_ref().map(Vec::len), [COUNT; 2]);
    assert_eq!(get(&cluster.nodes[1], "photos").unwrap().0, 200);
    let events = cluster.nodes[1].does(&["event", "query", "--kind", "member_down"]);
    assert_eq!(events["events"], json!([]));
    drop(held);
}

pub(crate) fn get(node: &Node, agent: &str) -> io::Result<(u16, String)> {
    Address::of(node, agent).get()
}

/// Address of an agent, on the host of one node.
pub(crate) struct Address {
    lan: Arc<Lan>,
    host: u8,
    gateway: SocketAddr,
    agent: String,
}

impl Address {
    pub(crate) fn of(node: &Node, agent: &str) -> Self {
        let panel = node.panel();
        let authority = panel.trim_start_matches("http://").split('/').next().unwrap();
        let gateway = authority.parse().unwrap();
        Self { lan: Arc::clone(node.lan()), host: node.host(), gateway, agent: agent.to_owned() }
    }

    /// Returns the port of the panel, at which agents are opened.
    pub(crate) fn port(&self) -> u16 {
        self.gateway.port()
    }

    /// Returns status and body of the answer to a GET request.
    pub(crate) fn get(&self) -> io::Result<(u16, String)> {
        let answer = self.exchange("GET / HTTP/1.1\r\nConnection: close\r\n", rest)?;
        let status = answer.split(' ').nth(1).and_then(|status| status.parse().ok());
        let body = answer.split_once("\r\n\r\n").map(|(_, body)| body.to_owned());
        status.zip(body).ok_or_else(|| io::Error::other(format!("no answer: {answer:?}")))
    }

    /// Sends the beginning of a request, and leaves the rest of the exchange to `work`.
    pub(crate) fn exchange(
        &self,
        head: &str,
        work: impl FnOnce(&mut TcpStream) -> io::Result<String> + Send,
    ) -> io::Result<String> {
        self.lan.inside(self.host, || {
            let mut stream = TcpStream::connect(self.gateway)?;
            stream.set_read_timeout(Some(PATIENCE))?;
            write!(stream, "{head}Host: {}.localhost\r\n\r\n", self.agent)?;
            work(&mut stream)
        })
    }
}

/// Reads to the end of the connection.
pub(crate) fn rest(stream: &mut TcpStream) -> io::Result<String> {
    let mut text = String::new();
    stream.read_to_string(&mut text).map(|_| text)
}
