//! Well-behaved non-members in the lobby.

use std::{
    net::TcpListener,
    path::{Path, PathBuf},
    time::{Duration, Instant, SystemTime},
};

use covey_node_logic::{
    Input,
    message::{DiscoveredNode, DiscoveryMethod, LobbyAnswer, LobbyFailure, LobbyRequest},
};
use covey_types::Ticket;

use super::support::{Peer, WAIT_TIMEOUT, config, hello};
use crate::{
    DialAddressError, NetConfig, NetError, NetEvent, SourceKind,
    peer_id::{keypair, node_of},
    start,
};

#[tokio::test]
async fn hello_makes_the_round_trip_to_a_static_address() {
    let mut b = Peer::start(config(2)).await;
    let address = format!("127.0.0.1:{}", b.lobby_port());
    let mut a = Peer::start(NetConfig { static_addresses: vec![address], ..config(1) }).await;
    let discovery = a.wait_for(discovered_node).await;
    assert_eq!(discovery, DiscoveredNode { node: b.node(), by: DiscoveryMethod::Address });

    a.net
        .lobby_request(Ticket(7), b.node(), LobbyRequest::Hello(hello("asker")))
        .await;

    assert_eq!(b.answer_hello().await, a.node());
    assert_eq!(
        a.wait_for(lobby_result).await,
        (Ticket(7), Ok(LobbyAnswer::Hello(hello("answerer"))))
    );
}

#[tokio::test]
async fn request_to_an_unknown_node_is_unreachable() {
    let mut a = Peer::start(config(1)).await;
    let b = Peer::start(config(2)).await;

    a.net.lobby_request(Ticket(1), b.node(), LobbyRequest::Wait).await;

    assert_eq!(a.wait_for(lobby_result).await, (Ticket(1), Err(LobbyFailure::Unreachable)));
}

#[tokio::test]
async fn unanswered_request_times_out() {
    let mut a = Peer::start(config(1)).await;
    let b = Peer::start(config(2)).await;
    a.net.lobby_dial(&b.lobby[0]).await.unwrap();

    a.net.lobby_request(Ticket(1), b.node(), LobbyRequest::Wait).await;

    assert_eq!(a.wait_for(lobby_result).await, (Ticket(1), Err(LobbyFailure::Timeout)));
}

#[tokio::test]
async fn typed_address_leads_to_the_node() {
    let mut a = Peer::start(config(1)).await;
    let mut b = Peer::start(config(2)).await;
    a.net.set_hello(hello("asker")).await;
    let address = format!("localhost:{}", b.lobby_port());

    let (node, asker) = tokio::join!(a.net.lobby_dial(&address), b.answer_hello());

    assert_eq!((node, asker), (Ok(b.node()), a.node()));
    assert_eq!(
        a.wait_for(discovered_node).await,
        DiscoveredNode { node: b.node(), by: DiscoveryMethod::Address }
    );
}

#[tokio::test]
async fn unreachable_typed_address_reports_the_reason() {
    let a = Peer::start(config(1)).await;
    a.net.set_hello(hello("asker")).await;
    let closed_address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let fabric_address = format!("127.0.0.1:{}", Peer::start(config(2)).await.fabric_port());
    let own_address = format!("127.0.0.1:{}", a.lobby_port());

    assert_eq!(a.net.lobby_dial(&closed_address.to_string()).await, Err(DialAddressError::Refused));
    assert_eq!(a.net.lobby_dial(&own_address).await, Err(DialAddressError::Itself));
    assert_eq!(
        a.net.lobby_dial("no address").await,
        Err(DialAddressError::BadAddress("no address".to_owned()))
    );
    assert!(a.net.lobby_dial(&fabric_address).await.is_err());
}

#[tokio::test]
async fn error_names_the_taken_port() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let a = Peer::start(config(1)).await;

    for taken_port in [port, a.lobby_port()] {
        let config = NetConfig { lobby_port: taken_port, ..config(2) };
        let error = start(config).unwrap_err();
        assert!(matches!(error, NetError::PortTaken { port, .. } if port == taken_port), "{error}");
    }
}

