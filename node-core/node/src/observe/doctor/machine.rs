//! Collects evidence about this machine for `covey doctor`: its firewall, its routes, and the
//! programs that hold the ports of Covey.
//!
//! Nothing here needs privileges. Most of it reads `/proc` and therefore works only on Linux; any
//! evidence that cannot be read is left out.

use std::{
    collections::BTreeMap,
    fs,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket},
    path::{Path, PathBuf},
};

use covey_net::PortReport;

/// Supported host firewall.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Firewall {
    /// Uncomplicated Firewall.
    Ufw,
    /// `firewalld`.
    Firewalld,
    /// Windows Firewall, which is on unless a person has turned it off.
    Windows,
}

/// Evidence from the machine.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct MachineEvidence {
    /// Firewall that appears to be enabled, if detected.
    pub(crate) firewall: Option<Firewall>,
    /// Our configured ports that another program occupies, each with a description of that program.
    /// Programs that we cannot identify are left out.
    pub(crate) owners: Vec<(u16, String)>,
    /// Program that holds the multicast port exclusively, if visible.
    pub(crate) multicast_owner: Option<String>,
    /// Maps each peer's address to the local address from which this machine sends packets to it.
    pub(crate) sources: BTreeMap<IpAddr, IpAddr>,
}

/// Collects the evidence. Reads files, so it must not run on a runtime thread.
///
/// `is_multicast_port_taken` is `true` if another program holds the multicast port.
pub(crate) fn collect_evidence(
    ports: &[PortReport],
    peers: &[IpAddr],
    is_multicast_port_taken: bool,
) -> MachineEvidence {
    let mut owners = Vec::new();
    for report in ports {
        // Port 0 asks for any free port, so it cannot be taken.
        let port = report.configured_port;
        let is_taken = port != 0 && report.bound_port != Some(port);
        if is_taken && let Some(program) = find_port_owner(TCP, port) {
            owners.push((port, program));
        }
    }

    let multicast_owner = if is_multicast_port_taken {
        find_port_owner(UDP, MULTICAST_PORT)
    } else {
        None
    };

    let mut sources = BTreeMap::new();
    for &peer in peers {
        if let Some(address) = source_address(peer) {
            sources.insert(peer, address);
        }
    }

    MachineEvidence { firewall: detect_firewall(), owners, multicast_owner, sources }
}

/// Returns the local address from which packets to `peer` are sent. Connecting a UDP socket makes
/// the kernel choose that address without sending anything.
fn source_address(peer: IpAddr) -> Option<IpAddr> {
    /// Any port: the route does not depend on it.
    const PORT: u16 = 9;

    let unspecified: IpAddr = match peer {
        IpAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
        IpAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };

    let socket = UdpSocket::bind((unspecified, 0)).ok()?;
    socket.connect((peer, PORT)).ok()?;
    Some(socket.local_addr().ok()?.ip())
}

/// Port of multicast DNS.
const MULTICAST_PORT: u16 = 5353;

