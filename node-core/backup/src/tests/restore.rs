//! Commands that read a backup.

use std::{fs, path::Path};

use covey_harness::Person;
use serde_json::{Value, json};

pub(super) async fn backup_restore(person: &Person<'_>) {
    let scratch = tempfile::tempdir().unwrap();
    let folder = scratch.path();
    back_up_notes(person, folder).await;

    let backup = person.run("backup.open", json!({})).await["backup"].clone();
    let agents = person.run("backup.agents", json!({ "backup": backup })).await;
    let mut file = json!({ "backup": backup, "snapshot": agents[0]["snapshot"], "path": "a.db" });
    assert_eq!(person.run("backup.files", file.clone()).await["entries"][0]["size"], 4);

    person
        .run("data.put", json!({ "name": "notes.1", "folder": folder.join("empty") }))
        .await;
    transfer(person, "backup.put", file.clone()).await;
    assert_eq!(file_count(person, "notes.1").await, 2, "the journal comes with its database");
    file["folder"] = json!(folder.join("copy"));
    transfer(person, "backup.get", file.clone()).await;
    assert_eq!(fs::read_to_string(folder.join("copy/a.db")).unwrap(), "rows");
    person.expect_error("backup.get", file).await;

    let request = json!({ "backup": backup, "names": ["notes"] });
    let plan = person.run("backup.plan", request.clone()).await;
    assert_eq!(plan["agents"][0]["action"]["kind"], "skip");
    person.run("agent.remove", json!({ "name": "notes" })).await;
    person.run("backup.cancel_restore", json!({})).await;

    for (end, agents) in [("backup.discard", json!(["notes"])), ("backup.confirm", json!([]))] {
        let plan = json!({ "plan": person.run("backup.plan", request.clone()).await["id"] });
        transfer(person, "backup.restore", plan.clone()).await;
        person.expect_error("backup.restore", plan).await;
        assert_eq!(file_count(person, "notes.2").await, 3);

        assert_eq!(person.run(end, json!({})).await["agents"], agents);
        person.expect_error(end, json!({})).await;
    }
    assert_eq!(person.await_row("agent.list", "id", "notes.1").await["should_run"], false);
}

/// Backs up a stopped agent with two replicas.
async fn back_up_notes(person: &Person<'_>, folder: &Path) {
    fs::create_dir(folder.join("empty")).unwrap();
    fs::create_dir(folder.join("first")).unwrap();
    for name in ["a.db", "a.db-wal", "diary"] {
        fs::write(folder.join("first").join(name), "rows").unwrap();
    }

    // The label matches no node on purpose, because the nodes of this test cannot run programs.
    let spec = json!({
        "name": "notes", "data": {}, "replicas": 2, "placement": { "labels": { "room": "none" } },
        "runtime": { "kind": "program", "command": ["sleep", "600"] },
    });
    person
        .run("data.start", json!({ "spec": spec, "folder": folder.join("first") }))
        .await;
    person.run("agent.stop", json!({ "name": "notes" })).await;

    person
        .run("backup.setup", json!({ "target": { "repository": folder.join("usb") } }))
        .await;
    person
        .await_value(("backup.status", json!({})), "/last_run/outcome", "complete")
        .await;
}

/// Starts a transfer, and waits for its success.
async fn transfer(person: &Person<'_>, command: &str, arguments: Value) {
    let id = person.run(command, arguments).await;
    let status = person
        .await_reply(("backup.restore_status", json!({})), |status| {
            status["transfer"]["is_finished"] == true
        })
        .await;

    assert_eq!(status["transfer"]["id"], id);
    assert_eq!(status["transfer"]["errors"], json!([]), "{command}");
}

async fn file_count(person: &Person<'_>, name: &str) -> Value {
    person.run("data.files", json!({ "name": name })).await["total"].clone()
}
