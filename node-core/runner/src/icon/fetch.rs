//! Requests for the start page of an app, and for the icons that it names.
//!
//! Like probes, they carry no credentials and go straight to the server, so the gateway neither
//! counts them nor takes them for clients.

use std::{net::SocketAddr, pin::pin};

use bytes::Bytes;
use covey_types::agent::probe::USER_AGENT;
use http_body_util::{BodyExt as _, Empty};
use hyper::{Request, Response, StatusCode, body::Incoming, client::conn::http1, header};
use hyper_util::rt::TokioIo;
use reqwest::Url;
use tokio::{io::AsyncReadExt as _, net::TcpStream};

use super::{Icon, page::icon_links};

/// Maximum number of requests to one server: enough for some redirects to a login page, and for
/// some icons that don't pass.
const MAX_REQUESTS: u32 = 10;
/// Maximum number of redirects in a row.
const MAX_REDIRECTS: u32 = 3;
/// Length at which a response is cut off. The links of a page are in its head.
const MAX_BODY_LEN: usize = 256 << 10;
/// Number of bytes that are read from one connection. Without this limit, endless interim responses
/// would keep a core busy until the timeout.
const MAX_RESPONSE_LEN: u64 = 1 << 20;

/// Web server of an app.
struct Server<'a> {
    addresses: &'a [SocketAddr],
    requests_left: u32,
}

/// Returns the icon of the app that listens at `addresses`.
pub(super) async fn fetch(addresses: &[SocketAddr]) -> Option<Icon> {
    let mut server = Server { addresses, requests_left: MAX_REQUESTS };
    let root = Url::parse("http://localhost/").ok()?;

    let mut candidates = Vec::new();
    if let Some((url, page)) = server.get(root.clone()).await {
        let links = icon_links(&String::from_utf8_lossy(&page));
        let base = links.base.and_then(|base| url.join(&base).ok()).unwrap_or(url);
        candidates.extend(links.icons.iter().filter_map(|link| base.join(link).ok()));
    }
    candidates.extend(root.join("favicon.ico").ok().filter(|url| !candidates.contains(url)));

    for url in candidates {
        if let Some(icon) = server.get(url).await.and_then(|(_, file)| Icon::parse(&file)) {
            return Some(icon);
        }
    }
    None
}

impl Server<'_> {
    /// Follows the redirects from `url`, and returns the final URL with the start of its body.
    async fn get(&mut self, mut url: Url) -> Option<(Url, Vec<u8>)> {
        for _ in 0..=MAX_REDIRECTS {
            self.requests_left = self.requests_left.checked_sub(1)?;
            let response = self.request(&url).await?;

            match response.status() {
                StatusCode::OK => return Some((url, response.into_body())),
                // An app may count these as failed logins, and ban the client.
                StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
                    self.requests_left = 0;
                    return None;
                }
                status if status.is_redirection() => {
                    let location = response.headers().get(header::LOCATION)?;
                    url = url.join(location.to_str().ok()?).ok()?;
                }
                _ => return None,
            }
        }
        None
    }

    /// Requests the path of `url` from this server. The host and the port of `url` are ignored:
    /// apps write their public name there, and no app may send the node to another server.
    async fn request(&self, url: &Url) -> Option<Response<Vec<u8>>> {
        if !matches!(url.scheme(), "http" | "https") {
            return None;
        }

        let target = match url.query() {
            Some(query) => format!("{}?{query}", url.path()),
            None => url.path().to_owned(),
        };
        let request = Request::get(target)
            .header(header::HOST, "localhost")
            .header(header::USER_AGENT, USER_AGENT)
            .header(header::ACCEPT, "text/html, image/png, */*;q=0.8")
            .header(header::CONNECTION, "close")
            .body(Empty::<Bytes>::new())
            .ok()?;

        let (reader, writer) = TcpStream::connect(self.addresses).await.ok()?.into_split();
        let stream = tokio::io::join(reader.take(MAX_RESPONSE_LEN), writer);
        let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.ok()?;
        let mut exchange = pin!(async {
            let (head, body) = sender.send_request(request).await.ok()?.into_parts();
            Some(Response::from_parts(head, read_start(body).await))
        });

        // The connection may end before the last part of the body has been taken.
        tokio::select! {
            response = &mut exchange => response,
            _ = connection => exchange.await,
        }
    }
}

/// Reads a body up to its end, an error, or [`MAX_BODY_LEN`].
async fn read_start(mut body: Incoming) -> Vec<u8> {
    let mut bytes = Vec::new();
    while bytes.len() < MAX_BODY_LEN
        && let Some(Ok(frame)) = body.frame().await
    {
        bytes.extend_from_slice(&frame.into_data().unwrap_or_default());
    }

    bytes.truncate(MAX_BODY_LEN);
    bytes
}
