//! A laptop in a foreign network, computers that leave the cluster, and sleep and shutdown signals
//! of logind, which `python3-dbusmock` imitates.

use std::{
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::{Ipv4Addr, TcpStream},
    process::{Child, Command, Stdio},
    sync::Arc,
};

use covey_cluster::{
    Cluster, Lan, Node, TIMEOUT, TestAgent,
    api::{AgentPhase, DataHistory, NodeState, ProblemKind},
    await_ok, field, lan_port, pair, site, start_all, until,
};

use crate::services::resolve;

const DESKTOP: u8 = 1;
const LAPTOP: u8 = 2;
const STRANGER: u8 = 3;
const HOME_ROUTER: u8 = 4;
const CAFE_ROUTER: u8 = 5;

/// The café has the same subnet and the same router address as the home. The laptop sleeps without
/// a signal from logind, and the stranger connects before the laptop's node runs again.
#[test]
fn laptop_that_wakes_in_a_cafe_serves_no_stranger() {
    let Some(lan) = Lan::new(CAFE_ROUTER) else { return };
    lan.split(&[&[CAFE_ROUTER]]);
    lan.readdress(CAFE_ROUTER, Lan::address(HOME_ROUTER));
    for host in [DESKTOP, LAPTOP] {
        lan.configure_interfaces(
            host,
            &format!("route add default via {}\n", Lan::address(HOME_ROUTER)),
        );
    }
    let [desktop, laptop] = start_paired_nodes(&lan, |_| {});
    start(&desktop, site("album").ports([lan_port()]).keep_data(), &laptop);
    start(&desktop, site("bot"), &laptop);
    start(&desktop, site("mail"), &desktop);
    let address = Lan::address(LAPTOP);
    until("a guest at home opens the album", || is_album_open(&lan, address));
    laptop.await_running("mail");

    laptop.freeze();
    lan.unplug(LAPTOP);
    lan.split(&[&[LAPTOP, STRANGER, CAFE_ROUTER]]);
    lan.plug(LAPTOP);
    let early_connection = await_ok("the kernel accepts the stranger", || {
        request(&lan, address).map_err(|error| error.to_string())
    });
    laptop.thaw();

    assert_eq!(read_response(early_connection), "");
    laptop.await_status("it is away", |status| status.away);
    assert_eq!(request(&lan, address).unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
    assert!(lan.inside(STRANGER, || resolve("album")).is_err());
    until("only the album is left", || {
        ["bot", "mail"].iter().all(|agent| laptop.agent(agent).node.is_none())
            && laptop.member(desktop.id()).state != NodeState::Alive
    });
    assert_eq!(laptop.agent("album").phase, Some(AgentPhase::Running));
    let unconfirmed_stop = laptop.cli(&["stop", "mail"]);
    assert_eq!(unconfirmed_stop.code, Some(1), "{unconfirmed_stop:?}");
    assert!(laptop.agent("mail").should_run);
    assert!(
        laptop
            .shell(&laptop.data(), "echo y | covey restart mail --wait 0s")
            .0
    );

    lan.unplug(LAPTOP);
    lan.heal();
    lan.unplug(CAFE_ROUTER);
    lan.plug(LAPTOP);
    until("the album is open at home again", || is_album_open(&lan, address));
    laptop.await_status("it is at home", |status| !status.away);
}

/// The computer has no battery, and the networks have no routers.
#[test]
fn fixed_computer_serves_another_network_once_a_person_names_it() {
    let Some(lan) = Lan::new(STRANGER) else { return };
    let mut desktop = Node::new(&lan, DESKTOP, "desktop", "");
    desktop.start();
    start(&desktop, site("album").ports([lan_port()]), &desktop);
    until("a guest at home opens the album", || is_album_open(&lan, Lan::address(DESKTOP)));

    let [new_address, neighbour] = [DESKTOP, STRANGER].map(|host| Ipv4Addr::new(10, 78, 0, host));
    lan.readdress(STRANGER, neighbour);
    lan.readdress(DESKTOP, new_address);

    assert!(!is_album_open(&lan, new_address));
    desktop.await_problem(ProblemKind::UnknownNetwork);
    desktop.cli_ok(&["node", "home"]);
    desktop.kill();
    desktop.start();
    until("the new home is kept", || is_album_open(&lan, new_address));
    desktop.cli_ok(&["node", "home", "--forget"]);
    assert!(!is_album_open(&lan, new_address));
}

#[test]
fn logind_waits_for_the_hand_over_and_for_jobs() {
    let Some(lan) = Lan::new(LAPTOP) else { return };
    let mut logind = None;
    let [desktop, mut laptop] =
        start_paired_nodes(&lan, |laptop| logind = Some(Logind::start(laptop)));
    let logind = logind.unwrap();
    start(&desktop, site("bot"), &laptop);
    until("the node holds its locks", || logind.has_lock("sleep") && logind.has_lock("shutdown"));

    let job = laptop.cli_ok(&["run", "--detach", "--on", "laptop", "--", "sleep", "600"]);
    until("the job blocks idle sleep", || logind.has_lock("idle"));
    laptop.cli_ok(&["job", "cancel", &field::<u64>(&job, "/job").to_string()]);
    until("the block ends with the job", || !logind.has_lock("idle"));

    logind.announce("PrepareForSleep", "true");
    until("the node lets the computer sleep", || !logind.has_lock("sleep"));
    laptop.freeze();
    desktop.await_member(&laptop, NodeState::Sleeping);
    assert_eq!(desktop.agent("bot").node, Some(desktop.id()));
    laptop.thaw();
    assert_ne!(laptop.agent("bot").node, Some(laptop.id()), "the node has left before the sleep");
    logind.announce("PrepareForSleep", "false");
    until("the node holds a new lock", || logind.has_lock("sleep"));
    start(&desktop, site("late"), &laptop);

    logind.announce("PrepareForShutdown", "true");
    assert_eq!(laptop.await_exit(TIMEOUT), Some(0));
    desktop.await_member(&laptop, NodeState::Left);
    desktop.await_running_on("late", &desktop);
}

/// A snapshot is taken only once an hour, so only a hand-over carries the last write along.
#[test]
fn computers_hand_their_data_over_before_they_leave_or_are_removed() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let [first, leaving_node, removed_node] = &*cluster.nodes else {
        panic!("three nodes")
    };
    let script = r#"echo "$COVEY_NODE" >>"$COVEY_DATA/log"; cat "$COVEY_DATA/log"
        trap 'echo "stop-$COVEY_NODE" >>"$COVEY_DATA/log"; exit' TERM; sleep 600 & wait"#;
    let options =
        ["start", "diary", "--keep-data", "--copy-every", "1h", "--on", leaving_node.name()];
    first.cli_ok(&[&options[..], &["--", "sh", "-c", script]].concat());
    let await_last_write_of =
        |node: &Node| first.await_log_line("diary", &format!("stop-{}", node.id()));
    first.cli_ok(&["node", "cordon", first.name()]);
    until("the cordon is known", || {
        leaving_node
            .member(first.id())
            .scheduling
            .is_some_and(|scheduling| scheduling.cordoned)
    });

    leaving_node.cli_ok(&["node", "leave"]);
    await_last_write_of(leaving_node);
    first.cli_ok(&["node", "uncordon", first.name()]);
    first.await_running("diary");
    first.cli_ok(&["node", "revoke", removed_node.name()]);

    assert_eq!(first.agent("diary").node, Some(first.id()));
    await_last_write_of(removed_node);
}

