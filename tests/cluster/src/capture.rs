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

/// Interval at which the capture thread checks whether it should stop.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// Receive buffer, in bytes, for frames that arrive while the capture thread is not scheduled.
const RECEIVE_BUFFER_BYTES: usize = 4 << 20;
/// Maximum frame size: loopback transmits 64 KiB in one frame.
const MAX_FRAME_BYTES: usize = 128 << 10;

/// Captures every frame that a host sends and receives, loopback included.
#[derive(Debug)]
pub struct Tap {
    is_active: Arc<AtomicBool>,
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
            set_socket_recv_buffer_size(&socket, RECEIVE_BUFFER_BYTES)?;
            set_socket_timeout(&socket, Timeout::Recv, Some(CHECK_INTERVAL))?;
            Ok::<_, Errno>(socket)
        });
        let socket =
            socket.unwrap_or_else(|error| panic!("cannot capture packets on host {host}: {error}"));
        let is_active = Arc::new(AtomicBool::new(true));
        let thread_is_active = Arc::clone(&is_active);
        let thread = thread::spawn(move || {
            let mut captured = Vec::new();
            let mut frame = vec![0_u8; MAX_FRAME_BYTES];
            loop {
                match recv(&socket, &mut frame[..], RecvFlags::empty()) {
                    Ok((length, _)) => captured.extend(frame.iter().take(length)),
                    Err(Errno::AGAIN | Errno::INTR) if thread_is_active.load(Ordering::Relaxed) => {
                    }
                    Err(Errno::AGAIN | Errno::INTR) => return captured,
                    Err(error) => panic!("the packet capture failed: {error}"),
                }
            }
        });
        Self { is_active, thread }
    }

    /// Stops the capture and returns all frames, concatenated, including those still buffered.
    ///
    /// # Panics
    ///
    /// If the capture failed.
    #[must_use]
    pub fn finish(self) -> Vec<u8> {
        self.is_active.store(false, Ordering::Relaxed);
        self.thread
            .join()
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }
}
