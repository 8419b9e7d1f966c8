//! Requests to web services whose node is killed, cut off or drained, and to one that is moved.

use std::{
    io::Write as _,
    net::{Ipv4Addr, Shutdown, TcpStream},
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{Cluster, Node, eventually, rounds_or, site};
use serde_json::json;

use crate::services::{Address, ECHO, PATIENCE, get, photos, rest};

/// Rounds of the full run; the standard run makes one.
const ROUNDS: u32 = 20;
/// Services under load: `photos` has one instance, `films` has two replicas.
const SERVICES: [&str; 2] = ["photos", "films"];
/// Clients of each service, and the time between two requests of a client: a hundred requests a
/// second.
const CLIENTS: usize = 10;
const PAUSE: Duration = Duration::from_millis(100);

/// Injects and ends a fault on the first node. The second node runs the clients.
type Outage = fn(&mut Cluster, usize, usize);

const OUTAGES: [(&str, Outage); 3] = [("kill", kill), ("cut cable", cut), ("drain", drain)];

/// In each round, `photos` moves to the node of a replica of `films` before each outage of this
/// node.
#[test]
fn no_request_fails_while_a_service_moves_or_loses_its_node() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let mut films = site("films");
    films["replicas"] = json!(2);
    for spec in [photos(), films] {
        cluster.nodes[0].get("agent.start", &json!({ "spec": spec }));
    }

    for round in 0..rounds_or(ROUNDS) {
        for (word, outage) in OUTAGES {
            let (at, client) = places(&cluster);
            for (word, event) in [("move", relocate as Outage), (word, outage)] {
                let longest = while_asked(&mut cluster, client, |all| event(all, at, client));
                let [one, two] = longest.map(|longest| longest.as_millis());
                println!("round {round}, {word}: answers within {one} ms, of two copies {two} ms");
            }
        }
    }
}

/// Returns a node with a replica of `films` and without `photos`, and the node without a replica.
fn places(cluster: &Cluster) -> (usize, usize) {
    let asked = &cluster.nodes[0];
    let ((photos, copies), _) = eventually("two nodes run copies", PATIENCE, || {
        let copies = [home(asked, "films.1")?, home(asked, "films.2")?];
        if copies[0] == copies[1] {
            Err(copies.concat())
        } else {
            Ok((home(asked, "photos")?, copies))
        }
    });
    let [photos, one, other] = [&photos, &copies[0], &copies[1]].map(|id| cluster.place_of(id));
    let client = 3 - one - other;
    for service in SERVICES {
        eventually("the node of the clients has a route", PATIENCE, || {
            home(&cluster.nodes[client], service)
        });
    }
    (if one == photos { other } else { one }, client)
}

/// Sends requests from the node `client` during `event`; fails if one fails. Returns the longest
/// time to an answer of each service.
fn while_asked(
    cluster: &mut Cluster,
    client: usize,
    event: impl FnOnce(&mut Cluster),
) -> [Duration; 2] {
    let over = AtomicBool::new(false);
    let addresses = SERVICES.map(|service| Address::of(&cluster.nodes[client], service));
    let ask = |address: &Address| {
        let mut longest = Duration::ZERO;
        while !over.load(Ordering::Relaxed) {
            let begun = Instant::now();
            let (status, body) = address.get().unwrap();
            assert_eq!(status, 200, "{body}");
            longest = longest.max(begun.elapsed());
            thread::sleep(PAUSE);
        }
        longest
    };
    thread::scope(|scope| {
        let clients = addresses.each_ref().map(|address| {
            let clients = (0..CLIENTS).map(|_| scope.spawn(move || ask(address)));
            clients.collect::<Vec<_>>()
        });
        // The clients end also if the event fails.
        let ended = catch_unwind(AssertUnwindSafe(|| event(cluster)));
        over.store(true, Ordering::Relaxed);
        if let Err(panic) = ended {
            resume_unwind(panic);
        }
        clients
            .map(|clients| clients.into_iter().map(|client| client.join().unwrap()).max().unwrap())
    })
}

fn relocate(cluster: &mut Cluster, to: usize, client: usize) {
    let asked = &cluster.nodes[client];
    let to = &cluster.nodes[to];
    asked.does(&["agent", "move", "photos", to.name()]);
    eventually("it has moved", PATIENCE, || {
        let home = home(asked, "photos")?;
        if home == to.id() { Ok(()) } else { Err(home) }
    });
    // The preference for the node would bring it back after each outage.
    asked.does(&["agent", "move", "photos", "--anywhere"]);
    echoes(cluster, to.id());
}

fn kill(cluster: &mut Cluster, at: usize, client: usize) {
    cluster.nodes[at].kill();
    leaves(&cluster.nodes[client], cluster.nodes[at].id());
    cluster.nodes[at].start();
    cluster.await_all();
}

fn cut(cluster: &mut Cluster, at: usize, client: usize) {
    cluster.nodes[at].unplug();
    leaves(&cluster.nodes[client], cluster.nodes[at].id());
    cluster.nodes[at].plug();
    cluster.await_all();
}

fn drain(cluster: &mut Cluster, at: usize, client: usize) {
    let asked = &cluster.nodes[client];
    let drained = &cluster.nodes[at];
    asked.does(&["node", "drain", drained.name()]);
    eventually("the node is drained", PATIENCE, || {
        let row = asked.member(drained.id());
        if row["scheduling"]["drain"]["remaining"] == 0 { Ok(()) } else { Err(row.to_string()) }
    });
    leaves(asked, drained.id());
    asked.does(&["node", "uncordon", drained.name()]);
}

/// Waits until `photos` answers from another node than `from`.
fn leaves(asked: &Node, from: &str) {
    eventually("it answers from another node", PATIENCE, || {
        let home = home(asked, "photos")?;
        if home == from { Err(home) } else { Ok(()) }
    });
}

/// Returns the id of the node from which a service answers.
fn home(asked: &Node, service: &str) -> Result<String, String> {
    match get(asked, service) {
        Ok((200, home)) => Ok(home),
        answer => Err(format!("{service}: {answer:?}")),
    }
}

/// Checks that `photos` on `home` answers at the same TCP port of every node, also after the client
/// has closed its half of the connection.
fn echoes(cluster: &Cluster, home: &str) {
    let ask = || {
        let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, ECHO))?;
        stream.set_read_timeout(Some(PATIENCE))?;
        stream.write_all(b"ping")?;
        stream.shutdown(Shutdown::Write)?;
        rest(&mut stream)
    };
    for node in &cluster.nodes {
        eventually("its TCP port answers", PATIENCE, || {
            match node.lan().inside(node.host(), ask) {
                Ok(answer) if answer == format!("{home} ping") => Ok(()),
                answer => Err(format!("{answer:?}")),
            }
        });
    }
}
