//! HTTP client of a node: for hosted APIs, model and MCP servers, webhooks, and trace collectors.
//!
//! Certificates are verified against the authorities of the system, which `SSL_CERT_FILE` and
//! `SSL_CERT_DIR` replace on Linux. Proxies come from `HTTPS_PROXY`, `HTTP_PROXY`, `ALL_PROXY` and
//! `NO_PROXY`. Both are read at the first request that needs them.
//!
//! - Redirects are not followed, so an API key reaches only the host that it is meant for.
//! - Requests to loopback, and unencrypted requests with a key, bypass the proxy.
//! - No error contains the URL, whose path may be a credential.
//!
//! Only connecting has a timeout. Callers set their own for the response, because a model may take
//! minutes.

use std::{error::Error, net::IpAddr, time::Duration};

use bytes::Bytes;
use covey_os::task::spawn_blocking;
use http_body_util::{BodyExt as _, Limited};
use hyper::{
    HeaderMap, Method, Response, StatusCode,
    header::{AUTHORIZATION, HeaderName, HeaderValue},
};
use reqwest::{Body, Client, ClientBuilder, Url, redirect::Policy};
use tokio::{sync::OnceCell, time::timeout};

use crate::certificate::{CertificateError, causes};

/// Timeout for connecting, including the TLS handshake. A reachable server takes a second at most.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Time for which [`post`] reads a response body so that its connection returns to the pool.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(250);
/// Time for which [`post`] reads the body of a refusal, which explains it.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum length in bytes of a body that `post` drains. A typical confirmation has a few hundred.
const MAX_DRAIN_LEN: usize = 64 << 10;
/// Value of the `User-Agent` header, without which hosted APIs and webhooks may refuse a request.
const USER_AGENT: &str = concat!("covey/", env!("CARGO_PKG_VERSION"));

/// Reason why a request has no response.
#[derive(Debug, thiserror::Error)]
pub enum HttpClientError {
    /// The URL or a header is invalid. Nothing was sent.
    #[error("the request is invalid: {0}")]
    Invalid(String),
    /// The server or the proxy is unreachable. Nothing was sent.
    #[error("no connection to the server: {0}")]
    Connect(String),
    /// The certificate of the server was refused. Nothing was sent.
    #[error(transparent)]
    Certificate(CertificateError),
    /// The connection ended before the response. The server may have executed the request.
    #[error("the connection broke before the response: {0}")]
    Broken(String),
    /// The body of the response is too long, or the connection ended within it.
    #[error("the response is incomplete: {0}")]
    Body(String),
}

/// How a request reaches its server. Each transport has its own client and connection pool.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Transport {
    /// Plain HTTP on this computer. Each request gets a new connection, because an idle connection
    /// would block a single-threaded server.
    Loopback,
    /// Never through a proxy.
    Direct,
    /// Through the proxy that the environment names, if any.
    Proxied,
}

/// Sends a request, and returns the response as soon as its head has arrived. Dropping the future
/// or the response cancels the request.
///
/// # Errors
///
/// See [`HttpClientError`].
pub(crate) async fn send(
    method: Method,
    url: &str,
    headers: HeaderMap,
    body: Body,
) -> Result<Response<Body>, HttpClientError> {
    let url = Url::parse(url).map_err(|error| invalid_request(&error))?;
    let client = Transport::for_request(&url, &headers).client().await?;
    let response = client.request(method, url).headers(headers).body(body).send().await?;
    Ok(response.into())
}

/// Sends a POST request, and returns the status and the body. A late or long body is left out.
///
/// # Errors
///
/// See [`HttpClientError`].
pub async fn post(
    url: &str,
    headers: &[(&str, &str)],
    body: String,
) -> Result<(StatusCode, Bytes), HttpClientError> {
    let mut header_map = HeaderMap::new();
    for &(name, value) in headers {
        let name = HeaderName::try_from(name).map_err(|error| invalid_request(&error))?;
        let value = HeaderValue::try_from(value).map_err(|error| invalid_request(&error))?;
        header_map.append(name, value);
    }

    let (head, body) = send(Method::POST, url, header_map, body.into()).await?.into_parts();

    // Drains the body, so that the connection can be reused. A failure only closes the connection;
    // the status stays valid.
    let limit = if head.status.is_success() {
        DRAIN_TIMEOUT
    } else {
        REFUSAL_TIMEOUT
    };
    let body = timeout(limit, read(body, MAX_DRAIN_LEN))
        .await
        .ok()
        .and_then(Result::ok);
    Ok((head.status, body.unwrap_or_default()))
}

