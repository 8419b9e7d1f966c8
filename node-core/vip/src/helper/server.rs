//! The helper's event loop: one thread, one client, and every request checked against the list.

use std::{
    fs::{self, Permissions},
    io::{self, Read as _},
    net::{Ipv4Addr, Shutdown, SocketAddrV4},
    os::{fd::AsFd as _, unix::fs::PermissionsExt as _},
    path::Path,
    thread,
};

use rustix::net::{RecvAncillaryBuffer, RecvFlags, ReturnFlags, recvmsg};
use socket2::{SockAddr, Socket};
use tokio::io::{Interest, unix::AsyncFd};

use super::{
    access::{AllowList, Peer},
    claim::Claim,
    files,
    kernel::{self, Kernel},
    leases::Leases,
};
use crate::{
    protocol::{AddressState, MAX_ADDRESSES, Reply, Request, SOCKET, Status},
    transport::{self, Admission, VERSION},
};

const WEB_PORTS: [u16; 2] = [80, 443];
/// Size limit of a request, in bytes: enough for a handover from seventy hardware addresses.
const MAX_REQUEST: usize = 2048;

/// Serves until the process is killed. Addresses then stay for their lifetime in the kernel, in
/// which the next helper can take them over.
pub(super) fn serve(config: &Path, folder: &Path) -> io::Result<()> {
    let path = folder.join(SOCKET);
    fs::create_dir_all(folder)?;
    files::check_parents(&path)?;
    files::open(folder)?;
    let list: AllowList = files::read(config)?;

    let lock = files::open_lock(&folder.join("lock"))?;
    if lock.try_lock().is_err() {
        return Err(io::Error::other(format!("a helper already serves {}", folder.display())));
    }

    files::remove(&path)?;
    let listener = transport::socket()?;
    listener.bind(&SockAddr::unix(&path)?)?;
    // Other users would be refused anyway, but could keep the helper busy.
    let mode = if list.uid.is_some() { 0o600 } else { 0o666 };
    fs::set_permissions(&path, Permissions::from_mode(mode))?;
    std::os::unix::fs::lchown(&path, list.uid, None)?;

    kernel::drop_privileges()?;
    listener.listen(nix::libc::SOMAXCONN)?;

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let (connection, netlink, _) = rtnetlink::new_connection()?;
        let leases = Leases::restore(Kernel::new(netlink), folder.join("leases.json"))?;
        let server = Server { config, list, leases, session: None };

        tokio::select! {
            outcome = connection => {
                outcome.map_err(io::Error::other)?;
                Err(io::Error::other("the netlink socket has closed"))
            }
            outcome = server.run(listener) => outcome,
        }
    })
}

struct Server<'a> {
    config: &'a Path,
    list: AllowList,
    leases: Leases,
    session: Option<Session>,
}

struct Session {
    socket: AsyncFd<Socket>,
    peer: Peer,
}

