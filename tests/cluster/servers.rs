//! Servers of other projects as agents, started by the command lines of `docs/servers.md`, and the
//! services of compose files.
//!
//! `cargo xtask test servers` installs their Debian packages.

use std::{
    fs,
    io::{self, Read as _, Write as _},
    net::{Ipv4Addr, TcpStream},
    path::Path,
    process::Command,
    time::Duration,
};

use covey_cluster::{Cluster, Node, Podman, eventually, rounds};
use serde_json::{Value, json};

use crate::{
    containers::runs_in_container,
    data::follow_data,
    messages::cluster_with_agents,
    panel::{TcpServer, open_everywhere},
    traces::{export_to, spans_of_request},
};

/// Twice the start time of the slowest server.
const PATIENCE: Duration = Duration::from_secs(90);
/// Timeout of one response. A request waits at most 30 seconds for its agent.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(35);

/// Agents, each with a request and a part of the answer. Without a request, it is `GET /`.
const ANSWERS: [(&str, &str, &str); 9] = [
    ("files", "", "SimpleHTTP"),
    ("site", "", "Caddy"),
    ("shop", "", "Jetty"),
    ("web", "", "nginx"),
    ("tiny", "", "hello from a file"),
    // A start of a session, version 3.0, without the name of a user.
    ("db", "\0\0\0\u{9}\0\u{3}\0\0\0", "no PostgreSQL user name"),
    ("cache", "PING\r\n", "+PONG"),
    ("stubborn", "", "SimpleHTTP"),
    ("slow", "", "Node Exporter"),
];

