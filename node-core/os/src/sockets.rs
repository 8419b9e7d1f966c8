//! Owners of the TCP sockets of this computer, from the tables of Linux (`proc_net(5)`).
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
    local: SocketAddr,
    remote: SocketAddr,
    /// Id of the user who owns the socket.
    pub user: u32,
    /// Number by which the descriptors of a process name the socket; 0 once all have closed it.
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
    let client = SocketAddr::new(client.ip().to_canonical(), client.port());
    let sockets: Vec<TcpSocketEntry> = read(IPV4_TABLE)?
        .chain(read(IPV6_TABLE).into_iter().flatten())
        .filter(|socket| socket.local == client && socket.remote.port() == port)
        .collect();
    Ok(!sockets.is_empty() && sockets.iter().all(TcpSocketEntry::is_of_this_user))
}

/// Returns the environment variable `name` of the process that has connected from the address
/// `client`; `None` if that process lacks the variable, or cannot be inspected.
///
/// # Errors
///
/// The tables cannot be read.
pub fn client_variable(client: SocketAddr, name: &str) -> io::Result<Option<String>> {
    let client = SocketAddr::new(client.ip().to_canonical(), client.port());
    let sockets = read(IPV4_TABLE)?.chain(read(IPV6_TABLE).into_iter().flatten());
    let inodes: Vec<u64> =
        sockets.filter(|socket| socket.local == client).map(|socket| socket.inode).collect();

    let value_in_client = |entry: fs::DirEntry| {
        let process = entry.file_name().to_str()?.parse().ok()?;
        let environment = fs::read(entry.path().join("environ")).ok()?;
        let environment = String::from_utf8_lossy(&environment);
        let mut variables = environment.split('\0');
        let value = variables.find_map(|it| it.strip_prefix(name)?.strip_prefix('='))?;
        let is_client = inodes_of(process).ok()?.iter().any(|inode| inodes.contains(inode));
        is_client.then(|| value.to_owned())
    };
    Ok(fs::read_dir("/proc")?.flatten().find_map(value_in_client))
}

/// Returns the sockets that may get the connections to `port` of 127.0.0.1, or else of `::1`.
///
/// # Errors
///
/// The tables cannot be read.
pub fn loopback_listeners(port: u16) -> io::Result<Vec<TcpSocketEntry>> {
    let is_reached = |socket: &TcpSocketEntry| {
        let ip = socket.local.ip();
        let is_localhost = ip == Ipv4Addr::LOCALHOST || ip.is_ipv6() && ip.is_loopback();
        socket.local.port() == port && (ip.is_unspecified() || is_localhost)
    };
    // A table begins with the listeners, which have no remote port.
    let is_listener = |socket: &TcpSocketEntry| socket.remote.port() == 0;
    let listeners: Vec<_> = read(IPV4_TABLE)?.take_while(is_listener).filter(is_reached).collect();
    if !listeners.is_empty() {
        return Ok(listeners);
    }
    Ok(read(IPV6_TABLE).into_iter().flatten().take_while(is_listener).filter(is_reached).collect())
}

/// Returns the inodes of the sockets that a process has open.
///
/// # Errors
///
/// `PermissionDenied` for a process of another user, and for one with further privileges.
pub fn inodes_of(process: i32) -> io::Result<Vec<u64>> {
    let mut inodes = Vec::new();
    for descriptor in fs::read_dir(format!("/proc/{process}/fd"))? {
        let target = match fs::read_link(descriptor?.path()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            target => target?,
        };
        let inode =
            target.to_str().and_then(|text| text.strip_prefix("socket:[")?.strip_suffix(']'));
        inodes.extend(inode.and_then(|inode| inode.parse::<u64>().ok()));
    }
    Ok(inodes)
}

fn read(table: &'static str) -> io::Result<impl Iterator<Item = TcpSocketEntry>> {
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
    let mut bytes = Vec::new();
    for start in (0..address.len()).step_by(8) {
        bytes.extend(u32::from_str_radix(address.get(start..start + 8)?, 16).ok()?.to_ne_bytes());
    }
    let ip = match <[u8; 4]>::try_from(bytes.as_slice()) {
        Ok(bytes) => IpAddr::from(bytes),
        Err(_) => IpAddr::from(<[u8; 16]>::try_from(bytes.as_slice()).ok()?),
    };
    Some(SocketAddr::new(ip.to_canonical(), u16::from_str_radix(port, 16).ok()?))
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

    #[cfg(target_endian = "little")]
    #[test]
    fn ipv4_address_in_an_ipv6_socket_is_read_as_ipv4() {
        let mapped = parse_address("0000000000000000FFFF00000100007F:125E");
        let loopback = parse_address("00000000000000000000000001000000:0050");

        assert_eq!(mapped, "127.0.0.1:4702".parse().ok());
        assert_eq!(loopback, "[::1]:80".parse().ok());
    }
}
