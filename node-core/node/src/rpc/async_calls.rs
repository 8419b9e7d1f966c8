//! Asynchronous calls, whose results the callers fetch later.
//!
//! A caller that does not want to wait gets an [`AsyncHandle`] at once, and asks the same node for
//! the result later. Results are kept in memory only, and are evicted by age, number and size.

use std::{
    collections::{HashMap, VecDeque},
    fmt,
    str::FromStr,
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};

use super::{AgentCallError, CallReply};

/// Maximum number of pending calls and stored results per node.
pub const MAX_ASYNC_CALLS: usize = 10_000;
/// Maximum total size of stored results, in bytes.
const MAX_STORED_LEN: usize = 64 << 20;
/// Retention of a result.
pub const RESULT_TTL: Duration = Duration::from_mins(10);

/// Unguessable handle of an asynchronous call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct AsyncHandle(pub [u8; 8]);

impl fmt::Display for AsyncHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", u64::from_be_bytes(self.0))
    }
}

/// The text is not a valid handle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a handle has 16 hexadecimal digits")]
pub struct AsyncHandleError;

impl FromStr for AsyncHandle {
    type Err = AsyncHandleError;

    fn from_str(text: &str) -> Result<Self, AsyncHandleError> {
        if text.len() != 16 {
            return Err(AsyncHandleError);
        }

        let number = u64::from_str_radix(text, 16).map_err(|_| AsyncHandleError)?;
        Ok(Self(number.to_be_bytes()))
    }
}

covey_types::serde_text!(AsyncHandle);

/// Result of a call; `None` while pending.
pub type AsyncResult = Option<Result<CallReply, AgentCallError>>;

/// Asynchronous calls of one node; cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct AsyncCalls(Arc<Mutex<AsyncState>>);

#[derive(Debug, Default)]
struct AsyncState {
    /// Pending and completed calls.
    calls: HashMap<AsyncHandle, watch::Receiver<AsyncResult>>,
    /// Completed calls, oldest first. Only these can be evicted.
    completed: VecDeque<CompletedCall>,
    /// Total size of the stored results, in bytes.
    len: usize,
}

#[derive(Clone, Copy, Debug)]
struct CompletedCall {
    handle: AsyncHandle,
    completed_at: Instant,
    /// Size of the result, in bytes.
    len: usize,
}

impl AsyncCalls {
    /// Registers a call and returns the slot for its result; `None` if too many calls are pending.
    pub(crate) fn begin(&self, handle: AsyncHandle) -> Option<ResultSlot> {
        let mut state = self.0.lock();
        state.evict();
        if state.calls.len() >= MAX_ASYNC_CALLS {
            return None;
        }

        let (sender, receiver) = watch::channel(None);
        state.calls.insert(handle, receiver);
        Some(ResultSlot { calls: self.clone(), handle, result: sender })
    }

    /// Waits up to `wait` for a call's result. Returns `None` if the handle is unknown or its
    /// result was evicted, and `Some(None)` if the call is still pending.
    pub(crate) async fn wait_for_result(
        &self,
        handle: AsyncHandle,
        wait: Duration,
    ) -> Option<AsyncResult> {
        let mut receiver = {
            let mut state = self.0.lock();
            state.evict();
            state.calls.get(&handle)?.clone()
        };

        match timeout(wait, receiver.wait_for(Option::is_some)).await {
            Ok(Ok(result)) => Some(result.clone()),
            // The node is stopping, so the call never ends.
            Ok(Err(_)) => None,
            // The call is still pending.
            Err(_elapsed) => Some(None),
        }
    }
}

/// Slot for the result of a call.
#[derive(Debug)]
pub(crate) struct ResultSlot {
    calls: AsyncCalls,
    handle: AsyncHandle,
    result: watch::Sender<AsyncResult>,
}

impl ResultSlot {
    /// Stores the result.
    pub(crate) fn store(self, result: Result<CallReply, AgentCallError>) {
        let len = match &result {
            Ok(reply) => reply.value.len(),
            Err(error) => error.size(),
        };

        let mut state = self.calls.0.lock();
        state.completed.push_back(CompletedCall {
            handle: self.handle,
            completed_at: Instant::now(),
            len,
        });
        state.len += len;
        drop(state);

        self.result.send_replace(Some(result));
    }
}

impl AsyncState {
    /// Removes expired results, and the oldest ones beyond the limits.
    fn evict(&mut self) {
        while let Some(&oldest) = self.completed.front() {
            let is_full = self.calls.len() >= MAX_ASYNC_CALLS || self.len > MAX_STORED_LEN;
            if !is_full && oldest.completed_at.elapsed() <= RESULT_TTL {
                break;
            }

            self.completed.pop_front();
            self.calls.remove(&oldest.handle);
            self.len -= oldest.len;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn response_is_awaited_and_retained_for_a_while() {
        let calls = AsyncCalls::default();
        let slot = calls.begin(handle(1)).unwrap();

        assert_eq!(calls.wait_for_result(handle(1), Duration::from_secs(1)).await, Some(None));
        slot.store(Err(AgentCallError::NotJson));
        for _ in 0..2 {
            let result = calls.wait_for_result(handle(1), Duration::ZERO).await;
            assert_eq!(result, Some(Some(Err(AgentCallError::NotJson))));
        }
        tokio::time::advance(RESULT_TTL + Duration::from_secs(1)).await;
        assert_eq!(calls.wait_for_result(handle(1), Duration::ZERO).await, None);
    }

    #[tokio::test]
    async fn pending_calls_are_bounded_and_responses_are_evicted() {
        let calls = AsyncCalls::default();
        let mut slots: Vec<_> = (0..MAX_ASYNC_CALLS)
            .map(|number| calls.begin(handle(number)).unwrap())
            .collect();

        assert!(calls.begin(handle(MAX_ASYNC_CALLS)).is_none());
        slots.remove(0).store(Err(AgentCallError::NotJson));
        assert!(calls.begin(handle(MAX_ASYNC_CALLS)).is_some());
        assert_eq!(calls.wait_for_result(handle(0), Duration::ZERO).await, None);
    }

    #[test]
    fn handles_round_trip() {
        let handle = handle(7);

        assert_eq!(handle.to_string().parse(), Ok(handle));
        for text in ["", "7", "000000000000000g", "00000000000000007"] {
            assert_eq!(text.parse::<AsyncHandle>(), Err(AsyncHandleError), "{text}");
        }
    }

    fn handle(number: usize) -> AsyncHandle {
        AsyncHandle(u64::try_from(number).unwrap().to_be_bytes())
    }
}
