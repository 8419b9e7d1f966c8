//! Hosted APIs, webhooks, email and traces over TLS, against nginx, tinyproxy, aiosmtpd and Rotel.
//!
//! The node has no program in its search path, and trusts only a test authority.

use std::{
    fs::{self, File},
    net::{Ipv4Addr, TcpStream},
    process::Command,
    sync::Arc,
};

use covey_cluster::{
    Lan, Node, TIMEOUT, agent_call,
    api::{Builtin, TestAlertTargets},
    builtin, eventually, read_to_end, until,
};
use serde_json::json;
use tempfile::TempDir;

use crate::{
    models::{self, ForeignServer, ask, three_events},
    secrets::VALUE,
    servers::COLLECTOR,
};

const FILES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tls");

const NODE_HOST: u8 = 1;
const SERVER_HOST: u8 = 2;
const PROXY_HOST: u8 = 3;

const MAIL_USER: &str = "ann@example.org";
const MAIL_PASSWORD: &str = "p@ss:word/7";
const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";

/// Ports at which nginx serves a bad certificate, each with a part of the expected error message.
const BAD_CERTIFICATES: [(u16, &str); 3] = [
    (8_001, "no authority that this computer trusts"),
    (8_002, "for a different host name"),
    (8_003, "has expired"),
];

#[test]
fn servers_listed_in_no_proxy_are_reached_directly() {
    let Some(fixture) = TlsFixture::new(&Lan::address(SERVER_HOST).to_string()) else {
        return;
    };

    fixture.assert_reaches_all_servers();

    fixture.assert_requests_came_from(NODE_HOST);
}

#[test]
fn requests_pass_the_proxy_and_email_does_not() {
    let Some(fixture) = TlsFixture::new("other.example") else {
        return;
    };

    fixture.assert_reaches_all_servers();

    fixture.assert_requests_came_from(PROXY_HOST);
    let log = fixture.read("proxy.log");
    assert!(log.contains(":443") && !log.contains(":465") && !log.contains(":587"), "{log}");
}

#[test]
fn bad_certificates_are_refused_with_their_reason() {
    let Some(fixture) = TlsFixture::new("other.example") else {
        return;
    };
    let address = Lan::address(SERVER_HOST);

    for (port, reason) in BAD_CERTIFICATES {
        let origin = format!("https://{address}:{port}");
        fixture.set("traces.endpoint", &origin);
        eventually("the log has the reason", TIMEOUT, || {
            fixture.make_span();
            let log = fixture.node.log();
            let is_reason = |line: &str| line.contains("spans were not") && line.contains(reason);
            log.lines().any(is_reason).then_some(()).ok_or(log)
        });

        assert_contains(fixture.notify(&format!("{origin}/hook")), reason);

        let (is_started, output) = fixture.start_api(&format!("api{port}"), &origin);
        assert!(!is_started && output.contains(reason), "{output}");
    }
    assert_contains(fixture.mail("smtps", ":8465"), "no authority that this computer trusts");
    assert_contains(fixture.mail("smtp", ":8587"), "for a different host name");
    assert_contains(fixture.mail("smtp", ":25"), "STARTTLS");

    assert_eq!(fixture.read("access.log"), "");
    assert!(!fixture.read("mail.log").contains("Subject"));
}

/// A node, and servers on two other hosts.
struct TlsFixture {
    node: Node,
    _servers: Vec<ForeignServer>,
    folder: TempDir,
}

impl TlsFixture {
    /// Starts servers, proxy and node. The node uses the proxy, except for the hosts in `no_proxy`.
    fn new(no_proxy: &str) -> Option<Self> {
        let lan = Lan::new(3)?;
        let folder = tempfile::tempdir().unwrap();
        let servers = start_servers(&lan, &folder);
        let mut node = Node::new(&lan, NODE_HOST, "a", "");
        node.prepare(&format!(
            "unset SSL_CERT_DIR; export PATH=/nonexistent SSL_CERT_FILE={}/trusted.pem \
             HTTPS_PROXY=http://{}:8888 NO_PROXY={no_proxy}",
            folder.path().display(),
            Lan::address(PROXY_HOST),
        ));
        node.start();
        node.start_agent(builtin("echo", Builtin::Echo));
        Some(Self { node, _servers: servers, folder })
    }

    fn assert_reaches_all_servers(&self) {
        let origin = format!("https://{}", Lan::address(SERVER_HOST));
        self.assert_uses_hosted_api(&origin);

        assert_eq!(self.notify(&format!("{origin}/hook")), None);
        assert_contains(self.notify(&format!("{origin}/moved")), "307");

        assert_eq!(self.mail("smtps", ""), None);
        assert_eq!(self.mail("smtp", "?from=covey@example.org"), None);
        let mails = self.read("mail.log");
        for line in [
            "port 465 from ann@example.org to ben@example.org",
            "port 587 from covey@example.org to ben@example.org",
            "Subject: Test from a",
        ] {
            assert!(mails.contains(line), "{mails}");
        }
        let events = self
            .node
            .ask("event.query", &json!({ "limit": 500 }))
            .unwrap()
            .to_string();
        assert!(events.contains("alerts.smtp") && !events.contains(MAIL_PASSWORD), "{events}");
        assert!(!self.node.log().contains(MAIL_PASSWORD));

        self.set("traces.endpoint", &origin);
        eventually("the collector has logged the trace", TIMEOUT, || {
            self.make_span();
            let log = self.read("collector.log");
            log.contains(TRACE).then_some(()).ok_or(log)
        });
    }

