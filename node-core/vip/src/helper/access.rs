//! Access control: the allow list, and the choice of the one process that the helper serves.

use std::{collections::BTreeSet, fs, io, net::Ipv4Addr};

use nix::sys::socket::{getsockopt, sockopt::PeerCredentials};
use serde::{Deserialize, Serialize};
use socket2::Socket;

use crate::{protocol::MAX_ADDRESSES, transport::Admission};

/// Content of the configuration file. The default allows nothing.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct AllowList {
    pub(super) uid: Option<u32>,
    pub(super) addresses: BTreeSet<Ipv4Addr>,
    /// `true` if every private address (RFC 1918) is allowed too.
    #[serde(default)]
    pub(super) any: bool,
}

impl AllowList {
    pub(super) fn allows(&self, ip: Ipv4Addr) -> bool {
        self.addresses.contains(&ip) || (self.any && ip.is_private())
    }

    /// Adds addresses. Another user does not inherit the addresses of the previous one.
    pub(super) fn allow(&mut self, uid: u32, addresses: &[Ipv4Addr]) -> io::Result<()> {
        if let Some(ip) = addresses
            .iter()
            .find(|ip| matches!(ip.octets(), [0 | 127 | 224.., ..]))
        {
            return Err(io::Error::other(format!(
                "no device can have {ip}: choose an address in your network"
            )));
        }

        if self.uid.replace(uid) != Some(uid) {
            self.addresses.clear();
            self.any = false;
        }
        self.addresses.extend(addresses);

        if self.addresses.len() > MAX_ADDRESSES {
            return Err(io::Error::other(format!(
                "the limit is {MAX_ADDRESSES} addresses: remove some with `deny`"
            )));
        }
        Ok(())
    }

    /// Decides whether `peer` gets the session, which `current` has.
    ///
    /// Agents run as the node's user, and can shed the guard's mark. They cannot be older than
    /// their node, so the older process wins.
    pub(super) fn admit(&self, peer: Peer, current: Option<Peer>) -> Admission {
        if self.uid != Some(peer.uid) || peer.is_agent {
            Admission::NotAllowed
        } else if current.is_some_and(|current| current.start < peer.start) {
            Admission::Busy
        } else {
            Admission::Admitted
        }
    }
}

/// Process at the other end of a connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct Peer {
    pub(super) uid: u32,
    /// Start time in clock ticks since boot, and the process id, which breaks ties.
    start: (u64, i32),
    is_agent: bool,
}

impl Peer {
    /// Identifies the process that connected; `None` if it has ended or is invisible.
    pub(super) fn of(socket: &Socket) -> Option<Self> {
        let credentials = getsockopt(socket, PeerCredentials).ok()?;
        let pid = credentials.pid();
        let read = |name| fs::read_to_string(format!("/proc/{pid}/{name}")).ok();

        Some(Self {
            uid: credentials.uid(),
            start: (start_time(&read("stat")?)?, pid),
            is_agent: has_guard_mark(&read("limits")?)?,
        })
    }
}

/// Returns field 22 of `/proc/PID/stat`. Field 2 is a name that the process chooses.
fn start_time(stat: &str) -> Option<u64> {
    stat.rsplit_once(") ")?.1.split(' ').nth(19)?.parse().ok()
}

/// Looks for the mark of `covey-guard`: a process id in the upper half of the limit on file locks.
fn has_guard_mark(limits: &str) -> Option<bool> {
    let locks = limits.lines().find_map(|line| line.strip_prefix("Max file locks"))?;
    let soft_limit = locks.split_whitespace().next()?;
    Some(soft_limit.parse::<i64>().is_ok_and(|mark| mark >> 32 > 0))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: Peer = Peer { uid: 1000, start: (50, 7), is_agent: false };

    #[test]
    fn only_the_oldest_unmarked_process_of_the_user_is_served() {
        let list = AllowList { uid: Some(1000), ..AllowList::default() };
        let younger = Peer { start: (51, 3), ..NODE };

        assert_eq!(list.admit(NODE, Some(younger)), Admission::Admitted);
        assert_eq!(list.admit(NODE, Some(NODE)), Admission::Admitted);
        assert_eq!(list.admit(younger, Some(NODE)), Admission::Busy);
        assert_eq!(list.admit(Peer { is_agent: true, ..NODE }, None), Admission::NotAllowed);
        assert_eq!(list.admit(Peer { uid: 0, ..NODE }, None), Admission::NotAllowed);
        assert_eq!(AllowList::default().admit(NODE, None), Admission::NotAllowed);
    }

    #[test]
    fn another_user_inherits_no_address() {
        let mut list = AllowList::default();
        list.allow(1, &[[10, 0, 0, 5].into()]).unwrap();

        list.allow(2, &[[10, 0, 0, 6].into()]).unwrap();

        assert_eq!(list.addresses, [[10, 0, 0, 6].into()].into());
        assert!(list.allow(2, &[Ipv4Addr::UNSPECIFIED]).is_err());
    }

    #[test]
    fn any_address_means_private_ones_for_one_user() {
        let mut list = AllowList { uid: Some(1), any: true, ..AllowList::default() };
        assert!(list.allows([192, 168, 1, 5].into()));
        assert!(!list.allows([203, 0, 113, 5].into()));

        list.allow(2, &[]).unwrap();

        assert!(!list.allows([192, 168, 1, 5].into()));
    }

    #[test]
    fn process_name_cannot_forge_the_start_time() {
        assert_eq!(start_time(&format!("7 (a) 1 1) S {}99 0", "0 ".repeat(18))), Some(99));
    }

    #[test]
    fn ordinary_limit_is_not_a_mark() {
        for (limit, is_mark) in [("unlimited", false), ("1024", false), ("4294967303", true)] {
            assert_eq!(
                has_guard_mark(&format!("Max file locks  {limit}  unlimited")),
                Some(is_mark)
            );
        }
    }
}
