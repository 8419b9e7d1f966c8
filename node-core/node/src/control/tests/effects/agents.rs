//! Commands for agents and their messages.

use serde_json::{Value, json};

use super::Person;
use crate::control::{ErrorCode, tests::start};

/// Leaves `adder` running, which counts.
pub(super) async fn agents(person: &Person<'_>) {
    let name = json!({ "name": "adder" });
    let none = json!({});
    let runtime = json!({ "kind": "builtin", "agent": "counter" });
    let capabilities = json!(["add"]);
    let handoff = json!({ "state": true });
    let spec = json!({
        "name": "adder", "runtime": runtime, "capabilities": capabilities, "handoff": handoff,
    });
    let preview = person.run("agent.preview", json!({ "spec": spec })).await;
    assert_eq!(preview["candidates"][0]["excluded"], json!([]));
    assert_eq!(person.run("agent.list", none.clone()).await, json!([]));
    person.run("agent.start", json!({ "spec": spec })).await;
    person.sees(("agent.list", none.clone()), "/0/phase", "running").await;

    let add = |by: u32| json!({ "name": "adder", "method": "add", "params": { "by": by } });
    let get = json!({ "name": "adder", "method": "get" });
    assert_eq!(person.run("agent.call", add(2)).await["value"], 2);
    person.run("agent.notify", add(5)).await;
    let call = person.run("agent.submit", json!({ "call": get })).await;
    let result = json!({ "handle": call["handle"], "wait_ms": 30_000 });
    assert_eq!(person.run("agent.result", result).await["answer"]["value"], 7);
    let able = json!({ "capabilities": ["add"], "method": "get" });
    assert_eq!(person.run("agent.broadcast", able).await[0]["answer"]["value"], 7);

    assert_eq!(
        person.run("agent.explain", name.clone()).await["candidates"][0]["node"],
        person.me()
    );
    assert_eq!(person.run("agent.spec", name.clone()).await["capabilities"], json!(["add"]));
    assert_eq!(person.run("agent.lease", name.clone()).await, Value::Null);
    assert_eq!(person.run("agent.logs", name.clone()).await["lines"], json!([]));
    assert_eq!(person.run("agent.state", name.clone()).await["text"], "7");
    assert_eq!(person.run("agent.tools", name.clone()).await, json!([]), "it is no MCP server");
    let methods = person.run("agent.methods", name.clone()).await;
    assert_eq!((&methods[0]["method"], &methods[0]["calls"]), (&json!("add"), &json!(1)));

    person.run("agent.stop", name.clone()).await;
    person.sees(("agent.list", none.clone()), "/0/should_run", false).await;
    person.run("agent.resume", name.clone()).await;
    person.sees(("agent.list", none.clone()), "/0/phase", "running").await;
    assert_eq!(person.run("agent.call", get).await["value"], 7);
    person.run("agent.restart", name).await;
    person.sees(("agent.list", none.clone()), "/0/phase", "running").await;
    person.run("agent.move", json!({ "name": "adder", "to": person.me() })).await;
    person.sees(("agent.list", none), "/0/pin", person.me()).await;
}

pub(super) async fn topics(person: &Person<'_>) {
    let subscriber = json!({ "topic": "news", "agent": "adder" });
    let news = || ("topic.publish", json!({ "topic": "news", "body": 7 }));

    person.run("topic.subscribe", subscriber.clone()).await;
    person.sees(news(), "/delivered", 1).await;
    person.run("topic.unsubscribe", subscriber).await;
    person.sees(news(), "/delivered", 0).await;
}

pub(super) async fn tasks(person: &Person<'_>) {
    let submit = async |capability: &str| {
        let task = json!({ "capabilities": [capability], "method": "add", "params": { "by": 1 } });
        person.run("task.submit", json!({ "tasks": [task] })).await["tasks"][0].clone()
    };
    let done = submit("add").await;
    let waited = person.run("task.wait", json!({ "tasks": [done], "wait_ms": 60_000 })).await;
    assert_eq!(waited["tasks"][0]["state"], "done");
    assert_eq!(person.run("task.get", json!({ "task": done })).await["method"], "add");
    let idle = submit("fly").await;
    person.sees(("task.list", json!({})), "/tasks/0/task", idle.clone()).await;
    assert_eq!(person.run("task.cancel", json!({ "tasks": [idle] })).await["tasks"][0], idle);

    person.run("balancer.set", json!({ "strategy": "round_robin" })).await;
    person.sees(("balancer.get", json!({})), "/strategy", "round_robin").await;
    let burst = json!({ "capabilities": ["add"], "strategy": "least_loaded" });
    let preview = person.run("balancer.preview", burst).await;
    assert_eq!([&preview[0]["strategy"], &preview[1]["strategy"]], ["round_robin", "least_loaded"]);
}

/// No computer has the label, so that the job waits.
pub(super) async fn jobs(person: &Person<'_>) {
    let job = json!({ "command": ["true"], "needs": { "gpu": "yes" } });
    let job = person.run("job.run", json!({ "jobs": [job] })).await["tasks"][0].clone();
    let one = json!({ "job": job });
    person.sees(("job.get", one.clone()), "/state", "queued").await;
    person.sees(("job.list", json!({})), "/0/job", job.clone()).await;
    assert_eq!(person.run("job.output", one).await["text"], "");
    person.run("task.cancel", json!({ "tasks": [job] })).await;
}

