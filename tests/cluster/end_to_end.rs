//! Main use case by the command line alone: find, accept, run, call, and survive the loss of a
//! machine.

use std::path::Path;

use covey_cluster::{
    AgentViewExt as _, Lan, Node, TIMEOUT,
    api::{
        AgentPhase, AgentView, CallAnswer, EventPage, ExitReason, LogLine, LogPage, LogStream,
        NearbyView, NodeId, NodeState, NodeView, ProblemKind, ProgramPolicy, RequestView,
        StatusView, Subject,
    },
    await_eq, await_ok, await_some, await_state, eventually, field, from_json, named, start_all,
    until,
};
use serde_json::json;

#[test]
fn three_machines_run_a_program_that_survives_the_loss_of_one() {
    let Some(lan) = Lan::new(3) else { return };
    let mut nodes =
        [(1, "a"), (2, "b"), (3, "c")].map(|(host, name)| Node::new(&lan, host, name, ""));
    start_all(&mut nodes);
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
    assert_eq!(field::<NodeId>(&start_output, "/node"), b.id());
    await_running_on(c, b);
    let answer: CallAnswer = c.cli_as(&["agent", "call", "greeter", "greet", r#"{"name": "Ada"}"#]);
    assert_eq!((answer.node, answer.value), (b.id(), json!("Hello, Ada!")));
    let short_id = &b.id().to_string()[..8];
    await_log_line(c, "greeter", &format!("greeter runs on node {short_id}, instance "));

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
            if responder == nodes[2].id() {
                Err("the lost node".to_owned())
            } else {
                Ok(())
            }
        });
    }
    until("the loss is recorded", || {
        let page: EventPage = nodes[0].cli_as(&["event", "query", "--kind", "member_down"]);
        !page.events.is_empty()
    });
    nodes[2].start();
    await_eq("the node is back", || nodes[0].cli_as::<StatusView>(&["status"]).nodes_alive, 3);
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
    assert_eq!(field::<String>(&without_node.json, "/error/code"), "not_connected");
    assert!(without_node.stderr.contains("covey node"), "{without_node:?}");
    assert_eq!(unknown_agent.code, Some(1), "{unknown_agent:?}");
    assert!(unknown_agent.stderr.contains("nobody"), "{unknown_agent:?}");
    assert_eq!(usage_error.code, Some(2), "{usage_error:?}");
    assert_eq!(stop_output.code, Some(0), "{stop_output:?}");
    assert_eq!(node.await_exit(TIMEOUT), Some(0));
}

/// Pairs two nodes: `joiner` sends a request, both compare the code, and `host` accepts it.
fn pair_by_cli(joiner: &Node, host: &Node) {
    until("the joiner sees the host", || {
        let nearby: Vec<NearbyView> = joiner.cli_as(&["node", "nearby"]);
        nearby.iter().any(|row| row.node == host.id())
    });

    let code = joiner.cli_ok(&["node", "ask", host.name()]);
    let request = await_some("the host has the request", || {
        let requests: Vec<RequestView> = field(&host.cli_ok(&["node", "requests"]), "/requests");
        requests.into_iter().find(|request| request.node == joiner.id())
    });
    assert_eq!(request.digits, field::<String>(&code, "/digits"));
    assert_eq!(request.words, field::<Vec<String>>(&code, "/words"));

    for node in [joiner, host] {
        node.cli_ok(&["accept", &request.digits]);
    }
    for (node, peer) in [(joiner, host), (host, joiner)] {
        until("both are members", || alive_members(node).any(|member| member.id == peer.id()));
    }
}

fn alive_members(node: &Node) -> impl Iterator<Item = NodeView> {
    let members: Vec<NodeView> = node.cli_as(&["node", "ls"]);
    members.into_iter().filter(|member| member.state == NodeState::Alive)
}

