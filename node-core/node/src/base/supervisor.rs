//! Supervision of the node's long-lived tasks.
//!
//! A task that panics is created again after a pause, and the node lists the panic as a problem.
//! Without the restart, the node would look healthy, and the other members would keep leaving work
//! to it that it no longer does.
//!
//! # Invariants
//!
//! - **V1 No silent end.** After a panic, a long-lived task runs again, or the node stops.

#[cfg(test)]
pub(crate) mod faults;
#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_os::task::{TaskPanic, TaskSet, catch_panic};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

/// Pause before the first restart. It doubles with each consecutive panic.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
/// Longest pause before a restart. A task that has run for this long counts as recovered.
const MAX_PAUSE: Duration = Duration::from_mins(1);
/// Consecutive restarts of a task before the node stops. The pauses add up to seven minutes, which
/// gives a person time to remove whatever input causes the panic.
const MAX_RESTARTS: u32 = 15;
/// Time for which a panic is listed as a problem.
const PROBLEM_TTL: Duration = Duration::from_hours(1);

/// Owner of the long-lived tasks of a node; cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Supervisor {
    tasks: TaskSet,
    panics: Arc<Mutex<Panics>>,
    #[cfg(test)]
    pub(crate) faults: faults::Faults,
}

#[derive(Debug, Default)]
struct Panics {
    /// Latest restart of each task, by the name of the task.
    restarted: BTreeMap<&'static str, TaskRestart>,
    /// First panic that stops the node.
    fatal: Option<TaskPanic>,
}

/// Cause and time of a restart.
#[derive(Debug)]
struct TaskRestart {
    panic: TaskPanic,
    panicked_at: Instant,
}

impl Supervisor {
    /// Spawns a future from [`Self::supervise`] or [`Self::critical`]. The future is aborted when
    /// the node stops.
    pub(crate) fn spawn(&self, future: impl Future<Output = ()> + Send + 'static) {
        self.tasks.spawn(future);
    }

    /// Returns a future that runs the task `name` until the task returns.
    ///
    /// After a panic, `create` makes a new task, which must be able to rebuild its state. Too many
    /// consecutive panics stop the node.
    pub fn supervise<C, F>(
        &self,
        name: &'static str,
        mut create: C,
    ) -> impl Future<Output = ()> + use<C, F>
    where
        C: FnMut() -> F,
        F: Future<Output = ()>,
    {
        let supervisor = self.clone();

        async move {
            let mut restarts = 0;
            loop {
                let started = Instant::now();
                let Err(panic) = supervisor.run(name, create()).await else {
                    return;
                };

                // The task ran long enough to count as recovered, so start the backoff over.
                if started.elapsed() >= MAX_PAUSE {
                    restarts = 0;
                }
                if restarts == MAX_RESTARTS {
                    supervisor.record_fatal(panic);
                    return;
                }

                tracing::error!(task = name, panic = panic.message, restarts, "restarting a task");
                let restart = TaskRestart { panic, panicked_at: Instant::now() };
                supervisor.panics.lock().restarted.insert(name, restart);

                let pause = MAX_PAUSE.min(FIRST_PAUSE * (1 << restarts));
                sleep(pause).await;
                restarts += 1;
            }
        }
    }

    /// Returns a future that runs a task whose state cannot be rebuilt. Its panic stops the node.
    pub(crate) fn critical<F: Future<Output = ()>>(
        &self,
        name: &'static str,
        task: F,
    ) -> impl Future<Output = ()> + use<F> {
        let supervisor = self.clone();
        let task = self.run(name, task);

        async move {
            if let Err(panic) = task.await {
                supervisor.record_fatal(panic);
            }
        }
    }

    /// Returns the latest panic of each task that was restarted recently.
    pub(crate) fn recent_panics(&self) -> Vec<TaskPanic> {
        let mut panics = self.panics.lock();
        panics
            .restarted
            .retain(|_, restart| restart.panicked_at.elapsed() < PROBLEM_TTL);
        panics
            .restarted
            .values()
            .map(|restart| restart.panic.clone())
            .collect()
    }

    /// Returns the panic for which the node has to stop.
    pub(crate) fn fatal_panic(&self) -> Option<TaskPanic> {
        self.panics.lock().fatal.clone()
    }

    /// Aborts the spawned tasks, and waits until they have ended.
    pub(crate) async fn shutdown(&self) {
        self.tasks.shutdown().await;
    }

    /// Runs a task once, and turns its panic into an error.
    fn run<F: Future<Output = ()>>(
        &self,
        name: &'static str,
        task: F,
    ) -> impl Future<Output = Result<(), TaskPanic>> + use<F> {
        #[cfg(test)]
        let task = self.faults.attach(name, task);
        catch_panic(name, task)
    }

    /// Records `panic` as the reason to stop the node, unless an earlier panic is recorded.
    fn record_fatal(&self, panic: TaskPanic) {
        self.panics.lock().fatal.get_or_insert(panic);
    }
}
