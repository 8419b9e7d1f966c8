//! Tests of the fabric: connections, messages and frames between members.

use std::time::{Duration, Instant};

use bytes::Bytes;
use covey_node_logic::{
    Input,
    message::{GossipDelta, Publication},
    outbox::DialFailure,
};
use covey_types::ContentId;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::support::{Peer, WAIT_TIMEOUT, config, connected_pair, heartbeat};
use crate::{
    MAX_FRAME, NetEvent, SendError,
    limits::{REDUNDANT_CONNECTION_GRACE, TICK_INTERVAL},
};

#[tokio::test]
async fn message_reaches_the_member() {
    let (a, mut b) = connected_pair().await;

    a.net.send(b.node(), &heartbeat(5));

    assert_eq!(b.heartbeat().await, 5);
}

#[tokio::test]
async fn publication_reaches_the_member() {
    let (a, mut b) = connected_pair().await;
    let sent_publication = Publication::Delta(GossipDelta::Shared(Vec::new()));
    let deadline = Instant::now() + WAIT_TIMEOUT;

    // Gossip is lost until the member's subscription is known, so the test repeats the publication.
    let delivery = loop {
        a.net.publish(sent_publication.clone());
        match tokio::time::timeout(Duration::from_millis(100), b.events.recv()).await {
            Ok(Some(Ok(Input::Published { from, publication }))) => break (from, publication),
            _ => assert!(Instant::now() < deadline),
        }
    };

    assert_eq!(delivery, (a.node(), sent_publication));
}

#[tokio::test]
async fn announced_content_is_found_at_the_member() {
    let (a, b) = connected_pair().await;
    let content = ContentId([7; 32]);
    let deadline = Instant::now() + WAIT_TIMEOUT;
    a.net.provide(content);

    // The routing tables know the member a moment after the connection.
    let provider = loop {
        match b.net.providers(content).await.recv().await {
            Some(node) => break node,
            None => assert!(Instant::now() < deadline),
        }
    };

    assert_eq!(provider, a.node());
}

#[tokio::test]
async fn frames_arrive_in_order() {
    const COUNT: u32 = 20_000;
    let (a, b) = connected_pair().await;

    send_numbers(&a, &b, 0..COUNT).await;

    assert_eq!(numbers(&b.frames.wait_for(20_000).await), (0..COUNT).collect::<Vec<_>>());
}

#[tokio::test]
async fn frame_of_maximum_length_arrives_and_a_longer_one_is_rejected() {
    let (a, b) = connected_pair().await;

    a.net.send_frame(b.node(), vec![7; MAX_FRAME].into()).unwrap();
    let result = a.net.send_frame(b.node(), vec![7; MAX_FRAME + 1].into());

    assert_eq!(result, Err(SendError::TooLong(MAX_FRAME + 1)));
    assert_eq!(b.frames.wait_for(1).await[0].len(), MAX_FRAME);
}

#[tokio::test]
async fn frame_to_a_non_member_fails_as_not_connected() {
    let a = Peer::start(config(1)).await;
    let b = Peer::start(config(2)).await;

    let result = a.net.send_frame(b.node(), Bytes::new());

    assert_eq!(result, Err(SendError::NotConnected));
}

#[tokio::test]
async fn stopped_member_disconnects_and_refuses_dials() {
    let (mut a, b) = connected_pair().await;
    let node = b.node();
    let addresses = b.fabric.clone();

    b.net.stop().await;

    assert_eq!(a.disconnected().await, node);
    a.net.dial(node, addresses).await;
    assert_eq!(a.wait_for(dial_failure).await, DialFailure::Refused);
}

#[tokio::test]
async fn silent_address_is_unreachable_and_not_refused() {
    let mut a = Peer::start(config(1)).await;
    let b = Peer::start(config(2)).await;
    let silent_listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("/ip4/127.0.0.1/tcp/{}", silent_listener.local_addr().unwrap().port());
    a.allow(&[b.node()]).await;

    a.net.dial(b.node(), vec![address]).await;

    assert_eq!(a.wait_for(dial_failure).await, DialFailure::Unreachable);
}

#[tokio::test]
async fn dial_to_a_node_that_does_not_allow_the_dialer_is_denied() {
    let mut a = Peer::start(config(1)).await;
    let b = Peer::start(config(2)).await;
    a.allow(&[b.node()]).await;

    a.net.dial(b.node(), b.fabric.clone()).await;

    let event = a.next().await;
    assert!(
        matches!(event, Ok(Input::DialFailed { failure: DialFailure::Denied, .. })),
        "{event:?}"
    );
}

#[tokio::test]
async fn other_node_at_the_address_is_denied() {
    let mut a = Peer::start(config(1)).await;
    let b = Peer::start(config(2)).await;
    let c = Peer::start(config(3)).await;
    a.allow(&[b.node()]).await;

    a.net.dial(b.node(), c.fabric.clone()).await;

    assert_eq!(a.wait_for(dial_failure).await, DialFailure::Denied);
}

#[tokio::test]
async fn member_is_reached_although_another_node_has_its_former_address() {
    let mut a = Peer::start(config(1)).await;
    let b = Peer::start(config(2)).await;
    let c = Peer::start(config(3)).await;
    a.allow(&[b.node()]).await;
    b.allow(&[a.node()]).await;

    a.net
        .dial(b.node(), [c.fabric.clone(), b.fabric.clone()].concat())
        .await;

    assert_eq!(a.connected().await, b.node());
}

