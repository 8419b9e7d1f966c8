//! Commands for names, events, metrics, nodes and members.

use covey_node_logic::node::NodeState;
use serde_json::{Value, json};

use super::Person;
use crate::{
    control::{
        ErrorCode,
        tests::{until, wait_for_quorum},
    },
    wake_on_lan::WakeError,
};

pub(super) async fn names(person: &Person<'_>) {
    let register = |names: &[&str]| {
        let claim = |name: &&str| json!({ "name": name, "metadata": { "room": "3" } });
        json!({ "names": names.iter().map(claim).collect::<Vec<_>>() })
    };
    let lookup = |name: &str| ("name.lookup", json!({ "name": name }));
    let queues = json!({ "terms": [{ "term": "prefix", "prefix": "queue-" }] });
    let room = |value: &str| {
        let term = json!({ "term": "equals", "field": "room", "value": value });
        ("name.search", json!({ "terms": [term] }))
    };
    let outcomes = person.run("name.register", register(&["queue-1", "queue-2"])).await;
    assert_eq!(outcomes["outcomes"], json!([null, null]));
    person.await_value(lookup("queue-1"), "/node", person.id()).await;
    person.await_value(room("3"), "/names/0/id", "queue-1").await;
    person.await_value(("name.count", queues.clone()), "/count", 2).await;
    let wait = json!({ "name": "queue-1", "timeout_ms": 5_000 });
    assert_eq!(person.run("name.wait", wait).await["node"], person.id());
    person
        .run("name.set", json!({ "name": "queue-1", "metadata": { "room": "4" } }))
        .await;
    person.await_value(room("4"), "/names/0/id", "queue-1").await;
    person.run("name.deregister", json!({ "names": ["queue-1"] })).await;
    person.await_value(lookup("queue-1"), "", Value::Null).await;
    assert_eq!(person.run("name.deregister_matching", queues).await["count"], 1);
    person.await_value(lookup("queue-2"), "", Value::Null).await;

    person
        .run("namespace.set", json!({ "namespace": "desk", "backend": "local" }))
        .await;
    assert_eq!(person.await_row("namespace.list", "id", "desk").await["backend"], "local");
    person.run("name.register", register(&["desk/lamp"])).await;
    person.await_value(lookup("desk/lamp"), "/node", person.id()).await;
    person.run("namespace.clean", json!({ "namespace": "desk" })).await;
    person.await_value(lookup("desk/lamp"), "", Value::Null).await;
}

pub(super) async fn groups(person: &Person<'_>) {
    let printers = json!({ "group": "printers" });
    person.run("group.join", printers.clone()).await;
    assert_eq!(person.await_row("group.list", "id", "printers").await["members"], 1);
    assert_eq!(person.run("group.members", printers.clone()).await[0]["node"], person.id());
    person.run("group.leave", printers).await;
    person.await_no_row("group.list", "id", "printers").await;
}

pub(super) async fn events(person: &Person<'_>) {
    let order = json!({ "type": "shop.order", "body": { "total": 12 }, "correlation": "o-7" });
    let appended = person.run("event.append", json!({ "events": [order] })).await;
    let event = person.run("event.get", json!({ "event": appended["first"] })).await;
    assert_eq!(event["payload"]["body"]["total"], 12);
    person
        .await_value(("event.query", json!({ "kinds": ["shop."] })), "/events/0", event.clone())
        .await;
    person
        .await_value(("event.trace", json!({ "correlation": "o-7" })), "/events/0", event)
        .await;
    let newest = person.run("event.follow", json!({ "position": "newest" })).await;
    let oldest = person
        .run("event.follow", json!({ "position": "oldest", "limit": 1 }))
        .await;
    assert_eq!((newest["events"].as_array().unwrap().len(), &oldest["more"]), (0, &json!(true)));
    let statistics = person.run("event.statistics", json!({})).await;
    assert!(statistics["events"].as_u64().is_some_and(|events| events > 0), "{statistics}");
    assert_eq!(person.run("event.check", json!({})).await["faults"], json!([]));
    // `tests/cluster/messages.rs` covers the delivery to an agent.
    let shop = json!({ "kinds": ["shop."], "agent": "adder" });
    person.run("event.subscribe", shop).await;
    person.run("event.unsubscribe", json!({ "agent": "adder" })).await;
    let refusal = person
        .expect_error("event.subscribe", json!({ "agent": "stranger" }))
        .await;
    assert!(matches!(refusal, ErrorCode::NotRunningHere { .. }), "{refusal:?}");
}

