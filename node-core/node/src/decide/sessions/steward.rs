//! Steward of a single session.

use std::{collections::BTreeSet, future::pending, sync::Arc, time::Duration};

use covey_raft::{PROPOSE_TIMEOUT, ProposeError, RaftGroup};
use covey_state::{
    cluster_state::{ApplyError, ApplyResponse},
    sessions::{
        InvalidOption, ParticipantAnswer, ParticipantFailure, ParticipantResponse, Session,
        SessionCommand, SessionEnd, SessionError, protocol,
    },
};
use covey_types::{Epoch, Name};
use futures::{
    StreamExt as _,
    future::{BoxFuture, join_all},
    stream::FuturesUnordered,
};
use serde_json::json;
use tokio::{
    sync::watch,
    time::{Instant, sleep, sleep_until, timeout_at},
};

use super::follow::pause;
use crate::rpc::{AgentCallError, CallReply, NodeRpc, RpcCall};

/// Delay that batches further responses into one proposal: a remote agent responds within half of
/// it, and a commit takes as long.
const BATCH_DELAY: Duration = Duration::from_millis(1);
/// Pause before a participant is called again.
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// Time allowed for an unknown agent to be announced by gossip.
const UNKNOWN_FOR: Duration = Duration::from_secs(1);
/// Timeout for notifying the participants of the result.
const NOTIFY_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum length of a stored agent error, in bytes.
const MAX_MESSAGE: usize = 200;

/// Context for a session.
pub(super) struct SessionContext {
    pub(super) group: Arc<RaftGroup>,
    pub(super) rpc: NodeRpc,
    pub(super) id: u64,
}

/// State of a session.
struct SessionProgress {
    round: u32,
    /// Idempotency key of the calls in this round.
    key: Arc<str>,
    /// Participants without a response, each with the latest instance that may get the question.
    pending: Vec<(Name, Option<Epoch>)>,
    has_budget: bool,
    method: &'static str,
    params: serde_json::Value,
    left: Duration,
    /// Maximum length of a response in bytes.
    max_answer: usize,
    is_over: bool,
}

type PendingQuestion = BoxFuture<'static, (u32, ParticipantResponse)>;

