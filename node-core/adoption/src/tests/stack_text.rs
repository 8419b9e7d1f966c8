//! Commands about the compose text of a stack that is stopped, and thus needs no engine.

use std::fs;

use covey_harness::Person;
use serde_json::json;

const TEXT: &str = "name: wiki
services: { web: { image: 'wiki:1', environment: { DB_PASSWORD: '${DB}' } } }
x-covey: { project: { stopped: true } }
";

/// Edits a stack from a file, saves the edit to the file, and rolls it back.
pub(super) async fn stack_text(person: &Person<'_>) {
    let folder = tempfile::tempdir().unwrap();
    let [path, dot_env] = ["compose.yaml", ".env"].map(|name| folder.path().join(name));
    // Longer than one secret.
    let text = format!("{TEXT}{}", "# é\n".repeat(10_000));
    fs::write(&path, &text).unwrap();
    fs::write(&dot_env, "DB=horse\n").unwrap();
    let wiki = json!({ "name": "wiki" });
    let plan = person.run("import.plan", json!({ "path": path })).await["plan"].clone();
    person.run("import.start", json!({ "plan": plan })).await;

    let stored = person.run("stack.text", wiki.clone()).await;
    assert_eq!(stored["files"][0]["text"], text);
    assert_eq!(stored["variables"], json!([{ "file": ".env", "name": "DB", "value": null }]));
    assert!(
        !person
            .run("secret.list", json!({}))
            .await
            .to_string()
            .contains("COMPOSE")
    );

    let base = json!({ "kind": "stored", "revision": stored["revision"] });
    let variables = json!([{ "file": "", "name": "DB", "value": "staple" }]);
    let edit = json!({ "name": "wiki", "draft": { "base": base, "variables": variables } });
    let preview = person.run("stack.plan", edit.clone()).await.to_string();
    assert!(!preview.contains("horse") && !preview.contains("staple"), "{preview}");
    person.run("stack.apply", edit.clone()).await;
    person.expect_error("stack.apply", edit).await;
    let diffs = person
        .run("stack.compare_versions", json!({ "name": "wiki", "from": 1 }))
        .await;
    assert_eq!(diffs[0]["name"], ".env");

    person.expect_error("import.start", json!({ "plan": plan })).await;
    person
        .expect_error("stack.save_file", json!({ "name": "wiki", "seen": [] }))
        .await;
    let seen = person.run("stack.compare_file", wiki.clone()).await;
    person
        .run("stack.save_file", json!({ "name": "wiki", "seen": seen }))
        .await;
    assert_eq!(fs::read_to_string(&dot_env).unwrap(), "DB=staple\n");

    person
        .run("agent.rollback", json!({ "name": "wiki", "version": 1 }))
        .await;
    assert_eq!(person.run("stack.text", wiki.clone()).await, stored);

    person.run("agent.remove", wiki).await;
    person.await_no_row("agent.list", "id", "wiki").await;
}
