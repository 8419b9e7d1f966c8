//! Recovery from the loss or theft of a computer, also of the only admin.

use std::fs;

use covey_node_logic::problems::{ProblemKind, ProblemView};
use covey_types::certificate::Role;
use serde_json::{Value, json};

use super::{Site, eventually, expect_error, start, until};
use crate::control::{Control, ErrorCode};

#[tokio::test]
async fn cluster_continues_with_all_its_state_under_a_confirmed_successor() {
    let site = Site::new();
    let admin = site.start("otter").await;
    let heir = admit(&site, "heron", &admin, "worker").await;
    let other = admit(&site, "wren", &admin, "worker").await;
    fill(&site, &admin, json!({ "only": [heir.node.id(), other.node.id()] })).await;
    for survivor in [&heir, &other] {
        await_state(survivor).await;
    }
    let successor = json!({ "node": heir.node.id() });
    let refusal = expect_error(&heir, "succession.accept", successor.clone()).await;
    assert!(matches!(refusal, ErrorCode::SuccessionRejected { .. }), "{refusal:?}");
    admin.node.kill().await;

    await_value(&heir, "succession.get", "/is_possible", json!(true)).await;
    heir.call("succession.accept", successor.clone()).await.unwrap();
    let is_claim = |problem: &ProblemView| problem.kind == ProblemKind::AdminClaimed;
    until(&other, |views| views.status.problems.iter().any(is_claim)).await;
    await_value(&other, "succession.get", "/is_possible", json!(true)).await;
    other.call("succession.accept", successor).await.unwrap();
    heir.call("member.revoke", json!({ "node": admin.node.id(), "force": true }))
        .await
        .unwrap();
    until(&other, |views| views.status.nodes_known == 2).await;
    let newcomer = admit(&site, "finch", &heir, "worker").await;

    let is_admin = |node: &covey_node_logic::node::NodeView| node.role == Role::Admin;
    for member in [&heir, &other, &newcomer] {
        let views = until(member, |views| views.status.nodes_alive == 3).await;
        let admins = views.nodes.iter().filter(|node| is_admin(node)).map(|node| node.id);
        assert_eq!(admins.collect::<Vec<_>>(), [heir.node.id()]);
        await_state(member).await;
    }
}

/// The lost admin was also the only voter.
#[tokio::test]
async fn successor_recovers_the_raft_group() {
    let site = Site::new();
    let admin = site.start("otter").await;
    let heir = admit(&site, "heron", &admin, "worker").await;
    let counter = json!({ "counter": "hits" });
    let has_count = async || {
        let reply = heir.call("counter.get", counter.clone()).await.ok()?;
        (reply["found"]["value"] == "7").then_some(())
    };
    admin
        .call("counter.add", json!({ "counter": "hits", "by": 7 }))
        .await
        .unwrap();
    eventually(&heir, &has_count).await;
    admin.node.kill().await;

    await_value(&heir, "succession.get", "/is_possible", json!(true)).await;
    heir.call("succession.accept", json!({ "node": heir.node.id() }))
        .await
        .unwrap();
    eventually(&heir, async || heir.call("coordination.recover", json!({})).await.ok()).await;

    eventually(&heir, &has_count).await;
}

