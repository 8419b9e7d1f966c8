//! Random histories of a home cluster, which the model of `covey-history-checker` judges.

mod compose;
mod driver;
mod operation;
mod regressions;

use std::{collections::BTreeMap, ops::Range, sync::Mutex};

use covey_history_checker::{History, shrink};
use covey_simulator::invariant::Violation;

use self::driver::SimulatedHome;
use crate::harness::{each_seed, run_seed};

#[test]
fn histories_lose_nothing_for_every_seed() {
    check_seeds("histories::histories", 0..10_000, History::generate);
}

#[test]
fn stacks_lose_nothing_for_every_seed() {
    check_seeds("histories::stacks", 0..1_000, History::generate_with_stack);
}

#[test]
fn bad_disks_lose_nothing_for_every_seed() {
    check_seeds("histories::bad_disks", 0..1_000, History::generate_with_bad_disks);
}

/// Runs all seeds, and then reports each kind of failure by one shrunk history.
fn check_seeds(topic: &str, seeds: Range<u64>, generate: fn(u64) -> History) {
    let seeds_by_kind: Mutex<BTreeMap<String, Vec<u64>>> = Mutex::default();

    each_seed(topic, seeds, |seed| {
        if let Err(report) = run(seed, &generate(seed)) {
            seeds_by_kind
                .lock()
                .unwrap()
                .entry(kind_of(&report))
                .or_default()
                .push(seed);
        }
        Ok(())
    });

    let mut reports = Vec::new();
    for (kind, mut seeds) in seeds_by_kind.into_inner().unwrap() {
        seeds.sort_unstable();
        let report = shrunk_report(seeds[0], generate(seeds[0]), &kind);
        reports.push(format!("seeds {seeds:?}\n{report}"));
    }
    assert!(
        reports.is_empty(),
        "{}\nreplay: COVEY_SEED=N cargo test -p covey-simulator --test simulation {topic}",
        reports.join("\n\n")
    );
}

/// A sampled run of the tests above takes only their first seeds.
#[test]
fn sample_of_histories_loses_nothing() {
    for seed in [9, 36, 37, 42, 45, 76] {
        run(seed, &History::generate(seed)).unwrap_or_else(|text| panic!("seed {seed}: {text}"));
    }
}

/// Runs a history in the world of a seed, and returns the report of a violation or a panic.
fn run(seed: u64, history: &History) -> Result<(), String> {
    run_seed(seed, |seed| {
        let result =
            covey_history_checker::run(history, &mut SimulatedHome::new(seed, &history.home));
        result
            .map(drop)
            .map_err(|failure| Violation::new("history", failure.to_string()))
    })
}

/// Returns the report of the shortest part of a seed's history that fails in the same way.
fn shrunk_report(seed: u64, mut history: History, kind: &str) -> String {
    let fails = |history: &History| run(seed, history).is_err_and(|text| kind_of(&text) == kind);
    // A trace of all attempts would hide that of the failure.
    if std::env::var_os("COVEY_TRACE").is_none() {
        history = shrink(history, fails);
    }
    run(seed, &history).unwrap_err()
}

/// Returns the beginning of a report, up to the first detail.
fn kind_of(report: &str) -> String {
    report
        .chars()
        .take_while(|char| !char.is_ascii_digit() && !"[\n".contains(*char))
        .collect()
}
