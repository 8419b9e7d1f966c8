//! Deduplication of calls with an idempotency key: the responses of local agents are stored for a
//! limited time, and returned to retries.
//!
//! The first call under a key is executed, and every retry waits for the result of that execution.
//! When an agent moves, its stored responses are exported to the next node, so that a retry that
//! arrives there is not executed again.

use std::{
    collections::{BTreeMap, HashMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use covey_types::Name;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::{sync::watch, time::Instant};

use super::{AgentMessage, MAX_BODY_LEN, RpcFault, error::as_bytes};

/// Maximum number of stored responses: a thousand per second for ten seconds, or one per second for
/// hours.
const MAX_RESPONSES: usize = 10_000;
/// Maximum total size of stored responses, in bytes.
const MAX_RESPONSES_LEN: usize = 64 << 20;
/// Retention of a response: callers retry for some minutes at most.
const RESPONSE_TTL: Duration = Duration::from_mins(10);

/// Result of a call; `None` until the call ends.
type PendingResult = Option<Result<Bytes, RpcFault>>;

/// Progress of a call.
#[derive(Clone, Debug)]
pub(super) struct KeyedProgress {
    /// Set once the agent has begun the call, or the call is over.
    pub(super) begun: watch::Receiver<bool>,
    pub(super) result: watch::Receiver<PendingResult>,
}

/// Identity of a call. Each agent has its own space of idempotency keys.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct KeyedCallId {
    agent: Name,
    key: Arc<str>,
}

/// Sliding window of recent idempotency keys: those of the calls in progress, and of the calls
/// whose response is still stored.
#[derive(Clone, Debug, Default)]
pub(super) struct KeyWindow(Arc<Mutex<KeyState>>);

#[derive(Debug, Default)]
struct KeyState {
    calls: HashMap<KeyedCallId, KeyEntry>,
    /// Answered calls, oldest first.
    answered: VecDeque<AnsweredCall>,
    /// Total size of the responses, in bytes.
    len: usize,
}

/// Call whose response is stored, and will be evicted in its turn.
#[derive(Debug)]
struct AnsweredCall {
    id: KeyedCallId,
    answered_at: Instant,
    /// Size of the response and its key, in bytes.
    len: usize,
}

#[derive(Clone, Debug)]
struct KeyEntry {
    /// Digest of the message, which tells a retry from a different call under the same key.
    digest: blake3::Hash,
    progress: KeyedProgress,
}

/// Stored response, in the form in which it is sent to an agent's new node.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct StoredResponse {
    pub(super) key: String,
    /// Digest of the message.
    digest: [u8; 32],
    /// Result as JSON; empty with a fault.
    #[serde(with = "as_bytes")]
    value: Bytes,
    fault: Option<RpcFault>,
}

impl StoredResponse {
    /// Upper bound of the encoded size of the key, the digest and the lengths, in bytes.
    const OVERHEAD: usize = 160;

    /// Returns an upper bound of the encoded size in bytes.
    fn size(&self) -> usize {
        Self::OVERHEAD + self.value.len() + self.fault.as_ref().map_or(0, RpcFault::size)
    }
}

/// Admission of a call with a key.
#[derive(Debug)]
pub(super) enum KeyAdmission {
    /// First call under the key; the receiver has to execute the call.
    First(KeyedExecution, KeyedProgress),
    /// Retry of an earlier call, whose result the caller shares.
    Retry(KeyedProgress),
    /// A different call already used the key.
    Reused,
}

/// Execution of the first call under a key. Dropping it without a result releases the key.
#[derive(Debug)]
pub(super) struct KeyedExecution {
    window: KeyWindow,
    id: KeyedCallId,
    result: watch::Sender<PendingResult>,
    /// Set when the agent begins the call.
    pub(super) begun: watch::Sender<bool>,
    /// `true` once the response is stored in the window.
    is_stored: bool,
}

impl KeyWindow {
    /// Registers a call to `name` under `key`.
    pub(super) fn enter(
        &self,
        name: &Name,
        key: &Arc<str>,
        message: &AgentMessage,
    ) -> KeyAdmission {
        let id = KeyedCallId { agent: name.clone(), key: Arc::clone(key) };
        self.admit(id, digest(message))
    }

    /// Takes the key for a new execution, unless an earlier call already holds it.
    fn admit(&self, id: KeyedCallId, message_digest: blake3::Hash) -> KeyAdmission {
        let mut state = self.0.lock();
        state.evict(Instant::now());

        if let Some(entry) = state.calls.get(&id) {
            if entry.digest != message_digest {
                return KeyAdmission::Reused;
            }
            return KeyAdmission::Retry(entry.progress.clone());
        }

        let (result_sender, result) = watch::channel(None);
        let (begun_sender, begun) = watch::channel(false);
        let progress = KeyedProgress { begun, result };
        let entry = KeyEntry { digest: message_digest, progress: progress.clone() };
        state.calls.insert(id.clone(), entry);
        drop(state);

        let execution = KeyedExecution {
            window: self.clone(),
            id,
            result: result_sender,
            begun: begun_sender,
            is_stored: false,
        };
        KeyAdmission::First(execution, progress)
    }

