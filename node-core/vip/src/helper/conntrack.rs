//! Removes stale UDP flows to virtual addresses from the kernel's connection table.
//!
//! The kernel decides at a flow's first packet whether to translate it. A packet that arrives after
//! the address, but before the container's port, therefore leaves an entry that bypasses the
//! container. A client that keeps its source port renews this entry for ever. Without the entry,
//! its next packet is translated. kube-proxy does the same for its services.
//!
//! The helper does not know when containers start, so it repeats the sweep. Flows that lead to a
//! container stay, and a server on the computer itself needs no entry. The numbers below are from
//! `linux/netlink.h` and `linux/netfilter/nfnetlink_conntrack.h`.

use std::{
    collections::BTreeSet,
    io,
    net::Ipv4Addr,
    os::fd::OwnedFd,
    sync::mpsc::{SyncSender, sync_channel},
    thread,
    time::Duration,
};

use nix::sys::socket::{self, AddressFamily, SockFlag, SockProtocol, SockType};
use rustix::net::{RecvFlags, SendFlags, recv, send};

/// Interval of the sweeps, and so the longest extra wait of a client. A sweep takes milliseconds.
const SWEEP_INTERVAL: Duration = Duration::from_secs(5);
/// Number of sweeps that may wait. Further ones are skipped.
const QUEUE_CAPACITY: usize = 8;
/// Size of the largest datagram of a listing, in bytes.
const DATAGRAM_LEN: usize = 32 << 10;

/// Length of `struct nlmsghdr` in bytes.
const HEADER_LEN: usize = 16;
/// `struct nfgenmsg` for IPv4, with which each payload begins.
const IPV4_PREFIX: [u8; 4] = [2, 0, 0, 0];
const NLMSG_ERROR: u16 = 2;
const NLMSG_DONE: u16 = 3;
const NLM_F_REQUEST: u16 = 0x001;
const NLM_F_DUMP: u16 = 0x300;
const NLA_TYPE_MASK: u16 = 0x3fff;
const CT_GET: u16 = 0x101;
const CT_DELETE: u16 = 0x102;
/// `CTA_TUPLE_ORIG`, `CTA_TUPLE_PROTO`, `CTA_PROTO_NUM`.
const PROTOCOL: [u16; 3] = [1, 2, 1];
/// `CTA_TUPLE_ORIG`, `CTA_TUPLE_IP`, `CTA_IP_V4_DST`.
const DESTINATION: [u16; 3] = [1, 1, 2];
/// `CTA_STATUS`.
const STATUS: [u16; 1] = [3];
const IPS_DST_NAT: u32 = 1 << 5;
const UDP: u8 = 17;

/// Schedule of the sweeps. They have their own thread, so that a large table delays no renewal.
#[derive(Debug)]
pub(super) struct FlowSweeper {
    queue: SyncSender<BTreeSet<Ipv4Addr>>,
    /// Addresses that were raised at the last sweep.
    raised: BTreeSet<Ipv4Addr>,
    /// Time of the next sweep, since boot.
    due: Duration,
}

impl FlowSweeper {
    /// Starts the thread, which ends with the returned value.
    pub(super) fn start() -> io::Result<Self> {
        let (queue, sweeps) = sync_channel(QUEUE_CAPACITY);
        thread::Builder::new().spawn(move || {
            // A kernel without a connection table fails each time.
            let mut has_failed = false;
            for addresses in sweeps {
                if let Err(error) = sweep(&addresses)
                    && !has_failed
                {
                    eprintln!("cannot remove stale UDP flows: {error}");
                    has_failed = true;
                }
            }
        })?;

        Ok(Self { queue, raised: BTreeSet::new(), due: Duration::ZERO })
    }

    /// Starts a sweep if one is due, or if the `raised` addresses have changed.
    pub(super) fn step(&mut self, now: Duration, raised: BTreeSet<Ipv4Addr>) {
        if raised == self.raised && (raised.is_empty() || now < self.due) {
            return;
        }

        // Once an address has left, the flows of this computer's containers need masquerading.
        if self.queue.try_send(&raised | &self.raised).is_ok() {
            self.raised = raised;
            self.due = now + SWEEP_INTERVAL;
        }
    }
}

/// Deletes the UDP flows to `addresses` whose destination is not translated.
fn sweep(addresses: &BTreeSet<Ipv4Addr>) -> io::Result<()> {
    // A deletion is answered only if it fails, as for an expired flow. Its own socket keeps that
    // answer out of the listing.
    let (listing, deletions) = (open()?, open()?);
    request(&listing, CT_GET, NLM_F_DUMP, &IPV4_PREFIX)?;

    let mut buffer = vec![0_u8; DATAGRAM_LEN];
    loop {
        let (length, _) = recv(&listing, buffer.as_mut_slice(), RecvFlags::empty())?;
        let mut messages = buffer.get(..length).unwrap_or_default();

        while let Some((kind, payload)) = next_message(&mut messages) {
            if kind == NLMSG_DONE {
                return Ok(());
            }
            if kind == NLMSG_ERROR {
                let code = bytes_at(payload, 0).map_or(0, i32::from_ne_bytes);
                return Err(io::Error::from_raw_os_error(-code));
            }

            if untranslated_destination(payload).is_some_and(|ip| addresses.contains(&ip)) {
                request(&deletions, CT_DELETE, 0, payload)?;
            }
        }
    }
}

