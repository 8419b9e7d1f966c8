//! Health checks of services.
//!
//! A check is a command that runs in the container. Its settings come from the compose file, then
//! from the image, and last from Docker's defaults. The node runs the checks itself, because Podman
//! runs them only with systemd.

use std::{pin::pin, time::Duration};

use covey_types::agent::{ServiceCheck, ServiceHook};
use serde_json::Value;
use tokio::time::timeout;

use super::ProjectContainers;
use crate::runtime::container::engine::{Engine, EngineError};

/// Default of the interval and of the timeout in Docker.
const DEFAULT_TIME: Duration = Duration::from_secs(30);
/// Default number of failures in Docker.
const DEFAULT_FAILURES: u32 = 3;
/// Longest interval until the first success, so that dependent services start soon.
const START_INTERVAL: Duration = Duration::from_secs(2);
/// Time for which a check holds off snapshots, so that the engine can launch its command. That
/// takes some tenths of a second, and fails if the container is paused.
const LAUNCH_TIME: Duration = Duration::from_secs(2);

/// Health check of a service, with the image's values for whatever the compose file leaves out.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct CommandCheck {
    command: Vec<String>,
    pub(super) interval: Duration,
    timeout: Duration,
    /// Number of failed checks in a row after which the service is unhealthy.
    pub(super) failures: u32,
    /// Time after the start during which failures do not count.
    start_period: Duration,
}

impl CommandCheck {
    /// Returns the check of a service; `None` if neither the service nor its image has one.
    pub(super) async fn of(
        engine: &Engine,
        image: &str,
        configured: &ServiceCheck,
    ) -> Result<Option<Self>, EngineError> {
        let description: Value = engine.get(&format!("/images/{image}/json")).await?;
        let image_check = description.pointer("/Config/Healthcheck").unwrap_or(&Value::Null);
        Ok(Self::merge(configured, image_check))
    }

    /// Completes the `configured` check with the values from the `Healthcheck` object of an image.
    fn merge(configured: &ServiceCheck, image: &Value) -> Option<Self> {
        let test: Vec<String> = if configured.test.is_empty() {
            serde_json::from_value(image.get("Test")?.clone()).ok()?
        } else {
            configured.test.clone()
        };

        let (form, words) = test.split_first()?;
        let command = match form.as_str() {
            "CMD" => words.to_vec(),
            "CMD-SHELL" => vec!["/bin/sh".to_owned(), "-c".to_owned(), words.join(" ")],
            _ => return None,
        };

        let interval = merged_time(configured.every_ms, image, "Interval");
        let timeout = merged_time(configured.timeout_ms, image, "Timeout");
        let start_period = merged_time(configured.start_period_ms, image, "StartPeriod");
        let image_failures =
            image_number(image, "Retries").and_then(|retries| u32::try_from(retries).ok());

        Some(Self {
            command,
            interval: interval.unwrap_or(DEFAULT_TIME),
            timeout: timeout.unwrap_or(DEFAULT_TIME),
            failures: configured.failures.or(image_failures).unwrap_or(DEFAULT_FAILURES),
            start_period: start_period.unwrap_or_default(),
        })
    }

    /// Returns the interval until the first success.
    pub(super) fn start_interval(&self) -> Duration {
        self.interval.min(START_INTERVAL)
    }

    /// Returns the time after the start at which Docker would first call the service unhealthy.
    pub(super) fn start_allowance(&self) -> Duration {
        self.start_period
            .saturating_add(self.interval.saturating_mul(self.failures))
    }

    /// Makes one check; returns the description of a failure.
    pub(super) async fn run(
        &self,
        containers: &ProjectContainers,
        service: &str,
    ) -> Result<(), String> {
        let command = ServiceHook { command: self.command.clone(), ..ServiceHook::default() };
        containers
            .run_command(service, &command, self.timeout)
            .await
            .map_err(|cause| format!("failed its health check: {cause}"))
    }
}

impl ProjectContainers {
    /// Runs a command that has to succeed within `limit`; returns the cause of a failure.
    pub(super) async fn run_command(
        &self,
        service: &str,
        command: &ServiceHook,
        limit: Duration,
    ) -> Result<(), String> {
        let container = self.container(service);

        // A pause is held off only for the launch, so that a slow command cannot block snapshots.
        let not_paused = self.gate.read().await;
        let mut execution = pin!(container.engine.run_within(&container.name, command, limit));
        let early_result = timeout(LAUNCH_TIME, &mut execution).await;
        drop(not_paused);

        match early_result {
            Ok(result) => result,
            Err(_still_running) => execution.await,
        }
    }
}

/// Returns a number from the health check of an image, in which zero means that it is not set.
fn image_number(image: &Value, field: &str) -> Option<u64> {
    image.get(field)?.as_u64().filter(|number| *number > 0)
}

/// Returns the configured time, or else the time in a `field` of the image's health check.
fn merged_time(configured_ms: Option<u64>, image: &Value, field: &str) -> Option<Duration> {
    match configured_ms {
        Some(ms) => Some(Duration::from_millis(ms)),
        None => image_number(image, field).map(Duration::from_nanos),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn stated_values_replace_those_of_the_image() {
        let image =
            json!({ "Test": ["CMD-SHELL", "ping"], "Interval": 5_000_000_000_u64, "Retries": 0 });
        let stated = ServiceCheck { timeout_ms: Some(700), ..ServiceCheck::default() };
        let disabled = ServiceCheck { test: vec!["NONE".to_owned()], ..ServiceCheck::default() };

        let check = CommandCheck::merge(&stated, &image).unwrap();

        assert_eq!(check.command, ["/bin/sh", "-c", "ping"]);
        assert_eq!((check.interval.as_millis(), check.timeout.as_millis()), (5_000, 700));
        assert_eq!(check.start_allowance(), Duration::from_secs(15));
        assert_eq!(CommandCheck::merge(&disabled, &image), None);
        assert_eq!(CommandCheck::merge(&stated, &Value::Null), None);
    }
}
