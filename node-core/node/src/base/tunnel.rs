//! Tunnels between members: byte streams whose first message states their purpose.
//!
//! Messages are preceded by their length in two bytes, big-endian. The bytes after them depend on
//! the purpose. Each feature defines its [`TunnelRequest`], and registers a handler in [`Tunnels`].

use std::{io, sync::Arc, time::Duration};

use covey_net::{Net, Tunnel};
use covey_types::{NodeId, certificate::Role, wire};
use futures::{FutureExt as _, future::BoxFuture};
use serde::{Serialize, de::DeserializeOwned};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    time::timeout,
};

use super::handlers::{self, Handlers};

/// First message of a tunnel.
pub(crate) trait TunnelRequest: Serialize + DeserializeOwned {
    /// Name by which the other member finds the handler.
    const NAME: &'static str;
    /// Lowest role that may open the tunnel; checked by the receiver.
    const ROLE: Role;
}

/// Handlers of the tunnels that other members open; cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tunnels(Arc<Handlers<TunnelHandler>>);

/// Decodes a request of a member, and returns the future that serves its tunnel.
type TunnelHandler = dyn Fn(NodeId, &[u8], Tunnel) -> Option<BoxFuture<'static, ()>> + Send + Sync;

/// Timeout for the first message. The opening member writes it at once, so it takes one round trip.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

impl Tunnels {
    /// Registers the handler for tunnels whose first message is an `R`. The handler also receives
    /// the id of the member that opened the tunnel.
    pub(crate) fn register<R: TunnelRequest, F: Future<Output = ()> + Send + 'static>(
        &self,
        handler: impl Fn(NodeId, R, Tunnel) -> F + Send + Sync + 'static,
    ) {
        let decode_and_handle = move |from, fields: &[u8], tunnel| {
            Some(handler(from, wire::from_bytes(fields).ok()?, tunnel).boxed())
        };
        self.0.insert(R::NAME, R::ROLE, Arc::new(decode_and_handle));
    }

    /// Serves a tunnel that the member `from` opened, until either side closes it. Closes the
    /// tunnel at once if `role`, the role of that member, does not permit its request.
    pub(crate) async fn accept(self, from: NodeId, role: Role, mut tunnel: Tunnel) {
        let Ok(Ok(request)) = timeout(REQUEST_TIMEOUT, read_bytes(&mut tunnel)).await else {
            return;
        };
        let Some((handler, fields)) = self.0.find(&request, role) else { return };
        if let Some(future) = handler(from, fields, tunnel) {
            future.await;
        }
    }
}

/// Opens a tunnel to a member, and writes its first message.
pub(crate) async fn open<R: TunnelRequest>(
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
pub(crate) async fn write<T: Serialize>(
    writer: &mut (impl AsyncWrite + Unpin),
    value: &T,
) -> io::Result<()> {
    let bytes = wire::to_bytes(value).map_err(io::Error::other)?;
    write_bytes(writer, &bytes).await
}

/// Reads a message.
pub(crate) async fn read<T: DeserializeOwned>(
    reader: &mut (impl AsyncRead + Unpin),
) -> io::Result<T> {
    wire::from_bytes(&read_bytes(reader).await?).map_err(io::Error::other)
}

async fn write_bytes(writer: &mut (impl AsyncWrite + Unpin), bytes: &[u8]) -> io::Result<()> {
    let length = u16::try_from(bytes.len()).map_err(io::Error::other)?;
    writer.write_all(&[&length.to_be_bytes()[..], bytes].concat()).await?;
    writer.flush().await
}

async fn read_bytes(reader: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; reader.read_u16().await?.into()];
    reader.read_exact(&mut bytes).await?;
    Ok(bytes)
}
