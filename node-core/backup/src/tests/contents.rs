//! What people have set up in a cluster, on its way through a backup into another cluster.

use std::fs;

use covey_harness::{Site, eventually, join, set_domain, wait_for_quorum};
use covey_node::{control::Control, operations::contents::schedules};
use covey_node_logic::{
    Command, Node,
    node::ModelKeyCommand,
    records::{ServiceAccess, UsageDate},
};
use covey_types::{account::Account, model_key::ModelKey};
use serde_json::{Value, json};

use crate::{
    contents::addresses,
    manifest::{ClusterManifest, SavedDomain},
};

#[tokio::test]
async fn setup_comes_back_only_with_the_confirmation_and_overwrites_nothing() {
    let (site, old) = lone_node().await;
    set_up(&site, &old).await;
    let sheet = back_up(&site, &old).await;
    assert_eq!(get(&old, "backup.status").await["last_run"]["outcome"], "complete");
    old.node().stop("fire").await;

    let new = site.start("heron").await;
    run(&new, "secret.set", json!({ "name": "MINE", "value": "newer" })).await;
    let opened = run(&new, "backup.open", json!({ "recovery": sheet["code"] })).await;
    let plan = run(&new, "backup.plan", json!({ "backup": opened["backup"] })).await;
    assert!(plan["notes"].to_string().contains("runs `cat note`"), "{plan}");
    assert!(plan["notes"].to_string().contains("report (at 03:00"), "{plan}");
    run(&new, "backup.restore", json!({ "plan": plan["id"] })).await;
    await_value(&new, "backup.restore_status", "/transfer/is_finished", json!(true)).await;
    assert_eq!(get(&new, "schedule.list").await, json!([]));
    assert_eq!(model_key_accounts(&new).await, []);
    assert!(!get(&new, "setting.list").await.to_string().contains("127.0.0.1:9"));

    get(&new, "backup.confirm").await;

    assert_eq!([secret(&new, "TOKEN").await, secret(&new, "MINE").await], ["old", "newer"]);
    let settings = get(&new, "setting.list").await.to_string();
    assert!(settings.contains("127.0.0.1:9") && settings.contains("10.77.0.0"), "{settings}");
    assert_eq!(model_key_accounts(&new).await, [Account::Owner(new.node().id())]);
    await_value(&new, "balancer.get", "/strategy", json!("round_robin")).await;
    let mode = run(&new, "variable.get", json!({ "variable": "mode" })).await;
    assert_eq!(mode["found"]["value"], "fast");

    assert_eq!(get(&new, "schedule.list").await[0]["runs"], json!([]));

    // A node within a test process cannot run jobs, so the schedule's files are read directly.
    let schedule = schedules(new.node()).await.unwrap().remove(0);
    assert_eq!(schedule.on.as_deref(), Some("heron"));
    let files = schedule.job.unwrap().send.unwrap();
    let folder = site.0.path().join("received");
    new.node().content().store().restore(files, &folder).unwrap();
    assert_eq!(fs::read_to_string(folder.join("note")).unwrap(), "text");
}

#[tokio::test]
async fn secret_that_the_writer_may_not_read_makes_the_backup_partial() {
    let (site, admin) = lone_node().await;
    let member = site.start("heron").await;
    join(&member, &admin, "admin").await;
    wait_for_quorum(&admin).await;
    let private = json!({ "name": "DIARY", "value": "dear", "audience": { "only": [] } });
    run(&member, "secret.set", private).await;
    await_value(&admin, "secret.list", "/0/name", json!("DIARY")).await;

    back_up(&site, &admin).await;

    let last_run = get(&admin, "backup.status").await["last_run"].take();
    assert_eq!(last_run["outcome"], "partial");
    assert!(last_run.to_string().contains("The secret DIARY is missing"), "{last_run}");
}

#[tokio::test]
async fn domain_and_port_come_back_but_the_internet_stays_out() {
    let (site, old) = lone_node().await;
    set_domain(&old, "example.org").await;
    let token = old.node().read(Node::domain_access).await.unwrap().unwrap();
    let spec = json!({ "name": "album", "runtime": { "kind": "program", "command": ["true"] } });
    let spec = serde_json::from_value(spec).unwrap();
    old.node()
        .execute(Command::CreateAgent { spec, pin: None })
        .await
        .unwrap();
    let access = ServiceAccess { is_on_internet: true, port: Some(8_080) };
    old.node()
        .execute(Command::SetServiceAccess { name: "album".parse().unwrap(), access })
        .await
        .unwrap();
    let sheet = back_up(&site, &old).await;
    old.node().stop("fire").await;

    let new = site.start("heron").await;
    let opened = run(&new, "backup.open", json!({ "recovery": sheet["code"] })).await;
    let plan = run(&new, "backup.plan", json!({ "backup": opened["backup"] })).await;
    let text = plan.to_string();
    assert!(text.contains("example.org") && text.contains("album --internet"), "{text}");
    assert!(!text.contains(token.secrets["secret"].reveal()));
    run(&new, "backup.restore", json!({ "plan": plan["id"] })).await;
    await_value(&new, "backup.restore_status", "/transfer/is_finished", json!(true)).await;
    let state =
        |node: &Node| (node.domain_access(), node.service_access(&"album".parse().unwrap()));
    assert_eq!(new.node().read(state).await.unwrap(), (None, ServiceAccess::default()));

    let outcome = get(&new, "backup.confirm").await;

    let closed = ServiceAccess { is_on_internet: false, ..access };
    assert_eq!(new.node().read(state).await.unwrap(), (Some(token), closed));
    assert!(outcome["notes"].to_string().contains("album --internet"), "{outcome}");
}

