//! Edits that an admin makes to the stacks of other computers. The stacks are stopped, and thus need
//! no engine.

use std::{fs, path::PathBuf};

use covey_harness::{Site, eventually, join};
use covey_node::control::Control;
use covey_types::{Name, NodeId};
use serde_json::{Value, json};

use crate::EXTENSION;

const TEXT: &str = "name: wiki
services: { web: { image: 'wiki:1', environment: { DB_PASSWORD: '${DB}', TZ: '${TZ}' }, secrets: [key] } }
secrets: { key: { environment: DB } }
x-covey: { project: { stopped: true } }
";

#[tokio::test]
async fn edit_and_its_file_go_to_the_home() {
    let site = Site::with(&[EXTENSION]);
    let [desktop, server, _] = Box::pin(start_cluster(&site)).await;
    let dot_env = import(&site, &server).await;
    await_stack(&desktop, &server, &server).await;

    desktop.call("stack.apply", edit(&desktop).await).await.unwrap();
    let seen = desktop
        .call("stack.compare_file", json!({ "name": "wiki" }))
        .await
        .unwrap();
    desktop
        .call("stack.save_file", json!({ "name": "wiki", "seen": seen }))
        .await
        .unwrap();

    assert!(fs::read_to_string(dot_env).unwrap().contains("TZ=UTC"));
    assert_eq!(owner(&server).await, Some(server.node().id()));
}

#[tokio::test]
async fn member_cannot_have_an_admin_hand_its_stack_to_a_server() {
    let site = Site::with(&[EXTENSION]);
    let [desktop, server, laptop] = Box::pin(start_cluster(&site)).await;
    import(&site, &laptop).await;
    claim_home(&laptop, &server).await;
    for member in [&desktop, &server] {
        await_stack(member, &laptop, &server).await;
    }

    let edit = edit(&desktop).await;
    let sent = json!({ "node": server.node().id(), "command": "stack.apply", "arguments": edit });
    let refusal = desktop.call("node.manage", sent).await.unwrap_err();
    desktop.call("stack.apply", edit).await.unwrap();

    assert!(refusal.why.contains("whose agents server doesn't accept"), "{refusal}");
    assert_eq!(owner(&desktop).await, Some(desktop.node().id()));
}

#[tokio::test]
async fn edit_does_not_go_to_a_home_that_may_not_read_the_text() {
    let site = Site::with(&[EXTENSION]);
    let [desktop, _, laptop] = Box::pin(start_cluster(&site)).await;
    laptop
        .call("node.allow_management", json!({ "on": true }))
        .await
        .unwrap();
    import(&site, &desktop).await;
    let only_desktop = json!({ "only": [desktop.node().id()] });
    let sharing = json!({ "name": "wiki/web/_FILE_1", "audience": only_desktop });
    desktop.call("secret.share", sharing).await.unwrap();
    claim_home(&laptop, &laptop).await;
    await_stack(&desktop, &laptop, &laptop).await;

    // The laptop cannot read the text, so a plan can only come from the desktop.
    let preview = desktop.call("stack.plan", edit(&desktop).await).await.unwrap();

    assert!(preview["plan"].is_object(), "{preview}");
}

/// Starts an admin, a managed server that runs only its own programs, and a further admin.
async fn start_cluster(site: &Site) -> [Control; 3] {
    let desktop = site.start("desktop").await;
    let server = site.start("server").await;
    let laptop = site.start("laptop").await;
    server
        .call("node.programs", json!({ "programs": "own" }))
        .await
        .unwrap();
    server
        .call("node.allow_management", json!({ "on": true }))
        .await
        .unwrap();

    join(&server, &desktop, "admin").await;
    join(&laptop, &desktop, "admin").await;
    [desktop, server, laptop]
}

/// Imports the stack on `computer`, and returns the path of its `.env`.
async fn import(site: &Site, computer: &Control) -> PathBuf {
    let [path, dot_env] = ["compose.yaml", ".env"].map(|name| site.0.path().join(name));
    fs::write(&path, TEXT).unwrap();
    fs::write(&dot_env, "DB=horse\nTZ=CET\n").unwrap();

    let preview = eventually(computer, async || {
        computer.call("import.plan", json!({ "path": path })).await.ok()
    })
    .await;
    computer
        .call("import.start", json!({ "plan": preview["plan"] }))
        .await
        .unwrap();
    dot_env
}

/// Has `author` replace the stack with one whose home is `home`.
async fn claim_home(author: &Control, home: &Control) {
    let read = async || author.call("agent.spec", json!({ "name": "wiki" })).await.ok();
    let mut spec = eventually(author, read).await;
    spec["runtime"]["home"] = json!(home.node().id());

    // An update leaves the stack stopped, so that no edit waits for a container engine.
    author.call("agent.update", json!({ "spec": spec })).await.unwrap();
}

/// Waits until `member` knows the stack of `author` with its text, and that `home` is managed.
async fn await_stack(member: &Control, author: &Control, home: &Control) {
    eventually(member, async || {
        let spec = member.call("agent.spec", json!({ "name": "wiki" })).await.ok()?;
        member.call("stack.text", json!({ "name": "wiki" })).await.ok()?;
        let views = member.view_now().await.ok()?;

        let home = home.node().id();
        let is_managed = views.nodes.iter().any(|node| node.id == home && node.managed);
        let is_current = spec["runtime"]["home"] == json!(home);
        (is_managed && is_current && owner(member).await == Some(author.node().id())).then_some(())
    })
    .await;
}

async fn edit(member: &Control) -> Value {
    let stored = member.call("stack.text", json!({ "name": "wiki" })).await.unwrap();
    let base = json!({ "kind": "stored", "revision": stored["revision"] });
    let variables = json!([{ "file": "", "name": "TZ", "value": "UTC" }]);
    json!({ "name": "wiki", "draft": { "base": base, "variables": variables } })
}

async fn owner(member: &Control) -> Option<NodeId> {
    let name = Name::new("wiki").unwrap();
    member.node().read(move |node| node.agent_owner(&name)).await.unwrap()
}
