//! Addresses of an agent on a computer that does not run it: for devices, proxies and pages.

use std::{
    io::{self, Read as _, Write as _},
    net::{Ipv4Addr, Shutdown, TcpStream},
};

use covey_cluster::{
    Address, Cluster, Lan, Node, TIMEOUT,
    api::{NewModelKey, Port, PortReach},
    eventually, lan_port, read_to_end, site, strings, tcp_port,
};

use crate::services::ECHO_PORT;

const PHONE: u8 = 3;
const LAN_PORT: u16 = 4_703;
const PUBLISHED_PORT: u16 = 8_080;

/// Client on one host, with the address to which it connects.
struct Client<'a> {
    lan: &'a Lan,
    host: u8,
    server: Ipv4Addr,
}

#[test]
fn devices_proxies_and_pages_enter_as_far_as_they_are_admitted() {
    let Some(cluster) = Cluster::new(2, 1) else { return };
    let [admin, entrance] = &*cluster.nodes else {
        panic!("two nodes")
    };
    cluster.serve(site("photos").ports([
        Port {
            hosts: strings(&["photos.example.org"]),
            published: Some(PUBLISHED_PORT),
            ..lan_port()
        },
        Port { reach: PortReach::Lan, ..tcp_port("echo", ECHO_PORT) },
    ]));
    let notes = site("notes").with_program(|program| program.command.push("::1".to_owned()));
    cluster
        .serve(notes.ports([Port { hosts: strings(&["notes.example.org"]), ..Port::default() }]));
    let page = admin.id().to_string();
    let lan = &*cluster.lan;
    let phone = Client { lan, host: PHONE, server: Lan::address(entrance.host()) };
    let program = Client { lan, host: entrance.host(), server: Ipv4Addr::LOCALHOST };
    let endpoint_port = Address::of(entrance, "photos").port();

    check_devices(&phone, &page);
    check_keys_for_models(&phone, admin);
    program.await_response(PUBLISHED_PORT, "GET /", "Host: localhost", &page);
    program.assert_response(PUBLISHED_PORT, "GET /", "Host: evil.local", "HTTP/1.1 404 ");
    program.assert_response(endpoint_port, "GET /", "Host: ann.notes.localhost", &page);
    program.assert_response(endpoint_port, "GET /odd", "Host: photos.localhost", "folded: a b");
    check_early_responses(&Address::of(admin, "photos"));
    check_early_responses(&Address::of(entrance, "photos"));
    check_proxy(&program, endpoint_port, admin);
    check_pages_at_models(&program, endpoint_port, admin);
    check_second_subnet(&phone, entrance, admin);
}

fn check_devices(phone: &Client<'_>, page: &str) {
    phone.await_response(LAN_PORT, "GET /", "Host: photos.example.org:4703", page);
    phone.assert_response(LAN_PORT, "GET /", "Host: notes.example.org", "HTTP/1.1 404 ");
    let by_address = format!("Host: {}:{PUBLISHED_PORT}", phone.server);
    phone.await_response(PUBLISHED_PORT, "GET /", &by_address, page);
    phone.assert_response(PUBLISHED_PORT, "GET /", "Host: example.org", "HTTP/1.1 404 ");
    phone.await_echo();
    let foreign_page = format!("{by_address}\r\nOrigin: http://example.org");
    for port in [PUBLISHED_PORT, ECHO_PORT] {
        phone.assert_response(port, "POST /", &foreign_page, "HTTP/1.1 403 ");
    }
}

/// The agent refuses an upload, with and without the client waiting for its permission.
fn check_early_responses(address: &Address) {
    const LENGTH: usize = 8 << 20;

    let status = |stream: &mut TcpStream| {
        let mut line = [0; 12];
        stream
            .read_exact(&mut line)
            .map(|()| String::from_utf8_lossy(&line).into_owned())
    };
    let head = format!("POST /small HTTP/1.1\r\nContent-Length: {LENGTH}\r\n");
    let waiting_head = format!("{head}Expect: 100-continue\r\n");
    // An agent that is slower than the gateway's patience costs one `100 Continue`.
    eventually("the refusal comes in place of the permission", TIMEOUT, || {
        match address.exchange(&waiting_head, status) {
            Ok(line) if line == "HTTP/1.1 413" => Ok(()),
            line => Err(format!("{line:?}")),
        }
    });
    let response = address.exchange(&head, |stream| {
        // The gateway discards the rest of the body only for some seconds.
        drop(stream.write_all(&vec![7; LENGTH]));
        status(stream)
    });
    assert_eq!(response.unwrap(), "HTTP/1.1 413");
}

fn check_proxy(proxy: &Client<'_>, port: u16, admin: &Node) {
    let headers = "Host: notes.example.org\r\nOrigin: https://notes.example.org\r\n\
                   X-Forwarded-For: 192.0.2.7\r\nX-Forwarded-Proto: https";
    proxy.await_response(port, "GET /headers", headers, "x-forwarded-proto: http\n");
    proxy.assert_response(port, "GET /headers", headers, "x-forwarded-for: 127.0.0.1\n");

    admin.cli_ok(&["setting", "set", "gateway.proxies=127.0.0.1"]);

    proxy.await_response(port, "GET /headers", headers, "x-forwarded-proto: https\n");
    proxy.assert_response(port, "GET /headers", headers, "x-forwarded-for: 192.0.2.7\n");
}