pub(super) async fn metrics(person: &Person<'_>) {
    let subject = json!({ "node": person.id() });
    person.await_row("metrics.list", "metric", "cpu").await;
    person
        .await_value(("metrics.now", json!({})), "/0/subject", subject.clone())
        .await;
    let average = json!({ "node": person.id(), "average_s": 10 });
    person
        .await_value(("metrics.now", average), "/0/subject", subject.clone())
        .await;
    let memory = json!({ "subject": subject, "metrics": ["memory"], "span_s": 60 });
    let has_samples = |reply: &Value| {
        let points = reply["series"][0]["mean"].as_array().unwrap();
        points.iter().any(Value::is_number)
    };
    person.await_reply(("metrics.get", memory), has_samples).await;
    let queue = |name: &str| json!({ "name": name, "value": 12, "agent": "adder" });
    person.run("metrics.report", queue("queue")).await;
    let custom_query = json!({ "subject": { "agent": "adder" }, "metrics": [{ "own": "queue" }] });
    person.await_reply(("metrics.get", custom_query), has_samples).await;
    person
        .await_row("metrics.list", "description", "Metric that agents report themselves.")
        .await;
    let refusal = person.expect_error("metrics.report", queue("mailbox")).await;
    assert!(matches!(refusal, ErrorCode::BadValue { .. }), "{refusal:?}");
    let heat = json!({ "metric": "memory", "span_s": 60 });
    person
        .await_value(("metrics.heat", heat), "/rows/0/name", "otter")
        .await;
    let load = json!({ "node": person.id(), "span_s": 3_600 });
    person
        .await_value(("metrics.load", load), "/computers/0/series/0/metric", "cpu")
        .await;
    person
        .await_value(("metrics.containers", json!({})), "/0/node", json!(person.id()))
        .await;
    let csv = person
        .run("metrics.export", json!({ "format": "csv", "span_s": 60 }))
        .await;
    assert!(csv["text"].as_str().unwrap().contains(",memory,"), "{csv}");
}

pub(super) async fn traces(person: &Person<'_>) {
    let trace = "4bf92f3577b34da6a3ce929d0e0e4736";
    let context = format!("00-{trace}-00f067aa0ba902b7-01");
    let call = json!({ "name": "adder", "method": "get", "traceparent": context });
    person.run("agent.call", call).await;
    let view = person.run("trace.get", json!({ "trace": trace })).await;
    let span = &view["spans"][0];
    assert_eq!((&span["name"], &span["agent"]), (&json!("agent.call get"), &json!("adder")));
    assert_eq!((&span["parent"], &span["node"]), (&json!("00f067aa0ba902b7"), &json!(person.id())));
    assert_eq!(person.run("trace.list", json!({})).await["traces"][0]["trace"], trace);
}

/// Tests the commands for problems. Every machine uses more than 1 % of its memory.
pub(super) async fn problems(person: &Person<'_>) {
    let changes = [("alerts.after", "1s"), ("alerts.memory", "1")];
    let changes = changes.map(|(key, value)| json!({ "key": key, "value": value }));
    person.run("setting.change", json!({ "changes": changes })).await;
    assert_eq!(person.await_row("problem.rules", "rule", "memory").await["raise"], 1.0);
    let key = json!({ "rule": "memory", "subject": { "node": person.id() } });
    let await_dismissed = async |dismissed: bool| {
        let is_expected = |problem: &Value| {
            problem["rule"] == "memory"
                && problem["subject"] == key["subject"]
                && problem["dismissed"] == dismissed
        };
        let is_listed =
            |status: &Value| status["problems"].as_array().unwrap().iter().any(is_expected);
        person.await_reply(("status.get", json!({})), is_listed).await;
    };
    await_dismissed(false).await;

    person.run("problem.dismiss", key.clone()).await;
    await_dismissed(true).await;
    person.run("problem.restore", key.clone()).await;
    await_dismissed(false).await;

    // No address is configured here; `settings/tests/effects.rs` covers that case.
    assert_eq!(person.run("problem.test", json!({})).await, json!([]));
}

