//! Polling with a timeout, and the end of polling threads.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::{Duration, Instant},
};

/// Bounds of the polling interval, which is a tenth of the time waited so far. Each poll costs a node
/// milliseconds of CPU time, so at a constant short interval, waiting tests would fill the machine.
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(20);
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Polls until `check` returns a result. Returns the result and the time taken; the error of
/// `check` describes the current state.
///
/// # Panics
///
/// After `timeout`, with the last state.
pub fn eventually<T>(
    description: &str,
    timeout: Duration,
    mut check: impl FnMut() -> Result<T, String>,
) -> (T, Duration) {
    let start = Instant::now();
    loop {
        let last_state = match check() {
            Ok(result) => return (result, start.elapsed()),
            Err(state) => state,
        };
        assert!(
            start.elapsed() < timeout,
            "not within {timeout:?}: {description}; the last state: {last_state}"
        );
        thread::sleep((start.elapsed() / 10).clamp(MIN_POLL_INTERVAL, MAX_POLL_INTERVAL));
    }
}

/// Sleeps for the duration of an injected fault.
pub fn hold(duration: Duration) {
    thread::sleep(duration);
}

/// Sets a stop flag on drop. A scope waits for its threads even after a panic, so a test that fails
/// without setting their flag would hang.
#[derive(Debug)]
pub struct StopOnDrop<'a>(pub &'a AtomicBool);

impl Drop for StopOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Default number of repetitions of a fault, which is the number that Covey's guarantees state.
const DEFAULT_ROUNDS: u32 = 10;

/// Returns the number of repetitions of a fault: `COVEY_ROUNDS`, or ten by default.
///
/// # Panics
///
/// If the variable holds no number above 0.
#[must_use]
pub fn rounds() -> u32 {
    rounds_or(DEFAULT_ROUNDS)
}

/// Returns the number of repetitions of a fault: `COVEY_ROUNDS`, or else `default_rounds`.
///
/// # Panics
///
/// If the variable holds no number above 0.
#[must_use]
pub fn rounds_or(default_rounds: u32) -> u32 {
    let Some(value) = std::env::var_os("COVEY_ROUNDS") else {
        return default_rounds;
    };
    let rounds = value
        .to_str()
        .and_then(|text| text.parse().ok())
        .filter(|rounds| *rounds > 0);
    rounds.unwrap_or_else(|| panic!("COVEY_ROUNDS={} is not a number", value.display()))
}

/// Returns `true` in a shortened run, in which `COVEY_ROUNDS` is below the default.
#[must_use]
pub fn is_sampled() -> bool {
    rounds() < DEFAULT_ROUNDS
}
