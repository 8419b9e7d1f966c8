//! Makes the cluster look like a single Ollama server to clients that ask for models or a version.
//!
//! The gateway asks every Ollama server in the cluster, and merges their replies. Requests that
//! name a model are forwarded like those of the other APIs, in [`proxy`](super).

use std::{collections::BTreeMap, time::Duration};

use axum::{
    Json,
    body::{Body, Bytes, to_bytes},
    extract::Request,
    http::{Method, header},
    response::{IntoResponse as _, Response},
};
use covey_node::gateway::{NotShared, model_requests::MANAGEMENT_PATHS};
use covey_os::task::Task;
use covey_types::Name;
use futures::{FutureExt as _, future::join_all};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use serde_json::{Map, Value, json};
use tokio::time::timeout;

use super::ModelProxy;
use crate::registry::ModelError;

/// Timeout for one server's list. A server that takes longer is left out.
const LIST_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum length of the list of one server, in bytes: thousands of models.
const MAX_LIST_LEN: usize = 1 << 20;
/// Maximum length in bytes of a `/api/show` body that `with_model_field` parses. A typical one has
/// about a hundred bytes.
const MAX_SHOW_LEN: usize = 64 << 10;

/// Renames the field `name` to `model` in the body of a `/api/show` request; `None` if the request
/// needs no change. Requests are routed by `model`, but Ollama's CLI sets only the older `name`.
pub(super) fn with_model_field(path: &str, body: &[u8]) -> Option<Bytes> {
    if path != "/api/show" || body.len() > MAX_SHOW_LEN {
        return None;
    }

    let mut fields: Map<String, Value> = serde_json::from_slice(body).ok()?;
    let model = fields.get("model").and_then(Value::as_str).unwrap_or_default();
    if !model.is_empty() {
        return None;
    }

    let name = fields.remove("name")?;
    fields.insert("model".to_owned(), name);
    Some(Bytes::from(Value::Object(fields).to_string()))
}

impl ModelProxy {
    /// Answers a request that `is_about_server` accepts.
    pub(super) async fn describe_ollama(
        &self,
        method: &Method,
        path: &str,
    ) -> Result<Response, ModelError> {
        let is_read = [Method::GET, Method::HEAD].contains(method);
        if !is_read || MANAGEMENT_PATHS.contains(&path) {
            return Err(ModelError::NotShared(NotShared { request: format!("{method} {path}") }));
        }
        if path == "/" {
            return Ok("Ollama is running".into_response());
        }

        // Servers that fail or are too slow are left out.
        let servers = self.models.ollama_servers();
        let fetches = servers
            .iter()
            .map(|agent| timeout(LIST_TIMEOUT, self.fetch(agent, path)));
        let replies = join_all(fetches)
            .await
            .into_iter()
            .filter_map(|reply| reply.ok().flatten());

        let reply = if path == "/api/version" {
            oldest_version(replies)
        } else {
            merge_models(replies)
        };
        Ok(Json(reply).into_response())
    }

    /// Returns the JSON at a path of a server; `None` if the server does not answer with JSON.
    async fn fetch(&self, agent: &Name, path: &str) -> Option<Value> {
        let routes = self.gateway.rpc().routes();
        let route = routes.get(agent)?;
        if routes.is_overdue(route.node) {
            return None;
        }

        let tunnel = self.gateway.open_model_server(agent, route).await?;
        let (mut sender, connection) = http1::handshake(TokioIo::new(tunnel)).await.ok()?;
        // The task drives the connection, and is aborted when this function ends.
        let _connection = Task::spawn(connection.without_shutdown().map(drop));

        let request = Request::get(path)
            .header(header::HOST, "localhost")
            .body(Body::empty())
            .ok()?;
        let response = sender.send_request(request).await.ok()?;
        let body = to_bytes(Body::new(response.into_body()), MAX_LIST_LEN).await.ok()?;
        serde_json::from_slice(&body).ok()
    }
}

/// Returns one list with each model once, as the first server describes it.
fn merge_models(lists: impl Iterator<Item = Value>) -> Value {
    let mut models = BTreeMap::<String, Value>::new();
    for list in lists {
        let Some(entries) = list.get("models").and_then(Value::as_array) else {
            continue;
        };

        for model in entries {
            if let Some(name) = model.get("name").and_then(Value::as_str) {
                models.entry(name.to_owned()).or_insert_with(|| model.clone());
            }
        }
    }

    json!({ "models": Vec::from_iter(models.into_values()) })
}

/// Returns the lowest version, because clients choose features by it; `0.0.0` without a server.
fn oldest_version(replies: impl Iterator<Item = Value>) -> Value {
    let oldest = replies
        .filter_map(|reply| reply.get("version")?.as_str().map(str::to_owned))
        .min_by_key(|version| version_numbers(version));

    json!({ "version": oldest.as_deref().unwrap_or("0.0.0") })
}

/// Returns the leading numbers of a version: 0, 5 and 7 for `0.5.7-rc1`.
fn version_numbers(version: &str) -> Vec<u64> {
    version
        .split(['.', '-'])
        .map_while(|part| part.parse().ok())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn model_to_show_may_have_the_older_field() {
        let show = |body: &str| with_model_field("/api/show", body.as_bytes());

        for body in [r#"{"model":"","name":"smol"}"#, r#"{"name":"smol"}"#] {
            assert_eq!(show(body).unwrap(), r#"{"model":"smol"}"#);
        }
        assert_eq!(show(r#"{"model":"smol","name":""}"#), None);
        assert_eq!(with_model_field("/api/chat", br#"{"name":"smol"}"#), None);
    }

    #[test]
    fn model_of_several_servers_is_listed_once() {
        let first = json!({ "models": [{ "name": "b", "size": 1 }] });
        let second = json!({ "models": [{ "name": "b", "size": 2 }, { "name": "a" }] });

        let list = merge_models([first, json!({ "models": null }), second].into_iter());

        assert_eq!(list, json!({ "models": [{ "name": "a" }, { "name": "b", "size": 1 }] }));
    }

    #[test]
    fn cluster_has_the_version_of_its_oldest_server() {
        let replies = ["0.24.0", "0.9.6-rc1"].map(|version| json!({ "version": version }));

        assert_eq!(oldest_version(replies.into_iter())["version"], "0.9.6-rc1");
    }
}
