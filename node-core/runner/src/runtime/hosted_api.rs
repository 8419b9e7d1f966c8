//! Hosted APIs for language models: endpoints at a URL, which usually require an API key.
//!
//! An instance of such an agent has no process. It polls the API's list of models, which serves as
//! its health check, and forwards the requests of clients with the key added.
//!
//! The key is decrypted for each request. No log or response contains it.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use bytes::Bytes;
use covey_types::{
    agent::{ExitReason, LogStream},
    model_api::{INFERENCE_PATHS, OVERRIDE_HEADERS},
    secret::SecretName,
};
use hyper::{
    HeaderMap, Method, Request, Response, StatusCode, Uri, Version,
    body::Incoming,
    header::{AUTHORIZATION, CONTENT_TYPE, COOKIE, HOST, HeaderName, HeaderValue, RETRY_AFTER},
    server::conn::http1,
    service::service_fn,
};
use hyper_util::rt::TokioIo;
use reqwest::{Body, Url};
use serde::de::IgnoredAny;
use serde_json::json;
use tokio::{
    io::DuplexStream,
    sync::{mpsc, watch},
    time::{sleep, timeout},
};

use super::lifecycle::{TerminateOrder, ended_by};
use crate::{
    http_client::{self, HttpClientError},
    log::InstanceLog,
    node_api::NodeApi,
};

/// API at a URL.
#[derive(Debug)]
pub(crate) struct HostedApi {
    /// Address without a `/` at the end.
    url: String,
    /// Name of the secret with the API key. The list is empty if the API needs no key.
    key: Vec<SecretName>,
    node: Arc<dyn NodeApi>,
    /// Latest list of models, as the API sent it; empty until the API has responded.
    models: watch::Sender<Bytes>,
}

/// Reason why a request to the API has no usable response.
#[derive(Debug, thiserror::Error)]
enum HostedApiError {
    /// The key or the address is wrong: a person has to correct it.
    #[error("{0}")]
    Misconfigured(String),
    /// The API was not reached.
    #[error(transparent)]
    Client(#[from] HttpClientError),
    /// The API failed; a later request may succeed.
    #[error("status {0}")]
    Status(StatusCode),
    /// The API did not send its list of models in time; a later request may succeed.
    #[error("no response within {} s", LIST_TIMEOUT.as_secs())]
    TimedOut,
}

/// Interval between two requests for the list of models, which also check the key. It is long,
/// because some lists have half a megabyte, and some APIs limit the requests per minute.
const LIST_INTERVAL: Duration = Duration::from_mins(1);
/// Pause after a request for the list that failed.
const RETRY_INTERVAL: Duration = Duration::from_secs(15);
/// Number of consecutive failed list requests after which the API counts as lost. It is more than
/// one, so that a brief internet outage does not end the agent.
const MAX_FAILURES: u32 = 3;
/// Maximum length of a list of models, in bytes. This is enough for thousands of models with
/// descriptions.
const MAX_LIST_LEN: usize = 4 << 20;
/// Timeout of a request for the list of models.
const LIST_TIMEOUT: Duration = Duration::from_secs(10);

/// Request headers that are not forwarded to the API, in addition to `X-Forwarded-*` and
/// [`OVERRIDE_HEADERS`].
const PRIVATE_HEADERS: [HeaderName; 3] = [AUTHORIZATION, COOKIE, HOST];
const JSON: HeaderValue = HeaderValue::from_static("application/json");

impl HostedApi {
    pub(crate) fn new(url: &str, key: &[SecretName], node: Arc<dyn NodeApi>) -> Self {
        Self {
            url: url.trim_end_matches('/').to_owned(),
            key: key.to_vec(),
            node,
            models: watch::Sender::new(Bytes::new()),
        }
    }

    /// Returns the latest list of models, as the API sent it; empty until the API has responded.
    pub(crate) fn models(&self) -> Bytes {
        self.models.borrow().clone()
    }

    /// Returns `true` if the API runs on this computer.
    pub(crate) fn is_on_loopback(&self) -> bool {
        let Ok(url) = Url::parse(&self.url) else { return false };
        matches!(url.host_str(), Some("localhost" | "127.0.0.1" | "[::1]"))
    }

    /// Keeps the list of models current until the API refuses the key or is lost, or an order ends
    /// the instance. Calls `on_started` once the API answers, however long that takes.
    pub(crate) async fn run_to_end(
        &self,
        orders: &mut mpsc::Receiver<TerminateOrder>,
        log: &InstanceLog,
        on_started: impl FnOnce() + Send,
    ) -> ExitReason {
        let reason = tokio::select! {
            reason = self.poll_models(log, on_started) => reason,
            order = orders.recv() => ended_by(order),
        };

        log.write(LogStream::Host, format!("ended: {reason}"));
        reason
    }

