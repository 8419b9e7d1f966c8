//! Address book shared by both networks; entries of members are kept on disk.
//!
//! A node has separate addresses in the *lobby* (the open network for discovery and joining) and in
//! the *fabric* (the network of the members). The book remembers how it learned each address, so
//! that a dial prefers addresses that have worked to addresses that were merely listed.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use covey_types::NodeId;
use libp2p::Multiaddr;
use parking_lot::Mutex;

use super::{
    address,
    config::PeerAddresses,
    limits::{MAX_DIAL_ADDRESSES, MAX_KNOWN_ADDRESSES, MAX_KNOWN_NODES, MAX_LISTED_ADDRESSES},
};

/// Known addresses of nodes, bounded in nodes and in addresses per node.
#[derive(Clone, Debug, Default)]
pub(super) struct AddressBook(Arc<Mutex<BookState>>);

#[derive(Debug, Default)]
struct BookState {
    members: BTreeSet<NodeId>,
    entries: BTreeMap<NodeId, BookEntry>,
    /// Number of writes so far, which orders the entries by age.
    write_count: u64,
}

#[derive(Debug, Default)]
struct BookEntry {
    lobby: NodeAddresses,
    fabric: NodeAddresses,
    /// Value of `write_count` at the last change of this entry.
    last_write: u64,
}

/// How an address was learned, most reliable first. `Reached` and `Heard` addresses are *proven*,
/// because this node has seen the peer use them. A listed address never displaces a proven one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum AddressOrigin {
    /// Address of an established connection.
    Reached,
    /// Address from which the node sent a multicast datagram.
    Heard,
    /// Address that the node, or another node, reported in a message. It may be unreachable.
    Listed,
}

/// Addresses of a node in one network, by origin and then latest first.
#[derive(Debug, Default)]
struct NodeAddresses {
    known: Vec<KnownAddress>,
}

#[derive(Debug)]
struct KnownAddress {
    origin: AddressOrigin,
    address: Multiaddr,
}

impl NodeAddresses {
    /// Adds addresses as the newest of their origin. If that origin then has too many addresses,
    /// its oldest are dropped. An address that is already known from a better origin stays as it
    /// is.
    fn add(&mut self, origin: AddressOrigin, mut addresses: Vec<Multiaddr>) {
        let limit = if origin == AddressOrigin::Listed {
            MAX_LISTED_ADDRESSES
        } else {
            MAX_KNOWN_ADDRESSES
        };
        addresses.retain(|address| {
            !self
                .known
                .iter()
                .any(|known| known.origin < origin && known.address == *address)
        });
        addresses.truncate(limit);

        // An address that is already known moves to its new position.
        self.known.retain(|known| !addresses.contains(&known.address));
        let start = self.known.partition_point(|known| known.origin < origin);
        let added = addresses.into_iter().map(|address| KnownAddress { origin, address });
        self.known.splice(start..start, added);

        // The addresses of this origin now lie in `start..end`, with the oldest at the end.
        let end = self.known.partition_point(|known| known.origin <= origin);
        if end > start + limit {
            self.known.drain(start + limit..end);
        }
    }

    /// Returns the addresses to store on disk. Addresses with a zone are left out, because
    /// interface indices may change with the next start.
    fn to_stored(&self) -> Vec<String> {
        self.known
            .iter()
            .filter(|known| address::zoned_socket_addr(&known.address).is_none())
            .map(|known| known.address.to_string())
            .collect()
    }

    fn all(&self) -> Vec<Multiaddr> {
        self.known.iter().map(|known| known.address.clone()).collect()
    }

    /// Returns the addresses at which the node was reached or heard.
    fn proven(&self) -> impl Iterator<Item = &Multiaddr> {
        self.known
            .iter()
            .filter(|known| known.origin < AddressOrigin::Listed)
            .map(|known| &known.address)
    }
}

impl AddressBook {
    /// Creates a book from stored addresses; all their nodes count as members.
    pub(super) fn new(stored_peers: &[PeerAddresses]) -> Self {
        let book = Self::default();
        book.set_members(stored_peers.iter().map(|peer| peer.node).collect());

        for PeerAddresses { node, lobby, fabric } in stored_peers {
            for (texts, network) in [(lobby, BookNetwork::Lobby), (fabric, BookNetwork::Fabric)] {
                // The first stored address is the best one, and counts as reached.
                let mut addresses = address::parse_all(texts);
                let further_addresses = addresses.split_off(addresses.len().min(1));
                book.add(*node, network, AddressOrigin::Reached, addresses);
                book.add(*node, network, AddressOrigin::Listed, further_addresses);
            }
        }

        book
    }

    /// Sets the cluster's members. When the book is full, their entries are evicted last.
    pub(super) fn set_members(&self, members: BTreeSet<NodeId>) {
        self.0.lock().members = members;
    }

