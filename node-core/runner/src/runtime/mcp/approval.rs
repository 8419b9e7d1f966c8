//! Approval of tool calls by people.
//!
//! An agent's specification can name tools that may run only after a person has agreed. The host
//! checks each call just before it reaches the MCP server, so no kind of caller can bypass the
//! check. An approval is valid for a single call with the arguments that the person saw.
//!
//! Many clients give up after a minute, and people often take longer to answer. When a call is
//! cancelled, its question therefore stays open as *unclaimed*. If the client repeats the same
//! call, that call claims the question, and gets its answer.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use bytes::Bytes;
use covey_cluster_logic::questions::{AnswerForm, QuestionPlan, Questions};
use covey_os::task::Task;
use covey_types::{
    Name,
    agent::{AgentSpec, McpOptions},
    mcp::{self, Members},
};
use parking_lot::Mutex;
use serde_json::{json, value::RawValue};
use tokio::time::{Instant, timeout};

use super::McpRequest;
use crate::{
    node_api::{HostQuestion, NodeApi},
    runtime::json_rpc,
};

/// Time for an answer in milliseconds: enough to walk to a different device.
const ANSWER_TIMEOUT_MS: u64 = 10 * 60_000;
/// Time after a question in which a repeated call may use its answer. It is longer than
/// `ANSWER_TIMEOUT_MS`, so that an approval at the last moment can still be used.
const ANSWER_LIFETIME: Duration = Duration::from_mins(15);
/// Interval of our progress notifications. Some clients keep waiting as long as they receive them.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(15);
/// Amount by which each notification raises the progress. MCP requires the value to increase. The
/// step is tiny, so that the values which the server reports after the approval are still higher.
const PROGRESS_STEP: f64 = 1e-6;

/// Approvals for the tools of one server.
#[derive(Debug)]
pub(super) struct Approvals {
    agent: Name,
    options: McpOptions,
    /// Questions whose call was cancelled, the oldest first. Beyond
    /// [`Questions::MAX_OPEN_PER_ASKER`], the oldest is withdrawn.
    unclaimed: Mutex<VecDeque<PendingApproval>>,
}

/// Question about a call; withdrawn on drop.
#[derive(Debug)]
struct PendingApproval {
    question: HostQuestion,
    asked: Instant,
    /// Task that asks people. It yields their answer as JSON, or `None` if nobody answers in time.
    answer: Task<Result<Option<String>, String>>,
}

/// Holds the question while a call waits for its answer. If the call is cancelled, dropping this
/// value moves the question to `Approvals::unclaimed`.
struct ApprovalClaim<'a> {
    approvals: &'a Approvals,
    pending: Option<PendingApproval>,
}

impl Approvals {
    pub(super) fn new(spec: &AgentSpec) -> Self {
        let options = spec.mcp.clone().unwrap_or_default();
        Self { agent: spec.name.clone(), options, unclaimed: Mutex::default() }
    }

    /// Waits until the request may reach the server. The error is the reason of a refusal.
    pub(super) async fn check(
        &self,
        node: &Arc<dyn NodeApi>,
        request: &McpRequest<'_>,
    ) -> Result<(), String> {
        if self.options.approve.is_empty() || request.method != "tools/call" {
            return Ok(());
        }

        let params: Members =
            serde_json::from_slice(request.params).map_err(|error| error.to_string())?;
        let Some(question) = self.question_about(&params)? else {
            return Ok(());
        };
        let token = mcp::meta(&params)
            .ok()
            .and_then(|mut meta| meta.remove("progressToken"));

        let mut claim = ApprovalClaim { approvals: self, pending: None };
        let pending = claim.pending.insert(self.claim_or_ask(node, question));

        let mut progress = 0.0;
        let answer = loop {
            if let Ok(answer) = timeout(PROGRESS_INTERVAL, &mut pending.answer).await {
                break answer;
            }

            progress += PROGRESS_STEP;
            if let Some(token) = &token {
                // A slow client may miss a notification.
                let _ = request.progress.try_send(progress_notification(token, progress));
            }
        };

        // An answer is valid for a single call, so it must not return to the unclaimed questions.
        drop(claim.pending.take());

        match answer.unwrap_or_else(|error| Err(error.to_string())) {
            Ok(Some(answer)) if answer == "true" => Ok(()),
            Ok(Some(_)) => Err("a person has rejected the call".to_owned()),
            Ok(None) => Err("nobody has approved the call in time".to_owned()),
            Err(error) => Err(format!("nobody could be asked for an approval: {error}")),
        }
    }

    /// Returns the question about a call; `None` if its tool needs no approval.
    fn question_about(&self, params: &Members) -> Result<Option<HostQuestion>, String> {
        let tool = tool_name(params).ok_or("the call does not name a single tool")?;

        if !self.options.needs_approval(&tool) {
            return Ok(None);
        }

        // The person sees the arguments, together with any other parameters that the call has.
        let mut shown = params.clone();
        shown.retain(|key, _| key != "name" && key != mcp::META);
        let details = match shown.get("arguments") {
            Some(arguments) if shown.len() == 1 => escape_invisible(arguments.get()),
            _ => escape_invisible(mcp::encode(&shown).get()),
        };

        if details.len() > QuestionPlan::MAX_DETAILS_BYTES {
            return Err(format!(
                "a person has to read its arguments, which have more than {} bytes",
                QuestionPlan::MAX_DETAILS_BYTES
            ));
        }

        Ok(Some(HostQuestion {
            agent: self.agent.clone(),
            text: format!("Allow {} to run the tool {tool:?} with these arguments?", self.agent),
            form: AnswerForm::Approval,
            details: Some(details),
            timeout_ms: ANSWER_TIMEOUT_MS,
        }))
    }