    /// Polls the list of models, and returns the exit reason once the API is unusable.
    async fn poll_models(&self, log: &InstanceLog, on_started: impl FnOnce() + Send) -> ExitReason {
        let mut on_started = Some(on_started);
        let mut failures = 0;

        loop {
            match self.fetch_models().await {
                Ok(models) => {
                    self.models.send_replace(models);
                    failures = 0;

                    if let Some(on_started) = on_started.take() {
                        log.write(LogStream::Host, format!("{} answers", self.url));
                        on_started();
                    }
                    sleep(LIST_INTERVAL).await;
                }
                Err(failure) => {
                    log.write(LogStream::Host, format!("no list of models: {failure}"));
                    failures += 1;

                    let has_started = on_started.is_none();
                    if let Some(reason) = self.exit_reason(&failure, failures, has_started) {
                        return reason;
                    }
                    sleep(RETRY_INTERVAL).await;
                }
            }
        }
    }

    /// Decides whether `failure`, the last of `failures` in a row, ends the instance. Returns
    /// `None` if the request should be repeated.
    fn exit_reason(
        &self,
        failure: &HostedApiError,
        failures: u32,
        has_started: bool,
    ) -> Option<ExitReason> {
        let error = failure.to_string();
        // After the first success, even a refused key counts only after several failures, because a
        // proxy may refuse requests while the API behind it restarts.
        let is_lost = has_started && failures >= MAX_FAILURES;

        match failure {
            HostedApiError::Misconfigured(_) if !has_started || is_lost => {
                Some(ExitReason::CannotRun { error })
            }
            // A later start may succeed, for example once the clock is set or a captive portal is
            // passed.
            HostedApiError::Client(HttpClientError::Certificate(_)) if !has_started => {
                Some(ExitReason::NotStarted { error })
            }
            _ if is_lost => {
                // `Unhealthy` needs a port name, and an API has none. Use the scheme, like "https".
                let port = self.url.split(':').next().unwrap_or_default().to_owned();
                Some(ExitReason::Unhealthy { port, error })
            }
            HostedApiError::Misconfigured(_)
            | HostedApiError::Client(_)
            | HostedApiError::Status(_)
            | HostedApiError::TimedOut => None,
        }
    }

    /// Requests the list of models.
    async fn fetch_models(&self) -> Result<Bytes, HostedApiError> {
        let url = format!("{}/models", self.url);
        let request = http_client::get(&url, self.key_header().await?, MAX_LIST_LEN);
        let Ok(response) = timeout(LIST_TIMEOUT, request).await else {
            return Err(HostedApiError::TimedOut);
        };
        let (status, list) = response?;

        // A wrong address may also respond with 200, so the body has to look like a list.
        let is_list = serde_json::from_slice::<BTreeMap<String, IgnoredAny>>(&list)
            .is_ok_and(|fields| fields.contains_key("data"));

        match status.as_u16() {
            200 if is_list => Ok(list),
            // The API is up, but the key has hit its rate limit. The previous list stays valid.
            429 if !self.models().is_empty() => Ok(self.models()),
            400 | 401 | 403 => Err(HostedApiError::Misconfigured(self.key_refusal_text())),
            200 | 404 => Err(HostedApiError::Misconfigured(format!(
                "{url} is not a list of models: enter the address that programs use for the API, \
                 which often ends in /v1"
            ))),
            _ => Err(HostedApiError::Status(status)),
        }
    }

    /// Describes the refusal of the key, and the remedy.
    fn key_refusal_text(&self) -> String {
        let url = &self.url;
        match self.key.first() {
            Some(name) => {
                format!("{url} refuses the key: change the secret {name}")
            }
            None => format!("{url} requires a key: give the agent a secret with it"),
        }
    }

    /// Sends the request of a client, and passes the response on as it arrives. A client that
    /// leaves cancels the request, so the API stops its work.
    pub(crate) async fn serve(&self, client: DuplexStream) {
        let service = service_fn(|request| self.forward(request));
        let connection = http1::Builder::new()
            .keep_alive(false)
            .serve_connection(TokioIo::new(client), service);

        if let Err(error) = connection.await {
            tracing::debug!(url = %self.url, ?error, "request to a hosted API got no response");
        }
    }

