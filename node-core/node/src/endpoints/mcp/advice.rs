//! Tools with which an assistant asks a person, or the models of the cluster.
//!
//! Many clients give up after a minute, so a call without an answer by then returns a ticket, with
//! which the next call continues to wait. A ticket is signed, so that an assistant reads no
//! question or session except its own. Tickets end with the process of the node.

use std::{sync::OnceLock, time::Duration};

use covey_cluster_logic::{
    questions::{AnswerForm, QuestionPlan},
    sessions::SessionState,
};
use covey_os::entropy;
use covey_types::{ClusterId, certificate::Role, mcp::Members};
use serde::Deserialize;
use serde_json::{Value, json, value::RawValue};
use tokio::time::timeout;

use super::{
    builtin_tools::{definition, text_result},
    server::ClusterServer,
};
use crate::{
    control::{
        ApiResult, AskModels, CancelSession, Control, ErrorCode, WaitForSession, person, session,
        to_json,
    },
    serve::mcp::{McpAdviser, McpScope},
};

/// Time for which a call waits, in milliseconds; below the minute after which clients give up.
const WAIT_MS: u64 = 50_000;

/// Arguments of both tools.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AdviceArguments {
    #[serde(default)]
    question: String,
    #[serde(default)]
    details: String,
    #[serde(default)]
    options: Vec<String>,
    #[serde(default)]
    ticket: String,
}

/// Question to people or session that an assistant has begun.
#[derive(Clone, Copy)]
struct Inquiry {
    adviser: McpAdviser,
    cluster: ClusterId,
    id: u64,
}

/// Ends an inquiry on drop, because a cancelled call leaves its assistant without a ticket.
struct InquiryCancellation<'a> {
    control: &'a Control,
    /// `None` once the assistant gets an answer or a ticket.
    inquiry: Option<Inquiry>,
}

/// Returns the definitions of the tools that a scope has.
pub(super) fn tools(scope: &McpScope) -> Vec<Box<RawValue>> {
    let text = |description: &str| json!({ "type": "string", "description": description });
    let arguments = json!({
        "question": text("The question, in a few sentences."),
        "details": text("All material that the answer needs, such as a patch."),
        "options": {
            "type": "array",
            "items": { "type": "string" },
            "description": "2 to 10 possible answers; default: a free text.",
        },
        "ticket": text("Ticket of an earlier call, to continue waiting for its answer."),
    });
    let tools = [
        (
            McpAdviser::Person,
            "Ask a person, who answers on any of their computers or phones within an hour. For \
             decisions and facts that only the user has; never for passwords.",
        ),
        (
            McpAdviser::Models,
            "Get a second opinion: the local models of several computers answer independently, and \
             the majority counts. Best for questions with a short answer. The models do not see \
             this conversation.",
        ),
    ];
    let tools = tools.into_iter().filter(|(adviser, _)| scope.ask.contains(adviser));
    tools.map(|(adviser, text)| definition(tool_name(adviser), text, &arguments, true)).collect()
}

/// Returns the adviser of the tool `name`; `None` unless the scope has such a tool.
pub(super) fn adviser_of(scope: &McpScope, name: &str) -> Option<McpAdviser> {
    scope.ask.iter().copied().find(|adviser| tool_name(*adviser) == name)
}

/// Calls the tool of an adviser, and returns the result of the tool.
pub(super) async fn call(
    server: &ClusterServer,
    adviser: McpAdviser,
    params: &Members,
) -> Box<RawValue> {
    match run(server, adviser, params).await {
        Ok(reply) => text_result(&reply.to_string(), false),
        Err(error) => text_result(&error.to_string(), true),
    }
}

fn tool_name(adviser: McpAdviser) -> &'static str {
    match adviser {
        McpAdviser::Person => "covey_ask_person",
        McpAdviser::Models => "covey_ask_models",
    }
}

async fn run(server: &ClusterServer, adviser: McpAdviser, params: &Members) -> ApiResult<Value> {
    let control = &server.control;
    control.authorise(Role::Worker).await?;
    let arguments = params.get("arguments").map_or("{}", |arguments| arguments.get());
    let arguments: AdviceArguments = serde_json::from_str(arguments)
        .map_err(|error| ErrorCode::BadArguments { reason: error.to_string() })?;
    let cluster = control.node.primitives().wait_for_group().await?.cluster();
    let is_new = arguments.ticket.is_empty();
    let id = if is_new {
        begin(server, adviser, arguments).await?
    } else {
        let number = arguments.ticket.split('-').next().and_then(|number| number.parse().ok());
        let id = number.unwrap_or_default();
        if ticket(server, Inquiry { adviser, cluster, id })? != arguments.ticket {
            let reason = "the ticket is unknown: ask again without it".to_owned();
            return Err(ErrorCode::BadArguments { reason }.into());
        }
        id
    };
    let inquiry = Inquiry { adviser, cluster, id };
    let mut cancellation = InquiryCancellation { control, inquiry: is_new.then_some(inquiry) };
    let reply = match wait(control, inquiry).await? {
        Some(answer) => answer,
        None => json!({
            "state": "waiting",
            "ticket": ticket(server, inquiry)?,
            "next": "Call this tool again with the ticket alone.",
        }),
    };
    cancellation.disarm();
    Ok(reply)
}

