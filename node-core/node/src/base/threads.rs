//! Threads of a node's runtime.

use std::{io, thread::available_parallelism};

use tokio::runtime::{Builder, Runtime};

/// Creates a runtime with one thread per two CPUs, at least one.
///
/// Waking another thread costs a task more than waiting for its turn. Agent processes, the database
/// and slow disks have separate threads, which use the remaining CPUs.
///
/// # Errors
///
/// The operating system cannot create threads.
pub fn runtime() -> io::Result<Runtime> {
    let processors = available_parallelism().map_or(1, usize::from);
    let threads = (processors / 2).max(1);
    Builder::new_multi_thread().worker_threads(threads).thread_name("covey").enable_all().build()
}
