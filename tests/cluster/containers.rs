//! Containers as agents, run by a real engine.

use std::{
    fs,
    io::{self, Read as _, Write as _},
    net::{Shutdown, TcpStream},
    path::Path,
};

use covey_cluster::{
    Address, Cluster, Docker, Lan, Node, Podman, TIMEOUT, busybox, eventually, processes_of,
    read_to_end,
};
use rustix::process::{Pid, Signal, kill_process};

use crate::services::{ECHO_PORT, photos};

/// Declares each function as a test on Docker and as a test on Podman.
macro_rules! on_each_engine {
    ($($test:ident,)*) => {
        mod on_docker {
            $(#[test] fn $test() { super::$test::<super::Docker>(); })*
        }
        mod on_podman {
            $(#[test] fn $test() { super::$test::<super::Podman>(); })*
        }
    };
}

on_each_engine! {
    container_is_reachable_on_every_node_and_ends_with_its_host_node,
    named_volume_keeps_its_files_over_an_update_and_a_move,
    container_reaches_an_agent_by_name_wherever_the_agent_runs,
}

fn container_is_reachable_on_every_node_and_ends_with_its_host_node<E: Engine>() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    // Only the first node has an engine. If the agent is placed on the other node, the start fails
    // and is retried on the first.
    let Some(engine) = E::start(&cluster.nodes[0]) else {
        return;
    };
    let command = "/busybox httpd -f -p ${PORT} -h /www";
    start(&cluster.nodes[1], "notes", &format!("--port 0 --wait 0s -- {command}"));
    await_page(&cluster.nodes[1]);

    let old_processes = processes_of("notes", &cluster.nodes);
    let pid = i32::try_from(old_processes[0].pid)
        .ok()
        .and_then(Pid::from_raw)
        .unwrap();
    kill_process(pid, Signal::KILL).unwrap();
    eventually("the next container runs", TIMEOUT, || {
        let processes = processes_of("notes", &cluster.nodes);
        if processes.is_empty() || processes == old_processes {
            Err(format!("{processes:?}"))
        } else {
            Ok(())
        }
    });
    await_page(&cluster.nodes[1]);

    exec(&cluster.nodes[1], "echo milk > /www/list");
    cluster.nodes[0].kill();
    cluster.await_processes::<0>("notes");
    cluster.nodes[0].start();
    await_page(&cluster.nodes[1]);
    eventually("containers of earlier instances are removed", TIMEOUT, || {
        match engine.container_count() {
            1 => Ok(()),
            count => Err(format!("{count} containers")),
        }
    });
    assert_eq!(leftover_file(&cluster.nodes[1], "main/www/list"), "milk\n");
}

fn named_volume_keeps_its_files_over_an_update_and_a_move<E: Engine>() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [first, second] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let [Some(source), Some(target)] = [first, second].map(E::start) else {
        return;
    };
    start(first, "notes", &format!("--port 80 --volume notes:/www --on {}", first.name()));
    await_page(second);
    exec(first, "echo milk > /www/list; echo tea > $COVEY_DATA/list; echo jam > /list");

    first.cli_ok(&["agent", "set", "notes", "--env", "SHOP=corner"]);
    first.cli_ok(&["agent", "move", "notes", second.name()]);

    await_page(first);
    let output = exec(first, "/busybox cat /www/list $COVEY_DATA/list; echo $SHOP $COVEY_NODE");
    assert_eq!(output, format!("milk\ntea\ncorner {}\n", second.id()));

    first.cli_ok(&["agent", "rm", "notes", "--force"]);
    eventually("no container is left", TIMEOUT, || {
        match [&source, &target].map(E::container_count) {
            [0, 0] => Ok(()),
            counts => Err(format!("{counts:?}")),
        }
    });
    assert_eq!(leftover_file(second, "main/list"), "jam\n");
}

/// Downloads the only leftover of the cluster, and returns the text of one of its files.
fn leftover_file(node: &Node, path: &str) -> String {
    let leftovers = node.cli_ok(&["data", "leftovers", "ls"]);
    assert_eq!(leftovers.as_array().unwrap().len(), 1, "{leftovers}");
    let id = leftovers[0]["id"].as_str().unwrap();

    let parent = tempfile::tempdir().unwrap();
    let folder = parent.path().join("files");
    node.cli_ok(&["data", "leftovers", "get", id, folder.to_str().unwrap()]);
    fs::read_to_string(folder.join(path)).unwrap()
}

