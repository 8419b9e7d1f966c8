//! Threads of a node's runtime.

use std::{future::pending, io, panic::resume_unwind, thread::available_parallelism};

use covey_os::{task::spawn_blocking, timer};
use tokio::runtime::{Builder, Runtime};

/// Creates a runtime with one thread per two CPUs, at least one, and with coalesced timers.
///
/// We use few worker threads, because waking a sleeping thread takes longer than waiting for a
/// running one. The remaining CPUs are left to agent processes, the database and disk I/O.
/// Coalescing lets the operating system fire several timers in one wake-up.
///
/// # Errors
///
/// The operating system cannot create threads.
pub fn runtime() -> io::Result<Runtime> {
    timer::enable_coalescing();

    let processors = available_parallelism().map_or(1, usize::from);
    let threads = (processors / 2).max(1);
    Builder::new_multi_thread()
        .worker_threads(threads)
        .thread_name("covey")
        .enable_all()
        .build()
}

/// Runs a long computation on another thread, so that the heartbeats of the node continue.
pub async fn compute<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    match spawn_blocking(work).await {
        Ok(value) => value,
        Err(error) if error.is_panic() => resume_unwind(error.into_panic()),
        // The runtime is shutting down and is about to drop the caller, so no result is needed.
        Err(_) => pending().await,
    }
}
