//! Gossipsub meshes: each message travels over several links.

use std::collections::BTreeSet;

/// Meshes of all machines.
///
/// In gossipsub, every peer selects six others (`mesh_n`), and a mesh is mutual, so a mesh has six
/// to twelve members. Here a machine selects three by a hash of the pair, and is selected by about
/// three. That makes six on average, and the same ones in every run of a seed.
#[derive(Debug)]
pub(crate) struct Meshes(Vec<Mesh>);

#[derive(Clone, Debug, Default)]
struct Mesh {
    /// Connected machines with their preference, the preferred ones first.
    connected: BTreeSet<(u64, usize)>,
    /// Machines that selected this machine.
    chosen_by: BTreeSet<usize>,
}

impl Meshes {
    /// Number of machines that each machine selects.
    const SELECTED_PEERS: usize = 3;

    pub(crate) fn new(machines: usize) -> Self {
        Self(vec![Mesh::default(); machines])
    }

    /// Connects two machines.
    pub(crate) fn connect(&mut self, first: usize, second: usize) {
        for (machine, peer) in [(first, second), (second, first)] {
            self.change(machine, |mesh| mesh.connected.insert((preference(machine, peer), peer)));
        }
    }

    /// Disconnects two machines.
    pub(crate) fn disconnect(&mut self, first: usize, second: usize) {
        for (machine, peer) in [(first, second), (second, first)] {
            self.change(machine, |mesh| mesh.connected.remove(&(preference(machine, peer), peer)));
        }
    }

    /// Returns the mesh of a machine: the peers that it selected, and those that selected it.
    pub(crate) fn members_of(&self, machine: usize) -> Vec<usize> {
        let Some(mesh) = self.0.get(machine) else {
            return Vec::new();
        };
        let selected_peers: Vec<usize> = mesh.chosen().collect();
        let selecting_peers = mesh
            .chosen_by
            .iter()
            .copied()
            .filter(|peer| !selected_peers.contains(peer));
        selecting_peers.chain(selected_peers.iter().copied()).collect()
    }

    /// Connected machines.
    pub(crate) fn connected(&self, machine: usize) -> Vec<usize> {
        let connected = self.0.get(machine).into_iter().flat_map(|mesh| &mesh.connected);
        connected.map(|(_, peer)| *peer).collect()
    }

    /// Applies `change` to the connections of a machine, and updates `chosen_by` of the peers that
    /// the machine selects or no longer selects.
    fn change(&mut self, machine: usize, change: impl FnOnce(&mut Mesh) -> bool) {
        let Some(mesh) = self.0.get_mut(machine) else { return };
        let before: Vec<usize> = mesh.chosen().collect();
        if !change(mesh) {
            return;
        }
        let after: Vec<usize> = mesh.chosen().collect();
        for peer in before.iter().filter(|peer| !after.contains(peer)) {
            if let Some(mesh) = self.0.get_mut(*peer) {
                mesh.chosen_by.remove(&machine);
            }
        }
        for peer in after.iter().filter(|peer| !before.contains(peer)) {
            if let Some(mesh) = self.0.get_mut(*peer) {
                mesh.chosen_by.insert(machine);
            }
        }
    }
}

impl Mesh {
    fn chosen(&self) -> impl Iterator<Item = usize> + '_ {
        self.connected
            .iter()
            .take(Meshes::SELECTED_PEERS)
            .map(|(_, peer)| *peer)
    }
}

/// Returns the rank of `peer` in the view of `machine`: a hash of both, by the finaliser of
/// `SplitMix64`. Lower ranks are preferred.
fn preference(machine: usize, peer: usize) -> u64 {
    let words = [machine, peer].map(|index| u64::try_from(index).unwrap_or(u64::MAX));
    words.into_iter().fold(0, |sum, word| {
        let mut z = (sum ^ word).wrapping_add(0x9e37_79b9_7f4a_7c15);
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    })
}
