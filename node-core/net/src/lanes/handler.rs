//! Streams of a connection: opens lanes and tunnels, and accepts those of the peer.
//!
//! A *lane* is a long-lived stream for one kind of messages, and a *tunnel* carries one connection
//! of a client to an agent. The handler only negotiates the protocol of a stream, and then hands
//! the stream over; other tasks read and write it.

use std::{
    collections::VecDeque,
    future::{Ready, ready},
    task::{Context, Poll},
};

use libp2p::{
    Stream, StreamProtocol,
    core::{InboundUpgrade, OutboundUpgrade, UpgradeInfo},
    swarm::{
        ConnectionHandler, ConnectionHandlerEvent, SubstreamProtocol,
        handler::{
            ConnectionEvent, DialUpgradeError, FullyNegotiatedInbound, FullyNegotiatedOutbound,
        },
    },
};
use tokio::sync::oneshot;

use super::Lane;
use crate::{
    event::{FabricTunnel, TunnelGuard},
    limits::STREAM_TIMEOUT,
};

/// Stream event of a connection.
#[derive(Debug)]
pub(crate) enum StreamEvent {
    /// Outgoing stream, open for writing.
    Opened(Lane, Stream),
    /// Incoming stream, open for reading.
    Accepted(Lane, Stream),
    /// Outgoing stream refused by the peer.
    Refused(Lane),
    /// Tunnel opened by the peer.
    Tunnel(Stream),
}

/// Stream to open.
#[derive(Debug)]
pub(crate) enum StreamRequest {
    Lane(Lane),
    /// Tunnel; the sender is dropped if the peer refuses the stream.
    Tunnel(TunnelGuard, oneshot::Sender<FabricTunnel>),
    /// Stream that is closed at once. Its negotiation shows that the connection works; the sender
    /// is dropped if it does not.
    Probe(oneshot::Sender<()>),
}

/// Connection handler that opens and accepts streams.
#[derive(Debug)]
pub(crate) struct LanesHandler {
    to_open: VecDeque<StreamRequest>,
    events: VecDeque<StreamEvent>,
}

impl LanesHandler {
    /// Creates a handler that opens every lane at once.
    pub(super) fn new() -> Self {
        Self { to_open: Lane::ALL.map(StreamRequest::Lane).into(), events: VecDeque::new() }
    }
}

impl ConnectionHandler for LanesHandler {
    type FromBehaviour = StreamRequest;
    type ToBehaviour = StreamEvent;
    type InboundProtocol = Protocols;
    type OutboundProtocol = Protocols;
    type InboundOpenInfo = ();
    type OutboundOpenInfo = StreamRequest;

    fn listen_protocol(&self) -> SubstreamProtocol<Protocols> {
        SubstreamProtocol::new(Protocols::All, ()).with_timeout(STREAM_TIMEOUT)
    }

    fn connection_keep_alive(&self) -> bool {
        true
    }

    fn poll(
        &mut self,
        _: &mut Context<'_>,
    ) -> Poll<ConnectionHandlerEvent<Protocols, StreamRequest, StreamEvent>> {
        if let Some(event) = self.events.pop_front() {
            return Poll::Ready(ConnectionHandlerEvent::NotifyBehaviour(event));
        }
        let Some(request) = self.to_open.pop_front() else {
            return Poll::Pending;
        };

        let kind = match &request {
            StreamRequest::Lane(lane) => StreamKind::Lane(*lane),
            StreamRequest::Tunnel(..) => StreamKind::Tunnel,
            StreamRequest::Probe(_) => StreamKind::Probe,
        };
        let protocol =
            SubstreamProtocol::new(Protocols::One(kind), request).with_timeout(STREAM_TIMEOUT);
        Poll::Ready(ConnectionHandlerEvent::OutboundSubstreamRequest { protocol })
    }

    fn on_behaviour_event(&mut self, request: StreamRequest) {
        self.to_open.push_back(request);
    }

