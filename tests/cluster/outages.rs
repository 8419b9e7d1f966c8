//! Requests to web services whose node is killed, cut off or drained, and to one that is moved.

use std::{
    io::Write as _,
    net::{Ipv4Addr, Shutdown, TcpStream},
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{
    Address, Cluster, Node, StopOnDrop, TIMEOUT, api::NodeId, await_eq, await_state, eventually,
    read_to_end, rounds_or, site,
};

use crate::services::{ECHO_PORT, photos};

/// Rounds of the full run; the standard run makes one.
const ROUNDS: u32 = 20;
/// Services under load: `photos` has one instance, `films` has two replicas.
const SERVICES: [&str; 2] = ["photos", "films"];
/// Clients of each service, and the time between two requests of a client: a hundred requests a
/// second.
const CLIENTS: usize = 10;
const PAUSE: Duration = Duration::from_millis(100);

/// Injects and ends a fault. The arguments are the cluster, the index of the affected node, and the
/// index of the node that runs the clients.
type Outage = fn(&mut Cluster, usize, usize);

const OUTAGES: [(&str, Outage); 3] = [("kill", kill), ("cut cable", cut), ("drain", drain)];

/// In each round, `photos` moves to the node of a replica of `films` before each outage of this
/// node.
#[test]
fn no_request_fails_while_a_service_moves_or_loses_its_node() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.start(photos());
    cluster.start(site("films").replicas(2));

    for round in 0..rounds_or(ROUNDS) {
        for (label, outage) in OUTAGES {
            let (victim, client) = victim_and_client(&cluster);
            for (label, event) in [("move", relocate as Outage), (label, outage)] {
                let longest_waits = with_request_load(&mut cluster, client, |cluster| {
                    event(cluster, victim, client);
                });
                let [single_ms, replicated_ms] = longest_waits.map(|wait| wait.as_millis());
                println!(
                    "round {round}, {label}: answers within {single_ms} ms, of two copies {replicated_ms} ms"
                );
            }
        }
    }
}

/// Returns the indexes of a node with a replica of `films` and without `photos`, and of the node
/// without a replica.
fn victim_and_client(cluster: &Cluster) -> (usize, usize) {
    let caller = &cluster.nodes[0];
    let host_of = |service| cluster.index_of(caller.await_page(service).parse().unwrap());
    let [first_host, second_host] = await_state(
        "two nodes run replicas",
        || ["films.1", "films.2"].map(host_of),
        |[first, second]| first != second,
    );
    let photos = host_of("photos");

    // The three indexes add up to 3.
    let client = 3 - first_host - second_host;
    for service in SERVICES {
        cluster.nodes[client].await_page(service);
    }
    (if first_host == photos { second_host } else { first_host }, client)
}

/// Sends requests from the node `client` during `event`, and panics if a request fails. Returns the
/// longest response time of each service.
fn with_request_load(
    cluster: &mut Cluster,
    client: usize,
    event: impl FnOnce(&mut Cluster),
) -> [Duration; 2] {
    let should_stop = AtomicBool::new(false);
    let addresses = SERVICES.map(|service| Address::of(&cluster.nodes[client], service));
    let run_client = |address: &Address| {
        let mut longest_wait = Duration::ZERO;
        while !should_stop.load(Ordering::Relaxed) {
            let started_at = Instant::now();
            let (status, body) = address.get().unwrap();
            assert_eq!(status, 200, "{body}");
            longest_wait = longest_wait.max(started_at.elapsed());
            thread::sleep(PAUSE);
        }
        longest_wait
    };
    thread::scope(|scope| {
        let clients = addresses.each_ref().map(|address| {
            let clients = (0..CLIENTS).map(|_| scope.spawn(move || run_client(address)));
            clients.collect::<Vec<_>>()
        });
        let stop_guard = StopOnDrop(&should_stop);
        event(cluster);
        drop(stop_guard);
        clients.map(|clients| {
            clients
                .into_iter()
                .map(|client| client.join().unwrap())
                .max()
                .unwrap()
        })
    })
}

fn relocate(cluster: &mut Cluster, to: usize, client: usize) {
    let caller = &cluster.nodes[client];
    let to = &cluster.nodes[to];
    caller.cli_ok(&["agent", "move", "photos", to.name()]);
    caller.await_page_that("photos", |responder| responder == to.id().to_string());
    // Removes the preference for the node, which would bring the service back after each outage.
    caller.cli_ok(&["agent", "move", "photos", "--anywhere"]);
    assert_tcp_echo(cluster, to.id());
}

fn kill(cluster: &mut Cluster, victim: usize, client: usize) {
    cluster.nodes[victim].kill();
    await_failover(&cluster.nodes[client], cluster.nodes[victim].id());
    cluster.nodes[victim].start();
    cluster.await_all();
}

fn cut(cluster: &mut Cluster, victim: usize, client: usize) {
    cluster.nodes[victim].unplug();
    await_failover(&cluster.nodes[client], cluster.nodes[victim].id());
    cluster.nodes[victim].plug();
    cluster.await_all();
}

fn drain(cluster: &mut Cluster, victim: usize, client: usize) {
    let caller = &cluster.nodes[client];
    let drained_node = &cluster.nodes[victim];
    caller.cli_ok(&["node", "drain", drained_node.name()]);
    let remaining = || Some(caller.member(drained_node.id()).scheduling?.drain?.remaining);
    await_eq("the node is drained", remaining, Some(0));
    await_failover(caller, drained_node.id());
    caller.cli_ok(&["node", "uncordon", drained_node.name()]);
}

/// Waits until `photos` answers from another node than `old_host`.
fn await_failover(caller: &Node, old_host: NodeId) {
    caller.await_page_that("photos", |responder| responder != old_host.to_string());
}

/// Checks that `photos` on `host_id` answers at the same TCP port of every node, also after the client
/// has closed its half of the connection.
fn assert_tcp_echo(cluster: &Cluster, host_id: NodeId) {
    let ask = || {
        let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, ECHO_PORT))?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.write_all(b"ping")?;
        stream.shutdown(Shutdown::Write)?;
        read_to_end(&mut stream)
    };
    for node in &cluster.nodes {
        eventually("its TCP port answers", TIMEOUT, || match node.lan().inside(node.host(), ask) {
            Ok(response) if response == format!("{host_id} ping") => Ok(()),
            response => Err(format!("{response:?}")),
        });
    }
}
