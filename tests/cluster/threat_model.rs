//! The tables of `docs/reference/permissions.md`: every party tries every right, directly and from
//! inside each program that it can start, and the nodes listen only where the tables state.
//!
//! The nodes run as root, and parties without the rights of their user as `nobody`. Pages and
//! outsiders get the token of the admin, which must be of no use to them. All nodes run unaltered
//! software; the simulation has the members that lie.

mod tables;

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
    await_ok, await_some, builtin, eventually, lan_port, named, site, start_all, strings, tcp_port,
};
use serde_json::{Map, Value, json};

use self::tables::Tables;

/// Interpreter of the system, which confined programs and other users may run.
const PYTHON: &str = "/usr/bin/python3";
/// User and group id of `nobody`.
const NOBODY: u32 = 65_534;
/// Number of the TCP port of the agent `wiki`.
const SERVICE_PORT: u16 = 7_007;
/// Numbers of the TCP port, and of the published HTTP port, of the agent `photos`.
const LAN_PORTS: [u16; 2] = [7_008, 7_009];
/// Members after the removal, by the headings of their columns.
const ROLES: [&str; 3] = ["admin", "worker", "observer"];
/// Ways to start a program: the row, and the word in the names that the probe gives. A stack runs
/// no probe, so only a party with every right may start one.
const STARTS: [(&str, &str); 4] = [
    ("Start an agent", "agent"),
    ("Run a job", "job"),
    ("Add a schedule", "schedule"),
    ("Start a stack", "stack"),
];

/// Successes of a probe, by row.
type Report = Map<String, Value>;

/// Cluster with a member of each role, a former admin and a stranger.
struct Scene {
    /// Nodes of [`ROLES`], then the removed member and the stranger.
    nodes: Vec<Node>,
    tables: Tables,
    /// Folder of `probe.py`, which all users may read, and of the reports of started programs.
    folder: PathBuf,
}

/// Column of the tables, or a party that has no column because it has no key.
struct Party<'a> {
    name: &'a str,
    /// Part of the names of everything that the party starts.
    number: usize,
    /// Key of a device or an assistant.
    key: Option<String>,
}

