//! Histories of `covey_history_checker` on real nodes, whose disks lose unsynced writes with their power.

mod commands;
mod driver;
mod events;
mod machine;
mod workload;

use std::{
    env,
    ops::Range,
    panic,
    path::Path,
    process,
    sync::Mutex,
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{Lan, require_root};
use covey_history_checker::{Action, Agent, Command, Event, History, Home, Rule, Step, Target};

use self::driver::RealHome;

/// Number of histories that run at once. A history mostly waits.
const PARALLEL_HISTORIES: usize = 4;

#[test]
fn files_survive_restart_update_move_and_power_loss() {
    let mut steps = Vec::new();
    for action in [Action::Restart, Action::Update(1), Action::Move(1)] {
        steps.push(Step::Command(Target::Offset(1), Command::Agent(Agent::Notes, action)));
        steps.push(Step::Wait(Duration::from_secs(2)));
    }
    steps.push(Step::Outage(Duration::ZERO));

    check(&History { home: two_computers(), steps }, 0);
}

/// Starts histories for `COVEY_HISTORY_MINUTES`. The default of 15 leaves the last ones time to end
/// before the timeout of the check.
#[test]
fn random_histories_break_no_rule() {
    let Some(_) = require_root().and_then(|()| Lan::new(1)) else {
        return;
    };
    let minutes = env::var("COVEY_HISTORY_MINUTES").map_or(15, |text| text.parse().unwrap());
    let end = Instant::now() + Duration::from_mins(minutes);
    let seeds = env::var("COVEY_SEED").unwrap_or_else(|_| format!("0..{}", u64::MAX));
    let seeds = Mutex::new(seeds.split(',').flat_map(parse_seeds).filter(|seed| is_short(*seed)));
    let next_seed = || seeds.lock().unwrap().next().filter(|_| Instant::now() < end);
    let failed = Mutex::new(Vec::new());

    thread::scope(|scope| {
        for _ in 0..PARALLEL_HISTORIES {
            scope.spawn(|| {
                while let Some(seed) = next_seed() {
                    let history = History::generate(seed);
                    if panic::catch_unwind(|| check(&history, seed)).is_err() {
                        println!("seed {seed} has failed: {history}");
                        failed.lock().unwrap().push(seed);
                    }
                }
            });
        }
    });

    let failed = failed.into_inner().unwrap();
    assert!(failed.is_empty(), "repeat each of {failed:?} with COVEY_SEED");
}

#[test]
fn copied_data_survives_an_outage_and_a_lost_disk() {
    check(&outage_with_a_lost_disk(), 1);
}

#[test]
fn missing_sync_of_snapshots_is_detected() {
    let folder = tempfile::tempdir().unwrap();
    let library = folder.path().join("no_sync.so");
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("generated/no_sync.c");
    let mut compiler = process::Command::new("cc");
    compiler.args(["-shared", "-fPIC", "-o"]).arg(&library).arg(source);
    assert!(compiler.status().unwrap().success());
    let history = outage_with_a_lost_disk();
    let Some(mut home) = RealHome::new(&history.home, 1, Some(&library)) else {
        return;
    };

    let failure = covey_history_checker::run(&history, &mut home).unwrap_err();

    println!("{failure}");
    // An agent may also refuse to start from a damaged snapshot.
    assert!([Rule::SafeDataSurvives, Rule::RunsOnce].contains(&failure.violation.rule));
}

/// Runs a history, and fails if it breaks a rule of the model or damages a file.
fn check(history: &History, seed: u64) {
    let Some(mut home) = RealHome::new(&history.home, seed, None) else {
        return;
    };

    let result = covey_history_checker::run(history, &mut home);

    let damage = home.workload.damage();
    match result {
        Ok(log) if damage.is_empty() => println!("seed {seed} has passed: {log}"),
        Ok(log) => panic!("seed {seed}: {damage:#?}\n{log}"),
        Err(failure) => panic!("seed {seed}: {damage:#?}\n{failure}"),
    }
}

fn outage_with_a_lost_disk() -> History {
    let steps = vec![
        Step::Wait(Duration::from_secs(15)),
        Step::Outage(Duration::ZERO),
        Step::Event(Target::Primary, Event::Destroy),
    ];
    History { home: two_computers(), steps }
}

fn two_computers() -> Home {
    Home { computers: 2, portable: [].into(), broken: None, preferred: Some(0), has_stack: false }
}

/// Returns `false` for a history with a wait that only simulated time can afford.
fn is_short(seed: u64) -> bool {
    let is_long = |step: &Step| matches!(step, Step::Wait(time) if *time > Duration::from_mins(10));
    !History::generate(seed).steps.iter().any(is_long)
}

/// Parses a seed such as `7`, or a range such as `7..20`.
fn parse_seeds(text: &str) -> Range<u64> {
    let number = |text: &str| text.parse::<u64>().unwrap();
    match text.split_once("..") {
        Some((start, end)) => number(start)..number(end),
        None => number(text)..number(text) + 1,
    }
}
