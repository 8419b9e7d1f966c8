//! Linearizability and durability of simulated Raft groups under faults.

use std::{
    ops::Range,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{
        Mutex,
        atomic::{AtomicU64, Ordering},
    },
};

use super::sim::{Planted, World};

/// Number of seeds. Each takes seconds.
const SEEDS: u64 = 20;
/// Number of seeds for each seed that the standard check runs.
const SAMPLE_RATIO: u64 = 5;
/// Number of seeds for the runs with shells and agents; `COVEY_HOLDERS` overrides it.
const HOLDER_SEEDS: u64 = 2;
/// Number of threads that run seeds: the CPUs of the smallest supported machine.
const THREADS: usize = 2;

#[test]
fn history_is_linearizable_and_durable() {
    let reports = Mutex::new(Vec::new());
    let failure = first_failure(seed_range(SEEDS), |seed| {
        let report = World::run(seed, None)?;
        reports.lock().unwrap().push(report);
        Ok(())
    });

    if let Some((seed, reason)) = failure {
        panic!(
            "seed {seed}: {reason}\nreplay: COVEY_SEED={seed} cargo test -p covey-raft --lib \
             history_is_linearizable_and_durable"
        );
    }
    let reports = reports.into_inner().unwrap();
    let answered: usize = reports.iter().map(|report| report.answered).sum();
    let undone: usize = reports.iter().map(|report| report.undone).sum();
    println!("{} seeds: {answered} calls answered, {undone} not done", reports.len());
}

/// Disks reject writes for a while, half of the time the leader's with entries in flight. The nodes
/// stay reachable. No acknowledged entry is lost, and another node leads.
#[test]
fn write_failures_lose_no_acknowledged_entry() {
    let failure = first_failure(seed_range(SEEDS), |seed| World::run_on_bad_disks(seed).map(drop));

    if let Some((seed, reason)) = failure {
        panic!(
            "seed {seed}: {reason}\nreplay: COVEY_SEED={seed} cargo test -p covey-raft --lib \
             write_failures_lose_no_acknowledged_entry"
        );
    }
}

/// Regression: two shells of one computer held the same lock, as did two clients with the same key.
#[test]
fn locks_of_shells_and_agents_are_linearizable() {
    let seeds = std::env::var("COVEY_HOLDERS").ok();
    let seeds = seeds.map_or(HOLDER_SEEDS, |text| text.parse().expect("COVEY_HOLDERS is a number"));
    let failure = first_failure(seed_range(seeds), |seed| World::run_holders(seed, None).map(drop));

    if let Some((seed, reason)) = failure {
        panic!(
            "seed {seed}: {reason}\nreplay: COVEY_SEED={seed} cargo test -p covey-raft --lib \
             locks_of_shells"
        );
    }
}

/// Regression: on a lagging node, a queued request mistook the former lease of its holder for the
/// new one.
#[test]
fn lagging_node_takes_no_former_lease_for_a_new_one() {
    assert_eq!(World::run_holders(12, None).map(drop), Ok(()));
}

/// A leader died between the two steps of a change of voters: its successor completes the change.
/// Regression: the successor waited for the former leader for ever, and replaced no dead voter.
#[test]
fn interrupted_membership_change_is_completed() {
    assert_eq!(World::run(21, None).map(drop), Ok(()));
}

/// Applied state is compared by log index. Comparing by the number of proposals was wrong, because
/// an entry holds several: entries counted as committed too early.
#[test]
fn applied_state_is_compared_by_log_index() {
    assert_eq!(World::run(117, None).map(drop), Ok(()));
}

/// Regression: a process died while it wrote a received snapshot. The log had been purged before,
/// so the process could never start again.
#[test]
fn log_is_purged_only_after_the_received_snapshot_is_written() {
    assert_eq!(World::run(204, None).map(drop), Ok(()));
}

#[test]
fn slow_machines_on_a_slow_network_keep_one_leader() {
    assert_eq!(first_failure(seed_range(2), World::run_slowly), None);
}

/// The limit is in simulated time. The failure detector alone would take seven seconds.
#[test]
fn fast_network_replaces_a_frozen_leader_within_seconds() {
    let failure = first_failure(seed_range(4), |seed| match World::fail_over(seed)? {
        ..3_000_000 => Ok(()),
        micros => Err(format!("{micros} µs")),
    });

    assert_eq!(failure, None);
}

#[test]
fn equal_seeds_give_equal_runs() {
    for seed in seed_range(4) {
        assert_eq!(World::run(seed, None), World::run(seed, None), "seed {seed}");
    }
}

#[test]
fn disk_that_acknowledges_early_is_detected() {
    assert_detected(Planted::EarlyAcknowledgement);
}

#[test]
fn leader_that_answers_reads_alone_is_detected() {
    assert_detected(Planted::StaleLeader);
}

#[test]
fn leader_that_commits_alone_is_detected() {
    assert_detected(Planted::LeaderAlone);
}

/// Regression: commands without a session counted as one holder.
#[test]
fn shells_that_share_a_session_are_detected() {
    let reason = World::run_holders(0, Some(Planted::OneSession)).unwrap_err();
    assert!(!reason.starts_with("not in time"), "{reason}");
}

/// Asserts that a safety rule, not a liveness timeout, finds the bug within a hundred seeds.
fn assert_detected(bug: Planted) {
    let failure = first_failure(0..100, |seed| match World::run(seed, Some(bug)) {
        Err(reason) if !reason.starts_with("not in time") => Err(reason),
        Ok(_) | Err(_) => Ok(()),
    });
    let (seed, reason) = failure.unwrap_or_else(|| panic!("{bug:?} was not found"));
    let reason: String = reason.chars().take(300).collect();
    println!("{bug:?} is found by seed {seed}: {reason}");
}

/// Returns the lowest seed that fails, and the reason.
fn first_failure(
    seeds: Range<u64>,
    test: impl Fn(u64) -> Result<(), String> + Sync,
) -> Option<(u64, String)> {
    let next = AtomicU64::new(seeds.start);
    let failures = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        for _ in 0..THREADS {
            scope.spawn(|| {
                while failures.lock().unwrap().is_empty() {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= seeds.end {
                        break;
                    }
                    if let Err(reason) = run_seed(seed, &test) {
                        failures.lock().unwrap().push((seed, reason));
                    }
                }
            });
        }
    });
    failures.into_inner().unwrap().into_iter().min()
}

/// Returns the seeds in `COVEY_SEED`, one or a range such as `1000..9000`, or else the first
/// `count`.
fn seed_range(count: u64) -> Range<u64> {
    let Ok(text) = std::env::var("COVEY_SEED") else {
        let is_sampled = std::env::var_os("COVEY_SEED_SECONDS").is_some();
        return 0..if is_sampled {
            count.div_ceil(SAMPLE_RATIO)
        } else {
            count
        };
    };

    let number = |text: &str| text.parse::<u64>().expect("a number or a range");
    match text.split_once("..") {
        Some((first, end)) => number(first)..number(end),
        None => number(&text)..number(&text) + 1,
    }
}

/// Runs one seed, and turns a panic into an error.
fn run_seed(seed: u64, test: impl Fn(u64) -> Result<(), String>) -> Result<(), String> {
    catch_unwind(AssertUnwindSafe(|| test(seed))).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().cloned();
        let text = text.or_else(|| panic.downcast_ref::<&str>().map(|s| (*s).to_owned()));
        Err(text.unwrap_or_else(|| "a panic without a message".to_owned()))
    })
}