/// Tables of `/proc/net` with the listening sockets of one protocol (`proc(5)`).
#[derive(Clone, Copy, Debug)]
struct PortTables {
    tables: [&'static str; 2],
    /// Value of the state column for a listening socket: `0A` is `TCP_LISTEN`, and `07` marks an
    /// unconnected UDP socket.
    state: &'static str,
}

const TCP: PortTables = PortTables { tables: ["/proc/net/tcp", "/proc/net/tcp6"], state: "0A" };
const UDP: PortTables = PortTables { tables: ["/proc/net/udp", "/proc/net/udp6"], state: "07" };

/// Maps each of `ports` on which something listens to the inode of the listening socket.
///
/// Returns `None` on systems other than Linux, where only a connection attempt could reveal a
/// listener.
pub fn tcp_listeners(ports: &[u16]) -> Option<BTreeMap<u16, u64>> {
    let tables: Vec<String> = TCP
        .tables
        .into_iter()
        .filter_map(|path| fs::read_to_string(path).ok())
        .collect();
    if tables.is_empty() {
        return None;
    }

    let mut inodes = BTreeMap::new();
    for &port in ports {
        if let Some(inode) = tables.iter().find_map(|table| listener_inode(table, port, TCP.state))
        {
            inodes.insert(port, inode);
        }
    }
    Some(inodes)
}

/// Detects the firewall by its configuration or runtime files; the rules are readable only by root.
pub(crate) fn detect_firewall() -> Option<Firewall> {
    if cfg!(windows) {
        return Some(Firewall::Windows);
    }

    let ufw = fs::read_to_string("/etc/ufw/ufw.conf").unwrap_or_default();
    if ufw
        .lines()
        .any(|line| line.trim().eq_ignore_ascii_case("enabled=yes"))
    {
        return Some(Firewall::Ufw);
    }

    if Path::new("/run/firewalld").exists() {
        return Some(Firewall::Firewalld);
    }

    None
}

/// Returns the program that holds a port, as `name (process 12)`. Works only on Linux; programs of
/// other users are visible only to root.
fn find_port_owner(PortTables { tables, state }: PortTables, port: u16) -> Option<String> {
    let inode = tables.into_iter().find_map(|path| {
        let table = fs::read_to_string(path).ok()?;
        listener_inode(&table, port, state)
    })?;

    // The tables do not name the process, so search the open files of all processes for the socket.
    let socket = PathBuf::from(format!("socket:[{inode}]"));
    for process in fs::read_dir("/proc").ok()?.flatten() {
        let name = process.file_name();
        let Some(pid) = name.to_str() else { continue };

        let is_process = pid.bytes().all(|byte| byte.is_ascii_digit());
        if is_process && has_open_file(&process.path(), &socket) {
            let comm = fs::read_to_string(process.path().join("comm")).ok()?;
            return Some(format!("{} (process {pid})", comm.trim()));
        }
    }

    None
}

/// Returns `true` if the process with this folder in `/proc` has a descriptor for `target`.
fn has_open_file(process: &Path, target: &Path) -> bool {
    let Ok(descriptors) = fs::read_dir(process.join("fd")) else {
        return false;
    };

    descriptors
        .flatten()
        .any(|entry| fs::read_link(entry.path()).is_ok_and(|link| link == target))
}

/// Searches the text of a `/proc/net` table for a socket with this port and state, and returns its
/// inode.
fn listener_inode(table: &str, port: u16, listen_state: &str) -> Option<u64> {
    const INODE_COLUMN: usize = 9;

    let port_suffix = format!(":{port:04X}");
    for line in table.lines() {
        // A line begins with the slot, the local address, the remote address and the state. Each
        // `nth(1)` skips a column, so the first yields the local address and the second the state.
        let mut columns = line.split_whitespace();
        let has_port = columns.nth(1).is_some_and(|address| address.ends_with(&port_suffix));

        if has_port && columns.nth(1) == Some(listen_state) {
            return line.split_whitespace().nth(INODE_COLUMN)?.parse().ok();
        }
    }

    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listener_is_found_by_its_port_and_state() {
        let table = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n   \
            0: 0100007F:125C 0100007F:9999 01 00000000:00000000 00:00000000 00000000     0        0 11 1 0\n   \
            1: 00000000:125C 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 22 1 0\n";

        assert_eq!(listener_inode(table, 4_700, TCP.state), Some(22));
        assert_eq!(listener_inode(table, 4_701, TCP.state), None);
    }

    #[test]
    fn packets_to_this_machine_come_from_its_own_address() {
        let loopback = IpAddr::from(Ipv4Addr::LOCALHOST);

        assert_eq!(source_address(loopback), Some(loopback));
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn owner_of_a_port_is_named() {
        let socket = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = socket.local_addr().unwrap().port();

        let owner = find_port_owner(TCP, port).unwrap();

        assert!(owner.contains(&format!("(process {})", std::process::id())), "{owner}");
    }
}
