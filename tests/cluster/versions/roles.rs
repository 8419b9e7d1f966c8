//! Upgrade of a cluster with an operator, a worker and an observer, from the version 0.1.0.

use std::{env, path::PathBuf};

use covey_cluster::{Lan, Node, await_eq, await_ok, require_root};
use serde_json::{Value, json};

use super::stop;

const MEMBERS: [&str; 4] = ["admin", "operator", "worker", "observer"];
/// Starts an agent with a secret, a stack whose password that version makes a secret, and a schedule.
const WORK: &str = r#"set -e; exec 2>&1
printf correct-horse | covey secret set TOKEN
covey start bot --on operator --secret TOKEN --env PW=battery -- sh -c 'echo "$PW ${#TOKEN}"; exec sleep 900'
covey start open --on worker --env PW=staple -- sh -c 'echo "$PW"; exec sleep 900'
covey schedule add nightly '0 5 1 1 *' --env PW=battery -- sh -c 'test "$PW" = battery'
echo 'name: shop
services: { db: { image: redis, environment: { DB_PASSWORD: horse } } }
x-covey: { project: { stopped: true } }' > compose.yaml
covey apply --yes compose.yaml
"#;

#[test]
fn upgrade_keeps_members_agents_and_secrets_and_makes_the_operator_an_admin() {
    let Some(()) = require_root() else { return };
    let Some(lan) = Lan::with_router(5) else { return };
    let old = env::var_os("COVEY_FORMAT_13").map(PathBuf::from);
    let old = old.expect("COVEY_FORMAT_13 names no program: run `cargo xtask test versions`");
    let start = |host, name, program| {
        let mut node = Node::new(&lan, host, name, "programs = \"cluster\"");
        node.set_program(program);
        node.start();
        node
    };
    let mut nodes =
        Vec::from_iter((1..).zip(MEMBERS).map(|(host, it)| start(host, it, Some(&*old))));
    for node in &nodes[1..] {
        admit(&nodes[0], node, node.name());
    }
    nodes.iter().for_each(|node| await_members(node, 4));
    let folder = tempfile::tempdir().unwrap();
    let work = format!("covey() {{ '{}' \"$@\"; }}\n{WORK}", old.display());
    let (is_done, output) =
        await_ok("the cluster has a leader", || nodes[1].ask("schedule.list", &json!({})))
            .is_array()
            .then(|| nodes[1].shell(folder.path(), &work))
            .unwrap();
    assert!(is_done, "{output}");

    // The operator comes first, so that the others still take it for one.
    for index in [1, 3, 0, 2] {
        stop(&mut nodes[index]);
        nodes[index].set_program(None);
        nodes[index].start();
        nodes.iter().for_each(|node| await_members(node, 4));
    }

    let [admin, operator, worker, observer] = &*nodes else {
        panic!()
    };
    let late = start(5, "late", None);
    admit(operator, &late, "observer");
    let expected = ["admin", "observer", "observer", "admin", "worker"].map(Value::from);
    for node in nodes.iter().chain([&late]) {
        await_eq("the roles, by name", || roles(node), expected.to_vec());
    }
    admin.cli_ok(&["move", "bot", "admin"]);
    admin.await_running_on("bot", admin);
    admin.await_log_line("bot", "battery 13");
    worker.await_running("open");
    for (node, expected) in [(worker, [false, true]), (observer, [false; 2]), (&late, [false; 2])] {
        await_eq("who reads the variables", || readable(node), Some(expected));
    }

    let check = "set -e; exec 2>&1; covey schedule run nightly; covey apply --dry-run compose.yaml; covey secret ls";
    let (is_done, output) = operator.shell(folder.path(), check);
    assert!(is_done && output.contains("shop/db/DB_PASSWORD"), "{output}");
    assert!(output.contains("unchanged") || output.contains("nothing"), "{output}");
}

fn admit(host: &Node, joiner: &Node, role: &str) {
    let invite = host.cli_ok(&["node", "invite", "--role", role]);
    joiner.cli_ok(&["join", invite["link"].as_str().unwrap()]);
}

/// Waits for the members, without the types of this version.
fn await_members(node: &Node, count: u32) {
    let alive = || node.ask("status.get", &json!({})).ok()?["nodes_alive"].as_u64();
    await_eq("all members are up", alive, Some(count.into()));
}

fn roles(node: &Node) -> Vec<Value> {
    let mut members = node.cli_ok(&["nodes"]).as_array().unwrap().clone();
    members.sort_by_key(|member| member["name"].to_string());
    members.iter().map(|member| member["role"].clone()).collect()
}

/// Returns for `bot` and `open` whether a node has their variables; `None` if it lacks an agent.
fn readable(node: &Node) -> Option<[bool; 2]> {
    let has_variable = |name| {
        let spec = node.ask("agent.spec", &json!({ "name": name })).ok()?;
        Some(spec["runtime"]["env"]["PW"].is_string())
    };
    Some([has_variable("bot")?, has_variable("open")?])
}
