//! Runtime of openraft: tokio, with deadlines that wake the process only once.
//!
//! An idle leader waits for the deadline of its next heartbeat several times a second. Tokio's
//! timer wheel would wake the process twice for each of them.

use std::{pin::Pin, time::Duration};

use covey_os::timer::Alarm;
use futures::{
    FutureExt as _,
    future::{BoxFuture, Either, Map, Select, select},
};
use openraft::{AsyncRuntime, Instant as _, OptionalSend, impls::TokioRuntime};
use tokio::time::Instant;

type Wait = BoxFuture<'static, ()>;
/// Outcome of the race between a future and its deadline.
type Race<R, F> = Either<(R, Wait), ((), Pin<Box<F>>)>;
type Timeout<R, F> = Map<Select<Pin<Box<F>>, Wait>, fn(Race<R, F>) -> Result<R, Elapsed>>;

#[derive(Debug)]
pub(super) struct Runtime(TokioRuntime);

#[derive(Debug, thiserror::Error)]
#[error("the deadline has passed")]
pub(super) struct Elapsed;

/// Runs `future` until `wait` ends.
fn race<R, F: Future<Output = R>>(future: F, wait: Wait) -> Timeout<R, F> {
    select(Box::pin(future), wait).map(|race| match race {
        Either::Left((output, _)) => Ok(output),
        Either::Right(_) => Err(Elapsed),
    })
}

impl AsyncRuntime for Runtime {
    type Instant = <TokioRuntime as AsyncRuntime>::Instant;
    type JoinError = <TokioRuntime as AsyncRuntime>::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = <TokioRuntime as AsyncRuntime>::JoinHandle<T>;
    type Mpsc = <TokioRuntime as AsyncRuntime>::Mpsc;
    type Mutex<T: OptionalSend + 'static> = <TokioRuntime as AsyncRuntime>::Mutex<T>;
    type Oneshot = <TokioRuntime as AsyncRuntime>::Oneshot;
    type Sleep = <TokioRuntime as AsyncRuntime>::Sleep;
    type ThreadLocalRng = <TokioRuntime as AsyncRuntime>::ThreadLocalRng;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = Timeout<R, T>;
    type TimeoutError = Elapsed;
    #[cfg(test)]
    type Watch = crate::tests::sim::OrderedWatch;
    #[cfg(not(test))]
    type Watch = <TokioRuntime as AsyncRuntime>::Watch;

    fn new(threads: usize) -> Self {
        Self(TokioRuntime::new(threads))
    }

    fn block_on<F: Future<Output = T>, T>(&mut self, future: F) -> T {
        self.0.block_on(future)
    }

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        TokioRuntime::spawn(Box::pin(future))
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        TokioRuntime::sleep(duration)
    }

    fn sleep_until(deadline: Self::Instant) -> Self::Sleep {
        TokioRuntime::sleep_until(deadline)
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(
        duration: Duration,
        future: F,
    ) -> Self::Timeout<R, F> {
        race(future, Box::pin(TokioRuntime::sleep(duration)))
    }

    /// openraft waits for its next heartbeat with this.
    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        deadline: Self::Instant,
        future: F,
    ) -> Self::Timeout<R, F> {
        // openraft's instant does not reveal the one of tokio that it wraps.
        let remaining = deadline.saturating_duration_since(Self::Instant::now());
        let deadline = Instant::now() + remaining;
        race(future, Box::pin(async move { Alarm::default().sleep_until(deadline).await }))
    }

    fn is_panic(error: &Self::JoinError) -> bool {
        TokioRuntime::is_panic(error)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        TokioRuntime::thread_rng()
    }
}
