//! The graph of calls, compared with what the callers have counted themselves.

use std::collections::BTreeMap;

use covey_cluster::{
    Cluster, Node, agent_call,
    api::{Builtin, CallAgent, CallGraph, CallSource, GetCalls},
    await_eq, builtin, messenger, move_agent,
};
use serde_json::{Value, json};

/// Calls and errors, by caller and called agent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Tally(BTreeMap<(String, String), (u64, u64)>);

/// Clients on both nodes call `shop`, which calls `prices`. Then the two agents swap their nodes.
#[test]
fn call_graph_equals_the_counts_of_the_clients_across_a_move() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    let (first, second) = (&cluster.nodes[0], &cluster.nodes[1]);
    let mut tally = Tally::default();

    cluster.start(messenger("shop").on(first));
    cluster.start(builtin("prices", Builtin::Echo).on(second));
    for node in [first, second] {
        node.await_running_on("shop", first);
        node.await_running_on("prices", second);
        tally.make_calls(node);
    }

    first.request(&move_agent("shop", Some(second)));
    first.request(&move_agent("prices", Some(first)));
    // This call meets the move. It counts once, whichever instance gets it and however it ends.
    tally.call(second, &agent_call("prices", "echo", Value::Null));
    for node in [first, second] {
        node.await_running_on("shop", second);
        node.await_running_on("prices", first);
        tally.make_calls(node);
    }

    for node in [first, second] {
        await_eq("the graph has the same counts", || Tally::of_graph(node), tally.clone());
    }
    let graph: CallGraph = first.cli_as(&["agent", "calls", "shop"]);
    let [nobody, prices, shop] = graph.agents.as_slice() else {
        panic!("{graph:?}")
    };
    assert!(!nobody.exists);
    assert_eq!((prices.node, shop.node), (Some(first.id()), Some(second.id())));
    assert_eq!(prices.received.timeouts, 4);
    assert_eq!(prices.own_us, prices.received.mean_us, "prices waits for nobody");
    assert!(shop.own_us.unwrap() < shop.received.mean_us.unwrap(), "shop waits for prices");
    assert_eq!(first.cli_ok(&["show", "shop"])["methods"][0]["method"], "ask");

    first.cli_ok(&["rm", "prices"]);
    tally.0.retain(|(_, callee), _| callee != "prices");
    await_eq("the removed agent disappears", || Tally::of_graph(first), tally);

    let lost = second.id();
    cluster.nodes[1].kill();
    let mut computers = cluster.nodes[0].request(&GetCalls { name: None }).computers;
    computers.retain(|computer| computer.since.is_none());
    assert_eq!(computers.iter().map(|computer| computer.node).collect::<Vec<_>>(), [lost]);
}

impl Tally {
    fn of_graph(node: &Node) -> Self {
        let mut tally = Self::default();
        for edge in node.request(&GetCalls { name: None }).edges {
            let caller = match edge.from {
                CallSource::Agent { name } => name.to_string(),
                CallSource::Client { node } => node.short(),
                CallSource::Jobs { .. } => panic!("no job has run"),
            };
            tally
                .0
                .insert((caller, edge.to.to_string()), (edge.stats.calls, edge.stats.errors));
        }
        tally
    }

    /// Makes calls that succeed, fail, time out, and find no agent.
    fn make_calls(&mut self, node: &Node) {
        assert_eq!(self.call(node, &agent_call("shop", "no_such_method", Value::Null)), None);

        let hanging = agent_call("prices", "sleep", json!({ "ms": 600_000 }));
        for (command, call, fails) in [
            ("agent.call", agent_call("prices", "echo", Value::Null), false),
            ("agent.notify", agent_call("prices", "echo", Value::Null), false),
            ("agent.call", agent_call("prices", "no_such_method", Value::Null), true),
            ("agent.call", agent_call("nobody", "echo", Value::Null), true),
            ("agent.call", CallAgent { timeout_ms: Some(100), ..hanging }, true),
        ] {
            let request = agent_call("shop", "ask", json!({ "method": command, "params": call }));
            let response = self.call(node, &request).unwrap();

            assert_eq!(response.get("error").is_some(), fails, "{response}");
            self.add("shop".to_owned(), &call, fails);
        }
    }

    /// Calls an agent as a client of `node`, and returns the result; `None` after an error.
    fn call(&mut self, node: &Node, call: &CallAgent) -> Option<Value> {
        let answer = node.try_request(call).ok();
        self.add(node.id().short(), call, answer.is_none());
        answer.map(|answer| answer.value)
    }

    fn add(&mut self, caller: String, call: &CallAgent, has_failed: bool) {
        let (calls, errors) = self.0.entry((caller, call.name.to_string())).or_default();
        *calls += 1;
        *errors += u64::from(has_failed);
    }
}
