//! The clients of OpenAI, Anthropic and Ollama, and a browser, against real servers.

use std::{
    path::Path,
    process::{Command, Stdio},
};

use covey_cluster::{
    Address, Cluster, Lan, ModelSoftware, Node, Podman, RealServer, TIMEOUT,
    api::{ListModelKeys, ModelKeyStatus, NewModelKey},
    await_eq, await_some, busybox, eventually, processes_of, read_to_end,
};
use rustix::process::{Signal, kill_process_group};

use crate::containers::runs_in_container;

const CLIENTS_SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/real_clients/clients.py");
const PAGE_SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../panel/support/model_page.mjs");
const CLIENTS: [&str; 3] = ["openai", "anthropic", "ollama"];
/// Agents of the two Ollama servers.
const OLLAMAS: [&str; 2] = ["first", "second"];
/// Host without Covey.
const PHONE: u8 = 4;

/// Clients on one host, with the address and the key that they use.
#[derive(Clone)]
struct ModelClients<'a> {
    software: &'a ModelSoftware,
    lan: &'a Lan,
    host: u8,
    address: String,
    key: String,
}

#[test]
fn clients_work_from_a_computer_a_container_and_a_device_with_a_key() {
    let Some(cluster) = Cluster::new(3, 1) else { return };
    let [first, second, third] = &*cluster.nodes else {
        panic!("three nodes")
    };
    let software = ModelSoftware::install();
    let ollama = software.ollama(first);
    ollama.share(first, "ollama");
    let _llama = software.llama_server(second, "tiny", &["--api-key", "sesame"]);
    share_with_key(second, "sesame");
    third.await_models(3);
    let local = ModelClients::on(&software, third);

    local.check(&["everything"]);
    local.check_page();
    let mut list = Command::new(software.ollama_program());
    list.arg("list")
        .env_clear()
        .env("HOME", third.data())
        .env("OLLAMA_HOST", &local.address);
    assert!(local.run(list).contains("smol:latest"));

    check_container(&local, third);
    check_keys(&local, first, third);
}

#[test]
fn server_that_is_killed_goes_unnoticed_before_its_first_byte_and_is_an_error_later() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let [first, second, third] = &*cluster.nodes else {
        panic!("three nodes")
    };
    let software = ModelSoftware::install();
    let hosts = [first, second];
    let mut servers = hosts.map(|node| software.ollama(node));
    for ((server, node), agent) in servers.iter().zip(hosts).zip(OLLAMAS) {
        server.share(node, agent);
    }
    let clients = ModelClients::on(&software, third);

    for client in CLIENTS {
        await_servers(third);
        let mut command = clients.command(&["frozen", client]);
        command.args(process_groups(&servers));
        let mut chat = third.lan().inside(third.host(), || command.spawn()).unwrap();
        let victim = await_request(third);
        servers[victim].kill();
        kill_process_group(servers[1 - victim].process_group().unwrap(), Signal::CONT).unwrap();
        assert!(chat.wait().unwrap().success(), "{client} notices the loss");
        servers[victim] = software.ollama(hosts[victim]);

        await_servers(third);
        let mut command = clients.command(&["broken", client]);
        command.args(process_groups(&servers));
        clients.run(command);
        servers.iter_mut().for_each(RealServer::kill);
        servers = hosts.map(|node| software.ollama(node));
    }
}

/// Shares a server that demands a key, as a person does in a terminal.
fn share_with_key(node: &Node, key: &str) {
    eventually("the import asks for the key", TIMEOUT, || {
        let output = node.cli(&["apply", "--running", "--yes"]);
        let text = format!("{output:?}");
        assert_ne!(output.code, Some(0), "{text}");
        if text.contains("LLAMA_CPP_API_KEY") {
            Ok(())
        } else {
            Err(text)
        }
    });
    let script = format!("covey secret set LLAMA_CPP_API_KEY <<< {key} 2>&1");
    let (is_set, output) = node.shell(Path::new("/"), &script);
    assert!(is_set, "{output}");
    node.cli_ok(&["apply", "--running", "--yes"]);
}

