//! Asynchronous tasks with an owner.
//!
//! A task of Tokio outlives its handle, and its panic goes unnoticed. Here, a task ends with the
//! [`Task`] or the [`TaskSet`] that owns it, and the set reports the panic of a critical task.

mod blocking;

use std::{
    any::Any,
    future::poll_fn,
    mem,
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError},
    task::{Context, Poll},
};

use tokio::{
    runtime::Handle,
    task::{JoinError, JoinHandle, JoinSet},
};

pub use self::blocking::{AnyOutput, BlockingTask, downcast_output, spawn_blocking};

/// Handle of a task that is aborted when the handle is dropped.
#[derive(Debug)]
#[must_use = "dropping the handle aborts the task"]
pub struct Task<T = ()>(JoinHandle<T>);

/// Tasks with a common owner; cheap to clone. Dropping the last clone aborts them.
#[derive(Clone, Debug, Default)]
pub struct TaskSet {
    members: Arc<Mutex<Members>>,
    /// First panic of a critical task.
    panic: Arc<OnceLock<TaskPanic>>,
}

/// Tasks of a `TaskSet`, shared by its clones.
#[derive(Debug, Default)]
struct Members {
    tasks: Vec<Task>,
    /// Number of tasks at which the finished ones are removed.
    sweep_at: usize,
    is_shut_down: bool,
}

/// Panic of a named task.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the task \"{task}\" panicked: {message}")]
pub struct TaskPanic {
    /// Name of the task.
    pub task: &'static str,
    /// Panic message.
    pub message: String,
}

impl<T: Send + 'static> Task<T> {
    /// Spawns a task on the current runtime.
    pub fn spawn(future: impl Future<Output = T> + Send + 'static) -> Self {
        // With one type of future, Tokio's code for a task is not compiled for each caller.
        let future: Pin<Box<dyn Future<Output = T> + Send>> = Box::pin(future);
        Self(tokio::spawn(future))
    }

    /// Spawns a task on `runtime`.
    pub fn spawn_on(future: impl Future<Output = T> + Send + 'static, runtime: &Handle) -> Self {
        let future: Pin<Box<dyn Future<Output = T> + Send>> = Box::pin(future);
        Self(runtime.spawn(future))
    }
}

impl<T> Task<T> {
    /// Aborts the task at its next suspension. Await the handle to wait until the future of the
    /// task has been dropped.
    pub fn abort(&self) {
        self.0.abort();
    }

    /// Returns `true` once the task has returned, panicked or been aborted.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        self.0.is_finished()
    }
}

impl<T> Future for Task<T> {
    type Output = Result<T, JoinError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.0).poll(context)
    }
}

impl<T> Drop for Task<T> {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl TaskSet {
    /// Spawns a task on the current runtime. A panic ends only this task and is not reported, which
    /// suits a task that serves one request or connection.
    pub fn spawn(&self, future: impl Future<Output = ()> + Send + 'static) {
        self.insert(Task::spawn(future));
    }

    /// Spawns a task like [`Self::spawn`], on `runtime`.
    pub fn spawn_on(&self, future: impl Future<Output = ()> + Send + 'static, runtime: &Handle) {
        self.insert(Task::spawn_on(future, runtime));
    }

    /// Spawns a *critical* task, one that the owner cannot work without. If it panics,
    /// [`Self::panic`] reports that.
    pub fn spawn_critical(
        &self,
        name: &'static str,
        future: impl Future<Output = ()> + Send + 'static,
    ) {
        self.spawn(self.critical(name, future));
    }

    /// Wraps a future so that this set reports its panic, for a critical task that the caller
    /// spawns elsewhere.
    pub fn critical<F: Future<Output = ()>>(
        &self,
        name: &'static str,
        future: F,
    ) -> impl Future<Output = ()> + use<F> {
        let first_panic = Arc::clone(&self.panic);
        let future = catch_panic(name, future);

        async move {
            if let Err(panic) = future.await {
                first_panic.get_or_init(|| panic);
            }
        }
    }

    /// Returns the first panic of a critical task.
    #[must_use]
    pub fn panic(&self) -> Option<TaskPanic> {
        self.panic.get().cloned()
    }

    /// Waits until all tasks have ended. Dropping the future aborts the tasks that it is waiting
    /// for.
    pub async fn join(&self) {
        // More tasks may be spawned during the wait, so the list is taken until it stays empty.
        loop {
            let tasks = mem::take(&mut self.members().tasks);
            if tasks.is_empty() {
                return;
            }

            for task in tasks {
                // A task that was aborted or has panicked has ended too.
                let _ = task.await;
            }
        }
    }

    /// Aborts all tasks and waits until their futures are dropped. Later tasks are aborted at once.
    pub async fn shutdown(&self) {
        {
            let mut members = self.members();
            members.is_shut_down = true;
            for task in &members.tasks {
                task.abort();
            }
        }

        self.join().await;
    }