/// Sends a GET request, and returns the status and the body, which may have up to `limit` bytes.
///
/// # Errors
///
/// See [`HttpClientError`].
pub async fn get(
    url: &str,
    headers: HeaderMap,
    limit: usize,
) -> Result<(StatusCode, Bytes), HttpClientError> {
    let (head, body) = send(Method::GET, url, headers, Body::default()).await?.into_parts();
    Ok((head.status, read(body, limit).await?))
}

/// Reads a body of at most `limit` bytes.
pub(crate) async fn read(body: Body, limit: usize) -> Result<Bytes, HttpClientError> {
    match Limited::new(body, limit).collect().await {
        Ok(collected) => Ok(collected.to_bytes()),
        Err(error) => Err(HttpClientError::Body(root_cause(&*error))),
    }
}

impl Transport {
    fn for_request(url: &Url, headers: &HeaderMap) -> Self {
        let is_plain = url.scheme() == "http";
        let is_local = url.host_str().is_some_and(is_loopback);
        let has_key = headers.contains_key(AUTHORIZATION)
            || headers.values().any(HeaderValue::is_sensitive)
            || url.password().is_some();

        if is_local && is_plain {
            Self::Loopback
        } else if is_local || (is_plain && has_key) {
            // A proxy cannot reach this computer's loopback, and could read an unencrypted key.
            Self::Direct
        } else {
            Self::Proxied
        }
    }

    /// Returns the shared client of this transport, which is built at its first use.
    async fn client(self) -> Result<&'static Client, HttpClientError> {
        static LOOPBACK: OnceCell<Client> = OnceCell::const_new();
        static DIRECT: OnceCell<Client> = OnceCell::const_new();
        static PROXIED: OnceCell<Client> = OnceCell::const_new();

        let client = match self {
            Self::Loopback => &LOOPBACK,
            Self::Direct => &DIRECT,
            Self::Proxied => &PROXIED,
        };

        // Runs on a blocking thread, because building a client reads the system's root certificates
        // from the disk.
        client
            .get_or_try_init(|| async move {
                match spawn_blocking(move || self.build()).await {
                    Ok(built) => built.map_err(HttpClientError::from),
                    Err(error) => Err(invalid_request(&error)),
                }
            })
            .await
    }

    #[expect(
        deprecated,
        reason = "`ring` lacks post-quantum key exchange, but is built for every system"
    )]
    fn build(self) -> reqwest::Result<Client> {
        // Fails only if a crypto provider is installed already, and that one works as well.
        let _ = rustls::crypto::ring::default_provider().install_default();

        match self {
            // Plain HTTP needs no root certificates. A pool size of 0 disables connection reuse.
            Self::Loopback => self.builder().tls_certs_only([]).pool_max_idle_per_host(0).build(),
            // A system without root certificates can still reach servers over plain HTTP.
            Self::Direct | Self::Proxied => self.builder().build().or_else(|error| {
                tracing::warn!(error = root_cause(&error), "no certificate authority is trusted");
                self.builder().tls_certs_only([]).build()
            }),
        }
    }

    /// Returns a builder with the common settings, and with the proxy rule of this transport.
    fn builder(self) -> ClientBuilder {
        // Bodies are passed on unchanged, although `dns-update` turns on decompression in reqwest.
        let builder = Client::builder()
            .no_gzip()
            .no_deflate()
            .user_agent(USER_AGENT)
            .redirect(Policy::none())
            .connect_timeout(CONNECT_TIMEOUT);

        if self == Self::Proxied {
            builder
        } else {
            builder.no_proxy()
        }
    }
}