fn open() -> nix::Result<OwnedFd> {
    let protocol = SockProtocol::NetlinkNetFilter;
    socket::socket(AddressFamily::Netlink, SockType::Raw, SockFlag::SOCK_CLOEXEC, protocol)
}

fn request(socket: &OwnedFd, kind: u16, flags: u16, payload: &[u8]) -> io::Result<()> {
    let length = u32::try_from(HEADER_LEN + payload.len()).map_err(io::Error::other)?;
    let mut message = length.to_ne_bytes().to_vec();
    message.extend(kind.to_ne_bytes());
    message.extend((NLM_F_REQUEST | flags).to_ne_bytes());
    message.resize(HEADER_LEN, 0);
    message.extend(payload);

    send(socket, &message, SendFlags::empty())?;
    Ok(())
}

/// Takes the first of `messages`, and returns its type and its payload.
fn next_message<'a>(messages: &mut &'a [u8]) -> Option<(u16, &'a [u8])> {
    let length = usize::try_from(u32::from_ne_bytes(bytes_at(messages, 0)?)).ok()?;
    let kind = u16::from_ne_bytes(bytes_at(messages, 4)?);
    let payload = messages.get(HEADER_LEN..length)?;

    *messages = messages.get(length.next_multiple_of(4)..).unwrap_or_default();
    Some((kind, payload))
}

/// Returns the destination of a UDP flow; `None` if it is translated, and for other protocols.
fn untranslated_destination(flow: &[u8]) -> Option<Ipv4Addr> {
    let attributes = flow.get(IPV4_PREFIX.len()..)?;
    let [protocol] = attribute(attributes, &PROTOCOL)?;
    let status = u32::from_be_bytes(attribute(attributes, &STATUS)?);
    if protocol != UDP || status & IPS_DST_NAT != 0 {
        return None;
    }

    attribute::<4>(attributes, &DESTINATION).map(Ipv4Addr::from)
}

/// Returns the value of a nested attribute. `path` lists its types, from the outside in.
fn attribute<const N: usize>(mut bytes: &[u8], path: &[u16]) -> Option<[u8; N]> {
    let Some((wanted, inner_path)) = path.split_first() else {
        return bytes_at(bytes, 0);
    };

    loop {
        let length = usize::from(u16::from_ne_bytes(bytes_at(bytes, 0)?));
        let kind = u16::from_ne_bytes(bytes_at(bytes, 2)?) & NLA_TYPE_MASK;
        let value = bytes.get(4..length)?;
        if kind == *wanted {
            return attribute(value, inner_path);
        }
        bytes = bytes.get(length.next_multiple_of(4)..)?;
    }
}

fn bytes_at<const N: usize>(bytes: &[u8], offset: usize) -> Option<[u8; N]> {
    bytes.get(offset..)?.first_chunk().copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 201);

    #[test]
    fn only_udp_that_bypasses_the_container_is_stale() {
        assert_eq!(untranslated_destination(&flow(UDP, 0)), Some(ADDRESS));
        assert_eq!(untranslated_destination(&flow(UDP, IPS_DST_NAT)), None);
        assert_eq!(untranslated_destination(&flow(6, 0)), None, "TCP");
        assert_eq!(untranslated_destination(&[0; 64]), None);
    }

    #[test]
    fn address_is_swept_while_it_is_raised_and_once_afterwards() {
        let (queue, sweeps) = sync_channel(1);
        let mut sweeper = FlowSweeper { queue, raised: BTreeSet::new(), due: Duration::ZERO };

        for (second, is_raised, is_swept) in [
            (0, true, true),
            (1, true, false),
            (5, true, true),
            (6, false, true),
            (60, false, false),
        ] {
            sweeper.step(
                Duration::from_secs(second),
                BTreeSet::from_iter(is_raised.then_some(ADDRESS)),
            );

            assert_eq!(
                sweeps.try_recv().ok(),
                is_swept.then(|| BTreeSet::from([ADDRESS])),
                "at {second} s"
            );
        }
    }

    fn flow(protocol: u8, status: u32) -> Vec<u8> {
        let ips = [encode(1, &[10, 0, 0, 7]), encode(2, &ADDRESS.octets())].concat();
        let tuple = [encode(0x8001, &ips), encode(0x8002, &encode(1, &[protocol]))].concat();
        [IPV4_PREFIX.to_vec(), encode(0x8001, &tuple), encode(3, &status.to_be_bytes())].concat()
    }

    fn encode(kind: u16, value: &[u8]) -> Vec<u8> {
        let length = u16::try_from(4 + value.len()).unwrap();
        let mut bytes = [length.to_ne_bytes(), kind.to_ne_bytes()].concat();
        bytes.extend(value);
        bytes.resize(bytes.len().next_multiple_of(4), 0);
        bytes
    }
}
