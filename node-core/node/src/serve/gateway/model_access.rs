//! Admission of clients to the models, by where a client is, which page it runs, and its key.
//!
//! Programs on this computer need no key, but websites must not act as such programs. A device on
//! the local network needs a key, which no website has; its origin therefore does not matter.

use std::time::Duration;

use axum::{
    extract::Request,
    http::{HeaderMap, HeaderValue, Method, header},
    response::Response,
};
use covey_types::{
    agent::Port,
    model_api::OLLAMA_MODEL_PATHS,
    model_key::{ModelKey, ModelKeyId},
};
use futures::StreamExt as _;
use http_body_util::{BodyExt as _, Limited};
use tokio::time::timeout;

use super::{
    Downstream, Gateway,
    audience::host_of,
    cors::{answer_preflight, is_local_origin, permit},
    headers::{FETCH_SITE, is_from_listed_origin, is_loopback, port_of, without_port},
    models::MAX_BODY_LEN,
    ollama,
};
use crate::serve::models::{ApiDialect, ModelError, hash_of_secret, presented_secret, today};

/// Names by which containers reach the loopback of their host, with Docker Desktop and rootless
/// Podman. Public DNS does not delegate `internal`, so no website can have them.
const ENGINE_HOSTS: [&str; 2] = ["host.docker.internal", "host.containers.internal"];
/// Time for which the body of a refused request is read. A wireless network carries tens of
/// megabytes in this time.
const DISCARD_TIMEOUT: Duration = Duration::from_secs(5);

/// Place from which a client sends its requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClientSource {
    /// This computer, or one of its containers.
    Computer,
    /// Device on the local network.
    Lan,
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
        || ollama::is_about_server(path, request.headers())
}

/// Returns `true` for a request to the models with a key of Covey, valid or not. No agent gets such
/// a request, whatever host it names.
pub(super) fn has_model_key(request: &Request) -> bool {
    is_model_request(request) && presented_secret(request.headers()).is_some()
}

impl Gateway {
    /// Answers a request to the models, if its client may use them.
    pub(crate) async fn serve_model_client(
        &self,
        mut request: Request,
        client: &Downstream,
        source: ClientSource,
    ) -> Response {
        let origin = self.admitted_origin(request.headers(), source);
        let is_preflight = origin.is_some() && request.method() == Method::OPTIONS;
        if origin.is_some() {
            // Without these headers, `serve_models` does not refuse the page as a foreign one.
            for name in [header::ORIGIN, header::REFERER, FETCH_SITE] {
                request.headers_mut().remove(name);
            }
        }

        let mut response = if is_preflight {
            answer_preflight(request.headers())
        } else {
            let is_spending = request.method() == Method::POST;
            match self.key_of(request.headers(), source, is_spending).await {
                Ok(Some(key)) => {
                    request.extensions_mut().insert(key);
                    self.serve_models(request, client).await
                }
                Ok(None) => {
                    if let Some(account) = self.account_of_job(client).await {
                        request.extensions_mut().insert(account);
                    }
                    self.serve_models(request, client).await
                }
                Err(error) => refuse(request, &error).await,
            }
        };

        if let Some(origin) = origin {
            permit(response.headers_mut(), origin);
        }
        response
    }

    /// Returns the addresses at which devices reach the models without TLS.
    pub(crate) fn model_addresses(&self) -> Vec<String> {
        self.entrance
            .local_ips()
            .into_iter()
            .map(|ip| format!("http://{ip}:{}", Port::LAN))
            .collect()
    }

    /// Returns the origin of a request if its page may use the models.
    fn admitted_origin(&self, headers: &HeaderMap, source: ClientSource) -> Option<HeaderValue> {
        let origin = headers.get(header::ORIGIN)?;
        let is_admitted = source == ClientSource::Lan
            || origin.to_str().is_ok_and(is_local_origin)
            || self.is_listed_for_models(headers);

        if is_admitted { Some(origin.clone()) } else { None }
    }

    /// Whether the settings list the page that sent a request among the origins for models.
    fn is_listed_for_models(&self, headers: &HeaderMap) -> bool {
        let values = self.entrance.settings.values();
        let port = host_of(headers).and_then(port_of);
        is_from_listed_origin(headers, values.model_origins.as_slice(), port)
    }

    /// Returns the valid key of a request; `None` for a client of this computer that presents none.
    /// `is_spending` tells whether the request may use tokens.
    async fn key_of(
        &self,
        headers: &HeaderMap,
        source: ClientSource,
        is_spending: bool,
    ) -> Result<Option<ModelKey>, ModelError> {
        let Some(secret) = presented_secret(headers) else {
            return if source == ClientSource::Lan { Err(ModelError::NoKey) } else { Ok(None) };
        };

        let hash = hash_of_secret(secret);
        let stored = self
            .requests
            .read(move |node| node.model_key(ModelKeyId::of(&hash), today()))
            .await
            .map_err(|_| ModelError::Stopping)?;
        // The comparison need not take constant time, because its timing reveals only a hash.
        let state = match stored {
            Some(state) if state.key.hash == hash && !state.is_void => state,
            _ => return Err(ModelError::InvalidKey),
        };

        // A key that has used up its budget may still list the models, because clients take a
        // refusal of the list for a wrong key.
        if is_spending && let Some(budget) = state.exhausted_budget() {
            return Err(ModelError::KeyUsedUp { key: state.key.name, period: budget.period });
        }

        Ok(Some(state.key))
    }
}

/// Returns the response for an error, after the body of the request has arrived. A client that is
/// still writing when the connection closes would miss the response.
async fn refuse(request: Request, error: &ModelError) -> Response {
    let dialect = ApiDialect::of(request.uri().path());

    let mut chunks = Limited::new(request.into_body(), MAX_BODY_LEN).into_data_stream();
    let discard = async { while let Some(Ok(_)) = chunks.next().await {} };
    // The refusal is sent even if the body takes too long.
    let _ = timeout(DISCARD_TIMEOUT, discard).await;

    dialect.respond(error)
}

#[cfg(test)]
mod tests {
    use axum::body::Body;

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
}
