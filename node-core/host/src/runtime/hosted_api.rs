//! APIs for language models at a URL, which demand a key.
//!
//! `curl` sends the requests, as Covey contains no TLS. The key is decrypted for each request, and
//! reaches `curl` through a pipe: no log, command line or answer contains the key.

use std::{collections::BTreeMap, io, process::Stdio, sync::Arc, time::Duration};

use bytes::Bytes;
use covey_types::{
    agent::{ExitReason, LogStream},
    secret::SecretName,
};
use serde::de::IgnoredAny;
use serde_json::json;
use tokio::{
    io::{
        AsyncBufRead, AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader,
        DuplexStream, copy, copy_buf, split,
    },
    net::unix::pipe,
    process::{Child, ChildStdout, Command},
    sync::{mpsc, watch},
    time::sleep,
};

use super::{
    instance::{TerminateOrder, ended_by},
    program::files::ProgramStartError,
    programs::Programs,
};
use crate::{curl::curl_option, log::InstanceLog, node_api::NodeApi};

/// API at a URL.
#[derive(Debug)]
pub(crate) struct HostedApi {
    /// Address without a `/` at the end.
    url: String,
    /// Name of the key; empty for an API that demands none.
    key: Vec<SecretName>,
    node: Arc<dyn NodeApi>,
    /// Latest list of models, as the API sent it; empty before the first.
    models: watch::Sender<Bytes>,
}

/// Head of a client's request.
#[derive(Debug, Default)]
struct RequestHead {
    /// Path below the address of the API.
    path: String,
    /// Headers for the API, as options of `curl`.
    headers: String,
    /// Length of the body, in bytes.
    length: u64,
}

/// Interval between two requests for the list of models, which also check the key: some lists have half a
/// megabyte, and some APIs limit the requests per minute.
const LIST_INTERVAL: Duration = Duration::from_mins(1);
/// Pause after a request for the list that failed.
const RETRY_INTERVAL: Duration = Duration::from_secs(15);
/// Lists that an API may fail to send in a row: a moment without internet ends no agent.
const MAX_FAILURES: u32 = 3;
/// Maximum length of a list of models, in bytes: thousands with their descriptions.
const MAX_LIST_LEN: u64 = 4 << 20;
/// Maximum length of the head of a request, in bytes: more than a node accepts of a client.
const MAX_HEAD_LEN: u64 = 512 << 10;

/// Options of all requests. A connection takes a second at most, unless the API is lost.
const COMMON: &str = "silent\nshow-error\ngloboff\nhttp1.1\nconnect-timeout = 10\n";
/// Options of a request for the list of models: the status follows the list.
const LIST: &str = "max-time = 10\nwrite-out = \"%{http_code}\"\n";
/// Last options of a client's request. The output is the unchanged answer with its head. `curl` reads the
/// body from its standard error, as the options arrive at its standard input, and meanwhile no further
/// options than the pipe holds.
const POST: &str = "include\nraw\nno-buffer\nsuppress-connect-headers\n\
                    data-binary = \"@/dev/fd/2\"\n\
                    header = \"Content-Type: application/json\"\nheader = \"Expect:\"\n";
/// Headers of clients that the API does not get: keys, cookies, and those that `curl` sets.
const OWN_HEADERS: [&str; 4] = ["authorization", "content-type", "cookie", "host"];

impl HostedApi {
    pub(crate) fn new(url: &str, key: &[SecretName], programs: &Programs) -> Self {
        Self {
            url: url.trim_end_matches('/').to_owned(),
            key: key.to_vec(),
            node: Arc::clone(&programs.agent_api),
            models: watch::Sender::new(Bytes::new()),
        }
    }

    /// Returns the latest list of models, as the API sent it; empty before the first.
    pub(crate) fn models(&self) -> Bytes {
        self.models.borrow().clone()
    }

    /// Keeps the list of models current until the API refuses the key or is lost, or an order ends the
    /// instance. Calls `started` once the API answers, however long that takes.
    pub(crate) async fn live(
        &self,
        orders: &mut mpsc::Receiver<TerminateOrder>,
        log: &InstanceLog,
        started: impl FnOnce() + Send,
    ) -> ExitReason {
        let reason = tokio::select! {
            reason = self.follow(log, started) => reason,
            order = orders.recv() => ended_by(order),
        };
        log.write(LogStream::Host, format!("ended: {reason}"));
        reason
    }