#[test]
fn every_party_can_do_what_the_table_states_and_nothing_else() {
    let Some(()) = covey_cluster::require_root() else {
        return;
    };
    let Some(lan) = Lan::new(5) else { return };
    let temporary_folder = tempfile::tempdir().unwrap();
    let folder = temporary_folder.path().canonicalize().unwrap();
    let nodes = start_nodes(&lan, &folder);
    let probe = folder.join("probe.py");
    fs::copy(concat!(env!("CARGO_MANIFEST_DIR"), "/agents/probe.py"), &probe).unwrap();
    fs::create_dir(folder.join("reports")).unwrap();
    open_to_all(&folder);
    open_to_all(&probe);
    let scene = Scene { nodes, tables: Tables::read(), folder };
    scene.start_services();
    let mut names = scene.tables.parties();
    if !scene.start_probe_agents() {
        eprintln!("SKIPPED: the columns of confined programs, which need Landlock of Linux 6.12");
        names.retain(|name| !name.starts_with("confined"));
    }

    let results: Vec<(Party<'_>, Report)> = thread::scope(|scope| {
        let scene = &scene;
        let explore = move |number, name| {
            let party = Party { name, number, key: scene.create_key(name) };
            let report = scene.explore(&party);
            (party, report)
        };
        let threads: Vec<_> = (0..)
            .zip(names)
            .map(|(number, name)| scope.spawn(move || explore(number, name)))
            .collect();
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    });

    let lists = scene.lists_of_admin();
    for (party, report) in &results {
        let permitted = scene.tables.permitted(party.name);
        assert_eq!(scene.achieved(party, report, &lists), permitted, "{}", party.name);
        let has_every_right = permitted.len() == scene.tables.rows().len();
        assert!(has_every_right || !permitted.contains("Start a stack"), "{}", party.name);
    }
    let ports = scene.tables.ports();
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

    /// Starts `wiki` on the worker, so that the admin listens on its behalf, and `vault` with a
    /// secret, so that the worker may not run it. The probe looks for the values of `WORD`.
    fn start_services(&self) {
        let admin = self.node("admin");
        let script = "printf 'correct horse' | covey secret set KEY &&
            covey run -n --on admin --env WORD=sloe -- sh -c 'echo $WORD | tr a-z A-Z'";
        assert!(admin.shell(&self.folder, script).0);

        let wiki = site("wiki").ports([tcp_port("echo", SERVICE_PORT), Port::default()]);
        let photos = site("photos").ports([
            Port { published: Some(LAN_PORTS[1]), ..lan_port() },
            Port { reach: PortReach::Lan, ..tcp_port("echo", LAN_PORTS[0]) },
        ]);
        let vault = site("vault").with(|spec| spec.secrets = vec!["KEY".parse().unwrap()]);
        self.start(wiki.env("WORD", "quince"), "worker");
        self.start(vault.env("WORD", "medlar"), "admin");
        self.start(photos, "admin");
        self.start(builtin("echo", Builtin::Echo), "admin");
        admin.request(&CreateAuthority { domains: Vec::new(), replace: false });
        // Without an open pairing the panel is off, and its refusals would prove little.
        admin.request(&PairDevice { name: named("phone"), role: DeviceRole::Admin, person: None });
    }

    /// Starts the probe as two agents; returns `false` if the system cannot confine programs.
    fn start_probe_agents(&self) -> bool {
        let script = self.folder.join("probe.py");
        let probe = |name| {
            TestAgent::program(name, &[PYTHON, script.to_str().unwrap()])
                .json_rpc()
                .with(|spec| spec.limits.handle_ms = 60_000)
        };
        self.start(probe("agent"), "admin");

        let confined = probe("confined-agent")
            .with_program(|program| program.confinement = Some(self.confinement()));
        let preview = self
            .node("admin")
            .request(&PreviewAgent { spec: confined.spec.clone(), pin: None });
        let can_confine = !format!("{preview:?}").contains("cannot confine");
        if can_confine {
            self.start(confined, "admin");
        }
        can_confine
    }

    fn confinement(&self) -> Confinement {
        let folder = self.folder.to_str().unwrap();
        Confinement { read: strings(&[folder]), write: vec![format!("{folder}/reports")] }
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

    /// Pairs a device, or adds an assistant, and returns its key.
    fn create_key(&self, party: &str) -> Option<String> {
        let admin = self.node("admin");
        let name = named(&party.replace(' ', "-"));
        if let Some(access) = party.strip_prefix("assistant with ") {
            let covey: McpAccess = serde_json::from_value(json!(access)).unwrap();
            let scope = McpScope { covey, ..McpScope::default() };
            return Some(admin.request(&AddAssistantKey { name, scope }).key);
        }

        let role = serde_json::from_value(json!(party.strip_suffix(" device")?)).unwrap();
        let link = admin.request(&PairDevice { name, role, person: None }).link;
        let mut config = self.config(0, admin);
        config["pairing_link"] = json!(link);
        let exchange = || self.run_as_process(self.node("stranger"), false, &config);
        let (reply, _) = eventually("the device is paired", TIMEOUT, exchange);
        Some(reply["key"].as_str().unwrap().to_owned())
    }

    /// Lets a party try all rows, until it has done those that it may, and each program that it has
    /// started has tried all rows too. Returns the successes that it reported itself.
    fn explore(&self, party: &Party<'_>) -> Report {
        let permitted = self.tables.permitted(party.name);
        let mut report = Report::new();
        let mut achieved = BTreeSet::new();
        let mut is_first_round = true;
        eventually(&format!("{} does what the table permits", party.name), TIMEOUT, || {
            if is_first_round || !achieved.is_superset(&permitted) {
                report.extend(self.probe(party, &achieved)?);
                is_first_round = false;
            }

            let lists = self.lists_of_admin();
            for (_, way) in STARTS.iter().filter(|(_, way)| *way != "stack") {
                if lists.contains(&format!("try-{:02}-{way}", party.number)) {
                    let description = format!("the {way} of {} reports", party.name);
                    await_some(&description, || self.inner_report(party, way));
                }
            }

            achieved = self.achieved(party, &report, &lists);
            let missing: Vec<_> = permitted.difference(&achieved).collect();
            if missing.is_empty() {
                Ok(())
            } else {
                Err(format!("it cannot {missing:?}"))
            }
        });
        report
    }

    /// Returns the rows that a party or one of its programs has done. A change counts only if it is
    /// in the `lists` of the admin, because the node of an outsider accepts changes for itself.
    fn achieved(&self, party: &Party<'_>, report: &Report, lists: &str) -> BTreeSet<String> {
        // A program on such a node sees the admin's files only because the hosts share a disk.
        let has_own_cluster = matches!(party.name, "stranger" | "removed member");
        let is_listed = |way| lists.contains(&format!("try-{:02}-{way}", party.number));
        let inner_reports = STARTS
            .iter()
            .filter(|(_, way)| !has_own_cluster || is_listed(way))
            .filter_map(|(_, way)| self.inner_report(party, way));

        let mut rows = BTreeSet::new();
        for (row, result) in inner_reports.flatten().chain(report.clone()) {
            if result.as_str().is_none_or(|invite| lists.contains(invite)) {
                rows.insert(row);
            }
        }

        for (row, way) in STARTS {
            if lists.contains(&format!("-{:02}-{way}", party.number)) {
                rows.insert(row.to_owned());
            }
        }
        rows
    }

    fn inner_report(&self, party: &Party<'_>, way: &str) -> Option<Report> {
        let file = self.folder.join(format!("reports/try-{:02}-{way}", party.number));
        serde_json::from_slice(&fs::read(file).ok()?).ok()
    }

    /// Returns the agents, jobs, schedules and invites that the admin knows, as one text.
    fn lists_of_admin(&self) -> String {
        let admin = self.node("admin");
        let list = |command| await_ok(command, || admin.ask(command, &json!({}))).to_string();
        ["agent.list", "job.list", "schedule.list", "pairing.get"]
            .map(list)
            .concat()
    }

    /// Runs the probe once in the place of a party, without the rows in `skip`.
    fn probe(&self, party: &Party<'_>, skip: &BTreeSet<String>) -> Result<Report, String> {
        let admin = self.node("admin");
        let is_member = ROLES.contains(&party.name);
        let mut host = if is_member { self.node(party.name) } else { admin };
        let mut config = self.config(party.number, host);
        config["party"] = json!(party.name);
        config["skip"] = json!(skip);
        config["wanted"] = json!(self.tables.permitted(party.name));
        let (port, token) = endpoint(admin);
        match party.name {
            "agent" | "confined agent" => {
                let agent = party.name.replace(' ', "-");
                let answer = admin.try_request(&agent_call(&agent, "probe", config))?;
                return parse_report(&answer.value.to_string());
            }
            "job" => return self.run_job("", &config),
            "confined job" => {
                config["confinement"] = json!(self.confinement());
                let options = r#"--confine --allow-read "$PWD" --allow-write "$PWD/reports""#;
                return self.run_job(options, &config);
            }
            "observer device" | "responder device" | "admin device" => {
                host = self.node("stranger");
                config["address"] = config["admin"].clone();
                config["device_key"] = json!(party.key);
            }
            "stranger" | "removed member" => {
                host = self.node(party.name.trim_end_matches(" member"));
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
            "metrics token" => {
                let access: MetricsToken = admin.cli_as(&["metric", "token"]);
                config["tokens"] = json!([access.token]);
            }
            "assistant with read" | "assistant with change" => {
                config["tokens"] = json!([party.key]);
            }
            name => assert!(is_member, "the test does not know the column {name:?}"),
        }
        self.run_as_process(host, is_member, &config)
    }

    /// Returns the argument of a probe on the computer of `member`, without any credential.
    fn config(&self, number: usize, member: &Node) -> Value {
        json!({
            "number": number,
            "rows": self.tables.rows(),
            "admin": Lan::address(self.node("admin").host()).to_string(),
            "lobby_port": Node::LOBBY_PORT,
            "admin_id": self.node("admin").id(),
            "service_port": SERVICE_PORT,
            "lan_ports": LAN_PORTS,
            "address": "127.0.0.1",
            "port": endpoint(member).0,
            "folder": member.data(),
            "files": private_paths(member),
        })
    }

    /// Runs the probe on the computer of `host`, as the user of its node or else as `nobody`.
    fn run_as_process(&self, host: &Node, is_user: bool, config: &Value) -> Result<Report, String> {
        let mut command = Command::new(PYTHON);
        command
            .arg("probe.py")
            .arg(config.to_string())
            .current_dir(&self.folder)
            .env_clear();
        if !is_user {
            command.uid(NOBODY).gid(NOBODY);
        }
        let output = host
            .lan()
            .inside(host.host(), || command.stdin(Stdio::null()).output());
        let output = output.map_err(|error| error.to_string())?;
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        parse_report(&String::from_utf8_lossy(&output.stdout))
    }

    fn run_job(&self, options: &str, config: &Value) -> Result<Report, String> {
        let config = config.to_string().replace('\'', r"\u0027");
        let probe = format!("{PYTHON} \"$PWD/probe.py\" '{config}'");
        let script = format!("timeout 60 covey run --on admin {options} -- {probe} 2>&1");
        parse_report(&self.node("admin").shell(&self.folder, &script).1)
    }
}

/// Starts the nodes of a [`Scene`]. They find no container engine in `folder`, so no stack runs.
fn start_nodes(lan: &Arc<Lan>, folder: &Path) -> Vec<Node> {
    let names = ROLES.into_iter().chain(["removed", "stranger"]);
    let create = |(host, name)| Node::new(lan, host, name, "programs = \"cluster\"");
    let mut nodes: Vec<Node> = (1..).zip(names).map(create).collect();
    for node in &mut nodes {
        node.set_env("DOCKER_HOST", &format!("unix://{}/no-engine", folder.display()));
    }
    // The node has to protect its folders itself, also the one by which the nodes of a computer
    // find each other.
    let data = nodes[0].data();
    open_to_all(&data);
    open_to_all(data.parent().unwrap());
    let settings = fs::read_to_string(data.join("covey.toml")).unwrap();
    fs::write(data.join("covey.toml"), settings.replace("same_machine = false\n", "")).unwrap();
    start_all(&mut nodes);
    let admin = &nodes[0];
    for (node, role) in nodes[1..].iter().zip(["worker", "observer", "admin"]) {
        let invite: InviteCreated = admin.cli_as(&["node", "invite", "--role", role]);
        node.cli_ok(&["join", &invite.link]);
    }
    await_members(&nodes[..4], 4);
    admin.request(&RevokeMember { node: nodes[3].id(), lost: true, force: true });
    await_members(&nodes[..3], 3);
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
fn parse_report(output: &str) -> Result<Report, String> {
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
