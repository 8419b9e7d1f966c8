//! Runtime of openraft: tokio, without openraft's timeouts for requests.
//!
//! openraft 0.9 limits a request to one heartbeat interval or to the shortest election timeout, and
//! cannot change these limits at run time. [`RaftCalls`](super::peer_client::RaftCalls) derives the
//! timeout of each request from the measured round trips instead.
//!
//! openraft also *ticks* several times a second, to send heartbeats and to start elections. A
//! follower does neither on these ticks, so the runtime holds them back.

use std::{
    pin::Pin,
    sync::{Arc, OnceLock},
    time::Duration,
};

use covey_os::timer::Alarm;
use openraft::{
    AsyncRuntime, Node, OptionalSend, Raft, RaftTypeConfig, ServerState, TokioRuntime,
    metrics::RaftServerMetrics,
};

type Wait = Pin<Box<dyn Future<Output = ()> + Send + Sync>>;
/// Returns a future that completes once a member has a role in which it needs ticks.
type AwaitRole = Box<dyn Fn() -> Wait + Send + Sync>;

tokio::task_local! {
    /// Role of the member to which a task of openraft belongs; empty while that member starts.
    static ROLE: Arc<OnceLock<AwaitRole>>;
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Runtime;

/// Every timeout that openraft sets is raised to at least this. No request takes so long, so in
/// practice those timeouts never fire.
const MIN_TIMEOUT: Duration = Duration::from_mins(5);

/// Runs `create`, which starts a member, and tells the tasks of that member about its role.
pub(super) async fn start<C: RaftTypeConfig<NodeId = u64>, E>(
    create: impl Future<Output = Result<Raft<C>, E>>,
) -> Result<Raft<C>, E> {
    let role = Arc::new(OnceLock::new());
    let raft = ROLE.scope(Arc::clone(&role), create).await?;

    let metrics = raft.server_metrics();
    let await_role: AwaitRole = Box::new(move || {
        let mut metrics = metrics.clone();
        Box::pin(async move {
            // After an error the member has stopped, and the next tick ends the ticking.
            let _ = metrics.wait_for(needs_ticks).await;
        })
    });
    role.get_or_init(|| await_role);
    Ok(raft)
}

/// Returns `false` while the member follows another one, unless it is the only voter: that one
/// elects itself on a tick.
fn needs_ticks<N: Node>(role: &RaftServerMetrics<u64, N>) -> bool {
    let is_following = matches!(role.state, ServerState::Follower | ServerState::Learner)
        && role.current_leader.is_some_and(|leader| leader != role.id);
    !is_following || role.membership_config.membership().voter_ids().eq([role.id])
}

impl AsyncRuntime for Runtime {
    type Instant = <TokioRuntime as AsyncRuntime>::Instant;
    type JoinError = <TokioRuntime as AsyncRuntime>::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = <TokioRuntime as AsyncRuntime>::JoinHandle<T>;
    type OneshotReceiver<T: OptionalSend> = <TokioRuntime as AsyncRuntime>::OneshotReceiver<T>;
    type OneshotReceiverError = <TokioRuntime as AsyncRuntime>::OneshotReceiverError;
    type OneshotSender<T: OptionalSend> = <TokioRuntime as AsyncRuntime>::OneshotSender<T>;
    type Sleep = Wait;
    type ThreadLocalRng = <TokioRuntime as AsyncRuntime>::ThreadLocalRng;
    type Timeout<R, T: Future<Output = R> + OptionalSend> =
        <TokioRuntime as AsyncRuntime>::Timeout<R, T>;
    type TimeoutError = <TokioRuntime as AsyncRuntime>::TimeoutError;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        let role = ROLE.try_with(Arc::clone).unwrap_or_default();
        TokioRuntime::spawn(ROLE.scope(role, Box::pin(future)))
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        Box::pin(TokioRuntime::sleep(duration))
    }

    /// openraft calls this only to wait for its next tick.
    fn sleep_until(deadline: Self::Instant) -> Self::Sleep {
        let role = ROLE
            .try_with(|role| role.get().map(|await_role| await_role()))
            .ok()
            .flatten();
        Box::pin(async move {
            if let Some(role) = role {
                role.await;
            }
            Alarm::default().sleep_until(deadline).await;
        })
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(
        duration: Duration,
        future: F,
    ) -> Self::Timeout<R, F> {
        TokioRuntime::timeout(duration.max(MIN_TIMEOUT), future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        deadline: Self::Instant,
        future: F,
    ) -> Self::Timeout<R, F> {
        TokioRuntime::timeout_at(deadline, future)
    }

    fn is_panic(error: &Self::JoinError) -> bool {
        TokioRuntime::is_panic(error)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        TokioRuntime::thread_rng()
    }

    fn oneshot<T: OptionalSend>() -> (Self::OneshotSender<T>, Self::OneshotReceiver<T>) {
        TokioRuntime::oneshot()
    }
}
