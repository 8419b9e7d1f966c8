//! Commands that change the cluster state.

use std::sync::Arc;

use covey_host::AgentIdentity;
use covey_state::economics::auction::commitment;
use covey_types::{Credits, account::Account};
use futures::future::join;
use serde_json::{Value, json};

use super::Person;
use crate::control::{ErrorCode, caller::Caller, commands};

pub(super) async fn coordination(person: &Person<'_>) {
    leases(person).await;
    let gate = |parties: u32| json!({ "barrier": "gate", "parties": parties, "wait_ms": 60_000 });
    assert_eq!(person.run("barrier.wait", gate(1)).await["outcome"], "opened");
    let break_it = async {
        let waits = |view: &Value| view["barriers"][0]["arrived"][0].is_object();
        let view = person.finds(("coordination.get", json!({})), waits).await;
        let generation = &view["barriers"][0]["generation"];
        person.run("barrier.break", json!({ "barrier": "gate", "generation": generation })).await;
    };
    let (waited, ()) = join(person.run("barrier.wait", gate(2)), break_it).await;
    assert!(waited["outcome"]["broken"].is_object(), "{waited}");

    let hits = json!({ "counter": "hits" });
    assert_eq!(
        person.run("counter.add", json!({ "counter": "hits", "by": 2 })).await["value"],
        "2"
    );
    person.sees(("counter.get", hits.clone()), "/found/value", "2").await;
    person.run("counter.remove", hits.clone()).await;
    person.sees(("counter.get", hits), "/found/value", "0").await;

    let mode = json!({ "variable": "mode" });
    person.run("variable.register", json!({ "variable": "mode", "value": "fast" })).await;
    person.run("variable.set", json!({ "variable": "mode", "value": "slow" })).await;
    person.sees(("variable.get", mode.clone()), "/found/value", "slow").await;
    let writes = person.run("variable.watch", json!({ "variable": "mode", "wait_ms": 0 })).await;
    assert_eq!([&writes["writes"][0]["value"], &writes["writes"][1]["value"]], ["fast", "slow"]);
    person.run("variable.remove", mode.clone()).await;
    person.sees(("variable.get", mode), "/found", Value::Null).await;

    let leader = json!({ "question": "leader" });
    let first = person.run("decision.propose", json!({ "question": "leader", "value": "a" })).await;
    assert_eq!((&first["first"], &first["decision"]["value"]), (&json!(true), &json!("a")));
    person.sees(("decision.get", leader.clone()), "/found/value", "a").await;
    person.run("decision.reopen", leader.clone()).await;
    person.sees(("decision.get", leader), "/found", Value::Null).await;

    // `minority.rs` covers the effects of these, and `tests/cluster/disk.rs` a damaged Raft store.
    for command in ["coordination.recovery", "coordination.recover", "coordination.quarantine"] {
        let refusal = person.refuses(command, json!({})).await;
        assert!(matches!(refusal, ErrorCode::RecoveryImpossible { .. }), "{command}: {refusal:?}");
    }
}

async fn leases(person: &Person<'_>) {
    let place = json!({ "kind": "lock", "name": "door" });
    let watch = || ("lease.watch", json!({ "lock": place }));
    for ending in ["lease.release", "lease.revoke"] {
        let token = person.run("lease.acquire", json!({ "lock": place })).await["token"].clone();
        let held = json!({ "lock": place, "token": token });
        person.run("lease.renew", held.clone()).await;
        person.sees(watch(), "/found/leases/0/token", token).await;
        person.run(ending, held).await;
        person.sees(watch(), "/found", Value::Null).await;
    }
}

pub(super) async fn settings(person: &Person<'_>) {
    let lease = |value: &str| json!({ "changes": [{ "key": "locks.lease", "value": value }] });
    let is = async |value: &str| {
        let held = |view: &Value| {
            let mut settings = view["settings"].as_array().unwrap().iter();
            settings.any(|it| it["key"] == "locks.lease" && it["value"] == value)
        };
        person.finds(("setting.list", json!({})), held).await["version"].clone()
    };
    let before = is("30s").await;
    person.run("setting.change", lease("1m")).await;
    let changed = is("1m").await;
    let edits = person.run("setting.diff", json!({ "from": before, "to": changed })).await;
    assert_eq!(edits[0]["new"], "1m");
    person.sees(("setting.history", json!({ "after": before })), "/0/version", changed).await;
    person.run("setting.roll_back", json!({ "to": before })).await;
    is("30s").await;
    person.run("setting.override", lease("5s")).await;
    is("5s").await;
    person
        .run("setting.override", json!({ "changes": [{ "key": "locks.lease", "value": null }] }))
        .await;
    person.run("setting.change", lease("2m")).await;
    is("2m").await;
    person.run("setting.reset", json!({})).await;
    is("30s").await;
    // `settings/tests/pending.rs` covers the effect on a pending change.
    let refusal = person.refuses("setting.withdraw", json!({ "id": "p1" })).await;
    assert!(matches!(refusal, ErrorCode::BadValue { field, .. } if field == "id"));
}

pub(super) async fn rates(person: &Person<'_>) {
    let rule = json!({ "key": "rates.rules", "value": "counter.get 1/h" });
    let read = || json!({ "counter": "hits" });
    person.run("setting.change", json!({ "changes": [rule] })).await;
    person.run("counter.get", read()).await;
    assert!(matches!(person.refuses("counter.get", read()).await, ErrorCode::GuardRejected { .. }));

    person.run("rate.reset", json!({ "operation": "counter.get" })).await;

    person.run("counter.get", read()).await;
    person.run("setting.reset", json!({})).await;
}

