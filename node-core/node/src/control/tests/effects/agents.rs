//! Commands for agents and their messages.

use std::fs;

use serde_json::{Value, json};

use super::Person;
use crate::control::{ErrorCode, tests::start};

/// Tests the agent commands, and leaves the counter agent `adder` running for later steps.
pub(super) async fn agents(person: &Person<'_>) {
    let name = json!({ "name": "adder" });
    let no_args = json!({});
    let runtime = json!({ "kind": "builtin", "agent": "counter" });
    let capabilities = json!(["add"]);
    let handoff = json!({ "state": true });
    let spec = json!({
        "name": "adder", "runtime": runtime, "capabilities": capabilities, "handoff": handoff,
    });
    let preview = person.run("agent.preview", json!({ "spec": spec })).await;
    assert_eq!(preview["candidates"][0]["excluded"], json!([]));
    assert_eq!(person.run("agent.list", no_args.clone()).await, json!([]));
    person.run("agent.start", json!({ "spec": spec })).await;
    person
        .await_value(("agent.list", no_args.clone()), "/0/phase", "running")
        .await;

    let add = |by: u32| json!({ "name": "adder", "method": "add", "params": { "by": by } });
    let get = json!({ "name": "adder", "method": "get" });
    assert_eq!(person.run("agent.call", add(2)).await["value"], 2);
    person.run("agent.notify", add(5)).await;
    let call = person.run("agent.submit", json!({ "call": get })).await;
    let result = json!({ "handle": call["handle"], "wait_ms": 30_000 });
    assert_eq!(person.run("agent.result", result).await["answer"]["value"], 7);
    let broadcast = json!({ "capabilities": ["add"], "method": "get" });
    assert_eq!(person.run("agent.broadcast", broadcast).await[0]["answer"]["value"], 7);

    assert_eq!(
        person.run("agent.explain", name.clone()).await["candidates"][0]["node"],
        person.id()
    );
    assert_eq!(person.run("agent.spec", name.clone()).await["capabilities"], json!(["add"]));
    assert_eq!(person.run("agent.availability", name.clone()).await["agents"][0]["name"], "adder");
    assert_eq!(person.run("agent.lease", name.clone()).await, Value::Null);
    assert_eq!(person.run("agent.logs", name.clone()).await["lines"], json!([]));
    assert_eq!(person.run("agent.state", name.clone()).await["text"], "7");
    assert_eq!(person.run("agent.services", name.clone()).await, json!([]), "it is no project");
    assert_eq!(person.run("agent.icon", name.clone()).await, Value::Null, "it has no web page");
    let methods = person.run("agent.methods", name.clone()).await;
    assert_eq!((&methods[0]["method"], &methods[0]["calls"]), (&json!("add"), &json!(1)));
    assert!(methods[0]["params"].as_str().unwrap().contains("\"by\""), "{methods}");
    assert_eq!(person.run("agent.calls", name.clone()).await["edges"][0]["stats"]["calls"], 4);
    assert_eq!(person.run("agent.locks", name.clone()).await, json!([]));

    person.run("agent.stop", name.clone()).await;
    person
        .await_value(("agent.list", no_args.clone()), "/0/should_run", false)
        .await;
    person.run("agent.resume", name.clone()).await;
    person
        .await_value(("agent.list", no_args.clone()), "/0/phase", "running")
        .await;
    assert_eq!(person.run("agent.call", get).await["value"], 7);
    let service = json!({ "name": "nobody", "service": "db", "action": "stop" });
    let error = person.expect_error("stack.service", service).await;
    assert!(format!("{error:?}").contains("UnknownAgent"), "{error:?}");
    person.run("agent.restart", name).await;
    person
        .await_value(("agent.list", no_args.clone()), "/0/phase", "running")
        .await;
    person
        .run("agent.move", json!({ "name": "adder", "to": person.id() }))
        .await;
    person
        .await_value(("agent.list", no_args), "/0/pin", person.id())
        .await;
}

