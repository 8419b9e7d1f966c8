//! Main use case by the command line alone: find, accept, run, call, and survive the loss of a
//! machine.

use std::{path::Path, time::Duration};

use covey_cluster::{Lan, Node, eventually};
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(30);

#[test]
fn three_machines_run_a_program_that_survives_the_loss_of_one() {
    let Some(lan) = Lan::new(3) else { return };
    let mut nodes =
        [(1, "a"), (2, "b"), (3, "c")].map(|(host, name)| Node::new(&lan, host, name, ""));
    nodes.iter_mut().for_each(Node::launch);
    nodes.iter_mut().for_each(Node::await_endpoint);
    let [a, b, c] = &nodes;

    for joiner in [b, c] {
        pair_by_cli(joiner, a);
    }
    for node in &nodes {
        node.cli_ok(&["node", "allow", "--programs", "cluster"]);
    }
    await_programs_allowed(&nodes);

    let spec = test_path("../../examples/agents/python/agent.json");
    let start_output = a.cli_ok(&["start", "greeter", "--spec", &spec, "--on", "b"]);
    assert_eq!(start_output["node"], b.id());
    let response = c.cli_ok(&["agent", "call", "greeter", "greet", r#"{"name": "Ada"}"#]);
    assert_eq!((&response["node"], &response["value"]), (&json!(b.id()), &json!("Hello, Ada!")));
    await_log_line(c, "greeter", &format!("greeter runs on node {}, instance ", &b.id()[..8]));

    check_crash_is_reported(a, c);
    check_crash_loop_ends_as_failed(a);
    check_stop_and_restart(c);

    a.cli_ok(&["agent", "move", "greeter", "c"]);
    await_running_on(a, c);
    a.cli_ok(&["agent", "move", "greeter", "--anywhere"]);
    await_running_on(a, c);

    nodes[2].kill();

    for survivor in &nodes[..2] {
        eventually("the agent answers from a survivor", TIMEOUT, || {
            let responder = responding_node(survivor)?;
            if responder == nodes[2].id() { Err("the lost node".to_owned()) } else { Ok(()) }
        });
    }
    let events = nodes[0].cli_ok(&["event", "query", "--kind", "member_down"]);
    assert!(!events["events"].as_array().unwrap().is_empty(), "{events}");
    nodes[2].start();
    eventually("the node is back", TIMEOUT, || {
        let status = nodes[0].cli_ok(&["status"]);
        if status["nodes_alive"] == 3 { Ok(()) } else { Err(status.to_string()) }
    });
}

#[test]
fn command_line_reports_errors_with_an_exit_code() {
    let Some(lan) = Lan::new(1) else { return };
    let mut node = Node::new(&lan, 1, "a", "");

    let without_node = node.cli(&["status"]);
    node.start();
    let unknown_agent = node.cli(&["agent", "call", "nobody", "where"]);
    let usage_error = node.cli(&["start"]);
    let stop_output = node.cli(&["node", "stop"]);

    assert_eq!(without_node.code, Some(3), "{without_node:?}");
    assert_eq!(without_node.json["error"]["code"], "not_connected", "{without_node:?}");
    assert!(without_node.stderr.contains("covey node"), "{without_node:?}");
    assert_eq!(unknown_agent.code, Some(1), "{unknown_agent:?}");
    assert!(unknown_agent.stderr.contains("nobody"), "{unknown_agent:?}");
    assert_eq!(usage_error.code, Some(2), "{usage_error:?}");
    assert_eq!(stop_output.code, Some(0), "{stop_output:?}");
    assert_eq!(node.await_exit(Duration::from_secs(10)), Some(0));
}

/// Pairs two nodes: `joiner` sends a request, both compare the code, and `host` accepts it.
fn pair_by_cli(joiner: &Node, host: &Node) {
    eventually("the joiner sees the host", TIMEOUT, || {
        let nearby = joiner.cli_ok(&["node", "nearby"]);
        let is_seen =
            nearby.as_array().unwrap().iter().any(|row_of_node| row_of_node["node"] == host.id());
        if is_seen { Ok(()) } else { Err(nearby.to_string()) }
    });
    let code = joiner.cli_ok(&["node", "ask", host.name()]);
    let requests = host.cli_ok(&["node", "requests"]);
    let join_request = requests["requests"].as_array().unwrap();
    let join_request = join_request.iter().find(|request| request["node"] == joiner.id()).unwrap();
    assert_eq!(
        (&join_request["digits"], &join_request["words"]),
        (&code["digits"], &code["words"])
    );
    for node in [joiner, host] {
        node.cli_ok(&["accept", code["digits"].as_str().unwrap()]);
    }
    for node in [joiner, host] {
        eventually("both are members", TIMEOUT, || {
            let nodes = node.cli_ok(&["node", "ls"]);
            let alive = nodes.as_array().unwrap().iter().filter(|row| row["state"] == "alive");
            let ids = [joiner, host].map(Node::id);
            let alive_count = alive.filter(|row| ids.iter().any(|id| row["id"] == *id)).count();
            if alive_count == 2 { Ok(()) } else { Err(nodes.to_string()) }
        });
    }
}

/// Waits until every node knows that all others accept programs of the cluster.
fn await_programs_allowed(nodes: &[Node]) {
    for node in nodes {
        eventually("all allow programs", TIMEOUT, || {
            let rows = node.cli_ok(&["node", "ls"]);
            let allows_programs =
                |row: &Value| row["programs"] == "cluster" && row["state"] == "alive";
            let members = rows.as_array().unwrap();
            if members.len() == 3 && members.iter().all(allows_programs) {
                Ok(())
            } else {
                Err(rows.to_string())
            }
        });
    }
}

fn check_crash_is_reported(observer: &Node, caller: &Node) {
    let output = caller.cli(&["agent", "call", "greeter", "crash"]);
    assert_eq!(output.code, Some(1), "{output:?}");
    eventually("the crash is reported", TIMEOUT, || {
        let agent = find_agent_row(observer, "greeter");
        let exit = &agent["last_exit"];
        let last_line = json!("RuntimeError: this agent was asked to crash");
        let is_reported = exit["reason"] == json!({ "kind": "exited", "code": 1 })
            && exit["tail"].as_array().is_some_and(|tail| tail.contains(&last_line))
            && agent["phase"] == "running";
        if is_reported { Ok(()) } else { Err(agent.to_string()) }
    });
    assert_eq!(find_agent_row(observer, "greeter")["restarts"], 1);
}

fn check_crash_loop_ends_as_failed(node: &Node) {
    let start = node.cli(&["start", "flapper", "--spec", &test_path("agents/flapper.json")]);
    assert_eq!(start.code, Some(1), "{start:?}");
    assert!(start.stderr.contains("failed") && start.stderr.contains("born to fail"), "{start:?}");
    let agent = find_agent_row(node, "flapper");
    assert_eq!((&agent["phase"], &agent["restarts"]), (&json!("failed"), &json!(3)), "{agent}");
    assert_eq!(agent["last_exit"]["tail"], json!(["born to fail"]), "{agent}");
    let status_output = node.cli(&["status"]);
    assert_eq!(status_output.code, Some(5), "{status_output:?}");
    let status = status_output.json;
    let problems = status["problems"].as_array().unwrap();
    let is_failure_problem = |problem: &Value| {
        problem["kind"] == "agent_failed" && problem["subject"]["agent"] == "flapper"
    };
    assert!(problems.iter().any(is_failure_problem), "{status}");
    node.cli_ok(&["agent", "rm", "flapper"]);
}

fn check_stop_and_restart(node: &Node) {
    node.cli_ok(&["stop", "greeter"]);
    eventually("the agent is stopped", TIMEOUT, || {
        let agent = find_agent_row(node, "greeter");
        if agent["phase"].is_null() && agent["should_run"] == false {
            Ok(())
        } else {
            Err(agent.to_string())
        }
    });
    assert_eq!(node.cli(&["agent", "call", "greeter", "top", "--timeout", "1s"]).code, Some(1));
    node.cli_ok(&["agent", "restart", "greeter"]);
    eventually("the agent answers again", TIMEOUT, || responding_node(node));
}

fn await_log_line(node: &Node, agent: &str, prefix: &str) {
    eventually("the line is in the log", TIMEOUT, || {
        let page = node.cli_ok(&["logs", agent]);
        let lines = page["lines"].as_array().unwrap();
        let is_match = |line: &Value| {
            let text = line["text"].as_str().unwrap();
            line["stream"] == "stderr" && text.starts_with(prefix)
        };
        if lines.iter().any(is_match) { Ok(()) } else { Err(page.to_string()) }
    });
}

fn await_running_on(caller: &Node, node: &Node) {
    eventually(&format!("the agent runs on {}", node.name()), TIMEOUT, || {
        let responder = responding_node(caller)?;
        if responder == node.id() { Ok(()) } else { Err(responder) }
    });
}

/// Calls the agent through `node`, and returns the id of the node that responds.
fn responding_node(node: &Node) -> Result<String, String> {
    let output = node.cli(&["agent", "call", "greeter", "top", "--timeout", "500ms"]);
    let responder = output.json["node"].as_str().filter(|_| output.code == Some(0));
    responder.map(str::to_owned).ok_or(output.stderr)
}

fn find_agent_row(node: &Node, agent: &str) -> Value {
    let agents = node.cli_ok(&["agent", "ls"]);
    let agent_row = agents.as_array().unwrap().iter().find(|row| row["id"] == agent);
    agent_row.cloned().unwrap_or_default()
}

/// Returns the path of `file`, which is relative to the folder of this test.
fn test_path(file: &str) -> String {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(file).to_str().unwrap().to_owned()
}
