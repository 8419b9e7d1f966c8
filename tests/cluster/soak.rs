//! Memory and descriptors of real nodes under lasting load.

use std::time::{Duration, Instant};

use covey_cluster::{
    Cluster, Node,
    api::{JobSpec, RestartAgent, RunJobs, TaskPhase, WaitForTasks},
    hold, named, strings,
};

use crate::load::{self, Client};

/// Default number of rounds of requests in a second, which unoptimised nodes sustain.
const DEFAULT_RATE: u32 = 3;
/// Number of rounds from a job and a restart of an agent to the next.
const ROUNDS_PER_JOB: usize = 40;
/// Number of equal parts of the run. The first half fills caches, histories and the Raft log.
const PERIODS: u32 = 12;
/// Tolerated growth in the second half. A descriptor that leaks with each job exceeds this number
/// in a run of an hour, and so does a kibibyte that leaks with each request for the size.
const MAX_NEW_DESCRIPTORS: u64 = 8;
const MAX_NEW_KIB: u64 = 8 << 10;

/// `COVEY_SOAK_MINUTES` sets the duration, and `COVEY_SOAK_RATE` the rounds in a second. The rate is
/// constant, because a node keeps the responses of the last ten minutes.
#[test]
fn memory_and_descriptors_are_flat_under_load() {
    let minutes = std::env::var("COVEY_SOAK_MINUTES").map_or(10, |text| text.parse().unwrap());
    let rate = std::env::var("COVEY_SOAK_RATE").map_or(DEFAULT_RATE, |text| text.parse().unwrap());
    let Some(cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();
    let mut clients = load::start(&cluster);
    cluster.nodes[0].cli_ok(&["start", "sleeper", "--", "sleep", "3600"]);
    let mut round = 0;
    let mut failures = Vec::new();
    let mut floors = Vec::new();
    let mut next_round_at = Instant::now();

    for period in 1..=PERIODS {
        let end = Instant::now() + Duration::from_mins(minutes) / PERIODS;
        // A leak raises the least usage of a period; requests in progress do not.
        let mut floor = [(u64::MAX, u64::MAX); 3];
        while Instant::now() < end {
            failures.extend(work(&mut clients[round % 3], round).err());
            round += 1;
            next_round_at += Duration::from_secs(1) / rate;
            hold(next_round_at.saturating_duration_since(Instant::now()));
            for ((kib, descriptors), node) in floor.iter_mut().zip(&cluster.nodes) {
                *kib = node.anonymous_memory_kib().min(*kib);
                *descriptors = node.descriptors().min(*descriptors);
            }
        }
        let failed = failures.len();
        println!("{period}: {round} rounds, {failed} failed; KiB and descriptors: {floor:?}");
        floors.push(floor);
    }

    let changes = floors[floors.len() / 2 - 1].into_iter().zip(floors[floors.len() - 1]);
    for (name, (middle, last)) in cluster.nodes.iter().map(Node::name).zip(changes) {
        let is_flat = last.0 <= middle.0 + MAX_NEW_KIB && last.1 <= middle.1 + MAX_NEW_DESCRIPTORS;
        assert!(is_flat, "{name} grew from {middle:?} to {last:?}");
    }
    assert_eq!(failures.first(), None);
    clients
        .iter()
        .for_each(|client| client.check_effects(&cluster.nodes[0]));
}

fn work(client: &mut Client, round: usize) -> Result<(), String> {
    if round.is_multiple_of(ROUNDS_PER_JOB) {
        client.request(&RestartAgent { name: named("sleeper") })?;

        let jobs = vec![JobSpec { command: strings(&["echo", "done"]), ..JobSpec::default() }];
        let tasks = client.request(&RunJobs { jobs })?.tasks;
        let ends = client.request(&WaitForTasks { tasks, wait_ms: 60_000 })?;
        if ends.tasks[0].state != TaskPhase::Done {
            return Err(format!("{ends:?}"));
        }
    }
    client.round()
}
