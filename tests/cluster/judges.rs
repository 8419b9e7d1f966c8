//! Sessions of the protocols `review` and `panel` with language models: budgets, and the loss of a
//! model and of the steward.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    time::Duration,
};

use covey_cluster::{Cluster, author, eventually, rounds};
use serde_json::{Value, json};

use crate::{
    consensus::{await_full_voter_set, await_voters},
    models::SERVER,
    services::Address,
    sessions::{accepted_responses, await_agents},
};

const TIMEOUT: Duration = Duration::from_secs(60);
const NAMES: [&str; 3] = ["ada", "ben", "cal"];
/// Models of the participants, with their prices in credits for 1,000 tokens.
const MODELS: [(&str, u64); 3] = [("quick", 10), ("slow", 20), ("frail", 30)];
/// System messages, which the models repeat: an objection, and points for the answers 1 to 3.
const TEXTS: [&str; 3] = ["short 1: 0 2: 80 3: 70", "long 1: 50 2: 0 3: 100", "frail"];
/// Budget of a session in credits.
const BUDGET: u64 = 150;

/// A model fails half way, and the steward of both sessions is killed while another model has not
/// responded yet.
#[test]
fn review_and_panel_keep_their_budgets_although_a_model_and_the_steward_are_lost() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("died");
    start_models(&cluster, &file);
    for round in 0..rounds() {
        if round > 0 {
            cluster.nodes[2].start();
            cluster.await_all();
            await_voters(&cluster, 3);
        }
        let [review, panel] = ["review", "panel"].map(|protocol| {
            let gate = folder.path().join(format!("{protocol}-{round}"));
            start_session(&cluster, protocol, &gate)
        });

        cluster.nodes[2].kill();
        for (_, gate) in [&review, &panel] {
            File::create(gate).unwrap();
        }

        let dissent = json!({ "ben": TEXTS[1] });
        let result = json!({
            "text": TEXTS[0], "author": "ada", "dissent": dissent, "tokens": 200,
            // 1 credit for the proposal, 2 for the objection, and the part of the remaining 149
            // credits that was reserved for the failed `cal`.
            "cost_thousandths": 1_000 + 2_000 + 149_000 / 50 * 30,
        });
        check(&cluster, &review, &result, 3, &file);
        let dissent = json!({ "ada": format!("prefers ben: {}", TEXTS[0]) });
        let result = json!({
            "text": TEXTS[2], "author": "cal", "dissent": dissent, "tokens": 500,
            // 6 credits for the answers, 3 for two judgements, and the part of the remaining 144
            // credits that was reserved for the failed `cal`.
            "cost_thousandths": 6_000 + 3_000 + 144_000 / 60 * 30,
        });
        check(&cluster, &panel, &result, 6, &file);
    }
}

/// Starts three models on two nodes, and a participant for each.
fn start_models(cluster: &Cluster, file: &Path) {
    let [first, second, _] = &*cluster.nodes else { panic!("three nodes") };
    for (name, node, models) in [("near", first, &MODELS[..1]), ("far", second, &MODELS[1..])] {
        let mut command = json!(["python3", "-c", SERVER, file, "${PORT}"]);
        let models = models.iter().map(|(model, _)| json!(model));
        command.as_array_mut().unwrap().extend(models);
        let runtime = json!({ "kind": "program", "command": command });
        let spec = json!({ "name": name, "runtime": runtime, "ports": [{ "protocol": "openai" }] });
        node.get("agent.start", &json!({ "spec": spec, "pin": node.id() }));
    }
    for (index, node) in [first, first, second].into_iter().enumerate() {
        let url = format!("http://localhost:{}/v1", Address::of(node, "").port());
        let (model, price) = MODELS[index];
        let spec = author(NAMES[index], url.as_str(), model, TEXTS[index], price);
        node.get("agent.start", &json!({ "spec": spec, "pin": node.id() }));
    }
    await_agents(cluster, &NAMES);
    for node in [first, second] {
        eventually("all models are known", TIMEOUT, || {
            let models = node.get("model.list", &json!({}))["models"].clone();
            let served_models =
                models.as_array().unwrap().iter().filter(|row| row["node"].is_string());
            if served_models.count() == MODELS.len() { Ok(()) } else { Err(models.to_string()) }
        });
    }
}

/// Starts a session whose steward is the node without participants. Returns its id, and the file that the
/// slow model waits for.
fn start_session(cluster: &Cluster, protocol: &str, gate: &Path) -> (Value, PathBuf) {
    let [first, _, steward] = &*cluster.nodes else { panic!("three nodes") };
    // The steward depends on the session id, so about one session in three gets the wanted steward.
    // Sessions with another steward are cancelled.
    let attempt = |number: u32| {
        let gate = gate.with_extension(number.to_string());
        let mut options = json!({ "credits": BUDGET.to_string() });
        if protocol == "review" {
            options["rounds"] = json!("1");
        }
        let start = json!({
            "protocol": protocol, "subject": format!("a title gate={}", gate.display()),
            "participants": NAMES, "options": options, "answer_timeout_ms": 50_000,
        });
        let session = first.get("session.start", &start)["session"].clone();
        let request = json!({ "session": session });
        let (relay, _) = eventually("the first answer is in the log", TIMEOUT, || {
            let view = first.get("session.get", &request);
            accepted_responses(&view)
                .first()
                .map(|note| note["submitted_by"].clone())
                .ok_or(view.to_string())
        });
        if relay == steward.id() {
            return Some((session, gate));
        }
        first.get("session.cancel", &request);
        File::create(gate).unwrap();
        None
    };
    (0..).find_map(attempt).unwrap()
}

/// Checks the result on every survivor, the number of answers that the models gave, and their price.
fn check(
    cluster: &Cluster,
    (session, gate): &(Value, PathBuf),
    result: &Value,
    answers: usize,
    file: &Path,
) {
    let wait = json!({ "session": session, "wait_ms": 50_000 });
    for node in cluster.nodes.iter().filter(|node| node.is_running()) {
        let view = node.ask_within("session.wait", &wait, TIMEOUT).unwrap();
        assert_eq!(view["text"], *result, "{}: {view}", node.name());
    }
    let model_log = fs::read_to_string(file.with_extension("given")).unwrap();
    let gate = gate.to_str().unwrap();
    let model_log: Vec<Value> = model_log
        .lines()
        .filter(|line| line.contains(gate))
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    assert_eq!(model_log.len(), answers, "no model is asked twice: {model_log:?}");
    let price = |model: &Value| MODELS.iter().find(|(name, _)| model == name).unwrap().1;
    let actual_cost: u64 =
        model_log.iter().map(|entry| entry[1].as_u64().unwrap() * price(&entry[0])).sum();
    let cost = result["cost_thousandths"].as_u64().unwrap();
    assert!(actual_cost <= cost, "{actual_cost} of {cost}: {model_log:?}");
    assert!(cost <= BUDGET * 1_000, "{cost}");
}
