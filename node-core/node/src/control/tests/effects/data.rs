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
    let refusal = expect_data_error(person, "folder.list", json!({ "folder": path("none") })).await;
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
    let refusal = expect_data_error(person, "data.send", notes.clone()).await;
    assert!(matches!(refusal, SnapshotError::NoEdits { .. }), "{refusal}");
    let refusal = expect_data_error(person, "data.accept_loss", notes).await;
    assert!(matches!(refusal, SnapshotError::NotWaiting { .. }), "{refusal}");
    let refusal = expect_data_error(
        person,
        "data.discard",
        json!({ "name": "notes.1", "id": first_snapshot }),
    )
    .await;
    assert!(matches!(refusal, SnapshotError::NotDiscardable { .. }), "{refusal}");

    let continued = person.run("data.continue", json!({ "names": ["notes.1"] })).await;
    assert_eq!(continued, json!([]), "an agent that does not wait is skipped");

    unattended(person).await;
    leftovers(person, scratch.path()).await;
    disk(person, scratch.path()).await;
    empty_folder(person, scratch.path()).await;
    undo_removal(person).await;
    discard_after_removal(person).await;
}

async fn unattended(person: &Person<'_>) {
    let node = person.run("node.list", json!({})).await[0]["id"].clone();
    for (target, list) in
        [(json!({ "agent": "notes" }), "agent.list"), (json!({ "node": node }), "node.list")]
    {
        for on in [true, false] {
            person
                .run("data.set_unattended", json!({ "target": target, "on": on }))
                .await;
            person
                .await_reply((list, json!({})), |rows| {
                    rows.as_array().unwrap().iter().any(|row| row["unattended"] == true) == on
                })
                .await;
        }
    }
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

async fn disk(person: &Person<'_>, scratch: &std::path::Path) {
    let refusal =
        expect_data_error(person, "data.set_disk", json!({ "folder": scratch.join("none") })).await;
    assert!(matches!(refusal, SnapshotError::Folder { .. }), "{refusal}");

    for (choice, is_default) in [(json!({ "folder": scratch }), false), (json!({}), true)] {
        person.run("data.set_disk", choice).await;
        person
            .await_value(("data.disk", json!({})), "/is_default", json!(is_default))
            .await;
        assert_eq!(file_names(person, "notes.2").await, ["letters"]);
    }
}

async fn empty_folder(person: &Person<'_>, scratch: &std::path::Path) {
    let [empty, copy] = ["empty", "copy"].map(|name| scratch.join(name));
    fs::create_dir(&empty).unwrap();
    person
        .run("data.put", json!({ "name": "notes.1", "folder": empty }))
        .await;

    let written = person
        .run("data.get", json!({ "name": "notes.1", "folder": copy }))
        .await;

    assert_eq!(written["unprotected"][0]["name"], "cache/**");
    assert_eq!(fs::read_dir(copy).unwrap().count(), 0);
}

async fn undo_removal(person: &Person<'_>) {
    let notes = json!({ "name": "notes" });
    let history = ("data.history", json!({ "name": "notes.2" }));
    let newest = person.run(history.0, history.1.clone()).await["snapshots"][0]["id"].clone();
    person.run("agent.remove", notes.clone()).await;
    person
        .await_value(history.clone(), "/snapshots/0/standing", "removed")
        .await;

    person.run("agent.undo_remove", notes.clone()).await;

    let reply = person
        .await_reply(history, |reply| reply["snapshots"][0]["standing"] == "newest")
        .await;
    assert_eq!(reply["snapshots"][0]["id"], newest);
    assert_eq!(file_names(person, "notes.2").await, ["letters"]);
    let refusal = expect_data_error(person, "agent.undo_remove", notes).await;
    assert!(matches!(refusal, SnapshotError::NoUndo { .. }), "{refusal}");
}

async fn discard_after_removal(person: &Person<'_>) {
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

    let refusal = expect_data_error(person, "agent.undo_remove", json!({ "name": "notes" })).await;
    assert!(refusal.to_string().contains("discarded"), "{refusal}");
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

async fn expect_data_error(person: &Person<'_>, command: &str, arguments: Value) -> SnapshotError {
    let refusal = person.expect_error(command, arguments).await;
    let ErrorCode::DataRejected { reason } = refusal else {
        panic!("{refusal:?}")
    };
    *reason
}
