//! Servers of other projects as agents, started by the command lines of
//! `docs/how-to/run-servers.md`, and the services of compose files.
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

use covey_cluster::{
    AgentViewExt as _, Cluster, Node, Podman, TIMEOUT, TestAgent,
    api::{AgentSpec, AgentView, CloseExec, OpenExec, Project, ProjectService, Runtime},
    busybox, eventually, field, named, rounds, strings, tcp_port,
};
use serde_json::{Value, json};

use crate::{
    containers::runs_in_container,
    data::follow_data,
    exec::in_terminal,
    messages::cluster_with_agents,
    panel::{TcpServer, open_everywhere},
    traces::{export_to, spans_of_request},
};

/// Timeout of one response. A request waits at most 30 seconds for its agent.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(35);

/// Probe of each server: agent name, request, and expected part of the response. An empty request
/// stands for `GET /`.
const PROBES: [(&str, &str, &str); 9] = [
    ("files", "", "SimpleHTTP"),
    ("site", "", "Caddy"),
    ("shop", "", "Jetty"),
    ("web", "", "nginx"),
    ("tiny", "", "hello from a file"),
    // PostgreSQL startup message of protocol version 3.0, without a user name.
    ("db", "\0\0\0\u{9}\0\u{3}\0\0\0", "no PostgreSQL user name"),
    ("cache", "PING\r\n", "+PONG"),
    ("stubborn", "", "SimpleHTTP"),
    ("slow", "", "Node Exporter"),
];

