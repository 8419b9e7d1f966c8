//! Routes requests for language models, in the APIs of OpenAI, Anthropic and Ollama.
//!
//! A request is forwarded to a server that has the model. If that server fails before the first
//! bytes of its response, the next server is tried (except for images, see `is_repeatable`). When a
//! client disconnects, the connection to the server is closed too, so that it stops working.

mod access;
mod chat;
mod cors;
mod ollama;
mod served_by;

use std::{collections::BTreeSet, time::Duration};

use axum::{
    Json,
    body::{Body, Bytes},
    extract::Request,
    http::{
        HeaderMap, HeaderName, HeaderValue, Method, StatusCode, Version, header, request::Parts,
    },
    response::{IntoResponse as _, Response},
};
use covey_node::{
    base::{requests::RequestQueue, threads::compute},
    gateway::{
        Downstream, Gateway, Instance,
        headers::{is_from_another_site, prepare, remove_hop_by_hop},
        model_requests::is_about_server,
    },
    observe::traffic::PendingCount,
    settings::NodeSettings,
};
use covey_os::task::Task;
use covey_types::{
    Name,
    model_api::runs_model,
    model_key::{ModelKey, ModelKeyId},
};
use futures::{
    FutureExt as _, StreamExt as _,
    stream::{self, BoxStream},
};
use http_body_util::{BodyExt as _, StreamBody};
use hyper::{
    body::{Body as _, Frame, Incoming},
    client::conn::http1,
};
use hyper_util::rt::TokioIo;
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};
use tokio::{
    sync::{Semaphore, SemaphorePermit},
    time::{Instant, sleep},
};

use self::served_by::ServedBy;
use crate::registry::{
    ApiDialect, MeteredBody, ModelError, ModelQuery, ModelRequest, Models, replace_model,
};

pub(crate) use chat::{ChatError, ChatReply};

/// Maximum wait of a request while the servers of its model start, load the model or are at
/// capacity, or while their computer wakes up.
///
/// Afterwards the request is refused, and clients retry it.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(10);
/// Length in bytes up to which parsing a request costs less than a switch of threads.
const MAX_INLINE_PARSE_LEN: usize = 64 << 10;
/// Pause between two rounds of attempts. It is short, so that a server is used soon after it has
/// capacity again.
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// Maximum number of servers that may be lost during one request. A request that crashes its server
/// must not crash all of them.
const MAX_LOST_SERVERS: u32 = 3;
/// Time that a response may continue after its server has lost its route. It is longer than the one
/// second that a moving server gets to finish its responses. A timeout is needed because a node
/// that lost its power or its cable closes no connection.
const ROUTE_LOSS_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum length of a request in bytes, enough for some images. The request stays in memory until
/// its response begins.
const MAX_BODY_LEN: usize = 64 << 20;
/// Memory budget for the request bodies of all clients, one permit per KiB: eight bodies of the
/// maximum length.
///
/// Every user of this computer may send requests, and none may exhaust the node's memory.
static BODY_MEMORY_KIB: Semaphore = Semaphore::const_new(8 * (MAX_BODY_LEN >> 10));
/// Maximum length of the client program's name, which is taken from `User-Agent`.
const MAX_PROGRAM_LEN: usize = 32;

/// Headers that are not forwarded to the server.
///
/// - API keys, which may belong to a hosted API.
/// - `Origin`, which this node has checked and Ollama would refuse.
/// - `Expect`, because the whole body has been read.
/// - `Accept-Encoding`, because the tokens of a compressed response cannot be counted.
const STRIPPED_HEADERS: [HeaderName; 6] = [
    header::AUTHORIZATION,
    HeaderName::from_static("x-api-key"),
    HeaderName::from_static("api-key"),
    header::ORIGIN,
    header::EXPECT,
    header::ACCEPT_ENCODING,
];

/// Sends requests to model servers through the gateway; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct ModelProxy {
    pub(crate) gateway: Gateway,
    pub(crate) models: Models,
    pub(crate) requests: RequestQueue,
    pub(crate) settings: NodeSettings,
}

/// Frames of a response body until its end, or the loss of the server.
type ResponseFrames = BoxStream<'static, Result<Frame<Bytes>, ServerFailure>>;

