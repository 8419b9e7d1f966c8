//! The parts of the protocol that libraries use: announcements, many requests, and exports.

use covey_runner::LocalCallError;
use covey_types::{
    agent::{AgentSpec, ExitReason, MethodDescription, ProjectHealth, Runtime},
    secret::SecretName,
};
use serde_json::json;

use crate::{
    state::{start_with_state, stateful},
    support::{WAIT_TIMEOUT, World, call, eventually, name, program},
};

#[tokio::test]
async fn methods_and_errors_arrive_without_secrets() {
    let mut world = World::new();
    let secrets = vec![SecretName::new("API_TOKEN").unwrap()];
    world.run(&AgentSpec { secrets, ..shop("announcing") }).await;

    let params = r#"{"z": "***", "a": 1}"#.to_owned();
    let sell = MethodDescription { name: "sell".to_owned(), description: String::new(), params };
    assert_eq!(world.host.methods(&name("shop")), [sell]);

    let data = r#"{"traceback": "***"}"#.into();
    let error = LocalCallError::Agent { code: 1, message: "***".to_owned(), data };
    assert_eq!(world.call("shop", "raise", "").await, Err(error));
}

#[tokio::test]
async fn every_request_is_answered_although_the_mailbox_is_full() {
    let mut world = World::new();
    let mut spec = shop("plain");
    spec.limits.mailbox = 1;
    world.run(&spec).await;

    assert_eq!(world.call_json("shop", "ask", "1024").await, 1_024);

    // The requests beyond the limit are answered too, with an error.
    let results = world.call_json("shop", "ask", "4000").await.as_u64().unwrap();
    assert!((1_024..=4_000).contains(&results), "{results}");
}

#[tokio::test]
async fn stopping_agent_finishes_its_call_with_a_request() {
    let mut world = World::new();
    world.run(&shop("plain")).await;
    let mut last_call = Box::pin(world.call("shop", "until_shutdown", ""));
    assert!(futures::poll!(&mut last_call).is_pending());

    world.stop("shop", WAIT_TIMEOUT);

    assert_eq!(last_call.await.unwrap(), "1");
    assert_eq!(world.exit().await.reason, ExitReason::Stopped);
}

#[tokio::test]
async fn agent_learns_when_its_state_begins_and_ends() {
    let mut world = World::new();
    start_with_state(&mut world, stateful_shop(), None).await;

    world.stop("shop", WAIT_TIMEOUT);

    world.exit().await;
    assert_eq!(saved(&world), r#"["ready", {"final": true}]"#);
}

#[tokio::test]
async fn busy_agent_is_saved_after_a_call_and_after_its_own_change() {
    let mut world = World::new();
    start_with_state(&mut world, stateful_shop(), None).await;
    let host = world.host.clone();
    let mut long_call = Box::pin(call(&host, "shop", "until_shutdown", ""));
    assert!(futures::poll!(&mut long_call).is_pending());

    world.call_json("shop", "set", "1").await;

    assert!(["1", "2"].contains(&saved(&world).as_str()));
    eventually("its own change is saved", || saved(&world) == "2").await;
    assert_eq!(world.call_json("shop", "about", "").await, json!([true, "1"]));
}

#[tokio::test]
async fn failing_snapshot_fails_its_call_until_one_succeeds() {
    let mut world = World::new();
    start_with_state(&mut world, stateful_shop(), None).await;

    let error = world.call("shop", "set", r#""broken""#).await.unwrap_err();

    assert!(error.to_string().ends_with("state cannot be saved: a set is no JSON"), "{error}");
    let fault = "its state cannot be saved: a set is no JSON";
    eventually("the failure is logged", || world.log("shop").contains(&fault.to_owned())).await;
    let public = "its state cannot be saved; its log says why".to_owned();
    assert_eq!(world.host.project_health()[0].health, ProjectHealth::Failing(public));

    world.call_json("shop", "set", "7").await;
    assert_eq!(saved(&world), "7");
    assert_eq!(world.host.project_health()[0].health, ProjectHealth::Ready);
}

#[tokio::test]
async fn program_imports_the_library_beside_its_own_search_path() {
    let mut world = World::new();
    let script = "import covey, own; agent = covey.Agent(); agent.method(own.seat); agent.run()";
    let files = [("lib/own.py", "def seat(): return 7")];
    let mut spec = program("shop", &["python3", "-c", script], &files);
    let Runtime::Program(runtime) = &mut spec.runtime else {
        panic!()
    };
    runtime.env.insert("PYTHONPATH".to_owned(), "lib".to_owned());

    world.run(&spec).await;

    assert_eq!(world.call_json("shop", "seat", "").await, 7);
    world.stop("shop", WAIT_TIMEOUT);
    assert_eq!(world.exit().await.reason, ExitReason::Stopped);
}

fn shop(mode: &str) -> AgentSpec {
    let files = [("agent.py", include_str!("concurrent_agent.py"))];
    program("shop", &["python3", "agent.py", mode], &files)
}

fn stateful_shop() -> AgentSpec {
    stateful(shop("announcing"))
}

/// Returns the state that the disk has for the agent; empty if none.
fn saved(world: &World) -> String {
    let tree = world
        .host
        .catalog(&name("shop"))
        .folder_snapshot()
        .unwrap()
        .files
        .content;
    let state = covey_runner::read_state(&world.content, tree).unwrap();
    String::from_utf8(state.map_or_default(|state| state.0.to_vec())).unwrap()
}
