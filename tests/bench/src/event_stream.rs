//! Client of servers that answer with a stream of events.

use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::{
    Request,
    client::conn::http1::{self, SendRequest},
    header::{AUTHORIZATION, CONTENT_TYPE, HOST},
};
use hyper_util::rt::TokioIo;
use tokio::{io, net::TcpStream, time::timeout};

use crate::{error::BenchError, wait::STEP_TIMEOUT};

/// POST request with a JSON body.
#[derive(Clone, Debug)]
pub(crate) struct EventRequest {
    /// Server on loopback.
    pub(crate) address: SocketAddr,
    pub(crate) path: &'static str,
    /// Value of the header `Authorization`.
    pub(crate) authorization: String,
    pub(crate) body: String,
    /// Text that every successful response contains.
    pub(crate) expected: &'static str,
}

/// Connection that is kept open, and repeats one request.
#[derive(Debug)]
pub(crate) struct EventStreamClient {
    sender: SendRequest<Full<Bytes>>,
    request: Request<Full<Bytes>>,
    expected: &'static str,
}

impl EventStreamClient {
    /// Connects to the server of a request.
    pub(crate) async fn connect(request: &EventRequest) -> Result<Self, BenchError> {
        let EventRequest { address, path, authorization, body, expected } = request;
        let request = Request::post(*path)
            .header(HOST, format!("localhost:{}", address.port()))
            .header(AUTHORIZATION, authorization.as_str())
            .header(CONTENT_TYPE, "application/json")
            .body(Full::new(Bytes::from(body.clone())));
        let request = request
            .map_err(io::Error::other)
            .map_err(BenchError::io("make a request"))?;
        let stream = TcpStream::connect(address)
            .await
            .map_err(BenchError::io("reach a server"))?;
        stream.set_nodelay(true).map_err(BenchError::io("reach a server"))?;
        let handshake_result =
            http1::handshake(TokioIo::new(stream)).await.map_err(io::Error::other);
        let (sender, connection) = handshake_result.map_err(BenchError::io("reach a server"))?;
        // The result of the task is not needed: if the connection fails, the next request fails
        // too.
        drop(tokio::spawn(connection));
        Ok(Self { sender, request, expected: *expected })
    }

    /// Sends the request, and reads the response to its end. Returns the time until the first
    /// event.
    pub(crate) async fn ask(&mut self) -> Result<Duration, BenchError> {
        let result = timeout(STEP_TIMEOUT, self.exchange()).await;
        result
            .unwrap_or_else(|elapsed| Err(elapsed.into()))
            .map_err(BenchError::io("ask a server"))
    }

    async fn exchange(&mut self) -> io::Result<Duration> {
        let sent_at = Instant::now();
        self.sender.ready().await.map_err(io::Error::other)?;
        let response = self.sender.send_request(self.request.clone()).await;
        let (head, mut body) = response.map_err(io::Error::other)?.into_parts();
        let mut first_event_time = None;
        let mut text = Vec::new();
        while let Some(frame) = body.frame().await {
            if let Ok(data) = frame.map_err(io::Error::other)?.into_data() {
                first_event_time.get_or_insert_with(|| sent_at.elapsed());
                text.extend_from_slice(&data);
            }
        }
        let text = String::from_utf8_lossy(&text);
        let first_event_time = first_event_time.filter(|_| text.contains(self.expected));
        first_event_time
            .ok_or_else(|| io::Error::other(format!("the answer is {}: {text}", head.status)))
    }
}
