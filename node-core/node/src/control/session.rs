//! Commands about sessions, in which agents, models and people vote, review or negotiate.
//!
//! A session is one run of a protocol, such as a majority vote, about a text: its *subject*. This
//! module turns a request into a `SessionPlan`, with resolved participants and default timeouts,
//! and proposes the plan to the Raft log. `sessions` then asks the participants.

mod ask;
mod participants;

use std::{collections::BTreeMap, time::Duration};

use covey_cluster_logic::sessions::{
    FailurePolicy, PROTOCOLS, ParticipantRecordView, ProtocolView, SessionCommand, SessionError,
    SessionFeedback, SessionOptions, SessionPlan, SessionPriority, SessionResponse, SessionRow,
    SessionView, protocol,
};
use covey_types::{ContentId, Name, agent::AgentSpec, certificate::Role, event::Excerpt};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

pub use self::ask::AskModels;
pub use self::ask::ask_models;
use self::participants::NamedParticipant;
use super::{
    ApiError, ApiResult, Control, ErrorCode, ListParticipantRecords, ListProtocols, ListSessions,
    caller::Caller,
    dispatch::{key, unexpected, wait_time},
};
use crate::{
    rpc::MAX_BODY_LEN,
    sessions::subject::{self, SubjectError},
};

/// Starts a session with either `participants` or `capabilities`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct StartSession {
    /// Name of the protocol, as listed by `protocol.list`.
    pub protocol: String,
    /// Subject of the session, for participants and people. If it has more than 1,024 bytes, lists
    /// show only its beginning, and `session.subject` returns the whole text.
    #[serde(default)]
    #[ts(optional, as = "Option<String>")]
    pub subject: String,
    /// Alternative to `subject` for texts of up to 8 MiB: the id of an uploaded folder that has the
    /// text in a file named `subject`.
    pub stored_subject: Option<ContentId>,
    /// Options of the protocol as text, by name.
    #[serde(default)]
    #[ts(optional, as = "Option<BTreeMap<String, String>>")]
    pub options: BTreeMap<String, String>,
    /// Participants: the name of an agent, `model:NAME`, `person:NAME`, `person:COMPUTER` or
    /// `person:anyone`. A
    /// model may be listed several times.
    pub participants: Option<Vec<String>>,
    /// Capabilities: selects the agents that have all of them.
    pub capabilities: Option<Vec<String>>,
    /// Substitutes for failed participants; requires `on_failure` to be `replace`.
    #[serde(default)]
    #[ts(optional, type = "string[]")]
    pub spares: Vec<Name>,
    /// Timeout for a response in milliseconds; default 10,000, with a model 300,000, and with a
    /// person 3,600,000.
    pub answer_timeout_ms: Option<u64>,
    /// Timeout for the session in milliseconds; default 60,000, and with a model or a person ten
    /// times the timeout for a response.
    pub timeout_ms: Option<u64>,
    /// Percentage of participants that must respond for a result; the protocol sets the default.
    pub quorum_percent: Option<u8>,
    /// Reaction to a failed participant; default `continue`.
    pub on_failure: Option<FailurePolicy>,
    /// Maximum number of messages, sent and received; default: unlimited.
    pub max_messages: Option<u32>,
    /// Priority, which determines the available capacity; default `normal`.
    pub priority: Option<SessionPriority>,
    /// Name of the client that makes the request; unrelated to the number of the new session.
    pub session: Option<Name>,
    #[serde(default)]
    #[ts(optional, as = "Option<Vec<String>>")]
    pub tags: Vec<String>,
    /// Field of knowledge, on which the weights of votes may depend; default `general`.
    pub domain: Option<Name>,
    /// Idempotency key: a repeated request returns the first response.
    pub key: Option<String>,
    /// Time to wait for the end of the session, in milliseconds: default 0, at most 3,600,000.
    pub wait_ms: Option<u64>,
}

/// New session.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SessionStarted {
    pub session: u64,
    /// State of the session after the wait; `None` without a wait.
    pub view: Option<SessionView>,
}

/// Reads a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct GetSession {
    pub session: u64,
}

/// Reads the whole subject of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct GetSessionSubject {
    pub session: u64,
}

/// Waits until a session has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct WaitForSession {
    pub session: u64,
    /// Time to wait in milliseconds: default 60,000, at most 3,600,000.
    pub wait_ms: Option<u64>,
}

/// Cancels a session, which then has no result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct CancelSession {
    pub session: u64,
    /// Reason for waiting clients, at most 256 bytes.
    #[serde(default)]
    #[ts(optional, as = "Option<String>")]
    pub reason: String,
}

