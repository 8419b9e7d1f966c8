//! Attacks by a non-member leave the members unaffected.

use std::{
    io::{Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    sync::atomic::{AtomicBool, AtomicU32, Ordering},
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{
    Cluster, Lan, Node, StopOnDrop, TIMEOUT,
    api::{Builtin, EventKind},
    builtin,
};

/// Maximum memory growth of a node under a flood. Non-members may hold 256 handshakes and 128
/// connections, each with a Noise buffer of 64 KiB, which makes 24 MiB. The observed growth is
/// below 1 MiB.
const MAX_GROWTH_KIB: u64 = 24 * 1024;
/// The host that is no member.
const STRANGER: u8 = 4;

#[test]
fn garbage_leaves_memory_bounded_and_members_unaffected() {
    check_under_attack(|lan, node| {
        lan.inside(STRANGER, || {
            for number in 0..1_000_u32 {
                send_raw(socket_address(node, either_port(number)), &junk(number));
            }
        });
    });
}

#[test]
fn oversized_frames_leave_memory_bounded_and_members_unaffected() {
    check_under_attack(|lan, node| {
        lan.inside(STRANGER, || {
            for number in 0..200_u32 {
                let port = either_port(number);
                // Sends a greeting, a length prefix of gigabytes, and as many bytes as the node
                // accepts.
                let mut bytes = b"\x13/multistream/1.0.0\n".to_vec();
                bytes.extend([0xff, 0xff, 0xff, 0xff, 0x0f]);
                bytes.resize(256 * 1024, 0xa5);
                send_raw(socket_address(node, port), &bytes);
            }
        });
    });
}

#[test]
fn half_open_connections_leave_memory_bounded_and_members_unaffected() {
    check_under_attack(|lan, node| {
        lan.inside(STRANGER, || {
            let connect = |number: u32| {
                let port = either_port(number);
                TcpStream::connect_timeout(&socket_address(node, port), TIMEOUT).unwrap()
            };
            // The connections stay open and silent until the node has closed each.
            let connections: Vec<_> = (0..1_000).map(connect).collect();
            connections.iter().for_each(await_close);
        });
    });
}

/// Runs `attack` against one of three members, while a second member calls an agent on the first
/// without a pause. Checks that memory stays bounded and that no member is suspected.
fn check_under_attack(attack: impl Fn(&Lan, &Node)) {
    let Some(cluster) = Cluster::new(3, 1) else { return };
    let [target, caller, _] = cluster.nodes.as_slice() else {
        panic!("three nodes")
    };
    let spec = builtin("echo", Builtin::Echo);
    target.start_agent(spec.on(target));
    // A node that does not know the agent yet reports it as unknown.
    for node in &cluster.nodes {
        node.await_answer("echo", "echo");
    }
    let kib_before = target.reset_peak();
    let should_stop = AtomicBool::new(false);
    let calls = AtomicU32::new(0);

    let slowest = thread::scope(|scope| {
        let caller_thread = scope.spawn(|| {
            let mut slowest = Duration::ZERO;
            while !should_stop.load(Ordering::Relaxed) {
                let start = Instant::now();
                caller.call("echo", "echo").unwrap();
                slowest = slowest.max(start.elapsed());
                calls.fetch_add(1, Ordering::Relaxed);
            }
            slowest
        });
        let stop_guard = StopOnDrop(&should_stop);
        attack(&cluster.lan, target);
        drop(stop_guard);
        caller_thread.join().unwrap()
    });

    let peak_kib = target.peak_memory_kib();
    let growth_kib = peak_kib.saturating_sub(kib_before);
    let calls = calls.into_inner();
    println!("grew by {growth_kib} KiB; {calls} calls, the slowest {} ms", slowest.as_millis());
    assert!(growth_kib < MAX_GROWTH_KIB, "grew from {kib_before} KiB to {peak_kib} KiB");
    assert!(calls > 0);
    for node in &cluster.nodes {
        assert_eq!(node.status().nodes_alive, 3, "{}", node.name());
        let suspicions = node.events(|event| matches!(event, EventKind::MemberSuspected { .. }));
        assert_eq!(suspicions, [], "{}", node.name());
    }
}

/// Alternates between the two ports.
fn either_port(number: u32) -> u16 {
    if number.is_multiple_of(2) {
        Node::LOBBY_PORT
    } else {
        Node::FABRIC_PORT
    }
}

fn socket_address(node: &Node, port: u16) -> SocketAddr {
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
        let mut response = [0; 64];
        // The node decides whether and how the connection ends.
        let _result = stream.read(&mut response);
    }
}

/// Reads until the other side ends the connection, in whatever way.
fn await_close(mut stream: &TcpStream) {
    let start = Instant::now();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    while stream.read(&mut [0; 64]).is_ok_and(|count| count > 0) {}
    assert!(start.elapsed() < TIMEOUT, "the silent connection stays open for {TIMEOUT:?}");
}

/// Returns up to 1,200 bytes of garbage. Some begin like the messages of a real peer.
fn junk(number: u32) -> Vec<u8> {
    // Knuth's multiplicative hash gives bytes that look random, but are the same in every run.
    let pseudo_random_byte =
        |index: u32| number.wrapping_add(index).wrapping_mul(2_654_435_761).to_be_bytes()[0];
    let prefix: &[u8] = match number % 3 {
        0 => b"\x13/multistream/1.0.0\n",
        1 => b"\x13/multistream/1.0.0\n\x07/noise\n\x00\x20",
        _ => b"",
    };
    prefix
        .iter()
        .copied()
        .chain((0..number % 1_150).map(pseudo_random_byte))
        .collect()
}