/// Response of a model server that has begun to arrive.
struct ServerResponse {
    response: hyper::Response<ResponseFrames>,
    in_flight: ModelRequest,
    /// Time at which the request was sent to the server.
    sent_at: Instant,
}

/// Failure of a server before the end of its response.
#[derive(Debug, thiserror::Error)]
enum ServerFailure {
    /// The server got no request.
    #[error("the model server is unreachable")]
    Unreachable,
    /// The connection broke.
    #[error("the connection to the model server broke: {0}")]
    Lost(#[from] hyper::Error),
    /// The connection ended before the first bytes of the response.
    #[error("the model server closed the connection without an answer")]
    Silent,
    /// The node of the server is down, or the server has ended.
    #[error("the model server has ended, or its computer was lost")]
    Down,
}

impl ModelProxy {
    /// Answers a request to the API for models.
    async fn serve_models(&self, request: Request, client: &Downstream) -> Response {
        let dialect = ApiDialect::of(request.uri().path());
        let result = self
            .try_serve_models(request, client)
            .await
            .and_then(check_server_key);
        result.unwrap_or_else(|error| dialect.respond(&error))
    }

    /// Answers requests for lists itself, and forwards all requests that run a model.
    async fn try_serve_models(
        &self,
        request: Request,
        client: &Downstream,
    ) -> Result<Response, ModelError> {
        if is_from_another_site(request.method(), request.headers()) {
            return Err(ModelError::ForeignPage);
        }
        if !self.gateway.rpc().may_call() {
            return Err(ModelError::Observer);
        }

        let (mut parts, body) = request.into_parts();
        let path = parts.uri.path();
        if is_about_server(path, &parts.headers) {
            return self.describe_ollama(&parts.method, path).await;
        }
        if parts.method == Method::GET {
            return self.list_models(path).map(|list| Json(list).into_response());
        }
        if parts.method != Method::POST || !runs_model(path) {
            return Err(ModelError::UnknownPath { path: path.to_owned() });
        }

        // The memory permit is held until the response begins.
        let (body, _permit) = read_body(body).await?;
        let body = ollama::with_model_field(path, &body).unwrap_or(body);
        let mut query = read_query(&body).await.ok_or(ModelError::NoModel)?;
        query.needs_ollama = ApiDialect::of(path) == ApiDialect::Ollama;
        // The node's own chats may carry a `Spread`, which makes them prefer different computers.
        query.spread = parts.extensions.remove();
        prepare_for_server(&mut parts, client);

        // The traffic metrics are per agent, and `send_to_model` has yet to choose one.
        let no_agent_yet = None;
        let mut count = self.gateway.meters().begin(no_agent_yet);
        let result = self.send_to_model(&query, &parts, &body, &mut count).await;
        let status = match &result {
            Ok(response) => response.status(),
            Err(error) => error.status(),
        };
        count.finish(status.as_u16());

        result
    }

    /// Returns the list of the reachable models, or the single model that the path names.
    fn list_models(&self, path: &str) -> Result<Value, ModelError> {
        let Some(path_suffix) = path.strip_prefix("/v1/models") else {
            return Err(ModelError::UnknownPath { path: path.to_owned() });
        };

        let mut models = self
            .models
            .entries(|agent| self.gateway.rpc().routes().get(agent).is_some());
        if matches!(path_suffix, "" | "/") {
            let entries: Vec<Value> = models.into_values().collect();
            return Ok(json!({ "object": "list", "data": entries }));
        }

        // Clients encode the slashes of an id.
        let id = percent_decode_str(path_suffix.trim_start_matches('/')).decode_utf8_lossy();
        models
            .remove(&*id)
            .ok_or_else(|| ModelError::UnknownModel { model: id.into_owned() })
    }

