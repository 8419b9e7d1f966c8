//! Memory of a node for open connections, and during an upload of 5 GiB.
//!
//! Each is measured once, because a node keeps memory for later use.

use futures::{StreamExt as _, TryStreamExt as _, stream};
use rustix::process::{Resource, getrlimit};
use tokio::{
    io::{self, AsyncReadExt as _, AsyncWriteExt as _, ErrorKind},
    net::TcpStream,
};

use super::client::{Client, Target};
use crate::{
    error::BenchError,
    figure::Report,
    machine::{float, peak_mib, reset_peak, resident_mib},
    node::Node,
};

/// Number of upgraded connections, as for `WebSocket`. The number is chosen to fit the limit of
/// 20,000 open files on many systems.
const SOCKETS: usize = 8_000;
/// Connections that are opened at a time.
const CONCURRENT_OPENS: usize = 64;
/// Files that the node opens: two for each connection, and a reserve.
const NEEDED_OPEN_FILES: u64 = 2 * SOCKETS as u64 + 1_000;
/// Bytes of the upload.
const UPLOAD_BYTES: usize = 5 << 30;

/// Measures the memory per connection. The service is local, because a node opens at most 1,024
/// connections to other nodes at a time.
pub(super) async fn measure(
    report: &mut Report,
    gateway: &Node,
    local_service: &Target,
) -> Result<(), BenchError> {
    if getrlimit(Resource::Nofile)
        .maximum
        .is_some_and(|files| files < NEEDED_OPEN_FILES)
    {
        report.absent("socket", "the system permits too few open files");
        return Ok(());
    }
    let io_error = || BenchError::io("open a connection");
    let mib_before = resident_mib(gateway.pid()?)?;
    let connections =
        stream::iter((0..SOCKETS).map(|_| open(local_service))).buffer_unordered(CONCURRENT_OPENS);
    let mut sockets: Vec<TcpStream> = connections.try_collect().await.map_err(io_error())?;
    for socket in &mut sockets {
        echo(socket).await.map_err(io_error())?;
    }
    let growth_mib = resident_mib(gateway.pid()?)? - mib_before;
    report.median("socket", "KiB", &[growth_mib * 1_024.0 / float(SOCKETS)]);
    Ok(())
}

/// Opens an upgraded connection.
async fn open(target: &Target) -> io::Result<TcpStream> {
    let mut stream = TcpStream::connect(target.address).await?;
    let head = format!(
        "GET / HTTP/1.1\r\nHost: {}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n",
        target.host
    );
    stream.write_all(head.as_bytes()).await?;
    let mut response = Vec::new();
    while !response.ends_with(b"\r\n\r\n") {
        if stream.read_buf(&mut response).await? == 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
    }
    Ok(stream)
}

async fn echo(socket: &mut TcpStream) -> io::Result<()> {
    socket.write_all(b"ping").await?;
    socket.read_exact(&mut [0; 4]).await.map(drop)
}

/// Measures the memory growth of both nodes while the gateway forwards an upload to `host_node`.
pub(super) async fn upload(
    report: &mut Report,
    gateway: &Node,
    host_node: &Node,
    remote_service: &Target,
) -> Result<(), BenchError> {
    let nodes = [("upload_gateway", gateway.pid()?), ("upload_home", host_node.pid()?)];
    let mut mib_before = Vec::new();
    for (_, pid) in nodes {
        reset_peak(pid)?;
        mib_before.push(resident_mib(pid)?);
    }
    let io_error = || BenchError::io("upload 5 GiB");
    let mut client = Client::connect(remote_service).await.map_err(io_error())?;
    client.upload(UPLOAD_BYTES).await.map_err(io_error())?;
    for ((name, pid), mib_before) in nodes.into_iter().zip(mib_before) {
        report.median(name, "MiB", &[peak_mib(pid)? - mib_before]);
    }
    Ok(())
}