/// Asks the question, and returns the number of the question or the session.
async fn begin(
    server: &ClusterServer,
    adviser: McpAdviser,
    arguments: AdviceArguments,
) -> ApiResult<u64> {
    let AdviceArguments { question, details, options, .. } = arguments;
    if question.trim().is_empty() {
        let reason = "`question` is missing".to_owned();
        return Err(ErrorCode::BadArguments { reason }.into());
    }
    let caller = &server.control.caller;
    if adviser == McpAdviser::Models {
        let choice =
            (!options.is_empty()).then(|| format!("Answer one of: {}", options.join("; ")));
        let parts = [question, choice.unwrap_or_default(), details];
        let parts: Vec<String> = parts.into_iter().filter(|part| !part.is_empty()).collect();
        let request =
            AskModels { question: parts.join("\n\n"), all: Some(true), ..AskModels::default() };
        return Ok(session::ask_models(caller, request).await?.session);
    }
    let field = json!({ "type": "string", "title": "Answer" });
    let schema = json!({ "properties": { "answer": field }, "required": ["answer"] }).to_string();
    let plan = QuestionPlan {
        text: format!("Assistant {} asks: {question}", server.client),
        form: if options.is_empty() {
            AnswerForm::Fields { schema }
        } else {
            AnswerForm::Choice { options }
        },
        agent: None,
        role: Role::Operator,
        node: None,
        timeout_ms: person::ANSWER_TIMEOUT_MS,
        default: None,
        details: Some(details).filter(|details| !details.is_empty()),
        link: None,
        session: None,
    };
    Ok(person::open_question(&caller.primitives.consensus, plan, None).await?.1)
}

/// Waits for the end of an inquiry; `None` if it is still open after [`WAIT_MS`].
async fn wait(control: &Control, inquiry: Inquiry) -> ApiResult<Option<Value>> {
    let Inquiry { adviser, cluster, id } = inquiry;
    let caller = &control.caller;
    if adviser == McpAdviser::Person {
        let end = person::wait_for_end(&caller.primitives.consensus, cluster, id);
        let Ok(view) = timeout(Duration::from_millis(WAIT_MS), end).await else { return Ok(None) };
        let view = view?;
        let answer = view.answer.as_ref().map(|answer| answer.get("answer").unwrap_or(answer));
        return Ok(Some(json!({ "state": view.state, "answer": answer })));
    }
    let request = WaitForSession { session: id, wait_ms: Some(WAIT_MS) };
    let view = session::wait_for(caller, request).await?;
    let answers = view.participants.iter().map(|participant| {
        json!({ "model": participant.agent, "state": participant.state, "answer": participant.remark })
    });
    let is_settled = view.row.state == SessionState::Settled;
    let reply = json!({
        "state": view.row.state,
        "summary": view.row.summary,
        "majority": view.text.as_ref().filter(|_| is_settled).map(|result| &result.text),
        "answers": answers.collect::<Vec<_>>(),
    });
    Ok((view.row.state != SessionState::Running).then_some(reply))
}

/// Returns the ticket of an inquiry for the assistant of `server`: its number and a signature.
fn ticket(server: &ClusterServer, Inquiry { adviser, cluster, id }: Inquiry) -> ApiResult<String> {
    static KEY: OnceLock<[u8; 32]> = OnceLock::new();

    let new_key =
        entropy::bytes().map_err(|error| ErrorCode::Unavailable { reason: error.to_string() })?;
    let subject = json!([server.client, adviser, cluster, id]).to_string();
    let signature = blake3::keyed_hash(KEY.get_or_init(|| new_key), subject.as_bytes());
    // 64 bits withstand guessing, and a model copies them without a mistake.
    let signature: String = signature.to_hex().chars().take(16).collect();
    Ok(format!("{id}-{signature}"))
}

impl InquiryCancellation<'_> {
    fn disarm(&mut self) {
        self.inquiry = None;
    }
}

impl Drop for InquiryCancellation<'_> {
    fn drop(&mut self) {
        let Some(Inquiry { adviser, cluster, id }) = self.inquiry else { return };
        let control = self.control.clone();
        self.control.node.parts.tasks.spawn(async move {
            if adviser == McpAdviser::Person {
                return person::withdraw(&control.caller.primitives.consensus, cluster, id).await;
            }
            let reason = "the assistant has cancelled its call".to_owned();
            let request = to_json(&CancelSession { session: id, reason });
            // A worker may not cancel sessions; the session then ends by itself.
            drop(control.call("session.cancel", request).await);
        });
    }
}
