//! Drives a single session on its *steward*, the member that is responsible for it.
//!
//! In each round, the task calls the agents and models that have not responded, and proposes their
//! responses to the Raft log. At the deadline, it proposes the end of the round. The replicated
//! state machine decides what follows, and `launcher` wakes the task whenever the session changes.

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

use super::{launcher::pause_before_retry, subject};
use crate::{
    blob_transfer::Content,
    gateway::{Gateway, ModelSlot, ModelTurn, Spread},
    rpc::{AgentCallError, CallReply, NodeRpc, RpcCall},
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
    pub(super) content: Content,
}

/// Id of a session, with the handles that its steward needs.
pub(super) struct SessionContext {
    pub(super) group: Arc<RaftGroup>,
    pub(super) services: SessionServices,
    pub(super) id: u64,
}

/// Copy of the parts of a session's state that the steward needs for the current round.
struct SessionProgress {
    round: u32,
    /// Idempotency key of the calls in this round.
    key: Arc<str>,
    /// Agents and models without a response.
    pending: Vec<(Name, Recipient)>,
    /// Node that started the session. A long subject is fetched from there.
    starter: NodeId,
    /// Id of the text under discussion, if that text is too long for the Raft log.
    stored_subject: Option<ContentId>,
    /// Whether the session has a budget. Each answer spends from it, so no agent may work on the
    /// same question twice.
    has_budget: bool,
    /// Method of this round's question to agents.
    method: &'static str,
    /// Parameters of the question, with only an excerpt of a stored subject.
    params: Value,
    /// Time until the deadline of the round.
    remaining: Duration,
    /// Maximum length of a response in bytes.
    max_answer_len: usize,
    is_over: bool,
}

/// Participant that the steward asks.
enum Recipient {
    Agent {
        /// Epoch of the newest instance that may get the question; `None` permits any instance.
        latest: Option<Epoch>,
    },
    Model {
        model: String,
        request: SessionRequest,
    },
}

/// State that the calls of a round share.
#[derive(Default)]
struct RoundCalls {
    /// Text of a long subject, which the first call loads.
    subject: Arc<OnceCell<String>>,
    /// Steers the models of the round to distinct computers.
    spread: Spread,
}

/// Call that tells agents about the end of a session.
struct EndNotification {
    recipients: Vec<Name>,
    /// Parameters of the call, as JSON.
    params: String,
    /// Idempotency key of the call.
    key: Arc<str>,
}

