//! Guards of nodes, with test doubles for the calls.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use covey_cluster_logic::{
    call_limits::{
        self, GuardError, Quota, QuotaRequest, QuotaState, Quotas, Shortage, TokenGrant,
    },
    settings::Values,
};
use covey_types::{Name, NodeId};
use futures::future::BoxFuture;
use tokio::time::{Instant, sleep};

use super::{Guard, Outcome, Permit, Rules, TokenSource};

const SUCCEEDED: Outcome = Outcome { result: call_limits::CallResult::Succeeded, ran: true };
const FAILED: Outcome = Outcome { result: call_limits::CallResult::Failed, ran: true };
const UNSENT: Outcome = Outcome { result: call_limits::CallResult::Inconclusive, ran: false };

#[tokio::test(start_paused = true)]
async fn guards_refuse_in_order_and_return_acquired_permits() {
    let guard = guard(&Values {
        rates: "agent.call:* 1/m burst 3".parse().unwrap(),
        breaker_failures: 1,
        calls_concurrency: 1,
        calls_queue: 0,
        ..Values::default()
    });

    let permit = enter(&guard, "a").await.unwrap();
    assert!(matches!(enter(&guard, "a").await, Err(GuardError::Bulkhead { running: 1, .. })));
    permit.finish(FAILED, Instant::now());
    assert!(matches!(enter(&guard, "a").await, Err(GuardError::Breaker { .. })));
    // Both refused calls returned their tokens, so two of three are left.
    enter(&guard, "b").await.unwrap().finish(SUCCEEDED, Instant::now());
    enter(&guard, "b").await.unwrap().finish(UNSENT, Instant::now());
    enter(&guard, "b").await.unwrap().finish(SUCCEEDED, Instant::now());

    let Err(GuardError::Rate { actor, operation, retry_ms, shortage }) = enter(&guard, "a").await
    else {
        panic!("the rate limit is exhausted, and is checked first")
    };
    assert_eq!((&*actor, &*operation, shortage), ("operator", "agent.call:*", Shortage::Rate));
    assert_eq!(retry_ms, 60_000);
}

#[tokio::test(start_paused = true)]
async fn call_waits_in_the_queue_until_another_ends() {
    let guard = single_slot_guard(5);
    let first = enter(&guard, "a").await.unwrap();
    let queued_call = tokio::spawn(enter_timed(guard.clone(), "a"));
    sleep(Duration::from_millis(300)).await;
    assert_eq!(counts(&guard), (1, 1));

    first.finish(SUCCEEDED, Instant::now());

    let (permit, wait_time) = queued_call.await.unwrap();
    permit.unwrap().finish(SUCCEEDED, Instant::now());
    assert_eq!(wait_time, Duration::from_millis(300));
    assert!(
        guard
            .view()
            .gates
            .iter()
            .all(|gate| (gate.running, gate.queued) == (0, 0))
    );
}

#[tokio::test(start_paused = true)]
async fn call_waits_no_longer_than_the_queue_timeout() {
    let guard = single_slot_guard(5);
    let _first = enter(&guard, "a").await.unwrap();

    let (result, wait_time) = enter_timed(guard.clone(), "a").await;

    let waited_ms = 1_000;
    let running = 1;
    let queued = 0;
    let concurrency = 1;
    let queue = 5;
    let name = name("a");
    let full = GuardError::Bulkhead { name, running, queued, concurrency, queue, waited_ms };
    assert_eq!(result.unwrap_err(), full);
    assert_eq!(wait_time, Duration::from_secs(1));
}

#[tokio::test(start_paused = true)]
async fn cancelled_caller_frees_its_queue_entry_and_its_slot() {
    let guard = single_slot_guard(5);
    let first = enter(&guard, "a").await.unwrap();
    let queued_call = tokio::spawn(enter_timed(guard.clone(), "a"));
    sleep(Duration::from_millis(1)).await;
    assert_eq!(counts(&guard), (1, 1));

    queued_call.abort();
    assert!(queued_call.await.unwrap_err().is_cancelled());
    assert_eq!(counts(&guard), (1, 0));
    drop(first);

    enter(&guard, "a").await.unwrap().finish(SUCCEEDED, Instant::now());
}

