//! Checks of the harness: injected network faults take effect, and old folders are removed.

use std::{
    fs::File,
    net::{Ipv4Addr, UdpSocket},
    time::{Duration, SystemTime},
};

use covey_cluster::{Lan, TIMEOUT, await_ok, eventually};

#[test]
fn hosts_reach_each_other_unless_a_cable_is_cut_or_the_network_is_split() {
    let Some(lan) = Lan::new(3) else { return };
    let [one, two, three] = [1, 2, 3].map(|number| host(&lan, number));

    await_reachable(&one, &two);
    await_reachable(&one, &three);

    lan.unplug(2);
    assert!(!receives(&one, &two, "unplugged"));
    await_reachable(&one, &three);
    lan.plug(2);
    await_reachable(&one, &two);

    lan.split(&[&[1], &[2, 3]]);
    await_reachable(&two, &three);
    assert!(!receives(&one, &two, "split"));
    assert!(!receives(&one, &three, "split"));
    lan.heal();
    await_reachable(&one, &two);

    lan.set_packet_loss(1, 100);
    assert!(!receives(&one, &two, "dropped"));
    lan.set_packet_loss(1, 0);
    await_reachable(&one, &two);
}

#[test]
fn multicast_reaches_every_other_host() {
    let Some(lan) = Lan::new(3) else { return };
    let group = Ipv4Addr::new(224, 0, 0, 251);
    let [one, two, three] = [1, 2, 3].map(|number| host(&lan, number));
    for host in [&two, &three] {
        host.socket
            .join_multicast_v4(&group, &Lan::address(host.number))
            .unwrap();
    }

    // A port of the switch starts forwarding a moment after its cable is plugged in.
    for host in [two, three] {
        eventually("multicast arrives", TIMEOUT, || {
            one.socket
                .send_to(b"who is there", (group, PORT))
                .map_err(|error| error.to_string())?;
            host.socket.recv(&mut [0; 16]).map_err(|error| error.to_string())
        });
    }
}

#[test]
fn folders_of_failed_tests_are_removed_after_a_day() {
    let folders = [25, 23].map(|hours| {
        let folder = tempfile::Builder::new().prefix("covey-node-").tempdir().unwrap();
        let modified = SystemTime::now() - Duration::from_hours(hours);
        File::open(&folder).unwrap().set_modified(modified).unwrap();
        folder
    });

    let Some(_lan) = Lan::new(1) else { return };

    assert_eq!(folders.map(|folder| folder.path().exists()), [false, true]);
}

const PORT: u16 = 5_000;

struct Host {
    number: u8,
    socket: UdpSocket,
}

fn host(lan: &Lan, number: u8) -> Host {
    let socket = lan.inside(number, || UdpSocket::bind((Ipv4Addr::UNSPECIFIED, PORT)).unwrap());
    socket.set_read_timeout(Some(Duration::from_millis(300))).unwrap();
    Host { number, socket }
}

/// Sends `text` in a datagram, and returns `true` if it arrives. Earlier datagrams, which may have
/// waited for an ARP reply, are skipped.
fn receives(sender: &Host, receiver: &Host, text: &str) -> bool {
    // A send that the system refuses counts as not received.
    let _result = sender
        .socket
        .send_to(text.as_bytes(), (Lan::address(receiver.number), PORT));

    let mut buffer = [0; 16];
    while let Ok(length) = receiver.socket.recv(&mut buffer) {
        if &buffer[..length] == text.as_bytes() {
            return true;
        }
    }
    false
}

/// Waits until a datagram arrives. A port of the switch drops packets for a moment after a change.
fn await_reachable(sender: &Host, receiver: &Host) {
    await_ok("a datagram arrives", || {
        receives(sender, receiver, "hello")
            .then_some(())
            .ok_or("nothing arrives")
    });
}
