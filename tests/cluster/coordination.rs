//! Contended locks and barriers on five machines, with the loss of holders and waiters.

use std::{collections::BTreeSet, thread, time::Duration};

use covey_cluster::{
    Cluster, ErrorResponse, Node, TIMEOUT, acquire_lock,
    api::{
        AcquireLease, BarrierBreak, BarrierOutcome, BarrierPassed, LeaseHeld, LeaseHolder, LockKey,
        RaftRole, ReleaseLease, WaitAtBarrier,
    },
    await_eq, named,
};

/// Timeout of a command that waits for other parties.
const WAIT_TIMEOUT: Duration = Duration::from_millis(WAIT_TIMEOUT_MS);
const WAIT_TIMEOUT_MS: u64 = 240_000;
const PARTIES: usize = 1_000;
const WAITERS: usize = 100;
/// Every fifth waiter dies while it holds the lock.
const DYING_WAITER_PERIOD: usize = 5;

/// A thousand parties wait on five machines, and the barrier opens once for all of them.
#[test]
fn barrier_of_a_thousand_opens_once() {
    let Some(cluster) = Cluster::new(5, 0) else { return };
    await_group(&cluster.nodes);

    let responses = arrive_concurrently(&cluster.nodes, PARTIES, PARTIES);

    let responses: Vec<_> = responses.into_iter().map(Result::unwrap).collect();
    let rounds: BTreeSet<u64> = responses.iter().map(|response| response.round).collect();
    assert_eq!((responses.len(), rounds.len()), (PARTIES, 1), "{rounds:?}");
    assert!(
        responses
            .iter()
            .all(|response| response.outcome == BarrierOutcome::Opened)
    );
}

/// When the machine of one party freezes, every waiter learns which party broke the barrier. That
/// party learns the same when its machine resumes.
#[test]
fn death_of_a_party_is_reported_to_all() {
    let Some(cluster) = Cluster::new(5, 0) else { return };
    await_group(&cluster.nodes);
    let (victim, survivors) = cluster.nodes.split_last().unwrap();
    let present_parties = 100;

    let (victim_party, outcomes) = thread::scope(|scope| {
        let victim_party = scope.spawn(|| arrive(victim, "doomed", present_parties + 1));
        let waiters = scope
            .spawn(|| arrive_concurrently(survivors, present_parties - 1, present_parties + 1));
        let arrivals = || Some(survivors[0].coordination().barriers.first()?.arrived.len());
        await_eq("all parties but one have arrived", arrivals, Some(present_parties));
        victim.freeze();
        let outcomes = waiters.join().unwrap();
        victim.thaw();
        (victim_party.join().unwrap(), outcomes)
    });

    for response in outcomes.into_iter().chain([victim_party]) {
        let by = LeaseHolder::session(victim.id(), named("doomed"));
        let broken = BarrierOutcome::Broken { by, cause: BarrierBreak::NodeLost };
        assert_eq!(response.unwrap().outcome, broken);
    }
}

/// A hundred waiters on five machines get the lock in request order, one at a time. Every fifth
/// dies without releasing it.
#[test]
fn queue_of_a_hundred_advances_though_holders_die() {
    let Some(cluster) = Cluster::new(5, 0) else { return };
    await_group(&cluster.nodes);
    let first_token = acquire(&cluster.nodes[0], "first").unwrap();

    let tokens: Vec<u64> = thread::scope(|scope| {
        let mut waiters = Vec::new();
        for number in 0..WAITERS {
            let node = &cluster.nodes[number % cluster.nodes.len()];
            waiters.push(scope.spawn(move || {
                if number % DYING_WAITER_PERIOD == 0 {
                    return acquire_and_exit(node, number);
                }
                let token = acquire(node, &format!("w{number}")).unwrap();
                release(node, token).unwrap();
                token
            }));
            let queue_length = || Some(node.coordination().locks.first()?.queue.len());
            await_eq("the waiter is queued", queue_length, Some(number + 1));
        }
        release(&cluster.nodes[0], first_token).unwrap();
        waiters.into_iter().map(|waiter| waiter.join().unwrap()).collect()
    });

    assert_eq!(tokens.len(), WAITERS);
    assert!(tokens.is_sorted() && tokens.windows(2).all(|pair| pair[0] < pair[1]), "{tokens:?}");
    assert!(tokens[0] > first_token);
}

/// Starts a process that exits as soon as it has the lock, without releasing it.
fn acquire_and_exit(node: &Node, number: usize) -> u64 {
    let session = format!("mortal-{number}");
    let wait = ["--lease", "1s", "--wait", "4m", "--session", &session];
    node.cli_as::<LeaseHeld>(&[&["coordination", "lock", "acquire", "door"][..], &wait].concat())
        .token
}

fn acquire(node: &Node, session: &str) -> Result<u64, ErrorResponse> {
    let request = AcquireLease {
        session: Some(named(session)),
        lease_ms: Some(WAIT_TIMEOUT_MS),
        wait_ms: Some(WAIT_TIMEOUT_MS),
        ..acquire_lock("door")
    };
    Ok(node.request_within(&request, WAIT_TIMEOUT + TIMEOUT)?.token)
}

fn release(node: &Node, token: u64) -> Result<(), ErrorResponse> {
    node.try_request(&ReleaseLease { lock: LockKey::lock(named("door")), token, key: None })
}

/// Lets `count` parties arrive at once, spread over the nodes, and returns their responses.
fn arrive_concurrently(
    nodes: &[Node],
    count: usize,
    parties: usize,
) -> Vec<Result<BarrierPassed, ErrorResponse>> {
    thread::scope(|scope| {
        let spawn_party = |number: usize| {
            let node = &nodes[number % nodes.len()];
            scope.spawn(move || arrive(node, &format!("p{number}"), parties))
        };
        let threads: Vec<_> = (0..count).map(spawn_party).collect();
        threads.into_iter().map(|party| party.join().unwrap()).collect()
    })
}

fn arrive(node: &Node, session: &str, parties: usize) -> Result<BarrierPassed, ErrorResponse> {
    let request = WaitAtBarrier {
        barrier: named("gate"),
        session: Some(named(session)),
        parties: u32::try_from(parties).unwrap_or(u32::MAX),
        wait_ms: WAIT_TIMEOUT_MS,
        key: None,
    };
    node.request_within(&request, WAIT_TIMEOUT + TIMEOUT)
}

/// Waits until every node has joined the Raft group and knows the leader.
fn await_group(nodes: &[Node]) {
    for node in nodes {
        node.await_raft_group("it is in the group", |group| {
            group.role != RaftRole::Outside && group.leader.is_some()
        });
    }
}