    pub(super) fn add_lobby_addresses(
        &self,
        node: NodeId,
        origin: AddressOrigin,
        addresses: Vec<Multiaddr>,
    ) {
        self.add(node, BookNetwork::Lobby, origin, addresses);
    }

    pub(super) fn add_fabric_addresses(
        &self,
        node: NodeId,
        origin: AddressOrigin,
        addresses: Vec<Multiaddr>,
    ) {
        self.add(node, BookNetwork::Fabric, origin, addresses);
    }

    /// Removes a lobby address at which another node answered.
    pub(super) fn remove_lobby_address(&self, node: NodeId, address: &Multiaddr) {
        let mut state = self.0.lock();
        if let Some(entry) = state.entries.get_mut(&node) {
            entry.lobby.known.retain(|known| known.address != *address);
        }
    }

    /// Returns the lobby addresses of a node, best first.
    pub(super) fn lobby(&self, node: NodeId) -> Vec<Multiaddr> {
        let state = self.0.lock();
        state
            .entries
            .get(&node)
            .map(|entry| entry.lobby.all())
            .unwrap_or_default()
    }

    /// Returns the fabric addresses of a member, best first:
    ///
    /// 1. its proven fabric addresses,
    /// 2. its proven lobby addresses, with the port replaced by its fabric port,
    /// 3. `listed_addresses`, and the listed addresses in the book.
    ///
    /// A dial tries only the first [`MAX_DIAL_ADDRESSES`]. So that every listed address gets a
    /// turn, they are rotated according to `attempt`, the number of earlier dials.
    pub(super) fn fabric(
        &self,
        node: NodeId,
        mut listed_addresses: Vec<Multiaddr>,
        attempt: usize,
    ) -> Vec<Multiaddr> {
        let state = self.0.lock();
        let empty_entry = BookEntry::default();
        let BookEntry { lobby, fabric, .. } = state.entries.get(&node).unwrap_or(&empty_entry);
        listed_addresses.extend(fabric.all());
        remove_duplicates(&mut listed_addresses);

        let mut addresses: Vec<_> = fabric.proven().cloned().collect();
        for lobby_address in lobby.proven() {
            addresses.extend(with_fabric_port(lobby_address, &listed_addresses));
        }

        if !listed_addresses.is_empty() {
            // Rotate by as many listed addresses as fit into one dial, after leaving room for the
            // proven ones.
            let step = MAX_DIAL_ADDRESSES - 2 * MAX_KNOWN_ADDRESSES;
            let offset = (attempt * step) % listed_addresses.len();
            listed_addresses.rotate_left(offset);
        }

        addresses.extend(listed_addresses);
        remove_duplicates(&mut addresses);
        addresses
    }

    /// Returns the members, with or without known addresses.
    pub(super) fn members(&self) -> BTreeSet<NodeId> {
        self.0.lock().members.clone()
    }

    /// Returns the known addresses of members, ordered by node id.
    pub(super) fn snapshot(&self) -> Vec<PeerAddresses> {
        let state = self.0.lock();

        let mut peers = Vec::new();
        for node in &state.members {
            let Some(entry) = state.entries.get(node) else { continue };
            peers.push(PeerAddresses {
                node: *node,
                lobby: entry.lobby.to_stored(),
                fabric: entry.fabric.to_stored(),
            });
        }

        peers
    }

    fn add(
        &self,
        node: NodeId,
        network: BookNetwork,
        origin: AddressOrigin,
        addresses: Vec<Multiaddr>,
    ) {
        if addresses.is_empty() {
            return;
        }

        let state = &mut *self.0.lock();
        state.write_count += 1;
        let entry = state.entries.entry(node).or_default();
        entry.last_write = state.write_count;

        let node_addresses = match network {
            BookNetwork::Lobby => &mut entry.lobby,
            BookNetwork::Fabric => &mut entry.fabric,
        };
        node_addresses.add(origin, addresses);

        state.evict_oldest();
    }
}

/// Network of a node.
#[derive(Clone, Copy, Debug)]
enum BookNetwork {
    Lobby,
    Fabric,
}

/// Derives a fabric address from a lobby address of the same node. The port is taken from the
/// node's `fabric_addresses`, preferably from an address of the same family.
fn with_fabric_port(lobby: &Multiaddr, fabric_addresses: &[Multiaddr]) -> Option<Multiaddr> {
    let same_family = fabric_addresses
        .iter()
        .filter(|fabric| is_ipv6(fabric) == is_ipv6(lobby));
    let port = same_family.chain(fabric_addresses).find_map(address::tcp_port)?;
    address::with_tcp_port(lobby, port)
}

