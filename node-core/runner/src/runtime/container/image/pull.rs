//! Pulls of images, with their progress and their errors.

use std::{collections::BTreeMap, time::Duration};

use bytes::Bytes;
use covey_node_logic::records::StartFailure;
use covey_types::agent::{LogStream, image::ImageName};
use http_body_util::{BodyExt as _, Empty};
use hyper::{Method, Request, Response, body::Incoming};
use serde_json::Value;
use tokio::time::timeout;

use super::RegistryLogin;
use crate::{
    log::InstanceLog,
    runtime::container::engine::{Engine, EngineError, no_response},
};

/// Time without a byte after which a pull or a copy is given up. An engine on a memory card is silent
/// for minutes while it packs or unpacks a large image.
pub(super) const STALL_TIMEOUT: Duration = Duration::from_mins(15);

/// Substrings of the errors of a pull that has not reached its registry, or only a proxy before it.
const CONNECTION_FAILURES: [&str; 10] = [
    "dial tcp",
    "no such host",
    "connection refused",
    "pinging container registry",
    "TLS handshake timeout",
    "Client.Timeout",
    "context deadline exceeded",
    "Bad Gateway",
    "Service Unavailable",
    "Gateway Time",
];

/// Progress of a pull: received and total bytes of each layer.
#[derive(Debug, Default)]
struct PullProgress(BTreeMap<String, (u64, u64)>);

impl Engine {
    /// Sends a request for which the engine asks a registry.
    pub(super) async fn request_with_login(
        &self,
        method: Method,
        path: &str,
        login: Option<&RegistryLogin>,
    ) -> Result<Response<Incoming>, EngineError> {
        let mut request = Request::builder().method(method).uri(path);
        if let Some(login) = login {
            request = request.header("X-Registry-Auth", login.engine_header());
        }
        let response = timeout(STALL_TIMEOUT, self.exchange(request, Empty::<Bytes>::new()));
        response.await.map_err(no_response)?
    }

    /// Pulls an image, also if the engine has one of that name. One line of `log` shows the progress.
    pub(in crate::runtime::container) async fn pull(
        &self,
        image: &str,
        login: Option<&RegistryLogin>,
        log: Option<&InstanceLog>,
    ) -> Result<(), EngineError> {
        let show = |text: String| {
            if let Some(log) = log {
                log.show(LogStream::Host, text);
            }
        };
        show(format!("pulling the image {image}"));
        let path = format!("/images/create?fromImage={}", with_tag(image));
        let mut body = match self.request_with_login(Method::POST, &path, login).await {
            Err(EngineError::Missing(error) | EngineError::Reported(error)) => {
                return Err(pull_error(image, &error));
            }
            response => response?.into_body(),
        };
        let mut progress = PullProgress::default();
        let mut buffer = Vec::new();
        while let Some(frame) = timeout(STALL_TIMEOUT, body.frame()).await.map_err(no_response)? {
            let Ok(bytes) = frame.map_err(no_response)?.into_data() else { continue };
            buffer.extend_from_slice(&bytes);
            while let Some(end) = buffer.iter().position(|byte| *byte == b'\n') {
                let line: Vec<u8> = buffer.drain(..=end).collect();
                if let Err(error) = progress.add(&line) {
                    return Err(pull_error(image, &error));
                }
            }
            if let (received, total @ 1..) = progress.mib() {
                show(format!("pulling the image {image}: {received} of {total} MiB"));
            }
        }
        if let Some(log) = log {
            log.write(LogStream::Host, format!("pulled the image {image}"));
        }
        Ok(())
    }
}

/// Words the `error` of a pull. Only a pull that has reached the registry counts against its limits.
fn pull_error(image: &str, error: &str) -> EngineError {
    let is_unreachable = CONNECTION_FAILURES.iter().any(|failure| error.contains(failure));
    EngineError::Reported(if is_unreachable {
        format!("the registry of the image {image} cannot be reached: {error}")
    } else {
        let advice = login_advice(image, error);
        format!("the image {image} {}{advice}: {error}", StartFailure::REFUSED_PULL)
    })
}

/// Returns a remark for an `error` that a login may cure; empty for other errors.
pub(super) fn login_advice(image: &str, error: &str) -> String {
    if !["unauthorized", "denied", "no basic auth"].iter().any(|word| error.contains(word)) {
        return String::new();
    }
    format!(
        " (if it is private, run `covey registry login {}`; Covey doesn't read Docker's credential \
         helpers)",
        ImageName::parse(image).registry
    )
}

/// Adds the default tag to a name without tag and digest, for which Docker would pull every tag.
fn with_tag(image: &str) -> String {
    let is_exact = image.rsplit('/').next().is_some_and(|name| name.contains([':', '@']));
    if is_exact { image.to_owned() } else { format!("{image}:latest") }
}

impl PullProgress {
    /// Reads a line of the engine; returns the error that the line reports.
    fn add(&mut self, line: &[u8]) -> Result<(), String> {
        let Ok(line) = serde_json::from_slice::<Value>(line) else { return Ok(()) };
        let text = |field: &str| line.get(field).and_then(Value::as_str);
        if let Some(error) = text("error") {
            return Err(error.to_owned());
        }
        let number = |field: &str| line.get("progressDetail")?.get(field)?.as_u64();
        if text("status") == Some("Downloading")
            && let (Some(layer), Some(received), Some(total)) =
                (text("id"), number("current"), number("total"))
        {
            self.0.insert(layer.to_owned(), (received, total));
        }
        Ok(())
    }

    /// Returns the received and total MiB of all layers.
    fn mib(&self) -> (u64, u64) {
        let sum = |select: fn(&(u64, u64)) -> u64| self.0.values().map(select).sum::<u64>() >> 20;
        (sum(|layer| layer.0), sum(|layer| layer.1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_pull_that_reached_its_registry_counts_as_refused() {
        let is_refused =
            |error| pull_error("web", error).to_string().contains(StartFailure::REFUSED_PULL);

        assert!(is_refused("toomanyrequests: You have reached your pull rate limit"));
        assert!(is_refused("no matching manifest for linux/arm64"));
        assert!(!is_refused("dial tcp 192.168.1.2:5000: connect: no route to host"));
        assert!(!is_refused("received unexpected HTTP status: 503 Service Unavailable"));
    }

    #[test]
    fn progress_is_the_sum_of_all_layers() {
        let mut progress = PullProgress::default();
        for (layer, current) in [("a", 1 << 20), ("b", 2 << 20), ("a", 4 << 20)] {
            let detail = serde_json::json!({ "current": current, "total": 8 << 20 });
            let line = serde_json::json!({
                "status": "Downloading", "id": layer, "progressDetail": detail,
            });
            progress.add(line.to_string().as_bytes()).unwrap();
        }

        assert_eq!(progress.mib(), (6, 16));
    }
}
