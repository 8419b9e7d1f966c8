//! Facts that servers state about their models, beyond the fields of the OpenAI API.
//!
//! Some servers add fields of their own to the list at `/v1/models`, while Ollama and LM Studio
//! have separate APIs. `servers` collects the facts with each probe. They influence the choice of a
//! server, and appear in the cluster's list of models.

use std::{net::Ipv4Addr, time::Duration};

use covey_runner::http_client;
use hyper::HeaderMap;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use tokio::time::timeout;

use super::ServedModel;

/// Facts about a model of a server; `None` for a fact that the server does not state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModelFacts {
    /// `true` if prompts leave the cluster: for a hosted API, and a cloud model of Ollama.
    pub is_hosted: bool,
    /// `true` if the model is in memory.
    pub is_loaded: Option<bool>,
    /// Size of the model's files.
    pub size_mib: Option<u32>,
    /// Length of the context that a request gets.
    pub context_tokens: Option<u32>,
    /// Start of the hash of the model's files.
    pub digest: Option<String>,
    /// Non-standard fields of the model's entry in `/v1/models`, as a JSON object; empty if none.
    pub own_fields: String,
    /// `true` if the server speaks the API of Ollama.
    pub is_ollama: bool,
}

/// JSON pointers to the context length, for llama.cpp, vLLM, OpenRouter, Groq and Mistral.
const CONTEXT_POINTERS: [&str; 5] =
    ["/meta/n_ctx", "/max_model_len", "/context_length", "/context_window", "/max_context_length"];
/// Fields that are not passed on. Covey sets the first two itself, and `status` of llama.cpp
/// contains the command line of the server.
const OMITTED_FIELDS: [&str; 4] = ["object", "owned_by", "status", "permission"];
/// Limit in bytes on `own_fields`, summed over a server's models. The fields are sent to the other
/// members with every report, so they must stay small.
const MAX_OWN_FIELDS_LEN: usize = 16 << 10;
/// Number of characters of a digest that are kept, as in `ollama list`.
const DIGEST_LEN: usize = 12;
/// Maximum length of a server's own list of models, in bytes.
const MAX_LIST_LEN: usize = 1 << 20;
/// Timeout for a response from this machine, which takes milliseconds.
const LIST_TIMEOUT: Duration = Duration::from_secs(1);

impl ModelFacts {
    /// Reads the facts from the non-standard fields of an entry in `/v1/models`.
    pub(super) fn from_fields(fields: Map<String, Value>) -> Self {
        let mut entry = Value::Object(fields);
        let context_tokens = CONTEXT_POINTERS
            .iter()
            .find_map(|at| positive_number(entry.pointer(at)?));
        let is_loaded = entry
            .pointer("/status/value")
            .and_then(Value::as_str)
            .map(|status| matches!(status, "loaded" | "loading"));

        let mut own_fields = String::new();
        if let Some(fields) = entry.as_object_mut() {
            fields.retain(|name, _| !OMITTED_FIELDS.contains(&name.as_str()));
            if !fields.is_empty() {
                own_fields = entry.to_string();
            }
        }

        Self { is_loaded, context_tokens, own_fields, ..Self::default() }
    }
}

/// Clears `own_fields` of all of a server's models if they are too long in total.
pub(super) fn limit_own_fields(models: &mut [ServedModel]) {
    let total_len: usize = models.iter().map(|model| model.facts.own_fields.len()).sum();
    if total_len > MAX_OWN_FIELDS_LEN {
        for model in models {
            model.facts.own_fields = String::new();
        }
    }
}

/// Adds the facts that Ollama and LM Studio state only in their own APIs.
///
/// Returns `None` if the server does not respond in time. The caller must then discard `models`,
/// because Ollama's cloud models have not been marked as hosted, and would pass for local ones.
pub(super) async fn complete(port: u16, models: &mut [ServedModel]) -> Option<()> {
    // Neither Ollama nor LM Studio adds fields to its list, so a server that does is not asked.
    if models.iter().all(|model| !model.facts.own_fields.is_empty()) {
        return Some(());
    }

    let ollama_tags = fetch(port, "/api/tags").await?;
    if let Some(stored) = ollama_tags.get("models") {
        let running = fetch(port, "/api/ps").await.unwrap_or_default();
        add_ollama_facts(models, stored, running.get("models"));
        return Some(());
    }

    let lm_studio_models = fetch(port, "/api/v0/models").await.unwrap_or_default();
    if let Some(list) = lm_studio_models.get("data") {
        add_lm_studio_facts(models, list);
    }

    Some(())
}

