//! Wake on LAN: magic packets wake computers of the cluster (AMD, *Magic Packet Technology*, 1995).
//!
//! Every member publishes its MAC and IP addresses as a replicated value, so the others still know
//! them while it sleeps, even after a restart. The packets are sent by the node that needs the
//! computer, for a person's command or for a request to an agent. Magic packets do not cross
//! routers, so this works only if both computers are in the same network.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
    time::Duration,
};

pub use covey_api::WakeError;
use covey_node_logic::{
    Input, Node,
    records::{PeerState, SharedKey, SharedValue},
};
use covey_os::task::spawn_blocking;
use covey_types::{Name, NodeId, node_summary::LanAddress};
use parking_lot::Mutex;
use sysinfo::Networks;
use tokio::{net::UdpSocket, sync::mpsc, time::Instant};

use crate::base::requests::RequestQueue;

/// Minimum time between two wake attempts. Most computers boot faster than that.
const MIN_WAKE_INTERVAL: Duration = Duration::from_mins(1);
/// UDP port of magic packets. Network cards ignore the port, and a packet to the discard port (RFC
/// 863) disturbs no program.
const DISCARD_PORT: u16 = 9;
/// Maximum number of published addresses: machines with many containers have dozens.
const MAX_ADDRESSES: usize = 64;

/// Member that a command or a request may wake.
#[derive(Clone, Debug)]
pub(crate) struct WakeTarget {
    node: NodeId,
    state: PeerState,
    addresses: Vec<LanAddress>,
}

/// Interface of this machine in a LAN.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct LanInterface {
    address: LanAddress,
    /// Length of the network's prefix in bits.
    prefix: u8,
}

/// Sender of magic packets; cheap to clone.
#[derive(Clone, Debug)]
pub struct WakeOnLan {
    requests: RequestQueue,
    /// Last attempt for each member.
    attempts: Arc<Mutex<BTreeMap<NodeId, WakeAttempt>>>,
}

/// Attempt to wake a member.
#[derive(Clone, Copy, Debug)]
struct WakeAttempt {
    at: Instant,
    /// `Ok` if the packets were sent, or are being sent.
    outcome: Result<(), WakeError>,
}

impl WakeTarget {
    /// Finds a member; returns `None` for other nodes.
    pub(crate) fn find(node: &Node, member: NodeId) -> Option<Self> {
        let (_, _, state) = node.members().find(|(id, ..)| *id == member)?;
        let addresses = match node.shared().get(&SharedKey::LanAddresses(member)) {
            Some(SharedValue::LanAddresses(addresses)) => addresses.clone(),
            _ => Vec::new(),
        };

        Some(Self { node: member, state, addresses })
    }

    /// Returns `true` if a request may wake the member. A member that has left was shut down by a
    /// person, and is not woken.
    fn is_asleep(&self) -> bool {
        matches!(self.state, PeerState::Down | PeerState::Sleeping)
    }
}

impl WakeOnLan {
    pub(crate) fn new(requests: RequestQueue) -> Self {
        Self { requests, attempts: Arc::default() }
    }

    /// Sends magic packets to a member. The member appears once it is up.
    ///
    /// # Errors
    ///
    /// See [`WakeError`]. Within [`MIN_WAKE_INTERVAL`], the error of the last attempt is repeated.
    pub(crate) async fn wake(&self, target: &WakeTarget) -> Result<(), WakeError> {
        if target.state.is_present() {
            return Err(WakeError::Up);
        }
        if target.addresses.is_empty() {
            return Err(WakeError::UnknownAddress);
        }

        // The attempt is recorded first, so that concurrent requests send no further packets.
        self.record_attempt(target.node)?;
        let outcome = send(&target.addresses).await;
        if outcome.is_err() {
            self.attempts
                .lock()
                .insert(target.node, WakeAttempt { at: Instant::now(), outcome });
        }

        outcome
    }

    /// Wakes one computer that could serve a request, unless one is waking already. `servers` lists
    /// the candidates: each member with the agent that last ran there.
    ///
    /// Returns `true` if a member is waking, so that it is worthwhile for the request to wait.
    pub async fn wake_any(&self, servers: Vec<(NodeId, Name)>) -> bool {
        if servers.is_empty() {
            return false;
        }
        if servers.iter().any(|(member, _)| self.is_waking(*member)) {
            return true;
        }

        let targets = self.requests.read(move |node| sleeping_targets(node, &servers)).await;
        for target in targets.unwrap_or_default() {
            // Another request may have sent the packets meanwhile.
            if matches!(self.wake(&target).await, Ok(()) | Err(WakeError::TooSoon)) {
                return true;
            }
        }

        false
    }