/// Changes `adder` in a way that needs no restart, and undoes the change.
pub(super) async fn versions(person: &Person<'_>) {
    let name = json!({ "name": "adder" });
    let first = person.run("agent.spec", name.clone()).await;
    let mut spec = first.clone();
    spec["restart"]["max_restarts"] = json!(9);

    let changes = person.run("agent.update", json!({ "spec": spec })).await;
    assert_eq!(changes, json!([{ "field": "restart.max_restarts", "before": "5", "after": "9" }]));
    assert_eq!(person.run("agent.history", name.clone()).await[0]["changes"], changes);
    person.run("agent.rollback", name.clone()).await;
    assert_eq!(person.run("agent.spec", name.clone()).await, first);

    let decision = json!({ "name": "adder", "decision": "back" });
    let error = person.expect_error("agent.decide", decision).await;
    assert!(format!("{error:?}").contains("still being checked"), "{error:?}");

    assert_eq!(person.run("agent.images", name.clone()).await["services"], json!([]));
    let policy = json!({ "name": "adder", "policy": { "mode": "off" } });
    for (command, arguments) in
        [("agent.pull", name.clone()), ("agent.check_images", name), ("agent.set_updates", policy)]
    {
        let error = person.expect_error(command, arguments).await;
        assert!(format!("{error:?}").contains("image has a tag"), "{error:?}");
    }
    let login = json!({ "registry": "no host", "user": "ada", "password": "secret" });
    person.expect_error("registry.login", login).await;
}

pub(super) async fn topics(person: &Person<'_>) {
    let subscriber = json!({ "topic": "news", "agent": "adder" });
    let news = || ("topic.publish", json!({ "topic": "news", "body": 7 }));

    person.run("topic.subscribe", subscriber.clone()).await;
    person.await_value(news(), "/delivered", 1).await;
    person.run("topic.unsubscribe", subscriber).await;
    person.await_value(news(), "/delivered", 0).await;
}

pub(super) async fn tasks(person: &Person<'_>) {
    let submit = async |capability: &str| {
        let task = json!({ "capabilities": [capability], "method": "add", "params": { "by": 1 } });
        person.run("task.submit", json!({ "tasks": [task] })).await["tasks"][0].clone()
    };
    let done_task = submit("add").await;
    let wait_reply = person
        .run("task.wait", json!({ "tasks": [done_task], "wait_ms": 60_000 }))
        .await;
    assert_eq!(wait_reply["tasks"][0]["state"], "done");
    assert_eq!(person.run("task.get", json!({ "task": done_task })).await["method"], "add");
    let idle_task = submit("fly").await;
    person
        .await_value(("task.list", json!({})), "/tasks/0/task", idle_task.clone())
        .await;
    assert_eq!(
        person.run("task.cancel", json!({ "tasks": [idle_task] })).await["tasks"][0],
        idle_task
    );

    person.run("balancer.set", json!({ "strategy": "round_robin" })).await;
    person
        .await_value(("balancer.get", json!({})), "/strategy", "round_robin")
        .await;
    let burst = json!({ "capabilities": ["add"], "strategy": "least_loaded" });
    let preview = person.run("balancer.preview", burst).await;
    assert_eq!([&preview[0]["strategy"], &preview[1]["strategy"]], ["round_robin", "least_loaded"]);
}

/// Tests the job commands. No node has the required label, so the job stays queued.
pub(super) async fn jobs(person: &Person<'_>) {
    let job = json!({ "command": ["true"], "needs": { "scanner": "yes" } });
    let job = person.run("job.run", json!({ "jobs": [job] })).await["tasks"][0].clone();
    let job_args = json!({ "job": job });
    person
        .await_value(("job.get", job_args.clone()), "/state", "queued")
        .await;
    person
        .await_value(("job.list", json!({})), "/0/job", job.clone())
        .await;
    assert_eq!(person.run("job.output", job_args).await["text"], "");
    person.run("task.cancel", json!({ "tasks": [job] })).await;

    // No node has the requested id.
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("a.log"), "").unwrap();
    let mut map = json!({ "command": "gzip {}", "inputs": [folder.path()] });
    assert_eq!(person.run("map.preview", map.clone()).await["commands"], json!(["gzip a.log"]));
    map["node"] = json!(covey_types::NodeId([9; 32]));
    let started = person.run("map.start", map).await;
    let list = || ("map.list", json!({}));
    person.await_value(list(), "/0/queued", 1).await;
    person.run("map.cancel", started.clone()).await;
    person.await_value(list(), "/0/can_resume", true).await;
    person.run("map.resume", started.clone()).await;
    person
        .await_value(("map.items", started.clone()), "/0/state", "queued")
        .await;
    person.run("map.cancel", started.clone()).await;

    person.await_value(list(), "/0/can_repeat", true).await;
    let repeated = person.run("map.repeat", started).await;
    person
        .await_value(("map.items", repeated.clone()), "/0/state", "queued")
        .await;
    person.run("map.cancel", repeated).await;
}

