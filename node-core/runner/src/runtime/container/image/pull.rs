//! Pulls of images, with their progress and their errors.
//!
//! The engine (Docker or Podman) does the download, and reports on it in a stream of JSON lines.
//! This module sums these lines up for the log of the agent, and tells an unreachable registry from
//! a registry that refuses the pull.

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
    runtime::container::engine::{Engine, EngineError, no_response, stream_error},
};

/// Time without a byte after which a pull or a copy is given up. An engine on a memory card is
/// silent for minutes while it packs or unpacks a large image.
pub(super) const STALL_TIMEOUT: Duration = Duration::from_mins(15);

/// Substrings of the errors that mean that a pull has not reached its registry. The last three come
/// from a proxy in front of the registry.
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

/// Progress of a pull.
#[derive(Debug, Default)]
struct PullProgress {
    /// Layers whose download has begun, by id.
    layers: BTreeMap<String, LayerProgress>,
}

#[derive(Debug)]
struct LayerProgress {
    received_bytes: u64,
    total_bytes: u64,
}

impl Engine {
    /// Sends a request that makes the engine contact a registry, with the login for that registry.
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

    /// Pulls an image, even if the engine already has an image of that name.
    ///
    /// The progress is shown in a single line of `log`.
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
            let Ok(bytes) = frame.map_err(no_response)?.into_data() else {
                continue;
            };
            buffer.extend_from_slice(&bytes);

            // A frame can end in the middle of a line, which then stays in the buffer.
            while let Some(end) = buffer.iter().position(|byte| *byte == b'\n') {
                let line: Vec<u8> = buffer.drain(..=end).collect();
                if let Err(error) = progress.add(&line) {
                    return Err(pull_error(image, &error));
                }
            }

            let (received, total) = progress.mib();
            if total > 0 {
                show(format!("pulling the image {image}: {received} of {total} MiB"));
            }
        }

        if let Some(log) = log {
            log.write(LogStream::Host, format!("pulled the image {image}"));
        }
        Ok(())
    }
}

/// Turns the engine's `error` into a message for the user.
///
/// A refusal has its own wording, because only a pull that has reached the registry counts against
/// the registry's rate limits.
fn pull_error(image: &str, error: &str) -> EngineError {
    let is_unreachable = CONNECTION_FAILURES.iter().any(|failure| error.contains(failure));
    let message = if is_unreachable {
        format!("the registry of the image {image} cannot be reached: {error}")
    } else {
        let advice = login_advice(image, error);
        format!("the image {image} {}{advice}: {error}", StartFailure::REFUSED_PULL)
    };

    EngineError::Reported(message)
}

/// Returns a remark for an `error` that a login may cure; empty for other errors.
pub(super) fn login_advice(image: &str, error: &str) -> String {
    if !["unauthorized", "denied", "no basic auth"]
        .iter()
        .any(|word| error.contains(word))
    {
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
    // Only the last segment counts, because an earlier colon belongs to the registry's port.
    let is_exact = image.rsplit('/').next().is_some_and(|name| name.contains([':', '@']));
    if is_exact {
        image.to_owned()
    } else {
        format!("{image}:latest")
    }
}

impl PullProgress {
    /// Records one line of the engine's response. Fails if the line reports an error.
    fn add(&mut self, line: &[u8]) -> Result<(), String> {
        let Ok(line) = serde_json::from_slice::<Value>(line) else {
            return Ok(());
        };
        if let Some(error) = stream_error(&line) {
            return Err(error.to_owned());
        }

        let is_download = line.get("status").and_then(Value::as_str) == Some("Downloading");
        if is_download
            && let Some(id) = line.get("id").and_then(Value::as_str)
            && let Some(detail) = line.get("progressDetail")
            && let Some(received_bytes) = detail.get("current").and_then(Value::as_u64)
            && let Some(total_bytes) = detail.get("total").and_then(Value::as_u64)
        {
            self.layers
                .insert(id.to_owned(), LayerProgress { received_bytes, total_bytes });
        }
        Ok(())
    }

    /// Returns the received and total MiB of all layers.
    fn mib(&self) -> (u64, u64) {
        let received: u64 = self.layers.values().map(|layer| layer.received_bytes).sum();
        let total: u64 = self.layers.values().map(|layer| layer.total_bytes).sum();
        (received >> 20, total >> 20)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_pull_that_reached_its_registry_counts_as_refused() {
        let is_refused = |error| {
            pull_error("web", error)
                .to_string()
                .contains(StartFailure::REFUSED_PULL)
        };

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
