//! Commands about the data of agents.

use std::fs;

use serde_json::{Value, json};

use super::Person;
use crate::control::{ErrorCode, SnapshotError};

pub(super) async fn data(person: &Person<'_>) {
    let scratch = tempfile::tempdir().unwrap();
    let path = |name: &str| scratch.path().join(name);
    fs::create_dir_all(path("first/letters")).unwrap();
    fs::write(path("first/letters/ann"), "Dear Ann").unwrap();
    fs::create_dir(path("second")).unwrap();
    fs::write(path("second/diary"), "Monday").unwrap();
    // The label matches no node on purpose, because the nodes of this test cannot run programs.
    let spec = json!({
        "name": "notes", "data": { "exclude": ["cache/**"] }, "replicas": 2,
        "placement": { "labels": { "room": "none" } },
        "runtime": { "kind": "program", "command": ["sleep", "600"], "stdio": "log" },
    });
    let notes = json!({ "name": "notes.1" });

    let listing = person.run("folder.list", json!({ "folder": path("first") })).await;
    assert_eq!(listing["entries"][0]["name"], "letters");
    let refusal =
        expect_backup_error(person, "folder.list", json!({ "folder": path("none") })).await;
    assert!(matches!(refusal, SnapshotError::Folder { .. }), "{refusal}");

    person
        .run("data.start", json!({ "spec": spec, "folder": path("first") }))
        .await;
    assert_eq!(person.await_row("data.list", "name", "notes.2").await["snapshots"][0]["files"], 1);
    let first_snapshot =
        person.run("data.history", notes.clone()).await["snapshots"][0]["id"].clone();

    person
        .run("data.put", json!({ "name": "notes.1", "folder": path("second") }))
        .await;
    assert_eq!(file_names(person, "notes.1").await, ["diary"]);
    assert_eq!(file_names(person, "notes.2").await, ["letters"], "each copy has its own folder");
    let restore = json!({ "name": "notes.1", "snapshot": first_snapshot, "path": "letters/ann" });
    person.run("data.restore", restore).await;
    let changes = person
        .run("data.diff", json!({ "name": "notes.1", "from": first_snapshot }))
        .await;
    assert_eq!(changes["changes"], json!([{ "path": "diary", "kind": "added" }]));
    let get = json!({ "name": "notes.1", "path": "letters/ann", "folder": path("one") });
    person.run("data.get", get).await;
    assert_eq!(fs::read_to_string(path("one/letters/ann")).unwrap(), "Dear Ann");
    assert!(!path("one/diary").exists());
    assert!(person.run("data.edits", notes.clone()).await.is_null());
    let refusal = expect_backup_error(person, "data.send", notes.clone()).await;
    assert!(matches!(refusal, SnapshotError::NoEdits { .. }), "{refusal}");
    let refusal = expect_backup_error(person, "data.accept_loss", notes).await;
    assert!(matches!(refusal, SnapshotError::NotWaiting { .. }), "{refusal}");
    let refusal = expect_backup_error(
        person,
        "data.discard",
        json!({ "name": "notes.1", "id": first_snapshot }),
    )
    .await;
    assert!(matches!(refusal, SnapshotError::NotDiscardable { .. }), "{refusal}");

    leftovers(person, scratch.path()).await;
    export_and_import(person, scratch.path()).await;
    person.run("agent.remove", json!({ "name": "notes" })).await;
}

async fn leftovers(person: &Person<'_>, scratch: &std::path::Path) {
    let [work, folder] = ["work", "recovered"].map(|name| scratch.join(name));
    fs::create_dir(&work).unwrap();
    fs::write(work.join("sorted"), "a b").unwrap();
    let origin = covey_runner::LeftoverOrigin::Job(17);
    person
        .control
        .node
        .parts
        .host
        .leftovers()
        .set_aside(&work, &origin)
        .unwrap();

    let id = person.run("leftover.list", json!({ "job": 17 })).await[0]["id"].clone();
    person
        .run("leftover.get", json!({ "id": id, "folder": folder }))
        .await;
    assert_eq!(fs::read_to_string(folder.join("sorted")).unwrap(), "a b");

    person.run("leftover.remove", json!({ "id": id })).await;
    assert_eq!(person.run("leftover.list", json!({})).await, json!([]));
}

