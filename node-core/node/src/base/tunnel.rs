//! Tunnels between members: byte streams whose first message states their purpose.
//!
//! Messages are preceded by their length in two bytes, big-endian. The bytes after them depend on
//! the purpose. Each feature defines its [`TunnelRequest`], and registers a handler in [`Tunnels`].

use std::{collections::BTreeMap, io, sync::Arc, time::Duration};

use covey_net::{Net, Tunnel};
use covey_types::{NodeId, certificate::Role, wire};
use futures::{FutureExt as _, future::BoxFuture};
use serde::{Serialize, de::DeserializeOwned};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    sync::watch,
    time::timeout,
};

use super::handlers::{self, Handlers};
#[cfg(test)]
pub(crate) use crate::corpus::check_tunnel as check_corpus;

/// First message of a tunnel.
pub trait TunnelRequest: Serialize + DeserializeOwned {
    /// Name by which the other member finds the handler.
    const NAME: &'static str;
    /// Lowest role that may open the tunnel; checked by the receiver.
    const ROLE: Role;
}

/// Handlers of the tunnels that other members open; cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Tunnels {
    handlers: Arc<Handlers<TunnelHandler>>,
}

/// Decodes a request of a member, and returns the future that serves its tunnel.
type TunnelHandler = dyn Fn(NodeId, &[u8], Tunnel) -> Option<BoxFuture<'static, ()>> + Send + Sync;

/// Timeout for the first message. The opening member writes it at once, so it takes one round trip.
/// That can be seconds while a snapshot fills a slow link.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

impl Tunnels {
    /// Registers the handler for tunnels whose first message is an `R`. The handler also receives
    /// the id of the member that opened the tunnel.
    pub fn register<R: TunnelRequest, F: Future<Output = ()> + Send + 'static>(
        &self,
        handler: impl Fn(NodeId, R, Tunnel) -> F + Send + Sync + 'static,
    ) {
        let decode_and_handle = move |from, fields: &[u8], tunnel| {
            let request: R = wire::from_bytes(fields).ok()?;
            Some(handler(from, request, tunnel).boxed())
        };
        self.handlers.insert(R::NAME, R::ROLE, Arc::new(decode_and_handle));
    }

    /// Serves a tunnel that the member `from` opened, until either side closes it. If that member
    /// is demoted meanwhile and may no longer make its request, the tunnel is closed early.
    pub(crate) async fn accept(
        self,
        from: NodeId,
        mut roles: watch::Receiver<BTreeMap<NodeId, Role>>,
        mut tunnel: Tunnel,
    ) {
        let Ok(Ok(request)) = timeout(REQUEST_TIMEOUT, read_bytes(&mut tunnel)).await else {
            return;
        };

        // If the peer is not a member, or its request is unknown, forbidden or malformed, we just
        // return. That drops the tunnel, which is all the answer it gets.
        let Some(role) = roles.borrow().get(&from).copied() else {
            return;
        };
        let Some((handler, fields)) = self.handlers.find(&request, role) else {
            return;
        };
        let Some(service) = handler(from, fields, tunnel) else {
            return;
        };

        // Being removed from the cluster does not count as a demotion. This very handler may be the
        // one that removes the member, and it must not be cancelled halfway. The network closes the
        // connection to a removed member anyway.
        let is_demoted = |roles: &BTreeMap<NodeId, Role>| {
            roles
                .get(&from)
                .is_some_and(|role| self.handlers.find(&request, *role).is_none())
        };
        let demotion = async { roles.wait_for(is_demoted).await.is_ok() };

        tokio::select! {
            () = service => {}
            true = demotion => tracing::debug!(peer = ?from, "closing tunnel of a demoted member"),
        }
    }
}

/// Opens a tunnel to a member, and writes its first message. The tunnel fails if the member goes
/// offline, even if its connection stays open.
///
/// # Errors
///
/// If the member is unreachable.
pub async fn open<R: TunnelRequest>(net: &Net, to: NodeId, request: &R) -> io::Result<Tunnel> {
    tokio::select! {
        tunnel = open_lasting(net, to, request) => Ok(net.watch_tunnel(to, tunnel?)),
        () = net.until_gone(to) => Err(io::ErrorKind::TimedOut.into()),
    }
}

/// Like [`open`], but the tunnel outlasts any silence that its connection survives, as a client's
/// own connection would. The caller decides when to give up.
pub(crate) async fn open_lasting<R: TunnelRequest>(
    net: &Net,
    to: NodeId,
    request: &R,
) -> io::Result<Tunnel> {
    let request = handlers::encode(R::NAME, request).map_err(io::Error::other)?;

    let mut tunnel = net.open_tunnel(to).await.map_err(io::Error::other)?;
    write_bytes(&mut tunnel, &request).await?;
    Ok(tunnel)
}

/// Writes a message.
///
/// # Errors
///
/// If the tunnel is closed, or the message exceeds 65,535 bytes.
pub async fn write<T: Serialize>(
    writer: &mut (impl AsyncWrite + Unpin),
    value: &T,
) -> io::Result<()> {
    let bytes = wire::to_bytes(value).map_err(io::Error::other)?;
    write_bytes(writer, &bytes).await
}

/// Reads a message.
///
/// # Errors
///
/// If the tunnel is closed, or the message is malformed.
pub async fn read<T: DeserializeOwned>(reader: &mut (impl AsyncRead + Unpin)) -> io::Result<T> {
    let bytes = read_bytes(reader).await?;
    wire::from_bytes(&bytes).map_err(io::Error::other)
}

async fn write_bytes(writer: &mut (impl AsyncWrite + Unpin), bytes: &[u8]) -> io::Result<()> {
    let length = u16::try_from(bytes.len()).map_err(io::Error::other)?;
    let message = [length.to_be_bytes().as_slice(), bytes].concat();

    writer.write_all(&message).await?;
    writer.flush().await
}

async fn read_bytes(reader: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let length = reader.read_u16().await?;

    let mut bytes = vec![0; usize::from(length)];
    reader.read_exact(&mut bytes).await?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use std::{future::pending, pin::pin};

    use serde::Deserialize;
    use tokio::io::duplex;

    use super::*;

    #[derive(Serialize, Deserialize)]
    struct WorkerRequest;

    impl TunnelRequest for WorkerRequest {
        const NAME: &'static str = "worker";
        const ROLE: Role = Role::Worker;
    }

    #[tokio::test]
    async fn open_tunnel_closes_when_the_role_no_longer_permits_it() {
        let member = NodeId([1; 32]);
        let tunnels = Tunnels::default();
        tunnels.register(|_, WorkerRequest, _| pending::<()>());
        let (roles, receiver) = watch::channel(BTreeMap::from([(member, Role::Admin)]));
        let (mut near_end, far_end) = duplex(64);
        let request = handlers::encode(WorkerRequest::NAME, &WorkerRequest).unwrap();
        write_bytes(&mut near_end, &request).await.unwrap();
        let mut service = pin!(tunnels.accept(member, receiver, Box::new(far_end)));

        let has_ended = [Role::Admin, Role::Worker, Role::Observer].map(|role| {
            roles.send_replace([(member, role)].into());
            service.as_mut().now_or_never().is_some()
        });

        assert_eq!(has_ended, [false, false, true]);
    }
}
