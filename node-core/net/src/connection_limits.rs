//! Connection limits by source address.
//!
//! libp2p limits connections in total and per peer id, but a peer can invent any number of ids.
//! Both networks therefore also count by IP address, so that one machine cannot lock the others
//! out.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    task::{Context, Poll},
};

use libp2p::{
    Multiaddr, PeerId,
    core::{Endpoint, transport::PortUse},
    swarm::{
        ConnectionClosed, ConnectionDenied, ConnectionId, FromSwarm, ListenFailure,
        NetworkBehaviour, THandler, THandlerInEvent, THandlerOutEvent, ToSwarm, dummy,
    },
};

use super::{address, config::SourceScope, interfaces, limits::PENDING_PER_ADDRESS};

/// Denies incoming connections from an address that is out of scope or has reached its limit.
#[derive(Debug)]
pub(super) struct SourceLimits {
    scope: SourceScope,
    /// Maximum number of established connections per address.
    established_limit: usize,
    /// Incoming connections that are still in their handshake.
    pending: SourceCounts,
    established: SourceCounts,
}

/// Connections, and their number per address.
#[derive(Debug, Default)]
struct SourceCounts {
    connections: BTreeMap<ConnectionId, IpAddr>,
    addresses: BTreeMap<IpAddr, usize>,
}

/// Error for an address that has reached its limit.
#[derive(Debug, thiserror::Error)]
#[error("{0} has reached its connection limit")]
struct SourceLimitReached(IpAddr);

/// Error for an address outside [`SourceScope::Local`].
#[derive(Debug, thiserror::Error)]
#[error("{0} is not in a local network")]
struct SourceNotLocal(IpAddr);

impl SourceLimits {
    /// Creates the limits with `established_limit` established connections per address.
    pub(super) fn new(scope: SourceScope, established_limit: usize) -> Self {
        Self {
            scope,
            established_limit,
            pending: SourceCounts::default(),
            established: SourceCounts::default(),
        }
    }
}

impl SourceCounts {
    /// Counts a connection, or denies it if its address already has `limit` connections.
    fn add(
        &mut self,
        connection: ConnectionId,
        address: &Multiaddr,
        limit: usize,
    ) -> Result<(), ConnectionDenied> {
        let Some(ip) = address::ip_of(address) else {
            return Ok(());
        };
        let count = self.addresses.get(&ip).copied().unwrap_or_default();
        if count >= limit {
            return Err(ConnectionDenied::new(SourceLimitReached(ip)));
        }

        self.addresses.insert(ip, count + 1);
        self.connections.insert(connection, ip);
        Ok(())
    }

    fn remove(&mut self, connection: ConnectionId) {
        let Some(ip) = self.connections.remove(&connection) else {
            return;
        };
        if let Some(count) = self.addresses.get_mut(&ip) {
            *count -= 1;
            if *count == 0 {
                self.addresses.remove(&ip);
            }
        }
    }
}

impl NetworkBehaviour for SourceLimits {
    type ConnectionHandler = dummy::ConnectionHandler;
    type ToSwarm = !;

    fn handle_pending_inbound_connection(
        &mut self,
        connection: ConnectionId,
        _: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<(), ConnectionDenied> {
        if self.scope == SourceScope::Local
            && let Some(ip) = address::ip_of(remote)
            && !interfaces::is_local(ip)
        {
            return Err(ConnectionDenied::new(SourceNotLocal(ip)));
        }

        self.pending.add(connection, remote, PENDING_PER_ADDRESS)
    }

    fn handle_established_inbound_connection(
        &mut self,
        connection: ConnectionId,
        _: PeerId,
        _: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        self.pending.remove(connection);
        self.established.add(connection, remote, self.established_limit)?;
        Ok(dummy::ConnectionHandler)
    }

    fn handle_established_outbound_connection(
        &mut self,
        _: ConnectionId,
        _: PeerId,
        _: &Multiaddr,
        _: Endpoint,
        _: PortUse,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        Ok(dummy::ConnectionHandler)
    }

    fn on_swarm_event(&mut self, event: FromSwarm<'_>) {
        match event {
            FromSwarm::ConnectionClosed(ConnectionClosed { connection_id, .. }) => {
                self.established.remove(connection_id);
            }
            // Raised for inbound connections that another behaviour denied, too.
            FromSwarm::ListenFailure(ListenFailure { connection_id, .. }) => {
                self.pending.remove(connection_id);
                self.established.remove(connection_id);
            }
            _ => {}
        }
    }

    fn on_connection_handler_event(
        &mut self,
        _: PeerId,
        _: ConnectionId,
        event: THandlerOutEvent<Self>,
    ) {
        match event {}
    }

    fn poll(&mut self, _: &mut Context<'_>) -> Poll<ToSwarm<!, THandlerInEvent<Self>>> {
        Poll::Pending
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NetConfig;

    #[test]
    fn lobby_denies_the_internet_before_the_handshake_by_default() {
        let is_accepted = |scope, ip: &str| {
            let remote = address::tcp(ip.parse().unwrap(), 1);
            let connection = ConnectionId::new_unchecked(1);
            let mut limits = SourceLimits::new(scope, 1);
            limits
                .handle_pending_inbound_connection(connection, &remote, &remote)
                .is_ok()
        };
        let default_scope = NetConfig::new([1; 32]).lobby_sources;

        for ip in
            ["127.0.0.1", "192.168.7.7", "100.64.0.7", "::ffff:10.0.0.7", "fe80::7", "fd77::7"]
        {
            assert!(is_accepted(default_scope, ip), "{ip}");
        }
        for ip in ["8.8.8.8", "::ffff:8.8.8.8", "2001:4860:4860::8888"] {
            assert!(!is_accepted(default_scope, ip), "{ip}");
            assert!(is_accepted(SourceScope::Any, ip), "{ip}");
        }
    }

    #[test]
    fn address_regains_a_slot_when_a_connection_ends() {
        let mut counts = SourceCounts::default();
        let address: Multiaddr = "/ip4/10.0.0.1/tcp/1".parse().unwrap();
        let other_address: Multiaddr = "/ip4/10.0.0.2/tcp/1".parse().unwrap();
        let id = ConnectionId::new_unchecked;
        counts.add(id(1), &address, 2).unwrap();
        counts.add(id(2), &address, 2).unwrap();

        assert!(counts.add(id(3), &address, 2).is_err());
        assert!(counts.add(id(4), &other_address, 2).is_ok());
        counts.remove(id(1));

        assert!(counts.add(id(5), &address, 2).is_ok());
    }
}
