//! Address book shared by both networks; entries of members are kept on disk.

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
    limits::{KNOWN_ADDRESSES, KNOWN_NODES, LISTED_ADDRESSES, MAX_DIAL_ADDRESSES},
};

/// Known addresses of nodes, bounded in nodes and in addresses per node.
#[derive(Clone, Debug, Default)]
pub(super) struct AddressBook(Arc<Mutex<BookNetworks>>);

#[derive(Debug, Default)]
struct BookNetworks {
    members: BTreeSet<NodeId>,
    entries: BTreeMap<NodeId, BookEntry>,
    writes: u64,
}

#[derive(Debug, Default)]
struct BookEntry {
    lobby: NodeAddresses,
    fabric: NodeAddresses,
    written: u64,
}

/// Source of an address, best first: a listed address never displaces a proven one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum AddressOrigin {
    /// Address of an established connection.
    Reached,
    /// Source address of a datagram of the node.
    Heard,
    /// Address listed by the node or by another node.
    Listed,
}

/// Addresses of a node in one network, by origin and then latest first.
#[derive(Debug, Default)]
struct NodeAddresses(Vec<(AddressOrigin, Multiaddr)>);

impl NodeAddresses {
    fn add(&mut self, origin: AddressOrigin, mut seen: Vec<Multiaddr>) {
        let most = if origin == AddressOrigin::Listed { LISTED_ADDRESSES } else { KNOWN_ADDRESSES };
        seen.retain(|address| !self.0.iter().any(|(known, at)| *known < origin && at == address));
        seen.truncate(most);
        self.0.retain(|(_, address)| !seen.contains(address));
        let at = self.0.partition_point(|(known, _)| *known < origin);
        self.0.splice(at..at, seen.into_iter().map(|address| (origin, address)));
        let mut count = 0;
        self.0.retain(|(known, _)| {
            count += usize::from(*known == origin);
            *known != origin || count <= most
        });
    }

    fn all(&self) -> Vec<Multiaddr> {
        self.0.iter().map(|(_, address)| address.clone()).collect()
    }

    /// Returns the addresses at which the node was reached or heard.
    fn proven(&self) -> impl Iterator<Item = &Multiaddr> {
        self.0
            .iter()
            .filter(|(origin, _)| *origin < AddressOrigin::Listed)
            .map(|(_, address)| address)
    }
}

impl AddressBook {
    /// Creates a book from stored addresses; all their nodes count as members.
    pub(super) fn new(known: &[PeerAddresses]) -> Self {
        let book = Self::default();
        book.set_members(known.iter().map(|known| known.node).collect());
        for PeerAddresses { node, lobby, fabric } in known {
            for (texts, of) in [(lobby, BookKey::Lobby), (fabric, BookKey::Fabric)] {
                let mut addresses = address::parse_all(texts);
                let others = addresses.split_off(addresses.len().min(1));
                book.add(*node, of, AddressOrigin::Reached, addresses);
                book.add(*node, of, AddressOrigin::Listed, others);
            }
        }
        book
    }

    /// Sets the members, whose entries outlast those of other nodes.
    pub(super) fn set_members(&self, members: BTreeSet<NodeId>) {
        self.with(|pages| pages.members = members);
    }

    pub(super) fn add_lobby_addresses(
        &self,
        node: NodeId,
        origin: AddressOrigin,
        addresses: Vec<Multiaddr>,
    ) {
        self.add(node, BookKey::Lobby, origin, addresses);
    }

    pub(super) fn add_fabric_addresses(
        &self,
        node: NodeId,
        origin: AddressOrigin,
        addresses: Vec<Multiaddr>,
    ) {
        self.add(node, BookKey::Fabric, origin, addresses);
    }

    /// Removes a lobby address at which another node answered.
    pub(super) fn remove_lobby_address(&self, node: NodeId, address: &Multiaddr) {
        self.with(|pages| {
            if let Some(entry) = pages.entries.get_mut(&node) {
                entry.lobby.0.retain(|(_, known)| known != address);
            }
        });
    }

