//! Owners of the TCP sockets of this computer, from the tables of Linux (`proc_net(5)`).
//!
//! Any user of a computer can connect to a loopback port, or listen on one. The tables let a node
//! find out which user or process is at the other end before it trusts a connection.
//!
//! All functions block the thread, and fail with `NotFound` on systems without these tables.

use std::{
    fs::{self, File},
    io::{self, BufRead as _, BufReader},
    net::{IpAddr, Ipv4Addr, SocketAddr},
};

/// Table of the IPv4 sockets.
const IPV4_TABLE: &str = "/proc/net/tcp";
/// Table of the IPv6 sockets, which is missing on a computer without IPv6.
const IPV6_TABLE: &str = "/proc/net/tcp6";

/// TCP socket of any process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TcpSocketEntry {
    pub local: SocketAddr,
    remote: SocketAddr,
    /// Id of the user who owns the socket.
    pub user: u32,
    /// Identifies the socket in `/proc/PID/fd`; 0 once no process has the socket open.
    pub inode: u64,
}

impl TcpSocketEntry {
    /// Returns `true` if the socket is open, and belongs to the user of this process.
    #[must_use]
    pub fn is_of_this_user(&self) -> bool {
        // The table attributes closed sockets to `root`.
        #[cfg(unix)]
        let is_own = self.inode != 0 && self.user == rustix::process::geteuid().as_raw();
        #[cfg(not(unix))]
        let is_own = false;
        is_own
    }

    /// Returns `true` if the socket waits for connections, and so has no remote port.
    fn is_listener(&self) -> bool {
        self.remote.port() == 0
    }

    /// Returns `true` if the socket is bound to `port` of `localhost`, or of all addresses.
    fn is_bound_to_localhost(&self, port: u16) -> bool {
        let ip = self.local.ip();
        let is_localhost = ip == Ipv4Addr::LOCALHOST || (ip.is_ipv6() && ip.is_loopback());
        self.local.port() == port && (ip.is_unspecified() || is_localhost)
    }

    /// Parses a line of a table; `None` for the heading.
    fn parse(line: &str) -> Option<Self> {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let [_, local, remote, _, _, _, _, user, _, inode, ..] = fields.as_slice() else {
            return None;
        };

        Some(Self {
            local: parse_address(local)?,
            remote: parse_address(remote)?,
            user: user.parse().ok()?,
            inode: inode.parse().ok()?,
        })
    }
}

/// Returns `true` if the user of this process has connected from the address `client` to `port`.
///
/// # Errors
///
/// The tables cannot be read.
pub fn is_own_client(client: SocketAddr, port: u16) -> io::Result<bool> {
    let mut sockets = sockets_at(client)?;
    sockets.retain(|socket| socket.remote.port() == port);

    Ok(!sockets.is_empty() && sockets.iter().all(TcpSocketEntry::is_of_this_user))
}

/// Returns the environment variable `name` of the process that has connected from the address
/// `client`; `None` if that process lacks the variable, or cannot be inspected.
///
/// # Errors
///
/// The tables cannot be read.
pub fn client_variable(client: SocketAddr, name: &str) -> io::Result<Option<String>> {
    let client_inodes: Vec<u64> = sockets_at(client)?.iter().map(|socket| socket.inode).collect();

    // The tables do not name the process of a socket, so all processes are searched for it.
    for entry in fs::read_dir("/proc")?.flatten() {
        let Ok(process) = entry.file_name().to_string_lossy().parse::<i32>() else {
            continue;
        };
        let Some(value) = process_variable(process, name) else {
            continue;
        };
        let Ok(open_inodes) = inodes_of(process) else { continue };

        if open_inodes.iter().any(|inode| client_inodes.contains(inode)) {
            return Ok(Some(value));
        }
    }

    Ok(None)
}