/// Starts the image of the engine, with `options` that are separated by spaces.
fn start(node: &Node, name: &str, options: &str) {
    // The server of the image ignores the request to stop.
    let mut arguments = vec!["start", name, "--image", busybox::IMAGE, "--stop-timeout", "1s"];
    arguments.extend(options.split(' '));
    node.cli_ok(&arguments);
}

/// Runs a script in the container of the agent `notes`, and returns its output.
fn exec(node: &Node, script: &str) -> String {
    let line = format!("covey exec notes sh -ec '{script}' 2>&1");
    let (succeeded, output) = node.shell(Path::new("/"), &line);
    assert!(succeeded, "{script}: {output}");
    output
}

fn await_page(node: &Node) {
    eventually("the page of the container opens", TIMEOUT, || match node.http_get("notes") {
        Ok((200, page)) if page == busybox::PAGE => Ok(()),
        result => Err(format!("{result:?}; {:?}", node.agent("notes"))),
    });
}

/// As in Docker Compose, a container reaches the agent `photos` under the host name `photos`.
fn container_reaches_an_agent_by_name_wherever_the_agent_runs<E: Engine>() {
    let Some(cluster) = Cluster::new(2, 1) else { return };
    let [first, second] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let Some(_engine) = E::start(first) else { return };
    second.start_agent(photos().on(second));
    start(first, "web", "--port 80 --depends-on photos --wait 0s");

    let port = Address::of(first, "photos").port();
    let assert_reachable_on = |host_node: &Node| {
        runs_in_container(
            first,
            &format!("nc+photos+{ECHO_PORT}"),
            &format!("{} ping", host_node.id()),
        );
        let page = format!("wget+-qO-+http://photos.localhost:{port}/");
        runs_in_container(first, &page, &host_node.id().to_string());
    };
    assert_reachable_on(second);
    first.cli_ok(&["agent", "move", "photos", first.name()]);
    assert_reachable_on(first);
    assert_other_machines_are_not_served(&cluster, E::BRIDGE);
}

/// Runs a busybox applet in the container of the agent `web` until a line of the output equals
/// `output`.
pub(crate) fn runs_in_container(node: &Node, applet: &str, output: &str) {
    let head = format!("GET /cgi-bin/run?{applet} HTTP/1.1\r\nConnection: close\r\n");
    eventually(&format!("{applet} prints {output:?}"), TIMEOUT, || {
        let response = Address::of(node, "web").exchange(&head, read_to_end);
        let response = response.map_err(|error| error.to_string())?;
        // The body has chunked encoding, so the output stands between lines with chunk lengths.
        if response.lines().any(|line| line == output) {
            Ok(())
        } else {
            Err(response)
        }
    });
}

/// Checks that another machine of the LAN gets no response from the address that serves containers,
/// even with a route to that address.
fn assert_other_machines_are_not_served(cluster: &Cluster, bridge: &str) {
    const STRANGER: u8 = 3;

    let first_address = Lan::address(cluster.nodes[0].host());
    cluster
        .lan
        .configure_interfaces(STRANGER, &format!("route add {bridge} via {first_address}\n"));
    let response = cluster.lan.inside(STRANGER, || {
        let mut stream = TcpStream::connect((bridge, ECHO_PORT))?;
        stream.write_all(b"ping")?;
        stream.shutdown(Shutdown::Write)?;
        let mut text = String::new();
        stream.read_to_string(&mut text)?;
        io::Result::Ok(text)
    });
    assert_eq!(response.unwrap_or_default(), "");
}

/// What these tests need of an engine.
trait Engine: Sized {
    /// Address of the host in the engine's default network.
    const BRIDGE: &str;

    fn start(node: &Node) -> Option<Self>;
    fn container_count(&self) -> usize;
}

impl Engine for Docker {
    const BRIDGE: &str = "172.17.0.1";

    fn start(node: &Node) -> Option<Self> {
        Self::beside(node)
    }

    fn container_count(&self) -> usize {
        self.count()
    }
}

impl Engine for Podman {
    const BRIDGE: &str = "10.88.0.1";

    fn start(node: &Node) -> Option<Self> {
        Some(Self::beside(node))
    }

    fn container_count(&self) -> usize {
        self.count()
    }
}
