//! Remote MCP servers: endpoints at a URL, with a key from a secret or with a sign-in by OAuth.
//!
//! A request that finds its token expired or refused sets `RemoteAccess::Renewing`, and waits. The
//! instance's task then renews the token, or asks a person to sign in.
//!
//! Requests never renew a token themselves. Many servers accept each refresh token only once, so a
//! request that was cancelled in the middle of a renewal would lose the sign-in.

use std::{future::pending, sync::Arc, time::Duration};

use bytes::Bytes;
use covey_cluster_logic::questions::AnswerForm;
use covey_os::clock;
use covey_types::{
    Name, Wall,
    agent::{AgentSpec, ExitReason, LogStream},
    mcp::SIGN_IN_FIELD,
    secret::{SecretName, SecretValue},
};
use hyper::{
    HeaderMap, Response, StatusCode,
    header::{AUTHORIZATION, HeaderName, HeaderValue, WWW_AUTHENTICATE},
};
use reqwest::Body;
use serde_json::{Value, json};
use tokio::{
    sync::{mpsc, watch},
    time::{sleep, timeout},
};

use super::{
    McpServer, failure,
    http::post_to,
    oauth::{OauthError, OauthTokens, SignIn},
};
use crate::{
    log::InstanceLog,
    node_api::{HostQuestion, NodeApi, NodeApiError},
    runtime::{
        instance::Instance,
        lifecycle::{TerminateOrder, ended_by},
    },
};

/// Attempts to reach the server at the start, after which the restart rule of the agent applies.
const START_ATTEMPTS: u32 = 3;
/// Pause after a failed attempt, and between two renewals. A server that refuses every token
/// would otherwise cause a busy loop.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// How long a request waits for a new token: enough for `RETRY_INTERVAL` plus the renewal itself.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a person has to sign in, in milliseconds. After that they are asked again, so a shorter
/// time would nag.
const SIGN_IN_TIMEOUT_MS: u64 = 24 * 3_600_000;

/// MCP server at a URL.
#[derive(Debug)]
pub(crate) struct RemoteServer {
    agent: Name,
    url: String,
    /// Secret with the key; `None` for a server that needs a sign-in, or no credential.
    key: Option<SecretName>,
    /// Header whose value is the key; `None` for a bearer token.
    header: Option<String>,
    node: Arc<dyn NodeApi>,
    access: watch::Sender<RemoteAccess>,
}

/// State of the credentials.
#[derive(Clone, Debug, PartialEq, Eq)]
enum RemoteAccess {
    /// Requests are sent, with the access token if there is any.
    Open { token: Option<SecretValue>, expires: Option<Wall> },
    /// Requests wait for a new token. `challenge` is the `WWW-Authenticate` header of the server's
    /// 401 response, or empty if there was none.
    Renewing { challenge: String },
    /// Requests fail until a person has signed in.
    SigningIn,
    /// Requests fail until the next attempt to get a token.
    Failed { reason: String },
}

impl RemoteServer {
    pub(crate) fn new(url: &str, spec: &AgentSpec, node: Arc<dyn NodeApi>) -> Self {
        Self {
            agent: spec.name.clone(),
            url: url.to_owned(),
            key: spec.secrets.first().cloned(),
            header: spec.mcp.as_ref().and_then(|options| options.header.clone()),
            node,
            access: watch::Sender::new(RemoteAccess::open_with(None)),
        }
    }

    /// Keeps the credentials valid until an order ends the instance, or the server is unusable.
    /// Calls `on_started` once the server answers, even if it only answers that we must sign in.
    pub(crate) async fn run_to_end(
        &self,
        server: &McpServer,
        instance: &Instance,
        orders: &mut mpsc::Receiver<TerminateOrder>,
        log: &InstanceLog,
        on_started: impl FnOnce() + Send,
    ) -> ExitReason {
        let note = |text: String| log.write(LogStream::Host, text);

        // An agent with a key never uses a sign-in.
        let stored = match self.key {
            Some(_) => None,
            None => self.node.sign_in(self.agent.clone()).await,
        };
        let tokens = stored.and_then(|stored| OauthTokens::decode(&stored, &self.url));
        self.access.send_replace(RemoteAccess::open_with(tokens.as_ref()));

        let start = async {
            if let Err(error) = self.reach(server, instance).await {
                return ExitReason::NotStarted { error };
            }
            note(format!("{} answers", self.url));
            on_started();
            // From here on, only the other two branches of the `select!` end the instance.
            pending().await
        };
        let reason = tokio::select! {
            reason = start => reason,
            error = self.keep_tokens_fresh(tokens, &note) => ExitReason::CannotRun { error },
            order = orders.recv() => ended_by(order),
        };

        note(format!("ended: {reason}"));
        reason
    }