/// Runs the clients in the network of a container, whose image has no Python.
fn check_container(local: &ModelClients<'_>, node: &Node) {
    let _podman = Podman::beside(node);
    node.cli_ok(&["start", "web", "--on", node.name(), "--image", busybox::IMAGE, "--port", "80"]);
    let port = Address::of(node, "web").port();
    let version = format!("wget+-qO-+http://host.docker.internal:{port}/api/version");
    runs_in_container(node, &version, r#"{"version":"0.24.0"}"#);

    let pid = processes_of("web", std::slice::from_ref(node))[0].pid.to_string();
    let mut command = Command::new("nsenter");
    command
        .args(["--net", "--target", &pid])
        .arg(local.software.python())
        .env("no_proxy", "*");
    command
        .arg(CLIENTS_SCRIPT)
        .arg(format!("http://10.88.0.1:{port}"))
        .args(["any", "everything"]);
    local.run(command);
}

fn check_keys(local: &ModelClients<'_>, admin: &Node, entrance: &Node) {
    let device = |key: &str| ModelClients {
        host: PHONE,
        address: format!("http://{}:4703", Lan::address(entrance.host())),
        key: key.to_owned(),
        ..local.clone()
    };
    let add_key = |arguments: &[&str]| {
        let reply: NewModelKey = admin.cli_as(&[&["model", "key", "add"][..], arguments].concat());
        device(&reply.key)
    };
    let ann = add_key(&["ann"]);
    let ben = add_key(&["ben", "--per-month", "100000"]);
    for clients in [&ann, &ben] {
        eventually("the key opens the models", TIMEOUT, || {
            let mut curl = Command::new("curl");
            curl.args(["-fsS", "--noproxy", "*", "--oauth2-bearer", &clients.key]);
            curl.arg(format!("{}/v1/models", clients.address));
            let output = local.lan.inside(PHONE, || curl.output()).unwrap();
            if output.status.success() {
                Ok(())
            } else {
                Err(format!("{output:?}"))
            }
        });
    }

    ann.check(&["everything"]);
    ann.check_page();
    device("any").check(&["refused", "401"]);

    // The three answers have 12 tokens, so the questions have to count too.
    ben.check(&["answered"]);
    admin.cli_ok(&["model", "key", "budget", "ben", "--per-month", "20"]);
    for node in [admin, entrance] {
        let status = || node.request(&ListModelKeys {})[1].status;
        await_eq("the budget is used up", status, ModelKeyStatus::UsedUp);
    }
    ben.check(&["refused", "429"]);
    ann.check(&["answered"]);
}

/// Waits until `node` reaches both Ollama servers, and lists their models.
fn await_servers(node: &Node) {
    for agent in OLLAMAS {
        eventually("the server answers", TIMEOUT, || {
            let head = "GET /api/version HTTP/1.1\r\nConnection: close\r\n";
            match Address::of(node, agent).exchange(head, read_to_end) {
                Ok(response) if response.starts_with("HTTP/1.1 200 ") => Ok(()),
                response => Err(format!("{response:?}")),
            }
        });
    }
    node.await_models(4);
}

/// Waits for a request in flight, and returns the index of its server.
fn await_request(node: &Node) -> usize {
    await_some("a server gets the request", || {
        let row = node.catalog().uses.into_iter().find(|row| row.usage.in_flight == 1)?;
        OLLAMAS.iter().position(|name| row.user.agent.as_str() == *name)
    })
}

fn process_groups(servers: &[RealServer; 2]) -> [String; 2] {
    servers
        .each_ref()
        .map(|server| server.process_group().unwrap().as_raw_nonzero().to_string())
}

impl<'a> ModelClients<'a> {
    fn on(software: &'a ModelSoftware, node: &'a Node) -> Self {
        let address = format!("http://localhost:{}", Address::of(node, "").port());
        Self { software, lan: node.lan(), host: node.host(), address, key: "any".to_owned() }
    }

    fn command(&self, check: &[&str]) -> Command {
        let mut command = Command::new(self.software.python());
        command
            .arg(CLIENTS_SCRIPT)
            .args([&self.address, &self.key])
            .args(check)
            .env_clear();
        command
    }

    #[track_caller]
    fn check(&self, check: &[&str]) {
        self.run(self.command(check));
    }

    #[track_caller]
    fn check_page(&self) {
        let mut command = Command::new("timeout");
        command
            .args(["300", "node", PAGE_SCRIPT])
            .args([&self.address, &self.key]);
        self.run(command);
    }

    /// Runs a command that must succeed, and returns its output.
    #[track_caller]
    fn run(&self, mut command: Command) -> String {
        let output = self
            .lan
            .inside(self.host, || command.stdin(Stdio::null()).output())
            .unwrap();
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{command:?}:\n{errors}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }
}