pub(super) async fn schedules(person: &Person<'_>) {
    let task = json!({ "capabilities": ["add"], "method": "add", "params": { "by": 1 } });
    let add = async |name: &str, cron: &str| {
        let schedule = json!({ "name": name, "cron": cron, "work": { "task": task } });
        person.run("schedule.add", schedule).await;
    };
    let list = || ("schedule.list", json!({}));

    add("ticks", "* * * * * *").await;
    person.sees(list(), "/0/runs/0/state", "done").await;
    person.run("schedule.remove", json!({ "name": "ticks" })).await;
    person.lacks("schedule.list", "name", "ticks").await;

    add("yearly", "0 0 1 1 *").await;
    let run = person.run("schedule.run", json!({ "name": "yearly" })).await;
    person.sees(list(), "/0/runs/0/task", run["task"].clone()).await;
    person.run("schedule.remove", json!({ "name": "yearly" })).await;
}

pub(super) async fn people(person: &Person<'_>) {
    let ask = person.run("person.ask", json!({ "question": "Deploy?" }));
    let approve = async {
        let asked = person.lists("person.questions", "text", "Deploy?").await;
        person.sees(("status.get", json!({})), "/questions/0/text", "Deploy?").await;
        person.run("person.answer", json!({ "question": asked["id"], "answer": true })).await;
    };

    let (answered, ()) = tokio::join!(ask, approve);

    assert_eq!([&answered["state"], &answered["answer"]], [&json!("answered"), &json!(true)]);
}

/// No computer has the model.
pub(super) async fn models(person: &Person<'_>) {
    assert_eq!(person.run("model.list", json!({})).await["models"], json!([]));
    let refusal = person.refuses("model.chat", json!({ "model": "llama", "messages": [] })).await;
    let ErrorCode::Unavailable { reason } = refusal else { panic!("{refusal:?}") };
    assert!(reason.contains("`llama`"), "{reason}");
}

/// No computer has the label, so that the command waits.
pub(super) async fn workflows(person: &Person<'_>) {
    let add = |by: Value| {
        let task = json!({ "capabilities": ["add"], "method": "add", "params": { "by": by } });
        json!({ "task": task })
    };
    let steps = json!({ "one": add(json!(1)), "two": add(json!("${one}")) });
    person.run("workflow.start", json!({ "name": "sum", "steps": steps })).await;
    let sum = person.run("workflow.get", json!({ "name": "sum", "wait_ms": 60_000 })).await;
    assert_eq!(sum["workflow"]["state"], "done", "{sum}");

    let steps = json!({ "wait": { "run": { "command": "true", "needs": { "gpu": "yes" } } } });
    let name = || json!({ "name": "stuck" });
    person.run("workflow.start", json!({ "name": "stuck", "steps": steps })).await;
    assert_eq!(person.lists("workflow.list", "name", "stuck").await["state"], "running");
    person.run("workflow.cancel", name()).await;
    person.sees(("workflow.get", name()), "/workflow/state", "failed").await;
}

/// An open breaker keeps the requests from `voter`, so a person can respond in its place.
pub(super) async fn sessions(person: &Person<'_>) {
    start(&person.control, "voter", "echo").await;
    let voter = json!({ "name": "voter" });
    let fragile = [("breakers.failures", "1"), ("breakers.recovery", "1h")];
    let fragile = fragile.map(|(key, value)| json!({ "key": key, "value": value }));
    person.run("setting.change", json!({ "changes": fragile })).await;
    let sleep = json!({ "ms": 600_000 });
    let late = json!({ "name": "voter", "method": "sleep", "params": sleep, "timeout_ms": 20 });
    assert_eq!(person.refuses("agent.call", late).await, ErrorCode::NoAnswer);
    let open = |view: &Value| {
        let mut gates = view["gates"].as_array().unwrap().iter();
        gates.any(|gate| gate["name"] == "voter" && gate["breaker"]["phase"] == "open")
    };
    person.finds(("guard.get", json!({})), open).await;

    let vote = json!({ "protocol": "vote", "participants": ["voter"] });
    let asked = person.run("session.start", vote.clone()).await["session"].clone();
    let word = json!({ "option": "approve" });
    person
        .run("session.answer", json!({ "session": asked, "agent": "voter", "answer": word }))
        .await;
    let over = person.run("session.wait", json!({ "session": asked, "wait_ms": 60_000 })).await;
    assert_eq!(over["row"]["state"], "settled");
    let merits = json!({ "session": asked, "agent": "voter", "accuracy": 90, "efficiency": 50 });
    person.run("session.assess", merits).await;
    let session = |number: &Value| ("session.get", json!({ "session": number }));
    person.sees(session(&asked), "/participants/0/assessed/accuracy", 90).await;
    person.sees(("session.records", json!({})), "/0/feedback/0/accuracy", 90).await;

    let other = person.run("session.start", vote).await["session"].clone();
    person.sees(("session.list", json!({})), "/0/id", other.clone()).await;
    person.run("session.cancel", json!({ "session": other })).await;
    person.sees(session(&other), "/row/state", "cancelled").await;
    person.lists("protocol.list", "name", "vote").await;

    assert_eq!(person.run("guard.reset", voter.clone()).await["closed"], json!(["voter"]));
    person.run("agent.remove", voter).await;
}

pub(super) async fn secrets(person: &Person<'_>) {
    let value = "correct horse";

    person.run("secret.set", json!({ "name": "API_TOKEN", "value": value })).await;
    let listed = person.lists("secret.list", "name", "API_TOKEN").await;
    assert_eq!(listed["readers"], json!([person.me()]));
    assert!(!listed.to_string().contains(value), "{listed}");

    person.run("secret.remove", json!({ "name": "API_TOKEN" })).await;
    person.lacks("secret.list", "name", "API_TOKEN").await;
}
