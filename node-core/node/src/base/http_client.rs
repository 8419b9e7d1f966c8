//! Client for HTTP servers without TLS: webhooks, collectors of traces, and model servers.

use std::{error::Error, io};

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::{
    Method, Request, Response, StatusCode, Uri, body::Incoming, client::conn::http1, header::HOST,
};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;

/// Reason why a server has not answered a request.
#[derive(Debug, thiserror::Error)]
pub(crate) enum HttpClientError {
    /// The address is no valid URL.
    #[error("the address is invalid")]
    Address,
    /// The server is unreachable.
    #[error("no connection to the server: {0}")]
    Connect(io::Error),
    /// The connection ended before the answer.
    #[error("the connection broke before the answer: {0}")]
    Broken(#[from] hyper::Error),
    /// The body of the answer is too long, or the connection ended within.
    #[error("the answer is incomplete: {0}")]
    Body(Box<dyn Error + Send + Sync>),
}

/// Sends a request with the method POST, and returns the status of the answer. The caller limits the
/// time.
pub(crate) async fn post(
    url: &str,
    headers: &[(&str, &str)],
    body: String,
) -> Result<StatusCode, HttpClientError> {
    Ok(send(Method::POST, url, headers, body).await?.status())
}

/// Sends a request with the method GET, and returns status and body of the answer, which has at most
/// `limit` bytes. The caller limits the time.
pub(crate) async fn get(url: &str, limit: usize) -> Result<(StatusCode, Bytes), HttpClientError> {
    let answer = send(Method::GET, url, &[], String::new()).await?;
    let status = answer.status();
    let body = Limited::new(answer.into_body(), limit).collect().await;
    Ok((status, body.map_err(HttpClientError::Body)?.to_bytes()))
}

async fn send(
    method: Method,
    url: &str,
    headers: &[(&str, &str)],
    body: String,
) -> Result<Response<Incoming>, HttpClientError> {
    let uri: Uri = url.parse().ok().ok_or(HttpClientError::Address)?;
    let host = uri.host().ok_or(HttpClientError::Address)?;
    let address = (host.trim_matches(|c| c == '[' || c == ']'), uri.port_u16().unwrap_or(80));
    let stream = TcpStream::connect(address).await.map_err(HttpClientError::Connect)?;
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    // The request reports a failure of the connection.
    drop(tokio::spawn(connection));
    let port = uri.port().map(|port| format!(":{port}")).unwrap_or_default();
    let path = uri.path_and_query().map_or("/", |path| path.as_str());
    let mut request =
        Request::builder().method(method).uri(path).header(HOST, format!("{host}{port}"));
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    let request = request.body(Full::<Bytes>::from(body)).ok().ok_or(HttpClientError::Address)?;
    Ok(sender.send_request(request).await?)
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
        let answer = async {
            let (mut client, _) = server.accept().await.unwrap();
            let mut request = vec![0; 1 << 10];
            let length = client.read(&mut request).await.unwrap();
            client.write_all(b"HTTP/1.1 202 Accepted\r\nContent-Length: 0\r\n\r\n").await.unwrap();
            String::from_utf8_lossy(&request[..length]).to_lowercase()
        };

        let (status, request) = tokio::join!(post(&url, &[("Title", "a")], "b".to_owned()), answer);

        assert_eq!(status.unwrap(), StatusCode::ACCEPTED);
        assert!(request.starts_with("post /hook?key=1 http/1.1\r\n"), "{request}");
        for header in [format!("host: {address}\r\n"), "title: a\r\n".to_owned()] {
            assert!(request.contains(&header), "{request}");
        }
    }
}