    /// Returns one page of responses of an agent that is suspended for a move, ordered by key. The
    /// page begins after the key `after`, and fits into a frame.
    ///
    /// A response that is too big for a frame becomes [`RpcFault::TooBig`], so that its call is not
    /// executed again.
    pub(super) async fn export(&self, name: &Name, after: &str) -> Vec<StoredResponse> {
        let mut page = Vec::new();
        let mut page_len = 0;

        for (key, KeyEntry { digest, mut progress }) in self.begun_calls(name, after) {
            // The agent has answered, but the task of the call may not have stored the result yet.
            let result = progress.result.wait_for(Option::is_some).await;
            let (value, fault) = match result.ok().and_then(|result| result.clone()) {
                Some(Ok(value)) => (value, None),
                Some(Err(fault @ (RpcFault::Agent { .. } | RpcFault::TooBig))) => {
                    (Bytes::new(), Some(fault))
                }
                // The agent gave no response, so the next node may execute a retry.
                _ => continue,
            };

            let mut response = StoredResponse { key, digest: digest.into(), value, fault };
            if response.size() > MAX_BODY_LEN {
                response.value = Bytes::new();
                response.fault = Some(RpcFault::TooBig);
            }

            page_len += response.size();
            if page_len > MAX_BODY_LEN {
                break;
            }
            page.push(response);
        }

        page
    }

    /// Returns the calls that an agent has begun or answered, under the keys that follow `after`.
    fn begun_calls(&self, name: &Name, after: &str) -> BTreeMap<String, KeyEntry> {
        let mut state = self.0.lock();
        state.evict(Instant::now());

        state
            .calls
            .iter()
            .filter(|(id, _)| id.agent == *name && *id.key > *after)
            .filter(|(_, entry)| *entry.progress.begun.borrow())
            .map(|(id, entry)| (id.key.to_string(), entry.clone()))
            .collect()
    }

    /// Stores a response that an agent gave on its former node, unless the key is in use here.
    pub(super) fn import(&self, name: &Name, response: StoredResponse) {
        let StoredResponse { key, digest, value, fault } = response;
        let id = KeyedCallId { agent: name.clone(), key: key.into() };
        // Treat the response as a call that finishes at once, which stores it like any other.
        let KeyAdmission::First(execution, _) = self.admit(id, digest.into()) else {
            return;
        };

        match fault {
            Some(fault) => execution.finish(Err(fault)),
            None => execution.finish(Ok(value)),
        }
    }
}

impl KeyedExecution {
    pub(super) fn key(&self) -> &str {
        &self.id.key
    }

    /// Publishes the result to all waiting callers. The result is also stored for retries if the
    /// agent itself responded.
    pub(super) fn finish(mut self, result: Result<Bytes, RpcFault>) {
        self.is_stored = match &result {
            Ok(_) | Err(RpcFault::Agent { .. } | RpcFault::TooBig) => true,
            // The call was not executed, or its outcome is unknown: a repeated call may try again.
            Err(
                RpcFault::NotHere
                | RpcFault::Busy
                | RpcFault::Refused
                | RpcFault::NotJson
                | RpcFault::Crashed
                | RpcFault::TimedOut
                | RpcFault::KeyReused
                | RpcFault::Unfinished,
            ) => false,
        };

        if self.is_stored {
            let response_len = match &result {
                Ok(value) => value.len(),
                Err(fault) => fault.size(),
            };
            let len = response_len + self.id.key.len();

            let mut state = self.window.0.lock();
            let call = AnsweredCall { id: self.id.clone(), answered_at: Instant::now(), len };
            state.answered.push_back(call);
            state.len += len;
        }
        self.publish(result);
    }

    /// Publishes the result to all waiting callers, without storing it.
    pub(super) fn publish(self, result: Result<Bytes, RpcFault>) {
        if !self.is_stored {
            // Releases the key before publishing the result, since callers may retry immediately.
            self.window.0.lock().calls.remove(&self.id);
        }

        self.result.send_replace(Some(result));
    }
}

impl Drop for KeyedExecution {
    fn drop(&mut self) {
        // Wakes the callers that still wait for the agent to begin.
        self.begun.send_replace(true);

        // Release the key only if `finish` never ran. Otherwise `finish` has either stored the
        // response, or released the key itself, and the entry may now belong to a retry.
        let is_unfinished = !self.is_stored && self.result.borrow().is_none();
        if is_unfinished {
            self.window.0.lock().calls.remove(&self.id);
        }
    }
}

