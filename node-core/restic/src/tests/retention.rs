//! The choice of snapshots to keep, applied after each run.

use super::{DAY_MS, labels};
use crate::{Labels, Retention, Snapshot};

/// Adds snapshots one by one, and removes the expired snapshots after each.
fn live_through(history: &mut Vec<Snapshot>, runs: impl IntoIterator<Item = Labels>) {
    for labels in runs {
        let id = format!("{} {:?} {}", labels.writer, labels.series(), labels.sequence);
        history.push(Snapshot { id, labels, ..Snapshot::default() });
        let expired = Retention::default().expired(history, "home");
        history.retain(|snapshot| !expired.contains(&snapshot.id));
    }
}

/// Returns the snapshots that remain of 400 nights. The last is Sunday, 12 February 2023.
fn long_history() -> Vec<Snapshot> {
    let mut history = Vec::new();
    live_through(&mut history, (1..=400).map(labels));
    history
}

fn assert_displace_nothing(runs: impl IntoIterator<Item = Labels>) {
    let before = long_history();
    let mut history = before.clone();
    live_through(&mut history, runs);
    assert!(history.starts_with(&before));
}

#[test]
fn the_last_of_each_day_week_and_month_is_kept() {
    let kept: Vec<_> = long_history()
        .iter()
        .map(|snapshot| snapshot.labels.sequence)
        .collect();
    let older = [82, 112, 143, 173, 204, 235, 265, 296, 326, 357, 379, 386, 388, 393];
    assert_eq!(kept, older.into_iter().chain(394..=400).collect::<Vec<_>>());
}

#[test]
fn partial_snapshots_and_other_series_displace_nothing() {
    let nights = (401..800).map(labels);
    assert_displace_nothing(nights.clone().map(|night| Labels { complete: false, ..night }));
    assert_displace_nothing(nights.clone().map(|night| Labels { data_set: "new".into(), ..night }));
    assert_displace_nothing(nights.map(|night| Labels { agent: Some("mail".into()), ..night }));
}

#[test]
fn live_copies_displace_no_snapshot_of_one_instant() {
    let night = |run| Labels { complete: false, live: run > 1, ..labels(run) };
    let mut history = Vec::new();

    live_through(&mut history, (1..=500).map(night));

    assert_eq!(history[0].labels, night(1));
}

#[test]
fn a_clock_that_is_years_wrong_displaces_nothing() {
    for first_day in [0, 30_000] {
        let runs =
            (401..500).map(|run| Labels { time_ms: (first_day + run) * DAY_MS, ..labels(run) });
        assert_displace_nothing(runs);
    }
}

#[test]
fn a_snapshot_from_the_future_expires_in_the_end() {
    let mut history = Vec::new();
    live_through(&mut history, [Labels { time_ms: 30_000 * DAY_MS, ..labels(0) }]);
    live_through(&mut history, (1..=400).map(labels));
    assert_eq!(history, long_history());
}

#[test]
fn zero_retention_spares_the_last_snapshot_and_other_writers() {
    let history = long_history();
    let nothing = Retention { daily: 0, weekly: 0, monthly: 0 };
    assert!(nothing.expired(&history, "rehearsal").is_empty());
    assert!(
        !nothing
            .expired(&history, "home")
            .contains(&history.last().unwrap().id)
    );
}

#[test]
fn a_kept_run_keeps_the_snapshots_that_restore_it() {
    let mut history = Vec::new();
    for run in 1..=200 {
        live_through(&mut history, (run % 3 != 0).then(|| labels(run)));
        live_through(&mut history, (run % 5 == 0).then(|| Labels { agent: None, ..labels(run) }));
    }

    for cluster in history.iter().filter(|snapshot| snapshot.labels.agent.is_none()) {
        let run = cluster.labels.sequence;
        let needed = labels(run - u64::from(run % 3 == 0));
        assert!(history.iter().any(|snapshot| snapshot.labels == needed), "run {run}");
    }
}
