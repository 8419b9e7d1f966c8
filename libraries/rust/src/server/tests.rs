//! Tests of the lines that an agent writes, with the test in the place of Covey.

use std::future::pending;

use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::mpsc;

use crate::{Agent, Client, Error, State, Target};

#[tokio::test(start_paused = true)]
async fn change_travels_with_its_answer_and_a_read_sends_none() {
    let mut node = Node::start().await;

    node.send(json!({ "id": 7, "method": "add", "params": { "number": 5 } }));
    assert_eq!(node.receive().await, json!({ "id": 7, "result": null, "changes": [change(7, 5)] }));

    node.send(json!({ "id": 8, "method": "count" }));
    assert_eq!(node.receive().await, json!({ "id": 8, "result": 1 }));
}

#[tokio::test(start_paused = true)]
async fn change_without_a_further_line_is_sent_by_itself() {
    let mut node = Node::start().await;

    node.send(json!({ "id": 7, "method": "add_and_wait", "params": { "number": 5 } }));
    let changed = json!({ "method": "covey/changed", "changes": [change(7, 5)] });
    assert_eq!(node.receive().await, changed);

    node.send(json!({ "id": 8, "method": "covey/flush" }));
    assert_eq!(node.receive().await, json!({ "id": 8, "result": null }));
}

#[tokio::test(start_paused = true)]
async fn inner_call_names_its_handler_and_leaves_the_key_to_covey() {
    let mut node = Node::start().await;
    let params = json!({ "number": 5 });

    node.send(json!({ "id": 7, "method": "add_and_call", "params": params, "key": "outer" }));
    let derived = node.receive().await;
    node.send(json!({ "id": 8, "method": "add_and_call", "params": params }));
    let random = node.receive().await;

    assert_eq!((&derived["call"], &derived["changes"]), (&json!(7), &json!([change(7, 5)])));
    assert_eq!(derived["params"]["retry"], true);
    assert_eq!(derived["params"]["key"], Value::Null);
    assert_eq!(random["params"]["key"].as_str().unwrap().len(), 32);
}

#[tokio::test(start_paused = true)]
async fn every_numbered_notice_is_acknowledged() {
    let mut node = Node::start().await;
    node.send(json!({ "method": "fail" }));

    for (number, method) in [(7, "fail"), (8, "missing"), (9, "session.ended")] {
        node.send(json!({ "notice": number, "method": method }));

        assert_eq!(node.receive().await, json!({ "id": number, "result": null }));
    }
}

#[tokio::test(start_paused = true)]
async fn shutdown_finishes_the_running_notice_and_leaves_the_others() {
    let mut node = Node::start().await;
    for number in 7..10 {
        node.send(json!({ "notice": number, "method": "add_and_call", "params": { "number": 5 } }));
    }
    let request = node.receive().await;

    node.send(json!({ "method": "shutdown" }));
    node.send(json!({ "id": request["id"], "result": { "value": null } }));

    assert_eq!(node.receive().await, json!({ "id": 7, "result": null }));
    assert_eq!(node.receive().await["method"], "covey/finished");
    assert_eq!(node.from_agent.recv().await, None);
}

#[derive(Deserialize)]
struct Item {
    number: u32,
}

struct Node {
    to_agent: mpsc::Sender<String>,
    from_agent: mpsc::Receiver<String>,
}

impl Node {
    async fn start() -> Self {
        let (to_agent, input) = mpsc::channel(16);
        let (output, from_agent) = mpsc::channel(16);
        let mut node = Self { to_agent, from_agent };
        tokio::spawn(agent().serve(input, output));

        let params = json!({ "keeps_state": true, "incremental": true });
        node.send(json!({ "id": 1, "method": "initialize", "params": params }));
        let announcement = node.receive().await;
        assert_eq!(announcement["result"]["incremental"], true);
        assert_eq!(announcement.get("changes"), None);

        node.send(json!({ "id": 2, "method": "covey/restore", "params": { "state": [] } }));
        assert_eq!(node.receive().await, json!({ "id": 2, "result": null }));
        node.send(json!({ "method": "covey/ready" }));
        node
    }

    #[expect(clippy::needless_pass_by_value, reason = "each caller builds its message in place")]
    fn send(&self, message: Value) {
        self.to_agent.try_send(message.to_string()).unwrap();
    }

    async fn receive(&mut self) -> Value {
        let mut line: Value = self.from_agent.recv().await.unwrap().parse().unwrap();
        line.as_object_mut().unwrap().remove("jsonrpc");
        line
    }
}

fn agent() -> Agent {
    let state = State::new(Vec::new());
    let add = move |item: Item| state.update(|items| items.push(item.number));

    let agent = Agent::new()
        .keep(state)
        .method("count", "", move |_, ()| async move { Ok(state.update(|items| items.len())) })
        .method("fail", "", async |_, ()| Err::<(), _>(Error::new("no sensor")))
        .method("add", "", move |_, item| async move {
            add(item);
            Ok(())
        })
        .method("add_and_wait", "", move |_, item| async move {
            add(item);
            pending::<crate::Result<()>>().await
        })
        .method("add_and_call", "", move |covey: Client, item| async move {
            add(item);
            covey.call::<()>(Target::named("other").retry(), "work", ()).await
        });

    // A change before the restore must not reach the stored state.
    add(Item { number: 0 });
    agent
}

fn change(call: u64, number: u32) -> Value {
    json!({ "call": call, "patch": [{ "op": "add", "path": "/0", "value": number }] })
}