/// Submits a response of an agent of this node to a session.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct AnswerInSession {
    pub session: u64,
    /// Round of the response; default: the current round.
    pub round: Option<u32>,
    /// Name of the agent; agents that answer for themselves may omit the name.
    pub agent: Option<Name>,
    /// Response in the format of the protocol.
    #[ts(type = "unknown")]
    pub answer: serde_json::Value,
}

/// Rates a participant of a past session. Ratings affect the weight of its votes in later sessions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct AssessParticipant {
    pub session: u64,
    pub agent: Name,
    /// Accuracy in percent.
    pub accuracy: u8,
    /// Efficiency in percent: higher for less effort.
    pub efficiency: u8,
}

/// Maximum time for which a command waits for the end of a session.
const MAX_WAIT: Duration = Duration::from_hours(1);
/// Default time for which `session.wait` waits, in milliseconds.
const DEFAULT_WAIT_MS: u64 = 60_000;
/// Default timeout for the response of a model in milliseconds. It is long enough for a computer
/// without a GPU to load the model and read a few pages of text.
const MODEL_TIMEOUT_MS: u64 = 5 * 60 * 1_000;
/// Default timeout for the response of a person in milliseconds, as for any question.
const PERSON_TIMEOUT_MS: u64 = 60 * 60 * 1_000;
/// Number of rounds of the longest protocol: a review with five proposals.
const MAX_ROUNDS: u64 = 10;
/// Maximum length of a subject for agents, as JSON. It leaves 128 KiB of a call for the other texts
/// that a review or a panel sends along with the subject.
const MAX_AGENT_SUBJECT_LEN: usize = MAX_BODY_LEN - (128 << 10);

pub(super) async fn start(caller: &Caller, request: StartSession) -> ApiResult<SessionStarted> {
    let wait = wait_time("wait_ms", request.wait_ms.unwrap_or(0), MAX_WAIT)?;
    let key = key(request.key.clone())?;
    let sessions = &caller.session_client;
    let requester = caller.acting_name(request.session.clone())?;

    let plan = SessionPlan { requester, ..build_plan(caller, request).await? };
    let response = sessions.propose(SessionCommand::Start(Box::new(plan)), key).await?;
    let SessionResponse::Started { session } = response else {
        return Err(unexpected(&response));
    };

    let view = if wait.is_zero() {
        None
    } else {
        sessions.session(session, wait).await?
    };
    Ok(SessionStarted { session, view })
}

pub(super) async fn get(caller: &Caller, request: GetSession) -> ApiResult<SessionView> {
    let session = request.session;
    let no_wait = Duration::ZERO;
    view_or_error(session, caller.session_client.session(session, no_wait).await?)
}

pub(super) async fn whole_subject(
    control: &Control,
    request: GetSessionSubject,
) -> ApiResult<String> {
    let caller = &control.caller;
    let view = get(caller, GetSession { session: request.session }).await?;

    let sessions = &caller.session_client;
    let Some((stored, origin)) = sessions.stored_subject(request.session) else {
        // The subject was short enough for the Raft log, so the view has all of it.
        return Ok(view.row.subject);
    };

    subject::load(&sessions.content, stored.content, origin)
        .await
        .map_err(subject_error)
}

/// Executes `session.wait`.
///
/// # Errors
///
/// Fails for an unknown session, or a wait that is too long.
pub async fn wait_for(caller: &Caller, request: WaitForSession) -> ApiResult<SessionView> {
    let wait = wait_time("wait_ms", request.wait_ms.unwrap_or(DEFAULT_WAIT_MS), MAX_WAIT)?;
    let _waiting = caller.begin_wait();
    view_or_error(request.session, caller.session_client.session(request.session, wait).await?)
}

pub(super) async fn list(control: &Control, _: ListSessions) -> ApiResult<Vec<SessionRow>> {
    control.node.primitives().wait_for_group().await?;
    Ok(control.caller.session_client.sessions()?)
}

pub(super) async fn cancel(control: &Control, request: CancelSession) -> ApiResult<()> {
    let CancelSession { session, reason } = request;
    let command = SessionCommand::Cancel { session, reason };
    let idempotency_key = None;
    control
        .caller
        .session_client
        .propose(command, idempotency_key)
        .await?;
    Ok(())
}

