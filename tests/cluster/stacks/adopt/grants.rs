//! Consent to the use of folders: a cancelled adoption, changes by other admins, a replaced disk,
//! and a replaced computer.

use std::{fs, process::Command, thread, time::Duration};

use covey_cluster::{
    Computer, EngineKind, Household,
    api::{GetAgentSpec, GetStackProgress, StackStep, UpdateAgent},
    hold, until,
};
use serde_json::json;

use super::{NOTES, assert_private_files, start_notes};

#[test]
fn folders_are_used_only_as_a_person_on_their_computer_allows() {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    let text = NOTES.replace("services:\n", "services:\n  other: { image: 'REGISTRY/web:1' }\n");
    let (node, file) = (&desk.node, start_notes(&home, &desk, &text));
    let row = desk.site(8080).add_row();
    let old = desk.engine.compose(&file, &["ps", "-q", "other"]);

    shell(&home, "head -c 300M /dev/urandom > notes/data/large");
    let error = adopt_with(&desk, StackStep::Copying, || {
        node.cli_ok(&["stack", "cancel", "notes"]);
    });
    assert!(error.contains("cancelled. Its containers were not touched"), "{error}");
    shell(&home, "rm notes/data/large");
    let error = adopt_with(&desk, StackStep::Starting, || {
        assert!(
            desk.engine
                .try_run(&["start", old.trim()])
                .unwrap_err()
                .contains("pids.max")
        );
    });
    assert!(!node.agents().is_empty(), "{error}");

    node.cli_ok(&["stop", "notes"]);
    node.await_agent("notes", "has stopped", |agent| agent.node.is_none());
    shell(&home, "cp -a notes saved; mount -t tmpfs -o mode=755 new notes; cp -a saved/. notes");
    let applied = node.cli_ok(&["apply", "--yes", &file]);
    assert_eq!(applied["outcomes"][0]["action"], "change");
    node.cli_ok(&["restart", "notes"]);
    node.await_running_on("notes", node);
    assert!(desk.site(8080).rows().contains(&row));

    node.cli_ok(&["stop", "notes"]);
    let [data, private] = ["notes/data", "private"].map(|it| home.path(it).display().to_string());
    add_data_mount(&desk, &private);
    let mount = format!("\"/cache\", \"{private}:/private\"");
    home.write("notes/compose.yaml", &text.replace("\"/cache\"", &mount));
    for (command, reason) in [
        (&["data", "mounts", "notes", &format!("{data}=stays_here")][..], "was not allowed"),
        (&["stack", "env", "notes", "A=b", "--yes"], "outside its text"),
        (&["apply", "--yes", &file], "was not allowed"),
    ] {
        let output = node.cli(command);
        assert!(output.stderr.contains(reason), "{output:?}");
    }
    assert!(!home.path("private").exists());
    node.cli_ok(&["apply", "--yes", "--mount", &format!("{private}=data"), &file]);
    assert!(home.path("private").exists());

    node.cli_ok(&["rm", "notes", "--force"]);
    let record = node.data().join("data/notes/places.json");
    assert!(record.exists());
    until("no grant is left", || {
        !fs::read_to_string(&record).unwrap_or_default().contains(&private)
    });
}

#[test]
fn lost_home_is_replaced_and_the_stack_is_released_there() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    home.write("notes/site.conf", "title");
    let text = NOTES.replace("\"/cache\"", "\"/cache\", \"./site.conf:/www/site.conf:ro\"");
    let file = start_notes(&home, &desk, &text);
    desk.node.cli_ok(&["adopt", "notes", "--yes"]);
    let attic = home.pair_successor(&desk);
    let (node, first) = (&attic.node, desk.site(8080).add_row());
    attic.await_fresh_copy("notes");

    desk.pull_plug();
    shell(&home, "rm -r notes; chown 0 .");
    node.await_running_on("notes", node);
    let second = attic.site(8080).add_row();
    let take_home = ["stack", "home", "notes", "--yes"];
    assert!(node.cli(&take_home).stderr.contains("still in this cluster"));
    node.await_cli(&["node", "revoke", "desk", "--lost", "--force"]);
    node.cli_ok(&take_home);
    node.cli_ok(&["stack", "save", "notes", "--yes"]);
    assert!(fs::read_to_string(&file).unwrap().contains("site.conf"));

    home.write("notes/compose.yaml", &text.replace("\"/cache\"", "\"/cache\", \"./more:/more\""));
    node.cli_ok(&["apply", "--yes", &file]);
    node.cli_ok(&["rollback", "notes", "1"]);
    let plan = node.cli(&["release", "notes", "--dry-run"]);
    assert!(plan.stdout.contains(&format!("sudo chown $USER {file}")), "{plan:?}");
    node.await_cli(&["release", "notes", "--yes"]);
    attic.engine.compose(&file, &["up", "-d"]);

    attic.site(8080).await_page("/site.conf", "title");
    assert_eq!(attic.site(8080).rows(), [first, second].into());
    assert_private_files(&attic, "first");
}

/// Adopts the stack, runs `action` at `step`, and returns the errors of the command.
fn adopt_with(Computer { node, .. }: &Computer, step: StackStep, action: impl FnOnce()) -> String {
    thread::scope(|scope| {
        let adoption = scope.spawn(|| node.cli(&["adopt", "notes", "--yes"]));
        while node
            .request(&GetStackProgress {})
            .iter()
            .all(|progress| progress.step != step)
        {
            assert!(!adoption.is_finished(), "{:?}", adoption.join());
            hold(Duration::from_millis(10));
        }

        action();
        adoption.join().unwrap().stderr
    })
}

/// Adds a mount to the specification, as an admin on any computer can.
fn add_data_mount(Computer { node, .. }: &Computer, source: &str) {
    let mut spec = json!(node.request(&GetAgentSpec { name: "notes".parse().unwrap() }));
    spec["runtime"]["mounts"][source] = json!({ "class": "data", "reason": "own" });
    let volumes = spec["runtime"]["services"]["web"]["volumes"].as_array_mut().unwrap();
    volumes.push(format!("{source}:/private").into());

    node.request(&UpdateAgent { spec: serde_json::from_value(spec).unwrap() });
}

fn shell(home: &Household, script: &str) {
    let status = Command::new("sh")
        .args(["-ec", script])
        .current_dir(home.path(""))
        .status();
    assert!(status.unwrap().success(), "{script}");
}
