//! Reviews and panels over language models, with budgets, and the loss of a model and of the steward.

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

const PATIENCE: Duration = Duration::from_secs(60);
const NAMES: [&str; 3] = ["ada", "ben", "cal"];
/// Models of the participants, with their prices in credits for 1,000 tokens.
const MODELS: [(&str, u64); 3] = [("quick", 10), ("slow", 20), ("frail", 30)];
/// System messages, which the models repeat: an objection, and points for the answers 1 to 3.
const TEXTS: [&str; 3] = ["short 1: 0 2: 80 3: 70", "long 1: 50 2: 0 3: 100", "frail"];
/// Budget of a session in credits.
const BUDGET: u64 = 150;

/// A model fails half way, and the steward of both sessions is killed while another model still thinks.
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
            // 1 for the proposal, 2 for an objection, and the share of 149 that was reserved for
            // `cal`.
            "cost_thousandths": 1_000 + 2_000 + 149_000 / 50 * 30,
        });
        check(&cluster, &review, &result, 3, &file);
        let dissent = json!({ "ada": format!("prefers ben: {}", TEXTS[0]) });
        let result = json!({
            "text": TEXTS[2], "author": "cal", "dissent": dissent, "tokens": 500,
            // 6 for the answers, 3 for two judgements, and the share of 144 that was reserved for
            // `cal`.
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
        let spec = json!({ "name": name, "runtime": runtime, "ports": [{ "speaks": "openai" }] });
        node.get("agent.start", &json!({ "spec": spec, "pin": node.id() }));
    }
    for (place, node) in [first, first, second].into_iter().enumerate() {
        let url = format!("http://localhost:{}/v1", Address::of(node, "").port());
        let (model, price) = MODELS[place];
        let spec = author(NAMES[place], url.as_str(), model, TEXTS[place], price);
        node.get("agent.start", &json!({ "spec": spec, "pin": node.id() }));
    }
    await_agents(cluster, &NAMES);
    for node in [first, second] {
        eventually("all models are known", PATIENCE, || {
            let models = node.get("model.list", &json!({}))["models"].clone();
            let known = models.as_array().unwrap().iter().filter(|row| row["node"].is_string());
            if known.count() == MODELS.len() { Ok(()) } else { Err(models.to_string()) }
        });
    }
}

/// Starts a session whose steward is the node without participants. Returns its id, and the file that the
/// slow model waits for.
fn start_session(cluster: &Cluster, protocol: &str, gate: &Path) -> (Value, PathBuf) {
    let [first, _, steward] = &*cluster.nodes else { panic!("three nodes") };
    // The steward depends on the id, so that one of three sessions has the right one.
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
        let asked = json!({ "session": session });
        let (relay, _) = eventually("the first answer is in the log", PATIENCE, || {
            let view = first.get("session.get", &asked);
            accepted_responses(&view)
                .first()
                .map(|note| note["submitted_by"].clone())
                .ok_or(view.to_string())
        });
        if relay == steward.id() {
            return Some((session, gate));
        }
        first.get("session.cancel", &asked);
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
    for node in cluster.nodes.iter().filter(|node| node.runs()) {
        let view = node.ask_within("session.wait", &wait, PATIENCE).unwrap();
        assert_eq!(view["text"], *result, "{}: {view}", node.name());
    }
    let given = fs::read_to_string(file.with_extension("given")).unwrap();
    let gate = gate.to_str().unwrap();
    let given: Vec<Value> = given
        .lines()
        .filter(|line| line.contains(gate))
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    assert_eq!(given.len(), answers, "no model is asked twice: {given:?}");
    let price = |model: &Value| MODELS.iter().find(|(name, _)| model == name).unwrap().1;
    let spent: u64 = given.iter().map(|it| it[1].as_u64().unwrap() * price(&it[0])).sum();
    let cost = result["cost_thousandths"].as_u64().unwrap();
    assert!(spent <= cost, "{spent} of {cost}: {given:?}");
    assert!(cost <= BUDGET * 1_000, "{cost}");
}
