//! Every setting is changed, and its effect is observed.

use covey_cluster_logic::settings::SCHEMA;
use serde_json::{Value, json};

use super::{TestNode, eventually, guards};
use crate::control::ErrorCode;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn change_of_each_setting_has_an_effect_without_a_restart() {
    let node = TestNode::start().await;

    for setting in SCHEMA {
        Box::pin(observe(&node, setting.key)).await;
    }

    node.node.stop("test").await;
}

/// Checks that email is sent to the configured server. `tests/cluster/tls.rs` covers the delivery
/// through real servers.
async fn check_smtp_server(node: &TestNode, key: &str) {
    let error =
        async || node.call("problem.test", json!({})).await.unwrap()[0]["error"].to_string();
    node.set("alerts.notify", "mailto:ann@example.org").await;
    assert!(error().await.contains("no mail server is set"));
    // No server listens at this port.
    node.set(key, "smtp://127.0.0.1:1").await;
    assert!(error().await.contains("did not accept the email"));
    node.change(json!([{ "key": "alerts.notify", "value": null }])).await;
}

async fn check_lock_lease(node: &TestNode, key: &str) {
    node.set(key, "90s").await;
    let lock = json!({ "kind": "lock", "name": "door" });
    node.call("lease.acquire", json!({ "lock": lock })).await.unwrap();
    let coordination = node.call("coordination.get", json!({})).await.unwrap();
    assert_eq!(coordination["locks"][0]["leases"][0]["lease_ms"], 90_000);
}

async fn check_cluster_name(node: &TestNode, key: &str) {
    node.set(key, "Home lab").await;
    let is_renamed = async || {
        let status = node.call("status.get", json!({})).await.unwrap();
        (status["cluster_name"] == "Home lab").then_some(())
    };
    eventually("the cluster is renamed", is_renamed).await;
}

/// Changes one setting, and checks its effect.
async fn observe(node: &TestNode, key: &str) {
    match key {
        "calls.timeout" => check_call_timeout(node).await,
        "cluster.name" => check_cluster_name(node, key).await,
        "drains.deadline" => check_drain_deadline(node).await,
        // `covey_node_logic::event_store::tests` covers the effect of the age.
        "events.age" => {
            node.set(key, "1h").await;
            assert_eq!(event_statistics(node).await["max_age_ms"], 3_600_000);
        }
        "events.size" => check_event_size_limit(node, key).await,
        "invites.max_age" => {
            let two_hours = json!({ "ttl_ms": 7_200_000 });
            invite(node, two_hours.clone()).await.unwrap();
            node.set(key, "1h").await;
            let error = invite(node, two_hours).await.unwrap_err();
            assert!(matches!(error, ErrorCode::BadValue { .. }), "{error:?}");
        }
        "locks.lease" => check_lock_lease(node, key).await,
        "alerts.notify" => {
            // No server listens at this port.
            node.set(key, "http://127.0.0.1:1/hook").await;
            let outcomes = node.call("problem.test", json!({})).await.unwrap();
            let target = outcomes[0]["target"].as_str().unwrap();
            assert!(target.starts_with("http://127.0.0.1:1/${alerts.notify/"), "{target}");
            let settings = node.call("setting.list", json!({})).await.unwrap().to_string();
            assert!(!settings.contains(":1/hook"), "{settings}");
            assert!(outcomes[0]["error"].is_string(), "{outcomes}");
            node.change(json!([{ "key": key, "value": null }])).await;
        }
        "alerts.smtp" => check_smtp_server(node, key).await,
        "alerts.rules" => check_user_rule(node, key).await,
        alert if alert.starts_with("alerts.") => check_alert_threshold(node, alert).await,
        guard if Box::pin(guards::observe(node, guard)).await => {}
        "monitor.exclude" => check_monitor_exclusion(node).await,
        "placement.max_agents" => check_max_agents(node).await,
        "market.ask" => check_market_ask(node, key).await,
        "content.quota" => check_content_quota(node, key).await,
        "tasks.in_flight" => {
            node.set(key, "3").await;
            let balancer = node.call("balancer.get", json!({})).await.unwrap();
            assert_eq!(balancer["max_in_flight"], 3);
        }
        // These settings are tested elsewhere. The first two:
        // `covey_cluster_logic::tasks::tests::strategies`.
        "tasks.cpu" | "tasks.memory" |
        // `covey_node_logic::node::tests::settings`.
        "placement.weight" |
        // `covey_os::logging`.
        "log.level" |
        // See `tests/cluster/settings.rs`. This test has no other voter, and no program that writes
        // a log.
        "logs.lines" | "voters.absence" | "voters.probation" |
        // `tests/cluster/entrance.rs`.
        "gateway.allow" | "gateway.model_origins" | "gateway.proxies" |
        // `tests/cluster/model_routing.rs`.
        "models.aliases" | "models.fallback" | "models.prefer" |
        // `tests/cluster/traces.rs`.
        "traces.endpoint" => {}
        other => panic!("no test covers the effect of {other}"),
    }
}