/// PostgreSQL refuses to run as root, as the nodes do here.
const INIT: &str = r#"
set -eu
as_postgres="setpriv --reuid postgres --regid postgres --clear-groups"
bin=$(ls -d /usr/lib/postgresql/*/bin | tail -n 1)
chown postgres .
$as_postgres $bin/initdb --no-locale --no-sync -D "$PWD" >&2
echo "$as_postgres $bin/postgres"
"#;

/// Compose file whose web server and worker read from a database.
const COMPOSE: &str = r#"
x-app: &app
  image: localhost/busybox:latest
  depends_on: [db]
  restart: unless-stopped

services:
  web:
    <<: *app
    ports: ["8080:80"]
    healthcheck:
      test: ["CMD", "wget", "-q", "http://localhost/"]

  worker:
    <<: *app
    command: /busybox sh -c "while /busybox sleep 1; do echo ping | /busybox nc $${DB_HOST} 5432; done"
    environment:
      DB_HOST: db

  db:
    image: localhost/busybox:latest
    command: ["/busybox", "nc", "-ll", "-p", "5432", "-e", "/busybox", "echo", "row 7"]
    expose: ["5432"]
"#;

/// Compose files in the form in which projects write them; their plans are in the same folders.
const PROJECTS: [&str; 5] = [
    "photos/compose.yaml",
    "workflows/compose.yaml",
    "cloud/docker-compose.yml",
    "forge/compose.yaml",
    "media/docker-compose.yml",
];

#[test]
fn services_of_compose_files_answer_and_reach_their_database_wherever_it_runs() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let engines = [0, 1].map(|place| Podman::beside(&cluster.nodes[place]));
    reach_their_database(&cluster);
    for agent in ["web", "worker", "db"] {
        cluster.nodes[0].does(&["agent", "rm", agent]);
    }
    for project in PROJECTS {
        answer_once_imported(&cluster, &engines, project);
    }
}

/// Imports a copy of the file as its plan demands. All services with a port answer on the other
/// node, too.
fn answer_once_imported(cluster: &Cluster, engines: &[Podman], project: &str) {
    let first = &cluster.nodes[0];
    let files = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../node-core/cli/src/import/tests");
    let (name, file) = project.split_once('/').unwrap();
    let copy = tempfile::tempdir().unwrap();
    let copied = Command::new("cp").arg("-r").arg(files.join(name)).arg(copy.path()).status();
    assert!(copied.unwrap().success(), "{name}");
    let folder = copy.path().join(name);
    let path = folder.join(file);
    let import = ["import", path.to_str().unwrap()];
    let plan = first.does(&[&import[..], &["--plan"]].concat());
    let agents = plan["agents"].as_array().unwrap();
    for note in plan["notes"].as_array().unwrap() {
        let command = note["text"].as_str().and_then(|text| text.split('`').nth(1));
        if let Some(command) = command.filter(|command| command.starts_with("covey secret ")) {
            let (done, output) = first.shell(&folder, &format!("exec 2>&1\n{command}"));
            assert!(done, "{command}: {output}");
        }
    }
    let containers = agents.iter().map(|agent| &agent["spec"]["runtime"]);
    let volumes = containers.clone().flat_map(|container| container["volumes"].as_array().unwrap());
    let sources = volumes.filter_map(|volume| volume.as_str()?.split(':').next());
    for source in sources.filter(|source| source.starts_with('/')) {
        fs::create_dir_all(source).unwrap();
    }
    let images: Vec<&str> =
        containers.filter_map(|container| container["image"].as_str()).collect();
    for engine in engines {
        engine.provide(&images);
    }

    first.does(&[&import[..], &["--yes"]].concat());

    let name = |agent: &Value| agent["spec"]["name"].as_str().unwrap().to_owned();
    let is_server =
        |agent: &&Value| agent["spec"]["ports"].as_array().is_some_and(|it| !it.is_empty());
    for agent in agents.iter().filter(is_server).map(name) {
        let get = format!("GET / HTTP/1.1\r\nHost: {agent}.localhost\r\nConnection: close\r\n\r\n");
        eventually(&format!("{agent} of {project} answers"), PATIENCE, || {
            match answer(&cluster.nodes[1], &agent, get.as_str(), Podman::PAGE) {
                Ok(answer) if answer.contains(Podman::PAGE) => Ok(()),
                answer => Err(format!("{answer:?}")),
            }
        });
    }
    for agent in agents.iter().map(name) {
        first.does(&["agent", "rm", &agent]);
    }
}

fn reach_their_database(cluster: &Cluster) {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("compose.yaml");
    fs::write(&file, COMPOSE).unwrap();
    let first = &cluster.nodes[0];

    first.does(&["import", file.to_str().unwrap(), "--yes"]);

    for home in &cluster.nodes {
        first.does(&["agent", "move", "db", home.name()]);
        eventually("the database runs there", PATIENCE, || {
            let row = first.agent("db");
            let runs = row["phase"] == "running" && row["node"] == home.id();
            if runs { Ok(()) } else { Err(row.to_string()) }
        });
        runs_in_container(first, "nc+db+5432", "row 7");
    }
    eventually("the worker reads, too", PATIENCE, || {
        let log = first.get("agent.logs", &json!({ "name": "worker" })).to_string();
        if log.contains("row 7") { Ok(()) } else { Err(log) }
    });
}

#[test]
fn postgresql_started_in_the_panel_opens_on_every_computer() {
    let data = tempfile::tempdir().unwrap();
    open_everywhere(&TcpServer {
        command: &format!("{} -D . -p 5432 -k ''", postgres(data.path())),
        folder: data.path(),
        client: ("psql -h localhost -p 5432 -U postgres -Atc 'select 6 * 7'", "42"),
    });
}

#[test]
fn data_follows_postgresql() {
    follow_data("postgresql", rounds());
}

/// Makes a database in `data`. Returns the command that starts PostgreSQL.
fn postgres(data: &Path) -> String {
    let made = Command::new("sh").args(["-c", INIT]).current_dir(data).output().unwrap();
    assert!(made.status.success(), "{made:?}");
    String::from_utf8(made.stdout).unwrap().trim().to_owned()
}

#[test]
fn servers_run_unchanged_restart_and_move() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/servers.md");
    let page = fs::read_to_string(page).unwrap();
    let (_, rest) = page.split_once("```nginx\n").unwrap();
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("nginx.conf"), rest.split_once("```").unwrap().0).unwrap();
    fs::write(folder.path().join("index.html"), "hello from a file").unwrap();
    let data = tempfile::tempdir().unwrap();
    let postgres = format!("-- {}", postgres(data.path()));
    let instead = [("/srv/db", data.path().to_str().unwrap()), ("-- postgres", postgres.as_str())];

    let first = &cluster.nodes[0];
    let lines = command_lines(&page);
    let agents: Vec<_> = lines.iter().filter_map(|line| line.split(' ').nth(2)).collect();
    assert_eq!(agents, ANSWERS.map(|(agent, ..)| agent), "each server has an answer");
    for line in lines {
        let typed = instead.iter().fold(line.to_owned(), |line, (from, to)| line.replace(from, to));
        let (done, output) = first.shell(folder.path(), &format!("exec 2>&1\n{typed}"));
        assert!(done, "{line}:\n{output}");
    }
    let homes = agents.iter().map(|agent| runs(&cluster, agent, |_| true)).collect::<Vec<_>>();

    for agent in &agents {
        first.does(&["agent", "restart", agent]);
    }
    for (agent, (_, before)) in agents.iter().zip(&homes) {
        runs(&cluster, agent, |(_, since)| since != before);
    }

    let other = |home: &str| &cluster.nodes[1 - cluster.place_of(home)];
    for (agent, (home, _)) in agents.iter().zip(&homes) {
        first.does(&["agent", "move", agent, other(home).name()]);
    }
    for (agent, (home, _)) in agents.iter().zip(&homes) {
        runs(&cluster, agent, |(node, _)| node == other(home).id());
    }
}

/// Installs Rotel, a collector of another project. Prints its program.
pub(crate) const COLLECTOR: &str = "
set -eu
python3 -m venv .
bin/pip install --quiet rotel==0.0.1a15 >&2
ls \"$PWD\"/lib/python*/site-packages/rotel/rotel-agent
";

/// The collector is an agent as well, so that each node reaches it at its own port 4318.
#[test]
fn traces_arrive_at_an_opentelemetry_collector() {
    let Some(cluster) = cluster_with_agents() else { return };
    let folder = tempfile::tempdir().unwrap();
    let made = Command::new("sh").args(["-c", COLLECTOR]).current_dir(&folder).output().unwrap();
    assert!(made.status.success(), "{made:?}");
    let program = String::from_utf8(made.stdout).unwrap();
    let options = "--exporter blackhole --debug-log traces --debug-log-verbosity detailed";
    let start = format!("{} start --pid-file pid {options}", program.trim());
    let line = ["start", "collector", "--tcp", "4318", "--"];
    cluster.nodes[0].does(&[&line[..], &start.split(' ').collect::<Vec<_>>()].concat());
    export_to(&cluster, "http://127.0.0.1:4318");

    let ids = spans_of_request(&cluster);

    eventually("the collector has logged every span", PATIENCE, || {
        let request = json!({ "name": "collector", "lines": 1_000 });
        let log = cluster.nodes[0].get("agent.logs", &request).to_string();
        let missing: Vec<_> = ids.iter().filter(|id| !log.contains(*id)).collect();
        if missing.is_empty() { Ok(()) } else { Err(format!("{missing:?}")) }
    });
}

/// Command lines in the table of the page.
fn command_lines(page: &str) -> Vec<&str> {
    let rows = page.lines().filter(|line| line.starts_with('|'));
    rows.filter_map(|row| row.split('`').find(|code| code.starts_with("covey start "))).collect()
}

/// Waits until an instance of the agent that `is_meant` accepts runs, and answers on every node.
/// Returns the id of its node, and the time of its start.
fn runs(
    cluster: &Cluster,
    agent: &str,
    is_meant: impl Fn(&(String, String)) -> bool,
) -> (String, String) {
    let (instance, _) = eventually(&format!("{agent} runs"), PATIENCE, || {
        let row = cluster.nodes[0].agent(agent);
        let node = row["node"].as_str().unwrap_or_default().to_owned();
        let instance = (node, row["since"].to_string());
        let runs = row["phase"] == "running" && is_meant(&instance);
        if runs { Ok(instance) } else { Err(row.to_string()) }
    });
    let &(_, request, part) = ANSWERS.iter().find(|(name, ..)| *name == agent).unwrap();
    let get = format!("GET / HTTP/1.1\r\nHost: {agent}.localhost\r\nConnection: close\r\n\r\n");
    let request: &str = if request.is_empty() { &get } else { request };
    for node in &cluster.nodes {
        eventually(&format!("{agent} answers on {}", node.name()), PATIENCE, || {
            match answer(node, agent, request, part) {
                Ok(answer) if answer.contains(part) => Ok(()),
                answer => Err(format!("{answer:?}")),
            }
        });
    }
    instance
}

/// Sends a request to the address of the agent, and reads until the expected part has come.
fn answer(node: &Node, agent: &str, request: &str, part: &str) -> io::Result<String> {
    let url = node.does(&["url", agent]);
    let port = url["url"].as_str().and_then(|url| url.rsplit(':').next()?.parse::<u16>().ok());
    node.lan().inside(node.host(), || {
        let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port.unwrap()))?;
        stream.set_read_timeout(Some(ANSWER_TIMEOUT))?;
        stream.write_all(request.as_bytes())?;
        let mut answer = String::new();
        let mut bytes = [0; 4_096];
        while !answer.contains(part) {
            match stream.read(&mut bytes)? {
                0 => break,
                length => answer.push_str(&String::from_utf8_lossy(&bytes[..length])),
            }
        }
        Ok(answer)
    })
}