pub(super) async fn answer(caller: &Caller, request: AnswerInSession) -> ApiResult<()> {
    let AnswerInSession { session, round, agent, answer } = request;
    let Some(agent) = caller.acting_name(agent)? else {
        return Err(bad_arguments("specify the agent that answers".to_owned()));
    };
    let Some(instance) = caller.session_client.local_instance(&agent) else {
        return Err(ErrorCode::NotRunningHere { name: agent }.into());
    };
    let epoch = instance.epoch;

    let command =
        SessionCommand::Answer { session, round, agent, epoch, response: answer.to_string() };
    let idempotency_key = None;
    caller.session_client.propose(command, idempotency_key).await?;
    Ok(())
}

pub(super) async fn assess(control: &Control, request: AssessParticipant) -> ApiResult<()> {
    let AssessParticipant { session, agent, accuracy, efficiency } = request;
    let feedback = SessionFeedback { accuracy, efficiency };
    let command = SessionCommand::Assess { session, agent, feedback };
    let idempotency_key = None;
    control
        .caller
        .session_client
        .propose(command, idempotency_key)
        .await?;
    Ok(())
}

pub(super) async fn records(
    control: &Control,
    _: ListParticipantRecords,
) -> ApiResult<Vec<ParticipantRecordView>> {
    control.node.primitives().wait_for_group().await?;
    Ok(control.caller.session_client.participant_records()?)
}

pub(super) async fn protocols(_: &Control, _: ListProtocols) -> ApiResult<Vec<ProtocolView>> {
    Ok(PROTOCOLS.iter().map(ProtocolView::from).collect())
}

/// Builds the plan of a session: resolves the participants, and fills in defaults.
async fn build_plan(caller: &Caller, request: StartSession) -> ApiResult<SessionPlan> {
    let sessions = &caller.session_client;
    let participants =
        find_participants(caller, request.participants, request.capabilities).await?;

    // Only models and people have a `kind`. All other participants are agents, which must exist.
    let agents: Vec<Name> = participants
        .iter()
        .filter(|participant| participant.kind.is_none())
        .map(|participant| participant.name.clone())
        .collect();
    let agents_and_spares = agents.iter().chain(&request.spares).cloned().collect();
    if let Some(name) = sessions.find_unknown_agent(agents_and_spares).await? {
        return Err(ErrorCode::UnknownAgent { name }.into());
    }

    let mut options = request.options;
    add_default_prices(caller, &request.protocol, agents, &mut options).await?;

    // The plan starts without participants. An agent is added with its running instance, if any. A
    // model or a person has no instance, and is recorded in `plan.kinds` as well.
    let mut plan = SessionPlan::new(&request.protocol, Vec::new());
    for NamedParticipant { name, kind } in participants {
        if let Some(kind) = kind {
            plan.kinds.insert(name.clone(), kind);
            plan.participants.push((name, None));
        } else {
            let instance = sessions.agent_instance(&name);
            plan.participants.push((name, instance));
        }
    }

    plan.options = options;
    plan.spares = request.spares;
    set_timeouts(&mut plan, request.answer_timeout_ms, request.timeout_ms);
    set_subject(caller, &mut plan, request.subject, request.stored_subject).await?;

    plan.quorum_percent = request.quorum_percent;
    plan.on_failure = request.on_failure.unwrap_or_default();
    plan.messages = request.max_messages;
    plan.priority = request.priority.unwrap_or_default();
    plan.tags = request.tags;
    plan.domain = request.domain.unwrap_or(plan.domain);

    Ok(plan)
}

/// Fills in the option `prices` from the metadata of `agents`, if the protocol has that option and
/// the request leaves it empty.
async fn add_default_prices(
    caller: &Caller,
    protocol_name: &str,
    agents: Vec<Name>,
    options: &mut BTreeMap<String, String>,
) -> ApiResult<()> {
    let Some(description) = protocol(protocol_name) else {
        return Ok(());
    };
    let takes_prices = description.options.iter().any(|option| option.name == "prices");
    let has_prices = options.get("prices").is_some_and(|prices| !prices.is_empty());
    if !takes_prices || has_prices {
        return Ok(());
    }

    let prices = caller.session_client.token_prices(agents).await?;
    let price_option = BTreeMap::from([("prices".to_owned(), prices)]);

    // The prices in the metadata may be invalid. A session with a budget needs them, so we pass
    // them on regardless and let the session be rejected. Any other session can do without them.
    let has_budget = options.contains_key("credits");
    if has_budget || SessionOptions::new(description.options, &price_option).is_ok() {
        options.extend(price_option);
    }
    Ok(())
}

