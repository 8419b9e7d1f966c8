//! Tests of the public interface, on the cluster in memory and with a paused clock.

use std::{
    env,
    future::pending,
    io::{Read as _, Write as _},
    process::{Command, Stdio},
    time::Duration,
};

use serde::Deserialize;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use tokio::{
    sync::mpsc,
    task::JoinSet,
    time::{sleep, timeout},
};

use crate::{Agent, Client, Error, Result, State, Target, Variable, random::hex, testing::Cluster};

static SOLD: Variable<u64> = Variable::new("sold");
const SECOND: Duration = Duration::from_secs(1);

#[derive(Deserialize)]
struct Amount {
    count: usize,
}

/// Starts `agent` under the name `a`.
async fn start(agent: Agent) -> Client {
    let cluster = Cluster::new();
    cluster.start("a", &[], agent).await.unwrap();
    cluster.client()
}

async fn failure(covey: &Client, method: &str, params: Value) -> Error {
    covey.call::<Value>("a", method, params).await.unwrap_err()
}

async fn repeat(_: Client, amount: Amount) -> Result<String> {
    assert!(amount.count > 0, "nothing to repeat");
    Ok("x".repeat(amount.count))
}

#[tokio::test(start_paused = true)]
async fn wrong_calls_get_errors_that_name_the_mistake() {
    let covey = start(Agent::new().method("repeat", "", repeat)).await;
    let nested = (0..200).fold(json!(1), |inner, _| json!([inner]));

    for (params, expected) in [
        (json!(null), "missing field `count`"),
        (json!({ "count": "two" }), "count: invalid type"),
        (json!({ "count": 1, "cuont": 2 }), "unknown parameter `cuont`"),
        (nested, "recursion limit"),
    ] {
        let error = failure(&covey, "repeat", params).await;
        assert!(error.to_string().contains(expected), "{error}");
        assert_eq!(error.details()["remote"]["code"], -32_602);
    }
    assert_eq!(failure(&covey, "other", json!({})).await.details()["remote"]["code"], -32_601);
}

#[tokio::test(start_paused = true)]
async fn panic_and_oversized_messages_fail_only_their_call() {
    let flood = async |covey: Client, (): ()| covey.publish("news", "x".repeat(2 << 20)).await;
    let covey = start(Agent::new().method("repeat", "", repeat).method("flood", "", flood)).await;

    let panic = failure(&covey, "repeat", json!({ "count": 0 })).await;
    assert_eq!(panic.to_string(), "a.repeat: panic: nothing to repeat");
    assert!(panic.traceback().unwrap().contains(file!()));

    let reply = failure(&covey, "repeat", json!({ "count": 2 << 20 })).await;
    assert_eq!(reply.code(), "answer_too_large");
    assert!(
        failure(&covey, "flood", json!({}))
            .await
            .to_string()
            .contains("1 MiB")
    );

    assert_eq!(
        covey
            .call::<String>("a", "repeat", json!({ "count": 2 }))
            .await
            .unwrap(),
        "xx"
    );
}

#[tokio::test(start_paused = true)]
async fn call_back_to_the_caller_is_answered() {
    let cluster = Cluster::new();
    for (name, peer) in [("a", "b"), ("b", "a")] {
        let agent = Agent::new().method("ping", "", move |covey, Amount { count }| async move {
            match count {
                0 => Ok(name.to_owned()),
                _ => covey.call(peer, "ping", json!({ "count": count - 1 })).await,
            }
        });
        cluster.start(name, &[], agent).await.unwrap();
    }

    let last: String = cluster
        .client()
        .call("a", "ping", json!({ "count": 5 }))
        .await
        .unwrap();
    assert_eq!(last, "b");
}

#[tokio::test(start_paused = true)]
async fn agents_with_a_capability_take_turns_and_all_get_a_broadcast() {
    let cluster = Cluster::new();
    for (name, capability) in [("a", "fan"), ("b", "fan"), ("c", "other")] {
        let agent = Agent::new().method("name", "", move |_, ()| async move { Ok(name) });
        cluster.start(name, &[capability], agent).await.unwrap();
    }
    let covey = cluster.client();
    let ask = |capability| covey.call::<String>(Target::capable(capability), "name", ());

    let mut names = [ask("fan").await.unwrap(), ask("fan").await.unwrap()];
    names.sort();
    assert_eq!(names, ["a", "b"]);
    assert_eq!(ask("none").await.unwrap_err().code(), "unknown_agent");

    let results = covey.broadcast::<String>("fan", "name", ()).await.unwrap();
    assert_eq!(results.into_values().flatten().collect::<Vec<_>>(), names);
}