/// Keeps only the first occurrence of each address.
fn remove_duplicates(addresses: &mut Vec<Multiaddr>) {
    let mut seen = BTreeSet::new();
    addresses.retain(|address| seen.insert(address.to_vec()));
}

fn is_ipv6(address: &Multiaddr) -> bool {
    address::ip_of(address).is_some_and(|ip| ip.is_ipv6())
}

impl BookState {
    /// Removes the oldest entries beyond [`MAX_KNOWN_NODES`], non-members first.
    fn evict_oldest(&mut self) {
        while self.entries.len() > MAX_KNOWN_NODES {
            let oldest = self
                .entries
                .iter()
                .min_by_key(|(node, entry)| (self.members.contains(node), entry.last_write))
                .map(|(node, _)| *node);
            let Some(oldest) = oldest else { return };
            self.entries.remove(&oldest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(n: u32) -> NodeId {
        let mut id = [0; 32];
        id[..4].copy_from_slice(&n.to_be_bytes());
        NodeId(id)
    }

    fn addresses_at(port: u16) -> Vec<Multiaddr> {
        vec![format!("/ip4/10.0.0.1/tcp/{port}").parse().unwrap()]
    }

    #[test]
    fn latest_address_comes_first_and_the_number_is_bounded() {
        let book = AddressBook::default();

        for port in 1..=20 {
            book.add_lobby_addresses(node(1), AddressOrigin::Heard, addresses_at(port));
        }
        book.add_lobby_addresses(node(1), AddressOrigin::Heard, addresses_at(15));

        assert_eq!(book.lobby(node(1)).len(), MAX_KNOWN_ADDRESSES);
        assert_eq!(book.lobby(node(1))[..1], addresses_at(15));
    }

    #[test]
    fn working_address_precedes_discovered_and_listed_ones() {
        let book = AddressBook::default();
        book.add_lobby_addresses(node(1), AddressOrigin::Reached, addresses_at(1));

        for port in 2..=200 {
            book.add_lobby_addresses(node(1), AddressOrigin::Heard, addresses_at(port));
            book.add_lobby_addresses(node(1), AddressOrigin::Listed, addresses_at(port + 1_000));
        }
        book.add_lobby_addresses(node(1), AddressOrigin::Listed, addresses_at(1));

        assert_eq!(book.lobby(node(1))[..2], [addresses_at(1), addresses_at(200)].concat());
        assert_eq!(book.lobby(node(1)).len(), 1 + MAX_KNOWN_ADDRESSES + MAX_LISTED_ADDRESSES);
    }

    /// A machine with many bridges lists all their addresses, and its LAN address last.
    #[test]
    fn member_is_dialled_at_its_discovered_address_first_then_at_all() {
        let book = AddressBook::default();
        let bridge = |n: u8| format!("/ip4/172.{n}.0.1/tcp/4701").parse::<Multiaddr>().unwrap();
        let bridges: Vec<_> = (17..117).map(bridge).collect();
        let lan: Multiaddr = "/ip4/192.168.77.2/tcp/4701".parse().unwrap();

        let mut dialled = BTreeSet::new();
        for attempt in 0..7 {
            let addresses = book.fabric(node(1), bridges.clone(), attempt);
            dialled.extend(addresses.iter().take(MAX_DIAL_ADDRESSES).map(ToString::to_string));
        }
        let beacon_source = "/ip4/192.168.77.2/tcp/4700".parse().unwrap();
        book.add_lobby_addresses(node(1), AddressOrigin::Heard, vec![beacon_source]);

        assert_eq!(dialled.len(), bridges.len());
        assert_eq!(book.fabric(node(1), bridges, 3)[0], lan);
    }

    #[test]
    fn address_of_another_node_is_removed() {
        let book = AddressBook::default();
        book.add_lobby_addresses(node(1), AddressOrigin::Reached, addresses_at(1));
        book.add_lobby_addresses(node(1), AddressOrigin::Heard, addresses_at(2));

        book.remove_lobby_address(node(1), &addresses_at(1)[0]);

        assert_eq!(book.lobby(node(1)), addresses_at(2));
    }

    #[test]
    fn non_members_do_not_evict_members() {
        let book = AddressBook::default();
        book.set_members([node(0)].into());
        book.add_fabric_addresses(node(0), AddressOrigin::Reached, addresses_at(1));

        for n in 1..5000 {
            book.add_lobby_addresses(node(n), AddressOrigin::Heard, addresses_at(1));
        }

        assert_eq!(book.fabric(node(0), Vec::new(), 0), addresses_at(1));
        assert_eq!(book.snapshot().len(), 1);
        assert_eq!(book.lobby(node(1)), Vec::new());
        assert_eq!(book.lobby(node(4999)), addresses_at(1));
    }
}