/// Returns the participants that `texts` name, or else the agents that have all `capabilities`.
async fn find_participants(
    caller: &Caller,
    texts: Option<Vec<String>>,
    capabilities: Option<Vec<String>>,
) -> ApiResult<Vec<NamedParticipant>> {
    match (texts, capabilities) {
        (Some(texts), None) => {
            let mut members = Vec::new();
            // The members are only needed to resolve `person:COMPUTER`. Reading them means waiting
            // for the node's event loop, so skip that if no person takes part.
            if texts.iter().any(|text| text.starts_with(participants::PERSON)) {
                let views = caller.view_now().await?;
                let workers = views.nodes.iter().filter(|node| node.role >= Role::Worker);
                members.extend(workers.map(|node| participants::Member {
                    id: node.id,
                    name: node.name.clone(),
                    person: node.person.clone(),
                }));
            }

            participants::resolve(&texts, &members).map_err(bad_arguments)
        }
        (None, Some(capabilities)) => {
            let names = caller
                .messages()
                .agents_with_capabilities(capabilities, |spec: &AgentSpec| {
                    !spec.accepts_no_messages()
                })
                .await?;
            Ok(names
                .into_iter()
                .map(|name| NamedParticipant { name, kind: None })
                .collect())
        }
        (Some(_), Some(_)) | (None, None) => {
            Err(bad_arguments("either participants or capabilities".to_owned()))
        }
    }
}

/// Sets the timeouts; the defaults suit the slowest kind of participant.
fn set_timeouts(plan: &mut SessionPlan, answer_ms: Option<u64>, session_ms: Option<u64>) {
    let has_models_or_people = !plan.kinds.is_empty();
    if has_models_or_people {
        let has_person = plan.kinds.keys().any(|name| plan.is_person(name));
        plan.answer_timeout_ms = if has_person {
            PERSON_TIMEOUT_MS
        } else {
            MODEL_TIMEOUT_MS
        };

        let all_rounds_ms = answer_ms.unwrap_or(plan.answer_timeout_ms).saturating_mul(MAX_ROUNDS);
        let (_, max_timeout_ms) = SessionPlan::TIMEOUT_RANGE_MS;
        plan.timeout_ms = all_rounds_ms.min(max_timeout_ms);
    }

    plan.timeout_ms = session_ms.unwrap_or(plan.timeout_ms);
    // The default timeout for a response is capped at the timeout of the session.
    plan.answer_timeout_ms =
        answer_ms.unwrap_or_else(|| plan.answer_timeout_ms.min(plan.timeout_ms));
}

/// Sets the plan's subject from `text` or from the upload `stored`. A subject that is too long for
/// the Raft log goes into the blob store instead.
async fn set_subject(
    caller: &Caller,
    plan: &mut SessionPlan,
    text: String,
    stored: Option<ContentId>,
) -> ApiResult<()> {
    let content = &caller.session_client.content;
    let text = match stored {
        None => text,
        Some(id) if text.is_empty() => subject::load(content, id, caller.messages().node())
            .await
            .map_err(subject_error)?,
        Some(_) => return Err(bad_arguments("either a subject or stored files".to_owned())),
    };

    let Some(first_line) = text.lines().find(|line| !line.trim().is_empty()) else {
        // The subject is blank. Agents can work without one, but models and people can't.
        let has_only_agents = plan.kinds.is_empty();
        if has_only_agents {
            return Ok(());
        }
        return Err(bad_arguments("models and people need a subject".to_owned()));
    };

    if text.len() <= SessionPlan::MAX_SUBJECT_BYTES {
        plan.subject = text;
        return Ok(());
    }

    // An agent receives the whole subject in a call, so the subject has to fit into one.
    let has_agents = plan.participants.len() > plan.kinds.len() || !plan.spares.is_empty();
    if has_agents
        && serde_json::Value::from(text.as_str()).to_string().len() > MAX_AGENT_SUBJECT_LEN
    {
        let max_kib = MAX_AGENT_SUBJECT_LEN >> 10;
        return Err(bad_arguments(format!("a subject for agents has at most {max_kib} KiB")));
    }

    // The log gets only an excerpt, and a reference to the stored text.
    plan.subject = Excerpt::new(first_line).into();
    plan.stored_subject = Some(subject::store(content, text).await.map_err(subject_error)?);
    Ok(())
}

fn subject_error(error: SubjectError) -> ApiError {
    match error {
        SubjectError::Unavailable(error) => error.into(),
        SubjectError::TooLong | SubjectError::NotText => bad_arguments(error.to_string()),
    }
}

fn bad_arguments(reason: String) -> ApiError {
    ErrorCode::BadArguments { reason }.into()
}

fn view_or_error(session: u64, view: Option<SessionView>) -> ApiResult<SessionView> {
    view.ok_or_else(|| SessionError::UnknownSession { session }.into())
}