    fn is_waking(&self, member: NodeId) -> bool {
        let last = self.attempts.lock().get(&member).copied();
        last.is_some_and(|last| last.outcome.is_ok() && last.at.elapsed() < MIN_WAKE_INTERVAL)
    }

    /// Records an attempt, unless the last one is too recent.
    fn record_attempt(&self, member: NodeId) -> Result<(), WakeError> {
        let mut attempts = self.attempts.lock();
        if let Some(last) = attempts.get(&member)
            && last.at.elapsed() < MIN_WAKE_INTERVAL
        {
            return match last.outcome {
                Ok(()) => Err(WakeError::TooSoon),
                Err(error) => Err(error),
            };
        }

        attempts.insert(member, WakeAttempt { at: Instant::now(), outcome: Ok(()) });

        Ok(())
    }
}

impl LanInterface {
    /// Returns `true` if `ip` belongs to another machine in the network of this interface. The
    /// interface's own address does not count, because container bridges have the same address on
    /// many machines.
    fn reaches(&self, ip: Ipv4Addr) -> bool {
        let difference = ip.to_bits() ^ self.address.ip.to_bits();
        let is_in_network = difference & !self.host_mask() == 0;
        difference != 0 && is_in_network
    }

    fn broadcast_address(&self) -> Ipv4Addr {
        Ipv4Addr::from_bits(self.address.ip.to_bits() | self.host_mask())
    }

    /// Returns the bits of an address that follow the network's prefix.
    fn host_mask(&self) -> u32 {
        u32::MAX.checked_shr(self.prefix.into()).unwrap_or(0)
    }
}

/// Returns the members among `servers` that are asleep, and that their agent still needs.
fn sleeping_targets(node: &Node, servers: &[(NodeId, Name)]) -> Vec<WakeTarget> {
    let mut targets = Vec::new();
    for (member, name) in servers {
        let Some(target) = WakeTarget::find(node, *member) else {
            continue;
        };
        if !target.is_asleep() {
            continue;
        }

        // An agent that was removed, stopped or started elsewhere needs no sleeping computer.
        if let Some(agent) = node.agent(name)
            && agent.should_run
            && agent.node.is_none()
        {
            targets.push(target);
        }
    }

    targets
}

/// Reports the LAN addresses of this machine to the node. If there are none, as shortly before a
/// sleep, the previous addresses stay published.
pub(crate) async fn report_addresses(inputs: mpsc::Sender<Input>) {
    let interfaces = spawn_blocking(interfaces).await.unwrap_or_default();
    let addresses = addresses_to_publish(&interfaces);
    if !addresses.is_empty() {
        // A closed queue means that the node has stopped.
        let _ = inputs.send(Input::LanAddresses(addresses)).await;
    }
}

/// Selects the addresses of physical network cards, or all addresses if there are no such cards.
///
/// We recognize bridges and containers by their locally administered MAC addresses. A virtual
/// machine may have only such addresses, which is why they serve as the fallback.
fn addresses_to_publish(interfaces: &BTreeSet<LanInterface>) -> Vec<LanAddress> {
    let (virtual_cards, cards): (Vec<_>, Vec<_>) = interfaces
        .iter()
        .map(|interface| interface.address)
        .partition(is_locally_administered);

    let mut selection = if cards.is_empty() { virtual_cards } else { cards };
    selection.truncate(MAX_ADDRESSES);
    selection
}

/// Whether a hardware address was assigned by software, rather than by the maker of a card.
fn is_locally_administered(address: &LanAddress) -> bool {
    let [first_byte, ..] = address.mac;
    first_byte & 0b10 != 0
}

/// Lists the interfaces of this machine with a hardware address and an IPv4 address.
fn interfaces() -> BTreeSet<LanInterface> {
    let networks = match Networks::new_with_refreshed_list() {
        Ok(networks) => networks,
        Err(error) => {
            tracing::warn!(%error, "network interfaces cannot be listed");
            return BTreeSet::new();
        }
    };

    networks
        .values()
        .flat_map(|network| {
            let mac = network.mac_address();
            network
                .ip_networks()
                .iter()
                // A /32, such as a virtual address, has no subnet to broadcast into.
                .filter(|ip_network| ip_network.prefix != 32)
                .filter_map(move |ip_network| match ip_network.addr {
                    IpAddr::V4(ip) if !mac.is_unspecified() && !ip.is_loopback() => {
                        let address = LanAddress { mac: mac.0, ip };
                        Some(LanInterface { address, prefix: ip_network.prefix })
                    }
                    IpAddr::V4(_) | IpAddr::V6(_) => None,
                })
        })
        .collect()
}