    /// Returns the lobby addresses of a node, best first.
    pub(super) fn lobby(&self, node: NodeId) -> Vec<Multiaddr> {
        self.with(|pages| pages.entries.get(&node).map(|e| e.lobby.all()).unwrap_or_default())
    }

    /// Returns the fabric addresses of a member: proven ones, proven lobby addresses with the port
    /// of the fabric, then `listed` and other listed ones.
    ///
    /// The listed addresses are rotated by `turn`, so that all of them are eventually among the
    /// first [`MAX_DIAL_ADDRESSES`].
    pub(super) fn fabric(
        &self,
        node: NodeId,
        mut listed: Vec<Multiaddr>,
        turn: usize,
    ) -> Vec<Multiaddr> {
        self.with(|pages| {
            let unknown = BookEntry::default();
            let BookEntry { lobby, fabric, .. } = pages.entries.get(&node).unwrap_or(&unknown);
            listed.extend(fabric.all());
            once(&mut listed);
            let port_beside = |lobby: &Multiaddr| {
                let alike = listed.iter().filter(|at| is_ipv6(at) == is_ipv6(lobby));
                alike.chain(&listed).find_map(address::tcp_port)
            };
            let beside = |lobby| address::with_tcp_port(lobby, port_beside(lobby)?);
            let mut places: Vec<_> = fabric.proven().cloned().collect();
            places.extend(lobby.proven().filter_map(beside));
            if !listed.is_empty() {
                let from = turn * (MAX_DIAL_ADDRESSES - 2 * KNOWN_ADDRESSES) % listed.len();
                listed.rotate_left(from);
            }
            places.extend(listed);
            once(&mut places);
            places
        })
    }

    /// Returns the members, with or without known addresses.
    pub(super) fn members(&self) -> BTreeSet<NodeId> {
        self.with(|pages| pages.members.clone())
    }

    /// Returns the known addresses of members, ordered by node id.
    pub(super) fn snapshot(&self) -> Vec<PeerAddresses> {
        // Interface indices may change with the next start.
        let texts = |places: &NodeAddresses| {
            let all = places.all();
            let lasting = all.iter().filter(|address| address::zoned(address).is_none());
            lasting.map(ToString::to_string).collect()
        };
        self.with(|pages| {
            let members = pages.members.iter();
            let known = members.filter_map(|node| Some((node, pages.entries.get(node)?)));
            known
                .map(|(node, entry)| PeerAddresses {
                    node: *node,
                    lobby: texts(&entry.lobby),
                    fabric: texts(&entry.fabric),
                })
                .collect()
        })
    }

    fn add(&self, node: NodeId, of: BookKey, origin: AddressOrigin, addresses: Vec<Multiaddr>) {
        if addresses.is_empty() {
            return;
        }
        self.with(|pages| {
            pages.writes += 1;
            let entry = pages.entries.entry(node).or_default();
            entry.written = pages.writes;
            let places = match of {
                BookKey::Lobby => &mut entry.lobby,
                BookKey::Fabric => &mut entry.fabric,
            };
            places.add(origin, addresses);
            pages.shrink();
        });
    }

    fn with<R>(&self, change: impl FnOnce(&mut BookNetworks) -> R) -> R {
        change(&mut self.0.lock())
    }
}

/// Network of a node.
#[derive(Clone, Copy, Debug)]
enum BookKey {
    Lobby,
    Fabric,
}

/// Removes duplicate addresses.
fn once(addresses: &mut Vec<Multiaddr>) {
    let mut seen = BTreeSet::new();
    addresses.retain(|address| seen.insert(address.to_vec()));
}

fn is_ipv6(address: &Multiaddr) -> bool {
    address::ip_of(address).is_some_and(|ip| ip.is_ipv6())
}