/// Runs a session from its current state to the end.
pub(super) async fn run_session(context: SessionContext, mut changes: watch::Receiver<u64>) {
    let mut calls: FuturesUnordered<PendingQuestion> = FuturesUnordered::new();
    let mut asked = BTreeSet::new();
    let mut round = 0;
    let mut heard = Vec::new();
    loop {
        changes.mark_unchanged();
        let Some(stand) = context.progress() else { return };
        if stand.is_over {
            return context.notify_participants().await;
        }
        if round != stand.round {
            calls.clear();
            heard.clear();
            round = stand.round;
        }
        let until = Instant::now() + stand.left;
        for (agent, latest) in &stand.pending {
            if asked.insert((round, agent.clone())) {
                calls.push(context.call_participant(&stand, agent.clone(), *latest, until));
            }
        }
        tokio::select! {
            changed = changes.changed() => if changed.is_err() { return },
            Some((of, one)) = calls.next() => {
                if of == round {
                    heard.push(one);
                }
                collect_responses(&mut calls, round, &mut heard).await;
                if !context.submit_responses(round, &mut heard).await {
                    pause().await;
                }
            }
            () = sleep_until(until) => context.time(round).await,
            () = pause(), if !heard.is_empty() => {}
        }
        if !heard.is_empty() && !context.submit_responses(round, &mut heard).await {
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
    while let Ok(Some((of, one))) = timeout_at(end, calls.next()).await {
        if of == round {
            responses.push(one);
        }
    }
}

impl SessionContext {
    /// Returns the local state of the session; `None` for an unknown session.
    fn progress(&self) -> Option<SessionProgress> {
        let clock = self.group.raft_clock();
        let look = |session: &Session| {
            let (method, params) = session.question();
            let has_budget = session.plan.has_budget();
            let pending = session.pending_participants().map(|place| {
                let known = place.seat.filter(|_| has_budget);
                (place.agent.clone(), known.map(|instance| instance.epoch))
            });
            SessionProgress {
                round: session.round,
                key: session.call_key(session.round).into(),
                pending: pending.collect(),
                has_budget,
                method,
                params,
                left: Duration::from_nanos(session.round_deadline.saturating_sub(clock)),
                max_answer: session.max_answer(),
                is_over: session.end.is_some(),
            }
        };
        self.group.read_local(|state| state.sessions().get(self.id).map(look)).0
    }

    fn call_participant(
        &self,
        progress: &SessionProgress,
        agent: Name,
        latest: Option<Epoch>,
        until: Instant,
    ) -> PendingQuestion {
        let asking = RepeatedCall {
            rpc: self.rpc.clone(),
            key: Arc::clone(&progress.key),
            method: progress.method,
            params: progress.params.to_string().into(),
            max_answer: progress.max_answer,
            latest,
            has_budget: progress.has_budget,
            until,
        };
        let round = progress.round;
        Box::pin(async move {
            let answer = asking.answer(&agent).await;
            (round, ParticipantResponse { agent, answer })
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
            // The leader may not know the node of one of the agents yet, which delays no other
            // response.
            Err(ProposeError::Forbidden) if responses.len() > 1 => {
                for one in std::mem::take(responses) {
                    if self.propose_answers(round, vec![one.clone()]).await.is_err() {
                        responses.push(one);
                    }
                }
            }
            Err(error) => {
                tracing::debug!(session = self.id, %error, "answers not handed in yet");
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
        match self.propose(SessionCommand::Hear { session: self.id, round, heard: responses }).await
        {
            Ok(_) | Err(ProposeError::Refused(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Proposes the end of a round. The leader may refuse, since its clock decides.
    async fn time(&self, round: u32) {
        let proposal = self.propose(SessionCommand::Time { session: self.id, round }).await;
        match proposal {
            Ok(_) => {}
            Err(ProposeError::Refused(ApplyError::Sessions(SessionError::TooEarly))) => {
                pause().await;
            }
            Err(error) => {
                tracing::debug!(session = self.id, %error, "end of a round not agreed on yet");
                pause().await;
            }
        }
    }

    async fn propose(&self, command: SessionCommand) -> Result<ApplyResponse, ProposeError> {
        self.group.propose(command, None, PROPOSE_TIMEOUT).await
    }

    /// Notifies the participants of the result, if the protocol requires it. Delivery is best
    /// effort.
    async fn notify_participants(&self) {
        let look = |session: &Session| {
            let described = protocol(&session.plan.protocol)?;
            let Some(SessionEnd::Finished { settled, summary, result }) = &session.end else {
                return None;
            };
            let result: serde_json::Value = serde_json::from_str(result).unwrap_or_default();
            let params = json!({
                "session": session.id, "protocol": session.plan.protocol,
                "settled": settled, "summary": summary, "result": result,
            });
            let names: Vec<_> = session.places.iter().map(|place| place.agent.clone()).collect();
            described.tells.then(|| (names, params.to_string(), session.call_key("end")))
        };
        let (notified, _) =
            self.group.read_local(|state| state.sessions().get(self.id).and_then(look));
        let Some((names, params, key)) = notified else { return };
        let key: Arc<str> = key.into();
        let notice = |name: Name| {
            let call = RpcCall::new(name, "session.ended", params.clone().into(), NOTIFY_TIMEOUT);
            self.rpc.call(RpcCall { key: Some(Arc::clone(&key)), answered: false, ..call })
        };
        let notified = join_all(names.into_iter().map(notice)).await;
        let lost = notified.iter().filter(|notified| notified.is_err()).count();
        if lost > 0 {
            tracing::debug!(session = self.id, lost, "participants not told what came out");
        }
    }
}

/// Call of a participant, repeated until a response.
struct RepeatedCall {
    rpc: NodeRpc,
    key: Arc<str>,
    method: &'static str,
    params: bytes::Bytes,
    max_answer: usize,
    /// Latest instance that may get the call; `None`: any.
    latest: Option<Epoch>,
    /// `true` if no agent may handle the call a second time.
    has_budget: bool,
    until: Instant,
}

impl RepeatedCall {
    /// Returns the response; pending forever after the deadline, since the end of the round records
    /// missing responses.
    async fn answer(&self, agent: &Name) -> ParticipantAnswer {
        let began = Instant::now();
        loop {
            let left = self.until.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return pending().await;
            }
            let key = Some(Arc::clone(&self.key));
            let signed = true;
            let call = RpcCall::new(agent.clone(), self.method, self.params.clone(), left);
            match self.rpc.call(RpcCall { key, signed, latest: self.latest, ..call }).await {
                Ok(reply) if reply.value.len() > self.max_answer => {
                    let problem = InvalidOption::TooLong { max: self.max_answer };
                    return ParticipantAnswer::Nothing(ParticipantFailure::Malformed { problem });
                }
                Ok(reply) => {
                    let word = String::from_utf8_lossy(&reply.value).into_owned();
                    let CallReply { epoch, node, seal, .. } = reply;
                    return ParticipantAnswer::Word { epoch, node, word, seal };
                }
                Err(AgentCallError::Agent { mut message, .. }) => {
                    message.truncate(message.floor_char_boundary(MAX_MESSAGE));
                    return ParticipantAnswer::Nothing(ParticipantFailure::Declined { message });
                }
                Err(AgentCallError::Stopped { .. }) => {
                    return ParticipantAnswer::Nothing(ParticipantFailure::Gone);
                }
                // The agent may have used its part of the budget.
                Err(AgentCallError::TimedOut { .. }) if self.has_budget => {
                    return ParticipantAnswer::Nothing(ParticipantFailure::Silent);
                }
                Err(AgentCallError::Crashed { .. }) if self.has_budget => {
                    return ParticipantAnswer::Nothing(ParticipantFailure::Gone);
                }
                // A repetition could reach the next instance, which does not know the response.
                Err(AgentCallError::Lost { .. }) if self.has_budget && self.latest.is_none() => {
                    return ParticipantAnswer::Nothing(ParticipantFailure::Gone);
                }
                Err(AgentCallError::Unknown { .. }) if began.elapsed() > UNKNOWN_FOR => {
                    return ParticipantAnswer::Nothing(ParticipantFailure::Gone);
                }
                Err(error) => {
                    tracing::debug!(%agent, %error, "participant is asked again");
                }
            }
            sleep(RETRY_PAUSE.min(left)).await;
        }
    }
}