/// Returns the environment variable `name` of a process; `None` if it is unset or unreadable.
fn process_variable(process: i32, name: &str) -> Option<String> {
    let bytes = fs::read(format!("/proc/{process}/environ")).ok()?;
    let environment = String::from_utf8_lossy(&bytes);

    let prefix = format!("{name}=");
    let value = environment
        .split('\0')
        .find_map(|variable| variable.strip_prefix(&prefix))?;
    Some(value.to_owned())
}

/// Returns the sockets of both tables whose local end is `address`.
fn sockets_at(address: SocketAddr) -> io::Result<Vec<TcpSocketEntry>> {
    let local = SocketAddr::new(address.ip().to_canonical(), address.port());

    let mut sockets: Vec<_> = read(IPV4_TABLE)?.filter(|socket| socket.local == local).collect();
    if let Ok(ipv6_sockets) = read(IPV6_TABLE) {
        sockets.extend(ipv6_sockets.filter(|socket| socket.local == local));
    }
    Ok(sockets)
}

/// Returns the sockets that listen for connections to `127.0.0.1:port`. If there are none in the
/// IPv4 table, returns those for `[::1]:port`.
///
/// # Errors
///
/// The tables cannot be read.
pub fn loopback_listeners(port: u16) -> io::Result<Vec<TcpSocketEntry>> {
    let listeners = localhost_listeners_in(IPV4_TABLE, port)?;
    if !listeners.is_empty() {
        return Ok(listeners);
    }

    Ok(localhost_listeners_in(IPV6_TABLE, port).unwrap_or_default())
}

fn localhost_listeners_in(table: &'static str, port: u16) -> io::Result<Vec<TcpSocketEntry>> {
    // A table begins with the listeners, so the rest of it need not be read.
    let listeners = read(table)?.take_while(TcpSocketEntry::is_listener);
    Ok(listeners
        .filter(|socket| socket.is_bound_to_localhost(port))
        .collect())
}

/// Transport protocol of a socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SocketProtocol {
    /// Transmission Control Protocol.
    Tcp,
    /// User Datagram Protocol, whose tables have the same columns.
    Udp,
}

/// Returns an address that `is_wanted`, and at which a program other than Covey listens. Returns
/// `None` also on systems without the tables.
pub fn foreign_listener(
    protocol: SocketProtocol,
    is_wanted: impl Fn(SocketAddr) -> bool,
) -> Option<SocketAddr> {
    let tables = match protocol {
        SocketProtocol::Tcp => [IPV4_TABLE, IPV6_TABLE],
        SocketProtocol::Udp => ["/proc/net/udp", "/proc/net/udp6"],
    };
    let listeners = || {
        let sockets = tables.into_iter().filter_map(|table| read(table).ok()).flatten();
        sockets.filter(|socket| socket.is_listener() && is_wanted(socket.local))
    };

    let mut suspects: Vec<_> = listeners().collect();
    if suspects.is_empty() {
        return None;
    }

    // Several nodes may share a computer, so all processes with the name of this one count.
    let own_name = fs::read("/proc/self/comm").ok()?;
    for entry in fs::read_dir("/proc").ok()?.flatten() {
        if let Ok(process) = entry.file_name().to_string_lossy().parse::<i32>()
            && fs::read(entry.path().join("comm")).is_ok_and(|name| name == own_name)
            && let Ok(inodes) = inodes_of(process)
        {
            suspects.retain(|socket| !inodes.contains(&socket.inode));
        }
    }

    // A listener that Covey has closed during the search would look like that of another program.
    listeners()
        .find(|socket| suspects.contains(socket))
        .map(|socket| socket.local)
}

/// Returns all listening sockets in the network namespace of a process.
///
/// # Errors
///
/// The tables cannot be read.
pub fn listeners_seen_by(process: u64) -> io::Result<Vec<TcpSocketEntry>> {
    let ipv4_sockets = read(&format!("/proc/{process}/net/tcp"))?;
    let mut listeners: Vec<_> = ipv4_sockets.take_while(TcpSocketEntry::is_listener).collect();
    if let Ok(ipv6_sockets) = read(&format!("/proc/{process}/net/tcp6")) {
        listeners.extend(ipv6_sockets.take_while(TcpSocketEntry::is_listener));
    }
    Ok(listeners)
}

