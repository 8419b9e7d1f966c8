//! Packet capture on the interfaces of a host.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use rustix::{
    io::Errno,
    net::{
        AddressFamily, RecvFlags, SocketType, eth, recv, socket,
        sockopt::{Timeout, set_socket_recv_buffer_size, set_socket_timeout},
    },
};

use crate::Lan;

/// Interval at which a capture checks for its end.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// Receive buffer, in bytes, for frames that arrive while the capture thread is not scheduled.
const BUFFER: usize = 4 << 20;
/// Maximum frame size: loopback transmits 64 KiB in one frame.
const FRAME: usize = 128 << 10;

/// Captures every frame that a host sends and receives, loopback included.
#[derive(Debug)]
pub struct Tap {
    wanted: Arc<AtomicBool>,
    thread: JoinHandle<Vec<u8>>,
}

impl Tap {
    /// Starts the capture.
    ///
    /// # Panics
    ///
    /// If the host provides no packet socket.
    #[must_use]
    pub fn on(lan: &Lan, host: u8) -> Self {
        let socket = lan.inside(host, || {
            let socket = socket(AddressFamily::PACKET, SocketType::RAW, Some(eth::ALL))?;
            set_socket_recv_buffer_size(&socket, BUFFER)?;
            set_socket_timeout(&socket, Timeout::Recv, Some(CHECK_INTERVAL))?;
            Ok::<_, Errno>(socket)
        });
        let socket = socket.unwrap_or_else(|error| panic!("host {host} has no tap: {error}"));
        let wanted = Arc::new(AtomicBool::new(true));
        let goes_on = Arc::clone(&wanted);
        let thread = thread::spawn(move || {
            let mut captured = Vec::new();
            let mut frame = vec![0_u8; FRAME];
            loop {
                match recv(&socket, &mut frame[..], RecvFlags::empty()) {
                    Ok((length, _)) => captured.extend(frame.iter().take(length)),
                    Err(Errno::AGAIN | Errno::INTR) if goes_on.load(Ordering::Relaxed) => {}
                    Err(Errno::AGAIN | Errno::INTR) => return captured,
                    Err(error) => panic!("a tap is deaf: {error}"),
                }
            }
        });
        Self { wanted, thread }
    }

    /// Stops the capture and returns all frames, concatenated, including those still buffered.
    ///
    /// # Panics
    ///
    /// If the capture failed.
    #[must_use]
    pub fn captured(self) -> Vec<u8> {
        self.wanted.store(false, Ordering::Relaxed);
        self.thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }
}