async fn export_and_import(person: &Person<'_>, scratch: &std::path::Path) {
    let folder = scratch.join("export");
    let export = async |name| {
        person
            .run("data.export", json!({ "name": name, "folder": folder }))
            .await
    };
    let import = json!({ "folder": folder });
    for name in ["notes.1", "notes.1", "notes.2"] {
        assert_eq!(export(name).await["unprotected"][0]["name"], "cache/**");
    }
    let refusal = person.expect_error("data.import", import.clone()).await;
    assert!(matches!(refusal, ErrorCode::AgentExists { .. }), "{refusal:?}");

    person.run("agent.remove", json!({ "name": "notes" })).await;
    let history = ("data.history", json!({ "name": "notes.2" }));
    let history_reply = person
        .await_reply(history.clone(), |reply| reply["snapshots"][0]["standing"] == "removed")
        .await;
    person
        .run(
            "data.discard",
            json!({ "name": "notes.2", "id": history_reply["snapshots"][0]["id"] }),
        )
        .await;
    person.await_value(history, "/snapshots", json!([])).await;

    import_is_refused_in_part(person, &folder).await;
    fs::write(folder.join("notes.1/latest/files/diary"), "Mondax").unwrap();
    let refusal = expect_backup_error(person, "data.import", import.clone()).await;
    assert!(matches!(refusal, SnapshotError::ChangedExport { .. }), "{refusal}");
    // Simulates an export that was interrupted between its two renames.
    fs::rename(folder.join("notes.1/latest"), folder.join("notes.1/partial")).unwrap();
    person.run("data.import", import).await;
    assert_eq!(file_names(person, "notes.1").await, ["diary", "letters"]);
    assert_eq!(file_names(person, "notes.2").await, ["letters"]);

    export("notes.1").await;
    let latest = fs::read_to_string(folder.join("notes.1/latest/files/diary"));
    assert_eq!(latest.unwrap(), "Monday");
    let mut entries = fs::read_dir(folder.join("notes.1"))
        .unwrap()
        .map(|entry| entry.unwrap().file_name());
    assert!(entries.any(|name| name.to_string_lossy().starts_with("earlier-agent")));

    drop(entries);
    fs::rename(&folder, scratch.join("unmounted")).unwrap();
    let request = json!({ "name": "notes.1", "folder": folder });
    let refusal = expect_backup_error(person, "data.export", request).await;
    assert!(matches!(refusal, SnapshotError::VanishedExport { .. }), "{refusal}");
    assert!(!folder.exists());
    fs::create_dir_all(folder.join("notes.1")).unwrap();
    export("notes.1").await;

    let empty = scratch.join("empty");
    fs::create_dir(&empty).unwrap();
    person
        .run("data.put", json!({ "name": "notes.2", "folder": empty }))
        .await;
    export("notes.2").await;
    assert_eq!(fs::read_dir(folder.join("notes.2/latest/files")).unwrap().count(), 0);
}

async fn import_is_refused_in_part(person: &Person<'_>, folder: &std::path::Path) {
    let import = async |folder: &std::path::Path| {
        expect_backup_error(person, "data.import", json!({ "folder": folder })).await
    };
    let refusal = import(&folder.join("notes.1")).await;
    assert!(refusal.to_string().contains("replica notes.2"), "{refusal}");

    let path = folder.join("notes.1/latest/agent.json");
    let spec = fs::read_to_string(&path).unwrap();
    fs::write(&path, spec.replace("sleep", "sheep")).unwrap();
    let refusal = import(folder).await;
    assert!(matches!(refusal, SnapshotError::ChangedExport { .. }), "{refusal}");
    fs::write(path, spec).unwrap();
}

async fn file_names(person: &Person<'_>, agent: &str) -> Vec<Value> {
    let listing = person.run("data.files", json!({ "name": agent })).await;
    listing["entries"]
        .as_array()
        .unwrap()
        .iter()
        .map(|entry| entry["name"].clone())
        .collect()
}

async fn expect_backup_error(
    person: &Person<'_>,
    command: &str,
    arguments: Value,
) -> SnapshotError {
    let refusal = person.expect_error(command, arguments).await;
    let ErrorCode::DataRejected { reason } = refusal else {
        panic!("{refusal:?}")
    };
    *reason
}
