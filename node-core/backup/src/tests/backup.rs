//! Effects of the commands that set up and run the backup.

use std::{fs, sync::Arc};

use covey_harness::Person;
use covey_node::control::ErrorCode;
use covey_restic::{
    Repository,
    storage::{self, Patience},
};
use covey_types::backup::target::BackupTarget;
use serde_json::{Value, json};

use crate::{blocking, first_password};

pub(super) async fn backup(person: &Person<'_>) {
    let scratch = tempfile::tempdir().unwrap();
    let target = json!({ "repository": scratch.path().join("backup") });
    let files = scratch.path().join("files");
    fs::create_dir(&files).unwrap();
    fs::write(files.join("diary"), "Monday").unwrap();
    // The label matches no node on purpose, because the nodes of this test cannot run programs.
    let spec = json!({
        "name": "diary", "data": {}, "placement": { "labels": { "room": "none" } },
        "runtime": { "kind": "program", "command": ["true"], "stdio": "log" },
    });
    person
        .run("data.start", json!({ "spec": spec, "folder": files }))
        .await;
    person.await_row("data.list", "name", "diary").await;

    let inside = json!({ "repository": person.control.node().data_dir().join("backup") });
    expect_refusal(person, "backup.setup", json!({ "target": inside }), "Covey's own folder").await;
    expect_refusal(person, "backup.now", json!({}), "backups are off").await;
    let weak = json!({ "target": { "repository": scratch.path().join("weak") }, "password": "a" });
    expect_refusal(person, "backup.setup", weak, "at least 12 characters").await;
    leave_unfinished_set_up(person, &target).await;
    let sheet = person.run("backup.setup", json!({ "target": target })).await;
    assert!(sheet["warnings"].to_string().contains("same disk"));
    let computer = person.control.view_now().await.unwrap().status.name.clone();
    assert_eq!(sheet["fields"][1], json!({ "label": "Set up on", "value": computer }));
    let status = await_end(person).await;
    assert_eq!(status["summary"], "All agents are backed up.", "{status}");
    assert!(person.await_row("agent.list", "id", "diary").await["backup"]["taken"].is_u64());

    person.run("backup.check", json!({ "all": true })).await;
    assert_eq!(await_end(person).await["last_check"]["outcome"], "complete");
    person.run("backup.now", json!({})).await;
    person.run("backup.cancel", json!({})).await;
    assert_eq!(await_end(person).await["is_healthy"], true);

    edit(person).await;
    person.run("backup.off", json!({})).await;
    assert_eq!(await_end(person).await["repository"], Value::Null);
    assert_eq!(person.run("backup.sheet", json!({})).await["password"], "correct horse");
    let replaced = json!({ "target": target, "password": sheet["password"] });
    expect_refusal(person, "backup.setup", replaced, "wrong password").await;

    let diary = json!({ "name": "diary" });
    expect_refusal(person, "backup.forget", diary.clone(), "still exists").await;
    person.run("agent.remove", diary.clone()).await;
    assert_ne!(person.run("backup.forget", diary).await, 0);

    let key = person.run("backup.ssh_key", json!({})).await;
    assert!(key["public_key"].as_str().unwrap().starts_with("ssh-ed25519 "));
}

/// Leaves what a set-up leaves that is killed right after it has created the repository.
async fn leave_unfinished_set_up(person: &Person<'_>, target: &Value) {
    let target: BackupTarget = serde_json::from_value(target.clone()).unwrap();
    let password = first_password::load_or_generate(person.control.node()).await.unwrap();
    let created = blocking(move || {
        let storage = storage::open(&target, Patience::Interactive, Arc::default()).unwrap();
        Repository::create(storage, password.reveal()).map(drop)
    });
    created.await.unwrap();
}

async fn edit(person: &Person<'_>) {
    for (options, reason) in [
        (json!({ "time": "25:00" }), "time of day"),
        (json!({ "zone": "Atlantis" }), "time zone"),
        (json!({ "mounts": [{ "agent": "diary", "source": "/etc" }] }), "isn't a mount"),
    ] {
        expect_refusal(person, "backup.edit", json!({ "options": options }), reason).await;
    }

    person
        .run("backup.edit", json!({ "options": { "time": "04:30" } }))
        .await;
    expect_refusal(person, "backup.edit", json!({ "password": "a" }), "at least 12").await;
    person
        .run("backup.edit", json!({ "password": "correct horse" }))
        .await;
    let status = await_end(person).await;
    assert_eq!(status["options"]["time"], "04:30");
    assert_eq!(status["last_run"]["outcome"], "complete");
}

async fn await_end(person: &Person<'_>) -> Value {
    person
        .await_reply(("backup.status", json!({})), |status| status["progress"].is_null())
        .await
}

async fn expect_refusal(person: &Person<'_>, command: &str, arguments: Value, text: &str) {
    let error = person.expect_error(command, arguments).await;
    assert!(
        matches!(&error, ErrorCode::BackupRejected { reason } if reason.contains(text)),
        "{error:?}"
    );
}
