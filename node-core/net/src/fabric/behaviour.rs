//! Builds the libp2p swarm of the fabric, the network that connects the members.
//!
//! *Lanes* (long-lived streams) carry the messages between two members, and gossipsub carries
//! publications to all of them. Kademlia finds a member's address, or the members that have some
//! content. libp2p's `identify` protocol tells Kademlia where each member listens.

#![expect(unreachable_code, reason = "the derive macro forwards events that can never occur")]

use std::time::Duration;

use libp2p::{
    PeerId, StreamProtocol, Swarm,
    allow_block_list::{self, AllowedPeers},
    connection_limits::{self, ConnectionLimits},
    identity::Keypair,
    swarm::{Config as SwarmConfig, NetworkBehaviour},
    yamux,
};
use libp2p_gossipsub as gossipsub;
use libp2p_identify as identify;
use libp2p_kad as kad;

use super::gossip;
use crate::{
    config::SourceScope,
    connection_limits::SourceLimits,
    lanes,
    limits::{FABRIC_PER_PEER, MAX_STREAMS, PENDING_CONNECTIONS},
    transport,
};

/// Timeout of a lookup in the routing table, which takes a round trip or two.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);
/// Idle timeout, long enough to have no effect: connections are closed explicitly.
const IDLE_TIMEOUT: Duration = Duration::from_secs(24 * 3600);

/// Protocols of the fabric. The allow list comes first, so that it denies other peers before any
/// protocol handles their connection.
#[derive(NetworkBehaviour)]
pub(crate) struct FabricBehaviour {
    pub(super) allowed: allow_block_list::Behaviour<AllowedPeers>,
    limits: connection_limits::Behaviour,
    sources: SourceLimits,
    pub(super) lanes: lanes::LanesBehaviour,
    pub(super) gossip: gossipsub::Behaviour,
    pub(super) routing: kad::Behaviour<kad::store::MemoryStore>,
    identify: identify::Behaviour,
}

type SetupError = Box<dyn std::error::Error + Send + Sync>;

/// Creates a swarm without listeners.
pub(crate) fn swarm(key: &Keypair) -> Result<Swarm<FabricBehaviour>, SetupError> {
    let config = SwarmConfig::with_tokio_executor().with_idle_connection_timeout(IDLE_TIMEOUT);
    let mut streams = yamux::Config::default();
    streams.set_max_num_streams(MAX_STREAMS);

    Ok(transport::swarm(key, streams, behaviour(key)?, config)?)
}

fn behaviour(key: &Keypair) -> Result<FabricBehaviour, SetupError> {
    let peer = key.public().to_peer_id();
    let limits = ConnectionLimits::default()
        .with_max_pending_incoming(Some(PENDING_CONNECTIONS))
        .with_max_established_per_peer(Some(FABRIC_PER_PEER));
    let identify = identify::Config::new("covey/1".to_owned(), key.public())
        .with_push_listen_addr_updates(true);

    Ok(FabricBehaviour {
        allowed: allow_block_list::Behaviour::default(),
        limits: connection_limits::Behaviour::new(limits),
        // Established connections per address are not limited, because any number of members may
        // run on one machine.
        sources: SourceLimits::new(SourceScope::Any, usize::MAX),
        lanes: lanes::LanesBehaviour::default(),
        gossip: gossip::behaviour(key)?,
        routing: routing(peer),
        identify: identify::Behaviour::new(identify),
    })
}

/// Creates a Kademlia routing table in server mode. By default, a node without a confirmed external
/// address stays a client, so no table would fill.
fn routing(peer: PeerId) -> kad::Behaviour<kad::store::MemoryStore> {
    let mut config = kad::Config::new(StreamProtocol::new("/covey/kad/1"));
    config
        .set_query_timeout(LOOKUP_TIMEOUT)
        .set_substreams_timeout(LOOKUP_TIMEOUT)
        // Announcements of content are passed to `Providers`, which bounds their number, instead of
        // being stored directly.
        .set_record_filtering(kad::StoreInserts::FilterBoth);

    let store = kad::store::MemoryStore::new(peer);
    let mut routing = kad::Behaviour::with_config(peer, store, config);
    routing.set_mode(Some(kad::Mode::Server));
    routing
}