#[tokio::test(start_paused = true)]
async fn wider_bulkhead_admits_queued_calls_at_once() {
    let guard = single_slot_guard(5);
    let _first = enter(&guard, "a").await.unwrap();
    let queued_call = tokio::spawn(enter_timed(guard.clone(), "a"));
    sleep(Duration::from_millis(10)).await;

    guard.set_rules(Rules::from(&Values { calls_concurrency: 2, ..Values::default() }));

    let (permit, wait_time) = queued_call.await.unwrap();
    assert!(permit.is_ok());
    assert_eq!(wait_time, Duration::from_millis(10));
}

#[tokio::test(start_paused = true)]
async fn queued_call_is_refused_when_the_breaker_opens() {
    let guard = guard(&Values { breaker_failures: 1, calls_concurrency: 1, ..Values::default() });
    let first = enter(&guard, "a").await.unwrap();
    let queued_call = tokio::spawn(enter_timed(guard.clone(), "a"));
    sleep(Duration::from_millis(10)).await;

    first.finish(FAILED, Instant::now());

    let (result, _) = queued_call.await.unwrap();
    assert!(matches!(result, Err(GuardError::Breaker { .. })), "{result:?}");
    assert_eq!(counts(&guard), (0, 0));
}

/// Three nodes with real tasks share one group. Together they admit at most the burst plus the rate
/// over the interval and one more second.
#[tokio::test(start_paused = true)]
async fn nodes_together_keep_the_rate_of_the_cluster() {
    let group = Arc::new(FakeRaftGroup::default());
    let nodes = [1, 2, 3].map(|id| group.guard(id, "counter.add 100/s burst 20 cluster"));
    let admission_times: Arc<Mutex<Vec<Instant>>> = Arc::default();
    let callers = nodes
        .iter()
        .flat_map(|node| std::iter::repeat_n(node, 8))
        .map(|node| {
            let node = node.clone();
            let admission_times = Arc::clone(&admission_times);
            tokio::spawn(async move {
                for _ in 0..2_000 {
                    if node.admit(None, "counter.add").await.is_ok() {
                        admission_times.lock().unwrap().push(Instant::now());
                    }
                    sleep(Duration::from_millis(5)).await;
                }
            })
        });

    for task in callers.collect::<Vec<_>>() {
        task.await.unwrap();
    }

    let admission_times = admission_times.lock().unwrap();
    let span = admission_times[admission_times.len() - 1] - admission_times[0];
    // The rate is 100 per second, which is one call every 10 ms.
    let expected_count = usize::try_from(span.as_millis() / 10).unwrap();
    assert!(
        admission_times.len() <= 20 + expected_count + 100,
        "{} in {span:?}",
        admission_times.len()
    );
    assert!(
        admission_times.len() >= expected_count * 8 / 10,
        "{} in {span:?}",
        admission_times.len()
    );
    let grant_count = *group.grant_count.lock().unwrap();
    // Each of the three nodes requests a grant for an exhausted rate at most every 50 ms, which is
    // 20 times per second.
    assert!(grant_count <= 3 * 20 * (span.as_secs() + 1), "{grant_count} grants in {span:?}");
}

#[tokio::test(start_paused = true)]
async fn concurrent_callers_share_few_quota_requests() {
    let group = Arc::new(FakeRaftGroup::default());
    let node = group.guard(1, "counter.add 1000/s burst 500 cluster");

    let callers = (0..500).map(|_| {
        let node = node.clone();
        tokio::spawn(async move { node.admit(None, "counter.add").await })
    });
    for task in callers.collect::<Vec<_>>() {
        task.await.unwrap().unwrap();
    }

    assert!(*group.grant_count.lock().unwrap() <= 4);
}

