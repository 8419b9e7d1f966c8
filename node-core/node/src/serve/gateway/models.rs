//! Requests to models, in the API of OpenAI, at `/v1` of every node.
//!
//! A request passes unchanged to a server that has the model, and to the next one if the server
//! fails or is lost before the first bytes of its response, unless the request may have had an
//! effect. A client that leaves closes the connection to the server, which then stops its work.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use axum::{
    Json,
    body::{Body, Bytes},
    extract::Request,
    http::{HeaderMap, HeaderName, Method, StatusCode, Version, header, request::Parts},
    response::{IntoResponse as _, Response},
};
use covey_os::task::Task;
use covey_types::Name;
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

use super::{
    AgentPort, Downstream, Gateway,
    connections::Instance,
    headers::{is_from_another_site, prepare, remove_hop_by_hop},
};
use crate::serve::models::{ModelAnswer, ModelError, ModelQuery, ModelRequest};

/// Time for which a request waits while the servers of its model start, load it or have no room, or their
/// computer wakes up. Clients repeat a request that is refused afterwards.
const QUEUE_TIME: Duration = Duration::from_secs(10);
/// Pause between two rounds of attempts. It is short, so that a server is used soon after it has
/// room again.
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// Maximum number of servers that may be lost during one request. A request that crashes its server
/// must not crash all of them.
const MAX_LOST: u32 = 3;
/// Timeout for the rest of a response from a server without a route. A server that moves has a
/// second to finish its responses. A timeout is needed because a node that lost its power or its
/// cable closes no connection.
const MOVE_TIME: Duration = Duration::from_secs(2);
/// Maximum length of a request in bytes, enough for some images. The request stays in memory until
/// its response begins.
const MAX_BODY_LEN: usize = 64 << 20;
/// KiB of memory for the requests of all clients: eight of the longest. Every user of this computer may
/// send some, and none may end the node by its lack of memory.
static ROOM: Semaphore = Semaphore::const_new(8 * (MAX_BODY_LEN >> 10));
/// Maximum length of a program's name.
const MAX_PROGRAM_LEN: usize = 32;

/// Headers that stay here: keys, which may belong to a hosted API; the origin, which this node has
/// checked and Ollama would refuse; `Expect`, as the whole body is here; and `Accept-Encoding`, as
/// a compressed response hides its tokens.
const OWN_HEADERS: [HeaderName; 6] = [
    header::AUTHORIZATION,
    HeaderName::from_static("x-api-key"),
    HeaderName::from_static("api-key"),
    header::ORIGIN,
    header::EXPECT,
    header::ACCEPT_ENCODING,
];

/// Parts of a response until its end, or the loss of the server.
type AnswerParts = BoxStream<'static, Result<Frame<Bytes>, ServerFailure>>;

/// Response that has begun, its request, and the time at which the server got the request.
type ServerAnswer = (hyper::Response<AnswerParts>, ModelRequest, Instant);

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

impl Gateway {
    /// Answers a request to the API for models.
    pub(crate) async fn serve_models(&self, request: Request, client: &Downstream) -> Response {
        match self.answer_of_model(request, client).await {
            Ok(answer) => answer,
            Err(error) => (error.status(), Json(error.body())).into_response(),
        }
    }

    async fn answer_of_model(
        &self,
        request: Request,
        client: &Downstream,
    ) -> Result<Response, ModelError> {
        if is_from_another_site(request.method(), request.headers()) {
            return Err(ModelError::ForeignPage);
        }
        if !self.rpc.may_call() {
            return Err(ModelError::Observer);
        }
        let (mut parts, body) = request.into_parts();
        let path = parts.uri.path();
        if parts.method == Method::GET {
            return self.listed(path).map(|list| Json(list).into_response());
        }
        if parts.method != Method::POST || has_dot_segment(path) {
            return Err(ModelError::UnknownPath { path: path.to_owned() });
        }
        // The room is held until the response begins.
        let (body, _room) = read_body(body).await?;
        let query = ModelQuery::read(&body).ok_or(ModelError::NoModel)?;
        prepare(&mut parts, client, false);
        for name in OWN_HEADERS {
            parts.headers.remove(name);
        }
        self.send_to_model(&query, &parts, &body).await
    }