#[tokio::test]
async fn removal_of_a_stolen_computer_revokes_all_keys_and_reports_what_it_held() {
    let site = Site::new();
    let stolen = site.start("otter").await;
    let admin = admit(&site, "heron", &stolen, "admin").await;
    let absent = admit(&site, "wren", &stolen, "admin").await;
    fill(&site, &stolen, json!("admins")).await;
    await_state(&admin).await;
    admin
        .call("invite.create", json!({ "reusable": true }))
        .await
        .unwrap();
    absent.node.kill().await;
    let node = json!({ "node": stolen.node.id() });
    let exposure = async || admin.call("member.exposure", node.clone()).await.unwrap();
    let has_secret = |report: &Value| report["held"]["secrets"] == json!(["API_TOKEN"]);
    let before = eventually(&admin, async || Some(exposure().await).filter(has_secret)).await;
    assert_eq!(before["held"]["data"], json!([{ "agent": "notes", "is_certain": true }]));

    let removal = json!({ "node": stolen.node.id(), "lost": true, "force": true });
    admin.call("member.revoke", removal).await.unwrap();

    until(&admin, |views| views.pairing.invites.is_empty()).await;
    let after = exposure().await;
    assert!(has_secret(&after), "{after}");
    assert_eq!(after["held"]["name"], "otter");
    assert_eq!(after["held"]["data"][0]["agent"], "notes");
    assert_eq!(after["held"]["logs"][0]["agent"], "greeter");
    assert_eq!(after["held"]["agents"], json!(["greeter", "notes"]));
    assert_eq!(after["held"]["admitted"], json!([absent.node.id()]));
    assert_eq!(after["schedules"], json!(["yearly"]));
    assert_eq!(after["uninformed"], json!([absent.node.id()]));
    admin
        .call("secret.set", json!({ "name": "API_TOKEN", "value": "zebra" }))
        .await
        .unwrap();
    assert_eq!(exposure().await["held"]["secrets"], json!([]));
}

/// Starts a node, and joins it to the cluster of `host`.
async fn admit(site: &Site, name: &str, host: &Control, role: &str) -> Control {
    let joiner = site.start(name).await;
    let invite = host.call("invite.create", json!({ "role": role })).await.unwrap();
    joiner
        .call("cluster.join", json!({ "link": invite["link"] }))
        .await
        .unwrap();
    joiner
}

/// Gives the cluster an agent, a secret, a schedule, a setting and data.
async fn fill(site: &Site, admin: &Control, keepers: Value) {
    let has_three_voters = async || {
        let view = admin.call("coordination.get", json!({})).await.ok()?;
        (view["group"]["voters_reachable"] == 3).then_some(())
    };
    eventually(admin, has_three_voters).await;
    start(admin, "greeter", "echo").await;
    admin
        .call("secret.set", json!({ "name": "API_TOKEN", "value": "horse" }))
        .await
        .unwrap();
    let task = json!({ "capabilities": ["add"], "method": "add" });
    let schedule = json!({ "name": "yearly", "cron": "0 0 1 1 *", "work": { "task": task } });
    admin.call("schedule.add", schedule).await.unwrap();
    let change = json!({ "changes": [{ "key": "cluster.name", "value": "pond" }] });
    admin.call("setting.change", change).await.unwrap();
    let folder = site.0.path().join("letters");
    fs::create_dir(&folder).unwrap();
    fs::write(folder.join("ann"), "Dear Ann").unwrap();
    // The label matches no node, because the nodes of this test cannot run programs.
    let spec = json!({
        "name": "notes", "data": {}, "placement": { "labels": { "room": "none" }, "keepers": keepers },
        "runtime": { "kind": "program", "command": ["sleep", "600"], "stdio": "log" },
    });
    admin
        .call("data.start", json!({ "spec": spec, "folder": folder }))
        .await
        .unwrap();
}

/// Waits until a member has all that [`fill`] gave the cluster.
async fn await_state(member: &Control) {
    until(member, |views| {
        views.status.cluster_name == "pond"
            && views.agents.iter().any(|agent| agent.id.as_str() == "greeter")
    })
    .await;
    await_value(member, "schedule.list", "/0/name", json!("yearly")).await;
    await_value(member, "secret.list", "/0/name", json!("API_TOKEN")).await;
    await_value(member, "data.list", "/0/snapshots/0/files", json!(1)).await;
}

/// Repeats a command without arguments until its reply has `value` at `pointer`.
async fn await_value(control: &Control, command: &str, pointer: &str, value: Value) {
    let has_value = async || {
        let reply = control.call(command, json!({})).await.ok()?;
        (reply.pointer(pointer) == Some(&value)).then_some(())
    };
    eventually(control, has_value).await;
}
