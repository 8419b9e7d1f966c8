//! Recognises requests to language models, and hands them to the [hook](super::ModelHook).
//!
//! The gateway recognises them itself, so that other requests never pay for the hook, and a key for
//! the models stays away from agents even on a node without the extension.

use axum::{
    extract::Request,
    http::{HeaderMap, StatusCode, header},
    response::{IntoResponse as _, Response},
};
use covey_types::{agent::Port, model_api::OLLAMA_MODEL_PATHS};

use super::{
    Downstream, Gateway, ModelSlot,
    audience::host_of,
    headers::{is_loopback, without_port},
};

/// Names by which containers reach the loopback of their host, with Docker Desktop and rootless
/// Podman. Public DNS does not delegate `internal`, so no website can have them.
const ENGINE_HOSTS: [&str; 2] = ["host.docker.internal", "host.containers.internal"];
/// Start of every secret. Clients may send any placeholder as their key, and the prefix
/// distinguishes a key of Covey from a placeholder.
pub const SECRET_PREFIX: &str = "sk-covey-";
/// Paths at which Ollama lists the models, the loaded models, and the version.
const LIST_PATHS: [&str; 3] = ["/api/tags", "/api/ps", "/api/version"];
/// Paths that manage an Ollama. They are refused with an explanation; otherwise they would fall
/// through to the panel, which shares the port.
pub const MANAGEMENT_PATHS: [&str; 5] =
    ["/api/pull", "/api/push", "/api/create", "/api/copy", "/api/delete"];

/// Location of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientSource {
    /// This computer, or one of its containers.
    Computer,
    /// Device on the local network.
    Lan,
}

impl Gateway {
    /// Answers a request to the models, if its client may use them.
    pub(crate) async fn serve_model_client(
        &self,
        request: Request,
        client: &Downstream,
        source: ClientSource,
    ) -> Response {
        match self.models.get() {
            Some(hook) => hook.serve(self, request, client, source).await,
            None => (StatusCode::NOT_IMPLEMENTED, ModelSlot::ABSENT).into_response(),
        }
    }

    /// Returns the addresses at which devices reach the models without TLS.
    pub fn model_addresses(&self) -> Vec<String> {
        self.entrance
            .local_ips()
            .into_iter()
            .map(|ip| format!("http://{ip}:{}", Port::LAN))
            .collect()
    }
}

/// Returns `true` for a request to the models that arrived at loopback.
pub(crate) fn is_local_model_request(request: &Request) -> bool {
    if !is_model_request(request) {
        return false;
    }

    host_of(request.headers())
        .is_some_and(|host| is_loopback(host) || ENGINE_HOSTS.contains(&without_port(host)))
}

/// Returns `true` for a request in one of the APIs for models.
pub(super) fn is_model_request(request: &Request) -> bool {
    let path = request.uri().path();
    path.starts_with("/v1/")
        || OLLAMA_MODEL_PATHS.contains(&path)
        || is_about_server(path, request.headers())
}

/// Returns `true` for a request to the models that carries a Covey API key, valid or not. Such a
/// request is never routed to an agent by its host name, because the agent would see the key.
pub(super) fn has_model_key(request: &Request) -> bool {
    is_model_request(request) && presented_secret(request.headers()).is_some()
}

/// Returns `true` for a request about the server itself. The command line of Ollama begins with a
/// request for `/`, which otherwise belongs to the panel.
pub fn is_about_server(path: &str, headers: &HeaderMap) -> bool {
    if path == "/" {
        let user_agent = headers.get(header::USER_AGENT);
        return user_agent.is_some_and(|program| program.as_bytes().starts_with(b"ollama"));
    }

    LIST_PATHS.contains(&path) || MANAGEMENT_PATHS.contains(&path)
}

/// Returns the secret in the headers of a request, in the form of OpenAI, Anthropic or Azure.
pub fn presented_secret(headers: &HeaderMap) -> Option<&str> {
    for name in ["authorization", "x-api-key", "api-key"] {
        // The secret is the last word, because a scheme such as `Bearer` may precede it.
        if let Some(value) = headers.get(name)
            && let Ok(text) = value.to_str()
            && let Some(secret) = text.rsplit(' ').next()
            && secret.starts_with(SECRET_PREFIX)
        {
            return Some(secret);
        }
    }

    None
}

#[cfg(test)]
mod tests {
    use axum::{
        body::Body,
        http::{HeaderName, HeaderValue},
    };

    use super::*;

    #[test]
    fn models_are_served_to_loopback_and_container_engines_but_no_other_host() {
        let is_served = |host, path| {
            let request = Request::get(path).header(header::HOST, host).body(Body::empty());
            is_local_model_request(&request.unwrap())
        };

        for host in ["localhost:4702", "host.docker.internal:4702", "host.containers.internal"] {
            assert!(is_served(host, "/v1/models") && is_served(host, "/api/tags"), "{host}");
            assert!(!is_served(host, "/api/command/agent.list") && !is_served(host, "/"), "{host}");
        }
        for host in ["example.org:4702", "host.docker.internal.example.org"] {
            assert!(!is_served(host, "/v1/models"), "{host}");
        }
    }

    #[test]
    fn secret_is_found_in_the_header_of_each_api() {
        let secret_in = |pairs: &[(&'static str, &'static str)]| {
            let pairs = pairs.iter().map(|(name, value)| {
                (HeaderName::from_static(name), HeaderValue::from_static(value))
            });
            presented_secret(&pairs.collect()).map(str::to_owned)
        };
        let other_key = ("authorization", "Bearer sk-proj-1");

        assert_eq!(secret_in(&[("authorization", "Bearer sk-covey-1")]).unwrap(), "sk-covey-1");
        assert_eq!(secret_in(&[other_key, ("x-api-key", "sk-covey-2")]).unwrap(), "sk-covey-2");
        assert_eq!(secret_in(&[other_key]), None);
    }
}
