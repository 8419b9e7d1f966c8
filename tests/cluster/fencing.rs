//! Fencing: the cluster rejects the writes of a lock holder that slept past its lease.

use std::thread;

use covey_cluster::{
    Cluster, Node, agent_call,
    api::{ErrorCode, LeaseHeld, VariableSet},
    await_state, field, get_variable, scribe,
};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

/// An agent is frozen while it holds a lock, and a second agent takes the lock and writes. After
/// the first resumes, its write is refused, and the second's value stays.
#[test]
fn agent_that_slept_past_its_lease_writes_nothing() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [first_node, second_node] = &cluster.nodes[..] else {
        panic!("two nodes")
    };
    cluster.run(scribe("first").on(first_node));
    cluster.run(scribe("second").on(second_node));
    let grant = await_state(
        "the first holds the lock",
        || call(first_node, "first", "take"),
        |reply| reply.get("result").is_some(),
    );
    let LeaseHeld { token } = field(&grant, "/result");
    let pid = field(&call(first_node, "first", "where"), "/pid");

    signal(pid, Signal::STOP);
    let (stale_write, valid_write) = thread::scope(|scope| {
        let stale_write = scope.spawn(|| write(first_node, "first", token, "of the first"));
        // Blocks until the lease of the first agent expires.
        let next_grant: LeaseHeld = field(&call(second_node, "second", "take"), "/result");
        let valid_write = write(second_node, "second", next_grant.token, "of the second");
        signal(pid, Signal::CONT);
        (stale_write.join().unwrap(), valid_write)
    });

    let refusal: ErrorCode = field(&stale_write, "/error/data");
    assert!(matches!(refusal, ErrorCode::CoordinationRejected { .. }), "{refusal:?}");
    let page = first_node.request(&get_variable("page")).found.unwrap();
    assert_eq!(page.version, field::<VariableSet>(&valid_write, "/result").version);
    assert_eq!(page.value.unwrap(), "of the second");
}

fn write(node: &Node, agent: &str, token: u64, text: &str) -> Value {
    node.request(&agent_call(agent, "write", json!({ "token": token, "text": text })))
        .value
}

fn call(node: &Node, agent: &str, method: &str) -> Value {
    node.call(agent, method).unwrap().value
}

fn signal(pid: i64, signal: Signal) {
    let pid = Pid::from_raw(i32::try_from(pid).unwrap()).unwrap();
    kill_process(pid, signal).unwrap();
}
