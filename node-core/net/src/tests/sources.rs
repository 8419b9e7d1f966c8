//! Discovery sources with their attempts, results and failures, and diagnostic requests between
//! non-members.

use std::{
    net::{Ipv4Addr, SocketAddr},
    time::{Duration, Instant},
};

use covey_node_logic::{
    Input,
    message::{DiscoveredNode, DiscoveryMethod},
};
use hickory_resolver::proto::{
    op::{Message, MessageType, OpCode, ResponseCode},
    rr::{
        RData, Record, RecordType,
        rdata::{A, SRV},
    },
};
use tokio::net::UdpSocket;

use super::support::{Peer, WAIT_TIMEOUT, config, hello};
use crate::{Evidence, NetConfig, NetEvent, ProbeResult, SourceKind, SourceReport, SourceState};

/// The SRV record gives a host and a port, and the address of that host is then looked up.
#[tokio::test]
async fn node_is_found_by_the_srv_record_of_a_dns_name() {
    let b = Peer::start(config(2)).await;
    let server = dns_server(b.lobby_port()).await;

    let mut a = Peer::start(dns_config(server, &["nodes.test"])).await;

    let discovery = a.wait_for(discovered_node).await;
    assert_eq!(discovery, DiscoveredNode { node: b.node(), by: DiscoveryMethod::Dns });
    let report = wait_for_report(&a, SourceKind::Dns).await;
    assert_eq!((report.target.as_str(), report.state), ("nodes.test", SourceState::Found));
    assert_eq!((report.found, report.error), (1, None));
}

/// A name with a port resolves to its own addresses, without an SRV record.
#[tokio::test]
async fn node_is_found_by_the_address_and_port_of_a_dns_name() {
    let b = Peer::start(config(2)).await;
    let server = dns_server(1).await;
    let name = format!("plain.test:{}", b.lobby_port());

    let mut a = Peer::start(dns_config(server, &[&name])).await;

    assert_eq!(
        a.wait_for(discovered_node).await,
        DiscoveredNode { node: b.node(), by: DiscoveryMethod::Dns }
    );
}

/// Unresolvable seeds and invalid settings are reported, and the node keeps running.
#[tokio::test]
async fn unreachable_seeds_are_reported_and_block_nothing() {
    let server = dns_server(1).await;
    let seeds = NetConfig {
        static_addresses: vec!["no address".to_owned(), "127.0.0.1:1".to_owned()],
        ..dns_config(server, &["missing.test", "10.0.0.1"])
    };

    let a = Peer::start(seeds).await;

    let expected = [
        ("no address", "is no address"),
        ("127.0.0.1:1", "nothing listens at that port"),
        ("missing.test", "is not known to DNS"),
        ("10.0.0.1", "is no DNS name"),
    ];
    for (target, expected_error) in expected {
        let report = wait_for_evidence(&a, |evidence| {
            let report = evidence.sources.iter().find(|source| source.target == target)?;
            (report.state == SourceState::Failing).then(|| report.clone())
        })
        .await;
        assert!(report.error.unwrap().contains(expected_error), "{target}");
    }
}

/// A peer list that is the same on every machine also contains this machine.
#[tokio::test]
async fn own_address_is_not_reported_as_a_failure() {
    let port = std::net::TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap()
        .port();
    let address = format!("127.0.0.1:{port}");
    let own_config = NetConfig { lobby_port: port, static_addresses: vec![address], ..config(1) };

    let a = Peer::start(own_config).await;

    let report = wait_for_report(&a, SourceKind::Address).await;
    assert_eq!((report.state, report.error), (SourceState::OnlySelf, None));
}

/// A node that two sources find is checked only once.
#[tokio::test]
async fn node_found_twice_is_reported_once() {
    let b = Peer::start(config(2)).await;
    let address = format!("127.0.0.1:{}", b.lobby_port());
    let server = dns_server(b.lobby_port()).await;
    let two_sources =
        NetConfig { static_addresses: vec![address], ..dns_config(server, &["nodes.test"]) };
    let a = Peer::start(two_sources).await;

    wait_for_report(&a, SourceKind::Address).await;
    wait_for_report(&a, SourceKind::Dns).await;

    let evidence = a.net.evidence().await;
    let nodes: Vec<_> = evidence.peers.iter().map(|peer| peer.node).collect();
    assert_eq!(nodes, [b.node()]);
}

#[tokio::test]
async fn peer_reports_our_port_reachability_and_its_time() {
    let b = Peer::start(config(2)).await;
    let address = format!("127.0.0.1:{}", b.lobby_port());
    let a = Peer::start(NetConfig { static_addresses: vec![address], ..config(1) }).await;
    wait_for_report(&a, SourceKind::Address).await;

    // The ports of one address are probed at most every half second.
    let answer = wait_for_evidence(&a, |evidence| {
        let answer = evidence.peers.first()?.result.clone().ok()?;
        answer.reached.is_some().then_some(answer)
    })
    .await;

    assert_eq!(answer.reached, Some((ProbeResult::Open, ProbeResult::Open)));
    assert_eq!(answer.version, env!("CARGO_PKG_VERSION"));
    assert!(answer.clock_ms.unsigned_abs() < 5_000, "{answer:?}");
}