#[test]
fn leaving_computer_passes_its_older_snapshots_on() {
    let Some(mut cluster) = Cluster::new(2, 0) else {
        return;
    };
    let [first, leaver] = &mut *cluster.nodes else {
        panic!("two nodes")
    };
    let scratch = tempfile::tempdir().unwrap();
    let folder = scratch.path().join("folder");
    let script = r#"ln -sn "$COVEY_DATA" "$0"; echo ready; exec sleep 600"#;
    let options = ["start", "diary", "--keep-data", "--on", leaver.name()];
    first.cli_ok(&[&options[..], &["--", "sh", "-c", script, folder.to_str().unwrap()]].concat());
    first.await_log_line("diary", "ready");
    let has_snapshot = |node: &Node, text: &str| {
        let history: DataHistory = node.cli_as(&["data", "ls", "diary"]);
        history
            .snapshots
            .iter()
            .any(|snapshot| snapshot.size == text.len() as u64)
    };

    first.kill();
    for text in ["older", "the newest"] {
        std::fs::write(folder.join("entry"), text).unwrap();
        until("the entry has a snapshot", || has_snapshot(leaver, text));
    }
    first.start();
    cluster.await_all();
    let [first, leaver] = &*cluster.nodes else {
        panic!("two nodes")
    };

    leaver.cli_ok(&["node", "leave"]);

    assert!(has_snapshot(first, "older"));
}