    /// Posts a message with the credentials. A refusal with status 401 has no effect on the server,
    /// so the message is repeated once with a new token.
    pub(super) async fn post(
        &self,
        headers: HeaderMap,
        body: Bytes,
    ) -> Result<Response<Body>, NodeApiError> {
        for _ in 0..2 {
            let token = self.token().await?;
            let credential = self
                .credential(token.as_ref())
                .await
                .map_err(|reason| failure(&reason))?;
            let mut headers = headers.clone();
            headers.extend(credential);

            let response = post_to(&self.url, headers, body.clone()).await?;
            if response.status() != StatusCode::UNAUTHORIZED {
                return Ok(response);
            }

            let challenge = match response.headers().get(WWW_AUTHENTICATE) {
                Some(value) => value.to_str().unwrap_or_default(),
                None => "",
            };
            // Ask for a renewal only if the refused token is still the current one. Another request
            // may have triggered a renewal already.
            self.renew_if(challenge, |current, _| current == token.as_ref());
        }

        Err(failure(&format!("{} refuses the sign-in", self.url)))
    }

    /// Opens the session, or learns that the server needs a sign-in.
    async fn reach(&self, server: &McpServer, instance: &Instance) -> Result<(), String> {
        let mut attempt = 1;
        loop {
            let Err(error) = server.describe(instance).await else {
                return Ok(());
            };
            if *self.access.borrow() == RemoteAccess::SigningIn {
                return Ok(());
            }
            if attempt == START_ATTEMPTS {
                return Err(format!("{}: {}", self.url, error.message));
            }

            attempt += 1;
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Returns the access token, and first waits for its renewal if it has expired. Returns `None`
    /// if we have not signed in.
    async fn token(&self) -> Result<Option<SecretValue>, NodeApiError> {
        let no_challenge = "";
        self.renew_if(no_challenge, |_, expires| expires.is_some_and(|end| end <= clock::wall()));

        let settled = self.wait_for(|access| !matches!(access, RemoteAccess::Renewing { .. }));
        match timeout(RENEWAL_TIMEOUT, settled).await {
            Ok(RemoteAccess::Open { token, .. }) => Ok(token),
            Ok(RemoteAccess::SigningIn) => Err(failure(&format!(
                "{} waits for a person to sign in: the question is on Covey's Home page",
                self.agent
            ))),
            Ok(RemoteAccess::Failed { reason }) => Err(failure(&reason)),
            Ok(RemoteAccess::Renewing { .. }) | Err(_) => {
                Err(failure("the service for the sign-in does not answer"))
            }
        }
    }

    /// Returns the header with the key or the access token; `None` without either.
    async fn credential(
        &self,
        token: Option<&SecretValue>,
    ) -> Result<Option<(HeaderName, HeaderValue)>, String> {
        let key = match &self.key {
            Some(name) => self.node.secrets(vec![name.clone()]).await?.pop().map(|(_, key)| key),
            None => None,
        };
        let Some(secret) = key.as_ref().or(token) else {
            return Ok(None);
        };
        let secret = secret.reveal().trim();

        let (name, text) = match &self.header {
            Some(name) => {
                let name =
                    HeaderName::try_from(name.as_str()).map_err(|error| error.to_string())?;
                (name, secret.to_owned())
            }
            None => (AUTHORIZATION, format!("Bearer {secret}")),
        };

        let mut value = HeaderValue::try_from(text)
            .map_err(|_| "the key has several lines: change its secret".to_owned())?;
        value.set_sensitive(true);
        Ok(Some((name, value)))
    }

    /// Requests a renewal if `is_stale` returns `true` for the current access token and its expiry.
    fn renew_if(
        &self,
        challenge: &str,
        is_stale: impl FnOnce(Option<&SecretValue>, Option<Wall>) -> bool,
    ) {
        self.access.send_if_modified(|access| {
            let RemoteAccess::Open { token, expires } = &*access else {
                return false;
            };

            let is_due = is_stale(token.as_ref(), *expires);
            if is_due {
                *access = RemoteAccess::Renewing { challenge: challenge.to_owned() };
            }
            is_due
        });
    }

    /// Waits until the state of the credentials meets `condition`, and returns that state.
    async fn wait_for(&self, condition: fn(&RemoteAccess) -> bool) -> RemoteAccess {
        let mut changes = self.access.subscribe();
        loop {
            let access = changes.borrow_and_update().clone();
            if condition(&access) || changes.changed().await.is_err() {
                return access;
            }
        }
    }

    /// Gets new tokens whenever requests need them. Returns the reason once the server is unusable.
    /// `note` writes a line to the agent's log.
    async fn keep_tokens_fresh(
        &self,
        mut tokens: Option<OauthTokens>,
        note: &(impl Fn(String) + Sync),
    ) -> String {
        let url = &self.url;
        loop {
            let due = self
                .wait_for(|access| matches!(access, RemoteAccess::Renewing { .. }))
                .await;
            let RemoteAccess::Renewing { challenge } = due else {
                continue;
            };

            // Unlike a token, a key cannot be renewed.
            if let Some(name) = &self.key {
                return format!("{url} refuses the key: change the secret {name}");
            }

            match self.new_tokens(tokens.as_ref(), &challenge).await {
                Ok(new_tokens) => {
                    // The tokens are not stored again while the refresh token stays the same. A new
                    // access token alone is not worth a write and an event every hour.
                    let is_stored = new_tokens.refresh.is_some()
                        && tokens.as_ref().is_some_and(|old| old.refresh == new_tokens.refresh);
                    if !is_stored && let Err(error) = self.store(&new_tokens).await {
                        note(format!("the sign-in lasts only until the next start: {error}"));
                    }

                    self.access.send_replace(RemoteAccess::open_with(Some(&new_tokens)));
                    tokens = Some(new_tokens);
                    sleep(RETRY_INTERVAL).await;
                }
                Err(OauthError::Unsupported(reason)) => {
                    return format!("{url} needs a key, as {reason}: give the agent a secret");
                }
                Err(OauthError::Refused(reason) | OauthError::Unavailable(reason)) => {
                    note(reason.clone());
                    self.access.send_replace(RemoteAccess::Failed { reason });
                    sleep(RETRY_INTERVAL).await;

                    // With the old tokens back, the next request triggers another attempt.
                    self.access.send_replace(RemoteAccess::open_with(tokens.as_ref()));
                }
            }
        }
    }

    /// Renews the tokens, or else asks people to sign in until a sign-in succeeds.
    async fn new_tokens(
        &self,
        tokens: Option<&OauthTokens>,
        challenge: &str,
    ) -> Result<OauthTokens, OauthError> {
        if let Some(tokens) = tokens {
            match tokens.renew().await {
                Err(OauthError::Refused(_)) => {
                    tracing::debug!(agent = %self.agent, "sign-in cannot be renewed");
                }
                result => return result,
            }
        }

        let sign_in = SignIn::begin(&self.url, challenge).await?;
        self.access.send_replace(RemoteAccess::SigningIn);

        let mut remark = String::new();
        loop {
            let question = self.sign_in_question(&sign_in, &remark);
            let Some(answer) = self.node.ask(question).await.map_err(OauthError::Unavailable)?
            else {
                return Err(OauthError::Refused("nobody has signed in".to_owned()));
            };

            // A malformed answer gives an empty address, which `finish` refuses.
            let fields: Value = serde_json::from_str(&answer).unwrap_or_default();
            let address = fields.get(SIGN_IN_FIELD).and_then(Value::as_str).unwrap_or_default();
            match sign_in.finish(address).await {
                Ok(tokens) => return Ok(tokens),
                Err(error) => remark = format!(" The last attempt has failed: {error}."),
            }
        }
    }

    /// Creates the question that asks people to sign in. `remark` is appended to its text.
    fn sign_in_question(&self, sign_in: &SignIn, remark: &str) -> HostQuestion {
        let field = json!({
            "type": "string",
            "title": "Address after the sign-in",
            "description": "Only if the last page does not load, as on a phone: paste its address.",
        });
        let properties = json!({ SIGN_IN_FIELD: field });
        let schema =
            json!({ "type": "object", "properties": properties, "required": [SIGN_IN_FIELD] });

        HostQuestion {
            agent: self.agent.clone(),
            text: format!(
                "Sign in to {}? All computers can then use its tools with your account.{remark}",
                self.url
            ),
            form: AnswerForm::Fields { schema: schema.to_string() },
            details: None,
            link: Some(sign_in.link.to_string()),
            timeout_ms: SIGN_IN_TIMEOUT_MS,
        }
    }

    async fn store(&self, tokens: &OauthTokens) -> Result<(), String> {
        let value = tokens.encode()?;
        self.node.store_sign_in(self.agent.clone(), value).await
    }
}

impl RemoteAccess {
    /// Returns the state in which requests are sent, with the access token of `tokens` if given.
    fn open_with(tokens: Option<&OauthTokens>) -> Self {
        Self::Open {
            token: tokens.map(|tokens| tokens.access.clone()),
            expires: tokens.and_then(|tokens| tokens.expires),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{convert::Infallible, net::Ipv4Addr};

    use covey_os::task::Task;
    use covey_types::agent::{McpOptions, Runtime};
    use http_body_util::BodyExt as _;
    use hyper::{Request, body::Incoming, server::conn::http1, service::service_fn};
    use hyper_util::rt::TokioIo;
    use tokio::net::TcpListener;

    use super::*;
    use crate::runtime::mcp::fake_node::FakeNode;

    #[tokio::test]
    async fn key_goes_into_its_header_and_a_refused_key_ends_the_agent() {
        let (url, _server) = serve().await;
        let remote = |header: Option<&str>| {
            let mcp = Some(McpOptions { header: header.map(str::to_owned), approve: Vec::new() });
            let secrets = vec![SecretName::new("KEY").unwrap()];
            let spec = AgentSpec { secrets, mcp, ..spec(&url) };
            RemoteServer::new(&url, &spec, Arc::new(FakeNode::default()))
        };
        let (with_header, with_bearer) = (remote(Some("X-Key")), remote(None));

        assert_eq!(status(&with_header).await, Ok(200));
        let reason = tokio::select! {
            reason = with_bearer.keep_tokens_fresh(None, &drop::<String>) => reason,
            result = status(&with_bearer) => panic!("{result:?}"),
        };
        assert!(reason.ends_with("change the secret KEY"), "{reason}");
    }

    #[tokio::test]
    async fn sign_in_is_a_question_and_its_stored_tokens_are_renewed() {
        let (url, _server) = serve().await;
        let node = Arc::new(FakeNode::default());
        let remote = || RemoteServer::new(&url, &spec(&url), Arc::<FakeNode>::clone(&node));
        let (first, restarted) = (remote(), remote());
        let address = |query: &str| json!({ "address": format!("a?code=7&{query}") }).to_string();
        let sign_in = async {
            assert!(status(&first).await.unwrap_err().contains("waits for a person"));
            node.answer(|_| address("state=forged")).await;
            let question = node.answer(|question| address(question.link.as_ref().unwrap())).await;
            assert!(question.text.contains("does not belong to this sign-in"), "{question:?}");
            first
                .wait_for(|access| matches!(access, RemoteAccess::Open { .. }))
                .await;
        };
        tokio::select! {
            reason = first.keep_tokens_fresh(None, &drop::<String>) => panic!("{reason}"),
            () = sign_in => {}
        }
        let stored = || node.tokens.lock().clone().unwrap();
        assert!(OauthTokens::decode(&stored(), "https://other.example/mcp").is_none());

        let result = tokio::select! {
            reason = restarted.keep_tokens_fresh(OauthTokens::decode(&stored(), &url), &drop::<String>) => {
                panic!("{reason}")
            }
            result = status(&restarted) => result,
        };

        assert_eq!(result, Ok(200));
        assert!(stored().reveal().contains("rotated"));
    }

    fn spec(url: &str) -> AgentSpec {
        let runtime = Runtime::Endpoint { port: 0, url: Some(url.to_owned()) };
        AgentSpec::new(Name::new("far").unwrap(), runtime)
    }

    async fn status(server: &RemoteServer) -> Result<u16, String> {
        let result = server.post(HeaderMap::new(), Bytes::new()).await;
        result
            .map(|response| response.status().as_u16())
            .map_err(|error| error.message)
    }

    /// Starts a server that accepts a key in `X-Key`, or a renewed token. Returns its URL.
    async fn serve() -> (String, Task) {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let origin = format!("http://{}", listener.local_addr().unwrap());
        let url = format!("{origin}/mcp");
        let task = Task::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let origin = origin.clone();
                let service = service_fn(move |request| respond(origin.clone(), request));
                let connection = http1::Builder::new()
                    .keep_alive(false)
                    .serve_connection(TokioIo::new(stream), service);
                drop(connection.await);
            }
        });
        (url, task)
    }

    async fn respond(
        origin: String,
        request: Request<Incoming>,
    ) -> Result<Response<String>, Infallible> {
        let (head, body) = request.into_parts();
        let body = String::from_utf8(body.collect().await.unwrap().to_bytes().into()).unwrap();
        let has =
            |name: &str, text: &str| head.headers.get(name).is_some_and(|value| value == text);
        let (status, document) = match head.uri.path() {
            "/mcp" if has("x-key", "horse") || has("authorization", "Bearer new") => {
                (200, json!({}))
            }
            "/mcp" => (401, json!({})),
            "/.well-known/oauth-authorization-server" => {
                let metadata = json!({
                    "issuer": origin,
                    "authorization_endpoint": format!("{origin}/authorize"),
                    "token_endpoint": format!("{origin}/token"),
                    "registration_endpoint": format!("{origin}/register"),
                    "code_challenge_methods_supported": ["S256"],
                });
                (200, metadata)
            }
            "/register" => (201, json!({ "client_id": "covey" })),
            "/token" if body.contains("code=7&") => {
                (200, json!({ "access_token": "old", "refresh_token": "first" }))
            }
            "/token" if body.contains("refresh_token=first&") => {
                (200, json!({ "access_token": "new", "refresh_token": "rotated" }))
            }
            _ => (404, json!({})),
        };
        let mut response = Response::new(document.to_string());
        *response.status_mut() = StatusCode::from_u16(status).unwrap();
        Ok(response)
    }
}
