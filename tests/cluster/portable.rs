//! A laptop in a café, computers that leave, and announcements of logind, which `python3-dbusmock` imitates.

use std::{
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::{Ipv4Addr, TcpStream},
    process::{Child, Command, Stdio},
    sync::Arc,
    time::Duration,
};

use covey_cluster::{Cluster, Lan, Node, eventually, pair, site};
use serde_json::{Value, json};

use crate::services::resolve;

const PATIENCE: Duration = Duration::from_secs(60);
const DESKTOP: u8 = 1;
const LAPTOP: u8 = 2;
const STRANGER: u8 = 3;
const HOME_ROUTER: u8 = 4;
const CAFE_ROUTER: u8 = 5;

/// The café has the subnet of the home, and its router the same address. The laptop sleeps without an
/// announcement, and the stranger connects before its node runs again.
#[test]
fn laptop_that_wakes_in_a_cafe_serves_no_stranger() {
    let Some(lan) = Lan::new(CAFE_ROUTER) else { return };
    lan.split(&[&[CAFE_ROUTER]]);
    lan.readdress(CAFE_ROUTER, Lan::address(HOME_ROUTER));
    for host in [DESKTOP, LAPTOP] {
        lan.arrange(host, &format!("route add default via {}\n", Lan::address(HOME_ROUTER)));
    }
    let [desktop, laptop] = household(&lan, |_| {});
    let mut album = shared("album");
    album["data"] = json!({});
    start(&desktop, &album, &laptop);
    start(&desktop, &site("bot"), &laptop);
    start(&desktop, &site("mail"), &desktop);
    let address = Lan::address(LAPTOP);
    until("a guest at home opens the album", || opens(&lan, address));
    until("the laptop knows the mail", || laptop.agent("mail")["phase"] == "running");

    laptop.freeze();
    lan.unplug(LAPTOP);
    lan.split(&[&[LAPTOP, STRANGER, CAFE_ROUTER]]);
    lan.plug(LAPTOP);
    let (early, _) = eventually("the kernel accepts the stranger", PATIENCE, || {
        request(&lan, address).map_err(|error| error.to_string())
    });
    laptop.thaw();

    assert_eq!(answer(early), "");
    until("the laptop is away", || status(&laptop)["away"] == true);
    assert_eq!(request(&lan, address).unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
    assert!(lan.inside(STRANGER, || resolve("album")).is_err());
    until("only the album is left", || {
        ["bot", "mail"].iter().all(|agent| laptop.agent(agent)["node"].is_null())
            && laptop.member(desktop.id())["state"] != "alive"
    });
    assert_eq!(laptop.agent("album")["phase"], "running");
    let unconfirmed = laptop.cli(&["stop", "mail"]);
    assert_eq!(unconfirmed.code, Some(1), "{unconfirmed:?}");
    assert_eq!(laptop.agent("mail")["should_run"], true);
    assert!(laptop.shell(&laptop.data(), "echo y | covey restart mail").0);

    lan.unplug(LAPTOP);
    lan.heal();
    lan.unplug(CAFE_ROUTER);
    lan.plug(LAPTOP);
    until("the album is open at home again", || opens(&lan, address));
    assert_eq!(status(&laptop)["away"], Value::Null);
}

/// The computer has no battery, and the networks have no routers.
#[test]
fn fixed_computer_serves_another_network_once_a_person_names_it() {
    let Some(lan) = Lan::new(STRANGER) else { return };
    let mut desktop = Node::new(&lan, DESKTOP, "desktop", "");
    desktop.start();
    start(&desktop, &shared("album"), &desktop);
    until("a guest at home opens the album", || opens(&lan, Lan::address(DESKTOP)));

    let [moved, neighbour] = [DESKTOP, STRANGER].map(|host| Ipv4Addr::new(10, 78, 0, host));
    lan.readdress(STRANGER, neighbour);
    lan.readdress(DESKTOP, moved);

    assert!(!opens(&lan, moved));
    until("a problem says so", || status(&desktop).to_string().contains("unknown_network"));
    desktop.does(&["node", "home"]);
    desktop.kill();
    desktop.start();
    until("the new home is kept", || opens(&lan, moved));
    desktop.does(&["node", "home", "--forget"]);
    assert!(!opens(&lan, moved));
}

#[test]
fn logind_waits_for_the_hand_over_and_for_jobs() {
    let Some(lan) = Lan::new(LAPTOP) else { return };
    let mut logind = None;
    let [desktop, mut laptop] = household(&lan, |laptop| logind = Some(Logind::start(laptop)));
    let logind = logind.unwrap();
    start(&desktop, &site("bot"), &laptop);
    until("the node holds its locks", || logind.has_lock("sleep") && logind.has_lock("shutdown"));

    let job = laptop.does(&["run", "--detach", "--on", "laptop", "--", "sleep", "600"]);
    until("the job blocks idle sleep", || logind.has_lock("idle"));
    laptop.does(&["job", "cancel", &job["job"].to_string()]);
    until("the block ends with the job", || !logind.has_lock("idle"));

    logind.announce("PrepareForSleep", "true");
    until("the node lets the computer sleep", || !logind.has_lock("sleep"));
    laptop.freeze();
    until("the desktop knows why", || desktop.member(laptop.id())["state"] == "sleeping");
    assert_eq!(desktop.agent("bot")["node"], desktop.id());
    laptop.thaw();
    assert_ne!(laptop.agent("bot")["node"], laptop.id(), "it has left before the sleep");
    logind.announce("PrepareForSleep", "false");
    until("the node holds a new lock", || logind.has_lock("sleep"));
    start(&desktop, &site("late"), &laptop);

    logind.announce("PrepareForShutdown", "true");
    assert_eq!(laptop.ended(PATIENCE), Some(0));
    until("the desktop has taken over", || {
        desktop.member(laptop.id())["state"] == "left"
            && desktop.agent("late")["node"] == desktop.id()
    });
}

/// A snapshot is taken only once an hour, so only a hand-over carries the last write along.
#[test]
fn computers_hand_their_data_over_before_they_leave_or_are_removed() {
    let Some(cluster) = Cluster::of_admins(3) else { return };
    let [first, leaving, removed] = &*cluster.nodes else { panic!("three nodes") };
    let script = r#"echo "$COVEY_NODE" >>"$COVEY_DATA/log"; cat "$COVEY_DATA/log"
        trap 'echo "stop-$COVEY_NODE" >>"$COVEY_DATA/log"; exit' TERM; sleep 600 & wait"#;
    let options = ["start", "diary", "--keep-data", "--copy-every", "1h", "--on", leaving.name()];
    first.does(&[&options[..], &["--", "sh", "-c", script]].concat());
    let has_found = |node: &Node| {
        let logs = first.get("agent.logs", &json!({ "name": "diary" }));
        logs.to_string().contains(&format!("stop-{}", node.id()))
    };
    first.does(&["node", "cordon", first.name()]);
    until("the cordon is known", || leaving.member(first.id())["scheduling"]["cordoned"] == true);

    leaving.does(&["node", "leave"]);
    until("the next instance has the last write", || has_found(leaving));
    first.does(&["node", "uncordon", first.name()]);
    until("it runs", || first.agent("diary")["phase"] == "running");
    first.does(&["node", "revoke", removed.name()]);

    assert_eq!(first.agent("diary")["node"], first.id());
    until("the third instance has the last write", || has_found(removed));
}

/// Private system bus of a node, with a logind that grants half a minute.
struct Logind {
    address: String,
    processes: Vec<Child>,
}

impl Logind {
    fn start(node: &Node) -> Self {
        let mut logind = Self { address: node.system_bus(), processes: Vec::new() };
        let mut bus = Command::new("dbus-daemon");
        bus.args(["--session", "--nofork", "--print-address", "--address", &logind.address]);
        logind.processes.push(bus.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap());
        let listens = logind.processes[0].stdout.as_mut().unwrap();
        BufReader::new(listens).read_line(&mut String::new()).unwrap();
        let mut mock = Command::new("/usr/bin/python3");
        mock.args(["-m", "dbusmock", "--system", "--template", "logind"]);
        mock.env("DBUS_SYSTEM_BUS_ADDRESS", &logind.address).stdout(Stdio::null());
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

    fn announce(&self, signal: &str, begins: &str) {
        let arguments = [Self::MANAGER, signal, "b", &format!("[<{begins}>]")];
        self.call(Self::MOCK, "EmitSignal", &arguments).unwrap();
    }

    fn call(&self, interface: &str, method: &str, arguments: &[&str]) -> Option<String> {
        let mut call = Command::new("gdbus");
        call.args(["call", "--system", "--dest", "org.freedesktop.login1"]);
        call.args(["--object-path", "/org/freedesktop/login1", "--method"]);
        call.arg(format!("{interface}.{method}")).args(arguments);
        let output = call.env("DBUS_SYSTEM_BUS_ADDRESS", &self.address).output().unwrap();
        output.status.success().then(|| String::from_utf8_lossy(&output.stdout).into_owned())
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

/// Returns a desktop and a laptop that are paired; `prepare` gets the laptop before its start.
fn household(lan: &Arc<Lan>, prepare: impl FnOnce(&Node)) -> [Node; 2] {
    let mut nodes = [
        Node::new(lan, DESKTOP, "desktop", ""),
        Node::new(lan, LAPTOP, "laptop", "portable = true"),
    ];
    prepare(&nodes[1]);
    nodes.iter_mut().for_each(Node::launch);
    nodes.iter_mut().for_each(Node::await_endpoint);
    pair(&nodes[1], &nodes[0]);
    nodes
}

/// Starts an agent of the user of `owner`, and waits until it runs on the node `on`.
fn start(owner: &Node, spec: &Value, on: &Node) {
    eventually("the node accepts the agent", PATIENCE, || {
        let start = json!({ "spec": spec, "pin": on.id() });
        owner.ask("agent.start", &start).map_err(|error| error.text)
    });
    until("the agent runs", || {
        let agent = owner.agent(spec["name"].as_str().unwrap());
        agent["phase"] == "running" && agent["node"] == on.id()
    });
}

fn shared(name: &str) -> Value {
    let mut spec = site(name);
    spec["ports"] = json!([{ "reach": "lan" }]);
    spec
}

fn status(node: &Node) -> Value {
    node.get("status.get", &json!({}))
}

fn until(what: &str, mut holds: impl FnMut() -> bool) {
    eventually(what, PATIENCE, || holds().then_some(()).ok_or_else(String::new));
}

/// Sends the stranger's request for the album.
fn request(lan: &Lan, to: Ipv4Addr) -> io::Result<TcpStream> {
    lan.inside(STRANGER, || {
        let mut stream = TcpStream::connect((to, 4_703))?;
        stream.set_read_timeout(Some(PATIENCE))?;
        stream.write_all(b"GET / HTTP/1.1\r\nHost: album.local\r\nConnection: close\r\n\r\n")?;
        Ok(stream)
    })
}

fn answer(mut stream: TcpStream) -> String {
    let mut answer = String::new();
    // A refused connection ends with a reset.
    drop(stream.read_to_string(&mut answer));
    answer
}

fn opens(lan: &Lan, to: Ipv4Addr) -> bool {
    request(lan, to).is_ok_and(|stream| answer(stream).starts_with("HTTP/1.1 200 "))
}