#[tokio::test(start_paused = true)]
async fn calls_of_one_agent_exclude_each_other_for_longer_than_the_lease() {
    async fn sell(covey: Client) -> Result<u64> {
        let seat = SOLD.get(&covey).await?.unwrap_or(0) + 1;
        sleep(5 * SECOND).await;
        SOLD.set(&covey, &seat).await.map(|()| seat)
    }
    let shop =
        Agent::new().method("sell", "", |covey, ()| covey.lock("seats").lease(SECOND).hold(sell));
    let covey = start(shop).await;

    let mut sales = JoinSet::new();
    for covey in vec![covey; 3] {
        sales.spawn(async move { covey.call::<u64>("a", "sell", ()).await.unwrap() });
    }

    assert_eq!(sales.join_all().await, [1, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn lost_lock_refuses_writes_and_cancels_its_work() {
    let cluster = Cluster::new();
    let covey = cluster.client();

    let write = covey.lock("seats").hold(async |covey| {
        cluster.expire("seats");
        SOLD.set(&covey, &1).await
    });
    assert_eq!(write.await.unwrap_err().code(), "lock_lost");
    assert_eq!(SOLD.get(&covey).await.unwrap(), None);

    for duration in [Duration::ZERO, Duration::MAX] {
        let work = covey.lock("seats").hold(async |_| {
            cluster.expire("seats");
            sleep(duration).await;
            Ok(())
        });
        assert_eq!(work.await.unwrap_err().code(), "lock_lost");
    }
}

#[tokio::test(start_paused = true)]
async fn lock_is_released_after_a_cancellation_and_is_not_reentrant() {
    let covey = Cluster::new().client();
    let take = |covey: &Client| covey.lock("seats").wait(SECOND).hold(async |_| Ok(()));

    let endless = covey.lock("seats").hold(async |inner| {
        assert_eq!(take(&inner).await.unwrap_err().code(), "deadlock");
        assert_eq!(take(&covey).await.unwrap_err().code(), "lock_timeout");
        pending::<Result<()>>().await
    });
    timeout(60 * SECOND, endless).await.unwrap_err();

    take(&covey).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn concurrent_updates_of_a_variable_all_count() {
    let add = async |covey: Client, (): ()| SOLD.update(&covey, |sold| sold.unwrap_or(0) + 1).await;
    let covey = start(Agent::new().method("add", "", add)).await;

    let call = || covey.call::<u64>("a", "add", ());
    tokio::try_join!(call(), call(), call()).unwrap();

    assert_eq!(SOLD.get(&covey).await.unwrap(), Some(3));
}

#[tokio::test(start_paused = true)]
async fn state_from_topics_and_background_tasks_survives_a_move() {
    fn diary() -> Agent {
        let entries = State::new(Vec::new());
        let note = move |entry: u32| async move {
            sleep(entry * SECOND).await;
            entries.update(|entries| entries.push(entry));
            Ok(())
        };
        Agent::new()
            .keep(entries)
            .background(move |_| note(0))
            .subscribe("news", move |_, entry| note(entry))
            .method("read", "", move |_, ()| async move { Ok(entries.read(Vec::clone)) })
    }
    let cluster = Cluster::new();
    let covey = cluster.client();

    cluster.start("a", &[], diary()).await.unwrap();
    for entry in [json!(2), json!("no number"), json!(1)] {
        assert_eq!(covey.publish("news", entry).await.unwrap(), 1);
    }
    cluster.start("a", &[], diary()).await.unwrap();
    sleep(SECOND).await;

    assert_eq!(covey.call::<Vec<u32>>("a", "read", ()).await.unwrap(), [0, 2, 1, 0]);
}

#[tokio::test(start_paused = true)]
async fn agent_ends_with_the_reason_why_it_cannot_work() {
    for (agent, reason) in [
        (Agent::new().keep(State::new(0)), "--keep-state"),
        (Agent::new().method("a", "", repeat).method("a", "", repeat), "two handlers"),
        (Agent::new().background(async |_| Err(Error::new("no sensor"))), "no sensor"),
    ] {
        let (to_agent, input) = mpsc::channel(1);
        let (output, _from_agent) = mpsc::channel(1);
        to_agent
            .try_send(json!({ "id": 0, "method": "initialize" }).to_string())
            .unwrap();

        assert!(
            agent
                .serve(input, output)
                .await
                .unwrap_err()
                .to_string()
                .contains(reason)
        );
    }
}

#[tokio::test(start_paused = true)]
async fn votes_and_bids_have_the_form_that_covey_expects() {
    let fan = Agent::new()
        .vote(async |_, mut ballot| Ok(ballot.options.pop()))
        .bid(async |_, _| Ok(Some(70)));
    let covey = start(fan).await;
    let ask = async |method, params| covey.call::<Value>("a", method, params).await.unwrap();
    let auction = |kind, min_bid| {
        let auction = json!({ "auction": 7, "kind": kind, "lot": "vase", "min_bid": min_bid });
        json!({ "auction": auction, "you": { "account": "agent/a", "balance": 50 } })
    };

    let ballot = json!({ "subject": "Go?", "body": { "options": ["yes", "no"] } });
    assert_eq!(ask("session.vote", ballot).await, json!({ "option": "no" }));
    assert_eq!(ask("auction.bid", auction("english", 1)).await, json!({ "bid": 50 }));
    assert_eq!(ask("auction.bid", auction("english", 51)).await, json!({ "pass": true }));
    assert_eq!(ask("auction.bid", auction("dutch", 90)).await, json!({ "accept": 50 }));

    let sealed = ask("auction.bid", auction("vickrey", 1)).await;
    let opened = ask("auction.open", auction("vickrey", 1)).await;
    let text =
        format!("covey sealed bid 1\n7\nagent/a\n50\n{}\n", opened["nonce"].as_str().unwrap());
    assert_eq!(sealed["commit"], hex(&Sha256::digest(text)));
}

/// The test starts itself again as the agent, which needs a standard output of its own.
#[tokio::test]
async fn print_without_a_line_break_does_not_garble_the_answer() {
    let agent = Agent::new().method("talk", "", async |_, ()| {
        print!("thinking…");
        Ok(7)
    });
    let Err(refusal) = agent.run().await else { return };
    assert!(refusal.to_string().contains("--messages"));

    let mut child = Command::new(env::current_exe().unwrap())
        .args(["print_without_a_line_break", "--nocapture"])
        .env("COVEY_MESSAGES", "1")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    writeln!(child.stdin.take().unwrap(), r#"{{"id":1,"method":"talk"}}"#).unwrap();

    let mut output = String::new();
    child.stdout.take().unwrap().read_to_string(&mut output).unwrap();
    assert!(child.wait().unwrap().success());
    assert!(
        output.contains("thinking…\n{\"jsonrpc\":\"2.0\",\"id\":1,\"result\":7}\n"),
        "{output}"
    );
}
