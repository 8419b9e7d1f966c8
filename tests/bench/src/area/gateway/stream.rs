//! Bare libp2p stream between two swarms with the transport of the fabric, which shows the minimum
//! cost of a request to another node. The server runs on its own thread, like a separate node.

use std::{io, net::Ipv4Addr, thread};

use futures::{AsyncReadExt as _, AsyncWriteExt as _, StreamExt as _};
use libp2p::{
    Multiaddr, PeerId, Stream, StreamProtocol, Swarm, Transport as _,
    core::upgrade::Version,
    identity::Keypair,
    multiaddr::Protocol,
    noise,
    swarm::{Config, SwarmEvent, dial_opts::DialOpts},
    tcp, yamux,
};
use libp2p_stream::{Behaviour, IncomingStreams};
use tokio::{runtime::Builder, sync::oneshot};

use super::super::consensus::refused_error;
use crate::{backend::PART_BYTES, error::BenchError};

const PROTOCOL: StreamProtocol = StreamProtocol::new("/bench/1");
/// Size of a request, equal to that of a small HTTP request. The first eight bytes hold the length
/// of the response.
const REQUEST_BYTES: usize = 64;

/// Client's end of a stream.
#[derive(Debug)]
pub(super) struct BareStream {
    stream: Stream,
    buffer: Vec<u8>,
}

impl BareStream {
    /// Connects two swarms on loopback, and opens a stream.
    pub(super) async fn open() -> Result<Self, BenchError> {
        let runtime = Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(BenchError::io("start a runtime"))?;
        let (address_sender, address_receiver) = oneshot::channel();
        // The thread is detached, and ends with this process.
        drop(thread::spawn(move || runtime.block_on(run_server(address_sender))));
        let (peer, address) = address_receiver
            .await
            .map_err(|error| refused_error("listen", &error))??;

        let mut client = swarm()?;
        let dial = DialOpts::peer_id(peer).addresses(vec![address]).build();
        client.dial(dial).map_err(|error| refused_error("dial", &error))?;
        loop {
            let event = client.select_next_some().await;
            if let SwarmEvent::OutgoingConnectionError { error, .. } = &event {
                return Err(refused_error("dial", error));
            }
            if matches!(event, SwarmEvent::ConnectionEstablished { .. }) {
                break;
            }
        }
        let mut control = client.behaviour().new_control();
        drop(tokio::spawn(drive(client)));
        let stream = control.open_stream(peer, PROTOCOL).await;
        let stream = stream.map_err(|error| refused_error("open a stream", &error))?;
        Ok(Self { stream, buffer: vec![0; PART_BYTES] })
    }

    /// Requests `length` bytes, and reads them.
    pub(super) async fn get(&mut self, length: usize) -> io::Result<()> {
        let mut request = length.to_be_bytes().to_vec();
        request.resize(REQUEST_BYTES, 0);
        self.stream.write_all(&request).await?;
        self.stream.flush().await?;
        let mut remaining = length;
        while remaining > 0 {
            let count = self.stream.read(&mut self.buffer).await?;
            if count == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            remaining = remaining.saturating_sub(count);
        }
        Ok(())
    }
}

fn swarm() -> Result<Swarm<Behaviour>, BenchError> {
    let key = Keypair::generate_ed25519();
    let noise = noise::Config::new(&key).map_err(|error| refused_error("noise", &error))?;
    let transport = tcp::tokio::Transport::new(tcp::Config::default().nodelay(true))
        .upgrade(Version::V1Lazy)
        .authenticate(noise)
        .multiplex(yamux::Config::default())
        .boxed();
    let config = Config::with_tokio_executor();
    Ok(Swarm::new(transport, Behaviour::new(), key.public().to_peer_id(), config))
}

/// Listens on loopback, and answers the requests of clients. Sends the peer id and address of the
/// server to `address_sender`.
async fn run_server(address_sender: oneshot::Sender<Result<(PeerId, Multiaddr), BenchError>>) {
    match listen().await {
        Ok((server, incoming_streams, address)) => {
            drop(tokio::spawn(serve(incoming_streams)));
            let _client_gone = address_sender.send(Ok((*server.local_peer_id(), address)));
            drive(server).await;
        }
        Err(error) => drop(address_sender.send(Err(error))),
    }
}

async fn listen() -> Result<(Swarm<Behaviour>, IncomingStreams, Multiaddr), BenchError> {
    let mut server = swarm()?;
    let loopback = Multiaddr::from(Ipv4Addr::LOCALHOST).with(Protocol::Tcp(0));
    server
        .listen_on(loopback)
        .map_err(|error| refused_error("listen", &error))?;
    let address = loop {
        if let SwarmEvent::NewListenAddr { address, .. } = server.select_next_some().await {
            break address;
        }
    };
    let incoming_streams = server.behaviour().new_control().accept(PROTOCOL);
    let incoming_streams = incoming_streams.map_err(|error| refused_error("accept", &error))?;
    Ok((server, incoming_streams, address))
}

/// Polls `swarm` for ever, so that its connections make progress; the events are not needed.
async fn drive(mut swarm: Swarm<Behaviour>) {
    loop {
        drop(swarm.select_next_some().await);
    }
}

async fn serve(mut incoming_streams: IncomingStreams) {
    while let Some((_, stream)) = incoming_streams.next().await {
        drop(tokio::spawn(answer(stream)));
    }
}

/// Answers requests until the client closes the stream.
async fn answer(mut stream: Stream) -> io::Result<()> {
    let mut request = vec![0; REQUEST_BYTES];
    let part = vec![0; PART_BYTES];
    loop {
        stream.read_exact(&mut request).await?;
        let mut remaining = request
            .first_chunk()
            .map_or(0, |length| usize::from_be_bytes(*length));
        while remaining > 0 {
            let part = part.get(..remaining).unwrap_or(&part);
            stream.write_all(part).await?;
            remaining -= part.len();
        }
        stream.flush().await?;
    }
}