/// Returns the JSON at a path, `Value::Null` for any other response, and `None` after a timeout.
async fn fetch(port: u16, path: &str) -> Option<Value> {
    let url = format!("http://{}:{port}{path}", Ipv4Addr::LOCALHOST);
    let request = http_client::get(&url, HeaderMap::new(), MAX_LIST_LEN);
    let response = timeout(LIST_TIMEOUT, request).await.ok()?;

    match response {
        Ok((status, body)) if status.is_success() => {
            Some(serde_json::from_slice(&body).unwrap_or_default())
        }
        _ => Some(Value::Null),
    }
}

/// Adds the facts from Ollama's lists of the models on disk (`stored`) and in memory (`running`).
fn add_ollama_facts(models: &mut [ServedModel], stored: &Value, running: Option<&Value>) {
    for ServedModel { id, facts, .. } in models {
        facts.is_ollama = true;
        let Some(entry) = find_entry(stored, "name", id) else {
            continue;
        };

        // A cloud model runs elsewhere, so the remaining facts do not apply to it.
        let remote_host = entry.get("remote_host").and_then(Value::as_str);
        facts.is_hosted = remote_host.is_some_and(|host| !host.is_empty());
        if facts.is_hosted {
            continue;
        }

        let loaded = running.and_then(|list| find_entry(list, "name", id));
        facts.is_loaded = if running.is_some() {
            Some(loaded.is_some())
        } else {
            None
        };
        facts.context_tokens =
            loaded.and_then(|loaded| positive_number(loaded.get("context_length")?));

        let size = entry.get("size").and_then(Value::as_u64);
        let digest = entry.get("digest").and_then(Value::as_str);
        facts.size_mib = size.and_then(|bytes| u32::try_from(bytes >> 20).ok());
        facts.digest = digest.map(|digest| digest.chars().take(DIGEST_LEN).collect());
    }
}

fn add_lm_studio_facts(models: &mut [ServedModel], list: &Value) {
    for ServedModel { id, facts, .. } in models {
        let Some(entry) = find_entry(list, "id", id) else {
            continue;
        };

        facts.is_loaded = entry.get("state").map(|state| state != "not-loaded");
        if let Some(tokens) = entry.get("loaded_context_length").and_then(positive_number) {
            facts.context_tokens = Some(tokens);
        }
    }
}

/// Returns the element of a JSON array whose field `key` has the value `id`.
fn find_entry<'a>(list: &'a Value, key: &str, id: &str) -> Option<&'a Value> {
    list.as_array()?
        .iter()
        .find(|entry| entry.get(key).and_then(Value::as_str) == Some(id))
}

/// Reads a positive number.
fn positive_number(value: &Value) -> Option<u32> {
    u32::try_from(value.as_u64()?).ok().filter(|count| *count > 0)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn own_fields_are_kept_without_the_command_line() {
        let status = json!({ "value": "unloaded", "args": ["--api-key", "secret"] });
        let entry = json!({ "owned_by": "llamacpp", "meta": { "n_ctx": 2048 }, "status": status });

        let facts = ModelFacts::from_fields(entry.as_object().unwrap().clone());

        assert_eq!((facts.context_tokens, facts.is_loaded), (Some(2_048), Some(false)));
        assert_eq!(facts.own_fields, r#"{"meta":{"n_ctx":2048}}"#);
    }

    #[test]
    fn ollama_states_loaded_and_cloud_models() {
        let mut models = ["warm", "cold", "far"].map(|id| ServedModel::named(id, 0));
        let stored = json!([
            { "name": "warm", "size": 5 << 20, "digest": "0123456789abcdef" },
            { "name": "cold" },
            { "name": "far", "remote_host": "https://ollama.com:443" },
        ]);

        let running = json!([{ "name": "warm", "context_length": 4096 }]);
        add_ollama_facts(&mut models, &stored, Some(&running));

        let [warm, cold, far] = models.map(|model| model.facts);
        assert_eq!((warm.is_loaded, cold.is_loaded), (Some(true), Some(false)));
        assert_eq!((warm.size_mib, warm.context_tokens), (Some(5), Some(4_096)));
        assert_eq!(warm.digest.as_deref(), Some("0123456789ab"));
        assert!(far.is_hosted && !warm.is_hosted);
    }
}
