//! Commands about sessions, in which agents vote, negotiate or share resources.

use std::{collections::BTreeMap, time::Duration};

use covey_state::sessions::{
    FailurePolicy, PROTOCOLS, ParticipantRecordView, ProtocolView, SessionCommand, SessionError,
    SessionFeedback, SessionOptions, SessionPlan, SessionPriority, SessionResponse, SessionRow,
    SessionView, protocol,
};
use covey_types::{Name, agent::AgentSpec};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    ApiResult, Control, ErrorCode, ListParticipantRecords, ListProtocols, ListSessions,
    caller::Caller,
    core::{key, unexpected, wait_time},
};
use crate::handle::SessionClient;

/// Starts a session with either `participants` or `capabilities`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct StartSession {
    /// Name of the protocol, as listed by `protocol.list`.
    pub protocol: String,
    /// Subject of the session, for participants and people; at most 1,024 bytes.
    #[serde(default)]
    #[ts(optional, as = "Option<String>")]
    pub subject: String,
    /// Options of the protocol as text, by name.
    #[serde(default)]
    #[ts(optional, as = "Option<BTreeMap<String, String>>")]
    pub options: BTreeMap<String, String>,
    /// Agents that participate.
    pub participants: Option<Vec<Name>>,
    /// Capabilities: selects the agents that have all of them.
    pub capabilities: Option<Vec<String>>,
    /// Substitutes for failed participants; requires `on_failure` to be `replace`.
    #[serde(default)]
    #[ts(optional, type = "string[]")]
    pub spares: Vec<Name>,
    /// Timeout for a response in milliseconds; default 10,000.
    pub answer_timeout_ms: Option<u64>,
    /// Timeout for the session in milliseconds; default 60,000.
    pub timeout_ms: Option<u64>,
    /// Percentage of participants that must respond for a result; default: that of the protocol.
    pub quorum_percent: Option<u8>,
    /// Reaction to a failed participant; default `continue`.
    pub on_failure: Option<FailurePolicy>,
    /// Maximum number of messages, sent and received; default: unlimited.
    pub max_messages: Option<u32>,
    /// Priority, which determines the available capacity; default `normal`.
    pub priority: Option<SessionPriority>,
    /// Requesting client on this node.
    pub session: Option<Name>,
    #[serde(default)]
    #[ts(optional, as = "Option<Vec<String>>")]
    pub tags: Vec<String>,
    /// Field of knowledge, on which weights may depend; default `general`.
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

/// Rates a participant of a past session; later weights depend on the ratings.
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

pub(super) async fn start(caller: &Caller, request: StartSession) -> ApiResult<SessionStarted> {
    let wait = wait_time("wait_ms", request.wait_ms.unwrap_or(0), MAX_WAIT)?;
    let key = key(request.key.clone())?;
    let sessions = &caller.session_client;
    let requester = caller.acting_name(request.session.clone())?;
    let plan = SessionPlan { requester, ..build_plan(sessions, request).await? };
    let response = sessions.propose(SessionCommand::Start(Box::new(plan)), key).await?;
    let SessionResponse::Started { session } = response else { return Err(unexpected(&response)) };
    let view = if wait.is_zero() { None } else { sessions.session(session, wait).await? };
    Ok(SessionStarted { session, view })
}

pub(super) async fn get(caller: &Caller, request: GetSession) -> ApiResult<SessionView> {
    let session = request.session;
    view_or_error(session, caller.session_client.session(session, Duration::ZERO).await?)
}

pub(super) async fn wait_for(caller: &Caller, request: WaitForSession) -> ApiResult<SessionView> {
    let wait = wait_time("wait_ms", request.wait_ms.unwrap_or(60_000), MAX_WAIT)?;
    view_or_error(request.session, caller.session_client.session(request.session, wait).await?)
}

pub(super) async fn list(control: &Control, _: ListSessions) -> ApiResult<Vec<SessionRow>> {
    control.node.primitives().wait_for_group().await?;
    Ok(control.caller.session_client.sessions()?)
}

