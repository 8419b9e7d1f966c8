//! Questions of an agent, which people answer on other computers.

use std::{thread, time::Duration};

use covey_cluster::{Cluster, ErrorResponse, Node, eventually};
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(60);

/// The agent `m1` on the first node asks two questions. Two people answer the first at the same
/// moment, and only one answer counts. The second question expires with its default.
pub(crate) fn check_first_answer_or_default_counts(cluster: &Cluster) {
    let [agent_node, kitchen, attic] = cluster.nodes.as_slice() else { panic!("three nodes") };

    let (response, results) = thread::scope(|scope| {
        let ask_thread = scope.spawn(|| ask(agent_node, "Deploy 2.4?", 60_000));
        let question = open_question(kitchen);
        assert_eq!(open_question(attic), question);
        let same_question = question.clone();
        let attic_thread = scope.spawn(move || answer(attic, &same_question, false));
        let results = [answer(kitchen, &question, true), attic_thread.join().unwrap()];
        (ask_thread.join().unwrap(), results)
    });

    let ([Ok(_), Err(error)] | [Err(error), Ok(_)]) = &results else {
        panic!("one answer counts: {results:?}")
    };
    assert_eq!(error.code, "question_rejected");
    let (winner, value) = if results[0].is_ok() { (kitchen, true) } else { (attic, false) };
    assert_eq!(
        [&response["answer"], &response["answered_by"]],
        [&json!(value), &json!(winner.id())]
    );
    assert_eq!(ask(agent_node, "Deploy 2.4?", 60_000), response, "repeated under its key");

    let expired_response = ask(agent_node, "Delete all?", 1_000);
    assert_eq!(
        [&expired_response["state"], &expired_response["answer"]],
        [&json!("expired"), &json!(false)]
    );
    assert_eq!(
        answer(kitchen, &expired_response["id"], true).unwrap_err().code,
        "question_rejected"
    );
}

/// Lets the agent ask a question, and returns the response that the agent gets once the question
/// has ended.
fn ask(node: &Node, question: &str, timeout_ms: u32) -> Value {
    let key = question;
    let params =
        json!({ "question": question, "default": false, "timeout_ms": timeout_ms, "key": key });
    let request = json!({ "method": "person.ask", "params": params });
    let call = json!({ "name": "m1", "method": "ask", "params": request, "timeout_ms": 60_000 });
    node.ask_within("agent.call", &call, TIMEOUT).unwrap()["value"]["result"].clone()
}

fn answer(node: &Node, question: &Value, answer: bool) -> Result<Value, ErrorResponse> {
    node.ask("person.answer", &json!({ "question": question, "answer": answer }))
}

/// Number of the question that the node shows.
fn open_question(node: &Node) -> Value {
    let shown_question = || {
        let status = node.get("status.get", &json!({}));
        let id = &status["questions"][0]["id"];
        if id.is_null() { Err(status.to_string()) } else { Ok(id.clone()) }
    };
    eventually("the question is shown", TIMEOUT, shown_question).0
}