/// Two nodes with one key detect each other, and exactly one of them yields.
#[tokio::test]
async fn second_node_with_the_same_key_yields() {
    let mut first = Peer::start(config(1)).await;
    tokio::time::sleep(Duration::from_millis(10)).await;
    let first_address = format!("127.0.0.1:{}", first.lobby_port());
    // Both nodes share loopback. A separate address makes them look like two machines.
    let second_config = NetConfig {
        listen: vec![Ipv4Addr::new(127, 0, 0, 2).into()],
        static_addresses: vec![first_address.clone()],
        ..config(1)
    };
    let mut second = Peer::start(second_config).await;

    second.net.on_duplicate_identity(first_address.parse().unwrap()).await;
    first
        .net
        .on_duplicate_identity(SocketAddr::from(([127, 0, 0, 2], second.lobby_port())))
        .await;

    let (first_report, second_report) =
        tokio::join!(first.wait_for(Result::err), second.wait_for(Result::err));
    assert_ne!(first_report.later, second_report.later, "{first_report:?} {second_report:?}");
    assert_eq!(second_report.address, first_address);
    assert_eq!(first.net.evidence().await.duplicate, Some(first_report));
}

#[tokio::test]
async fn node_that_finds_itself_reports_no_duplicate() {
    let a = Peer::start(config(1)).await;
    a.net.set_hello(hello("a")).await;

    a.net
        .on_duplicate_identity(SocketAddr::from(([127, 0, 0, 1], a.lobby_port())))
        .await;

    // The query takes milliseconds, so a false duplicate would be reported by the end of this
    // pause.
    tokio::time::sleep(Duration::from_millis(300)).await;
    assert_eq!(a.net.evidence().await.duplicate, None);
}

fn dns_config(server: SocketAddr, names: &[&str]) -> NetConfig {
    NetConfig {
        dns_names: names.iter().map(|name| (*name).to_owned()).collect(),
        dns_servers: vec![server],
        ..config(1)
    }
}

/// Waits until a source has a result, and returns its report.
async fn wait_for_report(peer: &Peer, kind: SourceKind) -> SourceReport {
    wait_for_evidence(peer, |evidence| {
        let report = evidence.sources.iter().find(|source| source.kind == kind)?;
        (report.state != SourceState::Searching).then(|| report.clone())
    })
    .await
}

/// Collects evidence until `extract` returns a value.
async fn wait_for_evidence<T>(peer: &Peer, extract: impl Fn(&Evidence) -> Option<T>) -> T {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    loop {
        let evidence = peer.net.evidence().await;
        if let Some(value) = extract(&evidence) {
            return value;
        }
        assert!(Instant::now() < deadline, "{evidence:#?}");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// Starts a DNS server that has an SRV record with `port` for `nodes.test`, and resolves
/// `plain.test` and `host.test` to loopback.
async fn dns_server(port: u16) -> SocketAddr {
    let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let address = socket.local_addr().unwrap();
    tokio::spawn(async move {
        let mut buffer = [0; 512];
        while let Ok((length, from)) = socket.recv_from(&mut buffer).await {
            let Ok(question) = Message::from_vec(&buffer[..length]) else {
                continue;
            };
            let answer = dns_response(&question, port).to_vec().unwrap();
            socket.send_to(&answer, from).await.unwrap();
        }
    });
    address
}

fn dns_response(question: &Message, port: u16) -> Message {
    let query = question.queries.first().unwrap().clone();
    let name = query.name.clone();
    let kind = query.query_type;
    let text = name.to_utf8().to_lowercase();
    let data = match (text.as_str(), kind) {
        ("_covey._tcp.nodes.test.", RecordType::SRV) => {
            Some(RData::SRV(SRV::new(1, 1, port, "host.test.".parse().unwrap())))
        }
        ("host.test." | "plain.test.", RecordType::A) => Some(RData::A(A(Ipv4Addr::LOCALHOST))),
        _ => None,
    };
    let is_known_name = ["nodes.test.", "host.test.", "plain.test."].contains(&text.as_str());
    let mut answer = Message::new(question.metadata.id, MessageType::Response, OpCode::Query);
    answer.metadata.response_code = match data.is_some() || is_known_name {
        true => ResponseCode::NoError,
        false => ResponseCode::NXDomain,
    };
    answer.add_query(query);
    answer.add_answers(data.map(|data| Record::from_rdata(name, 1, data)));
    answer
}

fn discovered_node(event: NetEvent) -> Option<DiscoveredNode> {
    match event {
        Ok(Input::Found(node)) => Some(node),
        _ => None,
    }
}
