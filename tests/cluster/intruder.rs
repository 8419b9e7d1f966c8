//! Attacks by a non-member leave the members unaffected.

use std::{
    io::{Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    sync::atomic::{AtomicBool, AtomicU32, Ordering},
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{Cluster, Lan, Node, builtin, eventually};
use serde_json::json;

/// Allowed growth of a node under a flood. Non-members may hold 256 handshakes and 128 connections,
/// each with a Noise buffer of 64 KiB, which makes 24 MiB. The observed growth is below 1 MiB.
const GROWTH_KIB: u64 = 24 * 1024;
/// The host that is no member.
const STRANGER: u8 = 4;
/// Maximum latency of a call between two members while both are flooded.
const CALL_BOUND: Duration = Duration::from_secs(5);
/// Timeout of steps without a specific bound.
const PATIENCE: Duration = Duration::from_secs(30);

#[test]
fn garbage_leaves_memory_bounded_and_members_unaffected() {
    under_attack(|lan, node| {
        lan.inside(STRANGER, || {
            for number in 0..1_000_u32 {
                send_raw(at(node, either_port(number)), &junk(number));
            }
        });
    });
}

#[test]
fn oversized_frames_leave_memory_bounded_and_members_unaffected() {
    under_attack(|lan, node| {
        lan.inside(STRANGER, || {
            for number in 0..200_u32 {
                let port = either_port(number);
                // Sends a greeting, a length prefix of gigabytes, and as many bytes as the node
                // accepts.
                let mut bytes = b"\x13/multistream/1.0.0\n".to_vec();
                bytes.extend([0xff, 0xff, 0xff, 0xff, 0x0f]);
                bytes.resize(256 * 1024, 0xa5);
                send_raw(at(node, port), &bytes);
            }
        });
    });
}

#[test]
fn half_open_connections_leave_memory_bounded_and_members_unaffected() {
    under_attack(|lan, node| {
        lan.inside(STRANGER, || {
            let connect = |number: u32| {
                let port = either_port(number);
                TcpStream::connect_timeout(&at(node, port), PATIENCE).unwrap()
            };
            // The connections stay open and silent until the node has closed each.
            let held: Vec<_> = (0..1_000).map(connect).collect();
            held.iter().for_each(await_end);
        });
    });
}

/// Three members whose agents call each other without a pause while a stranger on the same network
/// does `attack` to one of them.
fn under_attack(attack: impl Fn(&Lan, &Node)) {
    let Some(cluster) = Cluster::new(3, 1) else { return };
    let [target, caller, _] = cluster.nodes.as_slice() else { panic!("three nodes") };
    let spec = builtin("echo", "echo");
    drop(target.get("agent.start", &json!({ "spec": spec, "pin": target.id() })));
    // A node that does not know the agent yet reports it as unknown.
    for node in &cluster.nodes {
        eventually(&format!("it answers {}", node.name()), PATIENCE, || {
            node.call("echo", "echo", CALL_BOUND).map_err(|error| error.text)
        });
    }
    let before = target.reset_peak();
    let over = AtomicBool::new(false);
    let calls = AtomicU32::new(0);

    let slowest = thread::scope(|scope| {
        let calling = scope.spawn(|| {
            let mut slowest = Duration::ZERO;
            while !over.load(Ordering::Relaxed) {
                let start = Instant::now();
                caller.call("echo", "echo", CALL_BOUND).unwrap();
                slowest = slowest.max(start.elapsed());
                calls.fetch_add(1, Ordering::Relaxed);
            }
            slowest
        });
        attack(&cluster.lan, target);
        over.store(true, Ordering::Relaxed);
        calling.join().unwrap()
    });

    let highest = target.peak_memory_kib();
    let grown = highest.saturating_sub(before);
    let calls = calls.into_inner();
    println!("grew by {grown} KiB; {calls} calls, the slowest {} ms", slowest.as_millis());
    assert!(grown < GROWTH_KIB, "grew from {before} KiB to {highest} KiB");
    assert!(calls > 0);
    for node in &cluster.nodes {
        let status = node.get("status.get", &json!({}));
        assert_eq!(status["nodes_alive"], 3, "{}: {status}", node.name());
        let events = node.get("event.query", &json!({ "kinds": ["member_suspected"] }));
        assert_eq!(events["events"], json!([]), "{}", node.name());
    }
}

/// Alternates between the two ports.
fn either_port(number: u32) -> u16 {
    if number.is_multiple_of(2) { Node::LOBBY_PORT } else { Node::FABRIC_PORT }
}

fn at(node: &Node, port: u16) -> SocketAddr {
    SocketAddr::from((Lan::address(node.host()), port))
}

/// Connects, writes as many bytes as the node accepts, and waits briefly for the close.
fn send_raw(address: SocketAddr, bytes: &[u8]) {
    let Ok(mut stream) = TcpStream::connect_timeout(&address, Duration::from_secs(2)) else {
        return;
    };
    stream.set_write_timeout(Some(Duration::from_millis(50))).unwrap();
    stream.set_read_timeout(Some(Duration::from_millis(5))).unwrap();
    if stream.write_all(bytes).is_ok() {
        let mut answer = [0; 64];
        // The node decides whether and how the connection ends.
        let _ended = stream.read(&mut answer);
    }
}

/// Reads until the other side ends the connection, in whatever way.
fn await_end(mut stream: &TcpStream) {
    let start = Instant::now();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    while stream.read(&mut [0; 64]).is_ok_and(|taken| taken > 0) {}
    assert!(start.elapsed() < PATIENCE, "it is held without a word for {PATIENCE:?}");
}

/// Returns up to 1,200 bytes of garbage. Some begin like the messages of a real peer.
fn junk(number: u32) -> Vec<u8> {
    // Knuth's multiplicative hash spreads the numbers; the same junk each time.
    let spread = |at: u32| number.wrapping_add(at).wrapping_mul(2_654_435_761).to_be_bytes()[0];
    let start: &[u8] = match number % 3 {
        0 => b"\x13/multistream/1.0.0\n",
        1 => b"\x13/multistream/1.0.0\n\x07/noise\n\x00\x20",
        _ => b"",
    };
    start.iter().copied().chain((0..number % 1_150).map(spread)).collect()
}
