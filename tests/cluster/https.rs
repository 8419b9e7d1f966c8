//! HTTPS and the panel for a phone: a host without Covey, whose OpenSSL verifies each certificate.

use std::{
    fs,
    io::{BufRead as _, BufReader},
    path::Path,
    process::{Command, Stdio},
    thread,
};

use covey_cluster::{
    AgentViewExt as _, Cluster, Lan, Node, TIMEOUT,
    api::{DeviceLink, HttpsView, Port},
    eventually, field, lan_port, site, strings, until,
};
use serde_json::{Value, json};

use crate::questions::approval;

const PHONE_HOST: u8 = 3;

#[test]
fn phone_verifies_agents_on_every_computer_also_while_the_admin_is_off() {
    let Some(mut cluster) = Cluster::new(2, 1) else { return };
    let [admin, member] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let authority = turn_on_https(admin);
    start_photos(member);
    let by_name =
        |host: &str, trusted: &str| json!({ "host": host, "path": "/", "trusted": trusted });
    let page = format!("200 {}", member.id());

    let download = json!({ "host": "any.example", "path": "/covey.crt" });
    await_response(member, &download, &format!("200 {authority}"));
    for node in [admin, member] {
        await_response(node, &by_name("photos.local", &authority), &page);
    }
    let plain = send(admin, &json!({ "host": "photos.local", "path": "/left" })).unwrap();
    assert!(plain.starts_with("400 "), "{plain}");
    let beyond_domains = send(admin, &by_name("photos.example.org", &authority)).unwrap_err();
    assert!(beyond_domains.contains("CERTIFICATE_VERIFY_FAILED"), "{beyond_domains}");

    let own = add_own_certificate(admin);
    await_response(member, &by_name("photos.example.org", &own), &page);

    cluster.nodes.iter_mut().for_each(Node::kill);
    cluster.nodes[1].start();
    // Any status proves the certificate; the agent may wait for the lost computer.
    let mut panel = by_name(&panel_host(&cluster.nodes[1]), &authority);
    panel["path"] = json!("/api/device");
    await_response(&cluster.nodes[1], &panel, "401 ");
}

#[test]
fn paired_browser_answers_and_restarts_and_gets_nothing_after_its_revocation() {
    let Some(cluster) = Cluster::new(2, 1) else { return };
    let [admin, member] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let authority = turn_on_https(admin);
    start_photos(member);
    check_walls(admin, &authority);
    let pairing: DeviceLink = admin.cli_as(&["device", "pair", "phone"]);
    let first_start = member.await_running("photos").since;
    let scripts = Path::new(env!("CARGO_MANIFEST_DIR")).join("../panel/support");
    let mut command = Command::new("node");
    command.arg(scripts.join("device.mjs")).arg(pairing.link);
    command
        .arg(Lan::address(admin.host()).to_string())
        .stdout(Stdio::piped());

    let mut browser = cluster.lan.inside(PHONE_HOST, || command.spawn()).unwrap();
    let mut steps = BufReader::new(browser.stdout.take().unwrap())
        .lines()
        .map(Result::unwrap);
    assert_eq!(steps.next().as_deref(), Some("paired"));
    let question = approval("Water the plants?", 80_000);
    let answer = thread::scope(|scope| {
        let asker = scope.spawn(|| member.request(&question));
        assert_eq!(steps.next().as_deref(), Some("restarted"));
        asker.join().unwrap()
    });
    member.await_agent("photos", "restarts", |agent| {
        agent.is_running() && agent.since != first_start
    });
    admin.cli_ok(&["device", "revoke", "phone"]);

    assert!(browser.wait().unwrap().success(), "the revoked browser still gets something");
    assert_eq!((answer.answer, answer.answered_by), (Some(json!(true)), Some(admin.id())));
    assert_eq!(answer.answered_on.unwrap().as_str(), "phone");
    until("the events name the device", || {
        let events = admin.cli_ok(&["event", "query", "--limit", "500"]).to_string();
        ["Device phone was paired", "Device phone asked", "(photos)", "revoked the device phone"]
            .iter()
            .all(|part| events.contains(part))
    });
}

/// Checks that the panel is off at first, and that a key opens only what its role permits.
fn check_walls(node: &Node, authority: &str) {
    let request = |path: &str, token: &str| {
        let host = panel_host(node);
        json!({ "host": host, "path": path, "trusted": authority, "token": token, "body": {} })
    };
    let status = |request: &Value| send(node, request).unwrap().chars().take(3).collect::<String>();
    await_response(node, &request("/", ""), "401 This device is not paired");

    let pairing: DeviceLink = node.cli_as(&["device", "pair", "hallway", "--role", "observer"]);
    let (_, code) = pairing.link.split_once("#pair=").unwrap();
    let response = send(node, &request("/api/pair", code)).unwrap();
    let reply: Value = serde_json::from_str(response.strip_prefix("200 ").unwrap()).unwrap();
    let key = &field::<String>(&reply, "/key");

    assert_eq!(status(&request("/api/command/agent.list", key)), "200");
    assert_eq!(status(&request("/api/pair", code)), "401");
    for command in ["agent.restart", "token.replace", "device.pair"] {
        assert_eq!(status(&request(&format!("/api/command/{command}"), key)), "403", "{command}");
    }
    assert_eq!(status(&request("/api/content/tree", key)), "404");
    let mut from_agent = request("/api/command/agent.list", key);
    from_agent["origin"] = json!("https://photos.local:4704");
    assert_eq!(status(&from_agent), "403");
    node.cli_ok(&["device", "revoke", "hallway"]);
}

/// Creates the authority, and returns its certificate in PEM.
fn turn_on_https(admin: &Node) -> String {
    admin.cli_as::<HttpsView>(&["https", "on"]).authority.unwrap().pem
}

fn start_photos(node: &Node) {
    let port = Port { hosts: strings(&["photos.example.org"]), ..lan_port() };
    node.start_agent(site("photos").ports([port]).on(node));
}

/// Adds a self-signed wildcard certificate with an RSA key, and returns the certificate in PEM.
fn add_own_certificate(node: &Node) -> String {
    let folder = tempfile::tempdir().unwrap();
    let script = "openssl req -x509 -newkey rsa:2048 -nodes -days 90 -subj /CN=home \
        -addext 'subjectAltName=DNS:*.example.org' -addext basicConstraints=critical,CA:FALSE \
        -keyout key.pem -out chain.pem 2>&1 && covey https add chain.pem key.pem 2>&1";
    let (is_success, output) = node.shell(folder.path(), script);
    assert!(is_success, "{output}");
    fs::read_to_string(folder.path().join("chain.pem")).unwrap()
}

fn panel_host(node: &Node) -> String {
    format!("covey-{}.local", &node.id().to_string()[..16])
}

fn await_response(node: &Node, request: &Value, start: &str) {
    eventually(&format!("{} answers for {}", node.name(), request["host"]), TIMEOUT, || {
        let response = send(node, request)?;
        if response.starts_with(start) {
            Ok(())
        } else {
            Err(response)
        }
    });
}

/// Sends a request from the phone to a node, and returns the status with the body.
fn send(node: &Node, request: &Value) -> Result<String, String> {
    let mut request = request.clone();
    request["address"] = json!(Lan::address(node.host()).to_string());
    let mut command = Command::new("python3");
    command
        .args(["-c", include_str!("agents/phone.py")])
        .arg(request.to_string());
    let output = node
        .lan()
        .inside(PHONE_HOST, || command.output())
        .map_err(|e| e.to_string())?;
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    if output.status.success() {
        Ok(text(&output.stdout))
    } else {
        Err(text(&output.stderr))
    }
}
