//! Containers as agents, run by a real engine.

use std::{
    io::{self, Read as _, Write as _},
    net::{Shutdown, TcpStream},
    time::Duration,
};

use covey_cluster::{Cluster, Lan, Node, Podman, eventually, processes_of};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;

use crate::services::{Address, ECHO, get, photos, rest};

/// Podman takes seconds to start a container on a busy machine, and the node may wait for a restart.
const PATIENCE: Duration = Duration::from_secs(90);

#[test]
fn container_is_reachable_on_every_node_and_ends_with_its_host_node() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    // A start on the other node, which has no engine, is retried here.
    let podman = Podman::beside(&cluster.nodes[0]);
    let command = ["/busybox", "httpd", "-f", "-p", "${PORT}", "-h", "/www"];
    let spec = json!({
        "name": "notes",
        "runtime": {
            "kind": "container",
            "image": Podman::IMAGE,
            "command": command,
            "volumes": ["notes:/notes"],
        },
        "ports": [{ "number": 80 }],
        "limits": { "memory_mib": 1 << 20, "start_ms": 60_000, "stop_ms": 5_000 },
    });
    cluster.nodes[1].get("agent.start", &json!({ "spec": spec }));
    opens(&cluster.nodes[1]);

    let killed = processes_of("notes", &cluster.nodes);
    let pid = i32::try_from(killed[0].pid).ok().and_then(Pid::from_raw).unwrap();
    kill_process(pid, Signal::KILL).unwrap();
    eventually("the next container runs", PATIENCE, || {
        let running = processes_of("notes", &cluster.nodes);
        if running.is_empty() || running == killed { Err(format!("{running:?}")) } else { Ok(()) }
    });
    opens(&cluster.nodes[1]);

    cluster.nodes[0].kill();
    eventually("the container ends with its node", PATIENCE, || {
        let running = processes_of("notes", &cluster.nodes);
        if running.is_empty() { Ok(()) } else { Err(format!("{running:?}")) }
    });
    cluster.nodes[0].start();
    opens(&cluster.nodes[1]);
    assert_eq!(podman.count(), 1, "containers of earlier instances are removed");
}

fn opens(node: &Node) {
    eventually("the page of the container opens", PATIENCE, || match get(node, "notes") {
        Ok((200, page)) if page == Podman::PAGE => Ok(()),
        answer => Err(format!("{answer:?}; {}", node.agent("notes"))),
    });
}

/// As in Compose, `photos:5432` leads to the agent.
#[test]
fn container_reaches_an_agent_by_name_wherever_the_agent_runs() {
    let Some(cluster) = Cluster::new(2, 1) else { return };
    let [first, second] = &*cluster.nodes else { panic!("two nodes") };
    let _podman = Podman::beside(first);
    second.get("agent.start", &json!({ "spec": photos(), "pin": second.id() }));
    let spec = json!({
        "name": "web",
        "runtime": { "kind": "container", "image": Podman::IMAGE },
        "ports": [{ "number": 80 }],
        "limits": { "start_ms": 60_000 },
        "depends_on": [{ "on": "photos" }],
    });
    first.get("agent.start", &json!({ "spec": spec }));

    let port = Address::of(first, "photos").port();
    let reaches = |home: &Node| {
        runs_in_container(first, &format!("nc+photos+{ECHO}"), &format!("{} ping", home.id()));
        let page = format!("wget+-qO-+http://photos.localhost:{port}/");
        runs_in_container(first, &page, home.id());
    };
    reaches(second);
    first.does(&["agent", "move", "photos", first.name()]);
    reaches(first);
    no_other_machine_is_served(&cluster);
}

/// Runs an applet in the container of the agent `web` until its output is as expected.
pub(crate) fn runs_in_container(node: &Node, applet: &str, output: &str) {
    let head = format!("GET /cgi-bin/run?{applet} HTTP/1.1\r\nConnection: close\r\n");
    eventually(&format!("{applet} prints {output:?}"), PATIENCE, || {
        let answer = Address::of(node, "web").exchange(&head, rest);
        let answer = answer.map_err(|error| error.to_string())?;
        // The body comes in chunks, between their lengths.
        if answer.lines().any(|line| line == output) { Ok(()) } else { Err(answer) }
    });
}

/// A machine on the same network routes packets to the address at which containers are served.
fn no_other_machine_is_served(cluster: &Cluster) {
    const STRANGER: u8 = 3;

    let first = Lan::address(cluster.nodes[0].host());
    cluster.lan.arrange(STRANGER, &format!("route add 10.88.0.0/16 via {first}\n"));
    let answer = cluster.lan.inside(STRANGER, || {
        let mut stream = TcpStream::connect(("10.88.0.1", ECHO))?;
        stream.write_all(b"ping")?;
        stream.shutdown(Shutdown::Write)?;
        let mut text = String::new();
        stream.read_to_string(&mut text)?;
        io::Result::Ok(text)
    });
    assert_eq!(answer.unwrap_or_default(), "");
}
