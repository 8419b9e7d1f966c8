//! First hour with two computers: the commands of the README, with default settings.

use std::{fs, path::Path, time::Duration};

use covey_cluster::{Lan, Node, eventually};
use serde_json::{Value, json};

const README: &str = include_str!("../../README.md");
const TIMEOUT: Duration = Duration::from_secs(30);

/// The first computer founded the cluster, is its only voter, and runs the agents. Its loss is the
/// worst case.
#[test]
fn commands_of_the_readme_lead_to_agents_that_survive_the_loss_of_the_first_computer() {
    let Some(lan) = Lan::new(2) else { return };
    let mut nodes =
        [(1, "first"), (2, "second")].map(|(host, name)| Node::new(&lan, host, name, ""));
    nodes.iter_mut().for_each(Node::launch);
    nodes.iter_mut().for_each(Node::await_endpoint);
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
    run(&second, confirm, &[("407915", code["digits"].as_str().unwrap())]);
    run(&first, accept, &[("407915", code["digits"].as_str().unwrap())]);
    let start_output = run(&first, serve, &[(" -- ", &hello)]);
    assert!(
        start_output["url"].as_str().unwrap().starts_with("http://hello.localhost:"),
        "{start_output}"
    );
    run(&first, start, &[(" -- ", &greet)]);
    for agent in ["hello", "greeter"] {
        first.cli_ok(&["agent", "move", agent, "first"]);
    }
    let url = run(&second, url, &[]);
    eventually("the page opens on the second computer, from the first", TIMEOUT, || {
        check_page(&second, &url, &first)
    });
    eventually("greeter answers the second computer from the first", TIMEOUT, || {
        check_greeting(&second, call, &first)
    });
    eventually("the second takes part in consensus", TIMEOUT, || {
        try_cli(&second, &["variable", "set", "greeting", "hello"])
    });

    first.kill();

    eventually("greeter answers from the second", Duration::from_secs(5), || {
        check_greeting(&second, call, &second)
    });
    eventually("the page opens from the second", Duration::from_secs(5), || {
        check_page(&second, &url, &second)
    });
    eventually("the second continues without a majority", TIMEOUT, || {
        let status = second.cli_ok(&["status"]);
        let does_continue = status["problems"].to_string().contains("Jobs and schedules continue");
        if does_continue { Ok(()) } else { Err(status.to_string()) }
    });
    second.cli_ok(&["coordination", "recover", "--yes"]);
    eventually("the second decides alone", TIMEOUT, || {
        try_cli(&second, &["variable", "set", "greeting", "hi"])
    });
    second.cli_ok(&["node", "revoke", "first"]);
    let status = second.cli_ok(&["status"]);
    assert_eq!((&status["role"], &status["nodes_known"]), (&json!("admin"), &json!(1)), "{status}");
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
    let is_expected = output.json["value"] == "Hello!" && output.json["node"] == host_node.id();
    if is_expected { Ok(()) } else { Err(format!("{output:?}")) }
}

/// Opens the page of `hello` on the computer of `caller`, as a browser does, and checks that the
/// agent runs on `host_node`.
fn check_page(caller: &Node, url: &Value, host_node: &Node) -> Result<(), String> {
    let (_, port) = url["url"].as_str().unwrap().rsplit_once(':').unwrap();
    let script = format!(
        "exec 3<>/dev/tcp/127.0.0.1/{port}
        printf 'GET / HTTP/1.0\\r\\nHost: hello.localhost\\r\\n\\r\\n' >&3
        cat <&3"
    );
    let (_, page) = caller.shell(Path::new("/"), &script);
    let is_expected =
        page.contains("Hello from ") && caller.agent("hello")["node"] == host_node.id();
    if is_expected { Ok(()) } else { Err(page) }
}

fn try_cli(node: &Node, arguments: &[&str]) -> Result<(), String> {
    let output = node.cli(arguments);
    if output.code == Some(0) { Ok(()) } else { Err(output.stderr) }
}

fn path(path: &Path) -> &str {
    path.to_str().unwrap()
}
