//! libp2p behaviour for the streams between members: *lanes*, which are long-lived and carry
//! messages, and *tunnels*, which each carry one client's connection to an agent.
//!
//! libp2p runs one handler per connection. This behaviour only relays between those handlers and
//! the task that owns the swarm: it passes requests for streams down, and open streams up.

use std::{
    collections::VecDeque,
    task::{Context, Poll, Waker},
};

use libp2p::{
    Multiaddr, PeerId,
    core::{Endpoint, transport::PortUse},
    swarm::{
        ConnectionDenied, ConnectionId, FromSwarm, NetworkBehaviour, NotifyHandler, THandler,
        THandlerInEvent, THandlerOutEvent, ToSwarm,
    },
};

use super::{
    Lane,
    handler::{LanesHandler, StreamEvent, StreamRequest},
};

/// Stream event with its connection.
#[derive(Debug)]
pub(crate) enum LaneEvent {
    /// Outgoing stream is open for writing.
    Opened { connection: ConnectionId, lane: Lane, stream: libp2p::Stream },
    /// Incoming stream is open for reading.
    Accepted { connection: ConnectionId, lane: Lane, stream: libp2p::Stream },
    /// Peer refused an outgoing stream.
    Refused { connection: ConnectionId, lane: Lane },
    /// Peer opened a tunnel.
    Tunnel { connection: ConnectionId, stream: libp2p::Stream },
}

/// Opens the lanes of all connections and reports the streams of both sides.
#[derive(Debug, Default)]
pub(crate) struct LanesBehaviour {
    /// Events and requests that the swarm has not polled yet.
    pending: VecDeque<ToSwarm<LaneEvent, StreamRequest>>,
    waker: Option<Waker>,
}

impl LanesBehaviour {
    /// Opens a stream on a connection.
    pub(crate) fn open(&mut self, peer_id: PeerId, connection: ConnectionId, event: StreamRequest) {
        let handler = NotifyHandler::One(connection);
        self.pending
            .push_back(ToSwarm::NotifyHandler { peer_id, handler, event });

        if let Some(waker) = self.waker.take() {
            waker.wake();
        }
    }
}

impl NetworkBehaviour for LanesBehaviour {
    type ConnectionHandler = LanesHandler;
    type ToSwarm = LaneEvent;

    fn handle_established_inbound_connection(
        &mut self,
        _: ConnectionId,
        _: PeerId,
        _: &Multiaddr,
        _: &Multiaddr,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        Ok(LanesHandler::new())
    }

    fn handle_established_outbound_connection(
        &mut self,
        _: ConnectionId,
        _: PeerId,
        _: &Multiaddr,
        _: Endpoint,
        _: PortUse,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        Ok(LanesHandler::new())
    }

    fn on_swarm_event(&mut self, _: FromSwarm<'_>) {}

    fn on_connection_handler_event(
        &mut self,
        _: PeerId,
        connection: ConnectionId,
        event: THandlerOutEvent<Self>,
    ) {
        let event = match event {
            StreamEvent::Opened(lane, stream) => LaneEvent::Opened { connection, lane, stream },
            StreamEvent::Accepted(lane, stream) => LaneEvent::Accepted { connection, lane, stream },
            StreamEvent::Refused(lane) => LaneEvent::Refused { connection, lane },
            StreamEvent::Tunnel(stream) => LaneEvent::Tunnel { connection, stream },
        };

        self.pending.push_back(ToSwarm::GenerateEvent(event));
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<ToSwarm<LaneEvent, THandlerInEvent<Self>>> {
        if let Some(event) = self.pending.pop_front() {
            return Poll::Ready(event);
        }

        self.waker = Some(cx.waker().clone());
        Poll::Pending
    }
}
