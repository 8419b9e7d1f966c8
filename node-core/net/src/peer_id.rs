//! Conversion between peer ids of libp2p and node ids: both are the same Ed25519 public key.

use covey_types::NodeId;
use libp2p::{
    PeerId,
    identity::{Keypair, PublicKey, ed25519},
};

/// Multihash code that means "not hashed". An Ed25519 key is so short that its peer id contains it.
const IDENTITY: u64 = 0;

/// Returns the node with the key of `peer`; `None` for a key other than Ed25519.
pub(super) fn node_of(peer: &PeerId) -> Option<NodeId> {
    let hash = peer.as_ref();
    if hash.code() != IDENTITY {
        return None;
    }

    let key = PublicKey::try_decode_protobuf(hash.digest()).ok()?;
    let key = key.try_into_ed25519().ok()?;
    Some(NodeId(key.to_bytes()))
}

/// Returns the peer id of `node`; `None` if the node id is not a valid key.
pub(super) fn peer_of(node: NodeId) -> Option<PeerId> {
    let key = ed25519::PublicKey::try_from_bytes(&node.0).ok()?;
    Some(PublicKey::from(key).to_peer_id())
}

/// Returns the key pair of a secret; `None` if libp2p rejects the secret.
pub(super) fn keypair(mut secret: [u8; 32]) -> Option<Keypair> {
    Keypair::ed25519_from_bytes(&mut secret).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_id_and_peer_id_are_one_key() {
        let pair = keypair([7; 32]).unwrap();
        let peer = pair.public().to_peer_id();

        let node = node_of(&peer).unwrap();

        assert_eq!(peer_of(node), Some(peer));
        assert_eq!(node.0, pair.public().try_into_ed25519().unwrap().to_bytes());
    }

    #[test]
    fn peer_without_an_ed25519_key_has_no_node_id() {
        let peer = PeerId::random();

        assert_eq!(node_of(&peer), None);
    }
}