pub(super) async fn cancel(control: &Control, request: CancelSession) -> ApiResult<()> {
    let CancelSession { session, reason } = request;
    control.caller.session_client.propose(SessionCommand::Cancel { session, reason }, None).await?;
    Ok(())
}

pub(super) async fn answer(caller: &Caller, request: AnswerInSession) -> ApiResult<()> {
    let AnswerInSession { session, round, agent, answer } = request;
    let reason = || "specify the agent that answers".to_owned();
    let agent = caller.acting_name(agent)?;
    let agent = agent.ok_or_else(|| ErrorCode::BadArguments { reason: reason() })?;
    let instance = caller.session_client.local_instance(&agent);
    let epoch = instance.ok_or_else(|| ErrorCode::NotRunningHere { name: agent.clone() })?.epoch;
    let command =
        SessionCommand::Answer { session, round, agent, epoch, response: answer.to_string() };
    caller.session_client.propose(command, None).await?;
    Ok(())
}

pub(super) async fn assess(control: &Control, request: AssessParticipant) -> ApiResult<()> {
    let AssessParticipant { session, agent, accuracy, efficiency } = request;
    let feedback = SessionFeedback { accuracy, efficiency };
    let command = SessionCommand::Assess { session, agent, feedback };
    control.caller.session_client.propose(command, None).await?;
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
async fn build_plan(sessions: &SessionClient, request: StartSession) -> ApiResult<SessionPlan> {
    let names = match (request.participants, request.capabilities) {
        (Some(names), None) => names,
        (None, Some(capabilities)) => {
            let accepts_messages = |spec: &AgentSpec| !spec.accepts_no_messages();
            sessions.messages().agents_with_capabilities(capabilities, accepts_messages).await?
        }
        (Some(_), Some(_)) | (None, None) => {
            let reason = "either participants or capabilities".to_owned();
            return Err(ErrorCode::BadArguments { reason }.into());
        }
    };
    let all_names = names.iter().chain(&request.spares).cloned().collect();
    if let Some(name) = sessions.find_unknown_agent(all_names).await? {
        return Err(ErrorCode::UnknownAgent { name }.into());
    }
    let mut options = request.options;
    let priced_protocol = protocol(&request.protocol)
        .filter(|description| description.options.iter().any(|option| option.name == "prices"));
    if let Some(description) = priced_protocol
        && options.get("prices").is_none_or(String::is_empty)
    {
        let prices = sessions.token_prices(names.clone()).await?;
        let price_option = BTreeMap::from([("prices".to_owned(), prices)]);
        // The prices come from the metadata of the agents. Invalid prices fail the session only if
        // it has a budget (`credits`); otherwise they are left out.
        if options.contains_key("credits")
            || SessionOptions::new(description.options, &price_option).is_ok()
        {
            options.extend(price_option);
        }
    }
    let instances: Vec<_> = names.iter().map(|name| sessions.agent_instance(name)).collect();
    let mut plan = SessionPlan::new(&request.protocol, Vec::new());
    plan.participants = names.into_iter().zip(instances).collect();
    plan.subject = request.subject;
    plan.options = options;
    plan.spares = request.spares;
    plan.timeout_ms = request.timeout_ms.unwrap_or(plan.timeout_ms);
    // The default timeout for a response is capped at the timeout of the session.
    plan.answer_timeout_ms =
        request.answer_timeout_ms.unwrap_or_else(|| plan.answer_timeout_ms.min(plan.timeout_ms));
    plan.quorum_percent = request.quorum_percent;
    plan.on_failure = request.on_failure.unwrap_or_default();
    plan.messages = request.max_messages;
    plan.priority = request.priority.unwrap_or_default();
    plan.tags = request.tags;
    plan.domain = request.domain.unwrap_or(plan.domain);
    Ok(plan)
}

fn view_or_error(session: u64, view: Option<SessionView>) -> ApiResult<SessionView> {
    view.ok_or_else(|| SessionError::UnknownSession { session }.into())
}