pub(super) async fn nodes(person: &Person<'_>) {
    let nodes = || ("node.list", json!({}));
    person.run("node.rename", json!({ "name": "kitchen" })).await;
    person
        .await_value(("status.get", json!({})), "/name", "kitchen")
        .await;
    person
        .run("node.label", json!({ "labels": { "room": "kitchen" } }))
        .await;
    person.await_value(nodes(), "/0/labels/room", "kitchen").await;
    person.run("node.programs", json!({ "programs": "cluster" })).await;
    person.await_value(nodes(), "/0/programs", "cluster").await;
    person.run("node.allow_management", json!({ "on": true })).await;
    person.await_value(nodes(), "/0/managed", true).await;
    // Other computers are managed in `management/tests.rs`.
    let listing = json!({ "node": person.id(), "command": "data.disk", "arguments": {} });
    assert_eq!(person.run("node.manage", listing).await["reply"]["is_default"], true);
    person.run("node.portable", json!({ "portable": true })).await;
    person.await_value(nodes(), "/0/portable", true).await;
    person.run("node.portable", json!({})).await;
    person
        .await_reply(nodes(), |nodes| nodes[0]["portable"].is_null())
        .await;
    // The outcome of `node.home` depends on the machine's network, so `tests/cluster/portable.rs`
    // covers that command.
    person.executed.borrow_mut().insert("node.home".to_owned());
    person
        .await_value(("node.links", json!({})), "", json!([{ "node": person.id(), "links": [] }]))
        .await;
    // Only the program around a node knows the services of the system, and this node has none.
    assert_eq!(person.run("node.autostart", json!({})).await[0]["state"], "unknown");
    person
        .executed
        .borrow_mut()
        .insert("node.enable_autostart".to_owned());
    let impact = person.run("node.what_if", json!({ "node": person.id() })).await;
    assert_eq!((&impact[0]["agent"], &impact[0]["to"]), (&json!("adder"), &Value::Null));
    // A drill needs stacks and a second computer, as in `tests/cluster/stacks/network.rs`.
    person.executed.borrow_mut().insert("node.drill".to_owned());
    assert!(person.run("doctor.run", json!({})).await["verdict"].is_string());
    assert!(
        person
            .run("node.log", json!({ "node": person.id() }))
            .await
            .is_array()
    );
    // `tests/cluster/models.rs` covers a wake packet that arrives.
    let already_up = ErrorCode::WakeRejected { reason: WakeError::Up };
    assert_eq!(person.expect_error("node.wake", json!({ "node": person.id() })).await, already_up);

    let cordon = |on: bool| json!({ "node": person.id(), "on": on });
    person.run("node.cordon", cordon(true)).await;
    person.await_value(nodes(), "/0/scheduling/cordoned", true).await;
    person
        .run("node.drain", json!({ "node": person.id(), "deadline_ms": 600_000 }))
        .await;
    person.await_value(nodes(), "/0/scheduling/drain/moved", 0).await;
    person.run("node.cordon", cordon(false)).await;
    person
        .await_reply(nodes(), |nodes| nodes[0]["scheduling"]["cordoned"] != true)
        .await;

    person.run("placement.freeze", json!({ "on": true })).await;
    person
        .await_value(("status.get", json!({})), "/frozen/by", person.id())
        .await;
    let drain = json!({ "node": person.id() });
    assert_eq!(person.expect_error("node.drain", drain).await, ErrorCode::PlacementFrozen);
    person.run("placement.freeze", json!({ "on": false })).await;
    person
        .await_reply(("status.get", json!({})), |status| status["frozen"].is_null())
        .await;

    assert_eq!(person.run("rebalance.preview", json!({})).await["moves"], json!([]));
    let from = person.id();
    let to = person.id();
    let moves = json!([{ "name": "nobody", "from": from, "to": to, "reason": "a try" }]);
    person.run("rebalance.start", json!({ "moves": moves })).await;
    person.run("rebalance.steer", json!({ "step": "pause" })).await;
    person
        .await_value(("rebalance.get", json!({})), "/phase", "paused")
        .await;
}