#[tokio::test]
async fn foreign_address_and_replaced_domain_are_left_out_with_a_note() {
    let (_site, control) = lone_node().await;
    set_domain(&control, "example.org").await;
    let saved = control
        .node()
        .read(|node| node.domain_settings().zip(node.domain_access()));
    let (settings, access) = saved.await.unwrap().unwrap();
    let manifest = ClusterManifest {
        // Reserved for documentation (RFC 5737), and thus in no network of this machine.
        address: Some([203, 0, 113, 200].into()),
        domain: Some(SavedDomain { settings, access }),
        ..ClusterManifest::default()
    };
    set_domain(&control, "example.net").await;

    let notes = addresses::restore_cluster(&control, &manifest).await.unwrap();

    assert!(notes[0].contains("203.0.113.200 of the cluster was not restored"), "{notes:?}");
    assert!(notes[1].contains("example.org was not restored"), "{notes:?}");
    let status = get(&control, "address.status").await;
    assert_eq!(status["addresses"], json!([]));
    assert_eq!(status["domain"]["name"], "example.net");
}

async fn lone_node() -> (Site, Control) {
    let site = Site::with(&[crate::EXTENSION]);
    let control = site.start("otter").await;
    (site, control)
}

/// Sets up one thing of each kind, tied to this computer wherever that is possible.
async fn set_up(site: &Site, control: &Control) {
    let me = control.node().id();
    for name in ["TOKEN", "MINE"] {
        let secret = json!({ "name": name, "value": "old", "audience": { "only": [me] } });
        run(control, "secret.set", secret).await;
    }

    let changes = json!([
        { "key": "alerts.notify", "value": "http://127.0.0.1:9/hook" },
        { "key": "gateway.allow", "target": { "node": me }, "value": "10.77.0.0/24" },
    ]);
    run(control, "setting.change", json!({ "changes": changes })).await;
    run(control, "variable.set", json!({ "variable": "mode", "value": "fast" })).await;
    add_model_key(control).await;
    run(control, "balancer.set", json!({ "strategy": "round_robin" })).await;

    let folder = site.0.path().join("sent");
    fs::create_dir(&folder).unwrap();
    fs::write(folder.join("note"), "text").unwrap();
    let tree = control.node().content().store().put_tree(&folder).unwrap();
    let job = json!({ "command": ["cat", "note"], "send": tree, "node": me, "secrets": ["TOKEN"] });
    let schedule = json!({ "name": "report", "cron": "0 3 29 2 *", "work": { "job": job } });
    run(control, "schedule.add", schedule).await;
}

/// Makes the first backup, and returns the recovery sheet.
async fn back_up(site: &Site, control: &Control) -> Value {
    let target = json!({ "repository": site.0.path().join("repository") });
    let sheet = run(control, "backup.setup", json!({ "target": target })).await;
    await_value(control, "backup.status", "/progress", Value::Null).await;
    sheet
}

async fn secret(control: &Control, name: &str) -> String {
    let name = name.parse().unwrap();
    let values = control.node().read(move |node| node.secret_values(&name)).await;
    values.unwrap().unwrap().present.reveal().to_owned()
}

async fn await_value(control: &Control, command: &str, pointer: &str, value: Value) {
    eventually(control, async || {
        (get(control, command).await.pointer(pointer) == Some(&value)).then_some(())
    })
    .await;
}

async fn get(control: &Control, command: &str) -> Value {
    run(control, command, json!({})).await
}

async fn run(control: &Control, command: &str, arguments: Value) -> Value {
    let reply = control.call(command, arguments).await;
    reply.unwrap_or_else(|error| panic!("{command}: {error:?}"))
}

/// Adds a key for the language models. The commands for that belong to another extension.
async fn add_model_key(control: &Control) {
    let account = Account::Owner(control.node().id());
    let key = ModelKey { name: "phone".parse().unwrap(), hash: [7; 32], account, budget: None };
    control
        .execute(Command::ModelKey(ModelKeyCommand::Add(Box::new(key))))
        .await
        .unwrap();
}

async fn model_key_accounts(control: &Control) -> Vec<Account> {
    let keys = control.node().read(|node| node.model_keys(UsageDate::default()));
    keys.await
        .unwrap()
        .into_iter()
        .map(|state| state.key.account)
        .collect()
}
