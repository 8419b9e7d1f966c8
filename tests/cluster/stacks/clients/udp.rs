//! A UDP client that keeps its source port and never pauses, as a SIP phone or a tunnel does.

use std::{
    net::{Ipv4Addr, UdpSocket},
    sync::Arc,
    thread,
    time::Duration,
};

use covey_cluster::{Household, Lan};

/// Query for the A record of `example` (RFC 1035, section 4.1).
const QUERY: &[u8] = b"\0\x07\x01\0\0\x01\0\0\0\0\0\0\x07example\0\0\x01\0\x01";
/// Time between two queries, far shorter than the start of a container.
const INTERVAL: Duration = Duration::from_millis(50);

/// Running client on the household's device; ends on drop.
pub(super) struct SteadyClient {
    pub(super) server: Ipv4Addr,
    socket: Arc<UdpSocket>,
}

impl SteadyClient {
    pub(super) fn start(lan: &Lan, server: Ipv4Addr) -> Self {
        let socket = lan.inside(Household::DEVICE, || UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)));
        let socket = Arc::new(socket.unwrap());
        socket.set_nonblocking(true).unwrap();

        let sender = Arc::downgrade(&socket);
        thread::spawn(move || {
            while let Some(socket) = sender.upgrade() {
                // The server may be off.
                drop(socket.send_to(QUERY, (server, 53)));
                thread::sleep(INTERVAL);
            }
        });
        Self { server, socket }
    }

    /// Returns `true` if one of the next queries is answered from the address that was asked.
    pub(super) fn is_answered(&self) -> bool {
        let mut answer = [0; 512];
        while self.socket.recv_from(&mut answer).is_ok() {}

        thread::sleep(10 * INTERVAL);
        self.socket
            .recv_from(&mut answer)
            .is_ok_and(|(_, source)| source.ip() == self.server)
    }
}