/// Sends magic packets into every network that this machine shares with the addresses.
async fn send(addresses: &[LanAddress]) -> Result<(), WakeError> {
    let interfaces = spawn_blocking(interfaces).await.unwrap_or_default();

    let mut outcome = Err(WakeError::OtherNetwork);
    for interface in interfaces {
        if !addresses.iter().any(|address| interface.reaches(address.ip)) {
            continue;
        }

        // One successful interface is enough, so an error never replaces a success.
        match broadcast(&interface, addresses).await {
            Ok(()) => outcome = Ok(()),
            Err(error) => {
                tracing::warn!(%error, ip = %interface.address.ip, "magic packets were not sent");
                outcome = outcome.or(Err(WakeError::Unsent));
            }
        }
    }

    outcome
}

/// Sends a magic packet for each address into the network of an interface.
async fn broadcast(interface: &LanInterface, addresses: &[LanAddress]) -> io::Result<()> {
    let socket = UdpSocket::bind((interface.address.ip, 0)).await?;
    socket.set_broadcast(true)?;

    for address in addresses {
        let packet = magic_packet(address.mac);
        socket
            .send_to(&packet, (interface.broadcast_address(), DISCARD_PORT))
            .await?;
    }

    Ok(())
}

/// Returns the packet that wakes a network card: six bytes of `0xff`, and its address sixteen
/// times.
fn magic_packet(mac: [u8; 6]) -> Vec<u8> {
    let mut packet = vec![0xff; 6];
    packet.extend(mac.repeat(16));
    packet
}

#[cfg(test)]
mod tests {
    use super::*;

    const CARD: [u8; 6] = [0x00, 0x1b, 0x21, 0x3c, 0x4d, 0x5e];
    const BRIDGE: [u8; 6] = [0x02, 0x42, 0xac, 0x11, 0x00, 0x01];

    fn interface(mac: [u8; 6], ip: [u8; 4], prefix: u8) -> LanInterface {
        LanInterface { address: LanAddress { mac, ip: ip.into() }, prefix }
    }

    #[test]
    fn magic_packet_has_six_bytes_of_ones_and_the_address_sixteen_times() {
        let packet = magic_packet(CARD);

        assert_eq!(packet.len(), 102);
        assert_eq!(packet[..6], [0xff; 6]);
        assert_eq!(packet[6..], CARD.repeat(16));
    }

    #[test]
    fn packets_go_to_the_broadcast_address_of_a_shared_network() {
        let lan = interface(CARD, [10, 0, 3, 7], 22);

        assert!(lan.reaches([10, 0, 0, 9].into()));
        assert!(!lan.reaches([10, 0, 4, 9].into()), "behind a router");
        assert!(!lan.reaches(lan.address.ip), "a bridge of both machines");
        assert_eq!(lan.broadcast_address(), Ipv4Addr::new(10, 0, 3, 255));
    }

    #[test]
    fn bridges_are_published_only_without_a_network_card() {
        let bridge = interface(BRIDGE, [172, 17, 0, 1], 16);
        let card = interface(CARD, [10, 0, 0, 7], 24);

        assert_eq!(addresses_to_publish(&[bridge, card].into()), [card.address]);
        assert_eq!(addresses_to_publish(&[bridge].into()), [bridge.address]);
    }

    #[tokio::test(start_paused = true)]
    async fn computer_gets_no_second_packet_within_the_pause() {
        let (requests, _loop) = mpsc::channel(1);
        let wake = WakeOnLan::new(RequestQueue::new(requests.downgrade()));
        let node = NodeId([1; 32]);
        let other = NodeId([2; 32]);

        assert_eq!((wake.record_attempt(node), wake.record_attempt(other)), (Ok(()), Ok(())));
        assert_eq!(wake.record_attempt(node), Err(WakeError::TooSoon));
        assert!(wake.is_waking(node));
        tokio::time::advance(MIN_WAKE_INTERVAL).await;
        assert!(!wake.is_waking(node));
        assert_eq!(wake.record_attempt(node), Ok(()));
    }

    #[test]
    fn request_wakes_no_computer_that_was_shut_down() {
        let is_asleep =
            |state| WakeTarget { node: NodeId([1; 32]), state, addresses: Vec::new() }.is_asleep();

        assert!(is_asleep(PeerState::Sleeping) && is_asleep(PeerState::Down));
        assert!(!is_asleep(PeerState::Left) && !is_asleep(PeerState::Alive));
    }
}
