//! Real clients of the APIs for models, against real servers.

use covey_cluster::{Cluster, ModelSoftware};
use serde_json::json;

use crate::{
    models::{ask, await_models},
    services::read_to_end,
};

#[test]
fn real_server_answers_on_another_computer() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [first, second] = &*cluster.nodes else { panic!("two nodes") };
    let ollama = ModelSoftware::install().ollama(first);
    ollama.share(first, "ollama");
    await_models(second, 2);

    let messages = json!([{ "role": "user", "content": "Hello" }]);
    let chat = json!({ "model": ModelSoftware::CHAT_MODEL, "messages": messages, "max_tokens": 4 });
    let response = ask(second, &chat, read_to_end).unwrap();

    assert!(response.starts_with("HTTP/1.1 200 "), "{response}");
}
