//! Power loss at each step of an adoption and of a release.

use std::{fs, process::Stdio, time::Duration};

use covey_cluster::{
    Computer, EngineKind, Household,
    api::{GetStackProgress, StackStep},
    hold, until,
};

use super::{NOTES, assert_private_files, start_notes, writes_during};

/// Service that takes two seconds to stop, so that the power fails between two containers.
const SLOW_SERVICE: &str = "services:
  slow:
    image: REGISTRY/web:1
    restart: always
    command: [sh, -c, 'echo text > /written; exec sleep 9999']
    stop_grace_period: 2s
";

on_each_engine! {
    stack_runs_once_with_all_its_data_after_each_power_loss,
    undo_and_move_home_lose_nothing_in_a_power_loss
}

fn stack_runs_once_with_all_its_data_after_each_power_loss(engine: EngineKind) {
    let Some((home, mut desk)) = Household::new(engine) else {
        return;
    };
    let file = start_notes(&home, &desk, &NOTES.replace("services:\n", SLOW_SERVICE));
    let mut rows = writes_during(&desk, || ()).rows;

    for (verb, step, delay_ms) in [
        ("adopt", StackStep::Copying, 0),
        ("adopt", StackStep::Stopping, 1_000),
        ("adopt", StackStep::Starting, 0),
        ("release", StackStep::Stopping, 1_000),
        ("release", StackStep::HandingOver, 30),
        ("adopt", StackStep::Parking, 100),
    ] {
        let is_adopted = !desk.node.agents().is_empty();
        if verb == "release" && !is_adopted {
            desk.node.cli_ok(&["adopt", "notes", "--yes"]);
        } else if verb == "adopt" && is_adopted {
            desk.node.cli_ok(&["release", "notes", "--yes"]);
            desk.engine.compose(&file, &["up", "-d"]);
        }
        let writer = desk.site(8080).writer();

        interrupt(&mut desk, verb, step, Duration::from_millis(delay_ms));
        desk.power_on();
        until("the journal is empty", || journal(&desk).is_empty());

        // A complete release leaves the stack stopped, and Podman starts nothing at a boot.
        let is_untouched = engine == EngineKind::Podman && step == StackStep::Copying;
        if desk.node.agents().is_empty() && (verb == "release" || is_untouched) {
            desk.engine.compose(&file, &["up", "-d"]);
        }
        writer.await_more(2);
        rows.extend(writer.stop().rows);
        assert!(desk.site(8080).rows().is_superset(&rows), "{verb} at {step:?}");
        assert_private_files(&desk, "first");
        assert!(!desk.engine.run(&["ps", "-a"]).contains("being-adopted"));
    }
}

fn undo_and_move_home_lose_nothing_in_a_power_loss(engine: EngineKind) {
    let Some((home, mut desk)) = Household::new(engine) else {
        return;
    };
    let text = NOTES.replace("services:\n", SLOW_SERVICE);
    let file = start_notes(&home, &desk, &text);
    let first = desk.site(8080).add_row();
    let interrupt_and_recover = |desk: &mut Computer, verb, step| {
        interrupt(desk, verb, step, Duration::from_millis(100));
        desk.power_on();
        until("the journal is empty", || journal(desk).is_empty());
    };

    home.write("notes/compose.yaml", &text.replace("    ports", "    command: [/no]\n    ports"));
    interrupt_and_recover(&mut desk, "adopt", StackStep::Undoing);
    assert!(desk.node.agents().is_empty());
    assert_private_files(&desk, "first");

    home.write("notes/compose.yaml", &text);
    desk.node.cli_ok(&["adopt", "notes", "--yes"]);
    let attic = home.pair_second(&desk);
    desk.node.await_cli(&["move", "notes", "attic"]);
    desk.node.await_running_on("notes", &attic.node);
    let second = attic.site(8080).add_row();
    desk.node.cli_ok(&["stop", "notes"]);
    interrupt_and_recover(&mut desk, "release", StackStep::Returning);
    desk.node
        .await_agent("notes", "is stopped as before", |agent| !agent.should_run);

    desk.node.await_cli(&["release", "notes", "--yes"]);
    desk.engine.compose(&file, &["up", "-d"]);
    assert_private_files(&desk, "first");
    assert_eq!(desk.site(8080).rows(), [first, second].into());
}

/// Runs a command, and pulls the plug `delay` after the command has reached `step`, or at its end.
fn interrupt(desk: &mut Computer, verb: &str, step: StackStep, delay: Duration) {
    let mut command = desk.node.covey();
    command.args([verb, "notes", "--yes"]).stdout(Stdio::null());
    let mut client = desk.node.lan().inside(desk.node.host(), || command.spawn()).unwrap();

    // Some steps take only milliseconds.
    while desk
        .node
        .request(&GetStackProgress {})
        .iter()
        .all(|progress| progress.step != step)
    {
        if let Some(status) = client.try_wait().unwrap() {
            assert!(status.success(), "{verb} has failed");
            break;
        }
        hold(Duration::from_millis(10));
    }
    hold(delay);
    desk.pull_plug();

    client.wait().unwrap();
    println!("{verb} at {step:?} left the journal {:.12}", journal(desk));
}

fn journal(desk: &Computer) -> String {
    fs::read_to_string(desk.node.data().join("hand-overs/notes.json")).unwrap_or_default()
}