    async fn follow(&self, log: &InstanceLog, started: impl FnOnce() + Send) -> ExitReason {
        let (mut started, mut failures) = (Some(started), 0);
        loop {
            let (error, is_refusal) = match self.list().await {
                Ok(models) => {
                    self.models.send_replace(models);
                    failures = 0;
                    if let Some(started) = started.take() {
                        log.write(LogStream::Host, format!("{} answers", self.url));
                        started();
                    }
                    sleep(LIST_INTERVAL).await;
                    continue;
                }
                Err(ProgramStartError::Missing(program)) => (program.to_string(), true),
                Err(ProgramStartError::Io(error)) => (error.to_string(), false),
                Err(ProgramStartError::CannotRun(error)) => (error, true),
            };
            log.write(LogStream::Host, format!("no list of models: {error}"));
            failures += 1;
            // A proxy may refuse requests while the API behind it restarts.
            let is_final = if started.is_some() { is_refusal } else { failures >= MAX_FAILURES };
            if is_final {
                let port = self.url.split(':').next().unwrap_or_default().to_owned();
                return if is_refusal {
                    ExitReason::CannotRun { error }
                } else {
                    ExitReason::Unhealthy { port, error }
                };
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Requests the list of models.
    async fn list(&self) -> Result<Bytes, ProgramStartError> {
        let options = self.options("/models").await? + LIST;
        let (curl, output) = start_curl(&options, Stdio::piped()).await?;
        let mut answer = Vec::new();
        output.take(MAX_LIST_LEN).read_to_end(&mut answer).await?;
        let end = curl.wait_with_output().await?;
        if !end.status.success() {
            let error = String::from_utf8_lossy(&end.stderr).trim().to_owned();
            return Err(io::Error::other(error).into());
        }
        let parts = answer.split_last_chunk::<3>();
        let (list, status) = parts.ok_or_else(|| io::Error::other("`curl` stated no status"))?;
        let fields = serde_json::from_slice::<BTreeMap<String, IgnoredAny>>(list);
        let is_list = fields.is_ok_and(|fields| fields.contains_key("data"));
        match status {
            b"200" if is_list => Ok(Bytes::copy_from_slice(list)),
            // The API is up, and the clients have used up the requests of the key for now.
            b"429" if !self.models().is_empty() => Ok(self.models()),
            b"400" | b"401" | b"403" => Err(ProgramStartError::CannotRun(self.refusal())),
            b"200" | b"404" => Err(ProgramStartError::CannotRun(format!(
                "{}/models is no list of models: state the address that programs use for the API, \
                 which often ends in /v1",
                self.url
            ))),
            status => {
                let status = String::from_utf8_lossy(status);
                Err(io::Error::other(format!("status {status}")).into())
            }
        }
    }

    /// Describes the refusal of the key, and the remedy.
    fn refusal(&self) -> String {
        let url = &self.url;
        match self.key.first() {
            Some(name) => {
                format!("{url} refuses the key: set a valid one with `covey secret set {name}`")
            }
            None => format!("{url} demands a key: start the agent with `--secret NAME`"),
        }
    }

    /// Sends the request of a client, and passes the answer on as it arrives.
    pub(crate) async fn serve(&self, client: DuplexStream) {
        if let Err(error) = self.pass_on(client).await {
            tracing::debug!(url = %self.url, ?error, "request to an API has no answer");
        }
    }

    async fn pass_on(&self, client: DuplexStream) -> Result<(), ProgramStartError> {
        let (request, mut client) = split(client);
        let mut request = BufReader::new(request);
        let RequestHead { path, headers, length } = RequestHead::read(&mut request).await?;
        let options = self.options(&path).await? + &headers + POST;
        let (mut body, input) = pipe::pipe()?;
        // Killed on drop: the API stops its work when the client leaves.
        let (_curl, output) = start_curl(&options, input.into_blocking_fd()?.into()).await?;
        if copy(&mut (&mut request).take(length), &mut body).await? < length {
            return Ok(());
        }
        drop(body);
        let mut output = BufReader::new(output);
        let answer = async {
            let mut head = Vec::new();
            // An empty line ends the head.
            while output.read_until(b'\n', &mut head).await? > 2 {}
            // The answer may repeat the key.
            if head.get(9..12) == Some(b"401".as_slice()) {
                return client.write_all(self.refused_answer().as_bytes()).await;
            }
            state_time(&mut head);
            client.write_all(&head).await?;
            copy_buf(&mut output, &mut client).await.map(drop)
        };
        tokio::select! {
            passed = answer => passed?,
            // A client sends nothing after its request: its stream ends when it leaves.
            _left = request.read_u8() => {}
        }
        Ok(())
    }

    /// Returns the answer to a client if the API refuses the key, in the form of the API.
    fn refused_answer(&self) -> String {
        let error = json!({
            "message": self.refusal(), "type": "server_error", "param": null, "code": "key_refused",
        });
        let body = json!({ "error": error }).to_string();
        let length = body.len();
        format!(
            "HTTP/1.1 502 Bad Gateway\r\nContent-Type: application/json\r\n\
             Content-Length: {length}\r\n\r\n{body}"
        )
    }

    /// Returns the options of `curl` for a request to a path below the address, with the key.
    async fn options(&self, path: &str) -> Result<String, ProgramStartError> {
        let keys = self.node.secrets(self.key.clone()).await;
        let mut options = COMMON.to_owned() + &curl_option("url", &format!("{}{path}", self.url));
        for (_, key) in keys.map_err(ProgramStartError::CannotRun)? {
            let header = format!("Authorization: Bearer {}", key.reveal().trim());
            options += &curl_option("header", &header);
        }
        if self.url.starts_with("http:") {
            // A proxy would read the key.
            options += &curl_option("noproxy", "*");
        }
        Ok(options)
    }
}

impl RequestHead {
    /// Reads the head of a request that a node sends: names of headers are in lower case.
    async fn read(client: &mut (impl AsyncBufRead + Unpin)) -> io::Result<Self> {
        let mut lines = client.take(MAX_HEAD_LEN).lines();
        let first = lines.next_line().await?.unwrap_or_default();
        let path = first.split(' ').nth(1).unwrap_or_default();
        let path = path.strip_prefix("/v1").unwrap_or(path).to_owned();
        let mut head = Self { path, ..Self::default() };
        while let Some(line) = lines.next_line().await?.filter(|line| !line.is_empty()) {
            let (name, value) = line.split_once(':').unwrap_or((line.as_str(), ""));
            if name == "content-length" {
                head.length = value.trim().parse().map_err(io::Error::other)?;
            } else if !OWN_HEADERS.contains(&name) && !name.starts_with("x-forwarded-") {
                head.headers += &curl_option("header", &line);
            }
        }
        Ok(head)
    }
}

/// Adds a time to the head of an answer that refuses a request for now and states none. Without a time,
/// the node of the client repeats the request several times a second, and the API counts each attempt.
fn state_time(head: &mut Vec<u8>) {
    let text = String::from_utf8_lossy(head).to_ascii_lowercase();
    let first_end = head.iter().position(|byte| *byte == b'\n');
    if text.get(9..12) == Some("429")
        && !text.contains("\nretry-after:")
        && let Some(end) = first_end
    {
        drop(head.splice(end..=end, *b"\nRetry-After: 1\r\n"));
    }
}

/// Starts `curl` with its options, and returns its output.
async fn start_curl(
    options: &str,
    errors: Stdio,
) -> Result<(Child, ChildStdout), ProgramStartError> {
    let started = Command::new("curl")
        .args(["--disable", "--config", "-"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(errors)
        .kill_on_drop(true)
        .spawn();
    let mut curl = started.map_err(|error| {
        if error.kind() == io::ErrorKind::NotFound {
            let text = "this computer has no program `curl`, which sends the requests: install it";
            return ProgramStartError::CannotRun(text.to_owned());
        }
        error.into()
    })?;
    if let Some(mut input) = curl.stdin.take() {
        input.write_all(options.as_bytes()).await?;
    }
    let output = curl.stdout.take().ok_or_else(|| io::Error::other("`curl` has no output"))?;
    Ok((curl, output))
}
