//! Decides who may use the models, from a client's location, its web origin, and its API key.
//!
//! Programs on this computer need no key. A website that is open in a local browser must not get
//! the same privilege, so the origin of local requests is checked. A device on the local network
//! always needs a key. A foreign website does not have that key, so any origin is accepted there.

use std::time::Duration;

use axum::{
    extract::Request,
    http::{HeaderMap, HeaderValue, Method, header},
    response::Response,
};
use covey_node::gateway::{
    ClientSource, Downstream,
    headers::{FETCH_SITE, is_from_listed_origin, port_of},
    host_of,
    model_requests::presented_secret,
};
use covey_types::model_key::{ModelKey, ModelKeyId};
use futures::StreamExt as _;
use http_body_util::{BodyExt as _, Limited};
use tokio::time::timeout;

use super::{
    MAX_BODY_LEN, ModelProxy,
    cors::{answer_preflight, is_local_origin, permit},
};
use crate::registry::{ApiDialect, ModelError, hash_of_secret, today};

/// Time for which the body of a refused request is read. A wireless network carries tens of
/// megabytes in this time.
const DISCARD_TIMEOUT: Duration = Duration::from_secs(5);

impl ModelProxy {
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
            // The page is admitted, but `serve_models` refuses all cross-site requests. So remove
            // the headers by which it would recognise this one.
            for name in [header::ORIGIN, header::REFERER, FETCH_SITE] {
                request.headers_mut().remove(name);
            }
        }

        let mut response = if is_preflight {
            answer_preflight(request.headers())
        } else {
            let is_spending = request.method() == Method::POST;
            match self.check_key(request.headers(), source, is_spending).await {
                Ok(Some(key)) => {
                    request.extensions_mut().insert(key);
                    self.serve_models(request, client).await
                }
                // A local client without a key. If it is a job, it may use its submitter's
                // reservations.
                Ok(None) => {
                    if let Some(account) = self.gateway.account_of_job(client).await {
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
        let values = self.settings.values();
        let port = host_of(headers).and_then(port_of);
        is_from_listed_origin(headers, values.model_origins.as_slice(), port)
    }

    /// Checks the request's API key, and returns it; `None` for a local client that presents no
    /// key. If `is_spending`, the request consumes tokens, so the key must have budget left.
    async fn check_key(
        &self,
        headers: &HeaderMap,
        source: ClientSource,
        is_spending: bool,
    ) -> Result<Option<ModelKey>, ModelError> {
        let Some(secret) = presented_secret(headers) else {
            return if source == ClientSource::Lan {
                Err(ModelError::NoKey)
            } else {
                Ok(None)
            };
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

        // A key that has used up its budget may still list the models. If the list were refused,
        // clients would tell the user that the key is wrong.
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
