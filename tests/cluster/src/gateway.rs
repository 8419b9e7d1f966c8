//! HTTP requests to agents, through the gateway of a node.

use std::{
    io::{self, Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    sync::Arc,
};

use crate::{Lan, Node, TIMEOUT, await_ok};

impl Node {
    /// Returns status and body of the first page of a web service.
    ///
    /// # Errors
    ///
    /// The error of the connection.
    pub fn http_get(&self, agent: &str) -> io::Result<(u16, String)> {
        Address::of(self, agent).get()
    }

    /// Waits until a web service answers with the status 200, and returns the body.
    pub fn await_page(&self, agent: &str) -> String {
        self.await_page_that(agent, |_| true)
    }

    /// Waits until a web service answers with the status 200 and an expected body.
    pub fn await_page_that(&self, agent: &str, is_expected: impl Fn(&str) -> bool) -> String {
        let description = self.describe(&format!("{agent} serves the expected page"));
        await_ok(&description, || match self.http_get(agent) {
            Ok((200, body)) if is_expected(&body) => Ok(body),
            response => Err(response),
        })
    }
}

/// Address of an agent, on the host of one node.
#[derive(Debug)]
pub struct Address {
    lan: Arc<Lan>,
    host: u8,
    gateway: SocketAddr,
    agent: String,
}

impl Address {
    /// Returns the address of `agent` at the gateway of `node`.
    ///
    /// # Panics
    ///
    /// If the node does not run.
    #[must_use]
    pub fn of(node: &Node, agent: &str) -> Self {
        let caller = node
            .caller()
            .unwrap_or_else(|| panic!("{} does not run", node.name()));
        let gateway = caller.endpoint.address;
        Self { lan: Arc::clone(node.lan()), host: node.host(), gateway, agent: agent.to_owned() }
    }

    /// Returns the port of the panel, at which agents are opened.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.gateway.port()
    }

    /// Returns status and body of the answer to a GET request.
    ///
    /// # Errors
    ///
    /// The error of the connection.
    pub fn get(&self) -> io::Result<(u16, String)> {
        let response = self.exchange("GET / HTTP/1.1\r\nConnection: close\r\n", read_to_end)?;
        let status = response.split(' ').nth(1).and_then(|status| status.parse().ok());
        let body = response.split_once("\r\n\r\n").map(|(_, body)| body.to_owned());
        status
            .zip(body)
            .ok_or_else(|| io::Error::other(format!("no answer: {response:?}")))
    }

    /// Sends the request line and headers in `head`, adds the `Host` header, and leaves the rest of
    /// the exchange to `work`.
    ///
    /// # Errors
    ///
    /// The error of the connection.
    pub fn exchange<T: Send>(
        &self,
        head: &str,
        work: impl FnOnce(&mut TcpStream) -> io::Result<T> + Send,
    ) -> io::Result<T> {
        self.lan.inside(self.host, || {
            let mut stream = TcpStream::connect(self.gateway)?;
            stream.set_read_timeout(Some(TIMEOUT))?;
            write!(stream, "{head}Host: {}.localhost\r\n\r\n", self.agent)?;
            work(&mut stream)
        })
    }
}

/// Reads to the end of the connection.
///
/// # Errors
///
/// The error of the connection.
pub fn read_to_end(stream: &mut TcpStream) -> io::Result<String> {
    let mut text = String::new();
    stream.read_to_string(&mut text).map(|_| text)
}
