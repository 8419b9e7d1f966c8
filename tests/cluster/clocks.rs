//! A wall clock that is wrong for a while, by `faketime`.

use std::{fs, path::Path, time::Duration};

use covey_cluster::{Cluster, Node, builtin, eventually};
use serde_json::{Value, json};

const PATIENCE: Duration = Duration::from_secs(90);

/// With two computers, neither can detect that its own clock is wrong. Each in turn is an hour
/// ahead, since either may be the steward of the schedules.
#[test]
fn clock_that_was_an_hour_ahead_has_no_lasting_effect() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    let folder = tempfile::tempdir().unwrap();
    let clock = |node: &Node| folder.path().join(node.name());
    for node in &mut cluster.nodes {
        node.kill();
        set(&clock(node), "+0");
        node.prepare(&format!(
            "export LD_PRELOAD=\"$(faketime -m -f +0 printenv LD_PRELOAD)\" NO_FAKE_STAT=1 \
             FAKETIME_TIMESTAMP_FILE={} FAKETIME_CACHE_DURATION=1 FAKETIME_DONT_FAKE_MONOTONIC=1",
            clock(node).display()
        ));
        node.start();
    }
    cluster.await_all();
    let a = &cluster.nodes[0];
    let b = &cluster.nodes[1];
    a.does(&["schedule", "add", "tick", "*/5 * * * * *", "--", "true"]);
    cluster.run(&builtin("echo", "echo"), Some(b));

    for node in [a, b] {
        set(&clock(node), "+1h");
    }
    await_run(a, |lead| lead > 1_800_000);
    set(&clock(a), "+0");
    b.does(&["stop", "echo"]);
    set(&clock(b), "+0");

    println!("the schedule runs again after {:?}", await_run(a, |lead| lead.abs() < 20_000));
    for node in [a, b] {
        eventually("the write counts, and no warning stays", PATIENCE, || {
            let problems = node.get("status.get", &json!({}))["problems"].clone();
            let agent = node.agent("echo");
            let is_stopped = agent["should_run"] == false;
            let is_warning = |problem: &Value| problem["kind"] == "clock_ahead";
            if is_stopped && !problems.as_array().unwrap().iter().any(is_warning) {
                Ok(())
            } else {
                Err(format!("{problems} {agent}"))
            }
        });
    }
}

fn set(clock: &Path, offset: &str) {
    let next = clock.with_extension("next");
    fs::write(&next, offset).and_then(|()| fs::rename(&next, clock)).unwrap();
}

/// Waits until `wanted` accepts the lead of the latest run over the right time, in milliseconds.
fn await_run(node: &Node, wanted: impl Fn(i128) -> bool) -> Duration {
    let ((), took) = eventually("the schedule runs", PATIENCE, || {
        let schedules = node.get("schedule.list", &json!({}));
        let runs = schedules[0]["runs"].as_array().cloned().unwrap_or_default();
        let done = runs.iter().rfind(|run| run["state"] == "done");
        let planned = done.map(|run| &run["planned"]).and_then(Value::as_i64).unwrap_or(0);
        let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis().cast_signed();
        if wanted(i128::from(planned) - now) { Ok(()) } else { Err(schedules.to_string()) }
    });
    took
}
