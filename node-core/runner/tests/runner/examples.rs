//! The example agents, run unchanged.

use covey_cluster_logic::market::auction::commitment;
use covey_types::{
    Epoch,
    agent::{AgentSpec, ExitReason},
};

use crate::{
    state::{restart, start_with_state},
    support::{WAIT_TIMEOUT, World, name},
};

#[tokio::test]
async fn python_example_greets_counts_and_crashes() {
    let mut world = World::new();
    let spec = example("python");
    start_with_state(&mut world, spec, None).await;

    assert_eq!(world.call_json("greeter", "greet", r#"{"name": "Ada"}"#).await, "Hello, Ada!");
    assert_eq!(
        world
            .call_json("greeter", "count", r#"{"text": "a rose is a rose"}"#)
            .await,
        5
    );
    let top = world.call_json("greeter", "top", r#"{"limit": 1}"#).await;
    assert_eq!(top, serde_json::json!([["a", 2]]));
    assert!(world.call("greeter", "greet", "{}").await.is_err());
    let _result = world.call("greeter", "crash", "").await;

    let exit = world.exit().await;
    assert_eq!(exit.reason, ExitReason::Exited { code: 1 });
    assert_eq!(exit.tail.last().unwrap(), "this agent was asked to crash");
}

#[tokio::test]
async fn python_example_continues_in_another_instance() {
    let mut world = World::new();
    let spec = example("python");
    start_with_state(&mut world, spec.clone(), None).await;
    world.call_json("greeter", "greet", r#"{"name": "Ada"}"#).await;
    world
        .call_json("greeter", "count", r#"{"text": "a rose is a rose"}"#)
        .await;
    world.host.suspend_agent(&name("greeter"), Epoch(1));
    world.exit().await;

    restart(&mut world, spec).await;

    let greeting = world.call_json("greeter", "greet", r#"{"name": "Ada"}"#).await;
    assert_eq!(greeting, "Hello again, Ada! That makes 2.");
    assert_eq!(
        world.call_json("greeter", "top", r#"{"limit": 1}"#).await,
        serde_json::json!([["a", 2]])
    );
}

#[tokio::test]
async fn shell_example_answers_and_stops_gracefully() {
    let mut world = World::new();
    world.run(&example("shell")).await;

    let time = world.call_json("clock", "time", r#"{"id": 99}"#).await;
    assert!(time.as_str().unwrap().ends_with('Z'), "{time}");
    assert!(world.call_json("clock", "uptime", "").await.is_string());
    assert_eq!(world.call_json("clock", "asked", "").await, 3);
    let error = world.call("clock", "oops", "").await.unwrap_err();
    assert_eq!(error.to_string(), "the agent answered with error -32601: there is no method oops");
    world.stop("clock", WAIT_TIMEOUT);

    assert_eq!(world.exit().await.tail.last().unwrap(), "goodbye after 4 questions");
}

#[tokio::test]
async fn bidding_example_bids_what_it_can_pay_and_opens_what_it_committed() {
    let mut world = World::new();
    world.run(&example("bidder")).await;
    let solicitation = |kind: &str, min_bid: u64, balance: u64| {
        serde_json::json!({
            "auction": { "auction": 7, "kind": kind, "lot": "a vase", "min_bid": min_bid },
            "you": { "account": "agent/collector", "balance": balance },
        })
        .to_string()
    };
    let without_value = world
        .call_json("collector", "auction.bid", &solicitation("dutch", 0, 500))
        .await;
    world
        .call_json("collector", "value", r#"{"lot": "a vase", "credits": 70}"#)
        .await;

    let bid = world
        .call_json("collector", "auction.bid", &solicitation("english", 70, 500))
        .await;
    let above_value = world
        .call_json("collector", "auction.bid", &solicitation("english", 71, 500))
        .await;
    let low_balance = world
        .call_json("collector", "auction.bid", &solicitation("dutch", 0, 12))
        .await;
    let sealed_bid = world
        .call_json("collector", "auction.bid", &solicitation("vickrey", 0, 500))
        .await;
    let opened_bid = world
        .call_json("collector", "auction.open", &solicitation("vickrey", 0, 500))
        .await;

    assert_eq!(
        without_value,
        serde_json::json!({ "pass": true }),
        "the agent passes if it has no value"
    );
    assert_eq!(bid, serde_json::json!({ "bid": 70 }));
    assert_eq!(above_value, serde_json::json!({ "pass": true }));
    assert_eq!(low_balance, serde_json::json!({ "accept": 12 }));
    assert_eq!(opened_bid["amount"], 70);
    let nonce = covey_types::ids::unhex(opened_bid["nonce"].as_str().unwrap()).unwrap();
    let account = "agent/collector".parse().unwrap();
    let amount = covey_types::Credits::new(70);
    let output = commitment(7, &account, amount.unwrap(), &nonce);
    assert_eq!(sealed_bid, serde_json::json!({ "commit": covey_types::ids::hex(&output) }));
}

/// These two examples are only parsed, since running them needs a person and a language model.
#[test]
fn examples_for_people_and_models_have_valid_specifications() {
    let names = ["person", "model"].map(|example_name| example(example_name).name.to_string());
    assert_eq!(names, ["people", "model"]);
}

/// Returns the specification of an example, with its files read as the command line reads them.
pub(crate) fn example(example_name: &str) -> AgentSpec {
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/agents");
    let folder = folder.join(example_name);
    let text = std::fs::read_to_string(folder.join("agent.json")).unwrap();
    let mut spec: serde_json::Value = serde_json::from_str(&text).unwrap();
    for file in spec["runtime"]["files"].as_array_mut().unwrap() {
        let path = file.as_str().unwrap();
        let contents = std::fs::read(folder.join(path)).unwrap();
        let contents = base64::Engine::encode(&base64::prelude::BASE64_STANDARD, contents);
        *file = serde_json::json!({ "path": path, "contents": contents });
    }
    let spec: AgentSpec = serde_json::from_value(spec).unwrap();
    spec.check().unwrap();
    spec
}