fn check_pages_at_models(browser: &Client<'_>, port: u16, admin: &Node) {
    let local = "Host: host.docker.internal\r\nOrigin: app://obsidian.md";
    browser.assert_response(port, "OPTIONS /api/chat", local, "allow-origin: app://obsidian.md");
    browser.assert_response(port, "GET /api/tags", local, r#"{"models":[]}"#);
    browser.assert_response(port, "POST /api/command/agent.list", local, "HTTP/1.1 403 ");
    let listed = "Host: localhost\r\nOrigin: moz-extension://0d1f";
    browser.assert_response(port, "GET /v1/models", listed, "HTTP/1.1 403 ");

    admin.cli_ok(&["setting", "set", "gateway.model_origins=moz-extension://0d1f"]);

    let permission = "access-control-allow-origin: moz-extension://0d1f";
    browser.await_response(port, "OPTIONS /v1/models", listed, permission);
    browser.assert_response(port, "GET /v1/models", listed, "HTTP/1.1 200 ");
    browser.assert_response(port, "GET /metrics", listed, "HTTP/1.1 403 ");
    let foreign = "Host: localhost\r\nOrigin: https://example.org";
    browser.assert_response(port, "GET /v1/models", foreign, "HTTP/1.1 403 ");
}

fn check_keys_for_models(phone: &Client<'_>, admin: &Node) {
    let NewModelKey { key, .. } = admin.cli_as(&["model", "key", "add", "phone", "--per-day", "0"]);
    // Without a key, this host would name the only agent that is open to devices.
    let with_key = format!("Host: {}\r\nX-Api-Key: {key}", phone.server);

    phone.await_response(LAN_PORT, "GET /v1/models", &with_key, r#""object":"list""#);
    phone.await_response(LAN_PORT, "POST /v1/messages", &with_key, "rate_limit_error");
    phone.assert_response(LAN_PORT, "GET /v1/models", "Host: kitchen", "HTTP/1.1 401 ");
    phone.assert_response(LAN_PORT, "GET /v1/models", &format!("{with_key}0"), "HTTP/1.1 401 ");

    admin.cli_ok(&["model", "key", "rm", "phone"]);

    phone.await_response(LAN_PORT, "GET /v1/models", &with_key, "HTTP/1.1 401 ");
}

/// Gives the phone an address outside of the subnet of the computers.
fn check_second_subnet(phone: &Client<'_>, entrance: &Node, admin: &Node) {
    phone
        .lan
        .configure_interfaces(entrance.host(), "route add 10.99.0.0/24 dev eth0\n");
    let server = phone.server;
    let source =
        format!("addr add 10.99.0.3/24 dev eth0\nroute add {server}/32 dev eth0 src 10.99.0.3\n");
    phone.lan.configure_interfaces(PHONE, &source);
    for port in [LAN_PORT, PUBLISHED_PORT, ECHO_PORT] {
        let response = phone.request(port, "GET /", "Host: photos.local");
        assert_eq!(response.unwrap_or_default(), "", "port {port}");
    }

    admin.cli_ok(&["setting", "set", "gateway.allow=10.99.0.0/24"]);

    for port in [LAN_PORT, PUBLISHED_PORT] {
        phone.await_response(port, "GET /headers", "Host: photos.local", "for: 10.99.0.3\n");
    }
    phone.await_echo();
}

impl Client<'_> {
    fn connect(&self, port: u16) -> io::Result<TcpStream> {
        let stream = self
            .lan
            .inside(self.host, || TcpStream::connect((self.server, port)))?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        Ok(stream)
    }

    /// Sends a request without a body; `line` has the method and the path.
    fn request(&self, port: u16, line: &str, headers: &str) -> io::Result<String> {
        let mut stream = self.connect(port)?;
        let request = format!("{line} HTTP/1.1\r\n{headers}\r\nConnection: close\r\n\r\n");
        stream.write_all(request.as_bytes())?;
        read_to_end(&mut stream)
    }

    #[track_caller]
    fn assert_response(&self, port: u16, line: &str, headers: &str, part: &str) {
        let response = self.request(port, line, headers).unwrap();
        assert!(response.contains(part), "{line}, {headers}: {response}");
    }

    fn await_response(&self, port: u16, line: &str, headers: &str, part: &str) {
        eventually(&format!("port {port} answers {line} with {part:?}"), TIMEOUT, || {
            match self.request(port, line, headers) {
                Ok(response) if response.contains(part) => Ok(()),
                response => Err(format!("{response:?}")),
            }
        });
    }

    fn await_echo(&self) {
        let echo = || {
            let mut stream = self.connect(ECHO_PORT)?;
            stream.write_all(b"hello\n")?;
            stream.shutdown(Shutdown::Write)?;
            read_to_end(&mut stream)
        };
        eventually("the TCP port answers", TIMEOUT, || match echo() {
            Ok(response) if response.ends_with("hello\n") => Ok(()),
            response => Err(format!("{response:?}")),
        });
    }
}
