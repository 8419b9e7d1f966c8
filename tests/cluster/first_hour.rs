//! First hour with two computers: the commands of the first tutorial, with default settings.

use std::{fs, path::Path};

use covey_cluster::{
    AgentViewExt as _, Lan, Node, TIMEOUT,
    api::{CallAnswer, Role},
    eventually, field, from_json, start_all,
};
use serde_json::Value;

use crate::{documents, two_computers::await_work_without_majority};

const TUTORIAL: &str = include_str!("../../docs/tutorials/first-cluster.md");

/// The first computer founded the cluster, is its only voter, and runs the agents. Its loss is the
/// worst case.
#[test]
fn commands_of_the_tutorial_lead_to_agents_that_survive_the_loss_of_the_first_computer() {
    let Some(lan) = Lan::new(2) else { return };
    let mut nodes =
        [(1, "first"), (2, "second")].map(|(host, name)| Node::new(&lan, host, name, ""));
    start_all(&mut nodes);
    let [mut first, second] = nodes;
    let folder = tempfile::tempdir().unwrap();

    // The nodes run in another folder than the program, so `--file` is added to send it along.
    let program = folder.path().join("hello.py");
    fs::write(&program, documents::saved_file(TUTORIAL, "hello.py")).unwrap();
    let hello = format!(" --file {} -- ", path(&program));
    let commands = documents::scripts(TUTORIAL).concat();
    let commands: Vec<&str> = commands
        .lines()
        .skip_while(|line| !line.starts_with("covey join"))
        .collect();
    let [join, requests, confirm, accept, serve, url, _remove] = commands[..] else {
        panic!("seven commands: {commands:?}")
    };

    let address = format!("{}:{}", Lan::address(1), Node::LOBBY_PORT);
    let code = run(&second, join, &[("192.168.1.7", &address)]);
    run(&first, requests, &[]);
    run(&second, confirm, &[("407915", &field::<String>(&code, "/digits"))]);
    run(&first, accept, &[("407915", &field::<String>(&code, "/digits"))]);
    let start_output = run(&first, serve, &[(" -- ", &hello)]);
    assert!(
        field::<String>(&start_output, "/url").starts_with("http://hello.localhost:"),
        "{start_output}"
    );

    let greeter = fs::canonicalize("agents/greeting.py").unwrap();
    let start = "covey start greeter --messages --file FILE -- python3 greeting.py";
    run(&first, start, &[("FILE", path(&greeter))]);
    for agent in ["hello", "greeter"] {
        first.cli_ok(&["agent", "move", agent, "first"]);
    }
    second.await_running("hello");
    let url: String = field(&run(&second, url, &[]), "/url");
    eventually("the page opens on the second computer, from the first", TIMEOUT, || {
        check_page(&second, &url, &first)
    });
    eventually("greeter answers the second computer from the first", TIMEOUT, || {
        check_greeting(&second, &first)
    });
    second.await_cli(&["coordination", "variable", "set", "greeting", "hello"]);

    first.kill();

    eventually("greeter answers from the second", TIMEOUT, || check_greeting(&second, &second));
    eventually("the page opens from the second", TIMEOUT, || check_page(&second, &url, &second));
    await_work_without_majority(&second);
    second.cli_ok(&["coordination", "recover", "--yes"]);
    second.await_cli(&["coordination", "variable", "set", "greeting", "hi"]);
    second.cli_ok(&["node", "revoke", "first"]);
    second.await_status("it is the only member, and an admin", |status| {
        status.role == Role::Admin && status.nodes_known == 1
    });
}

/// Splits a command line into words, without its comment and with placeholders filled in.
fn words(line: &str, replacements: &[(&str, &str)]) -> Vec<String> {
    let mut line = line.split(" #").next().unwrap().to_owned();
    for (example, actual) in replacements {
        assert!(line.contains(example), "{line:?} lacks {example:?}");
        line = line.replacen(example, actual, 1);
    }
    line.split_whitespace().skip(1).map(str::to_owned).collect()
}

fn run(node: &Node, line: &str, replacements: &[(&str, &str)]) -> Value {
    let words = words(line, replacements);
    node.cli_ok(&words.iter().map(String::as_str).collect::<Vec<_>>())
}

/// Calls the greeter from `caller`, and checks that the greeting comes from `host_node`.
fn check_greeting(caller: &Node, host_node: &Node) -> Result<(), String> {
    let output = caller.cli(&["agent", "call", "greeter", "greet"]);
    if output.code != Some(0) {
        return Err(output.stderr);
    }

    let answer: CallAnswer = from_json(&output.json);
    let is_expected = answer.value == "Hello!" && answer.node == host_node.id();
    if is_expected {
        Ok(())
    } else {
        Err(format!("{output:?}"))
    }
}

/// Opens the page of `hello` on the computer of `caller`, as a browser does, and checks that the
/// agent runs on `host_node`.
fn check_page(caller: &Node, url: &str, host_node: &Node) -> Result<(), String> {
    let (_, port) = url.rsplit_once(':').unwrap();
    let script = format!(
        "exec 3<>/dev/tcp/127.0.0.1/{port}
        printf 'GET / HTTP/1.0\\r\\nHost: hello.localhost\\r\\n\\r\\n' >&3
        cat <&3"
    );
    let (_, page) = caller.shell(Path::new("/"), &script);
    let is_expected = page.contains("Hello from ") && caller.agent("hello").runs_on(host_node);
    if is_expected { Ok(()) } else { Err(page) }
}

fn path(path: &Path) -> &str {
    path.to_str().unwrap()
}
