//! Policies, with a simulated clock, folder and standby.

use std::{io, sync::Arc, time::Duration};

use covey_os::task::Task;
use covey_types::{
    Epoch, Name, NodeId,
    agent::{CommitPolicy, DataOutcome, DataSetId, Version},
};
use futures::future::{BoxFuture, join_all};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::{
    barrier::{Barrier, CommitError, CommitTable},
    rounds::{self, Replication},
};

const STANDBY: NodeId = NodeId([2; 32]);
const CATCH_UP: CommitPolicy = CommitPolicy::CatchUp { standby: STANDBY, attempt: 1 };
const REPLICATE: CommitPolicy = CommitPolicy::Replicate { standby: STANDBY, attempt: 2 };

#[tokio::test(start_paused = true)]
async fn response_waits_for_the_first_policy() {
    let world = World::new(Facts::default());
    let response = world.respond();
    seconds(60).await;
    assert!(!response.is_finished());

    world.set(CommitPolicy::Alone);

    assert_eq!(response.await.unwrap(), Ok(()));
    assert_eq!(world.facts.lock().pushes, 0);
}

#[tokio::test(start_paused = true)]
async fn responses_share_a_round_that_begins_after_them() {
    let world = World::new(Facts { push_s: 10, ..Facts::default() });
    world.set(REPLICATE);
    seconds(1).await;

    for response in [world.respond(), world.respond(), world.respond()] {
        assert_eq!(response.await.unwrap(), Ok(()));
        assert_eq!(world.facts.lock().pushes, 2);
    }

    seconds(60).await;
    let facts = world.facts.lock();
    assert_eq!(facts.pushes, 2);
    assert!(matches!(facts.reports[..], [DataOutcome::InSync { attempt: 2, .. }]));
}

#[tokio::test(start_paused = true)]
async fn busy_clients_come_to_share_each_round_and_its_flush() {
    let world = World::new(Facts { push_s: 1, ..Facts::default() });
    world.set(REPLICATE);
    seconds(2).await;

    join_all((1..=8).map(|pause_ms| world.write_ten_times(pause_ms))).await;

    // The first push has no client, and the second one only the fastest.
    let facts = world.facts.lock();
    assert_eq!((facts.pushes, facts.flushes), (12, 11));
}

#[tokio::test(start_paused = true)]
async fn single_client_waits_for_no_group() {
    let world = World::new(Facts { push_s: 1, ..Facts::default() });
    world.set(REPLICATE);
    seconds(2).await;
    let start = Instant::now();

    world.write_ten_times(1).await;

    assert!(start.elapsed() < Duration::from_millis(10_050));
}

#[tokio::test(start_paused = true)]
async fn slow_catch_up_delays_no_response_and_ends() {
    let world = World::new(Facts { push_s: 100, ..Facts::default() });
    world.set(CATCH_UP);

    assert_eq!(world.respond().await.unwrap(), Ok(()));
    assert_eq!(world.facts.lock().pushes, 0);

    seconds(1_000).await;
    let facts = world.facts.lock();
    assert_eq!(facts.pushes, 3);
    assert_eq!(facts.reports, [DataOutcome::CaughtUp { attempt: 1 }]);
}

#[tokio::test(start_paused = true)]
async fn stall_holds_responses_until_a_repair_or_another_policy() {
    let remedies: [fn(&World); 2] =
        [|world| world.facts.lock().push_fails = false, |world| world.set(CommitPolicy::Alone)];

    for remedy in remedies {
        let world = World::new(Facts { push_fails: true, ..Facts::default() });
        world.set(REPLICATE);
        let response = world.respond();
        seconds(60).await;
        let reports = world.facts.lock().reports.clone();
        assert!(matches!(reports[..], [DataOutcome::CommitStalled { attempt: 2, .. }]));
        assert!(!response.is_finished());

        remedy(&world);

        assert_eq!(response.await.unwrap(), Ok(()));
    }
}

