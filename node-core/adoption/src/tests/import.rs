//! Commands that read the files of agents from this computer.

use std::fs;

use covey_harness::Person;
use covey_node::control::ErrorCode;
use serde_json::{Value, json};

/// Applies a file with agents and schedules, then the same, a changed and a shorter one.
pub(super) async fn import(person: &Person<'_>) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("compose.yaml");
    let apply = async |parts: &[&str], remove: &[&str]| {
        fs::write(&path, format!("name: lab\nx-covey:\n  {}\n", parts.join("\n  "))).unwrap();
        let plan = person.run("import.plan", json!({ "path": path })).await["plan"].clone();
        let outcomes = person
            .run("import.start", json!({ "plan": plan, "remove": remove }))
            .await;
        let line = |outcome: &Value| {
            assert_eq!(outcome["error"], Value::Null, "{outcome}");
            format!("{} {}", outcome["action"], outcome["name"]).replace('"', "")
        };
        outcomes.as_array().unwrap().iter().map(line).collect::<Vec<_>>()
    };
    // A node inside a test binary cannot start programs.
    let agents = "agents: { lab-clock: { runtime: { kind: builtin, agent: echo } } }";
    let schedules =
        "schedules: { tick: { cron: '0 0 1 1 *', task: { capabilities: [b, a], method: get } } }";

    assert_eq!(apply(&[agents, schedules], &[]).await, ["add lab-clock", "add lab/tick"]);
    assert_eq!(person.run("import.identify", json!({ "path": path })).await["format"], "compose");
    assert_eq!(apply(&[agents, schedules], &[]).await, [""; 0]);
    let monthly = schedules.replace("1 1 *", "1 * *");
    assert_eq!(apply(&[agents, monthly.as_str()], &[]).await, ["change lab/tick"]);

    let text = person.run("cluster.export", json!({})).await["text"].clone();
    let preview = person
        .run("import.plan", json!({ "path": "all.yaml", "text": text }))
        .await;
    let comparison = person.run("import.compare", json!({ "plan": preview["plan"] })).await;
    let steps = comparison["steps"].as_array().unwrap();
    assert!(steps.len() >= 2 && steps.iter().all(|step| step["action"] == "keep"), "{comparison}");

    let text = format!("name: other\nx-covey: {{ {agents} }}");
    let preview = person
        .run("import.plan", json!({ "path": "other.yaml", "text": text }))
        .await;
    let refusal = person
        .expect_error("import.start", json!({ "plan": preview["plan"] }))
        .await;
    assert!(matches!(refusal, ErrorCode::AgentExists { .. }), "{refusal:?}");

    assert_eq!(apply(&["agents: {}"], &[]).await, [""; 0]);
    let removed = apply(&["agents: {}"], &["adder", "lab-clock", "lab/tick"]).await;
    assert_eq!(removed, ["remove lab/tick", "remove lab-clock"]);
    person.await_no_row("agent.list", "id", "lab-clock").await;

    Box::pin(plan_without_the_data_folder(person)).await;
    Box::pin(class_of_a_mount(person)).await;
}

/// A plan that would part an agent from its data names that before any step is taken.
async fn plan_without_the_data_folder(person: &Person<'_>) {
    let plan = async |data: &str| {
        let agent = format!("{data} stopped: true, runtime: {{ kind: program, command: [sh] }}");
        let text = format!("name: desk\nx-covey: {{ agents: {{ diary: {{ {agent} }} }} }}");
        let preview = person
            .run("import.plan", json!({ "path": "desk.yaml", "text": text }))
            .await;
        json!({ "plan": preview["plan"] })
    };
    person.run("import.start", plan("data: {},").await).await;

    let comparison = person.run("import.compare", plan("").await).await;

    assert!(comparison["obstacles"].to_string().contains("without its data"), "{comparison}");
    person.run("agent.remove", json!({ "name": "diary" })).await;
    person.await_no_row("agent.list", "id", "diary").await;
}

/// A writable share keeps a stack on its computer, until a person allows failover.
async fn class_of_a_mount(person: &Person<'_>) {
    let text = "name: tv
services: { tv: { image: tv, volumes: ['films:/films'] } }
volumes: { films: { driver_opts: { type: nfs, o: addr=nas, device: ':/films' } } }
x-covey: { project: { stopped: true } }";
    let preview = person
        .run("import.plan", json!({ "path": "tv.yaml", "text": text }))
        .await;
    let plan = person
        .run("import.classify", json!({ "plan": preview["plan"] }))
        .await;
    assert_eq!(plan["agents"][0]["mounts"][0]["class"], "stays_here");
    person.run("import.start", json!({ "plan": plan })).await;

    let choice = json!({ "name": "tv", "source": "tv_films", "class": "network_share" });
    person.run("data.set_mount", choice).await;

    let mounts = person.run("data.mounts", json!({ "name": "tv" })).await;
    assert_eq!(mounts[0]["class"], "network_share");
    person.run("agent.remove", json!({ "name": "tv" })).await;
    person.await_no_row("agent.list", "id", "tv").await;
}

/// Only a stack can be released. The cluster tests adopt and release real ones.
pub(super) async fn hand_overs(person: &Person<'_>) {
    assert!(person.run("stack.list", json!({})).await["stacks"].is_array());

    person.expect_error("stack.cancel", json!({ "name": "adder" })).await;
    person
        .expect_error("stack.preview_release", json!({ "names": ["adder"] }))
        .await;
    assert_eq!(person.run("stack.preview_release", json!({})).await, json!([]));

    // The failure of one stack does not keep the next one from its turn.
    let stacks = ["adder", "absent"].map(|name| json!({ "name": name, "diffs": [] }));
    let outcomes = person
        .run("stack.release", json!({ "stacks": stacks, "write_files": true }))
        .await;
    assert!(outcomes[1]["error"].to_string().contains("absent was not released"), "{outcomes}");

    let preview = person
        .run("stack.preview_adoptions", json!({ "stacks": ["absent", "absent"] }))
        .await;
    assert_eq!(preview["stacks"].as_array().unwrap().len(), 1);
    assert!(preview["stacks"][0]["obstacles"][0].is_string(), "{preview}");

    let text = "name: lab\nx-covey: { agents: {} }";
    let preview = person
        .run("import.plan", json!({ "path": "lab.yaml", "text": text }))
        .await;
    person
        .expect_error("stack.adopt", json!({ "plans": [preview["plan"]] }))
        .await;
    assert_eq!(person.run("stack.adopt", json!({ "plans": [] })).await, json!([]));

    assert_eq!(person.run("stack.progress", json!({})).await, json!([]));
}