    /// Sends a client's request to the API, with the agent's key in place of the client's
    /// credentials.
    async fn forward(&self, request: Request<Incoming>) -> Result<Response<Body>, HostedApiError> {
        let (head, body) = request.into_parts();
        let Some(url) = permitted_url(&self.url, &head.uri) else {
            let message = "the key of a hosted API is sent only to the paths that run a model";
            return Ok(error_response(StatusCode::NOT_FOUND, "unknown_path", message));
        };

        let mut headers = self.key_header().await?;
        copy_client_headers(&head.headers, &mut headers);

        let result = http_client::send(Method::POST, url.as_str(), headers, Body::wrap(body)).await;
        if let Err(HttpClientError::Certificate(error)) = &result {
            let message = format!("{}: {error}", self.url);
            return Ok(error_response(StatusCode::BAD_GATEWAY, "certificate_refused", &message));
        }

        let mut response = result?;
        if response.status() == StatusCode::UNAUTHORIZED {
            // Replaces the response, because the API may have quoted the key in it.
            return Ok(error_response(
                StatusCode::BAD_GATEWAY,
                "key_refused",
                &self.key_refusal_text(),
            ));
        }

        if response.status() == StatusCode::TOO_MANY_REQUESTS {
            // Without `Retry-After`, the client's node would retry several times a second, and the
            // API counts each attempt against the limit.
            response
                .headers_mut()
                .entry(RETRY_AFTER)
                .or_insert(HeaderValue::from_static("1"));
        }

        // The API may have responded with HTTP/2, but the connection to the client uses HTTP/1.1.
        *response.version_mut() = Version::HTTP_11;
        Ok(response)
    }

    /// Returns the `Authorization` header with the key, or no header if the API needs no key.
    async fn key_header(&self) -> Result<HeaderMap, HostedApiError> {
        let keys = self
            .node
            .secrets(self.key.clone())
            .await
            .map_err(HostedApiError::Misconfigured)?;

        let mut headers = HeaderMap::new();
        for (name, key) in keys {
            let bearer = format!("Bearer {}", key.reveal().trim());
            let Ok(mut value) = HeaderValue::try_from(bearer) else {
                let error = format!("the key has several lines: change the secret {name}");
                return Err(HostedApiError::Misconfigured(error));
            };

            value.set_sensitive(true);
            headers.insert(AUTHORIZATION, value);
        }

        Ok(headers)
    }
}

/// Adds the headers of a client that the API may see to `headers`. The content type becomes JSON,
/// unless the client uploads a form.
fn copy_client_headers(client_headers: &HeaderMap, headers: &mut HeaderMap) {
    for (name, value) in client_headers {
        let is_dropped = PRIVATE_HEADERS.contains(name)
            || OVERRIDE_HEADERS.contains(&name.as_str())
            || name.as_str().starts_with("x-forwarded-");
        if !is_dropped {
            headers.append(name, value.clone());
        }
    }

    let content_type = match client_headers.get(CONTENT_TYPE) {
        Some(kind) if kind.as_bytes().starts_with(b"multipart/form-data;") => kind.clone(),
        _ => JSON,
    };
    headers.insert(CONTENT_TYPE, content_type);
}

/// Maps a client's request to a URL at the API `address`. Only paths that run a model are allowed,
/// and others yield `None`: with our key attached, they could give access to the owner's account.
fn permitted_url(address: &str, target: &Uri) -> Option<Url> {
    let path = INFERENCE_PATHS.into_iter().find(|path| *path == target.path())?;
    let mut url = Url::parse(&format!("{address}{}", path.strip_prefix("/v1")?)).ok()?;
    url.set_query(target.query());
    Some(url)
}

/// Returns an error in the format of the API.
fn error_response(status: StatusCode, code: &str, message: &str) -> Response<Body> {
    let error = json!({ "message": message, "type": "server_error", "param": null, "code": code });
    let mut response = Response::new(Body::from(json!({ "error": error }).to_string()));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, JSON);
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_goes_only_to_paths_that_run_a_model() {
        let url = |target: &str| {
            permitted_url("https://api.example/openai", &target.parse().unwrap()).map(String::from)
        };

        for target in ["/v1/embeddings?a=b", "http://other.example/v1/embeddings?a=b"] {
            assert_eq!(url(target).unwrap(), "https://api.example/openai/embeddings?a=b");
        }
        for target in [
            "/v1/fine_tuning/jobs",
            "/v1/files?/v1/embeddings",
            "/v1/chat/completions/stored-1",
            "/v1/embeddings/../files",
            "/v1/embeddings/%2e%2e/files",
            "/v1/embeddings%2F..%2Ffiles",
            "/v1/embeddings;/../files",
            "/v1/../keys",
            "/v1/..\\keys",
            "/v1//embeddings",
            "/v10/keys",
            "/v1.other.example/embeddings",
            "/v1@other.example/embeddings",
            "/v1:8443/embeddings",
        ] {
            assert_eq!(url(target), None, "{target}");
        }
    }
}
