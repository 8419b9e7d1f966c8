//! Threads of a node's runtime.

use std::{io, thread::available_parallelism};

use covey_os::timer;
use tokio::runtime::{Builder, Runtime};

/// Creates a runtime with one thread per two CPUs, at least one, and with coalesced timers.
///
/// Few worker threads suffice, because waking another thread delays a task more than waiting in the
/// queue of a running one. Agent processes, the database and disk I/O have separate threads, which
/// use the remaining CPUs.
///
/// # Errors
///
/// The operating system cannot create threads.
pub fn runtime() -> io::Result<Runtime> {
    timer::enable_coalescing();
    let processors = available_parallelism().map_or(1, usize::from);
    let threads = (processors / 2).max(1);
    Builder::new_multi_thread().worker_threads(threads).thread_name("covey").enable_all().build()
}