    /// Sends a request to its model's servers in turn, until one begins to respond. `count`
    /// attributes the request to the last server that was tried.
    async fn send_to_model(
        &self,
        query: &ModelQuery,
        parts: &Parts,
        body: &Bytes,
        count: &mut PendingCount<'_>,
    ) -> Result<Response, ModelError> {
        let program = client_program(&parts.headers);
        let may_repeat = is_repeatable(parts.uri.path());
        let deadline = Instant::now() + QUEUE_TIMEOUT;

        let mut lost_count = 0;
        // Servers that have responded with an error, and are not asked again.
        let mut failed_agents = BTreeSet::<Name>::new();
        // Response that the client gets if no server succeeds.
        let mut last_error_reply = None;
        let mut is_waking = false;

        loop {
            let mut agents = self.available_servers(query, &mut is_waking).await?;
            self.gateway
                .drop_reserved(&mut agents, || self.models.own_candidates(&query.model), parts)
                .await
                .map_err(|reservation| ModelError::Reserved {
                    model: query.model.clone(),
                    reservation,
                })?;
            agents.retain(|agent| !failed_agents.contains(agent));

            for agent in &agents {
                count.assign(Some(agent.clone()));
                let Some(route) = self.gateway.rpc().routes().get(agent) else {
                    continue;
                };
                let in_flight = if is_free(parts.uri.path()) {
                    self.models.begin_free(agent, &query.model, program)
                } else {
                    self.models.begin(agent, &query.model, program)
                };

                let instance = Instance { name: agent.clone(), route };
                match self.send_to_server(&instance, in_flight, parts, body).await {
                    // A busy server is asked again in the next round.
                    Ok(reply) if may_repeat && is_busy(reply.response.status()) => {
                        last_error_reply = Some(reply);
                    }
                    Ok(reply) if may_repeat && is_failure(reply.response.status()) => {
                        failed_agents.insert(agent.clone());
                        last_error_reply = Some(reply);
                    }
                    Ok(reply) => {
                        self.models.remember_server(query, agent);
                        return Ok(relay_response(reply));
                    }
                    Err(ServerFailure::Unreachable) => {}
                    Err(failure) => {
                        lost_count += 1;
                        if lost_count == MAX_LOST_SERVERS || !may_repeat {
                            return Err(ModelError::Lost(failure.to_string()));
                        }
                    }
                }
            }

            let have_all_failed = !failed_agents.is_empty()
                && agents.iter().all(|agent| failed_agents.contains(agent));
            // A retry before the time in `Retry-After` would count against the rate limit of a
            // server such as a hosted API, so the request is not retried.
            let has_retry_after = last_error_reply
                .as_ref()
                .is_some_and(|reply| reply.response.headers().contains_key(header::RETRY_AFTER));
            if have_all_failed || has_retry_after || Instant::now() >= deadline {
                return match last_error_reply {
                    Some(reply) => Ok(relay_response(reply)),
                    None if is_waking => Err(ModelError::Asleep { model: query.model.clone() }),
                    None => Err(ModelError::Away { model: query.model.clone() }),
                };
            }

            sleep(RETRY_PAUSE).await;
        }
    }

    /// Returns the model's servers that have not used up their daily token budget.
    ///
    /// Wakes a sleeping computer with the model if necessary, and then sets `is_waking`. The list
    /// is empty while the only computer with the model wakes up.
    async fn available_servers(
        &self,
        query: &ModelQuery,
        is_waking: &mut bool,
    ) -> Result<Vec<Name>, ModelError> {
        let mut agents = self.models.hosts(query);
        *is_waking |= self.gateway.wake().wake_any(self.models.silent_servers(query)).await;
        if agents.is_empty() {
            if *is_waking {
                return Ok(Vec::new());
            }
            return Err(self.explain_missing_server(query));
        }

        agents.retain(|agent| !self.models.is_used_up(agent));
        if agents.is_empty() {
            return Err(ModelError::UsedUp { model: query.model.clone() });
        }
        Ok(agents)
    }

    /// Returns the reason why no running server can answer `query`.
    fn explain_missing_server(&self, query: &ModelQuery) -> ModelError {
        let model = query.model.clone();
        if query.needs_ollama && self.models.lacks_ollama(&model) {
            ModelError::NotAtOllama { model }
        } else if self.models.is_known(&model) {
            ModelError::Away { model }
        } else {
            ModelError::UnknownModel { model }
        }
    }