pub(super) async fn schedules(person: &Person<'_>) {
    let task = json!({ "capabilities": ["add"], "method": "add", "params": { "by": 1 } });
    let add = async |name: &str, cron: &str| {
        let schedule = json!({ "name": name, "cron": cron, "work": { "task": task } });
        person.run("schedule.add", schedule).await;
    };
    let list = || ("schedule.list", json!({}));

    add("ticks", "* * * * * *").await;
    person.await_value(list(), "/0/runs/0/state", "done").await;
    person.run("schedule.remove", json!({ "name": "ticks" })).await;
    person.await_no_row("schedule.list", "name", "ticks").await;

    let preview = person.run("schedule.preview", json!({ "cron": "0 0 1 1 *" })).await;
    assert_eq!(preview["times"].as_array().map(Vec::len), Some(3));
    add("yearly", "0 0 1 1 *").await;
    let run = person.run("schedule.run", json!({ "name": "yearly" })).await;
    person
        .await_value(list(), "/0/runs/0/task", run["task"].clone())
        .await;
    person.run("schedule.remove", json!({ "name": "yearly" })).await;
}

pub(super) async fn people(person: &Person<'_>) {
    person.run("person.name", json!({ "name": "Ann" })).await;
    person.await_row("node.list", "person", "Ann").await;

    let ask = person.run("person.ask", json!({ "question": "Deploy?" }));
    let approve = async {
        let question = person.await_row("person.questions", "text", "Deploy?").await;
        person
            .await_value(("status.get", json!({})), "/questions/0/text", "Deploy?")
            .await;
        person
            .run("person.answer", json!({ "question": question["id"], "answer": true }))
            .await;
    };

    let (reply, ()) = tokio::join!(ask, approve);

    assert_eq!([&reply["state"], &reply["answer"]], [&json!("answered"), &json!(true)]);
}

/// Tests the workflow commands. No node has the label that `stuck` needs, so that workflow keeps
/// running until it is cancelled.
pub(super) async fn workflows(person: &Person<'_>) {
    let add = |by: Value| {
        let task = json!({ "capabilities": ["add"], "method": "add", "params": { "by": by } });
        json!({ "task": task })
    };
    let steps = json!({ "one": add(json!(1)), "two": add(json!("${one}")) });
    person
        .run("workflow.start", json!({ "name": "sum", "steps": steps }))
        .await;
    let sum = person
        .run("workflow.get", json!({ "name": "sum", "wait_ms": 60_000 }))
        .await;
    assert_eq!(sum["workflow"]["state"], "done", "{sum}");

    let steps = json!({ "wait": { "run": { "command": "true", "needs": { "scanner": "yes" } } } });
    let name = || json!({ "name": "stuck" });
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, json!({ "name": "stuck", "steps": steps }).to_string()).unwrap();
    assert_eq!(
        person
            .run("workflow.start_file", json!({ "path": file.path() }))
            .await,
        name()
    );
    assert_eq!(person.await_row("workflow.list", "name", "stuck").await["is_queued"], true);
    person
        .await_value(("workflow.get", name()), "/steps/0/state", "queued")
        .await;
    person.run("workflow.cancel", name()).await;
    person
        .await_value(("workflow.get", name()), "/workflow/state", "failed")
        .await;
}