/// Checks the node's asking price. The measured CPU and memory load add at most 150 % to the
/// configured price.
async fn check_market_ask(node: &TestNode, key: &str) {
    let current_ask = async || {
        let nodes = node.call("node.list", json!({})).await.unwrap();
        nodes[0].get("ask").map(|ask| ask.as_u64().unwrap())
    };
    node.set(key, "250").await;
    let ask_in_range = async || current_ask().await.filter(|ask| (250..=625).contains(ask));
    eventually("the node's ask follows the setting", ask_in_range).await;
    node.set(key, "0").await;
    eventually("the node accepts no work", async || current_ask().await.is_none().then_some(()))
        .await;
}

/// Checks that a setting reaches its alert rule. `covey_node_logic::metrics::tests::judge` and the
/// test below cover the effect of thresholds.
async fn check_alert_threshold(node: &TestNode, key: &str) {
    let (value, rule, field, expected) = match key {
        "alerts.after" => ("45s", "memory", "raise_after_ms", 45_000.0),
        "alerts.clear_after" => ("50s", "cpu", "clear_after_ms", 50_000.0),
        "alerts.node_lost" => ("20s", "node_lost", "raise_after_ms", 20_000.0),
        "alerts.clock_skew" => ("5s", "clock_skew", "raise", 5_000.0),
        other => ("7", other.trim_start_matches("alerts."), "raise", 7.0),
    };
    node.set(key, value).await;

    let rules = node.call("problem.rules", json!({})).await.unwrap();

    let rules = rules.as_array().unwrap();
    let row = rules.iter().find(|row| row["rule"] == rule).unwrap();
    assert!((row[field].as_f64().unwrap() - expected).abs() < 1e-3, "{key}: {row}");
    node.change(json!([{ "key": key, "value": null }])).await;
}

/// Checks that a user's rule raises an alert. Relies on every machine using some memory.
async fn check_user_rule(node: &TestNode, key: &str) {
    let find_rule = |rows: &Value| {
        rows.as_array()
            .unwrap()
            .iter()
            .find(|row| row["rule"]["own"] == "used")
            .cloned()
    };
    node.set(key, "used: node * memory_share > 0 for 1s").await;
    let rules = node.call("problem.rules", json!({})).await.unwrap();
    let definition = find_rule(&rules).unwrap()["definition"].clone();
    assert_eq!(definition, "used: node * memory_share > 0 for 1s");

    let find_problem =
        async || find_rule(&node.call("status.get", json!({})).await.unwrap()["problems"]);
    let problem = eventually("the problem is open", find_problem).await;

    assert!(problem["text"].as_str().unwrap().starts_with("used on "), "{problem}");
    node.change(json!([{ "key": key, "value": null }])).await;
}

/// Every machine uses more than 1 % of its memory.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn threshold_of_this_machine_opens_and_ends_a_problem() {
    let node = TestNode::start().await;
    let is_open = async || {
        let status = node.call("status.get", json!({})).await.unwrap();
        status["problems"]
            .as_array()
            .unwrap()
            .iter()
            .any(|problem| problem["rule"] == "memory")
    };
    for (key, value) in
        [("alerts.after", "1s"), ("alerts.clear_after", "1s"), ("alerts.memory", "1")]
    {
        node.set(key, value).await;
    }
    eventually("the problem is open", async || is_open().await.then_some(())).await;

    node.set("alerts.memory", "0").await;

    eventually("the problem has ended", async || (!is_open().await).then_some(())).await;
    let metrics = node.call("metrics.now", json!({})).await.unwrap();
    assert!(metrics[0]["values"].as_array().is_some_and(|values| values.len() > 5), "{metrics}");
    node.node.stop("test").await;
}