impl Server<'_> {
    async fn run(mut self, listener: Socket) -> io::Result<()> {
        let listener = transport::register(listener)?;
        // Learns the gateways before a client can choose a moment without them.
        self.leases.kernel.refresh().await?;

        loop {
            let newcomer = tokio::select! {
                accepted = listener.async_io(Interest::READABLE, Socket::accept) => accepted.ok(),
                () = kernel::readable(self.session.as_ref().map(|session| &session.socket)) => None,
                () = self.leases.due() => None,
            };

            self.reload_list();
            if self.serve_request().await.is_err() {
                self.end_session();
            }
            if let Some((socket, _)) = newcomer {
                let _peer_gone = self.greet(socket);
            }
            self.leases.step().await;
        }
    }

    /// Reads the list, and ends what it does not allow. An unreadable list allows nothing.
    fn reload_list(&mut self) {
        self.list = files::read(self.config).unwrap_or_else(|error| {
            if self.list.uid.is_some() {
                eprintln!("cannot read the allow list: {error}");
            }
            AllowList::default()
        });

        if self
            .session
            .as_ref()
            .is_some_and(|session| Some(session.peer.uid) != self.list.uid)
        {
            self.end_session();
        }
        for (ip, claim) in &mut self.leases.claims {
            if !self.list.allows(*ip) {
                claim.release();
            }
        }
    }

    fn greet(&mut self, socket: Socket) -> io::Result<()> {
        let peer = Peer::of(&socket);
        let current = self.session.as_ref().map(|session| session.peer);
        let admission = peer.map_or(Admission::NotAllowed, |peer| self.list.admit(peer, current));
        let greeting = transport::send(&socket, &(VERSION, admission), None);

        if let (Some(peer), Admission::Admitted, Ok(())) = (peer, admission, greeting) {
            socket.set_nonblocking(true)?;
            self.end_session();
            let socket = transport::register(socket)?;
            self.session = Some(Session { socket, peer });
        } else {
            close(socket);
        }
        Ok(())
    }

    fn end_session(&mut self) {
        if let Some(session) = self.session.take() {
            close(session.socket.into_inner());
            self.leases.claims.values_mut().for_each(Claim::on_disconnect);
        }
    }

    /// Answers a waiting request. Fails if the client has left, sends garbage or reads no replies.
    async fn serve_request(&mut self) -> io::Result<()> {
        let Some(session) = &self.session else {
            return Ok(());
        };
        let mut bytes = [0; MAX_REQUEST];
        let length = match read_request(session.socket.get_ref(), &mut bytes) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(()),
            outcome => outcome?,
        };
        let (id, request): (u64, _) =
            serde_json::from_slice(bytes.get(..length).unwrap_or_default())?;

        self.leases.kernel.refresh().await?;
        let (reply, listener) = self.answer(request).await;

        let session = self.session.as_ref().ok_or(io::ErrorKind::NotConnected)?;
        transport::send(
            session.socket.get_ref(),
            &(id, reply),
            listener.as_ref().map(Socket::as_fd),
        )
    }

    async fn answer(&mut self, request: Request) -> (Reply, Option<Socket>) {
        let ip = match request {
            Request::Status(wanted) => return (Reply::Status(self.status(wanted)), None),
            Request::Hold(ref hold) => hold.ip,
            Request::Probe(ip)
            | Request::ProbeState(ip)
            | Request::HoldState(ip)
            | Request::Release(ip)
            | Request::Listen(ip, _) => ip,
        };
        if !self.list.allows(ip) || !self.leases.make_room(ip) {
            return (Reply::State(AddressState::NotAllowed), None);
        }

        let is_about_probe = matches!(request, Request::Probe(_) | Request::ProbeState(_));
        match request {
            Request::Listen(_, port) => return self.listen(ip, port),
            Request::Probe(_) => self.leases.probe(ip),
            Request::Hold(hold) => self.leases.hold(hold),
            Request::Release(_) => {
                self.leases.claims.entry(ip).and_modify(Claim::release);
            }
            Request::Status(_) | Request::ProbeState(_) | Request::HoldState(_) => {}
        }
        self.leases.step().await;

        let state = if is_about_probe {
            self.leases.probe_states.get(&ip)
        } else {
            self.leases.claims.get(&ip).map(Claim::state)
        };
        (Reply::State(state.cloned().unwrap_or(AddressState::Free)), None)
    }

    fn status(&self, wanted: Vec<Ipv4Addr>) -> Status {
        let mut allowed = self.list.addresses.clone();
        let wanted = wanted.into_iter().filter(|ip| self.list.allows(*ip));
        allowed.extend(wanted.take(MAX_ADDRESSES.saturating_sub(allowed.len())));
        let allowed = Vec::from_iter(allowed);

        let leases = self
            .leases
            .claims
            .iter()
            .map(|(ip, claim)| (*ip, claim.state().clone()));
        let macs = self.leases.kernel.network.macs_for(&allowed);
        Status { allowed, leases: leases.collect(), macs }
    }

    fn listen(&self, ip: Ipv4Addr, port: u16) -> (Reply, Option<Socket>) {
        if !WEB_PORTS.contains(&port) {
            return (Reply::State(AddressState::NotAllowed), None);
        }
        if self.leases.kernel.network.is_reserved(ip, self.leases.raised_on(ip)) {
            return (Reply::State(AddressState::Reserved), None);
        }

        match kernel::listen(SocketAddrV4::new(ip, port)) {
            Ok(listener) => (Reply::Listening, Some(listener)),
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => (Reply::PortInUse, None),
            Err(error) => (Reply::State(AddressState::Failed(error.to_string())), None),
        }
    }
}

/// Reads a packet. One that carries descriptors is an error, and is left for [`close`].
fn read_request(mut socket: &Socket, bytes: &mut [u8]) -> io::Result<usize> {
    let next = recvmsg(socket, &mut [], &mut RecvAncillaryBuffer::default(), RecvFlags::PEEK)?;
    if next.flags.contains(ReturnFlags::CTRUNC) {
        return Err(io::ErrorKind::InvalidData.into());
    }
    socket.read(bytes)
}

/// Closes a connection on a thread of its own. That also closes the descriptors in its unread
/// packets, which blocks for as long as their sender likes (`SO_LINGER` in `socket(7)`).
fn close(socket: Socket) {
    let _peer_gone = socket.shutdown(Shutdown::Both);
    let _detached = thread::Builder::new()
        .stack_size(64 * 1024)
        .spawn(move || drop(socket));
}

#[cfg(test)]
mod tests {
    use socket2::{Domain, Type};

    use super::*;

    #[test]
    fn request_with_a_descriptor_is_refused_and_left_unread() {
        let (client, server) =
            Socket::pair(Domain::UNIX, Type::SEQPACKET.nonblocking(), None).unwrap();
        transport::send(&client, &1, None).unwrap();
        transport::send(&client, &2, Some(client.as_fd())).unwrap();

        assert_eq!(read_request(&server, &mut [0; 8]).unwrap(), 1);
        assert!(read_request(&server, &mut [0; 8]).is_err());
        assert!(transport::receive(&server).unwrap().1.is_some());
    }
}