#[tokio::test(start_paused = true)]
async fn ended_instance_is_released_only_by_its_standby() {
    for (push_fails, expected) in [(false, Ok(())), (true, Err(CommitError::Ended))] {
        let world = World::new(Facts { push_fails, ..Facts::default() });
        world.set(REPLICATE);

        world.table.end(&name(), Epoch(1));
        world.set(CommitPolicy::Alone);

        assert_eq!(world.respond().await.unwrap(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn superseded_primary_releases_nothing_alone() {
    let world = World::new(Facts::default());
    world.set(CommitPolicy::Alone);

    assert_eq!(world.barrier.pass(|| false).await, Err(CommitError::Ended));
}

#[tokio::test(start_paused = true)]
async fn failed_flush_fails_only_the_waiting_responses() {
    let world = World::new(Facts { flush_fails: true, ..Facts::default() });
    world.set(REPLICATE);
    assert!(matches!(world.respond().await.unwrap(), Err(CommitError::NotFlushed(_))));

    world.facts.lock().flush_fails = false;

    assert_eq!(world.respond().await.unwrap(), Ok(()));
}

#[derive(Default)]
struct Facts {
    push_s: u64,
    push_fails: bool,
    flush_fails: bool,
    /// Number of pushes that have ended.
    pushes: u32,
    flushes: u32,
    reports: Vec<DataOutcome>,
}

struct World {
    table: CommitTable,
    barrier: Barrier,
    facts: Arc<Mutex<Facts>>,
    _loops: Task,
}

impl World {
    fn new(facts: Facts) -> Self {
        let facts = Arc::new(Mutex::new(facts));
        let table = CommitTable::default();
        let barrier = table.open(&name(), Epoch(1));
        let loops = Task::spawn(run_loops(barrier.clone(), Arc::clone(&facts)));
        Self { table, barrier, facts, _loops: loops }
    }

    fn set(&self, policy: CommitPolicy) {
        self.table.set_policy(&name(), policy);
    }

    async fn write_ten_times(&self, pause_ms: u64) {
        for _ in 0..10 {
            sleep(Duration::from_millis(pause_ms)).await;
            assert_eq!(self.respond().await.unwrap(), Ok(()));
        }
    }

    fn respond(&self) -> Task<Result<(), CommitError>> {
        let barrier = self.barrier.clone();
        Task::spawn(async move { barrier.pass(|| true).await })
    }
}

async fn run_loops(barrier: Barrier, facts: Arc<Mutex<Facts>>) {
    let mut steps = Arc::clone(&facts);
    let flush = || {
        let mut facts = facts.lock();
        facts.flushes += 1;
        std::future::ready(fail_if(facts.flush_fails))
    };
    tokio::join!(
        rounds::follow_policy(&barrier, &mut steps),
        rounds::flush_on_demand(&barrier, flush)
    );
}

impl Replication for Arc<Mutex<Facts>> {
    type Commit = Version;

    fn record(&mut self) -> BoxFuture<'_, io::Result<Version>> {
        Box::pin(async { Ok(Version::empty(DataSetId(1))) })
    }

    fn push(&mut self, _: NodeId, commit: Version) -> BoxFuture<'_, io::Result<Version>> {
        let duration = self.lock().push_s;
        Box::pin(async move {
            seconds(duration).await;
            let mut facts = self.lock();
            facts.pushes += 1;
            fail_if(facts.push_fails).map(|()| commit)
        })
    }

    fn begin(&mut self, _: Option<NodeId>) {}

    fn report(&mut self, outcome: DataOutcome) -> BoxFuture<'_, ()> {
        self.lock().reports.push(outcome);
        Box::pin(async {})
    }
}

fn fail_if(fails: bool) -> io::Result<()> {
    if fails { Err(io::Error::other("broken")) } else { Ok(()) }
}

async fn seconds(count: u64) {
    sleep(Duration::from_secs(count)).await;
}

fn name() -> Name {
    Name::new("db").unwrap()
}