    fn on_connection_event(
        &mut self,
        event: ConnectionEvent<'_, Protocols, Protocols, (), StreamRequest>,
    ) {
        let event = match event {
            ConnectionEvent::FullyNegotiatedInbound(FullyNegotiatedInbound {
                protocol: (kind, stream),
                ..
            }) => match kind {
                StreamKind::Lane(lane) => StreamEvent::Accepted(lane, stream),
                StreamKind::Tunnel => StreamEvent::Tunnel(stream),
                // The negotiation itself has answered the probe.
                StreamKind::Probe => return,
            },
            ConnectionEvent::FullyNegotiatedOutbound(FullyNegotiatedOutbound {
                protocol: (_, stream),
                info,
            }) => match info {
                StreamRequest::Lane(lane) => StreamEvent::Opened(lane, stream),
                StreamRequest::Tunnel(guard, reply) => {
                    // The requester may have given up.
                    let _ = reply.send(FabricTunnel::new(stream, guard));
                    return;
                }
                StreamRequest::Probe(reply) => {
                    let _ = reply.send(());
                    return;
                }
            },
            ConnectionEvent::DialUpgradeError(DialUpgradeError {
                info: StreamRequest::Lane(lane),
                ..
            }) => StreamEvent::Refused(lane),
            _ => return,
        };

        self.events.push_back(event);
    }
}

/// Purpose of a stream.
#[derive(Clone, Copy, Debug)]
pub(crate) enum StreamKind {
    Lane(Lane),
    /// Bytes between a client and the port of an agent.
    Tunnel,
    Probe,
}

/// Protocols to negotiate for a stream. The negotiation yields the raw stream and its kind.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Protocols {
    /// All protocols, for an incoming stream.
    All,
    /// Protocol of an outgoing stream.
    One(StreamKind),
}

/// Kind of stream, with the protocol name under which it is negotiated.
#[derive(Clone, Debug)]
pub(crate) struct NamedProtocol {
    kind: StreamKind,
    name: StreamProtocol,
}

impl From<StreamKind> for NamedProtocol {
    fn from(kind: StreamKind) -> Self {
        let name = match kind {
            StreamKind::Lane(lane) => lane.protocol(),
            StreamKind::Tunnel => StreamProtocol::new("/covey/tunnel/1"),
            StreamKind::Probe => StreamProtocol::new("/covey/probe/1"),
        };
        Self { kind, name }
    }
}

impl AsRef<str> for NamedProtocol {
    fn as_ref(&self) -> &str {
        self.name.as_ref()
    }
}

impl UpgradeInfo for Protocols {
    type Info = NamedProtocol;
    type InfoIter = std::vec::IntoIter<NamedProtocol>;

    fn protocol_info(&self) -> Self::InfoIter {
        let kinds: Vec<NamedProtocol> = match self {
            Self::All => Lane::ALL
                .into_iter()
                .map(StreamKind::Lane)
                .chain([StreamKind::Tunnel, StreamKind::Probe])
                .map(NamedProtocol::from)
                .collect(),
            Self::One(kind) => vec![NamedProtocol::from(*kind)],
        };
        kinds.into_iter()
    }
}

impl InboundUpgrade<Stream> for Protocols {
    type Output = (StreamKind, Stream);
    type Error = !;
    type Future = Ready<Result<Self::Output, !>>;

    fn upgrade_inbound(self, stream: Stream, protocol: NamedProtocol) -> Self::Future {
        ready(Ok((protocol.kind, stream)))
    }
}

impl OutboundUpgrade<Stream> for Protocols {
    type Output = (StreamKind, Stream);
    type Error = !;
    type Future = Ready<Result<Self::Output, !>>;

    fn upgrade_outbound(self, stream: Stream, protocol: NamedProtocol) -> Self::Future {
        ready(Ok((protocol.kind, stream)))
    }
}
