//! Expectations about state that takes time to spread.

use std::{fmt::Debug, time::Duration};

use crate::eventually;

/// Timeout of a step. Tests share their machine, so this limit only ends a test that hangs; the
/// benchmark measures speed.
pub const TIMEOUT: Duration = Duration::from_mins(2);

/// Polls until `attempt` succeeds, and returns the result. Fails the test after [`TIMEOUT`].
pub fn await_ok<T, E: Debug>(description: &str, mut attempt: impl FnMut() -> Result<T, E>) -> T {
    eventually(description, TIMEOUT, || attempt().map_err(|error| format!("{error:?}"))).0
}

/// Polls until `read` returns a value, and returns that value.
pub fn await_some<T>(description: &str, mut read: impl FnMut() -> Option<T>) -> T {
    await_ok(description, || read().ok_or("absent"))
}

/// Polls until `read` returns an expected state, and returns that state. A failure prints the last
/// state.
pub fn await_state<T: Debug>(
    description: &str,
    mut read: impl FnMut() -> T,
    is_expected: impl Fn(&T) -> bool,
) -> T {
    await_ok(description, || {
        let state = read();
        if is_expected(&state) { Ok(state) } else { Err(state) }
    })
}

/// Polls until `read` returns `expected`.
pub fn await_eq<T: Debug + PartialEq<U>, U: Debug>(
    description: &str,
    read: impl FnMut() -> T,
    expected: U,
) {
    await_state(&format!("{description} ({expected:?})"), read, move |state| *state == expected);
}

/// Polls until `condition` holds.
pub fn until(description: &str, condition: impl FnMut() -> bool) {
    await_eq(description, condition, true);
}