#[test]
fn leaving_computer_passes_on_a_change_by_hand_and_lists_excluded_files() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [first, leaver] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let scratch = tempfile::tempdir().unwrap();
    let folder = scratch.path().join("folder");
    let script = r#"touch a.film; ln -s "$COVEY_DATA" "$0"; echo ready; exec sleep 600"#;
    let options = ["start", "diary", "--keep-data", "--exclude", "*.film", "--on", leaver.name()];
    first.cli_ok(&[&options[..], &["--", "sh", "-c", script, folder.to_str().unwrap()]].concat());
    first.await_log_line("diary", "ready");
    first.cli_ok(&["stop", "diary"]);
    std::fs::write(folder.join("by hand"), "kept").unwrap();

    until("the computer has left", || leaver.cli(&["node", "leave"]).code == Some(0));

    assert!(
        first
            .cli(&["data", "ls", "diary", "newest"])
            .stdout
            .contains("by hand")
    );
    until("the film is listed", || {
        leaver.cli(&["data", "leftovers", "ls"]).stdout.contains("a.film")
    });
}

#[test]
fn retirement_strands_no_file_of_a_stopped_agent() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [first, retired] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let scratch = tempfile::tempdir().unwrap();
    let [folder, saved] = ["folder", "saved"].map(|name| scratch.path().join(name));
    let script = r#"touch a.film; ln -s "$COVEY_DATA" "$0"; echo ready; exec sleep 600"#;
    let options = ["start", "diary", "--keep-data", "--exclude", "*.film", "--on", retired.name()];
    first.cli_ok(&[&options[..], &["--", "sh", "-c", script, folder.to_str().unwrap()]].concat());
    first.await_log_line("diary", "ready");
    first.cli_ok(&["stop", "diary"]);
    std::fs::write(folder.join("by hand"), "kept").unwrap();
    let job = format!("covey run --on {} --fetch film -- touch film && rm film", retired.name());
    assert!(retired.shell(scratch.path(), &job).0);
    let retire = ["node", "retire", retired.name()];

    let place = ["--folder", scratch.path().to_str().unwrap(), "--on", retired.name()];
    first.cli_ok(&[&["start", "player"], &place[..], &["--", "sleep", "600"]].concat());
    first.cli_ok(&["stop", "player"]);
    let refusal = first.cli(&retire);
    assert!(refusal.stderr.contains("stopped agent player"), "{refusal:?}");
    first.cli_ok(&["rm", "player"]);

    let refusal = first.cli(&retire);
    assert!(format!("{refusal:?}").contains("excluded files of diary"), "{refusal:?}");

    let leftovers = first.cli_ok(&["data", "leftovers", "ls"]);
    first.cli_ok(&["data", "leftovers", "rm", leftovers[0]["id"].as_str().unwrap()]);
    first.cli_ok(&retire);
    first.cli_ok(&["data", "get", "diary", saved.to_str().unwrap()]);
    assert!(saved.join("by hand").exists());
    assert!(first.shell(scratch.path(), "covey job fetch 1 && test -e film").0);
}

/// Private system bus of a node, with a mock logind that lets inhibitor locks delay sleep for half
/// a minute.
struct Logind {
    address: String,
    processes: Vec<Child>,
}