    /// Returns the list of the reachable models, or the one that the path names.
    fn listed(&self, path: &str) -> Result<Value, ModelError> {
        let Some(wanted) = path.strip_prefix("/v1/models") else {
            return Err(ModelError::UnknownPath { path: path.to_owned() });
        };
        let mut models = BTreeMap::new();
        for (id, (created, agents)) in self.models.list() {
            let reachable = agents.iter().filter(|agent| self.rpc.routes().get(agent).is_some());
            let owners: Vec<&str> = reachable.map(Name::as_str).collect();
            if !owners.is_empty() {
                let owner = owners.join(", ");
                let model =
                    json!({ "id": id, "object": "model", "created": created, "owned_by": owner });
                models.insert(id, model);
            }
        }
        if matches!(wanted, "" | "/") {
            let all: Vec<Value> = models.into_values().collect();
            return Ok(json!({ "object": "list", "data": all }));
        }
        // Clients encode the slashes of an id.
        let id = percent_decode_str(wanted.trim_start_matches('/')).decode_utf8_lossy();
        models.remove(&*id).ok_or_else(|| ModelError::UnknownModel { model: id.into_owned() })
    }

    /// Sends a request to the servers of its model in turn, until the response of one begins.
    async fn send_to_model(
        &self,
        query: &ModelQuery,
        parts: &Parts,
        body: &Bytes,
    ) -> Result<Response, ModelError> {
        let program = program_of(&parts.headers);
        let repeatable = is_repeatable(parts.uri.path());
        let deadline = Instant::now() + QUEUE_TIME;
        let mut lost = 0;
        let mut failed = BTreeSet::<Name>::new();
        let mut refusal = None;
        let mut is_waking = false;
        loop {
            let mut agents = self.servers_of(query, &mut is_waking).await?;
            agents.retain(|agent| !failed.contains(agent));
            for agent in &agents {
                let Some(route) = self.rpc.routes().get(agent) else { continue };
                let in_flight = self.models.begin(agent, &query.model, program);
                match self.ask_server(&(agent.clone(), route), in_flight, parts, body).await {
                    Ok(answer) if repeatable && is_refusal(answer.0.status()) => {
                        refusal = Some(answer);
                    }
                    Ok(answer) if repeatable && is_failure(answer.0.status()) => {
                        failed.insert(agent.clone());
                        refusal = Some(answer);
                    }
                    Ok(answer) => {
                        self.models.answers(query, agent);
                        return Ok(pass_on(answer));
                    }
                    Err(ServerFailure::Unreachable) => {}
                    Err(failure) => {
                        lost += 1;
                        if lost == MAX_LOST || !repeatable {
                            return Err(ModelError::Lost(failure.to_string()));
                        }
                    }
                }
            }
            let have_all_failed =
                !failed.is_empty() && agents.iter().all(|agent| failed.contains(agent));
            // A server that states a time, such as a hosted API, counts each attempt before.
            let states_time =
                |(answer, ..): &ServerAnswer| answer.headers().contains_key(header::RETRY_AFTER);
            let is_final = have_all_failed || refusal.as_ref().is_some_and(states_time);
            if is_final || Instant::now() >= deadline {
                let model = query.model.clone();
                let away = if is_waking {
                    ModelError::Asleep { model }
                } else {
                    ModelError::Away { model }
                };
                return refusal.map(pass_on).ok_or(away);
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// Returns the servers of a model that have tokens left today. None while the only computer with the
    /// model wakes up.
    async fn servers_of(
        &self,
        query: &ModelQuery,
        is_waking: &mut bool,
    ) -> Result<Vec<Name>, ModelError> {
        let mut agents = self.models.hosts(query);
        *is_waking |= self.wake.wake_any(self.models.silent_servers(query)).await;
        if agents.is_empty() {
            let unknown = || ModelError::UnknownModel { model: query.model.clone() };
            return is_waking.then_some(agents).ok_or_else(unknown);
        }
        agents.retain(|agent| !self.models.is_used_up(agent));
        if agents.is_empty() {
            return Err(ModelError::UsedUp { model: query.model.clone() });
        }
        Ok(agents)
    }

    /// Sends a request to a server, and waits for the first bytes of the response.
    async fn ask_server(
        &self,
        instance: &Instance,
        mut in_flight: ModelRequest,
        parts: &Parts,
        body: &Bytes,
    ) -> Result<ServerAnswer, ServerFailure> {
        let opened = self.open(&instance.0, AgentPort::Models, instance.1).await;
        let tunnel = opened.map_err(|_| ServerFailure::Unreachable)?;
        let (mut sender, connection) = http1::handshake(TokioIo::new(tunnel)).await?;
        in_flight.hold(Task::spawn(connection.without_shutdown().map(drop)));
        let sent = Instant::now();
        let mut request = Request::new(Body::from(body.clone()));
        *request.method_mut() = parts.method.clone();
        *request.uri_mut() = parts.uri.clone();
        *request.headers_mut() = parts.headers.clone();
        let answer = tokio::select! {
            answer = sender.send_request(request) => answer?,
            // A node that lost its power or its cable closes no connection.
            () = self.end_of_route(instance) => return Err(ServerFailure::Down),
        };
        let (head, body) = answer.into_parts();
        let is_empty = body.is_end_stream();
        let mut parts = self.parts_of_answer(instance.clone(), body);
        // Many servers send the head before they read the prompt, which takes the longest.
        let first = parts.next().await.transpose()?;
        if first.is_none() && !is_empty {
            return Err(ServerFailure::Silent);
        }
        let parts = stream::iter(first.map(Ok)).chain(parts).boxed();
        Ok((hyper::Response::from_parts(head, parts), in_flight, sent))
    }

    /// Splits a response into its parts, which arrive with time.
    fn parts_of_answer(&self, instance: Instance, body: Incoming) -> AnswerParts {
        let begun = (self.clone(), instance, body);
        let parts = stream::try_unfold(begun, |(gateway, instance, mut body)| async move {
            tokio::select! {
                part = body.frame() => match part {
                    Some(Ok(part)) => Ok(Some((part, (gateway, instance, body)))),
                    Some(Err(error)) => Err(ServerFailure::Lost(error)),
                    None => Ok(None),
                },
                () = gateway.silence(&instance) => Err(ServerFailure::Down),
            }
        });
        parts.boxed()
    }

    /// Waits until a server has lost its route, and the time for the rest of its response is over.
    async fn silence(&self, instance: &Instance) {
        self.end_of_route(instance).await;
        sleep(MOVE_TIME).await;
    }
}

/// Reads a body, and takes room for the bytes that arrive: some clients, such as those of .NET, state no
/// length.
async fn read_body(body: Body) -> Result<(Bytes, SemaphorePermit<'static>), ModelError> {
    let mut room = ROOM.try_acquire_many(1).map_err(|_| ModelError::NoRoom)?;
    let mut arriving = body.into_data_stream();
    let mut parts = Vec::new();
    let mut length = 0_usize;
    while let Some(part) = arriving.next().await {
        let part = part.ok().filter(|part| length + part.len() <= MAX_BODY_LEN);
        let part = part.ok_or(ModelError::TooLong { max: MAX_BODY_LEN })?;
        length += part.len();
        let missing = length.div_ceil(1 << 10).saturating_sub(room.num_permits());
        let missing = u32::try_from(missing).unwrap_or(u32::MAX);
        room.merge(ROOM.try_acquire_many(missing).map_err(|_| ModelError::NoRoom)?);
        parts.push(part);
    }
    let bytes: Vec<u8> = parts.concat();
    Ok((bytes.into(), room))
}

/// Returns the name of the program that sends a request: the product in `User-Agent` (RFC 9110,
/// section 10.1.5).
fn program_of(headers: &HeaderMap) -> &str {
    let agent = headers.get(header::USER_AGENT).and_then(|agent| agent.to_str().ok());
    let product = agent.unwrap_or_default().split(['/', ' ']).next().unwrap_or_default();
    product.get(..MAX_PROGRAM_LEN).unwrap_or(product)
}

/// Returns `true` for a path with `.` or `..`, plain or encoded. Such a path leads out of the address of a
/// hosted API, whose key the request gets.
fn has_dot_segment(path: &str) -> bool {
    let path = percent_decode_str(path).decode_utf8_lossy();
    path.split('/').any(|part| matches!(part, "." | ".."))
}

/// Returns `true` for requests that only compute a response. A lost server may have executed any
/// other request, such as one that creates a model.
fn is_repeatable(path: &str) -> bool {
    let computes = ["/v1/chat/completions", "/v1/completions", "/v1/embeddings", "/v1/responses"];
    computes.contains(&path)
}

/// Returns `true` for the responses of a server that has no room, or still loads the model.
fn is_refusal(status: StatusCode) -> bool {
    matches!(status, StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE)
}

/// Returns `true` for the responses of a server that fails, or lacks the model or the address.
/// Another server may succeed.
fn is_failure(status: StatusCode) -> bool {
    status == StatusCode::NOT_FOUND || status.is_server_error()
}

/// Passes a response on. The request is in flight until the end of the body.
fn pass_on((answer, in_flight, sent): ServerAnswer) -> Response {
    let (mut head, parts) = answer.into_parts();
    let body = ModelAnswer::new(StreamBody::new(parts), &head.headers, in_flight, sent);
    remove_hop_by_hop(&mut head.headers);
    // The version concerns one connection alone (RFC 9110, section 2.5).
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

        assert!(requests.iter().all(|(body, room)| body == "{}" && room.num_permits() == 1));
    }

    #[test]
    fn only_requests_without_an_effect_are_repeated() {
        assert!(is_repeatable("/v1/chat/completions"));
        assert!(!is_repeatable("/v1/fine_tuning/jobs"));
    }

    #[test]
    fn path_that_leads_out_of_an_api_is_recognized() {
        assert!(has_dot_segment("/v1/../keys") && has_dot_segment("/v1/%2E%2e%2Fkeys"));
        assert!(!has_dot_segment("/v1/models/qwen2.5..7b"));
    }
}
