//! Builds the libp2p swarm of the lobby, the network for discovery and joining.
//!
//! Anyone on the LAN may connect, so the swarm has tight limits and only two request-response
//! protocols: one for the requests of nodes, and one for diagnostic checks.

#![expect(unreachable_code, reason = "the derive macro forwards events that can never occur")]

use libp2p::{
    Swarm,
    connection_limits::{self, ConnectionLimits},
    identity::Keypair,
    request_response::{self, ProtocolSupport},
    swarm::{Config as SwarmConfig, NetworkBehaviour},
    yamux,
};

use super::{
    checks,
    codec::{LobbyCodec, PROTOCOL},
};
use crate::{
    config::SourceScope,
    connection_limits::SourceLimits,
    error::{NetError, Network},
    limits::{
        LOBBY_CONNECTIONS, LOBBY_IDLE_TIMEOUT, LOBBY_PER_ADDRESS, LOBBY_PER_PEER, LOBBY_REQUESTS,
        LOBBY_STREAMS, LOBBY_TIMEOUT, PENDING_CONNECTIONS,
    },
    transport,
};

/// Protocols of the lobby; the connection limits come first.
#[derive(NetworkBehaviour)]
pub(crate) struct LobbyBehaviour {
    limits: connection_limits::Behaviour,
    sources: SourceLimits,
    pub(super) requests: request_response::Behaviour<LobbyCodec>,
    pub(crate) checks: request_response::Behaviour<LobbyCodec>,
}

/// Creates a swarm without listeners.
pub(crate) fn swarm(key: &Keypair, scope: SourceScope) -> Result<Swarm<LobbyBehaviour>, NetError> {
    let mut yamux = yamux::Config::default();
    yamux.set_max_num_streams(LOBBY_STREAMS);
    let config = SwarmConfig::with_tokio_executor()
        .with_idle_connection_timeout(LOBBY_IDLE_TIMEOUT)
        .with_max_negotiating_inbound_streams(LOBBY_REQUESTS);

    transport::swarm(key, yamux, behaviour(scope), config)
        .map_err(|error| NetError::Setup { network: Network::Lobby, source: Box::new(error) })
}

fn behaviour(scope: SourceScope) -> LobbyBehaviour {
    let limits = ConnectionLimits::default()
        .with_max_pending_incoming(Some(PENDING_CONNECTIONS))
        .with_max_established_incoming(Some(LOBBY_CONNECTIONS))
        .with_max_established_per_peer(Some(LOBBY_PER_PEER));
    let requests = request_response::Config::default()
        .with_request_timeout(LOBBY_TIMEOUT)
        .with_max_concurrent_streams(LOBBY_REQUESTS);

    LobbyBehaviour {
        limits: connection_limits::Behaviour::new(limits),
        sources: SourceLimits::new(scope, LOBBY_PER_ADDRESS),
        checks: request_response::Behaviour::new(
            [(checks::PROTOCOL, ProtocolSupport::Full)],
            requests.clone(),
        ),
        requests: request_response::Behaviour::new([(PROTOCOL, ProtocolSupport::Full)], requests),
    }
}