    /// Sends a request to a server, and waits for the first bytes of the response.
    async fn send_to_server(
        &self,
        instance: &Instance,
        mut in_flight: ModelRequest,
        parts: &Parts,
        body: &Bytes,
    ) -> Result<ServerResponse, ServerFailure> {
        let tunnel = self
            .gateway
            .open_model_server(&instance.name, instance.route)
            .await
            .ok_or(ServerFailure::Unreachable)?;
        let (mut sender, connection) = http1::handshake(TokioIo::new(tunnel)).await?;
        in_flight.attach_connection(Task::spawn(connection.without_shutdown().map(drop)));

        let sent_at = Instant::now();
        // If the client used an alias, the server gets its own id of the model instead.
        let renamed = in_flight.alias().and_then(|(_, id)| replace_model(body, id));
        let mut request = Request::new(Body::from(renamed.unwrap_or_else(|| body.clone())));
        *request.method_mut() = parts.method.clone();
        *request.uri_mut() = parts.uri.clone();
        *request.headers_mut() = parts.headers.clone();
        // Replacing an alias changes the body's length, so let hyper compute it.
        request.headers_mut().remove(header::CONTENT_LENGTH);

        let response = tokio::select! {
            response = sender.send_request(request) => response?,
            // A node that loses its power or its cable does not close the connection.
            () = self.gateway.wait_for_route_loss(instance) => return Err(ServerFailure::Down),
        };

        // The tokens of a successful response count against the budget of the client's API key.
        let path = parts.uri.path();
        let is_charged = response.status().is_success() && !is_free(path);
        let charge = match parts.extensions.get::<ModelKey>() {
            Some(key) if is_charged => {
                Some(self.models.keys().charge(ModelKeyId::of(&key.hash), body.len()))
            }
            _ => None,
        };
        in_flight.set_client(ApiDialect::of(path), charge);

        let (mut head, response_body) = response.into_parts();
        self.name_server(&mut head, instance);
        let is_empty = response_body.is_end_stream();
        let mut frames = self.response_frames(instance.clone(), response_body);

        // Many servers send the head before they read the prompt, which takes the longest. Waiting
        // for the first frame lets another server take over if this one is lost meanwhile.
        let first = frames.next().await.transpose()?;
        if first.is_none() && !is_empty {
            return Err(ServerFailure::Silent);
        }

        let frames = stream::iter(first.map(Ok)).chain(frames).boxed();
        Ok(ServerResponse {
            response: hyper::Response::from_parts(head, frames),
            in_flight,
            sent_at,
        })
    }

    /// Converts a response body into a stream of frames, which fails if the server is lost.
    fn response_frames(&self, instance: Instance, body: Incoming) -> ResponseFrames {
        let state = (self.clone(), instance, body);
        let frames = stream::try_unfold(state, |(proxy, instance, mut body)| async move {
            tokio::select! {
                frame = body.frame() => match frame {
                    Some(Ok(frame)) => Ok(Some((frame, (proxy, instance, body)))),
                    Some(Err(error)) => Err(ServerFailure::Lost(error)),
                    None => Ok(None),
                },
                () = proxy.wait_for_server_loss(&instance) => Err(ServerFailure::Down),
            }
        });
        frames.boxed()
    }

