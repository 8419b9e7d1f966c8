//! First hour with two computers: the commands of the README, with default settings.

use std::{fs, path::Path};

use covey_cluster::{
    AgentViewExt as _, Lan, Node, TIMEOUT,
    api::{CallAnswer, Role},
    eventually, field, from_json, start_all,
};
use serde_json::Value;

use crate::two_computers::await_work_without_majority;

const README: &str = include_str!("../../README.md");

/// The first computer founded the cluster, is its only voter, and runs the agents. Its loss is the
/// worst case.
#[test]
fn commands_of_the_readme_lead_to_agents_that_survive_the_loss_of_the_first_computer() {
    let Some(lan) = Lan::new(2) else { return };
    let mut nodes =
        [(1, "first"), (2, "second")].map(|(host, name)| Node::new(&lan, host, name, ""));
    start_all(&mut nodes);
    let [mut first, second] = nodes;
    let folder = tempfile::tempdir().unwrap();
    // The nodes run in another folder than the programs, so `--file` is added to send each program
    // along.
    let file_option = |name: &str, block_start: &str| {
        let program = folder.path().join(name);
        fs::write(&program, readme_block(block_start)).unwrap();
        format!(" --file {} -- ", path(&program))
    };
    let hello = file_option("hello.py", "```python\nimport os, socket");
    let greet = file_option("greet.py", "```python\nimport json, sys");
    let commands = readme_block("```sh\ncovey join 192.168.1.7 ");
    let [join, confirm, accept, serve, url] = commands.lines().collect::<Vec<_>>()[..] else {
        panic!("five commands: {commands}")
    };
    let commands = readme_block("```sh\ncovey start greeter ");
    let [start, call] = commands.lines().collect::<Vec<_>>()[..] else {
        panic!("two commands: {commands}")
    };

    let address = format!("{}:{}", Lan::address(1), Node::LOBBY_PORT);
    let code = run(&second, join, &[("192.168.1.7", &address)]);
    run(&second, confirm, &[("407915", &field::<String>(&code, "/digits"))]);
    run(&first, accept, &[("407915", &field::<String>(&code, "/digits"))]);
    let start_output = run(&first, serve, &[(" -- ", &hello)]);
    assert!(
        field::<String>(&start_output, "/url").starts_with("http://hello.localhost:"),
        "{start_output}"
    );
    run(&first, start, &[(" -- ", &greet)]);
    for agent in ["hello", "greeter"] {
        first.cli_ok(&["agent", "move", agent, "first"]);
    }
    second.await_running("hello");
    let url: String = field(&run(&second, url, &[]), "/url");
    eventually("the page opens on the second computer, from the first", TIMEOUT, || {
        check_page(&second, &url, &first)
    });
    eventually("greeter answers the second computer from the first", TIMEOUT, || {
        check_greeting(&second, call, &first)
    });
    second.await_cli(&["variable", "set", "greeting", "hello"]);

    first.kill();

    eventually("greeter answers from the second", TIMEOUT, || {
        check_greeting(&second, call, &second)
    });
    eventually("the page opens from the second", TIMEOUT, || check_page(&second, &url, &second));
    await_work_without_majority(&second);
    second.cli_ok(&["coordination", "recover", "--yes"]);
    second.await_cli(&["variable", "set", "greeting", "hi"]);
    second.cli_ok(&["node", "revoke", "first"]);
    second.await_status("it is the only member, and an admin", |status| {
        status.role == Role::Admin && status.nodes_known == 1
    });
}

/// Returns the code block of the README that begins with `start`.
fn readme_block(start: &str) -> &'static str {
    let offset = README.find(start).unwrap_or_else(|| panic!("README has no block {start:?}"));
    let (_, block) = README[offset..].split_once('\n').unwrap();
    block.split_once("```").unwrap().0
}

/// Splits a command line of the README into words, without its comment and with placeholders filled
/// in.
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

/// Runs the command line `call` on `caller`, and checks that the greeting comes from `host_node`.
fn check_greeting(caller: &Node, call: &str, host_node: &Node) -> Result<(), String> {
    let words = words(call, &[]);
    let output = caller.cli(&words.iter().map(String::as_str).collect::<Vec<_>>());
    if output.code != Some(0) {
        return Err(output.stderr);
    }

    let answer: CallAnswer = from_json(&output.json);
    let is_expected = answer.value == "Hello!" && answer.node == host_node.id();
    if is_expected { Ok(()) } else { Err(format!("{output:?}")) }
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
