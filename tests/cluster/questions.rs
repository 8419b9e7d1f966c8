//! Questions of an agent, which people answer on other computers.

use std::{thread, time::Duration};

use covey_cluster::{Cluster, Node, Refused, eventually};
use serde_json::{Value, json};

const PATIENCE: Duration = Duration::from_secs(60);

/// The agent `m1` asks on the first node. Two people answer at the same moment, and nobody answers the
/// second question in time.
pub(crate) fn first_answer_counts_or_the_default(cluster: &Cluster) {
    let [here, kitchen, attic] = cluster.nodes.as_slice() else { panic!("three nodes") };

    let (answered, done) = thread::scope(|scope| {
        let asking = scope.spawn(|| ask(here, "Deploy 2.4?", 60_000));
        let question = open_question(kitchen);
        assert_eq!(open_question(attic), question);
        let rejected = question.clone();
        let other = scope.spawn(move || answer(attic, &rejected, false));
        let done = [answer(kitchen, &question, true), other.join().unwrap()];
        (asking.join().unwrap(), done)
    });

    let ([Ok(_), Err(refused)] | [Err(refused), Ok(_)]) = &done else {
        panic!("one answer counts: {done:?}")
    };
    assert_eq!(refused.code, "question_rejected");
    let (by, value) = if done[0].is_ok() { (kitchen, true) } else { (attic, false) };
    assert_eq!([&answered["answer"], &answered["answered_by"]], [&json!(value), &json!(by.id())]);
    assert_eq!(ask(here, "Deploy 2.4?", 60_000), answered, "repeated under its key");

    let late = ask(here, "Delete all?", 1_000);
    assert_eq!([&late["state"], &late["answer"]], [&json!("expired"), &json!(false)]);
    assert_eq!(answer(kitchen, &late["id"], true).unwrap_err().code, "question_rejected");
}

/// Response to the agent, which waits until the question has ended.
fn ask(node: &Node, question: &str, timeout_ms: u32) -> Value {
    let key = question;
    let params =
        json!({ "question": question, "default": false, "timeout_ms": timeout_ms, "key": key });
    let asked = json!({ "method": "person.ask", "params": params });
    let call = json!({ "name": "m1", "method": "ask", "params": asked, "timeout_ms": 60_000 });
    node.ask_within("agent.call", &call, PATIENCE).unwrap()["value"]["result"].clone()
}

fn answer(node: &Node, question: &Value, answer: bool) -> Result<Value, Refused> {
    node.ask("person.answer", &json!({ "question": question, "answer": answer }))
}

/// Number of the question that the node shows.
fn open_question(node: &Node) -> Value {
    let shown = || {
        let status = node.get("status.get", &json!({}));
        let id = &status["questions"][0]["id"];
        if id.is_null() { Err(status.to_string()) } else { Ok(id.clone()) }
    };
    eventually("the question is shown", PATIENCE, shown).0
}