    fn insert(&self, task: Task) {
        let mut members = self.members();
        if members.is_shut_down {
            // Dropping the handle aborts the task.
            return;
        }

        // Finished tasks are removed whenever the list has doubled, which costs constant amortized
        // time per task.
        if members.tasks.len() >= members.sweep_at {
            members.tasks.retain(|task| !task.is_finished());
            members.sweep_at = 2 * members.tasks.len();
        }

        members.tasks.push(task);
    }

    fn members(&self) -> MutexGuard<'_, Members> {
        self.members.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Runs the future of the task `name`, and yields its panic as an error.
pub fn catch_panic<F: Future>(
    name: &'static str,
    future: F,
) -> impl Future<Output = Result<F::Output, TaskPanic>> {
    let mut future = Box::pin(future);

    poll_fn(move |context| {
        let outcome = catch_unwind(AssertUnwindSafe(|| future.as_mut().poll(context)));
        match outcome {
            Ok(poll) => poll.map(Ok),
            Err(payload) => {
                let message = panic_message(&*payload);
                Poll::Ready(Err(TaskPanic { task: name, message }))
            }
        }
    })
}

/// Returns the output of a task that has ended, or `None` if it was aborted. A panic of the task
/// continues in the caller.
pub fn propagate_panic<T>(result: Result<T, JoinError>) -> Option<T> {
    match result {
        Ok(output) => Some(output),
        Err(error) => match error.try_into_panic() {
            Ok(payload) => resume_unwind(payload),
            Err(_aborted) => None,
        },
    }
}

/// Removes the tasks that have ended from a set. If one of them panicked, the panic continues in
/// the caller.
pub fn reap(tasks: &mut JoinSet<()>) {
    while let Some(result) = tasks.try_join_next() {
        propagate_panic(result);
    }
}

/// Extracts the message of a panic, which is a `&str` for a literal and a `String` if formatted.
fn panic_message(payload: &(dyn Any + Send)) -> String {
    if let Some(text) = payload.downcast_ref::<&str>() {
        (*text).to_owned()
    } else if let Some(text) = payload.downcast_ref::<String>() {
        text.clone()
    } else {
        "no message".to_owned()
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use tokio::{sync::oneshot, task::yield_now};

    use super::*;

    #[tokio::test]
    async fn tasks_end_with_their_owners() {
        let (first, first_dropped) = endless_future();
        let (second, second_dropped) = endless_future();
        let task = Task::spawn(first);
        let tasks = TaskSet::default();
        tasks.spawn(second);

        drop((task, tasks));

        assert!(first_dropped.await.is_err() && second_dropped.await.is_err());
    }

    #[tokio::test]
    async fn shutdown_ends_running_and_later_tasks() {
        let (running, mut running_dropped) = endless_future();
        let (later, later_dropped) = endless_future();
        let tasks = TaskSet::default();
        tasks.spawn(running);

        tasks.shutdown().await;
        assert_eq!(running_dropped.try_recv(), Err(oneshot::error::TryRecvError::Closed));

        tasks.spawn(later);
        assert!(later_dropped.await.is_err());
    }

    #[tokio::test]
    async fn only_the_panic_of_a_critical_task_is_reported() {
        let tasks = TaskSet::default();
        tasks.spawn(async { panic!("one request") });
        tasks.join().await;
        assert_eq!(tasks.panic(), None);

        tasks.spawn_critical("writer", async { panic!("planted") });
        tasks.join().await;

        assert_eq!(tasks.panic().unwrap().to_string(), "the task \"writer\" panicked: planted");
    }

    #[tokio::test]
    async fn panic_of_a_child_continues_in_its_parent() {
        let parent = async {
            let mut children = JoinSet::new();
            children.spawn(async { panic!("planted") });
            while !children.is_empty() {
                yield_now().await;
                reap(&mut children);
            }
        };

        assert_eq!(catch_panic("parent", parent).await.unwrap_err().message, "planted");
    }

    #[tokio::test]
    async fn finished_tasks_do_not_accumulate() {
        let tasks = TaskSet::default();

        for _ in 0..100 {
            let (sender, ended) = oneshot::channel::<()>();
            tasks.spawn(async move { drop(sender) });
            ended.await.unwrap_err();
        }

        assert_eq!(tasks.members().tasks.len(), 1);
    }

    /// Returns a future that never ends, and a channel that closes when the future is dropped.
    fn endless_future() -> (impl Future<Output = ()>, oneshot::Receiver<()>) {
        let (sender, dropped) = oneshot::channel();
        let future = async move {
            let _sender = sender;
            pending::<()>().await;
        };
        (future, dropped)
    }
}
