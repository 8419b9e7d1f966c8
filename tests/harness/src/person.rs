//! Executes commands through the HTTP endpoint of a node, as the command line does.

use std::{cell::RefCell, collections::BTreeSet, net::Ipv4Addr};

use covey_node::{
    control::{CommandEntry, Control, ErrorCode, Token},
    endpoints::http::HttpEndpoint,
};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};

use super::site::{eventually, expect_error};

/// Access token of every endpoint.
pub const TOKEN: [u8; 32] = [0xab; 32];

/// Executes commands on one node as the command line does, and records their names.
#[derive(Debug)]
pub struct Person<'a> {
    pub control: Control,
    pub endpoint: HttpEndpoint,
    /// Names of the commands that any `Person` of the test has executed.
    pub executed: &'a RefCell<BTreeSet<String>>,
}

impl<'a> Person<'a> {
    /// Opens the HTTP endpoint of a node.
    pub async fn new(control: Control, executed: &'a RefCell<BTreeSet<String>>) -> Self {
        Self { endpoint: open(&control).await, control, executed }
    }

    /// Asserts that the test has executed each of `commands`.
    pub fn assert_executed(&self, commands: &[CommandEntry]) {
        let mut missing: Vec<&str> = commands.iter().map(|entry| entry.name).collect();
        missing.retain(|name| !self.executed.borrow().contains(*name));
        assert!(missing.is_empty(), "add a step to this test that executes {missing:?}");
    }

    /// Executes a command that must succeed, and returns its reply.
    pub async fn run(&self, command: &str, arguments: Value) -> Value {
        self.executed.borrow_mut().insert(command.to_owned());
        let (status, reply) = post(&self.endpoint, command, &arguments).await;
        assert_eq!(status, 200, "{command}: {reply}");
        reply
    }

    /// Executes a command that must be refused on a healthy node.
    pub async fn expect_error(&self, command: &str, arguments: Value) -> ErrorCode {
        self.executed.borrow_mut().insert(command.to_owned());
        expect_error(&self.control, command, arguments).await
    }

    /// Repeats a command until its reply has `value` at the JSON pointer `pointer`.
    pub async fn await_value(
        &self,
        (command, arguments): (&str, Value),
        pointer: &str,
        value: impl Into<Value>,
    ) {
        let value = value.into();
        self.await_reply((command, arguments), |reply| reply.pointer(pointer) == Some(&value))
            .await;
    }

    /// Waits until a list has a row whose field has the value, and returns the row.
    pub async fn await_row(&self, command: &str, field: &str, value: &str) -> Value {
        let row = |reply: &Value| {
            reply
                .as_array()
                .unwrap()
                .iter()
                .find(|row| row[field] == value)
                .cloned()
        };
        row(&self
            .await_reply((command, json!({})), |reply| row(reply).is_some())
            .await)
        .unwrap()
    }

    /// Waits until a list has no row whose field has the value.
    pub async fn await_no_row(&self, command: &str, field: &str, value: &str) {
        let is_absent =
            |reply: &Value| reply.as_array().unwrap().iter().all(|row| row[field] != value);
        self.await_reply((command, json!({})), is_absent).await;
    }

    /// Repeats a command until its reply meets `condition`, and returns that reply.
    pub async fn await_reply(
        &self,
        (command, arguments): (&str, Value),
        condition: impl Fn(&Value) -> bool,
    ) -> Value {
        let poll = async || Some(self.run(command, arguments.clone()).await).filter(&condition);
        eventually(&self.control, poll).await
    }

    /// Returns the id of the node.
    pub fn id(&self) -> String {
        self.control.node().id().to_string()
    }
}

/// Opens the HTTP endpoint of a node, on a free port.
pub async fn open(control: &Control) -> HttpEndpoint {
    HttpEndpoint::open(control.clone(), (Ipv4Addr::LOCALHOST, 0).into(), Token::new(TOKEN))
        .await
        .unwrap()
}

/// Executes a command, and returns the status and the body of the response.
pub async fn post(endpoint: &HttpEndpoint, command: &str, arguments: &Value) -> (u16, Value) {
    let head = format!(
        "POST /api/command/{command} HTTP/1.1\r\nHost: {}\r\nAuthorization: Bearer {}\r\n",
        endpoint.address(),
        Token::new(TOKEN).reveal()
    );
    let (status, response) = exchange(endpoint, &head, &arguments.to_string()).await;
    (status, parse_body(&response))
}

/// Sends a raw request, and returns the status and the whole response.
pub async fn exchange(endpoint: &HttpEndpoint, head: &str, body: &str) -> (u16, String) {
    let mut stream = TcpStream::connect(endpoint.address()).await.unwrap();
    let request =
        format!("{head}Content-Length: {}\r\nConnection: close\r\n\r\n{body}", body.len());
    // The server may respond and close before it has read the whole request.
    drop(stream.write_all(request.as_bytes()).await);
    let mut response = Vec::new();
    drop(stream.read_to_end(&mut response).await);
    let response = String::from_utf8_lossy(&response).into_owned();
    let status = response.split(' ').nth(1).unwrap_or("0").parse().unwrap();
    (status, response)
}

/// Parses the JSON body of a whole response.
pub fn parse_body(response: &str) -> Value {
    let body = response.split_once("\r\n\r\n").unwrap().1;
    serde_json::from_str(body).unwrap()
}