/// Script that creates a database in the current folder, and prints the command that starts
/// PostgreSQL. Both run as the user `postgres`: the nodes run as root here, which PostgreSQL
/// refuses.
const POSTGRES_INIT_SCRIPT: &str = r#"
set -eu
as_postgres="setpriv --reuid postgres --regid postgres --clear-groups"
bin=$(ls -d /usr/lib/postgresql/*/bin | tail -n 1)
chown postgres .
$as_postgres $bin/initdb --no-locale --no-sync -D "$PWD" >&2
echo "$as_postgres $bin/postgres"
"#;

/// Compose file whose web server and worker read from a database.
const COMPOSE: &str = r#"
name: web

x-app: &app
  image: localhost/busybox:latest
  depends_on: [db]
  restart: unless-stopped

services:
  web:
    <<: *app
    ports: ["8080:80"]
    healthcheck:
      test: ["CMD", "/busybox", "wget", "-qO", "/dev/null", "http://localhost/"]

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

/// Compose files as real projects write them. Their folders also contain the expected import plans.
const PROJECTS: [&str; 5] = [
    "photos/compose.yaml",
    "workflows/compose.yaml",
    "cloud/docker-compose.yml",
    "forge/compose.yaml",
    "media/docker-compose.yml",
];

#[test]
fn services_of_compose_files_answer_and_reach_their_database_wherever_they_run() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let engines = [0, 1].map(|index| Podman::with_networks(&cluster.nodes[index]));
    check_services_reach_database(&cluster);
    cluster.nodes[0].cli_ok(&["agent", "rm", "web"]);
    for project in PROJECTS {
        check_imported_project(&cluster, &engines, project);
    }
}

/// Applies a copy of the compose file with stand-ins for its images. Checks that the project responds
/// on the second node, and that a second apply changes nothing.
fn check_imported_project(cluster: &Cluster, engines: &[Podman], project: &str) {
    let first = &cluster.nodes[0];
    let files = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../node-core/cli/src/import/tests");
    let (name, file) = project.split_once('/').unwrap();
    let copy = tempfile::tempdir().unwrap();
    let copy_status = Command::new("cp")
        .arg("-r")
        .arg(files.join(name))
        .arg(copy.path())
        .status();
    assert!(copy_status.unwrap().success(), "{name}");
    let folder = copy.path().join(name);
    let path = folder.join(file);
    let plan = first.cli_ok(&["apply", path.to_str().unwrap(), "--dry-run"]);
    let spec: AgentSpec = field(&plan, "/agents/0/spec");
    let agent = spec.name.as_str();
    let Runtime::Project(Project { services, .. }) = &spec.runtime else {
        panic!("{spec:?}")
    };
    let images: Vec<&str> = services.values().map(|service| service.image.as_str()).collect();
    for engine in engines {
        engine.provide(&images);
    }
    let overrides = folder.join("stand-ins.yaml");
    let entries = services
        .iter()
        .map(|(name, service)| stand_in_override(name, service));
    fs::write(&overrides, format!("services:\n{}", entries.collect::<String>())).unwrap();
    let apply = ["apply", path.to_str().unwrap(), overrides.to_str().unwrap(), "--yes"];

    first.cli_ok(&apply);

    let get = format!("GET / HTTP/1.1\r\nHost: {agent}.localhost\r\nConnection: close\r\n\r\n");
    eventually(&format!("{project} answers"), TIMEOUT, || {
        match send_request(&cluster.nodes[1], agent, get.as_str(), busybox::PAGE) {
            Ok(response) if response.contains(busybox::PAGE) => Ok(()),
            response => Err(format!("{response:?}")),
        }
    });
    assert_eq!(field::<Value>(&first.cli_ok(&apply), "/outcomes"), json!([]), "{project}");
    first.cli_ok(&["agent", "rm", agent, "--force"]);
}

/// Returns the entry of an override file that tells a stand-in its ports, and removes all that
/// needs the real image or real hardware.
fn stand_in_override(name: &str, service: &ProjectService) -> String {
    let targets = service.ports.iter().map(|port| port.target.unwrap());
    let variables: Vec<String> = targets.map(|port| format!("PORT_{port}={port}")).collect();
    let keys = ["deploy", "devices", "group_add", "healthcheck", "init", "mem_limit", "ulimits"];
    let resets = keys.map(|key| format!("    {key}: !reset null\n")).concat();
    format!("  {name}:\n    environment: {}\n{resets}", json!(variables))
}

fn check_services_reach_database(cluster: &Cluster) {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("compose.yaml");
    fs::write(&file, COMPOSE).unwrap();
    let first = &cluster.nodes[0];

    first.cli_ok(&["apply", file.to_str().unwrap(), "--yes"]);

    for home in &cluster.nodes {
        first.cli_ok(&["agent", "move", "web", home.name()]);
        first.await_running_on("web", home);
        runs_in_container(first, "nc+db+5432", "row 7");
    }
    first.await_log_line("web", "row 7");
}

#[test]
fn postgresql_started_in_the_panel_opens_on_every_computer() {
    let data = tempfile::tempdir().unwrap();
    open_everywhere(&TcpServer {
        command: &format!("{} -D . -p 5432 -k ''", init_postgres(data.path())),
        folder: data.path(),
        client: ("psql -h localhost -p 5432 -U postgres -Atc 'select 6 * 7'", "42"),
    });
}

#[test]
fn interactive_psql_runs_in_an_agent_on_another_computer() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [first, second] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let data = tempfile::tempdir().unwrap();
    let server = format!("exec {} -D . -p 5432 -k ''", init_postgres(data.path()));
    let database = TestAgent::program("db", &["sh", "-c", &server])
        .with_program(|program| program.folder = Some(data.path().display().to_string()))
        .ports([tcp_port("sql", 5_432)])
        .with(|spec| spec.limits.start_ms = 60_000);
    second.start_agent(database.on(second));
    first.await_running_on("db", second);
    eventually("the database accepts clients", TIMEOUT, || {
        let (is_ready, output) = first.shell(data.path(), "covey exec db pg_isready -h localhost");
        if is_ready { Ok(()) } else { Err(output) }
    });

    let steps = json!([
        ["postgres=# ", "select 6 * 7;\r"],
        [" 42", ""],
        ["postgres=# ", "\\! echo on $COVEY_NODE\r"],
        [format!("on {}", second.id()), ""],
        ["postgres=# ", "\\q\r"],
    ]);
    let output = in_terminal(first, &steps, "db -- psql -X -h localhost -U postgres -P pager=off");

    assert!(output.ends_with("exit code 0\n"), "{output}");
}

#[test]
fn command_runs_in_a_container_and_ends_with_its_client() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [first, second] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let _podman = Podman::beside(second);
    second.cli_ok(&["start", "web", "--on", second.name(), "--image", busybox::IMAGE]);
    first.await_running_on("web", second);
    let folder = tempfile::tempdir().unwrap();

    let script = "echo hi | covey exec web sh -c '/busybox cat; echo error >&2; exit 3'; echo $?";
    assert_eq!(first.shell(folder.path(), script).1, "hi\n3\n");
    let steps = json!([["# ", "echo $((6 * 7))$TERM\r"], ["42xterm", "exit 4\r"]]);
    let output = in_terminal(first, &steps, "web");
    assert!(output.ends_with("exit code 4\n"), "{output}");

    let command = Some(strings(&["sleep", "777"]));
    let id = first
        .request(&OpenExec { name: named("web"), command, service: None, terminal: None })
        .id;
    let await_sleep = |is_expected: bool| {
        eventually("the command begins or ends", TIMEOUT, || {
            let (has_run, list) = first.shell(folder.path(), "covey exec web /busybox ps");
            if has_run && list.contains("sleep 777") == is_expected {
                Ok(())
            } else {
                Err(list)
            }
        });
    };
    await_sleep(true);
    first.request(&CloseExec { id });
    await_sleep(false);
}

#[test]
fn command_runs_in_the_chosen_service_of_a_project() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [first, second] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let _podman = Podman::beside(second);
    let service = |role: &str| ProjectService {
        image: busybox::IMAGE.to_owned(),
        env: [("ROLE".to_owned(), role.to_owned())].into(),
        ..ProjectService::default()
    };
    let services =
        [("db".to_owned(), service("store")), ("web".to_owned(), service("front"))].into();
    let mut shop =
        TestAgent::new("shop", Runtime::Project(Project { services, ..Project::default() }));
    shop.spec.limits.memory_mib = 1 << 20;
    shop.spec.limits.start_ms = 60_000;
    second.start_agent(shop.on(second));
    first.await_running_on("shop", second);
    let run = |arguments: &str| first.shell(&first.data(), &format!("covey exec {arguments} 2>&1"));

    assert_eq!(run("shop --service db sh -c 'echo $ROLE'"), (true, "store\n".to_owned()));
    let (has_run, refusal) = run("shop sh");
    assert!(!has_run && refusal.contains("--service: db, web"), "{refusal}");
}

#[test]
fn data_follows_postgresql() {
    follow_data("postgresql", rounds());
}

/// Makes a database in `data`. Returns the command that starts PostgreSQL.
fn init_postgres(data: &Path) -> String {
    let output = Command::new("sh")
        .args(["-c", POSTGRES_INIT_SCRIPT])
        .current_dir(data)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

#[test]
fn servers_run_unchanged_restart_and_move() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/how-to/run-servers.md");
    let page = fs::read_to_string(page).unwrap();
    let (_, rest) = page.split_once("```nginx\n").unwrap();
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("nginx.conf"), rest.split_once("```").unwrap().0).unwrap();
    fs::write(folder.path().join("index.html"), "hello from a file").unwrap();
    let data = tempfile::tempdir().unwrap();
    let postgres = format!("-- {}", init_postgres(data.path()));
    let replacements =
        [("/srv/db", data.path().to_str().unwrap()), ("-- postgres", postgres.as_str())];

    let first = &cluster.nodes[0];
    let lines = command_lines(&page);
    let agents: Vec<_> = lines.iter().filter_map(|line| line.split(' ').nth(2)).collect();
    assert_eq!(agents, PROBES.map(|(agent, ..)| agent), "each server has an answer");
    for line in lines {
        let command_line = replacements
            .iter()
            .fold(line.to_owned(), |line, (from, to)| line.replace(from, to));
        let (is_success, output) =
            first.shell(folder.path(), &format!("exec 2>&1\n{command_line}"));
        assert!(is_success, "{line}:\n{output}");
    }
    let instances = agents
        .iter()
        .map(|agent| await_instance(&cluster, agent, |_| true))
        .collect::<Vec<_>>();

    for agent in &agents {
        first.cli_ok(&["agent", "restart", agent, "--wait", "0s"]);
    }
    for (agent, before) in agents.iter().zip(&instances) {
        await_instance(&cluster, agent, |instance| instance.since != before.since);
    }

    let other_node =
        |before: &AgentView| &cluster.nodes[1 - cluster.index_of(before.node.unwrap())];
    for (agent, before) in agents.iter().zip(&instances) {
        let mut line = vec!["agent", "move", agent, other_node(before).name()];
        if *agent == "db" {
            // Covey doesn't copy the folder of the database, but both nodes see it here.
            line.push("--force");
        }
        first.cli_ok(&line);
    }
    for (agent, before) in agents.iter().zip(&instances) {
        await_instance(&cluster, agent, |instance| instance.runs_on(other_node(before)));
    }
}

/// Script that installs Rotel, a third-party OpenTelemetry collector, and prints the path of its
/// program.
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
    let output = Command::new("sh")
        .args(["-c", COLLECTOR])
        .current_dir(&folder)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    let program = String::from_utf8(output.stdout).unwrap();
    let options = "--exporter blackhole --debug-log traces --debug-log-verbosity detailed";
    let start = format!("{} start --pid-file pid {options}", program.trim());
    let line = ["start", "collector", "--tcp", "4318", "--"];
    cluster.nodes[0].cli_ok(&[&line[..], &start.split(' ').collect::<Vec<_>>()].concat());
    export_to(&cluster, "http://127.0.0.1:4318");

    let ids = spans_of_request(&cluster);

    for id in &ids {
        cluster.nodes[0].await_log_line("collector", id);
    }
}

/// Returns the `covey start` command lines from the table in `page`.
pub(crate) fn command_lines(page: &str) -> Vec<&str> {
    let rows = page.lines().filter(|line| line.starts_with('|'));
    rows.filter_map(|row| row.split('`').find(|code| code.starts_with("covey start ")))
        .collect()
}

/// Waits until an instance of the agent runs that `is_expected` accepts, and until the agent
/// responds on every node.
fn await_instance(
    cluster: &Cluster,
    agent: &str,
    is_expected: impl Fn(&AgentView) -> bool,
) -> AgentView {
    let instance = cluster.nodes[0]
        .await_agent(agent, "runs", |agent| agent.is_running() && is_expected(agent));

    let &(_, request, part) = PROBES.iter().find(|(name, ..)| *name == agent).unwrap();
    let get = format!("GET / HTTP/1.1\r\nHost: {agent}.localhost\r\nConnection: close\r\n\r\n");
    let request: &str = if request.is_empty() { &get } else { request };
    for node in &cluster.nodes {
        eventually(&format!("{agent} answers on {}", node.name()), TIMEOUT, || match send_request(
            node, agent, request, part,
        ) {
            Ok(response) if response.contains(part) => Ok(()),
            response => Err(format!("{response:?}")),
        });
    }
    instance
}

/// Sends a request to the address of the agent, and reads until the response contains `part`.
fn send_request(node: &Node, agent: &str, request: &str, part: &str) -> io::Result<String> {
    let url: String = field(&node.cli_ok(&["url", agent]), "/url");
    let port = url.rsplit(':').next().and_then(|port| port.parse::<u16>().ok());
    node.lan().inside(node.host(), || {
        let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port.unwrap()))?;
        stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
        stream.write_all(request.as_bytes())?;
        let mut response = String::new();
        let mut bytes = [0; 4_096];
        while !response.contains(part) {
            match stream.read(&mut bytes)? {
                0 => break,
                length => response.push_str(&String::from_utf8_lossy(&bytes[..length])),
            }
        }
        Ok(response)
    })
}
