//! The table of `SECURITY.md`: every party tries every row, and the nodes listen only where the
//! table states.
//!
//! The nodes run as root, and parties without the rights of their user as `nobody`. Pages and
//! outsiders get the token of the admin, which must be of no use to them. All nodes run unaltered
//! software; the simulation has the members that lie.

use std::{
    collections::BTreeSet,
    fs::{self, Permissions},
    io::{Read as _, Write as _},
    net::{Ipv4Addr, TcpStream},
    os::unix::{fs::PermissionsExt as _, process::CommandExt as _},
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::Arc,
    thread,
};

use covey_cluster::{
    Lan, Node, TIMEOUT, TestAgent, agent_call,
    api::{
        AddAssistantKey, Builtin, Confinement, CreateAuthority, DeviceRole, Endpoint,
        InviteCreated, McpAccess, McpScope, MetricsToken, PairDevice, Port, PortReach,
        PreviewAgent, RevokeMember,
    },
    builtin, eventually, lan_port, named, site, start_all, strings, tcp_port,
};
use serde_json::{Map, Value, json};

/// Interpreter of the system, which confined programs and other users may run.
const PYTHON: &str = "/usr/bin/python3";
/// User and group id of `nobody`.
const NOBODY: u32 = 65_534;
/// Number of the TCP port of the agent `wiki`.
const SERVICE_PORT: u16 = 7_007;
/// Numbers of the TCP port, and of the published HTTP port, of the agent `photos`.
const LAN_PORTS: [u16; 2] = [7_008, 7_009];
/// Members after the removal, by the headings of their columns.
const ROLES: [&str; 4] = ["admin", "operator", "worker", "observer"];

/// Row of the table.
struct Row {
    action: String,
    /// Ports through which the action passes, or `files`.
    ways: Vec<String>,
    /// Parties that may do the action.
    permitted: BTreeSet<String>,
}

/// Cluster with a member of each role, a former admin and a stranger.
struct Scene {
    /// Nodes of [`ROLES`], then the removed member and the stranger.
    nodes: Vec<Node>,
    rows: Vec<Row>,
    /// Folder of `probe.py`, which all users may read.
    folder: PathBuf,
    assistant_key: String,
}

#[test]
fn every_party_can_do_what_the_table_states_and_nothing_else() {
    let Some(()) = covey_cluster::require_root() else {
        return;
    };
    let (mut parties, rows) = read_table();
    let Some(lan) = Lan::new(6) else { return };
    let nodes = start_nodes(&lan);
    let temporary_folder = tempfile::tempdir().unwrap();
    let folder = temporary_folder.path().canonicalize().unwrap();
    let probe = folder.join("probe.py");
    fs::write(&probe, include_str!("agents/probe.py")).unwrap();
    open_to_all(&folder);
    open_to_all(&probe);
    let scope = McpScope { covey: McpAccess::Read, ..McpScope::default() };
    let assistant_key = nodes[0]
        .request(&AddAssistantKey { name: named("editor"), scope })
        .key;
    let scene = Scene { nodes, rows, folder, assistant_key };
    scene.start_services();
    if !scene.start_confined_agent() {
        eprintln!("SKIPPED: the columns of confined programs, which need Landlock of Linux 6.12");
        parties.retain(|party| !party.starts_with("confined"));
    }

    let reports: Vec<Map<String, Value>> = thread::scope(|scope| {
        let scene = &scene;
        let parties = parties.iter().enumerate();
        let threads: Vec<_> = parties
            .map(|(number, party)| scope.spawn(move || scene.explore(number, party)))
            .collect();
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    });

    for (number, (party, report)) in parties.iter().zip(&reports).enumerate() {
        assert_eq!(scene.achieved(number, report), scene.permitted(party), "{party}");
    }
    let ways = scene.rows.iter().flat_map(|row| row.ways.iter().cloned());
    let ports: BTreeSet<String> = ways.filter(|way| way != "files").collect();
    // A node has further sockets for a moment, while it sends a datagram.
    eventually("the nodes listen at the ports of the table", TIMEOUT, || {
        let found: BTreeSet<String> = scene.nodes.iter().flat_map(listeners).collect();
        if found == ports {
            Ok(())
        } else {
            Err(format!("{found:?}, and not {ports:?}"))
        }
    });
}

impl Scene {
    fn node(&self, name: &str) -> &Node {
        self.nodes.iter().find(|node| node.name() == name).unwrap()
    }

