//! Facts about an existing container, and the cause of its end.

use std::{collections::BTreeMap, time::Duration};

use chrono::DateTime;
use covey_types::secret::{SecretName, SecretValue};
use http_body_util::BodyExt as _;
use hyper::Method;
use serde::Deserialize;
use tokio::time::{Instant, timeout_at};

use super::engine::{Engine, EngineError};
use crate::node_api::AgentSecrets;

/// Time from the exit of a container until its engine reports that it has stopped it.
const EVENT_TIMEOUT: Duration = Duration::from_secs(1);
/// The same time on a busy engine, once it has reported a signal.
const SIGNAL_TIMEOUT: Duration = Duration::from_secs(5);

/// Part of the description of a container.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Inspection {
    pub(super) id: String,
    /// Id of the image.
    pub(super) image: String,
    state: RunState,
    config: InspectedConfig,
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
    env: Option<Vec<String>>,
    labels: Option<BTreeMap<String, String>>,
}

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

    /// Returns the time of the last start in nanoseconds since 1970; `None` before the first one.
    pub(super) fn started_ns(&self) -> Option<i64> {
        DateTime::parse_from_rfc3339(&self.state.started_at).ok()?.timestamp_nanos_opt()
    }

    pub(super) fn label(&self, name: &str) -> Option<&str> {
        self.config.labels.as_ref()?.get(name).map(String::as_str)
    }

    /// Returns the values that the container got for some secrets, which may have changed since.
    pub(super) fn secrets(&self, names: &[SecretName]) -> AgentSecrets {
        let with_value = |name: &SecretName| {
            let mut variables =
                self.config.env.iter().flatten().filter_map(|it| it.split_once('='));
            let (_, value) = variables.find(|(variable, _)| *variable == name.variable())?;
            Some((name.clone(), SecretValue::new(value.to_owned()).ok()?))
        };
        names.iter().filter_map(with_value).collect()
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
        // Podman states the answer from version 4.7 on.
        let path = format!("/v4.0.0/libpod/containers/{}/json", container.id);
        let description: serde_json::Value = self.get(&path).await.unwrap_or_default();
        if description.pointer("/State/StoppedByUser").is_some_and(|it| it == true) {
            return true;
        }

        let started_ns = container.started_ns().unwrap_or(0);
        let filter = format!("%7B%22container%22%3A%5B%22{}%22%5D%7D", container.id);
        let path = format!("/events?since={}&filters={filter}", started_ns / 1_000_000_000);
        let request = self.request(Method::GET, &path, None);
        let Ok(Ok(response)) = timeout_at(Instant::now() + SIGNAL_TIMEOUT, request).await else {
            return false;
        };

        let start = Instant::now();
        let mut deadline = start + EVENT_TIMEOUT;
        let mut is_cleaned_up = false;
        let (mut body, mut pending) = (response.into_body(), Vec::new());
        while let Ok(Some(Ok(frame))) = timeout_at(deadline, body.frame()).await {
            pending.extend(frame.into_data().unwrap_or_default());
            while let Some(end) = pending.iter().position(|byte| *byte == b'\n') {
                let event = serde_json::from_slice::<TimedEvent>(pending.drain(..=end).as_slice());
                match event.ok().filter(|it| it.time_ns > started_ns).map(|it| it.action).as_deref()
                {
                    Some("stop") => return true,
                    // Podman 4.3 often omits that event, but cleans up a second time after a stop.
                    Some("cleanup") if is_cleaned_up => return true,
                    Some("cleanup") => {
                        (is_cleaned_up, deadline) = (true, Instant::now() + EVENT_TIMEOUT);
                    }
                    Some("die") if !description.is_null() && !is_cleaned_up => {
                        deadline = start + SIGNAL_TIMEOUT;
                    }
                    Some("kill") => deadline = start + SIGNAL_TIMEOUT,
                    Some(_) | None => {}
                }
            }
        }
        false
    }
}
