//! Polling with a timeout.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout_at};

use crate::error::BenchError;

/// Timeout of steps that are not measured; generous enough for a busy machine.
pub(crate) const STEP_TIMEOUT: Duration = Duration::from_secs(60);
/// Polling interval; shorter than the durations that are measured by polling.
const CHECK_INTERVAL: Duration = Duration::from_millis(2);

/// Polls `check` until it succeeds, for at most `within`. The error of `check` describes the
/// current state. A `check` that still runs at the deadline is cancelled.
pub(crate) async fn until<T>(
    what: impl Into<String>,
    within: Duration,
    mut check: impl AsyncFnMut() -> Result<T, String>,
) -> Result<T, BenchError> {
    let deadline = Instant::now() + within;
    let mut state = "no answer".to_owned();
    loop {
        match timeout_at(deadline, check()).await {
            Ok(Ok(result)) => return Ok(result),
            Ok(Err(current_state)) => state = current_state,
            Err(_elapsed) => {}
        }
        if Instant::now() >= deadline {
            return Err(BenchError::TimedOut { what: what.into(), within, state });
        }
        sleep(CHECK_INTERVAL).await;
    }
}