    /// Waits until a server has lost its route, and the time for the rest of its response is over.
    async fn wait_for_server_loss(&self, instance: &Instance) {
        self.gateway.wait_for_route_loss(instance).await;
        sleep(ROUTE_LOSS_TIMEOUT).await;
    }
}

/// Reads a body, and reserves memory from `BODY_MEMORY_KIB` as the bytes arrive. The size cannot be
/// reserved in advance, because some clients, such as those of .NET, send no length.
async fn read_body(body: Body) -> Result<(Bytes, SemaphorePermit<'static>), ModelError> {
    let mut permit = BODY_MEMORY_KIB.try_acquire_many(1).map_err(|_| ModelError::NoRoom)?;
    let mut incoming = body.into_data_stream();
    let mut chunks = Vec::new();
    let mut length = 0_usize;

    while let Some(chunk) = incoming.next().await {
        let chunk = chunk.map_err(|error| ModelError::Unreadable { reason: error.to_string() })?;
        length += chunk.len();
        if length > MAX_BODY_LEN {
            return Err(ModelError::TooLong { max: MAX_BODY_LEN });
        }

        let missing_kib = length.div_ceil(1 << 10).saturating_sub(permit.num_permits());
        let missing_kib = u32::try_from(missing_kib).unwrap_or(u32::MAX);
        let additional = BODY_MEMORY_KIB
            .try_acquire_many(missing_kib)
            .map_err(|_| ModelError::NoRoom)?;
        permit.merge(additional);
        chunks.push(chunk);
    }

    let bytes: Vec<u8> = chunks.concat();
    Ok((bytes.into(), permit))
}

/// Reads the model that a request asks for. A large body is parsed on another thread.
async fn read_query(body: &Bytes) -> Option<ModelQuery> {
    if body.len() <= MAX_INLINE_PARSE_LEN {
        return ModelQuery::read(body);
    }

    let body = body.clone();
    compute(move || ModelQuery::read(&body)).await
}

/// Rewrites the head of a request for a model server.
fn prepare_for_server(parts: &mut Parts, client: &Downstream) {
    let wants_upgrade = false;
    prepare(parts, client, wants_upgrade);
    for name in STRIPPED_HEADERS {
        parts.headers.remove(name);
    }

    // Ollama refuses most host names. The name that the client used stays in `X-Forwarded-Host`.
    parts
        .headers
        .insert(header::HOST, HeaderValue::from_static("localhost"));
}

/// Returns the name of the program that sends a request: the product in `User-Agent` (RFC 9110,
/// section 10.1.5).
fn client_program(headers: &HeaderMap) -> &str {
    let user_agent = headers
        .get(header::USER_AGENT)
        .and_then(|user_agent| user_agent.to_str().ok());
    let product = user_agent
        .unwrap_or_default()
        .split(['/', ' '])
        .next()
        .unwrap_or_default();
    product.get(..MAX_PROGRAM_LEN).unwrap_or(product)
}

/// Whether a request may be sent to a second server. Images are too expensive for that, because a
/// lost server may have executed the request, which would then be paid twice.
fn is_repeatable(path: &str) -> bool {
    !path.starts_with("/v1/images/")
}

/// Returns `true` for requests that count tokens or describe a model, and so use no budget.
fn is_free(path: &str) -> bool {
    path.ends_with("_tokens") || path == "/api/show"
}

/// Turns a server's 401 into an error that names the server. Passed on as it is, the 401 would make
/// the client believe that its own key was refused.
fn check_server_key(response: Response) -> Result<Response, ModelError> {
    match response.extensions().get::<ServedBy>() {
        Some(server) if response.status() == StatusCode::UNAUTHORIZED => {
            Err(ModelError::ServerNeedsKey { agent: server.agent.clone() })
        }
        _ => Ok(response),
    }
}

/// Returns `true` for the responses of a server that is at capacity, or still loads the model.
fn is_busy(status: StatusCode) -> bool {
    matches!(status, StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE)
}

/// Returns `true` for the responses of a server that fails, lacks the model or the path, or demands
/// a key. Another server may succeed.
fn is_failure(status: StatusCode) -> bool {
    matches!(status, StatusCode::NOT_FOUND | StatusCode::UNAUTHORIZED) || status.is_server_error()
}

/// Converts a server's response into the response for the client. The request is in flight until
/// the end of the body.
fn relay_response(ServerResponse { response, in_flight, sent_at }: ServerResponse) -> Response {
    let (mut head, frames) = response.into_parts();
    let body = MeteredBody::new(StreamBody::new(frames), &head.headers, in_flight, sent_at);

    remove_hop_by_hop(&mut head.headers);
    // The HTTP version is hop-by-hop (RFC 9110, section 2.5).
    head.version = Version::HTTP_11;
    Response::from_parts(head, Body::new(body))
}

#[cfg(test)]
mod tests {
    use std::io;

    use super::*;

    #[tokio::test]
    async fn request_without_a_content_length_reserves_its_actual_size() {
        let mut requests = Vec::new();
        for _ in 0..100 {
            let parts = stream::iter([Ok::<_, io::Error>("{"), Ok("}")]);
            requests.push(read_body(Body::from_stream(parts)).await.unwrap());
        }

        assert!(
            requests
                .iter()
                .all(|(body, permit)| body == "{}" && permit.num_permits() == 1)
        );
    }

    #[tokio::test]
    async fn interrupted_body_is_a_bad_request() {
        let parts = stream::iter([Ok("{"), Err(io::Error::other("reset"))]);

        let error = read_body(Body::from_stream(parts)).await.unwrap_err();

        assert_eq!(error.status(), StatusCode::BAD_REQUEST);
    }

    #[test]
    fn only_requests_without_an_effect_are_repeated() {
        assert!(
            ["/v1/chat/completions", "/v1/messages", "/api/chat"]
                .into_iter()
                .all(is_repeatable)
        );
        assert!(!is_repeatable("/v1/images/generations"));
    }
}
