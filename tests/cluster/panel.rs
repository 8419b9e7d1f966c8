//! Services that a person starts in the panel of one computer, and opens on three.

use std::{fs, path::Path, process::Command};

use covey_cluster::{Cluster, Docker, busybox};
use serde_json::json;

/// A server at the TCP port 5432, as typed into the form.
#[derive(Debug)]
pub(crate) struct TcpServer<'a> {
    pub(crate) command: &'a str,
    pub(crate) folder: &'a Path,
    /// Command line of a client, and its output.
    pub(crate) client: (&'a str, &'a str),
}

/// Echo server, which stands in for a database. PostgreSQL takes a minute to install, and is tested
/// in `servers`.
const ECHO: &str = r#"python3 -c '
from socketserver import *;
TCPServer.allow_reuse_address = True;
answer = {"handle": lambda client: client.wfile.write(client.rfile.readline())};
TCPServer(("127.0.0.1", 5432), type("Echo", (StreamRequestHandler,), answer)).serve_forever()
'"#;

#[test]
fn services_started_in_the_panel_open_on_every_computer() {
    open_everywhere(&TcpServer {
        command: &ECHO.replace('\n', ""),
        folder: Path::new("/tmp"),
        client: ("exec 3<>/dev/tcp/localhost/5432; echo hello >&3; head -n 1 <&3", "hello"),
    });
}

/// Starts a folder of files, a WebSocket, a server at a TCP port and a container by the form of one
/// panel, and a compose file by its plan. Opens each on three computers, by the address that their
/// panels show.
pub(crate) fn open_everywhere(server: &TcpServer<'_>) {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let _home = cluster.nodes[0].restart_with_temporary_home();
    let Some(_docker) = Docker::beside(&cluster.nodes[2]) else {
        return;
    };
    let photos = tempfile::tempdir().unwrap();
    fs::write(photos.path().join("holiday.txt"), "").unwrap();
    let scripts = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../panel")
        .canonicalize()
        .unwrap();
    let compose =
        format!("services:\n  wiki:\n    image: {}\n    ports: ['8080:80']\n", busybox::IMAGE);
    let services = json!([
        {
            "name": "photos",
            "template": "Web service",
            "fields": {
                "Command": "python3 -m http.server ${PORT} --bind 127.0.0.1",
                "Working folder": photos.path(),
            },
            "shows": "holiday.txt",
        },
        {
            "name": "chat",
            "template": "Web service",
            "fields": { "Command": "node support/chat.mjs", "Working folder": scripts },
            "shows": "hello by WebSocket",
        },
        {
            "name": "db",
            "template": "Program",
            "protocol": "TCP",
            "fields": {
                "Command": server.command,
                "Port": "5432",
                "Working folder": server.folder,
            },
            "address": "localhost:5432",
        },
        {
            "name": "notes",
            "template": "Container",
            "fields": { "Image": busybox::IMAGE, "Port": "80" },
            "shows": busybox::PAGE,
        },
        { "name": "wiki", "compose": compose, "shows": busybox::PAGE },
    ]);
    for (index, node) in cluster.nodes.iter().enumerate() {
        let mut browser = Command::new("node");
        browser.arg(scripts.join("support/services.mjs")).arg(node.panel());
        browser
            .arg(services.to_string())
            .args((index == 0).then_some("start"));
        let status = cluster.lan.inside(node.host(), || browser.status()).unwrap();
        assert!(status.success(), "the browser of {} fails", node.name());

        let (client, expected_output) = server.client;
        let (_, output) = node.shell(Path::new("/"), client);
        assert_eq!(output.trim(), expected_output, "on {}", node.name());
    }
}