impl Logind {
    fn start(node: &Node) -> Self {
        let mut logind = Self { address: node.system_bus(), processes: Vec::new() };
        let mut bus = Command::new("dbus-daemon");
        bus.args(["--session", "--nofork", "--print-address", "--address", &logind.address]);
        logind
            .processes
            .push(bus.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap());
        // The bus prints its address once it listens.
        let bus_output = logind.processes[0].stdout.as_mut().unwrap();
        BufReader::new(bus_output).read_line(&mut String::new()).unwrap();
        let mut mock = Command::new("/usr/bin/python3");
        mock.args(["-m", "dbusmock", "--system", "--template", "logind"]);
        mock.env("DBUS_SYSTEM_BUS_ADDRESS", &logind.address)
            .stdout(Stdio::null());
        logind.processes.push(mock.spawn().unwrap());
        let delay = [Self::MANAGER, "InhibitDelayMaxUSec", "<uint64 30000000>"];
        until("logind runs", || logind.call(Self::MOCK, "AddProperty", &delay).is_some());
        logind
    }

    const MANAGER: &str = "org.freedesktop.login1.Manager";
    const MOCK: &str = "org.freedesktop.DBus.Mock";

    fn has_lock(&self, what: &str) -> bool {
        let locks = self.call(Self::MANAGER, "ListInhibitors", &[]).unwrap();
        locks.contains(&format!("('{what}', 'Covey'"))
    }

    fn announce(&self, signal: &str, is_starting: &str) {
        let arguments = [Self::MANAGER, signal, "b", &format!("[<{is_starting}>]")];
        self.call(Self::MOCK, "EmitSignal", &arguments).unwrap();
    }

    fn call(&self, interface: &str, method: &str, arguments: &[&str]) -> Option<String> {
        let mut call = Command::new("gdbus");
        call.args(["call", "--system", "--dest", "org.freedesktop.login1"]);
        call.args(["--object-path", "/org/freedesktop/login1", "--method"]);
        call.arg(format!("{interface}.{method}")).args(arguments);
        let output = call.env("DBUS_SYSTEM_BUS_ADDRESS", &self.address).output().unwrap();
        output
            .status
            .success()
            .then(|| String::from_utf8_lossy(&output.stdout).into_owned())
    }
}

impl Drop for Logind {
    fn drop(&mut self) {
        for process in self.processes.iter_mut().rev() {
            // The process may already have ended.
            drop(process.kill());
            drop(process.wait());
        }
    }
}

/// Starts a desktop and a laptop, and pairs them. `prepare` is called with the laptop before its
/// start.
fn start_paired_nodes(lan: &Arc<Lan>, prepare: impl FnOnce(&Node)) -> [Node; 2] {
    let mut nodes = [
        Node::new(lan, DESKTOP, "desktop", ""),
        Node::new(lan, LAPTOP, "laptop", "portable = true"),
    ];
    prepare(&nodes[1]);
    start_all(&mut nodes);
    pair(&nodes[1], &nodes[0]);
    nodes
}

/// Starts an agent through the node `owner`, and waits until the agent runs on `host_node`.
fn start(owner: &Node, agent: TestAgent, host_node: &Node) {
    let name = agent.name();
    owner.await_reply(&agent.on(host_node).into_request());
    owner.await_running_on(&name, host_node);
}

/// Sends the stranger's request for the album.
fn request(lan: &Lan, to: Ipv4Addr) -> io::Result<TcpStream> {
    lan.inside(STRANGER, || {
        let mut stream = TcpStream::connect((to, 4_703))?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.write_all(b"GET / HTTP/1.1\r\nHost: album.local\r\nConnection: close\r\n\r\n")?;
        Ok(stream)
    })
}

fn read_response(mut stream: TcpStream) -> String {
    let mut response = String::new();
    // A refused connection ends with a reset.
    drop(stream.read_to_string(&mut response));
    response
}

/// Returns `true` if the stranger can open the album at the address `to`.
fn is_album_open(lan: &Lan, to: Ipv4Addr) -> bool {
    request(lan, to).is_ok_and(|stream| read_response(stream).starts_with("HTTP/1.1 200 "))
}
