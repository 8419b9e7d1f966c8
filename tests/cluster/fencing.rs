//! Fencing: the cluster rejects the writes of a lock holder that slept past its lease.

use std::{thread, time::Duration};

use covey_cluster::{Cluster, Node, eventually, scribe};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(60);

/// An agent is frozen while it holds a lock, and a second agent takes the lock and writes. After
/// the first resumes, its write is refused, and the second's value stays.
#[test]
fn agent_that_slept_past_its_lease_writes_nothing() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [first_node, second_node] = &cluster.nodes[..] else { panic!("two nodes") };
    cluster.run(&scribe("first"), Some(first_node));
    cluster.run(&scribe("second"), Some(second_node));
    let (grant, _) = eventually("the first holds the lock", TIMEOUT, || {
        let grant = call(first_node, "first", "take", &Value::Null);
        if grant["result"]["token"].is_u64() { Ok(grant) } else { Err(grant.to_string()) }
    });
    let token = &grant["result"]["token"];
    let pid = call(first_node, "first", "where", &Value::Null)["pid"].as_i64().unwrap();

    signal(pid, Signal::STOP);
    let (stale_write, valid_write) = thread::scope(|scope| {
        let stale_write = scope.spawn(|| write(first_node, "first", token, "of the first"));
        // Blocks until the lease of the first agent expires.
        let next_token =
            call(second_node, "second", "take", &Value::Null)["result"]["token"].clone();
        let valid_write = write(second_node, "second", &next_token, "of the second");
        signal(pid, Signal::CONT);
        (stale_write.join().unwrap(), valid_write)
    });

    assert!(valid_write["result"]["version"].is_u64(), "{valid_write}");
    assert_eq!(stale_write["error"]["data"]["code"], "coordination_rejected", "{stale_write}");
    let page = first_node.get("variable.get", &json!({ "variable": "page" }));
    assert_eq!(page["found"]["value"], "of the second");
}

fn write(node: &Node, agent: &str, token: &Value, text: &str) -> Value {
    call(node, agent, "write", &json!({ "token": token, "text": text }))
}

fn call(node: &Node, agent: &str, method: &str, params: &Value) -> Value {
    let timeout_ms = u64::try_from(TIMEOUT.as_millis()).unwrap();
    let request =
        json!({ "name": agent, "method": method, "params": params, "timeout_ms": timeout_ms });
    let response = node.ask_within("agent.call", &request, TIMEOUT * 2).unwrap();
    response["value"].clone()
}

fn signal(pid: i64, signal: Signal) {
    let pid = Pid::from_raw(i32::try_from(pid).unwrap()).unwrap();
    kill_process(pid, signal).unwrap();
}
