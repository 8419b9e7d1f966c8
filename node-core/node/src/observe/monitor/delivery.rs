//! Delivery of notifications to one destination.

use std::{
    io,
    process::{Output, Stdio},
    time::Duration,
};

use covey_host::curl_option;
use covey_state::settings::AlertTarget;
use hyper::StatusCode;
use tokio::{io::AsyncWriteExt as _, process::Command, time::timeout};

use super::message::AlertMessage;
use crate::base::http_client::{self, HttpClientError};

/// Reason why a destination has not confirmed a notification.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DeliveryError {
    /// The server has not answered.
    #[error(transparent)]
    Post(#[from] HttpClientError),
    /// The server rejected the notification.
    #[error("the server answered with status {0}")]
    Status(StatusCode),
    /// The machine lacks a program.
    #[error("this machine has no program `{program}`: install one, or choose another address")]
    Missing { program: &'static str },
    /// The program failed.
    #[error("`{program}` failed: {reason}")]
    Program { program: &'static str, reason: String },
    /// The destination did not answer in time.
    #[error("no answer within {} s", TIMEOUT.as_secs())]
    TimedOut,
}

/// Time limit of an attempt; a person may wait for the outcome.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Program that sends email; its folder is often missing in the search path.
const SENDMAIL: [&str; 3] = ["sendmail", "/usr/sbin/sendmail", "/usr/lib/sendmail"];
/// File that discards the body of an answer.
const NULL: &str = if cfg!(windows) { "NUL" } else { "/dev/null" };

/// HTTP request with the method POST.
struct PostRequest<'a> {
    url: &'a str,
    headers: Vec<(&'static str, &'a str)>,
    body: String,
}

/// Sends a notification to a destination.
pub(crate) async fn deliver(
    target: &AlertTarget,
    message: &AlertMessage,
) -> Result<(), DeliveryError> {
    let key = ("Idempotency-Key", message.id.as_str());
    let sending = async {
        match target {
            AlertTarget::Webhook(url) => {
                let headers = vec![key, ("Content-Type", "application/json")];
                post(PostRequest { url, headers, body: message.details.to_string() }).await
            }
            AlertTarget::Ntfy(url) => {
                let (priority, tag) = message.level.of_ntfy();
                let title = ("Title", message.level.title());
                let headers = vec![key, title, ("Priority", priority), ("Tags", tag)];
                post(PostRequest { url, headers, body: message.text.clone() }).await
            }
            AlertTarget::Mail(address) => send_mail(address, message).await,
        }
    };
    timeout(TIMEOUT, sending).await.unwrap_or(Err(DeliveryError::TimedOut))
}

async fn post(request: PostRequest<'_>) -> Result<(), DeliveryError> {
    let status = if request.url.starts_with("https:") {
        post_encrypted(&request).await?
    } else {
        http_client::post(request.url, &request.headers, request.body).await?
    };
    if status.is_success() { Ok(()) } else { Err(DeliveryError::Status(status)) }
}

/// Sends the request with the machine's `curl`: Covey contains no TLS.
async fn post_encrypted(request: &PostRequest<'_>) -> Result<StatusCode, DeliveryError> {
    let headers = request.headers.iter();
    let headers = headers.map(|(name, value)| curl_option("header", &format!("{name}: {value}")));
    // Without the third option, brackets in an address stand for several addresses.
    let fixed = ["silent\nshow-error\ngloboff\n".to_owned(), curl_option("output", NULL)];
    let options = [
        curl_option("url", request.url),
        curl_option("data-raw", &request.body),
        curl_option("write-out", "%{http_code}"),
    ];
    let config: String = fixed.into_iter().chain(options).chain(headers).collect();
    let output = finished("curl", run("curl", &["--config", "-"], &config).await)?;
    output.trim().parse().ok().ok_or(DeliveryError::Program {
        program: "curl",
        reason: "no status of the answer".to_owned(),
    })
}

async fn send_mail(address: &str, message: &AlertMessage) -> Result<(), DeliveryError> {
    let AlertMessage { id, level, text, .. } = message;
    let mail = format!(
        "To: {address}\nSubject: {}: {text}\nMessage-ID: <{id}@covey>\nMIME-Version: 1.0\n\
         Content-Type: text/plain; charset=utf-8\nContent-Transfer-Encoding: 8bit\n\n{text}\n",
        level.title()
    );
    for program in SENDMAIL {
        match run(program, &["-t"], &mail).await {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            result => return finished("sendmail", result).map(drop),
        }
    }
    Err(DeliveryError::Missing { program: "sendmail" })
}

/// Runs a program with an input until its end, or until the future is dropped.
async fn run(program: &str, args: &[&str], input: &str) -> io::Result<Output> {
    let mut command = Command::new(program);
    command.args(args).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.kill_on_drop(true).spawn()?;
    if let Some(mut stdin) = child.stdin.take() {
        // A program that ends before it has read everything reports the reason.
        drop(stdin.write_all(input.as_bytes()).await);
    }
    child.wait_with_output().await
}

/// Returns the output of a program that succeeded.
fn finished(program: &'static str, result: io::Result<Output>) -> Result<String, DeliveryError> {
    let failure = |reason: String| DeliveryError::Program { program, reason };
    let output = result.map_err(|error| {
        let is_missing = error.kind() == io::ErrorKind::NotFound;
        if is_missing { DeliveryError::Missing { program } } else { failure(error.to_string()) }
    })?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let errors = String::from_utf8_lossy(&output.stderr);
    Err(failure(errors.lines().last().unwrap_or("no reason given").to_owned()))
}