/// Without a majority, the rule decides whether calls pass.
#[tokio::test(start_paused = true)]
async fn rate_limit_without_a_majority_fails_open_or_closed() {
    let group = Arc::new(FakeRaftGroup::default());
    *group.is_unavailable.lock().unwrap() = true;
    let node = group.guard(1, "counter.add 8/s cluster; variable.set 8/s cluster open");
    node.set_parties(2);
    let admit = async |operation| node.admit(None, operation).await;

    let no_majority_error = admit("counter.add").await.unwrap_err();
    assert!(
        matches!(no_majority_error, GuardError::Rate { shortage: Shortage::Majority, .. }),
        "{no_majority_error}"
    );
    for _ in 0..4 {
        admit("variable.set").await.unwrap();
    }
    let exhausted_error = admit("variable.set").await.unwrap_err();
    assert!(
        matches!(exhausted_error, GuardError::Rate { shortage: Shortage::Rate, .. }),
        "half of the rate is exhausted: {exhausted_error}"
    );
    *group.is_unavailable.lock().unwrap() = false;
    sleep(Duration::from_millis(500)).await;
    admit("counter.add").await.unwrap();
}

/// Raft group that is available unless the test says otherwise. Its leader uses this machine's
/// clock.
#[derive(Default)]
struct FakeRaftGroup {
    quotas: Mutex<Quotas>,
    grant_count: Mutex<u64>,
    is_unavailable: Mutex<bool>,
    started_at: Mutex<Option<Instant>>,
}

impl FakeRaftGroup {
    fn guard(self: &Arc<Self>, id: u8, rates: &str) -> Guard {
        let rules = Rules::from(&Values { rates: rates.parse().unwrap(), ..Values::default() });
        Guard::new(NodeId([id; 32]), rules, Arc::clone(self) as Arc<dyn TokenSource>)
    }
}

impl TokenSource for FakeRaftGroup {
    fn request_tokens(
        &self,
        mut request: QuotaRequest,
        _: Duration,
    ) -> BoxFuture<'_, Option<TokenGrant>> {
        Box::pin(async move {
            sleep(Duration::from_millis(2)).await;
            if *self.is_unavailable.lock().unwrap() {
                return None;
            }
            *self.grant_count.lock().unwrap() += 1;
            let started_at = *self.started_at.lock().unwrap().get_or_insert_with(Instant::now);
            request.clock = u64::try_from(started_at.elapsed().as_nanos()).unwrap();
            let grant = self.quotas.lock().unwrap().grant(&request).unwrap();
            sleep(Duration::from_millis(2)).await;
            Some(grant)
        })
    }

    fn quota_state(&self, key: &str, quota: &Quota) -> Option<QuotaState> {
        let quotas = self.quotas.lock().unwrap();
        Some(quotas.state(key, quota, quotas.clock()))
    }
}

fn guard(values: &Values) -> Guard {
    Guard::new(NodeId([1; 32]), Rules::from(values), Arc::new(FakeRaftGroup::default()))
}

/// Returns a guard that admits one call at a time, with a queue of `queue`.
fn single_slot_guard(queue: u32) -> Guard {
    let calls_queue_wait = Duration::from_secs(1);
    guard(&Values {
        calls_concurrency: 1,
        calls_queue: queue,
        calls_queue_wait,
        ..Values::default()
    })
}

async fn enter(guard: &Guard, agent: &str) -> Result<Permit, GuardError> {
    let now = Instant::now();
    guard
        .enter(None, &name(agent), "work", now, now + Duration::from_secs(10))
        .await
        .map(|(permit, _)| permit)
}

async fn enter_timed(guard: Guard, agent: &str) -> (Result<Permit, GuardError>, Duration) {
    let start = Instant::now();
    let result = enter(&guard, agent).await;
    (result, start.elapsed())
}

fn counts(guard: &Guard) -> (u32, u32) {
    let view = guard.view();
    view.gates.first().map_or((0, 0), |gate| (gate.running, gate.queued))
}

fn name(name: &str) -> Name {
    Name::new(name).unwrap()
}
