//! Upgrade of a cluster whose agents have a state, from the last version that kept it in the
//! database. `COVEY_FORMAT_13` names the program of that version.

use std::{
    collections::BTreeSet,
    env,
    path::PathBuf,
    sync::{
        Mutex,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::Duration,
};

use covey_cluster::{
    Caller, Cluster, Lan, Node, StopOnDrop, agent_call, api::Role, eventually, hold, require_root,
};
use serde_json::json;

use super::stop;

/// Agent that keeps the numbers that it was given, in the library of both versions.
const PROGRAM: &str = "\
from dataclasses import dataclass, field
import covey

@dataclass
class Book:
    numbers: list[int] = field(default_factory=list)

agent = covey.Agent()
state = agent.state(Book)

@agent.method
def add(number: int) -> None:
    with state as book:
        book.numbers.append(number)

@agent.method
def read() -> list[int]:
    with state as book:
        return list(book.numbers)

agent.run()
";

/// Agents under calls. Each begins on the computer with its index.
const BOOKS: [&str; 3] = ["book-a", "book-b", "book-c"];
/// Time in which an old member would start the agents of a lost computer: it sees the loss after
/// seven seconds.
const TAKEOVER_TIME: Duration = Duration::from_secs(20);
/// Time for a conversion, including the minute that a restarted node gives absent members.
const SERVICE_TIMEOUT: Duration = Duration::from_secs(150);
const CALL_TIMEOUT: Duration = Duration::from_secs(5);
const CALL_INTERVAL: Duration = Duration::from_millis(50);

#[test]
fn upgrade_with_a_power_loss_keeps_every_answered_change() {
    let Some(mut cluster) = old_cluster() else { return };
    for (node, book) in cluster.nodes.iter().zip(BOOKS) {
        start(node, book);
    }
    start(&cluster.nodes[2], "shelved");
    add_once(&cluster.nodes[2], "shelved", 7);
    cluster.nodes[2].cli_ok(&["stop", "shelved"]);
    let clients = Clients::default();
    clients.connect(&cluster);

    thread::scope(|scope| {
        let _stop_guard = StopOnDrop(&clients.should_stop);
        for index in 0..BOOKS.len() {
            let clients = &clients;
            scope.spawn(move || clients.call(index));
        }
        clients.await_answers();

        // The only upgraded computer gets an agent of the old version, and creates another.
        upgrade(&mut cluster, 0, &clients);
        cluster.nodes[0].cli_ok(&["restart", BOOKS[0]]);
        start(&cluster.nodes[0], "young");
        add_once(&cluster.nodes[0], "young", 8);
        clients.await_answers();
        assert_eq!([BOOKS[0], "young"].map(|name| cluster.host_index(name)), [0, 0]);

        // Old members have a checkpoint of the first, and would start the second one empty.
        cluster.nodes[0].pull_plug();
        hold(TAKEOVER_TIME);
        assert_no_instance(&cluster, [BOOKS[0], "young"]);

        // The next computer has never seen their data sets.
        replace_program(&mut cluster.nodes[1]);
        clients.connect(&cluster);
        hold(TAKEOVER_TIME);
        assert_no_instance(&cluster, [BOOKS[0], "young"]);

        cluster.nodes[0].power_on();
        clients.connect(&cluster);
        clients.await_answers();
        upgrade(&mut cluster, 2, &clients);
    });

    for (book, answered) in BOOKS.into_iter().zip(&clients.answered) {
        let numbers = read(&cluster.nodes[0], book);
        let distinct = BTreeSet::from_iter(numbers.iter().copied());
        let answered = answered.lock().unwrap();
        println!("{book}: {} answered, {} saved", answered.len(), numbers.len());
        assert_eq!(Vec::from_iter(answered.difference(&distinct)), [&0; 0], "{book} lacks these");
        assert_eq!(distinct.len(), numbers.len(), "{book} has a number twice");
    }
    assert_eq!(read(&cluster.nodes[0], "young"), [8]);
    cluster.nodes[0].cli_ok(&["start", "shelved"]);
    assert_eq!(read(&cluster.nodes[0], "shelved"), [7]);

    let status = cluster.nodes[0].cli_ok(&["status"]);
    for word in ["Conflict", "Covey keeps"] {
        assert!(!status["problems"].to_string().contains(word), "{}", status["problems"]);
    }
}

/// Callers that keep their own record, one for each of [`BOOKS`].
#[derive(Default)]
struct Clients {
    endpoints: Mutex<Vec<Caller>>,
    answered: [Mutex<BTreeSet<u64>>; BOOKS.len()],
    should_stop: AtomicBool,
}

impl Clients {
    /// Lets the callers use the nodes that run now.
    fn connect(&self, cluster: &Cluster) {
        *self.endpoints.lock().unwrap() = cluster.running().filter_map(Node::caller).collect();
    }

    /// Adds each number once, through each node in turn.
    fn call(&self, index: usize) {
        let mut number = 0;
        while !self.should_stop.load(Ordering::Relaxed) {
            let endpoints = self.endpoints.lock().unwrap().clone();
            for endpoint in endpoints {
                number += 1;
                let mut call = agent_call(BOOKS[index], "add", json!({ "number": number }));
                call.timeout_ms = Some(2_000);
                if endpoint.request(&call, CALL_TIMEOUT).is_ok() {
                    self.answered[index].lock().unwrap().insert(number);
                }
                hold(CALL_INTERVAL);
            }
        }
    }

    /// Waits until each agent has answered some more calls.
    fn await_answers(&self) {
        for (book, answered) in BOOKS.into_iter().zip(&self.answered) {
            let goal = answered.lock().unwrap().len() + 10;
            eventually(&format!("{book} answers"), SERVICE_TIMEOUT, || {
                let count = answered.lock().unwrap().len();
                if count >= goal {
                    Ok(())
                } else {
                    Err(format!("{count} of {goal}"))
                }
            });
        }
    }
}

/// Starts three computers with the old program, whose disks discard unsynced writes.
fn old_cluster() -> Option<Cluster> {
    require_root()?;
    let program = env::var_os("COVEY_FORMAT_13").map(PathBuf::from);
    let program =
        program.expect("COVEY_FORMAT_13 names no program: run `cargo xtask test versions`");

    Some(Cluster::prepared(Role::Admin, 3, Lan::with_router(3)?, |node| {
        node.mount_disk(&node.data());
        node.set_program(Some(&program));
    }))
}

fn upgrade(cluster: &mut Cluster, index: usize, clients: &Clients) {
    replace_program(&mut cluster.nodes[index]);
    clients.connect(cluster);
    cluster
        .nodes
        .iter()
        .for_each(|node| node.await_alive(cluster.nodes.len()));
    clients.await_answers();
}

fn replace_program(node: &mut Node) {
    stop(node);
    node.set_program(None);
    node.start();
}

/// Starts an agent on `node`, with the command line of that node's version.
fn start(node: &Node, name: &str) {
    let options = ["start", name, "--on", node.name(), "--messages", "--keep-state"];
    node.cli_ok(&[options.as_slice(), &["--", "python3", "-c", PROGRAM]].concat());
}

fn add_once(node: &Node, name: &str, number: u64) {
    read(node, name);
    node.request(&agent_call(name, "add", json!({ "number": number })));
}

fn read(node: &Node, name: &str) -> Vec<u64> {
    let (output, _) = eventually(&format!("{name} answers"), SERVICE_TIMEOUT, || {
        let output = node.cli(&["agent", "call", name, "read"]);
        if output.code == Some(0) {
            Ok(output)
        } else {
            Err(output.stderr)
        }
    });
    serde_json::from_value(output.json["value"].clone()).unwrap()
}

#[track_caller]
fn assert_no_instance(cluster: &Cluster, names: [&str; 2]) {
    for node in cluster.running() {
        for name in names {
            let output = node.cli(&["agent", "call", name, "read", "--timeout", "1s"]);
            assert_ne!(output.code, Some(0), "{name} answers on {}: {output:?}", node.name());
        }
    }
}
