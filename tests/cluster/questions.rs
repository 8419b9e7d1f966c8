//! Questions of an agent, which people answer on other computers.

use std::thread;

use covey_cluster::{
    Cluster, ErrorResponse, Node, agent_call,
    api::{AnswerQuestion, AskPerson, ErrorCode, ListQuestions, QuestionState, QuestionView},
    await_some, field,
};
use serde_json::json;

/// The agent `m1` on the first node asks two questions. Two people answer the first at the same
/// moment, and only one answer counts. The second question expires with its default.
pub(crate) fn check_first_answer_or_default_counts(cluster: &Cluster) {
    let [agent_node, kitchen, attic] = cluster.nodes.as_slice() else {
        panic!("three nodes")
    };

    let (response, results) = thread::scope(|scope| {
        let ask_thread = scope.spawn(|| ask(agent_node, "Deploy 2.4?", 60_000));
        let question = open_question(kitchen);
        assert_eq!(open_question(attic), question);
        let attic_thread = scope.spawn(move || answer(attic, question, false));
        let results = [answer(kitchen, question, true), attic_thread.join().unwrap()];
        (ask_thread.join().unwrap(), results)
    });

    let ([Ok(_), Err(error)] | [Err(error), Ok(_)]) = &results else {
        panic!("one answer counts: {results:?}")
    };
    assert!(matches!(error.code, Some(ErrorCode::QuestionRejected { .. })), "{error}");
    let (winner, value) = if results[0].is_ok() {
        (kitchen, true)
    } else {
        (attic, false)
    };
    assert_eq!(response.answer, Some(json!(value)));
    assert_eq!(response.answered_by, Some(winner.id()));
    assert_eq!(ask(agent_node, "Deploy 2.4?", 60_000), response, "repeated under its key");

    let expired = ask(agent_node, "Delete all?", 1_000);
    assert_eq!((expired.state, expired.answer), (QuestionState::Expired, Some(json!(false))));
    let error = answer(kitchen, expired.id, true).unwrap_err();
    assert!(matches!(error.code, Some(ErrorCode::QuestionRejected { .. })), "{error}");
}

/// Returns a question for an approval, which is refused by default. The text is also the key.
pub(crate) fn approval(question: &str, timeout_ms: u64) -> AskPerson {
    AskPerson {
        question: question.to_owned(),
        options: None,
        schema: None,
        default: Some(json!(false)),
        timeout_ms: Some(timeout_ms),
        node: None,
        role: None,
        key: Some(question.to_owned()),
    }
}

/// Waits until `node` lists an expected question.
pub(crate) fn await_question(
    node: &Node,
    is_expected: impl Fn(&QuestionView) -> bool,
) -> QuestionView {
    await_some("people are asked", || {
        node.request(&ListQuestions { question: None })
            .into_iter()
            .find(&is_expected)
    })
}

/// Lets the agent ask a question, and returns the response that the agent gets once the question
/// has ended.
fn ask(node: &Node, question: &str, timeout_ms: u64) -> QuestionView {
    let request = json!({ "method": "person.ask", "params": approval(question, timeout_ms) });
    field(&node.request(&agent_call("m1", "ask", request)).value, "/result")
}

fn answer(node: &Node, question: u64, answer: bool) -> Result<(), ErrorResponse> {
    node.try_request(&AnswerQuestion { question, answer: json!(answer) })
}

/// Number of the question that the node shows.
fn open_question(node: &Node) -> u64 {
    await_some("the question is shown", || Some(node.status().questions.first()?.id))
}