    fn assert_uses_hosted_api(&self, origin: &str) {
        let (is_started, output) = self.start_api("hosted", origin);
        assert!(is_started, "{output}");
        until("the node knows the model", || !self.node.catalog().models.is_empty());

        let messages = json!([{ "role": "user", "content": "hi" }]);
        let response =
            ask(&self.node, &json!({ "model": "hosted", "messages": messages }), read_to_end);
        assert!(response.as_ref().is_ok_and(|text| text.contains("alive")), "{response:?}");
        // The stream never ends, so its events arrive only if no hop buffers the whole body.
        let stream = ask(&self.node, &json!({ "model": "hosted", "stream": true }), three_events);
        assert!(stream.unwrap().starts_with("HTTP/1.1 200 "));
        // nginx logs a request at its end.
        eventually("the stream is cancelled", TIMEOUT, || {
            let log = self.read("access.log");
            (log.matches("/v1/chat/completions").count() == 2)
                .then_some(())
                .ok_or(log)
        });
    }

    fn assert_requests_came_from(&self, host: u8) {
        let log = self.read("access.log");
        let client = format!("{} ", Lan::address(host));
        assert!(log.contains("POST /hook"), "{log}");
        assert!(log.lines().all(|line| line.starts_with(&client)), "{log}");
    }

    /// Starts an agent for the API. Returns `true` on success, and the output of the command.
    fn start_api(&self, name: &str, origin: &str) -> (bool, String) {
        let script = format!(
            "exec 2>&1; printf %s '{VALUE}' | covey secret set API_TOKEN && \
             covey start {name} --url {origin}/v1 --secret API_TOKEN"
        );
        self.node.shell(self.folder.path(), &script)
    }

    /// Sends a test alert to `target`, and returns the error; `None` on success.
    fn notify(&self, target: &str) -> Option<String> {
        self.set("alerts.notify", target);
        self.node.request(&TestAlertTargets {}).remove(0).error
    }

    /// Sends a test alert by email, and returns the error. `scheme` and `suffix` are the parts of
    /// the SMTP server's URL before the credentials and after the host.
    fn mail(&self, scheme: &str, suffix: &str) -> Option<String> {
        let host = Lan::address(SERVER_HOST);
        self.set("alerts.smtp", &format!("{scheme}://{MAIL_USER}:{MAIL_PASSWORD}@{host}{suffix}"));
        self.notify("mailto:ben@example.org")
    }

    fn make_span(&self) {
        let traceparent = format!("00-{TRACE}-00f067aa0ba902b7-01");
        let mut call = agent_call("echo", "echo", json!(null));
        call.traceparent = Some(traceparent.parse().unwrap());
        self.node.request(&call);
    }

    fn set(&self, key: &str, value: &str) {
        self.node.cli_ok(&["setting", "set", &format!("{key}={value}")]);
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.folder.path().join(file)).unwrap()
    }
}

/// Creates the certificates in `folder`, starts all servers there, and waits until they listen.
fn start_servers(lan: &Arc<Lan>, folder: &TempDir) -> Vec<ForeignServer> {
    let address = Lan::address(SERVER_HOST);
    let setup = format!(
        "set -e; sh {FILES}/certificates.sh {address}; cp {FILES}/nginx.conf .\n\
         printf 'Port 8888\\nTimeout 600\\n' > proxy.conf\n{COLLECTOR}"
    );
    let output = Command::new("sh")
        .args(["-c", &setup])
        .current_dir(folder)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    let collector = format!(
        "{} start --pid-file pid --otlp-http-endpoint 127.0.0.1:4318 --exporter blackhole \
         --debug-log traces --debug-log-verbosity detailed",
        String::from_utf8(output.stdout).unwrap().trim()
    );
    let mail = format!("/usr/bin/python3 {FILES}/mail.py {MAIL_USER} {MAIL_PASSWORD}");
    let servers = [
        ("collector", SERVER_HOST, 4_318, collector.as_str()),
        ("models", SERVER_HOST, 9_000, r#"/usr/bin/python3 -c "$SERVER" died 9000 hosted"#),
        ("mail", SERVER_HOST, 25, mail.as_str()),
        ("nginx", SERVER_HOST, 443, r#"/usr/sbin/nginx -e stderr -p "$PWD" -c nginx.conf"#),
        ("proxy", PROXY_HOST, 8_888, "tinyproxy -d -c proxy.conf"),
    ];
    let start = |(name, host, port, line): (&str, u8, u16, &str)| {
        let path = folder.path().join(format!("{name}.log"));
        let log = File::create(&path).unwrap();
        let mut command = Command::new("sh");
        command
            .args(["-c", &format!("exec {line} 2>&1")])
            .current_dir(folder)
            .stdout(log);
        command.env("SERVER", models::SERVER).env("KEY", VALUE);
        let server = ForeignServer(lan.inside(host, || command.spawn().unwrap()));
        eventually(&format!("{name} listens"), TIMEOUT, || {
            let stream = lan.inside(host, || TcpStream::connect((Ipv4Addr::LOCALHOST, port)));
            stream.map_err(|error| format!("{error}: {:?}", fs::read_to_string(&path)))
        });
        server
    };
    servers.into_iter().map(start).collect()
}

#[track_caller]
fn assert_contains(error: Option<String>, part: &str) {
    let error = error.expect("the delivery fails");
    assert!(error.contains(part), "{error}");
}