    /// Takes over the unclaimed question about an identical call, or else asks a new question.
    fn claim_or_ask(&self, node: &Arc<dyn NodeApi>, question: HostQuestion) -> PendingApproval {
        let mut unclaimed = self.unclaimed.lock();
        unclaimed.retain(|pending| pending.asked.elapsed() < ANSWER_LIFETIME);

        if let Some(index) = unclaimed.iter().position(|pending| pending.question == question)
            && let Some(pending) = unclaimed.remove(index)
        {
            return pending;
        }

        // The question runs in a task of its own, so that it stays open if the call is cancelled.
        let answer = Task::spawn({
            let node = Arc::clone(node);
            let question = question.clone();
            async move { node.ask(question).await }
        });
        PendingApproval { question, asked: Instant::now(), answer }
    }
}

impl Drop for ApprovalClaim<'_> {
    fn drop(&mut self) {
        let mut unclaimed = self.approvals.unclaimed.lock();
        unclaimed.extend(self.pending.take());

        if unclaimed.len() > Questions::MAX_OPEN_PER_ASKER {
            drop(unclaimed.pop_front());
        }
    }
}

/// Returns the name of the tool that a call runs; `None` if it is missing or ambiguous.
fn tool_name(params: &Members) -> Option<String> {
    // Some JSON parsers ignore the case of keys. Given `{"name":"read","Name":"delete"}`, we would
    // check `read` while the server runs `delete`.
    let name_count = params.keys().filter(|key| key.eq_ignore_ascii_case("name")).count();
    if name_count != 1 {
        return None;
    }

    let name = params.get("name")?;
    serde_json::from_str(name.get()).ok()
}

/// Encodes the notification that tells a client that its call still waits for an approval.
fn progress_notification(token: &RawValue, progress: f64) -> Vec<u8> {
    let text = "Waiting for the approval of a person";
    let params = json!({ "progressToken": token, "progress": progress, "message": text });
    let line = json_rpc::begin("notifications/progress", params.to_string().as_bytes());
    json_rpc::finish_notice(line)
}

/// Encodes a refusal as the result of a tool, so that the model reads the reason.
pub(super) fn refusal(reason: &str) -> Bytes {
    let part = json!({ "type": "text", "text": format!("The tool did not run: {reason}.") });
    json!({ "content": [part], "isError": true }).to_string().into()
}

/// Escapes characters that are invisible or that reorder the text around them, so that a caller
/// cannot disguise the arguments that the person approves.
fn escape_invisible(text: &str) -> String {
    let mut result = String::with_capacity(text.len());
    for character in text.chars() {
        if character.is_ascii_graphic() {
            result.push(character);
        } else {
            result.extend(character.escape_debug());
        }
    }
    result
}

#[cfg(test)]
mod tests {
    use covey_types::agent::{Program, Runtime};
    use futures::FutureExt as _;
    use tokio::sync::mpsc;

    use super::*;
    use crate::runtime::mcp::fake_node::FakeNode;

    const DELETE: &str = r#"{"name":"delete","arguments":{"path":"a"}}"#;

    #[tokio::test]
    async fn answer_to_a_cancelled_call_counts_for_one_equal_call() {
        let (approvals, node) = (approvals(), Arc::new(FakeNode::default()));
        assert_eq!(check(&approvals, &node, DELETE).now_or_never(), None);
        let question = node.answer("true").await;

        let other_path = DELETE.replace(r#""a""#, r#""b""#);
        let rejection = || node.answer("false");
        let (different, _) = tokio::join!(check(&approvals, &node, &other_path), rejection());
        let repeated = check(&approvals, &node, DELETE).await;
        let (third, _) = tokio::join!(check(&approvals, &node, DELETE), rejection());

        assert_eq!(question.details.as_deref(), Some(r#"{"path":"a"}"#));
        assert_eq!(repeated, Ok(()));
        assert!(different.is_err() && third.is_err());
        assert_eq!(check(&approvals, &node, r#"{"name":"read"}"#).await, Ok(()));
    }

    #[test]
    fn person_sees_all_of_a_call_or_the_call_is_refused() {
        let details = |params: &str| {
            let question = approvals().question_about(&serde_json::from_str(params).unwrap());
            question.map(|question| question.unwrap().details.unwrap())
        };
        let long = format!(r#"{{"name":"delete","arguments":"{}"}}"#, "a".repeat(40_000));

        assert!(details(&long).is_err());
        assert!(details(r#"{"name":"read","Name":"delete"}"#).is_err());
        assert_eq!(
            details(r#"{"name":"delete","arguments":1,"Arguments":2}"#).unwrap(),
            r#"{"Arguments":2,"arguments":1}"#
        );
        assert_eq!(escape_invisible("é \u{202e}\"a\""), r#"é \u{202e}"a""#);
    }

    fn approvals() -> Approvals {
        let mcp = Some(McpOptions { approve: vec!["delete".to_owned()] });
        let spec =
            AgentSpec::new(Name::new("files").unwrap(), Runtime::Program(Program::default()));
        Approvals::new(&AgentSpec { mcp, ..spec })
    }

    async fn check(
        approvals: &Approvals,
        node: &Arc<FakeNode>,
        params: &str,
    ) -> Result<(), String> {
        let node: Arc<dyn NodeApi> = Arc::<FakeNode>::clone(node);
        let progress = mpsc::channel(1).0;
        let request = McpRequest { method: "tools/call", params: params.as_bytes(), progress };
        approvals.check(&node, &request).await
    }
}
