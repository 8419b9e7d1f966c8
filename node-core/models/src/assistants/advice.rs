//! Tools with which an assistant asks a person, or the models of the cluster.
//!
//! Asking a person opens a question; asking the models starts a session in which they vote. This
//! module calls either one an *inquiry*, and the party that is asked the *adviser*.
//!
//! Many clients give up after a minute, so a call without an answer by then returns a ticket, with
//! which the next call continues to wait. A ticket is signed, so that an assistant can read only
//! its own inquiries. Tickets become invalid when the node restarts.

use std::{sync::OnceLock, time::Duration};

use covey_cluster_logic::{
    questions::{AnswerForm, QuestionPlan},
    sessions::SessionState,
};
use covey_node::control::{
    ApiResult, AskModels, CancelSession, Control, ErrorCode, WaitForSession, person, session,
    to_json,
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
use crate::mcp::{McpAdviser, McpScope};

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
    /// Ticket of an earlier call; empty for a new inquiry.
    #[serde(default)]
    ticket: String,
}

/// A question to a person, or a vote among models, that an assistant has started.
#[derive(Clone, Copy)]
struct Inquiry {
    adviser: McpAdviser,
    cluster: ClusterId,
    /// Number of the question or the session.
    id: u64,
}

/// Guard that cancels an inquiry when dropped. If the first call is cancelled, the assistant never
/// gets a ticket, so nobody could ever collect the answer.
struct InquiryCancellation<'a> {
    control: &'a Control,
    /// `None` once the assistant gets an answer or a ticket.
    inquiry: Option<Inquiry>,
}

