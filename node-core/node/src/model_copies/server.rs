//! HTTP client for the shared model servers on this computer.
//!
//! A copy has to manage a server, for example to add a model. The gateway's filter refuses such
//! requests, so this client connects directly to the server's port on loopback.

use std::{net::Ipv4Addr, time::Duration};

use axum::{
    body::{Body, to_bytes},
    http::{Method, Request, StatusCode, header},
};
use covey_os::task::Task;
use covey_runner::Host;
use covey_types::{Name, agent::PortProtocol};
use futures::FutureExt as _;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use serde_json::Value;
use tokio::{net::TcpStream, time::timeout};

use super::message::CopyError;

/// Timeout for requests other than transfers. The slowest one reads a model's metadata from disk.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(15);
/// Maximum length of a response in bytes. The description of a model lists thousands of tensors.
const MAX_RESPONSE_LEN: usize = 8 << 20;
/// Number of characters after which a server's error message is cut off.
const MAX_ERROR_CHARS: usize = 300;

/// Model server at a port on loopback.
#[derive(Clone, Copy, Debug)]
pub(super) struct ServerClient {
    port: u16,
}

/// Response whose body is still arriving; dropping it cancels the request.
pub(super) struct PendingResponse {
    pub(super) status: StatusCode,
    pub(super) body: Body,
    /// Task that drives the connection. It must be kept until the body has been read.
    pub(super) connection: Task,
}

impl ServerClient {
    /// Returns the servers of the agents on this node.
    pub(super) fn all(host: &Host) -> Vec<(Name, Self)> {
        let mut servers = Vec::new();
        for agent in host.active_agents() {
            let Some(ports) = host.ports(&agent.name, agent.epoch) else {
                continue;
            };

            let model_port = ports
                .into_iter()
                .find(|(_, protocol)| *protocol == PortProtocol::Openai);
            if let Some((port, _)) = model_port {
                servers.push((agent.name, Self { port }));
            }
        }

        servers
    }

    /// Returns `true` if the server reports a version as Ollama does.
    pub(super) async fn is_ollama(self) -> Result<bool, CopyError> {
        let (status, body) = self.exchange(Method::GET, "/api/version", None).await?;
        Ok(status.is_success() && body.get("version").is_some_and(Value::is_string))
    }

    /// Sends a request like [`Self::exchange`], and returns the body of a successful response.
    pub(super) async fn call(
        self,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> Result<Value, CopyError> {
        let (status, reply) = self.exchange(method, path, body).await?;
        if status.is_success() {
            Ok(reply)
        } else {
            Err(refusal(status, &reply))
        }
    }

    /// Sends a request, and returns its response; a body that is not JSON becomes `null`.
    pub(super) async fn exchange(
        self,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> Result<(StatusCode, Value), CopyError> {
        let body = match body {
            Some(json) => Body::from(json.to_string()),
            None => Body::empty(),
        };

        let exchange = async { self.send(method, path, body).await?.json().await };
        timeout(RESPONSE_TIMEOUT, exchange)
            .await
            .map_err(|_| silent_server())?
    }

    /// Sends a request, and waits without a timeout for the head of the response.
    pub(super) async fn send(
        self,
        method: Method,
        path: &str,
        body: Body,
    ) -> Result<PendingResponse, CopyError> {
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header(header::HOST, format!("{}:{}", Ipv4Addr::LOCALHOST, self.port))
            .body(body)
            .map_err(|error| CopyError::Refused(error.to_string()))?;

        let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, self.port))
            .await
            .map_err(|_| silent_server())?;
        let (mut sender, connection) = http1::handshake::<_, Body>(TokioIo::new(stream))
            .await
            .map_err(|_| silent_server())?;
        // An error of the connection reaches the caller through the response or its body.
        let connection = Task::spawn(connection.map(drop));

        let response = sender.send_request(request).await.map_err(|_| silent_server())?;
        let status = response.status();
        Ok(PendingResponse { status, body: Body::new(response.into_body()), connection })
    }
}

impl PendingResponse {
    /// Reads the whole response; a body that is not JSON becomes `null`.
    pub(super) async fn json(self) -> Result<(StatusCode, Value), CopyError> {
        let Self { status, body, connection: _connection } = self;
        let body = to_bytes(body, MAX_RESPONSE_LEN).await.map_err(|_| silent_server())?;
        Ok((status, serde_json::from_slice(&body).unwrap_or_default()))
    }
}

/// Returns the error for a response of Ollama that reports a failure.
pub(super) fn refusal(status: StatusCode, body: &Value) -> CopyError {
    let full_text = body.get("error").and_then(Value::as_str).unwrap_or(status.as_str());
    let text: String = full_text.chars().take(MAX_ERROR_CHARS).collect();
    if text.contains("digest mismatch") {
        return CopyError::refused("the model is damaged: its contents do not match their hash");
    }

    CopyError::Refused(format!("Ollama reports an error: {text}"))
}

/// Returns the error for a server that cannot be reached or has stopped responding.
pub(super) fn silent_server() -> CopyError {
    CopyError::interrupted("a model server does not answer")
}
