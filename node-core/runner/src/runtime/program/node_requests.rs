//! Concurrent handling of a program's requests to its node.
//!
//! A program may write JSON-RPC requests to its standard output, for example to call another agent.
//! Each request runs in a task of its own, so that a slow request does not hold up the reading of
//! that output. Responses bypass the program's mailbox, which may be full or closed.
//!
//! A request waits until the earlier changes of the agent's state are saved.

use std::sync::Arc;

use bytes::Bytes;
use covey_types::trace::TraceContext;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot},
    task::JoinSet,
};

use super::request_keys;
use crate::{
    node_api::{NodeApi, NodeApiError, NodeApiResult},
    runtime::{
        instance::Instance,
        json_rpc,
        mailbox::Mailbox,
        resources::RunContext,
        state::{Direction, Mail},
    },
};

/// The only request that never waits for a save: a lease must not end because a standby is slow.
const RENEWAL: &str = "lease.renew";

/// Maximum number of unwritten responses. All but those of the open requests are short rejections.
/// At the limit, the program's output is not read until the program reads its input.
const RESPONSE_CAPACITY: usize = 65_536;

/// Response on its way to the program.
#[derive(Debug)]
pub(crate) struct ResponseLine {
    pub(crate) bytes: Vec<u8>,
    /// Keeps the request open while its response waits; `None` for a rejection.
    pub(crate) permit: Option<OwnedSemaphorePermit>,
}

/// Requests of one instance; dropping the value cancels them.
#[derive(Debug)]
pub(crate) struct NodeRequests {
    agent_api: Arc<dyn NodeApi>,
    pub(crate) instance: Arc<Instance>,
    pub(crate) mailbox: Mailbox,
    responses: mpsc::Sender<ResponseLine>,
    /// One permit for each request that may be open.
    permits: Arc<Semaphore>,
    tasks: JoinSet<()>,
    /// Closes once the last request that had to wait has begun.
    last_waiting: Option<oneshot::Receiver<()>>,
}

/// Request of a program.
#[derive(Debug)]
pub(crate) struct ProgramRequest {
    /// JSON as written by the program.
    pub(crate) id: String,
    pub(crate) method: String,
    pub(crate) params: Bytes,
    pub(crate) trace: Option<TraceContext>,
    /// Id of the call or notice whose handler makes the request.
    pub(crate) cause: Option<u64>,
}

/// What a request waits for. Requests leave in their order, so each also waits for the one before.
#[derive(Debug)]
struct Turn {
    /// Number of the last change before the request; `None` if that is safe.
    change: Option<u64>,
    predecessor: Option<oneshot::Receiver<()>>,
    /// Dropped once the request has begun.
    begun: oneshot::Sender<()>,
}

impl NodeRequests {
    /// Creates the handler, and the receiver of its responses.
    pub(crate) fn new(
        agent_api: &Arc<dyn NodeApi>,
        context: RunContext<'_>,
    ) -> (Self, mpsc::Receiver<ResponseLine>) {
        let (responses, receiver) = mpsc::channel(RESPONSE_CAPACITY);
        let requests = Self {
            agent_api: Arc::clone(agent_api),
            instance: Arc::clone(context.instance),
            mailbox: context.mailbox.clone(),
            responses,
            permits: Arc::new(Semaphore::new(NodeApiError::MAX_CONCURRENT)),
            tasks: JoinSet::new(),
            last_waiting: None,
        };

        (requests, receiver)
    }

    /// Begins a request, and later sends its response. Returns it if too many are open.
    pub(crate) fn serve(&mut self, mut request: ProgramRequest) -> Option<ProgramRequest> {
        // The set keeps finished tasks until they are joined.
        while self.tasks.try_join_next().is_some() {}

        let Ok(permit) = Arc::clone(&self.permits).try_acquire_owned() else {
            return Some(request);
        };

        self.derive_key(&mut request);
        let mail = self.post(&mut request);
        let turn = self.take_turn(&request.method);
        request.trace = request.trace.or_else(|| self.mailbox.trace());

        let instance = Arc::clone(&self.instance);
        let agent_api = Arc::clone(&self.agent_api);
        let responses = self.responses.clone();
        self.tasks.spawn(async move {
            let result = send(&*agent_api, &instance, &request, turn, mail).await;
            let line =
                ResponseLine { bytes: json_rpc::answer(&request.id, result), permit: Some(permit) };
            let _input_closed = responses.send(line).await;
        });
        None
    }

