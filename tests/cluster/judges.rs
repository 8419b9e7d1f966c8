//! Sessions of the protocols `review` and `panel` with language models: budgets, and the loss of a
//! model and of the steward.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
};

use covey_cluster::{
    Address, Cluster,
    api::{CancelSession, TextResult},
    author, named, rounds, session_of,
};

use crate::{
    models::model_server,
    sessions::{await_agents, await_responses},
};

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
    cluster.await_full_voter_set();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("died");
    start_models(&cluster, &file);
    for round in 0..rounds() {
        if round > 0 {
            cluster.nodes[2].start();
            cluster.await_all();
            cluster.await_voters(3);
        }
        let [review, panel] = ["review", "panel"].map(|protocol| {
            let gate = folder.path().join(format!("{protocol}-{round}"));
            start_session(&cluster, protocol, &gate)
        });

        cluster.nodes[2].kill();
        for (_, gate) in [&review, &panel] {
            File::create(gate).unwrap();
        }

        let result = TextResult {
            text: TEXTS[0].to_owned(),
            author: Some(named("ada")),
            dissent: [("ben".to_owned(), TEXTS[1].to_owned())].into(),
            tokens: Some(200),
            // 1 credit for the proposal, 2 for the objection, and the part of the remaining 149
            // credits that was reserved for the failed `cal`.
            cost_thousandths: Some(1_000 + 2_000 + 149_000 / 50 * 30),
        };
        check(&cluster, &review, &result, 3, &file);
        let result = TextResult {
            text: TEXTS[2].to_owned(),
            author: Some(named("cal")),
            dissent: [("ada".to_owned(), format!("prefers ben: {}", TEXTS[0]))].into(),
            tokens: Some(500),
            // 6 credits for the answers, 3 for two judgements, and the part of the remaining 144
            // credits that was reserved for the failed `cal`.
            cost_thousandths: Some(6_000 + 3_000 + 144_000 / 60 * 30),
        };
        check(&cluster, &panel, &result, 6, &file);
    }
}

/// Starts three models on two nodes, and a participant for each.
fn start_models(cluster: &Cluster, file: &Path) {
    let [first, second, _] = &*cluster.nodes else {
        panic!("three nodes")
    };
    for (name, node, models) in [("near", first, &MODELS[..1]), ("far", second, &MODELS[1..])] {
        let models: Vec<&str> = models.iter().map(|(model, _)| *model).collect();
        node.start_agent(model_server(name, file, &models).on(node));
    }
    for (index, node) in [first, first, second].into_iter().enumerate() {
        let url = format!("http://localhost:{}/v1", Address::of(node, "").port());
        let (model, price) = MODELS[index];
        let spec = author(NAMES[index], url.as_str(), model, TEXTS[index], price);
        node.start_agent(spec.on(node));
    }
    await_agents(cluster, &NAMES);
    for node in [first, second] {
        node.await_models(MODELS.len());
    }
}

/// Starts a session whose steward is the node without participants. Returns its id, and the file that the
/// slow model waits for.
fn start_session(cluster: &Cluster, protocol: &str, gate: &Path) -> (u64, PathBuf) {
    let [first, _, steward] = &*cluster.nodes else {
        panic!("three nodes")
    };
    // The steward depends on the session id, so about one session in three gets the wanted steward.
    // Sessions with another steward are cancelled.
    let attempt = |number: u32| {
        let gate = gate.with_extension(number.to_string());
        let mut start = session_of(protocol, &NAMES, &[("credits", &BUDGET.to_string())]);
        start.subject = format!("a title gate={}", gate.display());
        start.answer_timeout_ms = Some(50_000);
        if protocol == "review" {
            start.options.insert("rounds".to_owned(), "1".to_owned());
        }

        let session = first.request(&start).session;
        if await_responses(first, session)[0].submitted_by == Some(steward.id()) {
            return Some((session, gate));
        }
        first.request(&CancelSession { session, reason: String::new() });
        File::create(gate).unwrap();
        None
    };
    (0..).find_map(attempt).unwrap()
}

/// Checks the result on every survivor, the number of answers that the models gave, and their price.
fn check(
    cluster: &Cluster,
    (session, gate): &(u64, PathBuf),
    result: &TextResult,
    answers: usize,
    file: &Path,
) {
    for node in cluster.running() {
        let view = node.await_session_end(*session);
        assert_eq!(view.text.as_ref(), Some(result), "{}: {view:?}", node.name());
    }
    let model_log = fs::read_to_string(file.with_extension("given")).unwrap();
    let gate = gate.to_str().unwrap();
    let model_log: Vec<(String, u64, String)> = model_log
        .lines()
        .filter(|line| line.contains(gate))
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    assert_eq!(model_log.len(), answers, "no model is asked twice: {model_log:?}");
    let price = |model: &str| MODELS.iter().find(|(name, _)| model == *name).unwrap().1;
    let actual_cost: u64 = model_log.iter().map(|(model, tokens, _)| tokens * price(model)).sum();
    let cost = result.cost_thousandths.unwrap();
    assert!(actual_cost <= cost, "{actual_cost} of {cost}: {model_log:?}");
    assert!(cost <= BUDGET * 1_000, "{cost}");
}