/// Waits until every node knows that all others accept programs of the cluster.
fn await_programs_allowed(nodes: &[Node]) {
    for node in nodes {
        let policies = || alive_members(node).map(|member| member.programs).collect::<Vec<_>>();
        await_eq("all allow programs", policies, [ProgramPolicy::Cluster; 3]);
    }
}

fn check_crash_is_reported(observer: &Node, caller: &Node) {
    let output = caller.cli(&["agent", "call", "greeter", "crash"]);
    assert_eq!(output.code, Some(1), "{output:?}");

    let agent = await_state(
        "the crash is reported",
        || find_agent_row(observer, "greeter"),
        |agent| agent.last_exit.is_some() && agent.is_running(),
    );
    let exit = agent.last_exit.unwrap();
    assert_eq!(exit.reason, ExitReason::Exited { code: 1 });
    assert!(exit.tail.is_empty(), "{exit:?}");
    caller.await_log_line("greeter", "this agent was asked to crash");
    assert_eq!(agent.restarts, 1);
}

fn check_crash_loop_ends_as_failed(node: &Node) {
    let start = node.cli(&["start", "flapper", "--spec", &test_path("agents/flapper.json")]);
    assert_eq!(start.code, Some(1), "{start:?}");
    assert!(start.stderr.contains("failed") && start.stderr.contains("born to fail"), "{start:?}");
    let agent = find_agent_row(node, "flapper");
    assert_eq!((agent.phase, agent.restarts), (Some(AgentPhase::Failed), 3), "{agent:?}");
    assert_eq!(agent.last_exit.unwrap().tail, [""; 0]);

    node.await_problem(ProblemKind::AgentUnhealthy);
    let status_output = node.cli(&["status"]);
    assert_eq!(status_output.code, Some(5), "{status_output:?}");
    let problems = from_json::<StatusView>(&status_output.json).problems;
    let failure = problems
        .iter()
        .find(|problem| problem.kind == ProblemKind::AgentUnhealthy);
    assert_eq!(failure.unwrap().subject, Subject::Agent(named("flapper")));
    node.cli_ok(&["agent", "rm", "flapper"]);
}

fn check_stop_and_restart(node: &Node) {
    node.cli_ok(&["stop", "greeter"]);
    await_state(
        "the agent is stopped",
        || find_agent_row(node, "greeter"),
        |agent| agent.phase.is_none() && !agent.should_run,
    );
    assert_eq!(node.cli(&["agent", "call", "greeter", "top", "--timeout", "1s"]).code, Some(1));
    node.cli_ok(&["agent", "restart", "greeter"]);
    await_ok("the agent answers again", || responding_node(node));
}

fn await_log_line(node: &Node, agent: &str, prefix: &str) {
    let is_match =
        |line: &LogLine| line.stream == LogStream::Stderr && line.text.starts_with(prefix);
    await_state(
        "the line is in the log",
        || node.cli_as::<LogPage>(&["logs", agent]),
        |page| page.lines.iter().any(is_match),
    );
}

fn await_running_on(caller: &Node, node: &Node) {
    await_eq("the agent answers from its node", || responding_node(caller), Ok(node.id()));
}

/// Calls the agent through `node`, and returns the id of the node that responds.
fn responding_node(node: &Node) -> Result<NodeId, String> {
    let output = node.cli(&["agent", "call", "greeter", "top", "--timeout", "3s"]);
    if output.code != Some(0) {
        return Err(output.stderr);
    }
    Ok(from_json::<CallAnswer>(&output.json).node)
}

fn find_agent_row(node: &Node, name: &str) -> AgentView {
    let agents: Vec<AgentView> = node.cli_as(&["agent", "ls"]);
    agents.into_iter().find(|agent| agent.id.as_str() == name).unwrap()
}

/// Returns the path of `file`, which is relative to the folder of this test.
fn test_path(file: &str) -> String {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join(file)
        .to_str()
        .unwrap()
        .to_owned()
}