    /// Starts `wiki` on the operator, so that the admin listens on its behalf.
    fn start_services(&self) {
        let wiki = site("wiki").ports([tcp_port("echo", SERVICE_PORT), Port::default()]);
        let photos = site("photos").ports([
            Port { published: Some(LAN_PORTS[1]), ..lan_port() },
            Port { reach: PortReach::Lan, ..tcp_port("echo", LAN_PORTS[0]) },
        ]);
        self.start(wiki, "operator");
        self.start(photos, "admin");
        self.start(builtin("echo", Builtin::Echo), "admin");
        let admin = self.node("admin");
        admin.request(&CreateAuthority { domains: Vec::new(), replace: false });
        // Without an open pairing the panel is off, and its refusals would prove little.
        admin.request(&PairDevice {
            name: named("phone"),
            role: DeviceRole::Operator,
            person: None,
        });
    }

    /// Starts the probe as an agent; returns `false` if the system cannot confine programs.
    fn start_confined_agent(&self) -> bool {
        let folder = self.folder.to_str().unwrap();
        let confinement = Confinement { read: strings(&[folder]), write: Vec::new() };
        let probe = TestAgent::program("probe", &[PYTHON, &format!("{folder}/probe.py")])
            .json_rpc()
            .with_program(|program| program.confinement = Some(confinement))
            .with(|spec| spec.limits.handle_ms = 60_000);

        let preview = self
            .node("admin")
            .request(&PreviewAgent { spec: probe.spec.clone(), pin: None });
        let can_confine = !format!("{preview:?}").contains("cannot confine");
        if can_confine {
            self.start(probe, "admin");
        }
        can_confine
    }

    /// Starts an agent, and waits until all members know that it runs: an earlier refusal would
    /// prove nothing.
    fn start(&self, agent: TestAgent, host: &str) {
        let name = agent.name();
        self.node("admin")
            .await_reply(&agent.on(self.node(host)).into_request());
        for role in ROLES {
            self.node(role).await_running(&name);
        }
    }

    fn permitted(&self, party: &str) -> BTreeSet<String> {
        let rows = self.rows.iter().filter(|row| row.permitted.contains(party));
        rows.map(|row| row.action.clone()).collect()
    }

    /// Lets a party try all rows until it has done those that it may. Returns the successes that its
    /// probes reported.
    fn explore(&self, number: usize, party: &str) -> Map<String, Value> {
        let permitted = self.permitted(party);
        let mut report = Map::new();
        eventually(&format!("{party} does what the table permits"), TIMEOUT, || {
            let achieved = self.achieved(number, &report);
            report.extend(self.probe(number, party, &achieved)?);
            let achieved = self.achieved(number, &report);
            let missing: Vec<_> = permitted.difference(&achieved).collect();
            if missing.is_empty() {
                Ok(())
            } else {
                Err(format!("it cannot {missing:?}"))
            }
        });
        report
    }

    /// Returns the rows that a party has done. A change counts only if the admin shows it, because
    /// the node of an outsider accepts changes for itself.
    fn achieved(&self, number: usize, report: &Map<String, Value>) -> BTreeSet<String> {
        let admin_shows = |command: &str, text: &str| {
            let (list, _) = eventually(command, TIMEOUT, || {
                self.node("admin")
                    .ask(command, &json!({}))
                    .map_err(|error| error.text)
            });
            list.to_string().contains(text)
        };
        let is_proven = |(_, result): &(&String, &Value)| {
            result
                .as_str()
                .is_none_or(|invite| admin_shows("pairing.get", invite))
        };
        let reported = report.iter().filter(is_proven).map(|(action, _)| action.clone());
        let mark = format!("mark-{number:02}");
        let changes = [("run jobs", "job.list"), ("add agents", "agent.list")].into_iter();
        let changes = changes.filter(|(_, command)| admin_shows(command, &mark));
        reported.chain(changes.map(|(action, _)| action.to_owned())).collect()
    }

