//! Bare stream of libp2p between two swarms with the transport of the fabric: the least that a
//! request to another node costs. The server has a thread of its own, as another node has.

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

use super::super::consensus::refused;
use crate::{backend::PART, error::BenchError};

const PROTOCOL: StreamProtocol = StreamProtocol::new("/bench/1");
/// Bytes of a request: those of a small HTTP request. The first eight are the length of the answer.
const REQUEST: usize = 64;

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
        let (started, server) = oneshot::channel();
        // Ends with this process.
        drop(thread::spawn(move || runtime.block_on(run_server(started))));
        let (peer, address) = server.await.map_err(|error| refused("listen", &error))??;

        let mut client = swarm()?;
        let dial = DialOpts::peer_id(peer).addresses(vec![address]).build();
        client.dial(dial).map_err(|error| refused("dial", &error))?;
        loop {
            let event = client.select_next_some().await;
            if let SwarmEvent::OutgoingConnectionError { error, .. } = &event {
                return Err(refused("dial", error));
            }
            if matches!(event, SwarmEvent::ConnectionEstablished { .. }) {
                break;
            }
        }
        let mut control = client.behaviour().new_control();
        drop(tokio::spawn(drive(client)));
        let stream = control.open_stream(peer, PROTOCOL).await;
        let stream = stream.map_err(|error| refused("open a stream", &error))?;
        Ok(Self { stream, buffer: vec![0; PART] })
    }

    /// Requests `length` bytes, and reads them.
    pub(super) async fn get(&mut self, length: usize) -> io::Result<()> {
        let mut request = length.to_be_bytes().to_vec();
        request.resize(REQUEST, 0);
        self.stream.write_all(&request).await?;
        self.stream.flush().await?;
        let mut left = length;
        while left > 0 {
            let read = self.stream.read(&mut self.buffer).await?;
            if read == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            left = left.saturating_sub(read);
        }
        Ok(())
    }
}

fn swarm() -> Result<Swarm<Behaviour>, BenchError> {
    let key = Keypair::generate_ed25519();
    let noise = noise::Config::new(&key).map_err(|error| refused("noise", &error))?;
    let transport = tcp::tokio::Transport::new(tcp::Config::default().nodelay(true))
        .upgrade(Version::V1Lazy)
        .authenticate(noise)
        .multiplex(yamux::Config::default())
        .boxed();
    let config = Config::with_tokio_executor();
    Ok(Swarm::new(transport, Behaviour::new(), key.public().to_peer_id(), config))
}

/// Listens on loopback, and answers the requests of clients. `started` gets the address.
async fn run_server(started: oneshot::Sender<Result<(PeerId, Multiaddr), BenchError>>) {
    match listen().await {
        Ok((server, accepted, address)) => {
            drop(tokio::spawn(serve(accepted)));
            let _client_gone = started.send(Ok((*server.local_peer_id(), address)));
            drive(server).await;
        }
        Err(error) => drop(started.send(Err(error))),
    }
}

async fn listen() -> Result<(Swarm<Behaviour>, IncomingStreams, Multiaddr), BenchError> {
    let mut server = swarm()?;
    let loopback = Multiaddr::from(Ipv4Addr::LOCALHOST).with(Protocol::Tcp(0));
    server.listen_on(loopback).map_err(|error| refused("listen", &error))?;
    let address = loop {
        if let SwarmEvent::NewListenAddr { address, .. } = server.select_next_some().await {
            break address;
        }
    };
    let accepted = server.behaviour().new_control().accept(PROTOCOL);
    let accepted = accepted.map_err(|error| refused("accept", &error))?;
    Ok((server, accepted, address))
}

async fn drive(mut swarm: Swarm<Behaviour>) {
    loop {
        drop(swarm.select_next_some().await);
    }
}

async fn serve(mut accepted: IncomingStreams) {
    while let Some((_, stream)) = accepted.next().await {
        drop(tokio::spawn(answer(stream)));
    }
}

/// Answers requests until the client closes the stream.
async fn answer(mut stream: Stream) -> io::Result<()> {
    let mut request = vec![0; REQUEST];
    let part = vec![0; PART];
    loop {
        stream.read_exact(&mut request).await?;
        let mut left = request.first_chunk().map_or(0, |length| usize::from_be_bytes(*length));
        while left > 0 {
            let part = part.get(..left).unwrap_or(&part);
            stream.write_all(part).await?;
            left -= part.len();
        }
        stream.flush().await?;
    }
}