/// Returns `true` if the host of a URL is this computer (RFC 6761, section 6.3).
#[must_use]
pub fn is_loopback(host: &str) -> bool {
    // A URL puts an IPv6 address in brackets.
    if let Ok(address) = host.trim_matches(['[', ']']).parse::<IpAddr>() {
        return address.to_canonical().is_loopback();
    }

    let last_label = host.rsplit('.').next();
    last_label.is_some_and(|label| label.eq_ignore_ascii_case("localhost"))
}

impl From<reqwest::Error> for HttpClientError {
    fn from(error: reqwest::Error) -> Self {
        let error = error.without_url();

        if let Some(certificate_error) = CertificateError::find(&error) {
            Self::Certificate(certificate_error)
        } else if error.is_builder() {
            invalid_request(&error)
        } else if error.is_connect() {
            Self::Connect(root_cause(&error))
        } else {
            Self::Broken(root_cause(&error))
        }
    }
}

fn invalid_request(error: &(dyn Error + 'static)) -> HttpClientError {
    HttpClientError::Invalid(root_cause(error))
}

/// Returns the text of the innermost cause. The outer errors only name layers of the HTTP client.
fn root_cause(error: &(dyn Error + 'static)) -> String {
    causes(error).last().unwrap_or(error).to_string()
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _},
        net::TcpListener,
    };

    use super::*;

    #[tokio::test]
    async fn request_names_its_server_and_returns_the_status() {
        let server = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let address = server.local_addr().unwrap();
        let url = format!("http://{address}/hook?key=1");

        let post_request = post(&url, &[("Title", "a")], "b".to_owned());
        let (status, request) = tokio::join!(post_request, respond(&server, "202 Accepted"));

        assert_eq!(status.unwrap().0, StatusCode::ACCEPTED);
        assert!(request.starts_with("post /hook?key=1 http/1.1\r\n"), "{request}");
        for header in [format!("host: {address}\r\n"), "title: a\r\n".to_owned()] {
            assert!(request.contains(&header), "{request}");
        }
    }

    #[tokio::test]
    async fn redirect_is_not_followed() {
        let server = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let url = format!("http://{}/", server.local_addr().unwrap());
        let redirect = "307 Temporary Redirect\r\nLocation: http://127.0.0.1:1/";

        let post_request = post(&url, &[("Authorization", "Bearer key")], String::new());
        let (status, _) = tokio::join!(post_request, respond(&server, redirect));

        assert_eq!(status.unwrap().0, StatusCode::TEMPORARY_REDIRECT);
    }

    #[tokio::test]
    async fn error_contains_no_credential_of_the_url() {
        let error = post("http://bot:hidden@127.0.0.1:1/hidden", &[], String::new()).await;

        let error = error.unwrap_err();
        assert!(matches!(error, HttpClientError::Connect(_)), "{error:?}");
        assert!(!format!("{error} {error:?}").contains("hidden"), "{error:?}");
    }

    #[test]
    fn proxy_gets_neither_loopback_nor_a_readable_key() {
        let key_headers =
            HeaderMap::from_iter([(AUTHORIZATION, HeaderValue::from_static("Bearer key"))]);
        let no_headers = HeaderMap::new();

        for (url, headers, expected) in [
            ("http://127.0.0.2:80", &no_headers, Transport::Loopback),
            ("http://web.localhost", &no_headers, Transport::Loopback),
            ("https://[::1]", &no_headers, Transport::Direct),
            ("http://example.org", &key_headers, Transport::Direct),
            ("http://bot:key@example.org", &no_headers, Transport::Direct),
            ("http://localhost.example.org", &no_headers, Transport::Proxied),
            ("https://example.org", &key_headers, Transport::Proxied),
        ] {
            assert_eq!(Transport::for_request(&url.parse().unwrap(), headers), expected, "{url}");
        }
    }

    /// Responds to the next request with a status line and further headers. Returns the request.
    async fn respond(server: &TcpListener, head: &str) -> String {
        let (mut client, _) = server.accept().await.unwrap();
        let mut request = vec![0; 1 << 10];
        let length = client.read(&mut request).await.unwrap();
        let response = format!("HTTP/1.1 {head}\r\nContent-Length: 0\r\n\r\n");
        client.write_all(response.as_bytes()).await.unwrap();
        String::from_utf8_lossy(&request[..length]).to_lowercase()
    }
}
