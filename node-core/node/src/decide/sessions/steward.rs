//! Steward of a single session.

use std::{
    collections::BTreeSet,
    future::{pending, ready},
    sync::Arc,
    time::Duration,
};

use covey_cluster_logic::{
    cluster_state::{ApplyError, ApplyResponse},
    sessions::{
        InvalidOption, ParticipantAnswer, ParticipantFailure, ParticipantKind, ParticipantResponse,
        ParticipantState, Session, SessionCommand, SessionEnd, SessionError, SessionRequest,
        protocol,
    },
};
use covey_raft::{PROPOSE_TIMEOUT, ProposeError, RaftGroup};
use covey_types::{ContentId, Epoch, Name, NodeId, account::Account, event::Excerpt};
use futures::{
    StreamExt as _,
    future::{BoxFuture, join_all},
    stream::FuturesUnordered,
};
use serde_json::{Value, json};
use tokio::{
    sync::{OnceCell, watch},
    time::{Instant, sleep, sleep_until, timeout_at},
};

use super::{launcher::pause, model::ModelTurn, subject};
use crate::{
    blob_transfer::Content,
    rpc::{AgentCallError, CallReply, NodeRpc, RpcCall},
    serve::{
        gateway::Gateway,
        models::{Models, Spread},
    },
};

/// Time for which further responses are collected into one proposal. A remote agent responds in
/// about half of this time, and a commit takes about as long.
const BATCH_DELAY: Duration = Duration::from_millis(1);
/// Pause before a participant is called again.
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// Time for which an unknown agent is called again, because gossip may still announce it.
const UNKNOWN_AGENT_TIMEOUT: Duration = Duration::from_secs(1);
/// Timeout for notifying the participants of the result.
const NOTIFY_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum length of a stored agent error, in bytes.
const MAX_ERROR_LEN: usize = 200;

/// Parts of the node through which stewards reach participants and subjects.
#[derive(Clone)]
pub(super) struct SessionServices {
    pub(super) rpc: NodeRpc,
    pub(super) gateway: Gateway,
    pub(super) models: Models,
    pub(super) content: Content,
}

/// Id of a session, with the handles that its steward needs.
pub(super) struct SessionContext {
    pub(super) group: Arc<RaftGroup>,
    pub(super) services: SessionServices,
    pub(super) id: u64,
}

/// State of a session.
struct SessionProgress {
    round: u32,
    /// Idempotency key of the calls in this round.
    key: Arc<str>,
    /// Agents and models without a response.
    pending: Vec<(Name, Recipient)>,
    /// Node that started the session, and stored a long subject.
    starter: NodeId,
    stored_subject: Option<ContentId>,
    has_budget: bool,
    method: &'static str,
    params: Value,
    /// Time until the deadline of the round.
    remaining: Duration,
    /// Maximum length of a response in bytes.
    max_answer_len: usize,
    is_over: bool,
}

/// Participant that the steward asks.
enum Recipient {
    /// Agent, with the latest instance that may get the question.
    Agent(Option<Epoch>),
    Model(String, SessionRequest),
}

/// State that the calls of a round share.
#[derive(Default)]
struct RoundCalls {
    /// Text of a long subject, which the first call loads.
    subject: Arc<OnceCell<String>>,
    spread: Spread,
}

/// Call of a participant in progress; resolves to the round of the call and the response.
type PendingQuestion = BoxFuture<'static, (u32, ParticipantResponse)>;