/// The agent `adder`, which trades with the owner of its node.
fn trader(person: &Person<'_>) -> Caller {
    let name = "adder".parse().unwrap();
    let epoch = person.control.node.lookup(&name).unwrap().epoch;
    let capabilities = Arc::default();
    person.control.caller.for_agent(AgentIdentity { name, epoch, capabilities })
}

async fn ask(agent: &Caller, command: &str, arguments: Value) -> Value {
    commands::dispatch_for(agent, command, arguments).await.unwrap().unwrap()
}

/// Leaves the owner and `adder` with credits.
pub(super) async fn credits(person: &Person<'_>) {
    let adder = trader(person);
    let me = format!("owner/{}", person.me());
    let balance = async |account: &str, amount: i64| {
        let row = person.lists("ledger.accounts", "account", account).await;
        assert_eq!(row["balance"], amount, "{account}");
    };
    person.run("ledger.issue", json!({ "to": me, "amount": 1_000 })).await;
    person.run("ledger.transfer", json!({ "to": "agent/adder", "amount": 100 })).await;
    balance("agent/adder", 100).await;
    for (ending, left) in [("ledger.release", 100), ("ledger.capture", 95)] {
        let hold = json!({ "to": me, "amount": 5, "duration_ms": 60_000 });
        let hold = ask(&adder, "ledger.hold", hold).await["hold"].clone();
        person.sees(("ledger.holds", json!({})), "/0/hold", hold.clone()).await;
        person.run(ending, json!({ "hold": hold })).await;
        balance("agent/adder", left).await;
    }
    person
        .run("ledger.hold", json!({ "to": "agent/adder", "amount": 5, "duration_ms": 1_000 }))
        .await;
    let statement = person.run("ledger.statement", json!({ "account": "agent/adder" })).await;
    assert_eq!(statement["balance"], 95);
    assert_eq!(person.run("ledger.audit", json!({})).await["faults"], json!([]));
    assert_eq!(person.run("ledger.export", json!({})).await[0]["credit"], me);
    let cost = person.lists("ledger.costs", "account", "agent/adder").await;
    assert_eq!((&cost["paid"], &cost["received"]), (&json!(5), &json!(100)));
}

pub(super) async fn auctions(person: &Person<'_>) {
    let adder = trader(person);
    let terms = |kind: &str, options: Value| json!({ "kind": kind, "lot": "an hour", "duration_ms": 60_000, "options": options });
    let sells = async |kind: &str, options: Value| {
        ask(&adder, "auction.create", terms(kind, options)).await["auction"].clone()
    };
    let phase = async |auction: &Value, phase: &str| {
        person.sees(("auction.get", json!({ "auction": auction })), "/phase", phase).await;
    };

    let english = sells("english", json!({})).await;
    let bid = person.run("auction.bid", json!({ "auction": english, "amount": 5 })).await;
    assert!(bid["outcome"]["leads"].is_object(), "{bid}");
    ask(&adder, "auction.close", json!({ "auction": english })).await;
    phase(&english, "sold").await;

    let dutch = sells("dutch", json!({ "start": 9, "step": 1 })).await;
    let won = person.run("auction.accept", json!({ "auction": dutch, "max_price": 9 })).await;
    assert!(won["outcome"]["won"].is_object(), "{won}");

    let sealed = sells("vickrey", json!({})).await;
    let me = Account::Owner(person.control.node.id());
    let amount = Credits::new(5).unwrap();
    let commitment = commitment(sealed.as_u64().unwrap(), &me, amount, &[7; 32]);
    let commitment = covey_types::ids::hex(&commitment);
    let opening = json!({ "amount": 6, "nonce": "07".repeat(32) });
    let mismatched = json!({ "auction": sealed, "commitment": commitment, "opening": opening });
    let error = person.control.call("auction.commit", mismatched).await.unwrap_err();
    assert!(error.why.contains("does not match"), "{error}");
    person.run("auction.commit", json!({ "auction": sealed, "commitment": commitment })).await;
    ask(&adder, "auction.close", json!({ "auction": sealed })).await;
    phase(&sealed, "revealing").await;
    let opening = json!({ "auction": sealed, "amount": 5, "nonce": "07".repeat(32) });
    assert_eq!(person.run("auction.reveal", opening).await["outcome"], "revealed");

    let own = person.run("auction.create", terms("english", json!({}))).await["auction"].clone();
    person.run("auction.bid", json!({ "auction": own, "amount": 5, "agent": "adder" })).await;
    person.sees(("auction.get", json!({ "auction": own })), "/leader", "agent/adder").await;
    person.run("auction.cancel", json!({ "auction": own })).await;

    for (ending, end) in [("auction.close", "unsold"), ("auction.cancel", "cancelled")] {
        let own =
            person.run("auction.create", terms("english", json!({}))).await["auction"].clone();
        person.sees(("auction.list", json!({})), "/0/auction", own.clone()).await;
        assert_eq!(person.run(ending, json!({ "auction": own })).await["phase"], end);
    }
    person.lists("auction.kinds", "name", "vickrey").await;
}
