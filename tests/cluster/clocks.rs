//! A wall clock that is temporarily wrong, simulated with `faketime`.

use std::{fs, path::Path, time::Duration};

use covey_cluster::{
    Cluster, Node, TIMEOUT,
    api::{ListSchedules, ProblemKind, RunState},
    eventually, test_program,
};

/// With two computers, neither can detect that its own clock is wrong. Both are set an hour ahead,
/// since either may be the steward of the schedules, and are then corrected one after the other.
#[test]
fn clock_that_was_an_hour_ahead_has_no_lasting_effect() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    let folder = tempfile::tempdir().unwrap();
    let clock_file = |node: &Node| folder.path().join(node.name());
    for node in &mut cluster.nodes {
        node.kill();
        set_clock_offset(&clock_file(node), "+0");
        node.prepare(&format!(
            "export {} FAKETIME_TIMESTAMP_FILE={} FAKETIME_CACHE_DURATION=1",
            node.faketime_variables(),
            clock_file(node).display()
        ));
        node.start();
    }
    cluster.await_all();
    let a = &cluster.nodes[0];
    let b = &cluster.nodes[1];
    a.cli_ok(&["schedule", "add", "tick", "*/5 * * * * *", "--", "true"]);
    cluster.run(test_program("echo", &[]).on(b));

    for node in [a, b] {
        set_clock_offset(&clock_file(node), "+1h");
    }
    await_run(a, |lead| lead > 1_800_000);
    set_clock_offset(&clock_file(a), "+0");
    b.cli_ok(&["stop", "echo", "--wait", "0s"]);
    set_clock_offset(&clock_file(b), "+0");

    println!("the schedule runs again after {:?}", await_run(a, |lead| lead.abs() < 20_000));
    for node in [a, b] {
        node.await_agent("echo", "is stopped", |agent| !agent.should_run);
        node.await_no_problem(ProblemKind::ClockAhead);
    }
}

fn set_clock_offset(clock: &Path, offset: &str) {
    let next = clock.with_extension("next");
    fs::write(&next, offset)
        .and_then(|()| fs::rename(&next, clock))
        .unwrap();
}

/// Waits until the lead of the latest run satisfies `is_expected`, and returns the waiting time.
/// The lead is the planned time of the run minus the true time, in milliseconds.
fn await_run(node: &Node, is_expected: impl Fn(i128) -> bool) -> Duration {
    let ((), elapsed) = eventually("the schedule runs", TIMEOUT, || {
        let schedules = node.request(&ListSchedules {});
        let mut runs = schedules.iter().flat_map(|schedule| &schedule.runs);
        let planned_ms = runs
            .rfind(|run| run.state == RunState::Done)
            .map_or(0, |run| run.planned.0);
        let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis().cast_signed();
        if is_expected(i128::from(planned_ms) - now) {
            Ok(())
        } else {
            Err(format!("{schedules:?}"))
        }
    });
    elapsed
}
