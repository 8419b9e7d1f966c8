//! Tests of the choice of a server over many requests.

use std::{fs, sync::Arc, time::Duration};

use covey_cluster_logic::settings::Values;
use covey_node::gateway::Spread;
use covey_types::{Name, NodeId};
use serde_json::{Value, json};

use crate::registry::{
    MODEL_TTL, ModelFacts, ModelQuery, ModelReport, ModelServer, Models, NameConflict, ServedModel,
    candidates::Computer, local_names::LocalNames,
};

const MEMBER: NodeId = NodeId([2; 32]);

#[tokio::test(start_paused = true)]
async fn fast_server_gets_the_requests_however_the_servers_start() {
    let states = [None, Some(false), Some(true)];
    let starts = states.into_iter().flat_map(|fast| states.map(|slow| [fast, slow]));
    for (loaded, names) in starts.flat_map(|loaded| [(loaded, ["a", "b"]), (loaded, ["b", "a"])]) {
        for (slow_ms, turns) in [(100, 1), (15, 1), (100, 3)] {
            let models = Models::default();
            let facts = |is_loaded| ModelFacts { is_loaded, ..ModelFacts::default() };
            let servers = names.into_iter().zip(loaded);
            models.set_local(servers.map(|(name, it)| server(name, "m", facts(it))).collect());
            let mut is_warm = loaded.map(|loaded| loaded == Some(true));

            let mut fast_count = 0;
            for request in 0..110 {
                let index = usize::from(order(&models, &query("m", turns))[0] != names[0]);
                let load_ms = if is_warm[index] { 0 } else { 8_000 };
                answer(&models, names[index], turns, load_ms + 20 * [10, slow_ms][index]);
                is_warm[index] = true;
                fast_count += u32::from(request >= 10 && index == 0);
            }

            assert!(fast_count >= 95, "{fast_count} with {loaded:?} {names:?} {slow_ms} {turns}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn server_that_has_become_faster_is_noticed() {
    let models = Models::default();
    models.set_local(vec![local("a", "m"), local("b", "m")]);

    for (requests, a_ms) in [(10, 2_000), (60, 100)] {
        for _ in 0..requests {
            let chosen = order(&models, &query("m", 1)).remove(0);
            answer(&models, &chosen, 1, if chosen == "a" { a_ms } else { 500 });
        }
    }

    assert_eq!(order(&models, &query("m", 1)), ["a", "b"]);
}

#[tokio::test(start_paused = true)]
async fn name_in_another_case_reaches_the_server_in_its_own_spelling() {
    let models = Models::default();
    models.set_local(vec![local("a", "smol:latest")]);

    assert_eq!(order(&models, &query("Smol", 1)), ["a"]);
    let request = models.begin_free(&name("a"), "Smol", "test");
    assert_eq!(request.alias(), Some(("Smol", "smol:latest")));
}

#[tokio::test(start_paused = true)]
async fn counting_of_tokens_uses_up_no_trial() {
    let models = Models::default();
    models.set_local(vec![local("a", "m"), local("b", "m")]);
    for _ in 0..2 {
        answer(&models, "a", 1, 2_000);
        drop(models.begin_free(&name("b"), "m", "test"));
    }

    assert_eq!(order(&models, &query("m", 1)), ["b", "a"]);
}

#[tokio::test(start_paused = true)]
async fn measurements_of_a_member_save_the_trials() {
    let [member, models] = [(); 2].map(|()| Models::default());
    member.set_local(vec![local("a", "m"), local("b", "m")]);
    for (agent, duration_ms) in [("a", 2_000), ("a", 2_000), ("b", 8_200), ("b", 200)] {
        answer(&member, agent, 1, duration_ms);
    }

    models.set_report(MEMBER, member.report());

    assert_eq!(order(&models, &query("m", 1)), ["b", "a"]);
    assert_eq!(models.standing(&name("b"), "m").unwrap().tokens_per_s, Some(100));
}

#[tokio::test(start_paused = true)]
async fn embeddings_stay_on_the_server_that_has_loaded_their_model() {
    let models = Models::default();
    let facts = |is_loaded| ModelFacts { is_loaded: Some(is_loaded), ..ModelFacts::default() };
    models.set_local(vec![server("a", "m", facts(false)), server("b", "m", facts(true))]);

    for _ in 0..100 {
        assert_eq!(order(&models, &query("m", 1)), ["b", "a"]);
        models
            .begin(&name("b"), "m", "test")
            .record_response(9, 0, Duration::from_millis(20));
    }
}

#[tokio::test(start_paused = true)]
async fn model_is_loaded_where_the_video_memory_has_room() {
    let models = Models::default();
    let facts = ModelFacts { is_loaded: Some(false), size_mib: Some(5_000), ..Default::default() };
    for (byte, agent, video_used_mib) in [(2, "full", 7_000), (3, "free", 1_000)] {
        let node = NodeId([byte; 32]);
        let computer = Computer { name: agent.to_owned(), video_mib: 8_000, video_used_mib };
        models.table.lock().routing.computers.insert(node, computer);
        models.set_report(node, report(vec![server(agent, "m", facts.clone())]));
    }

    assert_eq!(order(&models, &query("m", 1)), ["free", "full"]);
}

#[tokio::test(start_paused = true)]
async fn hosted_api_gets_no_request_for_a_local_model_unless_it_is_a_fallback() {
    let models = Models::default();
    models.set_local(vec![hosted("api", "m"), hosted("other", "gpt")]);
    models.set_report(MEMBER, report(vec![local("ollama", "m:latest")]));
    let names = models.note_servers(|_| true);
    assert_eq!(order(&models, &query("m", 1)), ["ollama"]);
    assert_eq!(order(&models, &query("gpt", 1)), ["other"]);

    tokio::time::advance(MODEL_TTL).await;
    assert_eq!(models.silent_servers(&query("m", 1)), [(MEMBER, name("ollama"))]);
    models.set_report(MEMBER, ModelReport::default());
    assert_eq!(models.note_servers(|_| true), names, "the server is only off");
    assert!(order(&models, &query("m", 1)).is_empty() && models.is_known("m"));
    assert!(!models.entries(|_| true).contains_key("m"));

    let newcomer = Models::default();
    newcomer.set_report(MEMBER, models.report());
    assert!(order(&newcomer, &query("m", 1)).is_empty());
    set(&newcomer, Values { fallback_servers: "api".parse().unwrap(), ..Values::default() });
    assert_eq!(order(&newcomer, &query("m", 1)), ["api"]);

    models.note_servers(|agent| agent.as_str() != "ollama");
    assert_eq!(order(&models, &query("m", 1)), ["api"], "the server was removed");
}

#[tokio::test]
async fn names_of_local_models_outlast_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("models.json");
    let [before, after] = [(); 2].map(|()| Models::default());
    before.set_local(vec![local("ollama", "m")]);
    before.save_names(&before.note_servers(|_| true), path.clone()).await;

    after.table.lock().routing.local_names = LocalNames::read(&path);
    after.set_local(vec![hosted("api", "m")]);

    assert!(order(&after, &query("m", 1)).is_empty());
}

#[tokio::test]
async fn failed_write_of_the_names_is_reported_until_a_write_succeeds() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("models.json");
    let (models, names) = (Models::default(), LocalNames::default());
    fs::create_dir(&path).unwrap();

    models.save_names(&names, path.clone()).await;
    assert!(models.save_error().is_some());

    fs::remove_dir(&path).unwrap();
    models.save_names(&names, path).await;
    assert_eq!(models.save_error(), None);
}

#[tokio::test(start_paused = true)]
async fn alias_joins_models_and_reaches_only_the_hosted_model_that_it_names() {
    let models = Models::default();
    let own_fields = r#"{"meta":{"n_ctx":2048}}"#.to_owned();
    let facts = ModelFacts { context_tokens: Some(2_048), own_fields, ..ModelFacts::default() };
    models.set_local(vec![
        hosted("api", "gpt-4o"),
        hosted("cheap", "mini"),
        server("llama", "smol.gguf", facts),
        local("ollama", "smol:latest"),
    ]);
    let model_aliases = "gpt-4o = mini, smol, smol.gguf".parse().unwrap();

    set(&models, Values { model_aliases, ..Values::default() });

    assert_eq!(order(&models, &query("gpt-4o", 1)), ["ollama", "llama", "cheap"]);
    assert_eq!(
        models.begin(&name("llama"), "gpt-4o", "test").alias(),
        Some(("gpt-4o", "smol.gguf"))
    );
    assert_eq!(models.begin(&name("ollama"), "smol", "test").alias(), None);
    let entry = &models.entries(|_| true)["gpt-4o"];
    assert_eq!((&entry["meta"]["n_ctx"], &entry["context_length"]), (&json!(2_048), &json!(2_048)));
}

#[tokio::test(start_paused = true)]
async fn requests_of_a_group_go_to_distinct_computers_and_not_to_a_fallback() {
    let models = Models::default();
    models.set_local(vec![local("a", "m"), local("b", "m")]);
    models.set_report(MEMBER, report(vec![local("c", "m")]));
    models.set_report(NodeId([3; 32]), report(vec![local("spare.1", "m")]));
    set(&models, Values { fallback_servers: "spare".parse().unwrap(), ..Values::default() });
    let mut query = query("m", 1);
    query.spread = Some(Spread::default());

    let chosen = [(); 4].map(|()| order(&models, &query).remove(0));

    assert_eq!(chosen, ["a", "c", "a", "c"]);
}

#[tokio::test(start_paused = true)]
async fn different_files_under_one_name_are_marked() {
    let models = Models::default();
    let facts = |digest: &str| ModelFacts { digest: Some(digest.to_owned()), ..Default::default() };
    let conflict = || models.standing(&name("a"), "m").unwrap().conflict;

    models.set_local(vec![server("a", "m", facts("1")), server("b", "m", facts("1"))]);
    assert_eq!(conflict(), None);
    models.set_local(vec![server("c", "m", facts("2"))]);
    assert_eq!(conflict(), Some(NameConflict::Differs));
}

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

fn server(agent: &str, id: &str, facts: ModelFacts) -> ModelServer {
    ModelServer {
        agent: name(agent),
        models: vec![ServedModel { facts, ..ServedModel::named(id, 0) }],
    }
}

fn local(agent: &str, id: &str) -> ModelServer {
    server(agent, id, ModelFacts::default())
}

fn hosted(agent: &str, id: &str) -> ModelServer {
    server(agent, id, ModelFacts { is_hosted: true, ..ModelFacts::default() })
}

fn report(servers: Vec<ModelServer>) -> ModelReport {
    ModelReport { servers, ..ModelReport::default() }
}

fn set(models: &Models, settings: Values) {
    models.table.lock().routing.settings = Arc::new(settings);
}

/// Returns a chat with a number of messages.
fn query(model: &str, turns: usize) -> ModelQuery {
    let roles = ["user", "assistant"].into_iter().cycle().take(turns);
    let messages: Vec<Value> = roles.map(|role| json!({ "role": role })).collect();
    let body = json!({ "model": model, "messages": messages });
    ModelQuery::read(body.to_string().as_bytes()).unwrap()
}

fn order(models: &Models, query: &ModelQuery) -> Vec<String> {
    models.hosts(query).iter().map(Name::to_string).collect()
}

/// Records an answer of the model `m` with 20 tokens.
fn answer(models: &Models, agent: &str, turns: usize, duration_ms: u64) {
    let request = models.begin(&name(agent), "m", "test");
    models.remember_server(&query("m", turns), &name(agent));
    request.record_response(5, 20, Duration::from_millis(duration_ms));
}