#[tokio::test]
async fn revoked_member_is_disconnected_at_once() {
    let (mut a, mut b) = connected_pair().await;

    a.allow(&[]).await;

    assert_eq!(a.disconnected().await, b.node());
    assert_eq!(b.disconnected().await, a.node());
    b.net.dial(a.node(), a.fabric.clone()).await;
    assert_eq!(b.wait_for(dial_failure).await, DialFailure::Denied);
}

#[tokio::test]
async fn member_comes_back_after_a_disconnect() {
    let (mut a, mut b) = connected_pair().await;
    a.net.disconnect(b.node()).await;
    assert_eq!(a.disconnected().await, b.node());
    assert_eq!(b.disconnected().await, a.node());

    b.net.dial(a.node(), a.fabric.clone()).await;

    assert_eq!(b.connected().await, a.node());
    assert_eq!(a.connected().await, b.node());
    a.net.send(b.node(), &heartbeat(9));
    assert_eq!(b.heartbeat().await, 9);
}

#[tokio::test]
async fn second_connection_takes_over_without_message_loss() {
    const HALF: u32 = 5_000;
    let (a, b) = connected_pair().await;
    send_numbers(&a, &b, 0..HALF).await;

    a.net.dial(b.node(), b.fabric.clone()).await;
    let deadline = Instant::now() + Duration::from_secs(4);
    let mut sent_count = HALF;
    while Instant::now() < deadline {
        send_numbers(&a, &b, sent_count..sent_count + 100).await;
        b.net.send(a.node(), &heartbeat(1));
        sent_count += 100;
        tokio::time::sleep(Duration::from_millis(10)).await;
    }

    let count = usize::try_from(sent_count).unwrap();
    assert_eq!(numbers(&b.frames.wait_for(count).await), (0..sent_count).collect::<Vec<_>>());
}

/// Each side of crossing dials may take another connection for the newest.
#[tokio::test]
async fn crossing_dials_lose_no_message() {
    let (a, b) = connected_pair().await;
    a.net.dial(b.node(), b.fabric.clone()).await;
    b.net.dial(a.node(), a.fabric.clone()).await;

    let end = Instant::now() + 2 * REDUNDANT_CONNECTION_GRACE;
    let mut sent_count = 0;
    while Instant::now() < end {
        send_numbers(&a, &b, sent_count..sent_count + 1).await;
        send_numbers(&b, &a, sent_count..sent_count + 1).await;
        sent_count += 1;
        tokio::task::yield_now().await;
    }

    for peer in [&a, &b] {
        let mut received = numbers(&peer.frames.wait_for(sent_count.try_into().unwrap()).await);
        received.sort_unstable();
        assert!(received.into_iter().eq(0..sent_count));
    }
}

#[tokio::test]
async fn tunnel_of_either_side_outlives_a_second_connection() {
    let (a, b) = connected_pair().await;
    for (client, server) in [(&a, &b), (&b, &a)] {
        let mut tunnel = client.net.open_tunnel(server.node()).await.unwrap();

        a.net.dial(b.node(), b.fabric.clone()).await;
        let end = Instant::now() + 2 * REDUNDANT_CONNECTION_GRACE;
        while Instant::now() < end {
            a.net.send(b.node(), &heartbeat(1));
            b.net.send(a.node(), &heartbeat(1));
            tokio::time::sleep(TICK_INTERVAL).await;
        }

        tunnel.write_u8(7).await.unwrap();
        tunnel.flush().await.unwrap();
        assert_eq!(tunnel.read_u8().await.unwrap(), 7);
    }
}

#[tokio::test]
async fn member_without_known_address_is_looked_up() {
    let (mut a, mut b) = connected_pair().await;
    let mut c = Peer::start(config(3)).await;
    let members = [a.node(), b.node(), c.node()];
    for peer in [&a, &b, &c] {
        peer.allow(&members).await;
    }
    c.net.dial(b.node(), b.fabric.clone()).await;
    assert_eq!(c.connected().await, b.node());
    assert_eq!(b.connected().await, c.node());
    let deadline = Instant::now() + WAIT_TIMEOUT;

    // The routing tables fill after the identify exchange, a moment after the connection.
    loop {
        a.net.dial(c.node(), Vec::new()).await;
        match a.next().await {
            Ok(Input::Connected { peer }) => break assert_eq!(peer, c.node()),
            _ => assert!(Instant::now() < deadline),
        }
    }
}

#[tokio::test]
async fn reached_member_is_in_the_address_book() {
    let (a, b) = connected_pair().await;

    let book = a.net.address_book();

    assert_eq!(book.len(), 1);
    assert_eq!(book[0].node, b.node());
    assert!(b.fabric.contains(&book[0].fabric[0]), "{book:?}");
}

async fn send_numbers(from: &Peer, to: &Peer, range: std::ops::Range<u32>) {
    for n in range {
        while from
            .net
            .send_frame(to.node(), n.to_be_bytes().to_vec().into())
            .is_err()
        {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }
}

fn numbers(frames: &[Bytes]) -> Vec<u32> {
    frames
        .iter()
        .map(|frame| u32::from_be_bytes(frame[..].try_into().unwrap()))
        .collect()
}

/// Returns the failure of a failed dial, and panics if a dial succeeds.
fn dial_failure(event: NetEvent) -> Option<DialFailure> {
    match event {
        Ok(Input::DialFailed { failure, .. }) => Some(failure),
        Ok(Input::Connected { peer }) => panic!("{peer:?} accepted the connection"),
        _ => None,
    }
}
