//! Images of containers: pulled if they are missing.

use std::collections::BTreeMap;

use covey_core::records::StartFailure;
use covey_types::agent::LogStream;
use http_body_util::BodyExt as _;
use hyper::Method;
use serde_json::Value;

use super::engine::{Engine, EngineError, no_response};
use crate::log::InstanceLog;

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
    /// Pulls an image that the engine lacks; one line of the log shows the progress.
    pub(super) async fn ensure_image(
        &self,
        image: &str,
        log: &InstanceLog,
    ) -> Result<(), EngineError> {
        match self.call(Method::GET, &format!("/images/{image}/json"), None).await {
            Err(EngineError::Missing(_)) => {}
            result => return result.map(drop),
        }
        self.pull(image, Some(log)).await
    }

    /// Pulls an image, also if the engine has one of that name.
    pub(super) async fn pull(
        &self,
        image: &str,
        log: Option<&InstanceLog>,
    ) -> Result<(), EngineError> {
        let show = |text: String| {
            if let Some(log) = log {
                log.show(LogStream::Host, text);
            }
        };
        show(format!("pulling the image {image}"));
        let path = format!("/images/create?fromImage={}", with_tag(image));
        let mut body = match self.request(Method::POST, &path, None).await {
            Err(EngineError::Missing(error) | EngineError::Reported(error)) => {
                return Err(pull_error(image, &error));
            }
            response => response?.into_body(),
        };
        let mut progress = PullProgress::default();
        let mut buffer = Vec::new();
        while let Some(frame) = body.frame().await {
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
        format!("the image {image} {}: {error}", StartFailure::REFUSED_PULL)
    })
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
