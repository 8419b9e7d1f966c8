//! Relay that copies bytes between two TCP connections, which is the minimum work of any proxy.

use std::net::Ipv4Addr;

use tokio::{
    io::{self, copy_bidirectional},
    net::{TcpListener, TcpStream},
};

use crate::error::BenchError;

/// Connects the clients of the port `from` to the port `to`, until the process is killed.
pub(crate) async fn serve(from: u16, to: u16) -> Result<(), BenchError> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, from)).await;
    let listener = listener.map_err(BenchError::io("listen"))?;
    loop {
        let (client, _) = listener.accept().await.map_err(BenchError::io("accept a client"))?;
        drop(tokio::spawn(relay(client, to)));
    }
}

async fn relay(mut client: TcpStream, to: u16) -> io::Result<()> {
    let mut server = TcpStream::connect((Ipv4Addr::LOCALHOST, to)).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    copy_bidirectional(&mut client, &mut server).await.map(drop)
}