impl KeyState {
    /// Removes expired responses, and the oldest ones beyond the limits.
    fn evict(&mut self, now: Instant) {
        while let Some(oldest) = self.answered.front() {
            let is_over_limit = self.answered.len() > MAX_RESPONSES || self.len > MAX_RESPONSES_LEN;
            let has_expired = now.duration_since(oldest.answered_at) > RESPONSE_TTL;
            if !is_over_limit && !has_expired {
                break;
            }

            self.calls.remove(&oldest.id);
            self.len -= oldest.len;
            self.answered.pop_front();
        }
    }
}

/// Hashes the parts of a message that a retry must repeat exactly.
fn digest(message: &AgentMessage) -> blake3::Hash {
    let mut hasher = blake3::Hasher::new();
    hasher.update(&[u8::from(message.expects_response)]);
    // The length marks where the method ends and the parameters begin.
    hasher.update(&(message.method.len() as u64).to_le_bytes());
    hasher.update(message.method.as_bytes());
    hasher.update(&message.params);
    hasher.finalize()
}

#[cfg(test)]
mod tests {
    use covey_types::agent::TaskPriority;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn old_responses_expire() {
        let window = KeyWindow::default();
        enter_first(&window, "k").finish(Ok(Bytes::from_static(b"1")));
        assert!(matches!(
            window.enter(&name(), &"k".into(), &message("a")),
            KeyAdmission::Retry(_)
        ));

        tokio::time::advance(RESPONSE_TTL + Duration::from_secs(1)).await;

        drop(enter_first(&window, "k"));
    }

    #[tokio::test]
    async fn oldest_responses_are_evicted_above_the_limit() {
        let window = KeyWindow::default();
        for number in 0..=MAX_RESPONSES {
            enter_first(&window, &number.to_string()).finish(Ok(Bytes::new()));
        }

        drop(enter_first(&window, "0"));
        assert!(matches!(
            window.enter(&name(), &"1".into(), &message("a")),
            KeyAdmission::Retry(_)
        ));
        assert_eq!(window.0.lock().answered.len(), MAX_RESPONSES);
    }

    #[tokio::test]
    async fn total_size_of_responses_is_bounded() {
        let window = KeyWindow::default();
        let response = Bytes::from(vec![b'1'; 1 << 20]);
        for number in 0..100 {
            enter_first(&window, &number.to_string()).finish(Ok(response.clone()));
        }

        drop(enter_first(&window, "0"));
        assert!(window.0.lock().len <= MAX_RESPONSES_LEN);
    }

    #[tokio::test]
    async fn unexecuted_call_may_be_retried() {
        let window = KeyWindow::default();
        for fault in [RpcFault::NotHere, RpcFault::Busy, RpcFault::Crashed, RpcFault::TimedOut] {
            enter_first(&window, "k").finish(Err(fault));
        }
        drop(enter_first(&window, "k"));
        enter_first(&window, "k").finish(Ok(Bytes::new()));
    }

    #[tokio::test]
    async fn export_has_pages_of_answered_calls_that_fit_a_frame() {
        let window = KeyWindow::default();
        for (key, len) in [("c", 600_000), ("b", MAX_BODY_LEN), ("a", 600_000), ("d", 1)] {
            enter_first(&window, key).finish(Ok(vec![b'1'; len].into()));
        }
        let _held_back = enter_first(&window, "e");
        let keys = async |name: Name, after: &str| -> String {
            window
                .export(&name, after)
                .await
                .into_iter()
                .map(|response| response.key)
                .collect()
        };

        assert_eq!(keys(name(), "").await, "ab");
        assert_eq!(keys(name(), "b").await, "cd");
        assert_eq!(keys(name(), "d").await, "");
        assert_eq!(keys(Name::new("stranger").unwrap(), "").await, "");
    }

    /// Registers a call under `key`, and panics unless the window treats it as the first one.
    fn enter_first(window: &KeyWindow, key: &str) -> KeyedExecution {
        match window.enter(&name(), &key.into(), &message("a")) {
            KeyAdmission::First(execution, _) => execution,
            admission @ (KeyAdmission::Retry(_) | KeyAdmission::Reused) => panic!("{admission:?}"),
        }
    }

    fn message(method: &str) -> AgentMessage {
        let priority = TaskPriority::default();
        let begun = None;
        let method = method.into();
        let params = Bytes::new();
        AgentMessage {
            method,
            params,
            key: None,
            expects_response: true,
            priority,
            begun,
            trace: None,
        }
    }

    fn name() -> Name {
        Name::new("agent").unwrap()
    }
}