async fn check_monitor_exclusion(node: &TestNode) {
    let measured_agents = async || -> Vec<String> {
        let metrics = node.call("metrics.now", json!({})).await.unwrap();
        let names = metrics
            .as_array()
            .unwrap()
            .iter()
            .filter_map(|row| row["subject"]["agent"].as_str());
        names
            .filter(|name| ["loud", "quiet"].contains(name))
            .map(str::to_owned)
            .collect()
    };
    for name in ["loud", "quiet"] {
        node.call("agent.start", echo_spec(name)).await.unwrap();
    }
    let measures_exactly =
        async |expected: &[&str]| (measured_agents().await == expected).then_some(());
    eventually("both are measured", async || measures_exactly(&["loud", "quiet"]).await).await;

    node.set("monitor.exclude", "qui*").await;

    eventually("one is", async || measures_exactly(&["loud"]).await).await;
    for name in ["loud", "quiet"] {
        node.call("agent.stop", json!({ "name": name })).await.unwrap();
    }
}

async fn check_call_timeout(node: &TestNode) {
    node.call("agent.start", echo_spec("sleeper")).await.unwrap();
    let sleep = |ms: u64| json!({ "name": "sleeper", "method": "sleep", "params": { "ms": ms } });
    node.call("agent.call", sleep(1)).await.unwrap();

    node.set("calls.timeout", "200ms").await;
    // With the default timeout, this call succeeds.
    let cause = node.call("agent.call", sleep(20_000)).await.unwrap_err().cause;

    assert_eq!(cause, ErrorCode::NoAnswer);
    node.change(json!([{ "key": "calls.timeout", "value": null }])).await;
}

async fn check_drain_deadline(node: &TestNode) {
    node.set("drains.deadline", "5m").await;
    let before = covey_os::clock::wall().0;

    node.call("node.drain", json!({ "node": node.node.id() }))
        .await
        .unwrap();

    let query = json!({ "kinds": ["drain_requested"] });
    let events = node.call("event.query", query).await.unwrap();
    let until = events["events"][0]["payload"]["until"].as_u64().unwrap();
    assert!((290_000..=310_000).contains(&(until - before)), "{} ms", until - before);
    node.call("node.cordon", json!({ "node": node.node.id(), "on": false }))
        .await
        .unwrap();
}

async fn check_max_agents(node: &TestNode) {
    let phase = async |name: &str| {
        let agents = node.call("agent.list", json!({})).await.unwrap();
        let agents = agents.as_array().unwrap().clone();
        agents
            .into_iter()
            .find(|agent| agent["id"] == name)
            .map(|agent| agent["phase"].clone())
    };
    node.set("placement.max_agents", "0").await;

    node.call("agent.start", echo_spec("late")).await.unwrap();
    let initial_phase = phase("late").await;
    node.change(json!([{ "key": "placement.max_agents", "value": null }]))
        .await;

    assert_eq!(initial_phase, Some(Value::Null));
    eventually("it runs", async || (phase("late").await == Some(json!("running"))).then_some(()))
        .await;
}

async fn check_event_size_limit(node: &TestNode, key: &str) {
    let event = json!({ "type": "shop.order", "body": { "text": "x".repeat(60_000) } });
    for _ in 0..4 {
        node.call("event.append", json!({ "events": vec![event.clone(); 10] }))
            .await
            .unwrap();
    }
    let bytes = async || event_statistics(node).await["bytes"].as_u64().unwrap();
    assert!(bytes().await > 2 << 20);

    node.set(key, "1").await;

    eventually("the oldest are deleted", async || (bytes().await <= 1 << 20).then_some(())).await;
}

async fn check_content_quota(node: &TestNode, key: &str) {
    let store = node.node.parts.content.store();
    // Two mebibytes without repetitions.
    let bytes: Vec<u8> = (0..1_u32 << 19).flat_map(u32::to_le_bytes).collect();
    let id = store.put_bytes("a", &bytes).unwrap();
    assert!(store.missing(id).unwrap().is_empty());

    node.set(key, "1").await;

    let is_gone = async || (!store.missing(id).unwrap().is_empty()).then_some(());
    eventually("unused files are deleted", is_gone).await;
    node.change(json!([{ "key": key, "value": null }])).await;
}

async fn event_statistics(node: &TestNode) -> Value {
    node.call("event.statistics", json!({})).await.unwrap()
}

async fn invite(node: &TestNode, arguments: Value) -> Result<Value, ErrorCode> {
    node.call("invite.create", arguments)
        .await
        .map_err(|error| error.cause)
}

pub(super) fn echo_spec(name: &str) -> Value {
    json!({ "spec": { "name": name, "runtime": { "kind": "builtin", "agent": "echo" } } })
}
