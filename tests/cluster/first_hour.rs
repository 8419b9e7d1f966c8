//! First hour with two computers: the commands of the README, with default settings.

use std::{fs, path::Path, time::Duration};

use covey_cluster::{Lan, Node, eventually};
use serde_json::{Value, json};

const README: &str = include_str!("../../README.md");
const PATIENCE: Duration = Duration::from_secs(30);

/// The first computer founded the cluster, is its only voter, and runs the agents. Its loss is the
/// worst case.
#[test]
fn commands_of_the_readme_lead_to_agents_that_survive_the_loss_of_the_first_computer() {
    let Some(lan) = Lan::new(2) else { return };
    let mut nodes = [(1, "first"), (2, "second")].map(|(at, name)| Node::new(&lan, at, name, ""));
    nodes.iter_mut().for_each(Node::launch);
    nodes.iter_mut().for_each(Node::await_endpoint);
    let [mut first, second] = nodes;
    let folder = tempfile::tempdir().unwrap();
    // The nodes run in a different folder than a reader's would.
    let sent = |name: &str, begin: &str| {
        let program = folder.path().join(name);
        fs::write(&program, block(begin)).unwrap();
        format!(" --file {} -- ", path(&program))
    };
    let hello = sent("hello.py", "```python\nimport os, socket");
    let greet = sent("greet.py", "```python\nimport json, sys");
    let commands = block("```sh\ncovey join 192.168.1.7 ");
    let [join, accept, serve, url] = commands.lines().collect::<Vec<_>>()[..] else {
        panic!("four commands: {commands}")
    };
    let commands = block("```sh\ncovey start greeter ");
    let [start, call] = commands.lines().collect::<Vec<_>>()[..] else {
        panic!("two commands: {commands}")
    };

    let address = format!("{}:{}", Lan::address(1), Node::LOBBY_PORT);
    let shown = run(&second, join, &[("192.168.1.7", &address)]);
    run(&first, accept, &[("407915", shown["digits"].as_str().unwrap())]);
    let started = run(&first, serve, &[(" -- ", &hello)]);
    assert!(started["url"].as_str().unwrap().starts_with("http://hello.localhost:"), "{started}");
    run(&first, start, &[(" -- ", &greet)]);
    for agent in ["hello", "greeter"] {
        first.does(&["agent", "move", agent, "first"]);
    }
    let url = run(&second, url, &[]);
    eventually("the page opens on the second computer, from the first", PATIENCE, || {
        opens(&second, &url, &first)
    });
    eventually("greeter answers the second computer from the first", PATIENCE, || {
        answers(&second, call, &first)
    });
    eventually("the second takes part in consensus", PATIENCE, || {
        done(&second, &["variable", "set", "greeting", "hello"])
    });

    first.kill();

    eventually("greeter answers from the second", Duration::from_secs(5), || {
        answers(&second, call, &second)
    });
    eventually("the page opens from the second", Duration::from_secs(5), || {
        opens(&second, &url, &second)
    });
    eventually("the second continues without a majority", PATIENCE, || {
        let status = second.does(&["status"]);
        let continues = status["problems"].to_string().contains("Jobs and schedules continue");
        if continues { Ok(()) } else { Err(status.to_string()) }
    });
    second.does(&["coordination", "recover", "--yes"]);
    eventually("the second decides alone", PATIENCE, || {
        done(&second, &["variable", "set", "greeting", "hi"])
    });
    second.does(&["node", "revoke", "first"]);
    let status = second.does(&["status"]);
    assert_eq!((&status["role"], &status["nodes_known"]), (&json!("admin"), &json!(1)), "{status}");
}

/// Returns the code block of the README that begins with `start`.
fn block(start: &str) -> &'static str {
    let found = README.find(start).unwrap_or_else(|| panic!("README has no block {start:?}"));
    let (_, block) = README[found..].split_once('\n').unwrap();
    block.split_once("```").unwrap().0
}

/// Splits a command line of the README into words, without its comment and with placeholders filled
/// in.
fn words(line: &str, filled_in: &[(&str, &str)]) -> Vec<String> {
    let mut line = line.split(" #").next().unwrap().to_owned();
    for (example, own) in filled_in {
        assert!(line.contains(example), "{line:?} lacks {example:?}");
        line = line.replacen(example, own, 1);
    }
    line.split_whitespace().skip(1).map(str::to_owned).collect()
}

fn run(node: &Node, line: &str, filled_in: &[(&str, &str)]) -> Value {
    let words = words(line, filled_in);
    node.does(&words.iter().map(String::as_str).collect::<Vec<_>>())
}

fn answers(asked: &Node, call: &str, home: &Node) -> Result<(), String> {
    let words = words(call, &[]);
    let answer = asked.cli(&words.iter().map(String::as_str).collect::<Vec<_>>());
    let fits = answer.json["value"] == "Hello!" && answer.json["node"] == home.id();
    if fits { Ok(()) } else { Err(format!("{answer:?}")) }
}

/// Opens the page of `hello` on the computer of `asked`, as a browser does.
fn opens(asked: &Node, url: &Value, home: &Node) -> Result<(), String> {
    let (_, port) = url["url"].as_str().unwrap().rsplit_once(':').unwrap();
    let script = format!(
        "exec 3<>/dev/tcp/127.0.0.1/{port}
        printf 'GET / HTTP/1.0\\r\\nHost: hello.localhost\\r\\n\\r\\n' >&3
        cat <&3"
    );
    let (_, page) = asked.shell(Path::new("/"), &script);
    let fits = page.contains("Hello from ") && asked.agent("hello")["node"] == home.id();
    if fits { Ok(()) } else { Err(page) }
}

fn done(node: &Node, arguments: &[&str]) -> Result<(), String> {
    let answer = node.cli(arguments);
    if answer.code == Some(0) { Ok(()) } else { Err(answer.stderr) }
}

fn path(path: &Path) -> &str {
    path.to_str().unwrap()
}
