//! Commands that change the cluster state.

use std::sync::Arc;

use covey_cluster_logic::market::auction::commitment;
use covey_runner::AgentIdentity;
use covey_types::{Credits, account::Account};
use futures::future::join;
use serde_json::{Value, json};

use super::Person;
use crate::control::{ErrorCode, caller::Caller, command};

pub(super) async fn coordination(person: &Person<'_>) {
    leases(person).await;
    let gate = |parties: u32| json!({ "barrier": "gate", "parties": parties, "wait_ms": 60_000 });
    assert_eq!(person.run("barrier.wait", gate(1)).await["outcome"], "opened");
    let break_barrier = async {
        let has_waiter = |view: &Value| view["barriers"][0]["arrived"][0].is_object();
        let view = person.await_reply(("coordination.get", json!({})), has_waiter).await;
        let round = &view["barriers"][0]["round"];
        person
            .run("barrier.break", json!({ "barrier": "gate", "round": round }))
            .await;
    };
    let (wait_reply, ()) = join(person.run("barrier.wait", gate(2)), break_barrier).await;
    assert!(wait_reply["outcome"]["broken"].is_object(), "{wait_reply}");

    let hits = json!({ "counter": "hits" });
    assert_eq!(
        person.run("counter.add", json!({ "counter": "hits", "by": 2 })).await["value"],
        "2"
    );
    person
        .await_value(("counter.get", hits.clone()), "/found/value", "2")
        .await;
    person.run("counter.remove", hits.clone()).await;
    person.await_value(("counter.get", hits), "/found/value", "0").await;

    let mode = json!({ "variable": "mode" });
    person
        .run("variable.register", json!({ "variable": "mode", "value": "fast" }))
        .await;
    person
        .run("variable.set", json!({ "variable": "mode", "value": "slow" }))
        .await;
    person
        .await_value(("variable.get", mode.clone()), "/found/value", "slow")
        .await;
    let writes = person
        .run("variable.watch", json!({ "variable": "mode", "wait_ms": 0 }))
        .await;
    assert_eq!([&writes["writes"][0]["value"], &writes["writes"][1]["value"]], ["fast", "slow"]);
    person.run("variable.remove", mode.clone()).await;
    person
        .await_value(("variable.get", mode), "/found", Value::Null)
        .await;

    let leader = json!({ "question": "leader" });
    let first = person
        .run("decision.propose", json!({ "question": "leader", "value": "a" }))
        .await;
    assert_eq!((&first["first"], &first["decision"]["value"]), (&json!(true), &json!("a")));
    person
        .await_value(("decision.get", leader.clone()), "/found/value", "a")
        .await;
    person.run("decision.reopen", leader.clone()).await;
    person
        .await_value(("decision.get", leader), "/found", Value::Null)
        .await;

    // `minority.rs` covers the effects of these commands, and `tests/cluster/disk.rs` covers a
    // damaged Raft store.
    for command in ["coordination.recovery", "coordination.recover", "coordination.quarantine"] {
        let refusal = person.expect_error(command, json!({})).await;
        assert!(matches!(refusal, ErrorCode::RecoveryImpossible { .. }), "{command}: {refusal:?}");
    }
}

async fn leases(person: &Person<'_>) {
    let lock = json!({ "kind": "lock", "name": "door" });
    let watch = || ("lease.watch", json!({ "lock": lock }));
    for end_command in ["lease.release", "lease.revoke"] {
        let token = person.run("lease.acquire", json!({ "lock": lock })).await["token"].clone();
        let lease = json!({ "lock": lock, "token": token });
        person.run("lease.renew", lease.clone()).await;
        person.await_value(watch(), "/found/leases/0/token", token).await;
        person.run(end_command, lease).await;
        person.await_value(watch(), "/found", Value::Null).await;
    }
}