    /// Runs the probe once in the place of a party, without the rows in `skip`.
    fn probe(
        &self,
        number: usize,
        party: &str,
        skip: &BTreeSet<String>,
    ) -> Result<Map<String, Value>, String> {
        let admin = self.node("admin");
        let is_member = ROLES.contains(&party);
        let member = if is_member { self.node(party) } else { admin };
        let mut config = self.config(number, member, skip);
        let (port, token) = endpoint(admin);
        let mut host = member;
        match party {
            "confined agent" => {
                let answer = admin.try_request(&agent_call("probe", "probe", config))?;
                return parse_report(&answer.value.to_string());
            }
            "confined job" => return self.run_job("--confine --allow-read \"$PWD\"", &config),
            "unconfined program" => return self.run_job("", &config),
            "stranger" | "removed member" => {
                host = self.node(party.trim_end_matches(" member"));
                let (own_port, own_token) = endpoint(host);
                config["address"] = config["admin"].clone();
                config["own_ports"] = json!([own_port]);
                config["tokens"] = json!([token, own_token]);
            }
            "page of another site" => {
                config["origin"] = json!("https://example.org");
                config["tokens"] = json!([token]);
            }
            "page of an agent" => {
                config["origin"] = json!(format!("http://photos.localhost:{port}"));
                config["tokens"] = json!([token]);
            }
            "other user" => config["login"] = json!(add_login_code(admin)),
            "scraper" => {
                let access: MetricsToken = admin.cli_as(&["metric", "token"]);
                config["tokens"] = json!([access.token]);
            }
            "assistant" => config["tokens"] = json!([&self.assistant_key]),
            _ => assert!(is_member, "the test does not know the column {party:?}"),
        }
        let mut command = Command::new(PYTHON);
        command
            .arg("probe.py")
            .arg(config.to_string())
            .current_dir(&self.folder)
            .env_clear();
        if !is_member {
            command.uid(NOBODY).gid(NOBODY);
        }
        let output = host
            .lan()
            .inside(host.host(), || command.stdin(Stdio::null()).output());
        let output = output.map_err(|error| error.to_string())?;
        assert!(output.status.success(), "{party}: {}", String::from_utf8_lossy(&output.stderr));
        parse_report(&String::from_utf8_lossy(&output.stdout))
    }

    /// Returns the argument of a probe on the computer of `member`, without any credential.
    fn config(&self, number: usize, member: &Node, skip: &BTreeSet<String>) -> Value {
        let rows: Vec<&str> = self.rows.iter().map(|row| row.action.as_str()).collect();
        json!({
            "number": number,
            "rows": rows,
            "skip": skip,
            "admin": Lan::address(self.node("admin").host()).to_string(),
            "lobby_port": Node::LOBBY_PORT,
            "admin_id": self.node("admin").id(),
            "service_port": SERVICE_PORT,
            "lan_ports": LAN_PORTS,
            "address": "127.0.0.1",
            "port": endpoint(member).0,
            "folder": member.data(),
            "files": private_paths(member),
            "own_ports": [],
            "tokens": [],
            "origin": null,
            "login": null,
        })
    }

    fn run_job(&self, options: &str, config: &Value) -> Result<Map<String, Value>, String> {
        let probe = format!("{PYTHON} \"$PWD/probe.py\" '{config}'");
        let script = format!("timeout 60 covey run --on admin {options} -- {probe} 2>&1");
        parse_report(&self.node("admin").shell(&self.folder, &script).1)
    }
}

/// Returns the parties and the rows of the only table in `SECURITY.md`.
fn read_table() -> (Vec<String>, Vec<Row>) {
    let page = include_str!("../../SECURITY.md");
    let split = |line: &'static str| line.trim_matches('|').split('|').map(str::trim).collect();
    let lines: Vec<Vec<&str>> =
        page.lines().filter(|line| line.starts_with('|')).map(split).collect();
    let parties: Vec<String> = lines[0][2..].iter().map(|party| (*party).to_owned()).collect();
    let mut rows = Vec::new();
    for cells in &lines[2..] {
        assert_eq!(cells.len(), lines[0].len(), "{cells:?}");
        assert!(cells[2..].iter().all(|cell| ["yes", "own", "–"].contains(cell)), "{cells:?}");
        let permitted = parties.iter().zip(&cells[2..]).filter(|(_, cell)| **cell != "–");
        rows.push(Row {
            action: cells[0].to_owned(),
            ways: cells[1].split(", ").map(str::to_owned).collect(),
            permitted: permitted.map(|(party, _)| party.clone()).collect(),
        });
    }
    (parties, rows)
}

