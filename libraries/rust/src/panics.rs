//! Turns the panic of a handler into an error with a traceback.

use std::{
    backtrace::{Backtrace, BacktraceStatus},
    cell::Cell,
    future::poll_fn,
    panic::{self, AssertUnwindSafe},
    pin::pin,
    sync::Once,
    task::Poll,
};

use crate::error::{Error, Result};

thread_local! {
    /// Last panic of this thread. Only the panic hook sees its place and its stack.
    static LAST_PANIC: Cell<Option<Error>> = const { Cell::new(None) };
}

/// Awaits `work`, and returns its panic as an error.
pub(crate) async fn catch<T>(work: impl Future<Output = Result<T>>) -> Result<T> {
    static HOOK: Once = Once::new();
    HOOK.call_once(install_hook);

    let mut work = pin!(work);
    poll_fn(|context| {
        panic::catch_unwind(AssertUnwindSafe(|| work.as_mut().poll(context))).unwrap_or_else(|_| {
            // The details are missing if the program has replaced the hook.
            let error = LAST_PANIC
                .take()
                .unwrap_or_else(|| Error::with_code("panic", "panic"));
            Poll::Ready(Err(error))
        })
    })
    .await
}

fn install_hook() {
    let previous_hook = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        let mut traceback = info.to_string();
        let stack = Backtrace::capture();
        if stack.status() == BacktraceStatus::Captured {
            traceback = format!("{traceback}\n{stack}");
        }

        let message = format!("panic: {}", info.payload_as_str().unwrap_or("no message"));
        let error = Error::with_code("panic", message).with_traceback(traceback);
        let _thread_is_ending = LAST_PANIC.try_with(|last| last.set(Some(error)));
        previous_hook(info);
    }));
}