pub(super) async fn settings(person: &Person<'_>) {
    let lease = |value: &str| json!({ "changes": [{ "key": "locks.lease", "value": value }] });
    let await_setting = async |value: &str| {
        let has_value = |view: &Value| {
            let mut settings = view["settings"].as_array().unwrap().iter();
            settings.any(|setting| setting["key"] == "locks.lease" && setting["value"] == value)
        };
        person.await_reply(("setting.list", json!({})), has_value).await["version"].clone()
    };
    let old_version = await_setting("30s").await;
    person.run("setting.change", lease("1m")).await;
    let new_version = await_setting("1m").await;
    let edits = person
        .run("setting.diff", json!({ "from": old_version, "to": new_version }))
        .await;
    assert_eq!(edits[0]["new"], "1m");
    person
        .await_value(
            ("setting.history", json!({ "after": old_version })),
            "/0/version",
            new_version,
        )
        .await;
    person.run("setting.roll_back", json!({ "to": old_version })).await;
    await_setting("30s").await;
    person.run("setting.override", lease("5s")).await;
    await_setting("5s").await;
    person
        .run("setting.override", json!({ "changes": [{ "key": "locks.lease", "value": null }] }))
        .await;
    person.run("setting.change", lease("2m")).await;
    await_setting("2m").await;
    person.run("setting.reset", json!({})).await;
    await_setting("30s").await;
    // `settings/tests/pending.rs` covers the effect on a pending change.
    let refusal = person.expect_error("setting.withdraw", json!({ "id": "p1" })).await;
    assert!(matches!(refusal, ErrorCode::BadValue { field, .. } if field == "id"));
}

pub(super) async fn rates(person: &Person<'_>) {
    let rule = json!({ "key": "rates.rules", "value": "counter.get 1/h" });
    let read = || json!({ "counter": "hits" });
    person.run("setting.change", json!({ "changes": [rule] })).await;
    person.run("counter.get", read()).await;
    assert!(matches!(
        person.expect_error("counter.get", read()).await,
        ErrorCode::GuardRejected { .. }
    ));

    person.run("rate.reset", json!({ "operation": "counter.get" })).await;

    person.run("counter.get", read()).await;
    person.run("setting.reset", json!({})).await;
}

/// Returns a caller for the agent `adder`, which trades with the owner of its node.
fn trader(person: &Person<'_>) -> Caller {
    let name = "adder".parse().unwrap();
    let epoch = person.control.node.lookup(&name).unwrap().epoch;
    let capabilities = Arc::default();
    person
        .control
        .caller
        .for_agent(AgentIdentity { name, epoch, capabilities })
}

async fn call_as(agent: &Caller, command: &str, arguments: Value) -> Value {
    command::dispatch_for(agent, command, arguments)
        .await
        .unwrap()
        .unwrap()
}

/// Leaves the owner and `adder` with credits.
pub(super) async fn credits(person: &Person<'_>) {
    let adder = trader(person);
    let owner = format!("owner/{}", person.id());
    let assert_balance = async |account: &str, amount: i64| {
        let row = person.await_row("ledger.accounts", "account", account).await;
        assert_eq!(row["balance"], amount, "{account}");
    };
    person
        .run("ledger.issue", json!({ "to": owner, "amount": 1_000 }))
        .await;
    person
        .run("ledger.transfer", json!({ "to": "agent/adder", "amount": 100 }))
        .await;
    assert_balance("agent/adder", 100).await;
    for (end_command, expected_balance) in [("ledger.release", 100), ("ledger.capture", 95)] {
        let hold = json!({ "to": owner, "amount": 5, "duration_ms": 60_000 });
        let hold = call_as(&adder, "ledger.hold", hold).await["hold"].clone();
        person
            .await_value(("ledger.holds", json!({})), "/0/hold", hold.clone())
            .await;
        person.run(end_command, json!({ "hold": hold })).await;
        assert_balance("agent/adder", expected_balance).await;
    }
    person
        .run("ledger.hold", json!({ "to": "agent/adder", "amount": 5, "duration_ms": 1_000 }))
        .await;
    let statement = person
        .run("ledger.statement", json!({ "account": "agent/adder" }))
        .await;
    assert_eq!(statement["balance"], 95);
    assert_eq!(person.run("ledger.audit", json!({})).await["faults"], json!([]));
    assert_eq!(person.run("ledger.export", json!({})).await[0]["credit"], owner);
    let cost = person.await_row("ledger.costs", "account", "agent/adder").await;
    assert_eq!((&cost["paid"], &cost["received"]), (&json!(5), &json!(100)));
}

