//! Tunnels between members: byte streams with a purpose that their first message states.
//!
//! Messages are preceded by their length in two bytes, big-endian. The bytes after them depend on
//! the purpose.

use std::{io, time::Duration};

use covey_host::Host;
use covey_net::Tunnel;
use covey_types::{Epoch, Name, NodeId, wire};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    time::timeout,
};

use crate::{
    base::requests::RequestQueue,
    content::ContentRequest,
    serve::gateway::{self, AgentPort},
    work::{
        catalogs,
        jobs::{JobOutputRequest, Jobs},
    },
};

/// First message of a tunnel.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum TunnelRequest {
    /// Connection to a port of an agent.
    Agent { agent: Name, epoch: Epoch, port: AgentPort },
    /// Exchange of stored content.
    Content(ContentRequest),
    /// Output of a job, as frames of [`covey_host::OutputFrame`].
    Job(JobOutputRequest),
    /// Snapshots of an agent's data on the member, each as `Some`, and then `None`.
    Snapshots { agent: Name },
}

/// Time limit for the first message, which the opener writes at once: a round trip.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// Serves a tunnel that the member `from` opened, until either side closes it.
pub(crate) async fn accept(
    (host, jobs, requests): (Host, Jobs, RequestQueue),
    from: NodeId,
    mut tunnel: Tunnel,
) {
    let request = timeout(REQUEST_TIMEOUT, read(&mut tunnel)).await;
    match request {
        Ok(Ok(TunnelRequest::Agent { agent, epoch, port })) => {
            gateway::accept(&host, (&agent, epoch), port, tunnel).await;
        }
        Ok(Ok(TunnelRequest::Content(request))) => {
            jobs.content().serve((from, &requests), request, tunnel).await;
        }
        Ok(Ok(TunnelRequest::Job(request))) => jobs.serve(request, tunnel).await,
        Ok(Ok(TunnelRequest::Snapshots { agent })) => {
            // The other side may have closed the tunnel.
            drop(catalogs::serve(&host, &requests, from, agent, tunnel).await);
        }
        // A later version may know further purposes.
        Ok(Err(_)) | Err(_) => {}
    }
}

/// Writes a message.
pub(crate) async fn write<T: Serialize>(
    to: &mut (impl AsyncWrite + Unpin),
    value: &T,
) -> io::Result<()> {
    let bytes = wire::to_bytes(value).map_err(io::Error::other)?;
    let length = u16::try_from(bytes.len()).map_err(io::Error::other)?;
    to.write_all(&[&length.to_be_bytes()[..], &bytes].concat()).await?;
    to.flush().await
}

/// Reads a message.
pub(crate) async fn read<T: DeserializeOwned>(
    from: &mut (impl AsyncRead + Unpin),
) -> io::Result<T> {
    let mut bytes = vec![0; from.read_u16().await?.into()];
    from.read_exact(&mut bytes).await?;
    wire::from_bytes(&bytes).map_err(io::Error::other)
}
