//! Commands that read the files of agents from this computer.

use std::fs;

use serde_json::json;

use super::Person;
use crate::control::ErrorCode;

/// Imports a Procfile with a new folder; a second import is refused.
pub(super) async fn import(person: &Person<'_>) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("Procfile");
    fs::write(&path, "clock: exec sleep 900\n").unwrap();
    fs::write(folder.path().join(".env"), "LOGIN=horse\n").unwrap();

    let identity = person.run("import.identify", json!({ "path": path })).await;
    assert_eq!(identity["format"], "procfile");
    let preview = person.run("import.plan", json!({ "path": path, "prefix": "lab" })).await;
    let mut agents = preview["plan"]["agents"].clone();
    // A node inside a test binary cannot start programs.
    agents[0]["spec"]["runtime"] = json!({ "kind": "builtin", "agent": "echo" });
    agents[0]["spec"]["secrets"] = json!([]);
    let request = json!({ "agents": agents, "folders": [folder.path().join("uploads")] });
    let outcomes = person.run("import.start", request.clone()).await;
    assert_eq!(outcomes, json!([{ "name": "lab-clock", "error": null }]));
    assert!(folder.path().join("uploads").is_dir());
    person.await_row("secret.list", "name", "lab-clock/LOGIN").await;
    person.run("secret.remove", json!({ "name": "lab-clock/LOGIN" })).await;

    let refusal = person.expect_error("import.start", request).await;
    assert!(matches!(refusal, ErrorCode::AgentExists { .. }), "{refusal:?}");
    person.run("agent.remove", json!({ "name": "lab-clock" })).await;
    person.await_no_row("agent.list", "id", "lab-clock").await;
}

/// Packs a small folder into a specification, and a large folder into the content store.
pub(super) async fn files(person: &Person<'_>) {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("hello.py"), "").unwrap();
    let request = json!({ "files": [], "paths": [{ "path": folder.path(), "name": "" }] });

    let small = person.run("agent.pack", request.clone()).await;
    fs::write(folder.path().join("model.bin"), vec![7_u8; 2 << 20]).unwrap();
    let large = person.run("agent.pack", request).await;

    assert_eq!(small["files"][0]["path"], "hello.py");
    assert!(small["tree"].is_null() && large["tree"].is_string(), "{small} {large}");
}