#[tokio::test]
async fn instances_on_one_machine_find_each_other() {
    let folder = std::env::temp_dir().join(format!("covey-net-{}", std::process::id()));
    let with_folder = |seed| NetConfig { same_machine: Some(folder.clone()), ..config(seed) };
    let stale_file = write_stale_file(&folder);
    let mut a = Peer::start(with_folder(1)).await;
    let mut b = Peer::start(with_folder(2)).await;

    let expected = |node| DiscoveredNode { node, by: DiscoveryMethod::SameMachine };
    assert_eq!(a.wait_for(discovered_node).await, expected(b.node()));
    assert_eq!(b.wait_for(discovered_node).await, expected(a.node()));

    let deadline = Instant::now() + WAIT_TIMEOUT;
    while stale_file.exists() {
        assert!(
            Instant::now() < deadline,
            "the discovery file of an instance that is gone is removed"
        );
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    assert!(folder.join(format!("{}.json", b.node())).exists());
    b.net.stop().await;
    assert!(!folder.join(format!("{}.json", b.node())).exists());
    a.net.stop().await;
    std::fs::remove_dir_all(folder).unwrap();
}

#[tokio::test]
async fn unusable_folder_is_reported_until_it_becomes_usable() {
    let folder = std::env::temp_dir().join(format!("covey-net-{}-file", std::process::id()));
    std::fs::write(&folder, "").unwrap();
    let a = Peer::start(NetConfig { same_machine: Some(folder.clone()), ..config(1) }).await;
    let wait_for_error = |expected_error: Option<&'static str>| {
        let a = &a;
        async move {
            let deadline = Instant::now() + WAIT_TIMEOUT;
            loop {
                let sources = a.net.evidence().await.sources;
                let report = sources.iter().find(|report| report.kind == SourceKind::SameMachine);
                let error = report.and_then(|report| report.error.as_deref());
                if error == expected_error {
                    return;
                }
                assert!(Instant::now() < deadline, "{sources:?}");
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        }
    };

    wait_for_error(Some("it is not a folder")).await;
    std::fs::remove_file(&folder).unwrap();
    wait_for_error(None).await;

    a.net.stop().await;
    std::fs::remove_dir_all(folder).unwrap();
}

#[tokio::test]
async fn present_node_is_reported_periodically() {
    let b = Peer::start(config(2)).await;
    let address = b.lobby[0].clone();
    let started_at = Instant::now();
    let mut a = Peer::start(NetConfig { static_addresses: vec![address], ..config(1) }).await;
    a.wait_for(discovered_node).await;
    let first_found_at = Instant::now();

    a.wait_for(discovered_node).await;

    let pause = first_found_at.elapsed();
    // The first report may have been read late, so the lower bound counts from the start.
    assert!(started_at.elapsed() > Duration::from_secs(9), "{pause:?}");
    assert!(pause < Duration::from_secs(15), "{pause:?}");
}

/// Writes the file of an instance that crashed a minute ago.
fn write_stale_file(folder: &Path) -> PathBuf {
    let dead_peer = keypair([9; 32]).unwrap().public().to_peer_id();
    let file = folder.join(format!("{}.json", node_of(&dead_peer).unwrap()));
    let closed_port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    let content = format!(r#"{{"pid":1,"lobby":["/ip4/127.0.0.1/tcp/{closed_port}"]}}"#);
    covey_os::folder::create_private(folder).unwrap();
    std::fs::write(&file, content).unwrap();
    let minute_ago = SystemTime::now() - Duration::from_secs(60);
    std::fs::File::options()
        .write(true)
        .open(&file)
        .unwrap()
        .set_modified(minute_ago)
        .unwrap();
    file
}

fn discovered_node(event: NetEvent) -> Option<DiscoveredNode> {
    match event {
        Ok(Input::Found(node)) => Some(node),
        _ => None,
    }
}

fn lobby_result(event: NetEvent) -> Option<(Ticket, Result<LobbyAnswer, LobbyFailure>)> {
    match event {
        Ok(Input::LobbyAnswered { ticket, result }) => Some((ticket, result)),
        _ => None,
    }
}