/// Runs a session from its current state to the end.
pub(super) async fn run_session(context: SessionContext, mut changes: watch::Receiver<u64>) {
    let mut calls: FuturesUnordered<PendingQuestion> = FuturesUnordered::new();
    let mut called_agents = BTreeSet::new();
    let mut round = 0;
    let mut shared = RoundCalls::default();
    let mut responses = Vec::new();
    loop {
        changes.mark_unchanged();
        let Some(progress) = context.progress() else { return };
        if progress.is_over {
            // Ends the work of the models at once.
            calls.clear();
            return context.notify_participants().await;
        }
        if round != progress.round {
            calls.clear();
            responses.clear();
            round = progress.round;
            shared = RoundCalls::default();
        }
        let deadline = Instant::now() + progress.remaining;
        for (agent, recipient) in &progress.pending {
            if called_agents.insert((round, agent.clone())) {
                calls.push(context.ask(&progress, &shared, agent.clone(), recipient, deadline));
            }
        }
        tokio::select! {
            changed = changes.changed() => if changed.is_err() { return },
            Some((call_round, response)) = calls.next() => {
                if call_round == round {
                    responses.push(response);
                }
                collect_responses(&mut calls, round, &mut responses).await;
                if !context.submit_responses(round, &mut responses).await {
                    pause().await;
                }
            }
            () = sleep_until(deadline) => context.propose_round_end(round).await,
            () = pause(), if !responses.is_empty() => {}
        }
        if !responses.is_empty() && !context.submit_responses(round, &mut responses).await {
            pause().await;
        }
    }
}

/// Collects responses that arrive within [`BATCH_DELAY`].
async fn collect_responses(
    calls: &mut FuturesUnordered<PendingQuestion>,
    round: u32,
    responses: &mut Vec<ParticipantResponse>,
) {
    let end = Instant::now() + BATCH_DELAY;
    while let Ok(Some((call_round, response))) = timeout_at(end, calls.next()).await {
        if call_round == round {
            responses.push(response);
        }
    }
}

impl SessionContext {
    /// Returns the local state of the session; `None` for an unknown session.
    fn progress(&self) -> Option<SessionProgress> {
        let clock = self.group.raft_clock();
        let to_progress = |session: &Session| {
            let (method, params) = session.question();
            let has_budget = session.plan.has_budget();
            let pending = session.pending_participants().filter_map(|participant| {
                // With a budget, a later instance must not get the question: it would spend the
                // budget again.
                let pinned_instance = participant.instance.filter(|_| has_budget);
                let recipient = match session.plan.kinds.get(&participant.agent) {
                    None => Recipient::Agent(pinned_instance.map(|instance| instance.epoch)),
                    Some(ParticipantKind::Model { model }) => {
                        Recipient::Model(model.clone(), session.request()?)
                    }
                    Some(ParticipantKind::Person { .. }) => return None,
                };
                Some((participant.agent.clone(), recipient))
            });
            SessionProgress {
                round: session.round,
                key: session.call_key(session.round).into(),
                pending: pending.collect(),
                starter: session.by,
                stored_subject: session.plan.stored_subject.map(|stored| stored.content),
                has_budget,
                method,
                params,
                remaining: Duration::from_nanos(session.round_deadline.saturating_sub(clock)),
                max_answer_len: session.max_answer(),
                is_over: session.end.is_some(),
            }
        };
        self.group.read_local(|state| state.sessions().get(self.id).map(to_progress)).0
    }

    fn ask(
        &self,
        progress: &SessionProgress,
        shared: &RoundCalls,
        agent: Name,
        recipient: &Recipient,
        deadline: Instant,
    ) -> PendingQuestion {
        let params = self.whole_params(progress, shared);
        let name = agent.clone();
        let answer: BoxFuture<'static, Result<ParticipantAnswer, ParticipantFailure>> =
            match recipient {
                Recipient::Agent(latest) => {
                    let call = RepeatedCall {
                        rpc: self.services.rpc.clone(),
                        key: Arc::clone(&progress.key),
                        method: progress.method,
                        max_answer_len: progress.max_answer_len,
                        latest: *latest,
                        has_budget: progress.has_budget,
                        deadline,
                    };
                    Box::pin(async move {
                        let params = params.await?.to_string();
                        Ok(call.answer(&name, params.into()).await)
                    })
                }
                Recipient::Model(model, request) => {
                    let turn = ModelTurn {
                        gateway: self.services.gateway.clone(),
                        models: self.services.models.clone(),
                        spread: shared.spread.clone(),
                        account: Account::Owner(progress.starter),
                        model: model.clone(),
                        request: request.clone(),
                        max_tokens: progress
                            .params
                            .pointer("/body/max_tokens")
                            .and_then(Value::as_u64),
                        max_answer_len: progress.max_answer_len,
                    };
                    Box::pin(async move {
                        let params = params.await?;
                        let subject =
                            params.get("subject").and_then(Value::as_str).unwrap_or_default();
                        let answer = timeout_at(deadline, turn.answer(&name, subject)).await;
                        answer.map_err(|_| ParticipantFailure::Silent)
                    })
                }
            };
        let round = progress.round;
        Box::pin(async move {
            let answer = answer.await.unwrap_or_else(ParticipantAnswer::Failed);
            (round, ParticipantResponse { agent, answer })
        })
    }