pub(super) async fn auctions(person: &Person<'_>) {
    let adder = trader(person);
    let terms = |kind: &str, options: Value| json!({ "kind": kind, "lot": "an hour", "duration_ms": 60_000, "options": options });
    let create_auction = async |kind: &str, options: Value| {
        call_as(&adder, "auction.create", terms(kind, options)).await["auction"].clone()
    };
    let await_phase = async |auction: &Value, phase: &str| {
        person
            .await_value(("auction.get", json!({ "auction": auction })), "/phase", phase)
            .await;
    };

    let english = create_auction("english", json!({})).await;
    let bid = person
        .run("auction.bid", json!({ "auction": english, "amount": 5 }))
        .await;
    assert!(bid["outcome"]["leads"].is_object(), "{bid}");
    call_as(&adder, "auction.close", json!({ "auction": english })).await;
    await_phase(&english, "sold").await;

    let dutch = create_auction("dutch", json!({ "start": 9, "step": 1 })).await;
    let acceptance = person
        .run("auction.accept", json!({ "auction": dutch, "max_price": 9 }))
        .await;
    assert!(acceptance["outcome"]["won"].is_object(), "{acceptance}");

    let sealed = create_auction("vickrey", json!({})).await;
    let owner = Account::Owner(person.control.node.id());
    let amount = Credits::new(5).unwrap();
    let commitment = commitment(sealed.as_u64().unwrap(), &owner, amount, &[7; 32]);
    let commitment = covey_types::ids::hex(&commitment);
    let opening = json!({ "amount": 6, "nonce": "07".repeat(32) });
    let mismatched_commit =
        json!({ "auction": sealed, "commitment": commitment, "opening": opening });
    let error = person
        .control
        .call("auction.commit", mismatched_commit)
        .await
        .unwrap_err();
    assert!(error.why.contains("does not match"), "{error}");
    person
        .run("auction.commit", json!({ "auction": sealed, "commitment": commitment }))
        .await;
    call_as(&adder, "auction.close", json!({ "auction": sealed })).await;
    await_phase(&sealed, "revealing").await;
    let opening = json!({ "auction": sealed, "amount": 5, "nonce": "07".repeat(32) });
    assert_eq!(person.run("auction.reveal", opening).await["outcome"], "revealed");

    let owner_auction =
        person.run("auction.create", terms("english", json!({}))).await["auction"].clone();
    person
        .run("auction.bid", json!({ "auction": owner_auction, "amount": 5, "agent": "adder" }))
        .await;
    person
        .await_value(("auction.get", json!({ "auction": owner_auction })), "/leader", "agent/adder")
        .await;
    person
        .run("auction.cancel", json!({ "auction": owner_auction }))
        .await;

    for (end_command, final_phase) in [("auction.close", "unsold"), ("auction.cancel", "cancelled")]
    {
        let owner_auction =
            person.run("auction.create", terms("english", json!({}))).await["auction"].clone();
        person
            .await_value(("auction.list", json!({})), "/0/auction", owner_auction.clone())
            .await;
        assert_eq!(
            person.run(end_command, json!({ "auction": owner_auction })).await["phase"],
            final_phase
        );
    }
    person.await_row("auction.kinds", "name", "vickrey").await;
}

pub(super) async fn reservations(person: &Person<'_>) {
    let owner = format!("owner/{}", person.id());
    let allowance = json!({ "to": owner, "amount": 50, "interval_ms": 86_400_000 });
    person.run("allowance.set", allowance).await;
    assert_eq!(person.await_row("allowance.list", "account", &owner).await["limit"], 150);

    let request = json!({ "target": { "computer": person.id() }, "length_ms": 3_600_000 });
    let list = || ("reservation.list", json!({}));
    person.run("reservation.create", request).await;
    person.await_value(list(), "/0/phase", "active").await;
    person.run("reservation.release", json!({ "reservation": 1 })).await;
    person.await_value(list(), "/0/phase", "released").await;
}
