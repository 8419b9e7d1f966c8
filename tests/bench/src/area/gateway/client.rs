//! Minimal HTTP client, which uses little of the CPU time that the measured servers need.

use std::net::SocketAddr;

use tokio::{
    io::{
        self, AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _,
        BufReader, ErrorKind,
    },
    net::TcpStream,
};

use crate::backend::PART_BYTES;

/// Measured server, with the host name in the requests.
#[derive(Clone, Debug)]
pub(super) struct Target {
    pub(super) address: SocketAddr,
    pub(super) host: String,
}

/// Connection that is kept open between requests.
#[derive(Debug)]
pub(super) struct Client<S = TcpStream> {
    stream: BufReader<S>,
    host: String,
}

impl Client {
    pub(super) async fn connect(target: &Target) -> io::Result<Self> {
        let stream = TcpStream::connect(target.address).await?;
        stream.set_nodelay(true)?;
        Ok(Self::new(stream, &target.host))
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> Client<S> {
    pub(super) fn new(stream: S, host: &str) -> Self {
        Self { stream: BufReader::with_capacity(PART_BYTES, stream), host: host.to_owned() }
    }

    /// Sends a GET request.
    pub(super) async fn send(&mut self, path: &str) -> io::Result<()> {
        let head = format!("GET {path} HTTP/1.1\r\nHost: {}\r\n\r\n", self.host);
        self.stream.write_all(head.as_bytes()).await?;
        self.stream.flush().await
    }

    /// Sends a GET request, and reads the response to its end.
    pub(super) async fn get(&mut self, path: &str) -> io::Result<()> {
        self.send(path).await?;
        let length = self.read_head().await?;
        self.skip(length).await
    }

    /// Sends a POST request in a single write, and reads the response to its end.
    pub(super) async fn post(&mut self, body: &str) -> io::Result<()> {
        let (host, length) = (&self.host, body.len());
        let request =
            format!("POST / HTTP/1.1\r\nHost: {host}\r\nContent-Length: {length}\r\n\r\n{body}");
        self.stream.write_all(request.as_bytes()).await?;
        self.stream.flush().await?;

        let length = self.read_head().await?;
        self.skip(length).await
    }

    /// Sends a GET request, and returns the body of the response.
    pub(super) async fn text(&mut self, path: &str) -> io::Result<String> {
        self.send(path).await?;
        let mut text = vec![0; self.read_head().await?];
        self.stream.read_exact(&mut text).await?;
        String::from_utf8(text).map_err(io::Error::other)
    }

    /// Uploads `length` bytes, a multiple of [`PART_BYTES`], and reads the response.
    pub(super) async fn upload(&mut self, length: usize) -> io::Result<()> {
        let host = &self.host;
        let head = format!("PUT / HTTP/1.1\r\nHost: {host}\r\nContent-Length: {length}\r\n\r\n");
        self.stream.write_all(head.as_bytes()).await?;
        let part = vec![0; PART_BYTES];
        for _ in 0..length / PART_BYTES {
            self.stream.write_all(&part).await?;
        }
        let length = self.read_head().await?;
        self.skip(length).await
    }

    /// Reads the head of a response, and returns the length of its body.
    pub(super) async fn read_head(&mut self) -> io::Result<usize> {
        let mut line = String::new();
        self.stream.read_line(&mut line).await?;
        if !line.starts_with("HTTP/1.1 200 ") {
            return Err(io::Error::new(ErrorKind::InvalidData, format!("the answer is {line:?}")));
        }
        let mut length = None;
        while !line.trim_end().is_empty() {
            line.clear();
            self.stream.read_line(&mut line).await?;
            if let Some((name, value)) = line.split_once(':')
                && name.eq_ignore_ascii_case("content-length")
            {
                length = value.trim().parse().ok();
            }
        }
        length.ok_or_else(|| io::Error::new(ErrorKind::InvalidData, "the answer has no length"))
    }

    /// Reads and discards `length` bytes of a response.
    pub(super) async fn skip(&mut self, mut length: usize) -> io::Result<()> {
        while length > 0 {
            let count = self.stream.fill_buf().await?.len().min(length);
            if count == 0 {
                return Err(ErrorKind::UnexpectedEof.into());
            }
            self.stream.consume(count);
            length -= count;
        }
        Ok(())
    }
}