    /// Returns the parameters of the question, with the whole text of a long subject.
    fn whole_params(
        &self,
        progress: &SessionProgress,
        shared: &RoundCalls,
    ) -> BoxFuture<'static, Result<Value, ParticipantFailure>> {
        let mut params = progress.params.clone();
        let Some(id) = progress.stored_subject else { return Box::pin(ready(Ok(params))) };
        let origin = progress.starter;
        let (content, text) = (self.services.content.clone(), Arc::clone(&shared.subject));
        Box::pin(async move {
            let text = text.get_or_try_init(|| subject::load(&content, id, origin)).await;
            let text = text.map_err(|error| ParticipantFailure::NotAsked {
                reason: Excerpt::new(&error.to_string()).into(),
            })?;
            if let Some(subject) = params.get_mut("subject") {
                *subject = text.as_str().into();
            }
            Ok(params)
        })
    }

    /// Proposes the collected responses, and removes those that were applied or rejected; returns
    /// `true` if none is left.
    async fn submit_responses(&self, round: u32, responses: &mut Vec<ParticipantResponse>) -> bool {
        if responses.is_empty() {
            return true;
        }
        match self.propose_answers(round, responses.clone()).await {
            Ok(()) => responses.clear(),
            // The leader rejects the whole batch if it does not know the node of one of the agents
            // yet. Proposing the responses one by one keeps that agent from delaying the others.
            Err(ProposeError::Forbidden) if responses.len() > 1 => {
                for response in std::mem::take(responses) {
                    if self.propose_answers(round, vec![response.clone()]).await.is_err() {
                        responses.push(response);
                    }
                }
            }
            Err(error) => {
                tracing::debug!(session = self.id, %error, "answers are not committed yet");
            }
        }
        responses.is_empty()
    }

    /// Proposes responses; a final rejection counts as success.
    async fn propose_answers(
        &self,
        round: u32,
        responses: Vec<ParticipantResponse>,
    ) -> Result<(), ProposeError> {
        match self
            .propose(SessionCommand::RecordResponses { session: self.id, round, responses })
            .await
        {
            Ok(_) | Err(ProposeError::Refused(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Proposes the end of a round. The leader may refuse, since its clock decides.
    async fn propose_round_end(&self, round: u32) {
        let result = self.propose(SessionCommand::ExpireRound { session: self.id, round }).await;
        match result {
            Ok(_) => {}
            Err(ProposeError::Refused(ApplyError::Sessions(SessionError::TooEarly))) => {
                pause().await;
            }
            Err(error) => {
                tracing::debug!(session = self.id, %error, "end of the round is not committed yet");
                pause().await;
            }
        }
    }

    async fn propose(&self, command: SessionCommand) -> Result<ApplyResponse, ProposeError> {
        self.group.propose(command, None, PROPOSE_TIMEOUT).await
    }

    /// Notifies the agents of the result, if the protocol requires it. After an end without a
    /// result, notifies the agents that still work on a response. Delivery is best effort.
    async fn notify_participants(&self) {
        let to_notification = |session: &Session| {
            let (settled, result, notifies_all) = match &session.end {
                Some(SessionEnd::Finished { settled, result, .. }) => {
                    protocol(&session.plan.protocol).filter(|description| description.notifies)?;
                    (*settled, serde_json::from_str(result).unwrap_or_default(), true)
                }
                Some(_) | None => (false, Value::Null, false),
            };
            let params = json!({
                "session": session.id, "protocol": session.plan.protocol,
                "settled": settled, "summary": session.result_text(), "result": result,
            });
            let recipients = session.participants.iter().filter(|participant| {
                !session.plan.kinds.contains_key(&participant.agent)
                    && (notifies_all || participant.state == ParticipantState::Awaited)
            });
            let names: Vec<_> = recipients.map(|participant| participant.agent.clone()).collect();
            Some((names, params.to_string(), session.call_key("end")))
        };
        let (notification, _) =
            self.group.read_local(|state| state.sessions().get(self.id).and_then(to_notification));
        let Some((names, params, key)) = notification else { return };
        let key: Arc<str> = key.into();
        let notify = |name: Name| {
            let call = RpcCall::new(name, "session.ended", params.clone().into(), NOTIFY_TIMEOUT);
            self.services.rpc.call(RpcCall {
                key: Some(Arc::clone(&key)),
                expects_response: false,
                ..call
            })
        };
        let results = join_all(names.into_iter().map(notify)).await;
        let lost = results.iter().filter(|result| result.is_err()).count();
        if lost > 0 {
            tracing::debug!(
                session = self.id,
                lost,
                "participants were not notified of the result"
            );
        }
    }
}

/// Call of a participant, repeated until a response.
struct RepeatedCall {
    rpc: NodeRpc,
    key: Arc<str>,
    method: &'static str,
    max_answer_len: usize,
    /// Latest instance that may get the call; `None`: any.
    latest: Option<Epoch>,
    /// `true` if no agent may handle the call a second time.
    has_budget: bool,
    deadline: Instant,
}

impl RepeatedCall {
    /// Returns the response; pending forever after the deadline, since the end of the round records
    /// missing responses.
    async fn answer(&self, agent: &Name, params: bytes::Bytes) -> ParticipantAnswer {
        let started_at = Instant::now();
        loop {
            let remaining = self.deadline.saturating_duration_since(Instant::now());
            if remaining.is_zero() {
                return pending().await;
            }
            let key = Some(Arc::clone(&self.key));
            let signed = true;
            let call = RpcCall::new(agent.clone(), self.method, params.clone(), remaining);
            match self.rpc.call(RpcCall { key, signed, latest: self.latest, ..call }).await {
                Ok(reply) if reply.value.len() > self.max_answer_len => {
                    let problem = InvalidOption::TooLong { max: self.max_answer_len };
                    return ParticipantAnswer::Failed(ParticipantFailure::Malformed { problem });
                }
                Ok(reply) => {
                    let response = String::from_utf8_lossy(&reply.value).into_owned();
                    let CallReply { epoch, node, signature, .. } = reply;
                    return ParticipantAnswer::Answered { epoch, node, response, signature };
                }
                Err(AgentCallError::Agent { mut message, .. }) => {
                    message.truncate(message.floor_char_boundary(MAX_ERROR_LEN));
                    return ParticipantAnswer::Failed(ParticipantFailure::Declined { message });
                }
                Err(AgentCallError::Stopped { .. }) => {
                    return ParticipantAnswer::Failed(ParticipantFailure::Gone);
                }
                // The call is not repeated, because the agent may have spent its part of the budget
                // already.
                Err(AgentCallError::TimedOut { .. }) if self.has_budget => {
                    return ParticipantAnswer::Failed(ParticipantFailure::Silent);
                }
                Err(AgentCallError::Crashed { .. }) if self.has_budget => {
                    return ParticipantAnswer::Failed(ParticipantFailure::Gone);
                }
                // A repetition could reach the next instance, which does not know the response.
                Err(AgentCallError::Lost { .. }) if self.has_budget && self.latest.is_none() => {
                    return ParticipantAnswer::Failed(ParticipantFailure::Gone);
                }
                Err(AgentCallError::Unknown { .. })
                    if started_at.elapsed() > UNKNOWN_AGENT_TIMEOUT =>
                {
                    return ParticipantAnswer::Failed(ParticipantFailure::Gone);
                }
                Err(error) => {
                    tracing::debug!(%agent, %error, "retrying the call of a participant");
                }
            }
            sleep(RETRY_PAUSE.min(remaining)).await;
        }
    }
}
