//! Facts about an existing container, and the cause of its end.
//!
//! The supervisor of a service must tell a crash from a `docker stop` by a person. The state of a
//! container looks the same in both cases, so this module also reads the engine's events.

use std::{collections::BTreeMap, time::Duration};

use chrono::DateTime;
use covey_types::secret::{SecretName, SecretValue};
use http_body_util::BodyExt as _;
use hyper::{Method, body::Incoming};
use serde::Deserialize;
use tokio::time::{Instant, timeout_at};

use super::engine::{Engine, EngineError};
use crate::node_api::AgentSecrets;

/// Longest expected delay between the exit of a container and the engine's `stop` event.
const EVENT_TIMEOUT: Duration = Duration::from_secs(1);
/// Longer delay that a busy engine is allowed once it has reported a signal to the container.
const SIGNAL_TIMEOUT: Duration = Duration::from_secs(5);

/// The fields of `docker inspect` that the node needs.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Inspection {
    pub(super) id: String,
    /// Id of the image.
    pub(super) image: String,
    state: RunState,
    config: InspectedConfig,
    #[serde(default)]
    host_config: InspectedLimits,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct InspectedLimits {
    /// Limit in bytes, or 0 for none.
    memory: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct RunState {
    running: bool,
    started_at: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct InspectedConfig {
    /// Environment variables, each as `NAME=value`.
    env: Option<Vec<String>>,
    labels: Option<BTreeMap<String, String>>,
}

/// One line of the engine's stream of events.
#[derive(Deserialize)]
struct TimedEvent {
    #[serde(rename = "Action")]
    action: String,
    #[serde(rename = "timeNano")]
    time_ns: i64,
}

impl Inspection {
    pub(super) fn is_running(&self) -> bool {
        self.state.running
    }

    pub(super) fn has_memory_limit(&self) -> bool {
        self.host_config.memory > 0
    }

    /// Returns the time of the last start in nanoseconds since 1970; `None` before the first one.
    pub(super) fn started_ns(&self) -> Option<i64> {
        DateTime::parse_from_rfc3339(&self.state.started_at)
            .ok()?
            .timestamp_nanos_opt()
    }

    pub(super) fn label(&self, name: &str) -> Option<&str> {
        self.config.labels.as_ref()?.get(name).map(String::as_str)
    }

    /// Returns the values that the secrets `names` had when the container was created.
    pub(super) fn secrets(&self, names: &[SecretName]) -> AgentSecrets {
        names
            .iter()
            .filter_map(|name| Some((name.clone(), self.secret(name)?)))
            .collect()
    }

    /// Reads the value of a secret from the environment of the container.
    fn secret(&self, name: &SecretName) -> Option<SecretValue> {
        for entry in self.config.env.as_ref()? {
            if let Some((variable, value)) = entry.split_once('=')
                && variable == name.variable()
            {
                return SecretValue::new(value.to_owned()).ok();
            }
        }
        None
    }
}

impl Engine {
    /// Describes the container with this name or id; `None` if there is none.
    pub(super) async fn find_container(&self, id: &str) -> Result<Option<Inspection>, EngineError> {
        match self.get(&format!("/containers/{id}/json")).await {
            Err(EngineError::Missing(_)) => Ok(None),
            // Podman has no proper status for a container that it removes during the request.
            Err(EngineError::Reported(text)) if text.ends_with("no such container") => Ok(None),
            result => result.map(Some),
        }
    }

    /// Returns `true` if a client of the engine has stopped a container since its last start.
    ///
    /// Docker also stops containers when it shuts down. It accepts no request then, and has
    /// forgotten its events afterwards, so such an end counts as a crash.
    pub(super) async fn was_stopped(&self, container: &Inspection) -> bool {
        // From version 4.7 on, Podman records who stopped a container. Docker lacks this route.
        let path = format!("/v4.0.0/libpod/containers/{}/json", container.id);
        let description: serde_json::Value = self.get(&path).await.unwrap_or_default();
        if description
            .pointer("/State/StoppedByUser")
            .is_some_and(|it| it == true)
        {
            return true;
        }

        // Otherwise the events since the last start decide. The filter is `{"container":["<id>"]}`.
        let started_ns = container.started_ns().unwrap_or(0);
        let filter = format!("%7B%22container%22%3A%5B%22{}%22%5D%7D", container.id);
        let path = format!("/events?since={}&filters={filter}", started_ns / 1_000_000_000);
        let request = self.request(Method::GET, &path, None);
        let Ok(Ok(response)) = timeout_at(Instant::now() + SIGNAL_TIMEOUT, request).await else {
            return false;
        };

        let is_podman = !description.is_null();
        has_stop_event(response.into_body(), started_ns, is_podman).await
    }
}

/// Returns `true` if the `events` of a container show a stop after `started_ns`.
///
/// The engine keeps the stream open, so the search ends at a deadline. Events that usually precede
/// a stop move that deadline.
async fn has_stop_event(mut events: Incoming, started_ns: i64, is_podman: bool) -> bool {
    let start = Instant::now();
    let mut deadline = start + EVENT_TIMEOUT;
    let mut is_cleaned_up = false;
    let mut pending: Vec<u8> = Vec::new();

    while let Ok(Some(Ok(frame))) = timeout_at(deadline, events.frame()).await {
        pending.extend(frame.into_data().unwrap_or_default());

        while let Some(end) = pending.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = pending.drain(..=end).collect();
            let Ok(event) = serde_json::from_slice::<TimedEvent>(&line) else {
                continue;
            };
            if event.time_ns <= started_ns {
                continue;
            }

            match event.action.as_str() {
                "stop" => return true,
                // Podman 4.3 often omits the `stop` event, but cleans up twice after a stop.
                "cleanup" if is_cleaned_up => return true,
                "cleanup" => {
                    is_cleaned_up = true;
                    deadline = Instant::now() + EVENT_TIMEOUT;
                }
                // Podman's cleanup is still to come, or the signal may be part of a stop.
                "die" if is_podman && !is_cleaned_up => deadline = start + SIGNAL_TIMEOUT,
                "kill" => deadline = start + SIGNAL_TIMEOUT,
                _ => {}
            }
        }
    }

    false
}