    /// Gives a message the key that it would get again if its cause were retried.
    fn derive_key(&self, request: &mut ProgramRequest) {
        let ProgramRequest { method, params, cause, .. } = request;
        let Some(cause) = cause.filter(|_| request_keys::sends_message(method)) else {
            return;
        };

        let parts = [self.instance.name.as_str().as_bytes(), method.as_bytes(), params];
        if let Some(key) = self.mailbox.derive_key(cause, &parts)
            && let Some(keyed) = request_keys::with_key(params, &key)
        {
            *params = keyed;
        }
    }

    /// Saves a notice or a publication together with the changes before it, so that a successor
    /// that has these changes sends it too. Returns its number in the agent's mail.
    fn post(&self, request: &mut ProgramRequest) -> Option<u64> {
        let state = self.instance.state.as_ref()?;
        let ProgramRequest { method, params, .. } = request;
        if !request_keys::sends_notice(method)
            || !state.gate.has_unsafe_change()
            || !self.mailbox.is_incremental()
        {
            return None;
        }

        // The key keeps a receiver from handling the successor's repetition.
        if let Some(keyed) = request_keys::with_key(params, &request_keys::random_key()?) {
            *params = keyed;
        }
        Some(state.post(Mail {
            direction: Direction::Outgoing,
            method: method.clone(),
            params: serde_json::from_slice(params).ok(),
            key: None,
        }))
    }

    /// Returns what a request has to wait for; `None` if it may leave at once.
    fn take_turn(&mut self, method: &str) -> Option<Turn> {
        let state = self.instance.state.as_ref().filter(|_| method != RENEWAL)?;
        let change = state.gate.pending();
        let mut predecessor = self.last_waiting.take();
        predecessor.take_if(|last| last.try_recv() == Err(oneshot::error::TryRecvError::Closed));
        if change.is_none() && predecessor.is_none() {
            return None;
        }

        let (begun, last_waiting) = oneshot::channel();
        self.last_waiting = Some(last_waiting);
        Some(Turn { change, predecessor, begun })
    }

    /// Answers a request with an error.
    pub(crate) async fn reject(&self, id: &str, error: NodeApiError) {
        let line = ResponseLine { bytes: json_rpc::answer(id, Err(error)), permit: None };
        let _input_closed = self.responses.send(line).await;
    }
}

/// Passes a request to the node in its turn, and then deletes its `mail`.
async fn send(
    node: &dyn NodeApi,
    instance: &Instance,
    request: &ProgramRequest,
    turn: Option<Turn>,
    mail: Option<u64>,
) -> NodeApiResult {
    let ProgramRequest { method, params, trace, .. } = request;
    let begin = || node.request(instance.identity(), method, params.clone(), *trace);
    let Some((turn, state)) = turn.zip(instance.state.as_ref()) else {
        return begin().await;
    };

    let Turn { change, predecessor, begun } = turn;
    if let Some(predecessor) = predecessor {
        let _closed = predecessor.await;
    }
    let saved = match change {
        Some(number) => state.gate.wait_for(number).await,
        None => Ok(()),
    };

    // A program that lives on learns of the failure. Otherwise the request stays in the mail, in
    // case its changes turn out to be saved.
    if let Some(number) = mail.filter(|_| saved.is_err() && !instance.is_stopping()) {
        state.finish_mail(number);
    }
    saved.map_err(|error| NodeApiError {
        code: NodeApiError::FAILED,
        message: format!("The request is held back, because {error}."),
        data: Bytes::new(),
    })?;

    // The first poll hands a message to its link, after which the next request may follow.
    let (result, ()) = tokio::join!(biased; begin(), async { drop(begun) });
    if let Some(number) = mail {
        state.finish_mail(number);
    }
    result
}