/// Tests the session commands. An open circuit breaker keeps the requests from reaching `voter`, so
/// the test can respond in place of that agent.
pub(super) async fn sessions(person: &Person<'_>) {
    start(&person.control, "voter", "echo").await;
    let voter = json!({ "name": "voter" });
    let breaker_settings = [("breakers.failures", "1"), ("breakers.recovery", "1h")];
    let breaker_settings =
        breaker_settings.map(|(key, value)| json!({ "key": key, "value": value }));
    person
        .run("setting.change", json!({ "changes": breaker_settings }))
        .await;
    let sleep = json!({ "ms": 600_000 });
    let slow_call =
        json!({ "name": "voter", "method": "sleep", "params": sleep, "timeout_ms": 20 });
    assert_eq!(person.expect_error("agent.call", slow_call).await, ErrorCode::NoAnswer);
    let is_open = |view: &Value| {
        let mut gates = view["gates"].as_array().unwrap().iter();
        gates.any(|gate| gate["name"] == "voter" && gate["breaker"]["phase"] == "open")
    };
    person.await_reply(("guard.get", json!({})), is_open).await;

    let vote = json!({ "protocol": "vote", "participants": ["voter"] });
    let first_session = person.run("session.start", vote.clone()).await["session"].clone();
    let ballot = json!({ "option": "approve" });
    person
        .run(
            "session.answer",
            json!({ "session": first_session, "agent": "voter", "answer": ballot }),
        )
        .await;
    let final_view = person
        .run("session.wait", json!({ "session": first_session, "wait_ms": 60_000 }))
        .await;
    assert_eq!(final_view["row"]["state"], "settled");
    let assessment =
        json!({ "session": first_session, "agent": "voter", "accuracy": 90, "efficiency": 50 });
    person.run("session.assess", assessment).await;
    let session = |number: &Value| ("session.get", json!({ "session": number }));
    person
        .await_value(session(&first_session), "/participants/0/assessed/accuracy", 90)
        .await;
    person
        .await_value(("session.records", json!({})), "/0/feedback/0/accuracy", 90)
        .await;

    let second_session = person.run("session.start", vote).await["session"].clone();
    person
        .await_value(("session.list", json!({})), "/0/id", second_session.clone())
        .await;
    person
        .run("session.cancel", json!({ "session": second_session }))
        .await;
    person
        .await_value(session(&second_session), "/row/state", "cancelled")
        .await;
    person.await_row("protocol.list", "name", "vote").await;

    let subject = "a line of a patch\n".repeat(3_000);
    let vote = json!({ "protocol": "vote", "participants": ["voter"], "subject": subject });
    let long_session = json!({ "session": person.run("session.start", vote).await["session"] });
    assert_eq!(person.run("session.subject", long_session.clone()).await, subject);
    person.run("session.cancel", long_session).await;
    let refusal = person
        .expect_error("session.ask", json!({ "question": "Why?" }))
        .await;
    assert!(matches!(refusal, ErrorCode::Unavailable { .. }), "no model: {refusal:?}");

    assert_eq!(person.run("guard.reset", voter.clone()).await["closed"], json!(["voter"]));
    person.run("agent.remove", voter).await;
}

pub(super) async fn secrets(person: &Person<'_>) {
    let value = "correct horse";

    person
        .run("secret.set", json!({ "name": "API_TOKEN", "value": value }))
        .await;
    let row = person.await_row("secret.list", "name", "API_TOKEN").await;
    assert_eq!(row["readers"], json!([person.id()]));
    assert!(!row.to_string().contains(value), "{row}");

    let audience = json!({ "only": [person.id()] });
    person
        .run("secret.share", json!({ "name": "API_TOKEN", "audience": audience }))
        .await;
    assert_eq!(person.await_row("secret.list", "name", "API_TOKEN").await["audience"], audience);

    person
        .run("secret.set", json!({ "name": "API_TOKEN", "value": "mistake" }))
        .await;
    person.run("secret.revert", json!({ "name": "API_TOKEN" })).await;
    let name = "API_TOKEN".parse().unwrap();
    let values = person.control.node.read(move |node| node.secret_values(&name)).await;
    assert_eq!(values.unwrap().unwrap().present.reveal(), value);

    person.run("secret.remove", json!({ "name": "API_TOKEN" })).await;
    person.await_no_row("secret.list", "name", "API_TOKEN").await;
}

/// Tests the commands for terminals without a process, since programs cannot run in these tests.
pub(super) async fn exec(person: &Person<'_>) {
    let refusal = person.expect_error("exec.open", json!({ "name": "adder" })).await;
    assert!(matches!(refusal, ErrorCode::ExecRejected { .. }), "{refusal:?}");
    let id = json!({ "id": "unknown" });
    assert_eq!(person.run("exec.write", id.clone()).await, "closed");
    assert!(person.run("exec.read", id.clone()).await[0]["aborted"].is_object());
    person.run("exec.close", id).await;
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

/// A source counts as edited for as long as its contents differ.
pub(super) async fn sources(person: &Person<'_>) {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("adder.json");
    let name = json!({ "name": "adder" });
    fs::write(&file, "sent").unwrap();
    let sources = json!({ "paths": [file], "script_folders": [] });
    let record =
        json!({ "name": "adder", "sources": sources, "command": "send", "folder": folder.path() });
    person.run("agent.record_sources", record).await;

    fs::write(&file, "edited").unwrap();
    let edits = person.run("agent.unsent_edits", name.clone()).await;
    assert_eq!(edits["files"], json!(["adder.json"]));

    fs::write(&file, "sent").unwrap();
    assert_eq!(person.run("agent.unsent_edits", name).await, Value::Null);
}

/// Only a stack has mounts.
pub(super) async fn mounts(person: &Person<'_>) {
    assert_eq!(person.run("data.mounts", json!({ "name": "adder" })).await, json!([]));
}