/// Returns the definitions of the tools that the assistant's `scope` allows.
pub(super) fn tools(scope: &McpScope) -> Vec<Box<RawValue>> {
    let arguments = json!({
        "question": string_schema("The question, in a few sentences."),
        "details": string_schema("All material that the answer needs, such as a patch."),
        "options": {
            "type": "array",
            "items": { "type": "string" },
            "description": "2 to 10 possible answers; default: a free text.",
        },
        "ticket": string_schema("Ticket of an earlier call, to continue waiting for its answer."),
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

    let is_read_only = true;
    tools
        .into_iter()
        .filter(|(adviser, _)| scope.ask.contains(adviser))
        .map(|(adviser, description)| {
            definition(tool_name(adviser), description, &arguments, is_read_only)
        })
        .collect()
}

/// Returns the JSON Schema of a string argument.
fn string_schema(description: &str) -> Value {
    json!({ "type": "string", "description": description })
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
    let (text, is_error) = match run(server, adviser, params).await {
        Ok(reply) => (reply.to_string(), false),
        Err(error) => (error.to_string(), true),
    };
    text_result(&text, is_error)
}

fn tool_name(adviser: McpAdviser) -> &'static str {
    match adviser {
        McpAdviser::Person => "covey_ask_person",
        McpAdviser::Models => "covey_ask_models",
    }
}

/// Begins or resumes an inquiry. Returns its answer, or a ticket if the answer takes too long.
async fn run(server: &ClusterServer, adviser: McpAdviser, params: &Members) -> ApiResult<Value> {
    let control = &server.control;
    control.authorise(Role::Worker).await?;

    let arguments = params.get("arguments").map_or("{}", |arguments| arguments.get());
    let arguments: AdviceArguments = serde_json::from_str(arguments)
        .map_err(|error| ErrorCode::BadArguments { reason: error.to_string() })?;

    let cluster = control.node().primitives().wait_for_group().await?.cluster();
    let is_new = arguments.ticket.is_empty();
    let id = if is_new {
        begin(server, adviser, arguments).await?
    } else {
        verify_ticket(server, adviser, cluster, &arguments.ticket)?
    };
    let inquiry = Inquiry { adviser, cluster, id };

    // A resumed inquiry survives a cancelled call, because the assistant has its ticket already.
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
    if arguments.question.trim().is_empty() {
        let reason = "`question` is missing".to_owned();
        return Err(ErrorCode::BadArguments { reason }.into());
    }

    match adviser {
        McpAdviser::Models => ask_models(server, arguments).await,
        McpAdviser::Person => ask_person(server, arguments).await,
    }
}

/// Starts a session in which the models answer, and returns its number.
async fn ask_models(server: &ClusterServer, arguments: AdviceArguments) -> ApiResult<u64> {
    let AdviceArguments { question, details, options, .. } = arguments;

    let mut paragraphs = vec![question];
    if !options.is_empty() {
        paragraphs.push(format!("Answer one of: {}", options.join("; ")));
    }
    if !details.is_empty() {
        paragraphs.push(details);
    }

    let request =
        AskModels { question: paragraphs.join("\n\n"), all: Some(true), ..AskModels::default() };
    Ok(session::ask_models(server.control.caller(), request).await?.session)
}

/// Opens a question to admins, and returns its number.
async fn ask_person(server: &ClusterServer, arguments: AdviceArguments) -> ApiResult<u64> {
    let AdviceArguments { question, details, options, .. } = arguments;

    let form = if options.is_empty() {
        let field = json!({ "type": "string", "title": "Answer" });
        let schema = json!({ "properties": { "answer": field }, "required": ["answer"] });
        AnswerForm::Fields { schema: schema.to_string() }
    } else {
        AnswerForm::Choice { options }
    };
    let plan = QuestionPlan {
        text: format!("Assistant {} asks: {question}", server.client),
        form,
        agent: None,
        role: Role::Admin,
        node: None,
        timeout_ms: person::ANSWER_TIMEOUT_MS,
        default: None,
        details: if details.is_empty() { None } else { Some(details) },
        session: None,
    };

    let consensus = &server.control.node().primitives();
    let (_cluster, id) = person::open_question(consensus, plan, None).await?;
    Ok(id)
}

/// Waits for the end of an inquiry; `None` if it is still open after [`WAIT_MS`].
async fn wait(control: &Control, inquiry: Inquiry) -> ApiResult<Option<Value>> {
    match inquiry.adviser {
        McpAdviser::Person => wait_for_person(control, inquiry).await,
        McpAdviser::Models => wait_for_models(control, inquiry).await,
    }
}

async fn wait_for_person(control: &Control, inquiry: Inquiry) -> ApiResult<Option<Value>> {
    let consensus = &control.node().primitives();
    let end = person::wait_for_end(consensus, inquiry.cluster, inquiry.id);
    let Ok(result) = timeout(Duration::from_millis(WAIT_MS), end).await else {
        return Ok(None);
    };
    let view = result?;

    // Free text arrives as `{"answer": TEXT}` (see the form in `ask_person`), a choice as a bare
    // value.
    let answer = view
        .answer
        .as_ref()
        .map(|answer| answer.get("answer").unwrap_or(answer));
    Ok(Some(json!({ "state": view.state, "answer": answer })))
}

async fn wait_for_models(control: &Control, inquiry: Inquiry) -> ApiResult<Option<Value>> {
    let request = WaitForSession { session: inquiry.id, wait_ms: Some(WAIT_MS) };
    let view = session::wait_for(control.caller(), request).await?;
    if view.row.state == SessionState::Running {
        return Ok(None);
    }

    let mut answers = Vec::new();
    for participant in &view.participants {
        answers.push(json!({
            "model": participant.agent,
            "state": participant.state,
            "answer": participant.remark,
        }));
    }

    let majority = match &view.text {
        Some(result) if view.row.state == SessionState::Settled => Some(&result.text),
        _ => None,
    };
    Ok(Some(json!({
        "state": view.row.state,
        "summary": view.row.summary,
        "majority": majority,
        "answers": answers,
    })))
}

/// Checks the signature of a ticket, and returns the number of its inquiry.
fn verify_ticket(
    server: &ClusterServer,
    adviser: McpAdviser,
    cluster: ClusterId,
    presented: &str,
) -> ApiResult<u64> {
    // A malformed number needs no error of its own, because it fails the comparison below.
    let number = presented.split('-').next().unwrap_or_default();
    let id: u64 = number.parse().unwrap_or_default();

    if ticket(server, Inquiry { adviser, cluster, id })? != presented {
        let reason = "the ticket is unknown: ask again without it".to_owned();
        return Err(ErrorCode::BadArguments { reason }.into());
    }

    Ok(id)
}

/// Returns the ticket `NUMBER-SIGNATURE` for an inquiry. The signature covers the assistant's name,
/// so the ticket is useless to other assistants.
fn ticket(server: &ClusterServer, Inquiry { adviser, cluster, id }: Inquiry) -> ApiResult<String> {
    static KEY: OnceLock<[u8; 32]> = OnceLock::new();

    // The process signs all tickets with the first key generated here. Generating a key can fail,
    // so it cannot happen inside `get_or_init`.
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
        let Some(Inquiry { adviser, cluster, id }) = self.inquiry else {
            return;
        };

        let control = self.control.clone();
        self.control.node().tasks().spawn(async move {
            if adviser == McpAdviser::Person {
                return person::withdraw(&control.node().primitives(), cluster, id).await;
            }

            let reason = "the assistant has cancelled its call".to_owned();
            let request = to_json(&CancelSession { session: id, reason });
            // This fails on a node with the worker role, which may not cancel sessions. The session
            // then ends by itself.
            let _ = control.call("session.cancel", request).await;
        });
    }
}