/// `heron` is refused by `wren`, joins the cluster of `otter` by an invite, and leaves it. `wren`
/// is invited by a person, and then revoked.
pub(super) async fn members([otter, heron, wren]: [&Person<'_>; 3]) {
    let node_arg = |person: &Person<'_>| json!({ "node": person.id() });
    request_join(heron, wren).await;
    heron.run("pairing.withdraw", json!({})).await;
    heron
        .await_value(("pairing.get", json!({})), "/own_request", Value::Null)
        .await;
    request_join(heron, wren).await;
    wren.run("pairing.refuse", node_arg(heron)).await;
    heron
        .await_value(("pairing.get", json!({})), "/own_request/phase/kind", "refused")
        .await;

    heron
        .run("variable.set", json!({ "variable": "mode", "value": "fast" }))
        .await;
    assert_eq!(heron.run("cluster.plan", json!({})).await["variables"]["names"], json!(["mode"]));
    let invite = async || otter.run("invite.create", json!({ "role": "admin" })).await;
    let spare_invite = invite().await;
    otter.run("invite.revoke", json!({ "id": spare_invite["id"] })).await;
    otter
        .await_value(("pairing.get", json!({})), "/invites", json!([]))
        .await;
    otter.run("invite.create", json!({ "reusable": true })).await;
    otter
        .await_value(("pairing.get", json!({})), "/invites/0/reusable", true)
        .await;
    otter.run("invite.revoke", json!({ "all": true })).await;
    otter
        .await_value(("pairing.get", json!({})), "/invites", json!([]))
        .await;
    heron
        .run("cluster.join", json!({ "link": invite().await["link"] }))
        .await;
    let cluster = otter.run("status.get", json!({})).await["cluster"].clone();
    heron
        .await_value(("coordination.get", json!({})), "/group/cluster", cluster)
        .await;
    wait_for_quorum(&heron.control).await;
    let archives = heron
        .await_reply(("archive.list", json!({})), |list| list[0].is_object())
        .await;
    let archive = json!({ "id": archives[0]["id"] });
    let contents = heron.run("archive.get", archive.clone()).await;
    assert_eq!(contents["group"]["variables"][0]["value"], "fast");
    assert_eq!(heron.run("archive.replay", archive).await["restored"][0]["name"], "mode");
    otter
        .await_value(("variable.get", json!({ "variable": "mode" })), "/found/value", "fast")
        .await;

    let address = otter.control.node.lobby.borrow()[0].clone();
    assert_eq!(wren.run("lobby.dial", json!({ "address": address })).await["node"], otter.id());
    await_nearby(otter, wren, false).await;
    await_nearby(wren, otter, false).await;
    otter.run("pairing.request", node_arg(wren)).await;
    await_nearby(wren, otter, true).await;
    request_join(wren, otter).await;
    otter.run("pairing.accept", node_arg(wren)).await;
    wren.await_value(("pairing.get", json!({})), "/own_request/phase/kind", "waiting")
        .await;
    wren.run("pairing.confirm", json!({})).await;
    assert_eq!(otter.await_row("node.list", "name", "wren").await["role"], "admin");
    otter
        .run("member.role", json!({ "node": wren.id(), "role": "worker" }))
        .await;
    wren.await_value(("status.get", json!({})), "/role", "worker").await;
    assert_eq!(wren.run("succession.get", json!({})).await["claimants"], json!([]));
    let refusal = otter.expect_error("succession.accept", node_arg(wren)).await;
    assert!(matches!(refusal, ErrorCode::SuccessionRejected { .. }), "{refusal:?}");
    assert_eq!(otter.run("member.exposure", node_arg(wren)).await["held"]["is_removed"], false);
    otter.run("member.revoke", node_arg(wren)).await;
    until(&otter.control, |views| {
        let wren = views.nodes.iter().find(|node| node.id == wren.control.node.id());
        wren.is_none_or(|wren| wren.state != NodeState::Alive)
    })
    .await;

    otter
        .await_value(("node.retirement", node_arg(heron)), "/obstacles", json!([]))
        .await;
    heron.run("cluster.leave", json!({})).await;
    heron.await_value(("status.get", json!({})), "/nodes_known", 1).await;
    let refusal = heron.expect_error("node.retire", node_arg(heron)).await;
    assert!(matches!(refusal, ErrorCode::DataAtRisk { .. }), "the only computer: {refusal:?}");
}

/// Waits until `person` lists `peer` as nearby. `offers` is the expected state of the peer's offer
/// of membership.
async fn await_nearby(person: &Person<'_>, peer: &Person<'_>, offers: bool) {
    let is_peer = |near: &Value| near["node"] == peer.id() && near["offers"] == offers;
    let lists_peer = |view: &Value| view["nearby"].as_array().unwrap().iter().any(is_peer);
    person.await_reply(("pairing.get", json!({})), lists_peer).await;
}

/// Sends a join request, and checks that both nodes show it.
async fn request_join(joiner: &Person<'_>, host: &Person<'_>) {
    let lists_host = |view: &Value| {
        view["nearby"]
            .as_array()
            .unwrap()
            .iter()
            .any(|near| near["node"] == host.id())
    };
    joiner.await_reply(("pairing.get", json!({})), lists_host).await;
    joiner.run("pairing.request", json!({ "node": host.id() })).await;
    host.await_value(("pairing.get", json!({})), "/requests/0/node", joiner.id())
        .await;
}