/// Answer of one participant, in progress.
type PendingAnswer = BoxFuture<'static, Result<ParticipantAnswer, ParticipantFailure>>;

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
            // Dropping the calls ends the work of the models at once.
            calls.clear();
            return context.notify_participants().await;
        }

        // Calls and responses of an earlier round no longer count.
        if round != progress.round {
            calls.clear();
            responses.clear();
            round = progress.round;
            shared = RoundCalls::default();
        }

        // A participant stays pending until its response is committed, so we see it here
        // repeatedly. `called_agents` makes sure that it is called only once per round.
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
                    pause_before_retry().await;
                }
            }
            () = sleep_until(deadline) => context.propose_round_end(round).await,
            () = pause_before_retry(), if !responses.is_empty() => {}
        }

        // Retry the responses that could not be committed so far.
        if !responses.is_empty() && !context.submit_responses(round, &mut responses).await {
            pause_before_retry().await;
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

impl SessionProgress {
    /// Copies the state of `session`; `clock` is the Raft clock in nanoseconds.
    fn new(session: &Session, clock: u64) -> Self {
        let (method, params) = session.question();
        Self {
            round: session.round,
            key: session.call_key(session.round).into(),
            pending: pending_recipients(session),
            starter: session.by,
            stored_subject: session.plan.stored_subject.map(|stored| stored.content),
            has_budget: session.plan.has_budget(),
            method,
            params,
            remaining: Duration::from_nanos(session.round_deadline.saturating_sub(clock)),
            max_answer_len: session.max_answer(),
            is_over: session.end.is_some(),
        }
    }
}

/// Returns the agents and models that have not responded in the current round.
fn pending_recipients(session: &Session) -> Vec<(Name, Recipient)> {
    let has_budget = session.plan.has_budget();

    let mut recipients = Vec::new();
    for participant in session.pending_participants() {
        let recipient = match session.plan.kinds.get(&participant.agent) {
            // Participants without a kind are agents. If an agent restarts, its new instance
            // doesn't remember the question, and would spend the budget again. So with a budget,
            // only the instance that the session has recorded may be asked.
            None if has_budget => {
                Recipient::Agent { latest: participant.instance.map(|instance| instance.epoch) }
            }
            None => Recipient::Agent { latest: None },
            Some(ParticipantKind::Model { model }) => {
                let Some(request) = session.request() else { continue };
                Recipient::Model { model: model.clone(), request }
            }
            // People respond through questions, without the steward.
            Some(ParticipantKind::Person { .. }) => continue,
        };
        recipients.push((participant.agent.clone(), recipient));
    }
    recipients
}

/// Returns the notification about the end of `session`; `None` if the session has a result that
/// its protocol does not announce.
fn end_notification(session: &Session) -> Option<EndNotification> {
    let has_result = matches!(session.end, Some(SessionEnd::Finished { .. }));
    if has_result && !protocol(&session.plan.protocol)?.notifies {
        return None;
    }

    let (settled, result) = match &session.end {
        Some(SessionEnd::Finished { settled, result, .. }) => {
            (*settled, serde_json::from_str(result).unwrap_or_default())
        }
        _ => (false, Value::Null),
    };
    let params = json!({
        "session": session.id,
        "protocol": session.plan.protocol,
        "settled": settled,
        "summary": session.result_text(),
        "result": result,
    });

    // All agents learn of a result. Without a result, only those that are still working need to
    // know.
    let mut recipients = Vec::new();
    for participant in &session.participants {
        let is_agent = !session.plan.kinds.contains_key(&participant.agent);
        if is_agent && (has_result || participant.state == ParticipantState::Awaited) {
            recipients.push(participant.agent.clone());
        }
    }

    Some(EndNotification {
        recipients,
        params: params.to_string(),
        key: session.call_key("end").into(),
    })
}

impl SessionContext {
    /// Returns the local state of the session; `None` for an unknown session.
    fn progress(&self) -> Option<SessionProgress> {
        let clock = self.group.raft_clock();
        let (progress, _revision) = self.group.read_local(|state| {
            state
                .sessions()
                .get(self.id)
                .map(|session| SessionProgress::new(session, clock))
        });
        progress
    }

    /// Returns the call that puts the question of the round to one participant.
    fn ask(
        &self,
        progress: &SessionProgress,
        shared: &RoundCalls,
        agent: Name,
        recipient: &Recipient,
        deadline: Instant,
    ) -> PendingQuestion {
        let params = self.params_with_full_subject(progress, shared);
        let name = agent.clone();

        let answer: PendingAnswer = match recipient {
            Recipient::Agent { latest } => {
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
            Recipient::Model { model, request } => {
                let max_tokens =
                    progress.params.pointer("/body/max_tokens").and_then(Value::as_u64);
                let gateway = self.services.gateway.clone();
                let turn = ModelTurn {
                    spread: shared.spread.clone(),
                    account: Account::Owner(progress.starter),
                    model: model.clone(),
                    request: request.clone(),
                    max_tokens,
                    max_answer_len: progress.max_answer_len,
                };

                Box::pin(async move {
                    let Some(hook) = gateway.models().get() else {
                        let reason = ModelSlot::ABSENT.to_owned();
                        return Err(ParticipantFailure::NotAsked { reason });
                    };

                    let params = params.await?;
                    let subject = params.get("subject").and_then(Value::as_str).unwrap_or_default();
                    let answer =
                        timeout_at(deadline, hook.answer(&gateway, turn, &name, subject)).await;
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

    /// Returns the parameters of the question. If they hold only an excerpt of a long subject,
    /// loads the full text and puts it in the excerpt's place.
    fn params_with_full_subject(
        &self,
        progress: &SessionProgress,
        shared: &RoundCalls,
    ) -> BoxFuture<'static, Result<Value, ParticipantFailure>> {
        let mut params = progress.params.clone();
        let Some(id) = progress.stored_subject else {
            return Box::pin(ready(Ok(params)));
        };

        let origin = progress.starter;
        let content = self.services.content.clone();
        let loaded_subject = Arc::clone(&shared.subject);
        Box::pin(async move {
            let text = loaded_subject
                .get_or_try_init(|| subject::load(&content, id, origin))
                .await
                .map_err(|error| ParticipantFailure::NotAsked {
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
            // The leader checks where each agent runs, and rejects the whole batch if it hasn't
            // heard of one of them yet. Propose the responses one by one, so that this agent
            // doesn't delay the others.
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

    /// Proposes responses. A refusal by the state machine counts as `Ok`, because a retry wouldn't
    /// help.
    async fn propose_answers(
        &self,
        round: u32,
        responses: Vec<ParticipantResponse>,
    ) -> Result<(), ProposeError> {
        let command = SessionCommand::RecordResponses { session: self.id, round, responses };
        match self.propose(command).await {
            Ok(_) | Err(ProposeError::Refused(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Proposes the end of a round. This is refused if the deadline has not passed on the leader's
    /// clock.
    async fn propose_round_end(&self, round: u32) {
        let result = self
            .propose(SessionCommand::ExpireRound { session: self.id, round })
            .await;
        match result {
            Ok(_) => {}
            Err(ProposeError::Refused(ApplyError::Sessions(SessionError::TooEarly))) => {
                pause_before_retry().await;
            }
            Err(error) => {
                tracing::debug!(session = self.id, %error, "end of the round is not committed yet");
                pause_before_retry().await;
            }
        }
    }

    async fn propose(&self, command: SessionCommand) -> Result<ApplyResponse, ProposeError> {
        let idempotency_key = None;
        self.group.propose(command, idempotency_key, PROPOSE_TIMEOUT).await
    }

    /// Notifies the agents of the result, if the protocol requires it. After an end without a
    /// result, notifies the agents that still work on a response. Delivery is best effort.
    async fn notify_participants(&self) {
        let (notification, _revision) = self
            .group
            .read_local(|state| state.sessions().get(self.id).and_then(end_notification));
        let Some(EndNotification { recipients, params, key }) = notification else {
            return;
        };

        let calls = recipients.into_iter().map(|name| {
            let call = RpcCall::new(name, "session.ended", params.clone().into(), NOTIFY_TIMEOUT);
            self.services.rpc.call(RpcCall {
                key: Some(Arc::clone(&key)),
                expects_response: false,
                ..call
            })
        });
        let results = join_all(calls).await;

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

/// Call of an agent, which is repeated until the agent responds or has failed for good.
struct RepeatedCall {
    rpc: NodeRpc,
    /// Idempotency key, by which the agent recognises a repetition.
    key: Arc<str>,
    method: &'static str,
    max_answer_len: usize,
    /// Epoch of the newest instance that may get the call; `None` permits any instance.
    latest: Option<Epoch>,
    /// `true` if no agent may handle the call a second time.
    has_budget: bool,
    deadline: Instant,
}

impl RepeatedCall {
    /// Calls the agent until it responds or fails for good. If the deadline passes first, the
    /// future never completes: the state machine records the missing response itself when the round
    /// ends.
    async fn answer(&self, agent: &Name, params: bytes::Bytes) -> ParticipantAnswer {
        let started_at = Instant::now();
        loop {
            let remaining = self.deadline.saturating_duration_since(Instant::now());
            if remaining.is_zero() {
                return pending().await;
            }

            let call = RpcCall {
                key: Some(Arc::clone(&self.key)),
                signed: true,
                latest: self.latest,
                ..RpcCall::new(agent.clone(), self.method, params.clone(), remaining)
            };
            match self.rpc.call(call).await {
                Ok(reply) => return self.answer_from(reply),
                Err(error) => {
                    if let Some(failure) = self.final_failure(&error, started_at) {
                        return ParticipantAnswer::Failed(failure);
                    }
                    tracing::debug!(%agent, %error, "retrying the call of a participant");
                }
            }

            sleep(RETRY_PAUSE.min(remaining)).await;
        }
    }

    fn answer_from(&self, reply: CallReply) -> ParticipantAnswer {
        let CallReply { value, epoch, node, signature, .. } = reply;
        if value.len() > self.max_answer_len {
            let problem = InvalidOption::TooLong { max: self.max_answer_len };
            return ParticipantAnswer::Failed(ParticipantFailure::Malformed { problem });
        }

        let response = String::from_utf8_lossy(&value).into_owned();
        ParticipantAnswer::Answered { epoch, node, response, signature }
    }

    /// Returns the failure that `error` amounts to; `None` if the call should be repeated.
    fn final_failure(
        &self,
        error: &AgentCallError,
        started_at: Instant,
    ) -> Option<ParticipantFailure> {
        match error {
            AgentCallError::Agent { message, .. } => {
                let mut message = message.clone();
                message.truncate(message.floor_char_boundary(MAX_ERROR_LEN));
                Some(ParticipantFailure::Declined { message })
            }
            AgentCallError::Stopped { .. } | AgentCallError::Unfinished { .. } => {
                Some(ParticipantFailure::Gone)
            }
            // The call is not repeated, because the agent may have spent its part of the budget
            // already.
            AgentCallError::TimedOut { .. } if self.has_budget => Some(ParticipantFailure::Silent),
            AgentCallError::Crashed { .. } if self.has_budget => Some(ParticipantFailure::Gone),
            // The call is not tied to one instance, so a retry could reach a restarted agent, which
            // would do the work and spend the budget again.
            AgentCallError::Lost { .. } if self.has_budget && self.latest.is_none() => {
                Some(ParticipantFailure::Gone)
            }
            AgentCallError::Unknown { .. } if started_at.elapsed() > UNKNOWN_AGENT_TIMEOUT => {
                Some(ParticipantFailure::Gone)
            }
            _ => None,
        }
    }
}