impl BookNetworks {
    /// Removes the oldest entries beyond [`KNOWN_NODES`], non-members first.
    fn shrink(&mut self) {
        while self.entries.len() > KNOWN_NODES {
            let oldest = self
                .entries
                .iter()
                .min_by_key(|(node, entry)| (self.members.contains(node), entry.written))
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

    fn at(port: u16) -> Vec<Multiaddr> {
        vec![format!("/ip4/10.0.0.1/tcp/{port}").parse().unwrap()]
    }

    #[test]
    fn latest_address_comes_first_and_the_number_is_bounded() {
        let book = AddressBook::default();

        for port in 1..=20 {
            book.add_lobby_addresses(node(1), AddressOrigin::Heard, at(port));
        }
        book.add_lobby_addresses(node(1), AddressOrigin::Heard, at(15));

        assert_eq!(book.lobby(node(1)).len(), KNOWN_ADDRESSES);
        assert_eq!(book.lobby(node(1))[..1], at(15));
    }

    #[test]
    fn working_address_precedes_discovered_and_listed_ones() {
        let book = AddressBook::default();
        book.add_lobby_addresses(node(1), AddressOrigin::Reached, at(1));

        for port in 2..=200 {
            book.add_lobby_addresses(node(1), AddressOrigin::Heard, at(port));
            book.add_lobby_addresses(node(1), AddressOrigin::Listed, at(port + 1_000));
        }
        book.add_lobby_addresses(node(1), AddressOrigin::Listed, at(1));

        assert_eq!(book.lobby(node(1))[..2], [at(1), at(200)].concat());
        assert_eq!(book.lobby(node(1)).len(), 1 + KNOWN_ADDRESSES + LISTED_ADDRESSES);
    }

    /// A machine with many bridges lists all their addresses, and its LAN address last.
    #[test]
    fn member_is_dialled_at_its_discovered_address_first_then_at_all() {
        let book = AddressBook::default();
        let bridge = |n: u8| format!("/ip4/172.{n}.0.1/tcp/4701").parse::<Multiaddr>().unwrap();
        let bridges: Vec<_> = (17..117).map(bridge).collect();
        let lan: Multiaddr = "/ip4/192.168.77.2/tcp/4701".parse().unwrap();

        let mut dialled = BTreeSet::new();
        for turn in 0..7 {
            let places = book.fabric(node(1), bridges.clone(), turn);
            dialled.extend(places.iter().take(MAX_DIAL_ADDRESSES).map(ToString::to_string));
        }
        let heard = "/ip4/192.168.77.2/tcp/4700".parse().unwrap();
        book.add_lobby_addresses(node(1), AddressOrigin::Heard, vec![heard]);

        assert_eq!(dialled.len(), bridges.len());
        assert_eq!(book.fabric(node(1), bridges, 3)[0], lan);
    }

    #[test]
    fn address_of_another_node_is_removed() {
        let book = AddressBook::default();
        book.add_lobby_addresses(node(1), AddressOrigin::Reached, at(1));
        book.add_lobby_addresses(node(1), AddressOrigin::Heard, at(2));

        book.remove_lobby_address(node(1), &at(1)[0]);

        assert_eq!(book.lobby(node(1)), at(2));
    }

    #[test]
    fn non_members_do_not_evict_members() {
        let book = AddressBook::default();
        book.set_members([node(0)].into());
        book.add_fabric_addresses(node(0), AddressOrigin::Reached, at(1));

        for n in 1..5000 {
            book.add_lobby_addresses(node(n), AddressOrigin::Heard, at(1));
        }

        assert_eq!(book.fabric(node(0), Vec::new(), 0), at(1));
        assert_eq!(book.snapshot().len(), 1);
        assert_eq!(book.lobby(node(1)), Vec::new());
        assert_eq!(book.lobby(node(4999)), at(1));
    }
}