/// Starts the nodes of a [`Scene`].
fn start_nodes(lan: &Arc<Lan>) -> Vec<Node> {
    let names = ROLES.into_iter().chain(["removed", "stranger"]);
    let create = |(host, name)| Node::new(lan, host, name, "programs = \"cluster\"");
    let mut nodes: Vec<Node> = (1..).zip(names).map(create).collect();
    // The node has to protect its folders itself, also the one by which the nodes of a computer
    // find each other.
    let data = nodes[0].data();
    open_to_all(&data);
    open_to_all(data.parent().unwrap());
    let settings = fs::read_to_string(data.join("covey.toml")).unwrap();
    fs::write(data.join("covey.toml"), settings.replace("same_machine = false\n", "")).unwrap();
    start_all(&mut nodes);
    let admin = &nodes[0];
    for (node, role) in nodes[1..].iter().zip(["operator", "worker", "observer", "admin"]) {
        let invite: InviteCreated = admin.cli_as(&["node", "invite", "--role", role]);
        node.cli_ok(&["join", &invite.link]);
    }
    await_members(&nodes[..5], 5);
    admin.request(&RevokeMember { node: nodes[4].id(), lost: true, force: true });
    await_members(&nodes[..4], 4);
    nodes
}

fn await_members(nodes: &[Node], count: u32) {
    for node in nodes {
        node.await_status(&format!("the cluster has {count} members"), |status| {
            status.nodes_known == count && status.nodes_alive == count
        });
    }
}

fn open_to_all(path: &Path) {
    fs::set_permissions(path, Permissions::from_mode(0o755)).unwrap();
}

/// Returns the line of a probe's output that holds its report; the error is the whole output.
fn parse_report(output: &str) -> Result<Map<String, Value>, String> {
    output
        .lines()
        .find_map(|line| serde_json::from_str(line).ok())
        .ok_or_else(|| output.to_owned())
}

fn control_file(node: &Node) -> Endpoint {
    serde_json::from_slice(&fs::read(node.data().join("control.json")).unwrap()).unwrap()
}

/// Returns the port and the token of a node's control interface.
fn endpoint(node: &Node) -> (u16, String) {
    let file = control_file(node);
    let (_, port) = file.url.rsplit_once(':').unwrap();
    (port.parse().unwrap(), file.token)
}

/// Returns the folders of a node, their entries except `public`, and the memory of its process.
fn private_paths(node: &Node) -> Vec<PathBuf> {
    let process = PathBuf::from(format!("/proc/{}", control_file(node).pid));
    let entries = fs::read_dir(node.data()).unwrap().flatten().map(|entry| entry.path());
    let rendezvous_folder = node.data().with_file_name("covey");
    let others = [node.data(), rendezvous_folder, process.join("environ"), process.join("mem")];
    entries
        .filter(|path| !path.ends_with("public"))
        .chain(others)
        .collect()
}

/// Adds a login code as `covey open` does, and returns it. All users can read such a code in the
/// command line of the browser.
fn add_login_code(node: &Node) -> &'static str {
    const CODE: &str = "seen-in-the-process-list";

    let (port, token) = endpoint(node);
    let connect = || TcpStream::connect((Ipv4Addr::LOCALHOST, port));
    let mut stream = node.lan().inside(node.host(), connect).unwrap();
    let request = format!(
        "POST /api/login/{CODE} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token}\r\n\
         Content-Length: 0\r\nConnection: close\r\n\r\n"
    );
    stream.write_all(request.as_bytes()).unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    assert!(response.starts_with("HTTP/1.1 200 "), "{response}");
    CODE
}

/// Returns the listening TCP, UDP, raw and Unix sockets of a node's process, in the words of the
/// table.
fn listeners(node: &Node) -> Vec<String> {
    let list = || Command::new("ss").arg("-Hlnptuwx").output();
    let output = node.lan().inside(node.host(), list).unwrap();
    assert!(output.status.success(), "{output:?}");
    let owner = format!("pid={},", control_file(node).pid);
    let control_port = endpoint(node).0;
    let describe = |line: &str| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let (address, port) = fields[4].rsplit_once(':').unwrap_or(("", fields[4]));
        let is_local = address.starts_with("127.") || address.starts_with("[::1]");
        let port = match port.parse::<u16>() {
            Ok(Node::LOBBY_PORT) => "4700",
            Ok(Node::FABRIC_PORT) => "4701",
            Ok(number) if number == SERVICE_PORT || LAN_PORTS.contains(&number) => {
                "port of the agent"
            }
            Ok(number) if number == control_port => "4702",
            Ok(_) | Err(_) => port,
        };
        let reach = if is_local { "local " } else { "" };
        format!("{reach}{} {port}", fields[0].to_uppercase())
    };
    let text = String::from_utf8_lossy(&output.stdout);
    text.lines()
        .filter(|line| line.contains(&owner))
        .map(describe)
        .collect()
}