/// Returns the inodes of the sockets that a process has open.
///
/// # Errors
///
/// `PermissionDenied` if the process belongs to another user, or has more privileges than this one.
pub fn inodes_of(process: i32) -> io::Result<Vec<u64>> {
    let mut inodes = Vec::new();
    for descriptor in fs::read_dir(format!("/proc/{process}/fd"))? {
        let target = match fs::read_link(descriptor?.path()) {
            // The process has closed the descriptor since it was listed.
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            target => target?,
        };

        if let Some(inode) = target.to_str().and_then(parse_socket_inode) {
            inodes.push(inode);
        }
    }

    Ok(inodes)
}

/// Parses `socket:[INODE]`, the link target of a descriptor that refers to a socket.
fn parse_socket_inode(target: &str) -> Option<u64> {
    target.strip_circumfix("socket:[", ']')?.parse().ok()
}

/// Opens a table, and reads its sockets as the iterator advances.
fn read(table: &str) -> io::Result<impl Iterator<Item = TcpSocketEntry> + use<>> {
    // On Windows, any user could create a file at this path.
    if cfg!(windows) {
        return Err(io::ErrorKind::NotFound.into());
    }

    let lines = BufReader::new(File::open(table)?).lines().map_while(Result::ok);
    Ok(lines.filter_map(|line| TcpSocketEntry::parse(&line)))
}

/// Parses `ADDRESS:PORT` in hexadecimal. The address consists of 32-bit words in the byte order of
/// this computer.
fn parse_address(text: &str) -> Option<SocketAddr> {
    let (address, port) = text.split_once(':')?;
    let port = u16::from_str_radix(port, 16).ok()?;

    let mut bytes = Vec::new();
    for start in (0..address.len()).step_by(8) {
        let digits = address.get(start..start + 8)?;
        let word = u32::from_str_radix(digits, 16).ok()?;
        bytes.extend(word.to_ne_bytes());
    }

    let ip = match <[u8; 4]>::try_from(bytes.as_slice()) {
        Ok(octets) => IpAddr::from(octets),
        Err(_) => IpAddr::from(<[u8; 16]>::try_from(bytes.as_slice()).ok()?),
    };
    Some(SocketAddr::new(ip.to_canonical(), port))
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn client_is_own_only_while_its_socket_is_open() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = listener.local_addr().unwrap();
        let client = TcpStream::connect(server).unwrap();
        let address = client.local_addr().unwrap();
        assert!(is_own_client(address, server.port()).unwrap());

        drop(client);

        assert!(!is_own_client(address, server.port()).unwrap());
    }

    #[test]
    fn listener_is_foreign_only_in_another_program() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let find = || foreign_listener(SocketProtocol::Tcp, |local| local == address);
        assert_eq!(find(), None);

        let socket = std::os::fd::OwnedFd::from(listener);
        let mut other = std::process::Command::new("sleep")
            .arg("600")
            .stdin(socket)
            .spawn()
            .unwrap();
        // A child has the name of its parent for a moment.
        let found = (0..1_000).find_map(|_| find());
        other.kill().unwrap();
        other.wait().unwrap();

        assert_eq!(found, Some(address));
    }

    #[cfg(target_endian = "little")]
    #[test]
    fn ipv4_address_in_an_ipv6_socket_is_read_as_ipv4() {
        let mapped = parse_address("0000000000000000FFFF00000100007F:125E");
        let loopback = parse_address("00000000000000000000000001000000:0050");

        assert_eq!(mapped, "127.0.0.1:4702".parse().ok());
        assert_eq!(loopback, "[::1]:80".parse().ok());
    }
}
