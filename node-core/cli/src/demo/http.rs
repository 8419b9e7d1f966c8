//! HTTP requests to the nodes of the demo, for its proxy and for the client of the guest book.

use std::{io, net::Ipv4Addr};

use axum::{body::Body, extract::Request, response::Response};
use covey_os::task::TaskSet;
use hyper::{StatusCode, client::conn::http1, upgrade};
use hyper_util::rt::TokioIo;
use tokio::{io::copy_bidirectional, net::TcpStream};

/// Sends `request` unchanged to a port on loopback.
///
/// If the response opens a WebSocket, bytes are then relayed between that port and the client who
/// made the request. The work runs as tasks in `connections`, and ends when that set is dropped.
pub(super) async fn send(
    port: u16,
    mut request: Request,
    connections: &TaskSet,
) -> io::Result<Response> {
    let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await?;
    stream.set_nodelay(true)?;
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream))
        .await
        .map_err(io::Error::other)?;

    // The result can be ignored: if the connection fails, the request fails too.
    connections.spawn(async move {
        let _ = connection.with_upgrades().await;
    });

    // Only the response tells whether this is a WebSocket. Sending consumes the request, so we take
    // the handle to the client's connection now, just in case.
    let client_upgrade = upgrade::on(&mut request);
    let mut response = sender.send_request(request).await.map_err(io::Error::other)?;

    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        let node_upgrade = upgrade::on(&mut response);
        connections.spawn(async move {
            let Ok((client, node)) = tokio::try_join!(client_upgrade, node_upgrade) else {
                return;
            };
            // An error ends the WebSocket, which both sides notice.
            let _ = copy_bidirectional(&mut TokioIo::new(client), &mut TokioIo::new(node)).await;
        });
    }

    Ok(response.map(Body::new))
}
