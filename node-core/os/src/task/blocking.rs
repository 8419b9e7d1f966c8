//! Work on a thread that may block.
//!
//! Tokio compiles its task machinery anew for each closure that it is given, and Covey has over a
//! hundred. Here Tokio sees a single type. That costs two allocations, which is little beside the
//! wake-up of a thread.

use std::{
    any::Any,
    marker::PhantomData,
    pin::Pin,
    task::{Context, Poll},
};

use tokio::task::{JoinError, JoinHandle};

/// Output of a closure, on its way through code that is compiled only once.
pub type AnyOutput = Box<dyn Any + Send>;

/// Future of the output of [`spawn_blocking`]. The work continues if this is dropped.
#[derive(Debug)]
pub struct BlockingTask<T> {
    handle: JoinHandle<AnyOutput>,
    output: PhantomData<fn() -> T>,
}

/// Starts `work` at once on a thread that may block, like [`tokio::task::spawn_blocking`].
pub fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> BlockingTask<T> {
    let handle = spawn_boxed(Box::new(|| Box::new(work())));
    BlockingTask { handle, output: PhantomData }
}

fn spawn_boxed(work: Box<dyn FnOnce() -> AnyOutput + Send>) -> JoinHandle<AnyOutput> {
    // The log lines of the work belong to the same agent as those of its caller.
    let span = tracing::Span::current();
    tokio::task::spawn_blocking(move || span.in_scope(work))
}

/// Unpacks the output of a closure that returns a `T`.
///
/// # Panics
///
/// If the output has another type.
#[must_use]
#[expect(clippy::expect_used, reason = "the caller has boxed a `T` itself")]
pub fn downcast_output<T: 'static>(output: AnyOutput) -> T {
    *output.downcast().expect("the output has the type of its closure")
}

impl<T: 'static> Future for BlockingTask<T> {
    type Output = Result<T, JoinError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.handle).poll(context).map_ok(downcast_output)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn output_and_panic_reach_the_caller() {
        assert_eq!(spawn_blocking(|| "done").await.unwrap(), "done");
        assert!(
            spawn_blocking::<()>(|| panic!("planted"))
                .await
                .unwrap_err()
                .is_panic()
        );
    }

    #[tokio::test]
    async fn work_runs_although_its_future_is_dropped() {
        let (sender, receiver) = tokio::sync::oneshot::channel();

        drop(spawn_blocking(move || sender.send(7)));

        assert_eq!(receiver.await, Ok(7));
    }
}
